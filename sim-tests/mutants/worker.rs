//! The `main` function of the mutated program.

use std::process::ExitCode;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use seedbed::check::{CheckOptions, Verdict};
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, named};
use seedbed::simulate::SimulateOptions;

use crate::job::{JOB, Job, MUTANT, Outcome, Report, Test};
use crate::switch;

/// How many seeds of a large world are tried.
const SEEDS: u64 = 200;
/// The memory of a search. A mutant that allocates without end is stopped at four times as much.
const BYTES_MAX: u64 = 1 << 30;

/// Activates the mutant that the environment names. Then does the job that the environment names,
/// or else runs seedbed's command line.
pub fn main(scenarios: Vec<AnyScenario>) -> ExitCode {
    if let Ok(number) = std::env::var(MUTANT) {
        switch::activate(number.parse().expect("MUTANT is the number of a mutant"));
    }
    let Ok(job) = std::env::var(JOB) else { return seedbed::main(scenarios) };
    let result = match serde_json::from_str(&job).expect("the command wrote the job") {
        Job::List => serde_json::to_string(&tests(&scenarios)),
        Job::Run { test, transitions_max, seconds_max } => {
            limit(Resource::Core, 0);
            limit(Resource::Cpu, seconds_max);
            limit(Resource::Data, 4 * BYTES_MAX);
            let scenario = named(&scenarios, &test.scenario).expect("the scenario was listed");
            let (outcome, steps) = match test.seeds {
                Some(seeds) => simulate(scenario, seeds),
                None => check(scenario, transitions_max),
            };
            serde_json::to_string(&Report { outcome, steps, reached: switch::reached() })
        }
    };
    println!("{}", result.expect("the result is plain data"));
    ExitCode::SUCCESS
}

/// Lowers a soft limit. At the hard limit of CPU time, the signal would be an ordinary `SIGKILL`.
fn limit(resource: Resource, most: u64) {
    let hard = getrlimit(resource).maximum;
    let limit = Rlimit { current: Some(hard.map_or(most, |hard| hard.min(most))), maximum: hard };
    setrlimit(resource, limit).expect("a process may lower its limits");
}

fn tests(scenarios: &[AnyScenario]) -> Vec<Test> {
    let mut tests = Vec::new();
    for scenario in scenarios {
        if scenario.expect(&scenario.small).violated().is_some() {
            continue;
        }
        if scenario.checkable() {
            tests.push(Test { scenario: scenario.name.clone(), seeds: None });
        }
        tests.push(Test { scenario: scenario.name.clone(), seeds: Some(SEEDS) });
    }
    tests
}

fn check(scenario: &AnyScenario, transitions_max: usize) -> (Outcome, usize) {
    let options = CheckOptions {
        states_max: Some(transitions_max),
        bytes_max: Some(BYTES_MAX),
        ..CheckOptions::default()
    };
    // A mutant may make the steps impossible with which a guided search begins.
    let Ok(report) = scenario.check(&scenario.small, options) else {
        return (Outcome::Incomplete, 0);
    };
    let outcome = match report.verdict {
        Verdict::Holds | Verdict::Vacuous { .. } => Outcome::Holds,
        Verdict::Incomplete { .. } => Outcome::Incomplete,
        Verdict::Violated(violation) => Outcome::Violated(violation.property),
    };
    (outcome, report.transitions)
}

fn simulate(scenario: &AnyScenario, seeds: u64) -> (Outcome, usize) {
    let options = SimulateOptions {
        seeds: 0..seeds,
        jobs: 1,
        until_failure: true,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    let report = scenario.simulate(&scenario.large, Runner::Fast, &options);
    let report = report.expect("the large world is valid");
    let outcome = match report.violations.first() {
        Some(failed) => {
            Outcome::Violated(format!("{} (seed {})", failed.violation.property, failed.seed))
        }
        None => Outcome::Holds,
    };
    (outcome, report.events as usize)
}
