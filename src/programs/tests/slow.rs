//! The tests that `cargo test` leaves to `.ci/run`, because each takes several seconds.

use libtest_mimic::Trial;

const SLOW: &[&str] = &[
    // aimed.rs
    "a_crash_falls_between_an_answer_and_its_write",
    "a_first_boot_and_a_recovery_are_hit_unless_they_are_spared",
    "a_program_is_crashed_between_two_calls",
    "a_run_with_a_spared_point_replays",
    "a_seed_has_the_same_aimed_faults_alone_in_a_range_and_in_a_shard",
    "a_segmentation_fault_after_a_disk_error_is_a_violation",
    "a_server_may_exit_at_a_disk_error_but_may_not_repeat_a_failed_sync",
    "aimed_faults_keep_to_their_targets",
    "keep_going_groups_failures_by_their_points",
    // bad_clusters.rs
    "a_wrong_program_ends_the_test",
    // bad_input.rs
    "a_misbehaving_program_is_named_with_its_step",
    "no_process_outlives_a_test_that_is_killed_while_its_nodes_start",
    "no_process_outlives_an_interrupted_or_killed_test",
    // clusters.rs
    "a_cache_is_linearizable_under_all_faults_unless_it_falls_back",
    "a_digest_depends_on_neither_folder_nor_path_nor_threads",
    "a_fault_counts_only_if_a_call_could_show_its_effect",
    "a_run_without_evidence_is_vacuous",
    "a_server_must_get_ready_again",
    "a_trace_is_shrunk_and_runs_only_if_confirmed",
    "clients_may_print_their_own_history",
    "each_workload_passes_a_durable_store_and_catches_one_that_does_not_sync",
    "faults_hit_only_their_targets",
    "last_reads_are_not_taken_for_final_ones",
    "shards_add_up_to_the_whole_test",
    // crash.rs
    "a_check_that_hangs_is_a_failure",
    "a_crash_falls_before_a_change_of_a_mode_or_a_time",
    "a_test_without_evidence_does_not_pass",
    "files_keep_their_times_from_the_setup_to_the_check",
    "no_symbolic_link_leads_to_the_original_folder",
    "only_a_sync_of_the_folders_file_system_counts",
    "the_result_depends_on_neither_the_jobs_nor_the_folder",
    "the_reuse_of_inode_numbers_changes_no_result",
    "too_much_is_refused_or_sampled",
    // crash_errors.rs
    "a_command_may_abort_hang_or_flood_after_a_disk_error",
    "a_crash_in_the_recovery_needs_its_switch",
    "each_ignored_error_is_found_and_named",
    "errors_and_recoveries_do_not_depend_on_the_jobs",
    // crash_evidence.rs
    "a_check_that_depends_on_a_name_outside_the_folder_is_incomplete",
    "a_check_that_reads_outside_the_folder_is_incomplete",
    // faults.rs
    "replicas_in_memory_survive_only_while_one_is_up",
    // findings.rs
    "findings_have_the_words_of_their_workload",
    // harness.rs
    "a_cluster_is_tested_and_replayed_without_the_command_line",
    "a_new_run_has_signalfd_and_a_stored_trace_keeps_its_rules",
    "the_first_line_names_a_fault_that_hits_no_message",
    "the_json_has_the_violation_of_the_saved_run",
    "the_shards_of_a_program_add_up_to_the_whole_test",
    // machines.rs
    "a_file_that_a_power_loss_brings_back_has_its_metadata",
    "a_shared_page_counts_once",
    "the_limit_on_computing_is_an_option",
    "what_an_earlier_run_has_left_gives_no_violation",
    // other_machines.rs
    "a_race_replays_with_another_version_of_a_file_without_symbols",
    // pages.rs
    "a_heading_says_what_went_wrong",
    "a_listing_has_each_call_of_a_shrunk_run_and_few_heartbeats",
    // races.rs
    "a_race_in_rust_without_a_system_call",
    "a_race_that_was_kept_on_the_other_processor_guards_here",
    // rare_faults.rs
    "a_disk_error_also_hits_names_and_the_reads_of_a_recovery",
    "some_disk_errors_end_without_a_restart_on_request",
    "some_long_faults_keep_the_load_and_some_overlap_other_faults",
    // recovery.rs
    "a_server_that_refuses_only_cas_or_dequeue_is_a_violation",
    "a_client_that_is_never_served_is_no_violation",
    "a_cluster_that_does_not_recover_is_saved_and_shrunk",
    "a_failed_dequeue_is_no_sign_of_an_empty_queue",
    "a_server_that_falls_silent_is_a_violation_for_each_object",
    "a_server_that_only_serves_reads_is_a_violation",
    "an_own_history_must_read_each_key_in_a_transaction",
    "every_written_key_is_read_again",
    "final_calls_repeat_although_calls_were_left_out",
    "one_call_that_succeeds_hides_no_other_failure_of_an_own_history",
    "the_cas_of_an_own_history_may_fail_but_not_hang",
    "the_final_write_is_read_back",
    "the_final_write_waits_for_clients_with_their_own_history",
    "unserved_clients_do_not_excuse_each_other",
    // regressions.rs
    "a_kept_bug_of_a_cluster_fails_its_test_until_it_is_fixed",
    "a_kept_trace_decides_shards_and_a_test_that_keeps_going",
    "a_kept_trace_follows_its_cluster_file",
    "a_kept_trace_is_replayed_or_the_report_says_why_not",
    "narrower_faults_skip_only_the_traces_that_they_exclude",
    // separate_tmp.rs
    "a_sync_in_the_tmp_of_a_node_commits_nothing_of_its_folder",
    "each_file_system_has_its_own_journal",
    // skips.rs
    "a_fault_that_never_happens_is_vacuous",
    "a_node_that_stops_answering_one_type_of_request_fails",
    "each_way_to_skip_a_check_is_vacuous",
    // steps.rs
    "a_server_gets_preemptions_if_the_file_asks_for_them",
    // tasks.rs
    "a_fault_may_be_a_command",
    "a_replay_whose_fault_no_longer_happens_is_vacuous",
    "an_undo_that_fails_hides_no_outage",
    "the_recovery_follows_a_late_undo",
    "the_recovery_waits_for_the_commands_of_faults",
    // traces.rs
    "a_lost_broadcast_shrinks_to_one_call_and_one_partition",
    "a_stale_read_is_cut_down_to_its_causal_past",
    "twenty_runs_of_a_seed_have_the_same_bytes",
    // workloads.rs
    "a_response_has_only_the_fields_of_its_schema",
    "each_fault_breaks_a_node_that_passes_without_it",
    "each_workload_passes_a_correct_node_and_catches_a_broken_one",
    "nodes_may_have_names",
    "the_report_counts_messages_and_latencies_of_25_nodes",
    "values_are_drawn_as_in_maelstrom",
];

/// Marks the test as ignored if it is slow.
pub fn ignore_if_slow(trial: Trial) -> Trial {
    if SLOW.contains(&trial.name()) { trial.with_ignored_flag(true) } else { trial }
}
