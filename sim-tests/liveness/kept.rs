//! The regression trace of a livelock, after edits that keep the livelock.

use seedbed::prelude::*;
use seedbed::report::regressions::TestEffect;
use seedbed::trace::Trace;

use super::failover::{Backoff, Member, SERVED, Silent, failover, with_view};

#[test]
fn the_trace_of_a_livelock_never_passes_in_silence_while_the_livelock_is_there() {
    let broken = with_view(failover()).with_bug(Silent);
    let report = broken.simulate(0..200);
    report.assert_violated(SERVED);
    let trace = Trace::read(&report.file.expect("it was written")).expect("it is a trace");
    let effect = |scenario: Scenario<Member>| TestEffect::of(&scenario.into(), &trace);
    assert_eq!(effect(broken.clone()), TestEffect::Fails(SERVED.to_owned()));
    assert_eq!(effect(broken.with_bug(Backoff)), TestEffect::Fails(SERVED.to_owned()));
    // Without a view, the recorded steps still miss their goal, but that is only a suspicion.
    assert_eq!(effect(failover().with_bug(Silent)), TestEffect::IsUndecided);
    assert_eq!(effect(failover()), TestEffect::Passes);
    assert_eq!(effect(with_view(failover())), TestEffect::Passes);
}
