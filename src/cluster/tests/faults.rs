//! Long faults and the recovery after them, resets, and slow links.
#![cfg(target_os = "linux")]

use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

use seedbed_cluster::{Cluster, CustomFault, Fault, LatencyDistribution, Node, Verdict, property};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::service::PORT;

const SECOND: Duration = Duration::from_secs(1);

/// Counts the requests of all connections, and answers each with that count.
async fn count_requests(node: Node) -> io::Result<()> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let listener = TcpListener::bind(node.listen_address()).await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            while stream.read_u8().await.is_ok() {
                _ = stream.write_u64(COUNT.fetch_add(1, SeqCst) + 1).await;
            }
        });
    }
}

/// Makes a request, over the connection in `open` if there is one.
async fn request(open: &mut Option<TcpStream>) -> io::Result<u64> {
    let stream = match open {
        Some(stream) => stream,
        None => open.insert(TcpStream::connect(("s1", PORT)).await?),
    };
    stream.write_u8(1).await?;
    stream.read_u64().await
}

fn counter() -> Cluster {
    Cluster::new().preemptions(false).servers(["s1"], PORT, count_requests)
}

/// A client that repeats a request after an error or after its `patience`.
fn with_retries(patience: Duration) -> Cluster {
    counter().clients(1, async move |mut client| {
        let (mut open, mut steps) = (None, 0);
        while let Some(step) = client.next().await {
            steps += 1;
            loop {
                match timeout(patience, request(&mut open)).await {
                    Ok(Ok(count)) => break assert_eq!(count, steps, "a retry counts twice"),
                    _ => open = None,
                }
            }
            step.ok();
        }
    })
}

#[test]
#[ignore = "slow"]
fn a_fault_outlasts_a_timeout_of_10_s_unless_the_test_sets_its_times() {
    let cluster = || with_retries(10 * SECOND).faults([Fault::Partition, Fault::Pause]);
    cluster().simulate_seeds([2, 6, 10, 14]).assert_panics("a retry counts twice");
    cluster()
        .recovery(SECOND)
        .long_faults(true)
        .simulate_seeds([2, 6, 10, 14])
        .assert_panics("counts twice");
    cluster().long_faults(false).simulate_seeds([2, 6, 10, 14]).assert_holds();
    cluster().fault_interval(SECOND).simulate_seeds([2, 6, 10, 14]).assert_holds();
    cluster().recovery(10 * SECOND).simulate_seeds([2, 6, 10, 14]).assert_holds();
}

#[test]
#[ignore = "slow"]
fn the_default_recovery_outlasts_the_backoff_of_tcp() {
    let patient = || with_retries(1_000 * SECOND).faults([Fault::Partition]);
    patient().simulate_seeds((2..60).step_by(4)).assert_holds();
    let fixed = patient().long_faults(true).recovery(10 * SECOND);
    fixed.simulate_seeds((2..60).step_by(4)).assert_violated(property::STEPS_END);
    let repeated = || patient().duration(300 * SECOND).fault_interval(60 * SECOND).rate(0.2);
    repeated().simulate(0..8).assert_holds();
    repeated().recovery(10 * SECOND).simulate(0..8).assert_violated(property::STEPS_END);
}

#[test]
#[ignore = "slow"]
fn the_default_recovery_outlasts_a_client_that_doubles_its_waits() {
    let cluster = counter().clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            let mut wait = SECOND / 10;
            while request(&mut None).await.is_err() {
                sleep(wait).await;
                wait *= 2;
            }
            step.ok();
        }
    });
    cluster.faults([Fault::Crash]).simulate_seeds((2..40).step_by(4)).assert_holds();
}

#[test]
fn a_pass_names_its_longest_fault() {
    let report = with_retries(1_000 * SECOND).faults([Fault::Pause]).simulate_seeds([2]);
    assert_eq!(report.verdict(), Verdict::Holds);
    let text = report.to_string();
    let (_, rest) = text.split_once("the longest fault lasts ").expect(&text);
    let (seconds, _) = rest.split_once(" s, and every server comes back").expect(&text);
    assert!((10.0..=120.0).contains(&seconds.parse::<f64>().unwrap()));
    assert!(!text.contains("no long fault"), "{text}");
}

#[test]
fn a_command_without_a_duration_is_no_long_fault() {
    let command = || CustomFault::command("reload", "true");
    let [momentary, lasting] = [command(), command().undo("true")].map(|fault| {
        let cluster = with_retries(1_000 * SECOND).faults([Fault::Loss]).custom_fault(fault);
        cluster.simulate_seeds([2])
    });
    // The loss is the only kind with a duration, so it has become the long fault.
    let text = momentary.to_string();
    assert!(!text.contains("no long fault") && !text.contains("of each kind"), "{text}");
    let text = lasting.to_string();
    let (_, rest) = text.split_once("the longest of each kind: loss ").expect(&text);
    assert!(rest.contains(", stop-or-custom 12.238 s"), "{text}");
    momentary.assert_holds();
    lasting.assert_holds();
}

#[test]
fn a_pass_says_that_its_seeds_have_no_long_fault() {
    let report = with_retries(1_000 * SECOND).faults([Fault::Pause]).simulate_seeds([0]);
    assert!(report.to_string().contains("no long fault is tested"), "{report}");
    report.assert_holds();
}

/// A client that keeps its connection, and after an error only if it `is_stubborn`.
fn with_kept_connection(is_stubborn: bool) -> Cluster {
    counter().clients(1, async move |mut client| {
        let mut open = None;
        while let Some(step) = client.next().await {
            match request(&mut open).await {
                Ok(_) => step.ok(),
                Err(_) if is_stubborn => {}
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
                    open = None;
                }
            }
        }
    })
}

#[test]
#[ignore = "slow"]
fn a_reset_ends_a_connection_and_may_lose_a_response() {
    let run = |cluster: Cluster| cluster.faults([Fault::Reset]).simulate(0..4);
    run(with_kept_connection(false)).assert_holds();
    run(with_kept_connection(true)).assert_violated(property::SERVES_CALLS);
    run(with_retries(1_000 * SECOND)).assert_panics("a retry counts twice");
    let spared = run(with_kept_connection(true).spare_link("s1-c1"));
    assert_eq!(spared.verdict(), Verdict::Vacuous, "{spared}");
}

#[test]
#[ignore = "slow"]
fn a_reset_leaves_no_silent_connection_at_the_server() {
    let one_at_a_time = Cluster::new().preemptions(false).servers(["s1"], PORT, async |node| {
        let listener = TcpListener::bind(node.listen_address()).await.unwrap();
        while let Ok((mut stream, _)) = listener.accept().await {
            _ = stream.read_u8().await;
            _ = stream.write_u64(0).await;
        }
    });
    let cluster = one_at_a_time.clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            if request(&mut None).await.is_ok() {
                step.ok();
            }
        }
    });
    cluster.faults([Fault::Reset]).simulate(0..4).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_script_may_wait_for_the_backoff_after_its_own_partition() {
    let cluster = counter().script(async |script| {
        script.partition(["script"], ["s1"]);
        let stalled = tokio::spawn(async { request(&mut None).await });
        sleep(35 * SECOND).await;
        script.heal();
        assert_eq!(stalled.await.unwrap().unwrap(), 1);
        script.crash("s1");
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_slow_link_delays_packets_and_loses_none() {
    let run = |limit: Duration| {
        let cluster = counter().clients(1, async move |mut client| {
            while let Some(step) = client.next().await {
                let begin = Instant::now();
                request(&mut None).await.unwrap();
                assert!(begin.elapsed() < limit, "it is late");
                step.ok();
            }
        });
        cluster.faults([Fault::SlowLink]).simulate(0..4)
    };
    // A connection and a request take two round trips.
    run(5 * SECOND).assert_holds();
    run(SECOND).assert_panics("it is late");
}

#[test]
#[ignore = "slow"]
#[should_panic = "script -> s1 (lost): deposit"]
fn a_request_that_a_reset_overtakes_is_listed_as_lost() {
    // The request travels for a second, and only a reset late in that time fails the script.
    let cluster = counter().latency(SECOND).latency_distribution(LatencyDistribution::Constant);
    let cluster = cluster.faults([Fault::Reset]).duration(6 * SECOND).fault_interval(3 * SECOND);
    let cluster = cluster.script(async |_| {
        if let Ok(mut stream) = TcpStream::connect(("s1", PORT)).await {
            let begin = Instant::now();
            _ = stream.write_all(b"deposit").await;
            _ = stream.read_u8().await;
            assert!(!(SECOND / 2..SECOND).contains(&begin.elapsed()));
        }
    });
    cluster.simulate(0..20).assert_holds();
}
