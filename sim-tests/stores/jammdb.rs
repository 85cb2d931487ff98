//! jammdb 0.11.0 writes the pages of a commit and its header, and then syncs both at once.

use jammdb::DB;
use seedbed_cluster::CrashTest;

use crate::{Outcome, durable_keys};

fn put(key: &str) -> Outcome {
    let db = DB::open("db")?;
    let transaction = db.tx(true)?;
    transaction.get_or_create_bucket("bucket")?.put(key.to_owned(), vec![7; 3000])?;
    Ok(transaction.commit()?)
}

fn check(promised: Vec<String>) -> Outcome {
    put("later")?;
    let db = DB::open("db")?;
    let transaction = db.tx(false)?;
    let bucket = transaction.get_bucket("bucket")?;
    for key in durable_keys(&promised) {
        assert!(bucket.get_kv(key).is_some(), "{key} is lost");
    }
    Ok(())
}

fn commit() -> CrashTest {
    CrashTest::new(|promises| put("new").map(|()| promises.make("new")), check).setup(|| put("old"))
}

#[test]
fn a_header_survives_without_its_pages() {
    commit().disk_errors(false).assert_fails("Did not find freelist page");
}

#[test]
fn a_commit_survives_crashes_and_disk_errors() {
    commit().without_power_loss().disk_errors(true).assert_holds();
}
