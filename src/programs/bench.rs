//! The speed of `seedbed test` on the example in Go and on real servers, beside real time. It needs
//! Linux, `go`, and the packages of `examples/servers`.
//!
//! If `SEEDBED_BASELINE` names another build of `seedbed`, that one is measured too, in turn.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use seedbed_support::sorting::CompactSort;
use serde_json::Value;

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/programs/broadcast.go");

/// The names of the measured challenges of Gossip Glomers, each with its options for `test`.
const CHALLENGES: [(&str, &str); 2] = [
    ("3c", "--node-count 5 --duration 20 --rate 10 --faults partition --seeds 0..10"),
    ("3d", "--node-count 25 --duration 20 --rate 100 --latency 100 --seeds 0"),
];

const SERVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/servers");

/// The names of the example clusters, each with the `--set` option by which it passes, if any.
const CLUSTERS: [(&str, &str); 5] = [
    ("etcd", "--set reads=linearizable"),
    ("redis-sentinel", ""),
    ("redis-aof", "--set fsync=always"),
    ("memcached", "--set retries=1000"),
    ("zookeeper", "--set reads=quorum"),
];

/// The number of measurements of which each figure is the median.
const ROUNDS: usize = 3;

/// The CPU seconds of all descendants that have ended.
fn seconds_of_children() -> f64 {
    const TICKS_PER_SECOND: f64 = 100.0;
    let status = std::fs::read_to_string("/proc/self/stat").expect("this is Linux");
    let (_, fields) = status.rsplit_once(')').expect("the name is in parentheses");
    let ticks = fields.split_whitespace().skip(13).take(2).flat_map(str::parse::<f64>);
    ticks.sum::<f64>() / TICKS_PER_SECOND
}

/// One execution of `seedbed test --json`.
struct Measurement {
    /// The CPU seconds of the command and all its descendants.
    seconds: f64,
    /// The JSON object that the command has printed.
    report: Value,
}

impl Measurement {
    fn take(test: &mut Command) -> Measurement {
        let before = seconds_of_children();
        let report = serde_json::from_slice(&test.output().expect("it runs").stdout).expect("JSON");
        Measurement { seconds: seconds_of_children() - before, report }
    }

    fn of_node(seedbed: &Path, options: &str, node: &Path) -> Measurement {
        let mut test = Command::new(seedbed);
        test.args(format!("test -w broadcast --repeat 1 --json {options}").split(' ')).arg(node);
        let measurement = Measurement::take(&mut test);
        let report = &measurement.report;
        assert!(report["verdict"] == "holds" && report["mode"] == "deterministic", "{report}");
        measurement
    }

    fn median(mut all: Vec<Measurement>) -> Option<Measurement> {
        all.compact_sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
        all.into_iter().nth(ROUNDS / 2)
    }

    fn rate(&self, field: &str) -> f64 {
        self.report["statistics"][field].as_f64().expect("a number") / self.seconds
    }
}

fn measure(name: &str, options: &str, node: &Path) {
    let this = std::env::current_exe().expect("it has a path");
    let baseline = std::env::var_os("SEEDBED_BASELINE").map(PathBuf::from);
    let mut own = Vec::new();
    let mut others = Vec::new();
    for _ in 0..ROUNDS {
        own.push(Measurement::of_node(&this, options, node));
        others.extend(baseline.iter().map(|other| Measurement::of_node(other, options, node)));
    }
    let own = Measurement::median(own).expect("there are rounds");
    let ratio = Measurement::median(others).map(|it| own.rate("messages") / it.rate("messages"));
    println!(
        "{name:<9} {:>14.2} {:>12.1} {:>11.0} {:>8.0} {:>11}",
        own.seconds / own.report["runs"].as_f64().expect("a number"),
        own.rate("simulated_seconds"),
        own.rate("messages"),
        own.rate("steps"),
        ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}"))
    );
}

/// Runs one seed of a cluster in each round, with the options of its file or for a whole minute.
fn measure_cluster(name: &str, options: &str, folder: &Path) {
    let [usual, long] = ["", "--duration 60"].map(|length| {
        let round = |seed| {
            let mut test = Command::new(std::env::current_exe().expect("it has a path"));
            test.current_dir(folder).arg("test").arg(format!("{SERVERS}/{name}.toml"));
            let options =
                format!("--repeat 1 --no-shrink --json --seeds {seed} {options} {length}");
            let measurement = Measurement::take(test.args(options.split_whitespace()));
            assert!(measurement.report["evaluated"] == 1, "{}", measurement.report);
            measurement
        };
        Measurement::median((0..ROUNDS).map(round).collect()).expect("there are rounds")
    });
    let speed = usual.rate("simulated_seconds");
    let long_speed = long.rate("simulated_seconds");
    println!("{name:<15} {:>13.2} {speed:>12.1} {long_speed:>19.1}", usual.seconds);
}

fn main() -> ExitCode {
    if std::env::args().nth(1).is_some_and(|command| command == "test") {
        return seedbed::cli::main_with_extension([], &[], seedbed_programs::extension());
    }
    let folder = tempfile::tempdir().expect("a temporary folder");
    let node = folder.path().join("broadcast");
    let built = Command::new("go").args(["build", "-o"]).arg(&node).arg(SOURCE).status();
    assert!(built.expect("this benchmark needs go").success());
    println!("challenge CPU s per seed  × real time  messages/s  steps/s  × baseline");
    for (name, options) in CHALLENGES {
        measure(name, options, &node);
    }
    println!("cluster        CPU s per seed  × real time  with 60 s of load");
    for (name, options) in CLUSTERS {
        measure_cluster(name, options, folder.path());
    }
    ExitCode::SUCCESS
}
