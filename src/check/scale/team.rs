//! The part of one process in a search: it expands its states in rounds, and trades successors with
//! the others. A round ends when all have taken what was sent to them, so no queue grows.
//!
//! A state at which a worker had to ask the interpreter is a *lesson*. All processes expand all
//! lessons. So each has every value, local step and mark, and draws the same conclusions from them.

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};

use crate::check::bfs::{self, Bfs, Found, Sink, Worker as _};
use crate::check::cache::Sort;
use crate::check::shared::Shared;
use crate::check::vector::StateVector;
use crate::check::worker::Worker;

use super::dictionary::{Dictionary, Foreign, News};
use super::link::{OUT_OF_STEP, Scale};
use super::sender::Sender;

/// So many blocks of states are expanded in one round.
const ROUND: usize = 512;

/// What one process tells another after a round, or a later one after a level. States are records
/// in the sender's numbers.
#[derive(Default, Serialize, Deserialize)]
struct Packet {
    news: News,
    #[serde(with = "bytes")]
    lessons: Vec<u8>,
    /// States of the next level, and those of them that may violate a property.
    #[serde(with = "bytes")]
    states: Vec<u8>,
    ahead: Vec<u8>,
    /// The sender's transitions: all so far, or in a checkpoint those of the level.
    transitions: usize,
    has_more: bool,
    has_stopped: bool,
    /// In a checkpoint: the suspects of the level itself, the states and transitions that it
    /// represents, and what its workers noted of copies.
    here: Vec<u8>,
    represented: (usize, usize),
    copies: [bool; 3],
}

impl Packet {
    fn bytes(&self) -> Vec<u8> {
        postcard::to_stdvec(self).expect("it is plain data")
    }
}

mod bytes {
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(bytes)
    }

    pub fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<u8>, D::Error> {
        <&[u8]>::deserialize(from).map(<[u8]>::to_vec)
    }
}

pub struct Team<'a> {
    pub scale: &'a Scale,
    shared: &'a Shared,
    dictionary: Dictionary,
    /// The numbers of each process, and of each file of the checkpoint.
    others: Vec<Foreign>,
    earlier: HashMap<(usize, usize), Foreign>,
    /// How many values of each table the others know, and the checkpoint.
    told: Vec<usize>,
    saved: Vec<usize>,
}

impl<'a> Team<'a> {
    pub fn new(scale: &'a Scale, shared: &'a Shared) -> Self {
        let (earlier, told, saved) = Default::default();
        let others = vec![Foreign::default(); scale.place().1];
        let dictionary = Dictionary::new(shared, scale.deciding(shared.instance.nodes()));
        Team { scale, shared, dictionary, others, earlier, told, saved }
    }

    pub fn is_alone(&self) -> bool {
        self.others.len() == 1
    }

    /// Those of some states that this process owns.
    pub fn own(&mut self, mut records: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        if !self.is_alone() {
            let ((me, all), shared) = (self.scale.place(), self.shared);
            self.dictionary.update(shared);
            records.retain(|record| self.dictionary.owner(&shared.read(record).0, all) == me);
        }
        records
    }

    /// These states, and those that the other processes name.
    pub fn union(&mut self, mut records: HashSet<Vec<u8>>) -> HashSet<Vec<u8>> {
        if self.is_alone() {
            return records;
        }
        let states: Vec<u8> = records.iter().flatten().copied().collect();
        let packets =
            self.others.iter().map(|_| Packet { states: states.clone(), ..Packet::default() });
        for (from, packet) in self.trade(packets.collect()) {
            let keep = |_: &Dictionary, _: &StateVector, record: &[u8]| {
                records.insert(record.to_vec());
            };
            self.dictionary.translate(self.shared, (&mut self.others[from], &packet.states), keep);
        }
        records
    }

    /// Sends each process its packet with the new values, and returns those of the others.
    fn trade(&mut self, packets: Vec<Packet>) -> Vec<(usize, Packet)> {
        self.dictionary.update(self.shared);
        let (me, news) = (self.scale.place().0, self.dictionary.news(self.shared, &mut self.told));
        let written = |(to, packet): (usize, Packet)| match to == me {
            true => Vec::new(),
            false => Packet { news: news.clone(), ..packet }.bytes(),
        };
        let received = self.scale.exchange(packets.into_iter().enumerate().map(written).collect());
        let read = |(from, bytes): (usize, Vec<u8>)| {
            let packet = postcard::from_bytes::<Packet>(&bytes);
            let packet = packet.map_err(|_| self.scale.fail(OUT_OF_STEP.to_owned())).ok()?;
            self.others[from].learn(&packet.news);
            Some((from, packet))
        };
        received.into_iter().enumerate().filter(|it| it.0 != me).filter_map(read).collect()
    }

    /// Expands the last level, or takes the next one from the checkpoint.
    pub fn expand(&mut self, bfs: &Bfs, workers: &mut [Worker<'a>]) -> Found {
        if self.is_alone() && self.scale.checkpoint.is_none() || bfs.is_too_deep() {
            return bfs.expand(workers);
        }
        let blocks = bfs.blocks();
        let found = self.resumed(bfs, &mut workers[0]).unwrap_or_else(|| {
            let before = (bfs.met().transitions, represented(workers));
            let (found, lessons) = self.in_rounds(bfs, workers, &blocks);
            self.save(bfs, workers, (&found, lessons), before);
            found
        });
        self.scale.failure().inspect(|why| bfs.stop_at((*why).clone()));
        self.dictionary.doubt.inspect(|why| bfs.distrust((*why).to_owned()));
        found
    }

    /// Also returns the lessons of this process.
    fn in_rounds(
        &mut self,
        bfs: &Bfs,
        workers: &mut [Worker<'a>],
        blocks: &[bfs::Block],
    ) -> (Found, Vec<u8>) {
        let (mut found, mut all_lessons, mut rounds) =
            (Found::default(), Vec::new(), blocks.chunks(ROUND));
        loop {
            let place = self.scale.place();
            let sender = |worker| Sender::new(worker, place, &self.dictionary);
            let mut senders: Vec<_> = workers.iter_mut().map(sender).collect();
            found.extend(bfs.expand_blocks(&mut senders, rounds.next().unwrap_or_default()));
            bfs.count(senders.iter().map(|it| it.post.sent).sum());
            let lessons: Vec<u8> = senders.iter().flat_map(|it| &it.lessons).copied().collect();
            let (transitions, has_more) = (bfs.met().transitions, rounds.len() > 0);
            let has_stopped = bfs.has_stopped() || self.dictionary.doubt.is_some();
            let packet = |to: usize| {
                let [states, ahead] = [0, 1].map(|n| {
                    Vec::from_iter(senders.iter().map(|it| &it.post.out[to][n][..])).concat()
                });
                Packet {
                    lessons: lessons.clone(),
                    states,
                    ahead,
                    transitions,
                    has_more,
                    has_stopped,
                    ..Packet::default()
                }
            };
            let packets = self.trade((0..place.1).map(packet).collect());
            all_lessons.extend(lessons);
            for (from, packet) in &packets {
                learn(
                    &mut self.dictionary,
                    (&mut self.others[*from], &packet.lessons),
                    &mut workers[0],
                );
            }
            self.dictionary.update(self.shared);
            for (from, packet) in &packets {
                take(
                    &mut self.dictionary,
                    self.shared,
                    (&mut self.others[*from], packet),
                    None,
                    (bfs, &mut found),
                );
            }
            let others = || packets.iter().map(|(_, packet)| packet);
            let has_stopped = bfs
                .stops_at(transitions + others().map(|it| it.transitions).sum::<usize>())
                || has_stopped
                || others().any(|it| it.has_stopped)
                || self.scale.failure().is_some();
            if has_stopped || !has_more && !others().any(|it| it.has_more) {
                bfs.end_level();
                return (found, all_lessons);
            }
        }
    }

    /// Saves a level, if it is whole in all processes.
    fn save(
        &mut self,
        bfs: &Bfs,
        workers: &[Worker<'_>],
        (found, lessons): (&Found, Vec<u8>),
        before: (usize, (usize, usize)),
    ) {
        let Some(checkpoint) = &self.scale.checkpoint else { return };
        let is_whole = self.scale.all(!bfs.has_stopped() && self.dictionary.doubt.is_none());
        if is_whole.contains(&false) || self.scale.failure().is_some() {
            return;
        }
        let now = represented(workers);
        let packet = Packet {
            news: self.dictionary.news(self.shared, &mut self.saved),
            lessons,
            ahead: found.ahead.concat(),
            here: found.here.iter().flat_map(|it| &it.1).copied().collect(),
            transitions: bfs.met().transitions - before.0,
            represented: (now.0 - before.1.0, now.1 - before.1.1),
            copies: copies(workers),
            ..Packet::default()
        };
        let states = bfs.newest(ROUND).map(|states| Packet { states, ..Packet::default() });
        let frames = std::iter::once(packet).chain(states).map(|packet| packet.bytes());
        let saved = checkpoint.borrow_mut().write(frames);
        self.scale.all(saved.err()).into_iter().flatten().for_each(|why| self.scale.fail(why));
    }

    /// The next level of the checkpoint, if it has one. The lessons of all files come first.
    fn resumed(&mut self, bfs: &Bfs, worker: &mut Worker<'_>) -> Option<Found> {
        let mut checkpoint = self.scale.checkpoint.as_ref()?.borrow_mut();
        let ((me, all), frames, mut found) =
            (self.scale.place(), checkpoint.next_level()?, Found::default());
        for is_lesson in [true, false] {
            self.dictionary.update(self.shared);
            for frame in frames.iter().filter(|it| it.is_first || !is_lesson) {
                let bytes = checkpoint.read(frame).map_err(|why| self.scale.fail(why)).ok();
                let Some(packet) = bytes.and_then(|it| postcard::from_bytes::<Packet>(&it).ok())
                else {
                    self.scale.fail(OUT_OF_STEP.to_owned());
                    return Some(found);
                };
                let from = self.earlier.entry((frame.run, frame.process)).or_default();
                if is_lesson {
                    from.learn(&packet.news);
                    learn(&mut self.dictionary, (from, &packet.lessons), worker);
                    continue;
                }
                take(
                    &mut self.dictionary,
                    self.shared,
                    (from, &packet),
                    Some((me, all)),
                    (bfs, &mut found),
                );
                if frame.process % all == me {
                    bfs.count(packet.transitions);
                    worker.adopt(packet.represented, packet.copies);
                }
            }
        }
        bfs.end_level();
        Some(found)
    }
}

pub fn represented(workers: &[Worker<'_>]) -> (usize, usize) {
    workers.iter().fold((0, 0), |all, it| (all.0 + it.represented.0, all.1 + it.represented.1))
}

/// Whether a resend was not kept, a message stood, and a state was given up.
pub fn copies(workers: &[Worker<'_>]) -> [bool; 3] {
    let notes = |it: &Worker<'_>| it.next.copies.notes();
    std::array::from_fn(|n| workers.iter().any(|worker| notes(worker)[n]))
}

/// Expands the lessons of another process.
fn learn(dictionary: &mut Dictionary, lessons: (&mut Foreign, &[u8]), worker: &mut Worker<'_>) {
    let shared = worker.next.records.names.shared;
    dictionary.update(shared);
    dictionary.translate(shared, lessons, |_, _, record| _ = worker.expand(record, &mut Nowhere));
}

/// Keeps the states of a packet; if they are for any process, those that this one owns.
fn take(
    dictionary: &mut Dictionary,
    shared: &Shared,
    (from, packet): (&mut Foreign, &Packet),
    place: Option<(usize, usize)>,
    (bfs, found): (&Bfs, &mut Found),
) {
    let mut each = |records: &[u8], keep: &mut dyn FnMut(&[u8])| {
        dictionary.translate(shared, (from, records), |dictionary, state, record| {
            if place.is_none_or(|(me, all)| dictionary.owner(state, all) == me) {
                keep(record);
            }
        });
    };
    bfs.add(|keep| each(&packet.states, keep));
    each(&packet.ahead, &mut |record| found.ahead.push(record.to_vec()));
    each(&packet.here, &mut |record| found.here.push((0, record.to_vec())));
}

struct Nowhere;

impl Sink<Sort> for Nowhere {
    fn take(&mut self, _: &[u8], _: Sort) {}
}
