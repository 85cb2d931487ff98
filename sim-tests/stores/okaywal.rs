//! okaywal 0.3.1 says that `read_all_chunks` returns `None` for an entry that was not completely
//! written. If the entry ends within a chunk, it returns an error, which stops the recovery.

use std::io;
use std::sync::mpsc::{self, Sender};

use okaywal::{Configuration, Entry, EntryId, LogManager, SegmentReader, WriteAheadLog};
use seedbed_cluster::CrashTest;

use crate::{Outcome, durable_keys};

/// Recovers as okaywal's own example does, and sends the first chunk of each entry.
#[derive(Debug)]
struct Manager(Sender<Vec<u8>>);

impl LogManager for Manager {
    fn recover(&mut self, entry: &mut Entry<'_>) -> io::Result<()> {
        if let Some(mut chunks) = entry.read_all_chunks()? {
            self.0.send(chunks.remove(0)).expect("`open` has the receiver");
        }
        Ok(())
    }

    fn checkpoint_to(
        &mut self,
        _: EntryId,
        _: &mut SegmentReader,
        _: &WriteAheadLog,
    ) -> io::Result<()> {
        unreachable!("the log is too short for a checkpoint")
    }
}

/// The log, and the keys of its entries.
fn open() -> io::Result<(WriteAheadLog, Vec<Vec<u8>>)> {
    let (sender, keys) = mpsc::channel();
    let log = Configuration::default_for("log").preallocate_bytes(32_768).open(Manager(sender))?;
    Ok((log, keys.try_iter().collect()))
}

fn put(key: &str, size: usize) -> Outcome {
    let (log, _) = open()?;
    let mut entry = log.begin_entry()?;
    entry.write_chunk(key.as_bytes())?;
    entry.write_chunk(&vec![7; size])?;
    entry.commit()?;
    Ok(log.shutdown()?)
}

fn check(promised: Vec<String>) -> Outcome {
    put("later", 10)?;
    let (_, keys) = open()?;
    for key in durable_keys(&promised).chain(["later"]) {
        assert!(keys.contains(&key.into()), "{key} is lost");
    }
    Ok(())
}

fn append(size: usize) -> CrashTest {
    CrashTest::new(move |promises| put("new", size).map(|()| promises.make("new")), check)
        .setup(|| put("old", 10))
}

/// The entry is longer than okaywal's buffer, so it takes several writes.
#[test]
fn a_torn_entry_stops_the_recovery() {
    append(20_000).without_power_loss().assert_fails("crc check failed");
}

#[test]
fn an_entry_within_a_sector_survives() {
    append(10).assert_holds();
}
