//! Describes one step: what it changed in nodes, disks, calls, messages and monitors, what was
//! lost, and its marks.

use std::fmt::Write;

use crate::protocol::{CallId, NodeId};
use crate::world::value::{Value, difference, parse};
use crate::world::{
    Client, FileRow, FileRowKind, InFlightMessage, Kind, Monitors, NodeNames, Numbered, Status,
    Transition, TransitionKind, Wording, Words, World,
};

use super::unsent;

pub use super::released::{changes_by, describe};

/// What a step changed.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The changes that a listing shows by default: those of the nodes' states and disks, the
    /// results of calls, and lost messages.
    pub results: Vec<String>,
    /// What a listing adds with `--full`: whole files, invocations, sent messages and monitors.
    pub others: Vec<String>,
}

impl Changes {
    /// All changes: `results`, and then `others`.
    pub fn all(&self) -> impl Iterator<Item = &String> {
        self.results.iter().chain(&self.others)
    }

    /// Replaces the identifiers of nodes in these changes by their `names`.
    fn named(mut self, names: &NodeNames) -> Changes {
        for line in self.results.iter_mut().chain(&mut self.others) {
            *line = names.substituted(line);
        }
        self
    }
}

/// What is special about a start: clocks that are ahead.
pub fn start(world: &World) -> Changes {
    let clocks =
        NodeId::all(world.system.instance.nodes()).map(|node| (node, world.system.clock(node)));
    let ahead = clocks.filter(|(_, units)| *units > 0);
    let results = ahead.map(|(node, units)| format!("{node}'s clock is {units} ahead")).collect();
    Changes { results, others: Vec::new() }.named(&Wording::of(world).names)
}

/// The changes of a step, and what was lost in it.
pub fn changes_of(before: &World, action: &Transition, after: &World) -> Changes {
    let mut changes = changes(before, after);
    changes.results.extend(remarks(before, action, after));
    changes.results.extend(FileRow::of_step(before, action).into_iter().map(|row| row.text));
    changes
}

/// What a step has done besides changing the states of nodes: its changes of disks, the results of
/// calls, and what was lost. A brief listing has only these.
pub(crate) fn outcomes(before: &World, action: &Transition, after: &World) -> Vec<String> {
    let (wording, mut changes) = (Wording::of(before), Changes::default());
    for node in NodeId::all(before.system.instance.nodes()) {
        changes.of_disk(&wording, node, before, after);
    }
    changes.of_calls(&wording, before, after);
    let mut outcomes = changes.named(&wording.names).results;
    outcomes.extend(remarks(before, action, after));
    outcomes
}

/// The texts of the file operations before a crash.
pub(crate) fn performed(rows: &[FileRow]) -> Vec<String> {
    let is_performed = |row: &&FileRow| matches!(row.kind, FileRowKind::Done | FileRowKind::Failed);
    rows.iter().filter(is_performed).map(|row| row.text.clone()).collect()
}

/// The effects of each first boot, each with the name of its node.
pub(super) fn first_boots(first: &World, start: &Transition) -> Vec<Vec<FileRow>> {
    let names = Wording::of(first).names;
    let mut all = Vec::new();
    for (node, mut rows) in FileRow::of_boots(&first.system.instance, start) {
        for row in &mut rows {
            row.text = format!("{}: {}", names.name(node.index()), names.substituted(&row.text));
        }
        all.push(rows);
    }
    all
}

/// The differences between the worlds before and after a step.
pub fn changes(before: &World, after: &World) -> Changes {
    let (instance, wording) = (&before.system.instance, Wording::of(before));
    let mut changes = Changes::default();
    changes.of_nodes(&wording, before, after);
    changes.of_calls(&wording, before, after);
    let sent = missing(&wording, &after.waiting.flights, &before.waiting.flights).into_iter();
    changes.others.extend(sent.map(|message| format!("sent: {message}")));
    let monitors = monitors(before, after).into_iter();
    changes.others.extend(monitors.map(|(property, change)| {
        format!("monitor of \"{}\": {change}", instance.properties[property].name)
    }));
    changes.named(&wording.names)
}

/// What no state shows about a step: what a partition or a crash took away, and that a timer is
/// rare.
pub(super) fn remarks(before: &World, action: &Transition, after: &World) -> Vec<String> {
    let wording = Wording::of(before);
    let mut remarks = Vec::new();
    let mut note = |why: &str, messages: Vec<String>| {
        remarks.extend(messages.into_iter().map(|message| format!("{why}: {message}")));
    };
    let instance = &before.system.instance;
    let mut left = before.waiting.flights.clone();
    // The step's own sentence says what happens to this message.
    if let TransitionKind::Deliver(from, to, msg) | TransitionKind::Lose(from, to, msg) =
        action.kind
    {
        let own = left.iter().position(|flight| flight.what() == (from, to, msg));
        own.into_iter().for_each(|index| _ = left.remove(index));
    }
    let is_partition = matches!(action.kind, TransitionKind::Partition(_));
    let by_connection = instance.has_connections() && !is_partition;
    let why = if by_connection { "lost with its connection" } else { "lost" };
    note(why, missing(&wording, &left, &after.waiting.flights));
    let held = |world: &World| -> Vec<_> {
        world.waiting.flights.iter().filter(|flight| world.is_held(flight)).copied().collect()
    };
    note("held by the partition", missing(&wording, &held(after), &held(before)));
    let unsent = unsent::missing(before, action, after);
    let why = if action.torn.is_some() { "never sent" } else { "lost in the partition" };
    note(why, missing(&wording, &unsent.messages, &[]));
    if instance.layers().files.is_none() {
        note("never saved", unsent.save.map(|disk| wording.value(disk)).into_iter().collect());
    }
    match action.kind {
        TransitionKind::FireRare(..) => remarks.push("this timer is rare".to_owned()),
        TransitionKind::Deliver(_, to, _) if before.system.node(to).status == Status::Down => {
            remarks.push("lost, because the node is down".to_owned());
        }
        _ => {}
    }
    remarks.iter().map(|remark| wording.names.substituted(remark)).collect()
}

impl Changes {
    fn of_nodes(&mut self, wording: &Wording<'_>, before: &World, after: &World) {
        for (n, (old, new)) in before.system.nodes.iter().zip(&after.system.nodes).enumerate() {
            match (old.state, new.state) {
                (Some(old), Some(new)) => {
                    self.results.extend(parts(wording, &format!("n{n}"), old, new));
                }
                (None, Some(new)) => {
                    let state = wording.tree(new).text();
                    self.results.push(format!("n{n} starts with {state}"));
                }
                _ => {}
            }
            if old.status != new.status && (old.state.is_some() || new.state.is_none()) {
                self.others.push(format!("n{n} is {}", format!("{:?}", new.status).to_lowercase()));
            }
            self.of_disk(wording, NodeId(n as u8), before, after);
        }
    }

    fn of_disk(&mut self, wording: &Wording<'_>, node: NodeId, before: &World, after: &World) {
        let (old, new) = (before.system.node(node), after.system.node(node));
        let changed = |old, new, remark: &'static str| {
            let lines = parts(wording, &format!("{node}'s disk"), old, new);
            lines.into_iter().map(move |line| line + remark)
        };
        // With files, the step's operations say what it did.
        if before.system.instance.layers().files.is_some() {
            self.others.extend(changed(old.durable(), new.durable(), ""));
            return;
        }
        let is_synced = new.disk() == new.durable();
        if !is_synced || old.disk() == new.disk() {
            self.results.extend(changed(old.durable(), new.durable(), " (synced)"));
        }
        let remark = if is_synced { "" } else { " (not synced)" };
        self.results.extend(changed(old.disk(), new.disk(), remark));
    }

    fn of_calls(&mut self, wording: &Wording<'_>, before: &World, after: &World) {
        let result = |client: &Client| {
            client.last.map(|(_, outcome)| wording.outcome(outcome)).unwrap_or_default()
        };
        let clients = before.system.clients.iter().zip(&after.system.clients);
        for (old, new) in clients {
            match (old.open, new.open) {
                (None, Some((call, node))) => self.others.push(format!("{call} is open at {node}")),
                (Some((call, _)), None) => {
                    self.results.push(format!("{call} ends: {}", result(new)));
                }
                (None, None) if old.made != new.made => {
                    let call = CallId { process: old.process, number: old.made };
                    self.results.push(format!("{call} ends: {}", result(new)));
                }
                _ => {}
            }
        }
    }
}

/// The monitors that a step changed: the place of each one's property, and the change.
pub(super) fn monitors(before: &World, after: &World) -> Vec<(usize, String)> {
    let (old, new) = (before.system.monitors, after.system.monitors);
    if old == new {
        return Vec::new();
    }
    let instance = &before.system.instance;
    let properties = instance.properties.iter().enumerate();
    let watched = properties.filter(|(_, property)| property.kind == Kind::Events).map(|(n, _)| n);
    let states = |monitors: Monitors| match parse(&instance.machine.words(monitors)) {
        Value::List(states) => states,
        state => vec![state],
    };
    let states = states(old).into_iter().zip(states(new));
    let changed = watched.zip(states).filter(|(_, (old, new))| old != new);
    changed.map(|(property, (old, new))| (property, changed_parts(&old, &new))).collect()
}

/// The parts in which two values differ, on one line.
fn changed_parts(old: &Value, new: &Value) -> String {
    let parts = difference(old, new).into_iter().map(|(at, old, new)| match at.as_str() {
        "" => format!("{old} -> {new}"),
        at => format!("{at}: {old} -> {new}"),
    });
    parts.collect::<Vec<_>>().join("; ")
}

/// The parts in which two values of one owner differ, one per line.
fn parts<V: Numbered + PartialEq>(
    wording: &Wording<'_>,
    owner: &str,
    old: V,
    new: V,
) -> Vec<String> {
    if old == new {
        return Vec::new();
    }
    let parts = difference(&wording.tree(old), &wording.tree(new)).into_iter();
    let lines = parts.map(|(at, old, new)| {
        let dot = if at.is_empty() || at.starts_with('[') { "" } else { "." };
        format!("{owner}{dot}{at}: {old} -> {new}")
    });
    lines.collect()
}

/// The messages of `all` that are not in `without`, as text.
fn missing(
    wording: &Wording<'_>,
    all: &[InFlightMessage],
    without: &[InFlightMessage],
) -> Vec<String> {
    let mut left = without.to_vec();
    let fresh = all.iter().filter(|message| {
        let at = left.iter().position(|other| other.what() == message.what());
        at.map(|at| left.remove(at)).is_none()
    });
    fresh.map(|message| wording.message(message)).collect()
}

/// A step as the explorer shows it: the changes, the marks, and the state after it.
pub fn description(before: &World, action: &Transition, after: &World) -> String {
    let step = Wording::of(before).step(before, action);
    let mut text = step.sentence + "\n";
    for line in changes_of(before, action, after).all() {
        let _ = writeln!(text, "  {line}");
    }
    for mark in &step.marks {
        let _ = writeln!(text, "  mark: {mark}");
    }
    format!("{text}\n{after:?}")
}
