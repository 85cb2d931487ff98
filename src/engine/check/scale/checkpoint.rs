//! The folder of a checkpoint: which of its levels a search resumes, and where it adds its own.
//!
//! A *run* is one start of the processes. Each process appends the levels that it has finished to
//! a file of its own (`run_file`), and a level counts if all files of its run have it.
//!
//! Runs need no lock, even if they use one folder at the same time. Process 0 claims a run's
//! number by creating its file, which only one process can do. The header names the levels of
//! earlier runs that the run continues, and no run changes the files of another one.

use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};

use seedbed_support::small::SmallSet;
use serde::{Deserialize, Serialize};

use super::program::Program;
use super::run_file::{FORMAT, FileName, Frame, Header, Reader, Segment, Writer};

/// A level that all files of its run have.
#[derive(Clone, Debug)]
struct Level {
    run: usize,
    search: u64,
    frames: Vec<Frame>,
}

/// The file of one process in an earlier run.
struct SavedFile {
    header: Header,
    /// The frames of each of its complete levels.
    levels: Vec<Vec<Frame>>,
}

/// The run that process 0 has claimed for all processes.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Claim {
    run: usize,
    id: u64,
}

/// Decides whether other words for a search describe an earlier form of the same search. It is also
/// told whether the running executable wrote them.
type IsOutdated<'a> = &'a dyn Fn(&str, bool) -> bool;

/// The saved levels of one check, from which it can resume. All processes of the check must see the
/// same folder.
#[derive(Debug)]
pub struct Checkpoint {
    folder: PathBuf,
    search: String,
    /// The number of this process, and how many there are.
    process: usize,
    processes: usize,
    /// How many runs the folder had when it was opened.
    runs: usize,
    /// The levels of earlier runs, and how many of them this run has read or skipped.
    levels: Vec<Level>,
    taken: usize,
    /// How many searches have begun.
    searches: usize,
    /// The file of this process, once it has begun to write.
    writer: Option<Writer>,
    /// Why the levels of earlier runs were discarded, if they were.
    stale: Option<String>,
}

impl Checkpoint {
    /// Creates an empty checkpoint in `folder`.
    ///
    /// `search` is any text that identifies what is checked. `place` is the index of this process
    /// and the number of processes.
    ///
    /// # Errors
    /// If the folder can't be created, or already has a checkpoint.
    pub fn create(folder: &Path, search: &str, place: (usize, usize)) -> Result<Self, String> {
        fs::create_dir_all(folder)
            .map_err(|error| format!("{} can't be created: {error}", folder.display()))?;
        let checkpoint = Checkpoint::empty(folder, search, place);
        if !checkpoint.files()?.is_empty() {
            let folder = folder.display();
            return Err(format!(
                "{folder} already has a checkpoint: continue it with `--resume`, or remove it"
            ));
        }
        Ok(checkpoint)
    }

    /// Opens an existing checkpoint, to which the search adds more levels.
    ///
    /// The arguments are those of [`create`](Self::create). The search verifies each saved level
    /// against the running program. If the checkpoint is stale, the search starts again, and
    /// [`Scale::stale`](super::Scale::stale) says why.
    ///
    /// # Errors
    /// If the folder has no checkpoint, or the checkpoint is damaged or belongs to another search.
    pub fn resume(folder: &Path, search: &str, place: (usize, usize)) -> Result<Self, String> {
        Checkpoint::resume_with(folder, search, place, &|_, _| false)
    }

    /// Opens an existing checkpoint, as `resume` does. If the checkpoint describes its search in
    /// other words, and `is_outdated` accepts them, it is stale instead of an error.
    #[doc(hidden)]
    pub fn resume_with(
        folder: &Path,
        search: &str,
        place: (usize, usize),
        is_outdated: IsOutdated<'_>,
    ) -> Result<Self, String> {
        let mut checkpoint = Checkpoint::empty(folder, search, place);
        let files = checkpoint.files()?;
        let Some(last) = files.last() else {
            return Err(format!("{} has no checkpoint", folder.display()));
        };
        checkpoint.runs = last.run + 1;
        checkpoint.choose_run(&files, is_outdated)?;
        Ok(checkpoint)
    }

    fn empty(folder: &Path, search: &str, (process, processes): (usize, usize)) -> Self {
        Checkpoint {
            folder: folder.to_owned(),
            search: search.to_owned(),
            process,
            processes,
            runs: 0,
            levels: Vec::new(),
            taken: 0,
            searches: 0,
            writer: None,
            stale: None,
        }
    }

    /// Returns the number of levels that earlier runs have saved, and the number of those runs.
    pub fn size(&self) -> (usize, usize) {
        (self.levels.len(), self.runs)
    }

    fn files(&self) -> Result<SmallSet<FileName>, String> {
        let entries = fs::read_dir(&self.folder)
            .map_err(|error| format!("{} can't be read: {error}", self.folder.display()))?;
        let name = |entry: fs::DirEntry| FileName::parse(entry.file_name().to_str()?);
        Ok(entries.flatten().filter_map(name).collect())
    }

    /// Takes the levels of the latest run of this search and this program that has any.
    fn choose_run(
        &mut self,
        files: &SmallSet<FileName>,
        is_outdated: IsOutdated<'_>,
    ) -> Result<(), String> {
        let mut other_search = None;
        let mut has_own_run = false;
        for name in files.iter().rev() {
            let Some(Reader { header, .. }) = Reader::open(&self.folder, *name)? else { continue };
            let difference = program_difference(&header);
            if header.search != self.search && !is_outdated(&header.search, difference.is_none()) {
                let (path, own) = (name.path(&self.folder), &self.search);
                let refusal = format!(
                    "belongs to the search `{}`, but this search is `{own}`",
                    header.search
                );
                other_search.get_or_insert(format!("{} {refusal}", path.display()));
            } else if header.search != self.search || difference.is_some() {
                self.stale.get_or_insert(difference.unwrap_or(SCENARIO_CHANGED.to_owned()));
            } else {
                has_own_run = true;
                let own = Segment { run: name.run, levels: self.levels_of(name.run)?.len() };
                if own.levels > 0 {
                    self.stale = None;
                    return self.adopt(&[&header.base[..], &[own]].concat());
                }
            }
        }
        match other_search {
            Some(refusal) if !has_own_run && self.stale.is_none() => Err(refusal),
            _ => Ok(()),
        }
    }

    /// The levels that all files of a run have.
    fn levels_of(&self, run: usize) -> Result<Vec<Level>, String> {
        let mut files: Vec<SavedFile> = Vec::new();
        for name in self.files()?.into_iter().filter(|name| name.run == run) {
            let Some(reader) = Reader::open(&self.folder, name)? else { continue };
            let (path, header) = (name.path(&self.folder), &reader.header);
            if header.process != name.process {
                let process = header.process;
                return Err(format!("{} belongs to process {process}", path.display()));
            } else if files.first().is_some_and(|first| first.header.id != header.id) {
                return Err(format!("{} belongs to another run", path.display()));
            } else if program_difference(header).is_some() {
                // The processes of this run were different builds.
                return Ok(Vec::new());
            }
            files.push(SavedFile { header: header.clone(), levels: reader.levels()? });
        }
        let processes = files.first().map_or(1, |first| first.header.processes);
        let is_missing = |process: &usize| files.iter().all(|file| file.header.process != *process);
        if let Some(process) = (0..processes).find(is_missing) {
            // All processes create their files before any writes a level. If the run is under way,
            // the missing file may have appeared since the folder was listed.
            let name = FileName { run, process };
            let has_levels = files.iter().any(|file| !file.levels.is_empty());
            if has_levels && Reader::open(&self.folder, name)?.is_none() {
                return Err(format!("{} is missing or empty", name.path(&self.folder).display()));
            }
            return Ok(Vec::new());
        }
        let level = |index: usize| {
            let parts = files.iter().map(|file| file.levels.get(index).cloned());
            let frames = parts.collect::<Option<Vec<_>>>()?.concat();
            Some(Level { run, search: frames.first()?.search(), frames })
        };
        Ok((0..).map_while(level).collect())
    }

    /// The levels of earlier runs that this run resumes, run by run.
    pub(super) fn segments(&self) -> Vec<Segment> {
        let runs = self.levels.chunk_by(|one, other| one.run == other.run);
        runs.map(|levels| Segment { run: levels[0].run, levels: levels.len() }).collect()
    }

    /// Resumes exactly these levels.
    pub(super) fn adopt(&mut self, segments: &[Segment]) -> Result<(), String> {
        self.levels.clear();
        for segment in segments {
            let levels = self.levels_of(segment.run)?;
            let Some(levels) = levels.get(..segment.levels) else {
                let (folder, run) = (self.folder.display(), segment.run);
                return Err(format!("{folder} is damaged: it lacks files or levels of run {run}"));
            };
            self.levels.extend_from_slice(levels);
        }
        Ok(())
    }

    /// Whether a search has begun with this checkpoint.
    pub(super) fn is_in_use(&self) -> bool {
        self.searches > 0
    }

    /// Gives up all levels. The next level that is written begins a run without a base.
    pub(super) fn discard(&mut self, reason: String) {
        self.levels.clear();
        self.taken = 0;
        self.searches = 0;
        self.writer = None;
        self.stale = Some(reason);
    }

    /// Why the levels of earlier runs were discarded, if they were.
    pub(super) fn stale(&self) -> Option<&str> {
        self.stale.as_deref()
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Begins the next search of a check, and returns the key of its levels. `space` is a digest of
    /// what it searches.
    pub(super) fn begin_search(&mut self, space: u64) -> u64 {
        let search = space.wrapping_add(self.searches as u64);
        // An earlier run may have taken the previous search deeper than this run did.
        match self.levels[self.taken..].iter().position(|level| level.search == search) {
            Some(skipped) => self.taken += skipped,
            None if self.searches == 0 && !self.levels.is_empty() => {
                self.discard(SCENARIO_CHANGED.to_owned());
            }
            None => (),
        }
        self.searches += 1;
        search
    }

    /// The frames of the next level of a search, if an earlier run has it.
    pub(super) fn next_level(&mut self, search: u64) -> Option<Vec<Frame>> {
        let level = self.levels.get(self.taken).filter(|level| level.search == search)?;
        self.taken += 1;
        Some(level.frames.clone())
    }

    /// Whether this process has a file to which it adds levels.
    pub(super) fn is_writing(&self) -> bool {
        self.writer.is_some()
    }

    /// Claims the number of a new run by creating the file of process 0.
    pub(super) fn claim_run(&mut self) -> Result<Claim, String> {
        let run = self.files()?.last().map_or(0, |name| name.run + 1);
        let mut claim = Claim { run, id: RandomState::new().hash_one(std::process::id()) };
        loop {
            match self.create_file(claim) {
                Ok(()) => return Ok(claim),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => claim.run += 1,
                Err(error) => return Err(unwritable(&self.own_path(claim), &error)),
            }
        }
    }

    /// Creates the file of another process of that run.
    pub(super) fn join_run(&mut self, claim: Claim) -> Result<(), String> {
        self.create_file(claim).map_err(|error| unwritable(&self.own_path(claim), &error))
    }

    fn own_path(&self, claim: Claim) -> PathBuf {
        FileName { run: claim.run, process: self.process }.path(&self.folder)
    }

    fn create_file(&mut self, claim: Claim) -> io::Result<()> {
        // The new levels follow those that were taken. Later ones belong to later searches.
        self.levels.truncate(self.taken);
        let header = Header {
            format: FORMAT,
            search: self.search.clone(),
            program: Program::running(),
            id: claim.id,
            processes: self.processes,
            process: self.process,
            base: self.segments(),
        };
        self.writer = Some(Writer::create(self.own_path(claim), &header)?);
        Ok(())
    }

    /// Adds a level of a search, of one frame or more. It is on the disk when this returns.
    pub(super) fn write(
        &mut self,
        search: u64,
        frames: impl Iterator<Item = Vec<u8>>,
    ) -> Result<(), String> {
        let writer = self.writer.as_mut().expect("the run has begun");
        writer.append(search, frames).map_err(|error| unwritable(&writer.path, &error))
    }
}

const SCENARIO_CHANGED: &str = "the scenario's settings or properties have changed";

/// Why a file is stale because of the program that wrote it, if it is.
fn program_difference(header: &Header) -> Option<String> {
    let format = header.format;
    Program::running().difference(header.program).or_else(|| {
        (format != FORMAT)
            .then(|| format!("it has format {format}, but this program uses {FORMAT}"))
    })
}

fn unwritable(path: &Path, error: &io::Error) -> String {
    format!("{} can't be written: {error}; the earlier levels are intact", path.display())
}
