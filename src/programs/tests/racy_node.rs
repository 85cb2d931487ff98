//! A node for `unique-ids` with a thread for each request, and a counter that may lack its lock.
//!
//! It has little code, so that a preemption soon hits the few instructions of its race.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

static NEXT: AtomicU64 = AtomicU64::new(0);
static LOCK: Mutex<()> = Mutex::new(());

/// The text of a string or a number in a compact line of JSON.
fn field<'a>(line: &'a str, key: &str) -> &'a str {
    let (_, rest) = line.split_once(key).unwrap();
    &rest[..rest.bytes().position(|byte| byte == b',' || byte == b'}').unwrap()]
}

/// The race, in a function that a listing can name.
#[inline(never)]
fn next_id() -> u64 {
    let id = NEXT.load(SeqCst);
    NEXT.store(id + 1, SeqCst);
    id
}

fn handle(line: &str, has_lock: bool) {
    let result = if field(line, r#""type":"#) == r#""init""# {
        r#""type":"init_ok""#.to_owned()
    } else {
        let _guard = has_lock.then(|| LOCK.lock().unwrap());
        let id = next_id();
        format!(r#""type":"generate_ok","id":{id}"#)
    };
    let [src, dest, msg_id] = [r#""src":"#, r#""dest":"#, r#""msg_id":"#].map(|it| field(line, it));
    println!(r#"{{"src":{dest},"dest":{src},"body":{{{result},"in_reply_to":{msg_id}}}}}"#);
}

pub fn main(has_lock: bool) {
    for line in std::io::stdin().lines() {
        std::thread::spawn(move || handle(&line.unwrap(), has_lock));
    }
}
