//! Operations on the contents of a file, and how a power loss undoes and repeats them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};
use seedbed_support::small::by_insertion;

use super::inode::Inode;
use super::outcome::{CrashOutcome, PAGE, Write};

const BLOCK: u64 = 1 << 16;
static ZEROS: [u8; BLOCK as usize] = [0; BLOCK as usize];

/// An operation on the contents or the length of a regular file.
#[derive(Clone)]
pub(crate) enum Edit {
    /// This byte range is written.
    Write(Range<u64>),
    /// This byte range becomes zeros.
    Zero(Range<u64>),
    /// The file is truncated or extended to this length.
    SetLength(u64),
    /// The file gets at least this length.
    Extend(u64),
}

impl Edit {
    /// The byte range that this edit overwrites or cuts off in a file of `length` bytes.
    pub(super) fn destroyed(&self, length: u64) -> Range<u64> {
        match self {
            Edit::Write(bytes) | Edit::Zero(bytes) => bytes.start..bytes.end.min(length),
            Edit::SetLength(new) => *new..length,
            Edit::Extend(_) => 0..0,
        }
    }

    /// Whether this edit changes the length or the blocks of its file, and not their bytes.
    pub(super) fn is_metadata(&self) -> bool {
        match self {
            Edit::Write(_) => false,
            Edit::Zero(bytes) => bytes.start.div_ceil(PAGE) < bytes.end / PAGE,
            Edit::SetLength(_) | Edit::Extend(_) => true,
        }
    }

    pub(super) fn changes_file_of(&self, length: u64) -> bool {
        match self {
            Edit::Write(bytes) | Edit::Zero(bytes) => !bytes.is_empty(),
            Edit::SetLength(new) => *new != length,
            Edit::Extend(new) => *new > length,
        }
    }
}

/// Calls `visit` with the offset and the bytes of each block in `range` of `file` that is not all
/// zeros. Holes cost nothing.
pub(super) fn for_each_block(
    file: &File,
    range: Range<u64>,
    mut visit: impl FnMut(u64, Vec<u8>) -> io::Result<()>,
) -> io::Result<()> {
    let (mut offset, end) = (range.start, range.end.min(file.metadata()?.len()));
    while offset < end {
        match lseek(file, offset as i64, Whence::SeekData) {
            Ok(data) => offset = offset.max(data as u64 / BLOCK * BLOCK).min(end),
            Err(Errno::ENXIO) => break,
            Err(_) => {}
        }
        let next = end.min((offset / BLOCK + 1) * BLOCK);
        let mut block = vec![0; (next - offset) as usize];
        file.read_exact_at(&mut block, offset)?;
        if block != ZEROS[..block.len()] {
            visit(offset, block)?;
        }
        offset = next;
    }
    Ok(())
}

/// Copies the contents of the file `from` into the empty file `to`.
pub(super) fn copy(from: &File, to: &File) -> io::Result<()> {
    to.set_len(from.metadata()?.len())?;
    for_each_block(from, 0..u64::MAX, |offset, block| to.write_all_at(&block, offset))
}

/// A copy of a part of a file. Blocks with only zeros are left out.
#[derive(Default)]
struct Excerpt {
    /// The copied blocks, by their offsets in the file.
    blocks: BTreeMap<u64, Vec<u8>>,
    /// The number of bytes in `blocks`.
    size: u64,
}

impl Excerpt {
    fn read(file: &File, range: Range<u64>, size_max: u64) -> io::Result<Self> {
        let mut excerpt = Self::default();
        for_each_block(file, range, |offset, block| {
            excerpt.size += block.len() as u64;
            excerpt.blocks.insert(offset, block);
            if excerpt.size > size_max { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(()) }
        })?;
        Ok(excerpt)
    }

    /// Overwrites `range` of `file` with this excerpt's bytes. Zeros don't extend the file.
    fn write(&self, file: &File, range: Range<u64>) -> io::Result<()> {
        if range.is_empty() {
            return Ok(());
        }
        let erase = |offset, block: Vec<u8>| file.write_all_at(&ZEROS[..block.len()], offset);
        for_each_block(file, range.clone(), erase)?;
        for (&offset, block) in self.blocks.range(range.start / BLOCK * BLOCK..range.end) {
            let from = range.start.saturating_sub(offset) as usize;
            let to = block.len().min((range.end - offset) as usize);
            file.write_all_at(block.get(from..to).unwrap_or_default(), offset + from as u64)?;
        }
        Ok(())
    }
}

/// An entry of the undo log: an edit, with the length and the bytes that it has replaced. The bytes
/// that it has written are only in the file.
pub(super) struct Undo {
    pub edit: Edit,
    pub old_length: u64,
    old_bytes: Excerpt,
}

impl Undo {
    /// Saves the bytes that `edit` will destroy in the file `inode` of `length` bytes. Fails with
    /// `FileTooLarge` if there are more than `size_max` to save.
    pub fn prepare(inode: &Inode, length: u64, edit: Edit, size_max: u64) -> io::Result<Self> {
        let old_bytes = match edit.destroyed(length) {
            bytes if bytes.is_empty() => Excerpt::default(),
            bytes => Excerpt::read(&inode.open(false)?, bytes, size_max)?,
        };
        Ok(Self { edit, old_length: length, old_bytes })
    }

    /// The entry for a write of the whole page `bytes`, which had the contents `old`, in a file of
    /// `length` bytes.
    pub fn of_page(bytes: Range<u64>, old: &[u8], length: u64) -> Self {
        let old = old[..old.len().min((bytes.end - bytes.start) as usize)].to_vec();
        let old_bytes =
            Excerpt { size: old.len() as u64, blocks: by_insertion([(bytes.start, old)]) };
        Self { edit: Edit::Write(bytes), old_length: length, old_bytes }
    }

    /// Undoes this edit in `page`, which is a copy of the file's bytes from `start` on.
    pub fn undo_in(&self, page: &mut [u8], start: u64) {
        let end = start + page.len() as u64;
        let index = |offset: u64| (offset.clamp(start, end) - start) as usize;
        let destroyed = self.edit.destroyed(self.old_length);
        page[index(self.old_length)..].fill(0);
        if destroyed.is_empty() {
            return;
        }
        page[index(destroyed.start)..index(destroyed.end)].fill(0);
        for (&offset, block) in self.old_bytes.blocks.range(start / BLOCK * BLOCK..end) {
            let part = index(offset)..index(destroyed.end.min(offset + block.len() as u64));
            let skipped = start.saturating_sub(offset) as usize;
            if !part.is_empty() {
                page[part.clone()].copy_from_slice(&block[skipped..skipped + part.len()]);
            }
        }
    }

    /// The bytes of memory that undoing and repeating this edit needs during a power loss.
    pub fn size(&self) -> u64 {
        let Edit::Write(bytes) = &self.edit else { return self.old_bytes.size };
        self.old_bytes.size + (bytes.end - bytes.start)
    }

    pub fn as_write(&self) -> Option<Write> {
        let (Edit::Write(bytes) | Edit::Zero(bytes)) = &self.edit else { return None };
        Some(Write { bytes: bytes.clone(), extends_file: bytes.end > self.old_length })
    }

    /// Undoes this edit, which must be the last one of `file`, and returns the bytes that it had
    /// written.
    fn undo(&self, file: &File) -> io::Result<Excerpt> {
        let written = match &self.edit {
            Edit::Write(bytes) => Excerpt::read(file, bytes.clone(), u64::MAX)?,
            _ => Excerpt::default(),
        };
        file.set_len(self.old_length)?;
        self.old_bytes.write(file, self.edit.destroyed(self.old_length))?;
        Ok(written)
    }

    fn redo(&self, file: &File, written: &Excerpt, outcome: &CrashOutcome) -> io::Result<()> {
        let extend = |length: u64| file.set_len(length.max(file.metadata()?.len()));
        match (outcome, &self.edit) {
            (CrashOutcome::Dropped, _) => Ok(()),
            (CrashOutcome::Torn { pieces, length }, _) => {
                pieces.iter().try_for_each(|piece| written.write(file, piece.clone()))?;
                extend(*length)
            }
            (CrashOutcome::Kept, Edit::Write(bytes) | Edit::Zero(bytes)) => {
                written.write(file, bytes.clone())?;
                extend(bytes.end)
            }
            (CrashOutcome::Kept, Edit::SetLength(length)) => file.set_len(*length),
            (CrashOutcome::Kept, Edit::Extend(length)) => extend(*length),
        }
    }
}

/// Rewrites the file `inode` as if each of its last `edits` had the crash outcome that is paired
/// with it.
pub(super) fn rewrite(inode: &Inode, edits: &[(&Undo, &CrashOutcome)]) -> io::Result<()> {
    let Some(first) = edits.iter().position(|(_, outcome)| !matches!(outcome, CrashOutcome::Kept))
    else {
        return Ok(());
    };
    let (file, edits) = (inode.open(true)?, &edits[first..]);
    let undone = edits.iter().rev().map(|(undo, _)| undo.undo(&file));
    let written = undone.collect::<io::Result<Vec<_>>>()?;
    let mut redone = edits.iter().zip(written.iter().rev());
    redone.try_for_each(|((undo, outcome), written)| undo.redo(&file, written, outcome))
}
