//! Tests of `seedbed test`. This one executable is the test runner, the command and the node.

/// Lists test functions, with their names. Those that `slow.rs` names are ignored.
macro_rules! trials {
    ($($test:ident),* $(,)?) => {
        vec![$(crate::slow::ignore_if_slow(libtest_mimic::Trial::test(stringify!($test), || {
            $test();
            Ok(())
        }))),*]
    };
}

mod aimed;
mod bad_clusters;
mod bad_input;
mod clusters;
mod common;
mod crash;
mod crash_bugs;
mod crash_errors;
mod crash_evidence;
mod crash_reports;
mod crash_speed;
mod durable_node;
mod faults;
mod findings;
mod harness;
mod languages;
mod machines;
mod names;
mod node;
#[cfg(target_os = "linux")]
mod other_machines;
mod pages;
mod platforms;
mod power_loss;
#[cfg(target_os = "linux")]
#[path = "../../supervisor/tests/confine/profile.rs"]
mod profile;
mod races;
mod racy_node;
mod rare_faults;
mod recovery;
mod refinement;
mod regressions;
#[cfg(target_os = "linux")]
mod replica_nodes;
mod separate_tmp;
#[cfg(target_os = "linux")]
mod server_nodes;
mod servers;
mod skips;
mod slow;
mod steps;
mod tasks;
mod traces;
mod workloads;

use std::process::ExitCode;

fn main() -> ExitCode {
    if let [_, role, workload, bug] = &Vec::from_iter(std::env::args())[..]
        && role == "node"
    {
        node::main(workload, bug);
        return ExitCode::SUCCESS;
    }
    if std::env::args().nth(1).is_some_and(|role| role == "racy-node") {
        racy_node::main(std::env::args().any(|option| option == "--lock"));
        return ExitCode::SUCCESS;
    }
    if let [_, role, bug] = &Vec::from_iter(std::env::args())[..]
        && role == "durable-node"
    {
        durable_node::main(bug).unwrap();
        return ExitCode::SUCCESS;
    }
    #[cfg(target_os = "linux")]
    if std::env::args().nth(1).is_some_and(|role| role == "cluster-node") {
        server_nodes::main(&Vec::from_iter(std::env::args().skip(2)));
        return ExitCode::SUCCESS;
    }
    #[cfg(target_os = "linux")]
    if std::env::args().nth(1).is_some_and(|role| role == "set-node") {
        replica_nodes::main(&Vec::from_iter(std::env::args().skip(2)));
        return ExitCode::SUCCESS;
    }
    if std::env::var_os(common::AS_COMMAND).is_some() {
        return seedbed::cli::main_with_extension([], &[], seedbed_programs::extension());
    }
    let modules = [
        aimed::all,
        bad_clusters::all,
        bad_input::all,
        clusters::all,
        crash::all,
        crash_bugs::all,
        crash_errors::all,
        crash_evidence::all,
        crash_reports::all,
        crash_speed::all,
        faults::all,
        findings::all,
        harness::all,
        languages::all,
        machines::all,
        names::all,
        #[cfg(target_os = "linux")]
        other_machines::all,
        #[cfg(not(target_os = "linux"))]
        platforms::uncompiled,
        pages::all,
        power_loss::all,
        races::all,
        rare_faults::all,
        recovery::all,
        refinement::all,
        regressions::all,
        separate_tmp::all,
        servers::all,
        skips::all,
        steps::all,
        tasks::all,
        traces::all,
        workloads::all,
    ];
    let trials = modules.into_iter().flat_map(|all| all()).map(platforms::adapt).collect();
    libtest_mimic::run(&libtest_mimic::Arguments::from_args(), trials).exit_code()
}
