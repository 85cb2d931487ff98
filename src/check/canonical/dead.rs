//! Dead messages: those that their receiver ignores now, and after whatever it does later. A search
//! drops them, so that states which differ only in them are one.
//!
//! Nobody declares them. The search *claims* that each ignored message is dead, and after each
//! level proves its claims by induction over the local steps so far: the message is ignored in this
//! state of its node, and dead in each state that follows it, crashes and restarts included. If a
//! claim is refuted, the message is kept from then on, and the search begins again with its caches
//! full.
//!
//! A node's state alone does not tell what is over: a call is made only once, and crashes have a
//! budget. So each claim says what had happened when it was made, and the proof leaves out the
//! steps that would do that again.
//!
//! **Nothing is missed.** Take a shortest run that a search has no path for. Its last step delivers
//! a dropped message, with an effect. The search has taken all steps before that one, so they lead
//! the receiver from the claim to a state that refutes it. The other steps that need a dead message
//! lose or duplicate it. They only spend a budget, so no shortest counterexample has one, unless a
//! property reads the budgets.
//!
//! Claims and local steps follow from whole levels, so nothing depends on threads.

use std::collections::HashSet;

use crate::check::reduce::InjectedBug;
use crate::check::state::locals::Site;
use crate::check::state::memo::{CacheIndex, recall};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Names;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Content, DigestMap, Fate, Msg, Part, Renaming, Sort, Status, Topic, World};

/// A node's part, and the name of its contents.
pub type Local = (Part, u32);

/// What can't happen again, one bit each: the first calls of each client, and [`CRASHES`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Over(u32);

/// The clients share so many bits.
const CALLS: usize = 29;
const CRASHES: u32 = 1 << CALLS;

impl Over {
    /// What is over according to one part.
    fn of(content: &Content) -> Over {
        match content {
            Content::Left(left) if left.crashes == 0 => Over(CRASHES),
            Content::Calls(calls) => {
                let each = CALLS / calls.clients.len().max(1);
                let made = calls.clients.iter().map(|it| (1 << each.min(it.made.into())) - 1);
                Over(made.enumerate().fold(0, |bits, (n, made)| bits | made << (n * each)))
            }
            _ => Over(0),
        }
    }

    /// What must not be over for a step to happen.
    pub fn needed_by(before: &World, after: &World) -> Over {
        let calls = |world: &World| Over::of(&world.content(Part::Calls)).0;
        let calls = if before.system.clients == after.system.clients {
            0
        } else {
            calls(after) & !calls(before)
        };
        Over(if after.system.left.crashes < before.system.left.crashes {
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
    fn images(self, shared: &Shared) -> impl Iterator<Item = Over> {
        let clients = shared.instance.params.clients as usize;
        let each = CALLS / clients.max(1);
        let image = move |by: &Renaming| {
            let moved =
                |n: usize| (self.0 >> (n * each) & ((1 << each) - 1)) << (by.client(n) * each);
            Over((0..clients).fold(self.0 & CRASHES, |bits, n| bits | moved(n)))
        };
        std::iter::once(self).chain(shared.reductions.renamings.iter().map(image))
    }
}

/// That a message is dead at a state of its receiver, if something is over.
pub type Claim = (Local, u32, Over);

/// A local step: from a state to the name of the next one, unless something is over.
pub type Move = (Local, u32, Over);

/// The messages that are kept in a phase although they are ignored.
#[derive(Clone, Default)]
pub struct Refuted {
    messages: HashSet<(NodeId, NodeId, Msg)>,
    /// One message for each enum variant that is kept as a whole.
    variants: Vec<Msg>,
}

impl Refuted {
    fn has(&self, names: &Names<'_>, name: u32) -> bool {
        let (machine, flight) = (&names.shared.instance.machine, names.flight(name).value);
        self.messages.contains(&flight.what())
            || self.variants.iter().any(|other| machine.same_kind(Sort::Msg, other.0, flight.msg.0))
    }
}

const ALIVE: u32 = 1 << 30;
const DEAD: u32 = 1 << 31;

/// Drops what is claimed to be dead. Each thread has its own.
pub struct Dead {
    refuted: [Refuted; 2],
    /// For each part and phase, by contents and message: [`ALIVE`], or [`DEAD`] with what was over
    /// in all claims, or 0.
    known: Vec<[CacheIndex; 2]>,
    /// For each node and its site, in each phase: what its claims need to be over, and the site
    /// without its dead messages.
    live: Vec<Vec<[(u32, u32); 2]>>,
    /// Room for an inbox.
    alive: Vec<u32>,
    /// What is over, by the name of the calls and by that of the budgets.
    over: [Vec<Option<Option<Over>>>; 2],
    /// The claims that the proof has not seen yet.
    pub claims: Vec<Claim>,
}

impl Dead {
    pub fn new(shared: &Shared, refuted: [Refuted; 2]) -> Dead {
        let known = vec![Default::default(); shared.parts()];
        let live = vec![Vec::new(); shared.form.nodes];
        Dead {
            refuted,
            known,
            live,
            alive: Vec::new(),
            over: Default::default(),
            claims: Vec::new(),
        }
    }

    /// Another one that drops the same.
    pub fn twin(&self, shared: &Shared) -> Dead {
        Dead::new(shared, self.refuted.clone())
    }

    /// Removes the dead messages from a state.
    #[inline]
    pub fn drop_from(&mut self, names: &mut Names<'_>, state: &mut StateVector) {
        let Some(over) = self.over_in(names, &state.parts) else { return };
        for (node, site) in state.sites.iter_mut().enumerate() {
            *site = self.live(names, (node, *site), over);
        }
    }

    /// What is over in a state; `None` if its dead messages stay.
    #[inline]
    pub fn over_in(&mut self, names: &mut Names<'_>, parts: &[u32]) -> Option<Over> {
        let mut of = |n: usize, part: Part| {
            recall(&mut self.over[n], parts[part.index()], || {
                let (shows, it) =
                    (names.shared.reductions.shows_budgets, names.content(parts, part));
                let has_faults =
                    matches!(&**it, Content::Left(it) if it.losses | it.duplicates > 0);
                (!shows || !has_faults).then(|| Over::of(it))
            })
        };
        Some(Over(of(0, Part::Calls)?.0 | of(1, Part::Left)?.0))
    }

    /// A site without its dead messages.
    #[inline(always)]
    pub fn live(&mut self, names: &mut Names<'_>, (node, site): (usize, u32), over: Over) -> u32 {
        match self.live[node].get(site as usize).map(|it| it[over.phase()]) {
            Some((needs, live)) if needs & !over.0 == 0 => live,
            _ => self.drop_at(names, node, site, over),
        }
    }

    #[inline(never)]
    fn drop_at(&mut self, names: &mut Names<'_>, node: usize, site: u32, over: Over) -> u32 {
        let Site { contents, inbox } = names.site(node, site);
        let (part, all, mut needs) = (Part::Node(NodeId(node as u8)), inbox.len(), 0);
        let mut alive = std::mem::take(&mut self.alive);
        inbox.clone_into(&mut alive);
        alive.retain(|name| {
            let column = names.flight(*name).column;
            let mut known = self.known[part.index()][over.phase()].get(contents, column);
            if known != ALIVE && known & !over.0 != DEAD {
                known = self.claim(names, ((part, contents), *name, over), known);
            }
            needs |= known & !(ALIVE | DEAD);
            known == ALIVE
        });
        let live = if alive.len() < all { names.name_site(node, contents, &alive) } else { site };
        let known = &mut self.live[node];
        known.resize(known.len().max(site as usize + 1), [(u32::MAX, 0); 2]);
        (known[site as usize][over.phase()], self.alive) = ((needs, live), alive);
        live
    }

    /// Makes a claim, unless it is known to be wrong. Returns what is known then.
    #[cold]
    fn claim(&mut self, names: &mut Names<'_>, claim: Claim, known: u32) -> u32 {
        let (local, name, over) = claim;
        let known = match known {
            0 if self.refuted[over.phase()].has(names, name) || !is_ignored(names, local, name) => {
                ALIVE
            }
            0 => DEAD | over.0,
            known => known & (DEAD | over.0),
        };
        self.known[local.0.index()][over.phase()].set(local.1, names.flight(name).column, known);
        self.claims.extend((known != ALIVE).then_some(claim));
        known
    }
}

/// Whether a node ignores a message as soon as it takes inputs.
fn is_ignored(names: &mut Names<'_>, (part, row): Local, name: u32) -> bool {
    // Without clocks the other parts don't matter. These are those of the first start.
    let mut parts = vec![0; names.shared.parts()];
    parts[part.index()] = row;
    let flight = names.flight(name).value;
    let topic = match names.content(&parts, part).node().expect("it is a node").status {
        Status::Up => return names.fate(&parts, name) == Fate::InVain,
        Status::Absent => return false,
        Status::Down => Topic::Restart(flight.to),
        Status::Paused => Topic::Resume(flight.to),
    };
    let (world, mut actions) = (names.world(&parts, &[]), Vec::new());
    world.actions_about(topic, &mut actions);
    let ignores = |up: World| up.fate(&flight) == Fate::InVain;
    actions.iter().filter(|it| it.torn.is_none()).all(|it| world.after(it).is_ok_and(ignores))
}

/// What is known about one state of a node.
#[derive(Default)]
struct Known {
    /// The contents after its local steps, and what each needs.
    next: Vec<(u32, Over)>,
    /// The messages that were dropped here or before, in the order of their names and phases, with
    /// what was over in all of these claims.
    dead: Vec<(u32, Over)>,
}

/// So many transitions may always be taken in vain.
const WASTED: usize = 100_000;

/// The proof that what was dropped is dead.
#[derive(Default)]
pub struct Proof {
    locals: DigestMap<Local, Known>,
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
    pub fn add_step(&mut self, shared: &Shared, ((part, from), to, needs): Move) {
        let steps = shared.part_images(part, to).map(|(_, to)| to).zip(needs.images(shared));
        for (local, step) in shared.part_images(part, from).zip(steps) {
            let known = self.locals.entry(local).or_default();
            if !known.next.contains(&step) {
                known.next.push(step);
                self.open.extend(known.dead.iter().filter_map(|dead| after(local.0, step, *dead)));
            }
        }
    }

    /// Adds the claim that a message is dead.
    pub fn add_claim(&mut self, shared: &Shared, ((part, row), name, over): Claim) {
        self.has_dropped = true;
        let images = shared.part_images(part, row).zip(shared.flight_images(name));
        self.open
            .extend(images.zip(over.images(shared)).map(|((at, name), over)| (at, name, over)));
    }

    /// Whether all claims hold. If not, a search of so many transitions is given up.
    pub fn holds(&mut self, names: &mut Names<'_>, transitions: usize) -> bool {
        let refuted = self.refutations(names);
        if refuted.is_empty() || names.shared.reductions.injected_bug == InjectedBug::IgnoredIsDead
        {
            return true;
        }
        // If it begins again too often, a message stands for all of its variant, of which there are
        // few.
        let is_too_often = self.wasted > WASTED + transitions;
        self.wasted += transitions;
        self.locals.values_mut().for_each(|known| known.dead.clear());
        for (name, phase) in refuted {
            let flight = names.flight(name).value;
            for refuted in &mut self.refuted[..=phase] {
                refuted.messages.insert(flight.what());
                if is_too_often && !refuted.variants.contains(&flight.msg) {
                    refuted.variants.push(flight.msg);
                }
            }
        }
        false
    }

    /// Follows the open claims along the local steps. Returns each message that is noticed on the
    /// way, with the phase of its claim.
    fn refutations(&mut self, names: &mut Names<'_>) -> Vec<(u32, usize)> {
        let mut refuted = Vec::new();
        while let Some((local, name, mut over)) = self.open.pop() {
            let Known { next, dead } = self.locals.entry(local).or_default();
            match dead.binary_search_by_key(&(name, over.phase()), |it| (it.0, it.1.phase())) {
                Ok(n) => {
                    over.0 &= dead[n].1.0;
                    if std::mem::replace(&mut dead[n].1, over) == over {
                        continue;
                    }
                }
                Err(place) => {
                    dead.insert(place, (name, over));
                    names.meet(&[name]);
                    if !is_ignored(names, local, name) {
                        refuted.push((name, over.phase()));
                        continue;
                    }
                }
            }
            self.open.extend(next.iter().filter_map(|step| after(local.0, *step, (name, over))));
        }
        refuted
    }
}

/// What a dead message claims of the state after a local step, if that step can still happen.
fn after(part: Part, (to, needs): (u32, Over), (name, over): (u32, Over)) -> Option<Claim> {
    (needs.0 & over.0 == 0).then_some(((part, to), name, over))
}
