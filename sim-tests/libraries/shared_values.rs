//! A value that changes after it was saved or sent is noticed, by seeds and by `check`.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use seedbed::check::{CheckOptions, Verdict};
use seedbed::library::{Adapter, Context, Input, Library, Opaque};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate;

use super::toys::checked_with;

/// A storage whose clones share their contents.
#[derive(Clone, Debug, Default)]
struct Shared(Arc<AtomicU32>);

impl PartialEq for Shared {
    fn eq(&self, other: &Self) -> bool {
        self.0.load(Relaxed) == other.0.load(Relaxed)
    }
}

impl Eq for Shared {}

impl Hash for Shared {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.load(Relaxed).hash(hasher);
    }
}

/// Where a node puts a clone of its storage in its boot.
#[derive(Clone, Copy, Debug)]
enum Place {
    OpaqueDisk,
    PlainDisk,
    /// As `OpaqueDisk`, and again after each call.
    DiskAtEachCall,
    Message,
}

#[derive(Clone, Debug)]
struct Config {
    place: Place,
    copies_deeply: bool,
    /// The call at which the node writes to its storage, from 1.
    writes_at: u32,
}

struct Node {
    storage: Shared,
    calls: u32,
}

impl Library for Node {
    types!(Config = Config, Msg = Opaque<Shared>, Disk = (Option<Opaque<Shared>>, Option<Shared>));
    type View = ();

    fn boot(ctx: &mut Context<Self>) -> Self {
        let storage = Shared::default();
        let copy = if ctx.config.copies_deeply { Shared::default() } else { storage.clone() };
        match ctx.config.place {
            Place::OpaqueDisk | Place::DiskAtEachCall => ctx.save((Some(Opaque::new(copy)), None)),
            Place::PlainDisk => ctx.save((None, Some(copy))),
            Place::Message => ctx.send(ctx.me, Opaque::new(copy)),
        }
        if ctx.config.writes_at == 0 {
            storage.0.store(1, Relaxed);
        }
        Node { storage, calls: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, ()) = input else { return };
        self.calls += 1;
        if self.calls == ctx.config.writes_at {
            self.storage.0.store(1, Relaxed);
        }
        if let Place::DiskAtEachCall = ctx.config.place {
            let deep = || Shared(Arc::new(self.storage.0.load(Relaxed).into()));
            let copy = if ctx.config.copies_deeply { deep() } else { self.storage.clone() };
            ctx.save((Some(Opaque::new(copy)), None));
        }
        ctx.reply(call, ());
    }

    fn view(&self) {}
}

fn scenario(config: Config, calls: u32) -> AnyScenario {
    let scenario = Scenario::<Adapter<Node>>::with_config(config).nodes(1).clients(1).calls(calls);
    scenario.workload(|_| (NodeId(0), ())).always("anything goes", |_| true).into()
}

fn failure_of_seed(scenario: &AnyScenario) -> Option<String> {
    simulate::run(&scenario.instance(&scenario.small), 1).violation.map(|it| it.reason)
}

#[test]
fn a_value_that_changes_later_is_named_and_a_deep_copy_is_not() {
    let cases = [
        (Place::OpaqueDisk, 1, "after n0 saved it: it was Shared(0), and is Shared(1)"),
        (Place::DiskAtEachCall, 1, "after n0 saved it: it was Shared(0), and is Shared(1)"),
        (Place::PlainDisk, 1, "after n0 saved it: it is now (None, Some(Shared(1)))"),
        (Place::Message, 0, "before n0 got it: it was Shared(0), and is Shared(1)"),
    ];
    for (place, writes_at, expected) in cases {
        let shared = scenario(Config { place, copies_deeply: false, writes_at }, 2);
        let reason = failure_of_seed(&shared).expect("the seed fails");
        assert!(reason.contains(expected), "{reason}");
        let report = checked_with(&shared, CheckOptions::default());
        assert_eq!(report.verdict.word(), "incomplete", "{report}");

        let copied = scenario(Config { place, copies_deeply: true, writes_at }, 2);
        assert_eq!(failure_of_seed(&copied), None);
        assert_eq!(checked_with(&copied, CheckOptions::default()).verdict, Verdict::Holds);
    }
}

#[test]
fn a_change_late_in_a_run_is_noticed() {
    let config = Config { place: Place::OpaqueDisk, copies_deeply: false, writes_at: 20 };
    let reason = failure_of_seed(&scenario(config, 40)).expect("the seed fails");
    assert!(reason.contains("a value has changed after n0 saved it"), "{reason}");
}
