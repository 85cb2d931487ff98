//! The fixed versions of all crates. Every test must pass.

use tokio::sync::broadcast;

#[macro_use]
#[path = "../harness.rs"]
mod harness;

#[path = "../tuning"]
mod tuning {
    mod bb8_waiter;
    mod flume_lost_value;
    mod futures_receiver_drop;
    mod moka_compute;
    mod parking_lot_timeout;
    mod tokio_blocking_pool;
    mod tokio_channel_length;
    mod tokio_lost_timer;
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
