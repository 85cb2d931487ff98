//! A library with each kind of test that libtest has.
//!
//! ```
//! assert_eq!(1 + 1, 2);
//! ```

include!(env!("MARK"));

tests! {
    fn sum() {}
    fn sum_fails() { assert_eq!(1 + 1, 3) }
    fn größe() {}
    fn returns_an_error() -> Result<(), String> { Err("no".to_owned()) }
    #[should_panic = "on purpose"]
    fn panics() { panic!("on purpose") }
    #[should_panic]
    fn fails_to_panic() {}
    #[ignore = "slow"]
    fn ignored_passes() {}
    #[ignore = "slow"]
    fn ignored_fails() { panic!() }
    #[cfg(feature = "extra")]
    fn of_a_feature() {}
    fn needs_debug_assertions() { assert!(cfg!(debug_assertions)) }
    fn needs_its_folder() { assert!(std::path::Path::new("src/lib.rs").exists()) }
    fn needs_a_variable() { assert!(std::env::var_os("SETTING").is_some()) }
    fn needs_its_build_script() { assert!(std::env::var_os("OF_BUILD").is_some()) }
    fn needs_a_fixture() { assert!(std::env::temp_dir().join("seedbed's fixture").exists()) }
    fn prints_like_libtest() { print!("test result: FAILED. 0 passed; 1 failed") }
}

mod inner {
    tests! {
        fn sum_in_a_module() {}
    }
}
