//! Edits of the step in which a kept trace has its crash.

use seedbed::prelude::*;
use seedbed::report::regressions::TestEffect;
use seedbed::trace::Trace;

const WRITER: NodeId = NodeId(0);
const READER: NodeId = NodeId(1);
const BYSTANDER: NodeId = NodeId(2);
const STORED: &str = "what is announced is stored";

#[derive(Clone, Copy, Debug)]
struct Config {
    /// The number of effects with which the writer's step begins.
    other_effects: u32,
    saves_first: bool,
}

/// Whether the node knows of the write.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Store(bool);

impl Protocol for Store {
    types!(Config = Config, Msg = u32, Disk = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        Store(*ctx.disk())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        self.0 = true;
        let Call(call, ()) = input else { return };
        for number in 0..ctx.config.other_effects {
            ctx.send(BYSTANDER, number);
        }
        if ctx.config.saves_first {
            ctx.save(true);
        }
        ctx.send(READER, 0);
        ctx.save(true);
        ctx.reply(call, ());
    }
}

fn store(other_effects: u32, saves_first: bool) -> Scenario<Store> {
    Scenario::<Store>::with_config(Config { other_effects, saves_first })
        .named("store")
        .clients(1)
        .crashes(1)
        .torn(1)
        .workload(|_| (WRITER, ()))
        .always(STORED, |system| {
            let is_announced = system.state(READER).is_some_and(|reader| reader.0);
            !is_announced || system.state(WRITER).is_none_or(|writer| writer.0)
        })
}

#[test]
fn a_crash_follows_its_bug_when_the_step_gains_or_loses_effects() {
    let report = store(2, false).check();
    report.assert_violated(STORED);
    let trace = Trace::read(&report.file.expect("it was written")).expect("it is a trace");
    for effects in 0..=6 {
        let replayed = |saves_first| TestEffect::of(&store(effects, saves_first).into(), &trace);
        assert_eq!(replayed(false), TestEffect::Fails(STORED.to_owned()), "{effects}");
        assert_eq!(replayed(true), TestEffect::Passes, "{effects}");
    }
}
