//! The world from which a deployed node gets its configuration.
//!
//! Scenarios derive their configuration from their fault budgets: a protocol retransmits as often
//! as its world loses messages, and saves only if nodes crash. So a deployment's world is the small
//! one with the largest budgets for crashes and lost messages. What a scenario `needs` then also
//! decides whether it can be deployed.

use std::sync::Arc;

use seedbed_support::plural::{counted, counted_as};

use crate::protocol::{NodeId, Protocol};
use crate::world::{BUDGET_MAX, Instance, Links, Params};

use super::super::Scenario;
use super::super::draft::{Declared, Draft};
use super::super::instance::{Overrides, adapted, instance_under};

/// The most nodes of a world.
const NODES_MAX: usize = 64;

/// A scenario as a deployment runs it.
pub(crate) struct DeployedWorld {
    pub(crate) instance: Arc<Instance>,
    /// Whether the scenario allows several clients at one node.
    pub(crate) shares_nodes: bool,
    /// Whether the small world has no power losses, so that the protocol need not sync.
    pub(crate) syncs_each_save: bool,
    pub(crate) reuses_call_ids: bool,
    /// Whether messages may be lost, although neither of the scenario's own worlds loses any.
    pub(crate) has_untested_losses: bool,
    /// Whether nodes crash in one of the scenario's own worlds.
    has_tested_crashes: bool,
}

impl DeployedWorld {
    /// The world of a deployment with so many nodes, or the reason why the scenario has none.
    pub(crate) fn new<P: Protocol>(scenario: &Scenario<P>, nodes: usize) -> Result<Self, String> {
        DeployedWorld::of_draft(Box::new(scenario.clone()), nodes)
            .map_err(|reason| format!("{} can't be deployed: {reason}", scenario.name))
    }

    /// Whether a node crashes in one of the scenario's own worlds.
    pub(crate) fn tests_restarts_of(&self, node: NodeId) -> bool {
        self.has_tested_crashes && self.instance.may_fail(node)
    }

    fn of_draft(mut draft: Box<dyn Draft>, nodes: usize) -> Result<Self, String> {
        let addresses = counted_as(nodes, "address", "addresses");
        if !(1..=NODES_MAX).contains(&nodes) {
            return Err(format!("it has {addresses}, but needs 1 to {NODES_MAX}"));
        }
        let nodes = nodes as u32;
        let fields = draft.fields();
        let mut params = fields.params.clone();
        let declared = Declared::edit(fields.declared);
        if let Some(reason) = declared.never_deployed {
            return Err(reason.to_owned());
        }
        // With many nodes, the group of renamings is large, and no deployment needs it.
        declared.last_changes.push(Arc::new(|draft| {
            Declared::edit(draft.fields().declared).symmetry = None;
        }));
        let large = declared.large_params(&params);
        let own_worlds = [&params, &large].map(|params| instantiate(&*draft, params));
        let small = own_worlds[0].settings();
        let is_lossy = own_worlds.iter().any(|world| world.settings().may_lose_messages());
        let has_tested_crashes = own_worlds.iter().any(|world| world.settings().faults.crashes > 0);
        let own_faults = params.faults.clone();
        params.faults.crashes = BUDGET_MAX;
        params.faults.joins = 0;
        // Many scenarios give each client a node of its own, beside their servers.
        params.clients = (small.clients + nodes).saturating_sub(small.nodes).max(1);
        params.nodes = nodes;

        let declared = Declared::edit(draft.fields().declared);
        declared.adapt.append(&mut declared.when_deployed);
        // `when_deployed` may have chosen other links than those of the scenario's own worlds.
        let linked = instantiate(&*draft, &params);
        let may_lose =
            !linked.has_connections() && (linked.settings().links != Links::Fifo || is_lossy);
        if may_lose {
            params.faults.losses = BUDGET_MAX;
        }
        let has_untested_losses = nodes > 1 && may_lose && !is_lossy;
        let instance = instantiate(&*draft, &params);
        if let Some(reason) = obstacle(&instance, nodes) {
            params.faults = own_faults;
            if obstacle(&instantiate(&*draft, &params), nodes).as_ref() == Some(&reason) {
                return Err(reason);
            }
            return Err(format!(
                "{reason}. A deployment has any number of crashes and lost messages"
            ));
        }
        // `adapt` and `when_deployed` may have added declarations.
        *draft.fields().params = params.clone();
        let declared = Arc::clone(adapted(&*draft).fields().declared);
        if let Some(reason) = declared.never_deployed {
            return Err(reason.to_owned());
        }
        params.clients = nodes + 1;
        let crowded = instantiate(&*draft, &params);
        let shares_nodes =
            crowded.settings().clients > nodes && obstacle(&crowded, nodes).is_none();
        let syncs_each_save = small.faults.lost_saves == 0;
        Ok(DeployedWorld {
            instance,
            shares_nodes,
            syncs_each_save,
            reuses_call_ids: declared.reuses_call_ids,
            has_untested_losses,
            has_tested_crashes,
        })
    }
}

fn instantiate(draft: &dyn Draft, params: &Params) -> Arc<Instance> {
    instance_under(draft, params, Overrides::default())
}

/// Why an instance can't run on so many nodes.
fn obstacle(instance: &Instance, nodes: u32) -> Option<String> {
    let addresses = counted_as(nodes, "address", "addresses");
    if let Some(panic) = &instance.ill_formed {
        Some(panic.clone())
    } else if instance.settings().nodes != nodes {
        Some(format!("it has {}, but got {addresses}", counted(instance.settings().nodes, "node")))
    } else if nodes < instance.nodes_min {
        Some(format!(
            "it needs at least {}, but got {addresses}",
            counted(instance.nodes_min, "node")
        ))
    } else {
        Some(format!("it needs {}", instance.machine.lacks()?))
    }
}
