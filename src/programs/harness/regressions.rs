//! Regression traces: how a failure is kept, and what its replay shows.
//!
//! A front end finds the [`files`] of a folder, decides which are its test's, and gives each to
//! [`Replayer::replay`]. Only the plan of a file is executed, and never a command in it.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use seedbed_support::corpus::{self, RESTORE};
use seedbed_support::digest::digest_of;
use seedbed_support::label::Label;
use seedbed_support::output::unwritable;
use seedbed_support::sorting::CompactSort;

use super::aim::Aims;
use super::failure_rate::FailureRate;
use super::front_end::{FrontEnd, Setting};
use super::long_faults;
use super::nemesis::{Blocks, has_shape};
use super::plan::PlannedFault;
use super::processor::Processor;
use super::schedules::{Replayer, Reschedule};
use super::settings::{Nemesis, Settings};
use super::show::Show;
use super::store::{Saved, write};
use super::test::Trace;
use super::time::{self, Time};

/// How a kind of test keeps its failures.
pub trait Keep: Reschedule + Show {
    /// The subfolder of the regression traces in which those of this kind are kept.
    const SUBFOLDER: &str;

    /// The name with which the files of this test begin.
    fn name_in_files(&self) -> String;

    /// The test program that has this test, if any has.
    fn target(&self) -> Option<&str> {
        None
    }

    /// The kinds of the random and the aimed faults of `plan`.
    fn kinds_of_faults(plan: &Self::Plan) -> Vec<Nemesis>;

    /// Why this test can't execute the plan of `saved`, or need not survive it.
    fn incompatibility(&self, saved: &Saved<Self>) -> Option<Incompatibility>;

    /// The fault of `saved` that this test could execute, but whose targets or shape it excludes. A
    /// system that tolerates less need not survive the plan. `saved` has no other incompatibility.
    fn excluded_fault(&self, saved: &Saved<Self>) -> Option<Incompatibility>;
}

/// What a regression trace needs, and its test lacks.
pub enum Incompatibility {
    /// The nodes with these names.
    Nodes(Vec<String>),
    /// At least so many nodes.
    NodeCount(usize),
    /// Another object, other operations or another workload.
    Calls,
    Fault(Nemesis),
    /// The user's fault with this name, at this index among those.
    CustomFault {
        name: String,
        index: usize,
    },
    LongFaults,
    /// So many servers that stay down.
    MayStayDown(usize),
    /// A fault at this node or link.
    Spared(String),
    /// Faults that this setting excludes.
    Excluded(Setting),
}

impl Incompatibility {
    /// The kind or the length of fault that `test` lacks for `saved`, which has these random
    /// `faults`.
    pub fn of_faults<T: Keep, F>(
        test: &T,
        saved: &Saved<T>,
        faults: &[PlannedFault<F>],
    ) -> Option<Incompatibility> {
        let (new, old) = (test.settings(), saved.test.settings());
        let mut kinds = T::kinds_of_faults(&saved.trace.plan).into_iter();
        let usual_max = 2 * time::from_seconds(new.nemesis_interval);
        let is_too_long =
            old.long_faults && !new.long_faults && long_faults::longest(faults) > Some(usual_max);
        let missing = kinds.find(|kind| !new.nemesis.contains(kind));
        missing.map(Incompatibility::Fault).or(is_too_long.then_some(Incompatibility::LongFaults))
    }

    /// Refuses a plan that stops more of its `nodes` together than the `new` settings allow,
    /// if the `old` ones allowed more. `random` has each random fault's kind and beginning.
    pub fn of_targets(
        [old, new]: [&Settings; 2],
        nodes: usize,
        random: &[(Nemesis, Time)],
        aims: &Aims,
    ) -> Option<Incompatibility> {
        let stops = random.iter().filter(|(kind, _)| kind.kills() || *kind == Nemesis::Pause);
        let groups = stops.map(|stop| random.iter().filter(|it| *it == stop).count());
        let largest = groups.chain(aims.faults.iter().map(|it| 1 + it.others.len())).max()?;
        let is_excluded = new.most_targets() < old.most_targets()
            && largest > new.most_targets().size(nodes).max(1);
        is_excluded.then_some(Incompatibility::Excluded(Setting::FaultTargets))
    }

    /// Refuses a partition of `nodes` nodes whose shape only the `old` settings have.
    pub fn of_partition(
        [old, new]: [&Settings; 2],
        nodes: usize,
        blocks: &Blocks<'_>,
    ) -> Option<Incompatibility> {
        let shapes = new.partition_shapes();
        let fits = old.partition_shapes().iter().all(|shape| shapes.contains(shape))
            || shapes.iter().any(|shape| has_shape(*shape, nodes, blocks));
        (!fits).then_some(Incompatibility::Excluded(Setting::PartitionKinds))
    }

    /// The reason as a clause about the trace, in the terms of `front_end`.
    pub fn clause(&self, front_end: FrontEnd) -> String {
        let is_builder = front_end == FrontEnd::Builder;
        match self {
            Incompatibility::Nodes(names) => format!("it needs the nodes {}", names.join(", ")),
            Incompatibility::NodeCount(count) => format!("it needs `--node-count {count}`"),
            Incompatibility::Calls => "its clients get other calls".to_owned(),
            Incompatibility::Fault(kind) => format!("it needs the fault {}", kind.name(front_end)),
            Incompatibility::CustomFault { name, index } => {
                format!("it needs `{name}` as number {} of your own faults", index + 1)
            }
            Incompatibility::LongFaults if is_builder => "it needs `long_faults(true)`".to_owned(),
            Incompatibility::LongFaults => "it needs `--long-faults`".to_owned(),
            Incompatibility::MayStayDown(count) if is_builder => {
                format!("it needs `may_stay_down({count})`")
            }
            Incompatibility::MayStayDown(count) => format!("it needs `may-stay-down = {count}`"),
            Incompatibility::Spared(place) => {
                format!("it needs a fault at {place}, which is spared")
            }
            Incompatibility::Excluded(setting) => {
                format!("it has a fault that `{}` excludes", front_end.name(*setting))
            }
        }
    }
}

/// Why a regression trace that passes may miss its bug.
pub enum ReplayWarning {
    LostPreemption {
        schedules: u32,
    },
    LostAim,
    /// The trace was kept on this `processor`, and has passed under so many other `schedules`.
    OtherProcessor {
        processor: Processor,
        schedules: u32,
    },
    /// The trace was kept with this setting, which the test lacks.
    OtherSetting(String),
}

/// The rest of a warning that begins with the path of the trace.
impl Display for ReplayWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("may miss its bug: ")?;
        match self {
            ReplayWarning::LostPreemption { schedules } => write!(
                f,
                "it preempts a thread in code that is not found in this build, or that does not \
                 run. It passes under {schedules} schedules with similar instructions. If your fix \
                 has removed that code, the trace still guards against its return; otherwise check \
                 that your test gets there, and use the profile in which the trace was kept"
            ),
            ReplayWarning::LostAim => f.write_str(
                "it aims a fault at a system call that is spared, or no longer made. If your fix \
                 has removed that call, the trace still guards against its return",
            ),
            ReplayWarning::OtherProcessor { processor, schedules } => write!(
                f,
                "it was kept on {processor}, so only similar runs can be made here. It passes \
                 under {schedules} other schedules"
            ),
            ReplayWarning::OtherSetting(setting) => write!(f, "it was kept with `{setting}`"),
        }
    }
}

/// What a regression trace says about the current programs.
pub enum Replayed<T: Keep> {
    /// The plan passes under its own schedule, and under so many other `schedules`.
    Passes { schedules: u32, warnings: Vec<ReplayWarning> },
    /// This run is violated or incomplete.
    Fails(Box<Trace<T>>),
    /// No run fails, but none could have shown the bug.
    TestsNothing,
    /// Nothing has run.
    Incompatibility(Incompatibility),
}

/// A regression trace that has just been written.
pub struct Kept {
    pub path: PathBuf,
    pub failure_rate: FailureRate,
    /// Whether the file has the run from before shrinking.
    pub is_original: bool,
}

impl Kept {
    /// The lines of a report that say so. `quote` makes a path one word of a shell.
    pub fn lines(&self, quote: fn(&Path) -> String) -> Vec<String> {
        let mut lines = vec![Label::Kept.line(&quote(&self.path))];
        lines.push(Label::Continued.line(&self.failure_rate.to_string()));
        lines.extend(self.is_original.then(|| {
            Label::Continued.line("It has the run before shrinking, which fails more often.")
        }));
        lines
    }
}

/// All files in `folder` and its subfolders that are not hidden, sorted.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let corpus::Contents { traces: mut all, others } = corpus::contents(folder);
    all.extend(others);
    // macOS and editors keep hidden files beside others.
    all.retain(|path| {
        let mut names = path.strip_prefix(folder).into_iter().flatten();
        !names.any(|name| name.as_encoded_bytes().starts_with(b"."))
    });
    all.compact_sort();
    all
}

/// The error for a file that can't be read as a trace. `wrong` is the rest of a sentence about it.
pub fn damaged(path: &Path, wrong: &str) -> String {
    format!("{} {wrong}: {RESTORE}", path.display())
}

/// The name of the file of a trace: its test, and a digest of its plan.
pub fn file_name<T: Keep>(test: &T, trace: &Trace<T>) -> String {
    const NAME_MAX: usize = 160;
    let plan = serde_json::to_string(&trace.plan).expect("a plan is plain data");
    let name = test.name_in_files();
    let digest = digest_of(&(&name, test.target(), trace.identity(plan))) as u32;
    let visible = name[..name.floor_char_boundary(NAME_MAX)].trim_start_matches('.');
    format!("{visible}-{digest:08x}.json")
}

impl<T: Keep> Replayer<'_, T> {
    /// Replays a regression trace under as many schedules as it needs.
    pub fn replay(&self, saved: &Saved<T>) -> Result<Replayed<T>, String> {
        if let Some(incompatibility) = self.test.incompatibility(saved) {
            return Ok(Replayed::Incompatibility(incompatibility));
        }
        let found = self.search(&saved.trace, saved.failure_rate)?;
        if found.trace.has_failed() {
            return Ok(Replayed::Fails(Box::new(found.trace)));
        } else if !self.test.has_evidence(&found.trace) {
            return Ok(Replayed::TestsNothing);
        }
        let (schedules, mut warnings) = (found.schedules, Vec::new());
        let foreign = saved.trace.processor.if_foreign();
        warnings.extend(
            foreign.map(|processor| ReplayWarning::OtherProcessor { processor, schedules }),
        );
        warnings.extend(
            found.has_lost_preemption.then_some(ReplayWarning::LostPreemption { schedules }),
        );
        warnings.extend(found.has_lost_aim.then_some(ReplayWarning::LostAim));
        Ok(Replayed::Passes { schedules, warnings })
    }

    /// Keeps a failure in `folder`. The `shrunk` run is kept, unless it fails under less than half
    /// of the other schedules, and the `original` plan fails under more.
    pub fn keep(
        &self,
        shrunk: &Trace<T>,
        original: Option<&T::Plan>,
        folder: &Path,
    ) -> Result<Kept, String> {
        let keep = |trace: &Trace<T>, failure_rate| {
            self.keep_at(trace, failure_rate, folder.join(file_name(self.test, trace)))
        };
        let failure_rate = self.failure_rate(shrunk)?;
        if let Some(plan) = original.filter(|_| 2 * failure_rate.failures < failure_rate.schedules)
        {
            let original = Trace::record(self.test, self.programs, plan)?;
            let of_original = self.failure_rate(&original)?;
            if of_original.failures > failure_rate.failures {
                return Ok(Kept { is_original: true, ..keep(&original, of_original)? });
            }
        }
        keep(shrunk, failure_rate)
    }

    /// Writes `trace` as a regression trace, with its `failure_rate` under other schedules.
    pub fn keep_at(
        &self,
        trace: &Trace<T>,
        failure_rate: FailureRate,
        path: PathBuf,
    ) -> Result<Kept, String> {
        let text = self.test.store(self.programs, trace, Some(failure_rate));
        write(&path, &(text.map_err(|error| unwritable(&path, &error))? + "\n"))?;
        Ok(Kept { path, failure_rate, is_original: false })
    }
}
