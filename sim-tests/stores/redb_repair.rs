//! The repair of redb 4.1.0 gives a torn slot of its header a valid checksum. After a crash in that
//! repair, the next start trusts the slot.
//!
//! The header lies in one sector, which no power loss of seedbed tears. redb assumes only that
//! single bytes are atomic, so the command has a backend that writes the header in pieces.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

const PIECE_SIZE: usize = 32;

/// A file whose header is written piece by piece, from its end.
#[derive(Debug)]
struct Tearing(File);

impl Tearing {
    fn write_at(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        if offset > 0 {
            return self.0.write_all_at(data, offset);
        }
        let mut pieces = data.chunks(PIECE_SIZE).enumerate().rev();
        pieces.try_for_each(|(n, piece)| self.0.write_all_at(piece, (n * PIECE_SIZE) as u64))
    }
}

/// Defines a module with the workload for one version of redb.
macro_rules! version {
    ($module:ident, $redb:ident, $error:ty) => {
        mod $module {
            use seedbed_cluster::{CrashTest, Promises};
            use $redb::{Database, StorageBackend};

            use super::*;
            use crate::Outcome;
            use crate::redb::$module::{put, read, setup};

            impl StorageBackend for Tearing {
                fn len(&self) -> Result<u64, $error> {
                    Ok(self.0.metadata()?.len())
                }

                fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), $error> {
                    self.0.read_exact_at(out, offset).map_err(<$error>::from)
                }

                fn set_len(&self, length: u64) -> Result<(), $error> {
                    self.0.set_len(length).map_err(<$error>::from)
                }

                fn sync_data(&self) -> Result<(), $error> {
                    self.0.sync_data().map_err(<$error>::from)
                }

                fn write(&self, offset: u64, data: &[u8]) -> Result<(), $error> {
                    self.write_at(offset, data).map_err(<$error>::from)
                }
            }

            fn command(promises: Promises) -> Outcome {
                let file = File::options().read(true).write(true).open("db")?;
                let db = Database::builder().create_with_backend(Tearing(file))?;
                for key in ["first", "second"] {
                    put(&db, key, 100)?;
                    promises.make(key);
                }
                // Closing would only add states to those of which the sample is taken.
                std::mem::forget(db);
                Ok(())
            }

            pub fn two_commits() -> CrashTest {
                CrashTest::new(command, |promised| read(&Database::open("db")?, &promised))
                    .setup(setup)
                    .without_power_loss()
            }
        }
    };
}

version!(v4_1_0, redb4, io::Error);
version!(v5_0_1, redb5, redb5::BackendError);

/// More than there are states. A sample of 10 misses the bug.
const RECOVERIES: usize = 1_000;

#[test]
fn a_crash_in_the_repair_undoes_a_commit() {
    v4_1_0::two_commits().crash_recovery(RECOVERIES).assert_fails("first is lost");
}

#[test]
fn one_crash_does_no_harm() {
    v4_1_0::two_commits().assert_holds();
}

#[test]
fn version_5_survives_both_crashes() {
    v5_0_1::two_commits().crash_recovery(RECOVERIES).assert_holds();
}
