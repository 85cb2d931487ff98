//! The ordering algorithm behind k-atomicity: it orders clusters so that no read is too stale.
//!
//! A *cluster* is a write together with the reads that returned it, and a [`Span`] has its three
//! relevant times. If cluster A ends before cluster B begins, A is placed before B. If A ends
//! before the last invocation in B, A is placed before B, or at most `lag` positions after B. The
//! lag is 0 for linearizability, and k - 1 for k-atomicity.
//!
//! Clusters are placed from the first to the last. After each one, some others may be *urgent*:
//! they must follow within a number of places. When none is urgent, an *epoch* ends, and is never
//! undone. This is sound: if the rest can be placed at all, it can be placed after this epoch,
//! since moving an epoch's clusters to the front puts no others further apart. Golab, Hurwitz and
//! Li (ICDCS 2013) found this for k = 2, going backwards in time, and call it limited backtracking.
//! This module uses the idea for every k.
//!
//! * `lag` 0: there is no order if and only if two clusters must each come before the other
//!   (Gibbons and Korach, SIAM J. Comp. 1997). One sort and one pass take O(n log n) steps for n
//!   clusters.
//! * `lag` 1: after the first cluster of an epoch, at most one is urgent, so the next one is
//!   forced. An epoch tries its c possible first clusters, if c writes overlap. This takes
//!   O(n log n + c n) steps if epochs are short, and O(c n²) in the worst case.
//! * Larger lags: within an epoch every order is tried, with a cache of failures. In the worst case
//!   this is exponential in c and the lag, so there is a budget. No polynomial algorithm is known.

use std::collections::HashSet;

use seedbed_support::limit;
use seedbed_support::sorting::SortByInteger;

/// A time, with a tie-breaker for events at the same time.
pub type Moment = (u64, u64);

/// The three times of a cluster that constrain its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The invocation of the cluster's write.
    pub begins: Moment,
    /// The first return in the cluster, never before `begins`.
    pub ends: Moment,
    /// The last invocation in the cluster.
    pub needed: Moment,
}

/// The result of ordering clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Placed {
    /// The clusters in order.
    Order(Vec<usize>),
    /// No order satisfies the constraints.
    Never,
    /// The budget ran out.
    OutOfBudget,
}

/// Orders clusters with at most the given lag, within a step budget.
pub fn place(spans: &[Span], lag: usize, budget: u64) -> Placed {
    let mut names: Vec<usize> = (0..spans.len()).collect();
    names.sort_by_key(|name| (spans[*name].ends, spans[*name].begins));
    let spans: Vec<Span> = names.iter().map(|name| spans[*name]).collect();
    let urgent = urgent(&spans);
    let named = |order: Vec<usize>| order.into_iter().map(|item| names[item]).collect();
    if (0..spans.len()).all(|item| urgent[item].saturating_sub(item + 1) <= lag) {
        return Placed::Order(names);
    }
    if within(&spans).any(|many| many > lag) {
        return Placed::Never;
    }
    let mut by_begin: Vec<usize> = (0..spans.len()).collect();
    by_begin.sort_by_integer(|item| spans[*item].begins);
    let (ends, begins) = (List::new(0..spans.len()), List::new(by_begin.into_iter()));
    let mut epochs =
        Epochs { spans: &spans, urgent, lag, ends, begins, placed: Vec::new(), left: budget };
    while epochs.placed.len() < spans.len() {
        match epochs.next() {
            Some(true) => {}
            Some(false) => return Placed::Never,
            None => return Placed::OutOfBudget,
        }
    }
    Placed::Order(named(epochs.placed))
}

/// Two clusters that must each come before the other, for lag 0.
pub fn conflict(spans: &[Span]) -> Option<(usize, usize)> {
    let mut order: Vec<usize> = (0..spans.len()).collect();
    order.sort_unstable_by_key(|item| spans[*item].ends);
    // The clusters that are needed after everything that ended so far. Their `needed` times
    // increase.
    let mut long = std::collections::VecDeque::<usize>::new();
    for item in order {
        let Span { ends, needed, .. } = spans[item];
        while long.pop_front_if(|first| spans[*first].needed <= ends).is_some() {}
        if let Some(&first) = long.front().filter(|first| spans[**first].ends < needed) {
            return Some((first, item));
        }
        if long.back().is_none_or(|last| spans[*last].needed < needed) {
            long.push_back(item);
        }
    }
    None
}

/// For each span the number of spans that end before it is needed. The spans are sorted by their
/// ends.
fn urgent(spans: &[Span]) -> Vec<usize> {
    let before = |span: &Span| spans.partition_point(|other| other.ends < span.needed);
    spans.iter().map(before).collect()
}

/// For each span the number of others that lie between its end and the time when it is needed. They
/// must come after it, but not too late. Counted by a Fenwick tree.
fn within(spans: &[Span]) -> impl Iterator<Item = usize> + '_ {
    let mut begins: Vec<Moment> = spans.iter().map(|span| span.begins).collect();
    begins.sort_unstable();
    let mut sums = vec![0; spans.len() + 1];
    let mut by_need: Vec<&Span> = spans.iter().collect();
    by_need.sort_by_integer(|span| span.needed);
    let mut added = 0;
    by_need.into_iter().map(move |span| {
        while let Some(other) = spans.get(added).filter(|other| other.ends < span.needed) {
            let mut at = begins.partition_point(|begin| *begin < other.begins) + 1;
            while at < sums.len() {
                sums[at] += 1;
                at += at.isolate_lowest_one();
            }
            added += 1;
        }
        let mut at = begins.partition_point(|begin| *begin <= span.ends);
        let mut early = 0;
        while at > 0 {
            early += sums[at];
            at &= at - 1;
        }
        added - early
    })
}

/// A doubly linked list. Removed items are put back in reverse order.
struct List {
    /// The last entry of both vectors is the sentinel.
    next: Vec<usize>,
    before: Vec<usize>,
}

impl List {
    fn new(order: impl ExactSizeIterator<Item = usize>) -> List {
        let end = order.len();
        let (mut next, mut before) = (vec![end; end + 1], vec![end; end + 1]);
        let mut last = end;
        for item in order {
            (next[last], before[item]) = (item, last);
            last = item;
        }
        (next[last], before[end]) = (end, last);
        List { next, before }
    }

    fn take(&mut self, item: usize) {
        let (before, next) = (self.before[item], self.next[item]);
        (self.next[before], self.before[next]) = (next, before);
    }

    fn put_back(&mut self, item: usize) {
        let (before, next) = (self.before[item], self.next[item]);
        (self.next[before], self.before[next]) = (item, item);
    }

    fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        let end = self.next.len() - 1;
        let some = move |item: usize| (item != end).then_some(item);
        std::iter::successors(some(self.next[end]), move |item| some(self.next[*item]))
    }
}

/// The failed configurations: what the epoch had placed, and what its last clusters still wait for.
type Failed = HashSet<(Vec<usize>, Vec<usize>)>;

struct Epochs<'a> {
    /// The spans of the clusters, sorted by their ends. An item is an index into this slice.
    spans: &'a [Span],
    /// For each item, how many of the first items must come before it or soon after it.
    urgent: Vec<usize>,
    lag: usize,
    /// The unplaced items, ordered by end and by beginning.
    ends: List,
    begins: List,
    placed: Vec<usize>,
    left: u64,
}

impl Epochs<'_> {
    /// Places one epoch. False if that is impossible, `None` if the budget ran out.
    fn next(&mut self) -> Option<bool> {
        let start = self.placed.len();
        let mut failed = Failed::new();
        let mut choices = vec![self.open()];
        while let Some(open) = choices.last_mut() {
            let Some(item) = open.pop() else {
                choices.pop();
                if self.placed.len() > start {
                    // With a smaller lag the next cluster is forced, so no configuration occurs
                    // twice.
                    if self.lag > 1 {
                        failed.insert(self.configuration(start));
                    }
                    self.undo();
                }
                continue;
            };
            if limit::is_over(None) {
                return None;
            }
            let work = (self.placed.len() - start).min(self.lag) + 1;
            self.left = self.left.checked_sub(work as u64)?;
            self.put(item);
            if !self.is_in_time(start)
                || (self.lag > 1 && failed.contains(&self.configuration(start)))
            {
                self.undo();
            } else if self.is_over(start) {
                return Some(true);
            } else {
                choices.push(self.open());
            }
        }
        Some(false)
    }

    /// The clusters that may come next. The last one makes the fewest others urgent, and is tried
    /// first.
    fn open(&self) -> Vec<usize> {
        let Some(first) = self.ends.iter().next() else { return Vec::new() };
        let begun = |item: &usize| self.spans[*item].begins <= self.spans[first].ends;
        let mut open: Vec<usize> = self.begins.iter().take_while(begun).collect();
        open.sort_unstable_by_key(|item| std::cmp::Reverse((self.urgent[*item], *item)));
        open
    }

    fn put(&mut self, item: usize) {
        self.ends.take(item);
        self.begins.take(item);
        self.placed.push(item);
    }

    fn undo(&mut self) {
        let Some(item) = self.placed.pop() else { return };
        self.begins.put_back(item);
        self.ends.put_back(item);
    }

    /// The last items of the epoch, each with the number of places within which its urgent clusters
    /// must follow.
    fn recent(&self, start: usize) -> impl Iterator<Item = (usize, usize)> + '_ {
        self.placed[start..].iter().rev().copied().zip((0..=self.lag).rev())
    }

    fn is_in_time(&self, start: usize) -> bool {
        self.recent(start).all(|(item, places)| {
            let mut waiting = self.ends.iter().take_while(|other| *other < self.urgent[item]);
            waiting.nth(places).is_none()
        })
    }

    fn is_over(&self, start: usize) -> bool {
        let first = self.ends.iter().next();
        self.recent(start).all(|(item, _)| first.is_none_or(|first| first >= self.urgent[item]))
    }

    fn configuration(&self, start: usize) -> (Vec<usize>, Vec<usize>) {
        let mut placed = self.placed[start..].to_vec();
        placed.sort_unstable();
        (placed, self.recent(start).map(|(item, _)| self.urgent[item]).collect())
    }
}
