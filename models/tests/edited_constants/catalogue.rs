//! The time constants in the configurations of the included protocols.

use std::sync::{Arc, OnceLock};

use models::{
    caches, clients, consensus, elections, etcd, kafka, locks, membership, memory, queues,
    replication, storage,
};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Expect};

/// The protocols with timed broken variants whose timers have lengths that no user can configure.
pub const WITHOUT_CONSTANTS: [&str; 9] = [
    "look-aside",
    "majority",
    "master-slave",
    "memcached",
    "paxos",
    "pram",
    "raft-node",
    "service",
    "stable-leader",
];

/// A change of a constant.
pub type Edit = fn(u32) -> u32;

/// One time constant of one scenario.
pub struct Constant {
    pub scenario: String,
    pub name: &'static str,
    /// Its value in the small world.
    pub value: u32,
    /// Makes the scenario with an edited constant. It is expected to hold, as in a user's test.
    pub edited: Box<dyn Fn(Edit) -> AnyScenario + Send + Sync>,
}

type Field<P> = fn(&mut <P as Protocol>::Config) -> Option<&mut u32>;

/// The constant in a field of the configuration, for each scenario that has it.
fn of<P: Protocol>(
    scenarios: Vec<Scenario<P>>,
    name: &'static str,
    field: Field<P>,
) -> Vec<Constant> {
    let constant = |mut scenario: Scenario<P>| {
        scenario.expect = Expect::Holds;
        // A scenario may compute its constants from its settings.
        let seen = Arc::new(OnceLock::new());
        let value = Arc::clone(&seen);
        let scenario_name = scenario.name.to_string();
        let edited = move |edit: Edit| {
            let seen = Arc::clone(&seen);
            AnyScenario::from(scenario.clone().configure(move |config, _| {
                if let Some(value) = field(config) {
                    seen.get_or_init(|| *value);
                    *value = edit(*value);
                }
            }))
        };
        let unchanged = edited(|value| value);
        unchanged.instance(&unchanged.small);
        Some(Constant {
            scenario: scenario_name,
            name,
            value: *value.get()?,
            edited: Box::new(edited),
        })
    };
    scenarios.into_iter().filter_map(constant).collect()
}

/// Lists modules, each with the fields of its configuration that are times.
macro_rules! in_fields {
    ($($module:path: $($field:ident),+;)*) => {
        [$($({
            use $module as module;
            of(module::scenarios(), stringify!($field), |config| Some(&mut config.$field))
        }),+),*]
    };
}

pub fn all() -> Vec<Constant> {
    let plain = in_fields! {
        caches::shards: timeout;
        clients::pipeline: timeout;
        elections::bully: answer, heartbeat, silence;
        elections::failover: heartbeat, lease, silence, data;
        elections::leader_lease: retry, deadline, lease, stop;
        elections::ring_election: patience;
        elections::term_election: patience;
        etcd::lease: ttl, stuck, bound;
        kafka::replication: heartbeat, timeout;
        locks::lease_lock: lease, belief;
        locks::lock_row: lease;
        locks::lock_server: lease, belief;
        locks::quorum_lock: lease, margin;
        locks::session_lock: renewal, patience, session;
        membership::counter: interval;
        membership::gossip: interval, uncertainty;
        membership::swim: timeout, patience;
        memory::abd: wait;
        memory::eager_release: timeout;
        memory::leased_page: lease, timeout;
        memory::leased_release: lease, timeout;
        queues::remote_channel: timeout;
        replication::chain: timeout;
        replication::dynamo: timeout;
        replication::leader_follower: timeout;
        replication::mirror: heartbeat, silence;
        replication::sentinel: heartbeat, silence;
        storage::raft_log: timeout;
    };
    let raft = consensus::raft::variants::scenarios;
    let others = [
        of(caches::chord::scenarios(), "period", |it| Some(it)),
        of(consensus::paxos_commit::scenarios(), "timeout", |it| Some(it)),
        of(consensus::two_phase_commit::scenarios(), "timeout", |it| Some(it)),
        of(etcd::cluster::scenarios(), "second", |it| Some(&mut it.service.second)),
        of(etcd::lease::scenarios(), "longest reign", |it| Some(&mut it.reign.1)),
        of(locks::counter_lock::scenarios(), "timeout", |it| Some(it)),
        of(locks::token_ring::scenarios(), "timeout", |it| Some(it)),
        of(membership::heartbeat::scenarios(), "timeout", |it| Some(it)),
        of(memory::causal::scenarios(), "turn", |it| it.turn.as_mut()),
        of(memory::sessions::scenarios(), "turn", |it| it.turn.as_mut()),
        of(memory::sessions::scenarios(), "expiry", |it| it.expiry.as_mut()),
        of(queues::circuit::scenarios(), "timeout", |it| Some(it)),
        of(raft(), "heartbeat", |it| Some(&mut it.timing.as_mut()?.heartbeat)),
        of(raft(), "lease", |it| Some(&mut it.timing.as_mut()?.lease)),
        of(raft(), "shortest patience", |it| Some(&mut it.timing.as_mut()?.patience.0)),
        of(raft(), "longest patience", |it| Some(&mut it.timing.as_mut()?.patience.1)),
        of(raft(), "stagger", |it| Some(&mut it.timing.as_mut()?.stagger)),
        of(replication::sentinel::scenarios(), "timeout", |it| it.timeout.as_mut()),
    ];
    plain.into_iter().chain(others).flatten().collect()
}
