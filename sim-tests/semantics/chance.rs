//! Random choices and monitors.

use seedbed::protocol::{Context, Input};
use seedbed::scenario::{Event, Monitor, Node, Property};
use seedbed::simulate::run;
use seedbed::world::World;

use crate::toys::{N0, N1, Toy, go, idle, log_of, quiet, start, toys, words};

/// Makes a choice of two, and after a 1 another one of three.
fn choices(toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>) {
    let first = ctx.choose(2);
    toy.log.push(first);
    if first == 1 {
        toy.log.push(ctx.choose(3));
    }
}

#[test]
fn every_list_of_choices_is_a_separate_action() {
    let world = start(toys(quiet(1), |_, _, ctx| ctx.arm(1, 1), choices));
    let fires = |choices: &str| format!("n0's timer 1 fires, choosing {choices}");
    assert_eq!(words(&world), ["0", "1 0", "1 1", "1 2"].map(fires));
    assert_eq!(log_of(&go(&world, &[&fires("1 2")]), 0), [1, 2]);
}

#[test]
fn a_boot_makes_choices_at_the_start_and_at_a_restart() {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| toy.log.push(ctx.choose(2));
    let mut params = quiet(2);
    params.faults.crashes = 1;
    let starts = World::starts(&toys(params, boots, choices).instance()).collect::<Vec<_>>();
    let logs = starts.iter().map(|(world, _)| [log_of(world, 0)[0], log_of(world, 1)[0]]);
    assert!(logs.eq([[0, 0], [0, 1], [1, 0], [1, 1]]));
    let down = go(&starts[0].0, &["n0 crashes"]);
    assert_eq!(words(&down), ["n0 restarts, choosing 0", "n0 restarts, choosing 1"]);
}

#[test]
fn choices_without_effect_only_use_up_the_message() {
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.send(toy.me, 1);
    let world = start(toys(quiet(1), sends, |toy, _, ctx| {
        if ctx.choose(3) == 1 {
            toy.log.push(1);
        }
    }));
    assert!(world.enabled().iter().map(|action| world.is_in_vain(action)).eq([false, true]));
    let [used, ignored] = &words(&world)[..] else { panic!("{:?}", words(&world)) };
    assert_eq!([used, ignored], ["n0 gets 1 from n0, choosing 1", "n0 gets 1 from n0, choosing 0"]);
    assert!(words(&go(&world, &[ignored])).is_empty());
}

/// No number may be marked twice in a row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct NoRepeats(Option<u64>);

impl Monitor<Toy> for NoRepeats {
    fn observe(
        &mut self,
        _: &<Toy as seedbed::protocol::Protocol>::Config,
        event: &Event<'_, Toy>,
        _: Option<&Node<'_, Toy>>,
    ) -> Result<(), String> {
        let Event::Marked(_, mark) = event else { return Ok(()) };
        let before = self.0.replace(mark.value);
        if before == Some(mark.value) { Err(format!("{} again", mark.value)) } else { Ok(()) }
    }
}

fn monitored() -> World {
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(1, 1);
        ctx.arm(2, 1);
    };
    let marks = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Fired(timer) = input {
            ctx.mark("fired", timer.into());
        }
    };
    let mut scenario = toys(quiet(2), boots, marks);
    scenario.properties = vec![
        Property::each_node("quiet", |_| true),
        Property::events("no repeats", NoRepeats::default()),
    ];
    start(scenario)
}

#[test]
fn a_monitor_is_part_of_the_state() {
    let world = monitored();
    let one = go(&world, &["n0's timer 1 fires", "n0's timer 2 fires"]);
    let other = go(&world, &["n0's timer 2 fires", "n0's timer 1 fires"]);
    assert!(one.waiting == other.waiting);
    assert_eq!(one.system.nodes, other.system.nodes);
    assert!(one != other, "the monitor saw another order");
}

#[test]
fn a_monitor_names_the_first_violated_property() {
    let world = monitored();
    let fine = go(&world, &["n0's timer 1 fires", "n1's timer 2 fires", "n1's timer 1 fires"]);
    assert_eq!(fine.system.broken, None);
    let broken = go(&world, &["n0's timer 1 fires", "n1's timer 1 fires"]);
    assert_eq!(broken.system.broken, Some(("no repeats", "1 again".to_owned())));
}

/// Records every kind of event that a monitor observes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Recorder(Vec<&'static str>);

impl Monitor<Toy> for Recorder {
    fn observe(
        &mut self,
        _: &<Toy as seedbed::protocol::Protocol>::Config,
        event: &Event<'_, Toy>,
        _: Option<&Node<'_, Toy>>,
    ) -> Result<(), String> {
        self.0.push(match event {
            Event::Called(..) => "called",
            Event::Item(..) => "item",
            Event::Ended(..) => "ended",
            Event::Marked(..) => "marked",
            Event::Sent(..) => "sent",
            Event::Booted(_) => "booted",
            Event::Crashed(_) => "crashed",
        });
        if self.0.last() == Some(&"crashed") { Err(self.0.join(" ")) } else { Ok(()) }
    }
}

#[test]
fn a_monitor_sees_the_node_as_it_is_after_the_step() {
    let mut params = seedbed::world::Params { clients: 1, ..quiet(2) };
    params.faults.crashes = 1;
    let scenario = toys(params, idle, |toy, input, ctx| {
        if let Input::Call(call, _) = input {
            ctx.send(N1, 1);
            ctx.reply(call, 1);
            toy.log.push(7);
        }
    });
    let seen = |event: &Event<'_, Toy>, node: Option<&Node<'_, Toy>>| match event {
        Event::Sent(..) | Event::Ended(..) => node.is_some_and(|it| it.id == N0 && it.log == [7]),
        Event::Crashed(_) => node.is_none(),
        _ => node.is_some(),
    };
    let scenario = scenario.monitor_nodes("sees", (), move |(), event, node| {
        if seen(event, node) { Ok(()) } else { Err(format!("{event:?}")) }
    });
    let crashed = go(&start(scenario.clone()), &["p0#0 calls 0 at n0", "n0 crashes"]);
    assert_eq!(crashed.system.broken, None);
    assert!(run(&scenario.instance(), 1).violation.is_none(), "the simulator does the same");
}

#[test]
fn monitors_see_events_in_the_order_of_effects() {
    let mut params = seedbed::world::Params { clients: 1, ..quiet(1) };
    params.faults.crashes = 1;
    let mut scenario = toys(params, idle, |_, input, ctx| {
        if let Input::Call(call, _) = input {
            ctx.mark("m", 0);
            ctx.item(call, 1);
            ctx.send(N0, 1);
            ctx.reply(call, 1);
        }
    });
    scenario.properties = vec![Property::events("tells", Recorder::default())];
    let crashed = go(&start(scenario), &["p0#0 calls 0 at n0", "n0 crashes"]);
    let expected = "booted called marked item sent ended crashed".to_owned();
    assert_eq!(crashed.system.broken, Some(("tells", expected)));
}
