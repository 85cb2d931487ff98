//! The passes that cut large pieces from a long run.
//!
//! A candidate costs the steps after its first change. Delta debugging alone would replay the whole
//! of a long run hundreds of times. These passes need few candidates, or short ones.

use crate::protocol::NodeId;
use crate::saved::{Frame, Name, Outline};
use crate::world::Transition;

use super::{SHORT, Shrinker, caller};

/// The shortest end of a run that is tried by itself.
const END_MIN: usize = 8;

/// A group is left out as a whole if it has at least `1 / LARGE_GROUP` of the steps of the run.
const LARGE_GROUP: usize = 8;

/// Steps that have something in common.
#[derive(Clone, PartialEq)]
enum Group {
    /// The steps of a node.
    Node(NodeId),
    /// The calls of a client.
    Client(u32),
    /// The deliveries on a link, or the timers of a node.
    Source(Frame),
    /// The steps with messages, timers or operations of one name.
    Name(Name),
}

impl Shrinker<'_> {
    /// Tries only the end of the run: a short one first, then twice as much, and so on.
    pub(super) fn keep_end(&mut self) {
        let mut kept = END_MIN;
        while kept <= self.best.actions.len() / 2 && self.has_budget() {
            if self.attempt_without(1..self.best.actions.len() - kept) {
                return;
            }
            kept *= 2;
        }
    }

    /// Leaves out large groups of steps, the largest first.
    pub(super) fn leave_out_groups(&mut self) {
        let mut tried: Vec<Group> = Vec::new();
        while self.is_long() && self.has_budget() {
            let groups = Vec::from_iter(self.best.actions.iter().map(|it| self.groups_of(it)));
            let Some(largest) = largest_group(&groups, &tried) else { return };
            let steps = self.best.actions.iter().zip(&groups);
            let kept = steps.filter(|(_, groups)| !groups.contains(&largest));
            self.attempt(&Vec::from_iter(kept.map(|(action, _)| action.clone())));
            tried.push(largest);
        }
    }

    fn groups_of(&self, action: &Transition) -> Vec<Group> {
        let mut groups = Vec::from_iter(action.node().map(Group::Node));
        groups.extend(caller(action, self.best.settings.clients).map(Group::Client));
        if let Some(Outline { frame, name, .. }) = Outline::of(action, &self.instance) {
            if matches!(frame, Frame::Deliver(..) | Frame::Fire(_)) {
                groups.push(Group::Source(frame));
            }
            groups.extend(name.map(Group::Name));
        }
        groups
    }

    /// Goes through the run from its end, and leaves out the piece before the steps that had to
    /// stay. The next piece is twice as long if that works, and half as long if not. Only the steps
    /// that stay are replayed, so this ends when they are many.
    pub(super) fn sweep(&mut self) {
        let mut end = self.best.actions.len();
        let mut piece = end / 2;
        while end > 1 && self.best.actions.len() - end <= SHORT && self.has_budget() {
            piece = piece.clamp(1, end - 1);
            if self.attempt_without(end - piece..end) {
                end = self.best.actions.len().min(end - piece);
                piece *= 2;
            } else if piece == 1 {
                end -= 1;
            } else {
                piece /= 2;
            }
        }
    }

    /// Tries one call for each client, then two, four, and so on. Where a call hangs, all other
    /// clients have to finish, so that no piece can be left out before they have fewer calls.
    pub(super) fn few_calls(&mut self) {
        let mut calls = 1;
        while calls <= self.best.settings.calls / 2 && self.has_budget() {
            if self.try_params(&self.best.settings.with(|it| it.calls = calls)) {
                return;
            }
            calls *= 2;
        }
    }
}

/// The group with the most steps, if it is large, of those that were not tried. `groups` has those
/// of each step.
fn largest_group(groups: &[Vec<Group>], tried: &[Group]) -> Option<Group> {
    let mut sizes: Vec<(&Group, usize)> = Vec::new();
    for group in groups.iter().flatten().filter(|group| !tried.contains(group)) {
        match sizes.iter_mut().find(|(counted, _)| *counted == group) {
            Some((_, size)) => *size += 1,
            None => sizes.push((group, 1)),
        }
    }
    let (largest, size) = sizes.into_iter().max_by_key(|(_, size)| *size)?;
    (size * LARGE_GROUP >= groups.len()).then(|| largest.clone())
}
