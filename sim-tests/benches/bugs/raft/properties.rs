//! Safety properties from figure 3 of the paper, as invariants of two running servers.

use super::log::Log;
use super::server::Server;

/// A term has at most one leader.
pub fn election_safety(one: &Server, other: &Server) -> bool {
    !(one.is_leader() && other.is_leader() && one.current_term() == other.current_term())
}

/// A leader has every entry that was committed in its term or an earlier one.
pub fn leader_completeness(leader: &Server, other: &Server) -> bool {
    if !leader.is_leader() || leader.current_term() < other.current_term() {
        return true;
    }
    agree_up_to(leader.log(), other.log(), other.commit_index)
}

/// No two servers apply different entries at the same index.
pub fn state_machine_safety(one: &Server, other: &Server) -> bool {
    agree_up_to(one.log(), other.log(), one.commit_index.min(other.commit_index))
}

/// Whether both logs reach `last_index`, and are equal up to there as far as snapshots can tell.
fn agree_up_to(one: &Log, other: &Log, last_index: usize) -> bool {
    let agree_at = |index: usize| {
        if let (Some(one), Some(other)) = (one.entry(index), other.entry(index)) {
            return one == other;
        }
        // A snapshot still has the term of its last entry.
        match (one.position(index), other.position(index)) {
            (Some(one), Some(other)) => one == other,
            _ => true,
        }
    };
    last_index <= one.last().index.min(other.last().index) && (1..=last_index).all(agree_at)
}
