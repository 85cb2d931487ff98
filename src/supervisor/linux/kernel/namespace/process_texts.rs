//! The files of `/proc` that describe a process or a thread. Their formats are those of proc(5).

use std::fmt::Write;
use std::ops::Range;
use std::path::Path;

use nix::libc::CLOCK_PROCESS_CPUTIME_ID;

use super::machine_files::{CLOCK_TICK, MOUNTS, processor_list};
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Id, Thread};
use crate::linux::mappings::{Region, regions};
use crate::linux::sys::page_size;
use crate::linux::tracee::ProcFile;

/// The pages that each process seems to have in memory. The real number differs between runs.
const RESIDENT_PAGES: u64 = 4096;

const MOUNT_INFO: &str = "\
1 1 8:1 / / rw,noatime - ext4 /dev/sda1 rw
2 1 0:2 / /proc rw - proc proc rw
3 1 0:3 / /sys rw - sysfs sysfs rw
4 1 0:4 / /dev/shm rw - tmpfs tmpfs rw
";

const IO: &str = "\
rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n";

/// A function that gives the text of a file for a running thread.
type Text = fn(&mut Kernel, Id) -> String;

pub(super) const PROCESS_FILES: [(&str, Text); 13] = [
    ("cgroup", |_, _| "0::/\n".to_owned()),
    ("comm", |kernel, thread| real_text(kernel, thread, "comm")),
    ("coredump_filter", |_, _| "00000033\n".to_owned()),
    ("io", |_, _| IO.to_owned()),
    ("maps", |kernel, thread| mappings(kernel, thread, "")),
    ("mountinfo", |kernel, _| kernel.mount_info(MOUNT_INFO)),
    ("mounts", |kernel, _| kernel.mounts(MOUNTS)),
    ("oom_score", |_, _| "0\n".to_owned()),
    ("oom_score_adj", |_, _| "0\n".to_owned()),
    ("smaps", |kernel, thread| mappings(kernel, thread, "Rss:  0 kB\nPrivate_Dirty:  0 kB\n")),
    ("stat", stat),
    ("statm", |kernel, thread| format!("{} {RESIDENT_PAGES} 0 0 0 0 0\n", size(kernel, thread))),
    ("status", status),
];

fn real_text(kernel: &Kernel, thread: Id, name: &str) -> String {
    ProcFile::read(kernel.tasks.threads[&thread].tracee.0, name).into_text()
}

/// The pages of address space that the process of `thread` has mapped.
fn size(kernel: &Kernel, thread: Id) -> u64 {
    kernel.mapped_bytes(thread) / page_size()
}

/// The letter for the state of `thread`: it sleeps, or else it runs.
fn state(kernel: &Kernel, thread: Id) -> char {
    if kernel.tasks.threads[&thread].waiting.is_some() { 'S' } else { 'R' }
}

fn stat(kernel: &mut Kernel, thread: Id) -> String {
    /// The numbers of the fields that are Linux's own: the limit on memory, the addresses of the
    /// code and the stack, and those of the data and the arguments.
    const COPIED: [usize; 11] = [25, 26, 27, 28, 45, 46, 47, 48, 49, 50, 51];
    let text = real_text(kernel, thread, "stat");
    let (head, rest) = text.rsplit_once(") ").unwrap_or_default();
    let name = head.split_once(" (").unwrap_or_default().1;
    let id = kernel.tasks.threads[&thread].process;
    let process = &kernel.tasks.processes[&id];
    let field = |(number, real): (usize, &str)| match number {
        3 => state(kernel, thread).to_string(),
        4 => process.parent.to_string(),
        5 => process.group.to_string(),
        6 => process.session.to_string(),
        8 => "-1".to_owned(),
        14 => (kernel.clock.read(CLOCK_PROCESS_CPUTIME_ID) / CLOCK_TICK).to_string(),
        18 => "20".to_owned(),
        20 => kernel.tasks.threads_of(id).count().to_string(),
        22 => (process.started / CLOCK_TICK).to_string(),
        23 => kernel.mapped_bytes(thread).to_string(),
        24 => RESIDENT_PAGES.to_string(),
        _ if COPIED.contains(&number) => real.to_owned(),
        _ => "0".to_owned(),
    };
    let fields = Vec::from_iter((3..).zip(rest.split_whitespace()).map(field));
    format!("{thread} ({name}) {}\n", fields.join(" "))
}

fn status(kernel: &mut Kernel, thread: Id) -> String {
    #[rustfmt::skip]
    const COPIED: [&str; 17] = [
        "Name", "Umask", "Uid", "Gid", "Groups", "VmSize", "VmData", "VmStk", "SigPnd", "ShdPnd",
        "SigBlk", "SigIgn", "SigCgt", "CapInh", "CapPrm", "CapEff", "CapBnd",
    ];
    let real = real_text(kernel, thread, "status");
    let is_copied = |line: &&str| line.split_once(':').is_some_and(|it| COPIED.contains(&it.0));
    let shown = |line: &str| match line.starts_with("VmSize:") {
        true => format!("VmSize:\t{:>8} kB\n", kernel.mapped_bytes(thread) / 1024),
        false => format!("{line}\n"),
    };
    let mut text: String = real.lines().filter(is_copied).map(shown).collect();
    let (id, processors) = (kernel.tasks.threads[&thread].process, processor_list(kernel));
    let (parent, threads) =
        (kernel.tasks.processes[&id].parent, kernel.tasks.threads_of(id).count());
    let (state, resident) = (state(kernel, thread), RESIDENT_PAGES * page_size() / 1024);
    let _ = write!(
        text,
        "State:\t{state}\nTgid:\t{id}\nPid:\t{thread}\nPPid:\t{parent}\nTracerPid:\t0\n\
         VmHWM:\t{resident:>8} kB\nVmRSS:\t{resident:>8} kB\nVmSwap:\t       0 kB\n\
         Threads:\t{threads}\nCpus_allowed_list:\t{processors}Mems_allowed_list:\t0\n\
         voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n"
    );
    text
}

/// The mappings of the process of `thread`, with virtual paths and inode numbers, and without the
/// address space that the tracer has reserved. The lines `details` follow each mapping.
fn mappings(kernel: &mut Kernel, thread: Id, details: &str) -> String {
    let line = |Region { addresses: Range { start, end }, access, offset, name }| {
        let path = Path::new(&name);
        let file = Identity::at(path).filter(|_| path.is_absolute());
        let [major, minor] = file.map_or([0; 2], |_| kernel.file_system_at(path).device());
        let number = file.map_or(0, |file| kernel.inode_number(file));
        let fields = format!(
            "{start:08x}-{end:08x} {access} {offset:08x} {major:02x}:{minor:02x} {number} "
        );
        let width = if name.is_empty() { 0 } else { 73 };
        format!("{fields:<width$}{}\n{details}", kernel.shown_path(path).display())
    };
    let Thread { tracee, process, .. } = kernel.tasks.threads[&thread];
    let image = &kernel.tasks.processes[&process].image;
    let hidden = [image.reserved, image.gap];
    let is_own = |it: &Region| !hidden.contains(&(it.addresses.end - it.addresses.start));
    regions(tracee).into_iter().filter(is_own).map(line).collect()
}
