//! The summary of a cluster's seeds: what is counted, and what a pass leaves untested.

use std::collections::BTreeMap;

use seedbed_support::digest::digest_of;
use seedbed_support::plural::counted;
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::cluster::{Cluster, Role};
use super::faults::Fault;
use super::host::{self, Commands};
use super::run::Event;
use super::{Test, Trace};
use crate::harness::aim::NO_DISK_ERROR;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::limits::Limits;
use crate::harness::long_faults::LENGTHS;
use crate::harness::settings::{Nemesis, Settings, name_of};
use crate::harness::shard::Divide;
use crate::harness::store::Format;
use crate::harness::summary::{self, Digests, Summarize};
use crate::harness::time::{self, Time};
use crate::harness::totals::{self, Outcomes, Totals, add};
use crate::harness::verdict::{Skip, Verdict};

type Summary = summary::Summary<Test>;

/// The cluster that a summary is about.
#[derive(Serialize, Deserialize)]
pub struct Subject {
    /// The name of the cluster, which comes from the path of its file.
    name: String,
    /// The values of `--set`.
    set: Vec<String>,
    /// Whether faults are aimed at a leader.
    #[serde(default)]
    has_leader: bool,
    /// The messages of the assertions that must each hold in some run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    required_assertions: Vec<String>,
    /// The servers that have an `upgrade`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    upgradable: Vec<String>,
    /// The servers without each of which the cluster must serve its clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    dispensable: Vec<String>,
}

/// The runs in which something has happened to one node.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Occurrences {
    runs: u64,
    /// The seed of the first such run.
    seed: u64,
}

/// The occurrences of something, by the name of the node.
#[derive(Default, Serialize, Deserialize)]
struct ByNode(BTreeMap<String, Occurrences>);

impl ByNode {
    /// The occurrences at `nodes` in the run of `seed`.
    fn of_run(cluster: &Cluster, nodes: impl Iterator<Item = usize>, seed: u64) -> ByNode {
        ByNode(by_insertion(
            nodes.map(|it| (cluster.name_of(it).into(), Occurrences { runs: 1, seed })),
        ))
    }

    fn add(&mut self, next: ByNode) {
        for (name, more) in next.0 {
            self.0.entry(name).and_modify(|sum| add(&mut sum.runs, more.runs)).or_insert(more);
        }
    }

    /// One note for each node, which begins with what `clause` says about it.
    fn notes(&self, clause: impl Fn(&str) -> String) -> impl Iterator<Item = String> {
        self.0.iter().map(move |(name, Occurrences { runs, seed })| {
            format!("{} in {}, first for seed {seed}", clause(name), counted(*runs, "run"))
        })
    }
}

/// The counts of a range of seeds that only the test of a cluster has.
#[derive(Default, Serialize, Deserialize)]
pub struct Statistics {
    /// The number of calls that have got no answer.
    unanswered: u64,
    /// The number of unsynced operations that power losses have found, in the runs with a verdict.
    unsynced: u64,
    /// The number of unsynced operations that power losses have dropped or torn, in the runs with a
    /// verdict.
    undone: u64,
    packets: u64,
    /// The number of preemptions that have stopped a thread.
    #[serde(default)]
    preemptions: u64,
    /// Whether the preemptions come from a coverage run that has not followed all code.
    #[serde(default)]
    is_coverage_partial: bool,
    /// For the message of each assertion, the number of runs with a verdict that have tested it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    assertions: BTreeMap<String, u64>,
    /// If the user has several faults, the number of runs with a verdict that have tested each.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    custom_faults: BTreeMap<String, u64>,
    /// The servers that have exited by themselves.
    #[serde(default)]
    exited: ByNode,
    /// The servers that are in a crash loop at the end.
    #[serde(default)]
    looping: ByNode,
    /// The script, if it passes by an invariant without an answer of any server.
    #[serde(default)]
    unanswered_script: ByNode,
    /// The nodes whose values an invariant has checked.
    #[serde(default)]
    publishers: ByNode,
    /// The clients that have exited before their last step, or with an error.
    #[serde(default)]
    left: ByNode,
    /// The servers that have exited cleanly during a fault of the user.
    #[serde(default)]
    stopped: ByNode,
    /// The servers that no successful call has reached after their last restart.
    #[serde(default)]
    unreached: ByNode,
    /// The servers that have not exited after a signal to stop.
    #[serde(default)]
    unstopped: ByNode,
    /// The nodes whose assertions may have stayed in a buffer.
    #[serde(default)]
    unflushed: ByNode,
    /// The clients whose last writes have all failed.
    #[serde(default)]
    unable_to_write: ByNode,
    /// The faults of the user whose command has failed, and the search for the leader if it has.
    #[serde(default)]
    failed_tasks: ByNode,
    /// The servers that have restarted with their `upgrade`, in the runs with a verdict.
    #[serde(default)]
    upgraded: ByNode,
    /// The nodes that a fault has kept down to the end, in the runs with a verdict.
    #[serde(default)]
    stayed_down: ByNode,
    /// The length of the longest fault after which a call has succeeded, in the runs that hold.
    #[serde(default)]
    longest_fault: Time,
    /// The number of runs at whose end all servers are up. An older shard has not counted these.
    #[serde(default)]
    runs_with_all_servers: u64,
    /// The number of faults that the script has begun.
    #[serde(default)]
    scripted: u64,
    /// The number of faults for which the leader was found.
    #[serde(default)]
    aimed: u64,
    /// The number of runs that have checked the recovery. Those of an older shard have not.
    #[serde(default)]
    runs_with_recovery: u64,
    /// The number of runs in which the cluster has decided whether `/tmp` is another file system.
    /// In those of an older shard, it never was.
    #[serde(default)]
    runs_with_tmp_setting: u64,
}

impl Statistics {
    /// Counts the faults of a run that holds, and what they have done to the servers.
    fn count_evidence(&mut self, test: &Test, Trace { plan, run, .. }: &Trace) {
        let (cluster, last_success) = (&test.cluster, run.last_success());
        let of_run =
            |nodes: &mut dyn Iterator<Item = usize>| ByNode::of_run(cluster, nodes, plan.seed);
        self.longest_fault = run.longest_fault();
        self.looping = of_run(&mut run.looping.iter().copied());
        self.unanswered_script =
            of_run(&mut cluster.script().into_iter().filter(|_| run.are_servers_unheard));
        self.publishers = of_run(&mut run.events.iter().filter_map(|timed| match timed.event {
            Event::Publishes { node, .. } if !test.invariants.is_empty() => Some(node),
            _ => None,
        }));
        // A script may be done before a server is upgraded or lost.
        let seen = run.events.iter().take_while(|it| Some(it.timestamp.time) <= last_success);
        self.upgraded = of_run(&mut seen.filter_map(|timed| match timed.event {
            Event::Restart { node, is_upgrade: true } if !run.may_keep_failing(node) => Some(node),
            _ => None,
        }));
        let lost = run.killed_for_good().into_iter().filter(|(_, time)| Some(*time) < last_success);
        self.stayed_down = of_run(&mut lost.map(|(node, _)| node));
        if cluster.tasks.faults.len() > 1 && test.settings.nemesis.contains(&Nemesis::Command) {
            let tested = run.tested_faults();
            for (own, fault) in cluster.tasks.faults.iter().enumerate() {
                let is_own =
                    |it: &&Fault| matches!(it, Fault::Command { index, .. } if *index == own);
                *self.custom_faults.entry(fault.name.clone()).or_default() |=
                    u64::from(tested.iter().any(is_own));
            }
        }
    }

    /// The clause on the first of the user's several faults that no run has tested.
    fn untested_custom_fault(&self) -> Option<String> {
        let (name, _) = self.custom_faults.iter().find(|(_, runs)| **runs == 0)?;
        Some(format!("the fault `{name}` never takes effect before a call that succeeds"))
    }
}

impl totals::Statistics for Statistics {
    fn add(&mut self, next: Statistics) {
        add(&mut self.unanswered, next.unanswered);
        add(&mut self.unsynced, next.unsynced);
        add(&mut self.undone, next.undone);
        add(&mut self.packets, next.packets);
        add(&mut self.aimed, next.aimed);
        add(&mut self.preemptions, next.preemptions);
        self.is_coverage_partial |= next.is_coverage_partial;
        for (message, runs) in next.assertions {
            add(self.assertions.entry(message).or_default(), runs);
        }
        for (name, runs) in next.custom_faults {
            add(self.custom_faults.entry(name).or_default(), runs);
        }
        add(&mut self.runs_with_recovery, next.runs_with_recovery);
        add(&mut self.runs_with_tmp_setting, next.runs_with_tmp_setting);
        add(&mut self.runs_with_all_servers, next.runs_with_all_servers);
        self.longest_fault = self.longest_fault.max(next.longest_fault);
        add(&mut self.scripted, next.scripted);
        self.exited.add(next.exited);
        self.left.add(next.left);
        self.looping.add(next.looping);
        self.unanswered_script.add(next.unanswered_script);
        self.publishers.add(next.publishers);
        self.upgraded.add(next.upgraded);
        self.stayed_down.add(next.stayed_down);
        self.stopped.add(next.stopped);
        self.unreached.add(next.unreached);
        self.unstopped.add(next.unstopped);
        self.unflushed.add(next.unflushed);
        self.unable_to_write.add(next.unable_to_write);
        self.failed_tasks.add(next.failed_tasks);
    }
}

impl Summarize for Test {
    type Subject = Subject;
    type Statistics = Statistics;

    const NONDETERMINISTIC: &str = "a seed is nondeterministic";

    fn subject(&self, _: &Commands) -> Subject {
        let can_be_aimed = self.settings.stops_nodes()
            || [Nemesis::Partition, Nemesis::Command]
                .iter()
                .any(|it| self.settings.nemesis.contains(it));
        let has_leader = can_be_aimed && self.cluster.tasks.leader.is_some();
        let upgradable = self.cluster.nodes.iter().filter(|node| node.upgrade().is_some());
        let dispensable =
            self.cluster.faulty_servers().into_iter().filter(|_| self.cluster.may_stay_down > 0);
        Subject {
            name: self.cluster.source.name(),
            set: self.cluster.source.set.clone(),
            has_leader,
            required_assertions: self.cluster.required_assertions.clone(),
            upgradable: upgradable.map(|node| node.name.clone()).collect(),
            dispensable: dispensable.map(|it| self.cluster.name_of(it).into()).collect(),
        }
    }

    fn totals(
        &self,
        commands: &Commands,
        trace @ Trace { plan, run, verdict, .. }: &Trace,
    ) -> Totals<Statistics> {
        let events = || run.events.iter().map(|timed| &timed.event);
        let exits = || {
            events()
                .filter(|it| matches!(it, Event::Exit { is_requested: false, .. }))
                .flat_map(Event::nodes)
        };
        let is_stop = |event: &&Event| matches!(event, Event::Exit { is_requested: true, .. });
        let of_run = |nodes: &mut dyn Iterator<Item = usize>| {
            ByNode::of_run(&self.cluster, nodes, plan.seed)
        };
        let role = |node: &usize| &self.cluster.nodes[*node].role;
        let statistics = Statistics {
            unanswered: run.unanswered() as u64,
            unable_to_write: of_run(
                &mut self.cluster.clients().filter(|client| run.has_stopped_writing(*client)),
            ),
            packets: run.packets,
            is_coverage_partial: self.cluster.has_preemptions
                && plan.seed > 0
                && self.covered(commands, self.stage_of(plan.seed)).is_ok_and(|it| it.is_partial),
            preemptions: run.preemptions().count() as u64,
            exited: of_run(&mut exits().filter(|it| matches!(role(it), Role::Server(_)))),
            left: of_run(&mut exits().filter(|it| matches!(role(it), Role::Client))),
            failed_tasks: of_run(&mut exits().filter(|it| matches!(role(it), Role::Tasks))),
            stopped: of_run(&mut events().filter(is_stop).flat_map(Event::nodes)),
            unreached: of_run(&mut run.unreached.iter().copied()),
            unstopped: of_run(&mut run.unstopped.iter().copied()),
            unflushed: of_run(&mut run.unflushed.iter().copied()),
            aimed: events().filter(|event| matches!(event, Event::Leader { .. })).count() as u64,
            scripted: run.scripted.len() as u64,
            runs_with_recovery: 1,
            runs_with_tmp_setting: 1,
            runs_with_all_servers: (run.down.is_empty() && run.looping.is_empty()).into(),
            ..Statistics::default()
        };
        let mut totals = Totals {
            uncovered: run.uncovered.clone(),
            microseconds: run.end,
            digest: digest_of(&(plan.seed, &run.digest)),
            statistics,
            ..Totals::of_verdict(plan.seed, verdict)
        };
        run.calls.iter().for_each(|call| totals.count_call(call.function(), call.outcome()));
        run.tested_faults().iter().for_each(|fault| totals.count_fault(fault.kind()));
        totals.count_points(&run.points.0);
        if *verdict == Verdict::Holds {
            totals.statistics.count_evidence(self, trace);
        }
        for (message, is_tested) in &run.assertions {
            let runs = totals.evaluated * u64::from(*is_tested);
            totals.statistics.assertions.insert(message.clone(), runs);
        }
        for timed in run.events.iter().filter(|_| totals.evaluated > 0) {
            if let Event::DiskChanges { loss, .. } = &timed.event {
                totals.statistics.undone += (loss.dropped + loss.torn) as u64;
                totals.statistics.unsynced += (loss.dropped + loss.torn + loss.kept) as u64;
            }
        }
        totals
    }

    fn digests(&self, _: &Commands, trace: &Trace) -> Digests {
        host::digests(&self.cluster, &trace.inputs)
    }

    fn name(summary: &Summary) -> String {
        summary.subject.name.clone()
    }

    fn settings_line(Summary { subject, settings, .. }: &Summary) -> String {
        let Settings { time_limit, rate, nemesis, .. } = settings;
        let mut words = subject.set.clone();
        words.push(format!("duration={time_limit} rate={rate}"));
        let faults = Vec::from_iter(nemesis.iter().map(|it| it.name(settings.front_end))).join(",");
        words.push(if faults.is_empty() { "no faults".into() } else { format!("faults={faults}") });
        words.join(" ")
    }

    fn missing_evidence(Summary { subject, settings, totals }: &Summary) -> Option<Verdict> {
        let runs = |message: &String| totals.statistics.assertions.get(message).copied();
        if let Some(message) = subject.required_assertions.iter().find(|it| runs(it) < Some(1)) {
            let reason = match runs(message) {
                Some(_) => format!("the assertion \"{message}\" is never reached, or never true"),
                None => format!("no node reports an assertion \"{message}\""),
            };
            return Some(Verdict::vacuous(Skip::AssertionNeverHolds, reason));
        }
        let name = |setting| settings.front_end.name(setting);
        let Statistics { upgraded, stayed_down, .. } = &totals.statistics;
        let never_upgraded = subject.upgradable.iter().find(|it| !upgraded.0.contains_key(*it));
        let never_absent = subject.dispensable.iter().find(|it| !stayed_down.0.contains_key(*it));
        let reason = match settings.nemesis.iter().find(|kind| !totals.has_tested(**kind)) {
            _ if subject.has_leader && totals.statistics.aimed == 0 => format!(
                "no fault hits the leader: `{}` has found none, or only spared ones",
                name(Setting::Leader)
            ),
            Some(Nemesis::Command) if settings.front_end == FrontEnd::Builder => {
                "no `Fault::Stop` or `custom_fault` takes effect before a call that succeeds".into()
            }
            Some(Nemesis::Command) => format!(
                "no `{}` is tested: none exits with 0, or sends its signal, before a call \
                 that succeeds",
                name(Setting::CustomFault)
            ),
            // A cluster file only gets a note, so that it keeps its verdict of earlier releases.
            None if settings.front_end == FrontEnd::Builder
                && let Some(reason) = totals.statistics.untested_custom_fault() =>
            {
                reason
            }
            None if let Some(server) = never_upgraded => format!(
                "the `upgrade` of {server} is never tested: a fault must restart it before a call \
                 that succeeds, and it must then stay up"
            ),
            None if let Some(server) = never_absent => format!(
                "{server} stays down in no run: `{}` needs three seeds for every two servers, and \
                 a call that succeeds after the loss",
                name(Setting::MayStayDown)
            ),
            Some(Nemesis::DiskError) => NO_DISK_ERROR.to_owned(),
            kind => format!(
                "no {} is tested: none hits a node or a packet before a call that succeeds{}",
                name_of(kind?),
                match settings.front_end {
                    FrontEnd::CommandLine =>
                        ". Only `faulty-links` or `beside` exposes the link of a client",
                    FrontEnd::Builder => "",
                }
            ),
        };
        Some(Verdict::vacuous(Skip::FaultNeverHappens, reason))
    }

    fn warnings(Summary { totals, .. }: &Summary) -> Vec<String> {
        let old = totals.runs().saturating_sub(totals.statistics.runs_with_recovery);
        let warning = format!(
            "an earlier seedbed has made {}, and has not checked that the cluster recovers: run \
             those shards again",
            counted(old, "run")
        );
        // The runs that `warning` names are not named twice.
        let Statistics { runs_with_recovery, runs_with_tmp_setting, .. } = totals.statistics;
        let stale = runs_with_recovery.saturating_sub(runs_with_tmp_setting);
        let of_tmp = format!(
            "an earlier seedbed has made {} with `/tmp` on the file system of each node's folder: \
             run those shards again",
            counted(stale, "run")
        );
        let left =
            totals.statistics.left.notes(|name| format!("{name} has exited early, or has failed"));
        let unflushed = totals.statistics.unflushed.notes(|name| {
            format!(
                "{name} must flush each assertion, or a false one goes unnoticed: it has left \
                 their file empty, stopped within a line, or written many lines at once"
            )
        });
        let partial =
            "the coverage run has not followed all code, so only a part has preemption points";
        let is_partial = totals.statistics.is_coverage_partial && totals.ending.is_none();
        let own = [
            (old > 0).then_some(warning),
            (stale > 0).then_some(of_tmp),
            is_partial.then(|| partial.to_owned()),
        ];
        let unstopped = totals
            .statistics
            .unstopped
            .notes(|name| format!("{name} has not exited after a signal to stop"));
        let looping =
            totals.statistics.looping.notes(|name| format!("{name} ends in a crash loop"));
        own.into_iter()
            .flatten()
            .chain(looping)
            .chain(left)
            .chain(unflushed)
            .chain(unstopped.filter(|_| totals.ending.is_none()))
            .collect()
    }

    fn notes(summary: &Summary) -> Vec<String> {
        if summary.verdict().violation().is_some() {
            return Vec::new();
        }
        let (totals, counts) = (&summary.totals, &summary.totals.statistics);
        let mut notes = Vec::from_iter(totals.notes_on_skips());
        if counts.unanswered > 0 {
            let calls = counted(counts.unanswered, "call");
            notes.push(format!(
                "{calls} never ended: a client without timeouts makes no further call"
            ));
        }
        notes.extend(counts.exited.notes(|name| format!("{name} has exited")));
        let cause = match summary.settings.front_end {
            FrontEnd::CommandLine => "for a `[[fault]]`",
            FrontEnd::Builder => "on request",
        };
        notes.extend(counts.stopped.notes(|name| format!("{name} has stopped {cause}")));
        notes.extend(
            counts.unreached.notes(|name| {
                format!("no successful call has reached {name} after its last start")
            }),
        );
        notes.extend(
            counts.unable_to_write.notes(|name| format!("the last writes of {name} all fail")),
        );
        notes.extend(counts.unanswered_script.notes(|_| "no server answers the script".into()));
        notes.extend(counts.failed_tasks.notes(|name| format!("a command of `{name}` has failed")));
        if summary.verdict() == Verdict::Holds {
            notes.extend(counts.untested_custom_fault());
            if summary.settings.long_faults && counts.longest_fault < *LENGTHS.start() {
                let note = "no long fault is tested: only the seeds 2, 6, 10 and so on have one, \
                            and a call must succeed after it";
                notes.push(note.to_owned());
            }
        }
        let untested = counts.assertions.iter().filter(|(_, runs)| **runs == 0);
        let untested = Vec::from_iter(untested.map(|(message, _)| format!("\"{message}\"")));
        if !untested.is_empty() {
            notes.push(format!(
                "these assertions are never reached, or never true: {}",
                untested.join(", ")
            ));
        }
        let is_all_synced = totals.has_tested(Nemesis::PowerLoss) && counts.unsynced == 0;
        notes.extend(totals.notes_on_disks(is_all_synced));
        notes
    }

    fn statistics(Summary { totals, settings, .. }: &Summary) -> Vec<String> {
        let Statistics { unsynced, undone, packets, aimed, scripted, preemptions, .. } =
            totals.statistics;
        let mut lines = Vec::new();
        for (name, Outcomes { ok, fail, info }) in &totals.calls {
            lines.push(format!("{name}: {ok} ok, {fail} fail, {info} info"));
        }
        let faults = totals.faults.iter().map(|(key, count)| {
            let kind = Nemesis::ALL.into_iter().find(|kind| name_of(kind) == *key);
            format!("{count} {}", kind.map_or(key.clone(), |it| it.name(settings.front_end)))
        });
        let at_leader = (aimed > 0).then(|| format!("{aimed} aimed at the leader"));
        let of_script = (scripted > 0).then(|| format!("{scripted} of the script"));
        let faults = Vec::from_iter(faults.chain(at_leader).chain(of_script));
        lines.extend((!faults.is_empty()).then(|| format!("faults: {}", faults.join(", "))));
        if let longest @ 1.. = totals.statistics.longest_fault {
            let are_all_back = totals.statistics.runs_with_all_servers == totals.runs();
            let servers = if are_all_back { ", and every server comes back" } else { "" };
            lines.push(format!("the longest fault lasts {}{servers}", time::shown(longest)));
        }
        lines.extend(totals.points.line());
        let publishers = Vec::from_iter(totals.statistics.publishers.0.keys().cloned()).join(", ");
        if !publishers.is_empty() {
            lines.push(format!("the invariants have checked the values of {publishers}"));
        }
        lines.extend(totals.statistics.upgraded.notes(|name| format!("{name} is upgraded")));
        lines.extend(totals.statistics.stayed_down.notes(|name| format!("{name} stays down")));
        if unsynced > 0 {
            let unsynced = counted(unsynced, "unsynced operation");
            lines.push(format!("power losses undo {undone} of {unsynced}"));
        }
        if preemptions > 0 {
            lines.push(format!("threads are preempted {}", counted(preemptions, "time")));
        }
        if let tested @ 1.. = totals.statistics.assertions.values().filter(|it| **it > 0).count() {
            lines.push(format!("tested: {}", counted(tested, "assertion")));
        }
        let (seconds, packets) =
            (time::in_seconds(totals.microseconds), counted(packets, "packet"));
        lines.push(format!(
            "{seconds:.0} simulated seconds, {packets}, digest {:016x}",
            totals.digest
        ));
        lines
    }

    fn add_json(Summary { subject, totals, .. }: &Summary, report: &mut Value) {
        report["cluster"] = json!(subject.name);
        report["set"] = json!(subject.set);
        report["digest"] = report["run_digest"].clone();
        report["statistics"] = json!({
            "faults": totals.faults,
            "unsynced_operations": totals.statistics.unsynced,
            "undone_operations": totals.statistics.undone,
            "aimed_at_leader": totals.statistics.aimed,
            "longest_fault_microseconds": totals.statistics.longest_fault,
            "runs_with_all_servers": totals.statistics.runs_with_all_servers,
            "exited": totals.statistics.exited,
            "left": totals.statistics.left,
            "stopped": totals.statistics.stopped,
            "stayed_down": totals.statistics.stayed_down,
            "upgraded": totals.statistics.upgraded,
            "unreached": totals.statistics.unreached,
            "unstopped": totals.statistics.unstopped,
            "unflushed": totals.statistics.unflushed,
            "unable_to_write": totals.statistics.unable_to_write,
            "failed_commands": totals.statistics.failed_tasks,
            "preemptions": totals.statistics.preemptions,
            "assertions": totals.statistics.assertions,
            "packets": totals.statistics.packets,
        });
    }
}

impl Divide for Test {
    const SHARD_FORMAT: Format = Format { key: "cluster_shard_version", version: 1 };

    fn definition(&self) -> Vec<Value> {
        // With the default limits, a shard of an earlier release has the same definition.
        let Limits { memory_max, cpu_max } = self.limits;
        let limits = (self.limits != Limits::default()).then(|| json!((memory_max, cpu_max)));
        let source = [json!(self.cluster.source.text), json!(self.cluster.source.set)];
        source.into_iter().chain(limits).collect()
    }
}
