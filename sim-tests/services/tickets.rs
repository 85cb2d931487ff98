//! A handler takes a lock to read a counter, and again to write it. No await is between the two, so
//! two of tokio's workers must race.

use std::collections::BTreeSet;
use std::sync::Mutex;

use seedbed_cluster::Cluster;

use crate::http::{Http, serve};

#[derive(Clone, Copy, PartialEq)]
pub enum Variant {
    Bug,
    /// The handler logs a line between the two, which is a system call.
    BugWithLog,
    Twin,
}

static NEXT: Mutex<u64> = Mutex::new(0);

fn ticket(variant: Variant) -> u64 {
    if variant == Variant::Twin {
        let mut next = NEXT.lock().unwrap();
        *next += 1;
        return *next;
    }
    let number = *NEXT.lock().unwrap();
    if variant == Variant::BugWithLog {
        eprintln!("ticket {number}");
    }
    *NEXT.lock().unwrap() = number + 1;
    number
}

pub fn cluster(variant: Variant) -> Cluster {
    let handler = move || async move { ticket(variant).to_string() };
    Cluster::new().servers(["desk"], 80, async move |_| serve(handler).await).clients(
        1,
        async |mut client| {
            let (http, mut seen) = (Http::without_timeout(), BTreeSet::new());
            while let Some(step) = client.next().await {
                let get = || http.post("desk", "");
                let tickets = tokio::join!(get(), get(), get(), get());
                for ticket in <[_; 4]>::from(tickets).map(Option::unwrap) {
                    assert!(seen.insert(ticket.clone()), "the ticket {ticket} is given twice");
                }
                step.ok();
            }
        },
    )
}
