//! The input files of a history: in any format, compressed with gzip, with a byte-order mark or in
//! UTF-16, and either one file for all clients or one per client.
//!
//! A single file of events is read as a stream. The events of several files are merged by
//! timestamp.
//!
//! Files without timestamps are concatenated. Line numbers are per file. A file without events
//! causes a warning, and so does a hidden file in a folder, which is not read. Comments between
//! events begin with `//`, `;` or `# `, and last to the end of the line.
//!
//! The folder of a Jepsen or Maelstrom run stands for the first of `history.edn`, `history.jsonl`,
//! `history.json`, `history.txt` and `jepsen.log`. A run is recognised by a second of these files,
//! or by `results.edn`, `test.jepsen` or `test.fressian`. A folder that contains runs is refused.

mod jepsen_run;
mod reading;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Cursor, Read, stdin};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use flate2::bufread::MultiGzDecoder;
use same_file::Handle;
use seedbed_support::markup::shortened;
use seedbed_support::sorting::CompactSort;
use thiserror::Error;

use super::event::{Event, Process};
use super::jepsen_log::Skipped;
use super::operations::Operations;
use super::processes::{Names, Processes};
use super::records::proposals::{Advice, AdviceLog};
use super::records::{self, Fields, Table};
use super::text::{Fault, faulty, is_comment, skip_to_line_end, unreadable};
use super::watch::Watch;
use super::wrapper::Wrapper;
use super::{jepsen_edn, jepsen_log, json_lines};

#[doc(hidden)]
pub use super::processes::InventedClients;

/// An error that prevents a file from being read as a history.
#[derive(Debug, Error)]
#[error("{}: {reason}", place(file, *line))]
pub struct ImportError {
    /// The file that has the error.
    pub file: PathBuf,
    /// The line number, from 1; 0 if the error concerns the whole file.
    pub line: usize,
    /// A description of the error.
    pub reason: String,
}

/// A file, with a line if it is known.
fn place(file: &Path, line: usize) -> String {
    match line {
        0 => file.display().to_string(),
        line => format!("{}:{line}", file.display()),
    }
}

/// A file format of recorded histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Jepsen's log lines: `INFO jepsen.util - 0 :invoke :read nil`.
    JepsenLog,
    /// EDN maps: `{:process 0, :type :invoke, :f :read, :value nil}`.
    JepsenEdn,
    /// JSON objects, one per line: `{"process":0,"type":"invoke","f":"read"}`.
    JsonLines,
}

impl Format {
    /// All formats with their names.
    pub const ALL: [(&'static str, Format); 3] = [
        ("jepsen-log", Format::JepsenLog),
        ("jepsen-edn", Format::JepsenEdn),
        ("json-lines", Format::JsonLines),
    ];

    /// Detects the format from the first non-blank bytes. For example, `{"` begins a JSON object,
    /// which may be inside an array. Comments are skipped.
    pub fn detect(input: impl Read) -> io::Result<Format> {
        let (mut brace, mut vector) = (false, false);
        let mut input = BufReader::new(input);
        while let Some(byte) = input.by_ref().bytes().next().transpose()? {
            let next = input.fill_buf()?.first().copied().unwrap_or(b'\n');
            match byte {
                _ if is_comment(&[byte, next]) => skip_to_line_end(&mut input)?,
                b'"' if brace => return Ok(Format::JsonLines),
                byte if brace && !byte.is_ascii_whitespace() => return Ok(Format::JepsenEdn),
                b'{' => brace = true,
                b'[' if !vector => vector = true,
                b'[' | b'(' | b'#' => return Ok(Format::JepsenEdn),
                byte if byte.is_ascii_whitespace() || byte == b',' => (),
                // Such as `[INFO]`.
                byte if byte.is_ascii_alphanumeric() => return Ok(Format::JepsenLog),
                _ => break,
            }
        }
        Ok(if brace || vector { Format::JepsenEdn } else { Format::JepsenLog })
    }
}

/// The contents of the standard input. The first call blocks until the input ends.
pub fn standard_input() -> io::Result<&'static [u8]> {
    static TEXT: OnceLock<Vec<u8>> = OnceLock::new();
    if let Some(text) = TEXT.get() {
        return Ok(text);
    }
    let mut text = Vec::new();
    stdin().lock().read_to_end(&mut text)?;
    Ok(TEXT.get_or_init(|| text))
}

/// What takes the events of a history.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(Event) -> Result<(), Fault>;

/// Hands every event of a text to `sink`, and returns the lines that are skipped.
pub(super) fn events(
    text: &mut dyn BufRead,
    (format, watch): (Format, &mut Watch),
    sink: Sink<'_>,
) -> Result<Skipped, Fault> {
    match format {
        Format::JepsenLog => jepsen_log::events_and_skipped(text, watch, sink),
        Format::JepsenEdn => jepsen_edn::watched(text, watch, sink).map(|()| Skipped::default()),
        Format::JsonLines => json_lines::watched(text, watch, sink).map(|()| Skipped::default()),
    }
}

/// One file, which can be read again and again.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Source {
    path: PathBuf,
    /// The contents of a pipe.
    kept: Option<Cow<'static, [u8]>>,
    layout: Layout,
}

/// How a file holds its events or records, beyond what its [`Format`] says.
#[derive(Clone, Debug)]
enum Layout {
    Plain,
    TableOfEvents(Table),
    Wrapped(Wrapper),
    /// A wrapper without a usable list. It may still be a history of transactions from dbcop.
    Refused(Fault),
}

/// The greatest size of a text in UTF-16, which is converted as a whole.
const LARGEST: u64 = 1 << 31;

/// About how many times a history is larger than its file in gzip.
const GZIP_RATIO: u64 = 10;

/// The first bytes of a file in gzip.
const GZIP: [u8; 2] = [0x1f, 0x8b];

impl Source {
    /// A file; `-` is the standard input.
    fn open(path: &Path) -> io::Result<Source> {
        let kept = match path == Path::new("-") {
            true => Some(standard_input()?.into()),
            false if fs::metadata(path)?.is_file() => None,
            false => Some(fs::read(path)?.into()),
        };
        Ok(Source { path: path.to_owned(), kept, layout: Layout::Plain })
    }

    /// The text of the file in UTF-8, from the beginning.
    pub fn text(&self) -> Result<Box<dyn BufRead + '_>, ImportError> {
        self.decoded().map_err(|error| self.error(unreadable(0, &error)))
    }

    /// The part of the text that has the events or the records.
    fn calls(&self) -> Result<Box<dyn BufRead + '_>, ImportError> {
        match &self.layout {
            Layout::Wrapped(wrapper) => {
                wrapper.contents(self.text()?).map_err(|error| self.error(unreadable(0, &error)))
            }
            Layout::Refused(fault) => Err(self.error(fault.clone())),
            Layout::Plain | Layout::TableOfEvents(_) => self.text(),
        }
    }

    fn estimated_bytes(&self) -> io::Result<u64> {
        let (bytes, is_compressed) = match &self.kept {
            Some(bytes) => (bytes.len() as u64, bytes.starts_with(&GZIP)),
            None => {
                let mut file = BufReader::new(File::open(&self.path)?);
                (file.get_ref().metadata()?.len(), file.fill_buf()?.starts_with(&GZIP))
            }
        };
        Ok(if is_compressed { bytes.saturating_mul(GZIP_RATIO) } else { bytes })
    }

    fn decoded(&self) -> io::Result<Box<dyn BufRead + '_>> {
        let mut text: Box<dyn BufRead> = match &self.kept {
            Some(bytes) => Box::new(&**bytes),
            None => Box::new(BufReader::with_capacity(1 << 18, File::open(&self.path)?)),
        };
        if text.fill_buf()?.starts_with(&GZIP) {
            text = Box::new(BufReader::with_capacity(1 << 18, MultiGzDecoder::new(text)));
        }
        let unit = match text.fill_buf()? {
            [0xef, 0xbb, 0xbf, ..] => {
                text.consume(3);
                return Ok(text);
            }
            [0xff, 0xfe, ..] | [1..0x80, 0, ..] => u16::from_le_bytes,
            [0xfe, 0xff, ..] | [0, 1..0x80, ..] => u16::from_be_bytes,
            [b'P', b'K', 3, 4, ..] | [0x28, 0xb5, 0x2f, 0xfd, ..] | [0xfd, b'7', b'z', ..] => {
                return Err(io::Error::other(
                    "it is compressed, but not with gzip: unpack it first",
                ));
            }
            _ => return Ok(text),
        };
        let mut bytes = Vec::new();
        if text.take(LARGEST).read_to_end(&mut bytes)? as u64 == LARGEST {
            return Err(io::Error::other(
                "it is in UTF-16 and has 2 GB or more: convert it to UTF-8",
            ));
        }
        let units = bytes.as_chunks().0.iter().map(|two| unit(*two));
        let text: Result<String, _> = char::decode_utf16(units).collect();
        let text =
            text.map_err(|_| io::Error::other("it begins like UTF-16, but is not valid UTF-16"))?;
        let mark = if text.starts_with('\u{feff}') { 3 } else { 0 };
        let mut text = Cursor::new(text);
        text.set_position(mark);
        Ok(Box::new(text))
    }

    pub fn error(&self, Fault { line, reason }: Fault) -> ImportError {
        ImportError { file: self.path.clone(), line, reason }
    }

    /// Whether the file has nothing but blanks.
    pub fn is_blank(&self) -> bool {
        let is_blank = |byte: io::Result<u8>| byte.is_ok_and(|byte| byte.is_ascii_whitespace());
        self.text().is_ok_and(|text| text.bytes().all(is_blank))
    }

    fn format(&self) -> Result<Format, ImportError> {
        Format::detect(self.text()?).map_err(|error| self.error(unreadable(0, &error)))
    }

    fn is_named_as_table(&self) -> bool {
        let name = self.path.to_string_lossy().to_lowercase();
        [".csv", ".tsv"].iter().any(|end| name.trim_end_matches(".gz").ends_with(end))
    }

    /// How the file is written, if it is a table in CSV or TSV.
    fn table(&self, format: Option<Format>, fields: &Fields) -> Result<Option<Table>, ImportError> {
        self.table_if(format, fields, self.is_named_as_table())
    }

    /// How the file is written, if it is a table in CSV or TSV. Unless a table `is_expected`, its
    /// header must name three roles.
    fn table_if(
        &self,
        format: Option<Format>,
        fields: &Fields,
        is_expected: bool,
    ) -> Result<Option<Table>, ImportError> {
        // A text that is neither JSON nor EDN counts as a log, and one that begins with `#` as EDN.
        let may_be_table = format.is_none()
            && match self.format()? {
                Format::JepsenLog => true,
                Format::JepsenEdn => is_expected,
                Format::JsonLines => false,
            };
        if !may_be_table {
            return Ok(None);
        }
        Ok(Table::detect(&mut self.text()?, fields, is_expected))
    }

    fn find_layout(&self, format: Option<Format>, fields: &Fields) -> Result<Layout, ImportError> {
        if format.map_or_else(|| self.format(), Ok)? == Format::JsonLines {
            return Ok(match Wrapper::find(&mut self.text()?, fields) {
                Ok(wrapper) => wrapper.map_or(Layout::Plain, Layout::Wrapped),
                Err(fault) => Layout::Refused(fault),
            });
        }
        let table = self.table(format, fields)?.filter(|table| table.has_events());
        Ok(table.map_or(Layout::Plain, Layout::TableOfEvents))
    }

    fn is_table_of_events(&self) -> bool {
        matches!(self.layout, Layout::TableOfEvents(_))
    }

    /// Hands every event of the file to `sink`, and returns the lines that are skipped.
    fn events(
        &self,
        format: Option<Format>,
        watch: &mut Watch,
        sink: Sink<'_>,
    ) -> Result<Skipped, ImportError> {
        let skipped = if let Layout::TableOfEvents(table) = self.layout {
            let notes = records::events_of_table(table, &mut self.text()?, watch, sink);
            notes.map(|notes| Skipped { notes, ..Skipped::default() })
        } else {
            let format = format.map_or_else(|| self.format(), Ok)?;
            events(&mut self.calls()?, (format, watch), sink)
        };
        skipped.map_err(|fault| self.error(fault))
    }

    /// What the first events of the file show of its times.
    fn first_times(&self, format: Option<Format>) -> Watch {
        let (mut watch, mut first) = (Watch::default(), 0..FIRST_EVENTS);
        watch.processes = Processes::survey();
        let sink: Sink<'_> = &mut |_| first.next().map(drop).ok_or_else(|| faulty(0, "enough"));
        // A log has no times, and one without events would be read to its end.
        if self.is_table_of_events()
            || format.or_else(|| self.format().ok()) != Some(Format::JepsenLog)
        {
            self.preview(format, &mut watch, sink);
        }
        watch
    }

    /// Passes events to `sink` up to the first error, which comes again when the file is read.
    fn preview(&self, format: Option<Format>, watch: &mut Watch, sink: Sink<'_>) {
        watch.is_preview = true;
        let _ = self.events(format, watch, sink);
    }
}

/// If times have fractions: in how many parts they count, as finely as their size allows.
fn parts_of_times(sources: &[Source], format: Option<Format>) -> Option<u64> {
    let seen = Vec::from_iter(sources.iter().map(|it| it.first_times(format)));
    let greatest = seen.iter().map(|it| it.greatest).max()?;
    let fits = |parts: &u64| greatest < u64::MAX / 4 / parts;
    let parts = [1_000_000_000, 1_000_000, 1_000].into_iter().find(fits).unwrap_or(1);
    seen.iter().any(|it| it.has_fraction).then_some(parts)
}

/// The number of events at the start of a file that say whether its times have fractions.
const FIRST_EVENTS: usize = 1_000;

/// The files of one history.
#[derive(Debug)]
#[doc(hidden)]
pub struct Files {
    /// At least one.
    pub sources: Vec<Source>,
    format: Option<Format>,
    /// The format of the first file that is not empty.
    first: Format,
    /// The names of the fields, if each call is one record.
    fields: Option<Fields>,
    operations: Operations,
    /// See [`parts_of_times`].
    parts: Option<u64>,
    /// Whether the history has further files.
    is_part: bool,
    /// The hidden files and folders in the folders, which are not read.
    hidden: Vec<PathBuf>,
    /// The histories that stand for the folders of Jepsen's runs.
    of_runs: Vec<PathBuf>,
    /// The clients with names that have been found.
    names: Mutex<Names>,
    /// Why the processes that were read are not the real clients, if that is so.
    invented: OnceLock<InventedClients>,
    /// Each process, paired with each file that has events of it, if several files were read.
    homes: OnceLock<BTreeSet<(u32, usize)>>,
    advice: AdviceLog,
    /// See [`Files::unclear_status`]. The parts of a history share it.
    unclear_status: Arc<OnceLock<String>>,
}

impl Files {
    /// Opens files, and all files in folders. Options that are not given are detected.
    pub fn open(
        paths: &[PathBuf],
        format: Option<Format>,
        fields: Option<Fields>,
    ) -> Result<Files, ImportError> {
        let Listing { files, hidden, of_runs } = Listing::of(paths)?;
        let open = |path: &PathBuf| Source::open(path).map_err(|error| unopened(path, &error));
        let sources = files.iter().map(open).collect::<Result<_, _>>()?;
        Ok(Files { hidden, of_runs, ..Files::of_sources(sources, format, fields)? })
    }

    /// The history of some of the files.
    pub fn part(&self, sources: Vec<Source>) -> Result<Files, ImportError> {
        let part = Files::of_sources(sources, self.format, None)?;
        let unclear_status = Arc::clone(&self.unclear_status);
        Ok(Files { is_part: true, unclear_status, ..part.with(self.operations.clone()) })
    }

    /// Renames and skips these operations in all later readings.
    pub fn with(self, operations: Operations) -> Files {
        Files { operations, ..self }
    }

    fn of_sources(
        mut sources: Vec<Source>,
        format: Option<Format>,
        fields: Option<Fields>,
    ) -> Result<Files, ImportError> {
        for source in &mut sources {
            source.layout =
                source.find_layout(format, fields.as_ref().unwrap_or(&Fields::default()))?;
        }
        let has_text = |source: &&Source| !source.is_blank();
        let Some(source) = sources.iter().find(has_text).or(sources.first()) else {
            return Err(ImportError { file: PathBuf::new(), line: 0, reason: "no file".into() });
        };
        let mut first = format.map_or_else(|| source.format(), Ok)?;
        let has_records = match first {
            _ if source.is_table_of_events() => false,
            Format::JsonLines => {
                source.calls().is_ok_and(|mut text| records::begins_with_record(&mut text))
            }
            _ => {
                let are_tables = sources.iter().all(Source::is_named_as_table);
                source.table_if(format, &Fields::default(), are_tables)?.is_some()
            }
        };
        if (has_records || source.is_table_of_events()) && first == Format::JepsenEdn {
            // The title of a table only looks like EDN, in which a read of nil proves nothing.
            first = Format::JepsenLog;
        }
        let fields = fields.or(has_records.then(Fields::default));
        let parts = if fields.is_none() { parts_of_times(&sources, format) } else { None };
        Ok(Files {
            sources,
            format,
            first,
            fields,
            operations: Operations::default(),
            parts,
            is_part: false,
            hidden: Vec::new(),
            of_runs: Vec::new(),
            names: Mutex::default(),
            invented: OnceLock::new(),
            homes: OnceLock::new(),
            advice: AdviceLog::default(),
            unclear_status: Arc::default(),
        })
    }

    /// A history that is given as a string instead of a file.
    pub fn of_text(text: &str) -> Files {
        let kept = Some(text.as_bytes().to_vec().into());
        let first = Format::detect(text.as_bytes()).unwrap_or(Format::JepsenLog);
        let sources = vec![Source { path: "the text".into(), kept, layout: Layout::Plain }];
        let (parts, homes) = (parts_of_times(&sources, Some(first)), OnceLock::new());
        Files {
            sources,
            format: Some(first),
            first,
            fields: None,
            operations: Operations::default(),
            parts,
            is_part: false,
            hidden: Vec::new(),
            of_runs: Vec::new(),
            names: Mutex::default(),
            invented: OnceLock::new(),
            homes,
            advice: AdviceLog::default(),
            unclear_status: Arc::default(),
        }
    }

    pub fn format(&self) -> Format {
        self.first
    }

    /// Why the processes that were read are not the real clients, if that is so.
    pub fn invented_clients(&self) -> Option<&InventedClients> {
        self.invented.get()
    }

    /// Why no model may hold for the calls that were read, if one has a status that is not
    /// understood and may stand for a result.
    pub fn unclear_status(&self) -> Option<&str> {
        self.unclear_status.get().map(String::as_str)
    }

    /// Keeps the first reason for [`Files::unclear_status`].
    pub(super) fn note_unclear_status(&self, reason: Option<String>) {
        if let Some(reason) = reason {
            self.unclear_status.get_or_init(|| reason);
        }
    }

    /// The size of all texts. That of a compressed file is an estimate.
    pub fn estimated_bytes(&self) -> u64 {
        self.sources.iter().map(|source| source.estimated_bytes().unwrap_or(0)).sum()
    }

    /// Like [`Files::estimated_bytes`], before the files are opened. Pipes other than the standard
    /// input count as empty.
    pub fn estimated_bytes_at(paths: &[PathBuf]) -> u64 {
        let files = Listing::of(paths).unwrap_or_default().files;
        let complete = files.iter().filter(|path| path.is_file() || *path == Path::new("-"));
        complete.filter_map(|path| Source::open(path).ok()?.estimated_bytes().ok()).sum()
    }

    /// The advice on `--fields` in the notes or the error of the last reading.
    pub fn advice(&self) -> Vec<Advice> {
        self.advice.entries().clone()
    }

    /// Whether an acquire returns a fencing token.
    pub(super) fn has_tokens(&self) -> bool {
        self.operations.has_tokens
    }

    /// Whether a path refers to one of the input files.
    pub fn has(&self, path: &Path) -> bool {
        let read = |source: &Source| match source.path == Path::new("-") {
            true => Handle::stdin().ok(),
            false => identity(&source.path),
        };
        let output = identity(path);
        output.is_some() && self.sources.iter().any(|source| read(source) == output)
    }

    /// Notes that say where to find these processes: under which names, and in which files.
    pub fn homes_of(&self, processes: &BTreeSet<u32>) -> Vec<String> {
        self.names().note(processes).into_iter().chain(self.files_of(processes)).collect()
    }

    /// Adds the name of a process to a fault in one of its events, if it has a name.
    pub(super) fn with_name_of(&self, process: Process, fault: Fault) -> Fault {
        let Process::Client(number) = process else { return fault };
        match self.names().name(number) {
            Some(name) => {
                let name = shortened(name, 60);
                faulty(fault.line, format!("{} (process {number} is {name:?})", fault.reason))
            }
            None => fault,
        }
    }

    fn names(&self) -> MutexGuard<'_, Names> {
        self.names.lock().expect("nobody panics with the lock")
    }

    /// A note that says which of several files contain the events of these processes.
    fn files_of(&self, processes: &BTreeSet<u32>) -> Option<String> {
        let homes = self.homes.get()?.iter().filter(|it| processes.contains(&it.0));
        let home = |(process, file): &(u32, usize)| {
            format!("process {process} in {}", self.sources[*file].path.display())
        };
        let homes = Vec::from_iter(homes.map(home));
        (!homes.is_empty())
            .then(|| format!("The line numbers are those of {}.", homes.join(", of ")))
    }

    /// Converts a fault into an error that concerns the whole history.
    pub fn error(&self, fault: Fault) -> ImportError {
        let line = if self.sources.len() == 1 { fault.line } else { 0 };
        self.sources[0].error(Fault { line, ..fault })
    }
}

/// What is the same for all names of a regular file.
fn identity(path: &Path) -> Option<Handle> {
    // Opening a pipe would wait for its writer.
    if !path.is_file() {
        return None;
    }
    Handle::from_path(path).ok()
}

/// The files that some paths stand for. [`Files`] describes the other fields.
#[derive(Default)]
struct Listing {
    files: Vec<PathBuf>,
    hidden: Vec<PathBuf>,
    of_runs: Vec<PathBuf>,
}

impl Listing {
    fn of(paths: &[PathBuf]) -> Result<Listing, ImportError> {
        let mut listing = Listing::default();
        for path in paths {
            let of_run = jepsen_run::history_in(path);
            let path = of_run.as_ref().unwrap_or(path);
            listing.of_runs.extend(of_run.clone());
            let before = listing.files.len();
            add(path, 0, &mut listing)?;
            if listing.files.len() == before {
                let reason = "the folder has no files".to_owned();
                return Err(ImportError { file: path.clone(), line: 0, reason });
            }
        }
        Ok(listing)
    }
}

fn unopened(path: &Path, error: &io::Error) -> ImportError {
    let Fault { line, reason } = unreadable(0, error);
    ImportError { file: path.to_owned(), line, reason }
}

/// Adds a file, or those of a folder in the order of their names, and lists the hidden ones.
fn add(path: &Path, depth: usize, listing: &mut Listing) -> Result<(), ImportError> {
    let failed = |error| unopened(path, &error);
    if !path.is_dir() {
        listing.files.push(path.to_owned());
        return Ok(());
    }
    if jepsen_run::history_in(path).is_some() {
        let reason = "each run of Jepsen is a history of its own: name this folder, and not one \
                      that contains it";
        return Err(ImportError { file: path.to_owned(), line: 0, reason: reason.to_owned() });
    }
    if depth > 3 {
        return Err(failed(io::Error::other("the folders are nested more than three levels deep")));
    }
    let entries = fs::read_dir(path).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let mut names: Vec<_> = entries.map_err(failed)?.iter().map(fs::DirEntry::file_name).collect();
    names.compact_sort_by_key(|name| (name.len(), name.clone()));
    for name in names {
        let inner = path.join(&name);
        if !name.as_encoded_bytes().starts_with(b".") {
            add(&inner, depth + 1, listing)?;
        } else if fs::metadata(&inner).is_ok_and(|file| file.len() > 0) {
            listing.hidden.push(inner);
        }
    }
    Ok(())
}
