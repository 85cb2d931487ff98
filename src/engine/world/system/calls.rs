//! The calls of clients: invocations, responses and cancellations, and their history.

use std::sync::Arc;

use crate::protocol::{CallId, Chooser, NodeId, Outcome, ProcessId};
use crate::world::base::{CALLS_RETURN, Cause, Finding, Op, Ret};
use crate::world::step::{CrashPoint, EffectSink, Event, Input, Refused, Tearing, TransitionKind};

use super::history::{HistoryForm, Record};
use super::instance::Instance;
use super::machine::{Caller, FinalCall, Machine, StepEnv, Words};
use super::read_set::Part;
use super::{Client, Status, System};

impl Client {
    /// A client that has made no call, and has none planned.
    pub(crate) fn new(process: ProcessId) -> Client {
        Client {
            process,
            made: 0,
            open: None,
            last: None,
            asked: None,
            next: None,
            chooses: false,
            finals_made: 0,
            lacks_final_results: false,
            has_unknown_reply: false,
        }
    }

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

#[doc(hidden)]
impl Instance {
    /// Whether a call that stays open is a violation. If so, it violates only `CALLS_RETURN`.
    pub fn calls_must_return(&self) -> bool {
        !self.may_block || self.properties.iter().any(|it| it.name == CALLS_RETURN)
    }

    /// Whether [`System::has_calls_ahead`] depends only on the calls. With late joins it also
    /// depends on the nodes, because a client may wait for one that has yet to join.
    pub(crate) fn calls_tell_what_is_ahead(&self) -> bool {
        self.budgets().joins == 0
    }
}

impl System {
    /// The call that a client can make now: it is idle, and the node takes calls. If the workload
    /// makes choices, this is the call for which each choice is 0.
    pub fn next_call(&self, client: usize) -> Option<(NodeId, Op)> {
        self.seen.note(Part::Calls);
        let (node, op) = self.clients[client].next?;
        self.takes_calls(node).then_some((node, op))
    }

    /// Whether a call at a node can begin: the node is up, or it has crashed
    /// permanently and the call fails.
    pub(crate) fn takes_calls(&self, node: NodeId) -> bool {
        self.node(node).status == Status::Up || self.is_permanently_down(node)
    }

    /// The identifier that a client's next call gets. Only a final call follows one that is still
    /// open. That one is given up, so the client goes on as a new process.
    pub(crate) fn next_call_id(&self, client: usize) -> CallId {
        let Client { mut process, made, open, .. } = self.clients[client];
        if open.is_some() {
            process.0 += u16::try_from(self.clients.len()).expect("parameters are validated");
        }
        CallId { process, number: made }
    }

    /// A client's next call, if each choice of the workload is 0. It also stands for the call in an
    /// action whose choices give no well-formed call.
    pub(crate) fn first_option(&self, client: usize) -> TransitionKind {
        let (node, op) = self.clients[client].next.expect("the client has a call to make");
        TransitionKind::Call(self.next_call_id(client), node, op)
    }

    /// Whether the workload makes choices for a client's next call.
    #[doc(hidden)]
    pub fn workload_chooses(&self, client: usize) -> bool {
        self.seen.note(Part::Calls);
        self.clients[client].chooses
    }

    /// A client's next call with the workload's choices from `chooser`.
    ///
    /// # Errors
    /// Why the workload's answer is not well-formed.
    pub(crate) fn chosen_call(
        &self,
        client: usize,
        machine: &dyn Machine,
        chooser: &mut Chooser,
    ) -> Result<Option<(NodeId, Op)>, Finding> {
        let Client { process, made: number, last, .. } = self.clients[client];
        let id = u16::try_from(client).expect("parameters are validated");
        let call = CallId { process, number };
        let next = machine.choose_call(&Caller { client: id, process, number, last }, chooser);
        let bad_choice = |but: &str| {
            let reason = format!("the workload makes a choice for {call}, but {but}");
            Finding::ill_formed(Cause::WorkloadChoice, reason)
        };
        match next {
            Some((node, op)) if !self.has_node(node) => {
                let op = machine.words(op);
                let reason = format!("{call} calls {op} at {node}, and there is no such node");
                Err(Finding::ill_formed(Cause::NoSuchNode, reason))
            }
            _ if chooser.choices.is_empty() => Ok(next),
            None => Err(bad_choice("returns no call")),
            _ if self.instance.eager => Err(bad_choice("the clients are eager")),
            _ => Ok(next),
        }
    }

    /// Does what precedes a call: the workload's choices, or the end of all faults before a final
    /// call. Returns whether the call takes place, which it does not if the choices show that the
    /// workload is not well-formed.
    ///
    /// # Errors
    /// If the client can't make this call now.
    pub(crate) fn prepare_call(
        &mut self,
        call: CallId,
        node: NodeId,
        op: Op,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> Result<bool, Refused> {
        let client = self.client_of(call);
        let next = if self.workload_chooses(client) {
            match self.chosen_call(client, env.machine, &mut env.out.chooser) {
                Ok(chosen) => chosen.filter(|(node, _)| self.takes_calls(*node)),
                Err(Finding { cause, reason, .. }) => {
                    self.ill_formed(cause, reason);
                    return Ok(false);
                }
            }
        } else {
            self.next_call(client)
        };
        if next == Some((node, op)) {
            Ok(true)
        } else if self.next_final_call() == Some(FinalCall { client, node, op }) {
            self.prepare_final_call(client, node, env);
            Ok(true)
        } else {
            Err(Refused(format!("no client makes {call} now")))
        }
    }

    /// Whether a call is open.
    pub fn is_called(&self) -> bool {
        self.clients.iter().any(|client| client.open.is_some())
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
    pub(crate) fn client_of(&self, call: CallId) -> usize {
        usize::from(call.process.0) % self.clients.len()
    }

    /// Asks the workload for a client's next call, and stores it in [`Client::next`].
    pub(super) fn plan_next_call(&mut self, client: usize, machine: &dyn Machine) {
        // The workload has ended before the final phase.
        if self.clients.iter().any(|client| client.finals_made > 0) {
            return;
        }
        let mut first_option = Chooser::default();
        match self.chosen_call(client, machine, &mut first_option) {
            Ok(next) => {
                self.clients[client].next = next;
                self.clients[client].chooses = !first_option.choices.is_empty();
            }
            Err(Finding { cause, reason, .. }) => self.ill_formed(cause, reason),
        }
    }

    /// Makes a client's next call.
    pub(crate) fn call(
        &mut self,
        client: usize,
        node: NodeId,
        op: Op,
        tearing: Tearing<'_>,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        self.seen.note(Part::Calls);
        let caller = &mut self.clients[client];
        assert!(caller.open.is_none(), "{} has an open call", caller.process);
        let call = CallId { process: caller.process, number: caller.made };
        caller.made += 1;
        caller.open = Some((call, node));
        caller.asked = Some(op);
        caller.next = None;
        caller.chooses = false;
        self.update_history(|history| history.called(call, node, op));
        self.note_event(Event::Called(call, node, op));
        env.pending.called(client);
        // The node has crashed permanently, or this is a final call and it has never joined.
        if self.node(node).status != Status::Up {
            self.end_call(call, Outcome::Failed, env);
            self.update_monitors(node, env.machine);
            return None;
        }
        self.step(node, Input::Call(call, op), tearing, env)
    }

    /// Makes the calls of all idle clients, in worlds with eager calls, until there are none.
    pub(crate) fn make_eager_calls(&mut self, env: &mut StepEnv<'_, impl EffectSink>) {
        while self.instance.eager
            && let Some((client, (node, op))) =
                (0..self.clients.len()).find_map(|client| Some((client, self.next_call(client)?)))
        {
            self.call(client, node, op, Tearing::Not, env);
        }
        self.has_calls_to_check = false;
    }

    /// Cancels a client's open call.
    pub(crate) fn cancel(
        &mut self,
        client: usize,
        tearing: Tearing<'_>,
        env: &mut StepEnv<'_, impl EffectSink>,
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
                    self.ill_formed(
                        Cause::SecondReply,
                        format!("{me} answers {call}, which was answered before"),
                    );
                }
            }
            _ => self.ill_formed(
                Cause::NoSuchCall,
                format!("{me} answers {call}, and there is no such call"),
            ),
        }
        false
    }

    /// Ends an open call with an outcome, and plans the client's next call.
    pub(super) fn end_call(
        &mut self,
        call: CallId,
        outcome: Outcome<Ret>,
        env: &mut StepEnv<'_, impl EffectSink>,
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
        let is_unknown = |ret| client.finals_made > 0 && env.machine.means_unknown(op, ret);
        client.has_unknown_reply = matches!(outcome, Outcome::Ok(ret) if is_unknown(ret));
        client.last = Some((op, outcome));
        self.plan_next_call(index, env.machine);
    }

    /// Replaces the history by one that has only the open calls. Any step can be taken with that.
    pub(crate) fn record_only_open_calls(&mut self) {
        let mut history = Record::new(self.instance.history);
        for client in &self.clients {
            if let Some(((call, node), op)) = client.open.zip(client.asked) {
                history.called(call, node, op);
            }
        }
        self.history = Arc::new(history);
    }

    /// Changes the history, if it is recorded.
    pub(super) fn update_history(&mut self, change: impl FnOnce(&mut Record)) {
        if self.instance.history != HistoryForm::None {
            change(Arc::make_mut(&mut self.history));
        }
    }
}
