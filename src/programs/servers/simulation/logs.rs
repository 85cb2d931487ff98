//! The logs of the nodes: a server's standard output and error, and a client's standard error.

use seedbed_support::markup::shortened;

use super::Simulation;
use crate::servers::run::LogLine;
use crate::servers::tasks::{Leader, Search};

/// The most characters that are kept of a line of a log.
const LINE_MAX: usize = 2_000;

impl Simulation<'_> {
    pub(super) fn log_text(&mut self, node: usize, text: &str) {
        for piece in text.split_inclusive('\n') {
            let line = &mut self.machines[node].unfinished_line;
            *line += piece;
            if piece.ends_with('\n') || line.len() > LINE_MAX {
                self.flush_log(node);
            }
        }
    }

    pub(super) fn flush_log(&mut self, node: usize) {
        let line = std::mem::take(&mut self.machines[node].unfinished_line);
        if !line.is_empty() {
            self.log_line(node, line.trim_end());
        }
    }

    pub(super) fn log_line(&mut self, node: usize, line: &str) {
        let awaited = self.cluster.nodes[node].server().and_then(|server| server.log.as_ref());
        self.machines[node].has_logged_readiness |= awaited.is_some_and(|text| line.contains(text));
        if let Some(Leader { search: Search::Log(texts), .. }) = &self.cluster.tasks.leader
            && texts.get(node).is_some_and(|text| line.contains(text))
        {
            self.logged_leader = Some(node);
        }
        self.recorded_bytes += line.len() + size_of::<LogLine>();
        self.run.logs.push(LogLine { time: self.now, node, text: shortened(line, LINE_MAX) });
    }
}
