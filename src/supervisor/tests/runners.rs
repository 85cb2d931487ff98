//! Runs one program either as the node of a cluster, or on Linux itself.

use std::fs::Permissions;
use std::net::Ipv4Addr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use seedbed_supervisor::disk::Disk;
use seedbed_supervisor::local::{Devices, Mount, Namespace, Tracer};
use seedbed_supervisor::network::Interface;
use seedbed_supervisor::{Failure, Launch, Rules};
use tempfile::TempDir;

use crate::machines::SECOND;

pub const PYTHON: &str = "/usr/bin/python3";
/// The user and the group that have no privilege.
const NOBODY: u32 = 65_534;
/// The virtual time in which a test must end.
const TIMEOUT: u64 = 300 * SECOND;

/// A program with these `lines` of Python, in which `libc` is the C library.
pub fn with_c_library(lines: &[&str]) -> Launch {
    let script = [&["from ctypes import *", "libc = CDLL(None)"], lines].concat().join("\n");
    let mut launch = Launch::new(PYTHON, "/");
    launch.arguments = vec!["-c".into(), script];
    launch
}

/// Calls `work` with an empty folder for a node. The other files of its machine go beside it.
pub fn in_new_folder<T>(work: impl FnOnce(&Path) -> T) -> T {
    let machine = TempDir::new().unwrap();
    let folder = machine.path().canonicalize().unwrap().join("node");
    std::fs::create_dir(&folder).unwrap();
    work(&folder)
}

/// Lets `launch` run without privilege, so that no test can change the host, and the same tests are
/// skipped for each user. `folder` is the one from [`in_new_folder`].
fn drop_privilege(launch: &mut Launch, folder: &Path) {
    if !nix::unistd::geteuid().is_root() {
        return;
    }
    for path in folder.ancestors().take(2) {
        std::os::unix::fs::chown(path, Some(NOBODY), Some(NOBODY)).unwrap();
    }
    let program = std::mem::replace(&mut launch.program, "/usr/bin/setpriv".into());
    let options =
        [format!("--reuid={NOBODY}"), format!("--regid={NOBODY}"), "--clear-groups".into()];
    launch.arguments.splice(..0, options.into_iter().chain([program.display().to_string()]));
}

/// The standard output of a launch on a machine as a cluster has it, whose own folder is `folder`.
pub fn run_as_node(tracer: &Tracer, mut launch: Launch, folder: &Path) -> Vec<String> {
    let name = launch.arguments.iter().skip(2).find(|it| *it != "run").cloned();
    drop_privilege(&mut launch, folder);
    let root = folder.parent().unwrap();
    std::fs::create_dir(root.join("shm")).unwrap();
    std::fs::set_permissions(root.join("shm"), Permissions::from_mode(0o1777)).unwrap();
    std::fs::write(root.join("hosts"), "127.0.0.1 localhost\n10.0.0.1 node\n").unwrap();
    let mounts = [("/node", "node"), ("/dev/shm", "shm"), ("/etc/hosts", "hosts")];
    let mounts = mounts.map(|(point, name)| Mount::new(point, root.join(name))).into();
    let interface = Interface::new(Ipv4Addr::new(10, 0, 0, 1), 0);
    let devices = Devices {
        disk: Some(Disk::without_power_loss()),
        interface: Some(interface.clone()),
        namespace: Some(Namespace::new("node", mounts).with_private_files(root).unwrap()),
        ..Devices::default()
    };
    (launch.rules, launch.cpu_max, launch.memory_max) =
        (Rules::V6, Duration::from_secs(20), 4 << 30);
    let mut process = tracer.spawn_with(&launch, devices).unwrap();
    let (mut now, mut deadline, mut lines, mut log) = (0, TIMEOUT, Vec::new(), String::new());
    let failure = loop {
        interface.advance_to(now);
        let output = process.step(now);
        interface.take_sent();
        deadline = if output.stdout.is_empty() { deadline } else { now + TIMEOUT };
        lines.extend(output.stdout);
        log += &output.stderr;
        match output.wake.into_iter().chain(interface.next_timer()).min() {
            Some(next) if next < deadline && output.failure.is_none() => now = next,
            _ => break output.failure,
        }
    };
    let has_failed = failure != Some(Failure::Exited(0)) || log.contains("Traceback");
    if has_failed {
        let last = lines[lines.len().saturating_sub(12)..].join("\n");
        println!("{name:?} ends with {failure:?}:\n{last}\n{log}");
    }
    lines
}

/// The standard output of a launch on Linux itself, with `folder` for temporary files.
pub fn run_on_linux(mut launch: Launch, folder: &Path) -> Vec<String> {
    drop_privilege(&mut launch, folder);
    let mut command = Command::new("timeout");
    command.args(["--kill-after=5", "240"]).arg(&launch.program).args(&launch.arguments);
    command.current_dir(&launch.folder).env_clear().envs(launch.environment);
    let output =
        command.env("TMPDIR", folder).env("PYTHONDONTWRITEBYTECODE", "1").output().unwrap();
    if !output.status.success() {
        println!("on Linux: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr));
    }
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}
