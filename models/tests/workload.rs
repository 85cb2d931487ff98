//! The command `seedbed workload`. The judges' tests cover the generator.

use std::num::NonZeroU16;

use seedbed::judge::workload::{Kind, Workload};
use serde_json::{Value, json};

use crate::common::command;

fn workload(arguments: &str) -> std::process::Output {
    command(&["workload"]).args(arguments.split(' ')).output().expect("seedbed runs")
}

#[test]
fn the_command_prints_the_operations_of_the_library() {
    let arguments =
        "rw-register --count 50 --seed 9 --key-count 2 --max-writes-per-key 3 --max-txn-length 5";
    let mut expected = Workload::new(Kind::RwRegister, 50);
    expected.seed = 9;
    [expected.keys, expected.writes_per_key, expected.max_steps] =
        [2, 3, 5].map(|number| NonZeroU16::new(number).expect("it is positive"));
    let lines: String = expected.operations().map(|operation| format!("{operation}\n")).collect();
    assert_eq!(String::from_utf8_lossy(&workload(arguments).stdout), lines);

    let object = workload(&format!("{arguments} --json")).stdout;
    let object: Value = serde_json::from_slice(&object).expect("it is JSON");
    assert_eq!(object, json!({ "operations": Vec::from_iter(expected.operations()) }));
}

#[test]
fn an_option_without_a_meaning_is_refused() {
    for (arguments, reason) in [
        ("queue", "list-append"),
        ("list-append --key-count 0", "--key-count"),
        ("bank --key-count 1", "two accounts"),
        ("bank --max-txn-length 2", "`--max-txn-length` does not apply"),
        ("set --key-count 2", "`--key-count` does not apply"),
        ("set --max-writes-per-key 2", "`--max-writes-per-key` does not apply"),
    ] {
        let output = workload(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(reason), "{output:?}");
    }
}
