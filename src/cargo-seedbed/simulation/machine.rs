//! The simulated machine on which a test runs once.

use std::net::Ipv4Addr;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::{fs, io};

use seedbed_programs::harness::one_shot::{GO_ON, RunLimit, run_with_coverage};
use seedbed_programs::harness::outside::Outside;
use seedbed_programs::harness::preemptions::SEVERAL_PROCESSORS;
use seedbed_programs::harness::scratch::{self, set_mode};
use seedbed_programs::harness::stacks::{Stacks, Waiter};
use seedbed_programs::harness::time::{self, NANOSECONDS, SECOND, Time};
use seedbed_programs::harness::verdict::{Stop, Violation};
use seedbed_supervisor::local::{
    Boot, CoreFile, CoreFiles, Coverage, Devices, LocalProcess, Mount, Namespace, OutsideFiles,
    Resources, TestSettings, Tracer, waiting_threads, with_tracer,
};
use seedbed_supervisor::network::Interface;
use seedbed_supervisor::{Failure, Launch, Output, Site, Switch};

use super::clock::{self, ClockFault, Unit};
use super::plan::{self, Plan};
use super::run::{ENDS, PASSES, Run};
use crate::case::{Case, Harness, arguments_for};
use crate::host_files;
use crate::options::Limits;

const DAY: Time = 86_400 * SECOND;
/// A run is given up after a simulated week. The limit on system calls bounds its steps.
const RUN_LIMIT: RunLimit = RunLimit { seconds: 7 * DAY / SECOND, steps: u64::MAX };
/// A run hangs if it takes `HANG_FACTOR` times the simulated time and the system calls of a passing
/// one, and then `HANG_TIME` and `HANG_CALLS` more.
const HANG_FACTOR: u64 = 10;
const HANG_TIME: Time = 60 * SECOND;
const HANG_CALLS: u64 = 20_000;
/// A blocked thread is not woken by a timer of the network after this time. Some timers never end,
/// such as that of TCP's probes of a full window.
const NETWORK_TIMEOUT_MAX: Time = DAY;
/// The nanoseconds by which a control run starts before or after a run that crosses a year's end.
/// No unit of the calendar ends at the same reading in both.
const CONTROL_OFFSET: i64 = clock::DAY / 2 + 30_500_000_000;
const TMP: &str = "/tmp";
const SHARED_MEMORY: &str = "/dev/shm";

/// A test's machine, and what is to be recorded on it.
pub struct Machine<'a> {
    case: &'a Case,
    pub limits: Limits,
    pub processors: u8,
    /// A run that has passed, by which a hang is told from a long test.
    pub passing: Option<&'a Run>,
    /// The long loops that have only computed in another run.
    pub computations: &'a [Site],
    /// The coverage that the run extends.
    pub coverage: Option<&'a Coverage>,
    pub takes_stacks: bool,
    /// The paths for the first and the last core file.
    pub core_files: Option<[PathBuf; 2]>,
}

/// The results of a run.
pub struct Record {
    /// The plan, with the busy loops that the run has found.
    pub plan: Plan,
    pub run: Run,
    /// Why the run has not passed.
    pub stop: Option<Stop>,
    pub outside: Outside,
    pub coverage: Option<Coverage>,
    pub core_files: Vec<CoreFile>,
}

impl Record {
    fn has_failed(&self) -> bool {
        matches!(self.stop, Some(Stop::Violated(_)))
    }
}

fn add_step(run: &mut Run, output: &mut Output, interface: &Interface) {
    output.stdout.drain(..).for_each(|line| run.stdout.push(&(line + "\n")));
    run.stderr.push(&std::mem::take(&mut output.stderr));
    run.preemptions
        .extend(output.switches.drain(..).filter(|it| matches!(it, Switch::Preempted { .. })));
    run.unreachable = run.unreachable.or(interface.take_sent().first().map(|(_, it)| it.to));
    run.usage = output.usage;
}

/// What the end of a test's process says about the test.
fn stop_at(failure: &Failure) -> Option<Stop> {
    let too_long = |option| format!("it is too long for simulation: it {failure} (`{option}`)");
    Some(match failure {
        Failure::Exited(0) => return None,
        Failure::Exited(_) | Failure::Killed(_) => {
            Stop::Violated(Violation::irrevocable(PASSES, format!("it {failure}"), None))
        }
        Failure::CallLimit(_) => Stop::Incomplete(too_long("--max-calls")),
        Failure::CpuLimit(_) => Stop::Incomplete(too_long("--cpu-limit")),
        Failure::MemoryLimit(_) => Stop::Incomplete(format!("it {failure} (`--memory`)")),
        _ => Stop::Incomplete(format!("it {failure}")),
    })
}

impl<'a> Machine<'a> {
    pub fn new(case: &'a Case, limits: Limits) -> Machine<'a> {
        Machine {
            case,
            limits,
            processors: SEVERAL_PROCESSORS,
            passing: None,
            computations: &[],
            coverage: None,
            takes_stacks: false,
            core_files: None,
        }
    }

    /// Executes `plan`. No process and no temporary file is left when this returns.
    pub fn run(&self, plan: &Plan) -> Result<Record, String> {
        let usual = clock::time_of_day(plan.seed);
        let Some(unit) = plan::clock_faults(plan).find_map(ClockFault::unit) else {
            return self.run_from(plan, usual);
        };
        let plain = Machine { takes_stacks: false, core_files: None, ..*self };
        // A first run finds the time of the reading.
        let Some(reading) = plain.run_from(plan, usual)?.run.usage.time_of_marked_reading else {
            return self.run_from(plan, usual);
        };
        let start = clock::start_before_boundary(plan.extra.date, plan.seed, unit, reading);
        let record = self.run_from(plan, start)?;
        // The end of the year may be months away. If a run near it fails too, the cause is that
        // date and no boundary, so the test gets the date that the user has asked for.
        if unit == Unit::Year && record.has_failed() {
            for control in [start - CONTROL_OFFSET, start + CONTROL_OFFSET] {
                if plain.run_from(plan, control)?.has_failed() {
                    return self.run_from(plan, usual);
                }
            }
        }
        Ok(record)
    }

    /// Executes `plan` with a wall clock that starts these nanoseconds after the plan's date.
    fn run_from(&self, plan: &Plan, start: i64) -> Result<Record, String> {
        let _files = host_files::read();
        let record = with_tracer(|tracer| {
            let attempt =
                |busy_loops| self.attempt(tracer, Plan { busy_loops, ..plan.clone() }, start);
            let (record, computations) =
                tracer.with_computations(&plan.busy_loops, self.computations, attempt);
            record.map(|record| Record { run: Run { computations, ..record.run }, ..record })
        });
        record.map_err(|error| format!("the supervisor can't be started: {error}"))?
    }

    /// The value of `TMPDIR` in a run of `plan`, and the real path of that folder. It is the user's
    /// own if the run's writes there can be private.
    fn temporary_folder(&self, plan: &Plan) -> (&str, PathBuf) {
        let invocation = &self.case.invocation;
        let can_be_private = |path: &Path| {
            let is_special = ["/dev", "/proc", "/sys"].iter().any(|it| path.starts_with(it));
            path.is_dir() && path.parent().is_some() && !is_special
        };
        if plan.extra.revision.behaviours().has_users_tmpdir
            && let Some(value) = invocation.variable("TMPDIR").filter(|value| !value.is_empty())
            && let Ok(path) = invocation.folder.join(value).canonicalize()
            && can_be_private(&path)
        {
            return (value, path);
        }
        (TMP, TMP.into())
    }

    /// The namespace of a run of `plan` whose private files are in `root`.
    fn namespace(&self, root: &Path, plan: &Plan) -> io::Result<Namespace> {
        let memory = root.join("shm");
        let mut folders = self.case.private_folders.clone();
        folders.extend(Some(self.temporary_folder(plan).1).filter(|it| !it.starts_with(TMP)));
        fs::create_dir(&memory)?;
        set_mode(root, 0o711).and_then(|()| set_mode(&memory, 0o1777))?;
        // The mount would hide a checkout that is in memory.
        let is_free = !folders.iter().any(|folder| folder.starts_with(SHARED_MEMORY));
        let mounts = if is_free { vec![Mount::new(SHARED_MEMORY, memory)] } else { Vec::new() };
        let namespace = Namespace::new("localhost", mounts).with_overlays(root, &folders)?;
        if plan.extra.revision.behaviours().clamps_file_times {
            return Ok(namespace.with_latest_time(plan.extra.date.seconds().cast_signed()));
        }
        Ok(namespace)
    }

    /// What the supervisor is to do in a run of `plan`, besides its preemptions.
    fn test_settings(&self, plan: &Plan) -> TestSettings {
        let sharing = plan.extra.sharing;
        let mut settings = TestSettings {
            has_harness_thread: self.case.harness == Harness::Libtest,
            // Coverage knows the code of a library that is loaded late by its addresses.
            varies_addresses: self.coverage.is_none(),
            harness_goes_first: sharing.is_some(),
            switch_odds: sharing.and_then(|sharing| sharing.switch_odds),
            further_tests: sharing
                .map_or(0, |it| it.threads.min(plan.calls.len()).saturating_sub(1)),
            ..TestSettings::default()
        };
        for fault in plan::clock_faults(plan) {
            match fault {
                ClockFault::Boundary { reading, .. } => settings.marked_reading = Some(reading),
                ClockFault::Repetition { reading } => settings.repeated_reading = Some(reading),
            }
        }
        settings
    }

    fn start(&self, tracer: &Tracer, plan: &Plan, devices: Devices) -> io::Result<LocalProcess> {
        let invocation = &self.case.invocation;
        let mut launch = Launch::new(&invocation.program, &invocation.folder);
        launch.arguments = match plan.extra.sharing {
            Some(sharing) => arguments_for(&plan::tests_of(plan), Some(sharing.threads)),
            None => invocation.arguments.clone(),
        };
        launch.environment.clone_from(&invocation.environment);
        launch.environment.push(("TMPDIR".to_owned(), self.temporary_folder(plan).0.to_owned()));
        launch.seed = plan.seed;
        let behaviours = plan.extra.revision.behaviours();
        launch.rules = behaviours.supervisor;
        launch.processors = self.processors;
        launch.memory_max = self.limits.memory;
        launch.cpu_max = self.limits.cpu_limit;
        let boot = Boot { time: -clock::time_of_day(plan.seed) - clock::DAY, id: 0 };
        let test = behaviours.has_test_settings.then_some(self.test_settings(plan));
        let calls_max = Some(self.limits.max_calls);
        let mut process =
            tracer.spawn_with(&launch, Devices { boot, calls_max, test, ..devices })?;
        process.end_input();
        plan.preemptions.iter().for_each(|it| process.preempt_later(it.preemption.clone()));
        Ok(process)
    }

    fn attempt(&self, tracer: &Tracer, plan: Plan, start: i64) -> Result<Record, String> {
        let cannot_start = |error| format!("it can't be started: {error}");
        let root = scratch::unlisted_folder().map_err(cannot_start)?;
        let interface = Interface::new(Ipv4Addr::new(10, 0, 0, 1), plan.seed);
        let outside = OutsideFiles::new(root.path());
        let cores = self.core_files.clone().map(CoreFiles::new);
        let namespace = self.namespace(root.path(), &plan).map_err(cannot_start)?;
        let resources = (self.takes_stacks && self.case.id.is_together).then(Resources::default);
        let devices = Devices {
            resources: resources.clone(),
            namespace: Some(namespace.clone()),
            interface: Some(interface.clone()),
            outside: Some(outside.clone()),
            core_files: cores.clone(),
            ..Devices::default()
        };
        let mut process = self.start(tracer, &plan, devices).map_err(cannot_start)?;
        process.set_clock_offset(plan.extra.date.offset() + start);
        if self.takes_stacks {
            tracer.record_stacks();
        }
        let mut run = Run::default();
        let mut coverage = self.coverage.cloned();
        let mut next = None;
        coverage.iter_mut().for_each(Coverage::begin);
        let machine = (&mut process, &interface);
        // The time of the last step after which a thread has a timeout, or in which one has run.
        let mut last_activity = 0;
        let ending = run_with_coverage(machine, RUN_LIMIT, coverage.as_mut(), &mut |output| {
            run.end = next.unwrap_or(0) / NANOSECONDS;
            if output.wake.is_some() || output.usage.calls > run.usage.calls {
                last_activity = run.end;
            }
            add_step(&mut run, output, &interface);
            next = output.wake.into_iter().chain(interface.next_timer()).min();
            if self.is_overdue(&run) { Ok(ControlFlow::Break(())) } else { GO_ON }
        })?;
        run.denied = ending.denied;
        run.exceeds_memory =
            matches!(ending.failure, Some(Failure::MemoryLimit(_) | Failure::Starvation(_)));
        let is_blocked = ending.failure.is_none() && run.end > last_activity + NETWORK_TIMEOUT_MAX;
        if is_blocked && plan.extra.revision.behaviours().blocked_run_ends_at_last_activity {
            run.end = last_activity;
        }
        run.is_given_up = ending.failure.is_none() && next.is_some() && !is_blocked;
        // The summary in the output may be that of a child process.
        let is_ended_by_test =
            self.case.harness == Harness::Libtest && run.usage.is_ended_by_later_thread;
        run.lacks_evidence = ending.failure == Some(Failure::Exited(0))
            && (is_ended_by_test || self.case.harness.lacks_evidence(&run.stdout.text));
        if self.takes_stacks {
            run.shared = resources.iter().flat_map(Resources::shared).collect();
            run.stacks = Stacks::recorded_by(tracer);
            let threads = waiting_threads(&[Some(&process)]).into_iter();
            run.stacks.threads = threads.map(|(node, thread)| Waiter::new(node, thread)).collect();
        }
        drop(process);
        self.record_writes(&namespace, &plan, &mut run);
        let outside = Outside::of(&outside);
        let mut stop = match &ending.failure {
            Some(failure) => stop_at(failure),
            None => Some(self.stop_at_hang(&run)),
        };
        if let Some(Stop::Violated(_)) = &stop
            && let Some(file) = outside.leftovers.first()
        {
            stop = Some(Stop::Incomplete(format!(
                "it fails, but has read {}, which an earlier run has left",
                file.display()
            )));
        }
        let core_files = cores.iter().flat_map(CoreFiles::written).collect();
        Ok(Record { plan, run, stop, outside, coverage, core_files })
    }

    /// Adds to `run` what it has written in its `namespace`.
    fn record_writes(&self, namespace: &Namespace, plan: &Plan, run: &mut Run) {
        let folders = self.case.private_folders.iter().filter(|it| it.parent().is_some());
        for folder in folders {
            run.changes.extend(namespace.changes_in(folder));
            run.writes.extend(namespace.writes_in(folder));
        }
        let (_, temporary) = self.temporary_folder(plan);
        run.uses_temporary_files = !namespace.writes_in(&temporary).is_empty();
        run.leaves_temporary_files = !namespace.changes_in(&temporary).is_empty();
    }

    fn is_overdue(&self, run: &Run) -> bool {
        self.passing.is_some_and(|passing| {
            run.end > HANG_FACTOR * passing.end + HANG_TIME
                && run.usage.calls > HANG_FACTOR * passing.usage.calls + HANG_CALLS
        })
    }

    /// What it says about a test that `run` has not ended by itself.
    fn stop_at_hang(&self, run: &Run) -> Stop {
        // A test that sleeps for hours may well sleep for weeks.
        let reason = match self.passing.filter(|it| it.end < HANG_TIME || self.is_overdue(run)) {
            _ if !run.is_given_up => {
                "it hangs: all threads wait, and none has a timeout".to_owned()
            }
            Some(passing) => format!(
                "it hangs: it has not ended at {} of simulated time, and a passing run ends at {}",
                time::shown(run.end),
                time::shown(passing.end)
            ),
            None => return Stop::Incomplete("it does not end within a simulated week".to_owned()),
        };
        Stop::Violated(Violation::new(ENDS, reason, None))
    }
}
