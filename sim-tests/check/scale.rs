//! A search in several processes, from a checkpoint or collapsed finds what the plain search finds.
//! Here the processes are threads that share nothing but their links.

use std::cell::Cell;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};

use models::scenarios;
use seedbed::check::scale::{Checkpoint, Link, Scale};
use seedbed::check::{CheckOptions, Verdict, check, check_with};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, named};
use seedbed::world::Params;
use serde_json::{Value, json};

use super::differential::quick_depth;
use crate::busy_worlds::{busy_world, pairs};
use crate::toys::{Toy, idle, quiet, toys};

struct Channels {
    me: usize,
    to: Vec<Sender<Vec<u8>>>,
    from: Vec<Receiver<Vec<u8>>>,
}

impl Link for Channels {
    fn place(&self) -> (usize, usize) {
        (self.me, self.to.len())
    }

    fn exchange(&mut self, packets: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, String> {
        self.to.iter().zip(packets).for_each(|(to, packet)| _ = to.send(packet));
        let packet = |(n, from): (usize, &Receiver<_>)| from.recv().or(Err(format!("{n} is lost")));
        self.from.iter().enumerate().map(packet).collect()
    }
}

/// Runs `search` as each of `all` linked processes, and returns what each one finds.
pub(super) fn on<T: Send>(all: usize, search: impl Fn(Scale) -> T + Sync) -> Vec<T> {
    let mut links = Vec::from_iter((0..all).map(|me| Channels { me, to: vec![], from: vec![] }));
    for pair in 0..all * all {
        let (sender, receiver) = channel();
        links[pair / all].to.push(sender);
        links[pair % all].from.push(receiver);
    }
    std::thread::scope(|scope| {
        let start = |link| scope.spawn(|| search(Scale::default().linked(link)));
        let threads = Vec::from_iter(links.into_iter().map(start));
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

/// A report without time and memory.
pub(super) fn report(scenario: &AnyScenario, options: CheckOptions, scale: &Scale) -> Value {
    let mut found = json!(scenario.check_with((&scenario.small, None), options, scale).unwrap());
    (found["seconds"], found["peak_bytes"]) = (json!(0), json!(0));
    found
}

/// Safety and liveness, each held and violated; dead messages, clocks, histories and a guided
/// start.
const SOME: [&str; 9] = [
    "abd/delayed",
    "lease-lock/believed",
    "lease-lock/unfenced",
    "abd/no-write-back",
    "paxos/yardstick",
    "paxos/forgetful",
    "stable-leader/no-pre-vote",
    "term-election/majority",
    "raft/ignores-log",
];

/// A world with clocks that has a quarter of a million states.
const LARGE: &str = "lease-lock/fenced";

#[test]
#[ignore = "slow"]
fn processes_find_what_one_finds_under_each_kind_of_fault() {
    compare_under_each_fault(quick_depth);
}

#[test]
#[ignore = "nightly"]
fn nightly_processes_find_what_one_finds_in_larger_worlds() {
    compare_under_each_fault(|_| 4);
    compare_reports(&[LARGE]);
    resume_on_other_processes(&[LARGE]);
}

fn compare_under_each_fault(depth: fn(usize) -> usize) {
    let mut states = 0;
    for (n, (time, params, kind, allow, links)) in pairs().into_iter().enumerate() {
        let mut params = Params { skew: 0, ..params };
        allow(&mut params);
        let options =
            CheckOptions { depth_max: Some(depth(n)), threads: 1 + n % 2, ..Default::default() };
        let found = |scale: Scale| {
            let it = check_with(&busy_world(&params, links, true).instance(), options, &scale);
            (it.states, it.transitions, it.depth, it.histories, it.marks, it.verdict)
        };
        let (alone, all) = (found(Scale::default()), 2 + n % 3);
        states += alone.0;
        assert_eq!(found(Scale::default().collapsed()), alone, "{time}, {kind}, {links:?}");
        assert_eq!(on(all, found), vec![alone; all], "{time}, {kind}, {links:?}");
    }
    assert!(states > 10_000, "{states} states are few");
}

#[test]
#[ignore = "slow"]
fn processes_report_what_one_reports() {
    compare_reports(&SOME);
}

fn compare_reports(names: &[&str]) {
    let catalogue = scenarios();
    for name in names {
        let scenario = named(&catalogue, name).unwrap();
        let found = |scale| report(scenario, CheckOptions::default(), &scale);
        let alone = found(Scale::default());
        assert_eq!(alone["agreement"], "as-expected");
        assert_eq!(on(2, |scale| found(scale.collapsed()))[1], alone, "{name}, collapsed");
        assert_eq!(on(3, found), vec![alone; 3], "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn any_number_of_processes_goes_on_from_a_checkpoint() {
    resume_on_other_processes(&SOME);
}

fn resume_on_other_processes(names: &[&str]) {
    let catalogue = scenarios();
    for name in names {
        let (scenario, folder) = (named(&catalogue, name).unwrap(), tempfile::tempdir().unwrap());
        let run = |all, depth_max, open: fn(&Path, &str, _) -> Result<Checkpoint, String>| {
            on(all, |scale| {
                let checkpoint = open(folder.path(), name, scale.place()).unwrap();
                let levels = scale.all(checkpoint.size().0)[0];
                let options = CheckOptions { depth_max, ..CheckOptions::default() };
                (levels, report(scenario, options, &scale.saved(checkpoint)))
            })
            .remove(0)
        };
        assert_eq!(run(2, Some(4), Checkpoint::create).1["verdict"], "incomplete");
        // A process was killed while it wrote its last level.
        let file = std::fs::File::options().write(true).open(folder.path().join("run-0-process-1"));
        let file = file.unwrap();
        file.set_len(file.metadata().unwrap().len() - 3).unwrap();
        let (first, _) = run(3, Some(6), Checkpoint::resume);
        let (second, found) = run(1, None, Checkpoint::resume);
        assert!(0 < first && first < second, "{name}: {first} levels, then {second}");
        let plain = report(scenario, CheckOptions::default(), &Scale::default());
        assert_eq!(found, plain, "{name}");
    }
}

#[test]
fn a_lost_process_leaves_no_verdict() {
    let catalogue = scenarios();
    let scenario = named(&catalogue, "paxos/yardstick").unwrap();
    let stays = |scale: &Scale| scale.place().0 == 0;
    let found = on(2, |it| stays(&it).then(|| report(scenario, CheckOptions::default(), &it)));
    let found = found[0].as_ref().unwrap();
    assert_eq!(found["verdict"], "incomplete");
    assert!(found["reason"].as_str().unwrap().starts_with("1 is lost; the last complete level"));
}

/// The audit of one process can't see this.
#[test]
fn a_handler_that_depends_on_its_process_is_named() {
    thread_local!(static PROCESS: Cell<u32> = const { Cell::new(0) });
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            toy.log.push(PROCESS.get());
            ctx.reply(call, 1);
        }
    };
    let world = || toys(Params { clients: 2, calls: 2, ..quiet(2) }, idle, step).instance();
    assert_eq!(check(&world(), CheckOptions::default()).verdict, Verdict::Holds);
    for verdict in on(2, |scale| {
        PROCESS.set(scale.place().0 as u32);
        check_with(&world(), CheckOptions::default(), &scale).verdict
    }) {
        let is_named =
            matches!(&verdict, Verdict::Incomplete { reason } if reason.contains("pure"));
        assert!(is_named, "{verdict:?}");
    }
}
