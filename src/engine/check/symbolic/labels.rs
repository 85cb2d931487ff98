//! What the properties of whole runs need to know of a step, and which steps they follow.

use crate::protocol::NodeId;
use crate::world::{Node, Part, Timer, Transition, TransitionKind, World};

#[derive(PartialEq, Eq, Hash)]
pub struct Label {
    pub kind: TransitionKind,
    pub is_fault: bool,
    /// Whether this is the arrival of a prompt answer. That is a part of an event, and no event.
    is_answer: bool,
    /// The timers that the step arms anew or disarms.
    replaced: Vec<(NodeId, Timer)>,
    pub marks: Vec<&'static str>,
    pub changes_node: bool,
    changes_client: bool,
    /// Whether it changes the partition, the budgets, the time or the calls. No cycle does that.
    pub is_irreversible: bool,
}

impl Label {
    pub fn of(world: &World, action: &Transition, next: &World) -> Label {
        let mut nodes = world.system.nodes.iter().zip(&next.system.nodes);
        let monotonic = [Part::Partition, Part::Left, Part::Now, Part::Calls];
        Label {
            kind: action.kind,
            is_fault: action.is_fault(),
            is_answer: false,
            replaced: next.waiting.replaced.clone(),
            marks: next.waiting.marks.iter().map(|(_, mark)| mark.name).collect(),
            changes_node: nodes.any(|(old, new)| Node::contents(old) != Node::contents(new)),
            changes_client: world.system.clients != next.system.clients,
            is_irreversible: !monotonic.into_iter().all(|part| world.agrees(next, part)),
        }
    }

    pub fn in_answer(self, is_answer: bool) -> Label {
        Label { is_answer, ..self }
    }

    fn is_event(&self, kind: TransitionKind) -> bool {
        self.kind == kind && !self.is_answer
    }
}

/// A kind of step.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Wanted {
    #[default]
    Any,
    Event(TransitionKind),
    /// A step that discharges the obligation of an action: see `liveness::fairness`.
    Discharge(TransitionKind),
    NoTick,
    ChangeOfNode,
    ChangeOfClient,
    Mark(&'static str),
}

/// A set of steps. By default, it has all steps but the faults.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Selection {
    pub has_faults: bool,
    /// Whether steps may be left out that are in no cycle.
    pub is_for_cycles: bool,
    /// Whether the steps are left out that change the state or the disk of a node.
    pub keeps_nodes: bool,
    pub without_mark: Option<&'static str>,
    pub wanted: Wanted,
}

impl Selection {
    pub fn all() -> Selection {
        Selection { has_faults: true, ..Selection::default() }
    }

    pub fn with(self, wanted: Wanted) -> Selection {
        Selection { wanted, ..self }
    }

    pub fn has(&self, label: &Label) -> bool {
        let is_wanted = match self.wanted {
            Wanted::Any => true,
            Wanted::Event(kind) => label.is_event(kind),
            Wanted::Discharge(kind) => {
                let mut replaced = label.replaced.iter();
                label.is_event(kind)
                    || replaced.any(|(node, timer)| kind == TransitionKind::Fire(*node, *timer))
            }
            Wanted::NoTick => !matches!(label.kind, TransitionKind::Tick(_)),
            Wanted::ChangeOfNode => label.changes_node,
            Wanted::ChangeOfClient => label.changes_client,
            Wanted::Mark(mark) => label.marks.contains(&mark),
        };
        is_wanted
            && (self.has_faults || !label.is_fault)
            && !(self.keeps_nodes && label.changes_node)
            && self.without_mark.is_none_or(|mark| !label.marks.contains(&mark))
    }
}
