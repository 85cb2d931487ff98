//! The real files of a deployed node.
//!
//! Each record takes one block of 4,096 bytes, so that it can be overwritten in place, and a torn
//! write damages no other record. A block has the format's number, a checksum, the record's length
//! and its bytes. The checksum covers the record's index, too, so a misdirected write is corrupt.

use std::fs::{self, File, OpenOptions};
use std::hash::Hasher;
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use seedbed_support::sorting::CompactSort;

use crate::protocol::files::{Corrupt, FileError, Operation, RealFiles, RecordCodec};
use crate::world::Digest;

const BLOCK: usize = 4096;

/// What a block of this format begins with.
const FORMAT: [u8; 4] = *b"sbr1";

/// The most bytes of an encoded record.
const RECORD_MAX: usize = BLOCK - FORMAT.len() - size_of::<u64>() - size_of::<u16>();

/// A node's directory.
#[derive(Debug)]
pub(super) struct Directory(PathBuf);

impl Directory {
    /// Opens an existing directory.
    ///
    /// # Errors
    /// If a file can't be read, or has an intact record of other types.
    pub(super) fn open(path: &Path, codec: RecordCodec) -> io::Result<Directory> {
        let directory = Directory(path.to_owned());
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
        for entry in fs::read_dir(&self.0)? {
            let entry = entry?;
            if entry.path().is_file() {
                names.extend(entry.file_name().into_string());
            }
        }
        names.compact_sort();
        Ok(names)
    }

    fn records(&self, name: &str) -> io::Result<Vec<Result<Vec<u8>, Corrupt>>> {
        let bytes = fs::read(self.0.join(name))?;
        let blocks = (0..).zip(bytes.chunks(BLOCK));
        Ok(blocks.map(|(index, block)| decode_block(index, block).ok_or(Corrupt::RECORD)).collect())
    }

    fn existing(&self, name: &str) -> io::Result<File> {
        OpenOptions::new().write(true).open(self.0.join(name))
    }

    fn write(&self, name: &str, index: Option<usize>, record: &[u8]) -> io::Result<()> {
        let mut file = self.existing(name)?;
        let index = match index {
            Some(index) => index as u64,
            None => file.metadata()?.len().div_ceil(BLOCK as u64),
        };
        file.seek(SeekFrom::Start(index * BLOCK as u64))?;
        file.write_all(&encode_block(index, record))
    }
}

impl RealFiles for Directory {
    fn list(&self) -> Vec<String> {
        self.names().unwrap_or_else(|error| panic!("{}: {error}", self.0.display()))
    }

    fn read(&self, name: &str) -> Result<Vec<Result<Vec<u8>, Corrupt>>, FileError> {
        self.records(name).map_err(file_error)
    }

    fn perform(&self, operation: Operation<'_, Vec<u8>>) -> Result<(), FileError> {
        let path = |name| self.0.join(name);
        let result = match operation {
            Operation::Create { name } => File::create(path(name)).map(drop),
            Operation::Write { name, index, record } => self.write(name, index, &record),
            Operation::Truncate { name, records } => {
                self.existing(name).and_then(|file| file.set_len((records * BLOCK) as u64))
            }
            Operation::Rename { from, to } => fs::rename(path(from), path(to)),
            Operation::Remove { name } => fs::remove_file(path(name)),
            Operation::Fsync { name } => self.existing(name).and_then(|file| file.sync_all()),
            Operation::FsyncDir => File::open(&self.0).and_then(|folder| folder.sync_all()),
        };
        result.map_err(file_error)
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
