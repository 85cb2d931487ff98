//! The *stored* spelling of steps and histories, which trace files and JSON have.

use crate::world::base::{Msg, Numbered, Sort};
use crate::world::step::{Action, ActionKind, Choices};
use crate::world::system::{Entry, Instance, Machine, Record, Words};

impl ActionKind {
    /// This action as text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        self.sentence(&|sort, number| machine.show(sort, number))
    }

    /// This action as a sentence, given the text of each value.
    pub(crate) fn sentence(&self, text: &dyn Fn(Sort, u32) -> String) -> String {
        use ActionKind::*;
        let message = |msg: &Msg| text(Sort::Msg, msg.number());
        match self {
            Start => "start".to_owned(),
            Tick(ticks) => format!("tick {ticks}"),
            Deliver(from, to, msg) => format!("{to} gets {} from {from}", message(msg)),
            Lose(from, to, msg) => format!("lost: {} from {from} to {to}", message(msg)),
            Duplicate(from, to, msg) => format!("duplicated: {} from {from} to {to}", message(msg)),
            Fire(node, timer) | FireRare(node, timer) => {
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
            ActionKind::Crash(_, false) => "crashes",
            ActionKind::Crash(_, true) => "crashes and loses its unsynced saves",
            ActionKind::Restart(_) => "restarts",
            ActionKind::Join(_) => "joins",
            ActionKind::Pause(_) => "pauses",
            ActionKind::Resume(_) => "resumes",
            _ => "",
        }
    }
}

impl Action {
    /// This action as text. Equal texts in one state mean equal actions, so trace files hold text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        let Choices { own, faults, survivors } = Choices::of(&self.choices);
        let mut words = self.did.words(machine);
        if !own.is_empty() {
            let numbers = Vec::from_iter(own.iter().map(u32::to_string));
            words += &format!(", choosing {}", numbers.join(" "));
        }
        for point in faults {
            let faults = &machine.layers().faults;
            let name = faults.get(usize::from(point.fault)).map_or("?", |(fault, _)| fault.name);
            words += &format!(", injecting {name}#{}", point.ordinal);
        }
        words + &self.crash_words(survivors)
    }

    /// The end of the action's sentence: the crash that interrupts it, and how many unsynced saves
    /// survive.
    pub(crate) fn crash_words(&self, survivors: u32) -> String {
        let mut words = String::new();
        if let Some(torn) = self.torn {
            words += &format!(", and crashes after {} of its effects", torn.kept);
            if torn.loses_saves {
                words += " without its unsynced saves";
            }
        }
        if survivors > 0 {
            words += &format!(" except the first {survivors}");
        }
        words
    }
}

impl Instance {
    /// Formats an action as it appears in a trace.
    pub fn words(&self, action: &Action) -> String {
        action.words(&*self.machine)
    }

    /// Formats a sequence of actions as the steps of a trace.
    pub fn trace(&self, actions: &[Action]) -> Vec<String> {
        actions.iter().map(|action| self.words(action)).collect()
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
