//! The command line with the built-in models, and with the command for programs.

use std::process::ExitCode;

fn main() -> ExitCode {
    let mut extension = seedbed_programs::extension();
    extension.summary = models::overview::summary;
    extension.featured = models::overview::consistency_models;
    seedbed::cli::main_with_extension(models::families(), &models::tested_bugs(), extension)
}
