//! Plain `seedbed`: model-checks and simulates every scenario, and prints one line for each
//! protocol. This is the quick part of `seedbed run`, and it writes no file.

use seedbed_support::in_order::in_order;
use seedbed_support::plural::{counted, counted_as};

use crate::check::CheckOutcome;
use crate::process::Progress;
use crate::report::document::Section;
use crate::report::guarantees::Guarantee;
use crate::run::{Agreement, Runner};
use crate::scenario::AnyScenario;
use crate::simulate::{Effort, SimulateOptions, Statistics};

use super::args::Overview;
use super::bar::Bar;
use super::extension::Extension;
use super::names::{Problem, Variants, by_protocol, chosen_with_problems, is_broken, properties};
use super::print::coloured;
use super::run::{checked, row, tally};
use super::table::Table;
use super::{Status, UNCHECKED, UsageError, interrupted, layout, program, worst};

/// The number of seeds of each large world.
const SEEDS: u64 = 100;

/// The number of seeds of each large world whose runs are tested to refine the model checker's
/// world.
const REFINED: u64 = 10;

/// The number of commands that the summary suggests.
const COMMANDS: usize = 3;

/// A counterexample with fewer steps is a poor example.
const FEW: usize = 5;

/// The result of one scenario.
struct Outcome<'a> {
    scenario: &'a AnyScenario,
    line: Guarantee,
    /// The full report of each engine whose result makes the scenario unexpected or undecided.
    reports: Vec<String>,
    /// Whether `reports` includes the model checker's report.
    check_differs: bool,
}

/// Prints the verdicts of the selected scenarios, a summary, and what to try next.
pub fn verdicts(
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    extension: Extension,
    options: &Overview,
) -> Status {
    let mut protocols =
        by_protocol(problems, &chosen_with_problems(catalogue, problems, &options.only)?);
    if options.only.is_empty() {
        put_first(&mut protocols, &(extension.featured)(), extension.featured_heading);
    }
    let count: usize = protocols.iter().map(|variants| variants.scenarios.len()).sum();
    warn!(
        "Checking and simulating {}; `{} --help` lists the commands.",
        counted(count, "scenario"),
        program()
    );
    let outcomes = printed_outcomes(&protocols, options)?;
    if outcomes.len() < count {
        return interrupted(outcomes.len(), count, "scenario", UNCHECKED);
    }
    verbatim!("\n{}", layout::paragraph(&summary(&outcomes), layout::width()));
    verbatim!("\nTo see more:\n{}", layout::commands(&next(&outcomes), layout::known_width()));
    Ok(worst(outcomes.iter().map(|outcome| outcome.line.agreement)))
}

/// Moves the protocols of these sections to the front, under one heading.
fn put_first<'a>(protocols: &mut [Variants<'a>], sections: &[Section<'_>], heading: &'a str) {
    let mut moved = 0;
    for name in sections.iter().flat_map(|section| &section.protocols) {
        if let Some(offset) = protocols[moved..].iter().position(|it| it.protocol == *name) {
            protocols[moved..=moved + offset].rotate_right(1);
            protocols[moved].problem = heading;
            moved += 1;
        }
    }
}

/// Runs the scenarios, and prints each line as soon as it and all lines before it are known. After
/// Ctrl-C, there are fewer outcomes than scenarios.
fn printed_outcomes<'a>(
    protocols: &[Variants<'a>],
    options: &Overview,
) -> Result<Vec<Outcome<'a>>, UsageError> {
    let scenarios: Vec<_> = protocols.iter().flat_map(|it| &it.scenarios).copied().collect();
    let table = Table::new(protocols, &["caught"], "proved");
    let bar = Bar::start(scenarios.len());
    let work = |index: usize| {
        let outcome = Outcome::of(scenarios[index], options.verbose);
        bar.advance();
        outcome
    };
    let mut outcomes: Vec<Outcome<'a>> = Vec::new();
    let mut error = None;
    // The index of the current protocol, and that of its first outcome.
    let mut current = 0;
    let mut first = 0;
    in_order(options.threads.count(), scenarios.len(), &Progress::hidden(), work, |result| {
        match result {
            Ok(outcome) => outcomes.push(outcome),
            Err(failure) => error = Some(failure),
        }
        let own = &outcomes[first..];
        if options.verbose {
            bar.suspended(|| own.iter().for_each(|it| verbatim!("{}", it.text())));
            first = outcomes.len();
        } else if own.len() == protocols[current].scenarios.len() {
            bar.suspended(|| {
                if let Some(heading) = table.heading(protocols, current) {
                    verbatim!("{heading}");
                }
                verbatim!("{}", protocol_text(&table, &protocols[current], own));
            });
            (current, first) = (current + 1, outcomes.len());
        }
        error.is_none()
    });
    drop(bar);
    // An unexpected verdict is shown even if its protocol was not finished.
    for outcome in outcomes[first..].iter().filter(|it| !it.is_expected()) {
        verbatim!("{}", outcome.text());
    }
    error.map_or(Ok(outcomes), Err)
}

/// The line of a protocol, and below it every result that is not as expected.
fn protocol_text(table: &Table, variants: &Variants<'_>, outcomes: &[Outcome<'_>]) -> String {
    let broken = outcomes.iter().filter(|it| is_broken(it.scenario)).count();
    let caught = outcomes.iter().filter(|it| it.is_caught()).count();
    let caught = if broken == 0 { "-".to_owned() } else { format!("{caught}/{broken}") };
    let line = table.line(variants, &[&caught], &proved(outcomes));
    let mut lines = vec![highlighted(line, worst(outcomes.iter().map(|it| it.line.agreement)))];
    lines.extend(outcomes.iter().filter(|it| !it.is_expected()).map(Outcome::text));
    lines.join("\n")
}

/// Colours a line unless its status is 0, so that only unexpected results stand out.
fn highlighted(line: String, status: u8) -> String {
    if status == 0 { line } else { coloured(&line, status) }
}

/// The properties that the model checker has proved for some correct variant, or why there are
/// none. A property is left out if an engine unexpectedly found a violation of it.
fn proved<'a>(outcomes: &'a [Outcome<'_>]) -> Vec<&'a str> {
    let correct = || outcomes.iter().filter(|it| !is_broken(it.scenario));
    let mut names = properties(correct().filter(|it| it.is_proved()).map(|it| it.scenario));
    names.retain(|name| !correct().any(|it| it.violates(name)));
    if !names.is_empty() {
        return names;
    }
    vec![if correct().count() == 0 {
        "(no correct variant)"
    } else if correct().any(|it| !it.is_expected()) {
        "(nothing)"
    } else if correct().any(Outcome::is_proved) {
        "(no property declared)"
    } else if correct().any(|it| it.line.checked.is_some()) {
        "(only from a guided start)"
    } else {
        "(only simulated)"
    }]
}

impl<'a> Outcome<'a> {
    /// Checks and simulates a scenario. Unless its row will be printed, the seeds end at the
    /// expected violation, and have no statistics.
    fn of(scenario: &'a AnyScenario, prints_row: bool) -> Result<Self, UsageError> {
        let check = checked(scenario, false)?;
        let refine = if scenario.checkable() { REFINED } else { 0 };
        let how = SimulateOptions { refine, ..SimulateOptions::of(0..SEEDS) };
        let large = scenario.large_settings();
        let line_of =
            |simulate: &_| Guarantee::of(scenario, check.as_ref(), simulate, String::new());
        if !prints_row {
            let until_violated = scenario.expected(&large).violated();
            let effort = Effort { budget: None, statistics: Statistics::Minimal, until_violated };
            let (simulate, _) =
                scenario.simulate_with_spread(&large, Runner::Fast, &how, effort)?;
            let line = line_of(&simulate);
            if line.agreement == Agreement::AsExpected {
                return Ok(Outcome { scenario, line, reports: Vec::new(), check_differs: false });
            }
        }
        let simulate = scenario.run_seeds(&large, Runner::Fast, &how)?;
        let line = line_of(&simulate);
        let check = check.filter(|report| report.agreement != Agreement::AsExpected);
        let mut reports = Vec::from_iter(check.as_ref().map(ToString::to_string));
        if line.agreement != Agreement::AsExpected && simulate.agreement != Agreement::AsExpected {
            reports.push(simulate.to_string());
        }
        Ok(Outcome { scenario, line, reports, check_differs: check.is_some() })
    }

    fn is_expected(&self) -> bool {
        self.line.agreement == Agreement::AsExpected
    }

    /// Whether this is a broken variant whose expected violation was found.
    fn is_caught(&self) -> bool {
        self.is_expected() && is_broken(self.scenario)
    }

    /// Whether the properties hold in every interleaving. A guided search covers only the runs
    /// that begin with its given steps, and a bounded one only those within its bound.
    fn is_proved(&self) -> bool {
        let holds =
            self.line.checked.as_ref().is_some_and(|it| it.verdict == CheckOutcome::Holds.into());
        let has_bound = || self.scenario.instantiate(&self.scenario.small_settings()).has_bound();
        holds && self.is_expected() && !self.scenario.is_guided() && !has_bound()
    }

    fn violates(&self, property: &str) -> bool {
        let checked = self.line.checked.as_ref().and_then(|it| it.verdict.violation());
        checked.is_some_and(|violation| violation.property == property)
            || self.line.simulated.broken.contains_key(property)
    }

    /// The scenario's row, and the full reports if the result is not as expected.
    fn text(&self) -> String {
        let mut lines = vec![highlighted(row(&self.line), self.line.agreement.status())];
        for report in &self.reports {
            let indented = format!("    {}", report.replace('\n', "\n    "));
            lines.push(layout::fitted(&indented, layout::known_width()));
        }
        lines.join("\n")
    }

    /// The number of steps of the model checker's counterexample, if it makes a good example.
    fn example_steps(&self) -> Option<usize> {
        let checked = self.line.checked.as_ref().filter(|_| self.is_expected())?;
        checked.steps_to_violation.filter(|steps| checked.cycle.is_none() && *steps >= FEW)
    }
}

/// What was proved and caught in all, and which scenarios are not as expected.
fn summary(outcomes: &[Outcome<'_>]) -> String {
    let count = |is: &dyn Fn(&Outcome<'_>) -> bool| outcomes.iter().filter(|it| is(it)).count();
    let broken = count(&|it| is_broken(it.scenario));
    let correct = outcomes.len() - broken;
    let mut lines = vec![format!("{}.", tally(outcomes.iter().map(|outcome| &outcome.line)))];
    if correct > 0 {
        let passed = count(&|it| it.is_expected() && !is_broken(it.scenario));
        let proved = count(&|it| it.is_proved() && !is_broken(it.scenario));
        lines.push(format!(
            "Proved: {proved} of {}, in every interleaving of a small configuration.",
            counted(correct, "correct variant")
        ));
        if passed > proved {
            let others = counted_as(passed - proved, "other passes", "others pass");
            lines.push(format!("{others} only in simulation, or from a guided start."));
        }
    }
    if broken > 0 {
        lines.push(format!(
            "Caught: {} of {}, by the model checker or by one of {SEEDS} seeds.",
            count(&|it| it.is_caught()),
            counted(broken, "broken variant")
        ));
    }
    let others = outcomes.iter().filter(|it| !it.is_expected());
    let others: Vec<&str> = others.map(|it| it.scenario.name.as_str()).collect();
    if !others.is_empty() {
        lines.push(format!("Not as expected, or undecided: {}.", others.join(", ")));
    }
    lines.join("\n")
}

/// The commands to try next, each with what it shows. An unexpected verdict comes first, then
/// examples of violations, and then the other commands.
fn next(outcomes: &[Outcome<'_>]) -> Vec<(String, &'static str)> {
    let unexpected = outcomes.iter().find(|it| it.line.agreement == Agreement::Otherwise);
    let examples = outcomes.iter().filter_map(|it| Some((it.example_steps()?, it)));
    let shortest = examples.min_by_key(|(steps, _)| *steps);
    let failing = outcomes.iter().find_map(|it| Some((it, it.line.simulated.first_failing_seed?)));
    let about = |command: &str, it: &Outcome<'_>| format!("{command} {}", it.scenario.name);
    let engine = |it: &Outcome<'_>| if it.check_differs { "check" } else { "simulate" };
    let commands = [
        unexpected.map(|it| (about(engine(it), it), "the unexpected verdict")),
        shortest.map(|(_, it)| (about("check", it), "a shortest counterexample")),
        failing.map(|(it, seed)| {
            (format!("{} --seed {seed}", about("replay", it)), "a failing seed, step by step")
        }),
        Some(("run".to_owned(), "the matrix of faults, in reports/")),
        outcomes.first().map(|it| (about("simulate", it) + " --seeds 1000..2000", "other seeds")),
        Some(("list".to_owned(), "what the scenarios test")),
    ];
    let commands = commands.into_iter().flatten().take(COMMANDS);
    commands.map(|(arguments, what)| (format!("{} {arguments}", program()), what)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prelude::*;

    /// A node that counts its calls.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Counter(u8);

    impl Protocol for Counter {
        types!();

        fn boot(_: &mut Context<Self>) -> Self {
            Counter(0)
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            if let Call(call, ()) = input {
                self.0 = 1;
                ctx.reply(call, ());
            }
        }
    }

    #[test]
    fn featured_protocols_come_first_and_the_others_keep_their_order() {
        let variants = |protocol| Variants { problem: "others", protocol, scenarios: Vec::new() };
        let mut protocols = ["a", "b", "c", "d", "e"].map(variants);
        let sections = [Section::new("One", &["d", "missing"]), Section::new("Two", &["b", "d"])];
        put_first(&mut protocols, &sections, "first");
        let rows = protocols.map(|it| format!("{} {}", it.problem, it.protocol));
        assert_eq!(rows, ["first d", "first b", "others a", "others c", "others e"]);
    }

    /// A property that one correct variant proves and another violates does not count as proved.
    #[test]
    fn an_unexpected_verdict_is_shown_in_full() {
        let counter = |name: &'static str, most: u8| {
            let scenario = Scenario::<Counter>::new().named(name).workload(|_| (NodeId(0), ()));
            scenario.always("small", move |system| system.nodes().all(|node| node.0 <= most))
        };
        let scenarios = crate::scenario::any([counter("toy/good", 1), counter("toy/bad", 0)]);
        let problems = [Problem { name: "", scenarios: &scenarios }];
        let protocols = by_protocol(&problems, &Vec::from_iter(&scenarios));
        let outcomes: Vec<_> =
            scenarios.iter().map(|it| super::Outcome::of(it, false).unwrap()).collect();
        let table = Table::new(&protocols, &["caught"], "proved");
        let text = protocol_text(&table, &protocols[0], &outcomes);
        for part in ["(nothing)", "toy/bad: violated", " calls ", "seed 0: "] {
            assert!(text.contains(part), "no {part:?} in {text}");
        }
        assert!(!text.contains("toy/good"), "{text}");
        assert!(summary(&outcomes).ends_with("Not as expected, or undecided: toy/bad."));
        assert!(next(&outcomes)[0].0.ends_with(" check toy/bad"));
    }
}
