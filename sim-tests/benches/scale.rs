//! What a state of the Paxos yardstick costs with several threads, with several processes on
//! timely, collapsed and on disk; and what it costs as there are more of them. Then what limits the
//! speed-up of five worlds with many threads. The figures are in `reports/findings/checker.md`.
//!
//! Each process is one of this program, so that its CPU seconds and its memory are its own.
//! `CLIENTS=3,6,20 cargo bench --bench scale` says which sizes the second table has, and
//! `cargo bench --bench scale -- threads` prints only the third.

use std::env::var;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use seedbed::check::scale::{Scale, Timely};
use seedbed::check::{CheckOptions, Verdict};
use seedbed::process::{parallel_time, peak_bytes};
use seedbed::protocol::NodeId;
use seedbed::scenario::named;
use serde::{Deserialize, Serialize};

/// In a process of its own: its [`Way`], its number, and the addresses of all.
const ONE: &str = "SEEDBED_MEASURES";

/// The yardstick, and then worlds with clocks, with many local states, with a liveness property,
/// and with a costly invariant.
const WORLDS: [&str; 5] = [
    "paxos/yardstick",
    "lease-lock/fenced",
    "raft/figure-8",
    "maekawa/crowded",
    "kv-lock/over-raft",
];

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Way {
    /// The index in [`WORLDS`].
    world: usize,
    /// The clients of the yardstick.
    clients: usize,
    processes: usize,
    threads: usize,
    /// The budget, beyond which states go to disk.
    megabytes: Option<u64>,
    collapses: bool,
    /// The number of nodes that decide which process owns a state; with 0, all parts of the state
    /// do.
    deciding: u8,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Cost {
    states: usize,
    seconds: f64,
    cpu: f64,
    sent: u64,
    peak: u64,
    /// The seconds in which a single thread has run.
    serial: f64,
    /// The seconds that it would take with a core for each thread, if no thread had to wait.
    unhindered: f64,
}

/// Divides the CPU time that is not serial among the phases with several threads, by the time that
/// they have had on the cores of this machine. Returns the serial and the unhindered time.
fn serial_and_unhindered(seconds: f64, cpu: f64) -> (f64, f64) {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let phases = Vec::from_iter(parallel_time().into_iter().map(|(n, it)| (n, it.as_secs_f64())));
    let serial = seconds - phases.iter().map(|(_, time)| time).sum::<f64>();
    let on_cores = |&(threads, time): &(usize, f64)| time * threads.min(cores) as f64;
    let all: f64 = phases.iter().map(on_cores).sum();
    let parallel = phases.iter().map(|it| (cpu - serial) * on_cores(it) / all / it.0 as f64);
    (serial, serial + parallel.sum::<f64>())
}

/// Linux counts them in hundredths, for the program and for the kernel.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("this is Linux");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(2);
    fields.map(|it| it.parse::<f64>().expect("a number") / 100.0).sum()
}

fn search((way, me, addresses): (Way, usize, Vec<String>)) -> Cost {
    let catalogue = models::scenarios();
    let scenario = named(&catalogue, WORLDS[way.world]).expect("it is in the catalogue");
    let mut params = scenario.small.clone();
    if way.world == 0 {
        params.set(&format!("clients={}", way.clients)).expect("a yardstick has clients");
    }
    let (mut scale, mut meter) = (Scale::default().placed_by(NodeId::all(way.deciding)), None);
    if way.processes > 1 {
        let link = Timely::connect(&addresses, me).expect("the others come");
        (meter, scale) = (Some(link.meter()), scale.linked(link));
    }
    if way.megabytes.is_some() {
        scale = scale.spilling(env!("CARGO_TARGET_TMPDIR").into());
    } else if way.collapses {
        scale = scale.collapsed();
    }
    let bytes_max = way.megabytes.map(|it| it << 20);
    let options = CheckOptions { threads: way.threads, bytes_max, ..CheckOptions::default() };
    let cpu_before = cpu_seconds();
    let found = scenario.check_with((&params, None), options, &scale).expect("it is checkable");
    assert_eq!(found.verdict, Verdict::Holds);
    let cpu = cpu_seconds() - cpu_before;
    let (serial, unhindered) = serial_and_unhindered(found.seconds, cpu);
    let (states, seconds, sent) = (found.states, found.seconds, meter.map_or(0, |sent| sent()));
    Cost { states, seconds, cpu, sent, peak: peak_bytes(), serial, unhindered }
}

/// The sums of all processes, and the memory of the largest.
fn measured(way: Way) -> Cost {
    let free = Vec::from_iter((0..way.processes).map(|_| TcpListener::bind("127.0.0.1:0")));
    let address = |it: std::io::Result<TcpListener>| it?.local_addr();
    let addresses = Vec::from_iter(free.into_iter().map(|it| address(it).expect("a free port")));
    let start = |me: usize| {
        let mut command = Command::new(std::env::current_exe().expect("a program has a path"));
        command.env(ONE, serde_json::json!((way, me, &addresses)).to_string());
        command.stdout(Stdio::piped()).spawn().and_then(std::process::Child::wait_with_output)
    };
    let costs = std::thread::scope(|scope| {
        let all = Vec::from_iter((0..way.processes).map(|me| scope.spawn(move || start(me))));
        Vec::from_iter(all.into_iter().map(|it| it.join().expect("it ends").expect("it runs")))
    });
    let costs = costs.iter().map(|it| serde_json::from_slice::<Cost>(&it.stdout).expect("a cost"));
    let add = |all: Cost, one: Cost| Cost {
        cpu: all.cpu + one.cpu,
        sent: all.sent + one.sent,
        peak: all.peak.max(one.peak),
        ..all
    };
    costs.reduce(add).expect("there is a process")
}

fn row(name: &str, cost: Cost, alone: Cost) {
    assert_eq!(cost.states, alone.states);
    let (Cost { states, seconds, cpu, .. }, each) = (cost, |all: f64| all / cost.states as f64);
    println!(
        "| {name} | {states} | {seconds:.2} | {cpu:.2} | {:.2} | {:.0} | {:.1} | {} |",
        cpu / alone.cpu,
        each(cpu * 1e9),
        each(cost.sent as f64),
        cost.peak >> 20,
    );
}

fn main() {
    if let Ok(one) = var(ONE) {
        let cost = search(serde_json::from_str(&one).expect("it was written here"));
        return println!("{}", serde_json::json!(cost));
    }
    let one = Way {
        world: 0,
        clients: 6,
        processes: 1,
        threads: 1,
        megabytes: None,
        collapses: false,
        deciding: 0,
    };
    if !std::env::args().any(|argument| argument == "threads") {
        ways_and_sizes(one);
    }
    many_threads(Way { clients: 3, ..one });
}

/// Few cores can't show the speed-up of many threads, but they show what prevents it.
fn many_threads(one: Way) {
    println!(
        "\n| | threads | seconds | CPU s | times one's | MB | times one's | serial | allowed \
         speed-up |\n|---|---|---|---|---|---|---|---|---|"
    );
    for (world, name) in WORLDS.into_iter().enumerate() {
        let costs =
            [1, 2, 16, 64].map(|threads| (threads, measured(Way { world, threads, ..one })));
        let (_, alone) = costs[0];
        for (threads, Cost { states, seconds, cpu, peak, serial, unhindered, .. }) in costs {
            assert_eq!(states, alone.states);
            println!(
                "| {name} | {threads} | {seconds:.2} | {cpu:.2} | {:.2} | {} | {:.2} | {:.0} % | \
                 {:.1} |",
                cpu / alone.cpu,
                peak >> 20,
                peak as f64 / alone.peak as f64,
                100.0 * (serial / cpu).min(1.0),
                alone.seconds / unhindered,
            );
        }
    }
}

fn ways_and_sizes(one: Way) {
    let head = "| | states | seconds | CPU s | times one's | CPU ns a state | bytes sent a state | \
                MB a process |\n|---|---|---|---|---|---|---|---|";
    let alone = measured(one);
    println!("{head}");
    row("1 process", alone, alone);
    for n in [2, 3] {
        row(&format!("{n} threads"), measured(Way { threads: n, ..one }), alone);
        row(&format!("{n} processes"), measured(Way { processes: n, ..one }), alone);
    }
    let placed = measured(Way { processes: 2, deciding: 1, ..one });
    row("2 processes, placed by n0", placed, alone);
    row("collapsed", measured(Way { collapses: true, ..one }), alone);
    for budget in [230, 120] {
        let cost = measured(Way { megabytes: Some(budget), ..one });
        row(&format!("on disk beyond {budget} MB"), cost, alone);
    }
    println!("\n{head}");
    for clients in var("CLIENTS").unwrap_or("2,3,4,6".to_owned()).split(',') {
        let cost = measured(Way { clients: clients.parse().expect("CLIENTS has numbers"), ..one });
        row(&format!("{clients} clients"), cost, cost);
    }
}
