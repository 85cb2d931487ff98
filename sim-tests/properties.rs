//! The examples of `docs/designs/properties.md`. Each property holds, and is violated under the
//! change that the page names.

use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::{Client, Links};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Put(u16),
    Get,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Store {
    value: u16,
    waiting: Option<CallId>,
}

impl Protocol for Store {
    types!(Msg = u16, Op = Op, Ret = u16);

    fn boot(_: &mut Context<Self>) -> Self {
        Store::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Get) if self.value == 0 => self.waiting = Some(call),
            Call(call, Op::Get) => ctx.reply(call, self.value),
            Call(call, Op::Put(value)) => {
                self.assign(value, ctx);
                ctx.mark("put", value.into());
                ctx.send(NodeId(1), value);
                ctx.reply(call, value);
            }
            Recv(_, value) => self.assign(value, ctx),
            Fired(()) | Cancel(_) => {}
        }
    }
}

impl Store {
    fn assign(&mut self, value: u16, ctx: &mut Context<Self>) {
        self.value = value;
        if let Some(call) = self.waiting.take() {
            ctx.reply(call, value);
        }
    }
}

/// Client 0 writes 1 and then 2 at the primary. Client 1 reads twice at the node `reads_at`.
fn store(reads_at: NodeId) -> Scenario<Store> {
    let next = move |client: &Client<'_, Store>| match client.id {
        0 => (NodeId(0), Op::Put(client.number + 1)),
        _ => (reads_at, Op::Get),
    };
    Scenario::<Store>::new().nodes(2).clients(2).calls(2).fifo().workload(next)
}

/// Asserts that the only property of `scenario` holds there, and is violated in `broken`.
#[track_caller]
fn holds_unless(scenario: &Scenario<Store>, broken: &Scenario<Store>) {
    scenario.check().assert_holds();
    let [property] = &scenario.properties[..] else { panic!("the example has one property") };
    broken.check().assert_violated(property.name());
}

#[test]
fn invariant() {
    let scenario = store(NodeId(0)).always("the replica is never ahead", |system| {
        match (system.state(NodeId(0)), system.state(NodeId(1))) {
            (Some(primary), Some(replica)) => replica.value <= primary.value,
            _ => true,
        }
    });
    holds_unless(&scenario, &scenario.clone().crashes(1));
}

#[test]
fn liveness() {
    let scenario = store(NodeId(0)).eventually("the replica gets 2", |system| {
        system.state(NodeId(1)).is_some_and(|replica| replica.value == 2)
    });
    holds_unless(&scenario, &scenario.clone().losses(1));
}

#[test]
fn persistence() {
    let scenario = store(NodeId(0))
        .eventually_always("the nodes keep 2", |system| system.nodes().all(|node| node.value == 2));
    holds_unless(&scenario, &scenario.clone().links(Links::Unordered));
}

#[test]
fn at_quiescence() {
    let scenario = store(NodeId(0))
        .in_the_end("the nodes converge", |system| system.nodes().all(|node| node.value == 2));
    holds_unless(&scenario, &scenario.clone().links(Links::Unordered));
}

#[test]
fn monitor() {
    let scenario = store(NodeId(0)).covers(["put"]).monitor("monotonic", 0, |last, event| {
        if let Event::Marked(_, Mark { name: "put", value }) = event {
            if value < last {
                return Err(format!("{value} comes after {last}"));
            }
            *last = *value;
        }
        Ok(())
    });
    let both_put = |client: &Client<'_, Store>| (NodeId(0), Op::Put(client.number + 1));
    holds_unless(&scenario, &scenario.clone().workload(both_put));
}

#[test]
fn linearizability() {
    let register = Register { initial: 0 };
    let scenario = store(NodeId(0)).linearizable_as(register, |op, ret| match op {
        Op::Put(value) => Some((register::Op::Write(*value), ret.map(|_| register::Ret::Done))),
        Op::Get => Some((register::Op::Read, ret.map(|value| register::Ret::Value(*value)))),
    });
    let at_the_replica = |client: &Client<'_, Store>| match client.id {
        0 => (NodeId(0), Op::Put(client.number + 1)),
        _ => (NodeId(1), Op::Get),
    };
    holds_unless(&scenario, &scenario.clone().workload(at_the_replica));
}

#[test]
fn termination() {
    let scenario = store(NodeId(1)).calls(1).calls_return();
    scenario.clone().losses(1).check().assert_violated("every call returns");
    holds_unless(&scenario, &scenario.clone().losses(1).may_block());
}

/// Every Rust block of the page is an excerpt of this file, whitespace aside.
#[test]
fn the_page_shows_these_examples() {
    let plain = |text: &str| text.split_whitespace().collect::<String>();
    let read = |page| std::fs::read_to_string(crate::root().join(page)).expect("a page");
    let page = read("docs/designs/properties.md") + &read("docs/designs/liveness.md");
    let source = plain(concat!(
        include_str!("properties.rs"),
        include_str!("liveness/counting.rs"),
        include_str!("liveness/fair_choices.rs"),
        include_str!("liveness/random_choices.rs")
    ));
    let blocks: Vec<_> = page.split("```rust\n").skip(1).collect();
    assert_eq!(blocks.len(), 11, "the store, seven properties, two kinds of choice and a view");
    for block in blocks {
        let code = block.split("```").next().expect("a fenced block ends");
        assert!(source.contains(&plain(code)), "the test lacks:\n{code}");
    }
}
