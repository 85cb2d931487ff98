//! Cargo builds the command `seedbed` only for the tests of its own package. This is such a test,
//! and shows that the tests of `model-tests` find the command that it has built.

mod program;

#[test]
fn the_tests_find_the_command_that_cargo_has_built() {
    let built = std::fs::canonicalize(env!("CARGO_BIN_EXE_seedbed")).expect("it is built");
    assert_eq!(std::fs::canonicalize(program::path()).ok(), Some(built));
}
