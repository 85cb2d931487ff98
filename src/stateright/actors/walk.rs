//! Random walks: one path of the model for each seed, by stateright's own rules. A walk depends
//! only on its seed, because stateright lists actions in a fixed order. A walk that violates a
//! property can be saved as the text of its actions, and shrunk by removing actions.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::Range;
use std::path::Path;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use seedbed_support::delta::leave_out;
use seedbed_traces::BadTrace;
use serde::{Deserialize, Serialize};
use stateright::actor::ActorModelState;
use stateright::{Expectation, Model};

use crate::process;

use super::{Acting, ActionOf, Actors, Past};

/// The version of the file format for walks.
const VERSION: u64 = 1;

/// A random walk through a model: the path of one seed, or a shrunk path with the same violation.
#[doc(alias = "random walk")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Walk<T> {
    /// The seed that generated the walk.
    pub seed: u64,
    /// The name of the property that the walk violates, if any.
    pub broken: Option<&'static str>,
    /// The actions of the walk, for stateright's `Path::from_actions`.
    pub actions: Vec<T>,
}

/// The result of [`Actors::simulate`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Walked<T> {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The total number of steps.
    pub steps: u64,
    /// The `sometimes` properties that were reached.
    pub seen: BTreeSet<&'static str>,
    /// The first walk that violates a property.
    pub broken: Option<Walk<T>>,
}

/// A walk on disk.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Saved {
    version: u64,
    seed: u64,
    broken: Option<String>,
    actions: Vec<String>,
}

impl<A: Acting, C, H: Past> Actors<A, C, H> {
    /// Runs one random walk of at most `steps` steps for each seed. Stops at the first violation.
    pub fn simulate(&self, seeds: Range<u64>, steps: usize) -> Walked<ActionOf<A>> {
        let mut walked = Walked { seeds: 0, steps: 0, seen: BTreeSet::new(), broken: None };
        for seed in seeds.take_while(|_| !process::interrupted()) {
            let walk = self.walk(seed, steps, &mut walked.seen);
            walked.seeds += 1;
            walked.steps += walk.actions.len() as u64;
            if walk.broken.is_some() {
                walked.broken = Some(walk);
                break;
            }
        }
        walked
    }

    fn walk(
        &self,
        seed: u64,
        steps: usize,
        seen: &mut BTreeSet<&'static str>,
    ) -> Walk<ActionOf<A>> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut walk = Walk { seed, broken: None, actions: Vec::new() };
        let mut starts = self.model.init_states();
        starts.retain(|start| Model::within_boundary(&self.model, start));
        let Some(mut system) = starts.pop() else { return walk };
        let mut judge = Judge::new(self);
        let mut actions = Vec::new();
        loop {
            walk.broken = judge.broken_by(&system, seen);
            if walk.broken.is_some() || walk.actions.len() >= steps {
                return walk;
            }
            self.model.actions(&system, &mut actions);
            let may_end = loop {
                if actions.is_empty() {
                    break true;
                }
                let n = ((u128::from(rng.next_u64()) * actions.len() as u128) >> 64) as usize;
                let action = actions.swap_remove(n);
                if let Some(next) = self.after(&system, &action) {
                    system = next;
                    walk.actions.push(action);
                    break false;
                }
            };
            if may_end {
                walk.broken = judge.never_met();
                return walk;
            }
            actions.clear();
        }
    }

    /// The state after an enabled action; `None` if it changes nothing or leaves the model's
    /// boundary.
    fn after(
        &self,
        system: &ActorModelState<A, H>,
        action: &ActionOf<A>,
    ) -> Option<ActorModelState<A, H>> {
        let next = self.model.next_state(system, action.clone());
        next.filter(|next| Model::within_boundary(&self.model, next))
    }

    /// Shrinks a walk by removing actions, as long as it still violates the property. A walk that
    /// violates an `eventually` property is returned unchanged.
    pub fn shrink(&self, walk: &Walk<ActionOf<A>>) -> Walk<ActionOf<A>> {
        let mut smallest = walk.clone();
        let Some(broken) = walk.broken else { return smallest };
        let is_that = |other: &str| other == broken;
        let mut properties = self.model.properties.iter();
        let property = properties.find(|property| is_that(property.name));
        if property.is_none_or(|property| property.expectation != Expectation::Always) {
            return smallest;
        }
        let mut before = usize::MAX;
        while smallest.actions.len() < before {
            before = smallest.actions.len();
            let count = |actions: &Vec<_>| actions.len();
            leave_out(&mut smallest.actions, (1, usize::MAX), count, |actions, run| {
                let kept = actions[..run.start].iter().chain(&actions[run.end..]);
                if let Some(fewer) = self.lenient_replay(kept, broken) {
                    *actions = fewer;
                }
            });
        }
        smallest
    }

    /// The actions that were enabled in this order, up to the violation.
    fn lenient_replay<'a>(
        &self,
        actions: impl Iterator<Item = &'a ActionOf<A>>,
        broken: &str,
    ) -> Option<Vec<ActionOf<A>>>
    where
        A: 'a,
    {
        let mut properties = self.model.properties.iter();
        let property = properties.find(|property| property.name == broken)?;
        let mut system = self.model.init_states().pop()?;
        let (mut taken, mut enabled) = (Vec::new(), Vec::new());
        for action in actions {
            enabled.clear();
            self.model.actions(&system, &mut enabled);
            let is_enabled = enabled.contains(action);
            let Some(next) = is_enabled.then(|| self.after(&system, action)).flatten() else {
                continue;
            };
            system = next;
            taken.push(action.clone());
            if !(property.condition)(&self.model, &system) {
                return Some(taken);
            }
        }
        None
    }

    /// Reads a walk of this model from a file.
    ///
    /// # Errors
    /// If the file can't be read, is malformed, or has no walk of this model.
    pub fn read_walk(&self, path: &Path) -> Result<Walk<ActionOf<A>>, BadTrace> {
        let file = path.display().to_string();
        let text = std::fs::read_to_string(path);
        let text = text.map_err(|error| BadTrace::Unreadable(file.clone(), error))?;
        let saved: Result<Saved, _> = serde_json::from_str(&text);
        let saved = saved.map_err(|error| BadTrace::Malformed {
            file: file.clone(),
            line: error.line(),
            reason: error.to_string(),
        })?;
        let malformed = |reason| Err(BadTrace::Malformed { file, line: 1, reason });
        if saved.version != VERSION {
            return malformed(format!(
                "the walk has format version {}, not {VERSION}",
                saved.version
            ));
        }
        let mut names = self.model.properties.iter().map(|property| property.name);
        let broken = saved.broken.as_ref().map(|broken| names.find(|name| name == broken));
        let Some(broken) = broken.map_or(Some(None), |found| found.map(Some)) else {
            return malformed(format!("the model has no property {:?}", saved.broken));
        };
        let mut walk = Walk { seed: saved.seed, broken, actions: Vec::new() };
        let mut system = self.model.init_states().pop();
        for (step, words) in saved.actions.into_iter().enumerate() {
            let steps = system.iter().flat_map(|system| self.model.next_steps(system));
            let found = steps.into_iter().find(|(action, _)| format!("{action:?}") == words);
            let (action, next) = found.ok_or(BadTrace::Disabled { step, action: words })?;
            walk.actions.push(action);
            system = Some(next);
        }
        Ok(walk)
    }
}

impl<T: Debug> Walk<T> {
    /// Writes the walk to a file. The file is replaced atomically.
    ///
    /// # Errors
    /// If the folder or the file can't be written.
    pub fn write(&self, path: &Path) -> std::io::Result<()> {
        let actions = self.actions.iter().map(|action| format!("{action:?}")).collect();
        let broken = self.broken.map(str::to_owned);
        let saved = Saved { version: VERSION, seed: self.seed, broken, actions };
        let json = serde_json::to_string_pretty(&saved).expect("a walk is plain data");
        crate::process::replace_file(path, &(json + "\n"))
    }
}

/// Judges the states of one walk.
struct Judge<'a, A: Acting, C, H: Past> {
    actors: &'a Actors<A, C, H>,
    /// The last history. Properties that read only the history were judged for it.
    history: Option<H>,
    /// For each property, whether its condition was ever true.
    is_met: Vec<bool>,
}

impl<'a, A: Acting, C, H: Past> Judge<'a, A, C, H> {
    fn new(actors: &'a Actors<A, C, H>) -> Self {
        Judge { actors, history: None, is_met: vec![false; actors.model.properties.len()] }
    }

    /// The property that a state violates.
    fn broken_by(
        &mut self,
        system: &ActorModelState<A, H>,
        seen: &mut BTreeSet<&'static str>,
    ) -> Option<&'static str> {
        let Actors { model, by_history, .. } = self.actors;
        let is_known = self.history.as_ref() == Some(&system.history);
        for (n, property) in model.properties.iter().enumerate() {
            let name = property.name;
            let is_decided = match property.expectation {
                Expectation::Always => false,
                Expectation::Sometimes => seen.contains(name),
                Expectation::Eventually => self.is_met[n],
            };
            if is_decided || is_known && by_history.contains(name) {
                continue;
            }
            self.is_met[n] = (property.condition)(model, system);
            match property.expectation {
                Expectation::Always if !self.is_met[n] => return Some(name),
                Expectation::Sometimes if self.is_met[n] => drop(seen.insert(name)),
                _ => {}
            }
        }
        if !is_known {
            self.history = Some(system.history.clone());
        }
        None
    }

    /// The `eventually` property that was never true, if the walk has ended.
    fn never_met(&self) -> Option<&'static str> {
        let mut properties = self.actors.model.properties.iter().zip(&self.is_met);
        let never = properties.find(|(property, is_met)| {
            property.expectation == Expectation::Eventually && !**is_met
        });
        never.map(|(property, _)| property.name)
    }
}
