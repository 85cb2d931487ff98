//! A brute-force model of the section *Connections* of `docs/internals/semantics.md`, without time.
//!
//! It uses nothing of seedbed but the numbers of nodes. It has no packets for resets and no timers:
//! a break marks both ends at once, and a step is either required or only possible.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use seedbed::prelude::NodeId;

use super::script::{Host, Process, Script, Seen};
use super::scripted::Outcomes;
use crate::hashing::StateSet;

/// The settings of a world, and the budgets of its faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Settings {
    pub has_sockets: bool,
    pub breaks: u32,
    pub crashes: u32,
    /// Whether a crash may interrupt a step.
    pub is_torn: bool,
    pub window: Option<u32>,
    pub keep_alive: bool,
}

/// One end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct EndId {
    client: NodeId,
    server: NodeId,
    /// How many connections the client has opened to the server before, in all its incarnations.
    number: usize,
    is_client: bool,
}

impl EndId {
    fn other(self) -> EndId {
        EndId { is_client: !self.is_client, ..self }
    }

    fn node(self) -> NodeId {
        if self.is_client { self.client } else { self.server }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Item {
    Opening,
    Message(u8),
    WasRead,
    Closing,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Phase {
    Unaccepted,
    Open,
    /// The node has closed this end, and has neither crashed since nor got a message on it.
    Closed,
    #[default]
    Gone,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct End {
    phase: Phase,
    is_broken: bool,
    /// Whether the connection has broken at this end. The break may reach the other end after all
    /// its writes, so only a write here is sure to be followed by `Closed`.
    is_place_of_break: bool,
    /// Whether this end was refused, or has written since the break has reached it.
    is_owed_closed: bool,
    /// Whether the other end is closed, and has got a message that it never read.
    is_reset: bool,
    /// What is in flight to this end.
    incoming: VecDeque<Item>,
    /// What has arrived, and is not read yet.
    kept: VecDeque<Item>,
    has_stopped_reading: bool,
    not_known_read: u32,
    is_blocked: bool,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct State {
    /// The budgets are what is left of them.
    settings: Settings,
    processes: Vec<Option<Process<EndId>>>,
    ends: BTreeMap<EndId, End>,
}

/// The outcomes of a world, unless it has more than `states_max` states.
pub fn outcomes(scripts: &[Script], settings: Settings, states_max: usize) -> Option<Outcomes> {
    let empty = State { settings, processes: vec![None; scripts.len()], ends: BTreeMap::new() };
    let mut stack = vec![empty];
    for node in NodeId::all(scripts.len() as u8) {
        stack = stack.into_iter().flat_map(|state| state.first_boots(node, scripts)).collect();
    }
    let mut stack = Vec::from_iter(stack.into_iter().map(Rc::new));
    let mut visited = StateSet::from_iter(stack.clone());
    let mut outcomes = Outcomes::default();
    while let Some(state) = stack.pop() {
        let mut steps = Steps { scripts, next: Vec::new(), is_any_required: false };
        steps.add_all(&state);
        let logs = Vec::from_iter(state.processes.iter().map(|it| Some(it.as_ref()?.log.clone())));
        if !steps.is_any_required {
            outcomes.at_end.insert(logs.clone());
        }
        outcomes.reachable.insert(logs);
        stack
            .extend(steps.next.into_iter().map(Rc::new).filter(|it| visited.insert(Rc::clone(it))));
        if visited.len() > states_max {
            return None;
        }
    }
    Some(outcomes)
}

impl State {
    fn end(&mut self, id: EndId) -> &mut End {
        self.ends.get_mut(&id).expect("the connection exists")
    }

    /// *Crashes and disks*: a first boot may be torn, since it saves.
    fn first_boots(self, node: NodeId, scripts: &[Script]) -> Vec<State> {
        let boot = |kept| self.clone().run(node, None, &scripts[node.index()], kept);
        let mut steps = Steps { scripts, next: Vec::new(), is_any_required: false };
        if self.settings.is_torn {
            for (torn, _) in (0..).map(boot).take_while(|(_, is_complete)| !is_complete) {
                steps.add_crash(&torn.state, node);
            }
        }
        steps.next.push(boot(usize::MAX).0.state);
        steps.next
    }

    /// Sends something to the other end.
    fn transmit(&mut self, from: EndId, item: Item) {
        let is_broken = self.end(from).is_broken;
        let to = self.end(from.other());
        if !is_broken && to.phase != Phase::Gone {
            to.incoming.push_back(item);
        }
    }

    /// A break. What is in flight to the other end stays, but need not arrive any more.
    fn break_at(&mut self, id: EndId) {
        let end = self.end(id);
        end.incoming.clear();
        end.kept.clear();
        end.is_broken = true;
        end.is_place_of_break = true;
        end.is_reset = false;
        self.end(id.other()).is_broken = true;
    }

    /// A reset: a closed end has a message that it will never read.
    fn reset(&mut self, closed: EndId) {
        self.remove(closed);
        let peer = self.end(closed.other());
        peer.is_reset = peer.phase == Phase::Open && !peer.is_broken;
    }

    fn remove(&mut self, id: EndId) {
        *self.end(id) = End::default();
    }

    /// The end of a node's incarnation, which breaks its open connections.
    fn crash(&mut self, node: NodeId) {
        self.processes[node.index()] = None;
        let own = self.ends.iter().filter(|(id, _)| id.node() == node);
        for (id, phase) in Vec::from_iter(own.map(|(id, end)| (*id, end.phase))) {
            match phase {
                Phase::Open => self.break_at(id),
                Phase::Closed => {}
                Phase::Unaccepted | Phase::Gone => continue,
            }
            self.remove(id);
        }
    }

    /// Runs a handler, or the first boot, and performs at most `operations_max` of its operations.
    /// Also returns whether it has performed all of them.
    fn run(
        mut self,
        me: NodeId,
        event: Option<Seen<EndId>>,
        script: &Script,
        operations_max: usize,
    ) -> (Kernel, bool) {
        let process = self.processes[me.index()].take();
        let mut kernel = Kernel {
            state: self,
            me,
            closed: Vec::new(),
            operations: 0,
            operations_max,
            has_exited: false,
        };
        let process = match (process, event) {
            (Some(mut process), Some(event)) => {
                process.handle(event, script, &mut kernel);
                process
            }
            _ => Process::boot(event.is_some(), script, &mut kernel),
        };
        kernel.state.processes[me.index()] = Some(process);
        if kernel.has_exited {
            kernel.state.crash(me);
        }
        let is_complete = kernel.operations <= operations_max;
        (kernel, is_complete)
    }
}

/// The successors of a state.
struct Steps<'a> {
    scripts: &'a [Script],
    next: Vec<State>,
    /// Whether a run can't end in the state.
    is_any_required: bool,
}

impl Steps<'_> {
    fn add_all(&mut self, state: &State) {
        for (node, process) in NodeId::all(self.scripts.len() as u8).zip(&state.processes) {
            let Some(process) = process else {
                self.is_any_required = true;
                self.add_event(state.clone(), node, Seen::Restart);
                continue;
            };
            if process.awaits_timer(&self.scripts[node.index()]) {
                self.is_any_required = true;
                self.add_event(state.clone(), node, Seen::Timer);
            }
            self.add_crash(state, node);
        }
        for (&id, end) in &state.ends {
            if !end.incoming.is_empty() {
                self.is_any_required |= !end.is_broken;
                self.add_arrival(state.clone(), id);
            }
            if !end.kept.is_empty() && !end.has_stopped_reading {
                self.is_any_required |= !end.is_broken;
                self.add_read(state.clone(), id);
            }
            if end.is_reset {
                self.is_any_required = true;
                self.add_closed(state.clone(), id);
            }
            if end.phase == Phase::Open && end.is_broken {
                // The rule for when the end of a broken connection gets `Closed`.
                self.is_any_required |=
                    end.is_owed_closed || end.is_blocked || state.settings.keep_alive;
                self.add_closed(state.clone(), id);
            } else if end.phase == Phase::Open && state.settings.breaks > 0 {
                let mut next = state.clone();
                next.settings.breaks -= 1;
                next.break_at(id);
                self.next.push(next);
            }
        }
    }

    fn add_crash(&mut self, state: &State, node: NodeId) {
        if state.settings.crashes > 0 {
            let mut next = state.clone();
            next.settings.crashes -= 1;
            next.crash(node);
            self.next.push(next);
        }
    }

    fn add_arrival(&mut self, mut state: State, id: EndId) {
        let is_down = state.processes[id.node().index()].is_none();
        let end = state.end(id);
        match end.incoming.pop_front().expect("something is in flight") {
            item if end.phase == Phase::Closed => {
                if let Item::Message(_) = item {
                    state.reset(id);
                }
                self.next.push(state);
            }
            Item::Opening if is_down => {
                state.break_at(id);
                state.remove(id);
                state.end(id.other()).is_owed_closed = true;
                self.next.push(state);
            }
            Item::Opening => {
                end.phase = Phase::Open;
                self.add_socket_event(state, id, Seen::Accepted(id));
            }
            Item::WasRead => {
                end.not_known_read -= 1;
                if std::mem::take(&mut end.is_blocked) {
                    self.add_socket_event(state, id, Seen::Writable(id));
                } else {
                    self.next.push(state);
                }
            }
            item => {
                end.kept.push_back(item);
                if end.has_stopped_reading {
                    self.next.push(state);
                } else {
                    self.add_read(state, id);
                }
            }
        }
    }

    fn add_read(&mut self, mut state: State, id: EndId) {
        let Some(Item::Message(message)) = state.end(id).kept.pop_front() else {
            return self.add_closed(state, id);
        };
        if state.settings.window.is_some() {
            state.transmit(id, Item::WasRead);
        }
        let event = match state.settings.has_sockets {
            true => Seen::Data(id, message),
            false => Seen::Received(id.client, message),
        };
        self.add_event(state, id.node(), event);
    }

    fn add_closed(&mut self, mut state: State, id: EndId) {
        state.remove(id);
        self.add_socket_event(state, id, Seen::Closed(id));
    }

    /// Adds an event that only a protocol with sockets sees.
    fn add_socket_event(&mut self, state: State, id: EndId, event: Seen<EndId>) {
        if state.settings.has_sockets {
            self.add_event(state, id.node(), event);
        } else {
            self.next.push(state);
        }
    }

    /// Adds the step of a node, whole and torn.
    fn add_event(&mut self, state: State, node: NodeId, event: Seen<EndId>) {
        let script = &self.scripts[node.index()];
        if state.settings.is_torn && state.settings.crashes > 0 {
            for kept in 0.. {
                let (kernel, is_complete) = state.clone().run(node, Some(event), script, kept);
                if is_complete {
                    break;
                }
                kernel.with_breaks().iter().for_each(|torn| self.add_crash(torn, node));
            }
        }
        self.next.extend(state.run(node, Some(event), script, usize::MAX).0.with_breaks());
    }
}

/// Performs the operations of one step.
struct Kernel {
    state: State,
    me: NodeId,
    /// The ends that the step has closed.
    closed: Vec<EndId>,
    operations: usize,
    operations_max: usize,
    has_exited: bool,
}

impl Kernel {
    /// Counts an operation, and returns whether the process lives to perform it.
    fn is_performed(&mut self) -> bool {
        self.operations += 1;
        self.operations <= self.operations_max && !self.has_exited
    }

    /// The state after the step, for each set of connections that break as they are closed.
    fn with_breaks(self) -> Vec<State> {
        let mut states = vec![self.state];
        for id in self.closed {
            let affordable = states.iter().filter(|state| state.settings.breaks > 0);
            for mut state in Vec::from_iter(affordable.cloned()) {
                state.settings.breaks -= 1;
                let peer = state.end(id.other());
                (peer.is_broken, peer.is_reset) = (true, false);
                states.push(state);
            }
        }
        states
    }

    fn next_id(&self, server: NodeId) -> EndId {
        let first = EndId { client: self.me, server, number: 0, is_client: true };
        let mut ids = (0..).map(|number| EndId { number, ..first });
        ids.find(|id| !self.state.ends.contains_key(id)).expect("some number is free")
    }

    fn open(&mut self, server: NodeId) -> EndId {
        let id = self.next_id(server);
        self.state.ends.insert(id, End { phase: Phase::Open, ..End::default() });
        self.state.ends.insert(id.other(), End { phase: Phase::Unaccepted, ..End::default() });
        self.state.transmit(id, Item::Opening);
        id
    }

    /// A write, by the rules for broken connections, windows and closed ends.
    fn write_to(&mut self, id: EndId, message: u8) -> Seen {
        let window = self.state.settings.window;
        let end = self.state.end(id);
        if matches!(end.phase, Phase::Closed | Phase::Gone) {
            return Seen::WriteFailed(message);
        }
        if window.is_some_and(|window| end.not_known_read >= window) {
            end.is_blocked = true;
            return Seen::WouldBlock(message);
        }
        end.not_known_read += u32::from(window.is_some());
        end.is_owed_closed |= end.is_place_of_break;
        self.state.transmit(id, Item::Message(message));
        Seen::Wrote(message)
    }
}

impl Host<EndId> for Kernel {
    fn connect(&mut self, server: NodeId) -> EndId {
        if self.is_performed() { self.open(server) } else { self.next_id(server) }
    }

    fn write(&mut self, id: EndId, message: u8) -> Seen {
        if self.is_performed() { self.write_to(id, message) } else { Seen::WriteFailed(message) }
    }

    /// The rule for `close`.
    fn close(&mut self, id: EndId) {
        if self.is_performed() && self.state.end(id).phase == Phase::Open {
            let End { is_broken, incoming, kept, .. } = self.state.end(id).clone();
            if is_broken {
                return self.state.remove(id);
            }
            self.state.transmit(id, Item::Closing);
            self.closed.push(id);
            *self.state.end(id) = End { phase: Phase::Closed, incoming, ..End::default() };
            if kept.iter().any(|item| matches!(item, Item::Message(_))) {
                self.state.reset(id);
            }
        }
    }

    fn set_reading(&mut self, id: EndId, is_reading: bool) {
        if self.is_performed() && self.state.end(id).phase == Phase::Open {
            self.state.end(id).has_stopped_reading = !is_reading;
        }
    }

    /// The rule for protocols that only send messages.
    fn send(&mut self, to: NodeId, message: u8) {
        if !self.is_performed() {
            return;
        }
        let is_own = |id: &EndId| id.is_client && (id.client, id.server) == (self.me, to);
        let open = self.state.ends.iter().find(|(id, end)| is_own(id) && end.phase == Phase::Open);
        let id = open.map(|(id, _)| *id).unwrap_or_else(|| self.open(to));
        self.write_to(id, message);
    }

    fn exit(&mut self) {
        self.has_exited |= self.is_performed();
    }
}
