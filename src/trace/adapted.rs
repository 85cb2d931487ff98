//! A saved trace in a scenario that has changed since: messages, timers and operations have other
//! names or fields, or no longer occur.
//!
//! A step that is still enabled is taken. Otherwise, the same kind of step at the same nodes is
//! taken, if its message, timer or operation has the same name or a new one. If there is no such
//! step, the saved one is left out. Names are enough, because a trace only has to lead to the same
//! mistake, and a replay judges where it leads.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use crate::world::{Action, ActionKind, Instance, Sort, World};

use super::substitute::{self, detour, similarity};
use super::{TraceFile, followed, replay_file, start};

/// How many steps the search for detours may take.
const STEPS_MAX: u64 = 20_000;

/// The first step at which a saved trace differs from the run that follows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The step's index in the saved trace; the start is 0.
    pub step: usize,
    /// The step, as it was saved.
    pub was: String,
    /// The step in its place; `None` if it is left out.
    pub is: Option<String>,
    /// How many saved steps are left out.
    pub left_out: usize,
    /// Whether no saved step is left.
    pub is_all: bool,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Change { step, was, is, left_out, .. } = self;
        write!(f, "adapted to this scenario from step {step} on: `{was}` ")?;
        match is {
            Some(is) if is == was => f.write_str("needs other steps first")?,
            Some(is) => write!(f, "is now `{is}`")?,
            None => f.write_str("does not happen here")?,
        }
        match left_out - usize::from(is.is_none()) {
            0 => Ok(()),
            1 => f.write_str(", and 1 more is left out"),
            more => write!(f, ", and {more} more are left out"),
        }
    }
}

/// The trace of a file, as a world can take it now, and what had to change.
pub fn adapted(instance: &Arc<Instance>, file: &TraceFile) -> (TraceFile, Option<Change>) {
    if followed(instance, &file.trace).is_ok() {
        return (file.clone(), None);
    }
    let property = |file: &TraceFile| file.violation.as_ref().map(|it| it.property.clone());
    let recorded = property(file);
    let attempts = [false, true].map(|detours| Attempt::of(instance, file, detours));
    let found = attempts.iter().map(|(adapted, _)| {
        let replayed = replay_file(instance, adapted).ok();
        replayed.and_then(|run| run.violation).map(|violation| violation.property)
    });
    let found: Vec<_> = found.collect();
    let same = found.iter().position(|it| it.is_some() && *it == recorded);
    let best = same.or_else(|| found.iter().position(Option::is_some)).unwrap_or(0);
    let [first, second] = attempts;
    let (adapted, change) = if best == 0 { first } else { second };
    (adapted, Some(change))
}

/// One way to follow a saved trace.
struct Attempt {
    world: World,
    /// The steps taken so far, in words.
    taken: Vec<String>,
    /// The names in the saved trace.
    names: HashSet<Name>,
    /// What has become of names: those that are still in use are their own successors.
    now: HashMap<Name, Name>,
    /// How many more steps detours may take; without detours, 0.
    steps_left: u64,
}

impl Attempt {
    /// Follows a trace to its end. With `detours`, other messages may arrive first if a step needs
    /// that, and no name may be a new one.
    fn of(instance: &Arc<Instance>, file: &TraceFile, detours: bool) -> (TraceFile, Change) {
        let first = file.trace.first().map_or("", String::as_str);
        let lenient = || substitute::start(instance, &choices(first));
        let (world, begun) = start(instance, first).unwrap_or_else(lenient);
        let mut attempt = Attempt {
            world,
            taken: vec![instance.words(&begun)],
            names: file.trace.iter().filter_map(|words| name(words)).collect(),
            now: HashMap::new(),
            steps_left: if detours { STEPS_MAX } else { 0 },
        };
        let (mut cycle, mut left_out, mut change) = (None, 0, None);
        for (step, was) in file.trace.iter().enumerate().skip(1) {
            if file.cycle == Some(step - 1) {
                cycle = Some(attempt.taken.len() - 1);
            }
            let taken = attempt.taken.len();
            let is = attempt.follow(was);
            left_out += usize::from(is.is_none());
            let is_same = is.as_ref() == Some(was) && attempt.taken.len() == taken + 1;
            if !is_same && change.is_none() {
                change = Some((step, was.clone(), is));
            }
        }
        // The start is all that differs, or the trace is empty.
        let (step, was, is) =
            change.unwrap_or_else(|| (0, first.to_owned(), attempt.taken.first().cloned()));
        let is_all = left_out + 1 >= file.trace.len() && file.trace.len() > 1;
        let change = Change { step, was, is, left_out, is_all };
        (TraceFile { trace: attempt.taken, cycle, ..file.clone() }, change)
    }

    /// Takes the step that a saved one has become, and returns it in words.
    fn follow(&mut self, was: &str) -> Option<String> {
        let actions = match self.nearest(&self.world, was) {
            Some(action) => vec![action],
            None if self.steps_left > 0 => {
                let mut steps_left = self.steps_left;
                let path = detour(&self.world, |world| self.nearest(world, was), &mut steps_left);
                self.steps_left = steps_left;
                path
            }
            None => Vec::new(),
        };
        for action in &actions {
            self.taken.push(self.world.system.instance.words(action));
            self.world = self.world.after(action).expect("an enabled action can be done");
        }
        let is = self.taken.last().filter(|_| !actions.is_empty())?.clone();
        if let (Some(old), Some(new)) = (name(was), name(&is)) {
            self.now.insert(old, new);
        }
        Some(is)
    }

    /// The enabled action that a saved step has become.
    fn nearest(&self, world: &World, was: &str) -> Option<Action> {
        if let Some(ticks) = was.strip_prefix("tick ").and_then(|ticks| ticks.parse::<u32>().ok()) {
            let ticks = ticks.min(world.ticks_allowed()).min(world.ticks_left());
            return (ticks > 0).then(|| ActionKind::Tick(ticks).into());
        }
        let instance = &world.system.instance;
        let enabled = world.actions().into_iter().map(|action| (instance.words(&action), action));
        let alike = enabled.filter(|(is, _)| is == was || self.is_successor(was, is));
        // The first of several that are equally similar.
        let alike: Vec<_> = alike.collect();
        let best = alike
            .into_iter()
            .rev()
            .max_by_key(|(is, _)| (is == was, name(is) == name(was), similarity(is, was)));
        best.map(|(_, action)| action)
    }

    /// Whether a saved step may have become this one.
    fn is_successor(&self, was: &str, is: &str) -> bool {
        let (Some(old), Some(new)) = (frame(was), frame(is)) else { return false };
        if old != new {
            return false;
        }
        // Which operation a call has is up to the workload.
        if was.split(' ').nth(1) == Some("calls") {
            return true;
        }
        match (name(was), name(is)) {
            (Some(old), Some(new)) if old != new => match self.now.get(&old) {
                Some(known) => *known == new,
                None => self.steps_left == 0 && !self.names.contains(&new),
            },
            (old, new) => old == new,
        }
    }
}

/// What a step does and where, without its message, timer or operation, and without its choices.
fn frame(words: &str) -> Option<(String, String, bool)> {
    let (did, is_torn) = did(words);
    let (before, value) = value(did)?;
    let after = &did[before.len() + value.len()..];
    // A call may go to another node now.
    let after = if before.ends_with(" calls ") { "" } else { after };
    Some((before.to_owned(), after.to_owned(), is_torn))
}

/// A step without its choices, and whether the node crashed in the middle of it.
fn did(words: &str) -> (&str, bool) {
    let (rest, is_torn) = match words.rsplit_once(", and crashes after ") {
        Some((rest, _)) => (rest, true),
        None => (words, false),
    };
    (rest.rsplit_once(", choosing ").map_or(rest, |(rest, _)| rest), is_torn)
}

/// The choices at the end of a step.
fn choices(words: &str) -> Vec<u32> {
    let chosen = words.rsplit_once(", choosing ").map_or("", |(_, chosen)| chosen);
    chosen.split(' ').map_while(|choice| choice.parse().ok()).collect()
}

/// The message, timer or operation of a step, and what stands before it.
fn value(did: &str) -> Option<(&str, &str)> {
    let within = |begin: &str, end: &str| {
        let from = did.find(begin)? + begin.len();
        let to = from + did[from..].rfind(end)?;
        Some((&did[..from], &did[from..to]))
    };
    let is_of_network = did.starts_with("lost: ") || did.starts_with("duplicated: ");
    if is_of_network {
        return within(": ", " from ");
    }
    match did.split(' ').nth(1)? {
        "gets" => within(" gets ", " from "),
        "timer" => within(" timer ", " fires"),
        "calls" => within(" calls ", " at "),
        _ => None,
    }
}

/// The name of a message, a timer or an operation. Each sort has its own.
type Name = (Sort, String);

/// The name in a step: `Write` of `n1 gets Write(3) from n0`.
fn name(words: &str) -> Option<Name> {
    let (before, value) = value(did(words).0)?;
    let sort = match before.rsplit(' ').nth(1) {
        Some("timer") => Sort::Timer,
        Some("calls") => Sort::Op,
        _ => Sort::Msg,
    };
    let name: String = value.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    // Other values, such as `n0` or `true`, are no names.
    name.starts_with(char::is_uppercase).then_some((sort, name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_taken_apart() {
        let torn =
            "n1 gets Write { at: 3 } from n0, choosing 1 2, and crashes after 1 of its effects";
        assert_eq!(frame(torn), Some(("n1 gets ".to_owned(), " from n0".to_owned(), true)));
        assert_eq!(name(torn), Some((Sort::Msg, "Write".to_owned())));
        assert_eq!(frame("n1 gets n0 from n0"), frame("n1 gets n2 from n0"));
        assert_ne!(frame("n1 gets n0 from n0"), frame("n1 gets n0 from n2"));
        assert_eq!(name("n0's timer Retry fires"), Some((Sort::Timer, "Retry".to_owned())));
        assert_eq!(frame("p0#1 calls Read at n0"), frame("p0#1 calls Get(3) at n1"));
        assert_eq!(frame("lost: 7 from n2 to n0"), frame("lost: 8 from n2 to n0"));
        assert_eq!((frame("n1 crashes"), name("n1 gets n0 from n2")), (None, None));
        assert_eq!(choices("start, choosing 1 0"), [1, 0]);
    }
}
