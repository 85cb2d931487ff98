//! Whether settings fit a scenario. A setting that would have no effect is refused.

pub mod old_schedule;
pub mod old_table;

use seedbed_support::plural::counted;

use crate::protocol::Topology;
use crate::world::settings::{BadParam, Link, Params};
use crate::world::system::Instance;

impl Instance {
    /// Checks that the settings are valid for this scenario.
    ///
    /// # Errors
    /// If the settings contradict each other or the scenario, or there are too few nodes.
    pub fn fits(&self) -> Result<(), BadParam> {
        let Params { nodes, .. } = self.params;
        if nodes < self.nodes_min {
            let least = counted(self.nodes_min, "node");
            let few = format!("the scenario needs at least {least}, but nodes is {nodes}");
            return Err(BadParam::Together(few));
        }
        let Params { topology, faults, .. } = &self.params;
        self.params.validate().map_err(BadParam::Together)?;
        if let Some(what) = self.machine.lacks() {
            return Err(BadParam::Together(format!("the scenario needs {what}")));
        }
        old_table::check_declared(self).map_err(BadParam::Together)?;
        self.check_schedule().map_err(BadParam::Together)?;
        self.params.validate_prompt().map_err(BadParam::Together)?;
        if self.params.prompt && self.servers == 0 {
            let none = "prompt has no effect: the scenario has no servers".to_owned();
            return Err(BadParam::Together(none));
        }
        if faults.partitions > 0 && self.partitions().is_empty() {
            let kinds = self.params.get("partition_kinds").unwrap_or_default();
            let mut none = format!(
                "a world of {} has no partition of the kinds {kinds}",
                counted(nodes, "node")
            );
            if *topology != Topology::Full {
                let topology = self.params.get("topology").unwrap_or_default();
                none += &format!(" that cuts a link of the topology {topology}");
            }
            if self.schedule().targets_links() {
                none += ", on the links that may fail";
            }
            return Err(BadParam::Together(none));
        }
        Ok(())
    }

    /// Checks that the schedule fits this world.
    fn check_schedule(&self) -> Result<(), String> {
        self.schedule().validate(self.params.scale)?;
        self.check_targets()?;
        crate::world::old_schedule::check_layers(self)?;
        if self.has_final_phase() && self.params.clients == 0 {
            return Err("the final phase needs `clients` that make its calls".to_owned());
        } else if self.has_final_phase() && !old_table::Need::Workload.is_met(self) {
            return Err("the final phase needs a workload that makes calls".to_owned());
        }
        Ok(())
    }
}

impl Instance {
    /// Checks that the nodes and links of the schedule exist.
    #[doc(hidden)]
    pub fn check_targets(&self) -> Result<(), String> {
        let schedule = self.schedule();
        if let Some((name, node)) = schedule.named_nodes().find(|(_, it)| it.0 >= self.nodes()) {
            let nodes = counted(self.params.nodes, "node");
            return Err(format!("{name}: there is no node {node} in a world of {nodes}"));
        }
        let exists = |link: Link| self.all_links().any(|(from, to)| link.covers(from, to));
        match schedule.named_links().find(|(_, link)| !exists(*link)) {
            Some((name, link)) => Err(format!("{name}: there is no link {link}")),
            None => Ok(()),
        }
    }
}
