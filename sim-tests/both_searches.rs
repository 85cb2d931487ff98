//! Compares the symbolic search with the explicit one: equal verdicts, and equal counts without
//! reductions.

use seedbed::check::space::Space;
use seedbed::check::{CheckOptions, Engine, Stop};
use seedbed::run::Report;
use seedbed::scenario::AnyScenario;
use seedbed::world::World;

use crate::hashing::StateSet;

/// The most work of a symbolic search, as a multiple of the explicit search's limit.
const SYMBOLIC_FACTOR: usize = 100;

/// The most work of a symbolic proof, in transitions.
const PROOF_MAX: usize = 20_000_000;

/// How the two searches of one world agree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Agreement {
    Proof,
    /// The symbolic search has more states, because it takes all no-op deliveries. A plain search
    /// with these has its count.
    ProofWithAllNoOps,
    /// Both find a violation. The symbolic search has found one of this property.
    Violation(String),
    /// The explicit search has no verdict within its limit.
    TooLarge,
    /// The symbolic search has reached its limit, and the explicit one has found a violation.
    Missed,
    /// The symbolic search has no verdict, for this reason.
    Undecided(String),
}

pub fn checked(scenario: &AnyScenario, engine: Engine, options: CheckOptions) -> Report {
    let report = scenario.with_engine(engine).model_check(&scenario.small_settings(), options);
    report.expect("it can be checked")
}

/// The number of states of a world with all its transitions, by the interpreter alone.
fn states_with_all_no_ops(scenario: &AnyScenario) -> usize {
    let instance = scenario.instance(&scenario.small);
    let mut waiting = Vec::from_iter(World::initial_states(&instance).map(|(world, _)| world));
    let space = Space::new(&instance);
    #[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
    let mut seen = StateSet::from_iter(waiting.clone());
    while let Some(world) = waiting.pop() {
        if world.system.is_cut_off() {
            continue;
        }
        for action in world.enabled_transitions() {
            let next = space.next_state(&world, &action).expect("it is enabled");
            if seen.insert(next.clone()) {
                waiting.push(next);
            }
        }
    }
    seen.len()
}

/// Checks a scenario's small world by both searches.
///
/// # Errors
/// How their results differ.
pub fn compare(scenario: &AnyScenario, transitions_max: usize) -> Result<Agreement, String> {
    let full = CheckOptions::full();
    let limited = |most| CheckOptions { states_max: Some(most), ..full };
    let explicit = checked(scenario, Engine::Explicit, limited(transitions_max));
    if explicit.verdict.stop().is_some() {
        return Ok(Agreement::TooLarge);
    }
    let mut symbolic_max = SYMBOLIC_FACTOR * transitions_max;
    if explicit.verdict.violation().is_none() {
        symbolic_max = symbolic_max.min(PROOF_MAX);
    }
    let symbolic = checked(scenario, Engine::Symbolic, limited(symbolic_max));
    let differ = |what: &str| Err(format!("{what}:\n{explicit}\n{symbolic}"));
    match symbolic.verdict.stop() {
        Some(Stop::MaxStates(_)) if explicit.verdict.violation().is_some() => {
            return Ok(Agreement::Missed);
        }
        Some(stop) if stop.is_impurity() => return differ("the audit has failed"),
        Some(Stop::Unconfirmed(_)) => return differ("the interpreter has not confirmed a result"),
        Some(stop) => return Ok(Agreement::Undecided(stop.to_string())),
        None => {}
    }
    if symbolic.verdict.word() != explicit.verdict.word() {
        return differ("the verdicts differ");
    }
    if explicit.histories > 1 {
        let options = CheckOptions { states_max: Some(symbolic_max), ..CheckOptions::default() };
        let merged = checked(scenario, Engine::Symbolic, options);
        if merged.verdict.stop().is_none() && merged.verdict.word() != explicit.verdict.word() {
            return differ(&format!("with merged histories:\n{merged}\nthe verdicts differ"));
        }
    }
    if let Some(violation) = symbolic.verdict.violation() {
        let trace = symbolic.counterexample().expect("it has a violation");
        let again = scenario.reproduce(&trace).ok().flatten().and_then(|run| run.violation);
        if again.is_none_or(|again| again.property != violation.property) {
            return differ("the counterexample does not replay");
        }
        return Ok(Agreement::Violation(violation.property.clone()));
    }
    if symbolic.marks != explicit.marks || symbolic.histories != explicit.histories {
        return differ("the marks or the histories differ");
    }
    let is_equal = symbolic.evidence == explicit.evidence && symbolic.bound == explicit.bound;
    // The explicit search counts the states of an abstraction if a FIFO queue gets long. By chance,
    // these may be as many.
    if symbolic.states == explicit.states && (is_equal || !explicit.has_standing) {
        return if is_equal { Ok(Agreement::Proof) } else { differ("the evidence differs") };
    }
    let may_differ = symbolic.states > explicit.states || explicit.has_standing;
    if may_differ && symbolic.states == states_with_all_no_ops(scenario) {
        return Ok(Agreement::ProofWithAllNoOps);
    }
    differ("the counts differ")
}
