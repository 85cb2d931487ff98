//! The isolation levels by their definitions, tried on every order of a few transactions.
//!
//! This shares no code and no idea with the judge: it knows no dependencies and no cycles. A model
//! holds if the transactions have an order of commits, and each has a set of earlier ones that it
//! sees, such that its reads return what those wrote (Cerone, Bernardi and Gotsman, CONCUR 2015).

use std::cell::OnceCell;

use seedbed_judge::history::Outcome;

#[derive(Clone, Debug)]
pub enum Op {
    Write(usize, u32),
    Read(usize, Vec<u32>),
}

#[derive(Clone, Debug)]
pub struct Txn {
    pub process: usize,
    pub outcome: Outcome,
    pub ops: Vec<Op>,
    pub begin: usize,
    pub end: usize,
}

#[derive(Clone, Debug)]
pub struct Case {
    pub is_list: bool,
    /// Whether every model respects sessions.
    pub of_sessions: bool,
    pub txns: Vec<Txn>,
}

impl Txn {
    pub fn writes(&self, key: usize) -> Vec<u32> {
        written(&self.ops, key)
    }
}

fn written(ops: &[Op], key: usize) -> Vec<u32> {
    ops.iter()
        .filter_map(
            |op| if let Op::Write(to, it) = op { (*to == key).then_some(*it) } else { None },
        )
        .collect()
}

/// A read that counts.
struct Read<'a> {
    key: usize,
    seen: &'a [u32],
    /// What its transaction writes to the key before it.
    own: Vec<u32>,
    /// What it returned, without the values of aborted transactions.
    kept: Vec<u32>,
    /// Whether it returned no value twice, none of its own later writes, and its own last one.
    is_plausible: bool,
    /// For each transaction of the case, whether the read returned one of its values.
    is_from: Vec<bool>,
}

impl<'a> Read<'a> {
    fn of(case: &Case, txn: &'a Txn, at: usize) -> Option<Self> {
        let Op::Read(key, seen) = &txn.ops[at] else { return None };
        let key = *key;
        let own = written(&txn.ops[..at], key);
        let later = written(&txn.ops[at..], key);
        let aborted = case.txns.iter().filter(|it| it.outcome == Outcome::Failed);
        let aborted: Vec<u32> = aborted.flat_map(|it| it.writes(key)).collect();
        let kept: Vec<u32> = seen.iter().copied().filter(|it| !aborted.contains(it)).collect();
        let is_plausible = seen.iter().enumerate().all(|(n, it)| !seen[..n].contains(it))
            && !kept.iter().any(|it| later.contains(it))
            && (own.is_empty() || own.last() == kept.last());
        let is_source = |it: &Txn| it.writes(key).iter().any(|value| seen.contains(value));
        let is_from = case.txns.iter().map(is_source).collect();
        Some(Read { key, seen, own, kept, is_plausible, is_from })
    }
}

const KEYS: usize = 3;

/// A transaction, with the facts about it that are the same in every order.
struct Member<'a> {
    /// Its index in the case.
    index: usize,
    txn: &'a Txn,
    writes: [Vec<u32>; KEYS],
    /// A bit for each key that it writes.
    written_keys: u32,
    reads: Vec<Read<'a>>,
}

impl<'a> Member<'a> {
    fn of(case: &'a Case, index: usize) -> Self {
        let txn = &case.txns[index];
        assert!(txn.ops.iter().all(|(Op::Read(key, _) | Op::Write(key, _))| *key < KEYS));
        let writes: [Vec<u32>; KEYS] = std::array::from_fn(|key| txn.writes(key));
        let written_keys = (0..KEYS).map(|key| u32::from(!writes[key].is_empty()) << key).sum();
        let counted = if txn.outcome == Outcome::Ok { txn.ops.len() } else { 0 };
        let reads = (0..counted).filter_map(|at| Read::of(case, txn, at)).collect();
        Member { index, txn, writes, written_keys, reads }
    }
}

/// What a model demands of the reads of a transaction.
#[derive(Clone, Copy, PartialEq)]
enum Rule {
    Uncommitted,
    Committed,
    Monotonic,
    CursorStability,
    ReadAtomic,
    UpdateAtomic,
    Causal,
    ParallelSnapshot,
    Prefix,
    Snapshot,
    Serial,
}

/// The meaning of a model's name.
struct Level<'a> {
    name: &'a str,
    rule: Rule,
    /// Whether a transaction follows those that committed before it began.
    has_past: bool,
    /// Whether this includes the transactions of other sessions.
    is_strict: bool,
}

impl<'a> Level<'a> {
    fn of(case: &Case, name: &'a str) -> Self {
        let rule = match name {
            _ if name.ends_with("read-uncommitted") => Rule::Uncommitted,
            _ if name.ends_with("read-committed") && case.of_sessions => Rule::Monotonic,
            _ if name.ends_with("read-committed") => Rule::Committed,
            "monotonic-atomic-view" => Rule::Monotonic,
            "cursor-stability" => Rule::CursorStability,
            "read-atomic" => Rule::ReadAtomic,
            "update-atomic" => Rule::UpdateAtomic,
            "causal" | "causal-cerone" => Rule::Causal,
            "parallel-snapshot-isolation" | "consistent-view" => Rule::ParallelSnapshot,
            "prefix" => Rule::Prefix,
            _ if name.ends_with("snapshot-isolation") => Rule::Snapshot,
            _ => Rule::Serial,
        };
        let is_strong = name.starts_with("strong") || name.starts_with("strict");
        let is_strict = is_strong && !name.starts_with("strong-session");
        let has_past =
            is_strong || rule != Rule::Uncommitted && (case.of_sessions || name == "causal");
        Level { name, rule, has_past, is_strict }
    }
}

/// The models that hold, of those that are asked for.
pub fn holding<'a>(case: &Case, models: &[&'a str]) -> Vec<&'a str> {
    holding_if(case, models, None)
}

/// Which transactions are assumed to access the versions of each key in their order.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum KeyOrder {
    Sequential,
    Linearizable,
}

/// The models that hold in some order that meets an assumption.
pub fn holding_if<'a>(case: &Case, models: &[&'a str], assumed: Option<KeyOrder>) -> Vec<&'a str> {
    let mut open = Vec::from_iter(models.iter().map(|name| Level::of(case, name)));
    let all = (0..case.txns.len()).filter(|it| case.txns[*it].outcome != Outcome::Failed);
    let all = Vec::from_iter(all.map(|index| Member::of(case, index)));
    some_order(&mut Vec::from_iter(&all), 0, &mut |order| {
        let run = Run::of(case, order);
        // The assumption costs more than the models, which fail in most orders.
        if open.iter().any(|level| run.satisfies(level))
            && assumed.is_none_or(|assumed| run.never_goes_back(assumed))
        {
            open.retain(|level| !run.satisfies(level));
        }
        open.is_empty()
    });
    models.iter().copied().filter(|model| open.iter().all(|level| level.name != *model)).collect()
}

/// Tries every order of all that committed, and of any of those that may have, until `is_enough`.
/// The orders begin with the first `placed` members.
fn some_order(
    all: &mut [&Member],
    placed: usize,
    is_enough: &mut dyn FnMut(&[&Member]) -> bool,
) -> bool {
    if all[placed..].iter().all(|it| it.txn.outcome != Outcome::Ok) && is_enough(&all[..placed]) {
        return true;
    }
    for next in placed..all.len() {
        all.swap(placed, next);
        if some_order(all, placed + 1, is_enough) {
            return true;
        }
        all.swap(placed, next);
    }
    false
}

/// A set of transactions, by their places in the order.
type Set = u32;

fn members(set: Set) -> impl Iterator<Item = usize> {
    (0..(Set::BITS - set.leading_zeros()) as usize).filter(move |it| set >> it & 1 == 1)
}

/// The sets that the definitions use for one transaction of an order.
struct Relations {
    /// Those that committed before it began: in its session, and anywhere.
    past: [Set; 2],
    /// The others whose values its reads returned.
    sources: Set,
    /// The earlier ones that write a key that it writes.
    conflicts: Set,
}

struct Run<'a> {
    case: &'a Case,
    order: &'a [&'a Member<'a>],
    /// For each key, all that is written to it.
    values: [Vec<u32>; KEYS],
    /// Whether each read returns what was there after some number of earlier commits.
    reads_committed: bool,
    relations: OnceCell<Vec<Relations>>,
}

impl<'a> Run<'a> {
    fn of(case: &'a Case, order: &'a [&'a Member<'a>]) -> Self {
        let mut values = [const { Vec::new() }; KEYS];
        for member in order {
            for key in members(member.written_keys) {
                values[key].extend_from_slice(&member.writes[key]);
            }
        }
        let relations = OnceCell::new();
        let mut run = Run { case, order, values, reads_committed: false, relations };
        run.reads_committed = (0..order.len()).all(|me| {
            let has_moment = |read| (0..me + 1).any(|n| run.explains(read, (1 << n) - 1));
            order[me].reads.iter().all(has_moment)
        });
        run
    }

    /// Whether a read returns what these wrote, and then its own transaction.
    fn explains(&self, read: &Read, mut visible: Set) -> bool {
        let mut rest = read.seen;
        let mut last = None;
        while visible != 0 {
            let writes = &self.order[visible.trailing_zeros() as usize].writes[read.key];
            visible &= visible - 1;
            if writes.is_empty() {
                continue;
            }
            last = writes.last();
            if self.case.is_list {
                let Some(after) = rest.strip_prefix(&writes[..]) else { return false };
                rest = after;
            }
        }
        if self.case.is_list {
            rest == read.own && self.values[read.key].starts_with(read.seen)
        } else {
            read.own.last().or(last) == read.seen.last()
        }
    }

    fn set(&self, is_in: impl Fn(&Member) -> bool) -> Set {
        let mut set = 0;
        for member in self.order.iter().rev() {
            set = set << 1 | Set::from(is_in(member));
        }
        set
    }

    /// The transactions other than `me` whose values a read returned.
    fn sources(&self, me: usize, read: &Read) -> Set {
        self.set(|it| read.is_from[it.index]) & !(1 << me)
    }

    fn relations(&self) -> &[Relations] {
        let of = |me: usize| {
            let Member { txn, written_keys, reads, .. } = self.order[me];
            let past = self.set(|it| it.txn.end < txn.begin && it.txn.outcome == Outcome::Ok);
            Relations {
                past: [past & self.set(|it| it.txn.process == txn.process), past],
                sources: reads.iter().fold(0, |all, read| all | self.sources(me, read)),
                conflicts: self.set(|it| it.written_keys & written_keys != 0) & ((1 << me) - 1),
            }
        };
        self.relations.get_or_init(|| (0..self.order.len()).map(of).collect())
    }

    /// The transactions that committed before `me` began: in its session, or `anywhere`.
    fn past(&self, me: usize, anywhere: bool) -> Set {
        self.relations()[me].past[usize::from(anywhere)]
    }

    /// The keys that a transaction reads from others and then writes, with the versions' writers.
    fn accesses(&self, me: usize) -> Vec<(usize, Option<usize>)> {
        let member = self.order[me];
        let reads = member.reads.iter().filter_map(|read| {
            let writer = members(self.sources(me, read)).last();
            let counts = self.case.is_list || read.seen.is_empty() || writer.is_some();
            counts.then_some((read.key, writer))
        });
        reads.chain(members(member.written_keys).map(|key| (key, Some(me)))).collect()
    }

    fn never_goes_back(&self, assumed: KeyOrder) -> bool {
        (0..self.order.len()).all(|me| {
            let past = members(self.past(me, assumed == KeyOrder::Linearizable));
            let mut earlier = Vec::from_iter(past.flat_map(|other| self.accesses(other)));
            self.accesses(me).into_iter().all(|(key, version)| {
                earlier.push((key, version));
                earlier.iter().all(|(other, older)| *other != key || *older <= version)
            })
        })
    }

    fn satisfies(&self, level: &Level) -> bool {
        if !self.reads_committed && !matches!(level.rule, Rule::Uncommitted) {
            return false;
        }
        let mut visible: [Set; 8] = [0; 8];
        (0..self.order.len()).all(|me| {
            let past = if level.has_past { self.past(me, level.is_strict) } else { 0 };
            let earlier: Set = (1 << me) - 1;
            if past & !earlier != 0 {
                return false;
            }
            let reads = &self.order[me].reads;
            let sources = || past | self.relations()[me].sources;
            let conflicts = || self.relations()[me].conflicts;
            let closed = |set: Set| members(set & earlier).fold(set, |all, it| all | visible[it]);
            let prefix = |set: Set| (set + 1).next_power_of_two() - 1;
            let sees = match level.rule {
                Rule::Uncommitted => return reads.iter().all(|read| self.is_dirty(read)),
                Rule::Committed => return true,
                Rule::Monotonic => return self.is_monotonic(me),
                Rule::CursorStability => return self.is_stable(me),
                Rule::ReadAtomic => sources(),
                Rule::UpdateAtomic => sources() | conflicts(),
                Rule::Causal => closed(sources()),
                Rule::ParallelSnapshot => closed(sources() | conflicts()),
                Rule::Prefix => prefix(sources()),
                Rule::Snapshot => prefix(sources() | conflicts()),
                Rule::Serial => sources() | earlier,
            };
            visible[me] = sees;
            sees & !earlier == 0 && reads.iter().all(|read| self.explains(read, sees))
        })
    }

    /// Each read sees what the ones before it saw.
    fn is_monotonic(&self, me: usize) -> bool {
        let mut sees = 0;
        self.order[me].reads.iter().all(|read| {
            sees |= self.sources(me, read);
            self.explains(read, sees)
        })
    }

    /// Whether what transaction `me` reads of a key that it writes is still so at its commit.
    fn is_stable(&self, me: usize) -> bool {
        let Member { writes, reads, .. } = self.order[me];
        reads.iter().all(|read| writes[read.key].is_empty() || self.explains(read, (1 << me) - 1))
    }

    /// Whether a read returns what anybody wrote, after its own writes.
    fn is_dirty(&self, read: &Read) -> bool {
        let all = &self.values[read.key];
        if self.case.is_list {
            read.is_plausible && all.starts_with(&read.kept)
        } else {
            read.is_plausible && read.kept.iter().all(|it| all.contains(it))
        }
    }
}
