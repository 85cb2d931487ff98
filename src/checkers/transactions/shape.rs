//! The classification of dependency cycles.
//!
//! A cycle is named by its dependencies, as Adya (1999) and Elle do. G0 has only write
//! dependencies, and G1c also has read dependencies. G-single has exactly one anti-dependency,
//! G-nonadjacent has several of which no two are adjacent, and G2-item has any. The suffix
//! `-process` or `-realtime` says that the cycle needs session order or real-time order.

use super::graph::{Link, Why};
use super::history::History;
use super::models::{Level, Order, Rule, Visible};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    G0,
    G1c,
    Single,
    Nonadjacent,
    G2,
}

/// For each class its name with each [`Order`].
pub(super) const CYCLE_NAMES: [[&str; 3]; 5] = [
    ["G0", "G0-process", "G0-realtime"],
    ["G1c", "G1c-process", "G1c-realtime"],
    ["G-single", "G-single-process", "G-single-realtime"],
    ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    ["G2-item", "G2-item-process", "G2-item-realtime"],
];

pub(super) const CYCLIC_VERSIONS: &str = "cyclic-versions";
pub(super) const LOST_UPDATE: &str = "lost-update";
pub(super) const NON_REPEATABLE_READ: &str = "non-repeatable-read";
pub(super) const FRACTURED_READ: &str = "fractured-read";
pub(super) const WRITE_SKEW: &str = "write-skew";
pub(super) const LONG_FORK: &str = "long-fork";

impl Class {
    pub fn name(self, order: Order) -> &'static str {
        CYCLE_NAMES[self as usize][order as usize]
    }

    pub fn about(self) -> &'static str {
        match self {
            Class::G0 => "a cycle of write dependencies (ww)",
            Class::G1c => "circular information flow, a cycle of ww and wr dependencies",
            Class::Single => "a cycle with exactly one anti-dependency (rw)",
            Class::Nonadjacent => "a cycle with several anti-dependencies (rw), no two adjacent",
            Class::G2 => "a cycle with adjacent anti-dependencies (rw)",
        }
    }

    /// The last class of which a rule forbids some cycles.
    pub fn last_of(rule: Rule) -> Class {
        match rule {
            Rule::Writes => Class::G0,
            Rule::Reads => Class::G1c,
            Rule::Cursors | Rule::Sees(_) | Rule::Updates | Rule::OneMiss => Class::Single,
            Rule::Prefix | Rule::Snapshot => Class::Nonadjacent,
            Rule::Serial => Class::G2,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub class: Class,
    pub order: Order,
    pub known_as: Option<&'static str>,
}

impl Shape {
    pub fn of(history: &History, cycle: &[Link]) -> Shape {
        let (misses, reads) = (count(cycle, Why::Rw), count(cycle, Why::Wr));
        let class = match (misses, reads) {
            (0, 0) => Class::G0,
            (0, _) => Class::G1c,
            (1, _) => Class::Single,
            _ if has_miss_after(cycle, Why::Rw) => Class::G2,
            _ => Class::Nonadjacent,
        };
        let order = match (count(cycle, Why::Realtime), count(cycle, Why::Process)) {
            (0, 0) => Order::None,
            (0, _) => Order::Sessions,
            _ => Order::RealTime,
        };
        let is_one_key = cycle.iter().all(|link| link.key == cycle[0].key);
        let writes = |link: &Link| history.written(link.from, link.key).next().is_some();
        let all_write = is_one_key && cycle.iter().all(writes);
        let known_as = match (cycle.len(), misses, reads) {
            (_, 0, _) if all_write => Some(CYCLIC_VERSIONS),
            (_, 1, _) if is_one_key && has_miss_after(cycle, Why::Wr) => Some(NON_REPEATABLE_READ),
            _ if all_write => Some(LOST_UPDATE),
            (2, 1, 1) => Some(FRACTURED_READ),
            (2, 2, _) => Some(WRITE_SKEW),
            (4, 2, 2) if class == Class::Nonadjacent => Some(LONG_FORK),
            _ => None,
        };
        Shape { class, order, known_as }
    }

    pub fn name(self) -> &'static str {
        self.class.name(self.order)
    }

    /// Whether a level forbids a cycle of this shape. `saw_first` says of a cycle of two reads
    /// whether the one that saw the writer came before the one that missed it.
    pub fn is_forbidden(self, level: Level, cycle: &[Link], saw_first: bool) -> bool {
        let is_short = cycle.len() == 2;
        let fits_rule = match level.rule {
            _ if self.class <= Class::G1c => true,
            Rule::Cursors => is_short && self.known_as == Some(LOST_UPDATE),
            Rule::Sees(Visible::Earlier) => is_short && count(cycle, Why::Wr) == 1 && saw_first,
            Rule::Sees(Visible::Atomic) => is_short && count(cycle, Why::Ww) == 0,
            Rule::Sees(Visible::Causal) => count(cycle, Why::Ww) == 0,
            Rule::Updates => is_short,
            Rule::Prefix => !has_miss_after(cycle, Why::Ww),
            _ => true,
        };
        fits_rule && self.order <= level.order && self.class <= Class::last_of(level.rule)
    }
}

fn count(cycle: &[Link], why: Why) -> usize {
    cycle.iter().filter(|link| link.why == why).count()
}

/// Whether an anti-dependency directly follows a dependency of this kind.
fn has_miss_after(cycle: &[Link], why: Why) -> bool {
    let mut pairs = cycle.iter().zip(cycle.iter().cycle().skip(1));
    pairs.any(|(link, next)| link.why == why && next.why == Why::Rw)
}
