//! Where two runs of one plan begin to differ.

use seedbed_supervisor::network::{Payload, Segment};

use super::cluster::Cluster;
use super::listing;
use super::run::{Call, LogLine, Run};
use super::traffic::Sent;
use crate::harness::time::{Time, in_seconds};

/// The bytes of a packet that are shown before the first one that differs.
const BYTES_BEFORE: usize = 24;
/// The most bytes of a packet that are shown.
const BYTES_SHOWN: usize = 96;

/// The time of the first difference between two lists, and what each run has there.
struct Difference {
    time: Time,
    lines: [String; 2],
}

/// Compares two lists, whose items have the times that `time` gives. `describe` puts an item into
/// words, and also gets the other run's item.
fn compare<T: PartialEq>(
    lists: [&[T]; 2],
    time: fn(&T) -> Time,
    describe: &dyn Fn(&T, Option<&T>) -> String,
) -> Option<Difference> {
    let index = lists[0].iter().zip(lists[1]).take_while(|(one, other)| one == other).count();
    let one = lists[0].get(index);
    let other = lists[1].get(index);
    let line = |own: Option<&T>, other| own.map_or("nothing more".into(), |it| describe(it, other));
    Some(Difference {
        time: one.into_iter().chain(other).map(time).min()?,
        lines: [line(one, other), line(other, one)],
    })
}

/// A packet in words, with its bytes around the first one in which `other` differs from it.
fn packet(
    cluster: &Cluster,
    Sent { time, link, packet, .. }: &Sent,
    other: Option<&Sent>,
) -> String {
    let bytes = packet.data();
    let others = other.map_or(&[][..], |other| other.packet.data());
    let same = bytes.iter().zip(others).take_while(|(one, other)| one == other).count();
    let start = if bytes == others { 0 } else { same.saturating_sub(BYTES_BEFORE) };
    let what = match &packet.payload {
        _ if !bytes.is_empty() => {
            let shown = bytes[start..bytes.len().min(start + BYTES_SHOWN)].escape_ascii();
            format!("{} bytes, from byte {start} on \"{shown}\"", bytes.len())
        }
        Payload::Tcp { segment: Segment::Syn { .. }, .. } => "a SYN".to_owned(),
        Payload::Tcp { segment: Segment::Reset, .. } => "a reset".to_owned(),
        Payload::Tcp { segment: Segment::Data { fin: true, .. }, .. } => "a FIN".to_owned(),
        _ => "a packet without data".to_owned(),
    };
    let [from, to] = link.map(|it| cluster.name_of(it));
    let ports = [packet.from, packet.to].map(|it| it.port());
    format!("at {:.6} s, {from}:{} sends {to}:{} {what}", in_seconds(*time), ports[0], ports[1])
}

/// The lines that show the first difference of two runs, if they differ.
pub fn first(cluster: &Cluster, one: &Run, other: &Run) -> Option<Vec<String>> {
    if one == other {
        return None;
    }
    let log = |LogLine { time, node, text, .. }: &LogLine, _: Option<&LogLine>| {
        format!("at {:.6} s, {} logs: {text}", in_seconds(*time), cluster.name_of(*node))
    };
    let packets = [one, other].map(|run| &run.traffic.packets[..]);
    let mut differences = vec![
        compare([&one.logs, &other.logs], |line| line.time, &log),
        compare([&one.calls, &other.calls], Call::last_time, &|it, _| listing::call(cluster, it)),
    ];
    if packets.iter().all(|packets| !packets.is_empty()) {
        differences
            .push(compare(packets, |sent| sent.time, &|own, other| packet(cluster, own, other)));
    }
    Some(match differences.into_iter().flatten().min_by_key(|difference| difference.time) {
        Some(Difference { lines: [one, other], .. }) => {
            vec!["the first difference:".to_owned(), format!("- {one}"), format!("+ {other}")]
        }
        None => vec!["the runs differ in packets that are not kept, or in their length".to_owned()],
    })
}
