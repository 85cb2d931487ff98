//! Whether settings fit a scenario. A setting that would have no effect is refused.

mod no_effect;
mod requirements;

use seedbed_support::plural::counted;

use crate::protocol::Topology;
use crate::world::settings::{BadParam, Link, Requirement, Settings};
use crate::world::system::Instance;

impl Instance {
    /// Checks that the settings are valid for this scenario.
    ///
    /// # Errors
    /// If the settings contradict each other or the scenario, or there are too few nodes.
    #[doc(hidden)]
    pub fn validate(&self) -> Result<(), BadParam> {
        if let Some(refusal) = &self.machine.annotations().refusal {
            return Err(BadParam::Together(refusal.clone()));
        }
        let Settings { nodes, .. } = *self.settings();
        if nodes < self.nodes_min {
            let least = counted(self.nodes_min, "node");
            let few = format!("the scenario needs at least {least}, but nodes is {nodes}");
            return Err(BadParam::Together(few));
        }
        let Settings { topology, faults, .. } = self.settings();
        self.settings().validate().map_err(BadParam::Together)?;
        if let Some(what) = self.machine.lacks() {
            return Err(BadParam::Together(format!("the scenario needs {what}")));
        }
        self.check_declared().map_err(BadParam::Together)?;
        self.check_optional().map_err(BadParam::Together)?;
        self.settings().validate_prompt().map_err(BadParam::Together)?;
        if self.settings().prompt && self.servers == 0 {
            let none = "prompt has no effect: the scenario has no servers".to_owned();
            return Err(BadParam::Together(none));
        }
        if faults.partitions > 0 && self.partitions().is_empty() {
            let kinds = self.settings().get("partition_kinds").unwrap_or_default();
            let mut none = format!(
                "a world of {} has no partition of the kinds {kinds}",
                counted(nodes, "node")
            );
            if *topology != Topology::Full {
                let topology = self.settings().get("topology").unwrap_or_default();
                none += &format!(" that cuts a link of the topology {topology}");
            }
            if self.settings().targets_links() {
                none += ", on the links that may fail";
            }
            return Err(BadParam::Together(none));
        }
        Ok(())
    }

    /// Checks that the optional settings fit this world.
    fn check_optional(&self) -> Result<(), String> {
        self.check_targets()?;
        self.check_layers()?;
        if self.has_final_phase() && self.settings().clients == 0 {
            return Err("the final phase needs `clients` that make its calls".to_owned());
        } else if self.has_final_phase() && !Requirement::Workload.is_met(self) {
            return Err("the final phase needs a workload that makes calls".to_owned());
        }
        Ok(())
    }
}

impl Instance {
    /// Checks that the nodes and links that the settings name exist.
    #[doc(hidden)]
    pub fn check_targets(&self) -> Result<(), String> {
        let settings = self.settings();
        if let Some((name, node)) = settings.named_nodes().find(|(_, it)| it.0 >= self.nodes()) {
            let nodes = counted(self.settings().nodes, "node");
            return Err(format!("{name}: there is no node {node} in a world of {nodes}"));
        }
        let exists = |link: Link| self.all_links().any(|(from, to)| link.covers(from, to));
        match settings.named_links().find(|(_, link)| !exists(*link)) {
            Some((name, link)) => Err(format!("{name}: there is no link {link}")),
            None => Ok(()),
        }
    }
}
