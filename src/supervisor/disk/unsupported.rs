//! The disk where no program can be supervised, so that nothing is ever unsynced.

use std::io;
use std::path::PathBuf;

use super::report::{PowerLoss, Revived, Uncovered};

/// A stand-in for a disk's recorder, which records nothing.
pub(crate) struct Recorder;

impl Recorder {
    pub fn new(_: Option<PathBuf>) -> Self {
        Self
    }

    pub fn add_directory(&mut self, _: PathBuf) {}

    pub fn journal_names(&mut self) {}

    pub fn lose_power(&mut self, _: u64) -> io::Result<(PowerLoss, Revived)> {
        Ok(Default::default())
    }

    pub fn uncovered(&self) -> Vec<Uncovered> {
        Vec::new()
    }
}
