//! sled 0.34.7 writes a snapshot to `snap.N.generating` when it opens a store, and then renames it.
//! The next start takes an unfinished file of that name for the latest snapshot.

use std::path::PathBuf;
use std::{fs, io};

use seedbed_cluster::CrashTest;
use sled::{Config, Db};

use crate::{Outcome, durable_keys};

fn open() -> sled::Result<Db> {
    Config::new().path("db").segment_size(4096).flush_every_ms(None).open()
}

fn put(key: &str) -> Outcome {
    let db = open()?;
    db.insert(key, "value")?;
    db.flush()?;
    Ok(())
}

fn unfinished_snapshot() -> io::Result<Option<PathBuf>> {
    let mut paths = fs::read_dir("db")?.flatten().map(|entry| entry.path());
    Ok(paths.find(|path| path.extension().is_some_and(|it| it == "generating")))
}

fn check(promised: Vec<String>) -> Outcome {
    let snapshot = if unfinished_snapshot()?.is_some() { "an" } else { "no" };
    let db = open().map_err(|error| format!("with {snapshot} unfinished snapshot: {error:?}"))?;
    for key in durable_keys(&promised) {
        assert!(db.contains_key(key)?, "{key} is lost");
    }
    Ok(())
}

fn restart(check: fn(Vec<String>) -> Outcome) -> CrashTest {
    CrashTest::new(|promises| put("new").map(|()| promises.make("new")), check)
        .setup(|| put("old"))
        .without_power_loss()
}

#[test]
fn an_unfinished_snapshot_prevents_the_start() {
    restart(check).assert_fails("with an unfinished snapshot: Corruption");
}

#[test]
fn the_store_opens_once_that_snapshot_is_removed() {
    restart(|promised| {
        unfinished_snapshot()?.map_or(Ok(()), fs::remove_file)?;
        check(promised)
    })
    .assert_holds();
}
