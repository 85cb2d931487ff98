//! Services with planted bugs. Each bug is found within 20 seeds with its faults and otherwise the
//! defaults, and its correct twin holds.

mod assertions;
mod check_then_act;
mod cost;
mod fsync;
mod hang;
#[path = "../http.rs"]
mod http;
mod notify;
mod retry;
mod short_reads;
mod stock;
mod template;
#[path = "../tickets.rs"]
mod tickets;
mod workers;

const SEEDS: std::ops::Range<u64> = 0..20;
