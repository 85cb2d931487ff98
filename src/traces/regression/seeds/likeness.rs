//! How much the events of an edited protocol resemble the steps of a saved trace.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use crate::saved::{self, Frame, Name, Outline};
use crate::tokens::Tokens;
use crate::world::{Instance, Transition, TransitionKind};

/// A saved step that is no tick.
pub(super) struct SavedStep<'a> {
    pub words: &'a str,
    /// The step's choices, named faults and crash point.
    pub details: Transition,
    /// The ticks between the previous step and this one.
    pub ticks_before: u32,
    /// What is compared of a delivery, a timer, a loss or a duplicate.
    pub pattern: Option<Pattern>,
}

/// An event with a message or a timer, in the form in which it is compared.
pub(super) struct Pattern {
    pub outline: Outline,
    pub tokens: Tokens,
}

impl Pattern {
    fn parse(words: &str) -> Option<Pattern> {
        let outline = Outline::parse(words).filter(|it| !matches!(it.frame, Frame::Call(_)))?;
        Some(Pattern { outline, tokens: Tokens::of(saved::event(words)) })
    }
}

/// The steps of a trace that are no ticks, without its start.
pub(super) fn saved_steps<'a>(instance: &Instance, trace: &'a [String]) -> Vec<SavedStep<'a>> {
    let mut steps = Vec::new();
    let mut ticks_before = 0_u32;
    for words in trace {
        if let Some(ticks) = saved::ticks(words) {
            ticks_before = ticks_before.saturating_add(ticks);
        } else if !saved::is_start(words) {
            let details = saved::details(words, instance.layers());
            steps.push(SavedStep { words, details, ticks_before, pattern: Pattern::parse(words) });
            ticks_before = 0;
        }
    }
    steps
}

/// How well an event stands for a saved step, from the worst to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Likeness {
    /// The event has some of the step's tokens. The number is their similarity.
    Similar(usize),
    /// The event has all tokens of the step, for example inside an envelope.
    Covering(usize),
    Equal,
}

/// Compares events with the steps of one trace.
pub(super) struct Comparer<'a> {
    instance: &'a Instance,
    /// The names of the trace's messages and timers.
    names: HashSet<Name>,
    patterns: HashMap<TransitionKind, Option<Rc<Pattern>>>,
}

impl<'a> Comparer<'a> {
    pub fn new(instance: &'a Instance, trace: &[String]) -> Comparer<'a> {
        let names = trace.iter().filter_map(|words| Outline::parse(words)?.name).collect();
        Comparer { instance, names, patterns: HashMap::new() }
    }

    pub fn pattern(&mut self, event: TransitionKind) -> Option<Rc<Pattern>> {
        if matches!(Frame::of(event)?, Frame::Call(_)) {
            return None;
        }
        let parse = || Pattern::parse(&event.words(self.instance.machine())).map(Rc::new);
        self.patterns.entry(event).or_insert_with(parse).clone()
    }

    /// The name of an event's message or timer, if the trace does not have that name.
    pub fn new_name(&mut self, event: TransitionKind) -> Option<Name> {
        let pattern = self.pattern(event)?;
        pattern.outline.name.as_ref().filter(|name| !self.names.contains(name)).cloned()
    }

    /// `None` if an event can't stand for a saved step. A message may come from another node now,
    /// and a fault may hit it on another link. A name that the trace has stands only for itself.
    pub fn likeness(&mut self, saved: &Pattern, event: TransitionKind) -> Option<Likeness> {
        let has_same_place = match (saved.outline.frame, Frame::of(event)?) {
            (Frame::Deliver(_, was), Frame::Deliver(_, is)) => was == is,
            (Frame::Fire(was), Frame::Fire(is)) => was == is,
            (Frame::Lose(..), Frame::Lose(..)) => true,
            (Frame::Duplicate(..), Frame::Duplicate(..)) => true,
            _ => false,
        };
        let own = has_same_place.then(|| self.pattern(event))??;
        let is_saved_name = own.outline.name.as_ref().is_some_and(|it| self.names.contains(it));
        if is_saved_name && own.outline.name != saved.outline.name {
            return None;
        }
        let similarity = saved.tokens.similarity(&own.tokens);
        Some(if own.tokens == saved.tokens {
            Likeness::Equal
        } else if own.tokens.covers(&saved.tokens) {
            Likeness::Covering(similarity)
        } else {
            Likeness::Similar(similarity)
        })
    }
}
