//! A log with offsets keeps each message at one offset, and consumers get the messages in order,
//! as in Jepsen's Kafka test.
//!
//! Offsets may have gaps. So an offset only counts as skipped if a send or a poll shows that it
//! holds a message. A poll may only return committed messages, so its records count whatever the
//! outcome of its call. The offsets of a send count if its call is known to have committed. The
//! sends of transactions may interleave.
//!
//! Each key is a log. The anomalies are:
//!
//! - *Inconsistent offset*: an offset holds two messages, or is given to two sends.
//! - *Duplicate message*: a message is at more offsets than it has sends.
//! - *Unexpected message*: a poll returns a message that nobody sent, or whose send failed.
//! - *Lost message*: no poll returns an acknowledged message, but one returns its offset or a later
//!   one.
//! - *Skipped offset*: a process passes over an offset that holds a message, within a poll or
//!   between two.
//! - *Poll that goes back*: a process polls an offset that is not above its previous one for that
//!   key. A *send that goes back* is the same for the offsets that its sends return.
//! - *Poll from the future*: a poll returns a message before its send is invoked.
//! - *Precommitted read*: a transaction polls its own message.
//! - *G1c*: transactions poll each other's messages in a cycle, possibly through real-time order.
//! - *Unseen message*, only under `eventual`: no poll returns an acknowledged message, although a
//!   final poll returned: one that follows all sends, and the `quiescence` event if there is one.
//!   A message counts as acknowledged once a poll has returned another of its transaction.
//!
//! A process keeps its position in the keys that an `assign` keeps, unless the event has
//! `:seek-to-beginning? true`. It may continue at any offset after a `crash` or a poll of unknown
//! outcome, in every call after a `subscribe`, and within a call in the keys of its
//! `:rebalance-log`. The polls in `info` and `fail` events show offsets and messages, but deliver
//! nothing.

mod clients;
mod cycles;
mod messages;
mod partition;
mod report;

use seedbed_support::plural::counted;

use super::definition::{Check, Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::listed;
use crate::coverage::{Coverage, Skip};
use crate::verdict::{Vacuous, Verdict};
use messages::Logs;
use report::{LogHistory, Message, Report};

pub static INVARIANT: Invariant = Invariant {
    name: "log-offsets",
    object: "kafka",
    about: "a log keeps each message at one offset, and polls return committed messages in order",
    about_eventual: "a log satisfies log-offsets, and the final polls leave no message unseen",
    implied_by: &["eventual"],
    is_eventual_implied: true,
    needs_timing: false,
    has_specification: false,
};

/// Checks the history of some logs. Unless it `is_timed`, only the calls of a session are ordered.
pub fn judge(
    history: &LogHistory,
    check: Check,
    is_timed: bool,
    coverage: &mut Coverage,
) -> Checked {
    let calls = history.calls();
    let mut report = Report::new(history);
    let mut logs = Logs::of(is_timed, &mut report);
    let mut unseen = Vec::new();
    for partition in &mut logs.partitions {
        partition.check_offsets(&logs.messages, &mut report);
        unseen.extend(partition.check_messages(&logs.messages, &mut report));
    }
    clients::check(&logs, &mut report);
    cycles::check(&logs.dependencies, is_timed, &mut report);
    let first_final = FinalReads::of(history, |op| op.sends()).first;
    let final_poll = (first_final..calls.len())
        .rfind(|call| calls[*call].returned.is_some() && calls[*call].op.polls());
    if let (Check::Eventual, Some(poll)) = (check, final_poll) {
        // A transaction of unknown outcome may commit as late as the poll that reveals it.
        let is_due = |(message, send): &mut (Message<'_>, u32)| {
            logs.revealing_polls.get(send).map(|first| *first as usize).is_none_or(|first| {
                let has_key = calls[poll].op.batches().any(|batch| batch.key == *message.key);
                calls[first].precedes(&calls[poll]) || first == poll && has_key
            })
        };
        for (message, send) in unseen.extract_if(.., is_due) {
            let why = match calls[send as usize].returned {
                Some(_) => "is acknowledged, and in no poll by the end of the final polls",
                None => {
                    "is in no poll by the end of the final polls, but another message of its \
                         transaction is"
                }
            };
            report.message("Unseen messages", message, &|| why.to_owned(), &[send, poll as u32]);
        }
    }
    let findings = report.findings;
    let offsets: usize = logs.partitions.iter().map(|partition| partition.offsets.len()).sum();
    let names = unseen.iter().map(|(message, _)| message.to_string());
    let remark = (!unseen.is_empty()).then(|| listed("Not yet polled", unseen.len(), names));
    match &remark {
        _ if !findings.is_empty() => (),
        _ if offsets == 0 => return Err(Vacuous::NoOffset),
        Some(unseen) if check == Check::Eventual => {
            let why = "no final poll shows whether all messages arrive";
            return Ok(Verdict::NotApplicable(format!("{why}. {}", unseen.trim_end_matches('.'))));
        }
        _ if !logs.has_polled_messages => return Err(Vacuous::NoMessage),
        _ => (),
    }
    coverage.add(Skip::UnpolledMessage, logs.delivered, unseen.len());
    let offsets = counted(offsets, "offset");
    let success = format!("The sends and polls agree on {offsets} and their order.");
    Ok(findings.verdict(success, Vec::from_iter(remark)))
}
