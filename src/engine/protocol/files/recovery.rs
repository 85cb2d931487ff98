//! What happens to simulated files while their node is down: a power loss, or a new disk.
//!
//! Both are decided at the beginning of the next boot, where the files are first read. So their
//! outcomes don't multiply the states in which the node is down. For the same reason, a corruption
//! is chosen in the read that finds it.

use crate::protocol::Value;

use super::image::Files;
use super::writeback::Fate;
use super::{Hardware, WriteOrder};

/// A `Disk` that consists of files: [`Files`], or a pair for the two kinds of server of an
/// `Either`, in which a kind without a disk has `()`.
pub trait FileDisk: Value + Default {
    /// Whether a power loss can change nothing.
    #[doc(hidden)]
    fn is_durable(&self) -> bool;

    /// Decides what has reached the disk, and empties the page cache.
    #[doc(hidden)]
    fn lose_power(&mut self, hardware: &mut dyn Hardware);
}

impl<R: Value> FileDisk for Files<R> {
    fn is_durable(&self) -> bool {
        self.is_synced()
    }

    fn lose_power(&mut self, hardware: &mut dyn Hardware) {
        if self.is_synced() {
            return;
        }
        let order = hardware.write_order();
        let mut disk = self.disk.clone();
        let mut fates = Vec::new();
        for (inode, change) in &self.unsynced {
            let is_cut = order == WriteOrder::Prefix && fates.iter().any(|it| *it != Fate::Kept);
            // In any order, the changes of the directory come first.
            let is_unnamed =
                order == WriteOrder::Any && change.is_data() && disk.name_of(*inode).is_none();
            let fate = match is_cut || is_unnamed {
                true => Fate::Lost,
                false => disk.write_by_chance(*inode, change, hardware),
            };
            fates.push(fate);
        }
        hardware.explain(&|| format!(" lost power: {}", self.losses(&fates)));
        *self = Files { cache: disk.clone(), disk, ..Files::default() };
        self.normalize(order);
    }
}

impl<R: Value> Files<R> {
    /// Says what a power loss has done, given the fate of each unsynced change.
    fn losses(&self, fates: &[Fate]) -> String {
        let mut clauses = self.not_kept(&self.unsynced, fates);
        let all_kept = self.written_back();
        for (name, inode) in &self.cache.names {
            if all_kept.records(*inode) != self.cache.records(*inode) {
                clauses.push(format!("{name} lacks what a failed fsync did not write"));
            }
        }
        if clauses.is_empty() { "all had reached the disk".to_owned() } else { clauses.join(", ") }
    }
}

impl FileDisk for () {
    fn is_durable(&self) -> bool {
        true
    }

    fn lose_power(&mut self, _: &mut dyn Hardware) {}
}

impl<L: FileDisk, R: FileDisk> FileDisk for (L, R) {
    fn is_durable(&self) -> bool {
        self.0.is_durable() && self.1.is_durable()
    }

    fn lose_power(&mut self, hardware: &mut dyn Hardware) {
        self.0.lose_power(hardware);
        self.1.lose_power(hardware);
    }
}
