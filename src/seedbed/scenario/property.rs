//! Properties: safety, quiescence and liveness.

use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::judge::history::{self, Call, History};
use crate::judge::object::Object;
use crate::judge::subject::Typed;
use crate::judge::{Assumptions, BUDGET, Calls, Model, Need, Verdict, linearizable, model_named};
use crate::protocol::{Protocol, notes};
use crate::world::second_judge::Order;
use crate::world::{self, CALLS_RETURN, HistoryForm, Kind, NO_ORDER, Skip};

use super::monitor::Fold;
use super::{Event, Monitor, Node, Record, System, Watch, linearizations};

/// A function that checks a recorded history, and returns a verdict.
#[doc(alias = "history checker")]
pub type Judge<P> = Arc<dyn Fn(&Record<'_, P>) -> Verdict + Send + Sync>;

type OfNode<P> = Arc<dyn Fn(&Node<'_, P>) -> bool + Send + Sync>;
type OfPair<P> = Arc<dyn Fn(&Node<'_, P>, &Node<'_, P>) -> bool + Send + Sync>;
type OfSystem<P> = Arc<dyn Fn(&System<'_, P>) -> bool + Send + Sync>;

/// A liveness property: what every weakly fair run must do, or must remain able to do.
pub enum Liveness<P: Protocol> {
    /// Every run reaches a state in which the condition holds.
    Eventually(OfSystem<P>),
    /// Whenever the first condition holds, the second holds in the same state or later.
    LeadsTo(OfSystem<P>, OfSystem<P>),
    /// Every infinite run emits the named mark infinitely often.
    InfinitelyOften(&'static str),
    /// As long as some client is not done, the named mark is reachable by steps without faults.
    AlwaysReachable(&'static str),
}

/// A named safety or liveness property of a scenario.
///
/// The variant says what the property reads, so that an engine evaluates it only once for each
/// distinct value. Most properties are added with a method of [`Scenario`](super::Scenario), such
/// as `always`.
pub enum Property<P: Protocol> {
    /// An invariant of each running node.
    EachNode(&'static str, OfNode<P>),
    /// An invariant of each pair of running nodes, in both orders.
    EachPair(&'static str, OfPair<P>),
    /// An invariant of the global state. It can't read pending messages or timers.
    Always(&'static str, OfSystem<P>),
    /// A condition on the history, which is recorded in the given form.
    History(&'static str, HistoryForm, Judge<P>),
    /// A safety property over events. The second field is the monitor in its initial state.
    Events(&'static str, Box<dyn Watch<P>>),
    /// A condition at quiescence: faults have stopped, everything has healed, and one more fair
    /// round changes nothing.
    Quiescent(&'static str, OfSystem<P>),
    /// A liveness property, which is a condition on whole runs. Only the model checker proves it.
    Liveness(&'static str, Liveness<P>),
}

impl<P: Protocol> Property<P> {
    /// An invariant that must hold for every running node.
    pub fn each_node(
        name: &'static str,
        holds: impl Fn(&Node<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::EachNode(name, Arc::new(holds))
    }

    /// An invariant that must hold for every pair of distinct running nodes, in both orders.
    pub fn each_pair(
        name: &'static str,
        holds: impl Fn(&Node<'_, P>, &Node<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::EachPair(name, Arc::new(holds))
    }

    /// An invariant of the global state.
    #[doc(alias = "invariant")]
    pub fn always(
        name: &'static str,
        holds: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::Always(name, Arc::new(holds))
    }

    /// A safety property over events, given as a type that implements [`Monitor`].
    pub fn events(name: &'static str, monitor: impl Monitor<P>) -> Self {
        Property::Events(name, Box::new(monitor))
    }

    /// A safety property over events, given as an initial state and a transition function.
    ///
    /// `next` gets each event, and the node at which it happened in its state directly after the
    /// step.
    pub fn monitor<S: Clone + Eq + Hash + Debug + Send + Sync + 'static>(
        name: &'static str,
        state: S,
        next: impl Fn(&mut S, &Event<'_, P>, Option<&Node<'_, P>>) -> Result<(), String>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Property::events(name, Fold::new(state, next))
    }

    /// A condition that must hold at quiescence: see
    /// [`Scenario::in_the_end`](super::Scenario::in_the_end).
    pub fn quiescent(
        name: &'static str,
        holds: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::Quiescent(name, Arc::new(holds))
    }

    /// The liveness property that every weakly fair run reaches a state in which `goal` holds.
    pub fn eventually(
        name: &'static str,
        goal: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::Liveness(name, Liveness::Eventually(Arc::new(goal)))
    }

    /// The liveness property that whenever `from` holds, `to` holds in the same state or a later
    /// one.
    pub fn leads_to(
        name: &'static str,
        from: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
        to: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Property::Liveness(name, Liveness::LeadsTo(Arc::new(from), Arc::new(to)))
    }

    /// The liveness property that every call returns.
    ///
    /// Clients make finitely many calls, so it suffices that no run stays forever in states in
    /// which some call is open.
    pub fn calls_return() -> Self {
        let open =
            |system: &System<'_, P>| system.clients.iter().any(|client| client.open.is_some());
        Property::leads_to(CALLS_RETURN, open, move |system| !open(system))
    }

    /// Livelock freedom: every infinite fair run emits `mark` infinitely often.
    #[doc(alias("livelock", "progress"))]
    pub fn infinitely_often(name: &'static str, mark: &'static str) -> Self {
        Property::Liveness(name, Liveness::InfinitelyOften(mark))
    }

    /// A possibility property: from every state in which some client is not done, steps without
    /// faults can lead to a step that emits `mark`.
    #[doc(alias = "AG EF")]
    pub fn always_reachable(name: &'static str, mark: &'static str) -> Self {
        Property::Liveness(name, Liveness::AlwaysReachable(mark))
    }

    /// The property that every history is linearizable with respect to `object`.
    ///
    /// `as_object` converts an operation and its return value to those of the object. Calls for
    /// which it returns `None` are left out of the history, as if they had no effect.
    ///
    /// If a call has returned and `as_object` gives it no result, as in `Some((op, None))`, the
    /// call *has taken effect* before its return, and any result is legal. For a reply that leaves
    /// the outcome open, such as a timeout, use
    /// [`Scenario::unknown_if`](super::Scenario::unknown_if).
    pub fn linearizable<O: Object>(
        object: O,
        as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let judge = move |record: &Record<'_, P>| {
            if record.form() != HistoryForm::RealTime {
                let missing = format!("the history does not say {}", Need::Timing);
                return Verdict::NotApplicable(missing);
            }
            let (history, places) = to_history(record, &as_object, |_| None);
            record.note_skip(without_read(&object, &history));
            linearizations::note(record, &object, &as_object);
            let verdict = linearizable(&object, &history, BUDGET);
            if notes::is_recording() {
                notes::orders(&Typed::new(&object, history.calls()), &places);
            }
            if let Some(second) = record.second_judge {
                second.compare(&object, &history, Order::RealTime, &verdict);
            }
            in_record(verdict, &places, Reason::Calls, &|calls| record.listed(calls))
        };
        Property::History("linearizable", HistoryForm::RealTime, Arc::new(judge))
    }

    /// The property that every history satisfies a consistency model, which is named as on the
    /// command line.
    ///
    /// `as_object` is that of [`linearizable`](Self::linearizable).
    ///
    /// If the history records only program order and the model needs more, the verdict is *not
    /// applicable*, and the engines report a violation.
    ///
    /// # Panics
    /// If there is no such model, or if it needs data that a scenario's histories never record:
    /// synchronisation labels, guards, or a mark at quiescence.
    pub fn consistent<O: Object>(
        model: &str,
        object: O,
        as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        Property::judged_by(find_model(model, false), object, as_object, |_: &P::Op| None)
    }

    /// The property that every history satisfies a consistency model that distinguishes
    /// synchronisation operations, such as release consistency.
    ///
    /// `label` returns the synchronisation label of an operation. The other arguments are those of
    /// [`consistent`](Self::consistent).
    ///
    /// # Panics
    /// If there is no such model, or if it needs data that a scenario's histories never record.
    pub fn labelled<O: Object>(
        model: &str,
        object: O,
        as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
        label: impl Fn(&P::Op) -> Option<history::Sync> + Send + Sync + 'static,
    ) -> Self {
        Property::judged_by(find_model(model, true), object, as_object, label)
    }

    pub(super) fn judged_by<O: Object>(
        model: &'static Model,
        object: O,
        as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
        label: impl Fn(&P::Op) -> Option<history::Sync> + Send + Sync + 'static,
    ) -> Self {
        let timed = model.needs.contains(&Need::Timing);
        let reason = match total_order(model) {
            Some(Order::RealTime) => Reason::Calls,
            _ => Reason::SentencesAndCalls { by_process: !timed },
        };
        let needs_labels = model.needs.contains(&Need::Labels);
        let judge = move |record: &Record<'_, P>| {
            let (history, places) = to_history(record, &as_object, &label);
            if total_order(model) == Some(Order::RealTime) {
                linearizations::note(record, &object, &as_object);
            } else {
                record.note_linearizations(&|| None);
            }
            let synchronised = history.calls().iter().any(|c| c.sync.is_some() && c.ret.is_some());
            if needs_labels && !synchronised {
                record.note_skip(Some(Skip::NoSynchronisation));
                return Verdict::holds("labels", "Nothing has synchronised yet.");
            }
            let untimed = record.form() != HistoryForm::RealTime;
            let given = Assumptions { untimed, ..Assumptions::default() };
            let name = |call: usize| record.name(places[call]);
            let calls = Calls::new(&object, &history, given).named(&name);
            let verdict = model.judge(&calls, BUDGET);
            if notes::is_recording() && !untimed && total_order(model) == Some(Order::RealTime) {
                notes::orders(calls.subject(), &places);
            }
            let ignores_reads = || model.vacuity(&calls).map(|_| Skip::NoUndisturbedRead);
            record.note_skip(without_read(&object, &history).or_else(ignores_reads));
            if let Some((second, order)) = record.second_judge.zip(total_order(model)) {
                second.compare(&object, &history, order, &verdict);
            }
            in_record(verdict, &places, reason, &|calls| record.listed(calls))
        };
        let form = if timed { HistoryForm::RealTime } else { HistoryForm::ProgramOrder };
        Property::History(model.name, form, Arc::new(judge))
    }

    /// The name and kind of the property, without its condition.
    #[doc(hidden)]
    pub fn outline(&self) -> world::Property {
        let kind = match self {
            Property::EachNode(..) => Kind::EachNode,
            Property::EachPair(..) => Kind::EachPair,
            Property::Always(..) => Kind::System,
            Property::History(..) => Kind::History,
            Property::Events(..) => Kind::Events,
            Property::Quiescent(..) => Kind::Quiescent,
            Property::Liveness(_, liveness) => Kind::Liveness(match liveness {
                Liveness::Eventually(_) => world::Liveness::Eventually,
                Liveness::LeadsTo(..) => world::Liveness::LeadsTo,
                Liveness::InfinitelyOften(mark) => world::Liveness::InfinitelyOften(mark),
                Liveness::AlwaysReachable(mark) => world::Liveness::AlwaysReachable(mark),
            }),
        };
        world::Property { name: self.name(), kind }
    }

    /// The form of history that the property is known to need.
    #[doc(hidden)]
    pub fn history_form(&self) -> HistoryForm {
        match self {
            Property::History(_, form, _) => *form,
            _ => HistoryForm::None,
        }
    }

    /// The name of the property.
    pub fn name(&self) -> &'static str {
        match self {
            Property::EachNode(name, _)
            | Property::EachPair(name, _)
            | Property::Always(name, _)
            | Property::History(name, ..)
            | Property::Events(name, _)
            | Property::Quiescent(name, _)
            | Property::Liveness(name, _) => name,
        }
    }
}

/// The model with this name. `labelled` says whether the history will have synchronisation labels.
fn find_model(name: &str, labelled: bool) -> &'static Model {
    let model = model_named(name).unwrap_or_else(|| panic!("there is no consistency model {name}"));
    let provided = |need: &Need| *need == Need::Timing || labelled && *need == Need::Labels;
    if let Some(need) = model.needs.iter().find(|need| !provided(need)) {
        panic!("a scenario can't check {name}: the history does not say {need}");
    }
    model
}

/// The order of a model that asks for one sequential execution of all calls.
fn total_order(model: &Model) -> Option<Order> {
    match model.name {
        "linearizable" => Some(Order::RealTime),
        "sequential" => Some(Order::Program),
        _ => None,
    }
}

/// The reason to skip a history in which no response could be wrong.
fn without_read<O: Object>(object: &O, history: &History<O::Op, O::Ret>) -> Option<Skip> {
    (!object.could_be_wrong(history.calls())).then_some(Skip::NoRead)
}

/// Converts a world's history to a history for the judges. Each epoch becomes two points in time:
/// one for its invocations, and a later one for its returns. If only program order was recorded,
/// each process has its own clock. Also returns each call's place in the world's history.
fn to_history<P: Protocol, Op, Ret>(
    record: &Record<'_, P>,
    as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(Op, Option<Ret>)>,
    label: impl Fn(&P::Op) -> Option<history::Sync>,
) -> (History<Op, Ret>, Vec<usize>) {
    let timed = record.form() == HistoryForm::RealTime;
    let calls = record.unwatched_entries().enumerate().filter_map(|(place, entry)| {
        let (op, ret) = as_object(entry.op, entry.ret)?;
        let process = record.process(place, entry.call);
        let own = u32::from(entry.call.number);
        let epoch = |epoch: u32| 2 * u64::from(if timed { epoch } else { own });
        let call = Call::open(process, op, epoch(entry.invoked));
        let returned = entry.returned.map(|end| epoch(end) + 1);
        let sync = label(entry.op).map(Box::new);
        Some((Call { ret, returned, sync, ..call }, place))
    });
    by_invocation(calls.collect())
}

/// Sorts calls by invocation, and returns their history and their original positions. This part is
/// not generic over the protocol.
fn by_invocation<Op, Ret>(
    mut calls: Vec<(Call<Op, Ret>, usize)>,
) -> (History<Op, Ret>, Vec<usize>) {
    calls.compact_sort_by_key(|(call, _)| call.invoked);
    let (calls, places) = calls.into_iter().unzip();
    (History::new(calls).expect("a world's processes make one call at a time"), places)
}

/// What the reason of a violation consists of.
#[derive(Clone, Copy)]
enum Reason {
    /// Only the calls that contradict each other.
    Calls,
    /// The judge's sentences, which refer to calls by their names, and then these calls. Without
    /// times they are listed by process, because any other order would look like a timeline.
    SentencesAndCalls { by_process: bool },
}

/// A verdict that names calls by their places in the world's history. `listed` shows the calls at
/// such places.
fn in_record(
    mut verdict: Verdict,
    places: &[usize],
    reason: Reason,
    listed: &dyn Fn(&[usize]) -> String,
) -> Verdict {
    if let Verdict::Violated(core) = &mut verdict {
        for calls in [&mut core.calls, &mut core.context, &mut core.free] {
            calls.iter_mut().for_each(|call| *call = places[*call]);
        }
        let mut calls = core.calls.clone();
        if matches!(reason, Reason::SentencesAndCalls { by_process: true }) {
            calls.compact_sort();
        }
        let calls = listed(&calls);
        match reason {
            Reason::Calls => core.explanation = vec![format!("{NO_ORDER} {calls}")],
            Reason::SentencesAndCalls { .. } => {
                core.explanation.push(format!("The calls: {calls}"))
            }
        }
        // Their edges are in the explanation.
        (core.cycle, core.stuck) = (Vec::new(), None);
    }
    verdict
}

/// A derived implementation would require `P: Clone`.
impl<P: Protocol> Clone for Property<P> {
    fn clone(&self) -> Self {
        use Property::*;
        match self {
            EachNode(name, holds) => EachNode(name, Arc::clone(holds)),
            EachPair(name, holds) => EachPair(name, Arc::clone(holds)),
            Always(name, holds) => Always(name, Arc::clone(holds)),
            History(name, form, judge) => History(name, *form, Arc::clone(judge)),
            Events(name, monitor) => Events(name, monitor.clone()),
            Quiescent(name, holds) => Quiescent(name, Arc::clone(holds)),
            Liveness(name, liveness) => Liveness(name, liveness.clone()),
        }
    }
}

impl<P: Protocol> Clone for Liveness<P> {
    fn clone(&self) -> Self {
        match self {
            Liveness::Eventually(goal) => Liveness::Eventually(Arc::clone(goal)),
            Liveness::LeadsTo(from, to) => Liveness::LeadsTo(Arc::clone(from), Arc::clone(to)),
            Liveness::InfinitelyOften(mark) => Liveness::InfinitelyOften(mark),
            Liveness::AlwaysReachable(mark) => Liveness::AlwaysReachable(mark),
        }
    }
}
