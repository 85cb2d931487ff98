//! What all threads of a search share.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, RwLock, RwLockReadGuard, RwLockWriteGuard};

use seedbed_support::small::SmallSet;

use crate::check::reduce::Reductions;
use crate::check::space::{Space, repeatable};
use crate::check::{CheckOptions, Stop};
use crate::process;
use crate::protocol::NodeId;
use crate::world::{Evaluator, Instance, Kind, Links, Part, TransitionKind, World};

use super::ids::{MsgId, StepNumber};
use super::interner::Interner;
use super::known::{Flight, Known};
use super::locals::LocalStates;
use super::vector::{Layout, Order, StateVector};

/// The number of marks for which an edge of the graph has a bit.
pub const MARKS_MAX: usize = 16;

thread_local!(static INTERNER_WRITES: Cell<usize> = const { Cell::new(0) });

/// The data that all workers share.
pub struct Shared {
    /// What is searched.
    pub space: Space,
    /// The instance of that space.
    pub instance: Arc<Instance>,
    pub reductions: Reductions,
    /// Decides whether a candidate really violates a property.
    pub evaluator: Evaluator,
    interner: RwLock<Interner>,
    /// The handle from which each thread clones its own.
    pub known: Known,
    /// The first messages of the interner, and for each node how many of them go to it.
    flights: boxcar::Vec<Flight>,
    columns: Mutex<Vec<u32>>,
    pub layout: Layout,
    /// The order of the messages in an inbox.
    pub order: Order,
    pub has_connections: bool,
    /// Whether a node was met that may send something again and again without any other change.
    /// Nearly all of what is done for such messages is left out until then.
    sends_again: AtomicBool,
    /// Whether a node was met that retransmits on a FIFO link, in a space that stops at such a
    /// node.
    pub has_endless_queue: AtomicBool,
    /// The marks of the liveness properties.
    liveness: Vec<&'static str>,
    /// Whether it matters that every fair run becomes quiescent.
    pub needs_quiescence: bool,
    /// How many threads may use this.
    pub threads: usize,
    bytes_max: Option<u64>,
    /// The reason to stop, once the limit on memory is reached within a step.
    pub out_of_memory: OnceLock<Stop>,
}

impl Shared {
    /// For a new search.
    pub fn new(space: &Space, options: CheckOptions) -> Self {
        let instance = &space.instance;
        // Equal messages have equal remaining times if delays are unbounded.
        let order = match instance.settings().links {
            Links::Unordered if instance.delay_bounds().is_none() => Order::ById,
            _ => Order::AsInTheWorld,
        };
        let marks = instance.liveness().filter_map(|(.., liveness)| liveness.mark());
        let CheckOptions { reduce, fingerprints, injected_bug, .. } = options;
        Shared {
            space: space.clone(),
            instance: Arc::clone(instance),
            reductions: Reductions::new(instance, reduce, fingerprints, injected_bug),
            evaluator: space.evaluator(),
            interner: RwLock::new(Interner::new(instance, order, space.needs_fairness())),
            known: Known::new(instance.nodes().into()),
            flights: boxcar::Vec::new(),
            columns: Mutex::new(vec![0; instance.nodes().into()]),
            layout: Layout::of(instance),
            order,
            has_connections: instance.has_connections(),
            sends_again: AtomicBool::new(false),
            has_endless_queue: AtomicBool::new(false),
            liveness: marks.collect::<SmallSet<_>>().into_iter().collect(),
            needs_quiescence: instance.needs_quiescence(),
            threads: options.threads,
            bytes_max: options.bytes_max,
            out_of_memory: OnceLock::new(),
        }
    }

    /// The ids of values.
    pub fn interner(&self) -> RwLockReadGuard<'_, Interner> {
        self.interner.read().expect("no thread panics with the interner")
    }

    /// The ids of values, locked to add some.
    pub fn interner_mut(&self) -> RwLockWriteGuard<'_, Interner> {
        INTERNER_WRITES.set(INTERNER_WRITES.get() + 1);
        self.interner.write().expect("no thread panics with the interner")
    }

    /// How often this thread has locked the interner to add values.
    pub fn interner_writes(&self) -> usize {
        INTERNER_WRITES.get()
    }

    /// The number of a step that only takes messages away.
    pub fn number_of(&self, kind: TransitionKind) -> StepNumber {
        self.interner.write().expect("no thread panics with the interner").number_of(kind)
    }

    /// The number of parts of a state.
    pub fn parts(&self) -> usize {
        Part::FIXED + usize::from(self.instance.nodes())
    }

    /// Whether a property is about each two nodes.
    pub fn has_pairs(&self) -> bool {
        self.instance.properties.iter().any(|it| it.kind == Kind::EachPair)
    }

    /// Whether it matters which local steps may be in a cycle.
    pub fn asks_for_cycles(&self) -> bool {
        let instance = &self.instance;
        let judges_runs = self.space.needs_fairness() || self.needs_quiescence;
        let has_cycles_judged = instance.wants_answers() || judges_runs || instance.timed();
        has_cycles_judged && self.space.judges_cycles || self.reductions.persists()
    }

    /// Whether each transition consists of local steps that some worker has observed. With symmetry
    /// reduction it may be a renamed one, and the interpreter alone records none. Connections also
    /// discard messages, which no local step says, and so does the first final call.
    pub fn knows_local_steps(&self) -> bool {
        self.caches_rounds() && !self.instance.has_final_phase()
    }

    /// Whether the fair rounds on the way to quiescence can be taken from a cache.
    pub fn caches_rounds(&self) -> bool {
        self.reductions.renamings.is_empty()
            && !self.space.needs_interpreter()
            && !self.has_connections
    }

    /// The message with an id. This thread must not have locked the interner.
    #[cold]
    pub fn flight(&self, id: MsgId) -> &Flight {
        self.copied_flight(id.index()).unwrap_or_else(|| {
            let mut columns = self.columns.lock().expect("no thread panics with them");
            for value in &self.interner().flights.values()[self.flights.count()..] {
                let (column, lane) = (columns[value.to.index()], self.instance.lane(value.msg));
                self.flights.push(Flight { value: **value, column, lane });
                columns[value.to.index()] += 1;
            }
            &self.flights[id.index()]
        })
    }

    /// The message with this index, if [`Shared::flight`] has copied it from the interner.
    #[inline]
    pub fn copied_flight(&self, index: usize) -> Option<&Flight> {
        self.flights.get(index)
    }

    /// The local states of a node.
    #[inline]
    pub fn locals(&self, node: usize) -> &LocalStates {
        &self.known.nodes[node].locals
    }

    /// The vector of a packed state, and its messages in flight.
    pub fn read(&self, packed: &[u8]) -> (StateVector, Vec<MsgId>) {
        let (mut state, mut flights) = (self.layout.vector(), Vec::new());
        self.layout.read(packed, &mut state);
        for (node, id) in state.locals.iter().enumerate() {
            let local = self.locals(node).get(*id);
            state.parts[Part::FIXED + node] = local.value;
            flights.extend(local.inbox.iter());
        }
        (state, flights)
    }

    /// The world of a packed state.
    pub fn world_of(&self, packed: &[u8]) -> World {
        let (state, flights) = self.read(packed);
        self.interner().world_of(&state.parts, &flights)
    }

    /// Notes whether a node may send something again, before another thread meets this node.
    pub fn note_repeats(&self, world: &World, node: NodeId) {
        let matters = self.instance.resends_max().is_some();
        if matters && !self.sends_again() && repeatable::may_repeat(world, node) {
            self.sends_again.store(true, Ordering::Relaxed);
        }
        if self.space.stops_at(world, node) {
            self.has_endless_queue.store(true, Ordering::Relaxed);
        }
    }

    /// Whether a message may be repeatable, or have too many copies.
    #[inline]
    pub fn sends_again(&self) -> bool {
        self.sends_again.load(Ordering::Relaxed)
    }

    /// Fails with the reason if `more` further bytes would exceed the limit on memory.
    pub fn within_budget(&self, more: u64) -> Result<(), Stop> {
        process::check_resources(self.bytes_max, more).map_err(Stop::from)
    }

    /// Whether the limit on memory is reached, or would be with `more` further bytes.
    pub fn is_out_of_memory(&self, more: u64) -> bool {
        if let Err(limit) = self.within_budget(more) {
            self.out_of_memory.get_or_init(|| limit);
        }
        self.out_of_memory.get().is_some()
    }

    /// The marks of liveness properties that a world's last action emitted.
    pub fn liveness_marks(&self, world: &World) -> u16 {
        let marks = world.waiting.marks.iter();
        marks.fold(0, |bits, (_, mark)| bits | self.bit_of(mark.name).unwrap_or(0))
    }

    /// The bit of a mark; `None` if no liveness property has it, or there are too many.
    pub fn bit_of(&self, mark: &str) -> Option<u16> {
        let place = self.liveness.iter().position(|other| *other == mark);
        place.filter(|place| *place < MARKS_MAX).map(|place| 1 << place)
    }

    /// How many marks the liveness properties have.
    pub fn liveness_mark_count(&self) -> usize {
        self.liveness.len()
    }
}
