//! How counterexamples show the messages and states of shard migration.
//!
//! A write is identified by its call. The router sends `Migrate` to a shard's owner, which sends
//! `Handover` to the new owner, which sends `Installed` to the router. A state shows the shards by
//! their numbers, and leaves out the destination of a shard that is not migrating.

use seedbed::{Shown, show};

use crate::parts::words::map;

use super::{Msg, Shard, Sharded};

pub(super) fn message(shard: usize, msg: &Msg) -> Shown {
    match msg {
        Msg::Write(call) => show!(Write { shard, call }),
        Msg::Written(call, index) => show!(Written { shard, call, index }),
        Msg::Give(epoch, to) => show!(Migrate { shard, epoch, to }),
        Msg::Shard(epoch, writes) => show!(Handover { shard, epoch, writes }),
        Msg::Has(epoch) => show!(Installed { shard, epoch }),
    }
}

pub(super) fn state(node: &Sharded) -> Shown {
    let shards = map(node.shards.iter().map(show_shard).enumerate());
    let pending =
        Vec::from_iter(node.open.iter().map(|(call, shard)| show!(Write { shard, call })));
    show!(Node { shards, members: node.members, pending })
}

fn show_shard(Shard { epoch, owner, next, writes, forgotten }: &Shard) -> Shown {
    show!(Shard { epoch, owner, writes }).optional("migrating_to", *next).field_if(
        *forgotten > 0,
        "deduplicates_from_index",
        forgotten,
    )
}
