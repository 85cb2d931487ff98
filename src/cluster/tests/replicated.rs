//! A replicated register with elected leaders, under a script and an invariant.
#![cfg(target_os = "linux")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, fs};

use seedbed_cluster::{Cluster, Fault, Node};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::time::sleep;

use crate::service::{PORT, ask_within};

/// What a server keeps across a crash.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Durable {
    /// The highest term that the server knows. It votes only for higher ones.
    term: u64,
    /// The value, after the term and the number of its write.
    entry: (u64, u64, String),
}

struct Replica {
    node: Node,
    /// Whether a vote is saved. Otherwise a restarted server may vote twice in a term.
    saves_votes: bool,
    durable: Mutex<Durable>,
    /// The term in which this server was last elected.
    led: Mutex<Option<u64>>,
}

impl Replica {
    fn save(durable: &Durable) {
        fs::write("new", serde_json::to_vec(durable).unwrap()).unwrap();
        fs::rename("new", "state").unwrap();
    }

    /// Answers a request of a candidate or a leader, unless its term is over.
    fn follow(&self, verb: &str, text: &str) -> Option<String> {
        let request: Durable = serde_json::from_str(text).ok()?;
        let mut own = self.durable.lock().unwrap();
        if request.term < own.term + u64::from(verb == "vote") {
            return None;
        }
        *own = Durable { term: request.term, entry: own.entry.clone().max(request.entry) };
        if verb == "store" || self.saves_votes {
            Replica::save(&own);
        }
        serde_json::to_string(&*own).ok()
    }

    /// Sends `request` to this server, and to its peers until one agrees. Returns the latest entry
    /// of that majority.
    async fn ask_majority(&self, verb: &str, request: Durable) -> Option<(u64, u64, String)> {
        let parse = |answer: String| Some(serde_json::from_str::<Durable>(&answer).ok()?.entry);
        let text = serde_json::to_string(&request).unwrap();
        let own = parse(self.follow(verb, &text)?)?;
        for peer in self.node.peers() {
            let answer = ask_within(&peer, &format!("{verb} {text}"), 300).await;
            if let Some(entry) = answer.and_then(parse) {
                return Some(own.max(entry));
            }
        }
        None
    }

    /// `lead` starts an election, and returns the value. `set VALUE` needs the leader.
    async fn answer(&self, request: &str) -> Option<String> {
        let own = self.durable.lock().unwrap().clone();
        match request.split_once(' ') {
            None => {
                let term = own.term + 1;
                let (.., value) =
                    self.ask_majority("vote", Durable { term, ..Durable::default() }).await?;
                *self.led.lock().unwrap() = Some(term);
                self.node.publish(term);
                Some(value)
            }
            Some(("set", value)) => {
                let term = (*self.led.lock().unwrap())?;
                let entry = (term, own.entry.1 + 1, value.to_owned());
                self.ask_majority("store", Durable { term, entry }).await.map(|_| "ok".into())
            }
            Some((verb, text)) => self.follow(verb, text),
        }
    }
}

async fn serve(node: Node, saves_votes: bool) {
    let listener = TcpListener::bind(node.listen_address()).await.unwrap();
    let saved = fs::read("state").map(|bytes| serde_json::from_slice(&bytes).unwrap());
    let durable = Mutex::new(saved.unwrap_or_default());
    let replica = Arc::new(Replica { node, saves_votes, durable, led: Mutex::new(None) });
    loop {
        let (mut stream, replica) =
            (BufReader::new(listener.accept().await.unwrap().0), replica.clone());
        tokio::spawn(async move {
            let mut line = String::new();
            stream.read_line(&mut line).await.ok().filter(|length| *length > 0)?;
            let answer = replica.answer(line.trim_end()).await?;
            stream.write_all(format!("{answer}\n").as_bytes()).await.ok()
        });
    }
}

async fn ask(host: &str, request: &str) -> Option<String> {
    ask_within(host, request, 1_000).await
}

/// Repeats an election until `host` wins it, and returns the value that it finds.
async fn elect(host: &str) -> String {
    loop {
        match ask(host, "lead").await {
            Some(value) => return value,
            None => sleep(Duration::from_millis(500)).await,
        }
    }
}

fn store(saves_votes: bool) -> Cluster {
    Cluster::new()
        .servers(["a", "b", "c"], PORT, async move |node| serve(node, saves_votes).await)
        .history_invariant("one leader in a term", |terms: &BTreeMap<String, Vec<u64>>| {
            let mut led = BTreeSet::new();
            terms.values().flatten().all(|term| led.insert(term))
        })
}

#[test]
fn a_write_survives_the_loss_of_its_leader() {
    store(true)
        .script(async |script| {
            elect("a").await;
            assert!(ask("a", "set 1").await.is_some());
            script.partition(["a"], ["b", "c"]);
            assert!(ask("a", "set 2").await.is_none(), "a minority takes a write");
            assert_eq!(elect("c").await, "1");
            script.heal();
            assert!(ask("a", "set 3").await.is_none(), "a deposed leader takes a write");
        })
        .simulate(0..5)
        .assert_holds();
}

#[test]
#[ignore = "slow"]
fn the_servers_agree_on_a_write_that_a_crash_interrupts() {
    store(true)
        .script(async |script| {
            elect("a").await;
            script.hold("a", "b");
            let copy = script.wait_for_data("a", "b", "store", Duration::from_secs(1));
            let write = tokio::spawn(ask("a", "set 1"));
            copy.await.expect("the leader sends no copy");
            script.crash("a");
            script.release("a", "b");
            assert!(write.await.unwrap().is_none(), "the crash has missed the write");
            assert_eq!(elect("b").await, elect("c").await);
        })
        .simulate(0..5)
        .assert_holds();
}

/// The tests of `from_cargo` run this one with the bug, which the variable `VARIANT` selects.
#[test]
#[ignore = "slow"]
fn a_restarted_server_does_not_vote_twice() {
    let variant = env::var("VARIANT").unwrap_or_default();
    store(variant.is_empty())
        .env("VARIANT", variant)
        .script(async |script| {
            script.partition(["a"], ["c"]);
            elect("a").await;
            script.crash("b");
            script.start("b");
            elect("c").await;
        })
        .faults([Fault::Pause, Fault::Loss])
        .simulate(0..8)
        .assert_holds();
}
