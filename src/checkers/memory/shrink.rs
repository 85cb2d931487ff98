//! Shrinks a history of reads and writes that violates a model to a core: the few accesses that
//! prove the violation.
//!
//! Dropping reads is sound for every model: fewer responses have to be explained. So is dropping a
//! value, that is, its writes together with all reads that may have returned it. Both are tried on
//! many accesses at once, then on fewer, down to single ones. A reduction that failed once fails
//! again later, so one pass over single accesses makes the core minimal.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed_support::delta::leave_out;
use seedbed_support::limit;
use seedbed_support::small::{SmallMap, SmallSet, by_insertion};

use super::{Act, Memory};

/// Accesses that contradict a model by themselves.
#[derive(Clone, Debug)]
pub struct Core {
    /// The memory with only the accesses of the core.
    pub memory: Memory,
    /// True if every single reduction was tried.
    pub minimal: bool,
}

/// Shrinks a memory that violates a model to a core. Each call of `violates` costs as much of the
/// budget as the memory has accesses.
pub fn shrink(memory: &Memory, budget: u64, violates: impl FnMut(&Memory) -> bool) -> Core {
    let mut shrinking = Shrinking { memory: memory.clone(), left: budget, violates, minimal: true };
    shrinking.one_key();
    shrinking.by(|memory, access| memory.accesses[access].session);
    shrinking.in_time();
    shrinking.by(|memory, access| memory.accesses[access].key);
    for _ in 0..2 {
        shrinking.by(value);
        shrinking.by(|_, access| access);
    }
    Core { memory: shrinking.memory, minimal: shrinking.minimal }
}

/// Groups the writes and reads of a value. Each fence is a group of its own.
fn value(memory: &Memory, access: usize) -> (usize, usize, usize) {
    let one = &memory.accesses[access];
    match one.reads() || one.writes() {
        true => (0, one.key, one.value),
        false => (1, 0, access),
    }
}

/// The number of keys, or of sessions, up to which those without accesses cost little.
const FEW: usize = 64;

/// Removes the unused keys and sessions from `memory`, if it has many keys or sessions. Views and
/// vector clocks take space for each of them, however small the core is.
fn compacted(mut memory: Memory) -> Memory {
    let numbered = |used: SmallSet<usize>| SmallMap::from_iter(used.into_iter().zip(0..));
    if memory.sessions > FEW {
        let sessions = numbered(memory.accesses.iter().map(|access| access.session).collect());
        memory.sessions = sessions.len();
        for access in &mut memory.accesses {
            access.session = sessions[&access.session];
        }
    }
    if memory.keys.len() > FEW {
        // A fence has the first key, which keeps its number.
        let keys = numbered(memory.accesses.iter().map(|access| access.key).collect());
        memory.keys = Arc::new(keys.keys().map(|key| memory.keys[*key].clone()).collect());
        let guards = std::mem::take(&mut memory.guards).into_iter();
        memory.guards =
            by_insertion(guards.filter_map(|(key, lock)| Some((*keys.get(&key)?, lock))));
        for access in memory.accesses.iter_mut().filter(|access| access.act != Act::Fence) {
            access.key = keys[&access.key];
        }
    }
    memory
}

struct Shrinking<V> {
    memory: Memory,
    left: u64,
    violates: V,
    minimal: bool,
}

impl<V: FnMut(&Memory) -> bool> Shrinking<V> {
    /// The cost of one attempt.
    fn cost(&self) -> u64 {
        self.memory.accesses.len() as u64 + 10
    }

    fn is_spent(&self) -> bool {
        self.left < self.cost() || limit::is_over(None)
    }

    /// Drops the chosen accesses, and all reads whose write is gone, if the rest still violates the
    /// model.
    fn without(&mut self, gone: &[bool]) -> bool {
        if self.is_spent() {
            self.minimal = false;
            return false;
        }
        self.left -= self.cost();
        let mut values = BTreeSet::new();
        for write in self.memory.writes().filter(|write| gone[*write]) {
            values.insert((self.memory.accesses[write].key, self.memory.accesses[write].value));
        }
        let stays = |access: usize| {
            let one = &self.memory.accesses[access];
            !(gone[access] || one.reads() && values.contains(&(one.key, one.value)))
        };
        let rest = compacted(self.memory.keep(stays).0);
        let violated = rest.accesses.len() < self.memory.accesses.len() && (self.violates)(&rest);
        if violated {
            self.memory = rest;
        }
        violated
    }

    /// Keeps a single key if that alone violates the model. Only the first few keys are tried.
    fn one_key(&mut self) {
        for key in 0..self.memory.keys.len().min(20) {
            let gone: Vec<bool> = (0..self.memory.accesses.len())
                .map(|access| !self.memory.touches(access, key))
                .collect();
            if self.without(&gone) {
                return;
            }
        }
    }

    /// Cuts off the end, then the beginning, by binary search.
    fn in_time(&mut self) {
        for late in [true, false] {
            let mut times: Vec<u64> =
                self.memory.accesses.iter().map(|access| access.invoked).collect();
            times.sort_unstable();
            times.dedup();
            let (mut low, mut high) = (0, times.len());
            while low + 1 < high {
                let middle = (low + high) / 2;
                let cut = if late { times[middle] } else { times[times.len() - middle] };
                let outside = |invoked| if late { invoked >= cut } else { invoked < cut };
                let accesses = &self.memory.accesses;
                let gone: Vec<bool> = accesses.iter().map(|one| outside(one.invoked)).collect();
                if self.without(&gone) { high = middle } else { low = middle }
            }
        }
    }

    /// Drops groups of accesses, at most half of them at once.
    fn by<G: Ord>(&mut self, group: impl Fn(&Memory, usize) -> G) {
        let half = self.groups(&group).len().div_ceil(2);
        let count = |it: &Self| if it.is_spent() { 0 } else { it.groups(&group).len() };
        leave_out(self, (1, half), count, |it, run| {
            let groups = it.groups(&group);
            let mut gone = vec![false; it.memory.accesses.len()];
            let chosen = groups.values().rev().skip(run.start).take(run.len()).flatten();
            chosen.for_each(|access| gone[*access] = true);
            it.without(&gone);
        });
        self.minimal &= !self.is_spent();
    }

    fn groups<G: Ord>(&self, group: impl Fn(&Memory, usize) -> G) -> BTreeMap<G, Vec<usize>> {
        let mut groups: BTreeMap<G, Vec<usize>> = BTreeMap::new();
        for access in 0..self.memory.accesses.len() {
            groups.entry(group(&self.memory, access)).or_default().push(access);
        }
        groups
    }
}
