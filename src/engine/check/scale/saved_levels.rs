//! The levels of one search in a checkpoint: they are read, verified against the running program,
//! and added to.
//!
//! A level is used only after all queries that led to it gave the same answers again (`verifier`),
//! and the properties are evaluated again in each of its states (`properties`). If something
//! differs, the checkpoint is *refuted*: the search stops, and `resume` starts the check again.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use crate::check::Stop;
use crate::check::bfs::{Bfs, Block, Found};
use crate::check::state::shared::Shared;
use crate::check::worker::Worker;
use crate::world::{Instance, digest_of};

use super::checkpoint::Checkpoint;
use super::dictionary::{Dictionary, Foreign};
use super::link::Scale;
use super::packet::Packet;
use super::properties::{Properties, Scope};
use super::recorder::Recorder;
use super::run_file::{FileName, Frame};
use super::verifier::Verifier;

/// Why a level can't be used.
enum Unusable {
    /// A file can't be read, or is damaged.
    Failed(String),
    /// The level is not this program's.
    Stale(String),
}

pub(super) struct SavedLevels<'a> {
    scale: &'a Scale,
    shared: &'a Shared,
    checkpoint: &'a RefCell<Checkpoint>,
    recorder: Arc<Recorder>,
    /// The key of this search's levels in the checkpoint.
    search: u64,
    verifier: Verifier,
    properties: Properties<'a>,
    /// The ids of each file.
    files: HashMap<FileName, Foreign>,
    /// If the current level was read: those of its states that the checkpoint lists as candidate
    /// violations.
    listed: Option<HashSet<Vec<u8>>>,
    /// How many values of each table this process has written.
    written: Vec<usize>,
}

impl<'a> SavedLevels<'a> {
    /// Begins a search; `None` if it has no checkpoint.
    pub fn new(scale: &'a Scale, shared: &'a Shared) -> Option<Self> {
        let checkpoint = scale.checkpoint.as_ref()?;
        let recorder = scale.recorder.borrow().clone()?;
        // The log of a search is complete by itself, so it begins with the initial states.
        recorder.clear();
        shared.space.initial_states().for_each(drop);
        Some(SavedLevels {
            scale,
            shared,
            checkpoint,
            search: checkpoint.borrow_mut().begin_search(space_digest(shared)),
            verifier: Verifier::new(Arc::clone(&recorder)),
            recorder,
            properties: Properties::new(shared),
            files: HashMap::new(),
            listed: None,
            written: Vec::new(),
        })
    }

    /// Reads the successors of the current level, whose states are in `blocks`. Returns `None` if
    /// the search has to expand the level itself.
    pub fn read(
        &mut self,
        dictionary: &mut Dictionary,
        bfs: &Bfs,
        workers: &mut [Worker<'a>],
        blocks: &[Block],
    ) -> Option<Found> {
        if self.scale.is_refuted() {
            bfs.stop_as_nondeterministic(Stop::Io(REFUTED.to_owned()));
            return Some(Found::default());
        }
        let frames = match bfs.is_too_deep() {
            true => None,
            false => self.checkpoint.borrow_mut().next_level(self.search),
        };
        let Some(frames) = frames else {
            let listed = self.listed.take()?;
            if bfs.depth() <= 1 {
                // The search has begun again, and evaluates the initial states itself.
                return None;
            }
            let candidates = self.properties.candidates(bfs, workers, blocks, Scope::Reached);
            let compared = self.compare_candidates(&candidates, &listed);
            return (!self.all_accept(bfs, compared)).then(Found::default);
        };
        let mut found = Found::default();
        let loaded = self.learn(&frames, dictionary, &mut workers[0]).and_then(|()| {
            let candidates = self.properties.candidates(bfs, workers, blocks, Scope::Expanded);
            self.load(&frames, dictionary, &mut workers[0], bfs, &mut found)?;
            let ahead = found.ahead.iter().cloned().collect();
            let mut listed = self.listed.replace(ahead).unwrap_or_default();
            listed.extend(found.here.iter().map(|(_, packed)| packed.clone()));
            self.compare_candidates(&candidates, &listed)
        });
        self.all_accept(bfs, loaded);
        bfs.end_level();
        Some(found)
    }

    /// Verifies the queries of a level, and then takes its steps.
    fn learn(
        &mut self,
        frames: &[Frame],
        dictionary: &mut Dictionary,
        worker: &mut Worker<'_>,
    ) -> Result<(), Unusable> {
        for frame in frames.iter().filter(|frame| frame.is_first) {
            let packet = self.packet(frame)?;
            self.verifier.verify(&packet.queries).map_err(Unusable::Stale)?;
            let file = self.files.entry(frame.file).or_default();
            file.learn(&packet.table_delta);
            packet.expand_cache_misses(dictionary, file, worker);
        }
        dictionary.update(self.shared);
        Ok(())
    }

    /// Keeps the states of a level that this process owns.
    fn load(
        &mut self,
        frames: &[Frame],
        dictionary: &mut Dictionary,
        worker: &mut Worker<'_>,
        bfs: &Bfs,
        found: &mut Found,
    ) -> Result<(), Unusable> {
        let place @ (me, processes) = self.scale.place();
        for frame in frames {
            let packet = self.packet(frame)?;
            let file = self.files.entry(frame.file).or_default();
            packet.keep_states(dictionary, file, self.shared, Some(place), bfs, found);
            if frame.file.process % processes == me {
                bfs.count(packet.transitions);
                worker.adopt(packet.represented, packet.copies);
            }
        }
        match dictionary.nondeterminism {
            Some(_) => {
                Err(Unusable::Stale("this program does not reach all the saved states".into()))
            }
            None => Ok(()),
        }
    }

    fn packet(&self, frame: &Frame) -> Result<Packet, Unusable> {
        let bytes = frame.read(self.checkpoint.borrow().folder()).map_err(Unusable::Failed)?;
        postcard::from_bytes(&bytes).map_err(|_| Unusable::Stale("it can't be decoded".to_owned()))
    }

    /// Tests that the checkpoint lists each state that violates a property now.
    fn compare_candidates(
        &self,
        candidates: &[Vec<u8>],
        listed: &HashSet<Vec<u8>>,
    ) -> Result<(), Unusable> {
        let mut unlisted = candidates.iter().filter(|packed| !listed.contains(*packed));
        if unlisted.any(|packed| self.shared.is_broken(packed)) {
            return Err(Unusable::Stale("the result of a property has changed".to_owned()));
        }
        Ok(())
    }

    /// Whether no process has found the level stale. Otherwise the search stops in all of them.
    fn all_accept(&self, bfs: &Bfs, own: Result<(), Unusable>) -> bool {
        let stale = match own {
            Ok(()) => None,
            Err(Unusable::Stale(reason)) => Some(reason),
            Err(Unusable::Failed(reason)) => {
                self.scale.fail(reason);
                return false;
            }
        };
        let Some(reason) = self.scale.all(stale).into_iter().flatten().next() else { return true };
        self.scale.refute(reason);
        bfs.stop_as_nondeterministic(Stop::Io(REFUTED.to_owned()));
        false
    }

    /// The initial states that may violate a property. No step leads to them that would list them.
    pub fn initial_candidates(
        &mut self,
        bfs: &Bfs,
        workers: &mut [Worker<'a>],
        blocks: &[Block],
    ) -> Vec<Vec<u8>> {
        if bfs.depth() > 1 {
            return Vec::new();
        }
        self.properties.candidates(bfs, workers, blocks, Scope::Reached)
    }

    /// Adds a level to the checkpoint: a summary, and then its states in some packets.
    pub fn write(
        &mut self,
        dictionary: &Dictionary,
        summary: Packet,
        states: impl Iterator<Item = Packet>,
    ) {
        if !self.checkpoint.borrow().is_writing() {
            self.begin_run();
        }
        if self.scale.failure().is_some() {
            return;
        }
        let table_delta = dictionary.table_delta(self.shared, &mut self.written);
        let summary = Packet { table_delta, queries: self.recorder.take_unsaved(), ..summary };
        let frames = std::iter::once(summary).chain(states).map(|packet| packet.bytes());
        self.scale.fail_together(self.checkpoint.borrow_mut().write(self.search, frames));
    }

    /// Creates the files of all processes, that of process 0 first.
    fn begin_run(&self) {
        let mut checkpoint = self.checkpoint.borrow_mut();
        let is_first = self.scale.place().0 == 0;
        let claim = if is_first { Some(checkpoint.claim_run()) } else { None };
        let Some(claim) = self.scale.all(claim).swap_remove(0) else { return };
        let joined = match claim {
            Ok(claim) if !is_first => checkpoint.join_run(claim),
            claim => claim.map(drop),
        };
        self.scale.fail_together(joined);
    }
}

/// Why a search stops. No report has this reason, because the check starts again.
const REFUTED: &str = "the checkpoint is stale";

/// A digest of all that decides the levels of a search, except for the answers of its protocol.
fn space_digest(shared: &Shared) -> u64 {
    let instance = &*shared.instance;
    let (settings, prefix) = (instance.settings(), &instance.guide());
    let Instance { eager, history, properties, may_block, stopwatches, .. } = instance;
    let Instance { has_rare, counts_rare, servers, steady, ill_formed, .. } = instance;
    let world = (settings, eager, stopwatches, has_rare, counts_rare, servers, steady, ill_formed);
    let judged = (history, properties, may_block);
    let reductions = &shared.reductions;
    let reduced = (reductions.drops_dead, reductions.shows_budgets, reductions.merges_partitions);
    let reduced = (reduced, shared.evaluator.merges_histories());
    let search = (&shared.space, reduced, reductions.injected_bug, instance.stored_steps(prefix));
    digest_of(&format!("{world:?} {judged:?} {search:?}"))
}
