//! The scenarios and properties of an etcd cluster.
//!
//! They check that requests are linearizable, that a known revision can be read, that a watch sees
//! each event once, and that a renewed lease does not end. The members converge only over reliable
//! links, because the simplified log retransmits nothing; `lost-message` shows this.

use models_parts::{recovery, worlds};
use seedbed::client::{self, AnyValue, Recipe, Unanswered};
use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCrash, NoLoss, NoPause};
use seedbed::scenario::{CALLS_RETURN, Client, Clocks, InFlight, PartitionKind};

use crate::api::{Error, KeyRange, Put, Request, Watch, get};
use crate::member::{self, Ask, Config, LAGS_BEHIND, LEADS, Member, Node, RESTARTS};
use crate::store::{Etcd, Store};

use super::{Answer, Bug, GOES_ON, Holder, LEASE, LOSES, Single, Snapshot, TTL, Watcher};

const LINEARIZABLE: &str = "linearizable";
const KNOWN: &str = "a known revision can be read";
const ONCE: &str = "each event is seen once";
const KEPT: &str = "a renewed lease does not end";
const MAJORITY: &str = "a majority backs each leader and each applied entry";
const DURABLE: &str = "a leader counts only durable copies of its log";
const SETTLES: &str = "the members converge and leases expire";

/// A cluster of one to five members, and one to three clients.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let (linearizable, read_index, restart) = (linearizable(), read_index(), restart());
    let (snapshot, watch, lease) = (snapshot(), watch(), lease(3));
    let settles = settles();
    vec![
        linearizable.clone(),
        linearizable
            .breaks(Bug::Serializable, LINEARIZABLE)
            .about("A lagging member serves a read from its local state, which is stale."),
        read_index.clone(),
        read_index
            .breaks(member::Bug::ReusedName, LINEARIZABLE)
            .about("A late heartbeat response confirms a newer read at a deposed leader.")
            .shows_bug("etcd-io/etcd#20418", "A late heartbeat response confirms a newer read."),
        restart.clone(),
        restart
            .breaks(member::Bug::AppliesAgain, LINEARIZABLE)
            .about("After a restart, a member replays a put that was rejected, and it succeeds.")
            .shows_bug("etcd-io/etcd@e9ae8eb5a", "A restarted server applies a grant again."),
        snapshot.clone(),
        snapshot
            .breaks(Bug::FutureRevision, KNOWN)
            .about("A lagging member rejects a read at a revision that another member reported.")
            .shows_bug(
                "etcd-io/etcd#11963",
                "A lagging member rejects a read at a future revision.",
            ),
        watch.clone(),
        watch
            .breaks(Bug::WatchFromNow, ONCE)
            .about("A watch resumes at a lagging member's current revision, and repeats an event."),
        lease.clone(),
        lease
            .breaks(member::Bug::OldDeadlines, KEPT)
            .about("A new leader keeps the old deadlines, and revokes a lease that was renewed."),
        all_faults(),
        all_faults()
            .breaks(member::QuorumBug::CommitsAlone, MAJORITY)
            .about("The leader applies an entry that no other member has stored."),
        answered(),
        settles.clone(),
        settles
            .variant("lost-message")
            .losses(1)
            .large(|world| world.losses(20))
            .violates(SETTLES)
            .without("reliable links")
            .about(
                "The simplified log retransmits nothing, so a lost message leaves a member behind.",
            ),
        alone(),
        durable(),
        durable()
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted follower acknowledges a log that is only in its page cache."),
        lossy_lease(),
        late_retry(),
    ]
}

/// A cluster. Each node without a client is a member, and the clients are distributed over them.
fn cluster(recipe: impl Recipe<Service = Member>, members: u32) -> Scenario<Node> {
    client::scenario(recipe, Config { reign: (20, 200), ..Config::default() })
        .servers(members)
        .nodes(members + 1)
        .adapt(|scenario| {
            let members = scenario.params.nodes - scenario.params.clients;
            scenario.servers(members).with(|config| {
                config.servers = u8::try_from(members).expect("a world has few nodes");
                config.service.members = config.servers;
                config.distinct = true;
            })
        })
        .deployable()
}

/// A cluster whose clients make single requests, which must be linearizable.
fn single(members: u32) -> Scenario<Node> {
    cluster(Single::default(), members).linearizable_as(Etcd::default(), |op, ret| {
        let ret = ret.and_then(|ret| ret.get::<Result<Answer, Unanswered>>().clone().ok());
        Some((op.get::<Ask>().request.clone(), ret))
    })
}

/// In the large configuration, clients time out. In the small one, they may block forever.
fn patient(scenario: Scenario<Node>) -> Scenario<Node> {
    if scenario.params.calls < 5 {
        return scenario.may_block();
    }
    scenario.with(|config| config.service.patience = 2000)
}

/// A request to the member with this number, modulo the number of members.
fn at(client: &Client<'_, Node>, member: u16, request: Request) -> (NodeId, AnyValue) {
    let member = NodeId::all(client.config.service.members).cycle().nth(member.into());
    let member = member.expect("there are members");
    (client.node(), AnyValue::new(Ask { member, request, serializable: false }))
}

fn put(client: &Client<'_, Node>) -> Request {
    Request::Put(Put::new("key", client.number.to_string()))
}

fn linearizable() -> Scenario<Node> {
    single(2)
        .named("etcd-cluster/linearizable")
        .about("Reads and writes are linearizable while members crash and messages are lost.")
        .small(|world| world.clients(2).calls(2).crashes(1))
        .large(|world| world.nodes(6).clients(3).calls(6).losses(2).crashes(1).torn(1))
        .adapt(patient)
        .configure(|config, world| {
            config.service.elections = if world.calls < 5 { 0 } else { 6 };
        })
        .workload(|client| {
            let writes = (client.id + client.number).is_multiple_of(2);
            at(client, client.id, if writes { put(client) } else { get("key") })
        })
        .covers([RESTARTS.name, LAGS_BEHIND.name])
}

/// One client reads at a member, which requests the read index twice. Then this member becomes the
/// leader, and the client writes there and reads at the old leader.
fn read_index() -> Scenario<Node> {
    single(3)
        .named("etcd-cluster/read-index")
        .about("Across leader changes, only heartbeats that are sent after a read confirm it.")
        .fifo()
        .small(|world| world.clients(1).calls(3))
        .large(|world| world.nodes(6).clients(3).calls(8))
        .adapt(patient)
        .configure(|config, world| {
            let (retries, reign) = if world.calls < 5 { (1, (20, 200)) } else { (30, (20, 1000)) };
            config.service = Config { elections: 1, retries, reign, ..config.service.clone() };
        })
        .workload(|client| {
            let place = if client.params.clients == 1 { client.number % 3 } else { client.id };
            match (place, client.number % 2) {
                (0, _) if client.params.clients == 1 => at(client, 1, get("key")),
                (1, 1) => at(client, 1, put(client)),
                (2, _) if client.params.clients == 1 => at(client, 0, get("key")),
                (2, 1) => at(client, 2, put(client)),
                _ => at(client, place, get("key")),
            }
        })
        .covers([LEADS.name])
}

/// The search of `read-index` from the moment at which the old leader is deposed, while a retry and
/// a heartbeat response of the first read are still in flight.
fn late_retry() -> Scenario<Node> {
    read_index()
        .variant("late-retry")
        .about("A retry that reaches a deposed leader confirms no newer read.")
        .large(|world| world.nodes(4).clients(1).calls(6))
        .begins_with([
            "p0#0 calls get \"key\" at n1 at n3",
            "n0 gets Request(n3#0: get \"key\" at n1) from n3",
            "n1 gets Pass(p3#0, get \"key\" at n1) from n0",
            "n0 gets ReadIndex((p3#0, 0), None) from n1",
            "n1 gets Append(Log { term: 0, entries: [] }, 0, Some((p3#0, 0))) from n0",
            "n2 gets Append(Log { term: 0, entries: [] }, 0, Some((p3#0, 0))) from n0",
            "n0 gets Appended(0, 0, Some((p3#0, 0))) from n1",
            "n1's timer Own(Retry(p3#0)) fires",
            "n1 gets Index(p3#0, 0) from n0",
            "n3 gets Response(n3#0: [] at 1) from n1",
            "n1's timer Own(Campaign) fires",
            "n2 gets Campaign(1) from n1",
            "n1 gets Vote(1, Log { term: 0, entries: [] }) from n2",
            "n2 gets Append(Log { term: 1, entries: [] }, 0, None) from n1",
            "p0#1 calls put \"key\" = \"1\" at n1 at n3",
            "n0 gets Request(n3#1: put \"key\" = \"1\" at n1) from n3",
            "n1 gets Pass(p3#64, put \"key\" = \"1\" at n1) from n0",
        ])
}

/// One member, and a put with a lease that does not exist yet.
fn restart() -> Scenario<Node> {
    single(1)
        .named("etcd-cluster/restart")
        .about("A member persists its applied index, so a restart applies no entry twice.")
        .small(|world| world.clients(1).calls(3).crashes(1))
        .large(|world| world.calls(9).crashes(3).torn(1))
        .adapt(patient)
        .workload(|client| {
            let request = match client.number % 3 {
                0 => Request::Put(Put { lease: LEASE, ..Put::new("key", "") }),
                1 => Request::LeaseGrant { id: LEASE, ttl: TTL },
                _ => get("key"),
            };
            at(client, 0, request)
        })
        .covers([RESTARTS.name])
}

fn snapshot() -> Scenario<Node> {
    cluster(Snapshot::default(), 2)
        .named("etcd-cluster/snapshot")
        .about("A member serves a read at a revision once it has applied the log that far.")
        .small(|world| world.clients(2).calls(1))
        .adapt(patient)
        .workload(|client| {
            at(client, 0, if client.id.is_multiple_of(2) { put(client) } else { get("key") })
        })
        .monitor(KNOWN, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(ret)) if ret.is(&REFUSED) => {
                Err(format!("{call} is refused: the revision is in the future"))
            }
            _ => Ok(()),
        })
        .covers([LAGS_BEHIND.name])
}

/// The result of a snapshot whose second read is rejected.
const REFUSED: Result<Result<(), Error>, Unanswered> = Ok(Err(Error::FutureRev));

fn watch() -> Scenario<Node> {
    cluster(Watcher::default(), 2)
        .named("etcd-cluster/watch")
        .about("A watch resumes at another member, from the revision after its last event.")
        .small(|world| world.clients(2).calls(3))
        .large(|world| world.calls(10))
        // There may be no more events.
        .may_block()
        .workload(|client| {
            let watch = Watch { keys: KeyRange::one("key"), ..Watch::default() };
            match client.id {
                0 => at(client, 0, put(client)),
                id => at(client, id + client.number, Request::Watch(watch)),
            }
        })
        .always(ONCE, |system| {
            client::clients::<Watcher>(system).all(|(client, watcher, _)| {
                holds!(
                    !watcher.is_wrong,
                    "{client} has seen an event that is not the key's next version; its last event \
                     has revision {} and version {}",
                    watcher.last,
                    watcher.version
                )
            })
        })
        .covers([GOES_ON.name])
}

/// A client renews its lease at a cluster of at least `members` members.
fn lease(members: u32) -> Scenario<Node> {
    cluster(Holder { renewals: 5 }, members)
        .named("etcd-cluster/lease")
        .assumes(KEPT, &[NoPause])
        .about("A new leader resets each lease to its full TTL, so a renewed lease survives.")
        .small(|world| world.clients(1).calls(1).clocks(Clocks::Perfect).delay(0..=0))
        .large(|world| world.calls(5).scale(10).delay(0..=1))
        .configure(|config, world| {
            let service = &mut config.service;
            // An answer takes less than a second.
            service.second = 1 + 10 * world.longest_delay();
            service.patience = service.second;
            service.reign = (service.second, 3 * service.second);
            service.elections = if world.calls == 1 { 1 } else { 5 };
        })
        .workload(|client| (client.node(), AnyValue::new(())))
        .monitor(KEPT, (), |(), event| match event {
            Event::Marked(client, mark) if mark.of(LOSES).is_some() => Err(format!(
                "{client} renewed lease {LEASE} (TTL {TTL} s) a second ago, and it is gone"
            )),
            _ => Ok(()),
        })
        .covers([LEADS.name])
}

/// A lease whose renewals, heartbeats and revocation may be lost, or cut off forever.
fn lossy_lease() -> Scenario<Node> {
    lease(2)
        .variant("lossy-lease")
        .about("Although messages are lost, a lease whose renewal succeeded in time survives.")
        .small(|world| world.losses(1))
        .large(|world| {
            let world = world.nodes(4).losses(30).partitions(1).lasting(true);
            world.in_flight(InFlight::Dropped)
        })
        .configure(|config, world| {
            config.service.retries = 1;
            config.recipe::<Holder>().renewals = if world.calls == 1 { 2 } else { 5 };
        })
        .unaffected(["loss", "isolate"], "the call ends after its renewals, answered or not")
}

/// Five members, of which each client asks one after the other.
fn all_faults() -> Scenario<Node> {
    single(2)
        .named("etcd-cluster/all-faults")
        .about("Under all faults and leader changes, reads and writes are linearizable.")
        .small(|world| world.clients(1).calls(2))
        .large(|world| {
            let world = world.nodes(8).clients(3).calls(6).losses(40).pauses(2).cancels(1);
            let world = world.partitions(3).partition_kinds(PartitionKind::ALL);
            worlds::crashing(world.in_flight(InFlight::Dropped))
        })
        .adapt(patient)
        .configure(|config, world| {
            let service = &mut config.service;
            service.elections = if world.calls < 5 { 0 } else { 40 };
            service.reign = (10, 300);
            service.retries = 1;
        })
        .workload(|client| {
            let turn = client.id + client.number;
            let request = if turn.is_multiple_of(2) { put(client) } else { get("key") };
            at(client, turn + client.id, request)
        })
        .always(MAJORITY, are_backed_by_majorities)
        .always(DURABLE, member::match_indices_are_durable)
}

/// Whether a majority has reached the term of each member's log, and stores its applied entries.
fn are_backed_by_majorities(system: &System<'_, Node>) -> bool {
    let members = NodeId::all(system.config.service.members);
    let disks = Vec::from_iter(members.map(|member| system.durable(member)));
    NodeId::all(system.config.service.members).zip(&disks).all(|(member, disk)| {
        let voters = disks.iter().filter(|other| other.knows_leader_of(disk)).count();
        let copies = disks.iter().filter(|other| other.stores_applied_of(disk)).count();
        let (term, applied) = disk.progress();
        holds!(
            voters.min(copies) > disks.len() / 2,
            "{member} has applied its log of term {term} up to index {applied}; of {} members, \
             {voters} have reached that term, and {copies} have stored those entries",
            disks.len()
        )
    })
}

/// One client writes, and the heartbeat for another client's read repeats the log.
fn durable() -> Scenario<Node> {
    single(2)
        .named("etcd-cluster/durable")
        .about("A follower acknowledges only what it has synced, also after a restart.")
        .small(|world| world.clients(2).calls(1).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(5).calls(5).crashes(4).torn(4).power_losses(2))
        .adapt(patient)
        .workload(|client| at(client, 0, if client.id == 0 { put(client) } else { get("key") }))
        .always(DURABLE, member::match_indices_are_durable)
        .covers([RESTARTS.name])
}

/// Clients make each kind of request at each member, and never time out.
fn answered() -> Scenario<Node> {
    cluster(Single::default(), 2)
        .named("etcd-cluster/answered")
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .assumes(SETTLES, &[NoLoss, NoCrash])
        .about("Without faults and leader changes, each member answers every request.")
        .small(|world| world.clients(2).calls(2))
        .large(|world| world.nodes(6).clients(3).calls(6))
        .with(|config| config.service.second = 100)
        .workload(|client| {
            let watch = Watch { keys: KeyRange::one("key"), start_revision: 1, ..Watch::default() };
            let request = match (client.id + client.number) % 5 {
                0 => put(client),
                1 => Request::Watch(watch),
                2 => get("key"),
                3 => Request::LeaseGrant { id: LEASE, ttl: TTL },
                _ => Request::LeaseKeepAlive(LEASE),
            };
            at(client, client.id + client.number / 2, request)
        })
        .in_the_end(SETTLES, has_settled)
}

fn settles() -> Scenario<Node> {
    abandoning(2)
        .named("etcd-cluster/settles")
        .assumes(SETTLES, &[NoLoss, NoCrash])
        .about("After the last election all members apply one log, and abandoned leases expire.")
        .large(|world| world.nodes(5).clients(2))
}

/// A single member needs no messages from others, so it settles even if it crashes.
fn alone() -> Scenario<Node> {
    abandoning(1)
        .named("etcd-cluster/alone")
        .needs("a single member, or no crashes: nothing is sent again", |config, world| {
            config.service.members == 1 || world.faults.crashes == 0
        })
        .about("After a restart a single member applies its log, and abandoned leases expire.")
        .small(|world| world.crashes(1).torn(1))
        .large(worlds::crashing)
        // A member that crashes during its last campaign would never lead.
        .configure(|config, _| config.service.elections = 0)
}

/// Clients acquire a lease and abandon it, while there are elections.
fn abandoning(members: u32) -> Scenario<Node> {
    cluster(Single::default(), members)
        .small(|world| world.clients(1).calls(1))
        .large(|world| world.calls(5))
        .adapt(patient)
        .configure(|config, world| {
            let service = &mut config.service;
            service.elections = if world.calls < 5 { 1 } else { 5 };
            service.reign = (20, 1000);
            service.second = 100;
        })
        .workload(|client| {
            let request = match client.number % 3 {
                0 => Request::LeaseGrant { id: LEASE, ttl: TTL },
                1 => Request::Put(Put { lease: LEASE, ..Put::new("key", "") }),
                _ => Request::LeaseKeepAlive(LEASE),
            };
            at(client, client.id + client.number, request)
        })
        .in_the_end(SETTLES, has_settled)
}

/// Whether all members have the same disk, on which the last term's log is applied and the lease
/// does not exist.
fn has_settled(system: &System<'_, Node>) -> bool {
    let Config { members, elections, .. } = system.config.service;
    let first = system.durable(NodeId(0));
    let grant = Request::LeaseGrant { id: LEASE, ttl: TTL };
    let is_free = |store: &Store| store.clone().apply(&grant).is_ok();
    let agrees = |member: NodeId| {
        let disk = system.durable(member);
        holds!(
            disk == first,
            "{} has {}, but {member} has {}",
            NodeId(0),
            Member::show_disk(first),
            Member::show_disk(disk)
        )
    };
    NodeId::all(members).all(agrees)
        && holds!(
            first.applied_store(elections).is_some_and(is_free),
            "all members have {}, and not an applied log of term {elections} without lease {LEASE}",
            Member::show_disk(first)
        )
}
