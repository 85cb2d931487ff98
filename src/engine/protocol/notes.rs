//! What a step or a property says about itself while a counterexample is explained: what it chose,
//! the subjects of its marks, and the values that it compared.
//!
//! A search records nothing, so a note costs it one test of a flag. To explain a run, the step or
//! the property is evaluated once more, inside `record`.

use std::cell::{Cell, RefCell};
use std::fmt;

use seedbed_checkers::linearizable::{LongestOrder, longest_orders};
use seedbed_checkers::subject::Subject;

use super::{Mark, NodeId};

/// The notes of one evaluation.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Notes {
    /// The messages of the conditions that were false.
    #[doc(hidden)]
    pub failures: Vec<String>,
    /// The text of each named choice, with its index among the choices of its step.
    pub(crate) choices: Vec<(usize, String)>,
    /// The text of the subject of each typed mark.
    pub(crate) subjects: Vec<(Mark, String)>,
    /// The monitors that reported a violation, each with its index among them and its reason.
    #[doc(hidden)]
    pub monitors: Vec<(usize, String)>,
    /// The longest orders of a history that must be linearizable, by the places of its calls.
    #[doc(hidden)]
    pub orders: Option<Vec<LongestOrder>>,
    /// The remarks of steps, each with the number of its step's effects before it.
    pub(crate) remarks: Vec<(usize, Remark)>,
    /// The remarks of each boot at the start of a run.
    pub(crate) boots: Vec<(NodeId, Vec<(usize, Remark)>)>,
    /// The boots at the start of a run that a crash has interrupted.
    pub(crate) torn_boots: Vec<TornBoot>,
}

/// What a step says about the effects that follow.
#[derive(Clone, Debug)]
pub(crate) enum Remark {
    /// A sentence about a fault or its consequences.
    Sentence(String),
    /// A file operation, as a noun phrase.
    Operation(String),
    /// The error of the last file operation. It has no place of its own.
    Failure(String),
}

/// A crash after `kept` effects of a node's first boot, with the remarks of that boot.
#[derive(Debug)]
pub(crate) struct TornBoot {
    pub node: NodeId,
    pub kept: u16,
    pub loses_saves: bool,
    pub survivors: u32,
    pub remarks: Vec<(usize, Remark)>,
}

/// The place of a remark whose effects are never performed.
pub(crate) const UNPLACED: usize = usize::MAX;

thread_local! {
    static IS_RECORDING: Cell<bool> = const { Cell::new(false) };
    static NOTES: RefCell<Notes> = RefCell::default();
}

/// Begins or ends a recording when it is dropped, also after a panic.
struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        IS_RECORDING.set(self.0);
    }
}

/// Runs code that makes no notes, such as earlier steps that are repeated.
pub(crate) fn unrecorded<R>(run: impl FnOnce() -> R) -> R {
    let _restore = Restore(IS_RECORDING.replace(false));
    run()
}

/// Runs a protocol's or a property's code, and returns the notes that it makes.
#[doc(hidden)]
pub fn record(run: impl FnOnce()) -> Notes {
    let _restore = Restore(false);
    NOTES.take();
    IS_RECORDING.set(true);
    run();
    NOTES.take()
}

/// Whether a counterexample is being explained on this thread.
#[inline]
pub fn is_recording() -> bool {
    IS_RECORDING.get()
}

/// Notes the message of a condition that is false.
#[cold]
pub fn failure(message: fmt::Arguments<'_>) {
    let message = message.to_string();
    NOTES.with_borrow_mut(|notes| {
        if !notes.failures.contains(&message) {
            notes.failures.push(message);
        }
    });
}

/// Notes the text of the choice with this index.
#[cold]
pub(super) fn choice(index: usize, text: fmt::Arguments<'_>) {
    let text = text.to_string();
    NOTES.with_borrow_mut(|notes| notes.choices.push((index, text)));
}

/// Notes that the choice with this index has no text.
#[inline]
pub(crate) fn unlisted_choice(index: usize) {
    if is_recording() {
        choice(index, format_args!(""));
    }
}

/// Notes a remark, and returns its index, which holds its place among the effects.
#[cold]
pub(crate) fn remark(remark: Remark) -> usize {
    NOTES.with_borrow_mut(|notes| {
        notes.remarks.push((UNPLACED, remark));
        notes.remarks.len() - 1
    })
}

/// Notes that `effects` effects precede the remark at `index`.
pub(crate) fn place_remark(index: usize, effects: usize) {
    NOTES.with_borrow_mut(|notes| notes.remarks[index].0 = effects);
}

/// Notes that the last file operation has failed.
#[cold]
pub(crate) fn failed_operation(error: &dyn fmt::Display) {
    if is_recording() {
        remark(Remark::Failure(error.to_string()));
    }
}

/// Takes the remarks so far as those of a node's first boot: a start has the boots of all nodes.
pub(crate) fn take_boot(node: NodeId) -> Vec<(usize, Remark)> {
    if !is_recording() {
        return Vec::new();
    }
    NOTES.with_borrow_mut(|notes| {
        notes.boots.push((node, notes.remarks.clone()));
        std::mem::take(&mut notes.remarks)
    })
}

/// Notes a crash in a first boot.
pub(crate) fn torn_boot(boot: TornBoot) {
    if is_recording() {
        NOTES.with_borrow_mut(|notes| notes.torn_boots.push(boot));
    }
}

/// Notes the text of a mark's subject.
#[cold]
pub(super) fn subject(mark: Mark, show: fn(u64) -> String) {
    let text = show(mark.value);
    NOTES.with_borrow_mut(|notes| notes.subjects.push((mark, text)));
}

/// Notes that a monitor reports a violation. A world keeps only the first such report.
#[cold]
#[doc(hidden)]
pub fn monitor(index: usize, reason: &str) {
    if is_recording() {
        NOTES.with_borrow_mut(|notes| notes.monitors.push((index, reason.to_owned())));
    }
}

/// Notes the longest orders of calls that must be linearizable. `places` has the place of each call
/// in the world's history.
#[cold]
#[doc(hidden)]
pub fn orders(calls: &dyn Subject, places: &[usize]) {
    let orders = longest_orders(calls);
    let placed = orders.iter().map(|order| order.renumbered(&|call| Some(places[call])));
    NOTES.with_borrow_mut(|notes| notes.orders = Some(placed.collect()));
}

/// Evaluates a condition in a property, and returns it. If the condition is false, the
/// counterexample shows the message, as `assert!` would.
///
/// The message and its arguments are evaluated only for a counterexample, never during a search.
///
/// ```
/// # use seedbed::prelude::*;
/// use seedbed::holds;
///
/// # #[derive(Clone, Debug, PartialEq, Eq, Hash)]
/// # struct Server { term: u32 }
/// # impl Protocol for Server {
/// #     types!();
/// #     fn boot(_: &mut Context<Self>) -> Self { Server { term: 7 } }
/// #     fn step(&mut self, _: Input<Self>, _: &mut Context<Self>) {}
/// # }
/// let scenario = Scenario::<Server>::new().each_node("few terms", |node| {
///     holds!(node.term < 3, "{} is in term {}", node.id, node.term)
/// });
/// assert!(scenario.check().to_string().contains("n0 is in term 7"));
/// ```
#[doc(alias = "assert")]
#[macro_export]
macro_rules! holds {
    ($condition:expr $(,)?) => {
        $crate::holds!($condition, "`{}` is false", ::core::stringify!($condition))
    };
    ($condition:expr, $($message:tt)+) => {{
        let holds: bool = $condition;
        if !holds && $crate::protocol::notes::is_recording() {
            $crate::protocol::notes::failure(::core::format_args!($($message)+));
        }
        holds
    }};
}

/// Compares two values in a property, and returns whether they are equal. If they differ, the
/// counterexample shows both, as `assert_eq!` would, after an optional message.
#[doc(alias = "assert_eq")]
#[macro_export]
macro_rules! holds_eq {
    ($left:expr, $right:expr $(,)?) => {
        $crate::holds_eq!(
            $left,
            $right,
            "`{} == {}` is false",
            ::core::stringify!($left),
            ::core::stringify!($right)
        )
    };
    ($left:expr, $right:expr, $($message:tt)+) => {
        match (&$left, &$right) {
            (left, right) => $crate::holds!(
                *left == *right,
                "{}\n   left: {:?}\n  right: {:?}",
                ::core::format_args!($($message)+),
                left,
                right
            ),
        }
    };
}
