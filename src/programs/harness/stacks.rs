//! The stacks of a failed run, as a trace stores them and a listing shows them.
//!
//! Only a run that is shown gets stacks, from a further run of its plan: see `Test::add_stacks`.

mod folding;
mod frame;
mod paths;
#[cfg(all(test, unix))]
mod tests;

use seedbed_supervisor::local::Tracer;
use seedbed_supervisor::stack::{self, Awaited, WaitingThread};
use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::text::excerpt;
use super::time::{self, NANOSECONDS, Time};
use frame::{Frame, Owner};

/// The most consecutive frames of one dependency that a listing has for a preemption.
const DEPTH_OF_PREEMPTION: usize = 12;
/// The most consecutive frames of one dependency that a listing has for a waiting thread.
const DEPTH_OF_WAIT: usize = 5;

/// The stack of a thread, without most frames of the standard library and of the test harness.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stack {
    pub thread: u32,
    name: String,
    frames: Vec<Frame>,
}

impl Stack {
    fn new(stack::Stack { thread, name, frames }: stack::Stack) -> Stack {
        let frames = folding::essential(frames.into_iter().map(Frame::new).collect());
        Stack { thread, name, frames }
    }

    /// The thread in words, such as `thread 2 (worker)`.
    pub fn title(&self) -> String {
        format!("thread {} ({})", self.thread, excerpt(&self.name, 100))
    }

    /// The indented lines of a preempted thread's frames.
    pub fn lines(&self, is_full: bool) -> Vec<String> {
        let depth = if is_full { None } else { Some(DEPTH_OF_PREEMPTION) };
        folding::lines(&self.frames, depth)
    }

    /// The indented lines of the user's frames, between which the others are folded.
    pub fn brief_lines(&self) -> Vec<String> {
        folding::brief_lines(&self.frames)
    }

    /// The innermost frame of the user in words, or else the innermost frame of all.
    pub fn place(&self) -> Option<String> {
        let own = self.frames.iter().find(|frame| frame.owner == Owner::User);
        own.or(self.frames.first()).map(Frame::to_string)
    }
}

/// A thread of a node at the end of a run that hangs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Waiter {
    pub node: usize,
    awaited: Awaited,
    /// When the wait ends in any case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    deadline: Option<Time>,
    stack: Stack,
}

impl Waiter {
    pub fn new(node: usize, WaitingThread { awaited, deadline, stack }: WaitingThread) -> Waiter {
        let deadline = deadline.map(|nanoseconds| nanoseconds / NANOSECONDS);
        Waiter { node, awaited, deadline, stack: Stack::new(stack) }
    }

    fn sentence(&self) -> String {
        let what = match &self.awaited {
            Awaited::Futex(address) => &format!("waits for the futex at {address:#x}"),
            Awaited::Thread(thread) => &format!("waits for the end of thread {thread}"),
            Awaited::OtherThreads => "waits for the end of the other threads",
            Awaited::Descriptors(all) => {
                let all = Vec::from_iter(all.iter().map(i32::to_string)).join(" or ");
                &format!("waits for file descriptor {}", excerpt(&all, 100))
            }
            Awaited::Time if self.deadline.is_some() => "sleeps",
            // Only a signal ends a wait for a time that never comes.
            Awaited::Time | Awaited::Signal => "waits for a signal",
            Awaited::Child => "waits for a child process",
            Awaited::Disk => "waits for a sync",
            Awaited::Acknowledgement => "waits for a socket's data to be acknowledged",
            Awaited::Resource => "waits for a file lock, a pipe or the like",
            Awaited::Memory => "spins until memory changes",
            Awaited::Processor => "can run",
        };
        let deadline = self.deadline.map(|time| format!(" until {}", time::shown(time)));
        format!("{} {what}{}", self.stack.title(), deadline.unwrap_or_default())
    }
}

/// The stacks of one run. Most runs have none.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Stacks {
    /// The stacks of the run's last preemptions, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    preemptions: Vec<Stack>,
    /// The threads of all running nodes, if the run ends in a hang.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub threads: Vec<Waiter>,
}

/// A run with stacks is the same run as one without.
impl PartialEq for Stacks {
    fn eq(&self, _: &Stacks) -> bool {
        true
    }
}

impl Eq for Stacks {}

impl Stacks {
    /// The stacks of the preemptions that `tracer` has recorded.
    pub fn recorded_by(tracer: &Tracer) -> Stacks {
        let preemptions = tracer.take_stacks().into_iter().map(Stack::new).collect();
        Stacks { preemptions, threads: Vec::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.preemptions.is_empty() && self.threads.is_empty()
    }

    /// For each of the run's `count` preemptions, its stack if it has one.
    pub fn of_preemptions(&self, count: usize) -> impl Iterator<Item = Option<&Stack>> {
        let all = &self.preemptions;
        (0..count).map(move |index| all.get((index + all.len()).checked_sub(count)?))
    }

    /// The lines on the threads of `node` at a hang.
    pub fn threads_of(&self, node: usize, is_full: bool) -> Vec<String> {
        let threads = Vec::from_iter(self.threads.iter().filter(|waiter| waiter.node == node));
        let mut lines = Vec::new();
        for (index, waiter) in threads.iter().enumerate() {
            let frames = &waiter.stack.frames;
            lines.push(waiter.sentence());
            match threads[..index].iter().find(|earlier| earlier.stack.frames == *frames) {
                Some(same) => {
                    lines.push(format!("  with the stack of thread {}", same.stack.thread))
                }
                None => {
                    let depth = if is_full { None } else { Some(DEPTH_OF_WAIT) };
                    lines.extend(folding::lines(frames, depth));
                }
            }
        }
        lines
    }

    /// The lines on the threads at a hang, with only the user's frames. Threads with one stack are
    /// listed once, and those that run only code of the system not at all, unless all do.
    pub fn brief_threads(&self) -> Vec<String> {
        let is_telling =
            |waiter: &&Waiter| waiter.stack.frames.iter().any(|it| it.owner != Owner::System);
        let mut rest = Vec::from_iter(self.threads.iter().filter(is_telling));
        if rest.is_empty() {
            rest.extend(&self.threads);
        }
        let mut lines = Vec::new();
        while let Some(&first) = rest.first() {
            let others =
                rest.extract_if(.., |it| it.stack.frames == first.stack.frames).count() - 1;
            lines.push(match others {
                0 => first.sentence(),
                _ => format!("{}, like {}", first.sentence(), counted(others, "other thread")),
            });
            lines.extend(first.stack.brief_lines());
        }
        lines
    }

    /// The places at which the threads of a hang wait.
    pub fn places_of_threads(&self) -> impl Iterator<Item = String> {
        self.threads.iter().filter_map(|waiter| waiter.stack.place())
    }

    /// The advice on how to get the source lines that frames lack, if any do.
    pub fn advice(&self) -> Option<&'static str> {
        let stacks = self.preemptions.iter().chain(self.threads.iter().map(|it| &it.stack));
        let frames = stacks.flat_map(|stack| folding::above_executor(&stack.frames));
        let has_rust = frames.filter(|frame| frame.lacks_line()).map(Frame::is_rust).max()?;
        Some(if has_rust {
            "some frames have no line: set `debug = \"line-tables-only\"` in Cargo's profile, \
             also for the packages \"*\""
        } else {
            "some frames have no line: build with debug information, and don't strip it"
        })
    }
}
