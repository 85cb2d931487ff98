//! `seedbed list`: an overview of the protocols, or the details of some scenarios.

use seedbed_support::plural::counted;
use serde_json::json;

use crate::run::checked_properties::{checked_properties, quoted};
use crate::scenario::AnyScenario;

use super::args::List;
use super::names::{
    Problem, Summary, Variants, by_protocol, chosen_with_problems, is_broken, properties,
};
use super::{Status, layout, program};

/// The maximum number of scenarios that fit on a screen, and so need no overview.
const FEW: usize = 6;

/// The minimum number of columns for the properties of a protocol, on a further line if need be.
const PROPERTIES_ROOM_MIN: usize = 24;

/// Prints the overview, or the scenarios if some are named, they are few, or `--verbose` is given.
pub fn list(
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    summary: Summary,
    options: &List,
) -> Status {
    let scenarios = chosen_with_problems(catalogue, problems, &options.globs)?;
    let summary_of = |scenario: &AnyScenario| {
        let so_far = catalogue.iter().rev().skip_while(|it| it.name != scenario.name);
        let own = so_far.filter(|it| it.protocol() == scenario.protocol());
        own.map(|it| &*it.name).find_map(summary)
    };
    if options.output.json {
        let rows: Vec<_> = scenarios.into_iter().map(|it| in_json(it, summary_of(it))).collect();
        verbatim!("{}", json!({ "scenarios": rows }));
    } else if options.verbose || !options.globs.is_empty() || scenarios.len() <= FEW {
        let mut shown = None;
        for (index, scenario) in scenarios.into_iter().enumerate() {
            let sentence = summary_of(scenario);
            if sentence != shown
                && let Some(sentence) = sentence
            {
                let gap = if index == 0 { "" } else { "\n" };
                let heading = format!("{}: {sentence}", scenario.protocol());
                let heading = layout::fitted(&heading, layout::known_width());
                verbatim!("{gap}\x1b[1m{heading}\x1b[0m\n");
            }
            shown = sentence;
            verbatim!("{}", layout::fitted(&details(scenario), layout::known_width()));
        }
    } else {
        let protocols = by_protocol(problems, &scenarios);
        verbatim!("{}", overview(&protocols, summary, layout::width()));
        footer(&protocols, scenarios.len());
    }
    Ok(0)
}

/// The protocols under their problems. Beside each name is what the protocol is, if the program
/// says so, and then a line with its variants and properties.
fn overview(protocols: &[Variants<'_>], summary: Summary, width: usize) -> String {
    let column = 4 + protocols.iter().map(|it| layout::length(it.protocol)).max().unwrap_or(0);
    let (mut lines, mut problem) = (Vec::new(), "");
    for variants in protocols {
        if std::mem::replace(&mut problem, variants.problem) != variants.problem {
            let gap = if lines.is_empty() { "" } else { "\n" };
            lines.push(format!("{gap}\x1b[1m{problem}\x1b[0m"));
        }
        let sentences = variants.scenarios.iter().filter_map(|it| summary(&it.name));
        let mut texts = Vec::from_iter(sentences.map(str::to_owned));
        // On a narrow terminal, the texts begin below the name.
        let is_beside = 2 * column <= width;
        let indent = if is_beside { column } else { 4 };
        texts.push(variants_and_properties(variants, width - indent));
        let mut label = format!("  {}", variants.protocol);
        if !is_beside {
            lines.push(std::mem::take(&mut label));
        }
        for text in texts {
            lines.push(layout::labelled(&std::mem::take(&mut label), &text, indent, width));
        }
    }
    lines.join("\n")
}

/// The numbers of a protocol's variants, and as many of its properties as fit into `room` columns.
fn variants_and_properties(variants: &Variants<'_>, room: usize) -> String {
    let all = || variants.scenarios.iter().copied();
    let broken = all().filter(|scenario| is_broken(scenario)).count();
    let counts = format!("{} correct, {broken} broken: ", all().count() - broken);
    let mut names = properties(all());
    if all().any(|scenario| ill_formed(scenario).is_some()) {
        names.insert(0, "ILL-FORMED");
    } else if names.is_empty() {
        names.push("(no property declared)");
    }
    let room = room.saturating_sub(counts.len()).max(PROPERTIES_ROOM_MIN);
    counts + &layout::abridged(&names, room)
}

fn footer(protocols: &[Variants<'_>], scenarios: usize) {
    let summary = format!(
        "\n{} in {}. A scenario is a correct variant of a protocol, or a broken one that must \
         violate a property. Each protocol's entry counts both, and names its properties. To see \
         more:",
        counted(protocols.len(), "protocol"),
        counted(scenarios, "scenario")
    );
    verbatim!("{}", layout::paragraph(&summary, layout::width()));
    let commands = [
        (format!("{} list {}", program(), protocols[0].protocol), "the scenarios of one protocol"),
        (format!("{} list --verbose", program()), "all scenarios"),
    ];
    verbatim!("{}", layout::commands(&commands, layout::known_width()));
}

fn details(scenario: &AnyScenario) -> String {
    let mut lines = vec![
        match scenario.about {
            "" => scenario.name.clone(),
            about => format!("{}: {about}", scenario.name),
        },
        format!("  expected: {}", scenario.expected(&scenario.small_settings())),
    ];
    if let Some(reason) = ill_formed(scenario) {
        lines.push(format!("  ill-formed: {reason}"));
    } else {
        let properties = checked_properties(&scenario.instantiate(&scenario.small_settings()));
        lines.push(format!("  properties: {}", quoted(&properties)));
    }
    let settings = scenario.declared_settings();
    if scenario.checkable() {
        lines.push(format!("  checked:   {}", settings.small));
    }
    lines.push(format!("  simulated: {}", settings.large));
    lines.join("\n")
}

fn in_json(scenario: &AnyScenario, summary: Option<&str>) -> serde_json::Value {
    let (protocol, variant) = scenario.name.split_once('/').unwrap_or((&scenario.name, ""));
    let mut row = json!({
        "scenario": scenario.name, "protocol": protocol, "variant": variant,
        "about": scenario.about, "checkable": scenario.checkable(), "small": scenario.small,
        "large": scenario.large, "settings": scenario.declared_settings(),
        "expected": scenario.expected(&scenario.small_settings()).to_string(),
        "properties": scenario.property_names(&scenario.small_settings()),
    });
    if let Some(summary) = summary {
        row["summary"] = json!(summary);
    }
    if let Some(reason) = ill_formed(scenario) {
        row["ill_formed"] = json!(reason);
    }
    row
}

fn ill_formed(scenario: &AnyScenario) -> Option<String> {
    scenario.instantiate(&scenario.small_settings()).ill_formed.as_ref().map(ToString::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prelude::*;

    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Idle;

    impl Protocol for Idle {
        types!();

        fn boot(_: &mut Context<Self>) -> Self {
            Idle
        }

        fn step(&mut self, _: Input<Self>, _: &mut Context<Self>) {}
    }

    /// A user's crate has neither problems nor sentences.
    #[test]
    fn a_protocol_without_a_sentence_has_one_line() {
        let idle = |name: &'static str| {
            let scenario = Scenario::<Idle>::new().named(name).workload(|_| (NodeId(0), ()));
            scenario.always("idle", |_| true)
        };
        let scenarios = crate::scenario::any(["toy/a", "toy/b", "other/a"].map(idle));
        let problems = [Problem { name: "", scenarios: &scenarios }];
        let protocols = by_protocol(&problems, &Vec::from_iter(&scenarios));
        let expected = "  toy    2 correct, 0 broken: idle\n  other  1 correct, 0 broken: idle";
        assert_eq!(overview(&protocols, |_| None, 80), expected);
        assert_eq!(in_json(&scenarios[0], None).get("summary"), None);
    }
}
