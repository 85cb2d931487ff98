//! The faults of a cluster: what each one hits, and how it is described.

mod drawing;
mod episodes;
mod profile;
#[cfg(test)]
mod tests;

pub use drawing::{draw, validate};
pub use profile::Profile;

use std::collections::BTreeSet;

use seedbed_support::small::{SmallMap, SmallSet, by_insertion};
use serde::{Deserialize, Serialize};

use super::cluster::Cluster;
use super::targets::Link;
use crate::harness::period::PlannedFault;
use crate::harness::settings::{Nemesis, name_of};

/// The kinds of fault that can hold messages.
const HOLD_KINDS: [Nemesis; 2] = [Nemesis::SlowLink, Nemesis::Partition];

/// A fault of a cluster, with the links or the index of the node that it hits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// The given links lose all packets.
    Partition(BTreeSet<Link>),
    /// The given links lose some packets.
    Loss(BTreeSet<Link>),
    /// The given links deliver some packets twice.
    Duplication(BTreeSet<Link>),
    /// The TCP connections over the given links are reset: all when the fault begins, and some
    /// when they carry data.
    Reset(BTreeSet<Link>),
    /// Each packet over `links` takes so many `milliseconds` more.
    SlowLink {
        links: BTreeSet<Link>,
        milliseconds: u16,
    },
    /// The TCP connections that are open when the fault begins deliver nothing over `links` until
    /// it ends, and then all that they have sent. It is a fault of the `kind` partition or slow
    /// link, and a slow link holds datagrams too.
    Hold {
        links: BTreeSet<Link>,
        kind: Nemesis,
    },
    Pause(usize),
    Crash(usize),
    PowerLoss(usize),
    /// From its first boot on, a node's wall clock is ahead by `milliseconds`, or behind if that is
    /// negative.
    ClockSkew {
        node: usize,
        milliseconds: i32,
    },
    /// During the fault, a node's wall clock is ahead by `milliseconds`, or behind if that is
    /// negative.
    ClockJump {
        node: usize,
        milliseconds: i32,
    },
    /// The fault with the index `index` among those that the cluster file defines hits a server.
    Command {
        index: usize,
        node: usize,
    },
    /// A fault that hits the server which is the leader when the fault begins. Only a plan has such
    /// a fault, and a run records what it has become.
    AtLeader(LeaderFault),
    /// A call on a file of this node has failed. The fault ends with a crash and a restart. Only a
    /// run has such a fault, since it is aimed at a point.
    DiskError(usize),
    /// A disk error at whose end the node is restarted only if it has exited.
    DiskErrorWithoutRestart(usize),
    /// A server gets SIGTERM, and stays down until the fault ends. Only a script has such a fault.
    Stop(usize),
    /// The given links deliver no data until the fault ends, but connections can be made. Only a
    /// script has such a fault.
    HoldData(BTreeSet<Link>),
}

/// A fault whose target is yet to be found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaderFault {
    /// A partition separates the target from all others, except the nodes `beside` it.
    Partition,
    Pause,
    Crash,
    PowerLoss,
    /// The fault with this index among those that the cluster file defines.
    Command(usize),
    /// A [`Fault::Hold`] of these `links` of the target.
    Hold {
        links: HeldLinks,
        kind: Nemesis,
    },
}

/// Which of the links between a server and the other servers are held. A number chooses one of
/// those servers, modulo their count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HeldLinks {
    ToAll,
    To(usize),
    From(usize),
}

impl HeldLinks {
    /// The fault of this `kind` at the links of `node`; `None` if they are all spared.
    fn hold(self, node: usize, kind: Nemesis, cluster: &Cluster) -> Option<Fault> {
        let peers = Vec::from_iter(cluster.servers().filter(|peer| *peer != node));
        let peer = |number: usize| peers.get(number.checked_rem(peers.len())?);
        let all = match self {
            HeldLinks::ToAll => Vec::from_iter(peers.iter().map(|peer| [node, *peer])),
            HeldLinks::To(number) => vec![[node, *peer(number)?]],
            HeldLinks::From(number) => vec![[*peer(number)?, node]],
        };
        let links: BTreeSet<Link> =
            by_insertion(all.into_iter().filter(|link| cluster.targets.may_fail(*link)));
        (!links.is_empty()).then_some(Fault::Hold { links, kind })
    }
}

impl LeaderFault {
    /// The aimed fault of the kind of `fault`, if that kind can be aimed.
    pub fn like(fault: &Fault) -> Option<LeaderFault> {
        match *fault {
            Fault::Partition(_) => Some(LeaderFault::Partition),
            Fault::Pause(_) => Some(LeaderFault::Pause),
            Fault::Crash(_) => Some(LeaderFault::Crash),
            Fault::PowerLoss(_) => Some(LeaderFault::PowerLoss),
            Fault::Command { index, .. } => Some(LeaderFault::Command(index)),
            _ => None,
        }
    }

    /// The fault with the server `node` as its target; `None` if that server is spared.
    pub fn at(self, node: usize, cluster: &Cluster) -> Option<Fault> {
        let fault = match self {
            LeaderFault::Partition => {
                let sites = sites(cluster);
                let own = sites.iter().position(|site| site.contains(&node))?;
                let links = links_between(&sites, cluster, &|from, to| from == own || to == own);
                if links.is_empty() {
                    return None;
                }
                return Some(Fault::Partition(links));
            }
            LeaderFault::Hold { links, kind } => links.hold(node, kind, cluster)?,
            LeaderFault::Pause => Fault::Pause(node),
            LeaderFault::Crash => Fault::Crash(node),
            LeaderFault::PowerLoss => Fault::PowerLoss(node),
            LeaderFault::Command(index) => Fault::Command { index, node },
        };
        if cluster.targets.nodes.contains(&node) { Some(fault) } else { None }
    }
}

impl Fault {
    /// Whether a fault from a file refers only to what `cluster` has.
    pub fn is_valid(&self, cluster: &Cluster) -> bool {
        let is_defined = |index: usize| index < cluster.tasks.faults.len();
        match *self {
            Fault::Command { index, node } => {
                is_defined(index) && cluster.servers().contains(&node)
            }
            Fault::AtLeader(LeaderFault::Command(index)) if !is_defined(index) => false,
            _ if self.is_hold() && !HOLD_KINDS.contains(&self.kind()) => false,
            Fault::AtLeader(_) => cluster.tasks.leader.is_some(),
            _ => self.nodes().iter().all(|node| *node < cluster.clients().end),
        }
    }

    /// Whether the fault kills the process of a node, which restarts when the fault ends.
    pub fn kills(&self) -> bool {
        matches!(self, Fault::Crash(_) | Fault::PowerLoss(_) | Fault::DiskError(_))
    }

    pub fn kills_node(&self, node: usize) -> bool {
        self.kills() && self.nodes().contains(&node)
    }

    /// Whether this is a fault of the user with neither an `undo` nor a signal. It has no duration,
    /// unless its command stops the server.
    pub fn is_only_a_command(&self, cluster: &Cluster) -> bool {
        match *self {
            Fault::Command { index, .. } | Fault::AtLeader(LeaderFault::Command(index)) => {
                let fault = &cluster.tasks.faults[index];
                fault.undo.is_empty() && fault.signal.is_none()
            }
            _ => false,
        }
    }

    pub fn kind(&self) -> Nemesis {
        match self {
            Fault::Partition(_) | Fault::AtLeader(LeaderFault::Partition) => Nemesis::Partition,
            Fault::Loss(_) => Nemesis::Loss,
            Fault::Duplication(_) => Nemesis::Duplication,
            Fault::Reset(_) => Nemesis::Reset,
            Fault::SlowLink { .. } | Fault::HoldData(_) => Nemesis::SlowLink,
            Fault::Hold { kind, .. } | Fault::AtLeader(LeaderFault::Hold { kind, .. }) => *kind,
            Fault::Pause(_) | Fault::AtLeader(LeaderFault::Pause) => Nemesis::Pause,
            Fault::Crash(_) | Fault::AtLeader(LeaderFault::Crash) => Nemesis::Crash,
            Fault::PowerLoss(_) | Fault::AtLeader(LeaderFault::PowerLoss) => Nemesis::PowerLoss,
            Fault::DiskError(_) | Fault::DiskErrorWithoutRestart(_) => Nemesis::DiskError,
            Fault::ClockSkew { .. } => Nemesis::ClockSkew,
            Fault::ClockJump { .. } => Nemesis::ClockJump,
            Fault::Command { .. } | Fault::Stop(_) | Fault::AtLeader(LeaderFault::Command(_)) => {
                Nemesis::Command
            }
        }
    }

    pub fn is_hold(&self) -> bool {
        matches!(
            self,
            Fault::Hold { .. } | Fault::HoldData(_) | Fault::AtLeader(LeaderFault::Hold { .. })
        )
    }

    pub fn links(&self) -> Option<&BTreeSet<Link>> {
        match self {
            Fault::Partition(links)
            | Fault::Loss(links)
            | Fault::Duplication(links)
            | Fault::Reset(links)
            | Fault::HoldData(links)
            | Fault::SlowLink { links, .. }
            | Fault::Hold { links, .. } => Some(links),
            _ => None,
        }
    }

    /// The node that the fault hits, or the nodes at the ends of its links.
    pub fn nodes(&self) -> BTreeSet<usize> {
        match *self {
            Fault::Pause(node)
            | Fault::Crash(node)
            | Fault::PowerLoss(node)
            | Fault::DiskError(node)
            | Fault::DiskErrorWithoutRestart(node)
            | Fault::Stop(node)
            | Fault::Command { node, .. }
            | Fault::ClockSkew { node, .. }
            | Fault::ClockJump { node, .. } => by_insertion([node]),
            _ => by_insertion(self.links().into_iter().flatten().flatten().copied()),
        }
    }

    /// The beginning of the fault in words, such as `s1 crashes`.
    pub fn description(&self, cluster: &Cluster) -> String {
        match *self {
            Fault::Partition(ref links) => format!("partition: {}", sides(links, cluster)),
            Fault::Loss(_) => "packets are lost".to_owned(),
            Fault::Duplication(_) => "packets are duplicated".to_owned(),
            Fault::Reset(ref links) => format!("connections are reset: {}", listed(links, cluster)),
            Fault::SlowLink { ref links, milliseconds } => {
                format!("packets take {milliseconds} ms more: {}", listed(links, cluster))
            }
            Fault::Hold { ref links, .. } | Fault::HoldData(ref links) => {
                format!("messages are held: {}", listed(links, cluster))
            }
            Fault::Pause(node) => format!("{} pauses", cluster.name_of(node)),
            Fault::Crash(node) => format!("{} crashes", cluster.name_of(node)),
            Fault::Stop(node) => format!("{} gets SIGTERM", cluster.name_of(node)),
            Fault::PowerLoss(node) => format!("{} loses power", cluster.name_of(node)),
            Fault::DiskError(node) | Fault::DiskErrorWithoutRestart(node) => {
                format!("{}'s disk fails", cluster.name_of(node))
            }
            Fault::ClockSkew { node, milliseconds } | Fault::ClockJump { node, milliseconds } => {
                let seconds = f64::from(milliseconds) / 1e3;
                format!("{}'s clock is off by {seconds:+.3} s", cluster.name_of(node))
            }
            Fault::Command { index, node } => {
                format!("`{}` hits {}", cluster.tasks.faults[index].name, cluster.name_of(node))
            }
            Fault::AtLeader(LeaderFault::Hold { .. }) => {
                "the leader's messages are held".to_owned()
            }
            Fault::AtLeader(_) => format!("a {} hits the leader", name_of(&self.kind())),
        }
    }

    /// The node that this fault hits, or the nodes that it cuts off.
    pub fn victims(&self) -> Vec<usize> {
        match self.links() {
            Some(_) => self.smaller_side(),
            None => self.nodes().into_iter().collect(),
        }
    }

    /// The nodes that a partition cuts off from the most others, which are its smaller side.
    pub fn smaller_side(&self) -> Vec<usize> {
        let Fault::Partition(links) = self else { return Vec::new() };
        let cut = |node: &usize| links.iter().filter(|link| link.contains(node)).count();
        let most = self.nodes().iter().map(cut).max();
        let side = Vec::from_iter(self.nodes().into_iter().filter(|node| Some(cut(node)) == most));
        // Of two equal sides, this is the one with the first node.
        let first = side.first().copied().unwrap_or_default();
        let is_with_first =
            |node: &usize| !links.contains(&[first, *node]) && !links.contains(&[*node, first]);
        side.into_iter().filter(is_with_first).collect()
    }

    /// The end of the fault in words; `None` for a clock skew, and for a fault that ends with a
    /// restart, which is an event of its own.
    pub fn ending(&self, cluster: &Cluster) -> Option<String> {
        Some(match *self {
            Fault::Partition(_) => "the partition heals".to_owned(),
            Fault::Loss(_) => "the loss of packets ends".to_owned(),
            Fault::Duplication(_) => "the duplication of packets ends".to_owned(),
            Fault::Reset(_) => "the resets of connections end".to_owned(),
            Fault::SlowLink { .. } => "the links are fast again".to_owned(),
            Fault::Hold { ref links, .. } | Fault::HoldData(ref links) => {
                format!("the held messages are released: {}", listed(links, cluster))
            }
            Fault::Pause(node) => format!("{} resumes", cluster.name_of(node)),
            Fault::ClockJump { node, .. } => {
                format!("{}'s clock jumps back", cluster.name_of(node))
            }
            Fault::Command { index, .. } => format!("`{}` ends", cluster.tasks.faults[index].name),
            Fault::DiskError(node) => {
                format!("{} is killed, and its disk works again", cluster.name_of(node))
            }
            Fault::DiskErrorWithoutRestart(node) => {
                format!("{}'s disk works again", cluster.name_of(node))
            }
            Fault::Crash(_)
            | Fault::Stop(_)
            | Fault::PowerLoss(_)
            | Fault::ClockSkew { .. }
            | Fault::AtLeader(_) => {
                return None;
            }
        })
    }
}

impl PlannedFault<Fault> {
    /// Whether this fault and `other` are one occurrence of a kind, which hits several nodes.
    fn is_with(&self, other: &PlannedFault<Fault>) -> bool {
        (self.begin, self.fault.kind()) == (other.begin, other.fault.kind())
    }
}

/// Names `links` as the settings do: `a-b` for both directions, and `a->b` for one.
fn listed(links: &BTreeSet<Link>, cluster: &Cluster) -> String {
    let name = |&[from, to]: &Link| {
        let sign = if !links.contains(&[to, from]) {
            "->"
        } else if from < to {
            "-"
        } else {
            return None;
        };
        Some([cluster.name_of(from), sign, cluster.name_of(to)].concat())
    };
    Vec::from_iter(links.iter().filter_map(name)).join(", ")
}

/// Describes a partition that blocks `links`, as in `c | a b` with the smaller side first, or
/// `a can't reach b` if only one direction is blocked.
pub fn sides(links: &BTreeSet<Link>, cluster: &Cluster) -> String {
    let mut senders: SmallMap<Vec<usize>, Vec<usize>> = SmallMap::new();
    for from in SmallSet::from_iter(links.iter().map(|[from, _]| *from)) {
        let unreachable = links.iter().filter(|link| link[0] == from).map(|[_, to]| *to);
        senders.entry(unreachable.collect()).or_default().push(from);
    }
    let names =
        |nodes: &[usize]| Vec::from_iter(nodes.iter().map(|it| cluster.name_of(*it))).join(" ");
    let side = |(to, from): (&Vec<usize>, &Vec<usize>)| {
        if senders.get(from) != Some(to) {
            Some(format!("{} can't reach {}", names(from), names(to)))
        } else if (from.len(), from) < (to.len(), to) {
            Some(format!("{} | {}", names(from), names(to)))
        } else {
            None
        }
    };
    Vec::from_iter(senders.iter().filter_map(side)).join("; ")
}

/// The groups of nodes that a partition keeps together, as if each were one location. A client is
/// in a group only if it is `beside` a node of that group, or if the targets name it.
pub fn sites(cluster: &Cluster) -> Vec<Vec<usize>> {
    let mut sites: Vec<Vec<usize>> = Vec::new();
    for (index, node) in cluster.nodes.iter().enumerate() {
        let is_neighbour =
            |site: &&mut Vec<usize>| node.beside.is_some_and(|it| site.contains(&it));
        if let Some(site) = sites.iter_mut().find(is_neighbour) {
            site.push(index);
        } else if node.server().is_some() || cluster.targets.named.contains(&index) {
            sites.push(vec![index]);
        }
    }
    sites
}

/// The links that may fail, from each of `sites` to each other one for which `is_hit` holds.
fn links_between(
    sites: &[Vec<usize>],
    cluster: &Cluster,
    is_hit: &dyn Fn(usize, usize) -> bool,
) -> BTreeSet<Link> {
    let placed = sites.iter().enumerate().flat_map(|(at, site)| site.iter().map(move |n| (at, *n)));
    let pairs = placed.clone().flat_map(|from| placed.clone().map(move |to| (from, to)));
    let hit = pairs.filter(|((one, _), (other, _))| one != other && is_hit(*one, *other));
    by_insertion(
        hit.map(|((_, from), (_, to))| [from, to]).filter(|it| cluster.targets.may_fail(*it)),
    )
}
