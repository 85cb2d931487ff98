//! The files `*.mutants`, which say why no scenario kills a mutant.
//!
//! `pram.mutants` lies beside `pram.rs`. Each line is `NAME -- REASON`, with the name that the
//! command prints. Empty lines, and lines that begin with `#`, are ignored.

use std::collections::BTreeSet;
use std::path::Path;

use crate::Result;
use crate::mutant::Mutant;
use crate::sources::Source;

/// The keys of the explained mutants of a folder.
pub fn explained(models: &Path, sources: &[Source], folder: &str) -> Result<BTreeSet<String>> {
    let mut keys = BTreeSet::new();
    for source in sources.iter().filter(|source| source.path.starts_with(folder)) {
        let file = models.join(&source.path).with_extension("mutants");
        if file.exists() {
            let text = std::fs::read_to_string(&file)?;
            let names = names(&text).map_err(|error| format!("{}:{error}", file.display()))?;
            keys.extend(names.iter().map(|name| format!("{} {name}", source.path.display())));
        }
    }
    Ok(keys)
}

/// The keys that belong to no mutant, because the code has changed.
pub fn stale<'a>(explained: &'a BTreeSet<String>, mutants: &[Mutant]) -> Vec<&'a String> {
    let existing: BTreeSet<_> = mutants.iter().map(Mutant::key).collect();
    explained.iter().filter(|key| !existing.contains(*key)).collect()
}

fn names(text: &str) -> Result<Vec<&str>> {
    let mut names = Vec::new();
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let Some((name, _reason)) = line.split_once(" -- ") else {
            return Err(format!("{number}: write `NAME -- REASON`").into());
        };
        names.push(name.trim_end());
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{folders, program, sources};

    #[test]
    fn a_line_needs_a_reason() {
        assert_eq!(
            names("# A comment.\r\n\r\nf [drop] g() -- Why.\r\n").unwrap(),
            ["f [drop] g()"]
        );
        for line in ["f [drop] g()", "f [drop] g() -- "] {
            assert_eq!(names(line).unwrap_err().to_string(), "1: write `NAME -- REASON`");
        }
    }

    #[test]
    fn every_reason_in_the_catalogue_belongs_to_a_mutant() {
        let models = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../models");
        let sources = sources::read(&models).unwrap();
        let functions = sources::protocol_functions(&sources);
        let mut count = 0;
        for folder in folders(&sources) {
            let files = program::mutate(&sources, &functions, &folder, &BTreeSet::new());
            let mutants = Vec::from_iter(files.into_iter().flat_map(|file| file.mutants));
            let explained = explained(&models, &sources, &folder).unwrap();
            assert_eq!(stale(&explained, &mutants), [""; 0], "these mutants no longer exist");
            assert_eq!(stale(&explained, &[]).len(), explained.len());
            count += explained.len();
        }
        assert!(count > 0);
    }
}
