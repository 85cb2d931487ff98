//! The optional output files of a check: a drawing of the violation, an HTML timeline of the whole
//! history, and an export to Jepsen's EDN for other checkers.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use seedbed_support::files;
use thiserror::Error;

use super::page::{self, Evidence, Summary};
use super::{cycle, drawing};
use crate::calls::Calls;
use crate::verdict::Core;

/// The paths of the requested output files.
#[derive(Clone, Debug, Default)]
pub struct Outputs {
    /// The file for an SVG drawing of the calls that contradict a model.
    pub svg: Option<PathBuf>,
    /// The file for an HTML timeline of the whole history.
    pub html: Option<PathBuf>,
    /// The file for the history in Jepsen's EDN.
    pub edn: Option<PathBuf>,
}

/// An error in writing an output file.
#[derive(Debug, Error)]
#[error("{}: can't be written: {error}", file.display())]
pub struct OutputError {
    file: PathBuf,
    error: io::Error,
}

impl Outputs {
    /// Writes the requested outputs for a history that was read from a file. `words` summarizes the
    /// result, `core` is a violation if there is one, and `edn` writes the history.
    pub fn write(
        &self,
        from: &Path,
        calls: &Calls<'_>,
        words: &str,
        core: &Core,
        edn: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), OutputError> {
        self.write_with_order(from, calls, words, (core, &[]), edn)
    }

    /// Writes the requested outputs like [`Outputs::write`], and marks the linearization points of
    /// `order`, which may be partial, in the timeline.
    pub fn write_with_order(
        &self,
        from: &Path,
        calls: &Calls<'_>,
        words: &str,
        (core, order): (&Core, &[usize]),
        edn: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), OutputError> {
        self.write_evidence(from, calls, words, Evidence { core, order, rows: &[] }, edn)
    }

    /// Writes the requested outputs for calls or for transactions.
    pub(crate) fn write_evidence(
        &self,
        from: &Path,
        calls: &Calls<'_>,
        words: &str,
        evidence: Evidence<'_>,
        edn: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), OutputError> {
        let core = evidence.core;
        if let Some(file) = &self.edn {
            write_to(file, edn)?;
        }
        if let Some(file) = &self.svg {
            let svg = match evidence.rows {
                [] => drawing::svg(calls, core, words),
                rows => {
                    cycle::svg(rows, words, core.explanation.first().map_or("", String::as_str))
                }
            };
            write_to(file, &|out| out.write_all(svg.as_bytes()))?;
        }
        if let Some(file) = &self.html {
            let summary = Summary::new(words, &core.explanation);
            let page =
                page::html_with_evidence(&from.display().to_string(), calls, evidence, &summary);
            write_to(file, &|out| out.write_all(page.as_bytes()))?;
        }
        Ok(())
    }
}

fn write_to(
    file: &Path,
    fill: &dyn Fn(&mut dyn Write) -> io::Result<()>,
) -> Result<(), OutputError> {
    files::write(file, fill).map_err(|error| OutputError { file: file.to_owned(), error })
}
