//! seedbed's recorder and judges inside a madsim test and a turmoil test.
//!
//! The program is a register server. A request is one byte: 0 reads, and any other value is
//! written. The broken server answers a read with the value that it last sent to that client.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use seedbed::judge::history::Recorder;
use seedbed::judge::object::register::{Op, Register, Ret};
use seedbed::judge::{BUDGET, Verdict, linearizable};

#[derive(Clone, Default)]
struct Server {
    has_stale_cache: bool,
    value: u8,
    last_sent: BTreeMap<SocketAddr, u8>,
}

impl Server {
    fn answer(&mut self, client: SocketAddr, request: u8) -> u8 {
        if request != 0 {
            self.value = request;
        } else if self.has_stale_cache {
            return *self.last_sent.entry(client).or_insert(self.value);
        }
        self.last_sent.insert(client, self.value);
        self.value
    }
}

#[cfg(not(madsim))]
fn run_on_madsim(_seed: u64, _: Server) -> Verdict {
    panic!("this build has no madsim");
}

#[cfg(madsim)]
fn run_on_madsim(seed: u64, mut server: Server) -> Verdict {
    use madsim::net::Endpoint;

    let runtime = madsim::runtime::Runtime::with_seed_and_config(seed, Default::default());
    let node = |host: u8| runtime.create_node().ip([10, 0, 0, host].into()).build();
    let recorder = Arc::new(Mutex::new(Recorder::default()));
    node(100).spawn(async move {
        let socket = Endpoint::bind("0.0.0.0:7000").await.unwrap();
        let mut request = [0];
        while let Ok((_, client)) = socket.recv_from(0, &mut request).await {
            socket.send_to(client, 0, &[server.answer(client, request[0])]).await.unwrap();
        }
    });
    let clients = [1, 2, 3].map(|client: u8| {
        let recorder = Arc::clone(&recorder);
        node(client).spawn(async move {
            let socket = Endpoint::bind("0.0.0.0:0").await.unwrap();
            for request in [client, 0, 0, client + 10, 0, 0] {
                let op = if request == 0 { Op::Read } else { Op::Write(request) };
                recorder.lock().unwrap().invoke(client.into(), op, None).unwrap();
                let mut response = [0];
                socket.send_to("10.0.0.100:7000", 0, &[request]).await.unwrap();
                socket.recv_from(0, &mut response).await.unwrap();
                let ret = if request == 0 { Ret::Value(response[0]) } else { Ret::Done };
                recorder.lock().unwrap().returns(client.into(), Some(ret), None).unwrap();
            }
        })
    });
    for client in clients {
        runtime.block_on(client).unwrap();
    }
    let history = recorder.lock().unwrap().clone().finish().unwrap();
    linearizable(&Register { initial: 0 }, &history, BUDGET)
}

fn run_on_turmoil(seed: u64, server: Server) -> Verdict {
    use turmoil::net::UdpSocket;

    let mut sim = turmoil::Builder::new().rng_seed(seed).build();
    let recorder = Arc::new(Mutex::new(Recorder::default()));
    sim.host("server", move || {
        let mut server = server.clone();
        async move {
            let socket = UdpSocket::bind("0.0.0.0:7000").await?;
            let mut request = [0];
            loop {
                let (_, client) = socket.recv_from(&mut request).await?;
                socket.send_to(&[server.answer(client, request[0])], client).await?;
            }
        }
    });
    for client in 1..=3_u8 {
        let recorder = Arc::clone(&recorder);
        sim.client(format!("client{client}"), async move {
            let socket = UdpSocket::bind("0.0.0.0:0").await?;
            for request in [client, 0, 0, client + 10, 0, 0] {
                let op = if request == 0 { Op::Read } else { Op::Write(request) };
                recorder.lock().unwrap().invoke(client.into(), op, None)?;
                let mut response = [0];
                socket.send_to(&[request], "server:7000").await?;
                socket.recv_from(&mut response).await?;
                let ret = if request == 0 { Ret::Value(response[0]) } else { Ret::Done };
                recorder.lock().unwrap().returns(client.into(), Some(ret), None)?;
            }
            Ok(())
        });
    }
    sim.run().unwrap();
    let history = recorder.lock().unwrap().clone().finish().unwrap();
    linearizable(&Register { initial: 0 }, &history, BUDGET)
}

/// Every seed of the correct server holds, and some seed of the broken one is violated.
fn assert_finds_stale_read(run: fn(u64, Server) -> Verdict) {
    for seed in 0..20 {
        let verdict = run(seed, Server::default());
        assert!(matches!(verdict, Verdict::Holds(_)), "seed {seed}: {verdict:?}");
    }
    let broken = Server { has_stale_cache: true, ..Server::default() };
    assert!((0..20).any(|seed| matches!(run(seed, broken.clone()), Verdict::Violated(_))));
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_madsim_test_finds_a_stale_read() {
    assert_finds_stale_read(run_on_madsim);
}

#[test]
fn a_turmoil_test_finds_a_stale_read() {
    assert_finds_stale_read(run_on_turmoil);
}
