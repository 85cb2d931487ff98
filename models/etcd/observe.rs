//! etcd's Observe: a client follows an election, and learns each leader and its value.
//!
//! This is <cite>`Election.Observe` of etcd's Go client</cite>
//! (`client/v3/concurrency/election.go`). The candidate with the oldest key is the leader. The
//! observer reads this key and reports it. It then watches the key from that revision, and reports
//! each new value. When the key is deleted, the observer reads again. A call of `Next` models
//! receiving the next value from the channel.
//!
//! Guarantees: the observer may miss leaders, but it eventually reports the current leader with its
//! current value, and it never reports an older leader after a newer one. The store is compacted
//! after every change. If the revision of a watch is compacted, etcd closes the observer's channel,
//! whereas this observer reads again. Only then may it repeat a report. The calls of candidates are
//! not cancelled, and their sessions don't end. Connections neither lose nor duplicate messages,
//! and nodes don't crash.
//!
//! Tolerates: reordering, delays, partitions, pauses. A partition only delays messages.

use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::client::{AnyValue, Connection, Recipe, last};
use seedbed::prelude::*;
use seedbed::scenario::Client;
use seedbed::{Shown, show};

use super::api::{EventKind, KeyRange, KeyValue, Put, Request, Revision, Watch};
use super::barrier::hangs;
use super::client::{Error, Etcd, Node, delete, first_created, get};
use super::faults::all_faults;
use super::server::{Config, Server, scenario};
use super::words;

/// The key prefix of the election.
const PREFIX: &str = "election/";
/// The key prefix of another election.
const OTHER: &str = "election2/";
/// The value of a leader that is ready. Only the last leader writes it.
const READY: &str = "ready";
/// The mark of an observer that reports a new leader.
const FOLLOWS: &str = "follows a new leader";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// The observer watches from the current revision, not from the revision that it has read. It
    /// misses the changes in between, and may follow a former leader forever. TiKV's placement
    /// driver had the same bug (pull request 1317).
    SkipsUpdates,
    PostsCandidates,
    /// The observer uses the election's prefix without the slash, as after `ResumeElection`.
    NoSlash,
}

settings! {
    /// The election, as one client sees it.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Observer {
        /// The last leader's key, and the revision up to which the client knows it.
        posted: Option<(String, Revision)>,
    }
    bugs_in bug: Option<Bug>
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Becomes a candidate.
    Campaign,
    /// Becomes a candidate of another election.
    CampaignElsewhere,
    /// Writes the value of a leader that is ready.
    Proclaim,
    /// Gives up leadership.
    Resign,
    /// Returns the next leader, or the next value of the current leader.
    Next,
}

impl Recipe for Observer {
    type Service = Server;
    type Op = Op;
    /// Only `Next` returns a key.
    type Ret = Result<Option<KeyValue>, Error>;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        let mine = etcd.key(PREFIX);
        let request = match op {
            Op::Next => return self.next(etcd).await.map(Some),
            Op::Campaign => etcd.put(&mine),
            Op::CampaignElsewhere => etcd.put(&etcd.key(OTHER)),
            Op::Proclaim => Request::Put(Put { lease: etcd.lease, ..Put::new(mine, READY) }),
            Op::Resign => delete(&mine),
        };
        etcd.request(request, |_| None).await
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Campaign => show!(Campaign { election: PREFIX }),
            Op::CampaignElsewhere => show!(Campaign { election: OTHER }),
            Op::Proclaim => show!(Proclaim { value: READY }),
            Op::Resign => show!(Resign),
            Op::Next => show!(Observe { election: PREFIX }),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |leader| {
            leader.as_ref().map_or_else(words::done, words::show_key_value)
        })
    }

    fn show_state(observer: &Self) -> Shown {
        match &observer.posted {
            Some((leader, revision)) => show!(Election {
                observed: show!(Leader { key: leader, as_of_revision: revision })
            }),
            None => show!(Election { observed: show!(nothing) }),
        }
    }
}

impl Observer {
    async fn next(&mut self, etcd: &Etcd<'_>) -> Result<KeyValue, Error> {
        let prefix = if etcd.has(Bug::NoSlash) { "election" } else { PREFIX };
        let (revision, leader) = etcd
            .repeat(self.posted.clone(), async |posted| {
                if let Some((key, revision)) = posted {
                    let all = etcd.has(Bug::PostsCandidates);
                    let keys = if all { KeyRange::prefix(prefix) } else { KeyRange::one(key) };
                    let written = self.change(keys, revision, etcd).await?;
                    return Ok(written.map_or(Continue(None), |kv| Break((kv.mod_revision, kv))));
                }
                let first = |mut kvs: Vec<KeyValue>, now| (kvs.pop(), now);
                let (leader, now) = etcd.get(first_created(prefix), first).await?;
                if let Some(leader) = leader {
                    return Ok(Break((now, leader)));
                }
                self.change(KeyRange::prefix(prefix), now, etcd).await?;
                Ok(Continue(None))
            })
            .await?;
        if self.posted.as_ref().is_some_and(|(before, _)| *before != leader.key) {
            etcd.mark(FOLLOWS, revision);
        }
        self.posted = Some((leader.key.clone(), revision));
        Ok(leader)
    }

    /// Waits for the first change after a revision. Returns the key if it was written, and `None`
    /// if it was deleted or the change is compacted.
    async fn change(
        &self,
        keys: KeyRange,
        mut revision: Revision,
        etcd: &Etcd<'_>,
    ) -> Result<Option<KeyValue>, Error> {
        if etcd.has(Bug::SkipsUpdates) {
            // A watch without a start revision begins at the current revision.
            revision = etcd.get(get(PREFIX), |_, now| now).await?;
        }
        let watch = Watch { keys, start_revision: revision + 1, ..Watch::default() };
        etcd.watch(watch, |seen| {
            let first = seen.events.into_iter().next();
            first.filter(|event| event.kind == EventKind::Put).map(|event| event.kv)
        })
        .await
    }
}

const IN_ORDER: &str = "no older leader after a newer one";
const ONCE: &str = "no report is repeated";

/// The scenarios: a correct observer of an election, and its broken variants.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let current = current();
    let all_faults = under_all_faults(&current);
    vec![
        current.clone(),
        hangs(&current, Bug::SkipsUpdates)
            .about("The leader changes between the read and the watch, and the observer misses it.")
            .shows_bug(
                "tikv/pd#1317",
                "A watch without a revision misses a change of leader after the read.",
            ),
        current
            .breaks(Bug::PostsCandidates, IN_ORDER)
            .about("The observer reports every candidate as the leader."),
        hangs(&current, Bug::NoSlash)
            .about("After ResumeElection, the observer follows the leader of another election.")
            .shows_bug(
                "etcd's election https://pkg.go.dev/go.etcd.io/etcd/client/v3/concurrency#Election",
                "ResumeElection omits the slash from the prefix.",
            ),
        all_faults.clone(),
        all_faults
            .variant("compacted")
            .with(|config| config.service.keeps_past = false)
            .violates(ONCE)
            .about(
                "After a compaction the observer reads again, and reports the same leader twice.",
            ),
    ]
}

/// The store keeps its history.
fn under_all_faults(current: &Scenario<Node>) -> Scenario<Node> {
    all_faults(current)
        .about("Under all faults, but without compaction, each report is newer than the last one.")
        .with(|config| config.service.keeps_past = true)
        .prompt()
        .monitor(ONCE, 0, |reported, event| {
            let Event::Ended(call, Outcome::Ok(ret)) = event else { return Ok(()) };
            let Ok(Some(leader)) = ret.get::<<Observer as Recipe>::Ret>() else { return Ok(()) };
            if std::mem::replace(reported, leader.mod_revision) == leader.mod_revision {
                return Err(format!("{call} reports {} again", words::show_key_value(leader)));
            }
            Ok(())
        })
}

/// The revisions of a reported key. A later leader or a later value has a greater report.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Report {
    create_revision: Revision,
    mod_revision: Revision,
}

/// One observer and two candidates.
fn current() -> Scenario<Node> {
    scenario(Observer::default(), Config::default())
        .named("etcd-observe/current")
        .about("Leaders change, and the observer eventually reports the current one.")
        .small(|world| world.nodes(4).clients(3).calls(4))
        .large(|world| world.calls(20))
        .workload(|client| Some((client.node(), AnyValue::new(next(client)?))))
        .calls_return()
        .monitor(IN_ORDER, Report::default(), |newest, event| {
            let Event::Ended(_, Outcome::Ok(ret)) = event else { return Ok(()) };
            let Some(Ok(Some(leader))) = ret.downcast::<<Observer as Recipe>::Ret>() else {
                return Ok(());
            };
            let KeyValue { create_revision, mod_revision, .. } = *leader;
            let before = std::mem::replace(newest, Report { create_revision, mod_revision });
            if *newest < before {
                return Err(format!(
                    "Observe reports {} after {before:?}",
                    words::show_key_value(leader)
                ));
            }
            Ok(())
        })
        .covers([FOLLOWS])
        .deployable()
}

/// A client's next call. The first client observes until it knows the last leader, which is the
/// second client. The other candidates eventually resign.
fn next(client: &Client<'_, Node>) -> Option<Op> {
    // Every second call is a Resign.
    let turns = (client.params.calls / 4 * 2).max(2);
    let number = u32::from(client.number);
    match (client.id, last::<Observer>(client)) {
        (0, Some((_, Outcome::Ok(Ok(Some(leader)))))) if leader.value == READY => None,
        (0, _) => Some(Op::Next),
        (1, _) if number + 1 == turns => Some(Op::Proclaim),
        (2.., _) if number == turns => Some(Op::CampaignElsewhere),
        _ if number >= turns => None,
        _ => Some([Op::Campaign, Op::Resign][usize::from(client.number % 2)]),
    }
}
