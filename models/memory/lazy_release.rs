//! Lazy release consistency: the writes before a release propagate only when another node acquires
//! the lock.
//!
//! The protocol is from <cite>Keleher, Cox and Zwaenepoel, Lazy release consistency for software
//! distributed shared memory (ISCA 1992)</cite>, with the distributed lock queues of TreadMarks
//! (Keleher, Cox, Dwarkadas and Zwaenepoel, USENIX 1994). Every node has a copy of every page, and
//! one process. Acquiring or releasing a lock ends an *interval* of the node. A vector clock
//! records which intervals a node knows. An acquire is sent to the lock's manager, which forwards
//! it to the previous requester. That node grants the lock once it has released it.
//!
//! The grant carries the *write notices* of all intervals that the granter knows and the acquirer
//! does not, that is, the pages that were written. The acquirer invalidates its copies of these
//! pages. When it next accesses such a page, it fetches the *diffs* (the written words) from their
//! writers, and applies them in the order of their vector clocks. Since diffs consist of words, two
//! nodes may write the same page concurrently. A writer creates a diff only when the diff is first
//! requested, or before the page changes again.
//!
//! Guarantees: a read never returns a value that was overwritten before the read in
//! *happens-before* order: program order together with the edges from each release to the later
//! acquires of the same lock. A data-race-free program, in which a lock guards every variable, sees
//! a sequentially consistent memory. Links may delay and reorder messages, and there may be pauses
//! and temporary partitions. Each lock token and each diff exists only once, so if messages can be
//! lost, the protocol runs over [reliable](models_parts::reliable) links. [`barriers`] adds
//! barriers and garbage collection of diffs.
//!
//! If writes race, the first guarantee assumes that no value is written to a variable twice, and
//! that its initial value is not written. Racing writes let the copies diverge, and a diff omits a
//! word that has the same value as in the writer's twin, so its write reaches no other copy.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, cancels. The request of a
//! cancelled acquire stays in the lock's queue. If the process asks for the lock again, it waits
//! for that request. Otherwise its node passes the lock on.
//!
//! An acquire returns the number of its grant, and a release returns the number of the grant that
//! it ends. So the history shows which releases precede which acquires.

pub mod barriers;
mod variants;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::twin::{Twinned, WORDS};
use models_parts::vector_clock;
use models_parts::{settings, switches};
use seedbed::Shown;
use seedbed::prelude::*;

use super::release;
use super::variables::{Data, Var};

pub use super::release::{Generation, Lock, Ret};
pub use variants::{all, scenarios};

pub type PageId = u8;

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A grant carries no notices of other nodes' intervals.
    NoTransitiveNotices,
    /// A diff also contains the words that were not written.
    WholePages,
    /// Diffs are not applied in the order of their clocks.
    UnorderedDiffs,
}

/// The bugs that show only after a cancelled acquire.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum CancelBug {
    /// A node requests a lock although its earlier request is still in the queue.
    AsksTwice,
    /// A node invalidates a page for a write notice that it already knows.
    RelearnsNotices,
    /// A grant does not end the interval, so a racing diff can erase a write of that interval.
    ErasesWrite,
}

settings! {
    /// The parameters of the workload.
    #[derive(Clone, Copy)]
    pub struct Config {
        /// The number of variables, and of locks.
        pub vars: Var,
        /// Whether processes read a variable under its own lock. Otherwise there are data races:
        /// the memory is still lazily release consistent, but not sequentially consistent.
        pub guarded_reads: bool,
    }
    switches {
        transitive = false => NoTransitiveNotices, word_diffs = false => WholePages,
        ordered_diffs = false => UnorderedDiffs
    }
}

fn manager(lock: Lock, ctx: &Context<LazyRelease>) -> NodeId {
    NodeId(lock % ctx.nodes().len() as u8)
}

/// A vector clock: for each node, the number of its last known interval.
pub type Clock = Vec<u32>;

/// The identifier of an interval: its node, and its number there, from 1.
pub type IntervalId = (NodeId, u32);

/// An interval with at least one write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Interval {
    /// The node's clock at the end of the interval, which includes the interval itself.
    pub clock: Clock,
    /// The write notices: the pages that were written.
    pub pages: BTreeSet<PageId>,
}

type Intervals = BTreeMap<IntervalId, Interval>;

/// The words that an interval wrote to a page.
pub type Diff = BTreeMap<Var, Data>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// To the lock's manager: a request, with the sender's clock.
    Acquire(Lock, Clock),
    /// To the previous requester: pass the lock on to this node after the release.
    Forward(Lock, NodeId, Clock),
    /// The lock, with the intervals that the receiver does not know.
    Grant(Lock, Generation, Clock, Intervals),
    /// Requests the diffs of these intervals for a page.
    Fetch(PageId, Vec<u32>),
    Diffs(PageId, Vec<(u32, Diff)>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    Acquire(Lock),
    Release(Lock),
    Read(Var),
    Write(Var, Data),
}

/// A node's state of a lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Token {
    /// At the manager: the last requester.
    last: NodeId,
    /// If the token is at this node, the number of times that the lock was granted.
    here: Option<Generation>,
    /// Whether the node's process holds the lock.
    held: bool,
    /// Whether this node's request is in the queue. A node has room for only one successor, so it
    /// must not be in the queue twice.
    requested: bool,
    /// The next node in the queue, with its clock.
    next: Option<(NodeId, Clock)>,
}

/// A copy of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Page {
    words: Twinned,
    /// The last interval that wrote the page, if that interval has ended and has no diff yet.
    undiffed: Option<u32>,
    /// The intervals whose diffs are not applied. The copy is valid if there are none.
    missing: BTreeSet<IntervalId>,
    /// The nodes whose diffs are missing, and the diffs that have arrived.
    awaits: BTreeSet<NodeId>,
    fetched: BTreeMap<IntervalId, Diff>,
}

/// A node, with its copy of every page and its state of every lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LazyRelease {
    clock: Clock,
    intervals: Intervals,
    /// The diffs of this node's own intervals.
    diffs: BTreeMap<(PageId, u32), Diff>,
    pages: Vec<Page>,
    tokens: Vec<Token>,
    /// The pending call of the process.
    waiting: Option<(CallId, Op)>,
}

const STILL_HERE: Marker<Lock> = Marker::new("a lock is still here");
const PASSED_ON: Marker<NodeId> = Marker::new("a notice is passed on");
const VALID_AGAIN: Marker<PageId> = Marker::new("a page becomes valid again");
const WAITS: Marker<Lock> = Marker::new("a process waits for a lock");
const ON_DEMAND: Marker<PageId> = Marker::new("a diff is made on demand");
const MERGED: Marker<PageId> = Marker::new("diffs of two writers are merged");

impl Protocol for LazyRelease {
    types!(Config = Config, Msg = Msg, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let token = |lock| {
            let manager = manager(lock, ctx);
            let here = (manager == ctx.me).then_some(0);
            Token { last: manager, here, held: false, requested: false, next: None }
        };
        let page = |id| Page { words: Twinned::new(id), ..Page::default() };
        LazyRelease {
            clock: vec![0; ctx.nodes().len()],
            intervals: BTreeMap::new(),
            diffs: BTreeMap::new(),
            pages: (0..ctx.config.vars.div_ceil(WORDS)).map(page).collect(),
            tokens: (0..ctx.config.vars).map(token).collect(),
            waiting: None,
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire(lock)) => self.acquire(call, lock, ctx),
            Call(call, Op::Release(lock)) => self.release(call, lock, ctx),
            Call(call, op) => {
                self.waiting = Some((call, op));
                self.access(ctx);
            }
            Recv(from, Msg::Acquire(lock, clock)) => self.asked(lock, (from, clock), ctx),
            Recv(_, Msg::Forward(lock, who, clock)) => self.forwarded(lock, (who, clock), ctx),
            Recv(from, Msg::Grant(lock, generation, clock, intervals)) => {
                self.learn(from, &clock, intervals, ctx);
                self.granted(lock, generation, ctx);
            }
            Recv(from, Msg::Fetch(page, intervals)) => {
                if self.pages[usize::from(page)].undiffed.is_some_and(|it| intervals.contains(&it))
                {
                    ctx.mark(ON_DEMAND, page);
                    self.make_diff(page, ctx);
                }
                let diff = |n| (n, self.diffs.get(&(page, n)).cloned().unwrap_or_default());
                ctx.send(from, Msg::Diffs(page, intervals.into_iter().map(diff).collect()));
            }
            Recv(from, Msg::Diffs(page, diffs)) => self.fetched((page, from), diffs, ctx),
            Cancel(_) => self.waiting = None,
            Fired(()) => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("processor")
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_op(op: &Op) -> Shown {
        words::op(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        release::show_ret(ret)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl LazyRelease {
    /// Requests a lock. If no other node has asked for it since the last release, no message is
    /// needed. If the request of a cancelled call is still in the queue, this call waits for it.
    fn acquire(&mut self, call: CallId, lock: Lock, ctx: &mut Context<Self>) {
        self.end_interval(ctx);
        self.waiting = Some((call, Op::Acquire(lock)));
        let token = &mut self.tokens[usize::from(lock)];
        if token.requested && !ctx.has(CancelBug::AsksTwice) {
            return;
        }
        token.requested = true;
        let (manager, request) = (manager(lock, ctx), self.clock.clone());
        match token.here {
            Some(generation) if token.next.is_none() => {
                ctx.mark(STILL_HERE, lock);
                self.granted(lock, generation + 1, ctx);
            }
            _ if manager == ctx.me => self.asked(lock, (ctx.me, request), ctx),
            _ => ctx.send(manager, Msg::Acquire(lock, request)),
        }
    }

    /// At the manager: queues a node's request for the lock.
    fn asked(&mut self, lock: Lock, who: (NodeId, Clock), ctx: &mut Context<Self>) {
        let token = &mut self.tokens[usize::from(lock)];
        let before = std::mem::replace(&mut token.last, who.0);
        if before == ctx.me {
            self.forwarded(lock, who, ctx);
        } else {
            ctx.send(before, Msg::Forward(lock, who.0, who.1));
        }
    }

    /// At the last node in the queue: passes the lock on, now or after the release.
    fn forwarded(&mut self, lock: Lock, to: (NodeId, Clock), ctx: &mut Context<Self>) {
        let token = &mut self.tokens[usize::from(lock)];
        if token.held || token.here.is_none() {
            ctx.mark(WAITS, lock);
        }
        token.next = Some(to);
        self.pass_on(lock, ctx);
    }

    /// Grants the lock to the next node, if the token is here and free.
    fn pass_on(&mut self, lock: Lock, ctx: &mut Context<Self>) {
        let token = &mut self.tokens[usize::from(lock)];
        let (Some(generation), false) = (token.here, token.held) else { return };
        let Some((to, known)) = token.next.take() else { return };
        token.here = None;
        let direct = ctx.has(Bug::NoTransitiveNotices);
        let unknown = |(writer, number): &IntervalId| {
            *number > known[writer.index()] && (!direct || *writer == ctx.me)
        };
        let notices = self.intervals.iter().filter(|(id, _)| unknown(id));
        let notices = notices.map(|(id, interval)| (*id, interval.clone())).collect();
        ctx.send(to, Msg::Grant(lock, generation + 1, self.clock.clone(), notices));
    }

    /// Handles the arrival of the lock. If the process has cancelled its call, the lock is passed
    /// on.
    fn granted(&mut self, lock: Lock, generation: Generation, ctx: &mut Context<Self>) {
        let token = &mut self.tokens[usize::from(lock)];
        token.here = Some(generation);
        token.requested = false;
        match self.waiting {
            Some((call, Op::Acquire(awaited))) if awaited == lock => {
                token.held = true;
                self.waiting = None;
                ctx.reply(call, Ret::Acquired(generation));
            }
            _ => {
                // The grant does not count, so that each grant has its release.
                token.here = Some(generation - 1);
                self.pass_on(lock, ctx);
            }
        }
    }

    fn release(&mut self, call: CallId, lock: Lock, ctx: &mut Context<Self>) {
        let token = &mut self.tokens[usize::from(lock)];
        let (Some(generation), true) = (token.here, token.held) else { return ctx.fail(call) };
        token.held = false;
        self.end_interval(ctx);
        ctx.reply(call, Ret::Released(generation));
        self.pass_on(lock, ctx);
    }

    /// Ends an interval. An interval without writes gets no number.
    fn end_interval(&mut self, ctx: &Context<Self>) {
        let pages = (0..)
            .zip(&self.pages)
            .filter(|(_, page)| page.words.is_dirty() && page.undiffed.is_none());
        let pages: BTreeSet<PageId> = pages.map(|(id, _)| id).collect();
        if pages.is_empty() {
            return;
        }
        let number = vector_clock::tick(&mut self.clock, ctx.me);
        pages.iter().for_each(|id| self.pages[usize::from(*id)].undiffed = Some(number));
        let interval = Interval { clock: self.clock.clone(), pages };
        self.intervals.insert((ctx.me, number), interval);
    }

    /// Creates the diff of a page's last interval, if it does not exist yet.
    fn make_diff(&mut self, id: PageId, ctx: &Context<Self>) {
        let page = &mut self.pages[usize::from(id)];
        if let Some(number) = page.undiffed.take() {
            self.diffs.insert((id, number), page.words.diff(ctx.has(Bug::WholePages)));
        }
    }

    /// Processes write notices: invalidates the pages that were written.
    ///
    /// It first ends the interval, because a process may write after it has cancelled its acquire.
    /// Such a write must get into a diff before another node's diff overwrites its word.
    ///
    /// It skips known intervals, whose diffs would overwrite later writes. A grant can contain them
    /// if the process has cancelled its acquire, and has acquired another lock since.
    fn learn(&mut self, from: NodeId, clock: &Clock, mut news: Intervals, ctx: &mut Context<Self>) {
        if !ctx.has(CancelBug::ErasesWrite) {
            self.end_interval(ctx);
        }
        if !ctx.has(CancelBug::RelearnsNotices) {
            news.retain(|(writer, number), _| *number > self.clock[writer.index()]);
        }
        vector_clock::merge(&mut self.clock, clock);
        for (id, interval) in news {
            if id.0 != from {
                ctx.mark(PASSED_ON, id.0);
            }
            for page in &interval.pages {
                self.pages[usize::from(*page)].missing.insert(id);
            }
            self.intervals.insert(id, interval);
        }
    }

    /// Executes the process's access if the page is valid. Otherwise it fetches the missing diffs.
    fn access(&mut self, ctx: &mut Context<Self>) {
        let Some((call, op @ (Op::Read(var) | Op::Write(var, _)))) = self.waiting else { return };
        let id = var / WORDS;
        if !self.validate(id, ctx) {
            return;
        }
        self.waiting = None;
        if let Op::Write(_, data) = op {
            self.make_diff(id, ctx);
            self.pages[usize::from(id)].words.write(var, data);
            ctx.reply(call, Ret::Done);
        } else {
            ctx.reply(call, Ret::Value(self.pages[usize::from(id)].words.read(var)));
        }
    }

    /// Whether a page is valid. If not, its missing diffs are fetched.
    fn validate(&mut self, id: PageId, ctx: &mut Context<Self>) -> bool {
        let page = &mut self.pages[usize::from(id)];
        if page.awaits.is_empty() {
            page.awaits.extend(page.missing.iter().map(|(writer, _)| writer));
            for writer in &page.awaits {
                let its = page.missing.iter().filter(|it| it.0 == *writer);
                ctx.send(*writer, Msg::Fetch(id, its.map(|(_, number)| *number).collect()));
            }
        }
        page.missing.is_empty()
    }

    /// Stores diffs, and applies them when all have arrived. If one interval happens before
    /// another, its clock has the smaller sum, so the sum orders the diffs of a word.
    fn fetched(
        &mut self,
        (id, from): (PageId, NodeId),
        diffs: Vec<(u32, Diff)>,
        ctx: &mut Context<Self>,
    ) {
        self.make_diff(id, ctx);
        let page = &mut self.pages[usize::from(id)];
        page.fetched.extend(diffs.into_iter().map(|(number, diff)| ((from, number), diff)));
        page.awaits.remove(&from);
        if !page.awaits.is_empty() {
            return;
        }
        let mut fetched: Vec<_> = std::mem::take(&mut page.fetched).into_iter().collect();
        let clock = |id: &IntervalId| &self.intervals[id].clock;
        let is_apart = |one| {
            fetched.iter().any(|(two, _)| vector_clock::are_concurrent(clock(one), clock(two)))
        };
        if fetched.iter().any(|(one, _)| is_apart(one)) {
            ctx.mark(MERGED, id);
        }
        if !ctx.has(Bug::UnorderedDiffs) {
            fetched.sort_by_key(|(id, _)| (vector_clock::rank(clock(id)), *id));
        }
        for (interval, diff) in fetched {
            page.missing.remove(&interval);
            page.words.apply(&diff);
        }
        ctx.mark(VALID_AGAIN, id);
        self.access(ctx);
    }
}
