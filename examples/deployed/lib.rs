//! What the examples `register` and `lock` share: their command line, and their line protocol.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use seedbed::prelude::*;
use seedbed::runtime::Handle;

/// The most bytes of a request.
const LINE_MAX: u64 = 256;

/// The arguments of one node's process.
pub struct NodeArguments {
    /// This node.
    pub me: NodeId,
    /// The folder of its files.
    pub folder: String,
    /// The address at which it takes requests.
    pub listen: String,
    /// The addresses at which the nodes reach each other.
    pub addresses: Vec<String>,
}

/// An example's command line.
pub struct Program {
    /// The name of the example.
    pub name: &'static str,
    /// How many nodes it starts on loopback.
    pub nodes: u8,
    /// The port at which node 0 takes requests, unless the user names another.
    pub first_port: u16,
    /// Runs one node.
    pub run_node: fn(NodeArguments) -> io::Result<()>,
}

impl Program {
    /// Runs the command that the process has got.
    pub fn main(&self) -> ExitCode {
        let arguments = Vec::from_iter(std::env::args().skip(1));
        let Err(error) = self.run(&Vec::from_iter(arguments.iter().map(String::as_str))) else {
            return ExitCode::SUCCESS;
        };
        eprintln!("{}: {error}", self.name);
        ExitCode::from(2)
    }

    fn run(&self, arguments: &[&str]) -> io::Result<()> {
        let name = self.name;
        let usage = || {
            io::Error::other(format!(
                "usage: {name} [FOLDER [FIRST_PORT]], or {name} node ME FOLDER LISTEN ADDRESS..."
            ))
        };
        match *arguments {
            [command @ ("node" | "child"), me, folder, listen, ref addresses @ ..] => {
                if command == "child" {
                    std::thread::spawn(exit_with_parent);
                }
                (self.run_node)(NodeArguments {
                    me: NodeId(me.parse().map_err(|_| usage())?),
                    folder: folder.to_owned(),
                    listen: listen.to_owned(),
                    addresses: addresses.iter().map(|it| it.to_string()).collect(),
                })
            }
            [first, ..] if first == "node" || first.starts_with('-') => Err(usage()),
            [] => self.launch(&format!("target/{name}"), self.first_port),
            [folder] => self.launch(folder, self.first_port),
            [folder, port] => self.launch(folder, port.parse().map_err(|_| usage())?),
            _ => Err(usage()),
        }
    }

    /// Starts all nodes on loopback, and waits until all have ended. Each takes requests at the TCP
    /// port with the number of its UDP port.
    fn launch(&self, folder: &str, first_port: u16) -> io::Result<()> {
        let address =
            |node: NodeId| format!("127.0.0.1:{}", u32::from(first_port) + u32::from(node.0));
        let addresses = Vec::from_iter(NodeId::all(self.nodes).map(address));
        let mut children = Vec::new();
        for node in NodeId::all(self.nodes) {
            let mut command = Command::new(std::env::current_exe()?);
            command.args(["child", &node.0.to_string(), folder, &address(node)]).args(&addresses);
            let mut child = command.stdin(Stdio::piped()).spawn()?;
            println!("{node} is the process {}", child.id());
            // `wait` would close the pipe.
            children.push((child.stdin.take(), child));
        }
        let mut result = Ok(());
        for (_pipe, child) in &mut children {
            if !child.wait()?.success() {
                result = Err(io::Error::other("a node has failed"));
            }
        }
        result
    }
}

/// Ends this process when the pipe from its parent is closed.
fn exit_with_parent() {
    let _ = io::copy(&mut io::stdin(), &mut io::sink());
    std::process::exit(0);
}

/// Answers each line that arrives at a TCP address with a line, until the node ends.
///
/// # Errors
/// If the address can't be used, or the node ends by itself.
pub fn serve_lines<P: Protocol>(
    node: &Handle<P>,
    address: &str,
    answer: fn(&Handle<P>, &[&str]) -> String,
) -> io::Result<()> {
    let listener = TcpListener::bind(address)
        .map_err(|error| io::Error::other(format!("can't listen at {address}: {error}")))?;
    println!("taking requests at {address}");
    let shared = node.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let Ok(stream) = stream else {
                // The process may have no file descriptor left for a while.
                std::thread::sleep(Duration::from_millis(10));
                continue;
            };
            let node = shared.clone();
            std::thread::spawn(move || serve_stream(&stream, |words| answer(&node, words)));
        }
    });
    node.join()
}

fn serve_stream(mut stream: &TcpStream, answer: impl Fn(&[&str]) -> String) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream);
    loop {
        let mut line = String::new();
        reader.by_ref().take(LINE_MAX).read_line(&mut line)?;
        // A request without the end of its line may be incomplete, or is too long.
        if !line.ends_with('\n') {
            return Ok(());
        }
        let response = answer(&Vec::from_iter(line.split_whitespace()));
        stream.write_all(format!("{response}\n").as_bytes())?;
    }
}
