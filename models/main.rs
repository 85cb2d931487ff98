//! The command line with the built-in models, and with the commands for programs.

use std::process::ExitCode;

fn main() -> ExitCode {
    let mut extension = seedbed_programs::extension();
    extension.augment = |command| {
        (seedbed_programs::extension().augment)(command).subcommand(cargo_seedbed::stress_command())
    };
    extension.run = |matches| match matches.subcommand()? {
        ("stress", matches) => Some(cargo_seedbed::run_stress(matches)),
        _ => (seedbed_programs::extension().run)(matches),
    };
    extension.summary = models::overview::summary;
    extension.featured = models::overview::consistency_models;
    seedbed::cli::main_with_extension(models::families(), &models::tested_bugs(), extension)
}
