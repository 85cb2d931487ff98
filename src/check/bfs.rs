//! The breadth-first search of the compact engine, level by level, on any number of threads. It
//! searches our own worlds (`worker`) and stateright's actors (`crate::stateright`). Each brings
//! its own [`Worker`].
//!
//! A level is the same set of states in whatever order they are found, so neither counts nor paths
//! depend on the number of threads. States don't store how they were reached, and a level is just a
//! range of the store. To find a shortest path, the search first goes back from the goals, level by
//! level, to all states that lead to them. Then it goes forward from the start, always by the first
//! step that stays among these.
//!
//! A limit may stop a search in the middle of a level. What was found there by then depends on the
//! threads. So none of it counts, and the reason says from which depth on.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use crate::judge::plural::{counted, counted_as};
use crate::process::{self, Progress};

use super::CheckOptions;
use super::state::growth::Growth;
use super::state::ids::ValueId;
use super::state::vector::{SleepSet, hash_of};
use super::store::{Batch, HEAVY, StorageMode, Store};

/// The size in bytes from which a level is expanded by several threads.
const SMALL_LEVEL: usize = 1 << 14;

/// A thread checks the limits once for this many successors.
const PATIENCE: usize = 1 << 13;

/// It also checks them after so long, because slow successors are those that need most memory.
const SLOW: Duration = Duration::from_millis(10);

/// One in this many states is audited: expanded again without the cache.
const AUDITED: usize = 1_009;

/// So are the first states, until this many successors were found.
const AUDITED_FIRST: usize = 1_000;

/// Facts about a step besides the state after it.
pub trait Step: Copy {
    /// Whether the state after it may violate a property that is not judged again on the whole
    /// state.
    fn is_candidate(self) -> bool {
        false
    }

    /// The sleep set of the state after it, with partial-order reduction.
    fn asleep(self) -> SleepSet {
        0
    }
}

/// No facts.
impl Step for () {}

/// Receives a state's successors.
pub trait Sink<S> {
    /// Takes a packed successor, and the facts about the step.
    fn take(&mut self, packed: &[u8], step: S);

    /// The same from a worker that has the ids of the successor's parts at hand.
    #[inline(always)]
    fn take_with_parts(&mut self, packed: &[u8], _parts: &[ValueId], step: S) {
        self.take(packed, step);
    }
}

/// Expands states. Each thread has one worker with its own cache.
pub trait Worker: Send {
    /// The facts about its steps.
    type Step: Step;

    /// Passes the successors of the first state in `packed_states` to the sink. Returns where that
    /// state ends.
    fn expand(&mut self, packed_states: &[u8], sink: &mut impl Sink<Self::Step>) -> usize;

    /// Sets the sleep set of the next state to expand, with partial-order reduction.
    fn set_sleep_set(&mut self, _: SleepSet) {
        // The default has no partial-order reduction.
    }

    /// Calls `decides` with each property that the last expanded state may decide, by number.
    fn flag_candidates(&mut self, decides: impl FnMut(usize));

    /// Expands a state again without the cache, and describes the difference.
    fn audit(&mut self, packed: &[u8]) -> Option<String>;

    /// Where the `Ord`, `Hash` and `Eq` of the model's types contradict each other, if they do.
    fn disagreement(&self) -> Option<String>;

    /// Why the last state was not expanded as a whole, if memory ran out within it.
    fn out_of_memory(&self) -> Option<&String> {
        None
    }

    /// The node with the most states in the levels that count.
    fn most_varied(&self) -> (String, Growth);

    /// The greatest number of messages on one link in one of these states, and the link.
    fn busiest_link(&self, packed_states: &[u8]) -> Option<(usize, String)>;
}

/// The findings in one level.
#[derive(Debug, Default)]
pub struct Found {
    /// States of this level that may decide a property, with the property's number.
    pub here: Vec<(usize, Vec<u8>)>,
    /// States of the next level that may violate a property.
    pub ahead: Vec<Vec<u8>>,
}

impl Found {
    /// Adds the findings of other states.
    pub fn extend(&mut self, more: Found) {
        self.here.extend(more.here);
        self.ahead.extend(more.ahead);
    }
}

/// The counts of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counts {
    /// Distinct states.
    pub states: usize,
    /// Transitions, including the initial states.
    pub transitions: usize,
}

/// The states of a running search, level by level.
pub struct Bfs {
    /// All states.
    pub store: Store,
    options: CheckOptions,
    progress: Progress,
    /// Where each level begins, and where the last one ends.
    ends: Vec<Vec<usize>>,
    /// The transitions so far.
    met: AtomicUsize,
    /// The batches so far.
    batches: AtomicUsize,
    /// The counts before the last level was expanded.
    before: Counts,
    is_cut: bool,
    /// The first states are audited until this many successors were found.
    audited_first: usize,
    stop: AtomicBool,
    /// The limit because of which it stopped. Memory may be free again afterwards.
    reached: OnceLock<String>,
    /// A difference between the cache and the interpreter, if there is one.
    impure: Mutex<Option<String>>,
}

/// States of one shard that are expanded in a row.
pub struct Block {
    shard: usize,
    /// Where their packed states begin and end.
    from: usize,
    to: usize,
    /// Their sleep sets, with partial-order reduction.
    asleep: Vec<SleepSet>,
}

/// Collects the successors of one level and adds them to the store in batches.
struct Keep<'a> {
    bfs: &'a Bfs,
    batches: Vec<Batch>,
    /// The number of its worker.
    worker: usize,
    /// Whether states have sleep sets.
    sleeps: bool,
    found: Found,
    /// Successors that are not yet in the shared count.
    met: usize,
    /// The size of the packed states since the limits were checked.
    bytes: usize,
    /// When they were checked.
    reported: Instant,
}

impl<S: Step> Sink<S> for Keep<'_> {
    #[inline(always)]
    fn take(&mut self, packed: &[u8], step: S) {
        self.met += 1;
        self.state(packed, step);
    }
}

impl<'a> Keep<'a> {
    fn new(bfs: &'a Bfs, worker: usize) -> Self {
        let batches = std::iter::repeat_with(Batch::default).take(bfs.store.shards()).collect();
        Keep {
            bfs,
            batches,
            worker,
            sleeps: bfs.options.reduce.order(),
            found: Found::default(),
            met: 0,
            bytes: 0,
            reported: Instant::now(),
        }
    }

    /// Keeps a state, and counts no transition.
    #[inline(always)]
    fn state(&mut self, packed: &[u8], step: impl Step) {
        let hash = hash_of(packed);
        let shard = self.bfs.store.shard_of(hash);
        let batch = &mut self.batches[shard];
        batch.push(hash, packed);
        if self.sleeps {
            batch.push_asleep(step.asleep());
        }
        if batch.is_full() {
            self.add(shard, true);
        }
        if step.is_candidate() {
            self.add_candidate(packed);
        }
    }

    #[cold]
    fn add_candidate(&mut self, packed: &[u8]) {
        self.found.ahead.push(packed.to_vec());
    }

    /// Adds a batch to its shard, or leaves that for later if another thread is there. Long packed
    /// states need a look at the limits at once, and none is kept beyond them.
    #[inline(never)]
    fn add(&mut self, n: usize, may_wait: bool) {
        if self.bytes + self.batches[n].bytes() >= HEAVY {
            self.report();
        }
        let (Bfs { store, stop, batches, .. }, batch) = (self.bfs, &mut self.batches[n]);
        if stop.load(Ordering::Relaxed) {
            return batch.clear();
        }
        let must = || (!may_wait || !batch.can_wait()).then(|| store.shard(n));
        if let Some(mut shard) = store.free_shard(n).or_else(must) {
            self.bytes += batch.bytes();
            shard.take(batch, (self.worker, batches.fetch_add(1, Ordering::Relaxed)));
        }
    }

    /// Updates the shared count, and checks the limits.
    fn report(&mut self) {
        self.bytes = 0;
        self.reported = Instant::now();
        let met = std::mem::take(&mut self.met);
        self.bfs.met.fetch_add(met, Ordering::Relaxed);
        self.bfs.progress.update(|| self.bfs.store.states() as u64);
        if let Some(limit) = self.bfs.limit() {
            self.bfs.stop_at(limit);
        }
    }

    fn finish(mut self) -> Found {
        self.bfs.met.fetch_add(std::mem::take(&mut self.met), Ordering::Relaxed);
        for shard in 0..self.batches.len() {
            if !self.batches[shard].is_empty() {
                self.add(shard, false);
            }
        }
        self.found
    }
}

impl Bfs {
    /// Starts with the first level: the initial states.
    pub fn new(options: CheckOptions, starts: impl IntoIterator<Item = Vec<u8>>) -> Self {
        Bfs::with_storage(options, StorageMode::Whole, starts)
    }

    /// The same with another way to keep its states.
    fn with_storage(
        options: CheckOptions,
        storage_mode: StorageMode,
        starts: impl IntoIterator<Item = Vec<u8>>,
    ) -> Self {
        let store = Store::new(options.threads, options.fingerprints, storage_mode);
        let mut bfs = Bfs {
            ends: vec![store.ends()],
            store,
            options,
            progress: Progress::start("states", None, options.progress),
            met: AtomicUsize::new(0),
            batches: AtomicUsize::new(0),
            before: Counts::default(),
            is_cut: false,
            audited_first: AUDITED_FIRST,
            stop: AtomicBool::new(false),
            reached: OnceLock::new(),
            impure: Mutex::default(),
        };
        let mut keep = Keep::new(&bfs, 0);
        starts.into_iter().for_each(|packed| keep.take(&packed, ()));
        keep.finish();
        bfs.end_level();
        bfs.next_level();
        bfs
    }

    /// Forgets all states, and starts with these. What was audited still counts.
    pub fn begin(
        &mut self,
        options: CheckOptions,
        storage_mode: StorageMode,
        starts: impl IntoIterator<Item = Vec<u8>>,
    ) {
        let audited_first = self.audited_first.saturating_sub(self.met().transitions);
        *self = Bfs { audited_first, ..Bfs::with_storage(options, storage_mode, starts) };
    }

    /// Starts the next level with the new states.
    pub fn next_level(&mut self) {
        self.store.discard_before(self.ends.last().expect("there is a level"));
        self.ends.push(self.store.ends());
        self.before = self.met();
    }

    /// The counts so far, with those of a level that is not whole.
    pub fn met(&self) -> Counts {
        let transitions = self.met.load(Ordering::Relaxed);
        Counts { states: self.store.states(), transitions }
    }

    /// The counts. If a limit stopped the search, the successors of the last level don't count.
    pub fn counts(&self) -> Counts {
        if self.is_cut { self.before } else { self.met() }
    }

    /// The number of levels.
    pub fn depth(&self) -> usize {
        self.ends.len() - 1
    }

    /// Whether the last level is not to be expanded.
    pub fn is_too_deep(&self) -> bool {
        self.options.depth_max.is_some_and(|deepest| self.depth() >= deepest)
    }

    /// Whether the last level led to no new states.
    pub fn is_done(&self) -> bool {
        self.ends.last() == Some(&self.store.ends())
    }

    /// Expands the last level, unless it is too deep.
    pub fn expand<W: Worker>(&self, workers: &mut [W]) -> Found {
        if self.is_too_deep() {
            return Found::default();
        }
        let found = self.expand_blocks(workers, &self.blocks());
        self.end_level();
        found
    }

    /// Says that all successors of the last level are added.
    pub fn end_level(&self) {
        if !self.has_stopped() {
            self.store.settle();
        }
        self.store.failure().into_iter().for_each(|why| self.stop_at(why));
    }

    /// Adds states to the next level that were found elsewhere. They count as no transitions.
    pub fn add(&self, each: impl FnOnce(&mut dyn FnMut(&[u8]))) {
        let mut keep = Keep::new(self, 0);
        each(&mut |packed| keep.state(packed, ()));
        keep.report();
        keep.finish();
    }

    /// Counts transitions whose states are kept elsewhere.
    pub fn count(&self, transitions: usize) {
        self.met.fetch_add(transitions, Ordering::Relaxed);
    }

    /// The packed states that the last level has led to, so many blocks at a time.
    pub fn newest(&self, blocks: usize) -> impl Iterator<Item = Vec<u8>> {
        (0..self.store.shards()).flat_map(move |shard| {
            let bounds = self.store.shard(shard).newest(blocks);
            let packed_states = move |n: usize| {
                self.store
                    .shard(shard)
                    .packed_states(bounds[n - 1], *bounds.get(n)?)
                    .to_vec()
                    .into()
            };
            (1..).map_while(packed_states)
        })
    }

    /// Expands some blocks of the last level. Each worker begins with a share of its own, and then
    /// helps the others.
    pub fn expand_blocks<W: Worker>(&self, workers: &mut [W], blocks: &[Block]) -> Found {
        let bytes: usize = blocks.iter().map(|block| block.to - block.from).sum();
        let threads = if bytes < SMALL_LEVEL { 1 } else { workers.len() };
        let shares = blocks.chunks(blocks.len().div_ceil(threads).max(1));
        let shares = Vec::from_iter(shares.map(|share| (share, AtomicUsize::new(0))));
        let work = |(n, worker): (usize, &mut W)| {
            let mut keep = Keep::new(self, n);
            for (share, next) in shares.iter().cycle().skip(n).take(shares.len()) {
                while let Some(block) = share.get(next.fetch_add(1, Ordering::Relaxed)) {
                    self.expand_block(worker, block, &mut keep);
                }
            }
            keep.finish()
        };
        let mut workers = workers[..threads].iter_mut().enumerate();
        let first = workers.next().expect("there is a worker");
        std::thread::scope(|scope| {
            let others = Vec::from_iter(workers.map(|worker| scope.spawn(|| work(worker))));
            let mut found = work(first);
            others.into_iter().for_each(|it| found.extend(it.join().expect("no worker panics")));
            found
        })
    }

    /// The blocks of the last level, worker by worker in the order in which they were found. So a
    /// worker mostly expands what it has found itself. Neighbours are similar: it knows their local
    /// states, and these are still in the cache of its processor.
    pub fn blocks(&self) -> Vec<Block> {
        let mut turns = Vec::new();
        for (shard, end) in self.ends.last().expect("there is a level").iter().enumerate() {
            let (starts, asleep) = self.store.shard(shard).take_level();
            for (n, start) in starts.iter().enumerate() {
                let next = starts.get(n + 1);
                let (to, last) = next.map_or((*end, asleep.len()), |it| (it.begin, it.state));
                let asleep = asleep.get(start.state..last).unwrap_or_default().to_vec();
                turns.push((start.turn, Block { shard, from: start.begin, to, asleep }));
            }
        }
        turns.sort_by_key(|(turn, _)| *turn);
        turns.into_iter().map(|(_, block)| block).collect()
    }

    fn expand_block<W: Worker>(&self, worker: &mut W, block: &Block, keep: &mut Keep<'_>) {
        let packed_states =
            self.store.shard(block.shard).packed_states(block.from, block.to).to_vec();
        let (mut begin, mut asleep) = (0, block.asleep.iter());
        while begin < packed_states.len() && !self.stop.load(Ordering::Relaxed) {
            worker.set_sleep_set(asleep.next().copied().unwrap_or(0));
            let end = begin + worker.expand(&packed_states[begin..], keep);
            if let Some(limit) = worker.out_of_memory() {
                self.stop_at(limit.clone());
                break;
            }
            let packed = &packed_states[begin..end];
            worker.flag_candidates(|property| keep.found.here.push((property, packed.to_vec())));
            if self.is_sampled(block.from + end, keep.met)
                && let Some(difference) = worker.audit(packed)
            {
                self.stop_as_nondeterministic(difference);
            }
            if keep.met >= PATIENCE {
                keep.report();
            }
            begin = end;
        }
        if keep.reported.elapsed() >= SLOW {
            keep.report();
        }
    }

    /// Whether a state is audited: the first ones are, and then a sample. `end` is where it ends in
    /// its shard.
    fn is_sampled(&self, end: usize, met: usize) -> bool {
        end.is_multiple_of(AUDITED) || self.met.load(Ordering::Relaxed) + met < self.audited_first
    }

    /// Stops, because the model is not deterministic.
    pub fn stop_as_nondeterministic(&self, why: String) {
        *self.impure.lock().expect("no thread panics with this") = Some(why);
        self.stop.store(true, Ordering::Relaxed);
    }

    /// Whether it has stopped within the last level.
    pub fn has_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Stops if so many transitions are too many, and says so.
    pub fn stops_at(&self, transitions: usize) -> bool {
        self.too_many(transitions).map(|limit| self.stop_at(limit)).is_some()
    }

    fn too_many(&self, transitions: usize) -> Option<String> {
        let most = self.options.states_max.filter(|most| transitions >= *most)?;
        Some(format!("the search stopped at {}", counted(most, "state")))
    }

    /// Stops at a limit.
    pub fn stop_at(&self, limit: String) {
        self.reached.get_or_init(|| limit);
        self.stop.store(true, Ordering::Relaxed);
    }

    /// The limit that is reached now, if any.
    fn limit(&self) -> Option<String> {
        if let Some(limit) = self.too_many(self.met.load(Ordering::Relaxed)) {
            return Some(limit);
        }
        let bytes_max = self.options.bytes_max;
        let is_short = |bytes| process::within_budget(bytes_max, 2 * bytes).is_err();
        self.store.spill_if(|bytes| !process::interrupted() && is_short(bytes));
        if let Some(failure) = self.store.failure() {
            return Some(failure);
        }
        if self.store.is_full() {
            return Some("the search stopped because its state tables are full".to_owned());
        }
        process::within_budget(bytes_max, self.store.bytes_ahead()).err()
    }

    /// How the model has shown itself to be nondeterministic, if it has.
    pub fn nondeterminism(&self, worker: &impl Worker) -> Option<String> {
        let impure = || self.impure.lock().expect("no thread panics with this").clone();
        worker.disagreement().or_else(impure)
    }

    /// The reason to stop after the last level, or in the middle of it, if there is one. Then
    /// nothing that was found there counts.
    pub fn cut_short(&mut self, worker: &impl Worker, found: &mut Found) -> Option<String> {
        let reason = self.nondeterminism(worker);
        let depth = self.depth();
        let reason = reason.or_else(|| {
            let limit = self.reached.get().cloned().or_else(|| self.limit())?;
            let growth = self.growth(worker);
            Some(format!("{limit}; states beyond depth {depth} are not counted{growth}"))
        });
        self.is_cut = reason.is_some();
        if self.is_cut {
            *found = Found::default();
        }
        reason
            .or_else(|| self.is_too_deep().then(|| format!("the search stopped at depth {depth}")))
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

    /// The packed states of a level in one string for each shard, if they are still stored.
    pub fn level(&self, n: usize) -> Vec<Vec<u8>> {
        let bounds = self.ends[n].iter().zip(&self.ends[n + 1]).enumerate();
        let packed_states = |(shard, (begin, end)): (usize, (&usize, &usize))| {
            self.store.shard(shard).packed_states(*begin, *end).to_vec()
        };
        if self.options.fingerprints { Vec::new() } else { bounds.map(packed_states).collect() }
    }

    /// The level of the state that begins at this position of this shard.
    pub fn level_of(&self, (shard, begin): (usize, usize)) -> usize {
        self.ends.partition_point(|ends| ends[shard] <= begin) - 1
    }

    /// The actions of the first of the shortest paths to one of these states of one level. `steps`
    /// lists the actions of a state with their successors, or the starts for `None`. The result is
    /// `None` if the path can't be replayed, because the model is not deterministic. `union` adds
    /// to some states of a level those of other processes.
    pub fn shortest<T, A, I: IntoIterator<Item = (A, T)>>(
        &self,
        worker: &mut impl Worker,
        goals: (usize, HashSet<Vec<u8>>),
        steps: impl Fn(Option<&T>) -> I,
        mut pack: impl FnMut(&T) -> Vec<u8>,
        union: &mut dyn FnMut(HashSet<Vec<u8>>) -> HashSet<Vec<u8>>,
    ) -> Option<Vec<A>> {
        let (mut levels, mut path, mut here) =
            (self.levels_to(worker, goals, union), Vec::new(), None);
        while let Some(level) = levels.pop() {
            let stays = |(_, next): &(A, T)| level.contains(&pack(next));
            let (action, next) = steps(here.as_ref()).into_iter().find(stays)?;
            path.push(action);
            here = Some(next);
        }
        Some(path)
    }

    /// These states of one level and, for each earlier level, the states that lead to them.
    fn levels_to(
        &self,
        worker: &mut impl Worker,
        (last, goals): (usize, HashSet<Vec<u8>>),
        union: &mut dyn FnMut(HashSet<Vec<u8>>) -> HashSet<Vec<u8>>,
    ) -> Vec<HashSet<Vec<u8>>> {
        let mut levels = vec![goals];
        for level in self.ends[..=last].windows(2).rev() {
            let ahead = levels.last().expect("there are goals");
            let mut here = HashSet::new();
            let [begins, ends] = level else { unreachable!("a window has two ends") };
            for (shard, (begin, end)) in begins.iter().zip(ends).enumerate() {
                let packed_states = self.store.shard(shard).packed_states(*begin, *end).to_vec();
                let mut begin = 0;
                while begin < packed_states.len() {
                    let mut among = Among(ahead, false);
                    let end = begin + worker.expand(&packed_states[begin..], &mut among);
                    if among.1 {
                        here.insert(packed_states[begin..end].to_vec());
                    }
                    begin = end;
                }
            }
            levels.push(union(here));
        }
        levels
    }
}

/// The probability that two of so many states have the same fingerprint of 64 bits.
pub fn omission(states: usize) -> f64 {
    let states = states as f64;
    (states * states / 2.0 / 2.0_f64.powi(64)).min(1.0)
}

/// Notes whether one of a state's successors is in the set.
struct Among<'a>(&'a HashSet<Vec<u8>>, bool);

impl<S> Sink<S> for Among<'_> {
    fn take(&mut self, packed: &[u8], _: S) {
        self.1 = self.1 || self.0.contains(packed);
    }
}

/// Collects all successors.
#[derive(Debug, Default)]
pub struct All(Vec<Vec<u8>>);

impl<S> Sink<S> for All {
    fn take(&mut self, packed: &[u8], _: S) {
        self.0.push(packed.to_vec());
    }
}

impl All {
    /// Compares them with the successors without the cache, and describes the difference.
    pub fn difference<A>(
        self,
        steps: impl IntoIterator<Item = (A, Vec<u8>)>,
        show: impl Fn(&A) -> String,
    ) -> Option<String> {
        let (mut remembered, mut enabled) = (self.0, Vec::new());
        for (action, packed) in steps {
            match remembered.iter().position(|other| *other == packed) {
                Some(n) => drop(remembered.swap_remove(n)),
                None => {
                    let action = show(&action);
                    return Some(format!("`{action}` had a different outcome when repeated"));
                }
            }
            enabled.push(action);
        }
        (!remembered.is_empty()).then(|| {
            let enabled = enabled.iter().map(show).collect::<Vec<_>>().join("; ");
            format!("a cached step is not enabled; the enabled steps are: {enabled}")
        })
    }
}
