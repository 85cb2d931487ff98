//! A toy for the search alone: a reliable broadcast without relays. Each client calls once, its
//! node sends the value to all others, and each delivery happens or has not happened yet. A
//! client's call is still to be made, or any subset of the other nodes has its value, so there are
//! `(1 + 2^(nodes - 1))^clients` states: every search must count exactly these.

use std::sync::Arc;

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::scenario::Instance;
use seedbed::stateright::check;

const NODES: u32 = 5;
const CLIENTS: u32 = 4;
const STATES: usize = (1 + (1usize << (NODES - 1))).pow(CLIENTS);
const REPETITIONS: usize = 3;

/// The values that a node has heard of, a bit each.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Heard {
    values: u32,
}

impl Protocol for Heard {
    types!(Msg = u8, Op = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Heard { values: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Input::Call(call, value) => {
                self.values |= 1 << value;
                ctx.broadcast(ctx.others(), value);
                ctx.reply(call, ());
            }
            Input::Recv(_, value) => self.values |= 1 << value,
            Input::Fired(()) | Input::Cancel(_) => {}
        }
    }
}

fn instance() -> Arc<Instance> {
    Scenario::<Heard>::new()
        .nodes(NODES)
        .clients(CLIENTS)
        .workload(|client| (client.node(), client.id as u8))
        .each_node("only values are heard", |node| node.values < 1 << CLIENTS)
        .instance()
}

/// The median of the seconds that a search takes.
fn seconds(instance: &Arc<Instance>, search: Search, threads: usize) -> f64 {
    let options = CheckOptions { search, threads, ..CheckOptions::full() };
    let mut times: Vec<f64> = (0..REPETITIONS)
        .map(|_| {
            let found = check(instance, options);
            assert!(found.exhausted && found.verdict.violation().is_none(), "{:?}", found.verdict);
            assert_eq!(found.states, STATES);
            found.seconds
        })
        .collect();
    times.sort_by(f64::total_cmp);
    times[times.len() / 2]
}

/// Measures all searches on the toy.
pub fn table() {
    println!("{STATES} states, medians of {REPETITIONS}; ratios to the first row");
    println!("{:18}{:>8}{:>12}{:>9}", "search", "threads", "states/s", "ratio");
    let instance = instance();
    let mut first = None;
    for search in [Search::Compact, Search::StaterightBfs, Search::StaterightDfs] {
        for threads in [1, 2] {
            let speed = STATES as f64 / seconds(&instance, search, threads);
            let ratio = speed / *first.get_or_insert(speed);
            println!("{:18}{threads:>8}{speed:>12.0}{ratio:>9.2}", format!("{search:?}"));
        }
    }
}
