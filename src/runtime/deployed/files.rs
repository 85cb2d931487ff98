//! The real files of a deployed node.
//!
//! Each record takes one block of 4,096 bytes, so that it can be overwritten in place, and a torn
//! write damages no other record. A block has the format's number, a checksum, the record's length
//! and its bytes. The checksum covers the record's index, too, so a misdirected write is corrupt.
//!
//! A file stays open from a write to its `fsync`. Linux may forget that it has failed to write a
//! file back while nobody has it open, and an `fsync` on a new descriptor would then succeed.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::hash::Hasher;
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use seedbed_support::sorting::CompactSort;

use crate::protocol::files::{Corrupt, FileError, Operation, RealFiles, RecordCodec};
use crate::world::Digest;

use super::platform::open_folder;

const BLOCK: usize = 4096;

/// What a block of this format begins with.
const FORMAT: [u8; 4] = *b"sbr1";

/// The most bytes of an encoded record.
const RECORD_MAX: usize = BLOCK - FORMAT.len() - size_of::<u64>() - size_of::<u16>();

/// The number of unsynced files at which all are synced and closed, so that descriptors don't run
/// out.
const OPEN_MAX: usize = 128;

/// A node's directory.
#[derive(Debug)]
pub(super) struct Directory {
    path: PathBuf,
    unsynced: Mutex<UnsyncedFiles>,
}

/// The files that were written and not synced since, by their names.
type UnsyncedFiles = BTreeMap<String, Unsynced>;

#[derive(Debug)]
struct Unsynced {
    file: File,
    /// The error of a sync that the protocol has not asked for. Its next `fsync` returns it.
    error: Option<io::Error>,
}

impl Directory {
    /// Opens an existing directory.
    ///
    /// # Errors
    /// If a file can't be read, or has an intact record of other types.
    pub(super) fn open(path: &Path, codec: RecordCodec) -> io::Result<Directory> {
        let directory = Directory { path: path.to_owned(), unsynced: Mutex::default() };
        for name in directory.names()? {
            let at_file = |kind, reason: &dyn std::fmt::Display| {
                io::Error::new(kind, format!("{}: {reason}", path.join(&name).display()))
            };
            let records = directory.records(&name).map_err(|it| at_file(it.kind(), &it))?;
            let is_foreign = |record: &Result<Vec<u8>, Corrupt>| {
                record.as_ref().is_ok_and(|bytes| (codec.decode)(bytes).is_none())
            };
            if let Some(index) = records.iter().position(is_foreign) {
                let reason = format!(
                    "record {index} was written with other types; restore the old types, or start \
                     with an empty folder"
                );
                return Err(at_file(ErrorKind::InvalidData, &reason));
            }
        }
        Ok(directory)
    }

    fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            if entry.path().is_file() {
                names.extend(entry.file_name().into_string());
            }
        }
        names.compact_sort();
        Ok(names)
    }

    fn records(&self, name: &str) -> io::Result<Vec<Result<Vec<u8>, Corrupt>>> {
        let bytes = fs::read(self.path.join(name))?;
        let blocks = (0..).zip(bytes.chunks(BLOCK));
        Ok(blocks.map(|(index, block)| decode_block(index, block).ok_or(Corrupt::RECORD)).collect())
    }

    fn existing(&self, name: &str) -> io::Result<File> {
        OpenOptions::new().write(true).open(self.path.join(name))
    }

    /// The descriptor through which a file is written until its next `fsync`.
    fn kept<'u>(&self, unsynced: &'u mut UnsyncedFiles, name: &str) -> io::Result<&'u File> {
        if !unsynced.contains_key(name) {
            if unsynced.len() >= OPEN_MAX {
                unsynced.retain(|_, open| {
                    open.error = open.error.take().or_else(|| open.file.sync_all().err());
                    open.error.is_some()
                });
            }
            unsynced.insert(name.to_owned(), Unsynced { file: self.existing(name)?, error: None });
        }
        Ok(&unsynced[name].file)
    }

    fn try_to(&self, operation: Operation<'_, Vec<u8>>) -> io::Result<()> {
        let path = |name| self.path.join(name);
        let unsynced = &mut *self.unsynced.lock().unwrap_or_else(PoisonError::into_inner);
        match operation {
            Operation::Create { name } => {
                File::create(path(name))?;
                self.kept(unsynced, name)?;
            }
            Operation::Write { name, index, record } => {
                write_block(self.kept(unsynced, name)?, index, &record)?;
            }
            Operation::Truncate { name, records } => {
                self.kept(unsynced, name)?.set_len((records * BLOCK) as u64)?;
            }
            Operation::Rename { from, to } => {
                // Not every file system of Windows can replace a file that is open.
                if cfg!(windows) && unsynced.get(to).is_some_and(|open| open.error.is_none()) {
                    unsynced.remove(to);
                }
                fs::rename(path(from), path(to))?;
                match unsynced.remove(from) {
                    Some(open) => unsynced.insert(to.to_owned(), open),
                    None => unsynced.remove(to),
                };
            }
            Operation::Remove { name } => {
                fs::remove_file(path(name))?;
                unsynced.remove(name);
            }
            Operation::Fsync { name } => match unsynced.remove(name) {
                Some(Unsynced { file, error }) => error.map_or(file.sync_all(), Err)?,
                None => self.existing(name)?.sync_all()?,
            },
            Operation::FsyncDir => open_folder(&self.path)?.sync_all()?,
        }
        Ok(())
    }
}

/// Writes a record. Without an index, it appends.
fn write_block(mut file: &File, index: Option<usize>, record: &[u8]) -> io::Result<()> {
    let index = match index {
        Some(index) => index as u64,
        None => file.metadata()?.len().div_ceil(BLOCK as u64),
    };
    file.seek(SeekFrom::Start(index * BLOCK as u64))?;
    file.write_all(&encode_block(index, record))
}

impl RealFiles for Directory {
    fn list(&self) -> Vec<String> {
        self.names().unwrap_or_else(|error| panic!("{}: {error}", self.path.display()))
    }

    fn read(&self, name: &str) -> Result<Vec<Result<Vec<u8>, Corrupt>>, FileError> {
        self.records(name).map_err(file_error)
    }

    fn perform(&self, operation: Operation<'_, Vec<u8>>) -> Result<(), FileError> {
        self.try_to(operation).map_err(file_error)
    }
}

fn file_error(error: io::Error) -> FileError {
    match error.kind() {
        ErrorKind::NotFound => FileError::NotFound,
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => FileError::NoSpace,
        _ => FileError::Io,
    }
}

fn checksum(index: u64, record: &[u8]) -> u64 {
    let mut digest = Digest::default();
    digest.write_u64(index);
    digest.write(record);
    digest.finish()
}

fn encode_block(index: u64, record: &[u8]) -> Vec<u8> {
    let length = record.len();
    assert!(length <= RECORD_MAX, "a record of {length} bytes is longer than {RECORD_MAX} bytes");
    let (checksum, length) = (checksum(index, record), length as u16);
    let mut block = [&FORMAT, &checksum.to_le_bytes()[..], &length.to_le_bytes(), record].concat();
    block.resize(BLOCK, 0);
    block
}

/// The record in a block, if it is intact. The block may lack a part of its padding.
fn decode_block(index: u64, block: &[u8]) -> Option<Vec<u8>> {
    let (expected, rest) = block.strip_prefix(&FORMAT)?.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let record = rest.get(..usize::from(u16::from_le_bytes(*length)))?;
    (checksum(index, record) == u64::from_le_bytes(*expected)).then(|| record.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes every record for one of its own, except `[255]`.
    const CODEC: RecordCodec = RecordCodec {
        encode: |_| Vec::new(),
        decode: |bytes| (bytes != [255]).then(|| Box::new(()) as _),
    };

    fn with_log(records: &[u8]) -> (tempfile::TempDir, Directory) {
        let folder = tempfile::tempdir().unwrap();
        let files = Directory::open(folder.path(), CODEC).unwrap();
        files.perform(Operation::Create { name: "log" }).unwrap();
        records.iter().for_each(|record| write(&files, None, *record));
        (folder, files)
    }

    fn write(files: &Directory, index: Option<usize>, record: u8) {
        files.perform(Operation::Write { name: "log", index, record: vec![record] }).unwrap();
    }

    fn read(files: &Directory) -> Vec<Option<u8>> {
        files.read("log").unwrap().into_iter().map(|record| Some(record.ok()?[0])).collect()
    }

    #[test]
    fn the_directory_can_be_synced() {
        let (_folder, directory) = with_log(&[1]);
        directory.try_to(Operation::FsyncDir).unwrap();
    }

    #[test]
    fn gaps_read_as_corrupt_records() {
        let (_folder, files) = with_log(&[1, 2]);
        write(&files, Some(0), 3);
        write(&files, Some(3), 4);
        files.perform(Operation::Truncate { name: "log", records: 5 }).unwrap();
        assert_eq!(read(&files), [Some(3), Some(2), None, Some(4), None]);
    }

    #[test]
    fn a_torn_flipped_or_misdirected_block_is_one_corrupt_record() {
        let (folder, files) = with_log(&[1, 2, 3, 4]);
        let path = folder.path().join("log");
        let mut bytes = fs::read(&path).unwrap();
        bytes.copy_within(..BLOCK, BLOCK);
        bytes[3 * BLOCK - RECORD_MAX] ^= 1;
        fs::write(&path, &bytes[..3 * BLOCK + 10]).unwrap();
        write(&files, None, 5);
        assert_eq!(read(&files), [Some(1), None, None, None, Some(5)]);
    }

    #[test]
    fn an_fsync_uses_the_descriptor_of_the_writes_and_then_closes_it() {
        let (folder, files) = with_log(&[1]);
        files.perform(Operation::Rename { from: "log", to: "old" }).unwrap();
        // Only a descriptor that is open already still reaches the file.
        fs::remove_file(folder.path().join("old")).unwrap();
        assert_eq!(files.perform(Operation::Fsync { name: "old" }), Ok(()));
        assert_eq!(files.perform(Operation::Fsync { name: "old" }), Err(FileError::NotFound));
    }

    #[test]
    fn a_file_that_is_replaced_or_removed_loses_its_descriptor() {
        let (_folder, files) = with_log(&[1]);
        files.perform(Operation::Create { name: "new" }).unwrap();
        files.perform(Operation::Fsync { name: "new" }).unwrap();
        files.perform(Operation::Rename { from: "new", to: "log" }).unwrap();
        write(&files, None, 2);
        assert_eq!(read(&files), [Some(2)]);
        files.perform(Operation::Remove { name: "log" }).unwrap();
        assert!(files.unsynced.lock().unwrap().is_empty());
    }

    #[test]
    fn too_many_unsynced_files_are_closed_and_their_errors_are_kept() {
        let (_folder, files) = with_log(&[1]);
        let error = Some(ErrorKind::StorageFull.into());
        files.unsynced.lock().unwrap().get_mut("log").unwrap().error = error;
        for number in 0..OPEN_MAX {
            files.perform(Operation::Create { name: &number.to_string() }).unwrap();
        }
        assert_eq!(files.unsynced.lock().unwrap().len(), 2);
        assert_eq!(files.perform(Operation::Fsync { name: "log" }), Err(FileError::NoSpace));
    }

    #[test]
    fn a_missing_file_is_an_error() {
        let (_folder, files) = with_log(&[]);
        files.perform(Operation::Rename { from: "log", to: "old" }).unwrap();
        assert_eq!(files.list(), ["old"]);
        assert_eq!(files.read("log"), Err(FileError::NotFound));
        for operation in [
            Operation::Write { name: "log", index: None, record: vec![1] },
            Operation::Truncate { name: "log", records: 0 },
            Operation::Rename { from: "log", to: "old" },
            Operation::Remove { name: "log" },
            Operation::Fsync { name: "log" },
        ] {
            assert_eq!(files.perform(operation), Err(FileError::NotFound));
        }
    }

    #[test]
    fn a_record_of_other_types_is_refused_at_the_start() {
        let (folder, _) = with_log(&[1, 255]);
        let reason = Directory::open(folder.path(), CODEC).unwrap_err().to_string();
        assert!(reason.contains("log: record 1 was written with other types"), "{reason}");
    }
}
