//! The supervisor under the default restrictions of Docker and Podman, and under stricter ones.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::process::Command;
use std::thread;
use std::time::Instant;

use nix::errno::Errno;
use nix::libc;
use nix::sys::prctl;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::{Gid, Uid, getresgid, getresuid, getuid, setegid, seteuid, setgid, setuid};
use seedbed_supervisor::local::with_tracer;
use seedbed_supervisor::{Failure, Launch, Process, Rules, availability};
use syscalls::Sysno;

use crate::arch::LOW_MAPPING;
use crate::common::{check, guest, inside, lines, run, shell, under_all_rules};
use crate::machines::with_machines;
use crate::profile::{Engine, refuse};
use crate::runners::with_c_library;

const ENGINES: [Engine; 2] = [Engine::Docker, Engine::Podman];
const NOBODY: u32 = 65_534;

/// Needs the tracer to copy two descriptors, and to read the program's memory.
fn use_a_pipe() {
    let (mut reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(b"a").unwrap();
    reader.read_exact(&mut [0]).unwrap();
}

fn failure_of(launch: &Launch) -> Failure {
    Process::spawn(launch).unwrap().step(0, None).failure.unwrap()
}

/// Linux's own layout without randomisation is the second opinion.
#[test]
fn addresses_repeat_and_have_their_usual_low_bits() {
    for script in ["cat /proc/self/maps", "ulimit -s 300000; sh -c 'cat /proc/self/maps'"] {
        let mappings = || {
            let mapping = |line: &String| {
                let words = Vec::from_iter(line.split(['-', ' ']));
                let [start, end] = [0, 1].map(|it| u64::from_str_radix(words[it], 16).unwrap());
                (start, end - start, words[words.len() - 1].to_owned())
            };
            Vec::from_iter(lines(&shell(script)).iter().map(mapping))
        };
        let low_bits = |all: Vec<(u64, u64, String)>| {
            let own = all.into_iter().filter(|(_, size, _)| *size < 1 << 40);
            BTreeSet::from_iter(own.map(|(start, size, name)| (start % (1 << 42), size, name)))
        };
        let [first, second] = ENGINES.map(|engine| inside(engine, mappings));
        assert!(first.iter().any(|(.., name)| name == "[stack]"), "{first:x?}");
        assert_eq!(first, second);
        assert_eq!(low_bits(first), low_bits(mappings()));
    }
}

#[test]
fn the_stack_and_the_heap_of_a_moved_program_are_where_linux_puts_them() {
    let launch =
        shell("cut -d ' ' -f 26-28,45-51 /proc/self/stat; tr '\\0' '\\n' </proc/self/environ");
    assert_eq!(inside(Engine::Docker, || lines(&launch)), lines(&launch));
}

#[test]
fn threads_have_the_same_schedule_and_times_as_outside() {
    let mut launch = guest(|| {
        // The start has read the real `/proc/self/maps`, which has one more line in a container.
        let began = Instant::now();
        let work = |name: u8| {
            for _ in 0..6 {
                use_a_pipe();
                println!("{name} {:?}", began.elapsed());
                thread::yield_now();
            }
        };
        thread::scope(|scope| (0..3).for_each(|name| drop(scope.spawn(move || work(name)))));
    });
    launch.rules = Rules::V5;
    for engine in ENGINES {
        assert_eq!(inside(engine, || run(&launch)), run(&launch), "{engine:?}");
    }
    assert_eq!(inside(Engine::Docker20, || run(&launch)), run(&launch));
}

#[test]
fn a_program_may_limit_its_address_space() {
    let take = |size| format!("dd if=/dev/zero of=/dev/null count=1 bs={size}; echo $?");
    let launch = shell(&format!("ulimit -v 99000; ulimit -v; {}; {}", take("1M"), take("200M")));
    assert_eq!(inside(Engine::Docker, || lines(&launch)), ["99000", "0", "1"]);
}

#[test]
fn a_program_may_use_up_its_descriptors() {
    let launch = guest(|| {
        let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
        setrlimit(Resource::RLIMIT_NOFILE, 10, hard).unwrap();
        let mut files = Vec::from_iter((0..).map_while(|_| File::open("/dev/zero").ok()));
        assert_eq!(files.len(), 7);
        files[6].read_exact(&mut [0]).unwrap();
        let bind = || std::net::UdpSocket::bind("0.0.0.0:0").map_err(|it| it.raw_os_error());
        assert_eq!(bind().unwrap_err(), Some(libc::EMFILE));
        files.pop();
        bind().unwrap();
        assert_eq!(getrlimit(Resource::RLIMIT_NOFILE), Ok((10, hard)));
    });
    inside(Engine::Docker, || with_machines(&launch, 1, |network| network.finish(0)));
}

#[test]
#[ignore = "needs cpython"]
fn old_calls_on_memory_have_the_same_results_as_outside() {
    use libc::{RLIMIT_AS, SYS_getrlimit, SYS_setrlimit};
    let flags = LOW_MAPPING | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    let launch = with_c_library(&[
        &format!("print([libc.mmap(None, 5000, 0, {flags}, -1, None) for _ in range(2)])"),
        "limit = (c_ulong * 2)(1 << 32, 1 << 32)",
        &format!("assert libc.syscall({SYS_setrlimit}, {RLIMIT_AS}, limit) == 0"),
        &format!("assert libc.syscall({SYS_getrlimit}, {RLIMIT_AS}, limit) == 0"),
        "print(limit[:], len(bytes(1 << 28)))",
    ]);
    assert_eq!(inside(Engine::Docker, || lines(&launch)), lines(&launch));
}

/// A kernel that lacks the call is no limit of the supervisor.
#[test]
#[ignore = "needs cpython"]
fn secret_memory_is_a_limit_of_the_supervisor() {
    let launch = with_c_library(&[
        "import mmap, os",
        &format!("secret = libc.syscall({}, 0)", libc::SYS_memfd_secret),
        "os.ftruncate(secret, 4096)",
        "os.write(2, mmap.mmap(secret, 4096))",
    ]);
    let on_linux = Command::new(&launch.program).args(&launch.arguments).output().unwrap();
    let failure = failure_of(&launch);
    assert_eq!(failure.is_supervisor_limit(), on_linux.status.success(), "{failure}");
}

#[test]
fn a_program_may_make_itself_undumpable() {
    let launch = guest(|| {
        for is_dumpable in [false, true, false] {
            prctl::set_dumpable(is_dumpable).unwrap();
            assert_eq!(prctl::get_dumpable(), Ok(is_dumpable));
            use_a_pipe();
        }
        assert!(Command::new("true").status().unwrap().success());
    });
    inside(Engine::Docker, || check(&launch));
}

/// Linux itself is the second opinion. Without root, it refuses each change, and so must the
/// supervisor.
#[test]
fn a_program_may_change_its_user() {
    let launch = guest(|| {
        let (user, group) = (Uid::from_raw(NOBODY), Gid::from_raw(NOBODY));
        let private = tempfile::NamedTempFile::new().unwrap();
        let show = |result: nix::Result<()>| {
            thread::spawn(use_a_pipe).join().unwrap();
            let (ids, may_read) =
                ((getuid(), getresuid(), getresgid()), fs::read(&private).is_ok());
            println!("{result:?} {ids:?} {may_read} {:?}", prctl::get_dumpable() == Ok(true));
        };
        show(setegid(group));
        show(seteuid(user));
        show(setuid(Uid::from_raw(7)));
        show(seteuid(Uid::from_raw(0)));
        fs::remove_file(&private).unwrap();
        show(setgid(group));
        show(setegid(Gid::from_raw(7)));
        // An older Linux resets an effective id that is not the real one, at an `exec` with
        // `PR_SET_NO_NEW_PRIVS`.
        show(setegid(group));
        show(setuid(user));
        show(setuid(Uid::from_raw(0)));
        assert!(Command::new("/usr/bin/id").status().unwrap().success());
    });
    let mut command = Command::new(&launch.program);
    command.args(&launch.arguments).envs(launch.environment.clone());
    let on_linux = String::from_utf8(command.output().unwrap().stdout).unwrap();
    let [oldest, .., latest] = under_all_rules(&launch);
    for (engine, launch) in
        [(Engine::Docker, &latest), (Engine::Docker20, &latest), (Engine::Podman, &oldest)]
    {
        assert_eq!(inside(engine, || lines(launch)), Vec::from_iter(on_linux.lines()));
        assert_eq!(inside(engine, || run(launch)), run(launch));
    }
}

#[test]
fn a_refused_start_names_its_call_and_a_remedy() {
    use Sysno::*;
    for call in [ptrace, close_range, seccomp, memfd_create, mremap] {
        let reason = inside(Engine::Docker, || {
            refuse(&[call], Errno::EPERM);
            availability().unwrap_err()
        });
        assert!(
            reason.starts_with(&format!("{call} fails: Operation not permitted. ")),
            "{reason}"
        );
        assert!(reason.contains("container with `--"), "{reason}");
    }
}

#[test]
fn an_error_of_the_tracer_is_not_the_programs() {
    for (call, errno, operation) in [
        (Sysno::process_vm_readv, Errno::ENOMEM, "process_vm_readv"),
        (Sysno::process_vm_writev, Errno::ENOMEM, "process_vm_writev"),
        (Sysno::pidfd_getfd, Errno::EMFILE, "pidfd_getfd"),
        (Sysno::openat, Errno::EMFILE, "access to /proc"),
        (Sysno::tgkill, Errno::ENOMEM, "kill"),
        (Sysno::get_robust_list, Errno::EPERM, "get_robust_list"),
    ] {
        let failure = with_tracer(|tracer| {
            let mut process = tracer.spawn(&shell("read _; echo a | read _; exit 1")).unwrap();
            assert_eq!(process.step(0).failure, None);
            refuse(&[call], errno);
            process.queue("");
            process.step(1).failure.unwrap()
        });
        let (failure, expected) =
            (failure.unwrap(), format!("{operation} fails: {}", errno.desc()));
        assert!(
            failure.is_supervisor_limit() && failure.to_string().contains(&expected),
            "{failure}"
        );
    }
}

#[test]
fn a_program_that_forbids_sockets_is_a_limit_of_the_supervisor() {
    let launch = guest(|| {
        // The tracer makes its calls in the first thread, which the shell is.
        refuse(&[Sysno::socket], Errno::EACCES);
        Command::new("sh").args(["-c", "echo a"]).status().unwrap();
    });
    let failure = inside(Engine::Docker, || failure_of(&launch));
    assert!(
        failure.is_supervisor_limit() && failure.to_string().contains("--cap-add"),
        "{failure}"
    );
}
