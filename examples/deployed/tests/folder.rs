//! A node keeps to the folder in which it has started.

use std::process::Command;

use models_memory::abd::{Op, Ret};
use seedbed::prelude::*;
use seedbed::runtime::Deployment;
use tempfile::tempdir;

use crate::{addresses, register};

/// Tells a test that it has a process of its own, and so may change its working directory.
const IS_ALONE: &str = "DEPLOYED_TEST_IS_ALONE";

// This is no quick test, because its child process briefly holds the sockets and the locks of tests
// that run beside it.
#[test]
#[ignore = "slow"]
fn a_write_survives_a_change_of_the_working_directory() {
    if std::env::var_os(IS_ALONE).is_none() {
        let test = std::thread::current().name().expect("it has the test's name").to_owned();
        let folder = tempdir().unwrap();
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", &test, "--ignored"]).env(IS_ALONE, "1").current_dir(folder.path());
        let output = command.output().unwrap();
        assert!(output.status.success() && folder.path().join("data").is_dir(), "{output:?}");
        return;
    }
    let deployment = Deployment::new(register::scenario(), addresses(1));
    let node = deployment.start(NodeId(0), "data").unwrap();
    std::fs::create_dir_all("other/data").unwrap();
    std::env::set_current_dir("other").unwrap();
    assert_eq!(node.call(Op::Write(7)).wait(), Outcome::Ok(Ret::Done));
    node.stop().unwrap();
    let node = deployment.start(NodeId(0), "../data").unwrap();
    assert_eq!(node.call(Op::Read).wait(), Outcome::Ok(Ret::Value(7)));
}

#[test]
#[cfg(unix)]
fn a_node_that_loses_its_folder_names_the_file() {
    let folder = tempdir().unwrap();
    let deployment = Deployment::new(register::scenario(), addresses(1));
    let node = deployment.start(NodeId(0), folder.path().join("data")).unwrap();
    std::fs::rename(folder.path().join("data"), folder.path().join("moved")).unwrap();
    assert_eq!(node.call(Op::Write(7)).wait(), Outcome::Failed);
    assert!(!node.is_running());
    let error = node.join().unwrap_err().to_string();
    assert!(error.starts_with(folder.path().join("data").to_str().unwrap()), "{error}");
}
