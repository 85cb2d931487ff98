//! `seedbed list`: an overview of the protocols, or the details of some scenarios.

use seedbed_support::plural::counted;
use serde_json::json;

use crate::scenario::AnyScenario;

use super::args::List;
use super::names::{Problem, Variants, by_protocol, chosen_with_problems, is_broken, properties};
use super::table::Table;
use super::{Status, layout, program};

/// Up to this many scenarios fit on a screen, so they need no overview.
const FEW: usize = 6;

/// Prints the overview, or the scenarios if some are named, they are few, or `--verbose` is given.
pub fn list(catalogue: &[AnyScenario], problems: &[Problem<'_>], options: &List) -> Status {
    let scenarios = chosen_with_problems(catalogue, problems, &options.globs)?;
    if options.json {
        let rows: Vec<_> = scenarios.into_iter().map(in_json).collect();
        verbatim!("{}", json!({ "scenarios": rows }));
    } else if options.verbose || !options.globs.is_empty() || scenarios.len() <= FEW {
        for scenario in scenarios {
            verbatim!("{}", layout::fitted(&details(scenario), layout::known_width()));
        }
    } else {
        overview(&by_protocol(problems, &scenarios), scenarios.len());
    }
    Ok(0)
}

fn overview(protocols: &[Variants<'_>], scenarios: usize) {
    let table = Table::new(protocols, &["correct", "broken"], "properties");
    for (index, variants) in protocols.iter().enumerate() {
        if let Some(heading) = table.heading(protocols, index) {
            verbatim!("{heading}");
        }
        let all = || variants.scenarios.iter().copied();
        let broken = all().filter(|scenario| is_broken(scenario)).count();
        let (correct, broken) = ((all().count() - broken).to_string(), broken.to_string());
        let mut names = properties(all());
        if all().any(|scenario| ill_formed(scenario).is_some()) {
            names.insert(0, "ILL-FORMED");
        } else if names.is_empty() {
            names.push("(none declared)");
        }
        verbatim!("{}", table.line(variants, &[&correct, &broken], &names));
    }
    let summary = format!(
        "\n{} in {}. A scenario is a correct variant of a protocol, or a broken one that must \
         violate a property. To see more:",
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
    }
    let settings = scenario.declared_settings();
    if scenario.checkable() {
        lines.push(format!("  checked:   {}", settings.small));
    }
    lines.push(format!("  simulated: {}", settings.large));
    lines.join("\n")
}

fn in_json(scenario: &AnyScenario) -> serde_json::Value {
    let (protocol, variant) = scenario.name.split_once('/').unwrap_or((&scenario.name, ""));
    let mut row = json!({
        "scenario": scenario.name, "protocol": protocol, "variant": variant,
        "about": scenario.about, "checkable": scenario.checkable(), "small": scenario.small,
        "large": scenario.large, "settings": scenario.declared_settings(),
        "expected": scenario.expected(&scenario.small_settings()).to_string(),
        "properties": scenario.property_names(&scenario.small_settings()),
    });
    if let Some(reason) = ill_formed(scenario) {
        row["ill_formed"] = json!(reason);
    }
    row
}

fn ill_formed(scenario: &AnyScenario) -> Option<String> {
    scenario.instantiate(&scenario.small_settings()).ill_formed.as_ref().map(ToString::to_string)
}
