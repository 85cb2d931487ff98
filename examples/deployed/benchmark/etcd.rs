//! Three members of etcd, and a client that speaks just enough gRPC to put a value. A library for
//! gRPC would take longer to build than all of seedbed's runtime.

use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::{Store, Writer, addresses, retry};

// The types and flags of the frames of HTTP/2.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

pub fn start(folder: &Path) -> io::Result<Store> {
    let addresses = addresses(6)?;
    let (clients, peers) = addresses.split_at(3);
    let members =
        Vec::from_iter(peers.iter().enumerate().map(|(n, it)| format!("m{n}=http://{it}")));
    let mut store = Store { processes: Vec::new(), address: String::new(), connect };
    for (member, (client, peer)) in clients.iter().zip(peers).enumerate() {
        let mut command = Command::new("etcd");
        command.current_dir(folder).stderr(Stdio::null()).args([
            format!("--name=m{member}"),
            format!("--listen-client-urls=http://{client}"),
            format!("--advertise-client-urls=http://{client}"),
            format!("--listen-peer-urls=http://{peer}"),
            format!("--initial-advertise-peer-urls=http://{peer}"),
            format!("--initial-cluster={}", members.join(",")),
        ]);
        let process = command.spawn().map_err(|it| io::Error::other(format!("etcd: {it}")))?;
        store.processes.push(process);
    }
    store.address = retry(|| {
        let leader = clients.iter().find(|address| is_leader(address).unwrap_or(false));
        leader.cloned().ok_or_else(|| io::Error::other("etcd has no leader"))
    })?;
    Ok(store)
}

fn is_leader(address: &str) -> io::Result<bool> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
    Ok(io::read_to_string(stream)?.lines().any(|line| line == "etcd_server_is_leader 1"))
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// The frames of a request `Put` on a stream of HTTP/2.
fn put(stream: u32, value: u32) -> Vec<u8> {
    let mut headers = Vec::new();
    for (name, text) in [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", "/etcdserverpb.KV/Put"),
        (":authority", "etcd"),
        ("content-type", "application/grpc"),
    ] {
        // A literal field of HPACK, without indexing.
        headers.extend(
            [&[0, name.len() as u8], name.as_bytes(), &[text.len() as u8], text.as_bytes()]
                .concat(),
        );
    }
    // The fields 1 and 2 of the protocol buffer are the key and the value.
    let request = [&[0x0a, 1, b'k', 0x12, 4][..], &value.to_be_bytes()].concat();
    let message = [&[0][..], &(request.len() as u32).to_be_bytes(), &request].concat();
    [frame(HEADERS, END_HEADERS, stream, &headers), frame(DATA, END_STREAM, stream, &message)]
        .concat()
}

/// Reads frames until a stream ends. Only a successful call has a message before its trailers.
fn await_response(connection: &mut BufReader<TcpStream>) -> io::Result<()> {
    let mut has_message = false;
    loop {
        let mut header = [0; 9];
        connection.read_exact(&mut header)?;
        let mut payload =
            vec![0; u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize];
        connection.read_exact(&mut payload)?;
        match (header[3], header[4]) {
            (SETTINGS, 0) => connection.get_mut().write_all(&frame(SETTINGS, ACK, 0, &[]))?,
            (PING, 0) => connection.get_mut().write_all(&frame(PING, ACK, 0, &payload))?,
            (DATA, _) => has_message = true,
            (HEADERS, flags) if flags & END_STREAM != 0 && has_message => return Ok(()),
            (HEADERS, flags) if flags & END_STREAM != 0 => {
                return Err(io::Error::other("etcd has refused a write"));
            }
            _ => {}
        }
    }
}

fn connect(address: &str) -> io::Result<Writer> {
    let mut connection = BufReader::new(TcpStream::connect(address)?);
    connection.get_ref().set_nodelay(true)?;
    let window = frame(WINDOW_UPDATE, 0, 0, &(1_u32 << 30).to_be_bytes());
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    connection
        .get_mut()
        .write_all(&[&preface[..], &frame(SETTINGS, 0, 0, &[]), &window].concat())?;
    let mut stream = 1;
    Ok(Box::new(move |value| {
        connection.get_mut().write_all(&put(stream, value))?;
        stream += 2;
        await_response(&mut connection)
    }))
}
