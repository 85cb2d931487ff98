//! `/proc` and `/sys` on a machine with private files.
//!
//! Whenever a program names a file there, the tracer writes its current text into the machine's
//! directory, and the program opens that. So a file that stays open keeps its text until it is
//! named again, and a write has no effect.

use std::ffi::OsString;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::errno::Errno;
use nix::{Result, libc};
use seedbed_support::small::SmallMap;

use super::joined;
use super::machine_files::{Content, MACHINE_FILES};
use super::process_texts::PROCESS_FILES;
use crate::identity::Identity;
use crate::linux::credentials;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Id, Syscall};
use crate::linux::tracer_error::TracerResult;
use crate::namespace::Entry;
use crate::output::Denied;

/// The entries of a process's directory that are Linux's own, because they show nothing that
/// differs between runs. The targets of the links are translated when they are read.
const REAL_ENTRIES: [(&str, u8); 8] = [
    ("auxv", libc::DT_REG),
    ("cmdline", libc::DT_REG),
    ("cwd", libc::DT_LNK),
    ("environ", libc::DT_REG),
    ("exe", libc::DT_LNK),
    ("fd", libc::DT_DIR),
    ("limits", libc::DT_REG),
    ("root", libc::DT_LNK),
];

/// What a path in `/proc` or `/sys` leads to.
enum Node {
    File(String),
    Directory,
    /// A symbolic link with this relative target.
    Link(String),
    /// The file of Linux at this path.
    Real(PathBuf),
}

/// A path within the directory of a process or of a thread.
struct OfTask<'a> {
    /// The thread that the directory describes, which is the first one for a process.
    thread: Id,
    /// Whether the directory is that of a process, and so has the directory `task`.
    is_process: bool,
    rest: &'a Path,
}

/// Splits a path into its first name, if that is a number, and the rest.
fn split_id(path: &Path) -> Option<(Id, &Path)> {
    let mut names = path.components();
    Some((names.next()?.as_os_str().to_str()?.parse().ok()?, names.as_path()))
}

/// The path `shown` without the links `/proc/self` and `/proc/thread-self`, unless it ends with
/// one.
fn without_self(call: &Syscall, shown: &Path) -> PathBuf {
    let links = ["/proc/self", "/proc/thread-self"].into_iter();
    let mut targets = links.filter_map(|link| {
        let rest = shown.strip_prefix(link).ok().filter(|rest| !rest.as_os_str().is_empty())?;
        Some(Path::new("/proc").join(target_of(call, Path::new(link))?).join(rest))
    });
    targets.next().unwrap_or(shown.to_owned())
}

/// The target of `/proc/self` or `/proc/thread-self`, if `shown` is one of these links.
fn target_of(call: &Syscall, shown: &Path) -> Option<String> {
    match shown.to_str()? {
        "/proc/self" => Some(call.process.to_string()),
        "/proc/thread-self" => Some(format!("{}/task/{}", call.process, call.thread)),
        _ => None,
    }
}

impl Kernel {
    /// The thread that `shown` is about, if that path is in the directory of a running one.
    fn of_task<'a>(&self, shown: &'a Path) -> Option<OfTask<'a>> {
        let (process, rest) = split_id(shown.strip_prefix("/proc").ok()?)?;
        let task = match rest.strip_prefix("task").ok().and_then(split_id) {
            Some((thread, rest)) => OfTask { thread, is_process: false, rest },
            None => OfTask { thread: process, is_process: true, rest },
        };
        let owner = self.tasks.threads.get(&task.thread)?.process;
        (task.is_process || owner == process).then_some(task)
    }

    /// The tracer's path for `shown`, if that is a link to a file which a process holds.
    pub(super) fn task_link(&self, call: &Syscall, shown: &Path) -> Option<PathBuf> {
        let resolved = without_self(call, shown);
        let OfTask { thread, rest, .. } = self.of_task(&resolved)?;
        let is_link =
            REAL_ENTRIES.iter().any(|(name, kind)| *kind == libc::DT_LNK && rest == *name)
                || rest.parent() == Some(Path::new("fd"));
        is_link.then(|| self.tasks.threads[&thread].tracee.proc_path(rest))
    }

    fn node(&mut self, call: &Syscall, shown: &Path) -> Option<Node> {
        if let Some(target) = target_of(call, shown) {
            return Some(Node::Link(target));
        }
        let Some(OfTask { thread, is_process, rest }) = self.of_task(shown) else {
            let (name, content) =
                MACHINE_FILES.iter().find(|it| Path::new(it.0).starts_with(shown))?;
            return Some(match content {
                _ if Path::new(name) != shown => Node::Directory,
                Content::Fixed(text) => Node::File((*text).to_owned()),
                Content::Computed(text) => Node::File(text(self)),
            });
        };
        let process = self.tasks.threads[&thread].process;
        if rest.as_os_str().is_empty() || is_process && rest == "task" {
            Some(Node::Directory)
        } else if REAL_ENTRIES.iter().any(|(name, _)| rest.starts_with(name)) {
            // The path of an executable gets onto the new stack, and should not have a real id.
            let real = self.tasks.processes[&process].real.to_string();
            Some(Node::Real(
                Path::new("/proc")
                    .join(if process == call.process { "self" } else { &real })
                    .join(rest),
            ))
        } else if rest.starts_with("net") {
            self.node(call, &Path::new("/proc").join(rest))
        } else {
            let (_, text) = PROCESS_FILES.iter().find(|(name, _)| rest == *name)?;
            Some(Node::File(text(self, thread)))
        }
    }

    /// The real path of the file `shown` in `/proc` or `/sys`, which is written first.
    pub(super) fn generate(&mut self, call: &Syscall, shown: &Path) -> Result<PathBuf> {
        let resolved = without_self(call, shown);
        let node = match self.node(call, &resolved) {
            Some(Node::Real(path)) => return Ok(path),
            Some(node) => node,
            None => {
                let of_task = self.of_task(&resolved);
                let on_host =
                    of_task.map_or(resolved.clone(), |it| Path::new("/proc/self").join(it.rest));
                let is_other_process =
                    on_host.strip_prefix("/proc").ok().and_then(split_id).is_some();
                if !is_other_process && on_host.exists() {
                    self.note_denial(Denied::File(on_host));
                }
                return Err(Errno::ENOENT);
            }
        };
        let real = self.namespace().resolve(&resolved).ok_or(Errno::ENOENT)?;
        credentials::restore();
        self.write_node(&real, &node).of_tracer("writing a file of the simulated /proc")?;
        Ok(real)
    }

    fn write_node(&self, real: &Path, node: &Node) -> io::Result<()> {
        let (parent, is_new) = (real.parent().unwrap_or(real), Identity::at(real).is_none());
        if is_new && !parent.exists() {
            self.write_node(parent, &Node::Directory)?;
        }
        match node {
            Node::File(text) if fs::read(real).is_ok_and(|old| old == text.as_bytes()) => {}
            Node::File(text) => {
                // A file that is emptied by its `open` would be flushed to the disk by ext4.
                let file =
                    fs::File::options().write(true).create(true).truncate(false).open(real)?;
                io::Write::write_all(&mut &file, text.as_bytes())?;
                file.set_len(text.len() as u64)?;
            }
            Node::Directory if is_new => fs::create_dir(real)?,
            Node::Link(target) => {
                self.write_node(&joined(parent, target.as_ref()), &Node::Directory)?;
                let _ = fs::remove_file(real);
                symlink(target, real)?;
            }
            Node::Directory | Node::Real(_) => {}
        }
        if is_new && !matches!(node, Node::Link(_) | Node::Real(_)) {
            let mode = if matches!(node, Node::Directory) { 0o755 } else { 0o644 };
            fs::set_permissions(real, PermissionsExt::from_mode(mode))?;
        }
        if is_new || matches!(node, Node::Link(_)) {
            self.note_entry(None, Identity::at(real));
        }
        Ok(())
    }

    /// The entries of the directory `shown` in `/proc` or `/sys`.
    pub(super) fn generated_entries(&self, shown: &Path) -> SmallMap<OsString, Entry> {
        let mut entries = Vec::<(String, u8)>::new();
        let directories =
            |ids: Vec<&Id>| Vec::from_iter(ids.iter().map(|id| (id.to_string(), libc::DT_DIR)));
        match self.of_task(shown) {
            Some(OfTask { thread, rest, .. }) if rest == "task" => {
                let threads = self.tasks.threads_of(self.tasks.threads[&thread].process);
                entries = directories(threads.map(|(id, _)| id).collect());
            }
            Some(OfTask { rest, .. }) if rest.starts_with("net") => {
                return self.generated_entries(&Path::new("/proc").join(rest));
            }
            Some(OfTask { is_process, .. }) => {
                entries.extend(REAL_ENTRIES.map(|(name, kind)| (name.to_owned(), kind)));
                entries
                    .extend(PROCESS_FILES.iter().map(|(name, _)| ((*name).into(), libc::DT_REG)));
                entries.extend(is_process.then(|| ("task".to_owned(), libc::DT_DIR)));
                entries.push(("net".to_owned(), libc::DT_DIR));
            }
            None if shown == "/proc" => {
                entries = directories(self.tasks.processes.keys().collect());
                entries.extend(["self", "thread-self"].map(|name| (name.to_owned(), libc::DT_LNK)));
            }
            None => {}
        }
        for rest in MACHINE_FILES.iter().filter_map(|it| Path::new(it.0).strip_prefix(shown).ok()) {
            let mut names = rest.iter().map(|name| name.to_string_lossy().into_owned());
            let (name, has_more) = (names.next(), names.next().is_some());
            entries.extend(
                name.map(|name| (name, if has_more { libc::DT_DIR } else { libc::DT_REG })),
            );
        }
        entries.into_iter().map(|(name, kind)| (name.into(), Entry { file: None, kind })).collect()
    }
}
