//! How counterexamples show IVY with a distributed manager.
//!
//! The names are those of Li and Hudak: each entry of a processor's page table has its access, the
//! probable owner `prob_owner`, and the copy set. A page holds one word, which is shown as its
//! `value`. Only a fixed manager uses the field `last_write_requester`.

use seedbed::prelude::*;
use seedbed::{Shown, show};

use crate::dsm::{Access, PageId};
use crate::words::{pending, table};

use super::{Msg, Page, Processor, Request};

pub(super) fn message((page, msg): &(PageId, Msg)) -> Shown {
    match msg {
        Msg::Ask(access) => show!(RequestToManager { page, access }),
        Msg::Request(request) => with_request(show!(Request { page }), request),
        Msg::Copy(value) => show!(ReadCopy { page, value }),
        Msg::Page(value, copy_set) => show!(Ownership { page, value, copy_set }),
        Msg::Invalidate => show!(Invalidate { page }),
        Msg::Done => show!(Ack { page }),
    }
}

pub(super) fn state(Processor(pages): &Processor) -> Shown {
    show!(Processor { page_table: table(pages, page_entry) })
}

fn page_entry(page: &Page) -> Shown {
    let queue = page.queue.iter().map(|request| with_request(show!(Request), request));
    let fault = page.fault.map(|(call, op)| pending(call, &Processor::show_op(&op)));
    let entry = show!(Entry {
        access: page.access,
        value: page.data,
        prob_owner: page.owner,
        last_write_requester: page.last,
        copy_set: page.copies,
        awaited_acks: page.awaits,
        queue: Vec::from_iter(queue),
    });
    entry.optional("page_fault", fault)
}

/// Appends the fields of a request. The count of a read request stays at its first hop.
fn with_request(shown: Shown, Request { who, access, steps }: &Request) -> Shown {
    let is_counted = *access == Access::Write || *steps != 1;
    shown.field("access", access).field("requester", who).field_if(is_counted, "hops", steps)
}
