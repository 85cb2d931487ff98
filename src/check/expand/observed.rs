//! What a worker learns from the interpreter besides the steps themselves. The proofs about dead
//! messages, cycles and persistent sets are made of it.

use std::collections::{BTreeSet, HashSet};
use std::hash::BuildHasherDefault;

use crate::check::canonical::dead::{Move, Over};
use crate::protocol::NodeId;
use crate::world::{Action, Digest, Part, World};

use super::cache::Change;
use super::cycles::{Hurried, LocalSteps};

/// How the steps of a query without faults reach other nodes than their own.
#[derive(PartialEq, Eq, Hash)]
pub struct Reach {
    /// The part on which they always depend, and its contents.
    pub base: Part,
    pub contents: u32,
    /// The nodes that they read, and the messages that they send.
    pub reads: Vec<usize>,
    pub sent: Vec<u32>,
}

/// What one worker has learnt.
#[derive(Default)]
pub struct Learnt {
    /// The marks that were emitted.
    pub marks: BTreeSet<&'static str>,
    /// What can't wait after each step, because of it.
    pub hurried: Hurried,
    /// The local steps without a fault, if cycles matter.
    pub steps: LocalSteps,
    /// The reach of each query, for persistent sets.
    pub reaches: HashSet<Reach, BuildHasherDefault<Digest>>,
    /// From which contents a node went to which, until the proof about dead messages takes them.
    pub moves: Vec<Move>,
}

impl Learnt {
    /// Notes the reach of a query that has read these parts.
    pub fn note_reach(&mut self, (base, contents): (Part, u32), reads: &[u8], changes: &[Change]) {
        let reads = reads.iter().filter_map(|part| usize::from(*part).checked_sub(Part::FIXED));
        let steps = changes.iter().filter(|it| it.sort.number > 0);
        let sent = steps.flat_map(|it| it.sent.iter().copied()).collect();
        self.reaches.insert(Reach { base, contents, reads: reads.collect(), sent });
    }

    /// Notes how a step from these parts moves its nodes.
    pub fn note_moves(&mut self, parts: &[u32], change: &Change, needs: Over) {
        for (part, to) in &change.parts {
            if let Some(node) = part.checked_sub(Part::FIXED as u8) {
                self.moves.push((
                    (Part::Node(NodeId(node)), parts[usize::from(*part)]),
                    *to,
                    needs,
                ));
            }
        }
    }

    /// Notes what a step of the interpreter shows.
    pub fn note(&mut self, world: &World, action: &Action, next: &World) {
        self.marks.extend(next.waiting.marks.iter().map(|(_, mark)| mark.name));
        let hurried = world.hurried(action, next);
        if !hurried.is_empty() {
            self.hurried.entry(action.did).or_default().extend(hurried);
        }
    }
}
