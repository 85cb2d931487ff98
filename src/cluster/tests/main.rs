//! Tests of `seedbed-cluster`. The services on axum and the races are in `sim-tests/services`.

mod causes;
mod crashes;
mod definitions;
mod delays;
mod deployments;
mod faults;
mod from_cargo;
mod histories;
mod logs;
mod manual;
mod oracles;
mod own_object;
mod profiles;
mod replicated;
mod retries;
mod schedules;
mod scripts;
mod sentinel;
mod service;
mod single;
mod stacks;
mod waits;
