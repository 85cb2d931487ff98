//! What the packets of a run say about its connections and its messages.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use seedbed_supervisor::network::{Payload, Segment};
use serde::{Deserialize, Serialize};

use super::first_line::first_line;
use super::volume::{self, Volume};
use super::{Fate, Sent};
use crate::clusters::cluster::Cluster;
use crate::clusters::targets::Link;
use crate::harness::time::{MILLISECOND, Time};

/// The most events of a capture. It keeps the last ones.
const EVENTS_MAX: usize = 5_000;
/// The silence after which further data in the same direction is taken for a new message.
const MESSAGE_GAP: Time = MILLISECOND;

/// What the sender of a packet does, or what happens to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Connects {
        port: u16,
    },
    Refuses,
    /// A request or a response begins with this `line`.
    Sends {
        line: String,
        is_lost: bool,
    },
    /// A segment is lost, so nothing after it gets through.
    Stalls,
    /// The retransmission of a lost segment gets through.
    Resumes,
    Resets,
    /// A fault resets both ends.
    IsReset,
    Closes,
}

/// Something that happens on a TCP connection, or a datagram with text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WireEvent {
    pub time: Time,
    /// The position of the last timestamp before the event.
    pub after: u64,
    pub link: Link,
    /// The number of the connection, from 1; `None` for UDP.
    pub connection: Option<usize>,
    pub kind: Kind,
}

impl WireEvent {
    /// The event in words, such as `#2 c1 -> s1: GET / HTTP/1.1`.
    pub fn description(&self, cluster: &Cluster) -> String {
        let [from, to] = self.link.map(|node| cluster.name_of(node));
        let what = match &self.kind {
            Kind::Connects { port } => format!("{from} connects to {to}:{port}"),
            Kind::Refuses => format!("is refused by {from}"),
            Kind::Sends { line, is_lost: false } => format!("{from} -> {to}: {line}"),
            Kind::Sends { line, is_lost: true } => format!("{from} -> {to} (lost): {line}"),
            Kind::Stalls => format!("stalls from {from} to {to}"),
            Kind::Resumes => format!("goes on: a retransmission of {from} gets through"),
            Kind::Resets => format!("is reset by {from}"),
            Kind::IsReset => "is reset by the network".to_owned(),
            Kind::Closes => format!("is closed by {from}"),
        };
        self.connection.map_or("UDP ".to_owned(), |number| format!("#{number} ")) + &what
    }
}

/// One direction of a connection.
#[derive(Default)]
struct Flow {
    /// Whether the SYN, or its answer, has been sent.
    has_begun: bool,
    /// The sequence number after all that has been sent.
    end: u64,
    /// The sequence number of the first lost segment, while the flow stalls.
    lost: Option<u64>,
    /// When new data was last sent, unless the peer has sent any since.
    last_data: Option<Time>,
}

impl Flow {
    /// Notes a segment that the peer must acknowledge.
    fn note_delivery(&mut self, sequence: u64, fate: Fate) -> Option<Kind> {
        if matches!(fate, Fate::Arrives(_)) {
            return self.lost.take_if(|lost| *lost >= sequence).map(|_| Kind::Resumes);
        }
        if self.lost.is_some() {
            return None;
        }
        self.lost = Some(sequence);
        Some(Kind::Stalls)
    }
}

#[derive(Default)]
struct Connection {
    number: usize,
    /// The flow from the lower address, and that from the higher one.
    flows: [Flow; 2],
    is_reset: bool,
    /// The messages that are on their way: the index of each one's event, and when it arrives.
    in_flight: Vec<(usize, Time)>,
}

impl Connection {
    /// Marks those `events` as lost whose messages are overtaken by `sent`, if that is forged.
    fn note_overtaken(&mut self, sent: &Sent, events: &mut [WireEvent]) {
        self.in_flight.retain(|(_, arrival)| *arrival > sent.time);
        if sent.fate != Fate::IsForged {
            return;
        }
        for (index, _) in &self.in_flight {
            if let WireEvent { kind: Kind::Sends { is_lost, .. }, link, .. } = &mut events[*index] {
                *is_lost |= *link == sent.link;
            }
        }
    }

    /// What `segment`, which is that of the packet `sent`, does to this connection.
    fn follow(&mut self, sent: &Sent, segment: &Segment) -> Vec<Kind> {
        let [low, high] = &mut self.flows;
        let (own, other) =
            if sent.packet.from < sent.packet.to { (low, high) } else { (high, low) };
        let mut kinds = Vec::new();
        let is_lost = sent.fate == Fate::IsLost;
        match *segment {
            _ if self.is_reset => {}
            Segment::Syn { .. } | Segment::SynAck { .. } => {
                if !own.has_begun && !other.has_begun {
                    kinds.push(Kind::Connects { port: sent.packet.to.port() });
                }
                kinds.extend(own.note_delivery(0, sent.fate));
                own.has_begun = true;
            }
            Segment::Reset if !is_lost && sent.fate != Fate::IsHeld => {
                self.is_reset = true;
                kinds.push(match sent.fate {
                    Fate::IsForged => Kind::IsReset,
                    _ if own.has_begun => Kind::Resets,
                    _ => Kind::Refuses,
                });
            }
            Segment::Data { sequence, ref bytes, fin, .. } if fin || !bytes.is_empty() => {
                let is_new = sequence >= own.end;
                if is_new && !bytes.is_empty() {
                    let begins = own.last_data.is_none_or(|last| last + MESSAGE_GAP < sent.time);
                    if begins && let Some(line) = first_line(bytes) {
                        kinds.push(Kind::Sends { line, is_lost });
                    }
                    own.last_data = Some(sent.time);
                    other.last_data = None;
                }
                if is_new && fin {
                    kinds.push(Kind::Closes);
                }
                // The original of a lost retransmission may have arrived.
                if is_new || !is_lost {
                    kinds.extend(own.note_delivery(sequence, sent.fate));
                }
                own.end = own.end.max(sequence + bytes.len() as u64 + u64::from(fin));
            }
            _ => {}
        }
        kinds
    }
}

/// The events of a run's traffic, in their order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Capture {
    pub events: Vec<WireEvent>,
    /// Whether the run has had more traffic than is kept.
    pub is_partial: bool,
    /// The data that each link has carried. An older trace has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<Volume>,
}

impl Capture {
    /// The capture of `packets`, which are not all of their run if `is_partial`.
    pub fn of(packets: &[Sent], is_partial: bool) -> Capture {
        let mut connections = BTreeMap::<(SocketAddr, SocketAddr, u64), Connection>::new();
        let mut events = Vec::new();
        for sent @ &Sent { time, after, link, ref packet, fate } in packets {
            let event = |connection, kind| WireEvent { time, after, link, connection, kind };
            if let Payload::Tcp { epoch, segment } = &packet.payload {
                let key = (packet.from.min(packet.to), packet.from.max(packet.to), *epoch);
                let new = Connection { number: connections.len() + 1, ..Connection::default() };
                let connection = connections.entry(key).or_insert(new);
                // A segment that a reset replaces stalls nothing.
                let stall = event(Some(connection.number), Kind::Stalls);
                events.pop_if(|it: &mut WireEvent| {
                    fate == Fate::IsForged && *it == WireEvent { link: it.link, ..stall }
                });
                connection.note_overtaken(sent, &mut events);
                for kind in connection.follow(sent, segment) {
                    if let (Kind::Sends { .. }, Fate::Arrives(arrival)) = (&kind, fate) {
                        connection.in_flight.push((events.len(), arrival));
                    }
                    events.push(event(Some(connection.number), kind));
                }
            } else if fate != Fate::IsHeld
                && let Some(line) = first_line(packet.data())
            {
                events.push(event(None, Kind::Sends { line, is_lost: fate == Fate::IsLost }));
            }
        }
        let omitted = events.len().saturating_sub(EVENTS_MAX);
        Capture {
            events: events.split_off(omitted),
            is_partial: is_partial || omitted > 0,
            volumes: volume::of(packets),
        }
    }
}
