//! Locks: mutual exclusion, with leases and without.

pub mod kv_lock;
pub mod lease_lock;
pub mod lock_row;
pub mod lock_server;
pub mod quorum_lock;
pub mod session_lock;
pub mod shared_session;

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, any};

/// A lock without fencing grants for the n-th time.
const GRANTS: Marker<u64> = Marker::new("grants");
/// A client uses what the n-th grant protects.
const USES: Marker<u64> = Marker::new("uses");

const NEWEST: &str = "only the newest grant is used";

/// The monitor of this property. Its state is the newest grant.
fn only_newest_used<P: Protocol>(newest: &mut u64, event: &Event<'_, P>) -> Result<(), String> {
    match event {
        Event::Marked(_, mark) if let Some(grant) = mark.of(GRANTS) => *newest = grant,
        Event::Marked(node, mark)
            if let Some(grant) = mark.of(USES)
                && grant < *newest =>
        {
            return Err(format!("{node} uses grant {grant} after grant {newest}"));
        }
        _ => {}
    }
    Ok(())
}

/// The scenarios of this folder's protocols.
pub fn scenarios() -> Vec<AnyScenario> {
    [
        any(lease_lock::scenarios()),
        any(lock_server::scenarios()),
        any(lock_row::scenarios()),
        any(quorum_lock::scenarios()),
        any(session_lock::scenarios()),
        any(shared_session::scenarios()),
        kv_lock::scenarios(),
    ]
    .concat()
}
