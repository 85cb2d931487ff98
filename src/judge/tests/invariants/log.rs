//! The definition of a log's checks, by every pair of records.

use std::collections::BTreeSet;

use super::sample::{Anomalies, Call, Operation, Sample, compare};
use crate::random::TestRng;

#[derive(Clone, Copy, PartialEq)]
struct Record {
    offset: usize,
    message: usize,
}

/// Each operation has one key.
#[derive(PartialEq)]
enum Op {
    Send(usize, Record),
    Poll(usize, Vec<Record>),
    Assign(usize),
    Subscribe,
}

type Kinds = BTreeSet<&'static str>;

/// No anomaly, but a message that may yet be polled.
const UNDECIDED: &str = "undecided";

fn sent(call: &Call<Op>, key: usize) -> Option<Record> {
    if let Op::Send(own, record) = call.op { (own == key).then_some(record) } else { None }
}

fn polled(call: &Call<Op>, key: usize) -> &[Record] {
    match &call.op {
        Op::Poll(own, records) if *own == key => records,
        _ => &[],
    }
}

/// The last record that the process of a poll got, if it has to continue there.
fn position(sample: &Sample<Op>, poll: &Call<Op>, key: usize) -> Option<Record> {
    let past = |later: usize| {
        sample.calls().rev().filter(move |call| call.process == poll.process && call.start < later)
    };
    let is_assign = |call: &&Call<Op>| matches!(call.op, Op::Assign(_)) && call.end.is_some();
    let is_subscribed = |at: &Call<Op>| {
        past(at.start).take_while(|call| !is_assign(call)).any(|call| call.op == Op::Subscribe)
    };
    let keeps = |call: &&Call<Op>| match call.op {
        Op::Send(..) => true,
        Op::Poll(..) => call.end.is_some(),
        Op::Assign(assigned) => call.end.is_some() && assigned == key,
        Op::Subscribe => false,
    };
    let last = past(poll.start).take_while(keeps).find(|call| !polled(call, key).is_empty())?;
    polled(last, key).last().copied().filter(|_| !is_subscribed(last))
}

/// Adds the anomalies of one key. Returns whether a poll has returned one of its messages.
fn check(sample: &Sample<Op>, key: usize, is_eventual: bool, kinds: &mut Kinds) -> bool {
    let sends = || sample.returned().filter_map(|call| sent(call, key));
    let polls = || sample.returned().flat_map(|call| polled(call, key)).copied();
    let known = Vec::from_iter(sends().chain(polls()));
    let attempts = |message| {
        sample
            .calls()
            .filter_map(|call| sent(call, key))
            .filter(|send| send.message == message)
            .count()
    };
    let mut report = |kind, is_found: bool| kinds.extend(is_found.then_some(kind));
    for &Record { offset, message } in &known {
        let conflicts =
            known.iter().any(|other| other.offset == offset && other.message != message);
        let is_reused = sends().filter(|send| send.offset == offset).count() > 1;
        report("Inconsistent offsets", conflicts || is_reused);
        report("Unexpected messages", attempts(message) == 0);
        let copies = known.iter().filter(|other| other.message == message);
        let offsets = BTreeSet::from_iter(copies.map(|copy| copy.offset));
        report("Duplicate messages", (1..offsets.len()).contains(&attempts(message)));
    }
    let mut has_ended = false;
    for call in sample.returned().filter(|call| matches!(call.op, Op::Poll(..))) {
        let (position, records) = (position(sample, call, key), polled(call, key));
        has_ended |= is_eventual && sample.is_late(call);
        for record in records {
            let has_it =
                |send: &&Call<Op>| sent(send, key).is_some_and(|it| it.message == record.message);
            let first_send = sample.calls().find(has_it);
            report("Polls from the future", first_send.is_some_and(|send| call.precedes(send)));
        }
        let all = position.iter().chain(records).map(|record| record.offset);
        for (last, next) in all.clone().zip(all.skip(1)) {
            report("Polls that go back", next <= last);
            report(
                "Skipped offsets",
                known.iter().any(|other| last < other.offset && other.offset < next),
            );
        }
    }
    for call in sample.returned() {
        let Some(send) = sent(call, key) else { continue };
        let later =
            sample.returned().filter(|other| other.process == call.process && call.precedes(other));
        let mut later = later.filter_map(|other| sent(other, key));
        report("Sends that go back", later.any(|other| other.offset <= send.offset));
        let is_unique = attempts(send.message) == 1;
        if !polls().any(|poll| poll == send || is_unique && poll.message == send.message) {
            let is_passed = polls().any(|poll| poll.offset >= send.offset);
            report("Lost messages", is_passed);
            report("Unseen messages", !is_passed && has_ended);
            report(UNDECIDED, !is_passed && !has_ended && is_eventual);
        }
    }
    polls().count() > 0
}

impl Operation for Op {
    const OBJECT: &str = "kafka";
    const MODEL: &str = "log-offsets";
    const KINDS: &[&str] = &[
        "Inconsistent offsets",
        "Unexpected messages",
        "Duplicate messages",
        "Lost messages",
        "Unseen messages",
        "Skipped offsets",
        "Polls that go back",
        "Sends that go back",
        "Polls from the future",
    ];

    fn random(rng: &mut TestRng, earlier: &[Call<Op>], is_late: bool) -> Op {
        let key = usize::from(rng.percent(15));
        let garbled = |rng: &mut TestRng, record: Record| match rng.below(25) {
            0 => Record { offset: rng.below(5), ..record },
            1 => Record { message: rng.below(3), ..record },
            _ => record,
        };
        if rng.percent(if is_late { 10 } else { 80 }) {
            let record = Record { offset: earlier.len() * 3 / 2, message: earlier.len() };
            return Op::Send(key, garbled(rng, record));
        }
        match rng.below(16) {
            0 => Op::Subscribe,
            1..4 => Op::Assign(key),
            _ => {
                let log = earlier.iter().filter_map(|call| sent(call, key));
                let some = Vec::from_iter(log.filter(|_| rng.percent(55)));
                Op::Poll(key, some.into_iter().map(|record| garbled(rng, record)).collect())
            }
        }
    }

    fn is_update(&self) -> bool {
        matches!(self, Op::Send(..))
    }

    fn edn(&self, has_returned: bool) -> String {
        let pair = |record: &Record| format!("[{} {}]", record.offset, record.message);
        match (self, has_returned) {
            (Op::Send(key, sent), false) => format!("send :value [[:send {key} {}]]", sent.message),
            (Op::Send(key, sent), true) => format!("send :value [[:send {key} {}]]", pair(sent)),
            (Op::Poll(..), false) => "poll :value [[:poll]]".to_owned(),
            (Op::Poll(key, records), true) => {
                let pairs = String::from_iter(records.iter().map(pair));
                format!("poll :value [[:poll {{{key} [{pairs}]}}]]")
            }
            (Op::Assign(key), _) => format!("assign :value [{key}]"),
            (Op::Subscribe, _) => "subscribe :value [0 1]".to_owned(),
        }
    }

    fn anomalies(sample: &Sample<Op>, is_eventual: bool) -> Anomalies {
        let mut kinds = Kinds::new();
        let has_messages = [0, 1].map(|key| check(sample, key, is_eventual, &mut kinds));
        let is_undecided = kinds.remove(UNDECIDED) && kinds.is_empty();
        (!kinds.is_empty() || has_messages.contains(&true) && !is_undecided).then_some(kinds)
    }
}

#[test]
#[ignore = "slow"]
fn a_log_agrees_with_the_definition() {
    compare::<Op>(100_000);
}
