//! The offsets and the messages of one key.

use seedbed_support::sorting::SortByInteger;

use super::report::{Message, Report};

/// What shows that a message is in a log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    AcknowledgedSend,
    /// A send without an `ok`, of whose call a poll has returned some message.
    CommittedSend,
    Poll,
    /// A poll without an `ok`. It shows an offset, but delivers nothing.
    UnfinishedPoll,
}

/// A message at an offset.
#[derive(Clone, Copy)]
pub struct Sighting {
    /// The number of the message.
    pub id: u32,
    /// The number of the message's sends that did not fail.
    pub sends: u32,
    pub offset: Option<i64>,
    pub call: u32,
    pub source: Source,
}

impl Sighting {
    fn is_send(&self) -> bool {
        self.source < Source::Poll
    }
}

/// An offset that a call has returned.
#[derive(Clone, Copy)]
pub struct Position {
    pub offset: i64,
    pub call: u32,
}

/// What the history shows of one key.
#[derive(Default)]
pub struct Partition {
    pub sightings: Vec<Sighting>,
    /// The offsets that hold a message, ascending.
    pub offsets: Vec<Position>,
}

impl Partition {
    /// Lists the offsets, and reports those that have two messages.
    pub fn check_offsets(&mut self, messages: &[Message<'_>], report: &mut Report<'_>) {
        self.sightings.sort_by_key(|seen| (seen.offset, seen.source));
        for same in self.sightings.chunk_by(|one, next| one.offset == next.offset) {
            let Sighting { id, offset: Some(offset), call, .. } = same[0] else {
                continue;
            };
            self.offsets.push(Position { offset, call });
            if let Some(other) = same[1..].iter().find(|seen| seen.is_send() || seen.id != id) {
                let [message, rival] = [id, other.id].map(|id| messages[id as usize]);
                let why =
                    || format!("holds both message {:?} and {:?}", message.value, rival.value);
                report.offset(
                    "Inconsistent offsets",
                    (message.key, offset),
                    &why,
                    &[call, other.call],
                );
            }
        }
    }

    /// Reports unexpected, duplicate and lost messages, and frees the sightings, which are sorted
    /// by offset. Returns the committed messages that no poll has passed, each with its send.
    pub fn check_messages<'a>(
        &mut self,
        messages: &[Message<'a>],
        report: &mut Report<'_>,
    ) -> Vec<(Message<'a>, u32)> {
        let mut sightings = std::mem::take(&mut self.sightings);
        let mut unseen = Vec::new();
        let highest_poll = sightings.iter().rfind(|seen| seen.source == Source::Poll).copied();
        sightings.sort_by_integer(|seen| u64::from(seen.id));
        for same in sightings.chunk_by(|one, next| one.id == next.id) {
            let Sighting { id, sends, call, .. } = same[0];
            let message = messages[id as usize];
            let places = same.chunk_by(|one, next| one.offset == next.offset);
            let offsets =
                places.clone().filter_map(|place| Some((place[0].offset?, place[0].call)));
            if sends == 0 {
                let why = || "is polled, but nobody sent it, or its send failed".to_owned();
                report.message("Unexpected messages", message, &why, &[call]);
            } else if let (Some((first, one)), Some((extra, other))) =
                (offsets.clone().next(), offsets.clone().nth(sends as usize))
            {
                let why = || {
                    format!("is at more offsets than it was sent to, such as {first} and {extra}")
                };
                report.message("Duplicate messages", message, &why, &[one, other]);
            }
            let has_poll = |all: &[Sighting]| all.iter().any(|seen| seen.source == Source::Poll);
            let is_polled_anywhere = has_poll(same);
            for place in places {
                let send @ Sighting { offset, .. } = place[0];
                // A message that was sent once is not lost if it is polled at another offset.
                let is_anywhere = offset.is_none() || sends == 1;
                if !send.is_send() || is_anywhere && is_polled_anywhere || has_poll(place) {
                    continue;
                }
                if let Some(poll) =
                    highest_poll.filter(|it| offset.is_some() && offset <= it.offset)
                {
                    let why =
                        || "is lost: the polls have passed its offset, and none has it".into();
                    report.message("Lost messages", message, &why, &[send.call, poll.call]);
                } else {
                    unseen.push((message, send.call));
                }
            }
        }
        unseen
    }
}
