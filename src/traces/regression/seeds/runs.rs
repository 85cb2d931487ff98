//! The runs that seeds have made, as a tree. Each new state is judged, and paid from a budget.

use std::collections::HashSet;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use crate::Trace;
use crate::metered::metered;
use crate::regression::subject::{Candidate, Subject};
use crate::world::{Evaluator, Instance, Kind, Transition, TransitionKind, Work, World, digest_of};
use crate::{alignment, replay_recorded};

/// The most transitions of all seeds.
const TRANSITIONS_MAX: usize = 40_000;

/// The most handlers that all seeds execute.
const HANDLERS_MAX: u64 = 20_000;

/// How many transitions of the budget it costs to judge what follows the end of a run.
const COST_OF_END: usize = 400;

/// Why the search ends.
pub(super) enum End {
    Violated(Box<Trace>),
    BudgetIsSpent,
}

/// The end of a run so far.
#[derive(Clone)]
pub(super) struct Run {
    pub world: World,
    /// The ticks since its start.
    pub time: u64,
    /// The number of its steps.
    pub length: usize,
    /// The index of its last action in [`Runs::tree`].
    last: usize,
}

pub(super) struct Runs<'a> {
    subject: &'a Subject<'a>,
    instance: Arc<Instance>,
    work: Arc<Work>,
    evaluator: Evaluator,
    /// The actions of the current seed, each with the index of the action before it.
    tree: Vec<(Transition, Option<usize>)>,
    transitions_left: usize,
    /// Whether the trace's violation may depend on what follows the end of a run.
    judges_ends: bool,
    /// The digests of the ends that have been judged.
    ends: HashSet<u64>,
}

impl<'a> Runs<'a> {
    pub fn new(subject: &'a Subject<'a>) -> Runs<'a> {
        let work = Work::of(HANDLERS_MAX);
        let instance = metered(subject.instance, &work);
        let is_of_ends = |kind| matches!(kind, Kind::Quiescent | Kind::Liveness(_));
        let properties = instance.properties.iter();
        let mut named = properties.filter(|it| Some(it.name) == subject.property()).peekable();
        let judges_ends = named.peek().is_none() || named.any(|it| is_of_ends(it.kind));
        Runs {
            subject,
            evaluator: Evaluator::new(&instance),
            instance,
            work,
            tree: Vec::new(),
            transitions_left: TRANSITIONS_MAX,
            judges_ends,
            ends: HashSet::new(),
        }
    }

    /// Begins a new seed, where the trace begins.
    pub fn start(&mut self) -> ControlFlow<End, Run> {
        self.pay(1 + self.subject.file.trace.len())?;
        let (world, start) = alignment::start(&self.instance, &self.subject.file.trace);
        self.tree = vec![(start.action, None)];
        Continue(Run { world, time: 0, length: 0, last: 0 })
    }

    /// The run after an enabled action; `None` if it has a violation that does not count.
    pub fn take(&mut self, run: &Run, action: Transition) -> ControlFlow<End, Option<Run>> {
        self.pay(1)?;
        let Ok(world) = run.world.next_state(&action) else { return Continue(None) };
        let ticks = if let TransitionKind::Tick(ticks) = action.kind { ticks } else { 0 };
        let time = run.time + u64::from(ticks);
        let next = Run { world, time, length: run.length + 1, last: self.tree.len() };
        self.tree.push((action, Some(run.last)));
        let Some(violation) = self.evaluator.so_far(&next.world) else {
            return Continue(Some(next));
        };
        if self.subject.is_regression(&violation) {
            self.confirm(&Candidate { actions: self.actions_of(&next), cycle: None })?;
        }
        Continue(None)
    }

    /// Judges what follows the end of a run, or the cycle that begins after `cycle` steps.
    pub fn judge_end(&mut self, run: &Run, cycle: Option<usize>) -> ControlFlow<End> {
        if !self.judges_ends || !self.ends.insert(digest_of(&(&run.world, cycle))) {
            return Continue(());
        }
        self.pay(COST_OF_END)?;
        let actions = self.actions_of(run);
        let recorded = self.subject.file.violation.as_ref();
        let replayed = replay_recorded(&self.instance, &actions, recorded, cycle);
        if replayed.is_ok_and(|it| it.violation.is_some()) {
            self.confirm(&Candidate { actions, cycle })?;
        }
        Continue(())
    }

    fn confirm(&mut self, candidate: &Candidate) -> ControlFlow<End> {
        match self.subject.confirmed(candidate) {
            Some(run) => Break(End::Violated(Box::new(run))),
            None => self.pay(COST_OF_END),
        }
    }

    fn pay(&mut self, transitions: usize) -> ControlFlow<End> {
        if self.transitions_left == 0 || self.work.is_exceeded() {
            return Break(End::BudgetIsSpent);
        }
        self.transitions_left = self.transitions_left.saturating_sub(transitions);
        Continue(())
    }

    fn actions_of(&self, run: &Run) -> Vec<Transition> {
        let indices = std::iter::successors(Some(run.last), |index| self.tree[*index].1);
        let mut actions = Vec::from_iter(indices.map(|index| self.tree[index].0.clone()));
        actions.reverse();
        actions
    }
}
