//! A log with offsets keeps each message at one offset, and consumers get the messages in order,
//! as in Jepsen's Kafka test.
//!
//! Offsets may have gaps. So an offset only counts as skipped if a send or a poll shows that it
//! holds a message.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_histories::history::{Call, History, Value};
use seedbed_histories::object::log::{Op, Record, Step};
use seedbed_support::interner::Interner;
use seedbed_support::plural::counted;

use super::definition::{Check, Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::{Example, Findings, listed};
use crate::verdict::{Vacuous, Verdict};

pub static INVARIANT: Invariant = Invariant {
    name: "log-offsets",
    object: "kafka",
    about: "a log keeps each message at one offset, and polls neither skip nor go back",
    about_eventual: "a log satisfies log-offsets, and the final polls leave no message unseen",
    implied_by: &["eventual"],
    needs_timing: false,
    has_specification: false,
};

type LogCall = Call<Op, Vec<Step>>;

/// A record in a call.
#[derive(Clone, Copy)]
struct Sighting<'a> {
    record: &'a Record,
    call: usize,
    is_poll: bool,
    has_returned: bool,
}

/// An offset that a call has returned.
#[derive(Clone, Copy)]
struct Position {
    offset: i64,
    call: usize,
}

/// What the history shows of one key.
#[derive(Default)]
struct Partition<'a> {
    sightings: Vec<Sighting<'a>>,
    /// The offsets that hold a message, ascending.
    offsets: Vec<Position>,
    /// The acknowledged sends that no poll has returned or passed.
    unseen: Vec<Sighting<'a>>,
}

fn message_name(record: &Record) -> String {
    format!("{:?} of key {:?}", record.message, record.key)
}

fn of_message(record: &Record, predicate: &str, calls: Vec<usize>) -> Example {
    let subject = message_name(record);
    Example { sentence: format!("Message {subject} {predicate}."), subject, calls }
}

fn of_offset(key: &Value, offset: i64, predicate: &str, calls: Vec<usize>) -> Example {
    let subject = format!("{offset} of key {key:?}");
    Example { sentence: format!("Offset {subject} {predicate}."), subject, calls }
}

impl Partition<'_> {
    /// Lists the offsets, and reports those that have two messages.
    fn check_offsets(&mut self, findings: &mut Findings) {
        self.sightings.sort_by_key(|seen| (seen.record.offset, seen.is_poll));
        for same in self.sightings.chunk_by(|one, next| one.record.offset == next.record.offset) {
            let Sighting { record, call, .. } = same[0];
            let Some(offset) = record.offset else { continue };
            self.offsets.push(Position { offset, call });
            let conflicts =
                |seen: &&Sighting<'_>| !seen.is_poll || seen.record.message != record.message;
            if let Some(other) = same[1..].iter().find(conflicts) {
                findings.add("Inconsistent offsets", &|| {
                    let messages = [&record.message, &other.record.message];
                    let why = format!("holds both message {:?} and {:?}", messages[0], messages[1]);
                    of_offset(&record.key, offset, &why, vec![call, other.call])
                });
            }
        }
    }

    /// Reports unexpected, duplicate and lost messages. The sightings are sorted by offset.
    fn check_messages(&mut self, findings: &mut Findings) {
        let highest_poll = self.sightings.iter().rfind(|seen| seen.is_poll).copied();
        self.sightings.sort_by_key(|seen| &seen.record.message);
        for same in self.sightings.chunk_by(|one, next| one.record.message == next.record.message) {
            let record = same[0].record;
            let sends = same.iter().filter(|seen| !seen.is_poll).count();
            let places = same.chunk_by(|one, next| one.record.offset == next.record.offset);
            let offsets =
                places.clone().filter_map(|place| Some((place[0].record.offset?, place[0].call)));
            if sends == 0 {
                let why = "is polled, but nobody sent it, or its send failed";
                findings
                    .add("Unexpected messages", &|| of_message(record, why, vec![same[0].call]));
            } else if let (Some((first, one)), Some((extra, other))) =
                (offsets.clone().next(), offsets.clone().nth(sends))
            {
                findings.add("Duplicate messages", &|| {
                    let why = format!(
                        "is at more offsets than it was sent to, such as {first} and {extra}"
                    );
                    of_message(record, &why, vec![one, other])
                });
            }
            for place in places {
                let offset = place[0].record.offset;
                // A message that was sent once is not lost if it is polled at another offset.
                let copies = if offset.is_none() || sends == 1 { same } else { place };
                let send = place.iter().find(|seen| seen.has_returned && !seen.is_poll);
                let Some(send) = send.filter(|_| copies.iter().all(|seen| !seen.is_poll)) else {
                    continue;
                };
                match highest_poll.filter(|poll| offset.is_some() && offset <= poll.record.offset) {
                    Some(poll) => findings.add("Lost messages", &|| {
                        let why = "is lost: the polls have passed its offset, and none has it";
                        of_message(record, why, vec![send.call, poll.call])
                    }),
                    None => self.unseen.push(*send),
                }
            }
        }
    }

    /// Reports a consumer that does not get the successor of its last offset.
    fn check_poll(&self, key: &Value, last: Position, next: Position, findings: &mut Findings) {
        if next.offset <= last.offset {
            findings.add("Polls that go back", &|| {
                let why = format!("is polled after offset {} by the same process", last.offset);
                of_offset(key, next.offset, &why, vec![last.call, next.call])
            });
        } else if next.offset - 1 > last.offset {
            let passed = self.offsets.partition_point(|known| known.offset <= last.offset);
            let successor = self.offsets[passed];
            if successor.offset < next.offset {
                findings.add("Skipped offsets", &|| {
                    let why = format!(
                        "is skipped: a process polls offset {}, and then {}",
                        last.offset, next.offset
                    );
                    of_offset(
                        key,
                        successor.offset,
                        &why,
                        vec![last.call, next.call, successor.call],
                    )
                });
            }
        }
    }
}

/// The state of a process. Keys are identified by their number.
#[derive(Default)]
struct Client {
    sent: BTreeMap<usize, Position>,
    /// The keys that the process consumes, each with the last offset that it has polled.
    polled: BTreeMap<usize, Option<Position>>,
    is_subscribed: bool,
}

/// The logs of all keys, numbered in order of appearance.
struct Logs<'a> {
    keys: Interner<&'a Value>,
    partitions: Vec<Partition<'a>>,
}

impl<'a> Logs<'a> {
    fn of(calls: &'a [LogCall]) -> Self {
        let mut logs = Logs { keys: Interner::new(0), partitions: Vec::new() };
        for (call, Call { op, ret, .. }) in calls.iter().enumerate() {
            for step in ret.as_deref().unwrap_or(op.steps()) {
                let (records, is_poll) = match step {
                    Step::Send(record) => (std::slice::from_ref(record), false),
                    Step::Poll(records) => (&records[..], true),
                };
                for record in records {
                    let key = logs.id(&record.key);
                    let sighting = Sighting { record, call, is_poll, has_returned: ret.is_some() };
                    logs.partitions[key].sightings.push(sighting);
                }
            }
        }
        logs
    }

    fn id(&mut self, key: &'a Value) -> usize {
        let id = self.keys.id(key) as usize;
        self.partitions.resize_with(self.keys.values.len(), Partition::default);
        id
    }

    /// Follows each process through its calls. `finals` are the final calls, ascending.
    fn check_clients(&mut self, calls: &'a [LogCall], finals: &[usize], findings: &mut Findings) {
        let mut clients: BTreeMap<u32, Client> = BTreeMap::new();
        for (index, call) in calls.iter().enumerate() {
            let client = clients.entry(call.process).or_default();
            match (&call.op, &call.ret) {
                (Op::Assign(keys), Some(_)) => {
                    client.polled = keys.iter().map(|key| (self.id(key), None)).collect();
                    client.is_subscribed = false;
                }
                (Op::Subscribe(_), _) => client.is_subscribed = true,
                (Op::Crash | Op::Assign(_), _) => client.polled.clear(),
                (Op::Steps(steps), None) if steps.contains(&Step::Poll(Vec::new())) => {
                    client.polled.clear();
                }
                _ => (),
            }
            for step in call.ret.iter().flatten() {
                match step {
                    Step::Send(record) => self.follow_send(client, record, index, findings),
                    Step::Poll(records) => {
                        self.follow_poll(client, records, index, findings);
                        if finals.binary_search(&index).is_ok() {
                            self.check_final_poll(client, records, index, findings);
                        }
                    }
                }
            }
        }
    }

    fn follow_send(
        &mut self,
        client: &mut Client,
        record: &'a Record,
        call: usize,
        findings: &mut Findings,
    ) {
        let Some(offset) = record.offset else { return };
        let last = client.sent.insert(self.id(&record.key), Position { offset, call });
        if let Some(last) = last.filter(|last| offset <= last.offset) {
            findings.add("Sends that go back", &|| {
                let why = format!("is given to a process that already got offset {}", last.offset);
                of_offset(&record.key, offset, &why, vec![last.call, call])
            });
        }
    }

    fn follow_poll(
        &mut self,
        client: &mut Client,
        records: &'a [Record],
        call: usize,
        findings: &mut Findings,
    ) {
        if client.is_subscribed {
            client.polled.clear();
        }
        for record in records {
            let key = self.id(&record.key);
            let next = record.offset.map(|offset| Position { offset, call });
            if let Some((last, next)) = client.polled.insert(key, next).flatten().zip(next) {
                self.partitions[key].check_poll(&record.key, last, next, findings);
            }
        }
    }

    /// A final poll without a message of a key that it consumes claims that the log ends there.
    fn check_final_poll(
        &mut self,
        client: &Client,
        records: &'a [Record],
        call: usize,
        findings: &mut Findings,
    ) {
        let continuing = BTreeSet::from_iter(records.iter().map(|record| self.id(&record.key)));
        for key in client.polled.keys().filter(|key| !continuing.contains(key)) {
            for send in self.partitions[*key].unseen.drain(..) {
                findings.add("Unseen messages", &|| {
                    let why = "is in no poll, and a final poll finds nothing more for its key";
                    of_message(send.record, why, vec![send.call, call])
                });
            }
        }
    }
}

/// Checks the history of some logs.
pub fn judge(history: &History<Op, Vec<Step>>, check: Check) -> Checked {
    let mut findings = Findings::default();
    let mut logs = Logs::of(history.calls());
    for partition in &mut logs.partitions {
        partition.check_offsets(&mut findings);
        partition.check_messages(&mut findings);
    }
    let finals = (check == Check::Eventual).then(|| FinalReads::of(history, Op::sends));
    let final_calls = finals.as_ref().map_or(&[][..], |finals| &finals.calls);
    logs.check_clients(history.calls(), final_calls, &mut findings);
    let offsets: usize = logs.partitions.iter().map(|partition| partition.offsets.len()).sum();
    if findings.is_empty() && offsets == 0 {
        return Err(Vacuous::NoOffset);
    }
    let unseen = logs.partitions.iter().flat_map(|partition| &partition.unseen);
    let count = unseen.clone().count();
    let names = unseen.map(|send| message_name(send.record));
    let mut remarks = Vec::from_iter((count > 0).then(|| listed("Not yet polled", count, names)));
    if check == Check::Eventual && findings.is_empty() && count > 0 {
        let why = "no final poll of an assigned key shows whether all messages arrive";
        return Ok(Verdict::NotApplicable(format!("{why}. {}", remarks[0].trim_end_matches('.'))));
    }
    remarks.extend(finals.map(|finals| finals.remark()));
    let offsets = counted(offsets, "offset");
    Ok(findings
        .verdict(format!("The sends and polls agree on {offsets} and their order."), remarks))
}
