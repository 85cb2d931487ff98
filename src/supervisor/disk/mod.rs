//! The disk of a machine, which outlives its processes.
//!
//! The real directory acts as the page cache: a program changes it at once, and reads from it. The
//! disk keeps an undo log of the operations that are not synced. A power loss undoes them, and
//! repeats those that the seed keeps, by the rules of `docs/reference/disk.md`.
//!
//! `recorder` decides what is logged, and `log` what is durable. `outcome` and `writeback` draw the
//! crash outcome of each unsynced operation. `contents` rewrites files, and `names` rewrites
//! directories. `inode` has the handles of both, and `report` what the disk tells its user. `pages`
//! follows what is written through mappings, and what a failed sync loses. An `image` is a power
//! loss in a `copy`.
//!
//! This is the interface for `seedbed-programs`, and it is not stable.

#[cfg(supervised)]
mod contents;
#[cfg(supervised)]
mod copy;
#[cfg(supervised)]
mod file_system;
mod image;
#[cfg(supervised)]
mod inode;
#[cfg(supervised)]
mod log;
#[cfg(supervised)]
mod names;
#[cfg_attr(not(supervised), allow(dead_code))]
mod outcome;
#[cfg(supervised)]
mod pages;
#[cfg(supervised)]
mod recorder;
mod report;
#[cfg(not(supervised))]
mod unsupported;
#[cfg(supervised)]
mod writeback;

use std::cell::{RefCell, RefMut};
use std::io;
use std::path::Path;
use std::rc::Rc;

use crate::time::Time;
#[cfg(supervised)]
pub use copy::{copy_directory, copy_with_targets, digest_of_directory, set_modified};
pub use image::{Image, LostOperation};
pub use report::{LostFile, Origin, PowerLoss, Uncovered};
#[cfg(not(supervised))]
use unsupported::Recorder;
#[cfg(not(supervised))]
pub use unsupported::{copy_directory, copy_with_targets, digest_of_directory, set_modified};
#[cfg(supervised)]
pub(crate) use {
    contents::Edit, copy::entries_below, file_system::FileSystem, inode::Identity, inode::path_of,
    log::Scope, outcome::PAGE, recorder::Recorder, recorder::Syncer,
};

/// A node's simulated disk: a directory, and a log of its unsynced operations. Clones share both.
///
/// A sync usually takes 0.5 to 5 ms, and covers what was done before it began. Beyond 4,096
/// unsynced operations, 64 MiB of them or 256 files and directories, the oldest are written back.
#[derive(Clone)]
pub struct Disk(Rc<RefCell<Recorder>>);

impl Disk {
    /// A disk for `directory`, whose present contents count as durable.
    pub fn new(directory: &Path) -> io::Result<Disk> {
        Ok(Disk(Rc::new(Recorder::new(Some(directory.canonicalize()?)).into())))
    }

    /// A disk whose syncs take time, and that records nothing.
    pub fn without_power_loss() -> Disk {
        Disk(Rc::new(Recorder::new(None).into()))
    }

    /// Makes sectors reach the disk in any order, each with a prefix of its writes. Otherwise a
    /// power loss keeps, loses or tears each operation by itself.
    pub fn with_sector_writeback(self) -> Disk {
        self.recorder().write_back_sectors();
        self
    }

    /// Makes names durable in their order. The sync of a file then covers its name too.
    ///
    /// With [`with_sector_writeback`](Disk::with_sector_writeback), the disk behaves as ext4 does.
    /// Without that, a power loss keeps a prefix of all operations, and may cut the next one short.
    pub fn with_journaled_names(self) -> Disk {
        self.recorder().journal_names();
        self
    }

    /// Makes a power loss undo writes through shared mappings too, page by page and in any order.
    /// Up to 64 mapped files with 64 MiB of data each are watched.
    pub fn with_mapped_pages(self) -> Disk {
        self.recorder().watches_mappings = true;
        self
    }

    /// Makes a failed sync lose all its pages. Otherwise the program's seed decides about each.
    pub fn with_total_sync_failures(self) -> Disk {
        self.recorder().has_total_sync_failures = true;
        self
    }

    /// Reports no [`Uncovered::OutsideFolder`] whose path `is_in_memory`, since the caller discards
    /// such files at a power loss.
    #[doc(hidden)]
    pub fn with_files_in_memory(self, is_in_memory: fn(&Path) -> bool) -> Disk {
        self.recorder().is_unreported = Some(is_in_memory);
        self
    }

    /// Puts a further directory on the disk. On the host, it must be on the file system of the
    /// first one.
    pub fn with_directory(self, directory: &Path) -> io::Result<Disk> {
        self.recorder().add_directory(directory.canonicalize()?);
        Ok(self)
    }

    /// Like [`with_directory`](Disk::with_directory), for the `directory` of a machine's
    /// [separate `/tmp`](crate::local::Namespace::with_separate_tmp). That has a journal of its
    /// own, and needs [`with_sector_writeback`](Disk::with_sector_writeback).
    pub fn with_separate_tmp(self, directory: &Path) -> io::Result<Disk> {
        self.recorder().add_separate_tmp(directory.canonicalize()?);
        Ok(self)
    }

    /// Tells the disk the time of its programs' steps, in nanoseconds. The next power loss counts
    /// the ages of operations up to this time.
    pub fn set_time(&self, now: u64) {
        self.recorder().set_time(Time::since_start(now));
    }

    /// Simulates a power loss, in which `seed` decides whether each unsynced operation is kept,
    /// dropped or torn. No process may be using the disk.
    pub fn lose_power(&self, seed: u64) -> io::Result<PowerLoss> {
        self.recorder().lose_power(seed).map(|(loss, _)| loss)
    }

    /// Makes the pages that failed syncs have lost read as on the disk, and returns their number.
    /// A power loss evicts them too. No process may be using the disk.
    pub fn evict_lost_pages(&self) -> io::Result<usize> {
        self.recorder().evict_lost_pages()
    }

    /// The image of what [`lose_power`](Disk::lose_power) would leave now.
    pub fn image(&self, seed: u64) -> Image {
        self.recorder().image(seed)
    }

    /// The image of what a crash would leave now, which is all that was written.
    pub fn crash_image(&self) -> Image {
        self.recorder().crash_image()
    }

    /// The images of the power losses that are worth trying now. `seed` decides some of them.
    ///
    /// # Panics
    /// Without [`with_sector_writeback`](Disk::with_sector_writeback).
    pub fn images_to_try(&self, seed: u64) -> Vec<Image> {
        self.recorder().images_to_try(seed)
    }

    /// A few images of a power loss: the extreme ones, a random one, and those that lack only
    /// what failed syncs have lost, or a part of that.
    pub fn few_images(&self, seed: u64) -> Vec<Image> {
        self.recorder().few_images(seed)
    }

    /// The images of a kill within the last operation, if that is a write of several pages.
    pub fn images_of_cut_write(&self) -> Vec<Image> {
        self.recorder().images_of_cut_write()
    }

    /// The number of operations since the last power loss.
    pub fn operations(&self) -> u64 {
        self.recorder().operations()
    }

    /// Whether a limit of the disk's log has made an unsynced operation durable.
    pub fn has_overflowed(&self) -> bool {
        self.recorder().has_overflowed()
    }

    /// Copies the disk's directories into the directory `to`, and rewrites the copies by `image`.
    /// No program may have run since the image was taken.
    pub fn write_image(&self, image: &Image, to: &Path) -> io::Result<()> {
        self.recorder().write_image(image, to).map(drop)
    }

    /// The names of the files that are watched for writes through a shared mapping.
    pub fn mapped_files(&self) -> Vec<String> {
        self.recorder().mapped_files()
    }

    /// The writes of programs that a power loss can't undo, in ascending order.
    pub fn uncovered(&self) -> Vec<Uncovered> {
        self.recorder().uncovered()
    }

    pub(crate) fn recorder(&self) -> RefMut<'_, Recorder> {
        self.0.borrow_mut()
    }
}
