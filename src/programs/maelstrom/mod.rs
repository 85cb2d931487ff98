//! Deterministic simulation of programs in any language that speak the protocol of Jepsen's
//! [Maelstrom](https://github.com/jepsen-io/maelstrom), which `docs/reference/maelstrom.md`
//! describes.
//!
//! # Rules for nodes
//!
//! - **Values** have Maelstrom's ranges: elements count from 0, the messages and writes of each key
//!   from 1, and `lin-kv` draws from 0 to 4. So most `cas` requests must fail, which lowers the
//!   availability.
//! - **Services.** A read of `seq-kv` misses up to 31 writes. `lww-kv` has two replicas that agree
//!   only now and then, and like Maelstrom's it ignores `create_if_not_exists`.
//! - **Messages to oneself.** A *self-send loop* is a message of a node to itself, with all that it
//!   sends itself in reaction, until it answers a client. The unfinished loops may have about 4,000
//!   messages together, not counting the first 16 of each.
//! - **Silence.** If a node's latest request of a type is unanswered when the workload and the
//!   faults have ended, it gets three more of that type within 30 seconds, or longer with
//!   `--latency`. It must respond to one. Transactions that only read are a type of their own.
//! - **Times.** The seed boots each node within the first 100 ms, and messages to it wait until
//!   then. With `power-loss` or `disk-error`, a sync takes 0.5 to 5 ms.
//! - **Sizes.** All nodes together may have 100,000 messages in flight. A run has at most 64 nodes,
//!   1,000 clients, 500,000 requests, an hour, and 500 MB of messages and logs.
//!
//! # The search for races
//!
//! - Half of the nodes see two processors, and half see one. In the next seed they swap.
//! - About a fifth of the calls are made in bursts of two to four. A node takes messages and timers
//!   together if they are due within a window, which the seed draws from 0.2 to 1 ms.
//! - With each call of a burst, the seed draws a preemption point. A thread that reaches it stops
//!   for 0.15 ms, or for 6 to 25 ms, while the others run. Long stops take at most a tenth of a
//!   node's time, and show in the highest latencies.
//! - A coverage run of about 100 calls finds the points, in the code that the first three nodes
//!   execute. Seeds that preempt only before a `write` need no such run.
//! - Half of the bursts have further preemptions, by the strategies of `harness/strategies.rs`.
//!   A pass says how many preemptions it had, and at how many instructions.
//!
//! # Traces
//!
//! A *step* is a request, a delivery, a fault, a timeout, or a timer after which its node writes
//! something. If a node takes several inputs together, its output is in the last of their steps, or
//! in a later one in which it *runs*.
//!
//! Shrinking keeps all nodes if one of them exits or breaks the protocol. If a safety property is
//! violated, each node finally stops after its last step in the causal past of the violation.
//!
//! # Modules
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `revision`, `message`, `services` | Maelstrom's protocol and its services |
//! | `workload`, `interleaving`, `plan`, `stored_plan` | what a seed draws |
//! | `program`, `runtimes`, `host` | the command, and its processes in virtual or real time |
//! | `run`, `network`, `simulation` | the record of a run, and the event loop that makes it |
//! | `history`, `skip`, `findings`, `verdict` | what a run shows |
//! | `statistics`, `summary` | what a range of seeds shows |
//! | `shrink`, `regressions`, `trace`, `show` | counterexamples, and how they are shown |

mod findings;
mod history;
mod host;
mod interleaving;
mod message;
mod network;
mod plan;
mod program;
mod regressions;
mod revision;
mod run;
mod runtimes;
mod services;
pub mod show;
mod shrink;
mod simulation;
mod skip;
mod statistics;
mod stored_plan;
mod summary;
mod trace;
mod verdict;
mod workload;

use seedbed_supervisor::Preemption;
use serde_json::{Value, json};

use crate::harness::failure_rate::MEASURED;
use crate::harness::front_end::FrontEnd;
use crate::harness::limits::Limits;
use crate::harness::nemesis::Fault;
use crate::harness::preemptions::PreemptionPoints;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::size::{Cost, Effort, GAP_MIN, Measure, OwnPass, Size, Unshrunk};
use crate::harness::store::Format;
use crate::harness::test::{self, Execution};
use crate::harness::totals::Totals;
use crate::harness::verdict::{Skip, Stop, Verdict};
pub use host::Mode;
use interleaving::Interleaving;
use plan::{Extra, Plan};
use program::Program;
use revision::Revision;
use run::Run;
use statistics::Statistics;
use stored_plan::StoredPlan;
use summary::Subject;
use workload::Operation;

/// A judged run of a program, with its plan.
pub type Trace = test::Trace<Test>;

/// The totals of a program's seeds.
pub type Summary = test::Summary<Test>;

/// The subfolder of the regression traces that has those of programs.
pub const SUBFOLDER: &str = "programs";

/// The format of a shard's file.
pub const SHARD_FORMAT: Format = Format { key: "program_shard_version", version: 1 };

/// The test of a program: its command, and how it is run.
#[derive(Clone)]
pub struct Test {
    /// The command of a node, as the user wrote it.
    command: Vec<String>,
    settings: Settings,
    limits: Limits,
    mode: Mode,
    /// Whether the test runs in real time unasked, on a platform where the supervisor should work.
    pub is_fallback: bool,
    revision: Revision,
}

impl Test {
    /// Creates a test with the latest revision of the rules. Fails if the settings are invalid.
    pub fn new(
        command: Vec<String>,
        settings: Settings,
        limits: Limits,
        mode: Mode,
    ) -> Result<Test, String> {
        settings.validate().map_err(|wrong| wrong.message(FrontEnd::COMMAND_LINE))?;
        settings.node_names.validate()?;
        if settings.nemesis.contains(&Nemesis::Command) {
            return Err("`--faults command` needs a cluster file with a `[[fault]]`".to_owned());
        } else if let Some(kind) = settings.nemesis.iter().find(|kind| kind.needs_packets()) {
            return Err(format!("{} needs a cluster file", kind.request(FrontEnd::COMMAND_LINE)));
        }
        Ok(Test { command, settings, limits, mode, is_fallback: false, revision: Revision::LATEST })
    }

    /// What defines the test for its shards, besides its settings and the contents of its program.
    pub fn definition(&self) -> Vec<Value> {
        let mut values = vec![json!(self.command), json!(self.mode), json!(self.limits.memory_max)];
        values.extend(self.limits.stored_cpu_max().map(|limit| json!(limit)));
        if self.is_fallback {
            values.push(json!({ "is_fallback": true }));
        }
        values
    }

    /// The preemption points of `seed`; `None` if that seed preempts threads only before writes.
    /// The first seed that needs the points makes the coverage run.
    fn preemption_points<'a>(
        &self,
        program: &'a Program,
        seed: u64,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        if !interleaving::preempts_at_instructions(&self.settings, seed) {
            return Ok(None);
        }
        self.covered(program).map(Some)
    }

    /// What the coverage run has found. The first call makes that run.
    fn covered<'a>(&self, program: &'a Program) -> Result<&'a PreemptionPoints, String> {
        let found = program.preemption_points.get_or_init(|| self.find_preemption_points(program));
        Ok(found.as_ref()?)
    }
}

impl test::Test for Test {
    type Request = Operation;
    type Fault = Fault;
    type Extra = Extra;
    type StoredPlan = StoredPlan;
    type Run = Run;
    type Programs = Program;
    type Subject = Subject;
    type Statistics = Statistics;

    const EFFORT: Effort = Effort {
        gap_min: 10 * GAP_MIN,
        quarters_max: 3,
        tries_further_seeds: true,
        replay_schedules: MEASURED,
    };
    const NONDETERMINISTIC: &str = "the program is nondeterministic";

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn is_deterministic(&self) -> bool {
        self.mode == Mode::Deterministic
    }

    fn find_programs(&self) -> Result<Program, String> {
        Program::find(&self.command)
    }

    fn run_seed(&self, program: &Program, seed: u64) -> Result<Trace, String> {
        let none = PreemptionPoints::default();
        let points = self.preemption_points(program, seed)?.unwrap_or(&none);
        let mut plan = Plan::of_seed(&self.settings, seed, points);
        if self.is_deterministic() {
            plan.add_aims(&self.settings);
        }
        Trace::record(self, program, &plan)
    }

    fn is_valid(&self, plan: &Plan) -> bool {
        plan.is_valid()
    }

    fn execute(&self, program: &Program, plan: &Plan) -> Result<Execution<Test>, String> {
        self.simulate(program, plan)
    }

    fn judge(&self, run: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
        verdict::of(&self.settings, run, stop)
    }

    fn add_stacks(&self, program: &Program, trace: &mut Trace) -> bool {
        trace.run.stacks = self.take_stacks(program, trace).unwrap_or_default();
        true
    }

    fn difference(&self, first: &Run, second: &Run) -> Option<Vec<String>> {
        show::listing::difference(first, second)
    }

    fn preemptions(run: &Run) -> Vec<Preemption> {
        run.preemptions().cloned().collect()
    }

    fn subject(&self, program: &Program) -> Subject {
        summary::subject(self, program)
    }

    fn totals(&self, program: &Program, trace: &Trace) -> Totals<Statistics> {
        summary::totals(self, program, trace)
    }

    fn missing_evidence(summary: &Summary) -> Option<Verdict> {
        summary::missing_evidence(summary)
    }

    /// The cut counts the steps of the recorded run.
    fn forget_run(plan: &mut Plan) -> bool {
        plan.extra.cut.take().is_some()
    }

    /// The plan of an earlier revision gets the parts that the latest one has added.
    fn reschedule(Plan { seed, extra, .. }: &mut Plan) {
        extra.is_strict = true;
        extra.interleaving.get_or_insert_with(|| Interleaving::of_seed(*seed, extra.nodes));
    }

    fn points_for<'a>(
        &self,
        program: &'a Program,
        _: &Plan,
        _: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        self.covered(program).map(Some)
    }

    fn missing_in_replay(&self, replay: &Trace, _: &Trace) -> Option<Verdict> {
        if self.has_evidence(replay) {
            return None;
        }
        Some(Verdict::vacuous(Skip::NoRequestSucceeds, "its calls no longer succeed"))
    }

    fn size(trace: &Trace) -> Size {
        shrink::size(trace)
    }

    fn cost(trace: &Trace) -> Cost {
        shrink::cost(trace)
    }

    fn is_better(candidate: &Trace, best: &Trace) -> bool {
        shrink::is_better(candidate, best)
    }

    fn candidates(&self, pass: OwnPass, best: &Trace) -> Vec<Plan> {
        shrink::candidates(pass, best)
    }

    fn finish_shrinking(&self, program: &Program, best: &mut Trace, old: &Unshrunk) {
        shrink::cut_to_causal_past(self, program, best);
        let steps = old.size[&Measure::Steps];
        best.from = if best.run.steps.len() > steps {
            format!("{}; with a shrunk plan", old.from)
        } else {
            format!("{}; shrunk from {steps} steps", old.from)
        };
    }
}
