//! Follows each process through its calls: its sends go forward, and its polls leave nothing out.

use std::collections::BTreeMap;

use seedbed_histories::history::Outcome;
use seedbed_histories::object::log::{Atom, Op, Step};
use seedbed_support::small::SmallSet;

use super::messages::{Logs, sends};
use super::partition::Position;
use super::report::Report;

/// The last offset of each key, by the number of the key.
type Positions = BTreeMap<u32, Position>;

/// The state of a process.
#[derive(Default)]
struct Client {
    sent: Positions,
    /// The last offset that the process has polled from each key. The map is empty while the
    /// process is subscribed, because its group may move it between any two calls.
    polled: Positions,
    is_subscribed: bool,
}

/// Reports the sends and polls that go back, and the polls that skip a message.
pub fn check(logs: &Logs<'_>, report: &mut Report<'_>) {
    let mut clients: BTreeMap<u32, Client> = BTreeMap::new();
    let first_failed = report.history.calls().len() as u32;
    let mut failed = (first_failed..report.size()).peekable();
    let mut others = (0..first_failed).peekable();
    loop {
        let invoked = |call: Option<&u32>| call.map_or(u64::MAX, |it| report.call(*it).0.invoked);
        let is_failed_next = invoked(failed.peek()) < invoked(others.peek());
        let Some(index) = (if is_failed_next { failed.next() } else { others.next() }) else {
            return;
        };
        let client = clients.entry(report.call(index).0.process).or_default();
        client.follow(index, logs, report);
    }
}

impl Client {
    fn follow(&mut self, index: u32, logs: &Logs<'_>, report: &mut Report<'_>) {
        let (call, outcome) = report.call(index);
        if logs.has_committed.get(index as usize) == Some(&true) {
            self.follow_sends(index, logs, report);
        }
        let reached = self.follow_polls(index, logs, report);
        match (&call.op, outcome) {
            // A transaction that aborts goes back to where it began.
            (_, Outcome::Failed) | (Op::Debug, _) => (),
            (Op::Steps(_), Outcome::Ok) if !self.is_subscribed => self.polled.extend(reached),
            (Op::Steps(_), _) if !call.op.polls() => (),
            (Op::Assign { keys, seeks }, Outcome::Ok) => {
                let kept = SmallSet::from_iter(keys.iter().filter_map(|key| logs.keys.find(&key)));
                self.polled.retain(|key, _| !seeks && kept.contains(key));
                self.is_subscribed = false;
            }
            (op, _) => {
                self.polled.clear();
                self.is_subscribed |= matches!(op, Op::Subscribe(_));
            }
        }
    }

    fn follow_sends(&mut self, call: u32, logs: &Logs<'_>, report: &mut Report<'_>) {
        for (message, offset) in sends(&report.call(call).0.op) {
            let Some((offset, key)) = offset.zip(logs.keys.find(&message.key)) else { continue };
            let last = self.sent.insert(key, Position { offset, call });
            if let Some(last) = last.filter(|last| offset <= last.offset) {
                let why =
                    || format!("is given to a process that already got offset {}", last.offset);
                report.offset(
                    "Sends that go back",
                    (message.key, offset),
                    &why,
                    &[last.call, call],
                );
            }
        }
    }

    /// Returns the positions that the polls of a call have reached.
    fn follow_polls(&self, call: u32, logs: &Logs<'_>, report: &mut Report<'_>) -> Positions {
        let op = &report.call(call).0.op;
        let moved = if let [.., Step::Rebalance(keys)] = op.steps() { &**keys } else { &[] };
        let mut reached = Positions::new();
        for batch in op.batches() {
            let Some(key) = logs.keys.find(&&batch.key) else { continue };
            let known = &logs.partitions[key as usize].offsets;
            let is_moved = moved.contains(&batch.key);
            let mut last = reached.get(&key).or_else(|| self.polled.get(&key)).copied();
            for (offset, _) in batch.records.iter() {
                let next = Position { offset, call };
                if let Some(last) = last.replace(next).filter(|_| !is_moved) {
                    check_successor(&batch.key, known, [last, next], report);
                }
            }
            reached.extend(last.map(|last| (key, last)));
        }
        reached
    }
}

/// Reports a consumer that does not get the successor of its last offset among the `known` ones.
fn check_successor(
    key: &Atom,
    known: &[Position],
    [last, next]: [Position; 2],
    report: &mut Report<'_>,
) {
    if next.offset <= last.offset {
        let why = || format!("is polled after offset {} by the same process", last.offset);
        report.offset("Polls that go back", (key, next.offset), &why, &[last.call, next.call]);
    } else if next.offset - 1 > last.offset {
        let successor = known[known.partition_point(|known| known.offset <= last.offset)];
        if successor.offset < next.offset {
            let why = || {
                format!(
                    "is skipped: a process polls offset {}, and then {}",
                    last.offset, next.offset
                )
            };
            let calls = [last.call, next.call, successor.call];
            report.offset("Skipped offsets", (key, successor.offset), &why, &calls);
        }
    }
}
