//! Positioned reads of a file, on Unix and on Windows.

use std::fs::File;
use std::io;

/// Fills `bytes` from `offset` on. A file that is being appended to can be appended to afterwards.
#[cfg(unix)]
pub fn read_exact_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    std::os::unix::fs::FileExt::read_exact_at(file, bytes, offset)
}

/// Fills `bytes` from `offset` on. A file that is being appended to can be appended to afterwards.
#[cfg(windows)]
pub fn read_exact_at(mut file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    use std::io::Seek;
    use std::os::windows::fs::FileExt;

    let mut filled = 0;
    while filled < bytes.len() {
        match file.seek_read(&mut bytes[filled..], offset + filled as u64) {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    // Unlike on Unix, the read has moved the position of the next write.
    file.seek(io::SeekFrom::End(0)).map(drop)
}
