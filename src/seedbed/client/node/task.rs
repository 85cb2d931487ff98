//! A running operation of a recipe: its requests, their identifiers, and their responses.

use std::fmt::{self, Debug, Formatter};
use std::ops::RangeInclusive;

use crate::client::log::{Answers, Background, Connection, HasBugs, Log, Progress, Unanswered};
use crate::client::recipe::RecipeValue;
use crate::client::request_id::RequestId;
use crate::client::{AnyRecipe, AnyValue};
use crate::prelude::*;
use crate::protocol::{Effect, Retries, Shown};
use crate::show;
use crate::world::Limit;
use crate::world::panics::reach_limit;

use super::{Msg, Node, Timer};

/// A search that watches for retries ends when a call gives up a request with this sequence number.
const RETRIES_WATCHED: u32 = 12;

/// The sequence numbers of [`Retries::Reused`], and that of a retired request. A service sees the
/// same process in them as in the first request of the call.
pub(super) const REUSED: [u32; 2] = [61, 62];
pub(super) const RETIRED: u32 = 63;

/// After how many units a client sends its request again.
const RESEND_AFTER: RangeInclusive<u32> = 10..=20;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Task<S: Protocol> {
    pub call: CallId,
    pub op: AnyValue,
    in_background: bool,
    log: Log<S::Op>,
    /// The sequence number of the last request.
    sequence: u32,
    /// How often the last request was retransmitted.
    resent: u8,
    /// The answers of the servers to the last request, as long as they are not enough.
    heard: Vec<(NodeId, Outcome<S::Ret>)>,
}

impl<S: Protocol> Task<S> {
    pub fn new(call: CallId, op: AnyValue) -> Self {
        Task {
            call,
            op,
            in_background: false,
            log: Log::default(),
            sequence: 0,
            resent: 0,
            heard: Vec::new(),
        }
    }

    pub fn in_background(self) -> Self {
        Task { in_background: true, ..self }
    }

    /// Appends the task's operation, and the request that it waits for, to the fields of `shown`.
    pub fn show(&self, shown: Shown, recipe: &AnyRecipe<S>) -> Shown {
        let shown = shown.field("runs", &recipe.show(RecipeValue::Op(&self.op)));
        let Some(wait) = self.log.waits() else { return shown };
        let Some(request) = &wait.request else {
            return shown.field("awaits", &Shown::from("the end of its sleep"));
        };
        let shown = shown.field("awaits", &S::show_op(request));
        let Some((needed, servers)) = wait.from.as_ref().filter(|(_, all)| all.len() > 1) else {
            return shown;
        };
        let answered = Vec::from_iter(self.heard.iter().map(|(server, _)| *server));
        shown.field("responses", &show!(Quorum { needed, of: servers, answered }))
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
        // identifier. So a loop has no more states than it needs.
        let awaited_all =
            before.and_then(|wait| wait.from.as_ref()).is_none_or(|it| it.0 == it.1.len());
        let is_over = awaited_all && matches!(answers, Some(Ok(_) | Err(Unanswered::Failed)));
        if was_sent && (ctx.config.is_distinct() || !is_over) {
            let is_cancelled = answers == Some(Err(Unanswered::Cancelled));
            match ctx.retries {
                // A cancelled task may make many requests in one step.
                Retries::Reused if is_cancelled => self.sequence = self.sequence.max(RETIRED) + 1,
                Retries::Reused => self.sequence = REUSED[usize::from(self.sequence == REUSED[0])],
                Retries::Watched => self.advance(!is_over && !is_cancelled),
                _ => self.advance(false),
            }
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

    /// Takes the next sequence number. `is_watched` says whether a search may end here.
    fn advance(&mut self, is_watched: bool) {
        if is_watched && self.sequence >= RETRIES_WATCHED {
            reach_limit(Limit::ManyRetries);
        }
        self.sequence += 1;
        let most = RequestId::sequences_of(self.call.number.into());
        if self.sequence == most {
            reach_limit(Limit::Requests { call: self.call, most });
        }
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

    /// The identifier of the last request.
    pub fn id(&self, node: NodeId) -> CallId {
        let Task { in_background, sequence, .. } = *self;
        RequestId { node, call: self.call.number.into(), in_background, sequence }.encode()
    }
}

impl<S: Protocol> Debug for Task<S> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Open");
        shown.field("call", &self.call).field("op", &self.op).field("log", &self.log);
        shown.field("name", &self.sequence).field("resent", &self.resent);
        if !self.heard.is_empty() {
            shown.field("heard", &self.heard);
        }
        shown.finish()
    }
}
