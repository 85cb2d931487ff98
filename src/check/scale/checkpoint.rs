//! Checkpoints: each process appends every level that it has finished to a file of its own.
//!
//! A *run* is one start of the processes. Its files are `run-R-process-I`, and begin with a line of
//! JSON that says what is searched, by how many, and from which level on. Then come the levels,
//! each after its length and digest. A level counts if all files of its run have it, so what a
//! killed process has half written is ignored. No file is ever changed by a later run.

use std::fs::{self, File};
use std::hash::Hasher;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::world::Digest;

/// The version of the files.
const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Header {
    format: u32,
    search: String,
    processes: usize,
    /// How many levels the runs before it have.
    first: usize,
}

/// One level in one file.
#[derive(Clone, Debug)]
pub(super) struct Saved {
    pub run: usize,
    pub process: usize,
    begin: u64,
    length: u64,
    digest: u64,
}

/// The checkpoints of one check, in a folder that all its processes see.
#[derive(Debug)]
pub struct Checkpoint {
    folder: PathBuf,
    search: String,
    /// The number of this run and of this process, and how many processes there are.
    run: usize,
    place: (usize, usize),
    /// The whole levels of earlier runs, and how many are taken.
    levels: Vec<Vec<Saved>>,
    taken: usize,
    file: Option<File>,
}

fn digest(bytes: &[u8]) -> u64 {
    let mut digest = Digest::default();
    digest.write(bytes);
    digest.finish()
}

impl Checkpoint {
    /// A new checkpoint, for a process at a place. `search` says what is searched, in any words.
    ///
    /// # Errors
    /// If the folder can't be made, or has a checkpoint.
    pub fn create(folder: &Path, search: &str, place: (usize, usize)) -> Result<Self, String> {
        fs::create_dir_all(folder)
            .map_err(|error| format!("{} can't be made: {error}", folder.display()))?;
        let checkpoint = Checkpoint::empty(folder, search, place);
        match checkpoint.runs()? {
            0 => Ok(checkpoint),
            _ => Err(format!(
                "{} has a checkpoint: go on with `--resume`, or remove it",
                folder.display()
            )),
        }
    }

    /// An earlier checkpoint, to which more levels are added.
    ///
    /// # Errors
    /// If there is none, or it is of another search or version, or damaged.
    pub fn resume(folder: &Path, search: &str, place: (usize, usize)) -> Result<Self, String> {
        let mut checkpoint = Checkpoint::empty(folder, search, place);
        checkpoint.run = checkpoint.runs()?;
        if checkpoint.run == 0 {
            return Err(format!("{} has no checkpoint", folder.display()));
        }
        (0..checkpoint.run).try_for_each(|run| checkpoint.add(run))?;
        Ok(checkpoint)
    }

    fn empty(folder: &Path, search: &str, place: (usize, usize)) -> Self {
        let (folder, search) = (folder.to_owned(), search.to_owned());
        Checkpoint { folder, search, run: 0, place, levels: Vec::new(), taken: 0, file: None }
    }

    /// How many levels it has from earlier runs, and how many runs there were.
    pub fn size(&self) -> (usize, usize) {
        (self.levels.len(), self.run)
    }

    fn path(&self, run: usize, process: usize) -> PathBuf {
        self.folder.join(format!("run-{run}-process-{process}"))
    }

    fn runs(&self) -> Result<usize, String> {
        let entries = fs::read_dir(&self.folder);
        let entries =
            entries.map_err(|error| format!("{} can't be read: {error}", self.folder.display()))?;
        let run =
            |name: &str| name.strip_prefix("run-")?.split_once("-process-")?.0.parse::<u16>().ok();
        let runs = entries.flatten().filter_map(|entry| run(entry.file_name().to_str()?));
        Ok(runs.max().map_or(0, |last| usize::from(last) + 1))
    }

    /// Adds the levels that all files of a run have.
    fn add(&mut self, run: usize) -> Result<(), String> {
        let Some((header, first)) = self.scan(run, 0)? else { return Ok(()) };
        let mut files = vec![first];
        for process in 1..header.processes {
            let Some((_, levels)) = self.scan(run, process)? else { return Ok(()) };
            files.push(levels);
        }
        if header.first > self.levels.len() {
            return Err(format!(
                "{} lacks files or levels of a run before run {run}",
                self.folder.display()
            ));
        }
        self.levels.truncate(header.first);
        let level = |n: usize| {
            files.iter().map(|levels| levels.get(n).cloned()).collect::<Option<Vec<_>>>()
        };
        self.levels.extend((0..).map_while(level));
        Ok(())
    }

    /// The levels of a file, as far as they are written; `None` if its process did not come so far.
    fn scan(&self, run: usize, process: usize) -> Result<Option<(Header, Vec<Saved>)>, String> {
        let path = self.path(run, process);
        let named = |what: String| format!("{} {what}", path.display());
        let unreadable = |error: io::Error| named(format!("can't be read: {error}"));
        let file = match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(unreadable)?,
        };
        let (size, mut line) = (file.metadata().map_err(unreadable)?.len(), Vec::new());
        BufReader::new(&file).take(1 << 16).read_until(b'\n', &mut line).map_err(unreadable)?;
        if line.is_empty() {
            return Ok(None);
        }
        let header: Header = serde_json::from_slice(&line)
            .map_err(|_| named("is half written, or no checkpoint".into()))?;
        if header.format != FORMAT {
            return Err(named(format!(
                "has version {}, and this program reads {FORMAT}",
                header.format
            )));
        } else if header.search != self.search {
            return Err(named(format!("is of `{}`, and this is `{}`", header.search, self.search)));
        }
        let (mut begin, mut levels, mut head) = (line.len() as u64 + 16, Vec::new(), [[0; 8]; 2]);
        while begin <= size {
            file.read_exact_at(head.as_flattened_mut(), begin - 16).map_err(unreadable)?;
            let [length, digest] = head.map(u64::from_le_bytes);
            levels.extend((length <= size - begin).then_some(Saved {
                run,
                process,
                begin,
                length,
                digest,
            }));
            begin = begin.saturating_add(length).saturating_add(16);
        }
        Ok(Some((header, levels)))
    }

    /// The files of the next level of an earlier run.
    pub(super) fn next_level(&mut self) -> Option<Vec<Saved>> {
        let level = self.levels.get(self.taken)?.clone();
        self.taken += 1;
        Some(level)
    }

    pub(super) fn read(&self, saved: &Saved) -> Result<Vec<u8>, String> {
        let (path, mut bytes) =
            (self.path(saved.run, saved.process), vec![0; saved.length as usize]);
        let read = File::open(&path).and_then(|file| file.read_exact_at(&mut bytes, saved.begin));
        read.map_err(|error| format!("{} can't be read: {error}", path.display()))?;
        let damaged = || format!("{} is damaged, at byte {}", path.display(), saved.begin);
        (digest(&bytes) == saved.digest).then_some(bytes).ok_or_else(damaged)
    }

    /// Adds a level. It is on the disk when this returns.
    pub(super) fn write(&mut self, level: &[u8]) -> Result<(), String> {
        let path = self.path(self.run, self.place.0);
        let header = Header {
            format: FORMAT,
            search: self.search.clone(),
            processes: self.place.1,
            first: self.levels.len(),
        };
        let mut append = || {
            let file = match &mut self.file {
                Some(file) => file,
                none => {
                    let file = none.insert(File::create_new(&path)?);
                    let line = serde_json::to_string(&header)? + "\n";
                    file.write_all(line.as_bytes()).inspect_err(|_| _ = file.set_len(0))?;
                    file
                }
            };
            file.write_all(
                [level.len() as u64, digest(level)].map(u64::to_le_bytes).as_flattened(),
            )?;
            file.write_all(level)?;
            file.sync_data()
        };
        append().map_err(|error| {
            format!("{} can't be written: {error}; its earlier levels stay", path.display())
        })
    }
}
