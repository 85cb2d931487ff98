//! The search of a model. Like stateright's, it ends when a path has decided every property that a
//! path can decide, or when there are no new states.

use std::collections::{BTreeMap, HashSet};
use std::time::Instant;

use stateright::{Expectation, Model};

use crate::check::CheckOptions;
use crate::check::bfs::{Bfs, omission};

use super::worker::{Shared, Worker};
use super::{Acting, ActionOf, Actors, Discovery, Found, Past, eventually};

/// A running search.
struct Search<'a, A: Acting, C, H: Past> {
    shared: &'a Shared<'a, A, C, H>,
    bfs: Bfs,
    workers: Vec<Worker<'a, A, C, H>>,
    /// The number of distinct histories in the levels that count.
    histories: usize,
    discoveries: BTreeMap<&'static str, Discovery<ActionOf<A>>>,
}

/// Checks every reachable state of a model, unless a limit stops the search.
pub fn check<A: Acting, C: Sync, H: Past>(
    actors: &Actors<A, C, H>,
    options: CheckOptions,
) -> Found<ActionOf<A>> {
    check_for(actors, options, vec![true; actors.model.properties.len()])
}

/// Searches a model until these properties are decided.
fn check_for<A: Acting, C: Sync, H: Past>(
    actors: &Actors<A, C, H>,
    options: CheckOptions,
    wanted: Vec<bool>,
) -> Found<ActionOf<A>> {
    let begin = Instant::now();
    let shared = Shared::new(actors);
    let mut starts = actors.model.init_states();
    starts.retain(|start| Model::within_boundary(&actors.model, start));
    let workers = (0..options.threads.max(1)).map(|_| Worker::new(&shared, wanted.clone()));
    let mut search = Search {
        shared: &shared,
        bfs: Bfs::new(options, starts.iter().map(|start| shared.record_of(start))),
        workers: workers.collect(),
        histories: 0,
        discoveries: BTreeMap::new(),
    };
    let limit = search.run(options.fingerprints);
    let is_open = &search.workers[0].is_open;
    if options.fingerprints && is_open.contains(&false) {
        // Fingerprints can't be traced back, so an exact search finds the paths again.
        let found = is_open.iter().map(|is_open| !is_open).collect();
        let exact = CheckOptions { fingerprints: false, ..options };
        search.discoveries = check_for(actors, exact, found).discoveries;
    }
    let incomplete = limit.or_else(|| search.eventually(actors, options));
    let incomplete = incomplete.or_else(|| options.fingerprints.then(|| search.omission()));
    let counts = search.bfs.counts();
    Found {
        states: counts.states,
        transitions: counts.transitions,
        depth: search.bfs.depth(),
        histories: search.histories,
        seconds: begin.elapsed().as_secs_f64(),
        incomplete,
        properties: actors
            .model
            .properties
            .iter()
            .map(|p| (p.name, p.expectation.clone()))
            .collect(),
        discoveries: search.discoveries,
    }
}

impl<A: Acting, C: Sync, H: Past> Search<'_, A, C, H> {
    /// Runs until there are no new states, all properties are decided, or a limit stops the search.
    /// Returns the reason if it stopped early.
    fn run(&mut self, by_fingerprint: bool) -> Option<String> {
        self.commit_counts();
        loop {
            let mut found = self.bfs.expand(&mut self.workers);
            let limit = self.bfs.cut_short(&self.workers[0], &mut found);
            let unreplayable = self.decide(found.here, by_fingerprint);
            if self.bfs.is_whole() {
                self.commit_counts();
            }
            if unreplayable.is_some() || limit.is_some() {
                return limit.map(|stop| stop.to_string()).or(unreplayable);
            }
            if self.bfs.is_done() {
                return None;
            }
            let is_open = &self.workers[0].is_open;
            if !is_open.is_empty() && !is_open.contains(&true) {
                return Some("every property is decided".to_owned());
            }
            self.bfs.next_level();
        }
    }

    /// Counts everything that was found so far.
    fn commit_counts(&mut self) {
        let mut names = self.shared.names.write().expect("no thread panics with names");
        names.commit_counts();
        self.histories = names.histories.values().len();
    }

    /// The probability of an error, for a search by fingerprint.
    fn omission(&self) -> String {
        let likely = omission(self.bfs.counts().states);
        format!("states may be missing, with a probability of at most {likely:.1e}")
    }

    /// Decides the `eventually` properties. Returns the limit that stopped it, if any.
    fn eventually(&mut self, actors: &Actors<A, C, H>, options: CheckOptions) -> Option<String> {
        let properties = self.shared.model().properties.iter().enumerate();
        for (n, property) in properties {
            if self.workers[0].is_open[n] && property.expectation == Expectation::Eventually {
                match eventually::never(actors, n, options) {
                    Ok(Some(found)) => drop(self.discoveries.insert(property.name, found)),
                    Ok(None) => {}
                    Err(reason) => return Some(reason.to_string()),
                }
            }
        }
        None
    }

    /// Finds paths for the properties that states of the last level decide. Returns an error if a
    /// path can't be replayed.
    fn decide(&mut self, decisive: Vec<(usize, Vec<u8>)>, by_fingerprint: bool) -> Option<String> {
        let mut goals: BTreeMap<usize, HashSet<Vec<u8>>> = BTreeMap::new();
        for (property, record) in decisive {
            goals.entry(property).or_default().insert(record);
        }
        let mut broken = None;
        for (n, goals) in goals {
            self.workers.iter_mut().for_each(|worker| worker.is_open[n] = false);
            if by_fingerprint {
                continue;
            }
            let name = self.shared.model().properties[n].name;
            if let Some(actions) = self.shortest(goals) {
                self.discoveries.insert(name, Discovery { actions, cycle: Vec::new() });
            } else {
                broken = Some(format!("`{name}` is decided by a path that can't be replayed"));
            }
        }
        broken
    }

    /// The first of the shortest paths to one of these states of the last level; `None` if
    /// stateright can't replay it, because an actor is not pure.
    fn shortest(&mut self, goals: HashSet<Vec<u8>>) -> Option<Vec<ActionOf<A>>> {
        let (shared, model) = (self.shared, self.shared.model());
        let steps = |system: Option<&_>| -> Vec<(Option<ActionOf<A>>, _)> {
            match system {
                Some(system) => {
                    let steps = model.next_steps(system).into_iter();
                    steps.map(|(action, next)| (Some(action), next)).collect()
                }
                None => model.init_states().into_iter().map(|start| (None, start)).collect(),
            }
        };
        let record_of = |system: &_| shared.record_of(system);
        let level = self.bfs.depth() - 1;
        let path =
            self.bfs.shortest(&mut self.workers, level, goals, steps, record_of, &mut |it| it)?;
        Some(path.into_iter().flatten().collect())
    }
}
