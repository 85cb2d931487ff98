//! fjall 3.1.13 creates a store unless its file `version` exists, and writes that file after its
//! journal. After a crash between the two, it fails to create the journal again.

use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use seedbed_cluster::CrashTest;

use crate::Outcome;

fn open() -> fjall::Result<(Database, Keyspace)> {
    let db = Database::builder("db").worker_threads(1).open()?;
    let keyspace = db.keyspace("keyspace", KeyspaceCreateOptions::default)?;
    Ok((db, keyspace))
}

fn put(key: &str) -> Outcome {
    let (db, keyspace) = open()?;
    keyspace.insert(key, "value")?;
    Ok(db.persist(PersistMode::SyncAll)?)
}

fn check(promised: Vec<String>) -> Outcome {
    let (_db, keyspace) = open()?;
    for key in promised {
        assert!(keyspace.contains_key(&key)?, "{key} is lost");
    }
    Ok(())
}

fn insert() -> CrashTest {
    CrashTest::new(|promises| put("new").map(|()| promises.make("new")), check)
}

#[test]
fn a_half_created_store_never_opens() {
    insert().without_power_loss().assert_fails("AlreadyExists");
}

#[test]
fn an_existing_store_survives() {
    insert().setup(|| put("old")).assert_holds();
}
