//! The text listing of a counterexample: why the property is violated, and each step with its
//! changes.
//!
//! By default, a listing has every step that the violation may need, and counts the rest. If those
//! steps are too many to read, it is an excerpt, and says so. A [`Selection`] chooses other steps.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use seedbed_support::markup::shortened;
use seedbed_support::sorting::CompactSort;
use seedbed_traces::adapted::Change;
use seedbed_traces::cycle;
use seedbed_traces::evidence::{Evidence, NODES_MAX};

use crate::protocol::NodeId;
use crate::world::value::{Value, parse};
use crate::world::verify::Violation;
use crate::world::{
    CALLS_RETURN, Fate, FileRow, FileRowKind, Finding, InFlightMessage, Instance, Kind, NodeNames,
    Property, TimeFormat, Transition, TransitionKind, Wording, World,
};

use super::diagram::{self, Call, Diagram, Row};
use super::explanation::cited_steps;
use super::step::{self, Changes, performed};

pub use super::released::counted;

/// The maximum number of steps of a run that is listed whole. In a shortest counterexample each
/// step matters.
const SHORT_RUN: usize = 50;

/// The maximum number of steps of a lasso that is listed whole. Its violation depends on all steps
/// of its cycle.
const SHORT_LASSO: usize = 150;

/// If a violation may need more steps than this, the listing is an excerpt.
const NEEDED_MAX: usize = 100;

/// If more steps of a long run are listed, only the most important ones have the changes of the
/// nodes' states.
const STEPS_MAX: usize = 24;

/// The most lines that the most important steps of a long run and their changes may take, unless
/// the faults take more.
const LINES_MAX: usize = 44;

/// The maximum number of messages that are listed because they would end the violation.
const UNDONE_MAX: usize = 2;

/// The longest line that has both a step and its changes.
const WIDTH: usize = 100;

/// The longest reason or change. `--full` and the viewer have the rest.
const LINE_MAX: usize = 500;

/// The longest words of a step beside which its changes are listed.
const WORDS_MAX: usize = 46;

/// The least width of the column of times.
const TIME_WIDTH_MIN: usize = 6;

/// A filter for the steps of a [`Listing`]. The default selects the steps that the violation may
/// need, or the most important ones if there are more than 100.
#[doc(alias = "filter")]
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Whether to list every step, with all its changes.
    pub full: bool,
    /// Lists only the steps at this node, and the steps that send a message to it.
    pub node: Option<usize>,
    /// Lists only the causal past of the result of this call, such as `p0#1`.
    pub call: Option<String>,
    /// The number of the first step to list.
    pub from: Option<usize>,
    /// The number of the last step to list.
    pub to: Option<usize>,
}

impl Selection {
    /// Whether this selection restricts the steps to a node, a call or a range.
    fn is_narrow(&self) -> bool {
        self.node.is_some() || self.call.is_some() || self.from.is_some() || self.to.is_some()
    }
}

/// A run with the changes of each step, ready to be formatted as text.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    diagram: Diagram,
    names: NodeNames,
    times: TimeFormat,
    /// The violation of the run, if it has one, with its reason in the protocol's words.
    violation: Option<(Finding, String)>,
    /// Whether the violated property has said which values it compared.
    has_compared_values: bool,
    /// The other properties that fail in the last state.
    also_violated: Vec<&'static str>,
    /// What each row of the diagram changed.
    changes: Vec<Changes>,
    /// For each row, the changes that are shown whenever the row is listed: see [`step::outcomes`].
    outcomes: Vec<Vec<String>>,
    /// The file operations of each row, and all effects of the boots in the first one.
    files: Vec<Vec<FileRow>>,
    /// What the first boots that a crash interrupts have done before it.
    torn_boots: Vec<String>,
    /// The rows that the reasons name, or that produced what the violated property has read.
    cited: Vec<usize>,
    /// The states that decide the violation, or the marks that its monitor saw.
    reasons: Vec<String>,
    /// The step from which on the violation was inevitable.
    no_return: Option<usize>,
    /// The number of steps before the cycle, if the run is a lasso.
    cycle: Option<usize>,
    /// How the scenario has changed since the run was saved.
    change: Option<Change>,
    /// How many steps came after the violation, and are not shown.
    later: usize,
}

impl Listing {
    /// The list of a run, which the diagram shows.
    #[doc(hidden)]
    pub fn of_path(
        path: &[(World, Option<Transition>)],
        violation: Option<&Finding>,
        diagram: Diagram,
        no_return: Option<usize>,
        cycle: Option<usize>,
    ) -> Listing {
        let (mut files, mut outcomes) = (vec![Vec::new()], vec![Vec::new()]);
        let changes = diagram.rows.windows(2).map(|rows| {
            let (before, after) = (&path[rows[0].step].0, &path[rows[1].step].0);
            let action = path[rows[1].step - 1].1.as_ref().expect("each step has an action");
            files.push(FileRow::of_step(before, action));
            outcomes.push(step::outcomes(before, action, after));
            let mut changes = step::changes(before, after);
            changes.results.extend(step::remarks(before, action, after));
            let is_in_cycle = cycle.is_some_and(|stem| stem < rows[1].step);
            if is_in_cycle && changes.results.is_empty() && cycle::is_ignored(before, action, after)
            {
                changes.results.push("ignored".to_owned());
            }
            changes
        });
        let start = path.first().map(|(world, _)| step::start(world)).unwrap_or_default();
        let mut changes: Vec<Changes> = std::iter::once(start).chain(changes).collect();
        for (row, change) in &diagram.monitored {
            let shown = diagram.rows[*row].marks_line().unwrap_or(format!("monitor: {change}"));
            changes[*row].results.push(shown);
        }
        let wording = path.first().map(|(world, _)| Wording::of(world));
        let (names, times) = wording.map(|it| (it.names, it.times)).unwrap_or_default();
        let mut listing = Listing {
            diagram,
            names,
            times,
            changes,
            outcomes,
            files,
            no_return,
            cycle,
            ..Listing::default()
        };
        if let (Some(violation), Some((last, _))) = (violation, path.last()) {
            listing.cited = listing.diagram.rows_of(&cited_steps(path, violation));
            listing.cited.extend(listing.diagram.no_return);
            if violation.property == CALLS_RETURN {
                let open = listing.diagram.calls.iter().filter(|call| call.end.is_none());
                listing.cited.extend(open.map(|call| call.from));
            }
            let evidence = Evidence::of(path, violation);
            listing.reasons = listing.explained(last, violation, &evidence);
            listing.reasons.extend(cycle::remarks(path, cycle, violation));
            listing.reasons.extend(evidence.also_violated());
            listing.violation = Some((violation.clone(), evidence.reason.clone()));
            listing.has_compared_values = !evidence.compared.is_empty();
            listing.also_violated = evidence.others.iter().map(|(name, _)| *name).collect();
        }
        listing
    }

    /// The list of a run whose states can't be kept: steps and their times alone.
    #[doc(hidden)]
    pub fn of_transitions(instance: &Instance, actions: &[Transition]) -> Listing {
        let mut diagram = Diagram { timed: true, ..Diagram::default() };
        let (wording, mut time) = (Wording::of_instance(instance), 0);
        for (step, action) in actions.iter().enumerate() {
            match action.kind {
                TransitionKind::Tick(ticks) => time += u64::from(ticks),
                _ => diagram.rows.push(Row::worded(step, time, action, &wording)),
            }
        }
        let changes = vec![Changes::default(); diagram.rows.len()];
        Listing {
            diagram,
            names: wording.names,
            times: wording.times,
            changes,
            ..Listing::default()
        }
    }

    /// Adds the effects of the first boots to this listing, for a path that begins with `start` in
    /// the world `first`.
    #[must_use]
    #[doc(hidden)]
    pub fn with_boots(mut self, first: &World, start: &Transition) -> Listing {
        for rows in step::first_boots(first, start) {
            if rows.iter().any(|row| row.kind == FileRowKind::Crash) {
                self.torn_boots.extend(performed(&rows));
            }
            self.files[0].extend(rows);
        }
        self
    }

    /// The file operations of a row of the diagram.
    pub(super) fn files(&self, row: usize) -> &[FileRow] {
        self.files.get(row).map_or(&[], Vec::as_slice)
    }

    /// Marks this listing as that of a saved run: `change` is where the run had to be adapted, and
    /// `later` is the number of its steps that came after the violation.
    #[must_use]
    #[doc(hidden)]
    pub fn of_saved(self, change: Option<Change>, later: usize) -> Listing {
        Listing { change, later, ..self }
    }

    /// How the scenario has changed since the run was saved, if that changed the run.
    #[doc(hidden)]
    pub fn change(&self) -> Option<&Change> {
        self.change.as_ref()
    }

    /// The space-time diagram of the run; `None` if its states can't be kept.
    #[doc(hidden)]
    pub fn diagram(&self) -> Option<&Diagram> {
        (self.diagram.nodes > 0).then_some(&self.diagram)
    }

    /// The names of the nodes.
    #[doc(hidden)]
    pub fn names(&self) -> &NodeNames {
        &self.names
    }

    /// The format of the run's times.
    #[doc(hidden)]
    pub fn times(&self) -> TimeFormat {
        self.times
    }

    /// The reason of a violation of this run, in the protocol's words.
    #[doc(hidden)]
    pub fn reason(&self, violation: &Violation) -> String {
        match &self.violation {
            Some((own, reason)) if Violation::from(own.clone()) == *violation => reason.clone(),
            _ => self.names.substituted(&violation.reason),
        }
    }

    /// Returns whether the [reasons](Self::reasons) begin with the messages of the violated
    /// property's [`holds!`](seedbed_engine::holds) or [`holds_eq!`](seedbed_engine::holds_eq).
    pub fn has_compared_values(&self) -> bool {
        self.has_compared_values
    }

    /// Returns the names of the other properties that fail in the state of the violation.
    pub fn also_violated(&self) -> &[&'static str] {
        &self.also_violated
    }

    /// Returns the lines that explain the violation: the values that the property compared, the
    /// steps that produced the offending states, calls or marks, and other properties that fail.
    pub fn reasons(&self) -> &[String] {
        &self.reasons
    }

    /// Returns the number of steps of the run.
    pub fn steps(&self) -> usize {
        self.diagram.rows.last().map_or(0, |row| row.step)
    }

    /// What decides the violation: states, calls that contradict each other, or the last steps that
    /// told its monitor something.
    fn explained(&self, last: &World, violation: &Finding, evidence: &Evidence) -> Vec<String> {
        if violation.is_deadlock() {
            let wording = Wording::of(last);
            let ignored = last.waiting.flights.iter().filter(|it| last.fate(it) == Fate::InVain);
            let left = ignored.map(|InFlightMessage { from, to, msg, .. }| {
                self.names.substituted(&format!("{to} ignores {} from {from}", wording.value(*msg)))
            });
            let hint = "if a call may wait for ever, say so in the scenario: `.may_block()`";
            return self.open_calls().chain(left).chain([hint.to_owned()]).collect();
        }
        if violation.property == CALLS_RETURN {
            return self.open_calls().collect();
        }
        let states = self.states(last, evidence).into_iter();
        let calls = self.diagram.contradicting.iter().map(|call| self.called(*call));
        let undone = self.diagram.would_undo.iter().take(UNDONE_MAX).map(|message| {
            format!("{message} is still in flight; the property must hold before it arrives, too")
        });
        states.chain(calls).chain(self.watched(last, violation)).chain(undone).collect()
    }

    /// The values that a property of states compared, or else the states that it read. A state that
    /// decides the violation comes with the step that produced it.
    fn states(&self, last: &World, evidence: &Evidence) -> Vec<String> {
        let deciding = &self.diagram.deciding;
        if !evidence.compared.is_empty() {
            let origins = deciding.iter().map(|(node, row)| {
                let step = self.diagram.rows[*row].step;
                format!("{} has its state from step {step}", self.names.name(*node))
            });
            return evidence.compared.iter().cloned().chain(origins).collect();
        }
        let id = |node: usize| NodeId(node as u8);
        let states = Evidence::states(last, deciding.iter().map(|(node, _)| id(*node)));
        let origins = deciding.iter().map(|(_, row)| self.place(*row));
        let lines = origins.zip(states).map(|(origin, state)| format!("{origin}: {state}"));
        let is_other = |node: &NodeId| deciding.iter().all(|(other, _)| id(*other) != *node);
        let others = evidence.nodes.iter().copied().filter(is_other).take(NODES_MAX);
        lines.chain(Evidence::states(last, others)).collect()
    }

    /// A step, as a reason names it.
    fn place(&self, row: usize) -> String {
        match &self.diagram.rows[row] {
            Row { step: 0, .. } => "the start".to_owned(),
            Row { step, words, .. } => format!("step {step}, {words}"),
        }
    }

    /// The calls that have not returned at the end of the run.
    fn open_calls(&self) -> impl Iterator<Item = String> {
        let calls = 0..self.diagram.calls.len();
        calls.filter(|call| self.diagram.calls[*call].end.is_none()).map(|call| self.called(call))
    }

    /// A call, with its result.
    fn called(&self, call: usize) -> String {
        let Call { name, node, op, from, end, .. } = &self.diagram.calls[call];
        let step = |row: usize| self.diagram.rows[row].step;
        let node = self.names.name(*node);
        let called = format!("step {}, {name} calls {op} at {node}", step(*from));
        match end {
            Some((row, result)) if row == from => format!("{called}: returns {result}"),
            Some((row, result)) => format!("{called}: returns {result} in step {}", step(*row)),
            None => format!("{called}: still open"),
        }
    }

    /// The last two steps that told the property's monitor something.
    fn watched(&self, last: &World, violation: &Finding) -> Vec<String> {
        let is_seen = |it: &Property| it.name == violation.property && it.kind == Kind::Events;
        if !last.system.instance.properties.iter().any(is_seen) {
            return Vec::new();
        }
        let mut rows: Vec<usize> = self.diagram.monitored.iter().map(|(row, _)| *row).collect();
        let end = self.diagram.rows.len() - 1;
        if rows.last() != Some(&end) {
            rows.push(end);
        }
        let told = |row: &usize| {
            let changes = self.diagram.monitored.iter().filter(|(changed, _)| changed == row);
            let marks = self.diagram.rows[*row].marks_line();
            let change = changes.map(|(_, change)| format!("monitor: {change}")).next();
            match marks.or(change) {
                Some(told) => format!("{}; {told}", self.place(*row)),
                None => self.place(*row),
            }
        };
        rows[rows.len().saturating_sub(2)..].iter().map(told).collect()
    }

    /// Returns whether `selection` matches any step. A selection without a filter always does.
    pub fn has(&self, selection: &Selection) -> bool {
        !selection.is_narrow() || !self.selected(selection).is_empty()
    }

    /// Formats the selected steps as text.
    pub fn text(&self, selection: &Selection) -> String {
        let mut text = String::new();
        if let Some(change) = &self.change {
            let _ = writeln!(text, "  {change}");
        }
        for reason in &self.reasons {
            let longest = if selection.full { usize::MAX } else { LINE_MAX };
            let _ = writeln!(text, "  {}", shortened(reason, longest));
        }
        if let Some(step) = self.no_return.filter(|step| (1..self.steps()).contains(step)) {
            let _ = writeln!(
                text,
                "  from step {step} on, only another fault could prevent the violation"
            );
        }
        text + &self.steps_text(selection)
    }

    /// Formats the selected steps, without the explanation of the violation.
    #[doc(hidden)]
    pub fn steps_text(&self, selection: &Selection) -> String {
        let mut text = String::new();
        let mut rows = self.selected(selection);
        let mut detailed = rows.clone();
        if !selection.full && !selection.is_narrow() && !self.is_short() && rows.len() > STEPS_MAX {
            let needed = rows.len();
            detailed = self.most_important(&rows);
            if self.violation.is_none() || needed > NEEDED_MAX {
                rows.clone_from(&detailed);
            }
            if self.violation.is_some() && rows.len() < needed {
                let _ = writeln!(
                    text,
                    "  an excerpt of {needed} steps that may be needed: `replay --full` lists all, \
                     `shrink` finds fewer"
                );
            }
        }
        let words = rows.iter().map(|row| self.diagram.rows[*row].words.chars().count());
        let column = words.filter(|length| *length <= WORDS_MAX).max().unwrap_or(0);
        if self.diagram.timed && self.times.scale() > 1 && !rows.is_empty() {
            let _ = writeln!(text, "step  {:>1$}  (in units)", "time", self.time_width());
        }
        let mut next = 1;
        for row in rows {
            self.skip(&mut text, next..row, selection);
            if detailed.binary_search(&row).is_ok() {
                self.step(&mut text, row, column, selection.full);
            } else {
                let mut outcomes = self.outcomes.get(row).cloned().unwrap_or_default();
                outcomes.extend(self.files_in_brief(row));
                self.step_with(&mut text, row, column, &outcomes);
            }
            next = row + 1;
        }
        self.skip(&mut text, next..self.diagram.rows.len(), selection);
        if self.later > 0 && selection.to.is_none() {
            let _ = writeln!(text, "      (the run continued for {})", counted(self.later, "step"));
        }
        text
    }

    /// Selects the most important of `rows`, if they are too many: the faults, and the rows that
    /// decide the violation or that a reason names. The rest of a screen is for the rows that lead
    /// to the latter in the fewest steps. Rows that changed nothing come last.
    fn most_important(&self, rows: &[usize]) -> Vec<usize> {
        let mut rows = rows.to_vec();
        if self.diagram().is_none() {
            // Without states, nobody knows what leads to what.
            let first = rows[rows.len() - STEPS_MAX];
            rows.retain(|row| first <= *row || self.diagram.is_fault(*row));
            return rows;
        }
        let distances = self.diagram.distances(&self.cited);
        let must_stay = |row: usize| distances[row] == Some(0) || self.diagram.is_fault(row);
        rows.compact_sort_by_key(|row| {
            let is_idle = self.changes[*row].results.is_empty();
            (!must_stay(*row), is_idle, distances[*row].unwrap_or(usize::MAX), Reverse(*row))
        });
        // A step has its own line, perhaps one for the steps before it, and those of its changes.
        let mut lines = 0;
        rows.retain(|row| {
            lines += 2 + self.changes[*row].results.len() + self.files_in_brief(*row).len();
            must_stay(*row) || lines <= LINES_MAX
        });
        rows.compact_sort();
        rows
    }

    /// The file operations that a row has performed, on one line. The start has a line for each
    /// effect of a torn boot.
    fn files_in_brief(&self, row: usize) -> Vec<String> {
        if row == 0 {
            return self.torn_boots.clone();
        }
        let texts = performed(self.files(row));
        if texts.is_empty() { texts } else { vec![texts.join(", ")] }
    }

    fn is_short(&self) -> bool {
        let is_step = |row: &&Row| !matches!(row.kind, diagram::Kind::Start | diagram::Kind::Time);
        let limit = if self.cycle.is_some() { SHORT_LASSO } else { SHORT_RUN };
        self.diagram.rows.iter().filter(is_step).nth(limit).is_none()
    }

    /// The rows that a selection chooses. In a short run and in a cycle, all steps matter.
    fn selected(&self, selection: &Selection) -> Vec<usize> {
        let past = selection.call.as_ref().and_then(|call| self.diagram.past_of_call(call));
        let shows_all =
            self.is_short() || selection.full || selection.is_narrow() || self.cycle.is_some();
        let chosen = |row: &usize| {
            let Row { step, kind, matters, torn, .. } = &self.diagram.rows[*row];
            let at_node = |node: usize| {
                let mut messages = self.diagram.messages.iter();
                let leaves = messages.any(|message| message.sent == *row && message.to == node);
                leaves || self.diagram.rows[*row].node == Some(node)
            };
            (selection.full || *kind != diagram::Kind::Time)
                && selection.from.is_none_or(|from| from <= *step)
                && selection.to.is_none_or(|to| *step <= to)
                && selection.node.is_none_or(at_node)
                && past.as_ref().is_none_or(|past| past[*row])
                && (shows_all || *matters || *torn && *row == 0)
        };
        // The start is listed if there is something to say about it.
        let has_crash = self.diagram.rows.first().is_some_and(|start| start.torn);
        let has_results = self.changes.first().is_some_and(|it| !it.results.is_empty());
        let has_files = selection.full && !self.files(0).is_empty();
        let first = usize::from(!has_crash && !has_results && !has_files);
        (first..self.diagram.rows.len()).filter(chosen).collect()
    }

    /// Says how many steps between two listed ones are left out, and whether a cycle begins there.
    /// The passing of time is no step.
    fn skip(&self, text: &mut String, rows: Range<usize>, selection: &Selection) {
        let begins = |row: &usize| {
            let before = self.diagram.rows[row.saturating_sub(1)].step;
            self.cycle.is_some_and(|cycle| (before..self.diagram.rows[*row].step).contains(&cycle))
        };
        let end = rows.end.min(self.diagram.rows.len() - 1);
        let is_shown = |begin: &usize| {
            let only_time_passes =
                (*begin..rows.end).all(|row| self.diagram.rows[row].kind == diagram::Kind::Time);
            !selection.is_narrow() || only_time_passes
        };
        let begin = (rows.start..=end).find(begins).filter(is_shown);
        self.left_out(text, rows.start..begin.unwrap_or(rows.end), selection);
        if let Some(begin) = begin {
            *text += "      the following steps repeat for ever:\n";
            self.left_out(text, begin..rows.end, selection);
        }
    }

    fn left_out(&self, text: &mut String, rows: Range<usize>, selection: &Selection) {
        let skipped = self.diagram.rows[rows.start.min(rows.end)..rows.end].iter();
        let skipped: Vec<_> = skipped.filter(|row| row.kind != diagram::Kind::Time).collect();
        if skipped.is_empty() || selection.is_narrow() {
            return;
        }
        // Only a step that the violation does not need is an "other step".
        let needed = skipped.iter().filter(|row| row.matters).count();
        let leading = format!("{} that may be needed", counted(needed, "step"));
        let steps = match (needed, skipped.len() - needed) {
            _ if self.violation.is_none() => format!("{} not shown", counted(needed, "step")),
            (0, others) => counted(others, "other step"),
            (_, 0) => leading,
            (_, others) => format!("{leading}, and {}", counted(others, "other step")),
        };
        let _ = writeln!(text, "      ({steps})");
    }

    /// The kinds of message that a step sends, and that no later step mentions.
    fn undelivered(&self, row: usize) -> Vec<String> {
        let mut receivers: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for message in &self.diagram.messages {
            if message.sent == row && message.fate == diagram::Fate::InFlight {
                let kind = kind_of(&parse(&message.text));
                receivers.entry(kind).or_default().push(self.names.name(message.to));
            }
        }
        let line =
            |(kind, to): (_, Vec<_>)| format!("still in flight: {kind} to {}", to.join(", "));
        receivers.into_iter().map(line).collect()
    }

    /// The number and the time of a row.
    fn margin(&self, row: usize) -> String {
        let Row { step, time, .. } = &self.diagram.rows[row];
        if !self.diagram.timed {
            return format!("{step:>4}  ");
        }
        format!("{step:>4}  {:>1$}  ", self.times.units(*time), self.time_width())
    }

    fn time_width(&self) -> usize {
        self.diagram.time_width(self.times).max(TIME_WIDTH_MIN)
    }

    fn step(&self, text: &mut String, row: usize, column: usize, full: bool) {
        let (words, changes) = (&self.diagram.rows[row].words, &self.changes[row]);
        if full {
            let _ = writeln!(text, "{}{words}", self.margin(row));
            let files = self.files(row).iter().map(|it| &it.text);
            for change in changes.results.iter().chain(files).chain(&changes.others) {
                let _ = writeln!(text, "        {change}");
            }
            return;
        }
        let mut results = changes.results.clone();
        results.extend(self.files_in_brief(row));
        if self.is_short() {
            let marks = self.diagram.rows[row].marks_line();
            results.extend(marks.filter(|marks| !changes.results.contains(marks)));
            results.extend(self.undelivered(row));
        }
        self.step_with(text, row, column, &results);
    }

    /// Writes a step with these changes: beside it if they fit, or else below it.
    fn step_with(&self, text: &mut String, row: usize, column: usize, results: &[String]) {
        let (begin, words) = (self.margin(row), &self.diagram.rows[row].words);
        let beside = results.join("; ");
        let room = WIDTH.saturating_sub(begin.len() + column + 3);
        if beside.is_empty() {
            let _ = writeln!(text, "{begin}{words}");
        } else if words.chars().count() <= column && beside.chars().count() <= room {
            let _ = writeln!(text, "{begin}{words:<column$}   {beside}");
        } else {
            let _ = writeln!(text, "{begin}{words}");
            for change in results {
                let _ = writeln!(text, "        {}", shortened(change, LINE_MAX));
            }
        }
    }
}

/// A message without the fields of its structs: `(7, Elect)` for `(7, Elect { candidate: 0 })`.
fn kind_of(message: &Value) -> String {
    match message {
        Value::Struct(name, _) => name.clone(),
        Value::Tuple(name, parts) => {
            format!("{name}({})", Vec::from_iter(parts.iter().map(kind_of)).join(", "))
        }
        Value::List(parts) => format!("[{}]", Vec::from_iter(parts.iter().map(kind_of)).join(", ")),
        other => other.text(),
    }
}
