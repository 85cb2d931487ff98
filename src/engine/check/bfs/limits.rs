//! The limits of a search: when it stops early, and the reason that it gives.
//!
//! A limit may stop a search in the middle of a level. What was found there by then depends on the
//! threads. So none of it counts, and the reason says from which depth on.

use std::sync::atomic::Ordering;

use seedbed_support::plural::counted_as;

use crate::check::Stop;
use crate::process;

use super::worker::Worker;
use super::{Bfs, Found};

impl Bfs {
    /// Whether the search has stopped within the last level.
    #[inline]
    pub fn has_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// Stops the search if the count `transitions` is too high for its limits. Returns whether it
    /// is.
    pub fn stops_at(&self, transitions: usize) -> bool {
        let Some(limit) = self.transition_limit(transitions) else { return false };
        self.stop_at(limit);
        true
    }

    fn transition_limit(&self, transitions: usize) -> Option<Stop> {
        let most = self.options.states_max?;
        (transitions >= most).then_some(Stop::MaxStates(most))
    }

    /// Stops at a limit.
    pub fn stop_at(&self, limit: Stop) {
        self.reached_limit.get_or_init(|| limit);
        self.stopped.store(true, Ordering::Relaxed);
    }

    /// The limit that is reached now, if any.
    pub(super) fn exceeded_limit(&self) -> Option<Stop> {
        if let Some(limit) = self.transition_limit(self.transitions.load(Ordering::Relaxed)) {
            return Some(limit);
        } else if self.is_cancelled.as_ref().is_some_and(|it| it.load(Ordering::Relaxed)) {
            return Some(Stop::Superseded);
        }
        let bytes_max = self.options.bytes_max;
        let is_short = |bytes| process::check_resources(bytes_max, bytes).is_err();
        // Far from all limits, no thread waits for a shard to learn its exact usage.
        let recent = self.store.recent_usage();
        let room = self.store.room_for_whole_states(recent).unwrap_or(0).max(recent.bytes_ahead);
        if !recent.is_full && !is_short(room) && self.store.failure().is_none() {
            return None;
        }
        self.store.shrink_if(|bytes| !process::interrupted() && is_short(bytes));
        if let Some(failure) = self.store.failure() {
            return Some(Stop::Io(failure));
        }
        let usage = self.store.usage();
        if usage.is_full {
            return Some(Stop::TablesFull);
        }
        process::check_resources(bytes_max, usage.bytes_ahead).err().map(Stop::from)
    }

    /// The reason to stop after the last level, or in the middle of it, if there is one. Then
    /// nothing that was found there counts.
    pub fn cut_short(&mut self, worker: &impl Worker, found: &mut Found) -> Option<Stop> {
        if process::interrupted() {
            process::note_orderly_end();
        }
        let depth = self.depth();
        let mut reason = self.nondeterminism(worker);
        if reason.is_none()
            && let Some(limit) = self.reached_limit.get().cloned().or_else(|| self.exceeded_limit())
        {
            let growth = self.growth(worker);
            let uncounted = format!("; states beyond depth {depth} are not counted{growth}");
            reason = Some(limit.explained("", &uncounted));
        }
        self.is_cut = reason.is_some();
        if self.is_cut {
            *found = Found::default();
            return reason;
        }
        self.is_too_deep().then_some(Stop::MaxDepth(depth))
    }

    /// What may grow for ever: the messages on a link, or else the state of a node.
    fn growth(&self, worker: &impl Worker) -> String {
        let [.., begins, ends] = &self.ends[..] else { unreachable!("there is a level") };
        let shards = begins.iter().zip(ends).enumerate();
        let links = shards.filter_map(|(shard, (begin, end))| {
            worker.busiest_link(&self.store.shard(shard).packed_states(*begin, *end))
        });
        let (node, growth) = worker.most_varied();
        match links.max() {
            Some((count, link)) if count > growth.count => {
                let messages = counted_as(count, "message is", "messages are");
                format!("; up to {messages} in flight {link}")
            }
            _ if growth.count < 2 => String::new(),
            _ => format!("; {node} has the most states, {growth}"),
        }
    }

    /// Says that another process has not expanded its part of the last level.
    pub fn cut(&mut self) {
        self.is_cut = true;
    }

    /// Whether the last level was expanded completely.
    pub fn is_whole(&self) -> bool {
        !self.is_cut
    }
}
