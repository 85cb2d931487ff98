//! An operation of a recipe that is under way: its requests, their names, and their answers.

use std::fmt::{self, Debug, Display, Formatter};
use std::ops::RangeInclusive;

use crate::prelude::*;
use crate::protocol::Effect;

use super::log::{Answers, Background, Connection, HasBugs, Log, Progress, Unanswered};
use super::{AnyRecipe, AnyValue, Msg, Node, Timer};

/// The number of names that the requests of one call have. A loop may make more requests: by then,
/// nobody waits for an answer to the first ones, and their names come again. If all identifiers are
/// distinct, there are [`PROCESSES`] times as many names.
const NAMES: u16 = 64;

/// So many processes one after the other make the requests of a call.
const PROCESSES: u16 = 32;

/// After so many calls, the client's requests come from other processes.
const CALLS: u16 = 1024;

/// After how many units a client sends its request again.
const RESEND_AFTER: RangeInclusive<u32> = 10..=20;

/// The requests of a background task come from processes with this bit. No node has it.
const BACKGROUND: u16 = 1 << 7;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Task<S: Protocol> {
    pub call: CallId,
    pub op: AnyValue,
    in_background: bool,
    log: Log<S::Op>,
    /// The name of the last request.
    name: u16,
    /// How often the last one was sent again.
    resent: u8,
    /// What its servers have answered, as long as that is not enough.
    heard: Vec<(NodeId, Outcome<S::Ret>)>,
}

impl<S: Protocol> Task<S> {
    pub fn new(call: CallId, op: AnyValue) -> Self {
        Task {
            call,
            op,
            in_background: false,
            log: Log::default(),
            name: 0,
            resent: 0,
            heard: Vec::new(),
        }
    }

    pub fn in_background(self) -> Self {
        Task { in_background: true, ..self }
    }

    /// Takes an answer to the last request. Returns all of them, if the wait is over.
    pub fn hear(&mut self, answer: (NodeId, Outcome<S::Ret>)) -> Option<Answers<S::Ret>> {
        let (enough, all) = self.log.waits()?.from.as_ref().map_or((1, 1), |it| (it.0, it.1.len()));
        let place = self.heard.binary_search_by_key(&answer.0, |it| it.0).err()?;
        self.heard.insert(place, answer);
        let done = self.heard.iter().filter(|it| matches!(it.1, Outcome::Ok(_))).count();
        if done == enough {
            let ret = |(node, outcome)| {
                if let Outcome::Ok(ret) = outcome { Some((node, ret)) } else { None }
            };
            return Some(Ok(self.heard.drain(..).filter_map(ret).collect()));
        }
        let refused = self.heard.iter().filter(|it| it.1 == Outcome::Failed).count();
        let why = if refused == all { Unanswered::Failed } else { Unanswered::TimedOut };
        (done + all < enough + self.heard.len()).then_some(Err(why))
    }

    /// Runs as far as it comes. If it returns, that is with the changed recipe.
    pub fn go_on(
        &mut self,
        recipe: &AnyRecipe<S>,
        answers: Option<Answers<S::Ret>>,
        ctx: &mut Context<Node<S>>,
    ) -> Option<(AnyRecipe<S>, Outcome<AnyValue>, Option<Background>)> {
        let before = self.log.waits();
        let was_sent = before.is_some_and(|wait| wait.request.is_some());
        let had_deadline = before.is_some_and(|wait| wait.within.is_some());
        // After the last answer, no other one can come: only then may two requests have the same
        // name. So a loop has no more states than it needs.
        let awaited_all =
            before.and_then(|wait| wait.from.as_ref()).is_none_or(|it| it.0 == it.1.len());
        let is_over = awaited_all && matches!(answers, Some(Ok(_) | Err(Unanswered::Failed)));
        let is_distinct = ctx.config.resends > 0 || ctx.config.distinct;
        if was_sent && (is_distinct || !is_over) {
            let names = if is_distinct { NAMES * PROCESSES } else { NAMES };
            self.name = (self.name + 1) % names;
            assert!(!is_distinct || self.name > 0, "a call can make {names} requests");
        }
        let bugs: HasBugs<'_> = (ctx.bugs, &|bug| recipe.has_bug(bug));
        let place = (ctx.me, self.call, &ctx.config.service, bugs);
        let Progress { result, marks, background } =
            Connection::run(place, &mut self.log, answers, |service| recipe.run(&self.op, service));
        marks.into_iter().for_each(|mark| ctx.put(Effect::Mark(mark)));
        let (resend, deadline) = self.timers();
        if was_sent && ctx.config.resends > 0 {
            ctx.disarm(resend);
        }
        if had_deadline {
            ctx.disarm(deadline.clone());
        }
        let wait = match result {
            Ok((recipe, outcome)) => return Some((recipe, outcome, background)),
            Err(wait) => wait,
        };
        (self.resent, self.heard) = (0, Vec::new());
        self.send(ctx);
        if let Some(units) = wait.within {
            ctx.arm(deadline, units);
        }
        None
    }

    /// Sends the last request again, unless it was sent often enough.
    pub fn resends(&mut self, ctx: &mut Context<Node<S>>) -> bool {
        if self.resent == ctx.config.resends {
            return false;
        }
        self.resent += 1;
        self.send(ctx);
        true
    }

    /// Sends the last request to those of its servers that have not answered.
    fn send(&self, ctx: &mut Context<Node<S>>) {
        let Some(wait) = self.log.waits() else { return };
        let (Some(request), servers) = (&wait.request, ctx.config.servers) else { return };
        let own = [NodeId((ctx.me.0 - servers) % servers)];
        for server in wait.from.as_ref().map_or(&own[..], |(_, named)| named) {
            assert!(server.0 < servers, "a request names {server}, which is no server");
            if self.heard.iter().all(|(node, _)| node != server) {
                ctx.send(*server, Msg::Request(self.id(ctx.me), request.clone()));
            }
        }
        if ctx.config.resends > 0 {
            ctx.arm(self.timers().0, RESEND_AFTER);
        }
    }

    fn timers(&self) -> (Timer<S::Timer>, Timer<S::Timer>) {
        match self.in_background {
            true => (Timer::BackgroundResend, Timer::BackgroundDeadline),
            false => (Timer::Resend, Timer::Deadline),
        }
    }

    /// The identifier of the last request. So a late answer is never taken for that to another one.
    /// The requests of each process have ascending numbers, as services expect it.
    pub fn id(&self, me: NodeId) -> CallId {
        let (call, name) = (self.call.number, self.name);
        let task = u16::from(me.0) | if self.in_background { BACKGROUND } else { 0 };
        let process = task | (name / NAMES) << 8 | (call / CALLS) << 13;
        CallId { process: ProcessId(process), number: call % CALLS * NAMES + name % NAMES }
    }
}

impl<S: Protocol> Debug for Task<S> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Open");
        shown.field("call", &self.call).field("op", &self.op).field("log", &self.log);
        shown.field("name", &self.name).field("resent", &self.resent);
        if !self.heard.is_empty() {
            shown.field("heard", &self.heard);
        }
        shown.finish()
    }
}

/// The node of the client that made a request.
pub fn node_of(request: CallId) -> NodeId {
    NodeId((request.process.0 % BACKGROUND) as u8)
}

/// A request's identifier: the client's node, the number of its call, and the request's name. `&`
/// marks the background.
pub(super) struct RequestId(pub CallId);

impl Display for RequestId {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let CallId { process: ProcessId(process), number } = self.0;
        let call = (process >> 13) * CALLS + number / NAMES;
        let name = (process >> 8) % PROCESSES * NAMES + number % NAMES;
        write!(
            f,
            "{}#{call}{}",
            node_of(self.0),
            if process & BACKGROUND == 0 { "" } else { "&" }
        )?;
        if name == 0 { Ok(()) } else { write!(f, ".{name}") }
    }
}
