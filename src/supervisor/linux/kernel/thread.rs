//! A thread, its system call, and what it waits for.

use std::rc::Rc;

use nix::poll::PollFlags;
use nix::{Result, libc};

use super::descriptors::File;
use crate::linux::affinity::Placement;
use crate::linux::arch::{NO_CALL, Registers};
use crate::linux::breakpoints;
use crate::linux::clock::{Clock, Deadline};
use crate::linux::coverage::Handover;
use crate::linux::spin::Spin;
use crate::linux::sys;
use crate::linux::tracee::Tracee;
use crate::network::SocketId;
use crate::point::Point;
use crate::time::Time;

/// The virtual id of a thread, a process or a process group.
pub(super) type Id = i32;

/// A context of asynchronous I/O, by its process and the address that is its id there.
pub(super) type ContextId = (Id, u64);

/// The emulated kernel's state of one thread.
pub(super) struct Thread {
    pub tracee: Tracee,
    pub process: Id,
    /// The number of the thread that a test's harness has started, and from which this one
    /// descends.
    pub test: Option<u32>,
    /// The system call in which the thread waits, and what it waits for.
    pub waiting: Option<(Syscall, Wait)>,
    /// The child of the thread's `vfork`, which suspends the thread until the child has called
    /// `exec` or ended.
    pub held_by: Option<Id>,
    /// The address of the futex that is cleared and woken when the thread ends, or null.
    pub exit_futex: u64,
    /// Whether a signal may be pending that ends the thread's wait or spin.
    pub may_have_signal: bool,
    pub priority: Priority,
    /// The end of the thread's last delay.
    pub delayed_until: Time,
    /// The delay that the child of a `vfork` gets after its `exec`. Before that, its parent would
    /// be delayed too.
    pub delay_after_exec: Time,
    /// Whether the thread has begun a wait since it last ran.
    pub has_begun_wait: bool,
    /// The system call before which the thread was preempted or stopped, to be handled when it
    /// resumes.
    pub unhandled: Option<Syscall>,
    /// The memory on which the thread spins, if it does.
    pub spin: Option<Spin>,
    /// The thread's number in the coverage, once that follows it.
    pub number_in_coverage: Option<usize>,
    /// The address of the breakpoint at which the thread's last time slice has ended.
    pub stopped_at: Option<u64>,
    pub handover: Handover,
    /// The number of iterations of busy loops since the thread's last trapped system call.
    pub iterations: u32,
    /// The index of the first loop in which these iterations have ended a time slice.
    pub busy_loop: Option<usize>,
    pub polling: Polling,
    pub placement: Placement,
    /// The timeout of a call that the thread repeats until it no longer blocks.
    pub retry_deadline: Option<Deadline>,
    /// The ids that the thread seems to have, if Linux has others for it.
    pub apparent_ids: Option<UserIds>,
}

/// The four user ids of a thread, or its four group ids.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Ids {
    pub real: u32,
    pub effective: u32,
    pub saved: u32,
    pub file_system: u32,
}

/// The user and the group of a thread.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct UserIds {
    pub user: Ids,
    pub group: Ids,
}

impl UserIds {
    pub fn map(self, change: fn(Ids) -> Ids) -> UserIds {
        UserIds { user: change(self.user), group: change(self.group) }
    }
}

impl Thread {
    pub fn new(tracee: Tracee, process: Id) -> Self {
        Self {
            tracee,
            process,
            test: None,
            waiting: None,
            held_by: None,
            exit_futex: 0,
            may_have_signal: false,
            priority: Priority::Normal,
            delayed_until: Time::ZERO,
            delay_after_exec: Time::ZERO,
            has_begun_wait: false,
            unhandled: None,
            spin: None,
            number_in_coverage: None,
            stopped_at: None,
            handover: Handover::default(),
            iterations: 0,
            busy_loop: None,
            polling: Polling::default(),
            placement: Placement::default(),
            retry_deadline: None,
            apparent_ids: None,
        }
    }

    /// Asserts what holds between two time slices.
    pub fn assert_invariants(&self) {
        let Thread { waiting, unhandled, spin, priority, held_by, .. } = self;
        let places = [waiting.is_some(), unhandled.is_some(), spin.is_some()];
        assert!(places.into_iter().filter(|it| *it).count() <= 1, "a thread is in two places");
        let is_preempted = matches!(priority, Priority::Preempted { .. });
        assert!(!is_preempted || waiting.is_none(), "a thread is preempted while it waits");
        assert!(held_by.is_none() || waiting.is_none(), "a thread waits during its `vfork`");
    }

    /// Whether the thread may not run at the time `now`, whatever it waits for.
    pub fn is_barred(&self, now: Time) -> bool {
        let is_preempted = match self.priority {
            Priority::Preempted { until } => until > now,
            priority => priority == Priority::OverCpuLimit,
        };
        let is_paused = self.polling.paused_until > now || self.delayed_until > now;
        is_preempted || self.held_by.is_some() || is_paused
    }

    /// The time at which the thread gets ready by itself, if there is one.
    pub fn wake(&self, clock: &Clock) -> Option<Time> {
        if self.delayed_until > clock.now() {
            return Some(self.delayed_until);
        }
        let paused_until = self.polling.paused_until;
        match (&self.waiting, self.priority) {
            (Some((_, wait)), _) => Some(clock.due(wait.deadline)?.max(paused_until)),
            (None, Priority::Preempted { until }) => Some(until.max(paused_until)),
            (None, _) => (paused_until > clock.now()).then_some(paused_until),
        }
    }
}

/// Whether and when the scheduler may choose a thread that is ready.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Priority {
    Normal,
    /// The thread is preempted. It does not run before `until`, and then has a low priority.
    Preempted {
        until: Time,
    },
    /// Until the step ends, the thread runs only when the others wait, poll or use up a time slice.
    Low,
    /// The thread was running when the step exceeded its CPU limit, or later. It goes on when all
    /// others wait.
    OverCpuLimit,
}

/// The counters by which the scheduler notices that a thread polls busily, and the pause that it
/// imposes.
#[derive(Clone, Default)]
pub(super) struct Polling {
    /// The number of the thread's polls without a result since it last waited.
    pub empty_polls: u64,
    /// The number of empty polls since the thread's last wait or pause, and since the program's
    /// last input or output.
    pub burst: u64,
    /// How many short sleeps of a polling loop the thread has made in a row.
    pub short_sleeps: u32,
    /// The time before which the thread does not run, unless the program has input or output.
    pub paused_until: Time,
}

/// A system call at whose entry a thread is stopped.
///
/// If the call has to wait, its handler runs again when the wait is over.
#[derive(Clone, Copy)]
pub(super) struct Syscall {
    pub thread: Id,
    pub process: Id,
    pub tracee: Tracee,
    /// The thread's registers at the entry into the call.
    pub registers: Registers,
    pub began: Time,
    /// The deadline of the call's last wait; `None` if it has not waited.
    pub deadline: Option<Deadline>,
    /// The number of bytes that the call has written or read so far, of its current message.
    pub written: usize,
    /// The number of messages that a `sendmmsg` or a `recvmmsg` has completed, or of the requests
    /// that an `io_submit` has.
    pub messages: u32,
    /// The arguments with which the call is handled, if they are not the program's.
    pub replaced_arguments: Option<[u64; 6]>,
    /// Whether the last step has ended at this call's point, which is not observed again.
    pub is_resumed: bool,
    /// Whether the thread has another root directory than the tracer.
    pub has_own_root: bool,
}

impl Syscall {
    pub fn number(&self) -> i64 {
        self.registers.call()
    }

    pub fn arguments(&self) -> [u64; 6] {
        self.replaced_arguments.unwrap_or(self.registers.arguments())
    }

    /// Whether this is one of the usual calls by which a thread wakes or starts another one.
    pub fn may_wake(&self) -> bool {
        use libc::{
            SYS_clone, SYS_futex, SYS_sendmmsg, SYS_sendmsg, SYS_sendto, SYS_write, SYS_writev,
        };
        [SYS_clone, SYS_futex, SYS_sendmmsg, SYS_sendmsg, SYS_sendto, SYS_write, SYS_writev]
            .contains(&self.number())
    }

    /// The number of bytes or messages that the call returns if a signal ends it now.
    pub fn partial_result(&self) -> i64 {
        match self.number() {
            libc::SYS_recvmmsg | libc::SYS_sendmmsg => {
                i64::from(self.messages) + i64::from(self.written > 0)
            }
            _ => self.written as i64,
        }
    }

    pub fn replace_argument(&mut self, index: usize, value: u64) {
        let mut arguments = self.arguments();
        arguments[index] = value;
        self.replaced_arguments = Some(arguments);
    }

    /// Lets Linux run the call with its replaced arguments.
    pub fn pass_replaced(&self) -> Result<Action> {
        if matches!(self.number(), libc::SYS_execve | libc::SYS_execveat) {
            let registers = self.registers.with_arguments(&self.arguments());
            return registers.store(self.tracee).map(|()| Action::Pass);
        }
        self.execute(self.number(), &[]).map(Action::Executed)
    }

    /// Makes Linux skip the call, and the thread see `result` as its return value.
    pub fn answer(&self, result: i64) -> Result<()> {
        self.registers.with_call(NO_CALL).with_result(result).store(self.tracee)
    }

    /// Lets Linux run the system call `number` in the place of this one, and returns its result.
    /// `arguments` replace the first arguments. The call must not block.
    pub fn execute(&self, number: i64, arguments: &[u64]) -> Result<i64> {
        let registers = self.registers.with_arguments(&self.arguments());
        registers.with_arguments(arguments).with_call(number).store(self.tracee)?;
        self.tracee.run_to_call_boundary()
    }

    /// Lets Linux run a further system call `number` in the thread after
    /// [`execute`](Self::execute), and returns its result.
    pub fn execute_another(&self, number: i64, arguments: &[u64]) -> Result<i64> {
        // The thread returns to user mode on the way, where it must not take a pending signal.
        let mask = sys::swap_signal_mask(self.tracee.0, u64::MAX)?;
        self.tracee.rewind_call(self.registers.with_arguments(arguments).with_call(number))?;
        let result = breakpoints::suspended_at_call(self.tracee, self.registers.pc(), || {
            self.tracee.run_to_call_boundary()?;
            self.tracee.run_to_call_boundary()
        })?;
        sys::swap_signal_mask(self.tracee.0, mask).map(|_| result)
    }

    /// Restores the registers after `execute`, with `result` as the return value, so that Linux can
    /// also restart the call.
    pub fn finish(&self, result: i64) -> Result<()> {
        self.registers.with_result(result).store(self.tracee)
    }
}

/// Where a thread stands while its system call is handled.
#[derive(Clone, Copy)]
pub(super) enum Position {
    /// The thread is at the entry into the call.
    BeforeCall,
    /// [`Syscall::execute`] has run a call.
    AfterCall,
}

/// What a handler decides about a system call.
pub(super) enum Action {
    /// The call is emulated, and returns this result.
    Return(i64),
    /// The call is emulated, returns this result, and counts as an empty poll: a thread may repeat
    /// it while it has nothing to do.
    Polled(i64),
    /// [`Syscall::execute`] has run the call, which returns this result.
    Executed(i64),
    /// Linux runs the call at once. The call must not block.
    Pass,
    /// The thread makes the call again.
    Repeat,
    /// The thread waits, and the handler usually runs again afterwards.
    Wait(Wait),
    /// The step ends at this point, and the call is handled first in the next step.
    Stop(Point),
}

/// What a thread waits for in a system call: an event or a deadline, whichever comes first.
pub(super) struct Wait {
    pub event: Event,
    pub deadline: Deadline,
    /// The address of the signal mask that holds during the wait, or null.
    pub mask: u64,
}

impl Action {
    pub fn wait_for(event: Event) -> Self {
        Self::Wait(Wait { event, deadline: Deadline::Never, mask: 0 })
    }
}

/// The event that ends a thread's wait before its deadline.
pub(super) enum Event {
    /// No event: only the deadline or a signal ends the wait.
    Sleep {
        /// The address to which the remaining time is written if a signal ends the sleep, or null.
        remaining: u64,
    },
    /// One of these descriptors has one of the poll events that are paired with it.
    Files(Vec<(i32, PollFlags)>),
    /// The call's virtual socket has one of these poll events. The socket stays open during the
    /// wait, as on Linux.
    Socket(Rc<File>, PollFlags),
    /// Another thread wakes a futex.
    Futex {
        /// The address of the futex in the waiting thread's process.
        address: u64,
        /// The bits of which a wake-up must have at least one.
        bitset: u32,
    },
    /// One of the signals in this mask is pending.
    Signals(u64),
    /// A child has ended that this argument of `waitpid` selects, or no such child is left.
    Child(Id),
    /// All other threads of the process have ended.
    Alone,
    /// No event: the wait ends at its deadline, when the disk's sync is done. No signal ends this
    /// wait.
    Disk,
    /// This `context` of asynchronous I/O has `count` completed requests, or has been destroyed.
    Completions { context: ContextId, count: usize },
    /// The peer of this socket has acknowledged all that was sent.
    Acknowledged(SocketId),
    /// A writer has opened the named pipe of which the tracer holds this end.
    Writer(Box<File>),
    /// `Kernel::releases` exceeds `count`, so a lock may be free. The failed call is then repeated.
    Release {
        /// The value of `Kernel::releases` when the wait began.
        count: u64,
    },
}

impl Event {
    /// The event that the descriptor in the first argument of `call` has one of the `wanted` poll
    /// events.
    pub fn file(call: &Syscall, wanted: PollFlags) -> Self {
        Self::Files(vec![(call.arguments()[0] as i32, wanted)])
    }
}
