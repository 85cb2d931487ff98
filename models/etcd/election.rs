//! etcd's leader election: each candidate creates its own key, and the owner of the oldest key is
//! the leader.
//!
//! This is <cite>`concurrency.Election` of etcd's Go client</cite>
//! (`client/v3/concurrency/election.go`), with three corrections. A key is attached to its client's
//! session, so a partitioned leader is replaced. The old leader may still *believe* that it leads,
//! so the properties are as follows. Among the clients that believe that they lead, at most one has
//! a live session. When Campaign or Proclaim succeeds, the client's key exists, and the client
//! keeps the key as long as its session lives. When Resign succeeds, the key is deleted.
//!
//! Guarantees: the corrected election has these properties while leases expire, and while calls are
//! cancelled. Connections neither lose nor duplicate messages, nodes don't crash, and no two
//! clients have leases with the same id. The request of a cancelled Campaign may still arrive, and
//! its key would block the other candidates, so the client must campaign again or end its session.
//! A leader that campaigns again keeps its key, and remains the leader.
//!
//! Current etcd has the first three bugs of [`Bug`]. [`election_history`](super::election_history)
//! shows more bugs.
//!
//! Tolerates: reordering, delays, partitions, pauses, cancels. A partition only delays messages.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::client::{self, AnyValue, Connection, Recipe, clients, last};
use seedbed::prelude::*;
use seedbed::scenario::Client;
use seedbed::{Shown, holds, show};

use super::api::{
    CompareTarget, DeleteRange, KeyRange, KeyValue, Put, Request, Response, Revision, TxnResponse,
};
use super::client::{Error, Etcd, Node, delete, exists, first_created, get, get_at, is};
use super::faults::all_faults;
use super::server::{
    Config, Server, at_most_one, at_return, has_key_on_success, has_session, scenario,
};
use super::words;

/// The key prefix of the election.
const PREFIX: &str = "election/";

/// The mark of a leader that campaigns again.
pub(super) const CAMPAIGNS_AGAIN: &str = "campaigns again";
/// The mark of a Campaign that fails because its key is gone.
pub(super) const FINDS_NO_KEY: &str = "finds no key";
/// The mark of a Campaign that fails for another reason, and deletes its key.
pub(super) const WITHDRAWS: &str = "withdraws";

/// The past and present bugs of etcd's election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// After waiting, a candidate does not check that its key still exists.
    NoLastLook,
    /// A Resign that fails forgets the key, so the next Resign does nothing.
    ForgetsKey,
    /// Campaign reuses an existing key, which the delayed request of a cancelled Resign deletes.
    ReusesKey,
    /// Resign deletes the key unconditionally, as in old versions of etcd.
    UnguardedResign,
    /// A Campaign that fails does not delete its key.
    LeavesKey,
    /// The client uses its key's modification revision as the creation revision.
    NewRevision,
}

/// What a client believes after its last operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Role {
    #[default]
    Follower,
    /// The client has just become the leader.
    Elected,
    /// The client is still the leader.
    Leader,
    Resigned,
    /// The client has found that its key is gone.
    Removed,
}

settings! {
    /// The election, as one client sees it.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Election {
        /// The value that the client writes to its key, for example its address.
        pub value: String,
        /// Whether a watch may start so late that its revision is compacted, which makes Campaign
        /// fail.
        pub starts_late: bool,
        role: Role,
        /// The creation revision of the client's key, which is its position among the candidates.
        created: Option<Revision>,
    }
    bugs_in bug: Option<Bug>
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Waits until the client leads.
    Campaign,
    /// Writes the leader's key again, for example with a new address.
    Proclaim,
    /// Returns the leader's key.
    Leader,
    /// Gives up leadership.
    Resign,
    /// An operator deletes the keys of all candidates.
    DeleteAll,
    /// Ends the session.
    Close,
}

impl Recipe for Election {
    type Service = Server;
    type Op = Op;
    /// Only `Leader` returns a key.
    type Ret = Result<Option<String>, Error>;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        let ret = match op {
            Op::Campaign => self.campaign(etcd).await.map(|()| None),
            Op::Proclaim => self.proclaim(etcd).await.map(|()| None),
            Op::Leader => leader(etcd).await.map(|leader| leader.map(|kv| kv.key)),
            Op::Resign => self.resign(etcd).await.map(|()| None),
            Op::DeleteAll => {
                let all = DeleteRange::of(KeyRange::prefix(PREFIX));
                etcd.request(Request::DeleteRange(all), |_| None).await
            }
            Op::Close => etcd.close_session().await.map(|()| None),
        };
        self.role = match (op, &ret) {
            (Op::Campaign, Ok(_)) => Role::Elected,
            (Op::Proclaim, Ok(_)) => Role::Leader,
            (Op::Campaign | Op::Proclaim, Err(Error::SessionExpired)) => Role::Removed,
            (Op::Leader, _) if matches!(self.role, Role::Elected | Role::Leader) => Role::Leader,
            (Op::Resign, Ok(_)) => Role::Resigned,
            _ => Role::Follower,
        };
        ret
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |leader| {
            leader.as_ref().map_or_else(words::done, |key| show!(Leader { key }))
        })
    }

    fn show_state(election: &Self) -> Shown {
        let shown = show!(Election { role: election.role, leader_revision: election.created });
        shown.field_if(!election.value.is_empty(), "value", &election.value)
    }
}

impl Election {
    async fn campaign(&mut self, etcd: &Etcd<'_>) -> Result<(), Error> {
        let elected = if matches!(self.role, Role::Elected | Role::Leader) {
            // A leader keeps its key, and writes the new value.
            etcd.mark(CAMPAIGNS_AGAIN, etcd.lease);
            self.proclaim(etcd).await
        } else {
            let created = self.enqueue(etcd).await?;
            self.created = Some(created);
            self.wait(created, etcd).await
        };
        match elected {
            Err(Error::SessionExpired) => etcd.mark(FINDS_NO_KEY, etcd.lease),
            Err(_) if !etcd.has(Bug::LeavesKey) => {
                etcd.mark(WITHDRAWS, etcd.lease);
                // If this fails as well, the key stays until the session ends.
                let _ = self.resign(etcd).await;
            }
            _ => {}
        }
        elected
    }

    /// Puts the client's key, and returns its creation revision. An existing key was left by an
    /// earlier Campaign. A delayed Resign may still delete that key, so it is replaced.
    async fn enqueue(&self, etcd: &Etcd<'_>) -> Result<Revision, Error> {
        let mine = etcd.key(PREFIX);
        etcd.repeat((), async |()| {
            let absent = is(&mine, CompareTarget::Create(0));
            let (is_new, created) = etcd
                .txn([absent], [self.put(etcd)], [get(&mine)], |txn| match &txn.responses[..] {
                    [Response::Range(old)] => (false, old.kvs[0].create_revision),
                    _ => (true, txn.revision),
                })
                .await?;
            if is_new || etcd.has(Bug::ReusesKey) {
                return Ok(Break(created));
            }
            self.delete(created, etcd).await.map(Continue)
        })
        .await
    }

    /// Waits until all older keys are gone. Fails if the client's own is gone.
    async fn wait(&self, created: Revision, etcd: &Etcd<'_>) -> Result<(), Error> {
        if self.starts_late {
            // The second read models the start of the watch, and fails in the same way.
            let now = etcd.get(get(PREFIX), |_, now| now).await?;
            etcd.request(get_at(PREFIX, now), drop).await?;
        }
        etcd.wait_deletes(PREFIX, created - 1).await?;
        if etcd.has(Bug::NoLastLook) {
            return Ok(());
        }
        let is_mine = is(&etcd.key(PREFIX), CompareTarget::Create(created));
        let is_there = etcd.txn([is_mine], [], [], |txn| txn.succeeded).await?;
        if is_there { Ok(()) } else { Err(Error::SessionExpired) }
    }

    async fn proclaim(&mut self, etcd: &Etcd<'_>) -> Result<(), Error> {
        let Some(created) = self.created else { return Err(Error::SessionExpired) };
        let is_mine = is(&etcd.key(PREFIX), CompareTarget::Create(created));
        let written = |txn: TxnResponse| txn.succeeded.then_some(txn.revision);
        let written = etcd.txn([is_mine], [self.put(etcd)], [], written).await?;
        if etcd.has(Bug::NewRevision) {
            self.created = written;
        }
        if written.is_some() { Ok(()) } else { Err(Error::SessionExpired) }
    }

    /// Writes the client's key.
    fn put(&self, etcd: &Etcd<'_>) -> Request {
        Request::Put(Put { lease: etcd.lease, ..Put::new(etcd.key(PREFIX), &*self.value) })
    }

    /// The creation revision of the client's key, which is etcd's `Rev`. It is 0 without a key.
    pub fn revision(&self) -> Revision {
        self.created.unwrap_or_default()
    }

    async fn resign(&mut self, etcd: &Etcd<'_>) -> Result<(), Error> {
        let Some(created) = self.created else { return Ok(()) };
        let deleted = self.delete(created, etcd).await;
        if deleted.is_ok() || etcd.has(Bug::ForgetsKey) {
            self.created = None;
        }
        deleted
    }

    /// Deletes the client's key with this creation revision. If the delayed request of a cancelled
    /// Campaign has created another key, that key is deleted as well.
    async fn delete(&self, created: Revision, etcd: &Etcd<'_>) -> Result<(), Error> {
        let mine = etcd.key(PREFIX);
        etcd.repeat(created, async |created| {
            let is_mine = if etcd.has(Bug::UnguardedResign) {
                exists(&mine)
            } else {
                is(&mine, CompareTarget::Create(created))
            };
            let other = |txn: TxnResponse| match &txn.responses[..] {
                [Response::Range(left)] => left.kvs.first().map(|kv| kv.create_revision),
                _ => None,
            };
            let other = etcd.txn([is_mine], [delete(&mine)], [get(&mine)], other).await?;
            Ok(other.map_or(Break(()), Continue))
        })
        .await
    }
}

/// Reads the oldest key, whose owner is the leader.
pub async fn leader(etcd: &Etcd<'_>) -> Result<Option<KeyValue>, Error> {
    etcd.get(first_created(PREFIX), |mut kvs, _| kvs.pop()).await
}

const ONE_LEADER: &str = "one live leader";
pub const NO_PHANTOM: &str = "no phantom leader";
const RESIGNED: &str = "a resigned leader's key is gone";
pub const KEEPS_KEY: &str = "a client with a session keeps its key";
const SAME_REVISION: &str = "a leader's revision does not change";

/// The corrected election while leases expire and while calls are cancelled, and etcd's bugs.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let corrected = one_leader(keeps_key(world()))
        .named("etcd-election/corrected")
        .about("Leases expire: a client leads only if its key still exists after the wait.")
        .rare_timers(1)
        .covers([FINDS_NO_KEY, "expires"]);
    let cancelled = corrected
        .variant("cancelled-calls")
        .about("Calls are cancelled: a delayed Resign does not delete the next Campaign's key.")
        .small(|world| world.rare_timers(0).calls(4).cancels(1))
        .large(|world| world.cancels(3))
        .covers(["cancels"]);
    let all_faults = under_all_faults(&corrected);
    vec![
        corrected.clone(),
        corrected
            .breaks(Bug::NoLastLook, NO_PHANTOM)
            .about("As in current etcd, Campaign succeeds after the session has expired.")
            .shows_bug(
                "cagriekin/charts#326",
                "etcd's Campaign succeeds after the session has expired.",
            ),
        cancelled.clone(),
        cancelled
            .breaks(Bug::ForgetsKey, RESIGNED)
            .about("As in current etcd, a failed Resign forgets its key, and a retry does nothing.")
            .shows_bug("etcd-io/etcd#22123", "Resign succeeds without deleting the key."),
        cancelled.breaks(Bug::ReusesKey, ONE_LEADER).about(
            "As in current etcd, Campaign reuses its old key, which a delayed Resign deletes.",
        ),
        cancelled
            .breaks(Bug::UnguardedResign, KEEPS_KEY)
            .about("Resign deletes the key unconditionally, even the key of a later Campaign.")
            .shows_bug(
                "etcd-io/etcd@d1ae4cd5b",
                "A stale Resign deletes a newer key of the same name.",
            ),
        all_faults.clone(),
        all_faults
            .breaks(Bug::NewRevision, SAME_REVISION)
            .about("A leader that campaigns again takes the revision of that write for its key's."),
    ]
}

/// Leases expire and calls are cancelled, and both leaders and followers make all their calls.
fn under_all_faults(corrected: &Scenario<Node>) -> Scenario<Node> {
    const ROUND: [Op; 6] =
        [Op::Campaign, Op::Leader, Op::Campaign, Op::Proclaim, Op::Resign, Op::Leader];
    all_faults(corrected)
        .about("Under all faults there is one live leader, which keeps its key and its revision.")
        .small(|world| world.rare_timers(0).calls(4).prompt(true))
        .large(|world| world.calls(14).cancels(3).rare_timers(1))
        .workload(|client| {
            let op = match last::<Election>(client) {
                Some((Op::Close, _)) => return None,
                _ if u32::from(client.number) + 1 == client.params.calls => Op::Close,
                Some((_, Outcome::Ok(Err(Error::Cancelled)))) => Op::Campaign,
                Some((_, Outcome::Ok(Err(_)))) => Op::Close,
                _ => ROUND[usize::from(client.number) % ROUND.len()],
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .monitor_nodes(SAME_REVISION, BTreeMap::new(), |leaders, event, node| {
            let (Event::Ended(call, Outcome::Ok(ret)), Some(node)) = (event, node) else {
                return Ok(());
            };
            let election = client::client::<Election>(node).expect("only clients end calls");
            let revision = election.revision();
            if ret.get::<<Election as Recipe>::Ret>().is_err() || revision == 0 {
                leaders.remove(&node.id);
            } else if let Some(before) = leaders.insert(node.id, revision)
                && before != revision
            {
                let leader = node.id;
                return Err(format!(
                    "{call} changes the leader_revision of {leader} from {before} to {revision}"
                ));
            }
            Ok(())
        })
}

/// Adds the properties that there is one live leader, and that a successful Resign deletes its key.
fn one_leader(scenario: Scenario<Node>) -> Scenario<Node> {
    scenario
        .always(ONE_LEADER, |system| {
            let live = clients::<Election>(system).filter(|(node, election, open)| {
                let leads = matches!(election.role, Role::Elected | Role::Leader);
                let goes_on = matches!(open, None | Some(Op::Campaign | Op::Proclaim | Op::Leader));
                leads && goes_on && has_session(system, *node)
            });
            at_most_one(live.map(|(client, ..)| client), "lead, and have live sessions")
        })
        .property(at_return(RESIGNED, |election: &Election, had_key| {
            !had_key || election.role != Role::Resigned
        }))
}

/// Adds the invariant that a client with a live session keeps its key. It holds if only the clients
/// themselves delete their keys.
pub fn keeps_key(scenario: Scenario<Node>) -> Scenario<Node> {
    scenario.always(KEEPS_KEY, |system| {
        let mut removed = clients::<Election>(system)
            .filter(|(_, election, open)| election.role == Role::Removed && open.is_none());
        removed.all(|(node, ..)| {
            holds!(
                !has_session(system, node),
                "{node} has a live session, but its call has found its key gone"
            )
        })
    })
}

#[deprecated(note = "use `Scenario::breaks`, or `Scenario::with_bug`")]
pub fn broken(twin: &Scenario<Node>, name: &str, bug: Bug) -> Scenario<Node> {
    twin.variant(name).with_bug(bug)
}

/// Two clients of the corrected election.
pub fn world() -> Scenario<Node> {
    scenario(Election::default(), Config::default())
        .small(|world| world.nodes(3).calls(3))
        .large(|world| world.nodes(4).clients(3).calls(12))
        .workload(next)
        .property(has_key_on_success::<Election>(
            NO_PHANTOM,
            |op| matches!(op, Op::Campaign | Op::Proclaim),
            Result::is_ok,
        ))
        .deployable()
}

/// A client's next call. The last call ends the session, so no key remains and no call blocks
/// forever.
fn next(client: &Client<'_, Node>) -> Option<(NodeId, AnyValue)> {
    let is_last = u32::from(client.number) + 1 == client.params.calls;
    // In the large configuration, a leader makes more calls before it resigns.
    let is_large = client.params.calls > 10;
    let is_first = client.node() == NodeId(1);
    let op = match last::<Election>(client) {
        Some((Op::Close, _)) => return None,
        _ if is_last => Op::Close,
        Some((Op::Campaign, Outcome::Ok(Ok(_)))) if is_large => Op::Proclaim,
        Some((Op::Proclaim, Outcome::Ok(Ok(_)))) if client.number % 3 != 2 => Op::Leader,
        Some((Op::Leader, _)) => Op::Proclaim,
        Some((Op::Campaign | Op::Proclaim, Outcome::Ok(Ok(_)))) => Op::Resign,
        None => Op::Campaign,
        Some((Op::Resign, Outcome::Ok(Ok(_)))) if is_large || !is_first => Op::Campaign,
        // The first client retries a cancelled Resign. The others campaign again immediately.
        Some((Op::Resign, Outcome::Ok(Err(Error::Cancelled)))) if is_first => Op::Resign,
        Some((Op::Resign, Outcome::Ok(Err(Error::Cancelled)))) => Op::Campaign,
        Some((Op::Campaign, Outcome::Ok(Err(Error::Cancelled)))) if is_large => Op::Campaign,
        _ => Op::Close,
    };
    Some((client.node(), AnyValue::new(op)))
}
