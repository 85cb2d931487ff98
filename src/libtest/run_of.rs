//! Identifies the run of `cargo test` that this process belongs to. Each test binary is a separate
//! process, and under nextest each test is. The processes of one run, and no others, descend from
//! the same `cargo` process.

use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System, UpdateKind};

/// How many ancestors are searched for `cargo`. Windows reuses the id of a parent that has ended,
/// so the chain of parents may be a cycle there.
const DEPTH_MAX: usize = 32;

/// A running process.
struct Process {
    pid: Pid,
    parent: Option<Pid>,
    /// When it started, in seconds since 1970.
    start_time: u64,
    name: String,
    arguments: Vec<String>,
}

/// The name of this run: no other run has it, on no machine.
pub fn name() -> String {
    if let Ok(run) = std::env::var("NEXTEST_RUN_ID") {
        return run;
    }
    let lineage = lineage();
    let starter = cargo_in(&lineage).or(lineage.get(1)).or(lineage.first());
    starter.map(|it| format!("{} {}", it.pid, start_of(it))).unwrap_or_default()
}

/// The command line of the `cargo` that has started this run; empty if there is none.
pub fn cargo_arguments() -> Vec<String> {
    cargo_in(&lineage()).map(|cargo| cargo.arguments.clone()).unwrap_or_default()
}

/// This process and its ancestors, the nearest first.
fn lineage() -> Vec<Process> {
    let own = sysinfo::get_current_pid().ok().and_then(process);
    std::iter::successors(own, |child| child.parent.and_then(process)).take(DEPTH_MAX).collect()
}

/// The parent of a documentation test is rustdoc, so `cargo` may be any ancestor.
fn cargo_in(lineage: &[Process]) -> Option<&Process> {
    lineage.iter().skip(1).find(|ancestor| ancestor.name.starts_with("cargo"))
}

/// Identifies the machine and the time at which a process started.
fn start_of(process: &Process) -> String {
    // Linux counts from the boot, whose date moves whenever the clock is set.
    if let Ok(boot) = std::fs::read_to_string("/proc/sys/kernel/random/boot_id") {
        let uptime = process.start_time.saturating_sub(System::boot_time().unwrap_or(0));
        return format!("{uptime} {}", boot.trim());
    }
    format!("{} {}", process.start_time, System::host_name().unwrap_or_default())
}

/// Looks up a process, if it runs and the system reports it.
fn process(pid: Pid) -> Option<Process> {
    let mut system = System::new().ok()?;
    let basics = ProcessRefreshKind::nothing().without_tasks().with_cmd(UpdateKind::Always);
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, basics);
    let found = system.process(pid)?;
    let name = found.name().to_string_lossy().into_owned();
    let arguments = found.cmd().iter().map(|word| word.to_string_lossy().into_owned()).collect();
    Some(Process { pid, parent: found.parent(), start_time: found.start_time(), name, arguments })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_keeps_its_name() {
        let own = process(Pid::from_u32(std::process::id())).expect("it runs");
        let parent = own.parent.and_then(process).expect("its parent runs");
        assert!(0 < parent.start_time && parent.start_time <= own.start_time);
        assert_eq!(name(), name());
    }
}
