//! Two machines on a network that a test can cut. Each runs the same program, in another role.

use std::net::Ipv4Addr;

use seedbed_supervisor::local::{Devices, LocalProcess, Mount, Namespace, Tracer, with_tracer};
use seedbed_supervisor::network::{Interface, Packet, ipv6_of};
use seedbed_supervisor::{Failure, Launch, Rules};

use crate::common::MS;

pub const SERVER: usize = 0;
pub const CLIENT: usize = 1;
pub const ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];
pub const SECOND: u64 = 1000 * MS;

/// Whether the guest that calls this function runs on the server's machine.
pub fn is_server() -> bool {
    std::fs::exists("/node/is-server").unwrap()
}

pub struct Machine {
    pub process: Option<LocalProcess>,
    pub interface: Interface,
    pub is_paused: bool,
    pub stdout: Vec<String>,
    wake: Option<u64>,
    _namespace: Namespace,
    _folder: tempfile::TempDir,
}

impl Machine {
    fn start(tracer: &Tracer, launch: &Launch, index: usize) -> Machine {
        let (folder, mut launch) = (tempfile::tempdir().unwrap(), launch.clone());
        launch.folder = folder.path().canonicalize().unwrap();
        launch.rules = launch.rules.max(Rules::V3);
        if index == SERVER {
            std::fs::write(folder.path().join("is-server"), "").unwrap();
        }
        let interface = Interface::new(ADDRESSES[index], 0);
        let namespace = Namespace::new("machine", vec![Mount::new("/node", &launch.folder)]);
        let devices = Devices {
            interface: Some(interface.clone()),
            namespace: Some(namespace.clone()),
            ..Devices::default()
        };
        let process = Some(tracer.spawn_with(&launch, devices).unwrap());
        let (stdout, wake) = (Vec::new(), Some(0));
        Machine {
            process,
            interface,
            is_paused: false,
            stdout,
            wake,
            _namespace: namespace,
            _folder: folder,
        }
    }

    /// Advances the machine to `now`, and steps its program if that is due. The program must not
    /// fail, except by an exit with status 0.
    fn step(&mut self, now: u64) {
        self.interface.advance_to(now);
        let is_due =
            self.wake.is_some_and(|wake| wake <= now) || self.interface.has_pending_events();
        let Some(process) = self.process.as_mut().filter(|_| is_due && !self.is_paused) else {
            return;
        };
        let output = process.step(now);
        assert!(matches!(output.failure, None | Some(Failure::Exited(0))), "{output:?}");
        self.process.take_if(|_| output.failure.is_some());
        self.wake = output.wake;
        self.stdout.extend(output.stdout);
    }

    fn next_event(&self) -> Option<u64> {
        let wake = self.wake.filter(|_| self.process.is_some() && !self.is_paused);
        wake.into_iter().chain(self.interface.next_timer()).min()
    }
}

pub struct Network {
    pub machines: Vec<Machine>,
    /// Whether the packet with a number is lost.
    pub loses: fn(usize) -> bool,
    /// All packets that were sent.
    pub packets: Vec<Packet>,
    now: u64,
}

impl Network {
    /// Runs the machines until the time `end`. Each packet takes a millisecond.
    pub fn run_until(&mut self, end: u64) {
        while self.now < end {
            self.machines.iter_mut().for_each(|machine| machine.step(self.now));
            let sent = self.machines.iter().flat_map(|machine| machine.interface.take_sent());
            let sent = Vec::from_iter(sent);
            let next = self.machines.iter().filter_map(Machine::next_event).min();
            self.now = if sent.is_empty() { next.unwrap_or(end).min(end) } else { self.now + MS };
            for (_, packet) in sent {
                self.packets.push(packet.clone());
                let to = ADDRESSES.iter().position(|address| {
                    [(*address).into(), ipv6_of(*address).into()].contains(&packet.to.ip())
                });
                if let Some(to) = to.filter(|_| !(self.loses)(self.packets.len())) {
                    self.machines[to].interface.advance_to(self.now);
                    self.machines[to].interface.receive(packet);
                }
            }
        }
    }

    /// Runs for an hour, by which the program of a machine must have ended.
    pub fn finish(&mut self, machine: usize) {
        self.run_until(3600 * SECOND);
        assert!(self.machines[machine].process.is_none(), "it does not end");
    }
}

/// Starts a program on one machine or on two, and lets `test` drive them.
pub fn with_machines(launch: &Launch, count: usize, test: impl FnOnce(&mut Network) + Send) {
    with_tracer(|tracer| {
        let machines = (0..count).map(|index| Machine::start(tracer, launch, index)).collect();
        test(&mut Network { machines, loses: |_| false, packets: Vec::new(), now: 0 });
    })
    .unwrap();
}
