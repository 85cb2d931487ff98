//! Process identifiers of the clients of `serve`. Nodes remember calls by their process, so after
//! a restart the clients must not reuse the identifiers that they had before.
//!
//! Identifiers are allocated in generations: with `n` clients, client `c` is process `c` in the
//! first generation, `c + n` in the second, and so on. A generation is durable before any call is
//! made in it.

use std::io;
use std::path::Path;

use tokio::sync::Mutex;

use crate::protocol::{NodeId, ProcessId};

use super::disk::Disk;
use super::wire::{decode, encode};

/// The names of the clients that call a node.
pub(super) struct ProcessNames {
    /// The number of clients of the whole world.
    clients: u16,
    first: u16,
    /// The last generation in which a client calls, and where it is saved.
    last: Mutex<(u16, Disk)>,
}

impl ProcessNames {
    /// Opens the names of a node's clients for a new life. `unsaved` generations are left out if
    /// none was ever saved.
    ///
    /// # Errors
    /// If the disk can't be used, or all names are used up.
    pub(super) async fn open(
        dir: &Path,
        node: NodeId,
        clients: u16,
        unsaved: u16,
    ) -> io::Result<ProcessNames> {
        let (mut disk, saved) = Disk::open(dir, &format!("{node}-clients")).await?;
        let last = saved.and_then(|saved| decode::<u16>(&saved.bytes));
        let first = last.map_or(Some(unsaved), |last| last.checked_add(1));
        let is_free =
            |first: &u16| first.checked_mul(clients).is_some_and(|n| n < u16::MAX - clients);
        let Some(first) = first.filter(is_free) else {
            let reason =
                "no process ids are left for clients: restart all nodes with empty folders";
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        };
        save(&mut disk, first).await?;
        Ok(ProcessNames { clients, first, last: Mutex::new((first, disk)) })
    }

    /// The process as which a client begins.
    pub(super) fn first(&self, client: u16) -> ProcessId {
        ProcessId(client + self.clients * self.first)
    }

    /// Makes the name of a process durable. Only then may it call.
    pub(super) async fn begin(&self, process: ProcessId) -> io::Result<()> {
        let generation = process.0 / self.clients;
        let (last, disk) = &mut *self.last.lock().await;
        if generation > *last {
            save(disk, generation).await?;
            *last = generation;
        }
        Ok(())
    }
}

async fn save(disk: &mut Disk, generation: u16) -> io::Result<()> {
    disk.save("", &encode(&generation)).await?;
    disk.sync().await
}
