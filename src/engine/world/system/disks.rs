//! The nodes' disks: unsynced saves, and the points at which a crash can interrupt a step.

use crate::protocol::NodeId;
use crate::world::base::Disk;
use crate::world::settings::Budgets;
use crate::world::step::{CrashPoint, StepContext, StepEffect};

use super::layers::exit_index;
use super::page_cache::{PageCache, choose_survivors};
use super::read_set::Part;
use super::{Node, Shutdown, Status, System};

impl System {
    /// Whether a crash would lose saves.
    pub fn has_unsynced_saves(&self, node: NodeId) -> bool {
        self.node(node).unsynced.is_some() || self.overwritten_of(node).next().is_some()
    }

    /// Whether a save stays in the page cache until a sync. If no save can be lost, each is durable
    /// at once, which gives fewer states. Files have a page cache of their own, within each save.
    #[inline]
    pub(crate) fn caches_saves(&self) -> bool {
        self.instance.budgets().lost_saves > 0
            && !(self.has_layers && self.instance.layers().files.is_some())
    }

    /// Whether a power loss at a node would differ from a crash of its process.
    pub(crate) fn is_exposed_to_power_loss(&self, node: NodeId) -> bool {
        self.has_unsynced_saves(node)
            || self.layers_notice_power_loss(self.node(node).disk())
            || !self.closed_ends(node).is_empty()
    }

    /// Whether a node is down, and a power loss within the budgets would matter to its next boot.
    pub(crate) fn may_lose_power_while_down(&self, node: NodeId) -> bool {
        let (Node { status, shutdown, .. }, left) = (*self.node(node), self.spendable());
        let is_new = match shutdown {
            Shutdown::PowerLoss => false,
            Shutdown::Exit => true,
            // Without files the crash itself could have been the power loss, at a lower cost.
            Shutdown::Other => self.instance.layers().files.is_some(),
        };
        status == Status::Down
            && is_new
            && left.crashes.min(left.lost_saves) > 0
            && !self.is_permanently_down(node)
            && self.is_exposed_to_power_loss(node)
    }

    /// Remembers that a node has exited, if only that exposes it to a power loss while it is down.
    #[cold]
    pub(super) fn note_exit(&mut self, me: NodeId) {
        if self.caches_saves() && self.instance.may_fail(me) && self.is_exposed_to_power_loss(me) {
            self.node_mut(me).shutdown = Shutdown::Exit;
        }
    }

    /// Loses a node's unsynced saves, except for the survivors of the step's context.
    pub(super) fn lose_unsynced_saves(&mut self, me: NodeId, ctx: &mut StepContext) {
        self.change_disk(me, |cache| {
            cache.lose_power(choose_survivors(ctx, cache.survivors_max()))
        });
    }

    fn layers_notice_power_loss(&self, disk: Disk) -> bool {
        let machine = &self.instance.machine;
        self.has_layers && (machine.layers().reports_power_loss || machine.has_unsynced_files(disk))
    }

    /// A node's unsynced saves that later ones have overwritten, the oldest first.
    pub(crate) fn overwritten_of(&self, node: NodeId) -> impl Iterator<Item = Disk> {
        self.overwritten.iter().filter(move |(owner, _)| *owner == node).map(|(_, disk)| *disk)
    }

    /// A copy of a node's durable and unsynced saves.
    pub(crate) fn page_cache(&self, node: NodeId) -> PageCache {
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
    pub(crate) fn survivors_max(&self, node: NodeId, effects: &[StepEffect]) -> u32 {
        if !self.caches_saves() {
            return 0;
        }
        let mut cache = self.page_cache(node);
        for effect in effects {
            match effect {
                StepEffect::Save(disk) => cache.save(*disk),
                StepEffect::Sync => cache.sync(),
                _ => {}
            }
        }
        cache.survivors_max()
    }

    /// The crash points of a step with these effects, within the budgets.
    pub fn crash_points(&self, node: NodeId, effects: &[StepEffect]) -> Vec<CrashPoint> {
        if self.instance.budgets().torn > 0 {
            self.seen.note(Part::Left);
        }
        let may_tear = |left: Budgets| left.crashes > 0 && left.torn > 0;
        if !may_tear(self.budgets()) || !may_tear(self.spendable()) || !self.instance.may_fail(node)
        {
            return Vec::new();
        }
        // Whether the node has unsynced saves after the first `kept` effects, and its last save.
        let (mut unsynced, mut disk) = (self.has_unsynced_saves(node), self.node(node).disk());
        let mut points = Vec::new();
        // No crash can come after an exit, because the process is gone by then.
        let reachable = exit_index(effects).map_or(effects.len(), |exit| exit + 1);
        for (kept, effect) in (0..).zip(&effects[..reachable]) {
            points.push(CrashPoint { kept, loses_saves: false });
            if self.budgets().lost_saves > 0 && (unsynced || self.layers_notice_power_loss(disk)) {
                points.push(CrashPoint { kept, loses_saves: true });
            }
            match effect {
                StepEffect::Save(saved) => (unsynced, disk) = (self.caches_saves(), *saved),
                StepEffect::Sync => unsynced = false,
                _ => {}
            }
        }
        points
    }
}
