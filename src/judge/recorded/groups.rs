//! The groups of keys that a model has to check together, unless it is local.
//!
//! Only program order and synchronisation relate calls on different keys. In the graph with an edge
//! from one key to the next that a session uses, a contradiction lies within one strongly connected
//! component: the orders that explain the components can be concatenated in topological order. So
//! each component is a group. If sessions never return to an earlier key, as in a test with
//! `jepsen.independent`, no keys need to be checked together. If the check of a group reaches a
//! limit, the verdict is *unknown*.

use std::iter;
use std::time::Instant;

use seedbed_checkers::components::components;
use seedbed_support::sorting::SortByInteger;
use seedbed_support::{limit, memory_limit};

use super::part::{EVERY_INITIAL_VALUE, Part};
use crate::calls::Calls;
use crate::model::Model;
use crate::verdict::{NO_TIME, Vacuous, Verdict};

/// What `--key-by-key` does not check.
pub(super) const LEFT_OUT: &str = "the order of each session's calls on different keys";

/// The most combinations of the keys' unknown initial values that are tried.
const MOST_COMBINATIONS: usize = 64;

/// Several keys that are checked together.
pub(super) struct Group<'a> {
    /// The keys, each with its index among all parts of the history.
    members: Vec<(usize, &'a Part<'a>)>,
    /// The calls on these keys, with the first initial value of each.
    pub calls: Calls<'a>,
}

/// Which keys of a history are checked together.
#[derive(Default)]
pub(super) struct Groups<'a> {
    pub all: Vec<Group<'a>>,
    /// For each part the index of its group. It is empty if there are no groups.
    of_part: Vec<Option<usize>>,
    /// Whether there are no groups only because the user has asked for that.
    pub is_key_by_key: bool,
}

impl<'a> Groups<'a> {
    /// The groups of a history's keys.
    pub fn of(parts: &'a [Part<'a>]) -> Self {
        let component = components_of(parts);
        let mut keys = Vec::from_iter(0..parts.len());
        keys.sort_by_integer(|key| u64::from(component[*key]));
        let mut groups = Groups { of_part: vec![None; parts.len()], ..Groups::default() };
        for keys in keys.chunk_by(|one, next| component[*one] == component[*next]) {
            if keys.len() > 1 {
                keys.iter().for_each(|key| groups.of_part[*key] = Some(groups.all.len()));
                let members = Vec::from_iter(keys.iter().map(|key| (*key, &parts[*key])));
                let calls = together(&members, &vec![0; keys.len()]);
                groups.all.push(Group { members, calls });
            }
        }
        groups
    }

    /// No groups, although the models may need some.
    pub fn key_by_key() -> Self {
        Groups { is_key_by_key: true, ..Groups::default() }
    }

    /// The groups that a model needs.
    pub fn for_model(&self, model: &Model) -> &[Group<'a>] {
        if model.is_local() { &[] } else { &self.all }
    }

    /// The group within which a model checks a part, unless it checks the part alone.
    pub fn with_part(&self, model: &Model, part: usize) -> Option<&Group<'a>> {
        self.for_model(model).get((*self.of_part.get(part)?)?)
    }

    /// Whether the verdict *holds* of a model leaves something out.
    pub fn weaken(&self, model: &Model) -> bool {
        self.is_key_by_key && !model.is_local()
    }
}

/// For each key its strongly connected component.
fn components_of(parts: &[Part<'_>]) -> Vec<u32> {
    let mut calls = Vec::new();
    for (key, part) in (0_u32..).zip(parts) {
        let subject = part.calls[0].subject();
        for call in (0..subject.size()).map(|call| subject.call(call)) {
            // A lock may order the calls on any keys.
            if call.sync.is_some() {
                return vec![0; parts.len()];
            }
            calls.push((call.session, call.invoked, key));
        }
    }
    calls.sort_unstable();
    let mut next = vec![Vec::new(); parts.len()];
    for (&(session, _, from), &(other, _, to)) in calls.iter().zip(calls.iter().skip(1)) {
        if session == other && from != to {
            next[from as usize].push(to);
        }
    }
    components(parts.len(), |key| next[key as usize].iter().copied())
}

/// The calls on some keys, given the index of each key's initial value.
fn together<'a>(members: &[(usize, &'a Part<'a>)], initial: &[usize]) -> Calls<'a> {
    let mut keys = Vec::new();
    for (&(_, part), &initial) in members.iter().zip(initial) {
        let key = part.key.as_deref().expect("each of several parts has a key");
        keys.push((key, &part.calls[initial]));
    }
    Calls::together(&keys)
}

impl Group<'_> {
    /// Why the verdict *holds* says nothing about any of these keys, if that is so.
    pub fn vacuity(&self, model: &Model) -> Option<Vacuous> {
        let mut reasons = self.members.iter().map(|(_, part)| part.vacuity(Some(model)));
        let first = reasons.next()??;
        reasons.all(|reason| reason.is_some()).then_some(first)
    }

    /// Judges the keys together. For each part of the history, `likely` has the index of an initial
    /// value with which it does not violate the model by itself.
    pub fn judge(
        &self,
        model: &Model,
        likely: &[usize],
        budget: u64,
        until: Option<Instant>,
    ) -> Verdict {
        let judge = |calls: &Calls<'_>| match limit::is_over(until) {
            true => Verdict::unknown(NO_TIME),
            false => model.judge(calls, budget),
        };
        let choices = self.members.iter().map(|(_, part)| part.calls.len());
        let mut verdict = match choices.fold(1, usize::saturating_mul) {
            1 => judge(&self.calls),
            count => memory_limit::without_announcements(|| {
                self.judge_combinations(count, likely, &judge)
            }),
        };
        if let Verdict::Unknown(unknown) = &mut verdict {
            let keys = self.members.len();
            unknown.explanation = format!("for {keys} keys together, {}", unknown.explanation);
        }
        verdict
    }

    /// Judges keys that have `count` combinations of initial values.
    fn judge_combinations(
        &self,
        count: usize,
        likely: &[usize],
        judge: &dyn Fn(&Calls<'_>) -> Verdict,
    ) -> Verdict {
        let likely = Vec::from_iter(self.members.iter().map(|(index, _)| likely[*index]));
        let others = (1..count.min(MOST_COMBINATIONS)).map(|number| self.combination(number));
        let mut undecided = (count > MOST_COMBINATIONS).then(|| {
            Verdict::unknown(format!(
                "only {MOST_COMBINATIONS} combinations of initial values are tried, and none of \
                 them is known to explain the history: give the values with `--initial`"
            ))
        });
        for initial in iter::once(likely).chain(others) {
            match judge(&together(&self.members, &initial)) {
                Verdict::Violated(_) => (),
                unknown @ Verdict::Unknown(_) => undecided = undecided.or(Some(unknown)),
                decided => return decided,
            }
        }
        match judge(&self.calls) {
            Verdict::Violated(mut core) => undecided.unwrap_or_else(|| {
                core.explanation.insert(0, EVERY_INITIAL_VALUE.to_owned());
                Verdict::Violated(core)
            }),
            other => other,
        }
    }

    /// For each key the index of its initial value in the combination with this number.
    fn combination(&self, mut number: usize) -> Vec<usize> {
        let mut initial = Vec::new();
        for (_, part) in &self.members {
            initial.push(number % part.calls.len());
            number /= part.calls.len();
        }
        initial
    }
}
