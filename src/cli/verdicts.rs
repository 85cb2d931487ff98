//! Plain `seedbed`: checks and simulates every scenario, and prints its verdict. This is the part
//! of `seedbed run` that takes a minute, and it writes no file.

use crate::check::Verdict;
use crate::report::Agreement;
use crate::report::case::Runner;
use crate::report::guarantees::Guarantee;
use crate::scenario::AnyScenario;
use crate::simulate::SimulateOptions;

use super::args::Run;
use super::run::{checked, each_with_a_line};
use super::{Status, UNCHECKED, UsageError, interrupted, program, worst};

/// How many seeds of each large world are run.
const SEEDS: u64 = 100;

/// For how many of them it is tested that the checker's world can do the same.
const REFINED: u64 = 10;

/// How many commands are shown in the end.
const COMMANDS: usize = 3;

/// A violation with fewer steps explains little.
const FEW: usize = 5;

/// Prints the verdict of every scenario, and what to try next.
pub fn verdicts(catalogue: &[AnyScenario]) -> Status {
    let count = catalogue.len();
    warn!("checking and simulating {count} scenarios; `{} --help` lists the commands", program());
    let many = Run::default().many;
    let work = |n: usize| verdict(&catalogue[n]);
    let lines = each_with_a_line(count, &many, work, Guarantee::to_string)?;
    if lines.len() < count {
        return interrupted(lines.len(), count, "scenarios", UNCHECKED);
    }
    let good = lines.iter().filter(|line| line.agreement == Agreement::AsExpected).count();
    say!("{good} of {count} scenarios are as expected. To see more:");
    for (arguments, what) in next(&lines) {
        say!("  {:<60} # {what}", format!("{} {arguments}", program()));
    }
    Ok(worst(lines.iter().map(|line| line.agreement)))
}

fn verdict(scenario: &AnyScenario) -> Result<Guarantee, UsageError> {
    let check = checked(scenario, false)?;
    let refine = if scenario.checkable() { REFINED } else { 0 };
    let how = SimulateOptions { refine, ..SimulateOptions::of(0..SEEDS) };
    let simulate = scenario.simulate(&scenario.large, Runner::Fast, &how)?;
    Ok(Guarantee::new(scenario.about, check.as_ref(), &simulate, String::new()))
}

/// Commands that show more of these scenarios, each with what it does: first what is not as
/// expected, then how a violation comes about, and then what else there is.
fn next(lines: &[Guarantee]) -> Vec<(String, &'static str)> {
    let unexpected = lines.iter().find(|line| line.agreement == Agreement::Otherwise);
    let shortest = lines.iter().filter(|line| line.agreement == Agreement::AsExpected);
    let shortest = shortest.filter_map(|line| Some((steps(line)?, line))).min_by_key(|it| it.0);
    let failing = lines.iter().find_map(|line| Some((line, line.simulated.first_failing_seed?)));
    let about = |line: &Guarantee, command: &str| format!("{command} {}", line.scenario);
    let commands = [
        unexpected.map(|line| (about(line, "check"), "why this is not as expected")),
        shortest.map(|(_, line)| (about(line, "check"), "the shortest run that breaks it")),
        failing.map(|(line, seed)| {
            (
                format!("{} --seed {seed}", about(line, "replay")),
                "why a run of a larger world fails",
            )
        }),
        Some(("run".to_owned(), "each kind of fault alone, and a page in reports/")),
        lines
            .first()
            .map(|line| (format!("{} --seeds 1000..2000", about(line, "simulate")), "other seeds")),
        Some(("list".to_owned(), "what each scenario is about")),
    ];
    commands.into_iter().flatten().take(COMMANDS).collect()
}

/// The number of steps of the checker's violation. A run of a few steps says the most.
fn steps(line: &Guarantee) -> Option<usize> {
    let checked = line.checked.as_ref()?;
    let is_finite = matches!(checked.verdict, Verdict::Violated(_)) && checked.cycle.is_none();
    checked.steps_to_violation.filter(|steps| is_finite && *steps >= FEW)
}
