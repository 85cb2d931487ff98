//! Two-phase commit: a coordinator collects the participants' votes, and commits if all are yes.
//!
//! The source is section 5.8.3 of <cite>Gray, Notes on Data Base Operating Systems (1978)</cite>,
//! <https://doi.org/10.1007/3-540-08755-9_9>. The coordinator persists its decision before sending
//! it. It aborts if a vote is late, or if it is asked about a transaction for which it has no
//! decision (*presumed abort*). A participant in doubt asks the coordinator until it gets an
//! answer.
//!
//! Guarantees: all nodes reach the same decision, and none stays in doubt. The transaction commits
//! only if all participants vote yes, and without faults it then does. If the coordinator fails
//! permanently, however, the participants *block*. Paxos Commit (`paxos_commit.rs`) does not have
//! this problem.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::commit::{self, AGREE, COMMITS, COORDINATOR, Commit, DECIDES, Phase, VALID};
use super::words::or_none;

#[derive(Debug, PartialEq)]
pub enum Bug {
    Impatient,
    GivesUp,
    Forgetful,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Prepare,
    Vote(Phase),
    Ask,
    Decide(Phase),
}

/// A coordinator or participant. Its phase is on disk. The coordinator also keeps the pending call
/// and the participants that have voted yes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TwoPhaseCommit {
    open: Option<(CallId, BTreeSet<NodeId>)>,
}

const ASKS: Marker<NodeId> = Marker::new("a participant in doubt asks");

impl Protocol for TwoPhaseCommit {
    types!(Config = u32, Msg = Msg, Disk = Phase, Ret = Phase);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if *ctx.disk() == Phase::Prepared {
            ctx.arm((), *ctx.config);
        }
        TwoPhaseCommit::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (input, *ctx.disk()) {
            (Call(call, ()), _) => {
                self.open = Some((call, BTreeSet::new()));
                ctx.broadcast(ctx.others(), Msg::Prepare);
                ctx.arm((), *ctx.config);
            }
            (Recv(_, Msg::Prepare), Phase::Working) => {
                let vote = if commit::says_no(ctx) { Phase::Aborted } else { Phase::Prepared };
                enter(vote, ctx);
                ctx.send(COORDINATOR, Msg::Vote(vote));
            }
            (Recv(from, Msg::Vote(Phase::Prepared)), _) if let Some((_, yes)) = &mut self.open => {
                yes.insert(from);
                if yes.len() == ctx.others().count() || ctx.has(Bug::Impatient) {
                    self.decide(Phase::Committed, ctx);
                }
            }
            (Recv(_, Msg::Vote(_) | Msg::Ask) | Fired(()), Phase::Working) => {
                self.decide(Phase::Aborted, ctx);
            }
            (Recv(from, Msg::Ask), decision) => ctx.send(from, Msg::Decide(decision)),
            (Fired(()), Phase::Prepared) if ctx.has(Bug::GivesUp) => enter(Phase::Aborted, ctx),
            (Fired(()), Phase::Prepared) => {
                ctx.mark(ASKS, ctx.me);
                ctx.send(COORDINATOR, Msg::Ask);
                ctx.arm((), *ctx.config);
            }
            (Recv(_, Msg::Decide(decision)), Phase::Working | Phase::Prepared) => {
                enter(decision, ctx);
            }
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &u32) -> Option<&'static str> {
        Some(commit::role(node))
    }

    fn show_timer((): &()) -> Shown {
        show!("timeout")
    }

    fn show_op((): &()) -> Shown {
        show!(BeginCommit)
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Prepare => show!(Prepare),
            Msg::Vote(Phase::Prepared) => show!(VoteYes),
            Msg::Vote(_) => show!(VoteNo),
            Msg::Ask => show!(DecisionRequest),
            Msg::Decide(decision) => commit::show_decision(*decision),
        }
    }

    fn show_state(node: &Self) -> Shown {
        let (call, yes_votes) = node.open.clone().unzip();
        show!(Node { pending_call: or_none(call) }).optional("yes_votes", yes_votes)
    }
}

fn enter(phase: Phase, ctx: &mut Context<TwoPhaseCommit>) {
    if ctx.me != COORDINATOR || phase != Phase::Committed || !ctx.has(Bug::Forgetful) {
        ctx.save(phase);
        ctx.sync();
    }
    if phase == Phase::Prepared {
        ctx.arm((), *ctx.config)
    } else {
        ctx.disarm(())
    }
    if phase == Phase::Committed {
        ctx.mark(COMMITS, ctx.me);
    }
}

impl TwoPhaseCommit {
    fn decide(&mut self, decision: Phase, ctx: &mut Context<Self>) {
        enter(decision, ctx);
        ctx.broadcast(ctx.others(), Msg::Decide(decision));
        self.open.take().into_iter().for_each(|(call, _)| ctx.reply(call, decision));
    }
}

impl Commit for TwoPhaseCommit {
    fn phase(disk: &Phase) -> Phase {
        *disk
    }
}

pub fn scenarios() -> Vec<Scenario<TwoPhaseCommit>> {
    let logged = commit::scenario::<TwoPhaseCommit>()
        .named("two-phase-commit/presumed-abort")
        .about("A node that crashes restarts with its vote or its decision intact.")
        .small(|world| world.nodes(4).losses(1).crashes(1))
        .large(|world| world.losses(4).crashes(3))
        .covers([COMMITS.name, ASKS.name])
        .deployable();
    let all_faults = commit::all_faults::<TwoPhaseCommit>()
        .named("two-phase-commit/all-faults")
        .about("Under every kind of fault, all nodes learn the decision that the votes allow.")
        .small(|world| world.nodes(2).duplicates(1).crashes(2).torn(1).power_losses(1))
        .deployable();
    let no_faults = commit::no_faults::<TwoPhaseCommit>(|msg| *msg == Msg::Ask)
        .named("two-phase-commit/no-faults")
        .about("Without faults, the transaction commits if all participants vote yes.")
        .deployable();
    vec![
        logged.clone(),
        logged.breaks(Bug::Impatient, AGREE).about("The coordinator commits on the first yes."),
        logged.breaks(Bug::GivesUp, AGREE).about("A participant in doubt aborts unilaterally."),
        logged
            .breaks(Bug::Forgetful, AGREE)
            .about("The coordinator does not persist its commit, and later presumes an abort."),
        commit::cut_off(logged.variant("blocks").nodes(3))
            .violates(DECIDES)
            .without("a coordinator that comes back")
            .about("The coordinator fails permanently, and a participant blocks forever."),
        all_faults,
        no_faults.clone(),
        commit::hasty(&no_faults),
        no_faults
            .variant("outvoted")
            .with_bug(Bug::Impatient)
            .violates(VALID)
            .about("The coordinator commits on the first yes, and another participant votes no."),
    ]
}
