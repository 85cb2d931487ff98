//! The writes per second and the latency of the example `register`, beside those of etcd. Each has
//! three processes on loopback, which sync every write to the same disk. Each client has its own
//! connection to one node, for etcd the leader, and overwrites one value again and again.
//!
//! `cargo bench --package deployed` needs `etcd` in the `PATH`.

mod etcd;
#[path = "../register.rs"]
mod register;

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

const ROUNDS: usize = 3;
const ROUND: Duration = Duration::from_secs(4);

/// A client's connection. Each call writes a value, and returns when that is acknowledged.
type Writer = Box<dyn FnMut(u32) -> io::Result<()> + Send>;

/// Three processes, and how to connect to them.
struct Store {
    processes: Vec<Child>,
    address: String,
    connect: fn(&str) -> io::Result<Writer>,
}

impl Drop for Store {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// Free addresses of loopback.
fn addresses(count: usize) -> io::Result<Vec<String>> {
    let bound: io::Result<Vec<_>> = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect();
    bound?.iter().map(|listener| Ok(listener.local_addr()?.to_string())).collect()
}

/// Repeats an attempt until it succeeds, for at most half a minute.
fn retry<T>(mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    for _ in 0..300 {
        if let Ok(result) = attempt() {
            return Ok(result);
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    attempt()
}

fn start_register(folder: &Path) -> io::Result<Store> {
    let addresses = addresses(3)?;
    let address = addresses[0].clone();
    let mut store = Store { processes: Vec::new(), address, connect: connect_to_register };
    for (me, address) in addresses.iter().enumerate() {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["child", &me.to_string()]).arg(folder).arg(address).args(&addresses);
        store.processes.push(command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?);
    }
    retry(|| connect_to_register(&store.address)?(0))?;
    Ok(store)
}

fn connect_to_register(address: &str) -> io::Result<Writer> {
    let mut stream = BufReader::new(TcpStream::connect(address)?);
    stream.get_ref().set_nodelay(true)?;
    Ok(Box::new(move |value| {
        stream.get_mut().write_all(format!("write {value}\n").as_bytes())?;
        let mut response = String::new();
        stream.read_line(&mut response)?;
        if response == "ok\n" { Ok(()) } else { Err(io::Error::other(response)) }
    }))
}

/// Writes for one round, and returns the latency of each write.
fn write_for_a_round(mut writer: Writer) -> io::Result<Vec<Duration>> {
    let mut latencies = Vec::new();
    let start = Instant::now();
    while start.elapsed() < ROUND {
        let before = Instant::now();
        writer(latencies.len() as u32)?;
        latencies.push(before.elapsed());
    }
    Ok(latencies)
}

fn round(store: &Store, clients: usize) -> io::Result<Vec<Duration>> {
    let mut threads = Vec::new();
    for _ in 0..clients {
        let writer = (store.connect)(&store.address)?;
        threads.push(std::thread::spawn(|| write_for_a_round(writer)));
    }
    let mut latencies = Vec::new();
    for thread in threads {
        latencies.extend(thread.join().expect("a client does not panic")?);
    }
    Ok(latencies)
}

fn measure() -> io::Result<()> {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let stores =
        [("etcd", etcd::start(folder.path())?), ("register", start_register(folder.path())?)];
    println!("clients  store     writes/s  ratio  median ms  99 % ms");
    for clients in [1, 8, 64] {
        let mut latencies = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for ((_, store), latencies) in stores.iter().zip(&mut latencies) {
                latencies.extend(round(store, clients)?);
            }
        }
        let writes_of_etcd = latencies[0].len() as f64;
        for ((name, _), latencies) in stores.iter().zip(&mut latencies) {
            latencies.sort();
            let writes = latencies.len() as f64;
            let rate = writes / (ROUND.as_secs_f64() * ROUNDS as f64);
            let ratio = writes / writes_of_etcd;
            let [median, tail] = [50, 99]
                .map(|percent| latencies[latencies.len() * percent / 100].as_secs_f64() * 1000.0);
            println!("{clients:>7}  {name:8} {rate:>9.0} {ratio:>6.2} {median:>10.2} {tail:>8.2}");
        }
    }
    Ok(())
}

fn main() -> ExitCode {
    if std::env::args().nth(1).is_some_and(|command| command == "child") {
        return register::main();
    }
    let Err(error) = measure() else { return ExitCode::SUCCESS };
    eprintln!("the benchmark has failed: {error}");
    ExitCode::FAILURE
}
