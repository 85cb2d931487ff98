//! What a container refuses by default, without a container engine.
//!
//! The lists follow `seccomp/default.json` of <https://github.com/moby/profiles> (June 2026), and
//! `seccomp.json` and `containers.conf` of <https://github.com/containers/common> (0.50). They
//! leave out the calls that Linux itself refuses with these capabilities, or no longer has.

use std::collections::BTreeMap;

use nix::errno::Errno;
use rustix::thread::{
    CapabilitySet, capabilities, remove_capability_from_bounding_set, set_capabilities,
};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch,
};
use syscalls::Sysno::{self, *};

#[rustfmt::skip]
const REFUSED_BY_BOTH: &[Sysno] = &[
    add_key, bpf, clock_settime, fanotify_init, io_uring_enter, io_uring_register, io_uring_setup,
    kcmp, migrate_pages, move_pages, perf_event_open, process_madvise, quotactl, request_key,
    settimeofday, userfaultfd,
];
/// The further calls that both refuse, and that not every processor has.
const OLD_CALLS: [&str; 2] = ["sysfs", "ustat"];
#[rustfmt::skip]
const REFUSED_BY_DOCKER: &[Sysno] = &[
    get_mempolicy, keyctl, mbind, mount, open_tree, pidfd_getfd, set_mempolicy, setns, syslog,
    unshare,
];
#[rustfmt::skip]
const REFUSED_BY_PODMAN: &[Sysno] = &[
    cachestat, fchmodat2, futex_requeue, futex_wait, futex_waitv, futex_wake, io_pgetevents, mseal,
    vmsplice,
];
/// The arguments of `personality` that both engines allow. None has `ADDR_NO_RANDOMIZE`.
const PERSONALITIES: [u64; 5] = [0, 8, 0x2_0000, 0x2_0008, 0xffff_ffff];

#[derive(Clone, Copy, Debug)]
pub enum Engine {
    Docker,
    /// Docker 20.10, as in Debian 12, which also refuses access to the memory of another process.
    Docker20,
    Podman,
}

fn install(rules: BTreeMap<i64, Vec<SeccompRule>>, errno: Errno) {
    let refusal = SeccompAction::Errno(errno as u32);
    let processor = TargetArch::try_from(std::env::consts::ARCH).unwrap();
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refusal, processor);
    seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
}

/// Makes `calls` fail in this thread, and in all that it starts.
pub fn refuse(calls: &[Sysno], errno: Errno) {
    install(calls.iter().map(|call| (call.id().into(), Vec::new())).collect(), errno);
}

/// Leaves root the capabilities that it has under both engines.
fn drop_capabilities() {
    use CapabilitySet as Set;
    let of_files = Set::CHOWN | Set::DAC_OVERRIDE | Set::FOWNER | Set::FSETID | Set::SETFCAP;
    let of_processes = Set::KILL | Set::SETGID | Set::SETUID | Set::SETPCAP | Set::SYS_CHROOT;
    let kept = of_files | of_processes | Set::NET_BIND_SERVICE;
    let mut sets = capabilities(None).unwrap();
    for (_, capability) in (sets.permitted - kept).iter_names() {
        remove_capability_from_bounding_set(capability).unwrap();
    }
    sets.effective &= kept;
    sets.permitted &= kept;
    set_capabilities(None, sets).unwrap();
}

/// Puts this thread, and all that it starts, under the default restrictions of `engine`.
pub fn confine(engine: Engine) {
    let (own, errno) = match engine {
        Engine::Docker => {
            refuse(&[clone3], Errno::ENOSYS);
            (REFUSED_BY_DOCKER, Errno::EPERM)
        }
        Engine::Docker20 => {
            refuse(&[process_vm_readv, process_vm_writev], Errno::EPERM);
            return confine(Engine::Docker);
        }
        Engine::Podman => (REFUSED_BY_PODMAN, Errno::ENOSYS),
    };
    let old = Vec::from_iter(OLD_CALLS.iter().flat_map(|name| name.parse()));
    refuse(&[REFUSED_BY_BOTH, &old, own].concat(), errno);
    let family = nix::libc::AF_VSOCK as u64;
    let is_vsock = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, family);
    let is_vsock = SeccompRule::new(vec![is_vsock.unwrap()]).unwrap();
    install([(socket.id().into(), vec![is_vsock])].into(), Errno::EPERM);
    let is_not = |value| SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, value);
    let is_other = SeccompRule::new(PERSONALITIES.map(|value| is_not(value).unwrap()).into());
    install([(personality.id().into(), vec![is_other.unwrap()])].into(), errno);
    drop_capabilities();
}
