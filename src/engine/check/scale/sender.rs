//! A worker in a search of several processes: it sorts its successors by their owners.

use std::collections::HashMap;

use crate::check::Stop;
use crate::check::bfs::{self, Sink};
use crate::check::expand::cache::TransitionInfo;
use crate::check::state::growth::Growth;
use crate::check::state::ids::ValueId;
use crate::check::state::shared::Shared;
use crate::check::worker::Worker;

use super::dictionary::{self, Dictionary};

/// A worker that keeps only the successors that this process owns, and notes the states at which it
/// had a cache miss.
pub struct Sender<'a, 'b> {
    worker: &'a mut Worker<'b>,
    pub outbox: Outbox<'a>,
    pub cache_misses: Vec<u8>,
}

impl<'a, 'b> Sender<'a, 'b> {
    /// For a process at a place, and what it knows before the round.
    pub fn new(worker: &'a mut Worker<'b>, place: (usize, usize), known: &'a Dictionary) -> Self {
        let shared = worker.next.canonicalizer.tables.shared;
        let (process, processes) = place;
        let outbox = Outbox {
            shared,
            process,
            processes,
            known,
            new: HashMap::new(),
            last: vec![PartShare { id: ValueId::NONE, share: 0 }; shared.parts()],
            sum: 0,
            out: vec![Default::default(); processes],
            sent: 0,
        };
        Sender { worker, outbox, cache_misses: Vec::new() }
    }
}

impl bfs::Worker for Sender<'_, '_> {
    type Step = TransitionInfo;

    fn expand(&mut self, packed_states: &[u8], sink: &mut impl Sink<TransitionInfo>) -> usize {
        let before = self.worker.cache_miss_count();
        let end =
            self.worker.expand(packed_states, &mut Router { outbox: &mut self.outbox, own: sink });
        if self.worker.cache_miss_count() != before {
            self.cache_misses.extend_from_slice(&packed_states[..end]);
        }
        end
    }

    fn refresh(&mut self) {
        self.worker.refresh();
    }

    fn flag_candidates(&mut self, decides: impl FnMut(usize)) {
        self.worker.flag_candidates(decides);
    }

    fn audit(&mut self, packed: &[u8]) -> Option<Stop> {
        self.worker.audit(packed)
    }

    fn disagreement(&self) -> Option<Stop> {
        self.worker.disagreement()
    }

    fn out_of_memory(&self) -> Option<&Stop> {
        self.worker.out_of_memory()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.worker.most_varied()
    }

    fn busiest_link(&self, packed_states: &[u8]) -> Option<(usize, String)> {
        self.worker.busiest_link(packed_states)
    }
}

/// The id of one part of a state, and what it adds to the sum that determines the state's owner.
#[derive(Clone, Copy)]
struct PartShare {
    id: ValueId,
    share: u64,
}

/// The successors of one round that other processes own.
pub struct Outbox<'a> {
    shared: &'a Shared,
    /// The number of this process, and how many there are.
    process: usize,
    processes: usize,
    /// The digests that were known before the round, and the others.
    known: &'a Dictionary,
    new: HashMap<(usize, ValueId), u64>,
    /// The id and the share of each part of the last successor, and the sum of the shares.
    last: Vec<PartShare>,
    sum: u64,
    /// For each process its states, and those of them that are candidate violations.
    pub out: Vec<[Vec<u8>; 2]>,
    pub sent: usize,
}

impl Outbox<'_> {
    /// The sum changes only by the parts in which a state differs from the one before it.
    #[inline]
    fn owner(&mut self, parts: &[ValueId]) -> usize {
        for &part in &self.known.deciding {
            let (last, id) = (&mut self.last[part], parts[part]);
            if last.id == id {
                continue;
            }
            let shared = self.shared;
            let new = || dictionary::digest(shared, shared.interner().parts[part].value(id));
            let known = self.known.digests[part].get(id.index()).copied();
            let digest = known.unwrap_or_else(|| *self.new.entry((part, id)).or_insert_with(new));
            let share = dictionary::share(part, digest);
            self.sum = self.sum.wrapping_sub(last.share).wrapping_add(share);
            *last = PartShare { id, share };
        }
        dictionary::owner(self.sum, self.processes)
    }
}

/// Gives a process's own successors to a sink, and the others to the outbox.
struct Router<'a, 'b, S> {
    outbox: &'a mut Outbox<'b>,
    own: &'a mut S,
}

impl<S: Sink<TransitionInfo>> Sink<TransitionInfo> for Router<'_, '_, S> {
    fn take(&mut self, packed: &[u8], step: TransitionInfo) {
        let (state, _) = self.outbox.shared.read(packed);
        self.take_with_parts(packed, &state.parts, step);
    }

    #[inline]
    fn take_with_parts(&mut self, packed: &[u8], parts: &[ValueId], step: TransitionInfo) {
        let Router { outbox, own } = self;
        let to = if outbox.processes == 1 { 0 } else { outbox.owner(parts) };
        if to == outbox.process {
            return own.take(packed, step);
        }
        outbox.sent += 1;
        // A candidate violation goes into both lists.
        let lists = &mut outbox.out[to][..=usize::from(step.is_candidate)];
        for list in lists {
            list.extend_from_slice(packed);
        }
    }
}
