//! The fault budgets that properties see in a run on madsim.
//!
//! The world of the log has other budgets than the scenario. It has no pauses, it loses the
//! messages that a partition drops, and its clocks jump where time passes. So the real faults are
//! counted from the timeline.

use std::sync::Arc;

use crate::world::{Budget, Budgets, Instance, System, Transition, TransitionKind};

use super::ClusterRun;
use super::timeline::Event;

pub(super) struct VisibleBudgets {
    /// The world of the log, with the scenario's budgets.
    pub instance: Arc<Instance>,
    /// What is left after each action of the log.
    after_action: Vec<Budgets>,
    /// What is left at the end. A pause or a partition may follow the last action.
    pub at_end: Budgets,
}

impl VisibleBudgets {
    pub fn of(cluster: &ClusterRun) -> VisibleBudgets {
        let mut left = cluster.end.instance.settings().faults;
        let settings = cluster.world.settings().with(|it| it.faults = left);
        let instance = Arc::new(Instance { eager: false, ..cluster.world.with_settings(settings) });
        let mut after_action = vec![left];
        for timed in &cluster.timeline {
            match timed.event {
                Event::Logged(index) => {
                    after_action.resize(index, left);
                    spend(&mut left, &cluster.log[index]);
                    after_action.push(left);
                }
                Event::Pause(node, _) => spend(&mut left, &TransitionKind::Pause(node).into()),
                Event::Partition(cut) => spend(&mut left, &TransitionKind::Partition(cut).into()),
                Event::CutOff(_) | Event::Resume(_) | Event::Heal => {}
            }
        }
        after_action.resize(cluster.log.len(), left);
        VisibleBudgets { instance, after_action, at_end: left }
    }

    /// The system after the action with an index in the log, as a property sees it.
    pub fn system_after(&self, index: usize, system: &System) -> System {
        let mut system = system.with_budgets(self.after_action[index]);
        system.instance = Arc::clone(&self.instance);
        system
    }
}

fn spend(left: &mut Budgets, action: &Transition) {
    let spent = Budgets::spent(std::slice::from_ref(action));
    for budget in Budget::ALL {
        *left.of(budget) = left.get(budget).saturating_sub(spent.get(budget));
    }
}
