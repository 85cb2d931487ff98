//! A node's disk and its page cache: which saves survive a crash.
//!
//! A save is in the page cache until the node syncs. A crash of the process leaves the cache as it
//! is, so the save is still not durable after the restart. A power loss keeps any prefix of the
//! unsynced saves. Each save replaces the whole disk, so a prefix is known by its last save.

use crate::protocol::Chance;
use crate::world::base::Disk;
use crate::world::step::StepContext;

/// The saves of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct PageCache {
    /// What the disk holds whatever happens.
    pub durable: Disk,
    /// The unsynced saves that a later one has overwritten, the oldest first. They differ from each
    /// other, from `durable` and from `latest`, so finitely many values make finitely many states.
    pub overwritten: Vec<Disk>,
    /// The last save, if it differs from `durable`.
    pub latest: Option<Disk>,
}

impl Default for PageCache {
    fn default() -> Self {
        PageCache::synced(Disk::EMPTY)
    }
}

impl PageCache {
    /// A disk without unsynced saves.
    pub fn synced(durable: Disk) -> Self {
        PageCache { durable, overwritten: Vec::new(), latest: None }
    }

    /// What the node reads.
    pub fn contents(&self) -> Disk {
        self.latest.unwrap_or(self.durable)
    }

    /// Writes the cache.
    pub fn save(&mut self, disk: Disk) {
        self.overwritten.extend(self.latest);
        self.overwritten.retain(|earlier| *earlier != disk);
        self.latest = (disk != self.durable).then_some(disk);
        debug_assert!(!self.overwritten.contains(&self.durable));
    }

    /// Makes the last save durable.
    pub fn sync(&mut self) {
        *self = PageCache::synced(self.contents());
    }

    /// The most saves that can survive a power loss that loses the last one.
    pub fn survivors_max(&self) -> u32 {
        u32::try_from(self.overwritten.len()).expect("there are fewer saves than numbers")
    }

    /// Loses all unsynced saves but the first `survivors`.
    pub fn lose_power(&mut self, survivors: u32) {
        let last_kept = self.overwritten.iter().take(survivors as usize).next_back();
        *self = PageCache::synced(last_kept.copied().unwrap_or(self.durable));
    }
}

/// Decides how many unsynced saves survive a power loss, and records that in the context.
pub(super) fn choose_survivors(ctx: &mut StepContext, most: u32) -> u32 {
    ctx.survivors = match ctx.chooser.chance {
        Chance::Drawn(_) if most > 0 => {
            let drawn = ctx.chooser.choose(most + 1);
            // The draw shares the protocol's random stream, but is none of its choices.
            ctx.chooser.choices.pop();
            drawn
        }
        _ => ctx.survivors.min(most),
    };
    ctx.survivors
}
