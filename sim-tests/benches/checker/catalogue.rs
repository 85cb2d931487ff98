//! The speed and the memory of the checker on the catalogue's recorded proofs of more than 100,000
//! states. All run on one thread, each in a process of its own, and each figure is the median of
//! three runs.
//!
//! `BEFORE` may name the command `seedbed` of an earlier commit, which is then measured in turn.

use std::path::Path;
use std::process::Command;

use models::scenarios;
use seedbed::check::{CheckOptions, Search};
use seedbed::scenario::named;
use serde_json::Value;

/// In a process of its own, this says that the arguments are those of the command `seedbed`.
pub const AS_COMMAND: &str = "SEEDBED_AS_COMMAND";

const LARGE: usize = 100_000;
const REPETITIONS: usize = 3;

/// The number of transitions after which stateright's searches are cut off, since it drops no dead
/// messages.
const STATERIGHT_TRANSITIONS: usize = 200_000;

/// The yardstick, with the arguments of its `check`.
const YARDSTICK: &str = "paxos/yardstick --set clients=3";

#[derive(Clone, Copy)]
struct Measurement {
    states: f64,
    states_per_second: f64,
    bytes_per_state: f64,
}

/// The scenarios whose recorded `check` holds in many states.
fn largest_proofs(folder: &Path, names: &mut Vec<String>) {
    for entry in folder.read_dir().expect("the models can be listed") {
        let path = entry.expect("the models can be listed").path();
        if path.is_dir() {
            largest_proofs(&path, names);
        } else if path.extension().is_some_and(|extension| extension == "txt") {
            let text = std::fs::read_to_string(path).expect("recorded verdicts are text");
            for record in Vec::from_iter(text.lines()).windows(3) {
                let name = record[0].strip_prefix("check ").filter(|name| !name.contains(' '));
                let states = record[2].strip_prefix("holds: ").and_then(|it| it.split(' ').next());
                let is_large = states.and_then(|it| it.parse::<usize>().ok()) > Some(LARGE);
                names.extend(name.filter(|_| is_large).map(str::to_owned));
            }
        }
    }
}

/// The JSON report of `check` by a program.
pub fn check(program: &Path, arguments: &str) -> Value {
    check_with(program, &Vec::from_iter(arguments.split(' ')))
}

/// Like [`check`], for arguments that may contain spaces.
pub fn check_with(program: &Path, arguments: &[&str]) -> Value {
    let mut command = Command::new(program);
    command.env(AS_COMMAND, "1").args(["check", "--json", "--threads", "1"]);
    let output = command.args(arguments).output().expect("the program can be run");
    serde_json::from_slice(&output.stdout).expect("it writes JSON")
}

/// The memory does not include what the program needs before it searches.
fn measure(program: &Path, world: &str) -> Measurement {
    let number = |report: &Value, key: &str| report[key].as_f64().expect("it is a number");
    let idle = number(&check(program, &format!("{world} --max-depth 1")), "peak_bytes");
    let report = check(program, &format!("{world} --engine compact"));
    assert_eq!(report["verdict"], "holds", "{world}");
    let states = number(&report, "states");
    Measurement {
        states,
        states_per_second: states / number(&report, "seconds"),
        bytes_per_state: (number(&report, "peak_bytes") - idle) / states,
    }
}

/// The run of each program that has its median speed. The programs run in turn.
fn median_runs(programs: &[&Path], world: &str) -> Vec<Measurement> {
    let mut runs = vec![Vec::new(); programs.len()];
    for _ in 0..REPETITIONS {
        for (runs, program) in runs.iter_mut().zip(programs) {
            runs.push(measure(program, world));
        }
    }
    Vec::from_iter(runs.into_iter().map(|mut runs| {
        runs.sort_by(|one, other| one.states_per_second.total_cmp(&other.states_per_second));
        runs[REPETITIONS / 2]
    }))
}

pub fn stateright_states_per_second(world: &str) -> f64 {
    let (catalogue, mut words) = (scenarios(), world.split(' '));
    let scenario = named(&catalogue, words.next().expect("it has a name")).expect("it is there");
    let mut params = scenario.small.clone();
    for setting in words.filter(|word| *word != "--set") {
        params.set(setting).expect("it has this setting");
    }
    let (search, states_max) = (Search::StaterightBfs, Some(STATERIGHT_TRANSITIONS));
    let options = CheckOptions { search, states_max, ..CheckOptions::default() };
    let report = scenario.check(&params, options).expect("it is checkable");
    report.states as f64 / report.seconds
}

pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

pub fn table() {
    let mut worlds = Vec::new();
    largest_proofs(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../models"), &mut worlds);
    worlds.sort();
    let own = std::env::current_exe().expect("a program has a path");
    let before = std::env::var_os("BEFORE");
    let programs = Vec::from_iter([own.as_path()].into_iter().chain(before.iter().map(Path::new)));
    println!("the largest proofs on one thread; speeds as ratios to the yardstick and the others");
    print!("world                        states   states/s  bytes/state  yardstick  stateright");
    println!("{}", if before.is_some() { "  before  its bytes/state" } else { "" });
    let (mut yardstick, mut speeds) = (None, vec![Vec::new(); programs.len()]);
    for world in [YARDSTICK].into_iter().chain(worlds.iter().map(String::as_str)) {
        let measured = median_runs(&programs, world);
        let Measurement { states, states_per_second: speed, bytes_per_state } = measured[0];
        let name = world.split(' ').next().expect("it has a name");
        print!("{name:26}{states:>9}{speed:>11.0}{bytes_per_state:>13.0}");
        print!("{:>11.2}", speed / *yardstick.get_or_insert(speed));
        let of_stateright = (0..REPETITIONS).map(|_| stateright_states_per_second(world));
        print!("{:>12.0}", speed / median(of_stateright.collect()));
        if let Some(before) = measured.get(1) {
            print!("{:>8.2}{:>17.0}", speed / before.states_per_second, before.bytes_per_state);
        }
        println!();
        if world != YARDSTICK {
            speeds.iter_mut().zip(measured).for_each(|(all, it)| all.push(it.states_per_second));
        }
    }
    let medians = Vec::from_iter(speeds.into_iter().map(median));
    println!("the median without the yardstick: {:.0} states/s", medians[0]);
    if let Some(before) = medians.get(1) {
        println!("before: {before:.0} states/s; the ratio is {:.2}", medians[0] / before);
    }
}
