//! The parts that protocols share, against their definitions.

use models::parts::twin::{Diff, Twinned};
use models::parts::{is_majority, vector_clock};
use models::replication::crdt::{Crdt, Op};
use seedbed::prelude::*;

#[test]
fn majorities_meet_and_smaller_sets_need_not() {
    for all in 1..7 {
        for size in 0..=all {
            let sets = || (0..1_u32 << all).filter(|set| set.count_ones() as usize == size);
            assert_eq!(is_majority(size, all), sets().all(|one| sets().all(|two| one & two != 0)));
        }
    }
}

/// All runs of five events on three nodes, each of which may hear of one other node's last event.
#[test]
fn vector_clocks_order_events_as_their_pasts_do() {
    for run in 0..9_usize.pow(5) {
        let mut nodes = vec![(Vec::new(), 0_u8); 3];
        let events = [0, 1, 2, 3, 4].map(|event| {
            let choice = run / 9_usize.pow(event) % 9;
            let (heard, (clock, past)) = (nodes[choice / 3].clone(), &mut nodes[choice % 3]);
            vector_clock::merge(clock, &heard.0);
            vector_clock::tick(clock, NodeId(choice as u8 % 3));
            *past |= heard.1 | 1 << event;
            (clock.clone(), *past)
        });
        let (last, past) = &events[4];
        assert_eq!(vector_clock::rank(last), past.count_ones());
        for (event, (clock, _)) in events.iter().enumerate() {
            assert_eq!(vector_clock::covers(last, clock), past >> event & 1 == 1);
            assert_eq!(vector_clock::are_concurrent(last, clock), past >> event & 1 == 0);
        }
    }
}

#[test]
fn a_diff_has_only_the_own_changes() {
    let mut page = Twinned::new(1);
    page.write(2, 7);
    page.apply(&Diff::from([(0, 5), (3, 8)]));
    assert_eq!((page.read(2), page.read(3), page.is_dirty()), (7, 8, true));
    assert_eq!(page.clone().diff(true), Diff::from([(2, 7), (3, 8)]));
    assert_eq!([page.diff(false), page.diff(false)], [Diff::from([(2, 7)]), Diff::new()]);
}

/// Both replicas have item 1. Then one removes it, while the other adds it again.
#[test]
fn each_data_type_resolves_a_conflict_in_its_own_way() {
    let after = |state: &Crdt, node, number, op| {
        let (mut state, call) = (state.clone(), CallId { process: ProcessId(0), number });
        state.update(NodeId(node), call, op, None);
        state
    };
    for (first, alone, together) in [
        (Crdt::Counter(vec![], vec![]), &[0][..], &[1][..]),
        (Crdt::Set([].into(), [].into()), &[], &[1]),
        (Crdt::LastWriter(0, NodeId(0), 0), &[0], &[0]),
        (Crdt::MultiValue(vec![]), &[0], &[0, 1]),
    ] {
        let both = after(&first, 0, 0, Op::Add(1));
        let (added, removed) = (after(&both, 0, 1, Op::Add(1)), after(&both, 1, 2, Op::Remove(1)));
        assert_eq!(both.merged(&removed, None).value(), alone);
        assert_eq!(added.merged(&removed, None).value(), together);
    }
}
