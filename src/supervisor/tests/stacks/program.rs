//! A program whose stacks are tested. The tests find its lines by their comments.

use std::time::{Duration, Instant};
use std::{io, thread};

#[inline(always)]
fn inlined() {
    eprintln!("second"); // inlined
}

#[inline(never)]
fn logs() {
    eprintln!("first");
    inlined(); // logs
    eprintln!("third");
}

fn main() {
    let spawn = |name: &str, run: fn()| thread::Builder::new().name(name.into()).spawn(run);
    let reader = spawn("reader", || {
        for _ in io::stdin().lines() {
            logs(); // reader
        }
    });
    let _ = spawn("sleeper", || {
        loop {
            thread::sleep(Duration::from_secs(7)); // sleeper
        }
    });
    let _ = spawn("poller", || {
        loop {
            let _ = Instant::now(); // poller
        }
    });
    reader.unwrap().join().unwrap(); // main
}
