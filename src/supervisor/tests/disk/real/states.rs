//! The states of a folder, and the ways in which one differs from all that the page cache has had.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

pub const PAGE: usize = 4096;

/// The contents of each file.
pub type State = BTreeMap<String, Vec<u8>>;

pub fn state_of(folder: &Path) -> State {
    let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
    let named = entries.map(|it| (it.file_name().into_string().unwrap(), it.path()));
    named.map(|(name, path)| (name, fs::read(path).unwrap())).collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    NothingLost,
    /// The cache has had this state before.
    EarlierState,
    NamesOutOfOrder,
    /// The cache has had each file, but not all of them together under these names.
    FilesOfDifferentAges,
    /// No file in the cache has had this length.
    LengthWithinWrite,
    /// A file ends in zeros in place of its data.
    LengthWithoutData,
    /// A file's pages and length were never in the cache together.
    PagesOfDifferentAges,
    TornPage,
}

/// The kinds of a state after a power loss, if the cache has had the states `cached`.
pub fn kinds(state: &State, cached: &[State]) -> BTreeSet<Kind> {
    if cached.contains(state) {
        let is_last = cached.last() == Some(state);
        return [if is_last { Kind::NothingLost } else { Kind::EarlierState }].into();
    }
    let files = Vec::from_iter(cached.iter().flat_map(|it| it.values()));
    let mut kinds = BTreeSet::new();
    if !cached.iter().any(|it| it.keys().eq(state.keys())) {
        kinds.insert(Kind::NamesOutOfOrder);
    }
    let is_cached = |(number, page): (usize, &[u8])| {
        let is_in = |file: &[u8]| {
            let padded = file.iter().skip(number * PAGE).chain(std::iter::repeat(&0));
            padded.take(page.len()).eq(page)
        };
        is_in(&[]) || files.iter().any(|file| is_in(file))
    };
    for file in state.values().filter(|file| !files.contains(file)) {
        let mut as_long = files.iter().filter(|it| it.len() == file.len()).peekable();
        kinds.insert(if !file.chunks(PAGE).enumerate().all(is_cached) {
            Kind::TornPage
        } else if as_long.peek().is_none() {
            Kind::LengthWithinWrite
        } else if file.ends_with(&[0]) && !as_long.any(|it| it.ends_with(&[0])) {
            Kind::LengthWithoutData
        } else {
            Kind::PagesOfDifferentAges
        });
    }
    if kinds.is_empty() { [Kind::FilesOfDifferentAges].into() } else { kinds }
}
