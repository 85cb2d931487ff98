//! The rows of the table as the arguments of a command.

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches};

use super::table::{Row, Type, Values};

/// Whether the command line has the option with this id.
pub fn is_given(matches: &ArgMatches, id: &str) -> bool {
    matches.ids().any(|known| known == id)
        && matches.value_source(id) == Some(ValueSource::CommandLine)
}

impl Row {
    /// The option as an argument, whose id is its name. A command may replace its help and its
    /// default.
    pub fn argument(&'static self) -> Arg {
        let mut argument = Arg::new(self.name)
            .long(self.name)
            .aliases(self.old_name)
            .short(self.short)
            .value_name(self.value_name)
            .default_values(self.default)
            .help(self.help);
        if let Some((summary, _)) = self.help.split_once("\n\n") {
            argument = argument.help(summary).long_help(self.help);
        }
        argument = match self.value_type {
            Type::Choice(choices) | Type::Choices(choices) => {
                let all = choices().into_iter();
                let values = all.map(|it| PossibleValue::new(it.name).hide(it.is_alias));
                argument.value_parser(PossibleValuesParser::new(values))
            }
            _ => argument.value_parser(|text: &str| self.set(&mut Values::default(), text)),
        };
        match self.value_type {
            Type::Flag => {
                argument.num_args(0..=1).require_equals(true).default_missing_value("true")
            }
            Type::Names | Type::Choices(_) => {
                argument.action(ArgAction::Append).value_delimiter(',')
            }
            Type::Quantity | Type::Choice(_) => argument,
        }
    }

    /// Sets the value that the command has for this option, which may be its default.
    pub fn read(&self, matches: &ArgMatches, values: &mut Values) {
        if let Some(words) = matches.get_raw(self.name) {
            let text = Vec::from_iter(words.map(|word| word.to_string_lossy())).join(",");
            self.set(values, &text).expect("clap has checked the value");
        }
    }
}

impl Values {
    /// The values that a command line has for these `rows`.
    pub fn of(matches: &ArgMatches, rows: impl IntoIterator<Item = &'static Row>) -> Values {
        let mut values = Values::default();
        rows.into_iter().for_each(|row| row.read(matches, &mut values));
        values
    }
}
