//! Edits of a protocol whose bug needs eight messages in one order, so that seeds rarely find it.
//!
//! A primary copies each write to a backup. After seven copies in a row that are each older than
//! the last, the broken backup assumes that the primary has begun again.

use seedbed::prelude::*;
use seedbed::report::regressions::TestEffect;
use seedbed::scenario::AnyScenario;
use seedbed::trace::Trace;

const PRIMARY: NodeId = NodeId(0);
const BACKUP: NodeId = NodeId(1);
const RELAY: NodeId = NodeId(2);
const FALLS: u8 = 7;
const GROWS: &str = "no version goes back";

/// A change that has nothing to do with the bug.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Edit {
    None,
    Named,
    Envelope,
    Offer,
    Relay,
    Timer,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Copy(u8),
    Update { version: u8 },
    Data(Box<Msg>),
    Offer(u8),
    Want(u8),
    Relay(u8),
}

#[derive(Clone, Debug)]
struct Config {
    edit: Edit,
    has_bug: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Store {
    version: u8,
    went_back: bool,
    last: u8,
    falls: u8,
}

impl Protocol for Store {
    types!(Msg = Msg, Timer = u8, Config = Config);

    fn boot(_: &mut Context<Self>) -> Self {
        Store::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.version += 1;
                let version = self.version;
                match ctx.config.edit {
                    Edit::None => ctx.send(BACKUP, Msg::Copy(version)),
                    Edit::Named => ctx.send(BACKUP, Msg::Update { version }),
                    Edit::Envelope => ctx.send(BACKUP, Msg::Data(Box::new(Msg::Copy(version)))),
                    Edit::Offer => ctx.send(BACKUP, Msg::Offer(version)),
                    Edit::Relay => ctx.send(RELAY, Msg::Relay(version)),
                    Edit::Timer => ctx.arm(version, 1),
                }
                ctx.reply(call, ());
            }
            Fired(version) | Recv(_, Msg::Want(version) | Msg::Relay(version)) => {
                ctx.send(BACKUP, Msg::Copy(version));
            }
            Recv(from, Msg::Offer(version)) => ctx.send(from, Msg::Want(version)),
            Recv(from, Msg::Data(inner)) => self.step(Recv(from, *inner), ctx),
            Recv(_, Msg::Copy(version) | Msg::Update { version }) => {
                self.falls = if version < self.last { self.falls + 1 } else { 0 };
                self.last = version;
                if version > self.version || (ctx.config.has_bug && self.falls == FALLS) {
                    self.went_back |= version < self.version;
                    self.version = version;
                }
            }
            _ => {}
        }
    }
}

fn store(edit: Edit, has_bug: bool) -> AnyScenario {
    Scenario::<Store>::with_config(Config { edit, has_bug })
        .named("store/copies")
        .clients(1)
        .calls(u32::from(FALLS) + 1)
        .workload(|_| (PRIMARY, ()))
        .each_node(GROWS, |node| !node.went_back)
        .into()
}

/// The trace of the bug, in a protocol that has no edit or the round trips.
fn kept(edit: Edit) -> Trace {
    let mut steps = vec!["start".to_owned()];
    for call in 0..=FALLS {
        steps.push(format!("p0#{call} calls () at n0"));
        if edit == Edit::Offer {
            steps.push(format!("n1 gets Offer({}) from n0", call + 1));
            steps.push(format!("n0 gets Want({}) from n1", call + 1));
        }
    }
    steps.extend((1..=FALLS + 1).rev().map(|version| format!("n1 gets Copy({version}) from n0")));
    let broken = store(edit, true);
    let run = Trace::new(&broken.name, "", &broken.small_settings(), steps);
    broken.reproduce(&run).expect("it is a run").expect("it shows the bug")
}

#[test]
fn a_trace_fails_after_each_edit_that_keeps_its_bug() {
    let trace = kept(Edit::None);
    for edit in [Edit::None, Edit::Named, Edit::Envelope, Edit::Offer, Edit::Relay, Edit::Timer] {
        let effect = TestEffect::of(&store(edit, true), &trace);
        assert_eq!(effect, TestEffect::Fails(GROWS.to_owned()), "{edit:?}");
    }
}

/// `reproduce` does not search, and nor does `seedbed replay`.
#[test]
fn the_saved_steps_follow_a_message_into_another_shape() {
    let trace = kept(Edit::None);
    for edit in [Edit::Named, Edit::Envelope] {
        assert!(store(edit, true).reproduce(&trace).expect("it is adapted").is_some(), "{edit:?}");
    }
}

#[test]
fn a_changed_replay_passes_in_silence_only_after_an_exhaustive_search() {
    let trace = kept(Edit::None);
    assert_eq!(TestEffect::of(&store(Edit::Named, false), &trace), TestEffect::Passes);
    // The round trips make the search too large.
    assert_eq!(TestEffect::of(&store(Edit::Offer, false), &trace), TestEffect::Warns);
}

#[test]
#[ignore = "slow"]
fn the_recorded_run_needs_no_exhaustive_search() {
    assert_eq!(TestEffect::of(&store(Edit::Offer, false), &kept(Edit::Offer)), TestEffect::Passes);
}
