//! The sockets of a machine: their addresses and timers, and the packets that arrive for them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;

use super::connection::{Connection, Context, State};
use super::packet::{Error, IpHeader, Packet, Payload, Segment};
use super::receive_memory::{fits, memory_of};
use super::socket::{Datagram, Owner, Role, Socket, SocketId};
use crate::time::Time;

const EPHEMERAL_PORTS: Range<u16> = 32768..61000;

/// The TCP and UDP state of one machine: its sockets, their timers, and its outgoing packets.
pub(crate) struct Stack {
    pub address: Ipv4Addr,
    pub(super) now: Time,
    pub(super) sockets: BTreeMap<SocketId, Socket>,
    last_id: u64,
    /// The ephemeral port after which the search for a free one begins.
    last_port: u16,
    /// The epoch of the last connection that this machine has begun.
    last_epoch: u64,
    /// The sockets whose connections are not closed, by their local and remote address.
    pub(super) connections: BTreeMap<[SocketAddr; 2], SocketId>,
    /// The time of each connection's next timeout, with its socket.
    timers: BTreeSet<(Time, SocketId)>,
    /// The packets that are yet to be routed.
    pub(super) output: VecDeque<Packet>,
    /// The packets for other machines that the caller has not taken, each with the time at which it
    /// was sent.
    pub(super) sent: Vec<(Time, Packet)>,
    /// The program's sockets whose readiness has changed, and has not been shown to the program.
    pub changed: BTreeSet<SocketId>,
}

/// The IPv6 address of the machine that has the IPv4 address `address`. That is its last four
/// bytes, in the private network `fd00::/64`.
pub fn ipv6_of(address: Ipv4Addr) -> Ipv6Addr {
    Ipv6Addr::from_bits(0xfd << 120 | u128::from(address.to_bits()))
}

impl Stack {
    pub(super) fn new(address: Ipv4Addr, seed: u64) -> Self {
        Self {
            address,
            now: Time::ZERO,
            sockets: BTreeMap::new(),
            last_id: 0,
            last_port: EPHEMERAL_PORTS.start + (seed % EPHEMERAL_PORTS.len() as u64) as u16,
            last_epoch: 0,
            connections: BTreeMap::new(),
            timers: BTreeSet::new(),
            output: VecDeque::new(),
            sent: Vec::new(),
            changed: BTreeSet::new(),
        }
    }

    pub fn socket(&self, id: SocketId) -> &Socket {
        &self.sockets[&id]
    }

    pub(super) fn insert(&mut self, socket: Socket) -> SocketId {
        self.last_id += 1;
        self.sockets.insert(SocketId(self.last_id), socket);
        SocketId(self.last_id)
    }

    pub(super) fn is_own(&self, address: IpAddr) -> bool {
        address == self.address || address == ipv6_of(self.address) || address.is_loopback()
    }

    /// The addresses of the TCP sockets that listen, and of the UDP sockets that are bound.
    pub(super) fn served_addresses(&self) -> impl Iterator<Item = SocketAddr> {
        let servers = self.sockets.values().filter(|it| it.is_listening() || it.is_datagram());
        servers.filter_map(|socket| socket.bound)
    }

    pub(super) fn free_port(&mut self) -> Result<u16, Error> {
        let used = self.sockets.values().filter_map(|socket| Some(socket.local()?.port()));
        let used = Vec::from_iter(used);
        let mut ports = (self.last_port + 1..EPHEMERAL_PORTS.end).chain(EPHEMERAL_PORTS);
        self.last_port = ports.find(|port| !used.contains(port)).ok_or(Error::AddressInUse)?;
        Ok(self.last_port)
    }

    pub(super) fn new_epoch(&mut self) -> u64 {
        self.last_epoch = self.now.unsigned_nanos().max(self.last_epoch + 1);
        self.last_epoch
    }

    /// Applies `change` to the socket `id`, and keeps the tables about the socket up to date.
    pub(super) fn change(
        &mut self,
        id: SocketId,
        change: &mut dyn FnMut(&mut Socket, &mut VecDeque<Packet>),
    ) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let key = |socket: &Socket| {
            let connection = socket.connection().filter(|it| it.state != State::Closed)?;
            Some([connection.local, connection.peer])
        };
        let (readiness, state) = (socket.readiness(), socket.state());
        let (old_timer, old_key) = (socket.timer(), key(socket));
        change(socket, &mut self.output);
        if socket.timer() != old_timer {
            old_timer.map(|time| self.timers.remove(&(time, id)));
            self.timers.extend(socket.timer().map(|time| (time, id)));
        }
        if key(socket) != old_key {
            old_key.map(|key| self.connections.remove(&key));
            self.connections.extend(key(socket).map(|key| (key, id)));
        }
        match (socket.owner, state, socket.state()) {
            (Owner::Program, ..) if socket.readiness() != readiness => {
                self.changed.insert(id);
            }
            (Owner::Listener(listener), Some(State::SynReceived), Some(State::Established)) => {
                self.queue_for_accept(listener, id);
            }
            (Owner::Listener(_), Some(State::SynReceived), Some(State::Closed))
            | (Owner::Nobody, _, None | Some(State::Closed)) => drop(self.sockets.remove(&id)),
            _ => {}
        }
    }

    /// Applies `change` to the connection of the socket `id`, if the socket has one.
    pub(super) fn change_connection(
        &mut self,
        id: SocketId,
        change: &mut dyn FnMut(&mut Connection, &mut Context<'_>),
    ) {
        let now = self.now;
        self.change(id, &mut |Socket { role, options, .. }, output| {
            if let Role::Stream { connection, .. } = role {
                change(connection, &mut Context { now, options, output });
            }
        });
    }

    /// Gives the socket `id` a new connection in `state`: `SynSent` for a client, or `SynReceived`
    /// for a listener's child.
    pub(super) fn open(&mut self, id: SocketId, ends: [SocketAddr; 2], epoch: u64, state: State) {
        let now = self.now;
        self.change(id, &mut |Socket { role, options, .. }, output| {
            let context = &mut Context { now, options, output };
            let connection = Box::new(Connection::open(ends, epoch, state, context));
            *role = Role::Stream { connection, is_connecting: state == State::SynSent };
        });
    }

    fn queue_for_accept(&mut self, listener: SocketId, id: SocketId) {
        self.change(listener, &mut |socket, _| {
            if let Role::Listener { queue, arrivals, .. } = &mut socket.role {
                queue.push_back(id);
                *arrivals += 1;
            }
        });
    }

    pub(super) fn next_timer(&self) -> Option<Time> {
        self.timers.first().map(|(time, _)| *time)
    }

    pub fn advance_to(&mut self, now: Time) {
        while let Some(&(time, id)) = self.timers.first().filter(|(time, _)| *time <= now) {
            self.now = self.now.max(time);
            self.change_connection(id, &mut Connection::expire);
            self.route();
        }
        self.now = self.now.max(now);
    }

    /// Routes the packets in `output`: delivers those for this machine at once, and keeps the
    /// others for the network.
    pub(super) fn route(&mut self) {
        while let Some(packet) = self.output.pop_front() {
            match self.is_own(packet.to.ip()) {
                true => self.deliver(packet),
                false => self.sent.push((self.now, packet)),
            }
        }
    }

    pub(super) fn receive(&mut self, packet: Packet) {
        self.deliver(packet);
        self.route();
    }

    fn deliver(&mut self, mut packet: Packet) {
        match std::mem::replace(&mut packet.payload, Payload::PortUnreachable) {
            Payload::Tcp { epoch, segment } => self.deliver_segment(&packet, epoch, segment),
            Payload::Udp(bytes, header) => self.deliver_datagram(&packet, bytes, header),
            Payload::PortUnreachable => {
                let Some(id) = self.mailbox_for(&packet) else { return };
                self.change(id, &mut |socket, _| {
                    if let Role::Datagram(mailbox) = &mut socket.role
                        && mailbox.peer.is_some()
                    {
                        mailbox.error = Some(Error::ConnectionRefused);
                    }
                });
            }
        }
    }

    fn deliver_segment(&mut self, packet: &Packet, epoch: u64, segment: Segment) {
        let id = self.connections.get(&[packet.to, packet.from]).copied();
        let known = id.and_then(|id| Some((id, self.socket(id).connection()?.epoch)));
        let mut give = |id, segment| {
            let mut segment = Some(segment);
            self.change_connection(id, &mut |connection, context| {
                connection.take_segment(segment.take().expect("this is called once"), context);
            });
        };
        match (known, segment) {
            (Some((id, current)), segment) if current == epoch => give(id, segment),
            (Some((_, current)), Segment::Syn { .. }) if current > epoch => {}
            (stale, Segment::Syn { .. }) => {
                // The peer has lost the earlier connection, as by a loss of power.
                if let Some((id, _)) = stale {
                    give(id, Segment::Reset);
                }
                self.answer_syn(packet, epoch);
            }
            (_, Segment::Reset) => {}
            _ => self.refuse(packet, epoch),
        }
    }

    fn refuse(&mut self, packet: &Packet, epoch: u64) {
        self.output.push_back(packet.reply(Payload::Tcp { epoch, segment: Segment::Reset }));
    }

    /// A socket that is bound to the destination of `packet`, and that `fits` accepts. A connected
    /// socket comes first, and then one that is bound to that very address. If several are left,
    /// the packet's source port selects one.
    fn bound_for(&self, packet: &Packet, fits: &dyn Fn(&Socket) -> bool) -> Option<SocketId> {
        let ranked =
            self.sockets.iter().filter(|(_, socket)| fits(socket)).filter_map(|(id, socket)| {
                let bound = socket.bound.filter(|bound| socket.covers(*bound, packet.to))?;
                Some((*id, (socket.peer().is_some(), bound == packet.to)))
            });
        let mut found = Vec::from_iter(ranked);
        let best = found.iter().map(|(_, rank)| *rank).max()?;
        found.retain(|(_, rank)| *rank == best);
        Some(found[usize::from(packet.from.port()) % found.len()].0)
    }

    fn answer_syn(&mut self, packet: &Packet, epoch: u64) {
        let Some(id) = self.bound_for(packet, &Socket::is_listening) else {
            return self.refuse(packet, epoch);
        };
        let listener = self.socket(id);
        if matches!(&listener.role, Role::Listener { backlog, queue, .. } if queue.len() > *backlog)
        {
            return;
        }
        let child = self.insert(Socket {
            family: listener.family,
            owner: Owner::Listener(id),
            role: Role::Idle { has_listened: false },
            bound: Some(packet.to),
            options: listener.options.clone(),
        });
        self.open(child, [packet.to, packet.from], epoch, State::SynReceived);
    }

    pub(super) fn mailbox_for(&self, packet: &Packet) -> Option<SocketId> {
        self.bound_for(packet, &|socket| {
            socket.is_datagram() && socket.peer().is_none_or(|peer| peer == packet.from)
        })
    }

    fn deliver_datagram(&mut self, packet: &Packet, bytes: Vec<u8>, header: IpHeader) {
        let ends = [packet.from, packet.to];
        match self.mailbox_for(packet) {
            Some(id) => self.enqueue(id, Datagram { ends, bytes, header, segment_size: None }),
            None => self.output.push_back(packet.reply(Payload::PortUnreachable)),
        }
    }

    /// Gives the socket `id` a datagram with this source and destination, unless its buffer is
    /// full.
    pub fn post(&mut self, id: SocketId, ends: [SocketAddr; 2], bytes: Vec<u8>) {
        self.enqueue(id, Datagram { ends, bytes, header: IpHeader::default(), segment_size: None });
    }

    pub(super) fn enqueue(&mut self, id: SocketId, mut datagram: Datagram) {
        self.change(id, &mut |Socket { role, options, .. }, _| {
            if let Role::Datagram(mailbox) = role
                && fits(datagram.bytes.len(), mailbox.used, options)
            {
                let bytes = std::mem::take(&mut datagram.bytes);
                mailbox.used += memory_of(bytes.len(), options);
                mailbox.arrivals += 1;
                mailbox.queue.push_back(Datagram { bytes, ..datagram });
            }
        });
    }
}
