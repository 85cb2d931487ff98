//! Reads the steps of a saved trace. No other module finds out from words what happened.

use std::sync::Arc;

use crate::protocol::connections::BREAKS;
use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{CallId, Layers, NodeId, ProcessId};
use crate::world::{
    Budget, CrashPoint, Draws, Instance, Offer, Sort, Transition, TransitionKind, Wording, Words,
    World,
};

/// An enabled action, and the world after it.
pub struct Successor {
    pub action: Transition,
    pub next: World,
}

impl Successor {
    /// Takes an action, if it is enabled.
    pub fn of(world: &World, action: Transition) -> Option<Successor> {
        world.after_enabled(&action).map(|next| Successor { action, next })
    }
}

/// A step that a replay can follow: an action, or its words in a file.
pub trait Step {
    /// The world that begins with this step, if it is a start.
    fn start(&self, instance: &Arc<Instance>) -> Option<(World, Transition)>;
    /// Takes this step, which is no tick, if it is one of a world's enabled actions.
    fn taken_in(&self, world: &World) -> Option<Successor>;
    /// The number of ticks that pass in this step, if it is a tick.
    fn ticks(&self) -> Option<u32>;
    /// The step in words.
    fn text(&self, instance: &Instance) -> String;
}

impl Step for Transition {
    fn start(&self, instance: &Arc<Instance>) -> Option<(World, Transition)> {
        World::initial_with(instance, &self.choices).filter(|(_, start)| start == self)
    }

    fn taken_in(&self, world: &World) -> Option<Successor> {
        Successor::of(world, self.clone())
    }

    fn ticks(&self) -> Option<u32> {
        if let TransitionKind::Tick(ticks) = self.kind { Some(ticks) } else { None }
    }

    fn text(&self, instance: &Instance) -> String {
        instance.stored_step(self)
    }
}

impl Step for String {
    fn start(&self, instance: &Arc<Instance>) -> Option<(World, Transition)> {
        start(instance, self)
    }

    fn taken_in(&self, world: &World) -> Option<Successor> {
        taken(world, self)
    }

    fn ticks(&self) -> Option<u32> {
        ticks(self)
    }

    fn text(&self, _: &Instance) -> String {
        self.clone()
    }
}

/// A step that a person wrote down, in the stored or in the shown spelling.
pub struct Written(pub String);

impl Step for Written {
    fn start(&self, instance: &Arc<Instance>) -> Option<(World, Transition)> {
        self.0.start(instance)
    }

    /// A protocol may show different values alike. Such a text names no action.
    fn taken_in(&self, world: &World) -> Option<Successor> {
        if let Some(stored) = self.0.taken_in(world) {
            return Some(stored);
        }
        // Only its handler knows the names of an event's choices, which end its sentence.
        let wording = Wording::of(world);
        let is_named = |kind: TransitionKind| self.0.starts_with(&wording.action(&kind.into()));
        let enabled = world.enabled_where(Draws::All, is_named);
        let mut shown = enabled.into_iter().filter(|it| wording.step(world, it).sentence == self.0);
        let first = shown.next()?;
        if shown.all(|other| other == first) { Successor::of(world, first) } else { None }
    }

    fn ticks(&self) -> Option<u32> {
        ticks(&self.0)
    }

    fn text(&self, _: &Instance) -> String {
        self.0.clone()
    }
}

/// Takes the enabled action with these words.
pub(super) fn taken(world: &World, words: &str) -> Option<Successor> {
    let instance = &world.system.instance;
    let spelled = |offer: Offer| match offer {
        Offer::Transition(action) => (instance.stored_step(&action) == words).then_some(action),
        Offer::Step(step) => {
            let spelled_as = |kind: TransitionKind| {
                let details = words.strip_prefix(&kind.words(instance.machine()))?;
                let action = with_details(kind, details, instance.layers());
                (instance.stored_step(&action) == words)
                    .then_some(Transition { kind: step.kind, ..action })
            };
            spelled_as(step.kind).or_else(|| spelled_as(former_spelling(step.kind)?))
        }
    };
    let offers = world.offers(Draws::Near(&choices(words)));
    let mut actions: Vec<_> = offers.into_iter().filter_map(spelled).collect();
    // Different messages may have the same text. As in the world's list, no-op deliveries are last.
    if actions.len() > 1 {
        actions.sort_by_cached_key(|action| !world.is_enabled_with_effect(action));
    }
    actions.into_iter().find_map(|action| Successor::of(world, action))
}

/// The event whose words traces of version 1, and older guides, have for a broken connection.
pub(super) fn former_spelling(kind: TransitionKind) -> Option<TransitionKind> {
    let TransitionKind::Break(node, entry) = kind else { return None };
    Some(TransitionKind::FireRare(node, entry))
}

/// An event with the choices, named faults and crash point that the end of its sentence names. What
/// is malformed is ignored, so the caller has to compare the action's words with the sentence.
fn with_details(kind: TransitionKind, details: &str, layers: &Layers) -> Transition {
    let (chosen, crash) = details.split_once(", and crashes after ").unwrap_or((details, ""));
    let kept = crash.split(' ').next().and_then(|kept| kept.parse().ok());
    let loses_saves = crash.contains(" without its unsynced saves");
    let survivors =
        crash.split_once(" except the first ").and_then(|(_, count)| count.parse().ok());
    let fault = |text: &str| {
        let (name, ordinal) = text.split_once('#')?;
        Some(FaultPoint { fault: layers.fault_id(name)?, ordinal: ordinal.parse().ok()? })
    };
    let faults = chosen.split(", injecting ").skip(1).filter_map(fault).collect();
    Transition {
        kind,
        choices: choices(chosen),
        faults,
        survivors: survivors.unwrap_or(0),
        torn: kept.map(|kept| CrashPoint { kept, loses_saves }),
    }
}

/// Finds the start with these words. It fixes one choice at a time, since there may be very many
/// starts.
pub fn start(instance: &Arc<Instance>, words: &str) -> Option<(World, Transition)> {
    let mut choices = Vec::new();
    loop {
        let (world, action, of) = World::initial(instance, choices.clone());
        if instance.stored_step(&action) == words {
            return Some((world, action));
        }
        let of = of.get(choices.len())?;
        let begins = |next: &u32| {
            let choices = [&choices[..], &[*next]].concat();
            words.starts_with(
                &instance.stored_step(&Transition { choices, ..TransitionKind::Start.into() }),
            )
        };
        // The greatest that fits: "12" also begins with "1".
        let next = (0..*of).rev().find(begins)?;
        choices.push(next);
    }
}

/// Steps that somebody wrote down, with the start before them if they have none.
pub fn with_start(steps: &[String]) -> Vec<Written> {
    let has_start = steps.first().is_some_and(|step| is_start(step));
    let start = (!has_start).then(|| "start".to_owned());
    start.into_iter().chain(steps.iter().cloned()).map(Written).collect()
}

/// Whether a step is a start. Other steps may begin with the name of a node, such as `starter`.
pub fn is_start(step: &str) -> bool {
    step == "start" || step.starts_with("start,")
}

/// The choices at the end of a step.
pub(super) fn choices(words: &str) -> Vec<u32> {
    let chosen = words.rsplit_once(", choosing ").map_or("", |(_, chosen)| chosen);
    // A crash point follows after a comma.
    chosen.split([' ', ',']).map_while(|choice| choice.parse().ok()).collect()
}

/// The ticks of a step in which time passes.
pub(super) fn ticks(words: &str) -> Option<u32> {
    words.strip_prefix("tick ")?.parse().ok()
}

/// The node of a restart whose boot is not torn.
pub(super) fn restarted(words: &str) -> Option<NodeId> {
    let (node, details) = words.strip_prefix('n')?.split_once(" restarts")?;
    node.parse().ok().map(NodeId).filter(|_| !details.contains(", and crashes after "))
}

/// The node of a crash between two steps.
pub(super) fn crashed(words: &str) -> Option<NodeId> {
    words.strip_prefix('n')?.split_once(" crashes")?.0.parse().ok().map(NodeId)
}

/// The choices, the named faults and the crash point of a step, with the start as its event.
pub(super) fn details(words: &str, layers: &Layers) -> Transition {
    with_details(TransitionKind::Start, &words[event(words).len()..], layers)
}

/// The node that crashes between two steps, pauses, or whose clock jumps.
pub(super) fn failing_node(words: &str) -> Option<NodeId> {
    let (node, rest) = words.strip_prefix('n')?.split_once([' ', '\''])?;
    let fails = ["crashes", "pauses", "s clock jumps"].iter().any(|it| rest.starts_with(it));
    node.parse().ok().map(NodeId).filter(|_| fails)
}

/// The budgets from which a step takes one each. Those for lost saves, late joins and rare timers
/// are left out.
pub(super) fn costs(words: &str) -> Vec<Budget> {
    let event = event(words);
    let mut costs = Vec::from_iter(match Outline::parse(words).map(|it| it.frame) {
        Some(Frame::Lose(..)) => Some(Budget::Losses),
        Some(Frame::Duplicate(..)) => Some(Budget::Duplicates),
        Some(_) => None,
        None if event.starts_with("partition: ") => Some(Budget::Partitions),
        None if event.ends_with(" is cancelled") => Some(Budget::Cancels),
        None if event.ends_with(" pauses") => Some(Budget::Pauses),
        None if crashed(event).is_some() => Some(Budget::Crashes),
        None => failing_node(event).map(|_| Budget::Jumps),
    });
    if words.contains(", and crashes after ") {
        costs.extend([Budget::Crashes, Budget::Torn]);
    }
    costs
}

/// The names of the named faults that a step is or contains. A fault timer looks like any other.
pub(super) fn named_faults(words: &str) -> impl Iterator<Item = &str> {
    let injected = words.split(", injecting ").skip(1).filter_map(|it| Some(it.split_once('#')?.0));
    let is_break = words.starts_with("connection ") && event(words).contains(" breaks at ");
    injected.chain(is_break.then_some(BREAKS.name))
}

/// Whether a named fault happens within a step.
pub(super) fn injects_fault(words: &str) -> bool {
    words.contains(", injecting ")
}

/// Whether a step is a fault, contains one, or ends one. A rare timer looks like any other.
pub(super) fn may_be_fault(words: &str) -> bool {
    match Outline::parse(words) {
        Some(Outline { frame: Frame::Lose(..) | Frame::Duplicate(..), .. }) => true,
        Some(outline) => outline.is_torn || injects_fault(words),
        None => ticks(words).is_none(),
    }
}

/// Whether a step is a call, a timer or a fault. The other steps, deliveries and the passing of
/// time, are consequences of these.
pub(super) fn is_stimulus(words: &str) -> bool {
    may_be_fault(words)
        || Outline::parse(words).is_some_and(|it| !matches!(it.frame, Frame::Deliver(..)))
}

/// The node at which a step makes a call.
pub(super) fn callee(words: &str) -> Option<NodeId> {
    let Frame::Call(_) = Outline::parse(words)?.frame else { return None };
    event(words).rsplit_once(" at n")?.1.parse().ok().map(NodeId)
}

/// A step without its choices, its injected faults and its crash point.
pub(super) fn event(words: &str) -> &str {
    let event = words.rsplit_once(", and crashes after ").map_or(words, |(event, _)| event);
    let event = event.split_once(", injecting ").map_or(event, |(event, _)| event);
    event.rsplit_once(", choosing ").map_or(event, |(event, _)| event)
}

/// The name of a message, a timer or an operation. Each sort has its own.
pub(super) type Name = (Sort, String);

/// What a step does and where. A call has no node here, since it may go to another one now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Frame {
    Deliver(NodeId, NodeId),
    Lose(NodeId, NodeId),
    Duplicate(NodeId, NodeId),
    Fire(NodeId),
    Call(CallId),
}

impl Frame {
    /// The frame of an event with a message, a timer or an operation.
    pub(super) fn of(kind: TransitionKind) -> Option<Frame> {
        Some(match kind {
            TransitionKind::Deliver(from, to, _) => Frame::Deliver(from, to),
            TransitionKind::Lose(from, to, _) => Frame::Lose(from, to),
            TransitionKind::Duplicate(from, to, _) => Frame::Duplicate(from, to),
            TransitionKind::Call(call, ..) => Frame::Call(call),
            _ => Frame::Fire(kind.timer()?.0),
        })
    }
}

/// A step with a message, a timer or an operation, without its contents and choices.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Outline {
    pub(super) frame: Frame,
    /// Whether the node crashed in the middle of the step.
    pub(super) is_torn: bool,
    /// `Write` of `n1 gets Write(3) from n0`. Values such as `n0` or `true` have no name.
    pub(super) name: Option<Name>,
}

impl Outline {
    /// The outline of an action.
    pub(super) fn of(action: &Transition, instance: &Instance) -> Option<Outline> {
        use TransitionKind::*;
        let machine = &*instance.machine;
        let value = match action.kind {
            Deliver(.., msg) | Lose(.., msg) | Duplicate(.., msg) => machine.words(msg),
            Call(.., op) => machine.words(op),
            kind => machine.words(kind.timer()?.1),
        };
        Some(Outline::new(Frame::of(action.kind)?, &value, action.torn.is_some()))
    }

    /// The outline of a saved step.
    pub(super) fn parse(words: &str) -> Option<Outline> {
        let node = |name: &str| name.strip_prefix('n')?.parse().ok().map(NodeId);
        let (first, rest) = event(words).split_once(' ')?;
        let (frame, value) = match (first, rest.split_once(' ')?) {
            ("lost:" | "duplicated:", _) => {
                let (from, to) = rest.rsplit_once(" from ")?.1.split_once(" to ")?;
                let fault = if first == "lost:" { Frame::Lose } else { Frame::Duplicate };
                (fault(node(from)?, node(to)?), rest)
            }
            // A break has the same outline in both of its spellings.
            ("connection", (_, rest)) => {
                (Frame::Fire(node(rest.strip_prefix("breaks at ")?)?), "Break")
            }
            (to, ("gets", rest)) => {
                let (msg, from) = rest.rsplit_once(" from ")?;
                (Frame::Deliver(node(from)?, node(to)?), msg)
            }
            (owner, ("timer", rest)) => {
                (Frame::Fire(node(owner.strip_suffix("'s")?)?), rest.strip_suffix(" fires")?)
            }
            (call, ("calls", rest)) => {
                let (process, number) = call.strip_prefix('p')?.split_once('#')?;
                let (process, number) = (ProcessId(process.parse().ok()?), number.parse().ok()?);
                (Frame::Call(CallId { process, number }), rest.rsplit_once(" at ")?.0)
            }
            _ => return None,
        };
        Some(Outline::new(frame, value, words.contains(", and crashes after ")))
    }

    fn new(frame: Frame, value: &str, is_torn: bool) -> Outline {
        let sort = match frame {
            Frame::Fire(_) => Sort::Timer,
            Frame::Call(_) => Sort::Op,
            _ => Sort::Msg,
        };
        let name: String = value.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
        let name = name.starts_with(char::is_uppercase).then_some((sort, name));
        Outline { frame, is_torn, name }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_taken_apart() {
        let parse = |words| Outline::parse(words).expect("it has a value");
        let [n0, n1] = [0, 1].map(NodeId);
        let torn =
            "n1 gets Write { at: 3 } from n0, choosing 1 2, and crashes after 1 of its effects";
        let name = Some((Sort::Msg, "Write".to_owned()));
        assert_eq!(parse(torn), Outline { frame: Frame::Deliver(n0, n1), is_torn: true, name });
        assert_eq!(parse("n1 gets n0 from n0"), parse("n1 gets n2 from n0"));
        assert_eq!(parse("n0's timer Retry fires").name, Some((Sort::Timer, "Retry".to_owned())));
        assert_eq!(parse("p0#1 calls Read at n0").frame, parse("p0#1 calls Get(3) at n1").frame);
        assert_eq!(parse("lost: 7 from n1 to n0").frame, Frame::Lose(n1, n0));
        assert_eq!(parse("duplicated: 7 from n0 to n1").frame, Frame::Duplicate(n0, n1));
        assert_eq!(Outline::parse("n1 crashes"), None);
        assert_eq!(choices("start, choosing 1 0"), [1, 0]);
    }

    #[test]
    fn a_step_names_its_faults() {
        use Budget::*;
        let steps: [(&str, &[Budget]); 10] = [
            ("lost: 7 from n1 to n0", &[Losses]),
            ("duplicated: 7 from n0 to n1", &[Duplicates]),
            ("partition: n0 | n1 n2", &[Partitions]),
            ("n1 crashes and loses its unsynced saves except the first 1", &[Crashes]),
            ("n1 restarts, and crashes after 1 of its effects", &[Crashes, Torn]),
            ("n1 pauses", &[Pauses]),
            ("n1's clock jumps by +2", &[Jumps]),
            ("p0#1 is cancelled, choosing 1", &[Cancels]),
            ("n1 gets Said(\"n1 crashes\") from n0", &[]),
            ("the partition heals", &[]),
        ];
        for (words, budgets) in steps {
            assert_eq!(costs(words), budgets, "{words}");
        }
    }
}
