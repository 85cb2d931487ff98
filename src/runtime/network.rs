//! The simulated network on madsim: a separate machine that forwards all datagrams.
//!
//! It has one proxy address for each node, and the other nodes know only that address. It delays,
//! loses and duplicates messages as the simulator does, within the scenario's bounds and budgets,
//! and it implements partitions. So the log records either the arrival or the loss of each message.
//!
//! A partition only delays the messages of a FIFO link, and their senders inject the losses and
//! duplicates. All connections between two nodes share one such link.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use madsim::task;
use madsim::time::{Instant, sleep_until, timeout};
use rand_chacha::ChaCha8Rng;
use tokio::sync::Notify;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::protocol::NodeId;
use crate::simulate::latency::LatencyModel;
use crate::world::{InFlight, Instance, LinkTimes, Links, Msg, Partition};

use super::link_faults::Rates;
use super::log::{Log, Reset};
use super::observer::Observer;
use super::peers::Peers;
use super::socket::{Datagram, Socket};
use super::time::duration;
use super::wire::{decode_msg, encode_msg};

/// The network.
pub(super) struct Network {
    instance: Arc<Instance>,
    log: Arc<Log>,
    born: Instant,
    /// For each node, the socket that stands for it.
    sockets: Vec<Socket>,
    conditions: Mutex<Conditions>,
    /// Notified when the faults end.
    calmed: Notify,
}

struct Conditions {
    links: LinkTimes,
    /// The tasks that carry the messages of FIFO links.
    fifo_links: BTreeMap<(NodeId, NodeId), UnboundedSender<Flight>>,
    latency: LatencyModel,
    rng: ChaCha8Rng,
    rates: Rates,
    /// All partitions so far.
    partitions: Vec<Partition>,
    /// Whether the last partition has not ended.
    is_cut: bool,
    /// How many messages are on their way.
    in_flight: u64,
    /// When the faults ended, if messages that were late then arrive soon afterwards.
    calm: Option<Instant>,
}

/// A message on its way.
#[derive(Clone)]
struct Flight {
    from: NodeId,
    to: NodeId,
    number: u64,
    msg: Msg,
    bytes: Vec<u8>,
    began: Instant,
    due: Instant,
    /// How many partitions there had been when the message set out.
    partitions: usize,
}

impl Network {
    /// Starts the network on the machine on which this is called.
    pub(super) async fn start(
        instance: Arc<Instance>,
        log: Arc<Log>,
        rates: Rates,
        mut rng: ChaCha8Rng,
    ) -> io::Result<Arc<Network>> {
        let mut sockets = Vec::new();
        for node in NodeId::all(instance.nodes()) {
            let peers = peers(instance.nodes(), node, stands_for, machine);
            sockets.push(Socket::bind(Peers::fixed(node, &peers, Arc::new(|_| {}))).await?);
        }
        let conditions = Conditions {
            links: LinkTimes::default(),
            fifo_links: BTreeMap::new(),
            latency: LatencyModel::draw(&instance, &mut rng),
            rng,
            rates,
            partitions: Vec::new(),
            is_cut: false,
            in_flight: 0,
            calm: None,
        };
        let (conditions, calmed, born) = (Mutex::new(conditions), Notify::new(), Instant::now());
        let network = Network { instance, log, born, sockets, conditions, calmed };
        let network = Arc::new(network);
        for node in NodeId::all(network.instance.nodes()) {
            task::spawn(Arc::clone(&network).take_in(node));
        }
        if network.instance.has_connections() {
            let (sender, resets) = mpsc::unbounded_channel();
            network.log.send_resets_to(sender);
            task::spawn(Arc::clone(&network).take_in_resets(resets));
        }
        Ok(network)
    }

    /// Takes the resets of nodes that are down, and sends each on its way.
    async fn take_in_resets(self: Arc<Self>, mut resets: UnboundedReceiver<Reset>) {
        while let Some((from, to, number, reset)) = resets.recv().await {
            let bytes = encode_msg(&*self.instance.machine, reset);
            self.send_in_order(self.flight(from, to, number, reset, bytes));
        }
    }

    fn send_in_order(self: &Arc<Self>, flight: Flight) {
        let links = &mut self.conditions().fifo_links;
        let link = links.entry((flight.from, flight.to)).or_insert_with(|| {
            let (link, flights) = mpsc::unbounded_channel();
            task::spawn(Arc::clone(self).carry_in_order(flights));
            link
        });
        let _ = link.send(flight);
    }

    /// Takes the messages to a node, and sends each on its way.
    async fn take_in(self: Arc<Self>, to: NodeId) {
        loop {
            let Datagram { from, number, bytes, .. } = self.sockets[to.index()].receive().await;
            let msg = decode_msg(&*self.instance.machine, &bytes);
            let msg = msg.expect("only nodes send, and what they send can be read");
            if self.is_fifo() {
                self.send_in_order(self.flight(from, to, number, msg, bytes));
                continue;
            }
            for _ in 0..self.copies(from, to, msg) {
                let flight = self.flight(from, to, number, msg, bytes.clone());
                let network = Arc::clone(&self);
                task::spawn(async move { network.carry(flight).await });
            }
        }
    }

    fn is_fifo(&self) -> bool {
        self.instance.settings().links == Links::Fifo
    }

    /// How many copies of a message set out: none if it is lost, and two if it is duplicated.
    fn copies(&self, from: NodeId, to: NodeId, msg: Msg) -> u32 {
        let conditions = &mut *self.conditions();
        if self.instance.settings().in_flight != InFlight::Held && self.blocks(conditions, from, to)
        {
            self.log.lost(from, to, msg, true);
            return 0;
        }
        conditions.rates.copies(&self.instance, &self.log, (from, to, msg), &mut conditions.rng)
    }

    fn flight(&self, from: NodeId, to: NodeId, number: u64, msg: Msg, bytes: Vec<u8>) -> Flight {
        let conditions = &mut *self.conditions();
        // It sets out when it is its turn.
        let tick = duration(&self.instance, 1).as_micros();
        let now = u64::try_from(self.born.elapsed().as_micros() / tick).unwrap_or(u64::MAX);
        let turn = conditions.links.sent(&self.instance, (from, to), now) - now;
        let began = Instant::now();
        let due = began + duration(&self.instance, turn) + self.delay(conditions, from, to);
        conditions.in_flight += 1;
        let partitions = conditions.partitions.len();
        Flight { from, to, number, msg, bytes, began, due, partitions }
    }

    fn delay(&self, conditions: &mut Conditions, from: NodeId, to: NodeId) -> Duration {
        duration(&self.instance, conditions.latency.delay(from, to, &mut conditions.rng))
    }

    /// Carries the messages of a FIFO link one after the other. Their numbers tell in which order
    /// they were sent, since a machine may take datagrams in another one.
    async fn carry_in_order(self: Arc<Self>, mut flights: UnboundedReceiver<Flight>) {
        let (mut early, mut next) = (BTreeMap::new(), 0);
        while let Some(flight) = flights.recv().await {
            early.insert(flight.number, flight);
            while let Some(flight) = early.remove(&next) {
                self.carry(flight).await;
                next += 1;
            }
        }
    }

    /// Waits until a message is due. When the faults end, none is late any more.
    async fn fly(&self, flight: &Flight) {
        let left = flight.due.saturating_duration_since(Instant::now());
        let calm = self.conditions().calm;
        if calm.is_none() && timeout(left, self.calmed.notified()).await.is_err() {
            return;
        }
        let calm = self.conditions().calm.filter(|calm| flight.began < *calm);
        let soon =
            calm.map(|calm| calm + self.delay(&mut self.conditions(), flight.from, flight.to));
        sleep_until(soon.map_or(flight.due, |soon| flight.due.min(soon))).await;
    }

    /// Delivers a message when it is due, and its receiver can be reached.
    async fn carry(&self, flight: Flight) {
        self.fly(&flight).await;
        let Flight { from, to, number, msg, ref bytes, .. } = flight;
        loop {
            let changed = self.log.changed().notified();
            if !self.is_held(&flight) {
                break;
            }
            changed.await;
        }
        self.conditions().in_flight -= 1;
        if self.is_cut_off(&flight) {
            return self.log.lost(from, to, msg, true);
        }
        self.sockets[from.index()].send(to, number, 0, bytes).await;
        // Now the machine has it, if it listens.
        self.log.arrived(from, to, msg);
    }

    /// Whether a message must wait for the end of a partition, or for its receiver to join.
    fn is_held(&self, flight: &Flight) -> bool {
        let holds = self.is_fifo() || self.instance.settings().in_flight == InFlight::Held;
        holds && self.blocks(&self.conditions(), flight.from, flight.to)
            || self.log.is_absent(flight.to)
    }

    /// Whether a partition that began while a message was on its way has dropped it.
    fn is_cut_off(&self, flight: &Flight) -> bool {
        let nodes = self.instance.nodes();
        let since = &self.conditions().partitions[flight.partitions..];
        let is_blocked = || since.iter().any(|p| p.blocks(nodes, flight.from, flight.to));
        !self.is_fifo() && self.instance.settings().in_flight == InFlight::Dropped && is_blocked()
    }

    fn blocks(&self, conditions: &Conditions, from: NodeId, to: NodeId) -> bool {
        let last = conditions.partitions.last().filter(|_| conditions.is_cut);
        last.is_some_and(|partition| partition.blocks(self.instance.nodes(), from, to))
    }

    fn conditions(&self) -> MutexGuard<'_, Conditions> {
        self.conditions.lock().expect("nobody panics while holding the lock")
    }
}

/// The supervisor's part.
impl Network {
    /// Begins a partition.
    pub(super) fn cut(&self, partition: Partition) {
        let mut conditions = self.conditions();
        conditions.partitions.push(partition);
        conditions.is_cut = true;
        self.log.partitioned(Some(partition));
    }

    /// How many messages are on their way.
    pub(super) fn in_flight(&self) -> u64 {
        self.conditions().in_flight
    }

    /// Whether there is a partition.
    pub(super) fn is_cut(&self) -> bool {
        self.conditions().is_cut
    }

    /// Ends the partition.
    pub(super) fn heal(&self) {
        if std::mem::take(&mut self.conditions().is_cut) {
            self.log.partitioned(None);
        }
        self.log.changed().notify_waiters();
    }

    /// Ends all faults but a partition. If the scenario does not bound delays, late messages arrive
    /// soon.
    pub(super) fn calm(&self) {
        let mut conditions = self.conditions();
        conditions.latency.calm();
        conditions.rates = Rates::default();
        if self.instance.delay_bounds().is_none() {
            conditions.calm = Some(Instant::now());
            self.calmed.notify_waiters();
        }
    }
}

/// What a node's machine must know: its own address, and those that stand for the other nodes.
pub(super) fn peers_of(nodes: u8, me: NodeId) -> Vec<SocketAddr> {
    peers(nodes, me, machine, stands_for)
}

fn peers(
    nodes: u8,
    me: NodeId,
    own: fn(NodeId) -> SocketAddr,
    others: fn(NodeId) -> SocketAddr,
) -> Vec<SocketAddr> {
    let addresses = NodeId::all(nodes).map(|node| if node == me { own(me) } else { others(node) });
    addresses.collect()
}

/// The address of a node's machine.
pub(super) fn machine(node: NodeId) -> SocketAddr {
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1 + node.0)), 7)
}

/// The address at which the other nodes reach a node.
fn stands_for(node: NodeId) -> SocketAddr {
    SocketAddr::new(ADDRESS, 1 + u16::from(node.0))
}

/// The address of the network's machine.
pub(super) const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 1, 1));
