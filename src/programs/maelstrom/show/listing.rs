//! A run as text.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_supervisor::Switch;
use seedbed_support::partition::Partition;
use seedbed_support::plural::counted;
use seedbed_support::small::{SmallMap, by_insertion};
use serde_json::value::RawValue;

use crate::harness::aim;
use crate::harness::nemesis::Fault;
use crate::harness::settings::Names;
use crate::harness::show::Selection;
use crate::harness::switches;
use crate::harness::text::excerpt;
use crate::harness::time;
use crate::harness::verdict::{Outcome, Violation};
use crate::maelstrom::message::Address;
use crate::maelstrom::run::{Call, Event, MessageId, Run, Step};
use crate::maelstrom::show::folding;

/// The number of last steps that a listing has without `--full`.
const STEPS_MAX: usize = 100;
/// The most calls of a run, such as a shrunk one, of which a listing has every one.
const CALLS_MAX: usize = 20;
/// The most lines of each kind (messages, standard error) that a listing has for one step without
/// `--full`.
const LINES_MAX: usize = 6;
/// The number of last preemptions whose stacks a listing has without `--full`.
const STACKS_MAX: usize = 8;
/// The most characters in a line of a listing without `--full`.
const COLUMNS_MAX: usize = 160;

/// The most lines of each kind that a listing has for the run's last step without `--full`. That
/// step may have a stack trace.
const LINES_OF_LAST_STEP: usize = 40;

/// Formats the body of a message with its type first, as in `read_ok {in_reply_to: 1, value: 3}`.
pub fn body(json: &str) -> String {
    let mut fields: BTreeMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
    let Some(kind) = fields.remove("type") else { return json.to_owned() };
    let kind = kind.get().trim_matches('"');
    let fields = Vec::from_iter(fields.iter().map(|(name, value)| format!("{name}: {value}")));
    if fields.is_empty() { kind.to_owned() } else { format!("{kind} {{{}}}", fields.join(", ")) }
}

pub fn request(call: &Call) -> String {
    body(&call.request.to_string())
}

/// How a call has ended, in words: its response, or why it has none.
pub fn result(run: &Run, call: &Call) -> String {
    match (run.response(call), call.outcome()) {
        (Some(response), _) => body(&response.body),
        (None, Outcome::Failed) => "refused, because the node is down".to_owned(),
        (None, _) => "no response".to_owned(),
    }
}

/// A call with its result, as a violation lists it.
pub fn call(run: &Run, call: &Call) -> String {
    let step = |index: usize| format!("{} ({})", index + 1, time::shown(run.steps[index].time));
    let steps = match (call.invoked, call.last_step()) {
        (first, last) if first == last => format!("step {}", step(first)),
        (first, last) => format!("step {} to {}", step(first), step(last)),
    };
    format!("{} in {steps}: {} -> {}", call.name(), request(call), result(run, call))
}

/// A partition in words, with the names of its nodes.
pub fn partition(partition: Partition, names: &Names) -> String {
    partition.description(&|node| names.of_node(node.into()))
}

fn fault(fault: Fault, begins: bool, names: &Names) -> String {
    let node = fault.node().map(|node| names.of_node(node)).unwrap_or_default();
    match (fault, begins) {
        (Fault::Partition(which), true) => format!("partition: {}", partition(which, names)),
        (Fault::Partition(_), false) => "the partition heals".to_owned(),
        (Fault::Loss, true) => "the network begins to lose messages".to_owned(),
        (Fault::Loss, false) => "the network stops losing messages".to_owned(),
        (Fault::Duplication, true) => "the network begins to duplicate messages".to_owned(),
        (Fault::Duplication, false) => "the network stops duplicating messages".to_owned(),
        (Fault::Pause { .. }, true) => format!("{node} pauses"),
        (Fault::Pause { .. }, false) => format!("{node} resumes"),
        (Fault::Crash { .. }, true) => format!("{node} crashes"),
        (Fault::PowerLoss { .. }, true) => format!("{node} loses power"),
        (Fault::Crash { .. } | Fault::PowerLoss { .. }, false) => format!("{node} restarts"),
        (Fault::DiskError { .. }, true) => format!("{node}'s disk fails"),
        (Fault::DiskError { .. }, false) => format!("{node} is killed, and its disk works again"),
        (Fault::ClockOffset { milliseconds, .. }, _) => {
            let jump = f64::from(milliseconds) / if begins { 1e3 } else { -1e3 };
            format!("{node}'s clock jumps by {jump:+.3} s")
        }
    }
}

/// The event of a step in words, such as `n1 gets topology`.
pub fn sentence(run: &Run, step: &Step) -> String {
    let name = |step: &Step| step.at.map(|at| run.names.of(at)).unwrap_or_default();
    let at = name(step);
    match step.event {
        Event::Boot => format!("{at} starts, and gets init"),
        Event::Topology => format!("{at} gets topology"),
        Event::Call { call } => {
            format!("{} calls {} at {at}", run.calls[call].name(), request(&run.calls[call]))
        }
        Event::LateRequest { call } => format!("{at} gets the request {}", run.calls[call].name()),
        Event::Timeout { call } => format!("{} times out", run.calls[call].name()),
        Event::Deliver(id) => {
            format!("{at} gets from {}: {}", name(&run.steps[id.step]), body(&run.message(id).body))
        }
        Event::Timer => format!("{at}'s timer fires"),
        Event::Running => format!("{at} runs"),
        Event::Exit => format!("{at} exits"),
        Event::Output => format!("{at} writes"),
        Event::FaultBegins(which) => {
            let loss = step.power_loss.as_ref().map(|loss| format!(": {loss}"));
            let aimed = step.hit.as_ref().zip(which.node());
            let aimed = aimed.map(|(hit, node)| hit.sentence(&run.names.of_node(node)));
            aimed.unwrap_or_else(|| fault(which, true, &run.names)) + &loss.unwrap_or_default()
        }
        Event::FaultEnds(which) => {
            let loss = step.lost_pages.map(|pages| format!(": {}", aim::lost_pages(pages.get())));
            fault(which, false, &run.names) + &loss.unwrap_or_default()
        }
        Event::FinalPhase => {
            "the nodes have had time to recover, and the final reads begin".to_owned()
        }
        Event::Probing => "the workload has ended, and silent nodes are probed".to_owned(),
    }
}

/// The messages that a step sends, one line for each.
pub fn sent(run: &Run, step: usize) -> Vec<String> {
    let messages = run.steps[step].sent.iter().enumerate();
    let lines = messages.map(|(index, message)| {
        let lost = if run.lost.contains(&MessageId { step, index }) { " (lost)" } else { "" };
        format!("to {}{lost}: {}", run.names.of(message.dest), body(&message.body))
    });
    lines.collect()
}

/// For each step, the lines of its thread switches with their stacks. Unless `is_full`, only the
/// last switches of a step are listed, and only the last preemptions of the run have a stack.
pub fn switches_of_steps(run: &Run, is_full: bool) -> Vec<Vec<String>> {
    let count = run.preemptions().count();
    let mut stacks = run.stacks.of_preemptions(count).enumerate();
    let of_step = |step: &Step| {
        let hidden = if is_full { 0 } else { step.switches.len().saturating_sub(2 * STACKS_MAX) };
        let mut lines = Vec::new();
        if hidden > 0 {
            lines.push(format!("… {}", counted(hidden, "earlier line")));
        }
        for (position, switch) in step.switches.iter().enumerate() {
            let is_preemption = matches!(switch, Switch::Preempted { .. });
            let numbered = if is_preemption { stacks.next() } else { None };
            let (index, stack) = numbered.unwrap_or_default();
            if position >= hidden {
                lines.push(switches::line(switch, stack));
                if let Some(stack) = stack
                    && (is_full || index + STACKS_MAX >= count)
                {
                    lines.extend(stack.lines(is_full));
                }
            }
        }
        lines
    };
    run.steps.iter().map(of_step).collect()
}

pub fn stderr(lines: &[&str]) -> Vec<String> {
    lines.iter().map(|line| format!("stderr: {line}")).collect()
}

/// The words that replace `lines` folded lines of standard error.
pub fn folded(lines: usize) -> String {
    format!("{} of routine logging", counted(lines, "line"))
}

/// The indexes of the steps in which a timer sends nothing, and logs what its node's last such step
/// has logged, apart from numbers.
fn idle_steps(run: &Run) -> BTreeSet<usize> {
    let mut last_logs = SmallMap::new();
    let mut idle = BTreeSet::new();
    for (index, step) in run.steps.iter().enumerate() {
        if step.event == Event::Timer && step.sent.is_empty() && index + 1 < run.steps.len() {
            let log = step.stderr.replace(char::is_numeric, "");
            if last_logs.insert(step.at, log.clone()) == Some(log) {
                idle.insert(index);
            }
        }
    }
    idle
}

/// The indexes of the steps that a listing has of `selected` if those are too many: the last ones
/// that are not idle, every fault, and the calls that `violation` cites or all calls if they are
/// few.
fn main_steps(run: &Run, violation: Option<&Violation>, selected: &[usize]) -> BTreeSet<usize> {
    let idle = idle_steps(run);
    let last = selected.iter().rev().filter(|index| !idle.contains(index)).take(STEPS_MAX);
    let is_fault = |index: &&usize| {
        matches!(run.steps[**index].event, Event::FaultBegins(_) | Event::FaultEnds(_))
    };
    let cited = violation.iter().flat_map(|it| &it.calls).map(|call| &run.calls[*call]);
    let mut calls = Vec::from_iter(cited);
    if run.calls.len() <= CALLS_MAX {
        calls.extend(&run.calls);
    }
    let of_calls = calls.iter().flat_map(|call| [call.invoked, call.last_step()]);
    by_insertion(last.chain(selected.iter().filter(is_fault)).copied().chain(of_calls))
}

/// Lists the selected steps of a run, or only the main ones if they are too many. Unless the
/// selection is full, routine logging is folded.
pub fn steps(
    run: &Run,
    violation: Option<&Violation>,
    selection: &Selection<Address>,
) -> Vec<String> {
    let limit = |most: usize| if selection.full { usize::MAX } else { most };
    let numbers = selection.from.unwrap_or(1)..=selection.to.unwrap_or(usize::MAX);
    let selected = Vec::from_iter((0..run.steps.len()).filter(|index| {
        let is_elsewhere =
            selection.node.zip(run.steps[*index].at).is_some_and(|(it, at)| it != at);
        numbers.contains(&(index + 1)) && !is_elsewhere
    }));
    let is_cut = selection.from.is_none() && selected.len() > limit(STEPS_MAX);
    let main = if is_cut { Some(main_steps(run, violation, &selected)) } else { None };
    let mut lines = Vec::new();
    let mut omitted = 0;
    let mut routine = 0;
    let switches = switches_of_steps(run, selection.full);
    for index in selected {
        let step = &run.steps[index];
        if main.as_ref().is_some_and(|main| !main.contains(&index)) {
            omitted += 1;
            continue;
        }
        if omitted > 0 {
            lines.push(format!("      … {}, which `--full` lists", counted(omitted, "step")));
            omitted = 0;
        }
        let seconds = time::in_seconds(step.time);
        lines.push(format!("{:>4} {seconds:>8.3} s  {}", index + 1, sentence(run, step)));
        let most = limit(if index + 1 == run.steps.len() { LINES_OF_LAST_STEP } else { LINES_MAX });
        let logged = if selection.full {
            step.stderr.lines().collect()
        } else {
            folding::own_lines(run, index)
        };
        routine += step.stderr.lines().count() - logged.len();
        lines.extend(switches[index].iter().map(|line| format!("{:19}{line}", "")));
        for mut details in [sent(run, index), stderr(&logged)] {
            if details.len() > most {
                let rest = details.split_off(most - 1);
                details.push(format!("… {}", counted(rest.len(), "more line")));
            }
            lines.extend(details.iter().map(|detail| format!("{:19}{detail}", "")));
        }
    }
    if omitted > 0 {
        lines.push(format!("      … {}, which `--full` lists", counted(omitted, "step")));
    }
    if routine > 0 {
        lines.push(format!("      … {}, which `--full` lists", folded(routine)));
    }
    lines.extend(run.stacks.advice().map(|advice| format!("      {advice}")));
    lines.iter().map(|line| excerpt(line, limit(COLUMNS_MAX))).collect()
}

/// The first difference between two runs of one plan, in three lines.
pub fn difference(first: &Run, second: &Run) -> Option<Vec<String>> {
    let longest = first.steps.len().max(second.steps.len());
    let index = (0..longest).find(|index| first.steps.get(*index) != second.steps.get(*index))?;
    let [one, other] = [first, second].map(|run| {
        let mut lines = Vec::new();
        if let Some(step) = run.steps.get(index) {
            lines.push(format!("at {} s, {}", time::in_seconds(step.time), sentence(run, step)));
            let sent = step.sent.iter();
            lines.extend(sent.map(|sent| format!("to {}: {}", run.names.of(sent.dest), sent.body)));
            lines.extend(stderr(&Vec::from_iter(step.stderr.lines())));
            lines.extend(switches::lines(&step.switches));
        }
        lines
    });
    let line = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    let shown = |lines: &[String], line: usize| {
        excerpt(lines.get(line).map_or("nothing more", String::as_str), 4 * COLUMNS_MAX)
    };
    Some(vec![
        format!("the first difference is in step {}: {}", index + 1, shown(&one, 0)),
        format!("  first run:  {}", shown(&one, line)),
        format!("  second run: {}", shown(&other, line)),
    ])
}
