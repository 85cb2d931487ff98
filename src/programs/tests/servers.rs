//! The examples with real servers. Each test needs Debian's packages, so it is ignored.

use libtest_mimic::Trial;
use serde_json::Value;

use crate::common::{Folder, first_block};

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/servers");

#[derive(Clone, Copy)]
struct Example {
    name: &'static str,
    /// The property that the file violates as it is.
    violates: &'static str,
    /// The options with which it passes.
    mend: Option<&'static str>,
}

/// The examples that every run of CI tests briefly.
const QUICK: [Example; 6] = [
    Example { name: "memcached", violates: "linearizable", mend: Some("--set retries=1000") },
    Example { name: "redis-sentinel", violates: "eventual", mend: None },
    Example { name: "redis-aof", violates: "eventual", mend: Some("--set fsync=always") },
    Example { name: "redis-lock", violates: "linearizable", mend: Some("--set expiry=0") },
    Example { name: "etcd", violates: "linearizable", mend: Some("--set reads=linearizable") },
    Example { name: "etcd-lock", violates: "eventual", mend: Some("--set lock=fenced") },
];

/// The examples that are tested only at night.
const SLOW: [Example; 3] = [
    Example { name: "nats", violates: "eventual", mend: Some("--nemesis crash") },
    Example { name: "redis-cluster", violates: "eventual", mend: Some("--set wait=1") },
    Example { name: "zookeeper", violates: "linearizable", mend: Some("--set reads=quorum") },
];

/// The slowest examples, which have a nightly part of their own.
const DATABASES: [Example; 2] = [
    Example { name: "postgres", violates: "linearizable", mend: Some("--set commit=remote_apply") },
    Example { name: "mongodb", violates: "eventual", mend: Some("--set w=majority") },
];

pub fn all() -> Vec<Trial> {
    let mut trials = trials![
        the_start_works,
        dqlite_serves_after_power_losses,
        nightly_the_page_on_real_servers_shows_what_is_printed
    ];
    let trial = |prefix: &str, example: Example, test: fn(Example)| {
        Trial::test(format!("{prefix}_{}", example.name.replace('-', "_")), move || {
            test(example);
            Ok(())
        })
    };
    trials.extend(QUICK.map(|example| trial("real_servers_of", example, Example::test_briefly)));
    for example in QUICK.into_iter().chain(SLOW) {
        trials.push(trial("nightly_many_seeds_of", example, Example::test_thoroughly));
    }
    trials.extend(DATABASES.map(|it| trial("nightly_database", it, Example::test_thoroughly)));
    trials.into_iter().map(|trial| trial.with_ignored_flag(true)).collect()
}

impl Example {
    fn report(self, folder: &Folder, options: &str, status: i32) -> Value {
        let test = format!("test '{EXAMPLES}/{}.toml' --json {options}", self.name);
        serde_json::from_str(&folder.expect(&test, status, "")).unwrap()
    }

    /// The file fails, its trace replays without a difference, and the mended file passes.
    fn test(self, failing: &str, passing: &str) -> Value {
        let folder = Folder::new();
        let failed = self.report(&folder, &format!("--seeds 0..30 --save bug.json {failing}"), 1);
        assert_eq!(failed["violation"]["property"], self.violates);
        let replay = folder.expect("replay bug.json --confirm-command --json", 0, "violated");
        let notes = &serde_json::from_str::<Value>(&replay).unwrap()["notes"];
        assert_eq!(notes.as_array().map(Vec::len), Some(0), "{notes}");
        if let Some(mend) = self.mend {
            self.report(&folder, &format!("{mend} {passing}"), 0);
        }
        failed
    }

    fn test_briefly(self) {
        self.test("--repeat 1 --jobs 1 --max-steps 0", "--seeds 0..2 --repeat 1");
    }

    fn test_thoroughly(self) {
        let shrinking = &self.test("", "--seeds 0..100")["shrinking"];
        let calls = |when: &str| shrinking[when]["calls"].as_u64().unwrap();
        assert!(calls("after") < calls("before") / 4, "{shrinking}");
        let folder = Folder::new();
        let test = format!("test '{EXAMPLES}/{}.toml' --seeds 0 --max-steps 0", self.name);
        let mut repeats = folder.command(&format!("{test} --repeat 20"));
        let printed = String::from_utf8(repeats.output().unwrap().stdout).unwrap();
        assert!(
            printed.starts_with(self.name) && !printed.contains("nondeterministic"),
            "{printed}"
        );
    }
}

/// dqlite writes its log with asynchronous I/O.
fn dqlite_serves_after_power_losses() {
    let test = format!("test '{EXAMPLES}/dqlite.toml' --json --seeds 0..2 --repeat 2");
    let passed: Value = serde_json::from_str(&Folder::new().expect(&test, 0, "holds")).unwrap();
    let is_of_log = |point: &Value| {
        let path = point["call"]["path"].as_str().unwrap_or_default();
        point["call"]["kind"] == "write" && path.contains("/open-")
    };
    let points = &passed["statistics"]["points"];
    let mut all = ["hit", "missed"].iter().flat_map(|it| points[it].as_array().unwrap());
    assert!(all.any(is_of_log), "{points}");
    assert_eq!(passed["uncovered"], serde_json::json!([]));
}

fn the_start_works() {
    let folder = Folder::new();
    folder.expect("new --cluster mine", 0, "test mine/cluster.toml");
    folder.expect("new --cluster mine", 2, "exists already");
    let test = "test mine/cluster.toml --repeat 1 --max-steps 0";
    folder.expect(&format!("{test} --seeds 0..9"), 1, "linearizable");
    folder.expect(&format!("{test} --seeds 0..2 --set fsync=yes"), 0, "no violation");
}

fn nightly_the_page_on_real_servers_shows_what_is_printed() {
    let folder = Folder::new();
    let page = include_str!("../../../docs/unchanged-code/real-servers.md");
    folder.expect_as_on_page(page);
    let file = folder.read("store/cluster.toml");
    assert!(file.contains(first_block(page, "toml")), "the guide's file is no excerpt of {file}");
    Folder::new().expect_as_on_page(include_str!("../../../docs/workflow/keep-a-failure.md"));
}
