//! Tests of `cargo seedbed`, on the crate in `fixture`. This program also acts as that command.

mod bad_input;
mod commands;
mod failures;
mod help;
mod project;
mod verdicts;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

macro_rules! tests {
    ($($test:path,)*) => { [$((stringify!($test), $test as fn())),*] };
}

fn trial((name, test): (&str, fn()), is_slow: bool) -> Trial {
    let trial = Trial::test(name.replace(char::is_whitespace, ""), move || {
        test();
        Ok(())
    });
    match seedbed_supervisor::IS_SUPPORTED {
        true => trial.with_ignored_flag(is_slow),
        false => trial.with_ignored_flag(true).with_kind("needs Linux"),
    }
}

fn main() -> ExitCode {
    if std::env::var_os(project::AS_COMMAND).is_some() {
        return cargo_seedbed::main();
    }
    let quick = tests![
        bad_input::bad_input_names_its_cause,
        bad_input::an_interrupt_reports_the_results_so_far,
        commands::a_write_outside_the_folder_is_named_and_blames_no_later_run,
        commands::shards_divide_the_seeds,
        commands::the_output_is_a_pipe_in_native_runs_too,
        commands::a_native_run_leaves_no_daemon,
        commands::a_pass_without_a_native_run_says_so,
        commands::native_runs_spoil_no_report_and_their_leftovers_are_named,
        help::each_help_has_examples_and_short_options_in_groups,
        verdicts::a_plain_test_needs_one_seed_and_keeps_its_attributes,
        verdicts::a_test_has_its_folder_and_variables_and_changes_nothing,
        verdicts::native_runs_tell_a_difference_from_a_flaky_test,
        verdicts::random_bytes_get_all_seeds_and_the_same_result_on_any_number_of_cores,
        verdicts::a_test_that_never_ends_has_not_passed,
    ];
    let slow = tests![
        commands::preemptions_reach_a_program_that_a_shell_forks_and_executes,
        commands::symbolic_links_lead_to_the_private_files_as_they_do_natively,
        failures::a_run_that_is_far_longer_than_the_first_is_no_hang,
        failures::a_race_is_found_replayed_debugged_and_kept,
        failures::a_trace_of_the_other_processor_guards,
        failures::a_hang_has_the_stacks_of_all_threads_and_its_fix_passes,
        verdicts::no_simulated_run_sees_what_a_native_run_edits,
    ];
    let trials = quick.map(|it| trial(it, false)).into_iter().chain(slow.map(|it| trial(it, true)));
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}
