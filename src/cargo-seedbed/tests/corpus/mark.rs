//! What each target of the corpus includes.

/// Records that the test `name` has begun, in a folder outside the workspace.
fn mark(name: &str) {
    let folder = std::path::PathBuf::from(std::env::var_os("MARKS").unwrap());
    std::fs::write(folder.join(name), "").unwrap();
}

/// Defines tests that leave their marks.
#[allow(unused_macros)]
macro_rules! tests {
    ($($(#[$attribute:meta])* fn $name:ident() $(-> $result:ty)? $body:block)*) => {$(
        #[test]
        $(#[$attribute])*
        fn $name() $(-> $result)? {
            crate::mark(stringify!($name));
            $body
        }
    )*};
}
