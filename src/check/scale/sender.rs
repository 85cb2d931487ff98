//! A worker in a search of several processes: it sorts its successors by their owners.

use std::collections::HashMap;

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
    pub post: Post<'a>,
    pub cache_misses: Vec<u8>,
}

impl<'a, 'b> Sender<'a, 'b> {
    /// For a process at a place, and what it knows before the round.
    pub fn new(worker: &'a mut Worker<'b>, place: (usize, usize), known: &'a Dictionary) -> Self {
        let shared = worker.next.canonicalizer.tables.shared;
        let post = Post {
            shared,
            place,
            known,
            new: HashMap::new(),
            last: vec![(ValueId::NONE, 0); shared.parts()],
            sum: 0,
            out: vec![Default::default(); place.1],
            sent: 0,
        };
        Sender { worker, post, cache_misses: Vec::new() }
    }
}

impl bfs::Worker for Sender<'_, '_> {
    type Step = TransitionInfo;

    fn expand(&mut self, packed_states: &[u8], sink: &mut impl Sink<TransitionInfo>) -> usize {
        let before = self.worker.cache_miss_count();
        let end = self.worker.expand(packed_states, &mut Sorting(&mut self.post, sink));
        if self.worker.cache_miss_count() != before {
            self.cache_misses.extend_from_slice(&packed_states[..end]);
        }
        end
    }

    fn flag_candidates(&mut self, decides: impl FnMut(usize)) {
        self.worker.flag_candidates(decides);
    }

    fn audit(&mut self, packed: &[u8]) -> Option<String> {
        self.worker.audit(packed)
    }

    fn disagreement(&self) -> Option<String> {
        self.worker.disagreement()
    }

    fn out_of_memory(&self) -> Option<&String> {
        self.worker.out_of_memory()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.worker.most_varied()
    }

    fn busiest_link(&self, packed_states: &[u8]) -> Option<(usize, String)> {
        self.worker.busiest_link(packed_states)
    }
}

/// The successors of one round that other processes own.
pub struct Post<'a> {
    shared: &'a Shared,
    place: (usize, usize),
    /// The digests that were known before the round, and the others.
    known: &'a Dictionary,
    new: HashMap<(usize, ValueId), u64>,
    /// The id and the share of each part of the last successor, and the sum of the shares.
    last: Vec<(ValueId, u64)>,
    sum: u64,
    /// For each process its states, and those of them that are candidate violations.
    pub out: Vec<[Vec<u8>; 2]>,
    pub sent: usize,
}

impl Post<'_> {
    /// The sum changes only by the parts in which a state differs from the one before it.
    #[inline]
    fn owner(&mut self, parts: &[ValueId]) -> usize {
        for &part in &self.known.deciding {
            let (last, id) = (&mut self.last[part], parts[part]);
            if last.0 == id {
                continue;
            }
            let shared = self.shared;
            let new = || dictionary::digest(shared, shared.interner().parts[part].value(id));
            let known = self.known.digests[part].get(id.index()).copied();
            let digest = known.unwrap_or_else(|| *self.new.entry((part, id)).or_insert_with(new));
            let share = dictionary::share(part, digest);
            self.sum = self.sum.wrapping_sub(last.1).wrapping_add(share);
            *last = (id, share);
        }
        dictionary::owner(self.sum, self.place.1)
    }
}

/// Gives a process's own successors to a sink, and the others to the post.
struct Sorting<'a, 'b, S>(&'a mut Post<'b>, &'a mut S);

impl<S: Sink<TransitionInfo>> Sink<TransitionInfo> for Sorting<'_, '_, S> {
    fn take(&mut self, packed: &[u8], step: TransitionInfo) {
        let (state, _) = self.0.shared.read(packed);
        self.take_with_parts(packed, &state.parts, step);
    }

    #[inline]
    fn take_with_parts(&mut self, packed: &[u8], parts: &[ValueId], step: TransitionInfo) {
        let Sorting(post, own) = self;
        let to = if post.place.1 == 1 { 0 } else { post.owner(parts) };
        if to == post.place.0 {
            return own.take(packed, step);
        }
        post.sent += 1;
        let lists = &mut post.out[to][..=usize::from(step.is_candidate)];
        lists.iter_mut().for_each(|it| it.extend_from_slice(packed));
    }
}
