//! The package to which a function belongs, as far as its name tells.

use crate::Site;
use crate::preemption::crate_of;

/// The first elements of the import paths in Go's standard library, and the prefixes of the
/// functions that its compiler generates.
const GO_LIBRARY: &str = "archive bufio bytes cmp compress container context crypto database debug \
    embed encoding errors expvar flag fmt go hash html image index internal io iter log maps math \
    mime net os path plugin reflect regexp runtime slices sort strconv strings structs sync \
    syscall testing text time type unicode unique vendor weak";

/// The functions in the assembly code of Go's runtime whose names lack their package.
const GO_ASSEMBLY: &str = "aeshashbody callRet cmpbody countbody gcWriteBarrier gogo \
    gosave_systemstack_switch indexbody indexbytebody memeqbody setg_gcc";

/// The import path in the name of a Go `function`: `net/http` for `net/http.(*conn).serve`.
fn import_path(function: &str) -> Option<&str> {
    // The compiler's functions for a type, and type arguments, name other packages too.
    if function.starts_with("type.") || function.starts_with("type:") {
        return Some("type");
    }
    if GO_ASSEMBLY.split(' ').any(|name| name == function) {
        return Some("runtime");
    }
    let name = function.split(['[', '(']).next()?;
    let last_element = name.rfind('/').unwrap_or(0);
    Some(&name[..last_element + name[last_element..].find('.')?])
}

fn is_of_go_library(import_path: &str) -> bool {
    let first = import_path.split('/').next();
    GO_LIBRARY.split(' ').any(|name| Some(name) == first)
}

/// The import path of a `function` of a Go program, unless it is one of Go's standard library.
pub(crate) fn own_go_package(function: &str) -> Option<&str> {
    import_path(function).filter(|path| !is_of_go_library(path))
}

/// The crate of a Rust `function`, or its package if it is a Go program's own.
fn package_of(function: &str) -> Option<&str> {
    // A compiler of C also puts dots into names, as in `append.part.0`.
    let of_go = || own_go_package(function).filter(|path| path.contains('/') || *path == "main");
    crate_of(function).or_else(of_go)
}

impl Site {
    /// Whether the instruction is in Go's standard library, which includes its runtime.
    #[doc(hidden)]
    pub fn is_in_go_library(&self) -> bool {
        let function = self.function.as_deref().filter(|name| !name.contains("::"));
        function.and_then(import_path).is_some_and(is_of_go_library)
    }

    /// The crate or the Go package with the instruction, or else its file. In a standard library,
    /// this is the innermost crate or Go package among the callers, if there is one.
    #[doc(hidden)]
    pub fn package(&self) -> Option<&str> {
        if self.is_in_runtime() || self.is_in_go_library() {
            return self.callers.iter().find_map(|caller| package_of(caller));
        }
        Some(self.function.as_deref().and_then(package_of).unwrap_or(&self.file))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SiteKind;

    #[test]
    fn a_site_has_the_package_of_its_function() {
        for (function, package) in [
            ("main.handle.func1", Some("main")),
            ("go.etcd.io/bbolt.(*Tx).Commit", Some("go.etcd.io/bbolt")),
            ("example.org/set.Add[go.shape.*net/url.URL]", Some("example.org/set")),
            ("net/http.(*conn).serve", None),
            ("sync.(*Mutex).lockSlow", None),
            ("memeqbody", None),
            ("type..eq.example.org/set.Set", None),
            ("<moka::Cache as core::clone::Clone>::clone", Some("moka")),
            ("core::sync::atomic::atomic_add", None),
            ("append.part.0", Some("server")),
            ("append", Some("server")),
        ] {
            let site = Site {
                address: 0,
                code: 0,
                file: "server".into(),
                offset: 0,
                function: Some(function.into()),
                kind: SiteKind::Store,
                callers: Vec::new(),
            };
            assert_eq!(site.package(), package, "{function}");
            let callers = vec!["net.Dial".to_owned(), "store::open".to_owned()];
            assert_eq!(Site { callers, ..site }.package(), package.or(Some("store")), "{function}");
        }
    }
}
