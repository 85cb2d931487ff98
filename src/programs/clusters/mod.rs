//! Deterministic simulation of real servers and their clients: `seedbed test cluster.toml`, which
//! `docs/reference/cluster-file.md` describes.
//!
//! As for Maelstrom's nodes, a seed becomes a plan, and a run is a function of its plan. But the
//! programs talk over virtual TCP, so a run records no whole messages: it has the clients' calls,
//! the logs, an outline of the traffic, and a digest of all packets.
//!
//! A trace also has digests of the executables, and of the files that were read from the folder of
//! the cluster file.
//!
//! # Delays and sizes
//!
//! - A sync takes 0.5 to 5 ms, and one in 32 takes 10 to 100 ms more.
//! - In a node with several threads, one of them falls behind for 1 to 10 ms. The mean time between
//!   two such lags is 50, 200 or 800 ms, which each start draws.
//! - A machine has been up for a minute to ten days when a run begins, and for 2 to 20 seconds when
//!   its server starts after a power loss.
//! - One in 12 calls begins a burst of up to four simultaneous calls.
//! - With `preemptions`, one in 3 calls does so. Each call brings preemptions at any server, as
//!   `docs/unchanged-code/races.md` describes. For 2 ms, that server then takes the packets
//!   together that arrive within 0.3 ms. Without servers, the clients get the preemptions. If they
//!   have no load either, no thread lags and no sync is slow.
//! - A TCP sender blocks when 128 KiB are unacknowledged. A write of up to 1,448 bytes stays whole.
//!   Half of the larger segments are cut at a multiple of that. The rest of such a segment, and a
//!   quarter of the segments that follow another at once, arrive 0.1 to 0.5 ms later.
//! - With faults that are aimed at points, the clients start 0.2 s after all servers are ready.
//!   `harness::aim` has the chances and the lengths of those faults.
//! - A server with `on-exit = "restart"` starts again after a second.
//! - A final call is repeated each second until the `step-timeout`. A client that is still busy is
//!   restarted for it, unless it is self-checking. A client with its own history has until 10
//!   seconds after the recovery to exit.
//!
//! # Modules
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `units`, `file`, `options`, `date` | the definition of a cluster, as it is written |
//! | `template`, `targets`, `overrides` | its placeholders, its faults' targets, and `--set` |
//! | `program`, `tasks`, `nodes`, `cluster` | the checked definition, with its kinds of client |
//! | `revision`, `faults`, `permanent` | the rules of a run, and the faults that a seed draws |
//! | `properties`, `invariant`, `closures`, `assertions` | what must hold, and nodes' reports |
//! | `traffic`, `run` | a run's record |
//! | `own_object`, `workload`, `plan`, `long_preemptions`, `stored_plan` | the plan of a seed |
//! | `host`, `setup` | the programs and their folders |
//! | `recovery`, `clues` | the clients that a run leaves unserved, and what explains a failure |
//! | `simulation` | the event loop, with its phases, its machines and its control runs |
//! | `history`, `verdict` | what a run shows |
//! | `statistics`, `evidence`, `summary` | a range of seeds: its counts, its verdict, its words |
//! | `shrink`, `regressions`, `trace` | counterexamples |
//! | `listing`, `difference`, `page`, `show` | how a trace is shown |

mod assertions;
pub mod closures;
mod clues;
pub mod cluster;
mod difference;
mod evidence;
mod faults;
pub mod file;
#[cfg(feature = "judge")]
mod history;
mod host;
pub mod invariant;
mod listing;
mod long_preemptions;
mod nodes;
pub mod options;
pub mod overrides;
pub mod own_object;
pub mod page;
mod permanent;
mod plan;
mod program;
pub mod properties;
mod recovery;
mod regressions;
mod revision;
mod run;
mod setup;
mod show;
mod shrink;
mod simulation;
mod statistics;
mod stored_plan;
mod summary;
pub mod targets;
mod tasks;
pub mod template;
mod trace;
mod traffic;
mod units;
mod verdict;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

use seedbed_supervisor::Preemption;
use serde_json::{Value, json};

use crate::harness::failure_rate::MEASURED;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::limits::Limits;
use crate::harness::preemptions::PreemptionPoints;
use crate::harness::settings::Settings;
use crate::harness::size::{Cost, Effort, OwnPass, Size, Unshrunk};
use crate::harness::stages;
use crate::harness::store::Format;
use crate::harness::test::{self, Execution};
use crate::harness::time::MILLISECOND;
use crate::harness::totals::Totals;
use crate::harness::verdict::{Skip, Stop, Verdict};
use cluster::Cluster;
use evidence::Subject;
use faults::Fault;
pub use host::Commands;
use invariant::Invariant;
use own_object::OwnObject;
use plan::{Extra, Plan};
use revision::{Behaviours, Revision};
use run::Run;
use statistics::Statistics;
use stored_plan::StoredPlan;
pub use trace::Origin;
use workload::Workload;

/// A judged run of a cluster, with its plan.
pub type Trace = test::Trace<Test>;

/// The totals of a cluster's seeds.
pub type Summary = test::Summary<Test>;

/// The subfolder of the regression traces that has those of clusters.
pub const SUBFOLDER: &str = "clusters";

/// The format of a shard's file.
pub const SHARD_FORMAT: Format = Format { key: "cluster_shard_version", version: 1 };

/// Whether a test has one round: threads are preempted in a run that has only its final calls.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TestKind {
    /// The test has a load, or no preemptions.
    Ordinary,
    /// The test has one round, in which the threads of the servers are preempted.
    OneRoundOfServers,
    /// The test has one round and no server, so the threads of the clients are preempted.
    OneRoundOfClients,
}

/// The test of a cluster: its nodes, and how they are run.
pub struct Test {
    pub cluster: Cluster,
    settings: Settings,
    limits: Limits,
    revision: Revision,
    /// The calls that clients get; `None` if none gets any.
    workload: Option<Workload>,
    /// The `#[test]` that has the cluster, unless a cluster file has it.
    pub origin: Option<Origin>,
    pub invariants: Vec<Invariant>,
}

impl Test {
    /// Creates the test of a cluster. Fails if the cluster's object has no workload, if the
    /// settings are invalid, or if a requested fault has no target.
    pub fn new(cluster: Cluster, settings: Settings, limits: Limits) -> Result<Test, String> {
        let workload = Workload::of(&cluster).map_err(|reason| cluster.error(reason))?;
        if cluster.each_takes_writes && !workload.as_ref().is_some_and(Workload::has_final_writes) {
            let key = cluster.front_end.name(Setting::EachTakesWrites);
            return Err(
                cluster.error(format!("`{key}` has no effect: no client gets a final write"))
            );
        }
        faults::validate(&cluster, &settings)?;
        permanent::validate(&cluster, &settings)?;
        Ok(Test {
            cluster,
            settings,
            limits,
            revision: Revision::LATEST,
            workload,
            origin: None,
            invariants: Vec::new(),
        })
    }

    /// Gives the test the `object` that its file only names.
    pub fn set_own_object(&mut self, object: OwnObject) {
        if let Some(workload) = &mut self.workload {
            workload.own_object = Some(object);
        }
    }

    /// The object of the `#[test]`, if it has one and is running.
    fn own_object(&self) -> Option<&OwnObject> {
        self.workload.as_ref()?.own_object.as_ref()
    }

    /// What defines the test for its shards, besides its settings and the contents of its programs.
    pub fn definition(&self) -> Vec<Value> {
        let mut values = vec![json!(self.cluster.source.text), json!(self.cluster.source.set)];
        // With the default limits, a shard of an earlier release has the same definition.
        if self.limits != Limits::default() {
            values.push(json!((self.limits.memory_max, self.limits.cpu_max)));
        }
        values
    }

    fn kind(&self) -> TestKind {
        if !self.cluster.has_preemptions || self.settings.rate != 0.0 {
            TestKind::Ordinary
        } else if self.cluster.servers().is_empty() {
            TestKind::OneRoundOfClients
        } else {
            TestKind::OneRoundOfServers
        }
    }

    /// The behaviours of the test's revision.
    fn behaviours(&self) -> Behaviours {
        self.revision.behaviours()
    }

    /// Whether clients make final calls after the recovery.
    fn has_final_phase(&self) -> bool {
        let has_all = self.behaviours().has_final_rounds;
        self.workload.as_ref().is_some_and(|workload| has_all || workload.final_read().is_some())
    }
}

impl test::Test for Test {
    type Request = Value;
    type Fault = Fault;
    type Extra = Extra;
    type StoredPlan = StoredPlan;
    type Run = Run;
    type Programs = Commands;
    type Subject = Subject;
    type Statistics = Statistics;

    /// A run of real servers takes long.
    const EFFORT: Effort = Effort {
        gap_min: 500 * MILLISECOND,
        quarters_max: 2,
        tries_further_seeds: false,
        replay_schedules: MEASURED,
    };

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn front_end(&self) -> FrontEnd {
        self.cluster.front_end
    }

    /// Finds the program of each command, and runs the setups. Before any run, it also refuses an
    /// object or a model that the judge does not have, and a machine on which the supervisor does
    /// not work.
    fn find_programs(&self) -> Result<Commands, String> {
        #[cfg(feature = "judge")]
        history::validate(&self.cluster)?;
        if self.cluster.has_own_object() && self.own_object().is_none() {
            let reason = "only its `#[test]` has the object of this cluster: replay it there";
            return Err(self.cluster.error(reason.into()));
        }
        let mut commands = Commands::find(&self.cluster)?;
        seedbed_supervisor::availability()
            .map_err(|why| format!("no cluster can run here: {why}"))?;
        commands.prepared =
            setup::run_all(&self.cluster, &commands, self.limits, self.behaviours())?;
        Ok(commands)
    }

    fn run_seed(&self, commands: &Commands, seed: u64) -> Result<Trace, String> {
        let mut plan = Plan::of_seed(&self.cluster, self.workload.as_ref(), &self.settings, seed);
        // The first seed shows a shallow bug before the coverage run has taken its time.
        if self.cluster.has_preemptions && seed > 0 {
            let covered = self.covered(commands, self.stage_of(seed))?;
            plan.add_preemptions(&self.cluster, &covered.points);
            long_preemptions::add(&mut plan, &self.cluster, &self.settings, &covered.points);
        } else {
            plan.add_preemptions(&self.cluster, &BTreeMap::new());
        }
        plan.add_delays(&self.cluster);
        Trace::record(self, commands, &plan)
    }

    fn is_valid(&self, plan: &Plan) -> bool {
        plan.is_valid(&self.cluster)
    }

    fn execute(&self, commands: &Commands, plan: &Plan) -> Result<Execution<Test>, String> {
        simulation::execute(self, commands, plan)
    }

    fn judge(&self, run: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
        verdict::of(self, run, stop)
    }

    fn add_stacks(&self, commands: &Commands, trace: &mut Trace) -> bool {
        trace.run.stacks = simulation::take_stacks(self, commands, trace).unwrap_or_default();
        true
    }

    fn difference(&self, first: &Run, second: &Run) -> Option<Vec<String>> {
        difference::first(&self.cluster, first, second)
    }

    fn preemptions(run: &Run) -> Vec<Preemption> {
        run.preemptions().cloned().collect()
    }

    fn subject(&self, _: &Commands) -> Subject {
        Subject::of(self)
    }

    fn totals(&self, commands: &Commands, trace: &Trace) -> Totals<Statistics> {
        statistics::of_run(self, commands, trace)
    }

    fn missing_evidence(summary: &Summary) -> Option<Verdict> {
        evidence::missing(summary)
    }

    fn reschedule(plan: &mut Plan) {
        plan.extra.is_cut = false;
    }

    fn points_for<'a>(
        &self,
        commands: &'a Commands,
        plan: &Plan,
        node: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        let covered = |stage| self.covered(commands, stage);
        let group_of = |node: usize| self.cluster.nodes[node].group;
        let last = self.last_stage();
        let stage = stages::first_with_points(&plan.preemptions, last, &covered, &group_of)?;
        Ok(stage.points.get(&group_of(node)))
    }

    fn missing_in_replay(&self, replay: &Trace, recorded: &Trace) -> Option<Verdict> {
        if !self.has_evidence(replay) {
            return Some(Verdict::vacuous(Skip::NoRequestSucceeds, "its calls no longer succeed"));
        }
        let reason = self.lost_fault(&replay.run, &recorded.run)?;
        Some(Verdict::vacuous(Skip::FaultNeverHappens, reason))
    }

    fn has_fewer_faults(&self, replay: &Trace, recorded: &Trace) -> bool {
        self.has_fewer_effects(&replay.run, &recorded.run)
    }

    fn size(trace: &Trace) -> Size {
        shrink::size(trace)
    }

    fn cost(Trace { plan, .. }: &Trace) -> Cost {
        let events = plan.fault_count() + plan.calls.len() + plan.preemptions.len();
        Cost { parts: events + plan.extra.clients.len(), steps: 0 }
    }

    /// Accepts every candidate that panics at the same place, if at all.
    fn is_better(candidate: &Trace, best: &Trace) -> bool {
        let of_candidate = candidate.run.panic().map(|(_, panic)| &panic.location);
        let of_best = best.run.panic().map(|(_, panic)| &panic.location);
        of_candidate == of_best
    }

    fn candidates(&self, pass: OwnPass, best: &Trace) -> Vec<Plan> {
        shrink::candidates(&self.cluster, pass, best)
    }

    fn kinds_of_log_lines(run: &Run) -> Vec<u64> {
        run.logs.iter().map(clues::kind_of).collect()
    }

    fn mark_unusual_log_lines(run: &mut Run, usual: &BTreeSet<u64>) {
        run.unusual_logs.0 = clues::unusual_lines(run, usual);
    }

    fn finish_shrinking(&self, _: &Commands, best: &mut Trace, old: &Unshrunk) {
        best.from = format!("seed {}, shrunk", old.seed);
    }
}
