//! The invariants of IVY with a centralized manager.
//!
//! Each compares the tables of two nodes, page by page. Coherence relates two processors: a page
//! has one writer or many readers, and the readers' copies are equal. The other invariant relates
//! the manager to a processor, whose copy the manager must know in order to invalidate it.

use seedbed::holds;
use seedbed::prelude::*;

use super::{Access, Dsm, Info, Page};

pub(super) fn are_coherent((one, ours): (NodeId, &Dsm), (other, theirs): (NodeId, &Dsm)) -> bool {
    let (Dsm::Processor(ours), Dsm::Processor(theirs)) = (ours, theirs) else { return true };
    ours.iter().zip(theirs).enumerate().all(|(id, (our, their))| match (our.access, their.access) {
        (Access::Nil, _) | (_, Access::Nil) => true,
        (Access::Read, Access::Read) => holds!(
            our.data == their.data,
            "{one} can read {} from page {id}, but {other} can read {}",
            our.data,
            their.data
        ),
        (our, their) => holds!(
            false,
            "{one} has {our:?} access to page {id}, while {other} has {their:?} access"
        ),
    })
}

pub(super) fn knows_copies(manager: &Dsm, (processor, state): (NodeId, &Dsm)) -> bool {
    let (Dsm::Manager(infos), Dsm::Processor(pages)) = (manager, state) else { return true };
    infos.iter().zip(pages).enumerate().all(|(id, (info, page))| {
        holds!(
            info.knows(processor, page),
            "{processor} has {:?} access to page {id}, but the manager has the owner {} and the \
             copy set {:?}",
            page.access,
            info.owner,
            info.copies
        )
    })
}

impl Info {
    /// Whether the manager knows about a processor's access: as the owner, or in the copy set.
    fn knows(&self, processor: NodeId, page: &Page) -> bool {
        let is_leaving = self.serves.as_ref().is_some_and(|fault| fault.access == Access::Write);
        page.access == Access::Nil
            || self.owner == processor
            || self.copies.contains(&processor)
            || is_leaving
    }
}
