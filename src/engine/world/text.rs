//! A world as readable text: nodes, open calls, and what is pending.

use std::fmt;

use super::wording::Wording;
use super::{Armed, Status, World};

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
