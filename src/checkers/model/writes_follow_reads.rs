//! Writes follow reads (Terry et al., PDIS 1994), also called *session causality*: every session
//! sees a write after the writes that its writer had read earlier.
//!
//! Once a session has read a write, it sees all writes that the writer had read before, and so on.
//! So none of its later reads returns a value that one of those writes overwrote: the initial
//! value, or a write that came before it in the same way. This order of writes has no cycle.
//!
//! A topological sort finds cycles. In the reverse order, one pass finds for each write and session
//! the first read after which the session has to see the write.

use super::definition::{Fast, Model};
use super::guarantee::{guarantee, in_order};
use crate::memory::{Because, Clocks, Edge, Memory, Source, Views, returns};

/// Writes follow reads.
pub const MODEL: Model = guarantee(
    "writes-follow-reads",
    "every session sees a write after the writes that its writer had read before",
    views,
    ("one sort", decide),
);

/// Writes come after the earlier reads of their session.
fn views(memory: &Memory) -> Views {
    let mut order = returns(memory, memory.reads());
    for program in memory.programs() {
        for read in program.clone().filter(|access| memory.accesses[*access].reads()) {
            let later = (read..program.end).filter(|access| memory.accesses[*access].writes());
            order.extend(later.map(|to| Edge { from: read, to, because: Because::Program }));
        }
    }
    in_order(memory, &order)
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    let Some(order) = sorted(memory) else { return Fast::Violated };
    // The tables of `Sight` have an entry for each access and session, as vector clocks do.
    if let Err(why) = Clocks::require_room(memory, 4) {
        return Fast::OutOfBudget(why);
    }
    let sight = Sight::new(memory, &order);
    match memory.reads().any(|read| sight.is_replaced(memory, read)) {
        true => Fast::Violated,
        false => Fast::Holds(None),
    }
}

/// Sorts the writes, and the *points* of all sessions; `None` if there is a cycle. Each session has
/// a chain of points, one per access. A point stands for the reads so far: it comes after the
/// writes that were read and after the previous point, and before the session's later writes. The
/// point of an access has its index plus the number of accesses.
fn sorted(memory: &Memory) -> Option<Vec<usize>> {
    let size = memory.accesses.len();
    let mut after: Vec<Vec<usize>> = vec![Vec::new(); 2 * size];
    let mut waits = vec![0_u32; 2 * size];
    let mut link = |from: usize, to: usize| {
        after[from].push(to);
        waits[to] += 1;
    };
    for program in memory.programs() {
        for access in program.clone() {
            let point = size + access;
            if access > program.start {
                link(point - 1, point);
            }
            match memory.sources[access] {
                Source::Write(write) => link(write, point),
                _ if memory.accesses[access].writes() => link(point, access),
                _ => {}
            }
        }
    }
    let mut ready: Vec<usize> = (0..2 * size).filter(|point| waits[*point] == 0).collect();
    let mut order = Vec::with_capacity(2 * size);
    while let Some(point) = ready.pop() {
        order.push(point);
        for &next in &after[point] {
            waits[next] -= 1;
            if waits[next] == 0 {
                ready.push(next);
            }
        }
    }
    (order.len() == 2 * size).then_some(order)
}

/// No read.
const NEVER: u32 = u32::MAX;

/// For each write and session the first read that shows the write to the session.
struct Sight {
    sessions: usize,
    /// By write and session: the first read that returned the write, or one that comes after it.
    shown: Vec<u32>,
    /// By write and session: the same for the write and its writer's later ones to the key.
    shown_later: Vec<u32>,
    /// By key and session: the first read that returned a write after some write of the key.
    any_shown: Vec<u32>,
    /// For each key, the writes of each session that writes it, in program order.
    writes: Vec<Vec<Vec<usize>>>,
}

impl Sight {
    /// `order` sorts the writes and points.
    fn new(memory: &Memory, order: &[usize]) -> Sight {
        let (size, sessions) = (memory.accesses.len(), memory.sessions);
        let writes = memory.writes_by_key_and_session();
        let any_shown = vec![NEVER; memory.keys.len() * sessions];
        let (shown, shown_later) = (vec![NEVER; 2 * size * sessions], Vec::new());
        let mut sight = Sight { sessions, shown, shown_later, any_shown, writes };
        sight.look(memory, order);
        sight.shown_later = sight.shown.split_off(size * sessions);
        sight.shown_later.fill(NEVER);
        for writes in sight.writes.iter().flatten() {
            let mut next = None;
            for &write in writes.iter().rev() {
                let row = write * sessions;
                for session in 0..sessions {
                    let later = next.map_or(NEVER, |next: usize| sight.shown_later[next + session]);
                    sight.shown_later[row + session] = later.min(sight.shown[row + session]);
                }
                next = Some(row);
            }
        }
        sight
    }

    /// Fills the rows of writes, and those of points: what shows any later write of the session.
    fn look(&mut self, memory: &Memory, order: &[usize]) {
        let size = memory.accesses.len();
        let mut readers: Vec<Vec<usize>> = vec![Vec::new(); size];
        for read in memory.reads() {
            if let Source::Write(write) = memory.sources[read] {
                readers[write].push(read);
            }
        }
        for &at in order.iter().rev() {
            if let Some(access) = at.checked_sub(size) {
                let one = &memory.accesses[access];
                let next = memory.accesses.get(access + 1);
                if next.is_some_and(|next| next.session == one.session) {
                    self.lower(at, at + 1);
                }
                if one.writes() {
                    self.lower(at, access);
                }
            } else if memory.accesses[at].writes() {
                readers[at].iter().for_each(|read| self.lower(at, size + read));
                let key = memory.accesses[at].key;
                for session in 0..self.sessions {
                    let any = &mut self.any_shown[key * self.sessions + session];
                    *any = self.shown[at * self.sessions + session].min(*any);
                }
                for &read in &readers[at] {
                    let row = at * self.sessions;
                    let own = &mut self.shown[row + memory.accesses[read].session];
                    *own = (read as u32).min(*own);
                }
            }
        }
    }

    /// What shows the second also shows the first.
    fn lower(&mut self, first: usize, second: usize) {
        for session in 0..self.sessions {
            let by = self.shown[second * self.sessions + session];
            let own = &mut self.shown[first * self.sessions + session];
            *own = by.min(*own);
        }
    }

    /// Whether a read returned what a write had replaced that an earlier read had shown.
    fn is_replaced(&self, memory: &Memory, read: usize) -> bool {
        let (key, session) = (memory.accesses[read].key, memory.accesses[read].session);
        let Source::Write(write) = memory.sources[read] else {
            return self.any_shown[key * self.sessions + session] < read as u32;
        };
        self.writes[key].iter().any(|writes| {
            let writer = memory.accesses[writes[0]].session;
            // Everything that this writer wrote after that comes after the write.
            let since = self.shown[write * self.sessions + writer] as usize;
            let later = writes.partition_point(|other| *other <= since);
            let later = writes.get(later).map(|later| later * self.sessions + session);
            later.is_some_and(|later| self.shown_later[later] < read as u32)
        })
    }
}
