//! What a user can do about a check that has stopped at a limit: lower a setting for the proof, or
//! raise the limit. Tests word a remedy as code, and the command line as flags.

use crate::check::Stop;
use crate::process::Shortage;
use crate::scenario::AnyScenario;
use crate::world::{Budget, Settings, shown_name};

use super::check_report::Report;

/// By how much a remedy raises a limit on transitions.
pub(crate) const RAISE: usize = 10;

/// A setting that counts something, with a value. Its builder method has the same name.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Count {
    pub name: &'static str,
    pub value: u32,
}

/// The calls, the budgets, the clients and the nodes, in the order in which they are lowered.
fn counts(settings: &Settings) -> Vec<Count> {
    let budgets =
        Budget::ALL.map(|budget| (shown_name(budget.name()), settings.faults.get(budget)));
    let sizes = [("clients", settings.clients), ("nodes", settings.nodes)];
    let all = std::iter::once(("calls", settings.calls)).chain(budgets).chain(sizes);
    all.map(|(name, value)| Count { name, value }).collect()
}

/// Whether a search has stopped because its state space is too large.
pub(crate) fn is_too_large(report: &Report) -> bool {
    match report.verdict.stop() {
        Some(Stop::Shortage(shortage)) => *shortage != Shortage::Interrupted,
        Some(Stop::MaxStates(_) | Stop::MaxDepth(_) | Stop::TablesFull) => true,
        _ => false,
    }
}

impl AnyScenario {
    /// A lower value of one setting that the scenario accepts. The proof must still be able to
    /// fail, so it keeps two clients, three nodes and a fault. It loses a kind of fault only if
    /// nothing else can be lowered.
    pub(crate) fn lowered(&self, settings: &Settings) -> Option<Count> {
        // The given steps of a guide may need the configuration as it is.
        if self.is_guided() {
            return None;
        }
        let usual = Settings::default().with(|it| {
            Budget::ALL.into_iter().for_each(|budget| *it.faults.of(budget) = 1);
        });
        let kinds = Budget::ALL.into_iter().filter(|budget| settings.faults.get(*budget) > 0);
        let least = if kinds.count() > 1 { Settings::default() } else { usual.clone() };
        let pairs = [usual, least].map(|floor| counts(settings).into_iter().zip(counts(&floor)));
        let above = pairs.into_iter().flatten().filter(|(own, floor)| own.value > floor.value);
        let mut halved =
            above.map(|(own, floor)| Count { value: floor.value.max(own.value / 2), ..own });
        halved.find(|Count { name, value }| {
            self.checked_with(settings, &[format!("{name}={value}")]).is_ok()
        })
    }

    /// The remedies for a test, as code.
    pub(crate) fn remedies_in_code(&self, report: &Report) -> Vec<String> {
        let mut remedies = Vec::new();
        if is_too_large(report) && !self.instantiate(&report.settings).has_bound() {
            remedies.push("if a counter grows for ever, cut it off with `.bound(..)`".to_owned());
        }
        if let Some(lower) = is_too_large(report).then(|| self.lowered(&report.settings)).flatten()
        {
            // The first `large` replaces the default, which multiplies the calls and the budgets.
            let is_default = self.large == self.small.clone().prompt(false).tenfold();
            let small = counts(&self.small_settings());
            let mut large = counts(&self.large_settings());
            large.retain(|it| it.name == lower.name || is_default && !small.contains(it));
            let method = |Count { name, value }| format!(".{name}({value})");
            remedies.push(format!(
                "to prove a smaller world while the seeds keep theirs, end the scenario with: \
                 {}.large(|world| world{})",
                method(lower),
                String::from_iter(large.into_iter().map(method))
            ));
        }
        if let Some(Stop::MaxStates(limit)) = report.verdict.stop() {
            remedies.push(format!(
                "to raise the limit, call `.test(scenarios)` or `.check(scenario)` on: \
                 TestOptions::from(Suite {{ states_max: {}, ..Suite::default() }}), from \
                 `seedbed::testing`",
                limit.saturating_mul(RAISE)
            ));
        }
        remedies
    }
}
