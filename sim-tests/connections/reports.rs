//! What a user reads: the sentences of a counterexample, and the refusals of settings.

use seedbed::connections::BREAKS;
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;

use super::script::Do::{Close, Connect, Send, Write};
use super::script::{Do, On, Script, Seen};
use super::scripted::{Peer, Scripted, peers, senders};
use super::{check, violated, with_settings};
use crate::toys::{N0, N1};

/// `n0` performs these operations when its timer fires.
fn scripts(operations: &[Do]) -> [Script; 2] {
    [vec![(On::Timer, operations.to_vec())], Script::new()]
}

/// Asserts that the listing and the page of a counterexample have these sentences.
#[track_caller]
fn assert_told(world: Scenario<Peer>, sentences: &[&str]) {
    let report = violated(world.clone(), "it is told");
    let (scenario, file) = (AnyScenario::from(world), report.file().expect("it has a trace"));
    let listing = scenario.replay(&file).unwrap().listing.text(&Default::default());
    let page = scenario.html(&file).unwrap();
    for (what, text) in [("listing", &listing), ("page", &page)] {
        for sentence in sentences {
            assert!(text.contains(sentence), "the {what} lacks `{sentence}`: {listing}");
        }
        assert!(!text.contains(", choosing"), "the {what} has a bare choice: {listing}");
    }
}

#[test]
fn a_break_that_goes_unnoticed_has_sentences() {
    let both_or_neither = |system: &System<'_, Peer>| {
        let has_closed = |node: &Peer| node.log().contains(&Seen::Closed(0));
        system.nodes().filter(|node| has_closed(node)).count() != 1
            || system.nodes().any(|node| node.log().is_empty())
    };
    let world = peers(scripts(&[Connect(N1)])).fault_budget(BREAKS, 1);
    assert_told(
        world.in_the_end("it is told", both_or_neither),
        &["connection n0->n1#0 breaks at n", "does not notice that yet"],
    );
}

#[test]
fn a_break_in_the_step_that_closes_has_a_sentence() {
    let world = peers(scripts(&[Connect(N1), Write(0, 1), Close(0)])).fault_budget(BREAKS, 1);
    let world =
        world.in_the_end("it is told", |system| system.nodes().all(|it| !it.log().is_empty()));
    assert_told(world, &["connection n0->n1#0 breaks as it is closed", "RST of n0->n1#0"]);
}

#[test]
fn settings_of_connections_are_refused_by_name_where_they_have_no_effect() {
    for (settings, words) in [
        ("breaks=1", "breaks has no effect without connections"),
        ("window=2", "window has no effect without sockets"),
        ("keep_alive=5", "keep_alive has no effect without"),
        ("connections=true window=2", "window has no effect without sockets"),
        ("connections=true breaks=10001", "at most 10000"),
        ("connections=true breaks=-1", "breaks"),
        ("connections=true losses=1", "losses"),
        ("connections=true links=unordered", "links"),
        ("connections=yes", "connections"),
        ("break=1", "breaks"),
    ] {
        let refusal = with_settings(senders(scripts(&[Send(N1, 1)])), settings).err();
        let refusal = refusal.unwrap_or_else(|| panic!("{settings} is accepted"));
        assert!(refusal.contains(words), "{settings}: {refusal}");
    }
    for (settings, words) in [
        ("connections=false", "the protocol uses sockets"),
        ("links=unordered", "links"),
        ("duplicates=1", "duplicates"),
        ("partitions=1 in_flight=dropped", "in_flight"),
    ] {
        let refusal = with_settings(peers(scripts(&[Connect(N1)])), settings).err();
        let refusal = refusal.unwrap_or_else(|| panic!("{settings} is accepted"));
        assert!(refusal.contains(words), "{settings}: {refusal}");
    }
}

#[test]
fn a_connection_of_a_node_to_itself_is_a_violation_that_says_so() {
    let report = check(&peers(scripts(&[Connect(N0)])).into(), Default::default());
    let violation = report.verdict.violation().unwrap_or_else(|| panic!("{report}"));
    assert!(violation.to_string().contains("n0 connects to itself"), "{violation}");
}
