//! Why a test can't execute the plan of a saved trace, or need not survive it.

use super::aim::Aims;
use super::front_end::FrontEnd;
use super::long_faults;
use super::nemesis::{Blocks, has_shape};
use super::options::table::{self, Row};
use super::period::PlannedFault;
use super::settings::{Nemesis, Settings};
use super::time::{self, Time};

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
    /// Faults that this option excludes.
    Excluded(&'static Row),
}

impl Incompatibility {
    /// The kind or the length of fault that the `new` settings lack for a plan with these `kinds`
    /// of fault and these random `faults`.
    pub fn of_faults<F>(
        [old, new]: [&Settings; 2],
        mut kinds: impl Iterator<Item = Nemesis>,
        faults: &[PlannedFault<F>],
    ) -> Option<Incompatibility> {
        if let Some(kind) = kinds.find(|kind| !new.nemesis.contains(kind)) {
            return Some(Incompatibility::Fault(kind));
        }
        let usual_max = 2 * time::from_seconds(new.nemesis_interval);
        if old.long_faults && !new.long_faults && long_faults::longest(faults) > Some(usual_max) {
            return Some(Incompatibility::LongFaults);
        }
        None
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
        is_excluded.then_some(Incompatibility::Excluded(&table::FAULT_TARGETS))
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
        (!fits).then_some(Incompatibility::Excluded(&table::PARTITION_KINDS))
    }

    /// The reason as a clause about the trace, in the terms of `front_end`.
    pub fn clause(&self, front_end: FrontEnd) -> String {
        match self {
            Incompatibility::Nodes(names) => format!("it needs the nodes {}", names.join(", ")),
            Incompatibility::NodeCount(count) => format!("it needs `--nodes {count}`"),
            Incompatibility::Calls => "its clients get other calls".to_owned(),
            Incompatibility::Fault(kind) => format!("it needs the fault {}", kind.name(front_end)),
            Incompatibility::CustomFault { name, index } => {
                format!("it needs `{name}` as number {} of your own faults", index + 1)
            }
            Incompatibility::LongFaults => {
                format!("it needs `{}`", front_end.spell("--long-faults", "long_faults(true)"))
            }
            Incompatibility::MayStayDown(count) => front_end.spell(
                format!("it needs `may-stay-down = {count}`"),
                format!("it needs `may_stay_down({count})`"),
            ),
            Incompatibility::Spared(place) => {
                format!("it needs a fault at {place}, which is spared")
            }
            Incompatibility::Excluded(option) => {
                format!("it has a fault that `{}` excludes", option.spelling(front_end))
            }
        }
    }
}
