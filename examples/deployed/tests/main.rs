//! Tests of deployed nodes: on loopback, and as real processes under the supervisor.

#[allow(dead_code, reason = "the tests have their own `main`")]
#[path = "../lock.rs"]
mod lock;
#[allow(dead_code, reason = "the tests have their own `main`")]
#[path = "../register.rs"]
mod register;

mod call_ids;
mod fifo;
mod folder;
mod handle;
mod included;
mod memory;
mod probe;
mod reused_processes;
mod settings;
mod whole_path;

use std::net::{TcpListener, UdpSocket};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use seedbed::prelude::*;
use seedbed::runtime::Deployment;

/// Addresses of loopback whose ports are free for TCP and for UDP. Some nodes start late, so their
/// ports lie below those that the kernel hands out, and each process of tests has its own.
fn addresses(count: usize) -> Vec<String> {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    let first = 10_000 + std::process::id() % 200 * 100;
    let next = || format!("127.0.0.1:{}", first + TAKEN.fetch_add(1, Relaxed));
    let is_free = |it: &String| TcpListener::bind(it).is_ok() && UdpSocket::bind(it).is_ok();
    std::iter::repeat_with(next).filter(is_free).take(count).collect()
}

/// The scenario with this name.
fn named<P: Protocol>(scenarios: Vec<Scenario<P>>, name: &str) -> Scenario<P> {
    scenarios.into_iter().find(|it| it.name == name).unwrap_or_else(|| panic!("there is no {name}"))
}

/// The deployment with a log that keeps its warnings, and these warnings.
fn with_warnings<P: Protocol>(
    deployment: Deployment<P>,
) -> (Deployment<P>, Arc<Mutex<Vec<String>>>) {
    let warnings = Arc::new(Mutex::new(Vec::new()));
    let logged = Arc::clone(&warnings);
    (deployment.log(move |line| logged.lock().unwrap().push(line.to_owned())), warnings)
}

/// Waits until a condition holds, for at most a minute.
#[track_caller]
fn eventually(mut holds: impl FnMut() -> bool) {
    for _ in 0..6000 {
        if holds() {
            return;
        }
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    panic!("the condition does not hold after a minute");
}
