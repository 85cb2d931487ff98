//! The isolation levels: what each forbids, and which imply which.
//!
//! A model holds if the writes of each key have an order, which agrees with all lists that were
//! read, in which no forbidden cycle arises. The cycles are those of Adya (1999), of Cerone and
//! Gotsman ("Analysing snapshot isolation", PODC 2016), and of Biswas and Enea ("On the complexity
//! of checking transactional consistency", OOPSLA 2019).

/// An isolation level.
#[derive(Debug)]
pub struct Model {
    /// Its usual name.
    pub name: &'static str,
    /// What it promises.
    pub about: &'static str,
    /// The next weaker models.
    implies: &'static [&'static str],
    pub(super) rule: Rule,
    pub(super) order: Order,
}

/// What a model forbids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    /// Cycles of writes.
    Writes,
    /// Cycles of writes and of reads from them.
    Reads,
    /// Also a write between a transaction's read of a key and its write.
    Cursors,
    /// Also to miss a write of a transaction that is visible in this way.
    Sees(Visible),
    /// Cycles with at most one read that missed a write.
    OneMiss,
    /// Any cycle, where a transaction reads at its start and writes at its commit.
    Prefix,
    /// The same, and two that write one key don't overlap.
    Snapshot,
    /// Any cycle.
    Serial,
}

/// Which transactions a read has to see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visible {
    /// Those that an earlier read of its transaction saw.
    Earlier,
    /// Those that any read of its transaction saw.
    Atomic,
    /// Those, and all that they saw.
    Causal,
}

/// Which order a model respects besides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Order {
    None,
    Sessions,
    RealTime,
}

const fn model(
    name: &'static str,
    (rule, order): (Rule, Order),
    implies: &'static [&'static str],
    about: &'static str,
) -> Model {
    Model { name, about, implies, rule, order }
}

/// All models. Each implies only later ones.
#[rustfmt::skip]
pub const MODELS: [Model; 15] = [
    model("strict-serializable", (Rule::Serial, Order::RealTime),
        &["strong-session-serializable", "strong-snapshot-isolation"],
        "one order of all transactions explains every read, and respects real time"),
    model("strong-snapshot-isolation", (Rule::Snapshot, Order::RealTime),
        &["strong-session-snapshot-isolation"],
        "snapshot isolation, and a snapshot has all that committed before it began"),
    model("strong-session-serializable", (Rule::Serial, Order::Sessions),
        &["serializable", "strong-session-snapshot-isolation"],
        "one order of all transactions explains every read, and respects each session"),
    model("strong-session-snapshot-isolation", (Rule::Snapshot, Order::Sessions),
        &["snapshot-isolation", "causal"],
        "snapshot isolation, and a snapshot has all that its session did before"),
    model("serializable", (Rule::Serial, Order::None), &["snapshot-isolation", "repeatable-read"],
        "one order of all transactions explains every read"),
    model("repeatable-read", (Rule::Serial, Order::None), &["cursor-stability", "read-atomic"],
        "what is read stays so until the commit; without predicates that is serializable"),
    model("snapshot-isolation", (Rule::Snapshot, Order::None),
        &["parallel-snapshot-isolation", "prefix"],
        "each transaction reads a snapshot, and two that write one key don't overlap"),
    model("parallel-snapshot-isolation", (Rule::OneMiss, Order::None),
        &["cursor-stability", "read-atomic"],
        "of two that write one key, one sees the other; snapshots may disagree on an order"),
    model("prefix", (Rule::Prefix, Order::None), &["read-atomic"],
        "each transaction sees a beginning of one order of all commits"),
    model("causal", (Rule::Sees(Visible::Causal), Order::Sessions), &["read-atomic"],
        "a transaction sees its session's past, and all that those saw which it sees"),
    model("read-atomic", (Rule::Sees(Visible::Atomic), Order::None), &["monotonic-atomic-view"],
        "a transaction sees all writes of another one, or none"),
    model("cursor-stability", (Rule::Cursors, Order::None), &["read-committed"],
        "no update is lost: nobody writes a key between a transaction's read and its write"),
    model("monotonic-atomic-view", (Rule::Sees(Visible::Earlier), Order::None), &["read-committed"],
        "once a transaction has seen a write of another one, it sees all of them"),
    model("read-committed", (Rule::Reads, Order::None), &["read-uncommitted"],
        "a read sees only what was committed, and information flows in no circle"),
    model("read-uncommitted", (Rule::Writes, Order::None), &[],
        "the writes of all keys have one order, and a transaction sees its own"),
];

/// The model with a name. `linearizable` is another name of `strict-serializable`.
pub fn model_named(name: &str) -> Option<&'static Model> {
    let name = if name == "linearizable" { "strict-serializable" } else { name };
    let all: &'static [Model] = &MODELS;
    all.iter().find(|model| model.name == name)
}

impl Model {
    /// What it forbids. In a history of sessions the definitions are those of Biswas and Enea.
    pub(super) fn within(&self, is_of_sessions: bool) -> (Rule, Order) {
        match (self.rule, is_of_sessions) {
            (Rule::Writes, _) | (_, false) => (self.rule, self.order),
            (Rule::Reads, true) => (Rule::Sees(Visible::Earlier), Order::Sessions),
            (rule, true) => (rule, self.order.max(Order::Sessions)),
        }
    }

    /// Whether it is stronger than another model.
    pub(super) fn implies(&self, other: &Model, is_of_sessions: bool) -> bool {
        let weaker = match (self.rule, is_of_sessions) {
            (Rule::Cursors, true) => &["read-uncommitted"],
            (Rule::OneMiss, true) => &["cursor-stability", "causal"][..],
            (Rule::Prefix, true) => &["causal"],
            _ => self.implies,
        };
        let mut weaker = weaker.iter().filter_map(|name| model_named(name));
        weaker.any(|it| it.name == other.name || it.implies(other, is_of_sessions))
    }
}
