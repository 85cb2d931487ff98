//! The simulator's view of a protocol. Node states are updated in place and never cloned, so the id
//! of a state is the number of its node. All other values have ids for the duration of one run.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::sync::Arc;

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::Notice;
use crate::protocol::{Chooser, Circumstances, Layers, NodeId, Retries};
use crate::world::panics::{Author, by};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, Disk, Event, FaultTimer, Input, Judged, Lane, Machine, Model, Monitors, Msg, Op,
    Record, Ret, Running, Sort, State, StepContext, System, Timer,
};
use crate::{delegate, released_steps};

use super::handlers::{Condition, Evaluation, Interning, LiveNodes, LiveState, NodeState, Step};
use super::interned::Interned;
use super::table::Erased;

/// A running system.
pub(super) struct Live {
    /// The machine that holds the values.
    inner: Interned,
    interning: Interning,
    nodes: RefCell<Box<dyn LiveNodes>>,
    monitors: RefCell<Box<dyn Erased>>,
    /// Whether the last step read its clock.
    has_read_clock: Cell<bool>,
    /// Whether a property has read a clock.
    judges_by_clock: Cell<bool>,
}

impl Live {
    /// A system of `nodes` nodes, none of which has booted.
    pub(super) fn new(inner: Interned, nodes: u8, finds_equals: bool) -> Self {
        assert!(inner.values.sent.get().is_none(), "another system ran with these values");
        let definition = &*inner.definition;
        // Only a page cache and the audit of values compare disks.
        let caches_saves =
            definition.settings.faults.lost_saves > 0 && definition.layers.files.is_none();
        let disks = caches_saves || inner.values.disks.is_audited;
        Live {
            interning: Interning { msgs: finds_equals, disks },
            nodes: RefCell::new(Arc::clone(&inner.handlers).live(nodes)),
            monitors: RefCell::new(inner.handlers.fresh_monitors()),
            has_read_clock: Cell::new(false),
            judges_by_clock: Cell::new(false),
            inner,
        }
    }

    /// Takes a step, and changes the node in place.
    #[inline]
    fn run(
        &self,
        me: NodeId,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) {
        let step = Step { me, input, values: &self.inner.values, retries: Retries::Exact };
        let nodes = &mut *self.nodes.borrow_mut();
        let has_read_clock =
            by(Author::Node(me), || nodes.step(step, self.interning, ctx, circumstances));
        self.has_read_clock.set(has_read_clock);
        if has_read_clock {
            self.inner.clock.read();
        }
    }

    fn ask(&self, condition: Condition, system: &System) -> Evaluation {
        let (nodes, system) = (&**self.nodes.borrow(), &*system.for_properties());
        let states = |node, _| nodes.state(node).map(|state| state as &dyn Any);
        let monitors = &**self.monitors.borrow();
        let Interned { handlers, values, .. } = &self.inner;
        let result = handlers.evaluate(condition, values, system, &states, Some(monitors));
        if result.has_read_clock {
            self.inner.clock.read();
            self.judges_by_clock.set(true);
        }
        result
    }
}

/// The log of a run outlives the system, and has the numbers of what was sent.
impl Drop for Live {
    fn drop(&mut self) {
        if !self.interning.msgs {
            let _ = self.inner.values.sent.set(self.nodes.get_mut().take_sent());
        }
    }
}

/// The state with this id, which is the number of a node that runs.
fn state_of(nodes: &dyn LiveNodes, id: u32) -> &dyn LiveState {
    nodes.state(NodeId(id as u8)).expect("the node has booted")
}

fn with_state(nodes: &dyn LiveNodes, node: Running) -> NodeState<'_> {
    NodeState { node, state: state_of(nodes, node.state.0) }
}

impl Machine for Live {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        self.run(me, input, ctx, circumstances);
        state
    }

    delegate! {
        fn layers() -> &Layers;
        fn fault_timer(timer: Timer) -> Option<FaultTimer>;
        fn has_unsynced_files(disk: Disk) -> bool;
        fn socket_event(notice: Notice) -> Option<Msg>;
        fn next_call(caller: &Caller) -> Option<(NodeId, Op)>;
        fn choose_call(caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)>;
        fn is_rare(timer: Timer) -> bool;
        fn means_unknown(op: Op, ret: Ret) -> bool;
        fn judge(property: usize, history: &Record) -> HistoryVerdict;
        fn judged(property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged;
    }

    // On FIFO links, equal messages have equal numbers, so these are interned.
    fn lane(&self, msg: Msg) -> Lane {
        if self.interning.msgs { self.inner.lane(msg) } else { Lane::default() }
    }

    fn judges_by_clock(&self) -> bool {
        self.judges_by_clock.get()
    }

    fn has_read_clock(&self) -> bool {
        self.has_read_clock.get()
    }

    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>) {
        let nodes = &**self.nodes.borrow();
        let node = node.map(|node| with_state(nodes, node));
        let states = &mut **self.monitors.borrow_mut();
        (monitors, self.inner.tell(Some(nodes.sent()), states, events, node))
    }

    fn breaks_alone(&self, node: Running) -> Option<usize> {
        let nodes = &**self.nodes.borrow();
        self.inner.handlers.breaks_alone(&self.inner.values, with_state(nodes, node))
    }

    fn breaks_together(&self, one: Running, other: Running) -> Option<usize> {
        let nodes = &**self.nodes.borrow();
        let pair = [with_state(nodes, one), with_state(nodes, other)];
        self.inner.handlers.breaks_together(&self.inner.values, pair)
    }

    fn breaks(&self, me: Running, system: &System) -> Option<(usize, Option<NodeId>)> {
        self.nodes.borrow().breaks(&self.inner.values, me, system)
    }

    fn holds(&self, property: usize, system: &System) -> bool {
        self.ask(Condition::Holds(property), system).is_true
    }

    fn goal_reads_clock(&self, property: usize, system: &System) -> bool {
        self.judges_by_clock.get() && self.ask(Condition::Holds(property), system).has_read_clock
    }

    fn is_owed(&self, property: usize, system: &System) -> bool {
        self.ask(Condition::IsOwed(property), system).is_true
    }

    fn show(&self, sort: Sort, n: u32) -> String {
        let nodes = &**self.nodes.borrow();
        match sort {
            Sort::State => format!("{:?}", state_of(nodes, n)),
            Sort::Monitors => format!("{:?}", &**self.monitors.borrow()),
            Sort::Msg => format!("{:?}", self.inner.values.message(Some(nodes.sent()), n)),
            _ => self.inner.show(sort, n),
        }
    }

    fn digest(&self, sort: Sort, n: u32) -> u64 {
        let nodes = &**self.nodes.borrow();
        match sort {
            Sort::State => state_of(nodes, n).state_digest(),
            Sort::Monitors => self.monitors.borrow().value_digest(),
            Sort::Msg => self.inner.values.message(Some(nodes.sent()), n).value_digest(),
            _ => self.inner.digest(sort, n),
        }
    }

    fn moved(&self, sort: Sort, n: u32, to: &dyn Model) -> u32 {
        let nodes = &**self.nodes.borrow();
        let theirs = Interned::behind(to).values.table(sort);
        match sort {
            Sort::State => {
                let erased = self.inner.definition.hooks.erased_state;
                theirs.adopt(erased.expect("there is a table of states")(state_of(nodes, n)))
            }
            Sort::Monitors => theirs.adopt(&**self.monitors.borrow()),
            Sort::Msg => theirs.adopt(self.inner.values.message(Some(nodes.sent()), n)),
            _ => self.inner.moved(sort, n, to),
        }
    }

    fn move_nodes(&self, state: State, to: &dyn Model) -> Option<(Box<dyn Machine>, State)> {
        let next = Live::new(Interned::behind(to).clone(), 0, self.interning.msgs);
        next.nodes.swap(&self.nodes);
        next.monitors.swap(&self.monitors);
        Some((Box::new(next), state))
    }
}
