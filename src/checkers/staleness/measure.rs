//! Measures of staleness: the smallest k for which a history is k-atomic, and the smallest Δ for
//! which it is Δ-atomic. This module has the code that the two measures share.
//!
//! Both require one order of the calls that respects real time, like linearizability. Both are
//! *local*: the number of a history is the largest among those of its keys (Golab, Li and Shah,
//! PODC 2011). Both group each write with the reads that returned it into a *cluster*. Only three
//! times of a cluster matter: the invocation of its write, the first return and the last
//! invocation. Between the last two lies the cluster's *zone* (Gibbons and Korach, SIAM J. Comp.
//! 1997). An order of the clusters gives an order of the calls: each read goes to its earliest
//! possible place.
//!
//! If a read returns a value that was never written, or written only after the read, no number is
//! sufficient. If values repeat, the number is the smallest over all matchings of reads with
//! writes, found by search.

use std::fmt;

use seedbed_histories::history::Clock;
use seedbed_support::limit;

use super::epochs::{Moment, Placed, Span, conflict, place};
use crate::calls::Calls;
use crate::memory::{self, CheckResult, MatchingResult, Memory, Source};
use crate::model::{EFFORT, Need};
use crate::verdict::sentence;

/// A measure of the staleness of a history's reads.
#[doc(alias = "staleness measure")]
pub struct Measure {
    /// The name of the measure on the command line and in reports.
    pub name: &'static str,
    /// The definition of the measure, in one sentence.
    pub about: &'static str,
    /// The value of the measure for a linearizable history.
    pub least: u64,
    /// Whether the measure needs timestamps.
    pub clocked: bool,
    /// The staleness that a given value of the measure allows.
    pub allows: fn(number: u64) -> Allowed,
    /// Explains why a minimal core needs the given value.
    pub explain: fn(&Timed<'_>, number: u64) -> String,
}

/// The staleness that reads are allowed to have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowed {
    /// The time by which the invocation of each read is moved earlier.
    pub earlier: u64,
    /// The number of clusters that may come between a read and the write that it returned.
    pub lag: usize,
}

/// The measured staleness of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Amount {
    /// The smallest sufficient number.
    Exactly {
        /// The number.
        number: u64,
        /// A minimal set of calls that need this number by themselves. Empty if no read is stale.
        core: Vec<usize>,
        /// Why no smaller number is sufficient.
        why: String,
    },
    /// No number is sufficient.
    Never {
        /// The calls that prove that no number is sufficient.
        core: Vec<usize>,
        /// The reason.
        why: String,
    },
    /// The budget ran out.
    Unknown {
        /// The proved lower bound.
        at_least: u64,
        /// The proved upper bound, if there is one.
        at_most: Option<u64>,
        /// An explanation of what is undecided.
        why: String,
    },
    /// The history lacks data that the measure needs.
    NotApplicable(String),
}

impl Amount {
    /// The corresponding verdict: `holds` if the number is known, `violated` if none is sufficient.
    pub fn word(&self) -> &'static str {
        match self {
            Amount::Exactly { .. } => "holds",
            Amount::Never { .. } => "violated",
            Amount::Unknown { .. } => "unknown",
            Amount::NotApplicable(_) => "not applicable",
        }
    }

    /// The proved lower and upper bounds.
    pub fn bounds(&self) -> (Option<u64>, Option<u64>) {
        match self {
            Amount::Exactly { number, .. } => (Some(*number), Some(*number)),
            Amount::Unknown { at_least, at_most, .. } => (Some(*at_least), *at_most),
            Amount::Never { .. } | Amount::NotApplicable(_) => (None, None),
        }
    }

    /// The calls that need this number by themselves.
    pub fn core(&self) -> &[usize] {
        match self {
            Amount::Exactly { core, .. } | Amount::Never { core, .. } => core,
            Amount::Unknown { .. } | Amount::NotApplicable(_) => &[],
        }
    }

    /// Whether this staleness is at least as large as that of another key.
    pub fn covers(&self, other: &Amount) -> bool {
        let rank = |amount: &Amount| match amount {
            Amount::Exactly { number, .. } => (0, *number),
            Amount::Unknown { at_least, .. } => (1, *at_least),
            Amount::Never { .. } => (2, 0),
            Amount::NotApplicable(_) => (3, 0),
        };
        rank(self) >= rank(other)
    }

    /// Combines this staleness with the smaller staleness of another key. The resulting bounds hold
    /// for both keys together.
    pub fn and(self, other: &Amount) -> Amount {
        let Amount::Unknown { at_least, at_most, why } = self else { return self };
        let at_least = at_least.max(other.bounds().0.unwrap_or(0));
        let most = |most: u64| other.bounds().1.map(|other| most.max(other));
        Amount::Unknown { at_least, at_most: at_most.and_then(most), why }
    }

    /// The explanation of the result, as text.
    pub fn explanation(&self) -> String {
        match self {
            Amount::Exactly { why, .. } | Amount::Never { why, .. } => why.clone(),
            Amount::Unknown { why, .. } | Amount::NotApplicable(why) => sentence(why),
        }
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Amount::Exactly { number, .. } => write!(f, "{number}"),
            Amount::Unknown { at_least, at_most: Some(most), .. } => {
                write!(f, "from {at_least} to {most}")
            }
            Amount::Unknown { at_least, .. } => write!(f, "{at_least} or more"),
            Amount::Never { .. } => write!(f, "no number is sufficient"),
            Amount::NotApplicable(_) => f.write_str(self.word()),
        }
    }
}

/// A write with the reads that returned it, or the reads of the initial value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cluster {
    /// The write; `None` for the initial value.
    pub write: Option<usize>,
    /// The access that returned first; `None` for the initial value.
    pub first: Option<usize>,
    /// The read that was invoked last.
    pub last: Option<usize>,
}

/// A history of reads and writes with timestamps.
pub struct Timed<'a> {
    /// The accesses, with each read matched to a write.
    pub memory: &'a Memory,
    /// The clock that timestamped the accesses.
    pub clock: &'a Clock,
}

impl Measure {
    /// Measures the staleness of a history, within a step budget.
    pub fn of(&self, calls: &Calls<'_>, budget: u64) -> Amount {
        let unsaid = |what| Amount::NotApplicable(format!("the history does not say {what}"));
        match (calls.memory(), calls.clock()) {
            (Err(reason), _) => Amount::NotApplicable(reason.clone()),
            (Ok(memory), _) if !memory.timed => unsaid(Need::Timing.to_string()),
            (Ok(_), None) if self.clocked => unsaid("at what time each call was made".to_owned()),
            (Ok(memory), clock) => self.number(memory, clock.unwrap_or(&Clock::default()), budget),
        }
    }

    fn number(&self, memory: &Memory, clock: &Clock, budget: u64) -> Amount {
        let ask = |part: &Memory, number: u64| match self.orders(part, clock, number, budget) {
            MatchingResult::Holds(..) => Ok(true),
            MatchingResult::Violated(_) => Ok(false),
            MatchingResult::Unknown(why) => Err(why),
        };
        if ask(memory, u64::MAX) == Ok(false) {
            let never = |part: &Memory| ask(part, u64::MAX) == Ok(false);
            let core = memory::shrink(memory, EFFORT, never).memory;
            let why = "A read returned before any write of its value was invoked.".to_owned();
            return Amount::Never { core: core.calls(), why };
        }
        let (at_least, at_most, open) = least(self.least, |number| {
            self.quick(memory, clock, number).map_or_else(|| ask(memory, number), Ok)
        });
        match (at_most, open) {
            (Some(number), None) => {
                self.confirm(memory, clock, number, budget);
                let less = |part: &Memory| ask(part, number - 1) == Ok(false);
                let needs = (number > self.least).then(|| memory::shrink(memory, EFFORT, less));
                let (core, why) =
                    needs.map_or((Vec::new(), "No read is stale.".to_owned()), |core| {
                        if limit::is_over(None) {
                            return (Vec::new(), "No smaller number is sufficient.".to_owned());
                        }
                        let timed = Timed { memory: &core.memory, clock };
                        (core.memory.calls(), (self.explain)(&timed, number))
                    });
                Amount::Exactly { number, core, why }
            }
            (at_most, why) => Amount::Unknown { at_least, at_most, why: why.unwrap_or_default() },
        }
    }

    /// Decides by a pass over the zones, if values are unique and reads may not lag; otherwise
    /// `None`.
    fn quick(&self, memory: &Memory, clock: &Clock, number: u64) -> Option<bool> {
        let allowed = (self.allows)(number);
        let is_unclear = memory.reads().any(|read| memory.sources[read] == Source::Unclear);
        if is_unclear || allowed.lag > 0 {
            return None;
        }
        let timed = Timed { memory, clock };
        let clusters = timed.clusters()?;
        Some(clusters.iter().all(|key| conflict(&timed.spans(key, allowed)).is_none()))
    }

    /// For each key an order of its accesses that a number allows.
    fn orders(
        &self,
        memory: &Memory,
        clock: &Clock,
        number: u64,
        budget: u64,
    ) -> MatchingResult<Vec<Vec<usize>>> {
        let allowed = (self.allows)(number);
        memory::find_matching(memory, budget, |memory| {
            let timed = Timed { memory, clock };
            let Some(clusters) = timed.clusters() else { return CheckResult::Violated };
            let mut orders = Vec::new();
            for key in &clusters {
                let spans = timed.spans(key, allowed);
                if allowed.lag == 0 && conflict(&spans).is_some() {
                    return CheckResult::Violated;
                }
                match place(&spans, allowed.lag, budget) {
                    Placed::Order(order) => orders.push(order),
                    Placed::Never => return CheckResult::Violated,
                    Placed::OutOfBudget => {
                        return CheckResult::Unknown(format!(
                            "no order was found within the step budget of {budget}"
                        ));
                    }
                }
            }
            CheckResult::Holds(timed.accesses(&clusters, &orders, allowed))
        })
    }

    /// Lets the second checker confirm that a number is sufficient.
    fn confirm(&self, memory: &Memory, clock: &Clock, number: u64, budget: u64) {
        let MatchingResult::Holds(matched, orders) = self.orders(memory, clock, number, budget)
        else {
            assert!(limit::is_over(None), "a sufficient number has an order");
            return;
        };
        if let Err(reason) = confirms(&matched, clock, &orders, (self.allows)(number)) {
            panic!(
                "a witness is refuted by the second checker, which is a bug in seedbed: {reason}"
            );
        }
    }
}

/// The smallest number for which `ask` returns true: an exponential search upwards from `least`,
/// then a binary search, since most numbers are small. Returns the proved lower and upper bounds,
/// and why the search stopped if they did not meet.
fn least(
    least: u64,
    mut ask: impl FnMut(u64) -> Result<bool, String>,
) -> (u64, Option<u64>, Option<String>) {
    let (mut at_least, mut at_most, mut step) = (least, None, 0_u64);
    while at_most != Some(at_least) {
        let tried = match at_most {
            None => at_least.saturating_add(step),
            Some(most) => at_least + (most - at_least) / 2,
        };
        match ask(tried) {
            Ok(true) => at_most = Some(tried),
            Ok(false) => {
                at_least = tried.saturating_add(1);
                step = step.saturating_mul(2).saturating_add(1);
            }
            Err(why) => return (at_least, at_most, Some(why)),
        }
    }
    (at_least, at_most, None)
}

impl Timed<'_> {
    /// When an access counts as invoked.
    fn invoked(&self, access: usize, allowed: Allowed) -> Moment {
        let one = &self.memory.accesses[access];
        let time = self.clock.time(one.invoked);
        match one.reads() && allowed.earlier > 0 {
            // Not after anything that happened at that time.
            true => (time.saturating_add(1).saturating_sub(allowed.earlier), 0),
            false => (time.saturating_add(1), one.invoked),
        }
    }

    /// When an access returned.
    fn returned(&self, access: usize) -> Moment {
        let returned = self.memory.accesses[access].returned;
        let time = |moment| self.clock.time(moment).saturating_add(1);
        returned.map_or((u64::MAX, u64::MAX), |moment| (time(moment), moment))
    }

    /// The clusters of each key, starting with that of the initial value. `None` if a read returned
    /// a value whose write had not been invoked by then.
    pub fn clusters(&self) -> Option<Vec<Vec<Cluster>>> {
        let memory = self.memory;
        let mut clusters = vec![vec![Cluster::default()]; memory.keys.len()];
        let mut number = vec![0; memory.accesses.len()];
        for write in memory.writes() {
            let of_key = &mut clusters[memory.accesses[write].key];
            number[write] = of_key.len();
            of_key.push(Cluster { write: Some(write), first: Some(write), last: None });
        }
        for read in memory.reads() {
            let place = match memory.sources[read] {
                Source::Initial => 0,
                Source::Write(write)
                    if !memory.accesses[read].precedes(&memory.accesses[write]) =>
                {
                    number[write]
                }
                _ => return None,
            };
            let cluster = &mut clusters[memory.accesses[read].key][place];
            let earlier = |first: usize| self.returned(read) < self.returned(first);
            cluster.first = cluster.first.map(|first| if earlier(first) { read } else { first });
            let later = |last: usize| memory.accesses[last].invoked < memory.accesses[read].invoked;
            cluster.last = Some(cluster.last.filter(|last| !later(*last)).unwrap_or(read));
        }
        Some(clusters)
    }

    /// The relevant times of the clusters.
    pub fn spans(&self, clusters: &[Cluster], allowed: Allowed) -> Vec<Span> {
        let span = |cluster: &Cluster| {
            let begins = cluster.write.map_or((0, 0), |write| self.invoked(write, allowed));
            let ends = cluster.first.map_or((0, 0), |first| self.returned(first));
            let last = cluster.last.map(|last| self.invoked(last, allowed));
            Span { begins, ends, needed: last.map_or(begins, |last| last.max(begins)) }
        };
        clusters.iter().map(span).collect()
    }

    /// Converts orders of clusters to orders of accesses. A read comes after its own cluster, and
    /// after the last cluster with a return before the read's invocation.
    fn accesses(
        &self,
        clusters: &[Vec<Cluster>],
        orders: &[Vec<usize>],
        allowed: Allowed,
    ) -> Vec<Vec<usize>> {
        let memory = self.memory;
        let mut places = vec![0; memory.accesses.len()];
        let mut last: Vec<Vec<(Moment, usize)>> = vec![Vec::new(); memory.keys.len()];
        for ((key, order), last) in clusters.iter().zip(orders).zip(&mut last) {
            let spans = self.spans(key, allowed);
            for (place, cluster) in order.iter().enumerate() {
                key[*cluster].write.into_iter().for_each(|write| places[write] = place);
                last.push((spans[*cluster].ends, place));
            }
            last.sort_unstable();
            let mut latest = 0;
            last.iter_mut().for_each(|(_, place)| {
                latest = latest.max(*place);
                *place = latest;
            });
        }
        for read in memory.reads() {
            let over = &last[memory.accesses[read].key];
            let invoked = self.invoked(read, allowed);
            let before = over.partition_point(|(ends, _)| *ends < invoked).checked_sub(1);
            let own = match memory.sources[read] {
                Source::Write(write) => places[write],
                _ => 0,
            };
            places[read] = before.map_or(own, |before| over[before].1.max(own));
        }
        let mut orders = vec![Vec::new(); memory.keys.len()];
        let touching = memory.reads().chain(memory.writes());
        touching.for_each(|access| orders[memory.accesses[access].key].push(access));
        for order in &mut orders {
            order.sort_by_key(|access| {
                let reads = memory.accesses[*access].reads();
                (places[*access], reads, self.invoked(*access, allowed), *access)
            });
        }
        orders
    }
}

/// Verifies the witness of a staleness bound, without sharing code with the search.
///
/// The order of each key must contain each of the key's accesses once, and must respect real time,
/// with the invocations of reads moved earlier as far as allowed. Each read must return one of the
/// allowed number of last writes before it.
pub fn confirms(
    memory: &Memory,
    clock: &Clock,
    orders: &[Vec<usize>],
    allowed: Allowed,
) -> Result<(), String> {
    let mut missing = vec![true; memory.accesses.len()];
    for order in orders {
        let (mut made, mut latest) = (vec![Source::Initial], (0, 0));
        for &access in order {
            let one = &memory.accesses[access];
            if !std::mem::replace(&mut missing[access], false) {
                return Err(format!("access {access} comes twice"));
            }
            let ended = one.returned.map(|end| (clock.time(end), end));
            if ended.is_some_and(|ended| ended < latest) {
                return Err(format!("access {access} comes after one that it precedes"));
            }
            let early = if one.reads() { allowed.earlier } else { 0 };
            let invoked = clock.time(one.invoked).saturating_sub(early);
            latest = latest.max((invoked, if early > 0 { 0 } else { one.invoked }));
            let mut last = made.iter().rev().take(allowed.lag + 1);
            if one.writes() {
                made.push(Source::Write(access));
            } else if !last.any(|source| *source == memory.sources[access]) {
                return Err(format!("access {access} is too stale"));
            }
        }
    }
    match memory.reads().chain(memory.writes()).find(|access| missing[*access]) {
        Some(access) => Err(format!("access {access} has no place")),
        None => Ok(()),
    }
}
