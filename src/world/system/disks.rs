//! The nodes' disks: unsynced saves, and the points at which a crash can interrupt a step.

use crate::protocol::NodeId;
use crate::world::page_cache::PageCache;
use crate::world::{CrashPoint, Disk, Effect, Part};

use super::{Node, System};

impl System {
    /// Whether a crash would lose saves.
    pub fn has_unsynced_saves(&self, node: NodeId) -> bool {
        self.node(node).unsynced.is_some() || self.overwritten_of(node).next().is_some()
    }

    /// A node's unsynced saves that later ones have overwritten, the oldest first.
    pub(in crate::world) fn overwritten_of(&self, node: NodeId) -> impl Iterator<Item = Disk> {
        self.overwritten.iter().filter(move |(owner, _)| *owner == node).map(|(_, disk)| *disk)
    }

    /// A copy of a node's durable and unsynced saves.
    pub(in crate::world) fn page_cache(&self, node: NodeId) -> PageCache {
        let Node { durable, unsynced, .. } = *self.node(node);
        PageCache { durable, overwritten: self.overwritten_of(node).collect(), latest: unsynced }
    }

    /// Applies `change` to a node's page cache, and stores the result.
    pub(super) fn change_disk(&mut self, me: NodeId, change: impl FnOnce(&mut PageCache)) {
        let mut cache = self.page_cache(me);
        change(&mut cache);
        let node = self.node_mut(me);
        node.durable = cache.durable;
        node.unsynced = cache.latest;
        // The list is sorted by node, so this node's saves are one range of it.
        let begin = self.overwritten.partition_point(|(owner, _)| *owner < me);
        let end = self.overwritten.partition_point(|(owner, _)| *owner <= me);
        self.overwritten.splice(begin..end, cache.overwritten.into_iter().map(|disk| (me, disk)));
    }

    /// The most unsynced saves that can survive a power loss after these effects of a node.
    pub(in crate::world) fn survivors_max(&self, node: NodeId, effects: &[Effect]) -> u32 {
        let mut cache = self.page_cache(node);
        for effect in effects {
            match effect {
                Effect::Save(disk) => cache.save(*disk),
                Effect::Sync => cache.sync(),
                _ => {}
            }
        }
        cache.survivors_max()
    }

    /// The crash points of a step with these effects, within the budgets.
    pub fn tears(&self, node: NodeId, effects: &[Effect]) -> Vec<CrashPoint> {
        if self.instance.params.faults.torn > 0 {
            self.seen.note(Part::Left);
        }
        if self.left.crashes == 0 || self.left.torn == 0 || !self.instance.may_fail(node) {
            return Vec::new();
        }
        // Whether the node has unsynced saves after the first `kept` effects.
        let mut unsynced = self.has_unsynced_saves(node);
        let mut points = Vec::new();
        for (kept, effect) in (0..).zip(effects) {
            points.push(CrashPoint { kept, loses_saves: false });
            if unsynced && self.left.lost_saves > 0 {
                points.push(CrashPoint { kept, loses_saves: true });
            }
            match effect {
                Effect::Save(_) => unsynced = self.instance.params.faults.lost_saves > 0,
                Effect::Sync => unsynced = false,
                _ => {}
            }
        }
        points
    }
}
