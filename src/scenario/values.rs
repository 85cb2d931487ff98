//! Interning tables, which map the values of a protocol to ids and back.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;
use std::mem::discriminant;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use crate::protocol::{Checkable, Effect, Input, Protocol, StepBuffer, notes};
use crate::world::{self, DigestMap, Disk, Monitors, Msg, Op, Ret, Timer, digest_of};

use super::{Event, Node, Watch};

/// A new value is compared with this many of the most recently interned values.
const LATEST: u32 = 8;

/// The numbers of values by their digests.
type Numbers = DigestMap<u64, u32>;

/// What a table knows of its values without their type, so that it is compiled once.
struct Index {
    numbers: RwLock<Numbers>,
    words: Option<RwLock<HashMap<u32, Arc<str>>>>,
    /// Whether new values are examined for a disagreement.
    is_audited: bool,
    disagreement: OnceLock<String>,
}

/// A value that may be new, as an [`Index`] sees it.
trait Candidate {
    /// Whether it equals the value with this number.
    fn equals(&self, number: u32) -> bool;
    /// The value.
    fn shown(&self) -> &dyn Debug;
    /// How many values there are.
    fn count(&self) -> u32;
    /// The value with this number and its digest, if it is there already.
    fn other(&self, number: u32) -> Option<(&dyn Debug, u64)>;
    /// Gives it the next number, which is the count of values.
    fn add(&mut self) -> u32;
}

impl Index {
    fn new(has_order: bool) -> Index {
        let words = has_order.then(RwLock::default);
        Index { numbers: RwLock::default(), words, is_audited: true, disagreement: OnceLock::new() }
    }

    /// The number of a value with this digest.
    fn number(&self, digest: u64, value: &mut dyn Candidate) -> u32 {
        let numbers = self.numbers.read().unwrap_or_else(PoisonError::into_inner);
        if let Ok(number) = find(&numbers, digest, value) {
            return number;
        }
        drop(numbers);
        let mut numbers = self.numbers.write().unwrap_or_else(PoisonError::into_inner);
        // Another thread may have been faster.
        find(&numbers, digest, value).unwrap_or_else(|key| {
            if self.is_audited {
                self.doubt(digest, value);
            }
            let number = value.add();
            numbers.insert(key, number);
            number
        })
    }

    /// Compares a new value with the latest ones. If it equals one of them, `Eq` and `Hash`
    /// disagree. If it only has the same `Debug` output, no trace can tell the two apart.
    fn doubt(&self, digest: u64, value: &dyn Candidate) {
        let count = value.count();
        let shown = self.words.is_some().then(|| format!("{:?}", value.shown()));
        for number in count.saturating_sub(LATEST)..count {
            let Some((other, others_digest)) = value.other(number) else { continue };
            let is_equal = value.equals(number);
            let looks_same = || shown.as_ref().is_some_and(|it| **it == *self.words(number, other));
            if is_equal && others_digest != digest {
                let what = format!("`Eq` and `Hash` disagree: two hashes for {:?}", value.shown());
                let _ = self.disagreement.set(what);
            } else if !is_equal && looks_same() {
                let what = format!("two unequal values are both shown as {:?}", value.shown());
                let _ = self.disagreement.set(what);
            }
        }
    }

    /// The words of the value with this number, which are made once.
    fn words(&self, number: u32, value: &dyn Debug) -> Arc<str> {
        let words = self.words.as_ref().expect("values of this sort have no order");
        if let Some(known) = words.read().unwrap_or_else(PoisonError::into_inner).get(&number) {
            return Arc::clone(known);
        }
        let made: Arc<str> = format!("{value:?}").into();
        let mut words = words.write().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(words.entry(number).or_insert(made))
    }
}

/// The id of the equal value, or else the key under which to insert a new one. Values with the same
/// digest are stored under consecutive keys, starting at the digest.
fn find(numbers: &Numbers, digest: u64, value: &dyn Candidate) -> Result<u32, u64> {
    let mut key = digest;
    while let Some(number) = numbers.get(&key) {
        if value.equals(*number) {
            return Ok(*number);
        }
        key = key.wrapping_add(1);
    }
    Err(key)
}

/// A value, with the digest of what it is.
struct Kept {
    digest: u64,
    /// Its type is erased, so that the concurrent vector is compiled once, not for each type.
    value: Box<dyn Any + Send + Sync>,
}

impl Kept {
    fn value<T: Any>(&self) -> &T {
        self.value.downcast_ref().expect("a table has values of one type")
    }
}

/// The values of one type, by id. They are only ever added, and can be read meanwhile.
pub(super) struct Table<T> {
    kept: boxcar::Vec<Kept>,
    index: Index,
    values: PhantomData<T>,
}

impl<T: Any> Table<T> {
    /// No values yet. Those of some sorts have an order.
    pub(super) fn new(has_order: bool) -> Self {
        let index = Index::new(has_order);
        Table { kept: boxcar::Vec::new(), index, values: PhantomData }
    }

    /// A value.
    pub(super) fn get(&self, number: u32) -> &T {
        self.kept[number as usize].value()
    }

    /// What digest a value has.
    pub(super) fn digest(&self, number: u32) -> u64 {
        self.kept[number as usize].digest
    }

    /// Whether new values are examined for a disagreement of `Eq`, `Hash` and `Debug`.
    pub(super) fn is_audited(&self) -> bool {
        self.index.is_audited
    }

    /// Whether two values are the same variant. Those of a type without variants all are.
    pub(super) fn same_variant(&self, one: u32, other: u32) -> bool {
        discriminant(self.get(one)) == discriminant(self.get(other))
    }
}

impl<T: Any + Debug> Table<T> {
    /// Compares two values by their `Debug` output in natural order, in which digits compare as
    /// numbers. So no type needs `Ord`, and the order is the one that the reader of a trace
    /// expects.
    ///
    /// # Panics
    /// If the table has no order.
    pub(super) fn compare(&self, one: u32, other: u32) -> Ordering {
        let words = |number| self.index.words(number, self.get(number));
        by_words(&words(one), &words(other))
    }
}

/// Orders words; a run of digits is a number.
fn by_words(one: &str, other: &str) -> Ordering {
    let digits = |text: &[u8]| text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (mut one, mut other) = (one.as_bytes(), other.as_bytes());
    loop {
        let (n, m) = (digits(one), digits(other));
        if n > 0 && m > 0 {
            let order = n.cmp(&m).then_with(|| one[..n].cmp(&other[..m]));
            if order.is_ne() {
                return order;
            }
            (one, other) = (&one[n..], &other[m..]);
            continue;
        }
        match (one.split_first(), other.split_first()) {
            (Some((a, rest)), Some((b, more))) if a == b => (one, other) = (rest, more),
            (a, b) => return a.map(|(a, _)| a).cmp(&b.map(|(b, _)| b)),
        }
    }
}

impl<T: Any + Eq + Hash + Debug + Send + Sync> Table<T> {
    /// The number of a value: equal ones have the same.
    pub(super) fn number(&self, value: T) -> u32 {
        let digest = digest_of(&value);
        self.index.number(digest, &mut New { table: self, digest, value: Some(value) })
    }

    /// A number that no other value has, not even an equal one. The value has no digest.
    fn fresh_number(&self, value: T) -> u32 {
        New { table: self, digest: 0, value: Some(value) }.add()
    }
}

/// A value that may be new to a table.
struct New<'a, T> {
    table: &'a Table<T>,
    digest: u64,
    /// It is there until it is added.
    value: Option<T>,
}

impl<T: Any + Eq + Debug + Send + Sync> Candidate for New<'_, T> {
    fn equals(&self, number: u32) -> bool {
        self.value.as_ref() == Some(self.table.get(number))
    }

    fn shown(&self) -> &dyn Debug {
        self.value.as_ref().expect("it is not added yet")
    }

    fn count(&self) -> u32 {
        self.table.kept.count() as u32
    }

    fn other(&self, number: u32) -> Option<(&dyn Debug, u64)> {
        let kept = self.table.kept.get(number as usize)?;
        Some((kept.value::<T>(), kept.digest))
    }

    fn add(&mut self) -> u32 {
        let value = Box::new(self.value.take().expect("it is added once"));
        let number = self.table.kept.push(Kept { digest: self.digest, value });
        u32::try_from(number).expect("fewer values than numbers")
    }
}

/// The states of nodes, where they can be copied and compared.
pub(super) trait States<P>: Send + Sync {
    /// A state.
    fn state(&self, number: u32) -> &P;
    /// A copy of it.
    fn copy(&self, number: u32) -> P;
    /// The number of a state.
    fn keep(&self, state: P) -> u32;
    /// Interns a copy of a borrowed state.
    fn adopt(&self, state: &P) -> u32;
    /// What digest a state has.
    fn state_digest(&self, number: u32) -> u64;
    /// What the type disagrees about.
    fn disagreement(&self) -> Option<&String>;
}

impl<P: Checkable> States<P> for Table<P> {
    fn state(&self, number: u32) -> &P {
        self.get(number)
    }

    fn copy(&self, number: u32) -> P {
        self.get(number).clone()
    }

    fn keep(&self, state: P) -> u32 {
        self.number(state)
    }

    fn adopt(&self, state: &P) -> u32 {
        self.number(state.clone())
    }

    fn state_digest(&self, number: u32) -> u64 {
        self.digest(number)
    }

    fn disagreement(&self) -> Option<&String> {
        self.index.disagreement.get()
    }
}

/// Ids from here on belong to the messages of a simulated run, which are not deduplicated. Below
/// it, equal messages have equal ids.
const SENT: u32 = 1 << 31;

/// Gives a message of a simulated run a fresh id, even if an equal message has one: the lookup
/// would take longer than the rest of the step.
#[inline]
pub(super) fn number_sent<M>(sent: &mut Vec<M>, msg: M) -> u32 {
    let number = u32::try_from(sent.len()).expect("fewer messages than numbers");
    sent.push(msg);
    SENT + number
}

/// The monitors of a scenario, in the order of its properties that have one.
pub(super) type Watches<P> = Vec<Box<dyn Watch<P>>>;

/// All values of a protocol.
pub(super) struct Values<P: Protocol> {
    states: Option<Box<dyn States<P>>>,
    pub(super) msgs: Table<P::Msg>,
    /// What the running system sent that had these values, if it has ended.
    pub(super) sent: OnceLock<Vec<P::Msg>>,
    pub(super) timers: Table<P::Timer>,
    pub(super) disks: Table<P::Disk>,
    pub(super) ops: Table<P::Op>,
    pub(super) rets: Table<P::Ret>,
    pub(super) monitors: Table<Watches<P>>,
}

impl<P: Protocol> Values<P> {
    /// No values yet, but for the empty disk. States can't be copied and compared.
    pub(super) fn without_states() -> Self {
        let disks = Table::new(false);
        assert_eq!(Disk(disks.number(P::Disk::default())), Disk::EMPTY);
        Values {
            states: None,
            msgs: Table::new(true),
            sent: OnceLock::new(),
            timers: Table::new(true),
            disks,
            ops: Table::new(false),
            rets: Table::new(false),
            monitors: Table::new(false),
        }
    }

    /// Empty tables, including one for states, which can be cloned and compared.
    pub(super) fn of_states() -> Self
    where
        P: Checkable,
    {
        Values { states: Some(Box::new(Table::<P>::new(false))), ..Values::without_states() }
    }

    /// Sets whether the values of a running system are examined for a disagreement.
    pub(super) fn set_audited(&mut self, is_audited: bool) {
        let Values { msgs, timers, disks, ops, rets, .. } = self;
        for index in
            [&mut msgs.index, &mut timers.index, &mut disks.index, &mut ops.index, &mut rets.index]
        {
            index.is_audited = is_audited;
        }
    }

    /// Whether states can be copied and compared.
    pub(super) fn keeps_states(&self) -> bool {
        self.states.is_some()
    }

    /// The states.
    ///
    /// # Panics
    /// If they can't be copied and compared.
    pub(super) fn states(&self) -> &dyn States<P> {
        self.states.as_deref().expect("a protocol whose states can't be compared is only simulated")
    }

    /// A message, which a running system may have sent.
    #[inline]
    pub(super) fn msg<'a>(&'a self, sent: &'a [P::Msg], number: u32) -> &'a P::Msg {
        match number.checked_sub(SENT) {
            Some(number) => &sent[number as usize],
            None => self.msgs.get(number),
        }
    }

    /// An input with its values.
    ///
    /// # Panics
    /// If it is a boot, which is no input to a protocol.
    #[inline]
    pub(super) fn input(&self, sent: &[P::Msg], input: world::Input) -> Input<P> {
        match input {
            world::Input::Recv(from, msg) => Input::Recv(from, self.msg(sent, msg.0).clone()),
            world::Input::Fired(timer) => Input::Fired(self.timers.get(timer.0).clone()),
            world::Input::Call(call, op) => Input::Call(call, self.ops.get(op.0).clone()),
            world::Input::Cancel(call) => Input::Cancel(call),
            world::Input::Boot => unreachable!("a node boots by a function of its own"),
        }
    }

    /// An effect in numbers; `msg` numbers what it sends.
    #[inline]
    pub(super) fn effect(
        &self,
        effect: Effect<P>,
        finds_equal_disks: bool,
        msg: &mut impl FnMut(P::Msg) -> u32,
    ) -> world::Effect {
        let ret = |ret: P::Ret| Ret(self.rets.number(ret));
        match effect {
            Effect::Save(disk) if finds_equal_disks => {
                world::Effect::Save(Disk(self.disks.number(disk)))
            }
            Effect::Save(disk) => world::Effect::Save(Disk(self.disks.fresh_number(disk))),
            Effect::Sync => world::Effect::Sync,
            Effect::Send(to, sent) => world::Effect::Send(to, Msg(msg(sent))),
            Effect::Arm(timer, delay) => {
                world::Effect::Arm(Timer(self.timers.number(timer)), delay)
            }
            Effect::Disarm(timer) => world::Effect::Disarm(Timer(self.timers.number(timer))),
            Effect::Item(call, item) => world::Effect::Item(call, ret(item)),
            Effect::Reply(call, outcome) => world::Effect::Reply(call, outcome.map(ret)),
            Effect::Mark(mark) => world::Effect::Mark(mark),
        }
    }

    /// Moves the effects of a step from a protocol's context to a world's, in numbers.
    #[inline]
    pub(super) fn take_effects(
        &self,
        from: &mut StepBuffer<P>,
        to: &mut world::Context,
        finds_equal_disks: bool,
        mut msg: impl FnMut(P::Msg) -> u32,
    ) {
        if const { std::mem::needs_drop::<P::Msg>() } {
            for effect in from.effects.drain(..) {
                to.effects.push(self.effect(effect, finds_equal_disks, &mut msg));
            }
        } else {
            for effect in &from.effects {
                match effect {
                    // Most effects are messages, and to copy a small one is quicker than to move
                    // the whole effect.
                    Effect::Send(node, sent) => {
                        to.effects.push(world::Effect::Send(*node, Msg(msg(sent.clone()))));
                    }
                    _ => to.effects.push(self.effect(effect.clone(), finds_equal_disks, &mut msg)),
                }
            }
            from.effects.clear();
        }
    }

    /// Tells monitors what happened, and returns the first that saw something broken, by its place
    /// among them.
    #[inline]
    pub(super) fn tell(
        &self,
        cfg: &P::Config,
        monitors: &mut Watches<P>,
        sent: &[P::Msg],
        events: &[world::Event],
        node: Option<&Node<'_, P>>,
    ) -> Option<(usize, String)> {
        let mut broken = None;
        for event in events {
            let end;
            let event = match *event {
                world::Event::Called(call, node, Op(op)) => {
                    Event::Called(call, node, self.ops.get(op))
                }
                world::Event::Item(call, Ret(ret)) => Event::Item(call, self.rets.get(ret)),
                world::Event::Ended(call, outcome) => {
                    end = outcome.map(|ret| self.rets.get(ret.0).clone());
                    Event::Ended(call, &end)
                }
                world::Event::Marked(node, mark) => Event::Marked(node, mark),
                world::Event::Sent(from, to, Msg(msg)) => {
                    Event::Sent(from, to, self.msg(sent, msg))
                }
                world::Event::Booted(node) => Event::Booted(node),
                world::Event::Crashed(node) => Event::Crashed(node),
            };
            for (n, monitor) in monitors.iter_mut().enumerate() {
                if let Err(reason) = monitor.watch(cfg, &event, node) {
                    notes::monitor(n, &reason);
                    broken.get_or_insert((n, reason));
                }
            }
        }
        monitors.iter_mut().for_each(|monitor| monitor.finish_step());
        broken
    }

    /// The number of some monitors' states.
    pub(super) fn monitors(&self, monitors: Watches<P>) -> Monitors {
        Monitors(self.monitors.number(monitors))
    }

    /// What the protocol's types disagree about.
    pub(super) fn disagreement(&self) -> Option<String> {
        let of_states = self.states.as_ref().and_then(|states| states.disagreement());
        let found = of_states.or_else(|| self.msgs.index.disagreement.get());
        found.or_else(|| self.timers.index.disagreement.get()).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_words_count_as_numbers() {
        let mut words = ["Write(10)", "Read", "Write(9, 2)", "Write(9)", "Ask(p10#1)", "Ask(p9#1)"];
        words.sort_by(|one, other| by_words(one, other));
        let expected = ["Ask(p9#1)", "Ask(p10#1)", "Read", "Write(9)", "Write(9, 2)", "Write(10)"];
        assert_eq!(words, expected);
    }

    #[test]
    fn variants_are_told_apart_and_contents_are_not() {
        let values = Table::new(false);
        let [one, two, none] = [Some(1), Some(2), None].map(|value| values.number(value));
        assert!(values.same_variant(one, two));
        assert!(!values.same_variant(one, none));
    }
}
