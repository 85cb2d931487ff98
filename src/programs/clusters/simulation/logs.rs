//! The logs of the nodes: a server's standard output and error, and a client's standard error.

use seedbed_supervisor::local::LineCounts;
use seedbed_support::markup::shortened;

use super::{Progress, Simulation};
use crate::clusters::run::LogLine;
use crate::clusters::tasks::{Leader, Search};
use crate::harness::colours::without_colours;

/// The most characters that are kept of a line of a log.
const LINE_MAX: usize = 2_000;

/// Where the preemptions of a node's step are among the lines that the step has written.
pub(super) struct Order {
    /// The position of the last timestamp before the step. The preemptions have the next ones.
    pub start: u64,
    pub lines_before_preemptions: Vec<LineCounts>,
}

impl Order {
    /// The position that the line with `index` follows, in the stream that `count` selects.
    fn position(&self, index: usize, count: fn(&LineCounts) -> usize) -> u64 {
        self.start + self.lines_before_preemptions.partition_point(|it| count(it) <= index) as u64
    }
}

impl Simulation<'_> {
    /// Handles the `lines` of a step's standard output, after its preemptions are recorded.
    pub(super) fn take_stdout(&mut self, node: usize, lines: &[String], order: &Order) -> Progress {
        let early = order.lines_before_preemptions.last().map_or(0, |counts| counts.stdout);
        for (index, line) in lines.iter().enumerate() {
            let first = self.run.logs.len();
            self.take_line(node, line)?;
            if let Some(logged) = self.run.logs.get_mut(first)
                && index < early
            {
                logged.after = Some(order.position(index, |counts| counts.stdout));
            }
        }
        Ok(())
    }

    pub(super) fn log_stderr(&mut self, node: usize, text: &str, order: &Order) {
        for (index, piece) in text.split_inclusive('\n').enumerate() {
            let line = &mut self.machines[node].unfinished_line;
            *line += piece;
            if piece.ends_with('\n') || line.len() > LINE_MAX {
                self.flush_log(node);
                let logged = self.run.logs.last_mut().expect("the line is not empty");
                logged.after = Some(order.position(index, |counts| counts.stderr));
            }
        }
    }

    pub(super) fn flush_log(&mut self, node: usize) {
        let line = std::mem::take(&mut self.machines[node].unfinished_line);
        if !line.is_empty() {
            self.log_line(node, line.trim_end());
        }
    }

    pub(super) fn log_line(&mut self, node: usize, written: &str) {
        let line: &str =
            if self.test.behaviours().strips_colours { &without_colours(written) } else { written };
        // A text that is searched for may have colour codes itself.
        let is_in_line = |text: &String| line.contains(text) || written.contains(text);
        let awaited = self.cluster.nodes[node].server().and_then(|server| server.log.as_ref());
        self.machines[node].has_logged_readiness |= awaited.is_some_and(is_in_line);
        if let Some(Leader { search: Search::Log(texts), .. }) = &self.cluster.tasks.leader
            && texts.get(node).is_some_and(is_in_line)
        {
            self.logged_leader = Some(node);
        }
        self.show_line_to_waits(node, line);
        self.recorded_bytes += line.len() + size_of::<LogLine>();
        let text = shortened(line, LINE_MAX);
        let after = Some(self.positions);
        self.run.logs.push(LogLine { time: self.now, node, text, after });
    }
}
