//! What commands write: never over their input or another output, and no endless values.

use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::json;

use crate::common::{command, temporary};

fn run(folder: &Path, line: &str) -> Output {
    let arguments = Vec::from_iter(line.split(' '));
    command(&arguments).current_dir(folder).output().expect("seedbed runs")
}

#[track_caller]
fn assert_refused(folder: &Path, line: &str, says: &str) {
    let output = run(folder, line);
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && message.contains(says), "{line}: {output:?}");
}

#[test]
fn no_command_overwrites_its_input() {
    let folder = temporary();
    let folder = folder.path();
    assert!(run(folder, "check wal/ack-before-fsync --save t.json").status.success());
    let saved = fs::read(folder.join("t.json")).unwrap();
    for link in ["link.html", "t.min.json"] {
        #[cfg(unix)]
        std::os::unix::fs::symlink("t.json", folder.join(link)).unwrap();
        // A symbolic link needs a privilege there.
        #[cfg(windows)]
        fs::hard_link(folder.join("t.json"), folder.join(link)).unwrap();
    }
    fs::hard_link(folder.join("t.json"), folder.join("hard.svg")).unwrap();
    for line in [
        "export t.json --to html --out t.json",
        "export t.json --to svg --out ./hard.svg",
        "replay t.json --svg t.json",
        "replay t.json --html link.html",
        "shrink t.json --out t.json",
        "shrink t.json --html link.html",
        "check wal/ack-before-fsync --from t.json --save t.json",
        "shrink t.json",
        "merge t.json --save t.json",
        "test -w echo --save t.json -- cat t.json",
    ] {
        assert_refused(folder, line, "would overwrite the input");
        assert_eq!(fs::read(folder.join("t.json")).unwrap(), saved, "{line}");
    }
    // An output that is there already, and no input, is replaced.
    for _ in 0..2 {
        assert!(run(folder, "export t.json --to html --out t.html").status.success());
    }
}

#[test]
fn no_two_outputs_have_one_file() {
    let folder = temporary();
    let folder = folder.path();
    #[cfg(unix)]
    std::os::unix::fs::symlink("x", folder.join("link")).unwrap();
    for line in [
        "check wal/ack-before-fsync --save x --html x",
        #[cfg(unix)]
        "check wal/ack-before-fsync --save link --html ./x",
        "check wal/ack-before-fsync --save new/x --html new/../new/x",
        "simulate lease-lock/unfenced --save x --html x",
        "replay lease-lock/unfenced --seed 1 --svg x --html x",
        "judge h.jsonl --object register --edn x --svg x",
    ] {
        assert_refused(folder, line, "both name");
        assert!(!folder.join("x").exists(), "{line}");
    }
}

#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn a_device_takes_several_outputs() {
    let line = "check wal/ack-before-fsync --save /dev/null --html /dev/null";
    assert!(run(temporary().path(), line).status.success());
}

#[test]
fn a_judge_shortens_a_long_name_in_an_error() {
    let folder = temporary();
    let event = format!(r#"{{"process":0,"type":"invoke","f":"{}"}}"#, "x".repeat(100_000));
    fs::write(folder.path().join("h.jsonl"), event + "\n").unwrap();
    let output = run(folder.path(), "judge h.jsonl --object register");
    assert!(output.status.code() == Some(2) && output.stderr.len() < 3_000, "{output:?}");
}

#[test]
fn a_judge_shortens_long_values_and_tells_them_apart() {
    let folder = temporary();
    let long = |middle: &str| format!("{0}{middle}{0}", "é \" ".repeat(5_000));
    let calls = [("write", long("old")), ("write", long("new")), ("read", long("old"))];
    let events = calls.iter().flat_map(|(f, value)| {
        let argument = if *f == "read" { json!(null) } else { json!(value) };
        [("invoke", argument), ("ok", json!(value))]
            .map(|(kind, value)| json!({ "process": 0, "type": kind, "f": f, "value": value }))
    });
    let lines = Vec::from_iter(events.map(|event| format!("{event}\n"))).concat();
    fs::write(folder.path().join("h.jsonl"), lines).unwrap();
    let judged = |options: &str| {
        let line = format!("judge h.jsonl --object register --model linearizable{options}");
        let output = run(folder.path(), &line);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        String::from_utf8(output.stdout).expect("its output is text")
    };
    let text = judged("");
    assert!(text.len() < 5_000 && text.contains(", fits no order."), "{text}");
    let digests = text.split("digest ").skip(1).map(|rest| &rest[..8]);
    assert_eq!(std::collections::BTreeSet::from_iter(digests).len(), 2, "{text}");
    assert!(judged(" --json").len() < 10_000);
    assert!(judged(" --full").len() > 100_000);
}

#[test]
fn a_pass_names_the_faults_that_only_seeds_have() {
    let text = |line| String::from_utf8(run(temporary().path(), line).stdout).unwrap();
    let note = "  only `simulate` injects losses, duplicates, partitions, crashes, torn steps, \
                lost saves, pauses, cancelled calls";
    let (plain, with_crash) = ("check abd/all-faults", "check abd/all-faults --set crashes=1");
    assert!(text(plain).contains(note), "{}", text(plain));
    assert!(text(with_crash).contains(&note.replace(" crashes,", "")), "{}", text(with_crash));
    assert!(!text("check abd/no-write-back").contains("only `simulate`"));
}
