//! Zones: linearizability of a register with unique values, in O(n log n) (Gibbons and Korach,
//! "Testing Shared Memories", SIAM J. Computing 1997). Chains of compare-and-set are merged first.
//!
//! In every legal order the calls on one value are adjacent: they form a *block*. A successful
//! compare-and-set ends the block of the value it found and begins that of the value it wrote, so
//! the two blocks merge, and the order inside is fixed. Between blocks only two times matter:
//! `first`, the earliest return in the block, and `last`, the latest invocation. Block A must come
//! before B if A's `first` is before B's `last`. The history is linearizable if and only if every
//! block is in order by itself and no two blocks must each come before the other. Then the blocks,
//! sorted by min(first, last), are a legal order.
//!
//! A failed compare-and-set only says which value was *not* there. It is inserted into a gap of the
//! order that was found. If no gap fits, that proves nothing, and this algorithm does not decide.

use seedbed_histories::object::AbstractOp;
use seedbed_support::sorting::SortByInteger;

use super::certificate::{Certificate, Schedule};
use crate::subject::numbered::{INITIAL, PartHistory, TimedOp};

const NONE: u32 = u32::MAX;

/// Decides if values are unique and the response of every completed swap is known.
pub fn decide(history: &PartHistory<'_>) -> Option<Certificate> {
    let mut roles = Roles::of(history)?;
    if let Some(call) = roles.mark_necessary_values(history.calls) {
        return Some(roles.contradiction(vec![call], history.calls));
    }
    let mut blocks = match roles.blocks(history.calls) {
        Ok(blocks) => blocks,
        Err(suspects) => return Some(roles.contradiction(suspects, history.calls)),
    };
    blocks.sort_by_integer(|block| (block.first.min(block.last), block.first < block.last));
    let mut cover: Option<&Block> = None;
    for block in &blocks {
        if let Some(cover) = cover.filter(|cover| block.first < cover.last) {
            let suspects = roles.conflicting_calls(cover, block, history.calls);
            return Some(roles.contradiction(suspects, history.calls));
        }
        cover = cover.filter(|cover| cover.last >= block.last).or(Some(block));
    }
    let by_end = |block: &Block| (block.first.max(block.last), block.first >= block.last);
    roles.schedule(&blocks, history.calls).or_else(|| {
        blocks.sort_by_integer(by_end);
        roles.schedule(&blocks, history.calls)
    })
}

/// The calls on each value by their effect.
struct Roles {
    /// For each value the call that writes it. The initial value has none.
    writer: Vec<u32>,
    /// For each value the successful swap that replaced it.
    leaver: Vec<u32>,
    /// Completed reads, sorted by value and then by invocation. Those of `v` begin at `starts[v]`.
    reads: Vec<u32>,
    starts: Vec<u32>,
    /// For each value a call that proves that it was there: one that saw it, or one that wrote it
    /// and returned. A writer of unknown outcome counts only if there is such a proof.
    shown: Vec<u32>,
    /// Refused swaps, sorted by the value that they did not find.
    refusals: Vec<(u32, u32)>,
    /// Calls that are legal at any time.
    free: Vec<u32>,
}

/// Adjacent calls.
struct Block {
    /// The first value.
    root: u32,
    first: u64,
    last: u64,
}

impl Roles {
    fn of(history: &PartHistory<'_>) -> Option<Roles> {
        let mut writer = vec![NONE; history.values];
        let (mut found, mut refusals, mut free) = (Vec::new(), Vec::new(), Vec::new());
        let mut shown = vec![NONE; history.values];
        for (call, timed) in (0..).zip(history.calls) {
            let mut write = |value: u32| {
                if !timed.open() {
                    shown[value as usize] = call;
                }
                let before = std::mem::replace(&mut writer[value as usize], call);
                (before == NONE && value != INITIAL).then_some(())
            };
            match timed.op {
                AbstractOp::Read(_) if timed.open() => (),
                AbstractOp::Read(None) => free.push(call),
                AbstractOp::Read(Some(value)) => found.push((value, call)),
                AbstractOp::Write(value) => write(value)?,
                AbstractOp::Swap { from, to, done: Some(true) } if from == to => {
                    found.push((to, call))
                }
                AbstractOp::Swap { from, to, .. } if from == to && timed.open() => (),
                AbstractOp::Swap { from, done: Some(false), .. } => refusals.push((from, call)),
                AbstractOp::Swap { done: None, .. } if !timed.open() => return None,
                AbstractOp::Swap { to, .. } => write(to)?,
                _ => return None,
            }
        }
        let mut starts = vec![0; history.values + 1];
        found.iter().for_each(|(value, _)| starts[*value as usize + 1] += 1);
        (0..history.values).for_each(|value| starts[value + 1] += starts[value]);
        let (mut next, mut reads) = (starts.clone(), vec![0; found.len()]);
        for (value, call) in found {
            reads[next[value as usize] as usize] = call;
            next[value as usize] += 1;
            shown[value as usize] = call;
        }
        let leaver = vec![NONE; history.values];
        refusals.sort_unstable();
        Some(Roles { writer, leaver, reads, starts, shown, refusals, free })
    }

    /// Marks the values that must have been there because a swap found them. Returns a call that
    /// saw a value which was never written.
    fn mark_necessary_values(&mut self, timed: &[TimedOp]) -> Option<usize> {
        let mut todo: Vec<usize> = (0..self.shown.len()).collect();
        todo.retain(|value| self.shown[*value] != NONE);
        while let Some(value) = todo.pop() {
            match timed.get(self.writer[value] as usize).map(|writer| writer.op) {
                None if value != INITIAL as usize => return Some(self.shown[value] as usize),
                Some(AbstractOp::Swap { from, .. }) if self.shown[from as usize] == NONE => {
                    self.shown[from as usize] = self.writer[value];
                    todo.push(from as usize);
                }
                _ => (),
            }
        }
        None
    }

    /// Extends contradictory calls by the proofs that the writers of unknown outcome among them
    /// took effect.
    fn contradiction(&self, mut calls: Vec<usize>, timed: &[TimedOp]) -> Certificate {
        let mut next = 0;
        while let Some(&call) = calls.get(next) {
            next += 1;
            if let AbstractOp::Write(value) | AbstractOp::Swap { to: value, .. } = timed[call].op
                && timed[call].open()
                && !calls.contains(&(self.shown[value as usize] as usize))
            {
                calls.push(self.shown[value as usize] as usize);
            }
        }
        Certificate::Contradiction(calls)
    }

    fn reads_of(&self, value: usize) -> &[u32] {
        &self.reads[self.starts[value] as usize..self.starts[value + 1] as usize]
    }

    /// The blocks, each of which begins with the initial value or with a write. If some calls fit
    /// into no block, or have no order within theirs, the error is the contradictory calls.
    fn blocks(&mut self, timed: &[TimedOp]) -> Result<Vec<Block>, Vec<usize>> {
        let mut roots = vec![INITIAL];
        let mut swaps = 0;
        for value in 0..self.shown.len() {
            let call = self.writer[value];
            if call == NONE || self.shown[value] == NONE {
                continue;
            }
            let AbstractOp::Swap { from, .. } = timed[call as usize].op else {
                roots.push(value as u32);
                continue;
            };
            swaps += 1;
            let other = std::mem::replace(&mut self.leaver[from as usize], call);
            if other != NONE {
                let mut suspects = vec![other as usize, call as usize];
                suspects.extend(self.writers_before(from, timed));
                return Err(suspects);
            }
        }
        let mut blocks = Vec::with_capacity(roots.len());
        for root in roots {
            let first = if root == INITIAL { 0 } else { u64::MAX };
            let mut block = Block { root, first, last: 0 };
            let mut wrong = None;
            for call in self.members(root, timed) {
                let call_timed = &timed[call];
                swaps -= usize::from(self.swaps(call_timed));
                if call_timed.to < block.last {
                    wrong = wrong.or(Some(call));
                }
                block.first = block.first.min(call_timed.to);
                block.last = block.last.max(call_timed.from);
            }
            if let Some(call) = wrong {
                return Err(self.disorder(&block, call, timed));
            }
            blocks.push(block);
        }
        // Swaps that no root leads to form a cycle.
        if swaps > 0 { Err(self.cycle(&blocks, timed)) } else { Ok(blocks) }
    }

    fn swaps(&self, timed: &TimedOp) -> bool {
        matches!(timed.op, AbstractOp::Swap { from, to, .. } if from != to)
    }

    /// The calls of a block in their order.
    fn members<'a>(&'a self, root: u32, timed: &'a [TimedOp]) -> impl Iterator<Item = usize> + 'a {
        let values = std::iter::successors(Some(root), move |value| {
            let leaver = timed.get(self.leaver[*value as usize] as usize)?;
            let AbstractOp::Swap { to, .. } = leaver.op else { return None };
            Some(to)
        });
        values
            .flat_map(|value| {
                let writer = Some(self.writer[value as usize]).filter(|call| *call != NONE);
                writer.into_iter().chain(self.reads_of(value as usize).iter().copied())
            })
            .map(|call| call as usize)
    }

    /// The calls that wrote a value and, before it, the values it was swapped from.
    fn writers_before(&self, value: u32, timed: &[TimedOp]) -> Vec<usize> {
        let mut seen = vec![false; self.writer.len()];
        let writers = std::iter::successors(Some(value), |value| {
            let AbstractOp::Swap { from, .. } =
                timed.get(self.writer[*value as usize] as usize)?.op
            else {
                return None;
            };
            (!std::mem::replace(&mut seen[from as usize], true)).then_some(from)
        });
        let writers = writers.map(|value| self.writer[value as usize]);
        writers.filter(|call| *call != NONE).map(|call| call as usize).collect()
    }

    /// In one block, `call` returned before another call was invoked that has to precede it.
    fn disorder(&self, block: &Block, call: usize, timed: &[TimedOp]) -> Vec<usize> {
        let late =
            self.members(block.root, timed).find(|other| timed[*other].from > timed[call].to);
        let updates = |call: &usize| !matches!(timed[*call].op, AbstractOp::Read(_));
        let until = self.members(block.root, timed).take_while(|other| *other != call);
        let mut suspects: Vec<usize> = until.filter(updates).collect();
        suspects.extend(late);
        suspects.push(call);
        suspects.sort_unstable();
        suspects.dedup();
        suspects
    }

    fn cycle(&self, blocks: &[Block], timed: &[TimedOp]) -> Vec<usize> {
        let mut reached = vec![false; timed.len()];
        for block in blocks {
            self.members(block.root, timed).for_each(|call| reached[call] = true);
        }
        let lost = |call: &u32| {
            *call != NONE && !reached[*call as usize] && self.swaps(&timed[*call as usize])
        };
        let start = self.leaver.iter().find(|call| lost(call)).map(|call| timed[*call as usize]);
        match start.map(|timed| timed.op) {
            Some(AbstractOp::Swap { from, .. }) => self.writers_before(from, timed),
            _ => Vec::new(),
        }
    }

    /// A few calls that prove that each of two blocks must come before the other, with the updates
    /// that hold the blocks together.
    fn conflicting_calls(&self, one: &Block, other: &Block, timed: &[TimedOp]) -> Vec<usize> {
        let updates = |block: &Block| {
            let is_update = |call: &usize| !matches!(timed[*call].op, AbstractOp::Read(_));
            self.members(block.root, timed).filter(is_update).collect::<Vec<_>>()
        };
        let mut suspects = [updates(one), updates(other)].concat();
        for (before, after) in [(one, other), (other, one)] {
            // Prefers calls that are already suspects.
            let earliest = |call: &usize| (timed[*call].to, !suspects.contains(call));
            let by_update = |call: &usize| timed[*call].to < after.last && suspects.contains(call);
            let first = self.members(before.root, timed).find(by_update);
            let first = first.or(self.members(before.root, timed).min_by_key(earliest));
            let end = first.map_or(0, |call| timed[call].to);
            let by_update = |call: &usize| end < timed[*call].from && suspects.contains(call);
            let last = self.members(after.root, timed).find(by_update);
            let last =
                last.or(self.members(after.root, timed).max_by_key(|call| timed[*call].from));
            suspects.extend(first.into_iter().chain(last));
        }
        suspects
    }

    /// Places every call at a time. Each value is written as late as possible, except that a
    /// refused swap that begins while its value is there has to end after the value is gone. The
    /// later a value is written, the fewer such swaps there are. So as late as possible is optimal
    /// throughout.
    fn schedule(&self, blocks: &[Block], timed: &[TimedOp]) -> Option<Certificate> {
        let mut line: Vec<usize> = Vec::with_capacity(timed.len());
        blocks.iter().for_each(|block| line.extend(self.members(block.root, timed)));
        let mut latest = vec![u64::MAX; line.len() + 1];
        for (place, call) in line.iter().enumerate().rev() {
            latest[place] = latest[place + 1].min(timed[*call].to);
        }
        let mut schedule = Schedule::default();
        // For each value the times when it arrives and when it is replaced.
        let mut there = vec![(u64::MAX, u64::MAX); self.shown.len()];
        there[INITIAL as usize].0 = 0;
        let (mut earliest, mut now, mut held) = (0, 0, INITIAL);
        for (place, &call) in line.iter().enumerate() {
            earliest = earliest.max(timed[call].from);
            if let AbstractOp::Write(value) | AbstractOp::Swap { to: value, .. } = timed[call].op
                && value != held
            {
                let waits = self.refusals_of(held).map(|call| &timed[call]);
                let waits = waits.filter(|refusal| refusal.from > now).map(|refusal| refusal.to);
                now = waits.fold(latest[place], u64::min);
                (now >= earliest).then_some(())?;
                there[held as usize].1 = now;
                held = value;
                there[held as usize].0 = now;
            }
            schedule.place(now.max(timed[call].from), 1, call);
        }
        for &(value, call) in &self.refusals {
            let TimedOp { from, to, .. } = timed[call as usize];
            let (since, until) = there[value as usize];
            match () {
                () if from <= since => schedule.place(from, 0, call as usize),
                () if to >= until => schedule.place(from.max(until), 2, call as usize),
                () => return None,
            }
        }
        for &call in &self.free {
            schedule.place(timed[call as usize].from, 2, call as usize);
        }
        Some(schedule.order())
    }

    fn refusals_of(&self, value: u32) -> impl Iterator<Item = usize> + '_ {
        let start = self.refusals.partition_point(|(refused, _)| *refused < value);
        let of_value =
            self.refusals[start..].iter().take_while(move |(refused, _)| *refused == value);
        of_value.map(|(_, call)| *call as usize)
    }
}
