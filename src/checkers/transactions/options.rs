//! What the user assumes of a database, and which anomalies the user accepts.

use seedbed_support::spelling::hint;

use super::models::{Level, Order, Rule, Visible};
use super::shape::{
    CYCLE_NAMES, CYCLIC_VERSIONS, Class, FRACTURED_READ, LONG_FORK, LOST_UPDATE,
    NON_REPEATABLE_READ, WRITE_SKEW,
};
use crate::anomaly::Anomaly;

/// Options for checking a history of transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// Assumes that each key by itself is sequentially consistent: a session never accesses an
    /// older version of a key after a newer one.
    pub sequential_keys: bool,
    /// Assumes that each key by itself is linearizable: a transaction never accesses an older
    /// version of a key than a transaction that had ended before it began.
    pub linearizable_keys: bool,
    pub(super) waived: Vec<&'static str>,
}

/// The anomalies of single reads.
pub(super) const FLAW_NAMES: [&str; 8] = [
    "garbage-read",
    "duplicate-elements",
    "incompatible-order",
    "internal",
    "future-read",
    "G1a",
    "dirty-update",
    "G1b",
];

/// The special cycles, with the weakest rules that forbid some of them.
const SPECIAL_CYCLES: [(&str, &[Rule]); 6] = [
    (CYCLIC_VERSIONS, &[Rule::Writes]),
    (LOST_UPDATE, &[Rule::Cursors, Rule::Prefix]),
    (NON_REPEATABLE_READ, &[Rule::Sees(Visible::Earlier)]),
    (FRACTURED_READ, &[Rule::Sees(Visible::Earlier)]),
    (LONG_FORK, &[Rule::Prefix]),
    (WRITE_SKEW, &[Rule::Serial]),
];

/// The names of all anomalies that can be waived.
pub fn anomaly_names() -> impl Iterator<Item = &'static str> {
    let special = SPECIAL_CYCLES.map(|(name, _)| name);
    FLAW_NAMES.into_iter().chain(special).chain(CYCLE_NAMES.into_iter().flatten())
}

impl Options {
    /// Accepts the anomalies that have this [`name`](Anomaly::name), or are
    /// [`known_as`](Anomaly::known_as) it. A level then holds if it forbids no other anomaly of the
    /// history.
    ///
    /// # Errors
    /// A message for the user, if no anomaly has this name.
    pub fn waive(&mut self, name: &str) -> Result<(), String> {
        // Without predicates, Elle's `G-single-item` is `G-single`, and its `G2` is `G2-item`.
        let plain = |name: &str| name.trim_matches([' ', ':']).to_lowercase().replace("-item", "");
        let Some(known) = anomaly_names().find(|known| plain(known) == plain(name)) else {
            let hint = hint(name, "anomalies", anomaly_names());
            return Err(format!("there is no anomaly `{name}`; {hint}"));
        };
        if !self.waived.contains(&known) {
            self.waived.push(known);
        }
        Ok(())
    }

    pub(super) fn waives_names(&self, name: &str, known_as: Option<&str>) -> bool {
        self.waived.iter().any(|waived| *waived == name || Some(*waived) == known_as)
    }

    pub(super) fn waives(&self, anomaly: &Anomaly) -> bool {
        self.waives_names(&anomaly.name, anomaly.known_as)
    }

    /// Whether a level may forbid a cycle that is waived.
    pub(super) fn waives_part_of(&self, Level { rule, order }: Level) -> bool {
        let classes = &CYCLE_NAMES[..=Class::last_of(rule) as usize];
        let names = classes.iter().flat_map(|names| &names[..=order as usize]);
        let special = SPECIAL_CYCLES.iter().filter_map(|(name, rules)| {
            rules.iter().any(|weakest| rule.implies(*weakest)).then_some(name)
        });
        names.chain(special).any(|name| self.waived.contains(name))
    }

    /// Of the cycles that a rule forbids, takes those that need exactly this order and are not
    /// waived. Returns a weak rule that forbids them all, or `None` if there are none.
    pub(super) fn remaining(&self, rule: Rule, order: Order) -> Option<Rule> {
        let has = |name: &str| self.waived.contains(&name);
        let has_class = |class: Class| has(class.name(order));
        let has_reads = has(FRACTURED_READ) && has(NON_REPEATABLE_READ);
        let weaker = match rule {
            Rule::Cursors if order > Order::None || has(LOST_UPDATE) => Rule::Reads,
            Rule::Sees(Visible::Earlier) if order > Order::None || has_reads => Rule::Reads,
            Rule::Sees(Visible::Atomic) if order == Order::None && has_reads => Rule::Reads,
            _ if !has_class(Class::last_of(rule)) => return Some(rule),
            Rule::Prefix if !has_class(Class::Single) => return Some(rule),
            Rule::Serial => Rule::Snapshot,
            Rule::Snapshot => Rule::OneMiss,
            Rule::Reads => Rule::Writes,
            Rule::Writes => return None,
            _ => Rule::Reads,
        };
        self.remaining(weaker, order)
    }

    /// A weak level that forbids all cycles that this level forbids and that are not waived.
    pub(super) fn weakened(&self, level: Level) -> Option<Level> {
        let parts = level
            .order
            .and_weaker()
            .filter_map(|order| Some(Level { rule: self.remaining(level.rule, order)?, order }));
        parts.reduce(
            |all, part| if part.rule.implies(all.rule) { part } else { all.rule.with(part.order) },
        )
    }
}
