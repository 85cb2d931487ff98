//! What a state of the Paxos yardstick costs with several threads, with several processes on
//! timely, collapsed and on disk; and what it costs as there are more of them. The figures are in
//! `docs/performance.md`.
//!
//! Each process is one of this program, so that its CPU seconds and its memory are its own.
//! `CLIENTS=3,6,20 cargo bench --bench scale` says which sizes the second table has.

use std::env::var;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use seedbed::check::scale::{Scale, Timely};
use seedbed::check::{CheckOptions, Verdict};
use seedbed::process::peak_bytes;
use seedbed::protocol::NodeId;
use seedbed::scenario::named;
use serde::{Deserialize, Serialize};

/// In a process of its own: its [`Way`], its number, and the addresses of all.
const ONE: &str = "SEEDBED_MEASURES";

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Way {
    clients: usize,
    processes: usize,
    threads: usize,
    /// The budget, beyond which states go to disk.
    megabytes: Option<u64>,
    collapses: bool,
    /// So many nodes decide who owns a state; with 0, all parts do.
    deciding: u8,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Cost {
    states: usize,
    seconds: f64,
    cpu: f64,
    sent: u64,
    peak: u64,
}

/// Linux counts them in hundredths, for the program and for the kernel.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("this is Linux");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(2);
    fields.map(|it| it.parse::<f64>().expect("a number") / 100.0).sum()
}

fn search((way, me, addresses): (Way, usize, Vec<String>)) -> Cost {
    let catalogue = models::scenarios();
    let yardstick = named(&catalogue, "paxos/yardstick").expect("it is in the catalogue");
    let mut params = yardstick.small.clone();
    params.set(&format!("clients={}", way.clients)).expect("a yardstick has clients");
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
    let found = yardstick.check_with((&params, None), options, &scale).expect("it is checkable");
    assert_eq!(found.verdict, Verdict::Holds);
    let (states, seconds, sent) = (found.states, found.seconds, meter.map_or(0, |sent| sent()));
    Cost { states, seconds, cpu: cpu_seconds(), sent, peak: peak_bytes() }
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
    let head = "| | states | seconds | CPU s | times one's | CPU ns a state | bytes sent a state | \
                MB a process |\n|---|---|---|---|---|---|---|---|";
    let one = Way {
        clients: 6,
        processes: 1,
        threads: 1,
        megabytes: None,
        collapses: false,
        deciding: 0,
    };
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
    for budget in [230, 150] {
        let cost = measured(Way { megabytes: Some(budget), ..one });
        row(&format!("on disk beyond {budget} MB"), cost, alone);
    }
    println!("\n{head}");
    for clients in var("CLIENTS").unwrap_or("2,3,4,6".to_owned()).split(',') {
        let cost = measured(Way { clients: clients.parse().expect("CLIENTS has numbers"), ..one });
        row(&format!("{clients} clients"), cost, cost);
    }
}
