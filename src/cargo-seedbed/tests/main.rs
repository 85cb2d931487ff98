//! Tests of `cargo seedbed`, on the crate in `fixture`. This program also acts as that command.

mod agreement;
mod bad_input;
mod commands;
mod corpus;
mod evidence;
mod failures;
mod help;
mod native;
mod project;
mod reports;
mod timing;
mod together;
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
    if seedbed_supervisor::IS_SUPPORTED {
        trial.with_ignored_flag(is_slow)
    } else {
        trial.with_ignored_flag(true).with_kind("needs Linux")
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
        commands::a_pass_without_a_native_run_says_so,
        commands::native_runs_spoil_no_report_and_their_leftovers_are_named,
        help::each_help_has_examples_and_short_options_in_groups,
        evidence::a_constructor_hides_no_test_and_runs_only_in_the_simulation,
        evidence::a_custom_harness_runs_what_it_runs_under_cargo,
        native::each_change_of_a_native_run_is_named_and_ends_the_loop,
        native::a_test_that_is_too_long_keeps_its_file,
        native::a_flaky_test_with_long_sleeps_starts_no_native_run,
        native::an_interrupted_native_run_may_clean_up,
        native::no_process_outlives_a_killed_command,
        native::all_runs_have_the_users_temporary_folder,
        reports::a_shell_reads_any_words_back_from_a_printed_command,
        reports::a_replay_repeats_a_script_of_two_lines_and_tells_another_failure,
        reports::other_output_with_the_same_status_gets_a_note,
        reports::another_panic_is_not_reproduced,
        reports::a_trace_of_version_1_replays_under_its_own_rules,
        reports::a_report_that_is_lost_is_an_error,
        reports::junit_tells_a_failure_from_a_test_without_a_verdict,
        reports::a_likely_cause_needs_a_run_that_passes_without_it,
        timing::only_a_delay_within_the_bound_makes_a_test_flaky,
        timing::an_option_sets_the_date_and_a_trace_keeps_it,
        verdicts::a_plain_test_needs_one_seed_and_keeps_its_attributes,
        verdicts::a_test_that_never_ends_has_not_passed,
    ];
    let slow = tests![
        commands::a_native_run_leaves_no_daemon,
        commands::a_listing_of_the_temporary_folder_has_no_private_files,
        commands::preemptions_reach_a_program_that_a_shell_forks_and_executes,
        commands::symbolic_links_lead_to_the_private_files_as_they_do_natively,
        failures::a_run_that_is_far_longer_than_the_first_is_no_hang,
        failures::a_race_is_found_replayed_debugged_and_kept,
        failures::a_trace_of_the_other_processor_guards,
        failures::a_hang_has_the_stacks_of_all_threads_and_its_fix_passes,
        agreement::nightly_cargo_nextest_and_seedbed_run_the_same_tests_with_the_same_verdicts,
        evidence::an_early_exit_is_vacuous,
        evidence::the_settings_of_cargo_and_libtest_apply,
        native::a_native_run_is_killed_if_it_is_blocked_but_not_if_it_is_slow,
        native::a_native_run_that_waits_for_a_server_may_restore_its_file,
        reports::a_blocked_run_has_its_stacks_and_is_not_said_to_sleep,
        timing::a_test_that_passes_only_on_a_slow_machine_is_a_difference,
        timing::seeds_vary_addresses_and_the_readings_of_the_clock,
        timing::a_report_names_the_least_delay_and_its_place,
        timing::a_test_with_few_seeds_still_gets_its_first_delays,
        timing::a_kept_trace_finds_its_event_after_an_edit_has_added_others,
        timing::seeds_go_to_the_tests_where_they_can_pay,
        timing::a_failure_is_brief_and_its_cause_is_reported_once,
        together::the_seed_decides_the_order_unless_tests_run_one_at_a_time,
        together::an_option_or_nextest_keeps_the_tests_apart,
        together::a_clash_shrinks_to_its_tests_and_names_what_they_share,
        together::a_race_between_tests_is_found_and_kept,
        together::a_clash_may_need_a_delay,
        together::tests_together_have_their_own_limits,
        verdicts::random_bytes_get_all_seeds_and_the_same_result_on_any_number_of_cores,
        verdicts::a_test_has_its_folder_and_variables_and_changes_nothing,
        verdicts::native_runs_tell_a_difference_from_a_flaky_test,
        verdicts::no_simulated_run_sees_what_a_native_run_edits,
    ];
    let trials = quick.map(|it| trial(it, false)).into_iter().chain(slow.map(|it| trial(it, true)));
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}
