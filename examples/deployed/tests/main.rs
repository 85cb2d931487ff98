//! Tests of deployed nodes: on loopback, and as real processes under the supervisor.

#[allow(dead_code, reason = "the tests have their own `main`")]
#[path = "../lock.rs"]
mod lock;
#[allow(dead_code, reason = "the tests have their own `main`")]
#[path = "../register.rs"]
mod register;

mod call_ids;
mod fifo;
mod handle;
mod included;
mod memory;
mod probe;
mod reused_processes;
mod settings;
mod whole_path;

use std::net::{TcpListener, UdpSocket};

use seedbed::prelude::*;

/// Addresses of loopback whose ports are free for TCP and for UDP.
fn addresses(count: usize) -> Vec<String> {
    let bind = || {
        let stream = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = stream.local_addr().unwrap();
        UdpSocket::bind(address).ok().map(|_| (stream, address.to_string()))
    };
    let bound = Vec::from_iter(std::iter::repeat_with(bind).flatten().take(count));
    bound.into_iter().map(|(_, address)| address).collect()
}

/// The scenario with this name.
fn named<P: Protocol>(scenarios: Vec<Scenario<P>>, name: &str) -> Scenario<P> {
    scenarios.into_iter().find(|it| it.name == name).unwrap_or_else(|| panic!("there is no {name}"))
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
