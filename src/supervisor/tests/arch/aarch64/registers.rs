//! The registers that an injected call could change: `x7` and the first argument of a call, which
//! ptrace does not show as they are, and those of SVE.

use std::arch::asm;
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use nix::libc;
use nix::sys::pthread::{pthread_kill, pthread_self};
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

use crate::common::{check, guest, inside};
use crate::profile::Engine;

/// Makes the tracer fetch descriptors, by calls in the name of the first thread of the process.
fn use_a_pipe() {
    let (mut reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(b"a").unwrap();
    reader.read_exact(&mut [0]).unwrap();
}

/// Calls `work` in the first thread of a new process, which must succeed.
fn in_first_thread(work: fn()) {
    // SAFETY: the only other thread is that of libtest, which waits and holds no lock.
    match unsafe { nix::unistd::fork() }.unwrap() {
        nix::unistd::ForkResult::Child => {
            std::process::exit(std::panic::catch_unwind(work).is_err().into())
        }
        nix::unistd::ForkResult::Parent { child } => {
            let status = nix::sys::wait::waitpid(child, None).unwrap();
            assert_eq!(status, nix::sys::wait::WaitStatus::Exited(child, 0));
        }
    }
}

fn check_everywhere(launch: &seedbed_supervisor::Launch) {
    check(launch);
    inside(Engine::Docker, || check(launch));
}

#[test]
fn a_system_call_keeps_x7() {
    check_everywhere(&guest(|| {
        in_first_thread(|| {
            thread::spawn(|| (0..20).for_each(|_| use_a_pipe()));
            // The tracer runs this call itself, and then lets the other thread go on.
            for _ in 0..20 {
                let mut kept = 77_u64;
                // SAFETY: `sched_getscheduler` uses no memory.
                unsafe {
                    asm!("svc #0", in("x8") libc::SYS_sched_getscheduler,
                        inout("x0") u64::from(std::process::id()) => _, inout("x7") kept);
                }
                assert_eq!(kept, 77);
            }
        });
    }));
}

/// The first thread spins with a mask in a register, which is a predicate if the processor has SVE.
#[test]
fn a_thread_that_is_outside_of_a_call_keeps_its_vector_registers() {
    const PR_SVE_GET_VL: i32 = 51;
    static IS_DONE: AtomicU32 = AtomicU32::new(0);
    let mut launch = guest(|| {
        in_first_thread(|| {
            thread::spawn(|| {
                thread::sleep(Duration::from_millis(10));
                use_a_pipe();
                IS_DONE.store(1, SeqCst);
            });
            let has_sve = u64::from(std::env::var_os("HAS_SVE").is_some());
            let lanes: u64;
            // SAFETY: the code only reads `IS_DONE`, and uses SVE only if the processor has it.
            unsafe {
                asm!(
                    ".arch_extension sve",
                    "movi v0.2d, #0xff",
                    "cbz x1, 2f",
                    "ptrue p0.b",
                    "2: ldar w2, [x0]",
                    "cbz w2, 2b",
                    "fmov x2, d0",
                    "cbz x1, 3f",
                    "cntp x2, p0, p0.b",
                    "3:",
                    in("x0") IS_DONE.as_ptr(), in("x1") has_sve, out("x2") lanes,
                    out("v0") _, out("p0") _,
                );
            }
            assert!(lanes >= 16, "{lanes}");
        });
    });
    // SAFETY: the call uses no memory.
    if unsafe { libc::prctl(PR_SVE_GET_VL) } > 0 {
        launch.environment.push(("HAS_SVE".into(), "1".into()));
    }
    check_everywhere(&launch);
}

#[test]
fn a_restarted_call_has_its_first_argument() {
    extern "C" fn ignore(_: i32) {}
    check_everywhere(&guest(|| {
        in_first_thread(|| {
            let handler = SigHandler::Handler(ignore);
            let action = SigAction::new(handler, SaFlags::SA_RESTART, SigSet::empty());
            // SAFETY: the handler does nothing.
            unsafe { sigaction(Signal::SIGUSR1, &action) }.unwrap();
            let ((mut reader, mut writer), first) = (std::io::pipe().unwrap(), pthread_self());
            thread::spawn(move || {
                for _ in 0..10 {
                    thread::sleep(Duration::from_millis(1));
                    use_a_pipe();
                    pthread_kill(first, Signal::SIGUSR1).unwrap();
                    thread::yield_now();
                    use_a_pipe();
                }
                writer.write_all(b"b").unwrap();
            });
            let mut byte = [0];
            assert_eq!((reader.read(&mut byte).unwrap(), &byte), (1, b"b"));
        });
    }));
}

/// The tracer fetches a descriptor with a `socket` in the place of the program's `read`. Docker
/// refuses that call if its first argument seems to be `AF_VSOCK`.
#[test]
fn a_filter_judges_an_injected_call_by_its_own_argument() {
    check_everywhere(&guest(|| {
        in_first_thread(|| {
            let files = Vec::from_iter((0..50).map(|_| File::open("/dev/zero").unwrap()));
            let mut file = files.iter().find(|it| it.as_raw_fd() == libc::AF_VSOCK).unwrap();
            file.read_exact(&mut [0]).unwrap();
        });
    }));
}
