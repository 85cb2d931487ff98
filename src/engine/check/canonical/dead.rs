//! Dead messages: those that their receiver ignores now, and after whatever it does later. A search
//! drops them, so that states which differ only in them are one.
//!
//! Nobody declares them. The search *claims* that each ignored message is dead, and after each
//! level proves its claims by induction over the local steps so far: the message is ignored in this
//! state of its node, and dead in each state that follows it, crashes and restarts included. If a
//! claim is refuted, the message is kept from then on, and the search begins again with its caches
//! full.
//!
//! A node's state alone does not tell what is *spent*: a call is made only once, and crashes have a
//! budget. So each claim says what had happened when it was made, and the proof leaves out the
//! steps that would do that again.
//!
//! **Nothing is missed.** Take a shortest run that a search has no path for. Its last step delivers
//! a dropped message, with an effect. The search has taken all steps before that one, so they lead
//! the receiver from the claim to a state that refutes it. The other steps that need a dead message
//! lose or duplicate it. They only spend a budget, so no shortest counterexample has one, unless a
//! property reads the budgets.
//!
//! In a timed world, a tick is a local step of each node. A dead message stops time only while it
//! can arrive, so a path of the search becomes a run if those deliveries are added to it.
//!
//! Claims and local steps follow from whole levels, so nothing depends on threads.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::check::reduce::InjectedBug;
use crate::check::state::concurrent::{SharedArray, SharedMatrix};
use crate::check::state::ids::{Id, LocalId, MsgId, ValueId};
use crate::check::state::locals::LocalState;
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::check::threads::{enough_for, on_threads};
use crate::protocol::NodeId;
use crate::world::{
    Component, DigestMap, DigestSet, Fate, Msg, Part, Renaming, Sort, Status, Topic, World,
};

/// A node's part, and the id of its value.
pub type NodeValue = (Part, ValueId);

/// What can't happen again, one bit each: the first calls of each client, and [`CRASHES`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Spent(u32);

/// The number of bits of `Spent` that the clients share for their calls.
const CALLS: usize = 29;
const CRASHES: u32 = 1 << CALLS;

impl Spent {
    pub const NOTHING: Spent = Spent(0);

    /// What is spent according to one part.
    fn of(content: &Component) -> Spent {
        match content {
            Component::Left(left, _) if left.crashes == 0 => Spent(CRASHES),
            Component::Calls(calls) => {
                let each = CALLS / calls.clients.len().max(1);
                let made = calls.clients.iter().map(|it| (1 << each.min(it.made.into())) - 1);
                Spent(made.enumerate().fold(0, |bits, (n, made)| bits | made << (n * each)))
            }
            _ => Spent::NOTHING,
        }
    }

    /// What must not be spent for a step to happen.
    pub fn needed_by(before: &World, after: &World) -> Spent {
        let calls = |world: &World| Spent::of(&world.component(Part::Calls)).0;
        let calls = if before.system.clients == after.system.clients {
            0
        } else {
            calls(after) & !calls(before)
        };
        Spent(if after.system.budgets().crashes < before.system.budgets().crashes {
            calls | CRASHES
        } else {
            calls
        })
    }

    /// 1 after the last crash, and else 0. What a crash would revive may be dead from then on, so
    /// each of these phases has its own claims.
    fn phase(self) -> usize {
        usize::from(self.0 & CRASHES != 0)
    }

    /// This, and the same under every renaming.
    fn images(self, shared: &Shared) -> impl Iterator<Item = Spent> {
        let clients = shared.instance.settings().clients as usize;
        let each = CALLS / clients.max(1);
        let image = move |by: &Renaming| {
            let moved =
                |n: usize| (self.0 >> (n * each) & ((1 << each) - 1)) << (by.client(n) * each);
            Spent((0..clients).fold(self.0 & CRASHES, |bits, n| bits | moved(n)))
        };
        std::iter::once(self).chain(shared.reductions.renamings.iter().map(image))
    }
}

/// A claim that `message` is dead at the state `at` of its receiver, once `spent` can't happen
/// again.
#[derive(Clone, Copy)]
pub struct Claim {
    at: NodeValue,
    message: MsgId,
    spent: Spent,
}

/// A local step: from one value of a node to the next.
#[derive(Clone, Copy)]
pub struct Move {
    pub from: NodeValue,
    pub to: ValueId,
    /// What must not be spent for it to happen.
    pub needs: Spent,
}

/// The messages that are kept in a phase although they are ignored.
#[derive(Clone, Default)]
pub struct Refuted {
    messages: HashSet<(NodeId, NodeId, Msg)>,
    /// One message for each enum variant that is kept as a whole.
    variants: Vec<Msg>,
}

impl Refuted {
    fn has(&self, tables: &Tables<'_>, id: MsgId) -> bool {
        let (machine, flight) = (&tables.shared.instance.machine, tables.flight(id).value);
        self.messages.contains(&flight.what())
            || self.variants.iter().any(|other| machine.same_kind(Sort::Msg, other.0, flight.msg.0))
    }
}

// What is known of a message at a value is one word: 0 for nothing, `ALIVE` alone, or `DEAD` with
// the bits of a `Spent`. These are the calls in the bits 0 to 28, and the crashes in bit 29.
const ALIVE: u32 = 1 << 30;
const DEAD: u32 = 1 << 31;
const _: () = assert!(CRASHES < ALIVE, "the flags lie above the bits of what is spent");

/// A local state without its dead messages.
#[derive(Clone, Copy)]
struct Live {
    /// What must be spent for all of its claims.
    needs: u32,
    local: LocalId,
}

impl Live {
    fn word(self) -> u64 {
        u64::from(!self.needs) << 32 | u64::from(self.local.word())
    }

    /// The word 0, which is not computed yet, needs more than any state has spent.
    #[inline(always)]
    fn from_word(word: u64) -> Live {
        Live { needs: !(word >> 32) as u32, local: LocalId::from_word(word as u32) }
    }
}

/// Drops what is claimed to be dead. A clone is for another thread, and shares what is known. A
/// claim is passed to the proof by the thread that makes it.
#[derive(Clone)]
pub struct Dead {
    refuted: [Refuted; 2],
    /// For each node and phase, by value and message: [`ALIVE`], or [`DEAD`] with what was spent in
    /// all claims, or 0.
    known: Vec<[SharedMatrix; 2]>,
    /// For each node and phase, by local state: the word of a [`Live`].
    live: Vec<[SharedArray<AtomicU64>; 2]>,
    /// A scratch buffer for an inbox.
    alive: Vec<MsgId>,
    /// What is spent, by the id of the calls and by that of the budgets.
    spent: [Memo<ValueId, Option<Spent>>; 2],
    /// The claims that the proof has not seen yet.
    pub claims: Vec<Claim>,
}

impl Dead {
    pub fn new(shared: &Shared, refuted: [Refuted; 2]) -> Dead {
        let known = (0..shared.layout.nodes).map(|_| Default::default()).collect();
        let live = (0..shared.layout.nodes).map(|_| Default::default()).collect();
        Dead {
            refuted,
            known,
            live,
            alive: Vec::new(),
            spent: Default::default(),
            claims: Vec::new(),
        }
    }

    /// Another one that drops the same, and shares nothing.
    pub fn twin(&self, shared: &Shared) -> Dead {
        Dead::new(shared, self.refuted.clone())
    }

    /// Lets go of the tables that another thread has replaced.
    pub fn release_replaced(&mut self) {
        self.known.iter_mut().flatten().for_each(SharedMatrix::refresh);
    }

    /// Removes the dead messages from a state.
    #[inline]
    pub fn drop_from(&mut self, tables: &mut Tables<'_>, state: &mut StateVector) {
        let Some(spent) = self.spent_in(tables, &state.parts) else { return };
        for (node, local) in state.locals.iter_mut().enumerate() {
            *local = self.live(tables, node, *local, spent);
        }
    }

    /// What is spent in a state; `None` if its dead messages stay.
    #[inline]
    pub fn spent_in(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> Option<Spent> {
        let mut of = |n: usize, part: Part| {
            memoize(&mut self.spent[n], parts[part.index()], || {
                let (shows, it) =
                    (tables.shared.reductions.shows_budgets, tables.content(parts, part));
                let has_faults =
                    matches!(&**it, Component::Left(it, _) if it.losses | it.duplicates > 0);
                (!shows || !has_faults).then(|| Spent::of(it))
            })
        };
        Some(Spent(of(0, Part::Calls)?.0 | of(1, Part::Left)?.0))
    }

    /// A local state without its dead messages.
    #[inline(always)]
    pub fn live(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        spent: Spent,
    ) -> LocalId {
        let known = self.live[node][spent.phase()].peek(local.index());
        match known.map(|word| Live::from_word(word.load(Ordering::Acquire))) {
            Some(Live { needs, local: live }) if needs & !spent.0 == 0 => live,
            _ => self.drop_at(tables, node, local, spent),
        }
    }

    #[inline(never)]
    fn drop_at(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        spent: Spent,
    ) -> LocalId {
        let LocalState { value, inbox } = tables.local(node, local);
        let (part, all, mut needs) = (Part::Node(NodeId(node as u8)), inbox.len(), 0);
        let mut alive = std::mem::take(&mut self.alive);
        alive.clear();
        alive.extend(inbox.iter());
        alive.retain(|id| {
            let column = tables.flight(*id).column;
            let mut known = self.known[node][spent.phase()].get(value, column);
            // An earlier claim covers this state only if all that it needs is spent here, too.
            if known != ALIVE && known & !spent.0 != DEAD {
                known = self.claim(tables, Claim { at: (part, value), message: *id, spent }, known);
            }
            needs |= known & !(ALIVE | DEAD);
            known == ALIVE
        });
        let live = if alive.len() < all { tables.intern_local(node, value, &alive) } else { local };
        let known = &mut self.live[node][spent.phase()];
        known.fetch(local.index()).store(Live { needs, local: live }.word(), Ordering::Release);
        self.alive = alive;
        live
    }

    /// Makes a claim, unless it is known to be wrong. Returns what is known then.
    #[cold]
    fn claim(&mut self, tables: &mut Tables<'_>, claim: Claim, known: u32) -> u32 {
        let Claim { at, message: id, spent } = claim;
        let known = match known {
            0 if self.refuted[spent.phase()].has(tables, id) || may_excuse_tick(tables, id) => {
                ALIVE
            }
            0 if !is_ignored(tables, at, id) => ALIVE,
            0 => DEAD | spent.0,
            known => known & (DEAD | spent.0),
        };
        debug_assert!(known == ALIVE || known & !spent.0 == DEAD, "the claim covers this state");
        let node = at.0.index() - Part::FIXED;
        self.known[node][spent.phase()].set(at.1, tables.flight(id).column, known);
        if known != ALIVE {
            self.claims.push(claim);
        }
        known
    }
}

/// Whether a node ignores a message as soon as it takes inputs.
fn is_ignored(tables: &mut Tables<'_>, at: NodeValue, id: MsgId) -> bool {
    let (part, value) = at;
    // The other parts don't matter, since the clocks stand still. These are of the first start.
    let mut parts = vec![ValueId::FIRST; tables.shared.parts()];
    parts[part.index()] = value;
    let flight = tables.flight(id).value;
    let status = tables.content(&parts, part).node().expect("it is a node").status;
    if status == Status::Up && tables.shared.instance.may_stay(flight.from, flight.to) {
        return tables.fate(&parts, id) == Fate::InVain;
    }
    let world = tables.world(&parts, &[]);
    if status != Status::Down {
        return world.ignores(&flight);
    }
    let mut restarts = Vec::new();
    world.transitions_about(Topic::Restart(flight.to), &mut restarts);
    restarts.retain(|restart| restart.torn.is_none());
    restarts.iter().all(|restart| world.next_state(restart).is_ok_and(|up| up.ignores(&flight)))
}

/// Whether a message may be all that stops time in a cycle. Weak fairness then owes the cycle no
/// tick, so a liveness property can tell whether that message is in flight.
fn may_excuse_tick(tables: &Tables<'_>, id: MsgId) -> bool {
    let instance = &tables.shared.instance;
    instance.timed() && tables.flight(id).value.wait.urgent() && instance.liveness().count() > 0
}

/// What is known about one state of a node.
#[derive(Default)]
struct Known {
    /// The node's values after its local steps from this state, and what each step needs.
    next: Vec<(ValueId, Spent)>,
    /// The messages that were dropped here or before, in the order of their ids and phases, with
    /// what was spent in all of these claims.
    dead: Vec<(MsgId, Spent)>,
}

/// The least number of claims for each thread at which a further thread tests claims.
const CLAIMS_PER_THREAD: usize = 1_000;

/// The number of transitions that may always be wasted on searches that begin again.
const WASTED: usize = 100_000;

/// The proof that what was dropped is dead.
#[derive(Default)]
pub struct Proof {
    by_value: DigestMap<NodeValue, Known>,
    /// The claims that are still to be proven.
    open: Vec<Claim>,
    pub refuted: [Refuted; 2],
    /// The transitions of the searches that were given up.
    wasted: usize,
    /// Whether something was dropped since the search last began.
    pub has_dropped: bool,
}

impl Proof {
    /// Adds a local step: what is dead before it must be dead after it.
    pub fn add_step(&mut self, shared: &Shared, step: Move) {
        let Move { from: (part, from), to, needs } = step;
        let steps = shared.part_images(part, to).map(|(_, to)| to).zip(needs.images(shared));
        for (at, step) in shared.part_images(part, from).zip(steps) {
            let known = self.by_value.entry(at).or_default();
            if !known.next.contains(&step) {
                known.next.push(step);
                self.open.extend(known.dead.iter().filter_map(|dead| after(at.0, step, *dead)));
            }
        }
    }

    /// Adds the claim that a message is dead.
    pub fn add_claim(&mut self, shared: &Shared, claim: Claim) {
        let Claim { at: (part, value), message: id, spent } = claim;
        self.has_dropped = true;
        let images = shared.part_images(part, value).zip(shared.flight_images(id));
        self.open.extend(images.zip(spent.images(shared)).map(|((at, message), spent)| Claim {
            at,
            message,
            spent,
        }));
    }

    /// Whether all claims hold. If not, the search is given up, and its `transitions` count as
    /// wasted. `threads` has the tables of each thread.
    pub fn holds(&mut self, threads: &mut [&mut Tables<'_>], transitions: usize) -> bool {
        let refuted = refutations(threads, &self.follow_claims());
        let tables = &threads[0];
        if refuted.is_empty() || tables.shared.reductions.injected_bug == InjectedBug::IgnoredIsDead
        {
            return true;
        }
        // If it begins again too often, a message represents all of its variant, of which there are
        // few.
        let is_too_often = self.wasted > WASTED + transitions;
        self.wasted += transitions;
        for known in self.by_value.values_mut() {
            known.dead.clear();
        }
        // With subsumption, the states after the last crash may never be expanded, so their claims
        // go untested. The searches for paths and for stuck calls do expand them. So a refuted
        // message is kept in both phases.
        let has_subsumed = tables.shared.instance.settings().subsumption == Some(true);
        for (id, phase) in refuted {
            let (flight, phase) = (tables.flight(id).value, if has_subsumed { 1 } else { phase });
            for refuted in &mut self.refuted[..=phase] {
                refuted.messages.insert(flight.what());
                if is_too_often && !refuted.variants.contains(&flight.msg) {
                    refuted.variants.push(flight.msg);
                }
            }
        }
        false
    }

    /// Follows the open claims along the local steps. Returns those that are new at their values.
    fn follow_claims(&mut self) -> Vec<Claim> {
        let mut new = Vec::new();
        while let Some(Claim { at, message: id, mut spent }) = self.open.pop() {
            let Known { next, dead } = self.by_value.entry(at).or_default();
            match dead.binary_search_by_key(&(id, spent.phase()), |it| (it.0, it.1.phase())) {
                Ok(n) => {
                    // The claim is followed again only if it now relies on less.
                    spent.0 &= dead[n].1.0;
                    if std::mem::replace(&mut dead[n].1, spent) == spent {
                        continue;
                    }
                }
                Err(place) => {
                    dead.insert(place, (id, spent));
                    new.push(Claim { at, message: id, spent });
                }
            }
            self.open.extend(next.iter().filter_map(|step| after(at.0, *step, (id, spent))));
        }
        new
    }
}

/// Each message that is noticed at the value of one of these claims, with the phase of that claim.
fn refutations(threads: &mut [&mut Tables<'_>], claims: &[Claim]) -> Vec<(MsgId, usize)> {
    let threads = enough_for(threads, claims.len(), CLAIMS_PER_THREAD);
    let share = claims.len().div_ceil(threads.len());
    let refuted = on_threads(threads, |n, tables| {
        let mut refuted = DigestSet::default();
        for &Claim { at, message, spent } in claims.iter().skip(n * share).take(share) {
            if !refuted.contains(&(message, spent.phase())) && !is_ignored(tables, at, message) {
                refuted.insert((message, spent.phase()));
            }
        }
        Vec::from_iter(refuted.iter().copied())
    });
    refuted.concat()
}

/// What a dead message claims of the state after a local step, if that step can still happen.
fn after(part: Part, step: (ValueId, Spent), dead: (MsgId, Spent)) -> Option<Claim> {
    let ((to, needs), (id, spent)) = (step, dead);
    (needs.0 & spent.0 == 0).then_some(Claim { at: (part, to), message: id, spent })
}
