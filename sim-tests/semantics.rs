//! Tests for the rules of `docs/internals/semantics.md`, each in the smallest world that shows it.
//!
//! The reason for a rule is in the comment of its test. These rules have their tests in other
//! folders, so their reasons are here, by section:
//!
//! - *Retransmissions.* Each further copy of a message would make a new state, so every world with
//!   retries would be infinite, and a bound on copies would hide any bug that needs one more.
//!   Sending a repeatable message earlier or more often changes nothing else, so if a search
//!   delivers it `k` times, some concrete run does too. To decide whether a run ends in a state,
//!   the search assumes that no more copies were sent than delivered. Old copies could sustain a
//!   cycle for ever, so liveness needs a bound.
//! - *Quiescence.* If properties were checked only once all clients have finished, one call that
//!   blocks for ever would hide every final state.
//! - *The final phase.* If a final read could come at any time, the shortest counterexample to a
//!   lost write would be a read that overtakes the write's replication.
//! - *Liveness.* If fairness identified a timer by its name, a failure detector would have to
//!   suspect a node although heartbeats keep rearming the timer. A timed world has a run without
//!   suspicion, and an asynchronous world must allow every run that a timed one allows. Messages
//!   need no such rule, because a message that is sent in a cycle is also delivered in it.
//! - *Well-formed steps.* In a deployed node, a panic is a crash. In a test it is a violation,
//!   because it is almost never meant as one; the budget `crashes` models crashes. A Zeno state has
//!   no fair run, and a search through it may never terminate.
//! - *Simulation, the order after a pause.* An operating system guarantees no order of events when
//!   it resumes a process. If timers always came first, no seed would show a lease that expires
//!   during a pause and is used before its timer fires. In half of the cases the simulator uses the
//!   order of creation, which is the most likely one.
//! - *Simulation, the end of the faults.* Delayed messages then arrive soon, because a call may be
//!   waiting for one, and because on a FIFO link one blocks all later ones.
//! - *Simulation, exercised faults.* A run is compared with the fault-free run of its seed. A fault
//!   may consume random numbers, for the delay of a duplicate or the timers of a restart. All later
//!   numbers then shift, so an outcome may differ by chance.
//! - *Simulation, the runtime.* A FIFO link models a connection, which retransmits what the network
//!   loses. Nor could the runtime lose the newest of equal messages, as the model does, because
//!   that one may not have been sent yet. Time advances on the way to quiescence, because a failure
//!   detector could otherwise suspect a node again and again.
//! - *Refinement.* A log has ticks that change nothing, because the simulator's clock advances even
//!   if nothing is pending. A stopwatch depends on fractions of a unit, which rounding removes, so
//!   the explorer may not find the traces of a scenario that reads one.

mod calls;
mod chance;
mod connections;
mod crashes;
mod files;
mod histories;
mod judging;
mod messages;
mod named_faults;
mod partitions;
mod resting;
mod settings;
mod targets;
mod time;
mod topologies;

/// Every test that the chapter names must exist.
#[test]
fn every_rule_names_a_test_that_exists() {
    let root = crate::root();
    let chapter = std::fs::read_to_string(root.join("docs/internals/semantics.md")).unwrap();
    let names = chapter.split('`').skip(1).step_by(2).filter_map(|code| code.split_once("::"));
    let (mut rules, mut named) = (0, 0);
    for (file, test) in names {
        let folder = if file.contains('/') { "sim-tests" } else { "sim-tests/semantics" };
        let path = root.join(folder).join(format!("{file}.rs"));
        let text = std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{path:?}: {e}"));
        assert!(text.contains(&format!("fn {test}(")), "{path:?} has no test `{test}`");
        named += 1;
    }
    for line in chapter.lines() {
        rules += usize::from(line.split_once(". ").is_some_and(|(n, _)| n.parse::<u32>().is_ok()));
    }
    assert!(rules > 80 && named >= rules, "{rules} rules name {named} tests");
}
