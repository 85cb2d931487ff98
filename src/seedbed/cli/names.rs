//! Selects scenarios by name, groups them by problem and protocol, and suggests names.

use std::slice;

use seedbed_support::spelling::closest;
use wildmatch::WildMatch;

use crate::scenario::AnyScenario;

use super::{UsageError, program};

/// The maximum number of names that an error suggests.
const SUGGESTIONS_MAX: usize = 12;

/// See [`Extension::summary`](super::extension::Extension::summary).
pub type Summary = fn(&str) -> Option<&'static str>;

/// A problem, such as `locks`, with the scenarios of the protocols that solve it.
pub struct Problem<'a> {
    /// The heading in overviews; empty if the program does not group its protocols.
    pub name: &'a str,
    pub scenarios: &'a [AnyScenario],
}

/// The selected variants of one protocol: one line of an overview.
pub struct Variants<'a> {
    pub problem: &'a str,
    pub protocol: &'a str,
    pub scenarios: Vec<&'a AnyScenario>,
}

/// The scenarios that match the patterns; all of them if there is no pattern.
pub fn chosen<'a>(
    catalogue: &'a [AnyScenario],
    globs: &[String],
) -> Result<Vec<&'a AnyScenario>, UsageError> {
    let matches = |glob: &str, scenario: &AnyScenario| {
        (scenario.model.is_none() || glob.contains('@'))
            && (WildMatch::new(glob).matches(&scenario.name) || scenario.protocol() == glob)
    };
    if let Some(unmatched) =
        globs.iter().find(|glob| !catalogue.iter().any(|scenario| matches(glob, scenario)))
    {
        return Err(unknown(catalogue, unmatched));
    }
    let wanted = |scenario: &&AnyScenario| {
        globs.is_empty() && scenario.model.is_none()
            || globs.iter().any(|glob| matches(glob, scenario))
    };
    Ok(catalogue.iter().filter(wanted).collect())
}

/// The scenarios that the patterns select, where the name of a problem selects all its scenarios.
pub fn chosen_with_problems<'a>(
    catalogue: &'a [AnyScenario],
    problems: &[Problem<'_>],
    globs: &[String],
) -> Result<Vec<&'a AnyScenario>, UsageError> {
    let mut expanded = Vec::new();
    for glob in globs {
        let named = problems.iter().filter(|it| !it.name.is_empty() && it.name == glob);
        let before = expanded.len();
        expanded.extend(named.flat_map(|it| it.scenarios).map(|scenario| scenario.name.clone()));
        // A protocol may have the name of its problem, and then keeps its meaning.
        if expanded.len() == before || chosen(catalogue, slice::from_ref(glob)).is_ok() {
            expanded.truncate(before);
            expanded.push(glob.clone());
        }
    }
    chosen(catalogue, &expanded).map_err(|error| {
        globs.iter().find_map(|glob| misspelt_problem(catalogue, problems, glob)).unwrap_or(error)
    })
}

/// The error for a name that resembles a problem, and no scenario.
fn misspelt_problem(
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    name: &str,
) -> Option<UsageError> {
    let names = problems.iter().map(|problem| problem.name).filter(|name| !name.is_empty());
    let meant = closest(name, names).filter(|meant| *meant != name)?;
    let is_unknown = chosen(catalogue, &[name.to_owned()]).is_err();
    (is_unknown && suggestions(catalogue, name).is_empty())
        .then(|| UsageError(format!("there is no problem `{name}`; did you mean `{meant}`?")))
}

/// Groups the selected scenarios by protocol, in the order of the problems.
pub fn by_protocol<'a>(problems: &[Problem<'a>], selected: &[&AnyScenario]) -> Vec<Variants<'a>> {
    let mut groups: Vec<Variants<'a>> = Vec::new();
    for &Problem { name: problem, scenarios } in problems {
        for scenario in scenarios.iter().filter(|it| selected.iter().any(|s| s.name == it.name)) {
            let protocol = scenario.protocol();
            match groups.iter_mut().find(|it| (it.problem, it.protocol) == (problem, protocol)) {
                Some(group) => group.scenarios.push(scenario),
                None => groups.push(Variants { problem, protocol, scenarios: vec![scenario] }),
            }
        }
    }
    groups
}

/// Whether a scenario is a broken variant: it is expected to violate a property.
pub fn is_broken(scenario: &AnyScenario) -> bool {
    [&scenario.small_settings(), &scenario.large_settings()]
        .iter()
        .any(|it| scenario.expected(it).violated().is_some())
}

/// The names of the properties of some scenarios, each once, in the order of their declaration.
pub fn properties<'a>(scenarios: impl Iterator<Item = &'a AnyScenario>) -> Vec<&'static str> {
    distinct(scenarios.flat_map(|scenario| scenario.property_names(&scenario.small_settings())))
}

fn distinct<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = Vec::new();
    for name in names {
        if !seen.contains(&name) {
            seen.push(name);
        }
    }
    seen
}

/// The error for a name that matches no scenario and no protocol.
fn unknown(catalogue: &[AnyScenario], name: &str) -> UsageError {
    let hint = match &suggestions(catalogue, name)[..] {
        [] => format!("`{} list` shows all protocols", program_name()),
        similar => format!("did you mean {}?", alternatives(similar)),
    };
    UsageError(format!("there is no scenario `{name}`; {hint}"))
}

/// Names of which the user may choose one.
fn alternatives(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    match &quoted[..] {
        all if all.len() > SUGGESTIONS_MAX => {
            let (first, more) = (all[..SUGGESTIONS_MAX].join(", "), all.len() - SUGGESTIONS_MAX);
            format!("{first}, or one of {more} more")
        }
        [others @ .., last] if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        all => all.concat(),
    }
}

/// The error for a word that is no name, but occurs in the descriptions of protocols, or else in
/// those of scenarios. A word that is a variant, or part of a protocol's name, means that name.
pub fn described(
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    summary: Summary,
    word: &String,
) -> Option<UsageError> {
    let is_known = chosen_with_problems(catalogue, problems, slice::from_ref(word)).is_ok();
    let lower = word.to_lowercase();
    let is_named = |it: &AnyScenario| {
        it.protocol().contains(&lower) || it.name.ends_with(&format!("/{lower}"))
    };
    if is_known || catalogue.iter().any(is_named) {
        return None;
    }
    let scenarios = || catalogue.iter().filter(|it| it.model.is_none());
    let protocols = scenarios().filter(|it| summary(&it.name).is_some_and(|it| has(it, &lower)));
    let mut meant = distinct(protocols.map(AnyScenario::protocol));
    if meant.is_empty() {
        meant.extend(scenarios().filter(|it| has(it.about, &lower)).map(|it| &*it.name));
    }
    let whose = match meant.len() {
        0 => return None,
        1 => "whose description has",
        _ => "whose descriptions have",
    };
    let containing = scenarios().map(|it| &*it.name).filter(|name| name.contains(&lower));
    let others = match &Vec::from_iter(containing.filter(|name| !meant.contains(name)))[..] {
        [] => String::new(),
        names => format!(", or else {}", alternatives(names)),
    };
    let meant = alternatives(&meant);
    Some(UsageError(format!(
        "there is no scenario `{word}`; did you mean {meant}, {whose} that word{others}?"
    )))
}

/// Whether a text has a word or a phrase, which is given in lower case.
fn has(text: &str, phrase: &str) -> bool {
    let text = text.to_lowercase();
    text.match_indices(phrase).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + phrase.len()..].starts_with(char::is_alphanumeric)
    })
}

/// The name of this program without its folder.
pub fn program_name() -> String {
    let program = program();
    let file = program.rsplit(std::path::is_separator).next().unwrap_or_default();
    file.strip_suffix(std::env::consts::EXE_SUFFIX).unwrap_or(file).to_owned()
}

/// The names that the user may have meant. The first rule that finds any decides: protocols that
/// contain the name and variants that have it, then scenarios that contain it, and then spelling
/// mistakes.
fn suggestions<'a>(catalogue: &'a [AnyScenario], name: &str) -> Vec<&'a str> {
    let word = name.trim_matches('*').to_lowercase();
    if word.is_empty() {
        return Vec::new();
    }
    let scenarios = || catalogue.iter().filter(|it| it.model.is_none() || name.contains('@'));
    let names = || scenarios().map(|scenario| scenario.name.as_str());
    let protocols = || scenarios().map(AnyScenario::protocol);
    let variant = |name: &'a str| name.split_once('/').map(|(_, variant)| variant);
    let with_variant = |wanted: &str| distinct(names().filter(|it| variant(it) == Some(wanted)));
    let contains = |name: &&str| name.to_lowercase().contains(&word);
    let of_protocol = name.split_once('/').map(|(protocol, _)| protocol);
    let rules = [
        [distinct(protocols().filter(contains)), with_variant(&word)].concat(),
        distinct(names().filter(contains)),
        Vec::from_iter(closest(&word, names().chain(protocols()))),
        closest(&word, names().filter_map(variant)).map(with_variant).unwrap_or_default(),
        distinct(scenarios().filter(|it| Some(it.protocol()) == of_protocol).map(|it| &*it.name)),
    ];
    rules.into_iter().find(|names| !names.is_empty()).unwrap_or_default()
}

/// The error of another package's command. If the user has given `test` a scenario in place of a
/// program, the error names the commands for scenarios instead.
pub fn explained(
    error: String,
    matches: &clap::ArgMatches,
    catalogue: &[AnyScenario],
) -> UsageError {
    let words =
        matches.subcommand_matches("test").and_then(|it| it.try_get_many("command").ok()?);
    let is_program = |name: &str| {
        let folders = std::env::var_os("PATH").unwrap_or_default();
        std::path::Path::new(name).is_file()
            || std::env::split_paths(&folders).any(|folder| folder.join(name).is_file())
    };
    let is_scenario = |name: &&String| {
        catalogue.iter().any(|it| it.name == **name || it.protocol() == *name) && !is_program(name)
    };
    let Some(name) = words.and_then(|mut words| words.next()).filter(is_scenario) else {
        return UsageError(error);
    };
    UsageError(format!(
        "`{name}` is a scenario, and `test` runs programs and cluster files: use `check {name}` or \
         `simulate {name}`"
    ))
}
