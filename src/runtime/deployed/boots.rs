//! What a deployed node knows of its earlier boots: their number, which makes the identifiers of
//! its connections unique, and whether its machine has been restarted since the last one.

use std::io;
use std::path::Path;

use crate::protocol::NodeId;

use super::disk::Disk;
use super::wire::{decode, encode};

/// Linux gives this file new contents whenever the machine starts.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

/// The current boot of a node.
pub(super) struct Boot {
    /// How many boots there were before.
    pub incarnation: u16,
    /// Whether the page cache may have been lost since the last complete boot.
    pub lost_power: bool,
    machine_id: Option<String>,
    disk: Disk,
}

impl Boot {
    /// Counts a boot durably.
    pub(super) async fn begin(dir: &Path, node: NodeId) -> io::Result<Boot> {
        let (disk, saved) = Disk::open(dir, &format!("{node}-boots")).await?;
        let last = saved.and_then(|saved| decode::<(u16, Option<String>)>(&saved.bytes));
        let machine_id = std::fs::read_to_string(BOOT_ID).ok();
        let (incarnation, last_id) = match &last {
            Some((incarnation, id)) => (incarnation.wrapping_add(1), id.clone()),
            None => (0, machine_id.clone()),
        };
        let lost_power = last.is_some() && (machine_id.is_none() || machine_id != last_id);
        let mut boot = Boot { incarnation, lost_power, machine_id, disk };
        boot.save(last_id).await?;
        Ok(boot)
    }

    /// Records that the protocol has booted, so that it learns of this power loss no more.
    pub(super) async fn complete(mut self) -> io::Result<()> {
        if self.lost_power { self.save(self.machine_id.clone()).await } else { Ok(()) }
    }

    async fn save(&mut self, machine_id: Option<String>) -> io::Result<()> {
        self.disk.save("", &encode(&(self.incarnation, machine_id))).await?;
        self.disk.sync().await
    }
}
