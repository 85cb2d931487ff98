//! Export to the Informal Trace Format (Apalache's ADR 015): the states of a run as JSON, for TLA+
//! and Quint tools.

use serde_json::{Value as Json, json};

use crate::world::value::{Value, parse};
use crate::world::{Transition, Words, World};

pub use super::released::{export, export_run};

/// Writes a run as ITF. After its last state, an endless run goes on with the state after `repeats`
/// steps, and so on for ever.
pub fn export_path(
    path: &[(World, Option<Transition>)],
    repeats: Option<usize>,
    source: &str,
) -> String {
    let mut last = "start".to_owned();
    let mut states = Vec::with_capacity(path.len());
    for (index, (world, action)) in path.iter().enumerate() {
        let mut state = state_of(world, &last);
        state["#meta"] = json!({ "index": index });
        states.push(state);
        last = action
            .as_ref()
            .map_or(String::new(), |action| world.system.instance.stored_step(action));
    }
    let mut trace = json!({
        "#meta": {
            "format": "ITF",
            "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
            "source": source,
        },
        "vars": ["action", "nodes", "inFlight", "timers", "calls", "partition"],
        "states": states,
    });
    if let Some(first) = repeats {
        trace["loop"] = json!(first);
    }
    serde_json::to_string_pretty(&trace).expect("a trace is plain data") + "\n"
}

fn state_of(world: &World, action: &str) -> Json {
    let machine = &world.system.instance.machine;
    let nodes = world.system.nodes.iter().enumerate().map(|(n, node)| {
        let state = node.state.map(|state| itf(&parse(&machine.words(state))));
        let status = format!("{:?}", node.status);
        let disk = itf(&parse(&machine.words(node.durable())));
        let state = state.unwrap_or_else(|| json!(status));
        json!([format!("n{n}"), { "status": status, "state": state, "disk": disk }])
    });
    let flights = world.waiting.flights.iter().map(|message| {
        let msg = itf(&parse(&machine.words(message.msg)));
        json!({ "from": message.from.to_string(), "to": message.to.to_string(), "msg": msg })
    });
    let timers = world.waiting.timers.iter().map(|armed| {
        let timer = itf(&parse(&machine.words(armed.timer)));
        json!({ "node": armed.node.to_string(), "timer": timer })
    });
    let calls = world.system.clients.iter().filter_map(|client| client.open);
    let calls =
        calls.map(|(call, node)| json!({ "call": call.to_string(), "node": node.to_string() }));
    let partition = world.system.partition.map(|partition| partition.to_string());
    json!({
        "action": action,
        "nodes": { "#map": nodes.collect::<Vec<_>>() },
        "inFlight": flights.collect::<Vec<_>>(),
        "timers": timers.collect::<Vec<_>>(),
        "calls": calls.collect::<Vec<_>>(),
        "partition": partition.unwrap_or("none".to_owned()),
    })
}

/// A value in ITF. Integers, tuples, sets and maps have their own tags. A struct is a record, and a
/// variant with values is a record with its name as `tag`.
pub fn itf(value: &Value) -> Json {
    let all = |values: &[Value]| values.iter().map(itf).collect::<Vec<_>>();
    match value {
        Value::Word(word) if word == "true" || word == "false" => json!(word == "true"),
        Value::Word(word) if word.parse::<i128>().is_ok() => json!({ "#bigint": word }),
        Value::Word(word) => {
            let bare = word.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
            json!(bare.unwrap_or(word))
        }
        Value::Struct(name, fields) => {
            let mut record = serde_json::Map::new();
            record.insert("tag".to_owned(), json!(name));
            record.extend(fields.iter().map(|(name, value)| (name.clone(), itf(value))));
            Json::Object(record)
        }
        Value::Tuple(name, values) if name.is_empty() => json!({ "#tup": all(values) }),
        Value::Tuple(name, values) => match &values[..] {
            [one] => json!({ "tag": name, "value": itf(one) }),
            _ => json!({ "tag": name, "value": { "#tup": all(values) } }),
        },
        Value::List(values) => json!(all(values)),
        Value::Set(values) => json!({ "#set": all(values) }),
        Value::Map(pairs) => {
            let pairs = pairs.iter().map(|(key, value)| json!([itf(key), itf(value)]));
            json!({ "#map": pairs.collect::<Vec<_>>() })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_the_forms_of_the_format() {
        let value = parse("N { n: 3, up: true, seen: {n1}, of: {p0#1: Some((1, [2]))}, on: None }");
        let expected = json!({
            "tag": "N", "n": { "#bigint": "3" }, "up": true, "seen": { "#set": ["n1"] },
            "of": { "#map": [["p0#1", { "tag": "Some", "value": {
                "#tup": [{ "#bigint": "1" }, [{ "#bigint": "2" }]] } }]] },
            "on": "None",
        });
        assert_eq!(itf(&value), expected);
    }
}
