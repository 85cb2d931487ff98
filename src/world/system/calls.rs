//! The calls of clients: invocations, responses and cancellations, and their history.

use std::sync::Arc;

use crate::protocol::{CallId, NodeId, Outcome};
use crate::world::{
    Caller, CrashPoint, EffectSink, Env, Event, HistoryForm, Input, Machine, Op, Part, Record, Ret,
    Tearing, Words,
};

use super::{Client, Status, System};

impl Client {
    /// Whether `call` is this client's open call.
    #[inline]
    fn has_open(&self, call: CallId) -> bool {
        self.open.is_some_and(|(open, _)| open == call)
    }

    /// Whether this client has made `call`, as its current process or as an earlier one.
    fn has_made(&self, call: CallId) -> bool {
        call.process <= self.process && call.number < self.made
    }
}

impl System {
    /// The call that a client can make now: it is idle, and the node takes inputs.
    pub fn next_call(&self, client: usize) -> Option<(NodeId, Op)> {
        self.seen.note(Part::Calls);
        let (node, op) = self.clients[client].next?;
        (self.node(node).status == Status::Up).then_some((node, op))
    }

    /// Whether a client has an open call, or would make one if its node were up.
    #[inline]
    pub fn unfinished(&self, client: usize) -> bool {
        let client = &self.clients[client];
        client.open.is_some() || client.next.is_some()
    }

    /// The node that a client without an open call will call next.
    pub fn next_node(&self, client: usize) -> Option<NodeId> {
        self.clients[client].next.map(|(node, _)| node)
    }

    /// The client that makes a call. Of `n` clients, client `c` is the processes `c`, `c + n`, `c +
    /// 2n` and so on.
    pub(in crate::world) fn client_of(&self, call: CallId) -> usize {
        usize::from(call.process.0) % self.clients.len()
    }

    /// Asks the workload for a client's next call, and stores it in [`Client::next`].
    pub(super) fn plan_next_call(&mut self, client: usize, machine: &dyn Machine) {
        let Client { process, made: number, last, .. } = self.clients[client];
        let id = u16::try_from(client).expect("parameters are validated");
        let caller = Caller { client: id, process, number, last };
        match machine.next_call(&caller) {
            Some((node, op)) if !self.has_node(node) => {
                self.clients[client].next = None;
                let call = CallId { process, number };
                let op = machine.words(op);
                self.ill_formed(format!("{call} calls {op} at {node}, and there is no such node"));
            }
            next => self.clients[client].next = next,
        }
    }

    /// Makes a client's next call.
    pub(in crate::world) fn call(
        &mut self,
        client: usize,
        node: NodeId,
        op: Op,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        self.seen.note(Part::Calls);
        let caller = &mut self.clients[client];
        assert!(caller.open.is_none(), "{} has an open call", caller.process);
        let call = CallId { process: caller.process, number: caller.made };
        caller.made += 1;
        caller.open = Some((call, node));
        caller.asked = Some(op);
        caller.next = None;
        self.update_history(|history| history.called(call, node, op));
        self.note_event(Event::Called(call, node, op));
        env.pending.called(client);
        self.step(node, Input::Call(call, op), tearing, env)
    }

    /// Makes the calls of all idle clients, in worlds with eager calls, until there are none.
    pub(in crate::world) fn make_eager_calls(&mut self, env: &mut Env<'_, impl EffectSink>) {
        while self.instance.eager
            && let Some((client, (node, op))) =
                (0..self.clients.len()).find_map(|client| Some((client, self.next_call(client)?)))
        {
            self.call(client, node, op, Tearing::Not, env);
        }
        self.has_calls_to_check = false;
    }

    /// Cancels a client's open call.
    pub(in crate::world) fn cancel(
        &mut self,
        client: usize,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        self.seen.note(Part::Calls);
        let (call, node) = self.clients[client].open.expect("only an open call is cancelled");
        let torn = self.step(node, Input::Cancel(call), tearing, env);
        // The step may have ended the call already, by a reply or a crash.
        if self.clients[client].has_open(call) {
            self.end_call(call, Outcome::Unknown, env);
            self.update_monitors(node, env.machine);
        }
        torn
    }

    /// Whether `call` is open, so that a reply or an item from the node `me` counts.
    ///
    /// A reply is late, and ignored, if the call was cancelled or its node crashed. A second reply
    /// to a call is a bug of the protocol, and so is a reply to a call that was never made.
    pub(super) fn accepts_reply(&mut self, me: NodeId, call: CallId) -> bool {
        self.seen.note(Part::Calls);
        // A configuration may have no clients.
        let index = usize::from(call.process.0).checked_rem(self.clients.len());
        match index.map(|index| &self.clients[index]) {
            Some(client) if client.has_open(call) => return true,
            Some(client) if client.has_made(call) => {
                // After a cancellation or a crash, the client would be a new process.
                if client.process == call.process {
                    self.ill_formed(format!("{me} answers {call}, which was answered before"));
                }
            }
            _ => self.ill_formed(format!("{me} answers {call}, and there is no such call")),
        }
        false
    }

    /// Ends an open call with an outcome, and plans the client's next call.
    pub(super) fn end_call(
        &mut self,
        call: CallId,
        outcome: Outcome<Ret>,
        env: &mut Env<'_, impl EffectSink>,
    ) {
        self.seen.note(Part::Calls);
        self.has_calls_to_check = true;
        let index = self.client_of(call);
        self.update_history(|history| history.ended(call, &outcome));
        self.note_event(Event::Ended(call, outcome));
        env.pending.ended(index);
        let clients = u16::try_from(self.clients.len()).expect("parameters are validated");
        let client = &mut self.clients[index];
        client.open = None;
        // As in Jepsen, a client continues as a new process after an unknown outcome, because the
        // old call may still take effect.
        if outcome == Outcome::Unknown {
            client.process.0 += clients;
        }
        let op = client.asked.take().expect("an open call has an operation");
        client.last = Some((op, outcome));
        self.plan_next_call(index, env.machine);
    }

    /// Changes the history, if it is recorded.
    pub(super) fn update_history(&mut self, change: impl FnOnce(&mut Record)) {
        if self.instance.history != HistoryForm::None {
            change(Arc::make_mut(&mut self.history));
        }
    }
}
