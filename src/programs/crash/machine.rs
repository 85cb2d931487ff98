//! The machine on which the setup, the command or a check of a crash test runs.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

use seedbed_supervisor::local::{
    Devices, Inputs, LocalProcess, Mount, Namespace, Tracer, Zygotes, with_tracer,
};
use seedbed_supervisor::network::Interface;
use seedbed_supervisor::{Failure, Launch, Output, Rules};
use seedbed_support::digest::digest_of;

use super::Test;
use crate::clusters::closures::Report;
use crate::clusters::cluster::OWN_FOLDER;
use crate::harness::one_shot::{Ending, Flow, GO_ON, RunLimit, run_to_exit};
use crate::harness::scratch::set_mode;

/// The name of the test's folder within that of a machine.
pub const FOLDER: &str = "node";
/// The name of the machine's `/tmp` within its folder.
pub const TMP: &str = "tmp";
/// The name of the machine's `/dev/shm` within its folder.
pub const SHM: &str = "shm";

/// The commands of a crash test. Their numbers decide their seeds.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Role {
    Setup = -1,
    Command = 0,
    Check = 1,
    /// The check, in a run that is followed by another one.
    Recovery = 2,
}

impl Role {
    /// The nanoseconds by which the wall clock is later than that of the command. No run may see
    /// the clock go back, so each starts after the run limit of the one before. A fixed start lets
    /// checks be cloned and skipped, and makes a saved state enough to repeat one.
    fn clock_offset(self) -> i64 {
        let minutes = match self {
            Role::Setup => -120,
            Role::Command => 0,
            Role::Recovery => 90,
            Role::Check => 120,
        };
        minutes * 60 * 1_000_000_000
    }

    /// A check that polls for ever should be given up within seconds.
    pub fn run_limit(self) -> RunLimit {
        match self {
            Role::Setup | Role::Command => RunLimit { seconds: 3_600, steps: 200_000 },
            Role::Check | Role::Recovery => RunLimit { seconds: 120, steps: 20_000 },
        }
    }
}

/// The first failure of the supervisor itself on any machine of a test, which is then incomplete.
pub type SupervisorFailure = OnceLock<Failure>;

/// A function that starts a command, and gives it all its input.
type Spawn<'a> = &'a mut dyn FnMut(&Launch, Devices) -> io::Result<LocalProcess>;

/// A machine whose files are in the folder `root`. It sees their subfolder [`FOLDER`] at the path
/// of the user's folder, so no path leads it to the original.
pub struct Machine<'a> {
    test: &'a Test,
    supervisor_failure: &'a SupervisorFailure,
    tracer: &'a Tracer,
    root: &'a Path,
    pub namespace: Namespace,
}

fn shown_folder(test: &Test) -> &Path {
    test.folder.as_deref().unwrap_or(OWN_FOLDER.as_ref())
}

/// The real path of each folder of the machine in `root`, and the path at which programs see it.
pub fn shown_paths(test: &Test, root: &Path) -> [[PathBuf; 2]; 3] {
    [(FOLDER, shown_folder(test)), (TMP, "/tmp".as_ref()), (SHM, "/dev/shm".as_ref())]
        .map(|(name, shown)| [root.join(name), shown.into()])
}

impl<'a> Machine<'a> {
    /// A machine whose files in [`FOLDER`] and [`TMP`] have the times of the real files.
    pub fn new(
        (test, supervisor_failure): (&'a Test, &'a SupervisorFailure),
        tracer: &'a Tracer,
        root: &'a Path,
    ) -> Result<Machine<'a>, String> {
        let folder = root.join(FOLDER);
        let memory = root.join(SHM);
        let created = [&folder, &memory]
            .into_iter()
            .try_for_each(fs::create_dir_all)
            .and_then(|()| set_mode(root, 0o711))
            .and_then(|()| set_mode(&memory, 0o1777));
        let mut copy = Mount::new(shown_folder(test), folder);
        copy.hides_original = test.folder.is_some();
        let mounts = vec![copy, Mount::new("/dev/shm", memory)];
        let mut namespace = created
            .and_then(|()| Namespace::new("localhost", mounts).with_private_files(root))
            .map_err(|error| format!("the files of a command can't be prepared: {error}"))?
            .with_stored_times(&[FOLDER, TMP].map(|name| root.join(name)));
        if !test.has_one_file_system {
            namespace = namespace.with_separate_tmp();
        }
        Ok(Machine { test, supervisor_failure, tracer, root, namespace })
    }

    fn launch(&self, role: Role) -> Launch {
        let test = self.test;
        let command = match role {
            Role::Setup => test.setup.as_ref().expect("only a test with a setup runs one"),
            Role::Command => &test.command,
            Role::Check | Role::Recovery => &test.check,
        };
        // Only a supervised program finds a path in the copy of the folder.
        let is_path = command.words[0].contains('/') && !test.has_closures;
        let starter = if is_path { Some("/usr/bin/env".to_owned()) } else { None };
        let mut words = starter.into_iter().chain(command.words.iter().cloned());
        let program = PathBuf::from(words.next().unwrap_or_default());
        let mut launch = Launch::new(program, self.root.join(FOLDER));
        launch.arguments = words.collect();
        let shown = shown_folder(test).to_string_lossy();
        let own = [("PWD", &*shown), ("TMPDIR", "/tmp"), ("PYTHONUNBUFFERED", "1")];
        launch.environment.extend(test.environment.clone());
        launch.environment.extend(own.map(|(name, value)| (name.to_owned(), value.to_owned())));
        launch.environment.extend(command.environment.clone());
        launch.seed = digest_of(&(test.seed, role as i64));
        launch.rules = Rules::V6;
        launch.memory_max = test.limits.memory_max;
        launch.cpu_max = test.limits.of_step(matches!(role, Role::Setup | Role::Command));
        launch
    }

    /// Runs the command of `role` to its exit, with the lines of `input`. It has the machine's own
    /// devices besides these `devices`. `observe` gets the output of each step.
    pub fn run(
        &self,
        (role, input): (Role, &[String]),
        devices: Devices,
        observe: &mut dyn FnMut(&Output) -> Flow,
    ) -> Result<Ending, String> {
        let spawn: Spawn<'_> = &mut |launch, devices| {
            let mut process = self.tracer.spawn_with(launch, devices)?;
            input.iter().for_each(|line| process.queue(line));
            process.end_input();
            Ok(process)
        };
        self.execute((role, spawn), devices, observe).inspect(|ending| self.note(ending))
    }

    /// Runs the check like `run`, and records what it reads of its `inputs`. It may start as a
    /// clone of one of the `zygotes`.
    pub fn run_recorded_check(
        &self,
        inputs: &Inputs,
        zygotes: &mut Zygotes,
        devices: Devices,
    ) -> Result<Ending, String> {
        let spawn: Spawn<'_> =
            &mut |launch, devices| self.tracer.spawn_recorded(launch, devices, inputs, zygotes);
        self.execute((Role::Check, spawn), devices, &mut |_| GO_ON).inspect(|it| self.note(it))
    }

    /// Notes a failure of the supervisor itself.
    fn note(&self, ending: &Ending) {
        if let Some(failure @ Failure::Unsupervised(_)) = &ending.failure {
            self.supervisor_failure.get_or_init(|| failure.clone());
        }
    }

    fn execute(
        &self,
        (role, spawn): (Role, Spawn<'_>),
        devices: Devices,
        observe: &mut dyn FnMut(&Output) -> Flow,
    ) -> Result<Ending, String> {
        let launch = self.launch(role);
        let cannot_start =
            |error| format!("{} can't be started: {error}", launch.program.display());
        let interface = Interface::new(Ipv4Addr::new(10, 0, 0, 1), launch.seed);
        let devices = Devices {
            interface: Some(interface.clone()),
            namespace: Some(self.namespace.clone()),
            ..devices
        };
        let mut process = match spawn(&launch, devices) {
            Ok(process) => process,
            Err(error) => return Ending::of_start(error, role.run_limit()).map_err(cannot_start),
        };
        process.set_clock_offset(role.clock_offset());
        let mut has_panicked = false;
        let mut ending =
            run_to_exit((&mut process, &interface), role.run_limit(), &mut |output| {
                if self.test.has_closures {
                    for line in std::mem::take(&mut output.stdout) {
                        match serde_json::from_str(&line) {
                            Ok(Report::Promise(text)) => output.stdout.push(text),
                            Ok(Report::Panic(_)) => has_panicked = true,
                            _ => {}
                        }
                    }
                }
                observe(output)
            })?;
        ending.has_panicked = has_panicked;
        Ok(ending)
    }
}

/// Calls `work` on a thread that can supervise programs.
pub fn supervised<T: Send>(
    work: impl FnOnce(&Tracer) -> Result<T, String> + Send,
) -> Result<T, String> {
    with_tracer(work).map_err(|error| format!("the supervisor can't be started: {error}"))?
}
