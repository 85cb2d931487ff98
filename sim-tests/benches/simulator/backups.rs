//! A primary with backups, written as a newcomer would: strings, a `Vec` as the log, a `BTreeMap`
//! as the store, and the whole log saved after each change.
//!
//! Its own code is its steps and its invariant, with the calls of the context that they make. The
//! derived `Clone`, `Eq` and `Hash` count as the simulator's, which calls them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use seedbed::judge::object::kv::{Act, Kv, Op, Ret};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::Campaign;

const PRIMARY: NodeId = NodeId(0);

const SEEDS: u64 = 400;

/// The nanoseconds that have been spent in the protocol's own code.
static OWN_NANOS: AtomicU64 = AtomicU64::new(0);

/// Runs some of the protocol's own code, and counts its time.
fn own_code<T>(code: impl FnOnce() -> T) -> T {
    let begin = Instant::now();
    let result = code();
    OWN_NANOS.fetch_add(begin.elapsed().as_nanos() as u64, Ordering::Relaxed);
    result
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Append { from: usize, entries: Vec<Op> },
    Ack(usize),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Replica {
    log: Vec<Op>,
    applied: usize,
    store: BTreeMap<String, String>,
    acked: BTreeMap<NodeId, usize>,
    waiting: BTreeMap<usize, CallId>,
}

impl Replica {
    fn handle(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, op) => {
                self.waiting.insert(self.log.len(), call);
                self.log.push(op);
                ctx.save(self.log.clone());
                self.replicate(ctx);
            }
            Recv(primary, Msg::Append { from, entries }) => {
                if from + entries.len() > self.log.len() {
                    let known = self.log.len() - from;
                    self.log.extend(entries.into_iter().skip(known));
                    ctx.save(self.log.clone());
                }
                ctx.send(primary, Msg::Ack(self.log.len()));
            }
            Recv(backup, Msg::Ack(length)) => {
                self.acked.entry(backup).and_modify(|acked| *acked = length.max(*acked));
                self.apply(ctx);
            }
            Fired(()) => self.replicate(ctx),
            Cancel(_) => {}
        }
    }

    fn replicate(&self, ctx: &mut Context<Self>) {
        for (&backup, &from) in self.acked.iter().filter(|it| *it.1 < self.log.len()) {
            ctx.send(backup, Msg::Append { from, entries: self.log[from..].to_vec() });
            ctx.arm((), 20);
        }
    }

    /// Whether half of the backups have the entry with this index.
    fn has_majority(&self, index: usize) -> bool {
        self.acked.values().filter(|acked| **acked > index).count() * 2 >= self.acked.len()
    }

    fn apply(&mut self, ctx: &mut Context<Self>) {
        while self.has_majority(self.applied) {
            let Op { key, act } = &self.log[self.applied];
            let ret = match act {
                Act::Put(value) => {
                    self.store.insert(key.clone(), value.clone());
                    Ret::Done
                }
                _ => Ret::Value(self.store.get(key).cloned()),
            };
            if let Some(call) = self.waiting.remove(&self.applied) {
                ctx.reply(call, ret);
            }
            self.applied += 1;
        }
    }
}

impl Protocol for Replica {
    types!(Msg = Msg, Op = Op, Ret = Ret, Disk = Vec<Op>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut node = Replica { log: ctx.disk().clone(), ..Replica::default() };
        if ctx.me == PRIMARY {
            node.acked = ctx.others().map(|backup| (backup, 0)).collect();
            node.replicate(ctx);
        }
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        own_code(|| self.handle(input, ctx));
    }
}

fn scenario() -> Scenario<Replica> {
    Scenario::<Replica>::new()
        .named("backups/kv")
        .nodes(3)
        .clients(2)
        .calls(1)
        .crashes(1)
        .losses(1)
        .large(|it| Params { nodes: 5, clients: 5, calls: 10, ..it })
        .workload(|client| {
            let (id, n) = (client.id as usize, client.number as usize);
            let act =
                if (id + n) % 2 == 0 { Act::Put(format!("value {id}.{n}")) } else { Act::Get };
            (PRIMARY, Op { key: format!("key {}", n % 3), act })
        })
        .each_pair("logs agree", |one, other| {
            own_code(|| one.log.iter().zip(&other.log).all(|(ours, theirs)| ours == theirs))
        })
        .linearizable(Kv)
}

/// Prints how fast its seeds run on one thread, in a test and with the statistics of a command.
pub fn print_table() {
    let campaign = Campaign::of_seeds(0..SEEDS).jobs(1);
    let in_test = || scenario().campaign(campaign.clone()).assert_holds();
    let with_statistics = || {
        let report = AnyScenario::from(scenario()).run_campaign(&campaign).expect("it is valid");
        assert!(report.violations.is_empty(), "{report}");
    };
    let rows: [(&str, &dyn Fn()); 2] =
        [("in a test", &in_test), ("with a digest and counts", &with_statistics)];
    println!("{:34}{:>14}{:>12}", "A primary with backups", "runs/s", "own code");
    for (name, simulate) in rows {
        OWN_NANOS.store(0, Ordering::Relaxed);
        let begin = Instant::now();
        simulate();
        let seconds = begin.elapsed().as_secs_f64();
        let share = 100.0 * OWN_NANOS.load(Ordering::Relaxed) as f64 / 1e9 / seconds;
        println!("  {name:32}{:>14.1}{share:>10.0} %", SEEDS as f64 / seconds);
    }
}
