//! What leads from a failure of several servers to its cause: shrinking, and the listing.
#![cfg(target_os = "linux")]

use std::fs;
use std::time::Duration;

use seedbed_cluster::objects::{Set, SetCall};
use seedbed_cluster::{Cluster, Fault, Leader, Node};

use crate::service::{PORT, ask, serve};

/// Keeps a set in a file. At a restart it drops the last element, if that is its seventh or later.
async fn keep_set(node: Node) {
    let stored = fs::read_to_string("set").unwrap_or_default();
    let mut elements = Vec::from_iter(stored.lines());
    println!("{} leads, and has {} elements", node.name(), elements.len());
    if elements.len() >= 7 && fs::File::create_new("has-dropped").is_ok() {
        println!("the record {} seems damaged", elements.pop().unwrap());
        fs::write("set", elements.iter().map(|it| format!("{it}\n")).collect::<String>()).unwrap();
    }
    serve(node, |request| {
        let stored = fs::read_to_string("set").unwrap_or_default();
        if request != "read" {
            fs::write("set", format!("{stored}{request}\n")).unwrap();
        }
        Vec::from_iter(stored.lines()).join(" ")
    })
    .await
}

/// Only `s1` gets calls. The seed 4 has more than ten brief faults.
fn fail_under_many_faults() {
    Cluster::new()
        .preemptions(false)
        .recovery(Duration::from_secs(1))
        .servers(["s1", "s2"], PORT, keep_set)
        .leader(Leader::log("s1 leads"))
        .faults([Fault::Crash, Fault::Pause])
        .spare_point("all")
        .history(Set)
        .model("eventual")
        .clients(1, async |mut client| {
            while let Some(call) = client.next().await {
                match call {
                    SetCall::Add { element, reply }
                        if ask(&element.to_string()).await.is_some() =>
                    {
                        reply.ok();
                    }
                    SetCall::Read { reply } if let Some(line) = ask("read").await => {
                        reply.returns(line.split_whitespace().flat_map(str::parse).collect());
                    }
                    _ => {}
                }
            }
        })
        .simulate(4..5)
        .assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_listing_has_the_one_needed_fault_the_leader_and_the_line_of_no_passing_run() {
    let panic = std::panic::catch_unwind(fail_under_many_faults).unwrap_err();
    let message: &String = panic.downcast_ref().unwrap();
    assert!(message.contains(" faults to 1,"), "{message}");
    let marked = Vec::from_iter(message.lines().filter(|it| it.ends_with("<- in no passing run")));
    assert!(matches!(marked[..], [line] if line.contains("seems damaged")), "{message}");
    let mut rest = message.as_str();
    for text in
        ["s1 | s1 leads", "-> ok  <- violation", "s1 crashes", "seems damaged", "final read"]
    {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text}: {message}")).1;
    }
}
