//! Finds the best evidence for each claim of a row.
//!
//! A challenged claim is better than an unchallenged one, then a proof is better than seeds, and
//! then the row's own scenario is better than another. The guarantee matrix says which pairs of a
//! scenario and a bug are promising. The others get a shorter search, or none.

use models::memory::pram;
use seedbed::report::fault_matrix::Fault;
use seedbed::report::known_bugs::correct_version;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Expect, any};

use super::claim::{Challenge, Claim, ClaimedFault, Method};
use super::experiment::{Experiment, Mistake, Outcome, TRANSITIONS_MAX, World};
use super::reasons::only_delays;
use crate::common::until_failure;
use crate::guarantees::{is_pass, is_proof, needs_its_fault};
use crate::rows::Row;

/// The limit of transitions for a pair that is not promising.
const FEW_TRANSITIONS: usize = 100_000;

/// The claims of a row whose scenarios have not run yet.
pub fn claims(row: &Row<'_>, matrix: &str) -> Vec<Claim> {
    let variants = Vec::from_iter(row.variants.iter().map(|it| it.scenario.clone()));
    let needs_fault = |it: &&AnyScenario| {
        matches!(it.expect(&it.small), Expect::Violates(_))
            && is_pass(ClaimedFault::Column(Fault::None).sign(it, matrix))
    };
    let mut mistakes = Vec::from_iter(variants.iter().filter(needs_fault).map(Mistake::of));
    // A lone client never stands in for clients that contend.
    let can_stand_in = |it: &&AnyScenario| {
        it.name != row.correct.name
            && it.expect(&it.small) == Expect::Holds
            && it.small.clients >= row.correct.small.clients.min(2)
    };
    let mut scenarios = vec![&row.correct];
    scenarios.extend(variants.iter().filter(can_stand_in));
    let tolerated = scenarios.iter().map(|it| Mistake::of(it)).collect();
    mistakes.extend(shared_mistakes(&scenarios));
    let search = Search { row, matrix, variants: &variants, scenarios, tolerated, mistakes };
    let mut runs = Runs::default();
    let faults = ClaimedFault::survived_by(&row.correct, matrix);
    faults.into_iter().map(|fault| search.claim(fault, &mut runs)).collect()
}

/// The bugs of `models::parts` that are in the code of these scenarios. `pram` has a variant with
/// each of them.
fn shared_mistakes(scenarios: &[&AnyScenario]) -> Vec<Mistake> {
    let is_read = |mistake: &Mistake| {
        scenarios.iter().any(|scenario| {
            let broken = mistake.planted_in(scenario);
            let run =
                broken.run_seeds(&broken.large_settings(), Runner::Fast, &until_failure(0..3));
            run.is_ok() && broken.unread_bugs().is_empty()
        })
    };
    let variants = any(pram::all());
    variants.iter().map(Mistake::of).filter(|it| !it.bugs.is_empty() && is_read(it)).collect()
}

struct Search<'a> {
    row: &'a Row<'a>,
    matrix: &'a str,
    variants: &'a [AnyScenario],
    /// The correct scenarios, the row's own first.
    scenarios: Vec<&'a AnyScenario>,
    /// The bugs that each correct scenario has on purpose. A challenge must keep them.
    tolerated: Vec<Mistake>,
    mistakes: Vec<Mistake>,
}

impl Search<'_> {
    fn claim(&self, fault: ClaimedFault, runs: &mut Runs) -> Claim {
        let challenged = Method::ALL.into_iter().find_map(|method| {
            self.scenarios.iter().find_map(|it| self.challenged(it, fault, method, runs))
        });
        challenged.unwrap_or_else(|| {
            let correct = &self.row.correct;
            let experiment = self.experiment(correct, fault, Method::Proved);
            let (method, states) =
                match experiment.map(|it| it.faulty.run(correct, TRANSITIONS_MAX)) {
                    Some(Outcome::Passes { states }) => (Method::Proved, states),
                    _ => (Method::Sampled, None),
                };
            Claim { fault, method, scenario: correct.name.clone(), states, challenge: None }
        })
    }

    /// The experiment, if the guarantee matrix says that the scenario can pass it.
    fn experiment(
        &self,
        scenario: &AnyScenario,
        fault: ClaimedFault,
        method: Method,
    ) -> Option<Experiment> {
        let sign = fault.sign(scenario, self.matrix);
        let can_pass = if method == Method::Sampled { is_pass(sign) } else { is_proof(sign) };
        Experiment::new(scenario, fault, method).filter(|_| can_pass)
    }

    fn challenged(
        &self,
        scenario: &AnyScenario,
        fault: ClaimedFault,
        method: Method,
        runs: &mut Runs,
    ) -> Option<Claim> {
        let Experiment { faulty, control } = self.experiment(scenario, fault, method)?;
        let challenge = self.mistakes.iter().find_map(|mistake| {
            let limit = self.limit(scenario, mistake, fault, method)?;
            let Outcome::Violates { property } = runs.outcome(scenario, mistake, &faulty, limit)
            else {
                return None;
            };
            let needs_fault = runs.outcome(scenario, mistake, &control, TRANSITIONS_MAX).is_pass();
            needs_fault.then(|| Challenge { variant: mistake.variant.name.clone(), property })
        })?;
        let Outcome::Passes { states } = faulty.run(scenario, TRANSITIONS_MAX) else { return None };
        let scenario = scenario.name.clone();
        Some(Claim { fault, method, scenario, states, challenge: Some(challenge) })
    }

    /// The number of transitions that a pair deserves; `None` if it is not tried.
    fn limit(
        &self,
        scenario: &AnyScenario,
        mistake: &Mistake,
        fault: ClaimedFault,
        method: Method,
    ) -> Option<usize> {
        let variant = &mistake.variant;
        let is_twin =
            correct_version(self.variants, variant).is_some_and(|it| it.name == scenario.name);
        // Another scenario's configuration may differ in more than the mistake.
        if mistake.bugs.is_empty() && !is_twin {
            return None;
        }
        let tolerated = self.tolerated.iter().find(|it| it.variant.name == scenario.name)?;
        if !tolerated.bugs.iter().all(|bug| mistake.bugs.contains(bug)) {
            return None;
        }
        let is_own = scenario.name == self.row.correct.name;
        let is_near = is_own || is_twin || self.row.is_core;
        let is_promising = is_near && needs_its_fault(fault.sign(variant, self.matrix));
        let has_base = matches!(fault, ClaimedFault::Column(column) if column.base().is_some());
        match method {
            Method::Proved if only_delays(fault, &scenario.small) => None,
            Method::Proved if is_promising && is_twin => Some(TRANSITIONS_MAX),
            Method::Proved if is_promising => Some(5 * FEW_TRANSITIONS),
            Method::Proved => is_near.then_some(FEW_TRANSITIONS),
            Method::ProvedTogether => is_twin.then_some(TRANSITIONS_MAX),
            Method::Sampled if only_delays(fault, &scenario.large) => None,
            // Seeds easily miss that a plain crash is enough, so the matrix must rule that out.
            Method::Sampled => {
                (is_promising || is_own && self.row.is_core && !has_base).then_some(TRANSITIONS_MAX)
            }
        }
    }
}

/// What decides the outcome of a run.
#[derive(PartialEq)]
struct Run {
    scenario: String,
    /// The seeded bugs, or else the variant whose configuration is used.
    mistake: Vec<String>,
    world: World,
    limit: usize,
}

/// The runs so far. Many experiments share their control, and some variants share their bug.
#[derive(Default)]
struct Runs(Vec<(Run, Outcome)>);

impl Runs {
    fn outcome(
        &mut self,
        scenario: &AnyScenario,
        mistake: &Mistake,
        world: &World,
        limit: usize,
    ) -> Outcome {
        let Mistake { variant, bugs } = mistake;
        let names = if bugs.is_empty() { vec![variant.name.clone()] } else { bugs.clone() };
        let run =
            Run { scenario: scenario.name.clone(), mistake: names, world: world.clone(), limit };
        if let Some((_, outcome)) = self.0.iter().find(|(known, _)| *known == run) {
            return outcome.clone();
        }
        let outcome = world.run(&mistake.planted_in(scenario), limit);
        self.0.push((run, outcome.clone()));
        outcome
    }
}
