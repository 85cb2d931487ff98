//! The descendants of a process, as `/proc` shows them.

use std::fs;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use rustix::process::Pid;
use syscalls::Sysno;

/// The value of the field `name` in the text of a file `status`.
fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

/// The text of a file `status`, in which the name of the program need not be UTF-8.
fn status_in(folder: &Path) -> Option<String> {
    Some(String::from_utf8_lossy(&fs::read(folder.join("status")).ok()?).into_owned())
}

/// Each process of this machine, after its parent.
fn parents_and_children() -> Vec<(Pid, Pid)> {
    let id_of = |text: &str| Pid::from_raw(text.parse().ok()?);
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pairs = entries.filter_map(|entry| {
        let child = id_of(entry.file_name().to_str()?)?;
        Some((id_of(field(&status_in(&entry.path())?, "PPid")?)?, child))
    });
    pairs.collect()
}

pub fn descendants(root: Pid) -> Vec<Pid> {
    let mut others = parents_and_children();
    let mut found = Vec::new();
    let mut pending = vec![root];
    while let Some(next) = pending.pop() {
        for (_, child) in others.extract_if(.., |(parent, _)| *parent == next) {
            found.push(child);
            pending.push(child);
        }
    }
    found
}

/// Whether a descendant of `root` has a socket, and so may be waiting for another program.
pub fn has_socket_below(root: Pid) -> bool {
    descendants(root).into_iter().any(|process| {
        let mut files = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        files.any(|file| file.path().metadata().is_ok_and(|it| it.file_type().is_socket()))
    })
}

/// Whether the text of a thread's file `syscall` shows a wait without a timeout.
fn waits_without_timeout(syscall: &str) -> Option<bool> {
    let mut words = syscall.split_whitespace();
    let call = Sysno::new(words.next()?.parse().ok()?)?;
    let mut argument = |index| u64::from_str_radix(words.nth(index)?.strip_prefix("0x")?, 16).ok();
    // Calls are matched by name, because each processor lacks some of them.
    Some(match call.name() {
        "ppoll" => argument(2)? == 0,
        "epoll_pwait2" | "futex" => argument(3)? == 0,
        "pselect6" | "select" => argument(4)? == 0,
        "poll" => (argument(2)? as i32) < 0,
        "epoll_pwait" | "epoll_wait" => (argument(3)? as i32) < 0,
        "accept" | "accept4" | "fcntl" | "flock" | "open" | "openat" | "pause" | "read"
        | "readv" | "recvfrom" | "recvmsg" | "rt_sigsuspend" | "sendfile" | "sendmsg"
        | "sendto" | "splice" | "wait4" | "waitid" | "write" | "writev" => true,
        _ => false,
    })
}

/// Threads that all wait without a timeout, each with the number of waits that it has begun. If two
/// such values are equal, no thread has run between them.
#[derive(PartialEq)]
pub struct Standstill(Vec<(String, String)>);

impl Standstill {
    /// The state of the descendants of `root`; `None` if one of their threads may go on by itself.
    pub fn below(root: Pid) -> Option<Standstill> {
        let mut threads = Vec::new();
        for process in descendants(root) {
            for thread in fs::read_dir(format!("/proc/{process}/task")).ok()? {
                let folder = thread.ok()?.path();
                let status = status_in(&folder)?;
                let state = field(&status, "State")?;
                if state.starts_with('Z') {
                    continue;
                }
                let syscall = fs::read_to_string(folder.join("syscall")).ok()?;
                if !state.starts_with('S') || !waits_without_timeout(&syscall)? {
                    return None;
                }
                let waits = field(&status, "voluntary_ctxt_switches")?;
                threads.push((field(&status, "Pid")?.to_owned(), waits.to_owned()));
            }
        }
        Some(Standstill(threads))
    }
}
