//! Tests of `.ci/code-size`, with shell functions in place of the build and of `size`.

use std::process::Command;

/// Runs the script as if the build had made only one library, of this size. Returns whether it
/// passes, and the library's row.
fn measure(library: &str, kilobytes: u32) -> (bool, String) {
    let artifact =
        format!(r#"{{"package_id":"path+file:///a","filenames":["/b/lib{library}-0f.rlib"]}}"#);
    let script = format!(
        "cargo() {{ if [ $1 = test ]; then echo '{artifact}'; else \"$CARGO\" \"$@\"; fi; }}\n\
         size() {{ echo text; echo {kilobytes}000; }}\n\
         export -f cargo size\n\
         .ci/code-size"
    );
    let mut bash = Command::new("bash");
    bash.args(["-c", &script]).env("CARGO", env!("CARGO")).current_dir(crate::root());
    let output = bash.output().expect("bash runs");
    let table = String::from_utf8_lossy(&output.stdout);
    let row = table.lines().nth(1).unwrap_or_else(|| panic!("{output:?}"));
    (output.status.success(), Vec::from_iter(row.split_whitespace()).join(" "))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn all_sizes_are_printed_but_only_the_packages_of_new_crates_can_fail() {
    assert_eq!(measure("models_etcd", 99_000), (true, "models-etcd 99000 -".to_owned()));
    assert!(measure("seedbed_engine", 1).0);
    // A protocol's crate compiles the first, and a service's crate the second.
    for library in ["seedbed_engine", "seedbed_supervisor"] {
        let (has_passed, row) = measure(library, 99_000);
        assert!(!has_passed && row.contains("exceeds its budget"), "{row}");
    }
}
