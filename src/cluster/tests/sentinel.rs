//! Redis with Sentinel loses a write in spite of `WAIT`, if the replica that confirms it is not the
//! one that the Sentinels have already chosen as the next master.
#![cfg(target_os = "linux")]

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use seedbed_cluster::{Cluster, Program, Script, Server};

const PORT: u16 = 6379;
const PATIENCE: Duration = Duration::from_secs(15);

/// The master `r0`, its replicas `r1` and `r2`, and three Sentinels.
fn redis_with_sentinels() -> Cluster {
    let redis = "redis-server --protected-mode no --repl-diskless-sync-delay 0";
    let replica = Program::command(format!("{redis} --replicaof {{r0.address}} {PORT}"));
    let replicas = Server::new(["r1", "r2"], replica).port(PORT).after(["r0"]);
    let configuration = "sentinel monitor main {r0.address} 6379 2\n\
                         sentinel down-after-milliseconds main 1000\n\
                         sentinel failover-timeout main 4000\n";
    let sentinel = Program::command("redis-server sentinel.conf --sentinel");
    let sentinels = Server::new(["s0", "s1", "s2"], sentinel).file("sentinel.conf", configuration);
    Cluster::new()
        .preemptions(false)
        .recovery(Duration::from_millis(100))
        .server_command("r0", PORT, redis)
        .server(replicas.ready_log("Finished with success"))
        .server(sentinels.port(26379).after(["r1", "r2"]).ready_log("+sentinel sentinel"))
}

/// The first line of the answer to each of these `commands`.
fn ask<const N: usize>(host: &str, commands: [&str; N]) -> [String; N] {
    let mut stream = BufReader::new(TcpStream::connect((host, PORT)).unwrap());
    commands.map(|command| {
        write!(stream.get_mut(), "{command}\r\n").unwrap();
        (&mut stream).lines().next().unwrap().unwrap()
    })
}

/// Whether `r0` takes a write of `key`, and one replica confirms it.
fn write(key: &str) -> bool {
    ask("r0", [&format!("SET {key} 1"), "WAIT 1 500"]) == ["+OK", ":1"]
}

fn write_during_a_failover(script: Script) {
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(ask("r0", ["SET early 1", "WAIT 2 2000"]), ["+OK", ":2"]);

    let sentinels = ["s0", "s1", "s2"];
    let choice = script.wait_for_log(sentinels, "+selected-slave", PATIENCE);
    let switch = script.wait_for_log(sentinels, "+switch-master", PATIENCE);
    script.partition(["r0"], sentinels);
    script.hold("r0", "r1");
    script.hold("r0", "r2");

    let line = choice.block().expect("no Sentinel chooses a replica").value;
    let r1 = ("r1", PORT).to_socket_addrs().unwrap().next().unwrap();
    let [chosen, other] = if line.contains(&r1.to_string()) { ["r1", "r2"] } else { ["r2", "r1"] };
    script.release("r0", other);
    let is_confirmed = write("late");

    switch.block().expect("the failover does not end");
    let [early, late] = ask(chosen, ["EXISTS early", "EXISTS late"]);
    assert_eq!(early, ":1", "a write that both replicas have confirmed is lost");
    if is_confirmed && late == ":0" {
        script.note_outcome("a confirmed write is lost");
    }
}

#[test]
#[ignore = "needs redis"]
fn a_failover_loses_a_write_in_spite_of_wait() {
    let report = redis_with_sentinels().blocking_script(write_during_a_failover).simulate(0..3);
    assert!(report.runs_with_outcome("a confirmed write is lost") >= 2, "{report}");
}
