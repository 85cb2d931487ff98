//! Describes a run as JSON for the viewer. `trace.d.ts` documents each field.

use seedbed_traces::ReplayedRun;
use serde_json::{Map, Value, json};

use crate::diagram::{Call, Diagram, Fate, Kind, Message, Row};
use crate::listing::Listing;
use crate::protocol::{NodeId, Outcome};
use crate::step;
use crate::world::panics::catch;
use crate::world::{
    self, Armed, Disk, FileRow, FileRowKind, Interval, Liveness, NodeNames, Transition,
    TransitionKind, Wording, Words, World,
};

use super::values::Values;
use super::{headline, orders};

/// What the page says about a run besides its steps.
pub struct Heading<'a> {
    pub scenario: &'a str,
    pub about: &'a str,
    pub origin: &'a str,
}

/// The data of a replayed run, which `listing` describes.
pub fn data(heading: &Heading<'_>, replayed: &ReplayedRun, listing: &Listing) -> Value {
    let diagram = listing.diagram().expect("a replayed run has a diagram");
    let wording = Wording::of(&replayed.path[0].0);
    let run = Run { path: &replayed.path, diagram, wording: &wording, states_from: 0 };
    let violation = replayed.violation.as_ref().map(|violation| {
        let (property, reason) = (&violation.property, listing.reason(&violation.clone().into()));
        let headline = headline::of_finding(&run.world(0).system.instance, violation, diagram);
        let details = listing.reasons();
        json!({ "property": property, "headline": headline, "reason": reason, "details": details })
    });
    let cycle = replayed.cycle.and_then(|stem| diagram.rows.iter().position(|row| row.step > stem));
    let mut data = json!({
        "scenario": heading.scenario,
        "about": heading.about,
        "origin": heading.origin,
        "settings": run.world(0).system.instance.settings().to_string(),
        "timed": diagram.timed,
        "violation": violation,
        "notes": Vec::from_iter(listing.change().map(|change| format!("The trace was {change}."))),
        "cycle": cycle,
        "no_return": diagram.no_return,
    });
    run.add_to(&mut data);
    for row in (0..diagram.rows.len()).filter(|row| !listing.files(*row).is_empty()) {
        data["steps"][row]["files"] = listing.files(row).iter().map(file_row).collect();
    }
    let violated = replayed.violation.as_ref().map(|it| it.property.as_str());
    data["properties"] = run.properties(violated, listing.also_violated());
    let last = run.world(diagram.rows.len() - 1);
    data["orders"] = orders::described(&orders::of_run(last, diagram, violated));
    data
}

/// The data of a path in the explorer, which has its own heading and properties. Only the last two
/// rows have states, because the explorer shows only what the last step has changed.
pub fn data_of_path(
    path: &[(World, Option<Transition>)],
    diagram: &Diagram,
    violation: Option<&world::Finding>,
) -> Value {
    let wording = Wording::of(&path[0].0);
    let violation = violation.map(
        |it| json!({ "property": it.property, "headline": null, "reason": "", "details": [] }),
    );
    let mut data = json!({
        "scenario": "", "about": "", "origin": "", "settings": "", "notes": [], "properties": [],
        "timed": diagram.timed, "violation": violation, "cycle": null,
        "no_return": diagram.no_return,
    });
    let states_from = diagram.rows.len().saturating_sub(2);
    Run { path, diagram, wording: &wording, states_from }.add_to(&mut data);
    data
}

/// Adds the nodes, messages and calls of a diagram. `outcomes` has the outcome of each call.
pub(crate) fn add_diagram(
    data: &mut Value,
    diagram: &Diagram,
    names: &NodeNames,
    outcomes: &[Option<Outcome<()>>],
) {
    let node = |node: usize| json!({ "name": names.name(node), "id": format!("n{node}") });
    let calls = diagram.calls.iter().enumerate();
    let calls = calls.map(|(index, it)| {
        let outcome = outcomes.get(index).copied().flatten();
        call(it, outcome, diagram.contradicting.contains(&index))
    });
    data["nodes"] = (0..diagram.nodes).map(node).collect();
    data["messages"] = diagram.messages.iter().map(message).collect();
    data["calls"] = calls.collect();
}

/// The steps of a diagram. The two functions get the index of each row.
pub(crate) fn steps(
    diagram: &Diagram,
    remarks: impl Fn(usize) -> Vec<String>,
    mut updates: impl FnMut(usize) -> Value,
) -> Value {
    let decisive = diagram.decisive();
    let rows = diagram.rows.iter().zip(diagram.all_causes()).enumerate();
    let steps = rows.map(|(index, (row, causes))| {
        let Row { step, time, words, node, kind, matters, torn, marks, .. } = row;
        let object = json!({
            "number": step, "time": time, "kind": kind_name(*kind), "node": node,
            "text": words, "causes": causes, "matters": matters,
        });
        let optional = [
            ("torn", json!(torn)),
            ("marks", json!(marks)),
            ("remarks", json!(remarks(index))),
            ("decisive", json!(decisive.contains(&index))),
            ("updates", updates(index)),
        ];
        with_optional(object, optional)
    });
    steps.collect()
}

/// Adds the fields that have something to say: they are `true`, or a list that is not empty.
fn with_optional<const N: usize>(mut object: Value, fields: [(&str, Value); N]) -> Value {
    for (name, value) in fields {
        if value == true || value.as_array().is_some_and(|list| !list.is_empty()) {
            object[name] = value;
        }
    }
    object
}

fn message(message: &Message) -> Value {
    let Message { from, to, text, sent, fate, copy } = message;
    let (fate, end) = match fate {
        Fate::Arrived(row) => ("delivered", Some(row)),
        Fate::Lost(row) => ("lost", Some(row)),
        Fate::InFlight => ("in flight", None),
    };
    let object =
        json!({ "from": from, "to": to, "text": text, "sent": sent, "fate": fate, "end": end });
    with_optional(object, [("duplicate", json!(copy))])
}

fn call(call: &Call, outcome: Option<Outcome<()>>, contradicts: bool) -> Value {
    let outcome = outcome.map(|outcome| match outcome {
        Outcome::Ok(()) => "ok",
        Outcome::Failed => "failed",
        Outcome::Unknown => "unknown",
    });
    let (ended, result) = call.end.clone().unzip();
    let object = json!({
        "id": call.name, "client": call.client, "node": call.node, "op": call.op,
        "invoked": call.from, "ended": ended, "result": result, "outcome": outcome,
    });
    with_optional(object, [("contradicts", json!(contradicts))])
}

fn file_row(row: &FileRow) -> Value {
    let kind = match row.kind {
        FileRowKind::Failed => "failed",
        FileRowKind::Crash => "crash",
        FileRowKind::NotReached => "not-reached",
        _ => "done",
    };
    json!({ "text": row.text, "kind": kind })
}

fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Start => "start",
        Kind::Arrival => "delivery",
        Kind::Timer => "timer",
        Kind::Call => "call",
        Kind::Recovery => "recovery",
        Kind::Fault => "fault",
        Kind::Time => "time",
    }
}

struct Run<'a> {
    path: &'a [(World, Option<Transition>)],
    diagram: &'a Diagram,
    wording: &'a Wording<'a>,
    /// The first row whose states and disks are described.
    states_from: usize,
}

impl Run<'_> {
    /// The world after a row of the diagram.
    fn world(&self, row: usize) -> &World {
        &self.path[self.diagram.rows[row].step].0
    }

    /// Adds the long lists, which `json!` would copy.
    fn add_to(&self, data: &mut Value) {
        let mut values = Values::new(self.wording);
        let outcomes = Vec::from_iter(self.diagram.calls.iter().map(|call| self.outcome(call)));
        add_diagram(data, self.diagram, &self.wording.names, &outcomes);
        // In a world, only a call that succeeds has a result.
        for call in (0..outcomes.len()).filter(|call| outcomes[*call] != Some(Outcome::Ok(()))) {
            data["calls"][call]["result"] = Value::Null;
        }
        data["scale"] = json!(self.wording.times.scale());
        data["steps"] = self.steps(&mut values);
        data["partitions"] = self.diagram.partitions.iter().map(|it| self.partition(it)).collect();
        data["values"] = json!(values.entries);
    }

    /// How a call has ended. `None` if it is pending.
    fn outcome(&self, call: &Call) -> Option<Outcome<()>> {
        let (row, _) = call.end.as_ref()?;
        let clients = &self.world(*row).system.clients;
        let action = self.path[self.diagram.rows[*row].step - 1].1.as_ref()?;
        // A client gives up its pending call when it makes a final call.
        if let TransitionKind::Call(next, ..) = action.kind
            && call.from < *row
            && usize::from(next.process.0) % clients.len() == call.client
        {
            return Some(Outcome::Unknown);
        }
        Some(match clients[call.client].last {
            Some((_, Outcome::Ok(_))) => Outcome::Ok(()),
            Some((_, Outcome::Failed)) => Outcome::Failed,
            Some((_, Outcome::Unknown)) | None => Outcome::Unknown,
        })
    }

    fn steps(&self, values: &mut Values<'_>) -> Value {
        let remarks = |row: usize| self.remarks(self.diagram.rows[row].step);
        steps(self.diagram, remarks, |row| {
            let nodes = NodeId::all(self.diagram.nodes as u8);
            nodes.filter_map(|node| self.update(row, node, values)).collect()
        })
    }

    fn remarks(&self, step: usize) -> Vec<String> {
        match &self.path[..=step] {
            [.., (before, Some(action)), (after, _)] => step::remarks(before, action, after),
            _ => step::start(self.world(0)).results,
        }
    }

    /// What a row changes at a node, if anything.
    fn update(&self, row: usize, id: NodeId, values: &mut Values<'_>) -> Option<Value> {
        let (before, after) = (row.checked_sub(1).map(|row| self.world(row)), self.world(row));
        let (old, new) = (before.map(|world| world.system.node(id)), after.system.node(id));
        let unsynced = |node: &world::Node| Some(node.disk()).filter(|it| *it != node.durable());
        let mut update = Map::new();
        let mut set = |name: &str, value: Value| update.insert(name.to_owned(), value);
        if old.map(|old| old.status) != Some(new.status) {
            set("status", json!(format!("{:?}", new.status).to_lowercase()));
        }
        let has_states = row >= self.states_from;
        let old = old.filter(|_| row > self.states_from);
        if has_states && old.map(|old| old.state) != Some(new.state) {
            set("state", json!(new.state.map(|state| values.index(state))));
        }
        if has_states && old.map(world::Node::durable) != Some(new.durable()) {
            let machine = after.system.instance.machine();
            let has_disk = new.durable() != Disk::EMPTY || machine.words(Disk::EMPTY) != "()";
            set("disk", json!(has_disk.then(|| values.index(new.durable()))));
        }
        if has_states && old.map(unsynced) != Some(unsynced(new)) {
            set("unsynced", json!(unsynced(new).map(|disk| values.index(disk))));
        }
        // A tick changes the remaining time of every timer, but not the tick at which it is due.
        let is_tick = self.diagram.rows[row].kind == Kind::Time;
        if !is_tick && before.is_none_or(|before| !timers(before, id).eq(timers(after, id))) {
            let now = self.diagram.rows[row].time;
            set("timers", timers(after, id).map(|armed| self.timer(armed, now)).collect());
        }
        if update.is_empty() {
            return None;
        }
        update.insert("node".to_owned(), json!(id.0));
        Some(update.into())
    }

    fn timer(&self, armed: &Armed, now: u64) -> Value {
        let text = self.wording.names.substituted(&self.wording.value(armed.timer));
        let mut timer = json!({ "text": text });
        if self.diagram.timed {
            timer["earliest"] = json!(now + u64::from(armed.wait.lo));
            if armed.wait.hi != Interval::FOREVER {
                timer["latest"] = json!(now + u64::from(armed.wait.hi));
            }
        }
        timer
    }

    fn partition(&self, (begins, ends, text): &(usize, usize, String)) -> Value {
        let partition = self.world(*begins).system.partition.expect("it begins in this row");
        let is_healed = self.world(*ends).system.partition != Some(partition);
        let heals = if is_healed { Some(ends) } else { None };
        let nodes = self.diagram.nodes as u8;
        let links =
            NodeId::all(nodes).flat_map(|from| NodeId::all(nodes).map(move |to| (from, to)));
        let blocked = links.filter(|(from, to)| self.world(*begins).system.blocked(*from, *to));
        let blocked = Vec::from_iter(blocked.map(|(from, to)| [from.0, to.0]));
        json!({ "text": text, "begins": begins, "heals": heals, "blocked": blocked })
    }

    /// The scenario's properties, and a built-in one if the run violates it.
    fn properties(&self, violated: Option<&str>, also_violated: &[&str]) -> Value {
        let last = self.diagram.rows.len() - 1;
        let own = &self.world(0).system.instance.properties;
        let listed = own.iter().enumerate().map(|(index, property)| {
            let fails = violated == Some(property.name) || also_violated.contains(&property.name);
            let mut statuses = Vec::from_iter((0..=last).map(|row| match row == last && fails {
                true => (row, "violated"),
                false => (row, status(self.world(row), index)),
            }));
            statuses.dedup_by_key(|(_, status)| *status);
            json!({ "name": property.name, "kind": sort_name(property.kind), "statuses": statuses })
        });
        let built_in = violated.filter(|name| own.iter().all(|property| property.name != *name));
        let built_in = built_in.map(|name| {
            let statuses = [(0, "pending"), (last, "violated")];
            json!({ "name": name, "kind": "built-in", "statuses": statuses })
        });
        listed.chain(built_in).collect()
    }
}

fn timers(world: &World, node: NodeId) -> impl Iterator<Item = &Armed> {
    world.waiting.timers.iter().filter(move |armed| armed.node == node)
}

fn sort_name(kind: world::Kind) -> &'static str {
    match kind {
        world::Kind::EachNode | world::Kind::EachPair | world::Kind::System => "invariant",
        world::Kind::History => "history",
        world::Kind::Events => "monitor",
        world::Kind::Quiescent => "quiescence",
        world::Kind::Liveness(_) => "liveness",
    }
}

/// The status of a property in a state that is not the one of its violation. A run ends at its
/// first violation, so monitors and histories hold here.
fn status(world: &World, property: usize) -> &'static str {
    let (system, machine) = (&world.system, world.system.instance.machine());
    let holds = || catch(|| machine.holds(property, system)) == Ok(true);
    let is_owed = || catch(|| machine.is_owed(property, system)) != Ok(false);
    match system.instance.properties[property].kind {
        world::Kind::EachNode | world::Kind::EachPair | world::Kind::System => {
            if holds() {
                "holds"
            } else {
                "violated"
            }
        }
        world::Kind::History | world::Kind::Events => "holds",
        // No single state fulfils it.
        _ if system.instance.is_persistence(property) => "pending",
        world::Kind::Liveness(Liveness::Eventually) if holds() => "holds",
        world::Kind::Liveness(Liveness::LeadsTo) if holds() && !is_owed() => "holds",
        world::Kind::Quiescent | world::Kind::Liveness(_) => "pending",
    }
}
