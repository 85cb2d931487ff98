//! The optional outputs of a judgement: a drawing of the core, the whole history as a page, and the
//! history in Jepsen's EDN for other checkers.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use thiserror::Error;

use super::{drawing, page};
use crate::calls::Calls;
use crate::files;
use crate::verdict::Core;

/// The requested files.
#[derive(Clone, Debug, Default)]
pub struct Outputs {
    /// A drawing of the calls that contradict a model.
    pub svg: Option<PathBuf>,
    /// The whole history as a page.
    pub html: Option<PathBuf>,
    /// The history in Jepsen's EDN.
    pub edn: Option<PathBuf>,
}

/// Why a file could not be written.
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

    /// The same with an order in which the calls took effect, as far as there is one.
    pub fn write_with_order(
        &self,
        from: &Path,
        calls: &Calls<'_>,
        words: &str,
        (core, order): (&Core, &[usize]),
        edn: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), OutputError> {
        if let Some(file) = &self.edn {
            write_to(file, edn)?;
        }
        if let Some(file) = &self.svg {
            let svg = drawing::svg(calls, core, words);
            write_to(file, &|out| out.write_all(svg.as_bytes()))?;
        }
        if let Some(file) = &self.html {
            let lines = [words].into_iter().chain(core.explanation.iter().map(String::as_str));
            let words = lines.collect::<Vec<_>>().join("\n");
            let page =
                page::html_with_order(&from.display().to_string(), calls, (core, order), &words);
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
