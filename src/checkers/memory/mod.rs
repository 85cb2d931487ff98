//! A history as reads and writes, which is the form that the models weaker than linearizability
//! need.
//!
//! These models are about sessions that read and write keys, and accesses that synchronise (Steinke
//! and Nutt, JACM 2004; Viotti and Vukolic, ACM Computing Surveys 2016). This module numbers the
//! reads and writes of any object, and matches each read with the write that it returned. Calls
//! without such a form, such as compare-and-set, make these models not applicable.
//!
//! * A read with an unknown response observes nothing, and is left out.
//! * A write with an unknown outcome took effect if some read may have returned it. Otherwise it is
//!   left out, which is as good as any position in the order. If its session continued, its
//!   position in program order is unknown, so the write gets a session of its own.
//! * A call that synchronises without reading or writing is a *fence*. A barrier is two fences: all
//!   processes arrive, then all depart.

mod clock;
mod deadlines;
mod explanation;
mod frontier;
mod graph;
mod labels;
mod lanes;
mod names;
mod shrink;
mod solver;
mod sources;
mod views;

pub use clock::{Clocks, sorted};
pub(crate) use deadlines::{OrdersOfSessions, orders_of_sessions};
pub use deadlines::{Respect, deadlines, forced};
pub use explanation::Explanation;
pub use frontier::{Interleaving, interleaving};
pub use labels::{
    Rule, Synchronised, happens_before_views, labelled_views, synchronisation, synchronised,
};
pub(crate) use names::{AccessNames, CallNames};
pub use shrink::{Core, shrink};
pub use solver::{Found, solve};
pub(crate) use solver::{bytes_to_solve, solve_with_names};
pub use sources::{CheckResult, MatchingResult, find_matching};
pub use views::{
    Because, Edge, Mode, View, Views, confirms, neighbours, program_order, real_time, returns,
};

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_histories::history::{Mark, SyncKind, SystemEvent};
use seedbed_histories::object::AbstractOp;
use seedbed_support::small::{SmallSet, by_insertion};
use seedbed_support::sorting::SortByInteger;

use crate::subject::Subject;
use crate::subject::numbered::NumberedHistory;

/// The kind of an access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Act {
    /// Reads the value.
    Read,
    /// Writes the value.
    Write,
    /// Neither reads nor writes, but only synchronises.
    Fence,
}

/// The write that a read returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Source {
    /// The access is not a read.
    None,
    /// The initial value.
    Initial,
    /// The write with this index.
    Write(usize),
    /// The value was never written.
    Nobody,
    /// Several writes are possible: the read is not matched yet.
    Unclear,
}

/// One memory access: a read, a write or a fence.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Access {
    /// The index of the call in the history.
    pub call: usize,
    /// The calling process.
    pub process: u32,
    /// The index of the session, from 0.
    pub session: usize,
    /// The kind of the access.
    pub act: Act,
    /// The key, from 0. Unused by fences.
    pub key: usize,
    /// The value, from 0. Value 0 is the initial value of every key.
    pub value: usize,
    /// Whether the access is an acquire.
    pub acquires: bool,
    /// Whether the access is a release.
    pub releases: bool,
    /// The time of the invocation.
    pub invoked: u64,
    /// The time of the response, if the call returned.
    pub returned: Option<u64>,
}

impl Access {
    /// Whether the access synchronises.
    pub fn syncs(&self) -> bool {
        self.acquires || self.releases
    }

    /// Whether the access is a read.
    pub fn reads(&self) -> bool {
        self.act == Act::Read
    }

    /// Whether the access is a write.
    pub fn writes(&self) -> bool {
        self.act == Act::Write
    }

    /// Whether this access returned before `other` was invoked.
    pub fn precedes(&self, other: &Access) -> bool {
        self.returned.is_some_and(|returned| returned < other.invoked)
    }
}

/// Facts about a history that the history itself does not record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assumptions {
    /// Whether the calls of different sessions have no real-time order, so that only program order
    /// is known (`--untimed`).
    pub untimed: bool,
    /// The synchronisation object that guards each key, for entry consistency (`--guard`).
    pub guards: BTreeMap<String, String>,
}

/// A history as memory accesses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Memory {
    /// The accesses, session by session and in program order.
    pub accesses: Vec<Access>,
    /// For each access the source of its value.
    pub sources: Vec<Source>,
    /// The names of the keys.
    pub keys: Arc<Vec<String>>,
    /// The names of the values. The first is the initial value.
    pub values: Arc<Vec<String>>,
    /// The number of sessions. Some may have no access.
    pub sessions: usize,
    /// The pairs of a releasing fence and an acquiring fence that waited for it.
    pub grants: Vec<(usize, usize)>,
    /// For each synchronising access the name of its object.
    pub objects: BTreeMap<usize, String>,
    /// For each guarded key the name of its guard.
    pub guards: BTreeMap<usize, String>,
    /// Whether guards were given.
    pub guarded: bool,
    /// Whether times order accesses of different sessions.
    pub timed: bool,
    /// The time of quiescence, if it was recorded.
    pub quiet: Option<u64>,
}

impl Memory {
    /// Converts calls to memory accesses. The error says why that is impossible.
    pub fn of(
        subject: &dyn Subject,
        marks: &[Mark],
        assumptions: &Assumptions,
    ) -> Result<Memory, String> {
        let (timed, guarded) = (!assumptions.untimed, !assumptions.guards.is_empty());
        let mut memory = Memory { timed, guarded, ..Memory::default() };
        let quiet = |mark: &&Mark| mark.what == SystemEvent::Quiescence;
        memory.quiet = marks.iter().rfind(quiet).map(|mark| mark.time);
        let mut names = Names::default();
        for call in 0..subject.size() {
            memory.see(subject, call, &mut names)?;
        }
        let values = 0..subject.numbered().values as u32;
        memory.values = Arc::new(values.map(|value| subject.word(value)).collect());
        memory.arrange(&names);
        for (key, name) in memory.keys.iter().enumerate() {
            if let Some(guard) = assumptions.guards.get(name) {
                memory.guards.insert(key, guard.clone());
            }
        }
        memory.match_reads();
        Ok(memory.without_lost_writes())
    }

    /// Adds a call.
    fn see(
        &mut self,
        subject: &dyn Subject,
        index: usize,
        names: &mut Names,
    ) -> Result<(), String> {
        let call = subject.call(index);
        let (act, value) = match subject.numbered().calls[index].op {
            AbstractOp::Read(None) => return Ok(()),
            AbstractOp::Read(Some(read)) => (Act::Read, read),
            AbstractOp::Write(written) => (Act::Write, written),
            _ if call.sync.is_some() => (Act::Fence, 0),
            _ => {
                return Err(format!(
                    "the model is about reads and writes, and {} is neither",
                    subject.shown(index).op
                ));
            }
        };
        let key = if act == Act::Fence { 0 } else { self.key(subject.numbered(), index, names) };
        let kind = call.sync.as_ref().map(|sync| sync.kind);
        let session = names.session(call.session, index);
        if call.returned.is_none() {
            names.unknown.push(index);
        }
        let access = Access {
            call: index,
            process: call.process,
            session,
            act,
            key,
            value: value as usize,
            acquires: matches!(kind, Some(SyncKind::Acquire | SyncKind::Both)),
            releases: kind.is_some_and(|kind| kind != SyncKind::Acquire),
            invoked: call.invoked,
            returned: call.returned,
        };
        let depart = Access { acquires: true, releases: false, ..access.clone() };
        self.accesses.push(access);
        let fence = call.sync.as_ref().filter(|_| act == Act::Fence);
        if let Some(sync) = fence {
            names.fences.push((self.accesses.len() - 1, sync.object.clone(), sync.grant));
            if sync.kind == SyncKind::Barrier {
                self.accesses.push(depart);
                names.fences.push((self.accesses.len() - 1, sync.object.clone(), sync.grant));
            }
        } else if let Some(sync) = &call.sync {
            names.labels.insert(self.accesses.len() - 1, sync.object.clone());
        }
        Ok(())
    }

    /// The key that a call accesses: its part of the object.
    fn key(&mut self, history: &NumberedHistory, call: usize, names: &mut Names) -> usize {
        let part = history.part_of(call);
        *names.keys.entry(part).or_insert_with(|| {
            let name = part.map_or(String::new(), |part| history.part_name(part).clone());
            Arc::make_mut(&mut self.keys).push(name);
            self.keys.len() - 1
        })
    }

    /// Sorts the accesses by session, and links each fence to those that it waits for.
    fn arrange(&mut self, names: &Names) {
        let detached: Vec<usize> = names.detached().collect();
        self.sessions = names.sessions.len() + detached.len();
        for access in &mut self.accesses {
            if let Ok(extra) = detached.binary_search(&access.call) {
                access.session = names.sessions.len() + extra;
            }
        }
        let mut order: Vec<usize> = (0..self.accesses.len()).collect();
        order.sort_by_integer(|index| self.accesses[*index].session);
        let mut place = vec![0; order.len()];
        order.iter().enumerate().for_each(|(now, before)| place[*before] = now);
        let accesses = order.iter().map(|before| self.accesses[*before].clone()).collect();
        self.accesses = accesses;
        let mut released: BTreeMap<(&str, u64), Vec<usize>> = BTreeMap::new();
        for (fence, object, grant) in &names.fences {
            let fence = place[*fence];
            self.objects.insert(fence, object.clone());
            if self.accesses[fence].releases {
                released.entry((object, *grant)).or_default().push(fence);
            }
        }
        for (label, object) in &names.labels {
            self.objects.insert(place[*label], object.clone());
        }
        for (fence, object, grant) in &names.fences {
            let fence = place[*fence];
            let access = &self.accesses[fence];
            let departs = fence > 0 && self.accesses[fence - 1].call == access.call;
            let waited_for = if departs { Some(*grant) } else { grant.checked_sub(1) };
            let givers = waited_for.and_then(|grant| released.get(&(object.as_str(), grant)));
            for giver in givers.into_iter().flatten().filter(|_| access.acquires) {
                self.grants.push((*giver, fence));
            }
        }
    }

    /// The memory restricted to some accesses, with the old index of each.
    pub fn keep(&self, kept: impl Fn(usize) -> bool) -> (Memory, Vec<usize>) {
        self.restricted_to((0..self.accesses.len()).filter(|access| kept(*access)).collect())
    }

    fn restricted_to(&self, old: Vec<usize>) -> (Memory, Vec<usize>) {
        let mut new = vec![usize::MAX; self.accesses.len()];
        old.iter().enumerate().for_each(|(now, before)| new[*before] = now);
        let stays = |access: usize| (new[access] != usize::MAX).then(|| new[access]);
        let both = |(a, b): &(usize, usize)| Some((stays(*a)?, stays(*b)?));
        let source = |before: &usize| match self.sources[*before] {
            Source::Write(write) => stays(write).map_or(Source::Nobody, Source::Write),
            other => other,
        };
        let objects =
            self.objects.iter().filter_map(|(at, name)| Some((stays(*at)?, name.clone())));
        let memory = Memory {
            accesses: old.iter().map(|before| self.accesses[*before].clone()).collect(),
            sources: old.iter().map(source).collect(),
            grants: self.grants.iter().filter_map(both).collect(),
            objects: by_insertion(objects),
            keys: self.keys.clone(),
            values: self.values.clone(),
            guards: self.guards.clone(),
            ..*self
        };
        (memory, old)
    }

    /// The calls of the accesses, as indices into the history.
    pub fn calls(&self) -> Vec<usize> {
        let mut calls: Vec<usize> = self.accesses.iter().map(|one| one.call).collect();
        calls.sort_unstable();
        calls.dedup();
        calls
    }

    /// Copies the reads and writes in a new order, and assigns them to other sessions. `order`
    /// lists the old indices, session by session. Synchronisation is dropped.
    pub fn moved(&self, order: &[usize], session: impl Fn(usize) -> usize) -> Memory {
        let mut new = vec![usize::MAX; self.accesses.len()];
        order.iter().enumerate().for_each(|(now, before)| new[*before] = now);
        let moved = |before: &usize| {
            let session = session(*before);
            Access { session, acquires: false, releases: false, ..self.accesses[*before].clone() }
        };
        let accesses: Vec<Access> = order.iter().map(moved).collect();
        let source = |before: &usize| match self.sources[*before] {
            Source::Write(write) => Source::Write(new[write]),
            other => other,
        };
        Memory {
            sessions: accesses.iter().map(|one| one.session + 1).max().unwrap_or(0),
            accesses,
            sources: order.iter().map(source).collect(),
            keys: self.keys.clone(),
            values: self.values.clone(),
            ..Memory::default()
        }
    }

    /// The accesses of each session, as a range.
    pub fn programs(&self) -> Vec<std::ops::Range<usize>> {
        let mut programs = vec![0..0; self.sessions];
        let mut start = 0;
        for run in self.accesses.chunk_by(|one, next| one.session == next.session) {
            programs[run[0].session] = start..start + run.len();
            start += run.len();
        }
        programs
    }

    /// All writes.
    pub fn writes(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.accesses.len()).filter(|access| self.accesses[*access].writes())
    }

    /// All reads.
    pub fn reads(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.accesses.len()).filter(|access| self.accesses[*access].reads())
    }

    /// The reads of a session.
    pub fn reads_of(&self, session: usize) -> impl Iterator<Item = usize> + '_ {
        self.reads().filter(move |read| self.accesses[*read].session == session)
    }

    /// The writes to each key.
    pub fn writes_by_key(&self) -> Vec<Vec<usize>> {
        let mut groups = vec![Vec::new(); self.keys.len()];
        self.writes().for_each(|write| groups[self.accesses[write].key].push(write));
        groups
    }

    /// For each key, the writes of each session that writes it, in program order.
    pub(crate) fn writes_by_key_and_session(&self) -> Vec<Vec<Vec<usize>>> {
        let session = |write: &usize| self.accesses[*write].session;
        let split = |writes: Vec<usize>| {
            let of_sessions = writes.chunk_by(|one, next| session(one) == session(next));
            of_sessions.map(<[usize]>::to_vec).collect()
        };
        self.writes_by_key().into_iter().map(split).collect()
    }

    /// The sessions. Each of them observes the memory.
    pub fn observers(&self) -> std::ops::Range<usize> {
        0..self.sessions
    }

    /// Whether an access reads or writes a key.
    pub fn touches(&self, access: usize, key: usize) -> bool {
        self.accesses[access].act != Act::Fence && self.accesses[access].key == key
    }

    /// Whether a session sees an access: its own accesses, and the writes and releases of others.
    pub fn reaches(&self, access: usize, session: usize) -> bool {
        let one = &self.accesses[access];
        one.session == session || one.writes() || (one.act == Act::Fence && one.releases)
    }

    /// The name of a session's view.
    pub fn title(&self, session: usize) -> String {
        let own = self.accesses.iter().find(|one| one.session == session);
        own.map_or("a session".to_owned(), |one| format!("process {}", one.process))
    }

    /// Describes an access.
    pub fn name(&self, access: usize) -> String {
        AccessNames { memory: self, calls: None }.of(access)
    }
}

/// The names and indices that are known while a history is converted.
#[derive(Default)]
struct Names {
    /// For each part of the object the index of its key.
    keys: BTreeMap<Option<u32>, usize>,
    /// For each session its index and its last call.
    sessions: BTreeMap<u32, (usize, usize)>,
    /// The calls that have a successor in their session.
    followed: Vec<usize>,
    /// Calls of unknown outcome.
    unknown: Vec<usize>,
    /// The fences: access, object and grant.
    fences: Vec<(usize, String, u64)>,
    /// The objects of synchronising reads and writes.
    labels: BTreeMap<usize, String>,
}

impl Names {
    fn session(&mut self, name: u32, call: usize) -> usize {
        let next = self.sessions.len();
        let (session, last) = self.sessions.entry(name).or_insert((next, usize::MAX));
        if *last != usize::MAX && *last != call {
            self.followed.push(*last);
        }
        *last = call;
        *session
    }

    /// Calls of unknown outcome whose session went on.
    fn detached(&self) -> impl Iterator<Item = usize> + '_ {
        let followed: SmallSet<_> = self.followed.iter().copied().collect();
        self.unknown.iter().copied().filter(move |call| followed.contains(call))
    }
}
