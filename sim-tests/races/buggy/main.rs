//! Buggy versions of crates, with tokio 1.38.0. A test fails if it finds its race.

#[macro_use]
#[path = "../harness.rs"]
mod harness;

#[path = "../tuning"]
mod tuning {
    mod bb8_waiter;
    mod flume_lost_value;
    mod moka_compute;
    mod parking_lot_timeout;
    mod tokio_lost_timer;
}
