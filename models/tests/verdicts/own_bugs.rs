//! The scenario that stands for a lock or a lease in `models/README.md` is large enough to catch
//! the bugs of its protocol.

use models::locks::{lease_lock, quorum_lock};
use models::memory::leased_page;
use models::scenarios;
use seedbed::prelude::*;
use seedbed::scenario::named;

use crate::common::read;
use crate::evidence::claim::Method;
use crate::evidence::experiment::{Mistake, Outcome, TRANSITIONS_MAX, check};
use crate::evidence::report::{self, recorded_claims};
use crate::guarantees;
use crate::recorded::Recorded;
use crate::rows::{self, LOCKS, Row};

fn find<P: Protocol>(all: Vec<Scenario<P>>, name: &str) -> Scenario<P> {
    all.into_iter().find(|it| it.name == name).expect("it is listed")
}

pub fn leases_catch_the_bugs_of_pauses_and_crashes(_: &[Recorded]) {
    let page = |bug| find(leased_page::scenarios(), "dsm/leased-all-faults").with_bug(bug);
    page(leased_page::Bug::ReliesOnTimer).pauses(1).check().assert_violated("linearizable");
    page(leased_page::Bug::ForgetsOwner).crashes(1).check().assert_violated("linearizable");

    let lock = find(lease_lock::scenarios(), "lease-lock/all-faults");
    let unfenced = lock.with_bug(lease_lock::Bug::Unfenced);
    unfenced.pauses(1).check().assert_violated("writes land in grant order");

    let lock = find(quorum_lock::scenarios(), "quorum-lock/all-faults");
    lock.with_bug(quorum_lock::Bug::Forgetful).check().assert_violated("one believer");
}

/// Whether a row's protocol is a lock, or has one.
fn has_lock(row: &Row<'_>) -> bool {
    let mut words = row.correct.name.split(['-', '/']);
    row.section == LOCKS || words.any(|word| ["lock", "mutex", "release"].contains(&word))
}

pub fn no_lock_is_proved_with_one_client(all: &[Recorded]) {
    let (catalogue, matrix, report) = (scenarios(), read(guarantees::FILE), read(report::FILE));
    let mut lonely = Vec::new();
    for row in rows::all(all, &matrix).iter().filter(|row| has_lock(row)) {
        let claims = recorded_claims(&report, row, &matrix).into_iter();
        let proofs = claims.filter(|it| it.method != Method::Sampled).map(|it| it.scenario);
        let names = proofs.chain([row.correct.name.clone()]);
        lonely.extend(
            names.filter(|it| named(&catalogue, it).expect("it is listed").small.clients < 2),
        );
    }
    assert!(lonely.is_empty(), "these have fewer than two clients: {lonely:?}");
}

/// For each lock, a variant whose bug shows only if clients contend.
const CONTENTION_BUGS: [&str; 18] = [
    "lazy-release/unfenced",
    "lease-lock/unfenced",
    "lock-server/from-grant",
    "lock-row/from-grant",
    "quorum-lock/forgetful",
    "session-lock/grants-ended",
    "shared-session/anyone-releases",
    "kv-lock/check-then-set",
    "counter-lock/refuses-copy",
    "file-lock/unfenced",
    "lamport-mutex/no-acks",
    "ricart-agrawala/both-agree",
    "maekawa/quorums-apart",
    "suzuki-kasami/forgets-requests",
    "raymond/ignores-holder",
    "token-ring/hasty",
    "zookeeper-lock/missed-watch",
    "etcd-rw-mutex/ignores-readers",
];

/// The clients of a lock's row do contend: its scenario catches a bug that one client can't show.
pub fn the_clients_of_each_lock_contend(all: &[Recorded]) {
    let mut peaceful = Vec::new();
    for row in rows::all(all, &read(guarantees::FILE)) {
        let mut variants = row.variants.iter().map(|it| &it.scenario);
        let Some(variant) = variants.find(|it| CONTENTION_BUGS.contains(&it.name.as_str())) else {
            assert_ne!(row.section, LOCKS, "name a bug for {:?}", row.correct);
            continue;
        };
        let broken = Mistake::of(variant).planted_in(&row.correct);
        let together = check(&broken, &broken.small, TRANSITIONS_MAX);
        let alone = check(&broken, &broken.small.clone().clients(1), TRANSITIONS_MAX);
        if !matches!(together, Outcome::Violates { .. }) || !alone.is_pass() {
            peaceful.push(format!("{variant:?}: {together:?}, and with one client {alone:?}"));
        }
    }
    assert!(peaceful.is_empty(), "{peaceful:#?}");
}
