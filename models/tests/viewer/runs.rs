//! Synthetic runs for the trace viewer, in the form that `src/pages/viewer/trace.d.ts`
//! describes.
//!
//! They have what no small scenario has: thousands of steps, dozens of nodes, no step at all, or
//! every kind of fault in a few steps.
//! A real page carries them, in place of its own data.

use serde_json::{Value, json};

/// A token goes round a ring. The name of each node, message and state begins with `word`.
pub fn ring(word: &str, nodes: usize, steps: usize) -> Value {
    let name = |node: usize| format!("{word} {node}");
    let update = |node: usize, state: usize| json!({ "node": node, "state": state });
    let start = json!({
        "number": 0, "time": 0, "kind": "start", "node": null, "text": "start", "causes": [],
        "matters": true, "updates": Vec::from_iter((0..nodes).map(|node| update(node, 0))),
    });
    let deliveries = (1..=steps).map(|step| {
        let node = step % nodes;
        json!({
            "number": step, "time": 0, "kind": "delivery", "node": node, "causes": [step - 1],
            "text": format!("{} gets {word}", name(node)), "matters": true,
            "updates": [update(node, step)],
        })
    });
    let messages = (1..=steps).map(|step| message(word, (step - 1) % nodes, step % nodes, step));
    let lanes = (0..nodes).map(|node| json!({ "name": name(node), "id": format!("n{node}") }));
    let mut run = json!({
        "scenario": word, "about": word, "settings": word, "origin": word, "timed": false,
        "violation": null, "notes": [], "calls": [], "partitions": [], "cycle": null,
        "no_return": null, "properties": [],
    });
    run["nodes"] = lanes.collect();
    run["steps"] = [start].into_iter().chain(deliveries).collect();
    run["messages"] = messages.collect();
    run["values"] = (0..=steps).map(|step| format!("{word} of step {step}")).collect();
    run
}

fn message(text: &str, from: usize, to: usize, end: usize) -> Value {
    let sent = end - 1;
    json!({ "from": from, "to": to, "text": text, "sent": sent, "fate": "delivered", "end": end })
}

/// A ring of three nodes and six steps with each kind of fault, and with `word` in every text.
pub fn faults(word: &str) -> Value {
    let mut run = ring(word, 3, 6);
    run["violation"] = json!({ "property": word, "reason": word, "details": [word] });
    run["properties"] = json!([{ "name": word, "kind": "history", "statuses": [[0, "holds"]] }]);
    run["values"][6] = json!({ "open": word, "close": "}", "labels": [word], "parts": [0] });
    run["steps"][1]["updates"][0]["status"] = json!("paused");
    run["steps"][2]["updates"] = json!([{ "node": 2, "status": "down", "state": null }]);
    run["steps"][2]["torn"] = json!(true);
    run["steps"][6]["marks"] = json!([word]);
    run["steps"][6]["remarks"] = json!([word]);
    run["steps"][6]["updates"][0]["timers"] = json!([{ "text": word }]);
    run["messages"][2]["fate"] = json!("lost");
    run["messages"][3]["duplicate"] = json!(true);
    let blocked = [[0, 1], [1, 0], [0, 2], [2, 0]];
    run["partitions"] = json!([{ "text": word, "begins": 3, "heals": 5, "blocked": blocked }]);
    let call = |invoked: usize, contradicts: bool| {
        json!({
            "id": word, "client": invoked, "node": 0, "op": word, "invoked": invoked, "ended": 6,
            "result": word, "contradicts": contradicts,
        })
    };
    run["calls"] = json!([call(1, false), call(2, true)]);
    run
}

/// 600 overlapping calls of three clients, with each outcome. Two distant ones are contradicting.
pub fn many_calls() -> Value {
    let mut run = ring("node", 3, 1_202);
    let call = |index: usize| {
        let (outcome, result) = match index {
            0 => (Some("ok"), Some("failed")),
            1 => (Some("failed"), None),
            2 => (Some("unknown"), None),
            599 => (None, None),
            _ => (Some("ok"), Some("7")),
        };
        json!({
            "id": format!("p{}#{}", index % 3, index / 3), "client": index % 3, "node": 0,
            "op": "Read", "invoked": 2 * index + 1, "ended": outcome.map(|_| 2 * index + 6),
            "outcome": outcome, "result": result, "contradicts": index == 100 || index == 500,
        })
    };
    run["calls"] = (0..600).map(call).collect();
    run
}
