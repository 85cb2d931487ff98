//! Steps and values in the words that a protocol has chosen for people.
//!
//! A step has two spellings. Trace files, JSON and snapshot tests have the *stored* one, from
//! `Debug` and the identifiers of nodes. Listings and diagrams have the *shown* one, which is made
//! here.

use crate::protocol::files::POWER_LOSS;
use crate::protocol::notes::{self, Notes, Remark, TornBoot};
use crate::protocol::{Mark, Outcome};
use crate::world::base::panics::{Author, by, catch};
use crate::world::base::{Numbered, Partition, Ret, Sort, Timer};
use crate::world::settings::Link;
use crate::world::state::{InFlightMessage, World};
use crate::world::step::{CrashPoint, StepEffect, Transition, TransitionKind};
use crate::world::system::{Instance, Model, Words};

use super::node_names::NodeNames;
use super::time_format::TimeFormat;
use super::value::{Value, parse};

/// Formats the steps and values of one scenario.
///
/// The methods for steps substitute the names of nodes. Those for values leave that to the caller,
/// who knows when its text is complete.
#[doc(hidden)]
pub struct Wording<'a> {
    machine: &'a dyn Model,
    #[doc(hidden)]
    pub names: NodeNames,
    #[doc(hidden)]
    pub times: TimeFormat,
}

/// A step in words.
#[doc(hidden)]
pub struct ShownStep {
    #[doc(hidden)]
    pub sentence: String,
    /// The marks that the step emits.
    #[doc(hidden)]
    pub marks: Vec<String>,
}

impl<'a> Wording<'a> {
    /// The wording of a protocol in a world with one tick for each unit of time.
    #[doc(hidden)]
    pub fn new(machine: &'a dyn Model) -> Self {
        Wording { machine, names: NodeNames::of(machine), times: TimeFormat::default() }
    }

    /// The wording of an instance's scenario.
    #[doc(hidden)]
    pub fn of_instance(instance: &'a Instance) -> Self {
        Wording { times: TimeFormat::of(instance), ..Wording::new(&*instance.machine) }
    }

    /// The wording of a world's scenario.
    #[doc(hidden)]
    pub fn of(world: &'a World) -> Self {
        Wording::of_instance(&world.system.instance)
    }

    /// A value. A `show_` function that panics must not hide the counterexample, so the value then
    /// has its stored text.
    #[doc(hidden)]
    pub fn value<V: Numbered>(&self, value: V) -> String {
        self.numbered(V::SORT, value.number())
    }

    fn numbered(&self, sort: Sort, number: u32) -> String {
        let shown = catch(|| by(Author::Scenario, || self.machine.shown(sort, number)));
        shown.unwrap_or_else(|_| self.machine.show(sort, number))
    }

    /// A state or a disk, taken apart.
    #[doc(hidden)]
    pub fn tree(&self, value: impl Numbered) -> Value {
        parse(&self.value(value)).without_wrapper()
    }

    /// The outcome of a call.
    #[doc(hidden)]
    pub fn outcome(&self, outcome: Outcome<Ret>) -> String {
        match outcome {
            Outcome::Ok(ret) => format!("Ok({})", self.value(ret)),
            Outcome::Failed | Outcome::Unknown => self.machine.outcome(&outcome),
        }
    }

    /// A message with its sender and its receiver.
    #[doc(hidden)]
    pub fn message(&self, message: &InFlightMessage) -> String {
        format!("{} from {} to {}", self.value(message.msg), message.from, message.to)
    }

    /// A timer as a noun phrase: `election timeout`, or `timer Tick`.
    #[doc(hidden)]
    pub fn timer(&self, timer: Timer) -> String {
        let text = self.value(timer);
        let is_phrase = text.starts_with(char::is_lowercase) && text != self.machine.words(timer);
        if is_phrase { text } else { format!("timer {text}") }
    }

    /// A partition in a world. If some links are exempt from it, its name would mislead, so the
    /// text lists the links that it cuts.
    #[doc(hidden)]
    pub fn partition_in(&self, world: &World, partition: Partition) -> String {
        let Some(links) = world.system.instance.links_cut_in_part(partition) else {
            return self.partition(partition);
        };
        format!("cut {}", Vec::from_iter(links.iter().map(Link::to_string)).join(", "))
    }

    /// A partition, with its effect if its name does not say that.
    fn partition(&self, partition: Partition) -> String {
        let text = partition.to_string();
        match partition {
            Partition::Mute(_) => text + ", which can receive but not send",
            Partition::Deaf(_) => text + ", which can send but not receive",
            Partition::Bridge(_) => text + ", which alone reaches the nodes before and after it",
            Partition::Ring => text + "; each node reaches only its nearest neighbours",
            // Names contain spaces, so a list of them needs a space after each comma.
            Partition::Split(_) if !self.names.is_empty() => text.replace(',', ", "),
            Partition::Split(_) | Partition::Isolate(_) => text,
        }
    }

    /// An action whose state is not known. Its choices are numbers.
    #[doc(hidden)]
    pub fn action(&self, action: &Transition) -> String {
        self.sentence(action, &Notes::default())
    }

    /// The crashes in the first boots that have led to an initial state, if there were any.
    #[doc(hidden)]
    pub fn crashes_at_start(&self, first: &World) -> Option<String> {
        let instance = &first.system.instance;
        if first.system.budgets().crashes == instance.budgets().crashes {
            return None;
        }
        let (_, start) = World::initial_states(instance).find(|(world, _)| world == first)?;
        let notes = notes::record(|| _ = World::initial(instance, start.choices.clone()));
        let mut crashes = Vec::new();
        for TornBoot { node, kept, loses_saves, survivors, remarks } in notes.torn_boots {
            let torn = Some(CrashPoint { kept, loses_saves });
            let boot = Transition { torn, survivors, ..start.clone() };
            let crash = self.interruption(&boot, &Notes { remarks, ..Notes::default() });
            crashes.push(format!("{node} boots{crash}"));
        }
        (!crashes.is_empty()).then(|| self.names.substituted(&crashes.join("; ")))
    }

    /// An action that is taken in a world. It is taken once more, to learn the names of its choices
    /// and its marks.
    #[doc(hidden)]
    pub fn step(&self, before: &World, action: &Transition) -> ShownStep {
        let mut after = None;
        let notes = notes::record(|| after = before.next_state(action).ok());
        let marks = after.iter().flat_map(|world| &world.waiting.marks);
        let marks = marks.filter(|(_, mark)| !self.is_told_by_sentence(*mark));
        let marks = marks.map(|(_, mark)| self.names.substituted(&mark_text(*mark, &notes)));
        let sentence = match action.kind {
            TransitionKind::Partition(partition) => {
                let partition = self.partition_in(before, partition);
                self.names.substituted(&format!("partition: {partition}"))
            }
            _ => self.sentence(action, &notes),
        };
        ShownStep { sentence, marks: marks.collect() }
    }

    /// An effect of a boot as a predicate, unless other words already tell it.
    pub(super) fn effect(&self, effect: StepEffect, notes: &Notes) -> Option<String> {
        let has_files = self.machine.layers().files.is_some();
        Some(match effect {
            StepEffect::Save(disk) if !has_files => format!("saves {}", self.tree(disk).text()),
            StepEffect::Sync if !has_files => "syncs".to_owned(),
            StepEffect::Send(to, msg) => format!("sends {} to {to}", self.value(msg)),
            // These stand for faults that may happen, such as the break of a connection.
            StepEffect::Arm(timer, _) | StepEffect::Disarm(timer)
                if self.machine.fault_timer(timer).is_some() =>
            {
                return None;
            }
            StepEffect::Arm(timer, _) => format!("arms {}", self.timer(timer)),
            StepEffect::Disarm(timer) => format!("disarms {}", self.timer(timer)),
            StepEffect::Mark(mark) if !self.is_told_by_sentence(mark) => {
                format!("mark: {}", mark_text(mark, notes))
            }
            StepEffect::Exit => "exits".to_owned(),
            _ => return None,
        })
    }

    /// Whether a mark is that of a named fault or a power loss, which the step's sentence names.
    fn is_told_by_sentence(&self, mark: Mark) -> bool {
        let layers = self.machine.layers();
        layers.fault_id(mark.name).is_some()
            || layers.affect_steps() && mark.name == POWER_LOSS.name
    }

    fn sentence(&self, action: &Transition, notes: &Notes) -> String {
        let mut sentence = self.event(action.kind);

        sentence += &chosen(&action.choices, &notes.choices);
        let explanations = Vec::from_iter(performed(action, notes).filter_map(|it| match it {
            Remark::Sentence(sentence) => Some(sentence),
            Remark::Operation(_) | Remark::Failure(_) => None,
        }));
        if explanations.is_empty() {
            for point in &action.faults {
                let fault = self.machine.layers().fault(point.fault);
                sentence += &format!(", with {}", fault.description);
            }
        }
        sentence += &self.interruption(action, notes);
        for explanation in explanations {
            sentence += &format!("; {explanation}");
        }
        self.names.substituted(&sentence)
    }

    fn event(&self, kind: TransitionKind) -> String {
        match kind {
            TransitionKind::Fire(node, timer)
            | TransitionKind::FireRare(node, timer)
            | TransitionKind::FireFault(node, timer) => {
                format!("{node}'s {} fires", self.timer(timer))
            }
            TransitionKind::Crash(node, true) if self.shows_power_loss() => {
                format!("{node} loses power")
            }
            TransitionKind::Partition(partition) => {
                format!("partition: {}", self.partition(partition))
            }
            TransitionKind::Tick(ticks) => format!("tick {}", self.times.units(ticks.into())),
            kind => {
                let text = &|sort, number| self.numbered(sort, number);
                kind.sentence(text, &|timer| self.machine.fault_timer(timer))
            }
        }
    }

    /// Whether a crash that the budget `power_losses` pays for does more than lose saves.
    fn shows_power_loss(&self) -> bool {
        let layers = self.machine.layers();
        let has_sockets = layers.connections.is_some_and(|it| it.is_explicit);
        layers.files.is_some() || layers.reports_power_loss || has_sockets
    }

    /// The crash in the middle of a step, by the file operation next to it.
    fn interruption(&self, action: &Transition, notes: &Notes) -> String {
        let Some(torn) = action.torn.filter(|_| self.shows_power_loss() && action.survivors == 0)
        else {
            return action.crash_words();
        };
        let what = if torn.loses_saves { "loses power" } else { "crashes" };
        let operation_at = |effect: Option<u16>| {
            notes.remarks.iter().rev().find_map(|(place, remark)| match remark {
                Remark::Operation(text) if Some(*place) == effect.map(usize::from) => Some(text),
                _ => None,
            })
        };
        match (operation_at(Some(torn.kept)), operation_at(torn.kept.checked_sub(1))) {
            (Some(next), _) => format!(", and {what} before {next}"),
            (None, Some(last)) => format!(", and {what} after {last}"),
            (None, None) => format!(", and {what} after {} of its effects", torn.kept),
        }
    }
}

/// The remarks of a step, without those that come after its crash.
fn performed<'n>(
    action: &Transition,
    notes: &'n Notes,
) -> impl Iterator<Item = &'n Remark> + use<'n> {
    let end = action.torn.map_or(usize::MAX, |torn| torn.kept.into());
    notes.remarks.iter().filter(move |(place, _)| *place < end).map(|(_, remark)| remark)
}

/// The choices of a step. `named` has the text of some of them, each with its index. Those with an
/// empty text are left out.
fn chosen(choices: &[u32], named: &[(usize, String)]) -> String {
    let texts = choices.iter().enumerate().map(|(index, choice)| {
        let text = named.iter().find(|(named, _)| *named == index);
        text.map_or(choice.to_string(), |(_, text)| text.clone())
    });
    let texts = Vec::from_iter(texts.filter(|text| !text.is_empty()));
    let has_names = named.iter().any(|(_, text)| !text.is_empty());
    let separator = if has_names { " and " } else { " " };
    if texts.is_empty() { String::new() } else { format!(", choosing {}", texts.join(separator)) }
}

/// The name of a mark, and its subject unless that is `()`.
fn mark_text(mark: Mark, notes: &Notes) -> String {
    let typed = notes.subjects.iter().find(|(noted, _)| *noted == mark);
    match typed.map(|(_, subject)| subject.as_str()) {
        Some("()") => mark.name.to_owned(),
        Some(subject) => format!("{} ({subject})", mark.name),
        None => format!("{} {}", mark.name, mark.value),
    }
}
