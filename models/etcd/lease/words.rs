//! How counterexamples show the messages, timers and states of etcd's leases.
//!
//! The names are those of etcd's lease API and of `lessor.go`, in which a lessor is promoted when
//! its server becomes the leader, and demoted when it stops leading. A lease is shown by the call
//! that requested it. A session numbers its requests, and request 0 is the grant.

use std::collections::BTreeMap;

use models_parts::words::map;
use seedbed::{Shown, show};

use super::{EtcdLease, Lease, LeaseId, Msg, Op, Timer};

pub(super) fn show_message(msg: &Msg) -> Shown {
    match msg {
        Msg::KeepAlive(lease, 0) => show!(LeaseGrant { lease }),
        Msg::KeepAlive(lease, request) => show!(LeaseKeepAlive { lease, request }),
        Msg::Renew(client, lease, 0) => show!(Grant { lease, client }),
        Msg::Renew(client, lease, request) => show!(Renew { lease, request, client }),
        Msg::Alive(lease, 0) => show!(LeaseGrantResponse { lease }),
        Msg::Alive(lease, request) => show!(LeaseKeepAliveResponse { lease, request }),
        Msg::Revoke(lease) => show!(LeaseRevoke { lease }),
        Msg::Expired(term, lease) => show!(RevokeExpired { lease, term }),
        Msg::Checkpoint(term, lease, saved) => {
            show_times(show!(LeaseCheckpoint { lease, term }), saved)
        }
        Msg::Lead(term, all) => show!(Promote { term, leases: show_leases(all) }),
        Msg::Follow => show!(Demote),
    }
}

pub(super) fn show_timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Election => show!("election timeout"),
        Timer::Bound(lease) => show!("limit on the lifetime" { lease }),
        Timer::Lease(lease) => show!("countdown timer" { lease }),
        Timer::Demoted => show!("step-down timer"),
        Timer::KeepAlive => show!("keep-alive timer"),
        Timer::Deadline(request) => show!("session deadline" { request }),
    }
}

pub(super) fn show_operation(end: &Op) -> Shown {
    show!(NewSession { ends_with: end })
}

pub(super) fn show_state(node: &EtcdLease) -> Shown {
    match node {
        EtcdLease::Raft(raft) => show!(Raft { term: raft.term, leases: show_leases(&raft.leases) }),
        EtcdLease::Server(server) => {
            show!(Lessor { primary_in_term: server.leads, leases: show_leases(&server.leases) })
        }
        EtcdLease::Client(session) => {
            let session = session.as_ref().map(|session| {
                show!(Session {
                    lease: session.lease,
                    ends_with: session.end,
                    last_request: session.sent,
                    last_answered: session.answered,
                })
            });
            show!(Client { session })
        }
    }
}

fn show_leases(all: &BTreeMap<LeaseId, Lease>) -> Shown {
    map(all.iter().map(|(id, lease)| (id, show_times(show!(Lease), lease))))
}

/// Appends what the servers know about a lease to the fields of `shown`.
fn show_times(shown: Shown, lease: &Lease) -> Shown {
    shown
        .field("remaining_ttl", &lease.left)
        .field("last_request", &lease.request)
        .optional("expiry_time", lease.until)
}
