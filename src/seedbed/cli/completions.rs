//! `seedbed completions`: a script with which a shell completes commands, flags, scenarios,
//! settings, objects and models.

use clap::builder::PossibleValuesParser;
use clap::{Arg, Command, ValueHint};
use clap_complete::Shell;
use seedbed_support::sorting::CompactSort;

use crate::judge;
use crate::judge::history::import::Format;
use crate::judge::staleness::MEASURES;
use crate::scenario::AnyScenario;
use crate::world::{SETTINGS, shown_name};

/// The script for a program with this catalogue. The names are in the script, so the shell
/// completes them without a call of the program.
pub fn script(command: Command, shell: Shell, catalogue: &[AnyScenario], program: &str) -> String {
    let (scenarios, settings) = (scenarios(catalogue), settings());
    let complete = |arg: Arg| match arg.get_id().as_str() {
        "scenario" | "globs" | "against" | "only" => arg.value_parser(one_of(&scenarios)),
        "object" => arg.value_parser(PossibleValuesParser::new(judge::recorded::object_names())),
        "model" => arg.value_parser(PossibleValuesParser::new(models())),
        "waive" => {
            arg.value_parser(PossibleValuesParser::new(judge::transactions::anomaly_names()))
        }
        "format" => arg.value_parser(Format::ALL.map(|(name, _)| name)),
        // The hint keeps the shell from adding a space after `nodes=`.
        "set" | "within" => arg.value_parser(one_of(&settings)).value_hint(ValueHint::Other),
        _ => arg,
    };
    let command = command.mut_args(complete);
    let mut command = command.mut_subcommands(|it: Command| it.mut_args(complete));
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, program, &mut script);
    String::from_utf8_lossy(&script).into_owned()
}

/// The scenarios, and before its variants each protocol.
fn scenarios(catalogue: &[AnyScenario]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for scenario in catalogue {
        let protocol = scenario.name.split('/').next().unwrap_or_default();
        if names.iter().all(|name| name != protocol) {
            names.push(protocol.to_owned());
        }
        if scenario.name != protocol {
            names.push(scenario.name.clone());
        }
    }
    names
}

/// The values of `judge --model`: consistency models, staleness measures and isolation levels.
fn models() -> Vec<&'static str> {
    let mut names = vec!["all"];
    names.extend(judge::models().iter().map(|model| model.name));
    names.extend(judge::recorded::object_models().map(|meaning| meaning.model));
    names.extend(MEASURES.iter().map(|measure| measure.name));
    names.extend(judge::transactions::models().map(|level| level.name));
    names.compact_sort();
    names.dedup();
    names
}

/// What `--set` may begin with: `nodes=`, and so on.
fn settings() -> Vec<String> {
    SETTINGS.iter().map(|row| format!("{}=", shown_name(row.name))).collect()
}

/// Clap wants names that last as long as the program, which ends after this script.
fn one_of(names: &[String]) -> PossibleValuesParser {
    PossibleValuesParser::new(names.iter().map(|name| &*name.clone().leak()))
}
