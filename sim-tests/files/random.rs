//! Random scripts of file operations: every engine finds the histories of the brute-force model,
//! and no seed finds another one.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, REPLACED_DISKS, WriteOrder};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::trace::TraceFile;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::world::Clocks;

use super::checked;
use super::model::{self, Budgets, Case, History};
use super::script::{Command, Name, Script, Scripted};
use crate::random_cases::times;

/// A case is left out if the model has more states.
const STATES_MAX: usize = 400;

const SCHEDULERS: [Scheduler; 3] = [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct];

const FAULT_MARKS: [&str; 5] =
    ["corruptions", "fsync_failures", "full_disks", "power loss", "replaced_disks"];

const ALLOWED: &str = "the history is allowed";

struct Generator(ChaCha8Rng);

impl Generator {
    fn new(seed: u64) -> Generator {
        Generator(ChaCha8Rng::seed_from_u64(seed))
    }

    fn below(&mut self, bound: usize) -> usize {
        self.0.next_u32() as usize % bound
    }

    fn one_in(&mut self, chances: usize) -> bool {
        self.below(chances) == 0
    }

    fn one_of<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len())]
    }

    fn name(&mut self) -> Name {
        self.one_of(&["a", "a", "a", "a", "b", "b", "c"])
    }

    fn command(&mut self) -> Command {
        let (name, record, index) = (self.name(), self.one_of(&[1, 2, 3]), self.below(3));
        match self.below(18) {
            0..2 => Command::Create(self.name()),
            2..6 => Command::Append(name, record),
            6..8 => Command::Overwrite(name, index, record),
            8 => Command::Truncate(name, index),
            9..11 => Command::Rename(name, self.one_of(&["a", "b", "c"])),
            11 => Command::Remove(name),
            12..16 => Command::Fsync(name),
            16 => Command::FsyncDir,
            _ => Command::Read(name),
        }
    }

    /// An operation on the directory. Their interplay is rare among the other commands.
    fn directory_command(&mut self) -> Command {
        let [name, other] = [(); 2].map(|()| self.one_of(&["a", "b"]));
        let new = self.one_of(&[other, other, "c"]);
        let rename = Command::Rename(name, new);
        self.one_of(&[Command::Create(new), rename, rename, Command::Remove(new)])
    }

    fn commands(&mut self, most: usize) -> Vec<Command> {
        (0..=self.below(most)).map(|_| self.command()).collect()
    }

    fn script(&mut self) -> Script {
        let mut script =
            Script::of_calls(&[]).with_file("a", self.one_of(&[&[][..], &[1], &[1, 2]]));
        match self.below(3) {
            0 => script = script.with_file("b", &[3]),
            1 => script.setup.push(Command::Create("b")),
            _ => {}
        }
        if self.one_in(4) {
            script.boot.extend(self.commands(2));
        }
        script.calls = (0..=self.below(2)).map(|_| self.commands(5)).collect();
        if self.one_in(4) {
            script.calls[0] = (0..4).map(|_| self.directory_command()).collect();
        }
        if self.one_in(6) {
            let place = self.below(script.calls[0].len() + 1);
            script.calls[0].insert(place, Command::Exit);
        }
        script
    }

    fn case(&mut self) -> Case {
        let budgets = Budgets {
            crashes: self.one_of(&[1, 1, 2]),
            torn: self.one_of(&[0, 0, 1, 2]),
            power_losses: self.one_of(&[0, 1, 1, 1, 2]),
            fsync_failures: self.one_of(&[0, 1, 1, 2]),
            full_disks: self.one_of(&[0, 0, 0, 0, 1, 2]),
            corruptions: self.one_of(&[0, 0, 0, 0, 1, 2]),
            replaced_disks: self.one_of(&[0, 0, 0, 1]),
        };
        Case { script: self.script(), budgets, is_ordered: self.one_in(3) }
    }

    /// Two symmetric nodes that also use files when a message arrives or a timer fires.
    fn pair(&mut self) -> Scenario<Scripted> {
        let mut case = self.case();
        let Case { script, budgets, .. } = &mut case;
        script.calls = vec![self.commands(2)];
        script.calls[0].push(self.one_of(&[Command::Broadcast, Command::Arm(1)]));
        script.boot = vec![Command::Read("a")];
        (script.on_message, script.on_timer) = (self.commands(2), self.commands(2));
        *budgets = Budgets { crashes: 1, full_disks: budgets.full_disks / 2, ..*budgets };
        let pair = scenario(&case).nodes(2).clients(2).alike(0..);
        match self.below(3) {
            0 => pair.clocks(Clocks::Perfect).delay(0..=1),
            1 => pair.fifo().schedule(|it| it.connections(true)),
            _ => pair,
        }
    }
}

/// Random cases that are small enough, each with the model's histories.
fn cases(seed: u64, count: u32) -> impl Iterator<Item = (Case, BTreeSet<History>)> {
    let mut generator = Generator::new(seed);
    let with_histories = |case| model::histories(&case, STATES_MAX).map(|all| (case, all));
    let all = std::iter::repeat_with(move || generator.case()).filter_map(with_histories);
    all.take((count * times()) as usize)
}

fn scenario(case: &Case) -> Scenario<Scripted> {
    let Case { script, budgets, is_ordered } = case.clone();
    let order = if is_ordered { WriteOrder::Prefix } else { WriteOrder::Any };
    script
        .scenario()
        .crashes(budgets.crashes)
        .torn(budgets.torn)
        .power_losses(budgets.power_losses)
        .fault_budget(FSYNC_FAILURES, budgets.fsync_failures)
        .fault_budget(FULL_DISKS, budgets.full_disks)
        .fault_budget(CORRUPTIONS, budgets.corruptions)
        .fault_budget(REPLACED_DISKS, budgets.replaced_disks)
        .schedule(|it| it.write_order(order))
}

/// The scenario of a case, with a monitor that shows each history to `is_allowed`.
fn monitored(
    case: &Case,
    is_allowed: impl Fn(&History) -> bool + Send + Sync + 'static,
) -> AnyScenario {
    let monitored =
        scenario(case).monitor_nodes(ALLOWED, History::new(), move |history, event, node| {
            history.push(match (event, node) {
                (Event::Booted(_), Some(node)) => node.report.clone(),
                (Event::Ended(call, Outcome::Ok(report)), _) => {
                    model::call_entry(call.number as usize, report)
                }
                _ => return Ok(()),
            });
            if is_allowed(history) { Ok(()) } else { Err(history.join("; ")) }
        });
    monitored.into()
}

/// The histories that an engine comes across, and what the engine returns.
fn observed<T>(case: &Case, engine: impl FnOnce(&AnyScenario) -> T) -> (BTreeSet<History>, T) {
    let histories = Arc::new(Mutex::new(BTreeSet::new()));
    let shared = Arc::clone(&histories);
    let result = engine(&monitored(case, move |history| {
        shared.lock().unwrap().insert(history.clone());
        true
    }));
    (std::mem::take(&mut histories.lock().unwrap()), result)
}

#[track_caller]
fn exhaust(scenario: &AnyScenario, search: Search, reduce: Reduce) -> CheckReport {
    let options = CheckOptions { search, reduce, ..CheckOptions::default() };
    let report = scenario.check(&scenario.small, options).expect("it can be checked");
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    report
}

/// The first history that only the model has, and the first one that only the engine has.
fn difference<'a>(
    expected: &'a BTreeSet<History>,
    found: &'a BTreeSet<History>,
) -> [Option<&'a History>; 2] {
    [expected.difference(found).next(), found.difference(expected).next()]
}

#[test]
fn the_checker_finds_exactly_the_histories_of_the_model() {
    compare_histories(60);
}

#[test]
#[ignore = "full size"]
fn full_size_the_checker_finds_the_histories_of_more_cases() {
    compare_histories(200);
}

fn compare_histories(count: u32) {
    let (mut marks, mut histories) = (BTreeSet::new(), 0);
    for (case, expected) in cases(64, count) {
        let (found, report) = observed(&case, |it| exhaust(it, Search::Compact, Reduce::Dead));
        assert_eq!(difference(&expected, &found), [None, None], "{case:?}");
        marks.extend(report.marks);
        histories += found.len();
    }
    assert!(FAULT_MARKS.iter().all(|fault| marks.contains(fault)), "{marks:?}");
    assert!(histories > 10 * count as usize, "{histories} histories");
}

#[test]
#[ignore = "slow"]
fn the_comparison_fails_if_the_model_lacks_a_fault_or_a_sync() {
    type Mistake = fn(&mut Case);
    fn omit(case: &mut Case, is_omitted: fn(&Command) -> bool) {
        // A rename to the same name does nothing, and has the result that an `fsync` has.
        for command in case.script.calls.iter_mut().flatten().filter(|it| is_omitted(it)) {
            let name = if let Command::Fsync(name) = *command { name } else { "a" };
            *command = Command::Rename(name, name);
        }
    }
    let mistakes: [(&str, Mistake); 8] = [
        ("no torn steps", |case| case.budgets.torn = 0),
        ("no power losses", |case| case.budgets.power_losses = 0),
        ("no failed fsyncs", |case| case.budgets.fsync_failures = 0),
        ("no full disks", |case| case.budgets.full_disks = 0),
        ("no corruptions", |case| case.budgets.corruptions = 0),
        ("no replaced disks", |case| case.budgets.replaced_disks = 0),
        ("the other write order", |case| case.is_ordered ^= true),
        ("fsync does nothing", |case| omit(case, |it| matches!(it, Command::Fsync(_)))),
    ];
    for (name, mistake) in mistakes {
        let is_noticed = cases(64, 200).any(|(mut case, _)| {
            let (found, _) = observed(&case, checked);
            mistake(&mut case);
            let wrong = model::histories(&case, STATES_MAX);
            wrong.is_some_and(|wrong| difference(&wrong, &found) != [None, None])
        });
        assert!(is_noticed, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn stateright_and_each_reduction_find_the_same_histories() {
    for (case, expected) in cases(65, 20) {
        let counts = |search, reduce| {
            let (found, report) = observed(&case, |it| exhaust(it, search, reduce));
            assert_eq!(difference(&expected, &found), [None, None], "{reduce:?}: {case:?}");
            (report.states, report.transitions)
        };
        let ours = counts(Search::Compact, Reduce::None);
        assert_eq!(ours, counts(Search::StaterightBfs, Reduce::None), "{case:?}");
        for reduce in [Reduce::All, Reduce::Persistent] {
            assert!(counts(Search::Compact, reduce).0 <= ours.0, "{reduce:?}: {case:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn seeds_of_each_scheduler_find_only_histories_of_the_model() {
    let cases = Vec::from_iter(cases(66, 40));
    for scheduler in SCHEDULERS {
        let (mut marks, mut histories) = (BTreeSet::new(), 0);
        for (case, expected) in &cases {
            let campaign = Campaign::of_seeds(0..30).scheduler(scheduler).refine().jobs(1);
            let (found, seeds) = observed(case, |it| it.campaign(&campaign).expect("it runs"));
            assert!(seeds.unrefined.is_empty() && seeds.violations.is_empty(), "{case:?}: {seeds}");
            assert_eq!(found.difference(expected).next(), None, "{scheduler:?}: {case:?}");
            marks.extend(seeds.marks);
            histories += found.len();
        }
        assert!(FAULT_MARKS.iter().all(|fault| marks.contains(fault)), "{scheduler:?}: {marks:?}");
        assert!(histories > 200, "{scheduler:?}: {histories} histories");
    }
}

/// Saves, loads, replays and shrinks a counterexample. Returns the length of the shrunk trace.
#[track_caller]
fn shrunk_length(scenario: &AnyScenario, file: &TraceFile) -> usize {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("trace.json");
    file.write(&path).unwrap();
    let loaded = TraceFile::read(&path).unwrap();
    let replayed = scenario.replay(&loaded).expect("it is a run");
    assert!(file.violation.is_some() && replayed.violation == file.violation, "{:?}", file.trace);
    assert!(file.trace.starts_with(&replayed.trace), "{:?}: {:?}", file.trace, replayed.trace);
    let options = ShrinkOptions { steps_max: 500, ..ShrinkOptions::default() };
    let shrunk = scenario.shrink(&loaded, options).expect("it can be shrunk");
    for smaller in [&shrunk.smallest, shrunk.best()] {
        let replayed = scenario.replay(smaller).expect("it is a run");
        assert_eq!(replayed.violation, file.violation, "{:?}", smaller.trace);
    }
    shrunk.best().trace.len()
}

fn without_named_faults(Budgets { crashes, torn, power_losses, .. }: Budgets) -> Budgets {
    Budgets { crashes, torn, power_losses, ..Budgets::default() }
}

#[test]
#[ignore = "slow"]
fn a_counterexample_is_saved_loaded_replayed_and_shrunk() {
    let mut with_named_faults = 0;
    for (number, (case, _)) in cases(67, 24).enumerate() {
        let scheduler = SCHEDULERS[number % SCHEDULERS.len()];
        let campaign = Campaign::of_seeds(0..60).scheduler(scheduler).jobs(1);
        let (found, _) = observed(&case, |it| it.campaign(&campaign));
        // The history is to need a named fault, if a seed had one that shows.
        let without_faults = Case { budgets: without_named_faults(case.budgets), ..case.clone() };
        let ordinary = model::histories(&without_faults, STATES_MAX).expect("it is smaller");
        let rank = |history: &History| (!ordinary.contains(history), history.len());
        let forbidden = found.into_iter().max_by_key(rank).expect("the node boots");
        let scenario = monitored(&case, move |history| *history != forbidden);
        let shortest = checked(&scenario).file().unwrap_or_else(|| panic!("{case:?}"));
        let seeds = scenario.campaign(&campaign).expect("it runs");
        let of_seed = seeds.violations[0].file(&scenario.name);
        for file in [&shortest, &of_seed] {
            assert_eq!(shrunk_length(&scenario, file), shortest.trace.len(), "{case:?}");
        }
        with_named_faults += u32::from(of_seed.trace.iter().any(|it| it.contains("injecting")));
    }
    assert!(with_named_faults >= 4, "{with_named_faults} traces have a named fault");
}

/// The reports of the nodes of a world that an engine comes across, and what the engine returns.
fn reports<T>(
    world: &Scenario<Scripted>,
    engine: impl FnOnce(&AnyScenario) -> T,
) -> (BTreeSet<String>, T) {
    let reports = Arc::new(Mutex::new(BTreeSet::new()));
    let shared = Arc::clone(&reports);
    let watched = world.clone().each_node("the report is noted", move |node| {
        shared.lock().unwrap().insert(node.report.clone());
        true
    });
    let result = engine(&watched.into());
    (std::mem::take(&mut reports.lock().unwrap()), result)
}

#[test]
#[ignore = "slow"]
fn every_engine_finds_the_same_in_a_symmetric_pair_with_clocks_or_connections() {
    compare_symmetric_pairs(5);
}

#[test]
#[ignore = "full size"]
fn full_size_every_engine_finds_the_same_in_more_symmetric_pairs() {
    compare_symmetric_pairs(10);
}

fn compare_symmetric_pairs(pairs: u32) {
    let mut generator = Generator::new(68);
    let (mut compared, mut reduced) = (0, 0);
    for _ in 0..pairs * times() {
        let world = generator.pair();
        let bounded = CheckOptions { states_max: Some(4_000), ..CheckOptions::full() };
        let (expected, full) = reports(&world, |it| it.check(&it.small, bounded).unwrap());
        if matches!(&full.verdict, Verdict::Incomplete { reason } if !reason.contains("not pure")) {
            continue;
        }
        assert_eq!(full.verdict, Verdict::Holds, "{full}");
        let counts = |search, reduce| {
            let (found, report) = reports(&world, |it| exhaust(it, search, reduce));
            assert_eq!(found, expected, "{reduce:?}: {report}");
            (report.states, report.transitions)
        };
        assert_eq!(counts(Search::StaterightBfs, Reduce::None), (full.states, full.transitions));
        let states = [Reduce::Symmetry, Reduce::Order, Reduce::All, Reduce::Persistent]
            .map(|reduce| counts(Search::Compact, reduce).0);
        let campaign = Campaign::of_seeds(0..30).scheduler(Scheduler::Mix).refine().jobs(1);
        let (found, seeds) = reports(&world, |it| it.campaign(&campaign).expect("it runs"));
        assert!(seeds.unrefined.is_empty() && seeds.violations.is_empty(), "{seeds}");
        assert_eq!(found.difference(&expected).next(), None, "{seeds}");
        compared += 1;
        reduced += u32::from(states[0] < full.states);
    }
    let enough = compared >= pairs * 3 / 5 && reduced >= pairs * 2 / 5;
    assert!(enough, "symmetry reduces {reduced} of {compared}");
}
