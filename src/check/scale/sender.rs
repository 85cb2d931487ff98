//! A worker in a search of several processes: it sorts its successors by their owners.

use std::collections::HashMap;

use crate::check::bfs::{self, Sink};
use crate::check::expand::cache::Sort;
use crate::check::state::growth::Growth;
use crate::check::state::shared::Shared;
use crate::check::worker::Worker;

use super::dictionary::{self, Dictionary};

/// A worker that keeps only the successors that this process owns, and notes its lessons.
pub struct Sender<'a, 'b> {
    worker: &'a mut Worker<'b>,
    pub post: Post<'a>,
    pub lessons: Vec<u8>,
}

impl<'a, 'b> Sender<'a, 'b> {
    /// For a process at a place, and what it knows before the round.
    pub fn new(worker: &'a mut Worker<'b>, place: (usize, usize), known: &'a Dictionary) -> Self {
        let shared = worker.next.records.names.shared;
        let post = Post {
            shared,
            place,
            known,
            new: HashMap::new(),
            last: vec![(u32::MAX, 0); shared.parts()],
            sum: 0,
            out: vec![Default::default(); place.1],
            sent: 0,
        };
        Sender { worker, post, lessons: Vec::new() }
    }
}

impl bfs::Worker for Sender<'_, '_> {
    type Step = Sort;

    fn expand(&mut self, records: &[u8], sink: &mut impl Sink<Sort>) -> usize {
        let before = self.worker.lessons();
        let end = self.worker.expand(records, &mut Sorting(&mut self.post, sink));
        if self.worker.lessons() != before {
            self.lessons.extend_from_slice(&records[..end]);
        }
        end
    }

    fn judge(&mut self, decides: impl FnMut(usize)) {
        self.worker.judge(decides);
    }

    fn audit(&mut self, record: &[u8]) -> Option<String> {
        self.worker.audit(record)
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

    fn busiest_link(&self, records: &[u8]) -> Option<(usize, String)> {
        self.worker.busiest_link(records)
    }
}

/// The successors of one round that other processes own.
pub struct Post<'a> {
    shared: &'a Shared,
    place: (usize, usize),
    /// The digests that were known before the round, and the others.
    known: &'a Dictionary,
    new: HashMap<(usize, u32), u64>,
    /// The name and the share of each part of the last successor, and the sum of the shares.
    last: Vec<(u32, u64)>,
    sum: u64,
    /// For each process its states, and those of them that are suspects.
    pub out: Vec<[Vec<u8>; 2]>,
    pub sent: usize,
}

impl Post<'_> {
    /// The sum changes only by the parts in which a state differs from the one before it.
    #[inline]
    fn owner(&mut self, parts: &[u32]) -> usize {
        for &part in &self.known.deciding {
            let (last, name) = (&mut self.last[part], parts[part]);
            if last.0 == name {
                continue;
            }
            let shared = self.shared;
            let new = || {
                dictionary::digest(shared, &shared.interner().parts[part].values()[name as usize])
            };
            let known = self.known.digests[part].get(name as usize).copied();
            let digest = known.unwrap_or_else(|| *self.new.entry((part, name)).or_insert_with(new));
            let share = dictionary::share(part, digest);
            self.sum = self.sum.wrapping_sub(last.1).wrapping_add(share);
            *last = (name, share);
        }
        dictionary::owner(self.sum, self.place.1)
    }
}

/// Gives a process's own successors to a sink, and the others to the post.
struct Sorting<'a, 'b, S>(&'a mut Post<'b>, &'a mut S);

impl<S: Sink<Sort>> Sink<Sort> for Sorting<'_, '_, S> {
    fn take(&mut self, record: &[u8], step: Sort) {
        let (state, _) = self.0.shared.read(record);
        self.take_with_parts(record, &state.parts, step);
    }

    #[inline]
    fn take_with_parts(&mut self, record: &[u8], parts: &[u32], step: Sort) {
        let Sorting(post, own) = self;
        let to = if post.place.1 == 1 { 0 } else { post.owner(parts) };
        if to == post.place.0 {
            return own.take(record, step);
        }
        post.sent += 1;
        let lists = &mut post.out[to][..=usize::from(step.suspect)];
        lists.iter_mut().for_each(|it| it.extend_from_slice(record));
    }
}
