//! The histories of several keys as one history, of an object that has an instance for each key.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use seedbed_histories::edn::{self, Form};
use seedbed_histories::history::Call;
use seedbed_histories::object::Visit;
use seedbed_support::interner::Interner;
use seedbed_support::small::by_insertion;
use seedbed_support::sorting::SortByInteger;

use super::keyed_states::KeyedStates;
use super::numbered::{INITIAL, NumberedHistory, TimedOp};
use super::{Contract, NumberedCall, Shown, Span, States, Subject};

/// The history of one key.
struct Key<'a> {
    /// The key in EDN.
    text: &'a str,
    /// The name of the key as a part of the object, as `kv` would name it.
    name: String,
    subject: &'a dyn Subject,
}

/// A call in the history of its key.
#[derive(Clone, Copy)]
struct Origin {
    key: usize,
    place: usize,
}

/// The calls on several keys, ordered by invocation.
pub(crate) struct Keyed<'a> {
    keys: Vec<Key<'a>>,
    calls: Vec<Origin>,
    numbering: OnceLock<Numbering>,
    visits: OnceLock<Vec<Option<Visit>>>,
}

/// The values of all keys, numbered one key after the other. The initial values share a number.
struct Numbering {
    history: NumberedHistory,
    /// For each key, what is added to the numbers of its values.
    offsets: Vec<u32>,
}

/// A key without its quotes, if it is a string.
fn unquoted(text: &str) -> String {
    match edn::parse(0, text) {
        Ok(Form::String(name)) => name,
        _ => text.to_owned(),
    }
}

impl<'a> Keyed<'a> {
    /// Merges the histories of some keys, which are given in EDN. All have the same clock.
    pub fn new(histories: &[(&'a str, &'a dyn Subject)]) -> Self {
        // The number 1 and the string "1" are different keys.
        let names: BTreeSet<_> = by_insertion(histories.iter().map(|(text, _)| unquoted(text)));
        let needs_quotes = names.len() < histories.len();
        let mut keys = Vec::new();
        let mut calls = Vec::new();
        for &(text, subject) in histories {
            calls.extend((0..subject.size()).map(|place| Origin { key: keys.len(), place }));
            let name = if needs_quotes { text.to_owned() } else { unquoted(text) };
            keys.push(Key { text, name, subject });
        }
        calls.sort_by_integer(|call| keys[call.key].subject.span(call.place).invoked);
        Keyed { keys, calls, numbering: OnceLock::new(), visits: OnceLock::new() }
    }

    /// The history of a call's key, and the call's index there.
    fn origin(&self, place: usize) -> (&Key<'a>, usize) {
        let call = self.calls[place];
        (&self.keys[call.key], call.place)
    }

    fn numbering(&self) -> &Numbering {
        self.numbering.get_or_init(|| {
            let kind = self.keys[0].subject.numbered().kind;
            let mut history = NumberedHistory::new(kind, self.calls.len());
            let mut offsets = Vec::new();
            for key in &self.keys {
                offsets.push(history.values as u32);
                history.values += key.subject.numbered().values;
            }
            let has_parts = Vec::from_iter(self.keys.iter().map(Key::has_parts));
            for &Origin { key, place } in &self.calls {
                let number = |value| if value == INITIAL { INITIAL } else { offsets[key] + value };
                let call = self.keys[key].subject.numbered().calls[place];
                let part = match has_parts[key] {
                    true => self.keys[key].inner_part(place),
                    false => Some(self.keys[key].name.clone()),
                };
                history.push(TimedOp { op: call.op.map(number), ..call }, part);
            }
            Numbering { history, offsets }
        })
    }

    /// The visit of each call. A holder gets another number on each key, because it is inside the
    /// critical section of each key separately.
    fn visits(&self) -> &[Option<Visit>] {
        self.visits.get_or_init(|| {
            let mut holders = Interner::new(0);
            let visit = |call: &Origin| {
                let visit = self.keys[call.key].subject.contract(call.place, true).visit?;
                Some(Visit { who: Some(holders.id((call.key, visit.who))), ..visit })
            };
            self.calls.iter().map(visit).collect()
        })
    }
}

impl Key<'_> {
    /// Whether the object of this key has parts of its own, such as the elements of a set.
    fn has_parts(&self) -> bool {
        let history = self.subject.numbered();
        let is_inner = |place| history.part_of(place).is_some() && !self.is_named_by(place);
        (0..history.calls.len()).any(is_inner)
    }

    /// The name of the part within this key that a call touches, if it touches only one.
    fn inner_part(&self, place: usize) -> Option<String> {
        let history = self.subject.numbered();
        Some(format!("{}/{}", self.name, history.part_name(history.part_of(place)?)))
    }

    /// Whether the operation of a call has the key in it, as those of `kv` do.
    fn is_named_by(&self, place: usize) -> bool {
        let history = self.subject.numbered();
        history.part_of(place).is_some_and(|part| *history.part_name(part) == self.name)
    }
}

impl Subject for Keyed<'_> {
    fn size(&self) -> usize {
        self.calls.len()
    }

    fn span(&self, place: usize) -> Span {
        let (key, place) = self.origin(place);
        key.subject.span(place)
    }

    fn call(&self, place: usize) -> Call<(), ()> {
        let (key, place) = self.origin(place);
        key.subject.call(place)
    }

    fn shown(&self, place: usize) -> Shown {
        let (key, place) = self.origin(place);
        let mut call = key.subject.shown(place);
        if !key.is_named_by(place) {
            call.op = format!("{} on key {}", call.op, key.text);
        }
        call
    }

    fn numbered(&self) -> &NumberedHistory {
        &self.numbering().history
    }

    fn word(&self, value: u32) -> String {
        let offsets = &self.numbering().offsets;
        let key = offsets.partition_point(|offset| *offset <= value) - 1;
        let word = self.keys[key].subject.word(value - offsets[key]);
        if value == INITIAL && self.keys.iter().any(|key| key.subject.word(INITIAL) != word) {
            return "the initial value".to_owned();
        }
        word
    }

    fn contract(&self, place: usize, heard: bool) -> Contract {
        let visit = self.visits()[place];
        let (key, place) = self.origin(place);
        let own = key.subject.contract(place, heard);
        let about = own.about.map(|value| format!("{} {value}", key.text));
        Contract { about, visit, depends_on_others: own.depends_on_others }
    }

    fn unexplained(&self, _places: &[usize]) -> Option<usize> {
        None
    }

    fn prepare(&self, places: &[usize]) -> (Vec<NumberedCall>, Box<dyn States + '_>) {
        let mut own_places = vec![Vec::new(); self.keys.len()];
        for call in places.iter().map(|place| self.calls[*place]) {
            own_places[call.key].push(call.place);
        }
        let mut states = KeyedStates::new(self.keys.len());
        let mut prepared = Vec::new();
        for (key, places) in self.keys.iter().zip(&own_places) {
            let (mut calls, own) = key.subject.prepare(places);
            states.add_key(key.text, own, &mut calls);
            prepared.push(calls.into_iter());
        }
        let next = |place: &usize| prepared[self.calls[*place].key].next();
        (places.iter().filter_map(next).collect(), Box::new(states))
    }

    fn replay(&self) -> Box<dyn FnMut(usize) -> Result<(), String> + '_> {
        let mut replays = Vec::from_iter(self.keys.iter().map(|key| key.subject.replay()));
        Box::new(move |place| {
            let call = self.calls[place];
            replays[call.key](call.place)
        })
    }
}
