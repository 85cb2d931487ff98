//! The *stored* spelling of steps and histories, which trace files and JSON have.

use crate::world::base::{Msg, Numbered, Sort, Timer};
use crate::world::step::{Transition, TransitionKind};
use crate::world::system::{Entry, FaultTimer, Instance, Machine, Record, Words};

impl TransitionKind {
    /// This action as text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        let text = &|sort, number| machine.show(sort, number);
        self.sentence(text, &|timer| machine.fault_timer(timer))
    }

    /// This action as a sentence, given the text of each value.
    pub(crate) fn sentence(
        &self,
        text: &dyn Fn(Sort, u32) -> String,
        fault_timer: &dyn Fn(Timer) -> Option<FaultTimer>,
    ) -> String {
        use TransitionKind::*;
        let message = |msg: &Msg| text(Sort::Msg, msg.number());
        match self {
            Start => "start".to_owned(),
            Tick(ticks) => format!("tick {ticks}"),
            Deliver(from, to, msg) => format!("{to} gets {} from {from}", message(msg)),
            Lose(from, to, msg) => format!("lost: {} from {from} to {to}", message(msg)),
            Duplicate(from, to, msg) => format!("duplicated: {} from {from} to {to}", message(msg)),
            Break(node, entry) => {
                let connection = fault_timer(*entry).and_then(|it| it.connection);
                format!("connection {} breaks at {node}", connection.expect("it is a connection"))
            }
            Fire(node, timer) | FireRare(node, timer) | FireFault(node, timer) => {
                format!("{node}'s timer {} fires", text(Sort::Timer, timer.number()))
            }
            Call(call, node, op) => {
                format!("{call} calls {} at {node}", text(Sort::Op, op.number()))
            }
            Cancel(call) => format!("{call} is cancelled"),
            Partition(partition) => format!("partition: {partition}"),
            Heal => "the partition heals".to_owned(),
            Crash(node, _) | Restart(node) | Join(node) | Pause(node) | Resume(node) => {
                format!("{node} {}", self.deed())
            }
            Jump(node, by) => format!("{node}'s clock jumps by {by:+}"),
        }
    }

    /// What happens to a node, without its name. The text is empty for other actions.
    pub fn deed(&self) -> &'static str {
        match self {
            TransitionKind::Crash(_, false) => "crashes",
            TransitionKind::Crash(_, true) => "crashes and loses its unsynced saves",
            TransitionKind::Restart(_) => "restarts",
            TransitionKind::Join(_) => "joins",
            TransitionKind::Pause(_) => "pauses",
            TransitionKind::Resume(_) => "resumes",
            _ => "",
        }
    }
}

impl Transition {
    /// This action as text. Equal texts in one state mean equal actions, so trace files hold text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        let mut words = self.kind.words(machine);
        if !self.choices.is_empty() {
            let numbers = Vec::from_iter(self.choices.iter().map(u32::to_string));
            words += &format!(", choosing {}", numbers.join(" "));
        }
        for point in &self.faults {
            let faults = &machine.layers().faults;
            let name = faults.get(point.fault.index()).map_or("?", |it| it.fault.name);
            words += &format!(", injecting {name}#{}", point.ordinal);
        }
        words + &self.crash_words()
    }

    /// The end of the action's sentence: the crash that interrupts it, and how many unsynced saves
    /// survive.
    pub(crate) fn crash_words(&self) -> String {
        let mut words = String::new();
        if let Some(torn) = self.torn {
            words += &format!(", and crashes after {} of its effects", torn.kept);
            if torn.loses_saves {
                words += " without its unsynced saves";
            }
        }
        if self.survivors > 0 {
            words += &format!(" except the first {}", self.survivors);
        }
        words
    }
}

impl Instance {
    /// Formats an action as it appears in a trace.
    #[doc(hidden)]
    pub fn stored_step(&self, action: &Transition) -> String {
        action.words(&*self.machine)
    }

    /// Formats a sequence of actions as the steps of a trace.
    #[doc(hidden)]
    pub fn stored_steps(&self, actions: &[Transition]) -> Vec<String> {
        actions.iter().map(|action| self.stored_step(action)).collect()
    }
}

impl Record {
    /// Each call as text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> Vec<String> {
        self.entries().map(|entry| entry.words(machine)).collect()
    }
}

impl Entry {
    /// The call as text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        let mut words = format!("{} {} at {}", self.call, machine.words(self.op), self.node);
        if !self.items.is_empty() {
            let items = self.items.iter().map(|item| machine.words(*item)).collect::<Vec<_>>();
            words += &format!(" items [{}]", items.join(", "));
        }
        words
            + &match (self.ret, self.returned) {
                (Some(ret), Some(end)) => {
                    format!(" -> {} [{}, {end}]", machine.words(ret), self.invoked)
                }
                _ => format!(" -> ? [{}, ..", self.invoked),
            }
    }
}
