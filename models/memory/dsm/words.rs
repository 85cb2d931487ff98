//! How counterexamples show IVY with a centralized manager.
//!
//! The names are those of Li and Hudak. The manager has an `info` table with the owner and the copy
//! set of each page, and each processor has a page table with its access to each page. A page holds
//! one word, which is shown as its `value`.

use seedbed::{Shown, show};

use crate::words::{pending, table};

use super::{Dsm, Fault, Info, Msg, Op, Page};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Query(page, access) => show!(Request { page, access }),
        Msg::Invalidate(page) => show!(Invalidate { page }),
        Msg::Invalidated(page) => show!(InvalidateAck { page }),
        Msg::Forward(page, access, requester) => show!(Forward { page, access, requester }),
        Msg::Page(page, access, value) => show!(Page { page, access, value }),
        Msg::Confirm(page, access) => show!(Confirmation { page, access }),
    }
}

pub(super) fn op(op: &Op) -> Shown {
    match op {
        Op::Read(page) => show!(Read { page }),
        Op::Write(page, value) => show!(Write { page, value }),
    }
}

pub(super) fn state(node: &Dsm) -> Shown {
    match node {
        Dsm::Manager(pages) => show!(Manager { info: table(pages, info) }),
        Dsm::Processor(pages) => show!(Processor { page_table: table(pages, page) }),
    }
}

fn info(info: &Info) -> Shown {
    let serving = info.serves.as_ref().map(|Fault { who, access, copies_left }| {
        let request = show!(Request { requester: who, access });
        request.field_if(!copies_left.is_empty(), "awaits_acks_from", copies_left)
    });
    let queue = info.queue.iter().map(|(requester, access)| show!(Request { requester, access }));
    show!(Info { owner: info.owner, copy_set: info.copies, queue: Vec::from_iter(queue) })
        .optional("serving", serving)
}

fn page(page: &Page) -> Shown {
    let blocked = page.waiting.iter().map(|(call, it)| pending(*call, &op(it)));
    show!(Entry {
        access: page.access,
        value: page.data,
        has_requested: page.asked,
        blocked_calls: Vec::from_iter(blocked),
    })
}
