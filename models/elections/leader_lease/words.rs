//! How counterexamples show the election by a lease record.
//!
//! The words are those of client-go's `leaderelection` and of the Kubernetes API: a candidate gets
//! and updates the record, and an update of an outdated version ends in a conflict. A candidate's
//! fields that only some configurations use are left out while they have their initial values.

use seedbed::{Shown, show};

use super::{LeaderLease, Msg, Timer};

pub fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Read => show!(Get),
        Msg::Record(version) => show!(Record { version }),
        Msg::Write(if_version) => show!(Update { if_version }),
        Msg::Written(version) => show!(Updated { version }),
        Msg::Refused(version) => show!(Conflict { version }),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Retry => show!("retry timer"),
        Timer::Old => show!("lease duration timer"),
        Timer::Deadline => show!("renew deadline timer"),
        Timer::Request => show!("request deadline timer"),
        Timer::Stopped => show!("shutdown timer"),
        Timer::Return(call) => show!("reply timer" { call }),
    }
}

pub fn state(state: &LeaderLease) -> Shown {
    match state {
        LeaderLease::Store(version) => show!(Store { version }),
        LeaderLease::Candidate(candidate) => {
            show!(Candidate { is_leader: candidate.leads, observed_version: candidate.seen })
                .field_if(candidate.since > 0, "observed_wall_time", &candidate.since)
                .field_if(candidate.waits, "awaits_response", &true)
                .optional("last_update_of_version", candidate.asked)
        }
    }
}
