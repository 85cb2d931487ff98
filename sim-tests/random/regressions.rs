//! Shrunk cases that the generator draws only with many times its usual number of cases.

use seedbed::protocol::NodeId;

use super::case::{Case, Forbidden, SMALL};
use super::comparison::{Disagreement, compare};
use super::features::{Dice, Feature};
use super::table::Instruction::{self, *};
use super::table::Trigger::{self, Boot, Call, FinalCall, Message, Timer};
use super::table::table_of;

type Rows<'a> = &'a [(u8, Trigger, &'a [Instruction])];

/// Compares the engines on two nodes with these `rows`. No final call may find the first phase.
fn assert_agreement(features: &[Feature], settings: &[&'static str], rows: [Rows<'_>; 2]) {
    let table = table_of(0..1, rows[0]).into_iter().chain(table_of(1..2, rows[1])).collect();
    let case = Case {
        settings: settings.to_vec(),
        forbidden: Forbidden { always: [Some(6); 2], in_the_end: 6, read: 0 },
        callees: [NodeId(0); 2],
        ..Case::around(&mut Dice::new(0), features.iter().copied().collect(), SMALL, table)
    };
    match compare(&case, super::WORLDS_MAX) {
        Ok(evidence) => assert!(!evidence.is_empty(), "the case is too large"),
        Err(Disagreement { rule, details }) => panic!("it is false that {rule}: {details}"),
    }
}

#[test]
fn a_prompt_answer_depends_on_whether_its_receiver_makes_a_choice() {
    let server: Rows<'_> = &[
        (0, Boot, &[Arm(0, 1)]),
        (0, Call, &[Enter(2)]),
        (2, Timer(0), &[Send(NodeId(1), 0), Arm(0, 2)]),
    ];
    let client: Rows<'_> = &[(0, Message(0), &[IfChosen, Enter(1)]), (1, Message(0), &[Alarm])];
    assert_agreement(&[Feature::Prompt], &[], [server, client]);
}

#[test]
fn final_calls_wait_for_an_input_that_matters_only_with_its_second_choice() {
    let first: Rows<'_> =
        &[(0, Call, &[Answer, Enter(1), Send(NodeId(1), 1)]), (1, FinalCall, &[Answer])];
    let second: Rows<'_> = &[
        (0, Boot, &[Arm(0, 2)]),
        (0, Timer(0), &[Enter(1)]),
        (1, Message(1), &[IfChosen, Exit]),
        (1, FinalCall, &[Answer]),
    ];
    assert_agreement(&[Feature::FinalPhase, Feature::Library], &["links=fifo"], [first, second]);
}

#[test]
fn a_missed_goal_is_replayed_although_its_run_ends_in_a_deadlock() {
    let sender: Rows<'_> = &[(0, Boot, &[Send(NodeId(1), 0)])];
    assert_agreement(&[Feature::Eventually], &["connections=true", "cancels=1"], [sender, &[]]);
}
