//! The bugs of reports/findings/crash-bugs.md, and the documented behaviour beside them. Each is
//! found in the real program, and its control passes. The tests need Debian's packages, so they are
//! ignored.

use std::process::Command;

use libtest_mimic::Trial;

use crate::common::Folder;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples");
const REPORT: &str = include_str!("../../../reports/findings/crash-bugs.md");

/// A bug that a file of `examples/servers` finds.
struct ServerBug {
    /// The name of the file, and the options.
    test: &'static str,
    /// A text of the failing run's listing that tells this bug from others.
    symptom: &'static str,
    /// The name of a file, and the options with which it passes.
    control: Option<&'static str>,
    /// The script of `examples/strace` that confirms the bug, and its argument.
    confirmation: Option<&'static str>,
}

const SERVER_BUGS: [ServerBug; 15] = [
    ServerBug {
        test: "redis-aof --set fsync=always --set repair=no",
        symptom: "Bad file format reading the append only file",
        control: Some("redis-aof --set fsync=always"),
        confirmation: None,
    },
    ServerBug {
        test: "beanstalkd",
        symptom: "Lost elements",
        control: Some("beanstalkd --set size=10485760"),
        confirmation: Some("beanstalkd.py compaction"),
    },
    ServerBug {
        test: "beanstalkd --set bodies=check",
        symptom: "0 is unexpected",
        control: None,
        confirmation: Some("beanstalkd.py torn-job"),
    },
    ServerBug {
        test: "beanstalkd --set size=10485760 --faults disk-error",
        symptom: "Lost elements",
        control: None,
        confirmation: Some("beanstalkd.py disk-error"),
    },
    ServerBug {
        test: "etcd-single",
        symptom: "No call of c1 succeeds",
        control: Some("etcd-single --set spared-points=first-boot"),
        confirmation: Some("etcd_single.py"),
    },
    ServerBug {
        test: "etcd-single --set program=etcd-3.4.16 --set spared-points=first-boot \
               --faults power-loss",
        symptom: "Lost elements",
        control: Some("etcd-single --set spared-points=first-boot --faults power-loss"),
        confirmation: None,
    },
    ServerBug {
        test: "zookeeper-single",
        symptom: "EOFException",
        control: None,
        confirmation: Some("zookeeper_single.py"),
    },
    ServerBug {
        test: "zookeeper-single --faults power-loss",
        symptom: "No snapshot found, but there are log entries",
        control: None,
        confirmation: None,
    },
    ServerBug {
        test: "ovsdb-join",
        symptom: "server does not belong to cluster",
        control: Some("ovsdb-join --set spared-points=first-boot"),
        confirmation: Some("ovsdb_join.py"),
    },
    ServerBug {
        test: "ovsdb-write-error",
        symptom: "error reading record",
        control: Some("ovsdb-write-error --faults crash"),
        confirmation: Some("ovsdb_write_error.py"),
    },
    ServerBug {
        test: "nats-disk-full",
        symptom: "JetStream failed to store a msg",
        control: None,
        confirmation: None,
    },
    ServerBug {
        test: "nats-disk-full --seeds 8..40",
        symptom: "stream not found",
        control: Some("nats-disk-full --faults crash"),
        confirmation: Some("nats_disk_full.py"),
    },
    ServerBug {
        test: "nats-update",
        symptom: "stream not found",
        control: Some("nats-update --set updates=no"),
        confirmation: Some("nats_update.py"),
    },
    ServerBug {
        test: "mosquitto-roles",
        symptom: "after truncate security.json",
        control: Some(
            "mosquitto-roles --set 'spared-points=write security.json, after truncate *.json'",
        ),
        confirmation: Some("mosquitto_roles.py"),
    },
    ServerBug {
        test: "mosquitto-save --set spared-points=sync",
        symptom: "at write mosquitto.db.new",
        control: Some("mosquitto-save --faults crash,power-loss"),
        confirmation: Some("mosquitto_save.py"),
    },
];

/// A test of a script of `examples/crashes`: the script and its arguments, the options of
/// `seedbed crash`, and the texts of its failures. Without any, it must pass.
type CommandTest = (&'static str, &'static str, &'static [&'static str]);

const JOURNALED: &str = "--file-system journaled";
const ONLY_POWER_LOSS: &str = "only after a power loss";

const COMMANDS: [CommandTest; 15] = [
    ("stores.py dumb", "--no-power-loss", &["after a crash", "rename db.dir to db.bak"]),
    ("stores.py leveldb", "", &["only under `posix`", "CURRENT points to a", "a write is lost"]),
    ("stores.py leveldb", JOURNALED, &[]),
    ("stores.py lmdb-new", JOURNALED, &["write db/data.mdb, 8192 bytes at 0 (", "MDB_INVALID"]),
    ("stores.py lmdb", JOURNALED, &[]),
    ("stores.py lmdb-writemap", JOURNALED, &[]),
    ("stores.py lmdb-nosync", JOURNALED, &[ONLY_POWER_LOSS, "write a mapped page of db/data.mdb"]),
    ("sqlite.sh memory full", "--no-power-loss", &["after a crash", "half a transaction"]),
    ("sqlite.sh delete full", "", &[ONLY_POWER_LOSS, "a commit is lost"]),
    ("sqlite.sh delete extra", "", &[]),
    ("sqlite.sh wal full", "", &[]),
    ("gzip.sh", "", &[ONLY_POWER_LOSS, "the file is lost"]),
    ("gzip.sh --synchronous", "", &[]),
    ("git.sh", JOURNALED, &[ONLY_POWER_LOSS, "a commit is lost", "the branch can't be read"]),
    ("git.sh all", JOURNALED, &[ONLY_POWER_LOSS, "a commit is lost"]),
];

pub fn all() -> Vec<Trial> {
    let nightly = |name: String, test: Box<dyn FnOnce() + Send>| {
        let run = || {
            test();
            Ok(())
        };
        Trial::test(format!("nightly_crash {name}"), run).with_ignored_flag(true)
    };
    let mut trials = trials![the_report_has_the_command_of_each_bug];
    trials
        .extend(SERVER_BUGS.map(|bug| nightly(bug.test.to_owned(), Box::new(move || bug.find()))));
    for test @ (script, options, _) in COMMANDS {
        trials.push(nightly(format!("{script} {options}"), Box::new(move || test_command(test))));
    }
    let confirmations = SERVER_BUGS.iter().filter_map(|bug| bug.confirmation);
    for script in confirmations.chain(["dbm_dumb.py"]) {
        trials.push(nightly(format!("strace {script}"), Box::new(move || confirm(script))));
    }
    trials
}

/// A text's first word, and the rest of it.
fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

impl ServerBug {
    fn find(&self) {
        let command = |test: &str, more: &str| {
            let (file, options) = first_word(test);
            format!("test '{EXAMPLES}/servers/{file}.toml' {options} --repeat 1 {more}")
        };
        let seeds = if self.test.contains("--seeds") { "" } else { "--seeds 0..40" };
        let folder = Folder::new();
        let search = format!("{seeds} --max-steps 0 --full --save bug.json");
        folder.expect(&command(self.test, &search), 1, self.symptom);
        let replayed = folder.expect("replay bug.json --confirm-command", 0, "is violated");
        assert!(!replayed.contains("the first difference"), "{replayed}");
        if let Some(control) = self.control {
            folder.expect(&command(control, "--seeds 0..20"), 0, "no violation");
        }
    }
}

fn test_command((script, options, symptoms): CommandTest) {
    let (script, arguments) = first_word(script);
    let is_python = script.ends_with(".py");
    let interpreter = if is_python { "/usr/bin/python3" } else { "sh" };
    let step = |verb: &str| format!("{interpreter} {EXAMPLES}/crashes/{script} {verb} {arguments}");
    let setup = format!("--setup '{}'", step("setup"));
    let test = format!("crash {options} {setup} --check '{}' -- {}", step("check"), step("work"));
    let printed = Folder::new().expect(&test, (!symptoms.is_empty()).into(), "");
    assert!(symptoms.iter().all(|symptom| printed.contains(symptom)), "{printed}");
}

/// Runs a script that exits with 0 if a bug shows with a fault from `strace`, and not without it.
fn confirm(script: &str) {
    let mut python = Command::new("/usr/bin/python3");
    python.arg("-B").args(script.split(' ')).current_dir(format!("{EXAMPLES}/strace"));
    let output = python.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn the_report_has_the_command_of_each_bug() {
    for ServerBug { test, .. } in SERVER_BUGS {
        assert!(REPORT.contains(&format!("`{test}`")), "the report lacks `{test}`");
    }
}
