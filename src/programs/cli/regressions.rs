//! The folder of regression traces that `seedbed test` replays before its seeds.

use std::path::{Path, PathBuf};

use seedbed_support::corpus::{RESTORE, is_trace};

use super::ownership::Claim;
use crate::harness::driver::KeptTrace;
use crate::harness::options::Options;
use crate::harness::regressions::{self, damaged};
use crate::harness::replays::{Entry, Replayed};
use crate::harness::show::Show;
use crate::harness::store::Saved;

/// The regression traces of a test.
pub struct Folder {
    /// Whether `--regressions` names a folder outside the default one.
    is_named: bool,
    /// Where new traces go. Each JSON file there must be a trace.
    pub destination: PathBuf,
    pub files: Vec<PathBuf>,
}

/// The files of a folder, by whether they are the test's.
pub struct Contents<T: Show> {
    pub own: Vec<KeptTrace<T>>,
    pub others: Vec<Entry>,
}

impl Folder {
    /// Lists the folder. One that `--regressions` names must exist, unless `--keep` is to make it.
    pub fn of<T>(claim: &Claim<T>, options: &Options) -> Result<Folder, String> {
        let is_named = options.regressions.is_some();
        let path = options.regressions.clone().unwrap_or_else(|| claim.default_folder.clone());
        if is_named && !path.is_dir() && (path.exists() || !options.keep) {
            return Err(format!("`--regressions`: there is no folder {}", path.display()));
        }
        let files = regressions::files(&path);
        let real = path.canonicalize().ok().zip(claim.default_folder.canonicalize().ok());
        let is_default = real.is_some_and(|(path, default)| path.starts_with(default));
        let destination = if is_named { path } else { path.join(claim.subfolder) };
        Ok(Folder { is_named: is_named && !is_default, destination, files })
    }

    /// Reads the files. Fails if one is damaged.
    pub fn read<T: Show>(&self, test: &T, claim: &Claim<T>) -> Result<Contents<T>, String> {
        let mut contents = Contents { own: Vec::new(), others: Vec::new() };
        let conditions = (claim.conditions)(test);
        for path in &self.files {
            let saved = Saved::<T>::read(path).transpose();
            let mut kept_on = None;
            let outcome = match saved.map_err(|reason| format!("{reason}: {RESTORE}"))? {
                Some(saved)
                    if let Some(owner) = (claim.owner)(test, &saved.test, self.is_named) =>
                {
                    let mut lacking_settings = (claim.conditions)(&saved.test);
                    lacking_settings.retain(|setting| !conditions.contains(setting));
                    contents.own.push(KeptTrace {
                        path: path.clone(),
                        saved,
                        owner,
                        lacking_settings,
                    });
                    continue;
                }
                Some(saved) => {
                    kept_on = saved.trace.processor.if_foreign();
                    Some(Replayed::OfOtherTest)
                }
                None => self.outcome_of_other_file(path)?,
            };
            let file = path.display().to_string();
            contents.others.extend(outcome.map(|outcome| Entry { file, outcome, kept_on }));
        }
        Ok(contents)
    }

    /// What becomes of a file that is no trace of this kind of test; `None` if nobody would take it
    /// for a trace, such as a page.
    fn outcome_of_other_file(&self, path: &Path) -> Result<Option<Replayed>, String> {
        let is_json = path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json"));
        if !is_json && path.exists() && !path.is_dir() {
            return Ok(None);
        }
        let wrong = "can't be read as a trace";
        if is_trace(path) {
            Ok(Some(Replayed::OfOtherTest))
        } else if path.starts_with(&self.destination) || self.destination.starts_with(path) {
            Err(damaged(path, wrong))
        } else {
            Ok(Some(Replayed::Skipped(format!("it {wrong}"))))
        }
    }
}
