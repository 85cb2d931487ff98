//! A world as readable text: nodes, open calls, and what is pending.

use std::fmt;

use crate::world::state::{Armed, World};
use crate::world::system::{Client, Status, System, Words};

use super::wording::Wording;

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (system, wording) = (&self.system, Wording::of(self));
        let mut line = |text: String| writeln!(f, "{}", wording.names.substituted(&text));
        for (n, node) in system.nodes.iter().enumerate() {
            let shown = match node.state {
                Some(state) => wording.tree(state).text(),
                None => format!("{:?}", node.status).to_lowercase(),
            };
            let paused = if node.status == Status::Paused { " (paused)" } else { "" };
            line(format!("n{n}{paused}  {shown}"))?;
        }
        let open = system.clients.iter().filter_map(|client| client.open);
        let open: Vec<_> = open.map(|(call, node)| format!("{call} at {node}")).collect();
        let open = if open.is_empty() { "none".to_owned() } else { open.join(", ") };
        line(format!("open calls: {open}"))?;
        if let Some(partition) = system.partition {
            line(format!("partition: {partition}"))?;
        }
        let is_timed = system.instance.timed();
        for message in &self.waiting.flights {
            line(format!("in flight: {}", wording.message(message)))?;
        }
        for Armed { node, timer, wait, .. } in &self.waiting.timers {
            let wait = if is_timed { format!(", due in {wait:?}") } else { String::new() };
            line(format!("armed at {node}: {}{wait}", wording.value(*timer)))?;
        }
        Ok(())
    }
}

impl fmt::Debug for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let machine = &*self.instance.machine;
        let mut all = f.debug_struct("World");
        for (n, node) in self.nodes.iter().enumerate() {
            match node.state {
                Some(state) => {
                    all.field(&format!("n{n}"), &format_args!("{}", machine.words(state)))
                }
                None => all.field(&format!("n{n}"), &node.status),
            };
        }
        for Client { process, made, open, last, .. } in &self.clients {
            let state = match (open, last) {
                (Some((call, node)), _) => format!("{call} is open at {node}"),
                (None, None) => "last None".to_owned(),
                (None, Some((op, end))) => {
                    format!("last {} -> {}", machine.words(*op), machine.outcome(end))
                }
            };
            all.field("client", &format_args!("{process} made {made} calls, {state}"));
        }
        if let Some(partition) = self.partition {
            all.field("partition", &partition);
        }
        all.field("faults left", &self.budgets()).field("history", &self.history.words(machine));
        if self.has_monitors {
            all.field("monitors", &format_args!("{}", machine.words(self.monitors)));
        }
        all.finish()
    }
}
