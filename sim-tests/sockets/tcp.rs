//! The pipelining client of the catalogue, on loopback TCP.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use crate::user_crate;

use super::process::{Process, ended_calls, last_number};

const SERVER: usize = 0;
const CLIENT: usize = 1;

/// Two ports of loopback that are free.
fn ports() -> [u16; 2] {
    let free = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").expect("a port is free"));
    free.each_ref().map(|socket| socket.local_addr().unwrap().port())
}

fn start(me: usize, disk: &Path, ports: &[u16]) -> Process {
    Process::of(
        Command::new(user_crate::programs().join("deployed")).arg("pipeline"),
        me,
        disk,
        ports,
    )
}

fn replies(client: &Process, count: usize) -> Vec<String> {
    (0..count).flat_map(|_| client.until(" ends: Ok")).collect()
}

#[test]
#[ignore = "slow"]
fn each_call_gets_its_own_reply_while_the_server_restarts() {
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let client = start(CLIENT, disk.path(), &ports);
    let mut lines = client.until("refusal of n1->n0#0 ");
    for _ in 0..5 {
        let server = start(SERVER, disk.path(), &ports);
        lines.extend(replies(&client, 30));
        server.kill();
        lines.extend(client.until(" ends: Unknown"));
    }
    let calls = ended_calls(&lines);
    let answered = Vec::from_iter(calls.iter().filter(|(_, outcome)| outcome.starts_with("Ok")));
    assert!(answered.len() >= 150, "{calls:?}");
    for (call, outcome) in answered {
        let sent = last_number(
            call.split_once("Echo").expect("it is the only command").1.split(')').next().unwrap(),
        );
        assert_eq!(last_number(outcome), sent, "{call} ends with {outcome}");
    }
}

#[test]
#[ignore = "slow"]
fn a_restarted_client_opens_a_new_connection_and_the_server_learns_of_the_old_one() {
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let server = start(SERVER, disk.path(), &ports);
    let client = start(CLIENT, disk.path(), &ports);
    replies(&client, 3);
    client.kill();
    server.until("RST of n1->n0#");
    let client = start(CLIENT, disk.path(), &ports);
    server.until("SYN of n1->n0#1.");
    replies(&client, 3);
}

#[test]
#[ignore = "slow"]
fn a_stream_of_another_program_is_closed_and_harms_nothing() {
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let _server = start(SERVER, disk.path(), &ports);
    let client = start(CLIENT, disk.path(), &ports);
    replies(&client, 1);
    let mut browser = TcpStream::connect((Ipv4Addr::LOCALHOST, ports[SERVER])).unwrap();
    browser.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    assert!(matches!(browser.read(&mut [0]), Ok(0) | Err(_)), "the server has answered");
    client.kill();
    replies(&start(CLIENT, disk.path(), &ports), 3);
}
