//! Checkpoints: each process appends every level that it has finished to a file of its own.
//!
//! A *run* is one start of the processes. Its files are `run-R-process-I`, and begin with a line of
//! JSON that says what is searched, by how many, and from which level on. Then come the levels,
//! in *frames*, so that none has to be in memory as a whole. A frame follows its length, its
//! digest, and whether it ends a level. A level counts if all files of its run have it, so what a
//! killed process has half written is ignored. No file is ever changed by a later run.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::hash::Hasher;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::world::Digest;

/// The version of the files.
const FORMAT: u32 = 3;

/// The bytes before a frame.
const HEAD: u64 = 24;

#[derive(Serialize, Deserialize)]
struct Header {
    format: u32,
    search: String,
    processes: usize,
    #[serde(default)]
    process: usize,
    /// How many levels the runs before it have.
    first: usize,
}

/// Where a frame is.
#[derive(Clone, Debug)]
pub(super) struct Frame {
    pub run: usize,
    pub process: usize,
    /// Whether its level begins with it.
    pub is_first: bool,
    is_last: bool,
    begin: u64,
    length: u64,
    digest: u64,
}

/// The frames of a level.
type Level = Vec<Frame>;

/// The checkpoints of one check, in a folder that all its processes see.
#[derive(Debug)]
pub struct Checkpoint {
    folder: PathBuf,
    search: String,
    /// The number of this run and of this process, and how many processes there are.
    run: usize,
    place: (usize, usize),
    /// The whole levels of earlier runs, and how many are taken.
    levels: Vec<Level>,
    taken: usize,
    /// The file of this process, and how many levels it has.
    file: Option<File>,
    written: usize,
}

/// The digest of a frame also covers its place: the number of its level, and whether it ends that.
fn digest(bytes: &[u8], place: (usize, bool)) -> u64 {
    let mut digest = Digest::default();
    digest.write_u64(2 * place.0 as u64 + u64::from(place.1));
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
        Checkpoint {
            folder,
            search,
            run: 0,
            place,
            levels: Vec::new(),
            taken: 0,
            file: None,
            written: 0,
        }
    }

    /// How many levels it has from earlier runs, and how many runs there were.
    pub fn size(&self) -> (usize, usize) {
        (self.levels.len(), self.run)
    }

    fn path(&self, run: usize, process: usize) -> PathBuf {
        self.folder.join(format!("run-{run}-process-{process}"))
    }

    /// The run and the process of each file, in order.
    fn files(&self) -> Result<BTreeSet<(usize, usize)>, String> {
        let entries = fs::read_dir(&self.folder);
        let entries =
            entries.map_err(|error| format!("{} can't be read: {error}", self.folder.display()))?;
        let numbers = |name: &str| {
            let (run, process) = name.strip_prefix("run-")?.split_once("-process-")?;
            Some((run.parse::<u16>().ok()?.into(), process.parse().ok()?))
        };
        Ok(entries.flatten().filter_map(|entry| numbers(entry.file_name().to_str()?)).collect())
    }

    fn runs(&self) -> Result<usize, String> {
        Ok(self.files()?.last().map_or(0, |(run, _)| run + 1))
    }

    /// Adds the levels that all files of a run have.
    fn add(&mut self, run: usize) -> Result<(), String> {
        let processes = self.files()?.into_iter().filter(|it| it.0 == run);
        let files = processes.filter_map(|(_, process)| self.scan(run, process).transpose());
        let files = files.collect::<Result<Vec<_>, _>>()?;
        let Some((header, _)) = files.first() else { return Ok(()) };
        let is_missing = |process: &usize| files.iter().all(|it| it.0.process != *process);
        if let Some(process) = (0..header.processes).find(is_missing) {
            // No process writes its second level before all have written their first.
            let was_there = files.iter().any(|(_, levels)| levels.len() > 1);
            let missing = format!("{} is missing or empty", self.path(run, process).display());
            return if was_there { Err(missing) } else { Ok(()) };
        }
        if header.first > self.levels.len() {
            let folder = self.folder.display();
            return Err(format!("{folder} lacks files or levels of a run before run {run}"));
        }
        self.levels.truncate(header.first);
        let level = |n: usize| {
            let parts = files.iter().map(|(_, levels)| levels.get(n).cloned());
            Some(parts.collect::<Option<Vec<Level>>>()?.concat())
        };
        self.levels.extend((0..).map_while(level));
        Ok(())
    }

    /// The levels of a file, as far as they are written; `None` if its process did not come so far.
    fn scan(&self, run: usize, process: usize) -> Result<Option<(Header, Vec<Level>)>, String> {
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
        } else if header.process != process {
            return Err(named(format!("is the file of process {}", header.process)));
        }
        let (mut levels, mut level) = (Vec::new(), Vec::new());
        let (mut begin, mut head) = (line.len() as u64 + HEAD, [[0; 8]; 3]);
        while begin <= size {
            file.read_exact_at(head.as_flattened_mut(), begin - HEAD).map_err(unreadable)?;
            let [length, digest, is_last] = head.map(u64::from_le_bytes);
            if is_last > 1 {
                return Err(named(format!("is damaged, at byte {}", begin - HEAD)));
            } else if length > size - begin {
                break;
            }
            let (is_first, is_last) = (level.is_empty(), is_last == 1);
            level.push(Frame { run, process, is_first, is_last, begin, length, digest });
            if is_last {
                levels.push(std::mem::take(&mut level));
            }
            begin += length + HEAD;
        }
        Ok(Some((header, levels)))
    }

    /// The next level of an earlier run.
    pub(super) fn next_level(&mut self) -> Option<Level> {
        let level = self.levels.get(self.taken)?.clone();
        self.taken += 1;
        Some(level)
    }

    /// A frame of the level that was taken last.
    pub(super) fn read(&self, frame: &Frame) -> Result<Vec<u8>, String> {
        let (path, mut bytes) =
            (self.path(frame.run, frame.process), vec![0; frame.length as usize]);
        let read = File::open(&path).and_then(|file| file.read_exact_at(&mut bytes, frame.begin));
        read.map_err(|error| format!("{} can't be read: {error}", path.display()))?;
        let damaged = || format!("{} is damaged, at byte {}", path.display(), frame.begin);
        let is_whole = digest(&bytes, (self.taken - 1, frame.is_last)) == frame.digest;
        is_whole.then_some(bytes).ok_or_else(damaged)
    }

    /// Adds a level, of one frame or more. It is on the disk when this returns.
    pub(super) fn write(&mut self, frames: impl Iterator<Item = Vec<u8>>) -> Result<(), String> {
        let path = self.path(self.run, self.place.0);
        let header = Header {
            format: FORMAT,
            search: self.search.clone(),
            processes: self.place.1,
            process: self.place.0,
            first: self.levels.len(),
        };
        let (mut frames, level) = (frames.peekable(), self.levels.len() + self.written);
        self.written += 1;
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
            while let Some(frame) = frames.next() {
                let is_last = frames.peek().is_none();
                let head = [frame.len() as u64, digest(&frame, (level, is_last)), is_last.into()];
                file.write_all(head.map(u64::to_le_bytes).as_flattened())?;
                file.write_all(&frame)?;
            }
            file.sync_data()
        };
        append().map_err(|error| {
            format!("{} can't be written: {error}; its earlier levels stay", path.display())
        })
    }
}
