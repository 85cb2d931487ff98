//! With stateright's engines, stateright's own testers judge histories beside seedbed's judges.

use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::judge::object::Object;
use seedbed::prelude::*;
use seedbed::stateright::check;

/// A flag. Each call sets it, and returns whether it was set before.
#[derive(Clone, Debug)]
struct TestAndSet {
    /// Whether the object wrongly declares its operation read-only. This misleads our judges.
    claims_to_read: bool,
}

impl Object for TestAndSet {
    type State = bool;
    type Op = ();
    type Ret = bool;
    type Held = ();

    fn init(&self) -> bool {
        false
    }

    fn apply(&self, is_set: &mut bool, (): &()) -> bool {
        std::mem::replace(is_set, true)
    }

    fn reads(&self, (): &()) -> bool {
        self.claims_to_read
    }
}

/// A node with its own flag, which it tells nobody about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Flag(bool);

impl Protocol for Flag {
    types!(Ret = bool);

    fn boot(_: &mut Context<Self>) -> Self {
        Flag(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            ctx.reply(call, std::mem::replace(&mut self.0, true));
        }
    }
}

/// stateright's verdicts on two clients of some flags, for each way to ask for one of its models.
fn verdicts(flags: u32, claims_to_read: bool) -> [Verdict; 3] {
    let object = TestAndSet { claims_to_read };
    let scenario = Scenario::<Flag>::new().nodes(flags).workload(|client| (client.node(), ()));
    let scenarios = [
        scenario.clone().linearizable(object.clone()),
        scenario.clone().consistent("linearizable", object.clone()),
        scenario.consistent("sequential", object),
    ];
    let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
    scenarios.map(|scenario| check(&scenario.instance(), options).verdict)
}

#[test]
fn both_judges_accept_one_flag_and_reject_two() {
    assert_eq!(verdicts(1, false).map(|verdict| verdict.word()), ["holds"; 3]);
    assert_eq!(verdicts(2, false).map(|verdict| verdict.word()), ["violated"; 3]);
}

#[test]
fn there_is_no_verdict_if_the_judges_disagree() {
    for verdict in verdicts(1, true) {
        let Verdict::Incomplete { reason } = verdict else { panic!("{verdict:?}") };
        assert!(reason.contains("rejects a history that stateright's tester accepts"), "{reason}");
    }
}
