//! The calls of clients: invocations, responses and cancellations, and their history.

use std::sync::Arc;

use crate::protocol::{CallId, NodeId, Outcome};
use crate::world::{
    Caller, CrashPoint, EffectSink, Env, Event, HistoryForm, Input, Machine, Op, Part, Record, Ret,
    Tearing, Words,
};

use super::{Client, Status, System};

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

    pub(in crate::world) fn client_of(&self, call: CallId) -> usize {
        usize::from(call.process.0) % self.clients.len()
    }

    pub(super) fn plan(&mut self, client: usize, machine: &dyn Machine) {
        let Client { process, made: number, last, .. } = self.clients[client];
        let name = u16::try_from(client).expect("parameters are validated");
        let caller = Caller { client: name, process, number, last };
        let next = machine.next_call(&caller);
        let exists = next.is_none_or(|(node, _)| self.exists(node));
        self.clients[client].next = next.filter(|_| exists);
        if let (Some((node, op)), false) = (next, exists) {
            let call = CallId { process, number };
            let op = machine.words(op);
            self.ill_formed(format!("{call} calls {op} at {node}, and there is no such node"));
        }
    }

    /// Makes a client's next call.
    pub(in crate::world) fn call(
        &mut self,
        client: usize,
        (node, op): (NodeId, Op),
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        self.seen.note(Part::Calls);
        let caller = &mut self.clients[client];
        assert!(caller.open.is_none(), "{} has an open call", caller.process);
        let call = CallId { process: caller.process, number: caller.made };
        caller.made += 1;
        (caller.open, caller.asked, caller.next) = (Some((call, node)), Some(op), None);
        self.record(|history| history.called(call, node, op));
        self.tell(Event::Called(call, node, op));
        env.pending.called(client);
        self.step(node, Input::Call(call, op), tearing, env)
    }

    /// Makes the calls of all idle clients, in worlds with eager calls, until there are none.
    pub(in crate::world) fn eager_calls(&mut self, env: &mut Env<'_, impl EffectSink>) {
        while self.instance.eager
            && let Some((client, next)) =
                (0..self.clients.len()).find_map(|n| Some((n, self.next_call(n)?)))
        {
            self.call(client, next, Tearing::Not, env);
        }
        self.stirred = false;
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
        if self.clients[client].open.is_some_and(|(open, _)| open == call) {
            self.end(call, Outcome::Unknown, env);
            self.tell_monitors(node, env.machine);
        }
        torn
    }

    /// Whether a call is open. A reply is late, and ignored, if the call was cancelled or its node
    /// crashed. A second reply to a call is a bug of the protocol, and so is one that nobody asked
    /// for.
    pub(super) fn may_answer(&mut self, me: NodeId, call: CallId) -> bool {
        self.seen.note(Part::Calls);
        let client = usize::from(call.process.0).checked_rem(self.clients.len());
        let client = client.map(|client| &self.clients[client]);
        if client.is_some_and(|client| client.open.is_some_and(|(open, _)| open == call)) {
            return true;
        }
        let was_made = client
            .is_some_and(|client| call.process <= client.process && call.number < client.made);
        if !was_made {
            self.ill_formed(format!("{me} answers {call}, and there is no such call"));
        } else if client.is_some_and(|client| client.process == call.process) {
            self.ill_formed(format!("{me} answers {call}, which was answered before"));
        }
        false
    }

    pub(super) fn end(
        &mut self,
        call: CallId,
        outcome: Outcome<Ret>,
        env: &mut Env<'_, impl EffectSink>,
    ) {
        self.seen.note(Part::Calls);
        self.stirred = true;
        let index = self.client_of(call);
        self.record(|history| history.ended(call, &outcome));
        self.tell(Event::Ended(call, outcome));
        env.pending.ended(index);
        let clients = u16::try_from(self.clients.len()).expect("parameters are validated");
        let client = &mut self.clients[index];
        client.open = None;
        if outcome == Outcome::Unknown {
            client.process.0 += clients;
        }
        client.last = Some((client.asked.take().expect("an open call has an operation"), outcome));
        self.plan(index, env.machine);
    }

    /// Changes the history, if it is recorded.
    pub(super) fn record(&mut self, change: impl FnOnce(&mut Record)) {
        if self.instance.history != HistoryForm::None {
            change(Arc::make_mut(&mut self.history));
        }
    }
}
