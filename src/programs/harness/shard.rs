//! Shards: each runs a part of a test's seeds and saves its summary, and a merge adds those up.

use std::ops::Range;
use std::path::{Path, PathBuf};

use seedbed_support::digest::digest_of;
use seedbed_support::shards::{require_all, seeds_of};
use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::digests::Digests;
use super::front_end::FrontEnd;
use super::replays::Replays;
use super::store::{self, Format};
use super::test::{Summary, Test};

/// One of the parts into which the seeds of a test are divided.
#[derive(Clone, Serialize, Deserialize)]
pub struct Part {
    /// The seeds of all parts together.
    pub seeds: Range<u64>,
    /// The number of this part, from 0.
    pub index: usize,
    /// The number of parts.
    pub of: usize,
}

impl Part {
    /// The name of the file of this part's shard.
    pub fn file_name(&self) -> String {
        format!("shard-{}-of-{}.json", self.index, self.of)
    }

    /// The seeds of this part; `None` if the range of all seeds is reversed, or has more than
    /// `u32::MAX` seeds, as one without an end does.
    pub fn own_seeds(&self) -> Option<Range<u64>> {
        let count = self.seeds.end.checked_sub(self.seeds.start)?;
        (count <= u64::from(u32::MAX)).then(|| seeds_of(self.index, self.of.max(1), &self.seeds))
    }
}

/// The result of running one part of a test's seeds, as the shard's file stores it.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Shard<T: Test> {
    /// A digest of the test and of its whole range of seeds, which is equal in all shards of the
    /// test.
    job: String,
    #[serde(flatten)]
    part: Part,
    pub summary: Summary<T>,
    /// Where the shard has saved a trace.
    pub trace: Option<PathBuf>,
    /// The digests of the programs that the shard has run.
    pub digests: Digests,
    /// The regression traces, which only the first shard replays.
    #[serde(default, skip_serializing_if = "Replays::is_empty")]
    pub regressions: Replays,
}

/// The result of all shards of a test.
pub struct Merged<T: Test> {
    pub summary: Summary<T>,
    /// The digests of the programs that any shard has run.
    pub digests: Digests,
    /// The index of the shard whose last seed has ended the test, and where it has saved its trace.
    pub trace: Option<(usize, PathBuf)>,
    pub regressions: Replays,
}

impl<T: Test> Shard<T> {
    /// A shard with the `summary` of one `part` of a test. It has no trace and no digests yet.
    /// `definition` has what defines the test, besides its settings and the contents of its
    /// programs.
    pub fn new(definition: Vec<Value>, part: Part, summary: Summary<T>) -> Shard<T> {
        let mut job = definition;
        job.extend([json!(summary.settings), json!(part.seeds)]);
        let job = format!("{:016x}", digest_of(&json!(job).to_string()));
        Shard {
            job,
            part,
            summary,
            trace: None,
            digests: Digests::new(),
            regressions: Replays::default(),
        }
    }

    /// Writes the shard's file into a folder, and returns its path.
    pub fn write(&self, format: &Format, folder: &Path) -> Result<PathBuf, String> {
        let path = folder.join(self.part.file_name());
        let mut file = serde_json::to_value(self)
            .map_err(|error| seedbed_support::output::unwritable(&path, &error))?;
        file[format.key] = json!(format.version);
        store::write(&path, &format!("{file}\n")).map(|()| path)
    }

    fn read(format: &Format, path: &Path) -> Result<Shard<T>, String> {
        let text = format.read(path);
        let text = text.ok_or_else(|| "is no shard of this kind of test, or is truncated".into());
        let shard = text.and_then(|text| format.parse(&text)).and_then(|shard: Self| {
            let validity = shard.summary.settings.validate();
            let validity = validity.map_err(|wrong| wrong.message(FrontEnd::COMMAND_LINE));
            validity.map(|()| shard).map_err(|wrong| format!("is damaged: {wrong}"))
        });
        shard.map_err(|wrong: String| format!("{} {wrong}", path.display()))
    }
}

impl<T: Test> Merged<T> {
    /// Adds up the files of all shards of one test; `None` if no file is a shard of this kind.
    pub fn read(format: &Format, paths: &[PathBuf]) -> Option<Result<Merged<T>, String>> {
        paths.iter().find_map(|path| format.read(path))?;
        Some(read_all(format, paths).and_then(|(shards, digests)| merge(shards, digests)))
    }
}

/// Reads the shards in the order of their seeds, with the digests of all their programs. Fails
/// unless they are all shards of one test.
fn read_all<T: Test>(
    format: &Format,
    paths: &[PathBuf],
) -> Result<(Vec<Shard<T>>, Digests), String> {
    let mut shards = Vec::<Shard<T>>::new();
    let mut digests = Digests::new();
    for path in paths {
        let shard = Shard::<T>::read(format, path)?;
        let name = path.display();
        if shards.first().is_some_and(|it| (&it.job, it.part.of) != (&shard.job, shard.part.of)) {
            return Err(format!("{name} comes from another test than {}", paths[0].display()));
        }
        for (file, digest) in &shard.digests {
            if digests.entry(file.clone()).or_insert(digest.clone()) != digest {
                return Err(format!("{name} has run with another {}", file.display()));
            }
        }
        shards.push(shard);
    }
    shards.compact_sort_by_key(|shard| shard.part.index);
    let indices = Vec::from_iter(shards.iter().map(|shard| shard.part.index));
    if let Some([twice, _]) = indices.array_windows().find(|[one, next]| one == next) {
        return Err(format!("shard {twice} is given twice"));
    }
    require_all(&indices, shards[0].part.of).map(|()| (shards, digests))
}

/// Adds up the shards, up to the first whose last seed has ended the test.
fn merge<T: Test>(shards: Vec<Shard<T>>, digests: Digests) -> Result<Merged<T>, String> {
    let regressions = shards[0].regressions.clone();
    let mut merged = None::<Summary<T>>;
    let mut saved = None;
    for Shard { part, summary, trace, .. } in shards {
        let has_ended = summary.totals.ending.is_some();
        if !has_ended && part.own_seeds() != Some(summary.totals.seeds.clone()) {
            return Err(format!("shard {} has not run all its seeds", part.index));
        }
        match &mut merged {
            Some(merged) => merged.totals.add(summary.totals),
            None => merged = Some(summary),
        }
        if has_ended {
            saved = trace.map(|path| (part.index, path));
            break;
        }
    }
    Ok(Merged { summary: merged.expect("there is a file"), digests, trace: saved, regressions })
}
