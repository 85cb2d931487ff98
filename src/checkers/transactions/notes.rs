//! The lines that follow the verdicts of isolation levels.

use super::anomaly::Violations;
use super::census;
use super::flaws::Tally;
use super::options::Options;
use super::shape::{CYCLE_NAMES, Class};
use crate::judgement::Judgement;

/// What the verdicts take for granted.
pub(super) fn on_options(options: &Options) -> impl Iterator<Item = String> {
    let linearizable = options.linearizable_keys.then_some("linearizable");
    let assumed = linearizable.or(options.sequential_keys.then_some("sequentially consistent"));
    let assumed = assumed.map(|model| format!("Each key by itself is assumed to be {model}."));
    let waived = (!options.waived.is_empty())
        .then(|| format!("The verdicts leave out what is waived: {}.", options.waived.join(", ")));
    assumed.into_iter().chain(waived)
}

/// Explains a violated level whose name some databases use for a weaker one. The facts are those of
/// Martin Kleppmann's Hermitage, but for InnoDB: see `docs/histories/transactions.md`.
pub(super) fn on_names_of_levels(violations: &Violations) -> Option<String> {
    let is_violated_by = |model: &str, first: Class| {
        let names = CYCLE_NAMES[first as usize..].as_flattened();
        violations.get(model).is_some_and(|anomaly| names.contains(&anomaly.name.as_str()))
    };
    let meaning = if is_violated_by("repeatable-read", Class::Single) {
        "PostgreSQL's \"repeatable read\" is snapshot-isolation, and InnoDB's is \
         read-committed"
    } else if is_violated_by("serializable", Class::G2) {
        "PostgreSQL's \"repeatable read\" and Oracle's \"serializable\" are snapshot-isolation"
    } else {
        return None;
    };
    Some(format!("The levels are Adya's: {meaning}."))
}

/// Lists each kind of anomaly with its count, and adds an example of each kind that is not waived.
pub(super) fn list_anomalies(
    mut tallies: Vec<Tally>,
    options: &Options,
    judgement: &mut Judgement,
) {
    for anomaly in &judgement.anomalies {
        census::include(&mut tallies, anomaly.clone());
    }
    if !tallies.is_empty() {
        judgement.notes.push("Anomalies found, by kind:".to_owned());
    }
    for Tally { example, count } in tallies {
        let is_waived = options.waives(&example);
        let waived = if is_waived { ", waived" } else { "" };
        let bound = if example.cycle.is_empty() { "" } else { " or more" };
        let lines = example.transactions.iter().filter_map(|member| member.line);
        let place = match &Vec::from_iter(lines.map(|line| line.to_string()))[..] {
            [] => String::new(),
            [line] => format!(" (see line {line})"),
            lines => format!(" (see lines {})", lines.join(", ")),
        };
        judgement.notes.push(format!("  {}: {count}{bound}{waived}{place}", example.label()));
        if !is_waived && !judgement.anomalies.contains(&example) {
            judgement.anomalies.push(example);
        }
    }
}
