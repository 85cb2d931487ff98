//! Buggy versions of crates, with tokio 1.52.0. A test fails if it finds its race.

use tokio03::sync::broadcast;

#[macro_use]
#[path = "../harness.rs"]
mod harness;

#[path = "../tuning"]
mod tuning {
    mod futures_receiver_drop;
    mod tokio_blocking_pool;
    mod tokio_channel_length;
}

#[path = "../held_out"]
mod held_out {
    mod arc_swap;
    mod crossbeam_channel;
    mod crossbeam_deque;
    mod futures_oneshot;
    mod futures_unordered;
    mod lasso;
    mod oneshot;
    mod parking_lot_condvar;
    mod parking_lot_reentrant;
    mod parking_lot_rwlock;
    mod quick_cache;
    mod signal_hook;
    mod spin_once;
    mod tokio_broadcast;
}
