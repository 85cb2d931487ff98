//! The examples of `docs/unchanged-code/services.md` and `docs/unchanged-code/replicated-store.md`.
#![cfg(target_os = "linux")]

use std::time::Duration;

use seedbed_cluster::{Cluster, Node, Object};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

/// Makes the cluster of a page cheap enough for each push. Its verdict stays the same.
fn quick<O: Object>(cluster: Cluster<O>) -> Cluster<O> {
    let second = Duration::from_secs(1);
    let cluster = cluster.duration(2 * second).fault_interval(second / 2);
    cluster.recovery(second).step_timeout(5 * second).preemptions(false)
}

/// Reads a line from each connection, and writes the line that `answer` returns, if any.
async fn serve<F>(node: Node, answer: impl Fn(String) -> F + Clone + Send + 'static)
where
    F: Future<Output = Option<String>> + Send,
{
    let listener = TcpListener::bind(node.listen_address()).await.unwrap();
    loop {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let answer = answer.clone();
        tokio::spawn(async move {
            let request = (&mut stream).lines().next_line().await.ok()??;
            let line = answer(request).await? + "\n";
            stream.write_all(line.as_bytes()).await.ok()
        });
    }
}

/// Two web servers that count visits in a database.
mod visits {
    use seedbed_cluster::{Client, Cluster, Fault, Node};

    use super::serve;
    use crate::service::{PORT, ask_at, ask_within, count};

    /// Passes each request on to the database, as a command of Redis.
    async fn web(node: Node) {
        serve(node, async |_| Some(ask_at("db", "INCR visits").await?.replace(':', ""))).await;
    }

    /// Stands in for Redis. It counts in a file, which it never syncs.
    async fn database(node: Node) {
        serve(node, async |_| Some(count(false))).await;
    }

    /// The number of visits, including this one.
    async fn visit(host: &str) -> Option<u64> {
        ask_within(host, "visit", 500).await?.parse().ok()
    }

    async fn visitor(mut client: Client) {
        let host = ["web1", "web2"][client.index()];
        let mut last = 0;
        while let Some(step) = client.next().await {
            let Some(count) = visit(host).await else { continue };
            assert!(count > last, "the count goes back from {last} to {count}");
            last = count;
            step.ok();
        }
    }

    fn site() -> Cluster {
        Cluster::new()
            .servers(["db"], PORT, database)
            .servers(["web1", "web2"], PORT, web)
            .clients(2, visitor)
    }

    fn site_on_redis(options: &str) -> Cluster {
        let redis = format!("redis-server --port {PORT} --protected-mode no {options}");
        Cluster::new()
            .server_command("db", PORT, redis)
            .servers(["web1", "web2"], PORT, web)
            .clients(2, visitor)
            .faults([Fault::Crash])
    }

    mod tests {
        use std::time::Duration;

        use seedbed_cluster::{Cluster, Fault, property};

        use super::super::quick;
        use super::site_on_redis;

        fn site() -> Cluster {
            quick(super::site())
        }

        #[test]
        #[ignore = "slow"]
        fn the_count_survives_partitions_and_crashes() {
            site()
                .faults([Fault::Partition, Fault::Crash])
                .faulty_nodes(["db"])
                .duration(Duration::from_secs(3))
                .simulate(0..3)
                .assert_holds();
        }

        #[test]
        #[ignore = "slow"]
        fn a_power_loss_undoes_visits() {
            let report = site().faults([Fault::PowerLoss]).faulty_nodes(["db"]).simulate(0..20);
            report.assert_panics("the count goes back");
        }

        #[test]
        #[ignore = "slow"]
        fn the_site_needs_its_database() {
            let report = site().faults([Fault::Crash]).may_stay_down(1).simulate(0..20);
            report.assert_violated(property::SERVES_CALLS);
        }

        #[test]
        #[ignore = "needs redis"]
        fn redis_forgets_visits_without_its_log() {
            quick(site_on_redis("")).simulate(0..20).assert_panics("the count goes back");
        }

        #[test]
        #[ignore = "needs redis"]
        fn redis_keeps_visits_with_its_log() {
            let site = site_on_redis("--appendonly yes --appendfsync always");
            quick(site).simulate(0..2).assert_holds();
        }
    }
}

/// A key-value store on three replicas, after the ABD algorithm of Attiya, Bar-Noy and Dolev.
mod store {
    use std::collections::BTreeMap;
    use std::num::NonZeroU16;
    use std::sync::{Arc, Mutex};

    use seedbed_cluster::objects::{Kv, KvCall};
    use seedbed_cluster::{Client, Cluster, Fault, Node};
    use tokio::sync::mpsc;

    use super::{quick, serve};
    use crate::service::{PORT, ask_at, ask_within};

    /// A value with its version. The value of a missing key is empty.
    #[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
    struct Entry {
        version: u64,
        value: String,
    }

    impl Entry {
        fn parse(text: &str) -> Option<Entry> {
            let (version, value) = text.split_once('=')?;
            Some(Entry { version: version.parse().ok()?, value: value.to_owned() })
        }

        fn text(&self) -> String {
            format!("{}={}", self.version, self.value)
        }
    }

    #[derive(Clone, Copy)]
    enum Reads {
        Local,
        Quorum,
    }

    struct Replica {
        peers: Vec<String>,
        reads: Reads,
        entries: Mutex<BTreeMap<String, Entry>>,
    }

    impl Replica {
        /// Stores `entry` unless this replica has a later one, and returns the later of the two.
        fn merge(&self, key: &str, entry: Entry) -> Entry {
            let mut entries = self.entries.lock().unwrap();
            let own = entries.entry(key.to_owned()).or_default();
            *own = entry.max(own.clone());
            own.clone()
        }

        /// Merges `entry` at all replicas. Returns the latest entry of this one and of the first
        /// peer that answers, which are a majority.
        async fn merge_at_quorum(&self, key: &str, entry: Entry) -> Option<Entry> {
            let request = format!("merge {key} {}", entry.text());
            let own = self.merge(key, entry);
            let (sender, mut answers) = mpsc::unbounded_channel();
            for peer in self.peers.clone() {
                let (sender, request) = (sender.clone(), request.clone());
                tokio::spawn(async move { sender.send(ask_at(&peer, &request).await?).ok() });
            }
            drop(sender);
            Some(own.max(Entry::parse(&answers.recv().await?)?))
        }

        async fn write(&self, key: &str, value: &str) -> Option<Entry> {
            let latest = self.merge_at_quorum(key, Entry::default()).await?;
            let entry = Entry { version: latest.version + 1, value: value.to_owned() };
            self.merge_at_quorum(key, entry).await
        }

        async fn read(&self, key: &str) -> Option<Entry> {
            match self.reads {
                Reads::Local => Some(self.merge(key, Entry::default())),
                Reads::Quorum => {
                    let latest = self.merge_at_quorum(key, Entry::default()).await?;
                    self.merge_at_quorum(key, latest.clone()).await?;
                    Some(latest)
                }
            }
        }

        async fn answer(&self, request: &str) -> Option<String> {
            match Vec::from_iter(request.split(' '))[..] {
                ["get", key] => Some(format!("value={}", self.read(key).await?.value)),
                ["put", key, value] => self.write(key, value).await.map(|_| "ok".to_owned()),
                ["merge", key, entry] => Some(self.merge(key, Entry::parse(entry)?).text()),
                _ => None,
            }
        }
    }

    async fn replica(node: Node, reads: Reads) {
        let replica = Arc::new(Replica { peers: node.peers(), reads, entries: Mutex::default() });
        let answer = move |request: String| {
            let replica = Arc::clone(&replica);
            async move { replica.answer(&request).await }
        };
        serve(node, answer).await;
    }

    const NO_ANSWER: &str = "no answer";

    async fn get(host: &str, key: &str) -> Result<Option<String>, &'static str> {
        let answer = ask_within(host, &format!("get {key}"), 500).await.ok_or(NO_ANSWER)?;
        Ok(answer.strip_prefix("value=").filter(|value| !value.is_empty()).map(str::to_owned))
    }

    async fn put(host: &str, key: &str, value: &str) -> Result<(), &'static str> {
        ask_within(host, &format!("put {key} {value}"), 500).await.map(drop).ok_or(NO_ANSWER)
    }

    const REPLICAS: [&str; 3] = ["r1", "r2", "r3"];

    async fn make_calls(mut client: Client<Kv>) {
        let host = REPLICAS[client.index()];
        while let Some(call) = client.next().await {
            match call {
                KvCall::Read { key, reply } => match get(host, &key).await {
                    Ok(value) => reply.returns(value),
                    Err(error) => reply.fail(error),
                },
                KvCall::Write { key, value, reply } => match put(host, &key, &value).await {
                    Ok(()) => reply.ok(),
                    Err(error) => reply.unknown(error),
                },
                _ => unreachable!("`Kv` has no other call"),
            }
        }
    }

    fn store(reads: Reads) -> Cluster<Kv> {
        Cluster::new()
            .history(Kv)
            .servers(REPLICAS, PORT, async move |node| replica(node, reads).await)
            .clients(3, make_calls)
            .key_count(NonZeroU16::MIN)
            .each_takes_writes()
            .faults([Fault::Partition])
    }

    #[test]
    #[ignore = "slow"]
    fn local_reads_are_stale() {
        // These links and seeds find the bug sooner.
        let cluster = quick(store(Reads::Local)).faulty_links(["r1-r2", "r1-r3", "r2-r3"]);
        cluster.simulate(2..20).assert_violated("linearizable");
    }

    #[test]
    #[ignore = "slow"]
    fn quorum_reads_are_linearizable() {
        quick(store(Reads::Quorum)).simulate(0..1).assert_holds();
    }
}
