//! Explains violations: their causal past and their point of no return.

use std::sync::Arc;

use seedbed::protocol::{Context, Input};
use seedbed::trace::diagram::{Diagram, Fate, diagram};
use seedbed::trace::explanation::deciding_nodes;
use seedbed::trace::point_of_no_return::{STATES_MAX, drawn as explained, point_of_no_return};
use seedbed::trace::{Replayed, replay, svg, text};
use seedbed::world::verify::{PropertyChecker, Violation};
use seedbed::world::{Faults, Instance, Params};

use crate::toys::{N0, N1, Toy, idle, listen, toys};

/// A call makes a choice. If it chooses 1, it sends a message to the next node, which must not
/// receive one.
fn may_send(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        if ctx.choose(2) == 1 {
            ctx.send(if toy.me == N0 { N1 } else { N0 }, 7);
        }
        ctx.reply(call, op);
    } else {
        listen(toy, input, ctx);
    }
}

fn instance(clients: u32) -> Arc<Instance> {
    let faults = Faults { losses: 1, ..Faults::default() };
    let params = Params { nodes: 3, clients, calls: 1, faults, ..Params::default() };
    let mut scenario = toys(params, idle, may_send);
    scenario = scenario.each_node("hears nothing", |toy| toy.me != N1 || toy.log.is_empty());
    scenario.instance()
}

fn replayed(instance: &Arc<Instance>, steps: &[&str]) -> Replayed {
    let words: Vec<_> = steps.iter().map(|words| (*words).to_owned()).collect();
    replay(instance, &words).expect("the steps are enabled")
}

const UNRELATED: &str = "p2#0 calls 0 at n2, choosing 1";
const BAD: [&str; 2] = ["p0#0 calls 0 at n0, choosing 1", "n1 gets 7 from n0"];

#[test]
fn the_point_of_no_return_is_the_step_that_sends_the_message() {
    let instance = instance(3);
    let found = replayed(&instance, &["start", UNRELATED, BAD[0], "n0 gets 7 from n2", BAD[1]]);
    assert!(found.violation.is_some());
    // A loss would prevent the violation, but faults don't count.
    assert_eq!(
        point_of_no_return(&found.path, &PropertyChecker::new(&instance), STATES_MAX),
        Some(2)
    );
    let sound = replayed(&instance, &["start", UNRELATED]);
    assert_eq!(point_of_no_return(&sound.path, &PropertyChecker::new(&instance), STATES_MAX), None);
}

fn drawn(steps: &[&str]) -> Diagram {
    let found = replayed(&instance(3), steps);
    diagram(&found.path, found.violation.as_ref())
}

#[test]
fn steps_outside_the_causal_past_are_greyed() {
    let drawn = drawn(&["start", UNRELATED, BAD[0], BAD[1]]);
    let matters: Vec<_> = drawn.rows.iter().map(|row| row.matters).collect();
    assert_eq!(matters, [true, false, true, true]);
    let carried: Vec<_> = drawn.messages.iter().map(|m| drawn.carries(m)).collect();
    assert_eq!(carried, [false, true]);
    assert_eq!(drawn.broken.as_deref(), Some("hears nothing: n1 violates it"));
}

#[test]
fn the_words_of_a_reason_make_no_step_matter() {
    let found = replayed(&instance(3), &["start", UNRELATED, BAD[0], BAD[1]]);
    for reason in ["process 2's call", "p2 0 -> 0", "p0#0"] {
        let violation = Violation::new("hears nothing", reason);
        assert!(!diagram(&found.path, Some(&violation)).rows[1].matters, "{reason}");
    }
}

#[test]
fn the_drawing_marks_the_point_of_no_return() {
    let instance = instance(3);
    let found = replayed(&instance, &["start", UNRELATED, BAD[0], BAD[1]]);
    let within = |states_max| {
        explained(
            &found.path,
            found.violation.as_ref(),
            &PropertyChecker::new(&instance),
            states_max,
        )
    };
    let (drawn, client) = within(STATES_MAX);
    assert_eq!((drawn.no_return, client), (Some(2), Some(2)));
    let picture = svg::draw(&drawn, svg::Scale::Step);
    assert!(picture.contains(">point of no return<"), "{picture}");
    assert!(picture.contains("class='past'"), "{picture}");
    assert_eq!(within(0).1, None, "it gives up when it needs more states");
}

#[test]
fn the_drawing_wraps_long_texts_and_escapes_them() {
    let mut diagram = drawn(&["start", BAD[0], BAD[1]]);
    let long = |word: &str| Vec::from_iter((0..100).map(|n| format!("<{word}{n}>"))).join(" ");
    diagram.rows[1].words = long("step");
    diagram.rows[2].marks = vec![long("mark")];
    diagram.broken = Some(long("reason"));
    let picture = svg::draw(&diagram, svg::Scale::Step);
    let lines = picture.split("</text>").filter_map(|part| Some(part.rsplit_once('>')?.1));
    let lines = Vec::from_iter(lines.map(|line| line.replace("&lt;", "<").replace("&gt;", ">")));
    assert!(lines.iter().all(|line| line.len() <= 110), "{lines:#?}");
    for word in ["step", "mark", "reason"] {
        assert!(lines.join(" ").contains(&long(word)), "{lines:#?}");
    }
}

#[test]
fn the_drawings_shorten_a_text_that_would_fill_them() {
    let mut diagram = drawn(&["start", BAD[0], BAD[1]]);
    diagram.rows[1].words = "entry ".repeat(10_000);
    for picture in [svg::draw(&diagram, svg::Scale::Step), text::draw(&diagram)] {
        // A tooltip has the whole text.
        let shown = picture.split('<').filter(|element| !element.starts_with("title>"));
        assert!(shown.flat_map(|element| element.matches("entry")).count() < 200);
        assert!(picture.contains('…'));
    }
}

#[test]
fn a_diagram_shows_the_fate_of_messages_and_calls() {
    let drawn = drawn(&["start", UNRELATED, "lost: 7 from n2 to n0", BAD[0], BAD[1]]);
    let fates: Vec<_> = drawn.messages.iter().map(|m| (m.from, m.to, m.sent, m.fate)).collect();
    assert_eq!(fates, [(2, 0, 1, Fate::Lost(2)), (0, 1, 3, Fate::Arrived(4))]);
    let calls: Vec<_> =
        drawn.calls.iter().map(|c| (c.client, c.node, c.from, c.end.clone())).collect();
    assert_eq!(calls, [(2, 2, 1, Some((1, "0".into()))), (0, 0, 3, Some((3, "0".into())))]);
}

/// Two nodes have heard something, which is forbidden. It would not be so with the earlier state of
/// either. The third node does not matter.
#[test]
fn the_states_that_decide_a_violation_are_named() {
    let params = Params { nodes: 3, clients: 3, calls: 1, ..Params::default() };
    let scenario = toys(params, idle, may_send).always("at most one hears", |system| {
        system.nodes().filter(|toy| !toy.log.is_empty()).count() < 2
    });
    let steps = ["start", BAD[0], UNRELATED, "n0 gets 7 from n2", BAD[1]];
    let found = replayed(&scenario.instance(), &steps);
    let violation = found.violation.as_ref().expect("two have heard something");
    assert_eq!(deciding_nodes(&found.path, violation), [(N0, 3), (N1, 4)]);
    // The last step does not depend on this one, and the violation does.
    assert!(diagram(&found.path, Some(violation)).rows[3].matters);
}
