//! A node's disk: two files that are written alternately.
//!
//! A save writes the whole disk to the file that does not hold the last synced save, so a crash
//! during a save can't damage the synced one. The files swap roles only after a sync. Each record
//! has a sequence number and a checksum. At boot, the intact record with the highest number is
//! used.
//!
//! A record also has the schema of the saved value. Records of the first format have none, and are
//! decoded without a type check.

use std::fmt::Display;
use std::hash::Hasher;
use std::io;
use std::path::{Path, PathBuf};

use crate::world::{self, Digest, Model, Sort};

use super::platform::{self, File};
use super::wire::{decode, encode};

/// What a file of this format begins with. The first format has the record's number there, which is
/// never 0.
const FORMAT: [u8; 2] = [0, 2];

/// A node's files.
pub(super) struct Disk {
    dir: PathBuf,
    files: [PathBuf; 2],
    /// Whether each file would be found after a power failure.
    listed: [bool; 2],
    /// The index of the file for the next save.
    next: usize,
    number: u64,
    /// The last save, until it is synced.
    written: Option<File>,
}

/// A save.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Saved {
    /// The file that holds the save.
    pub(super) file: PathBuf,
    number: u64,
    /// The types of what is saved; `None` in the first format.
    pub(super) types: Option<String>,
    /// What is saved.
    pub(super) bytes: Vec<u8>,
}

impl Disk {
    /// Opens a disk and reads the last save, if there is one.
    pub(super) async fn open(dir: &Path, name: &str) -> io::Result<(Disk, Option<Saved>)> {
        let files = files(dir, name);
        let (mut last, mut files_found): (Option<(usize, Saved)>, _) = (None, 0);
        for (n, file) in files.iter().enumerate() {
            let bytes = match platform::read(file).await {
                Ok(bytes) => bytes,
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(refused(file, &error)),
            };
            files_found += 1;
            let found = Saved::read(file, &bytes)?.map(|found| (n, found));
            last = last.into_iter().chain(found).max_by_key(|(_, saved)| saved.number);
        }
        if last.is_none() && files_found == 2 {
            return Err(refused(&files[0], &"both files of the disk are corrupt"));
        }
        let dir = dir.to_owned();
        let mut disk = Disk { dir, files, listed: [false; 2], next: 0, number: 0, written: None };
        if let Some((n, saved)) = &last {
            // Syncs the last save: the crash may have come before its sync, and the next save
            // overwrites the other file.
            (disk.next, disk.number) = (*n, saved.number);
            disk.written = Some(File::open(&saved.file).await?);
            disk.sync().await?;
        }
        Ok((disk, last.map(|(_, saved)| saved)))
    }

    /// Whether a disk has ever been saved.
    pub(super) fn exists(dir: &Path, name: &str) -> bool {
        files(dir, name)[0].exists()
    }

    /// Loses the last save, as a power failure does that comes before its sync. The other file has
    /// the last synced save.
    pub(super) async fn lose_last_save(dir: &Path, name: &str) -> io::Result<()> {
        let mut saves = Vec::new();
        for file in files(dir, name) {
            let bytes = platform::read(&file).await.unwrap_or_default();
            saves.extend(Saved::read(&file, &bytes)?);
        }
        match saves.into_iter().max_by_key(|saved| saved.number) {
            Some(last) => File::write(&last.file, Vec::new()).await.map(drop),
            None => Ok(()),
        }
    }

    /// Writes the disk, with the types of what it has. Only a sync guarantees that the save
    /// survives a crash.
    pub(super) async fn save(&mut self, types: &str, bytes: &[u8]) -> io::Result<()> {
        self.number += 1;
        let digest = digest(self.number, Some(types), bytes);
        let record = encode(&(self.number, digest, types, bytes));
        let bytes = [&FORMAT[..], &record[..]].concat();
        let path = &self.files[self.next];
        self.written = Some(File::write(path, bytes).await.map_err(|error| at(path, &error))?);
        Ok(())
    }

    /// Makes the last save durable.
    pub(super) async fn sync(&mut self) -> io::Result<()> {
        let Some(file) = self.written.take() else { return Ok(()) };
        file.sync().await.map_err(|error| at(&self.files[self.next], &error))?;
        if !std::mem::replace(&mut self.listed[self.next], true) {
            platform::sync_folder(&self.dir).await.map_err(|error| at(&self.dir, &error))?;
        }
        self.next = 1 - self.next;
        Ok(())
    }
}

impl Saved {
    /// Reads a file's record, if it is intact.
    ///
    /// # Errors
    /// If it has a later format.
    fn read(file: &Path, bytes: &[u8]) -> io::Result<Option<Saved>> {
        let found = match bytes {
            [0, 2, record @ ..] => decode::<(u64, u64, String, Vec<u8>)>(record)
                .map(|(number, digest, types, bytes)| (number, digest, Some(types), bytes)),
            [0, 3..=u8::MAX, ..] => {
                return Err(refused(file, &"written by a newer seedbed; upgrade to read it"));
            }
            record => decode::<(u64, u64, Vec<u8>)>(record)
                .map(|(number, digest, bytes)| (number, digest, None, bytes)),
        };
        let intact = found.filter(|(number, expected, types, bytes)| {
            digest(*number, types.as_deref(), bytes) == *expected
        });
        Ok(intact.map(|(number, _, types, bytes)| Saved {
            file: file.to_owned(),
            number,
            types,
            bytes,
        }))
    }

    /// The saved disk, as a value of this program.
    ///
    /// # Errors
    /// If another program saved it, whose disk has other types.
    pub(super) fn disk(&self, model: &dyn Model) -> io::Result<world::Disk> {
        let disk = model.read(Sort::Disk, &self.bytes).map(world::Disk);
        let why = match (disk, &self.types) {
            (Some(disk), None) => return Ok(disk),
            (Some(disk), Some(then)) => {
                let now = model.disk_types(disk);
                if now == *then {
                    return Ok(disk);
                }
                difference(then, &now)
            }
            (None, Some(then)) => {
                format!("the disk was saved as {}", then.trim_start_matches(": "))
            }
            (None, None) => "the saved bytes can't be decoded as the current type".to_owned(),
        };
        let advice = "restore the old types, or start with an empty folder";
        Err(refused(&self.file, &format!("the types of the disk have changed: {why}; {advice}")))
    }
}

/// The files of a disk.
fn files(dir: &Path, name: &str) -> [PathBuf; 2] {
    ["even", "odd"].map(|turn| dir.join(format!("{name}.{turn}")))
}

/// An error of the operating system, with the path that it concerns.
pub(super) fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn refused(file: &Path, reason: &dyn Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{}: {reason}", file.display()))
}

fn digest(number: u64, types: Option<&str>, bytes: &[u8]) -> u64 {
    let mut digest = Digest::default();
    digest.write_u64(number);
    types.into_iter().for_each(|types| digest.write(types.as_bytes()));
    digest.write(bytes);
    digest.finish()
}

/// The first difference between the types that a value had and has, in words.
fn difference(then: &str, now: &str) -> String {
    let parts = |types: &str| -> Vec<(String, String)> {
        let parts = types.split(", ").filter_map(|part| part.split_once(": "));
        parts.map(|(way, kind)| (way.to_owned(), kind.to_owned())).collect()
    };
    let (then, now) = (parts(then), parts(now));
    let name = |way: &str| if way.is_empty() { "the value".to_owned() } else { format!("`{way}`") };
    let gone = then.iter().find(|part| !now.contains(part));
    let new = now.iter().find(|part| !then.contains(part));
    match (gone, new) {
        (Some((way, was)), _) => match now.iter().find(|(other, _)| other == way) {
            Some((_, is)) => format!("{} changed from {was} to {is}", name(way)),
            None => format!("{} of type {was} was removed", name(way)),
        },
        (None, Some((way, is))) => format!("{} of type {is} was added", name(way)),
        (None, None) => "the parts are the same, but their values differ".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_on_real_files_has_its_last_save_after_each_restart() {
        let folder = tempfile::tempdir().unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            for boot in 0..3_u8 {
                let (mut disk, saved) = Disk::open(folder.path(), "n0").await.unwrap();
                assert_eq!(saved.map(|saved| saved.bytes[0]), boot.checked_sub(1));
                // Each file becomes shorter than it was.
                disk.save("", &vec![boot; 9000 >> boot]).await.unwrap();
                disk.sync().await.unwrap();
            }
        });
    }
}
