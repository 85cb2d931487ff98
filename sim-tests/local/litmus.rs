//! Litmus tests of the atomics: all possible outcomes of a few reads and writes.
//!
//! `x` and `y` are initially 0. An outcome lists the values read, thread by thread. Loom explores
//! every interleaving and every value that a read may return, so the set in `litmus.txt` is
//! complete for loom's memory model. It is compared with what C11 allows (Lahav, Vafeiadis, Kang,
//! Hur and Dreyer, "Repairing Sequential Consistency in C/C++11", PLDI 2017), which each test
//! states. The two differ in two ways, and the results say so. Loom treats sequentially consistent
//! accesses as acquire and release, so it shows impossible outcomes. And in loom a read never
//! returns a value that is written later, so it misses possible outcomes.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::{Arc, Mutex};

use crate::sync::Ordering::{self, AcqRel, Acquire, Relaxed, Release, SeqCst};
use crate::sync::{AtomicUsize, fence};

use super::explore::{Thread, in_own_process, spawn, visit_all};
use super::page::{compare, recorded, updates};

/// The memory orders that a test uses.
#[derive(Clone, Copy)]
struct Strength {
    name: &'static str,
    writes: Ordering,
    reads: Ordering,
    fence: Option<Ordering>,
}

const RELAXED: Strength =
    Strength { name: "relaxed", writes: Relaxed, reads: Relaxed, fence: None };
const RELEASE_ACQUIRE: Strength =
    Strength { name: "release, acquire", writes: Release, reads: Acquire, fence: None };
const SEQ_CST: Strength =
    Strength { name: "seqcst accesses", writes: SeqCst, reads: SeqCst, fence: None };
const FENCES: Strength =
    Strength { name: "relaxed, seqcst fences", fence: Some(SeqCst), ..RELAXED };
const LIGHT_FENCES: Strength =
    Strength { name: "relaxed, acqrel fences", fence: Some(AcqRel), ..RELAXED };

/// The two memory locations with their memory orders.
struct Memory {
    x: AtomicUsize,
    y: AtomicUsize,
    strength: Strength,
}

impl Memory {
    fn write(&self, place: fn(&Memory) -> &AtomicUsize, value: usize) {
        place(self).store(value, self.strength.writes);
    }

    fn read(&self, place: fn(&Memory) -> &AtomicUsize) -> usize {
        place(self).load(self.strength.reads)
    }

    fn fence(&self) {
        if let Some(order) = self.strength.fence {
            fence(order);
        }
    }
}

fn x(memory: &Memory) -> &AtomicUsize {
    &memory.x
}

fn y(memory: &Memory) -> &AtomicUsize {
    &memory.y
}

/// The code of one thread. It returns the values that it read.
type Part = fn(&Memory) -> Vec<usize>;

/// A program of a few threads, and the outcome in question.
struct Litmus {
    name: &'static str,
    about: &'static str,
    parts: &'static [Part],
    /// The outcome in question.
    asked: &'static str,
    /// The greatest number of preemptions. It does not limit the values that a read returns.
    preemptions: Option<usize>,
    /// The tested memory orders, and whether C11 allows the outcome with each.
    strengths: &'static [(Strength, bool)],
}

const LITMUS: [Litmus; 6] = [
    Litmus {
        name: "SB",
        about: "store buffering: each writes its own, then reads the other's",
        parts: &[
            |m| {
                m.write(x, 1);
                m.fence();
                vec![m.read(y)]
            },
            |m| {
                m.write(y, 1);
                m.fence();
                vec![m.read(x)]
            },
        ],
        asked: "0 | 0",
        preemptions: None,
        strengths: &[
            (RELAXED, true),
            (RELEASE_ACQUIRE, true),
            (LIGHT_FENCES, true),
            (SEQ_CST, false),
            (FENCES, false),
        ],
    },
    Litmus {
        name: "MP",
        about: "message passing: one writes x and then the flag y, the other reads y and then x",
        parts: &[
            |m| {
                m.write(x, 1);
                m.fence();
                m.write(y, 1);
                vec![]
            },
            |m| {
                let flag = m.read(y);
                m.fence();
                vec![flag, m.read(x)]
            },
        ],
        asked: "| 1 0",
        preemptions: None,
        strengths: &[
            (RELAXED, true),
            (RELEASE_ACQUIRE, false),
            (LIGHT_FENCES, false),
            (FENCES, false),
        ],
    },
    Litmus {
        name: "IRIW",
        about: "independent reads of independent writes: do two readers agree on the order?",
        parts: &[
            |m| {
                m.write(x, 1);
                vec![]
            },
            |m| {
                m.write(y, 1);
                vec![]
            },
            |m| {
                let first = m.read(x);
                m.fence();
                vec![first, m.read(y)]
            },
            |m| {
                let first = m.read(y);
                m.fence();
                vec![first, m.read(x)]
            },
        ],
        asked: "| | 1 0 | 1 0",
        preemptions: None,
        strengths: &[(RELAXED, true), (RELEASE_ACQUIRE, true), (SEQ_CST, false), (FENCES, false)],
    },
    Litmus {
        name: "CoRR",
        about: "coherence: two reads of one place never go back in time",
        parts: &[
            |m| {
                m.write(x, 1);
                vec![]
            },
            |m| {
                let first = m.read(x);
                vec![first, m.read(x)]
            },
        ],
        asked: "| 1 0",
        preemptions: None,
        strengths: &[(RELAXED, false)],
    },
    Litmus {
        name: "CoWW",
        about: "coherence: two writers of one place, and two readers who agree on their order",
        parts: &[
            |m| {
                m.write(x, 1);
                vec![]
            },
            |m| {
                m.write(x, 2);
                vec![]
            },
            |m| {
                let first = m.read(x);
                vec![first, m.read(x)]
            },
            |m| {
                let first = m.read(x);
                vec![first, m.read(x)]
            },
        ],
        asked: "| | 1 2 | 2 1",
        preemptions: Some(3),
        strengths: &[(RELAXED, false)],
    },
    Litmus {
        name: "LB",
        about: "load buffering: each reads the other's, then writes its own",
        parts: &[
            |m| {
                let seen = m.read(y);
                m.fence();
                m.write(x, 1);
                vec![seen]
            },
            |m| {
                let seen = m.read(x);
                m.fence();
                m.write(y, 1);
                vec![seen]
            },
        ],
        asked: "1 | 1",
        preemptions: None,
        strengths: &[(RELAXED, true), (RELEASE_ACQUIRE, false)],
    },
];

/// All outcomes, and the number of executions.
fn outcomes(litmus: &'static Litmus, strength: Strength) -> (BTreeSet<String>, usize) {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let theirs = Arc::clone(&seen);
    let executions = visit_all(litmus.preemptions, move || {
        let (x, y) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let memory = Arc::new(Memory { x, y, strength });
        let start = |part: &'static Part| {
            let memory = Arc::clone(&memory);
            spawn("a thread", move || part(&memory))
        };
        let (last, others) = litmus.parts.split_last().expect("a program has parts");
        let threads: Vec<Thread<Vec<usize>>> = others.iter().map(start).collect();
        // The main thread runs the last part, since one more thread would add many executions.
        let mine = last(&memory);
        let read = threads.into_iter().map(Thread::join).chain([mine]).map(|values| {
            let values: Vec<String> = values.iter().map(usize::to_string).collect();
            values.join(" ")
        });
        let outcome = read.collect::<Vec<_>>().join(" | ");
        theirs.lock().expect("nobody panics").insert(outcome.replace("  ", " ").trim().to_owned());
    });
    let seen = seen.lock().expect("nobody panics").clone();
    (seen, executions)
}

/// The results of loom next to what C11 allows.
fn tell(litmus: &'static Litmus) -> String {
    let Litmus { name, about, asked, .. } = litmus;
    let mut text = format!("# {name}: {about}\n");
    for (strength, allowed) in litmus.strengths {
        let (seen, executions) = outcomes(litmus, *strength);
        let verdict = match (seen.contains(*asked), allowed) {
            (true, true) => "allowed and shown",
            (false, false) => "forbidden and never shown",
            (true, false) => "forbidden, but loom shows it",
            (false, true) => "allowed, but loom can't show it",
        };
        let _ = writeln!(text, "litmus {name} {}\n----", strength.name);
        let bound = litmus.preemptions.map(|most| format!(" with at most {most} preemptions"));
        let bound = bound.unwrap_or_default();
        let _ = writeln!(text, "{asked}: {verdict}; {executions} executions{bound}");
        for outcome in seen {
            let _ = writeln!(text, "  {outcome}");
        }
        text.push('\n');
    }
    text
}

/// Leaves out the programs of four threads, unless the file is to be rewritten.
#[test]
fn litmus_tests() {
    if updates() {
        return compare_all();
    }
    in_own_process(|| {
        let recorded = recorded("litmus.txt").trim_end().to_owned() + "\n\n";
        for told in LITMUS.iter().filter(|litmus| litmus.parts.len() < 4).map(tell) {
            assert!(
                recorded.contains(&told),
                "litmus.txt is stale, and UPDATE=1 rewrites it:\n{told}"
            );
        }
    });
}

#[test]
#[ignore = "nightly"]
fn nightly_litmus_tests_of_four_threads() {
    compare_all();
}

fn compare_all() {
    in_own_process(|| {
        let told: String = LITMUS.iter().map(tell).collect();
        compare("litmus.txt", told.trim_end_matches('\n'));
    });
}
