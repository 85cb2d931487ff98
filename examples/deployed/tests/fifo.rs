//! FIFO links and connections over TCP, with a protocol that sends numbers in ascending order.

use std::time::Duration;

use seedbed::prelude::*;
use seedbed::runtime::Deployment;
use tempfile::tempdir;

use crate::{addresses, eventually, with_warnings};

/// Node 0 sends the numbers, and node 1 checks them. Each has the last number on its disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Numbers;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    /// Sends the next number, with so many further bytes.
    Send(usize),
    /// Returns the last number.
    Last,
}

/// What the receiver demands of a number.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Demand {
    NoGap,
    NoDuplicate,
}

impl Protocol for Numbers {
    types!(Config = Demand, Msg = (u32, String), Disk = u32, Op = Op, Ret = u32);

    fn boot(_: &mut Context<Self>) -> Self {
        Numbers
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let last = *ctx.disk();
        match input {
            Call(call, Op::Send(bytes)) => {
                ctx.save(last + 1);
                ctx.send(NodeId(1), (last + 1, "x".repeat(bytes)));
                ctx.reply(call, last + 1);
            }
            Call(call, Op::Last) => ctx.reply(call, last),
            Recv(_, (number, _)) => {
                let is_right = match ctx.config {
                    Demand::NoGap => number == last + 1,
                    Demand::NoDuplicate => number > last,
                };
                assert!(is_right, "{number} follows {last}");
                ctx.save(number);
            }
            _ => {}
        }
    }
}

fn scenario(demand: Demand) -> Scenario<Numbers> {
    Scenario::with_config(demand).fifo().deployable()
}

const MEBIBYTE: usize = 1 << 20;

#[test]
fn calls_wait_while_a_link_is_full() {
    let deployment = Deployment::new(scenario(Demand::NoGap), addresses(2)).timeout(Duration::MAX);
    let (deployment, warnings) = with_warnings(deployment);
    let folder = tempdir().unwrap();
    let sender = deployment.start(NodeId(0), folder.path()).unwrap();
    for number in 1..=8 {
        assert_eq!(sender.call(Op::Send(MEBIBYTE)).wait(), Outcome::Ok(number));
    }
    let impatient = sender.call_with_timeout(Op::Send(0), Duration::from_millis(100));
    assert_eq!(impatient.wait(), Outcome::Failed);
    let warning = "n1 has not acknowledged 8 MiB of messages, so calls wait";
    assert_eq!(*warnings.lock().unwrap(), [warning]);
    let patient = sender.call(Op::Send(0));
    let receiver = deployment.start(NodeId(1), folder.path()).unwrap();
    assert_eq!(patient.wait(), Outcome::Ok(9));
    eventually(|| receiver.call(Op::Last).wait() == Outcome::Ok(9));
}

#[test]
fn calls_that_begin_together_do_not_overfill_a_link() {
    let scenario = Scenario::<Numbers>::with_config(Demand::NoGap).when_deployed(Scenario::fifo);
    let deployment = Deployment::new(scenario.deployable(), addresses(2)).timeout(Duration::MAX);
    let (deployment, warnings) = with_warnings(deployment);
    let folder = tempdir().unwrap();
    let sender = deployment.start(NodeId(0), folder.path()).unwrap();
    let mut calls = Vec::from_iter((0..40).map(|_| sender.call(Op::Send(2 * MEBIBYTE))));
    eventually(|| !warnings.lock().unwrap().is_empty());
    // Four messages have filled the link, so the protocol has not seen the later calls.
    for call in calls.drain(6..) {
        call.cancel();
        assert_eq!(call.wait(), Outcome::Failed);
    }
    let receiver = deployment.start(NodeId(1), folder.path()).unwrap();
    for (number, call) in (1..).zip(calls) {
        assert_eq!(call.wait(), Outcome::Ok(number));
    }
    assert_eq!(sender.call(Op::Send(0)).wait(), Outcome::Ok(7));
    eventually(|| receiver.call(Op::Last).wait() == Outcome::Ok(7));
}

#[test]
fn a_waiting_call_does_not_begin_while_its_node_stops() {
    let deployment = Deployment::new(scenario(Demand::NoGap), addresses(2)).timeout(Duration::MAX);
    let deployment = deployment.log(|_| {});
    let folder = tempdir().unwrap();
    let sender = deployment.start(NodeId(0), folder.path()).unwrap();
    let [filling, waiting] = [8 * MEBIBYTE, 0].map(|bytes| sender.call(Op::Send(bytes)));
    assert_eq!(filling.wait(), Outcome::Ok(1));
    std::thread::scope(|scope| {
        scope.spawn(|| sender.stop().unwrap());
        eventually(|| !sender.is_running());
        let _receiver = deployment.start(NodeId(1), folder.path()).unwrap();
        assert_eq!(waiting.wait(), Outcome::Failed);
    });
}

#[test]
fn a_full_link_drops_messages_if_the_scenario_loses_some() {
    let lossy = scenario(Demand::NoDuplicate).losses(1);
    let deployment = Deployment::new(lossy, addresses(2)).timeout(Duration::from_mins(1));
    let folder = tempdir().unwrap();
    let sender = deployment.start(NodeId(0), folder.path()).unwrap();
    for number in 1..=12 {
        assert_eq!(sender.call(Op::Send(MEBIBYTE)).wait(), Outcome::Ok(number));
    }
    let receiver = deployment.start(NodeId(1), folder.path()).unwrap();
    eventually(|| receiver.call(Op::Last).wait() == Outcome::Ok(8));
    sender.stop().unwrap();
    assert_eq!(receiver.call(Op::Last).wait(), Outcome::Ok(8));
}

#[test]
fn a_connection_survives_the_renewal_of_the_tables() {
    let connected = scenario(Demand::NoGap).schedule(|it| it.connections(true));
    let deployment = Deployment::new(connected, addresses(2)).timeout(Duration::from_mins(1));
    let folder = tempdir().unwrap();
    let nodes = [0, 1].map(|me| deployment.start(NodeId(me), folder.path()).unwrap());
    for number in 1..=40 {
        assert_eq!(nodes[0].call(Op::Send(20_000)).wait(), Outcome::Ok(number));
    }
    eventually(|| nodes[1].call(Op::Last).wait() == Outcome::Ok(40));
}

#[cfg(target_os = "linux")]
mod under_the_supervisor {
    use std::sync::LazyLock;
    use std::time::SystemTime;

    use seedbed_cluster::{Cluster, Fault, Node, Report, Verdict};

    use super::*;
    use crate::whole_path::{PORT, ask};

    fn servers(scenario: Scenario<Numbers>) -> Cluster {
        let server = move |node: Node| {
            let addresses = node.names().iter().map(|name| format!("{name}:7000"));
            let me = NodeId(node.index() as u8);
            let handle = Deployment::new(scenario, addresses).start(me, "data")?;
            deployed::serve_lines(&handle, &node.listen_address().to_string(), |node, words| {
                static BOOT: LazyLock<SystemTime> = LazyLock::new(SystemTime::now);
                if words == ["boot"] {
                    return format!("{:?}", *BOOT);
                }
                match node.call(if words == ["send"] { Op::Send(0) } else { Op::Last }).wait() {
                    Outcome::Ok(number) => number.to_string(),
                    _ => String::new(),
                }
            })
        };
        Cluster::new().preemptions(false).blocking_servers(["sender", "receiver"], PORT, server)
    }

    /// A client has node 0 send numbers, and needs them to arrive at node 1.
    fn simulate(scenario: Scenario<Numbers>, faults: &[Fault]) -> Report {
        let number = |host, request| ask(host, request).ok()?.parse::<u32>().ok();
        servers(scenario)
            .duration(Duration::from_secs(4))
            .rate(30.0)
            .blocking_clients(1, move |client| {
                for step in client {
                    let Some(sent) = number("sender", "send") else { continue };
                    std::thread::sleep(Duration::from_millis(20));
                    if number("receiver", "last") >= Some(sent) {
                        step.ok();
                    }
                }
            })
            .fault_interval(Duration::from_millis(400))
            .recovery(Duration::from_secs(30))
            .faults(faults.iter().copied())
            .simulate(0..6)
    }

    const NETWORK: [Fault; 3] = [Fault::Reset, Fault::Partition, Fault::Pause];

    #[test]
    #[ignore = "slow"]
    fn a_link_loses_nothing_when_its_streams_break() {
        simulate(scenario(Demand::NoGap), &NETWORK).assert_holds();
    }

    #[test]
    #[ignore = "slow"]
    fn plain_connections_lose_messages_under_the_same_faults() {
        let connected = scenario(Demand::NoGap).schedule(|it| it.connections(true));
        assert!(matches!(simulate(connected, &NETWORK).verdict(), Verdict::Violated(_)));
    }

    #[test]
    #[ignore = "slow"]
    fn a_message_arrives_if_it_is_sent_after_the_receiver_has_recovered_from_a_power_loss() {
        let delay = || std::thread::sleep(Duration::from_millis(300));
        let cluster = servers(scenario(Demand::NoDuplicate)).blocking_clients(1, move |client| {
            for step in client {
                let Ok(boot) = ask("receiver", "boot") else { continue };
                delay();
                let sent = ask("sender", "send").unwrap();
                delay();
                if let Ok(last) = ask("receiver", "last")
                    && ask("receiver", "boot").is_ok_and(|current| current == boot)
                {
                    assert_eq!(last, sent);
                    step.ok();
                }
            }
        });
        let cluster = cluster.faults([Fault::PowerLoss]).faulty_nodes(["receiver"]);
        cluster.duration(Duration::from_secs(8)).simulate(0..4).assert_holds();
    }

    #[test]
    #[ignore = "slow"]
    fn a_crash_duplicates_nothing() {
        let faults = [Fault::Reset, Fault::Crash, Fault::PowerLoss];
        simulate(scenario(Demand::NoDuplicate), &faults).assert_holds();
    }
}
