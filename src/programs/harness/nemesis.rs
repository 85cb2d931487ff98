//! Faults, and how a seed draws them.
//!
//! Each kind of fault alternates between being absent and present, independently of the other
//! kinds. The first of each kind begins in the first half of the run, so no seed is without it.
//!
//! A crash, a power loss or a pause of several nodes is one fault for each node, so shrinking drops
//! the nodes one by one.

use seedbed_support::partition::{Partition, PartitionKind};
use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use super::period::PlannedFault;
use super::random::Random;
use super::settings::{Nemesis, PartitionShape, Settings, Target, name_of};
use super::time::{self, Time};

const SKEW_MAX_MILLISECONDS: u64 = 1_000;
const JUMP_MAX_MILLISECONDS: u64 = 10_000;

/// A fault among nodes that are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    Partition(Partition),
    /// Some messages between nodes are lost.
    Loss,
    /// Some messages between nodes arrive twice.
    Duplication,
    Pause {
        node: usize,
    },
    Crash {
        node: usize,
    },
    /// A node's wall clock is ahead by `milliseconds`, or behind if that is negative.
    ClockOffset {
        node: usize,
        milliseconds: i32,
    },
    /// A crash in which the node may lose what it has not synced.
    PowerLoss {
        node: usize,
    },
    /// A call on a file of a node has failed. The fault ends with a crash and a restart. Only a
    /// run has such a fault, since it is aimed at a point.
    DiskError {
        node: usize,
    },
}

impl Fault {
    pub fn node(self) -> Option<usize> {
        match self {
            Fault::Pause { node }
            | Fault::Crash { node }
            | Fault::PowerLoss { node }
            | Fault::DiskError { node }
            | Fault::ClockOffset { node, .. } => Some(node),
            Fault::Partition(_) | Fault::Loss | Fault::Duplication => None,
        }
    }

    /// The kind of the fault. A clock offset is a skew if it `is_from_boot`, and otherwise a jump.
    pub fn kind(self, is_from_boot: bool) -> Nemesis {
        match self {
            Fault::Partition(_) => Nemesis::Partition,
            Fault::Loss => Nemesis::Loss,
            Fault::Duplication => Nemesis::Duplication,
            Fault::Pause { .. } => Nemesis::Pause,
            Fault::Crash { .. } => Nemesis::Crash,
            Fault::PowerLoss { .. } => Nemesis::PowerLoss,
            Fault::DiskError { .. } => Nemesis::DiskError,
            Fault::ClockOffset { .. } if is_from_boot => Nemesis::ClockSkew,
            Fault::ClockOffset { .. } => Nemesis::ClockJump,
        }
    }

    /// Whether this fault and `other` both kill the process of the same node.
    pub fn stops_same_node(self, other: Fault) -> bool {
        let kills = |fault| matches!(fault, Fault::Crash { .. } | Fault::PowerLoss { .. });
        kills(self) && kills(other) && self.node() == other.node()
    }

    /// The fault with its nodes renumbered by `rename`; `None` if it hits a node that gets no
    /// number.
    pub fn renamed(mut self, rename: impl Fn(usize) -> Option<usize>) -> Option<Fault> {
        match &mut self {
            Fault::Partition(partition) => {
                *partition = partition.renamed(|node| Some(rename(node.into())? as u8))?;
            }
            Fault::Pause { node }
            | Fault::Crash { node }
            | Fault::PowerLoss { node }
            | Fault::DiskError { node }
            | Fault::ClockOffset { node, .. } => *node = rename(*node)?,
            Fault::Loss | Fault::Duplication => {}
        }
        Some(self)
    }

    /// Whether this fault is a partition that blocks the link from `from` to `to`, in a cluster of
    /// `nodes` nodes.
    pub fn blocks(self, nodes: usize, from: usize, to: usize) -> bool {
        let Fault::Partition(partition) = self else { return false };
        partition.blocks(nodes as u8, from as u8, to as u8)
    }
}

/// The faults of a seed, in the order in which they begin.
pub fn faults(settings: &Settings, seed: u64, duration: Time) -> Vec<PlannedFault<Fault>> {
    let interval = time::from_seconds(settings.nemesis_interval);
    let mut faults = Vec::new();
    for kind in Nemesis::ALL.into_iter().filter(|kind| settings.nemesis.contains(kind)) {
        let random = &mut Random::new(seed, name_of(&kind));
        if kind == Nemesis::ClockSkew {
            for node in 0..settings.node_count {
                let fault = clock_offset(node, SKEW_MAX_MILLISECONDS, random);
                faults.push(PlannedFault { begin: 0, end: None, fault });
            }
            continue;
        }
        let mut begin = random.below(interval.min(duration / 2));
        while begin < duration {
            let end = duration.min(begin + 1 + random.below(2 * interval));
            for fault in draw(kind, settings, random) {
                faults.push(PlannedFault { begin, end: Some(end), fault });
            }
            begin = end + 1 + random.below(2 * interval);
        }
    }
    faults.compact_sort_by_key(|fault| fault.begin);
    faults
}

/// Draws the faults of one occurrence of `kind`. A crash, a power loss or a pause gives one fault
/// for each node that it hits.
fn draw(kind: Nemesis, settings: &Settings, random: &mut Random) -> Vec<Fault> {
    let node = random.index(settings.node_count);
    let mut at_targets = |fault: fn(usize) -> Fault| {
        let hit = subset(number_of_targets(settings, random), settings.node_count, random);
        (0..settings.node_count).filter(|node| hit >> node & 1 == 1).map(fault).collect()
    };
    match kind {
        Nemesis::Partition => Vec::from_iter(partition(settings, random).map(Fault::Partition)),
        Nemesis::Loss => vec![Fault::Loss],
        Nemesis::Duplication => vec![Fault::Duplication],
        Nemesis::Pause => at_targets(|node| Fault::Pause { node }),
        Nemesis::Crash => at_targets(|node| Fault::Crash { node }),
        Nemesis::PowerLoss => at_targets(|node| Fault::PowerLoss { node }),
        // Only a cluster knows its commands and its links, and a disk error needs a point.
        Nemesis::Command | Nemesis::Reset | Nemesis::SlowLink | Nemesis::DiskError => Vec::new(),
        Nemesis::ClockSkew | Nemesis::ClockJump => {
            vec![clock_offset(node, JUMP_MAX_MILLISECONDS, random)]
        }
    }
}

/// Draws the number of nodes that a crash, a power loss or a pause hits, which is at least one.
pub fn number_of_targets(settings: &Settings, random: &mut Random) -> usize {
    let asked = &settings.nemesis_targets[..];
    let targets = if asked.is_empty() { &Target::ALL } else { asked };
    let sizes = targets.iter().map(|target| target.size(settings.node_count));
    let sizes = Vec::from_iter(sizes.filter(|size| *size > 0));
    sizes.get(random.index(sizes.len())).copied().unwrap_or(1)
}

/// Draws `size` of the `nodes` nodes, as a bit set.
fn subset(size: usize, nodes: usize, random: &mut Random) -> u64 {
    let mut chosen = 0_u64;
    while (chosen.count_ones() as usize) < size {
        chosen |= 1 << random.index(nodes);
    }
    chosen
}

fn clock_offset(node: usize, most: u64, random: &mut Random) -> Fault {
    Fault::ClockOffset { node, milliseconds: random.below(2 * most + 1) as i32 - most as i32 }
}

/// Whether the nodes are too few for a kind of fault to have any effect.
pub fn needs_more_nodes(settings: &Settings, kind: Nemesis) -> bool {
    match kind {
        // The draws choose among the partitions, but don't decide whether there is one.
        Nemesis::Partition => partition(settings, &mut Random::new(0, "any")).is_none(),
        Nemesis::Loss | Nemesis::Duplication => settings.node_count == 1,
        _ => false,
    }
}

/// Draws a partition of one of the requested shapes; `None` if there are too few nodes for any.
fn partition(settings: &Settings, random: &mut Random) -> Option<Partition> {
    let shapes = settings.partition_shapes();
    let candidates = shapes.iter().filter_map(|shape| shaped(*shape, settings.node_count, random));
    let candidates = Vec::from_iter(candidates);
    candidates.get(random.index(candidates.len())).copied()
}

/// The kind of the partitions of `shape`, and for a split the size of its smaller side.
fn geometry(shape: PartitionShape, nodes: usize) -> (PartitionKind, Option<usize>) {
    match shape {
        PartitionShape::Split => (PartitionKind::Split, Some(nodes / 2)),
        PartitionShape::MinorityThird => {
            (PartitionKind::Split, Some(Target::MinorityThird.size(nodes)))
        }
        PartitionShape::Isolate => (PartitionKind::Isolate, None),
        PartitionShape::Ring => (PartitionKind::Ring, None),
        PartitionShape::Bridge => (PartitionKind::Bridge, None),
        PartitionShape::OneWay => (PartitionKind::OneWay, None),
    }
}

fn shaped(shape: PartitionShape, nodes: usize, random: &mut Random) -> Option<Partition> {
    let (kind, size) = geometry(shape, nodes);
    if let Some(size) = size {
        return if size > 0 { Some(Partition::Split(subset(size, nodes, random))) } else { None };
    }
    let all = Partition::all(kind, nodes as u8);
    all.get(random.index(all.len())).copied()
}

/// Says whether a partition blocks the link from one node to another; `None` if that is spared.
pub type Blocks<'a> = dyn Fn(usize, usize) -> Option<bool> + 'a;

/// Whether some partition of `shape` among `nodes` nodes blocks the same links as `blocks`.
pub fn has_shape(shape: PartitionShape, nodes: usize, blocks: &Blocks<'_>) -> bool {
    let (kind, size) = geometry(shape, nodes);
    let mut candidates = Partition::all(kind, nodes as u8);
    if let Some(size) = size {
        // The list lacks most splits of a large cluster.
        let cut_off = (1..nodes).filter(|node| blocks(0, *node) == Some(true));
        candidates.push(Partition::Split(cut_off.fold(0, |side, node| side | 1 << node)));
        let fits = |side: u64| [size, nodes - size].contains(&(side.count_ones() as usize));
        candidates.retain(|it| matches!(*it, Partition::Split(side) if fits(side)));
    }
    candidates.into_iter().map(Fault::Partition).any(|candidate| {
        let agrees = |from, to| blocks(from, to) != Some(!candidate.blocks(nodes, from, to));
        (0..nodes).all(|from| (0..nodes).all(|to| agrees(from, to)))
    })
}
