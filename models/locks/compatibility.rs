//! Backward compatibility: items that programs for earlier versions use, and the models do not.
//!
//! The lease lock had a renaming of its own, and scenarios now use `.alike(2..)`.
//!
//! The lock server's earlier setting is in `lock_server/compatibility.rs`.

use crate::lease_lock;

models_parts::interchange!(lease_lock::LeaseLock);
