//! Bugs of redb 2.1.1 and 4.1.0. The same workloads pass with 5.0.1.

/// Defines a module with the workload for one version of redb.
macro_rules! version {
    ($module:ident, $redb:ident) => {
        pub mod $module {
            use seedbed_cluster::CrashTest;
            use $redb::*;

            use crate::{Outcome, durable_keys};

            const TABLE: TableDefinition<&str, &[u8]> = TableDefinition::new("table");

            pub fn put(db: &Database, key: &str, size: usize) -> Outcome {
                let transaction = db.begin_write()?;
                transaction.open_table(TABLE)?.insert(key, &*vec![7; size])?;
                Ok(transaction.commit()?)
            }

            pub fn setup() -> Outcome {
                let db = Database::create("db")?;
                // Each later commit leaves pages for the next one to free.
                (0..3).try_for_each(|_| put(&db, "old", 100))
            }

            fn check(promised: Vec<String>) -> Outcome {
                let db = Database::open("db")?;
                put(&db, "later", 100)?;
                put(&db, "last", 100)?;
                read(&db, &promised)
            }

            pub fn read(db: &Database, promised: &[String]) -> Outcome {
                let table = db.begin_read()?.open_table(TABLE)?;
                for key in durable_keys(promised) {
                    assert!(table.get(key)?.is_some(), "{key} is lost");
                }
                Ok(())
            }

            /// Commits a value of `size` bytes, and closes the database even after an error.
            pub fn commit(size: usize, cache_size: usize) -> CrashTest {
                CrashTest::new(
                    move |promises| {
                        let db = Database::builder().set_cache_size(cache_size).open("db")?;
                        put(&db, "new", size).map(|()| promises.make("new"))
                    },
                    check,
                )
                .setup(setup)
            }
        }
    };
}

version!(v2_1_1, redb2);
version!(v4_1_0, redb4);
version!(v5_0_1, redb5);

/// The size of a value for which the file must grow.
const LARGE: usize = 1_200_000;
const SMALL: usize = 100;

const DEFAULT_CACHE: usize = 1 << 30;
/// Without a cache, even a small commit writes pages while it changes its trees.
const NO_CACHE: usize = 0;

/// redb extends its file, and does not sync that before its header has the new length.
#[test]
fn a_header_survives_without_the_longer_file() {
    v4_1_0::commit(LARGE, DEFAULT_CACHE).disk_errors(false).assert_fails("raw_file_len");
}

#[test]
fn version_5_survives_while_it_grows() {
    v5_0_1::commit(LARGE, DEFAULT_CACHE).disk_errors(false).assert_holds();
}

/// After a failed write, redb closes the file as if it needed no repair. The check then meets
/// a corrupt page.
#[test]
fn a_failed_commit_corrupts_the_store() {
    v2_1_1::commit(SMALL, NO_CACHE)
        .without_power_loss()
        .disk_errors(true)
        .assert_fails("slice index starts at");
}

#[test]
fn version_2_survives_crashes_without_disk_errors() {
    v2_1_1::commit(SMALL, NO_CACHE).without_power_loss().assert_holds();
}

#[test]
fn version_5_survives_disk_errors_and_crashes_in_its_repair() {
    v5_0_1::commit(SMALL, NO_CACHE).crash_recovery(10).assert_holds();
}
