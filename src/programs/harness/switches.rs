//! Where the threads of a node have switched, in words.

use seedbed_supervisor::{DelayPoint, Site, Switch};

use super::stacks::Stack;
use super::text::excerpt;
use super::time;

fn place(site: Option<&Site>, descriptor: Option<i32>) -> String {
    match (site, descriptor) {
        (Some(Site { function: Some(function), file, offset, .. }), _) => {
            format!("at {offset:#x} of {file}, in {function}")
        }
        (Some(Site { file, offset, .. }), _) => format!("at {offset:#x} of {file}"),
        (None, Some(1)) => "before a write to standard output".to_owned(),
        (None, Some(2)) => "before a write to standard error".to_owned(),
        (None, Some(descriptor)) => format!("before a write to file descriptor {descriptor}"),
        (None, None) => "before a write".to_owned(),
    }
}

/// A delay of these `microseconds` as a clause, such as `this sleep ends 2 ms late`. The stack of
/// its thread shows the place.
pub fn delay(point: DelayPoint, microseconds: u32) -> String {
    let length = time::in_unit(microseconds.into());
    match point {
        DelayPoint::Sleep => format!("this sleep ends {length} late"),
        DelayPoint::Timeout => format!("this timeout expires {length} late"),
        DelayPoint::Start => format!("the thread or process spawned here starts {length} late"),
        DelayPoint::WakeUp => format!("this wait ends {length} late"),
        DelayPoint::ClockReading => {
            format!("the work before this reading of the clock takes {length} longer")
        }
        _ => format!("the work before this system call takes {length} longer"),
    }
}

/// A switch in words, such as `thread 2 resumes`. The `stack` of a preemption names its thread.
pub fn line(switch: &Switch, stack: Option<&Stack>) -> String {
    match switch {
        Switch::Preempted { thread, by, .. } if let Some(point) = by.delay_point => {
            let thread = stack.map_or(format!("thread {thread}"), Stack::title);
            format!("{thread} is slow: {}", delay(point, by.delay))
        }
        Switch::Preempted { thread, by, .. } if by.is_spurious_wake_up => {
            stack.map_or(format!("thread {thread}"), Stack::title) + " has a spurious wake-up"
        }
        Switch::Preempted { thread, by, descriptor } => {
            let seconds = time::in_seconds(by.delay.into());
            let place = place(by.site.as_ref(), *descriptor);
            let thread = stack.map_or(format!("thread {thread}"), Stack::title);
            format!("{thread} is preempted for {seconds} s {place}")
        }
        Switch::Resumed { thread } => format!("thread {thread} resumes"),
        Switch::Spins { thread } => format!("thread {thread} spins until memory changes"),
        _ => "the threads switch".to_owned(),
    }
}

/// The note on the busy loop at `site`, whose time slices may explain an expired timeout.
pub fn busy_loop(site: &Site) -> String {
    format!(
        "a loop is slowed down so that other threads run: {}",
        excerpt(&place(Some(site), None), 300)
    )
}

/// One line for each of `switches`.
pub fn lines(switches: &[Switch]) -> Vec<String> {
    switches.iter().map(|switch| line(switch, None)).collect()
}
