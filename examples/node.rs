//! One node of a small cluster on UDP sockets. `node ME DIRECTORY PORT PORT PORT` runs the node
//! with the number ME, and prints its steps until its standard input is closed. Start one process
//! for each port. A restarted node recovers from its disk, and its clients make new calls.
//!
//! The protocol is a counter at node 0. Every node sends requests there, and retransmits them until
//! it has a reply. The calls come from the workload, so this example uses `serve` and no handle.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use seedbed::prelude::*;
use seedbed::runtime::{Place, serve};
use serde::{Deserialize, Serialize};

/// The type of a count.
type Number = u32;

#[derive(Debug, Hash)]
struct Counter {
    counted: Counted,
    open_calls: BTreeMap<CallId, Number>,
}

/// The durable state: the count, and the result of each call, which deduplicates requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Counted {
    count: Number,
    after: BTreeMap<CallId, Number>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Msg {
    Count(CallId, Number),
    Counted(CallId, Number),
}

const COUNTER: NodeId = NodeId(0);

impl Protocol for Counter {
    types!(Msg = Msg, Timer = CallId, Disk = Counted, Op = Number, Ret = Number);

    fn boot(ctx: &mut Context<Self>) -> Self {
        // A save from before a crash may be only in the page cache.
        ctx.sync();
        Counter { counted: ctx.disk().clone(), open_calls: BTreeMap::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Input::Call(call, more) => {
                self.open_calls.insert(call, more);
                ctx.send(COUNTER, Msg::Count(call, more));
                ctx.arm(call, 5);
            }
            Input::Fired(call) => {
                ctx.send(COUNTER, Msg::Count(call, self.open_calls[&call]));
                ctx.arm(call, 5);
            }
            Input::Recv(from, Msg::Count(call, more)) => {
                if !self.counted.after.contains_key(&call) {
                    self.counted.count += more;
                    self.counted.after.insert(call, self.counted.count);
                    ctx.save(self.counted.clone());
                    ctx.sync();
                }
                ctx.send(from, Msg::Counted(call, self.counted.after[&call]));
            }
            Input::Recv(_, Msg::Counted(call, count)) => {
                if self.open_calls.remove(&call).is_some() {
                    ctx.disarm(call);
                    ctx.reply(call, count);
                }
            }
            Input::Cancel(call) => {
                self.open_calls.remove(&call);
                ctx.disarm(call);
            }
        }
    }
}

fn run() -> Result<(), String> {
    let args = std::env::args().skip(1).collect::<Vec<_>>();
    let [me, disk, ports @ ..] = args.as_slice() else {
        return Err("usage: node ME DIRECTORY PORT...".to_owned());
    };
    let me = me.parse().map(NodeId).map_err(|e| format!("`{me}` is not a node number: {e}"))?;
    let address = |port: &String| match port.parse() {
        Ok(port) => Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port))),
        Err(e) => Err(format!("`{port}` is not a port number: {e}")),
    };
    let peers = ports.iter().map(address).collect::<Result<Vec<_>, _>>()?;
    let nodes = u32::try_from(peers.len()).map_err(|e| e.to_string())?;
    let params = Params { nodes, clients: nodes, calls: 5, ..Params::default() };
    let scenario = Scenario::<Counter>::only_simulated(())
        .params(params)
        .workload(|client| (client.node(), 1))
        .deployable();
    std::thread::spawn(|| {
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        std::process::exit(0);
    });
    let place = Place { me, peers: &peers, disk: Path::new(disk), seed: 0 };
    let print = |line: &str| {
        let _ = writeln!(std::io::stdout(), "{line}");
    };
    serve(&scenario.instance(), place, print).map_err(|e| e.to_string())
}

fn main() {
    if let Err(reason) = run() {
        eprintln!("node: {reason}");
        std::process::exit(2);
    }
}
