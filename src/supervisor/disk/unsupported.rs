//! The disk where no program can be supervised, so that nothing is ever unsynced.

use std::io;
use std::path::{Path, PathBuf};

use super::image::Image;
use super::report::{Originals, PowerLoss, Revived, Uncovered};
use crate::time::Time;

/// A stand-in for a disk's recorder, which records nothing.
pub(crate) struct Recorder {
    pub watches_mappings: bool,
    pub has_total_sync_failures: bool,
    pub is_unreported: Option<fn(&Path) -> bool>,
}

impl Recorder {
    pub fn new(_: Option<PathBuf>) -> Self {
        Self { watches_mappings: false, has_total_sync_failures: false, is_unreported: None }
    }

    pub fn add_directory(&mut self, _: PathBuf) {}

    pub fn add_separate_tmp(&mut self, _: PathBuf) {}

    pub fn journal_names(&mut self) {}

    pub fn set_time(&mut self, _: Time) {}

    pub fn lose_power(&mut self, _: u64) -> io::Result<(PowerLoss, Revived)> {
        Ok(Default::default())
    }

    pub fn evict_lost_pages(&mut self) -> io::Result<usize> {
        Ok(0)
    }

    pub fn image(&mut self, _: u64) -> Image {
        Image::default()
    }

    pub fn crash_image(&mut self) -> Image {
        Image::default()
    }

    pub fn images_to_try(&mut self, _: u64) -> Vec<Image> {
        Vec::new()
    }

    pub fn few_images(&mut self, _: u64) -> Vec<Image> {
        Vec::new()
    }

    pub fn write_image(&self, _: &Image, _: &Path) -> io::Result<Originals> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub fn mapped_files(&self) -> Vec<String> {
        Vec::new()
    }

    pub fn write_back_sectors(&mut self) {}

    pub fn has_overflowed(&self) -> bool {
        false
    }

    pub fn operations(&self) -> u64 {
        0
    }

    pub fn images_of_cut_write(&mut self) -> Vec<Image> {
        Vec::new()
    }

    pub fn uncovered(&self) -> Vec<Uncovered> {
        Vec::new()
    }
}

/// Fails, since only supervised programs need such a copy.
pub fn copy_directory(_: &Path, _: &Path, _: &[PathBuf]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Fails, since only supervised programs need such a copy.
pub fn copy_with_targets(_: &Path, _: &Path, _: &[[PathBuf; 2]]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Fails, since only supervised programs need such a digest.
pub fn digest_of_directory(_: &Path) -> io::Result<u64> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Fails, since only the files of supervised programs need their times set.
pub fn set_modified(_: &Path, _: std::time::SystemTime) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
