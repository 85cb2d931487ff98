//! The fault profiles of seeds, held messages, and the coverage run with faults.
#![cfg(target_os = "linux")]

use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io, net, thread};

use seedbed_cluster::{Cluster, Fault, Node, Verdict};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use crate::service::PORT;

/// Seeds whose profile holds messages.
const CHAINED: [u64; 8] = [5, 7, 13, 15, 21, 23, 29, 31];

/// Connects to `server`, and reads its greeting.
async fn connect(server: &str) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect((server, PORT)).await?;
    stream.read_u8().await?;
    Ok(stream)
}

/// Sends its peer heartbeats with the time of its own start. It expects that no heartbeat of a
/// peer's earlier start follows one of a later start, unless it `is_fenced` and ignores those.
async fn exchange_heartbeats(node: Node, is_fenced: bool) -> io::Result<()> {
    static LATEST: AtomicU64 = AtomicU64::new(0);
    let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let listener = TcpListener::bind(node.listen_address()).await?;
    let peer = node.peers().remove(0);
    tokio::spawn(async move {
        loop {
            if let Ok(mut stream) = connect(&peer).await {
                while stream.write_u64(start).await.is_ok() {
                    sleep(Duration::from_millis(50)).await;
                }
            }
            sleep(Duration::from_millis(50)).await;
        }
    });
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            _ = stream.write_u8(0).await;
            while let Ok(start) = stream.read_u64().await {
                let latest = LATEST.fetch_max(start, SeqCst);
                assert!(is_fenced || latest <= start, "a stale heartbeat arrives");
            }
        });
    }
}

/// Adds a client whose steps each connect to `s1`.
fn with_client(cluster: Cluster) -> Cluster {
    cluster.long_faults(false).clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            match connect("s1").await {
                Ok(_) => step.ok(),
                Err(error) => step.fail(error),
            }
        }
    })
}

fn pair(is_fenced: bool) -> Cluster {
    let main = async move |node| exchange_heartbeats(node, is_fenced).await;
    with_client(Cluster::new().preemptions(false).servers(["s1", "s2"], PORT, main))
}

#[test]
#[ignore = "slow"]
fn the_held_messages_of_a_crashed_server_arrive_after_those_of_its_next_start() {
    let faults = [Fault::Crash, Fault::SlowLink];
    pair(false).faults(faults).simulate_seeds(CHAINED).assert_panics("a stale heartbeat arrives");

    // A slow link alone keeps the order of its segments, and a crash alone holds nothing.
    pair(false).faults(faults).simulate_seeds([0, 1, 2, 3, 4, 6]).assert_holds();
    pair(false).faults([Fault::Crash]).simulate_seeds(CHAINED).assert_holds();

    let report = pair(true).faults(faults).simulate_seeds(CHAINED);
    assert!(report.to_string().contains(" with held messages"), "{report}");
    report.assert_holds();
}

#[test]
#[ignore = "slow"]
#[should_panic = "the held messages are released: s"]
fn a_listing_shows_held_messages() {
    pair(false).faults([Fault::Crash, Fault::SlowLink]).simulate_seeds(CHAINED).assert_holds();
}

#[test]
fn a_lone_seed_names_the_kinds_that_it_leaves_out() {
    let cluster = || pair(true).faults([Fault::Crash, Fault::Pause]);
    let note = "any two consecutive seeds have every kind";
    let lone = cluster().simulate(9..10);
    let two = cluster().simulate(9..11);
    assert_eq!(lone.verdict(), Verdict::Holds);
    assert!(lone.to_string().contains(note), "{lone}");
    assert_eq!(two.verdict(), Verdict::Holds);
    assert!(!two.to_string().contains(note), "{two}");
}

/// Lets two threads repair the store at once.
#[inline(never)]
fn repair() {
    static IS_BUSY: AtomicBool = AtomicBool::new(false);
    assert!(!IS_BUSY.fetch_or(true, SeqCst), "two threads repair the store");
    IS_BUSY.fetch_and(false, SeqCst);
}

/// Serves each connection with two threads, which have a race only after a restart.
fn serve_with_repairs(node: Node) -> io::Result<()> {
    let is_restarted = fs::File::create_new("has-started").is_err();
    for stream in net::TcpListener::bind(node.listen_address())?.incoming() {
        let work = move || {
            if is_restarted {
                repair();
            }
        };
        let threads = [thread::spawn(work), thread::spawn(work)];
        threads.into_iter().for_each(|it| it.join().unwrap());
        _ = stream?.write_all(&[0]);
    }
    Ok(())
}

#[test]
#[ignore = "slow"]
fn code_that_runs_only_after_a_fault_is_preempted_in_every_eighth_seed() {
    let cluster = || {
        let servers = Cluster::new().blocking_servers(["s1"], PORT, serve_with_repairs);
        with_client(servers).faults([Fault::Crash]).spare_point("all")
    };
    cluster().simulate_seeds([8, 16, 24, 32]).assert_panics("two threads repair the store");
    cluster().simulate_seeds([2, 4, 6, 10]).assert_holds();
}
