//! A trace for people: its text, and the files in which it is saved.

use std::path::{Path, PathBuf};

use seedbed_support::label::Label;
use seedbed_support::output::unwritable;
use serde_json::{Value, json};

use super::store::Store;
use super::test::{Summary, Trace};

/// How a kind of test puts a run, and a range of seeds, into words and into a page.
pub trait Show: Store {
    /// How a listing identifies a node.
    type Node;

    /// The noun by which messages call the system under test, such as `cluster`.
    const NOUN: &str;
    /// Whether a run has numbered steps, which `--from` and `--to` select.
    const HAS_STEPS: bool = false;
    /// The usual causes of two different runs of one seed, as the end of a sentence.
    const CAUSES_OF_DIFFERENCE: &str;
    /// The note on a replay that differs from the recorded run, although no known file has changed.
    const UNEXPLAINED_DIFFERENCE: &str;

    // One run.

    /// The node of a trace that has this name.
    fn node(&self, trace: &Trace<Self>, name: &str) -> Result<Self::Node, String>;

    /// The first line of a report on one run.
    fn heading(&self, trace: &Trace<Self>) -> String;

    /// Describes the calls that contradict each other, each in one line with its times and result.
    fn core_calls(&self, _: &Trace<Self>) -> Vec<String> {
        Vec::new()
    }

    /// The selected events of a run, line by line.
    fn listing(&self, trace: &Trace<Self>, selection: &Selection<Self::Node>) -> Vec<String>;

    /// Advice on a failure that has been shrunk.
    fn advice(&self, _: &Trace<Self>) -> Option<String> {
        None
    }

    /// Renders a trace. Fails if this kind of test has too little for that form.
    fn export(&self, trace: &Trace<Self>, form: Form) -> Result<String, String>;

    /// Whether a trace gets a page even without `--html`.
    fn gets_page(_: &Trace<Self>) -> bool {
        true
    }

    /// The history of a run in JSON lines, unless the test has none to save.
    fn history(&self, _: &Self::Run) -> Option<String> {
        None
    }

    /// The options with which `seedbed judge` checks the test's histories; `None` if no judge does.
    #[cfg(feature = "judge")]
    fn judges(&self) -> Option<super::judges::Judges<'_>> {
        None
    }

    /// The lines that list the commands of a saved trace, and say how a user allows them to run.
    fn how_to_permit(&self) -> Vec<String>;

    /// Repeats the run of a trace, and writes the core file of a `_request` into a `_folder`.
    /// Returns the words of the command that opens that file.
    fn write_core(
        &self,
        _: &Self::Programs,
        _: &Trace<Self>,
        _request: &str,
        _folder: &Path,
    ) -> Result<[PathBuf; 3], String> {
        Err(format!("`--core` does not apply to the trace of a {}", Self::NOUN))
    }

    // A range of seeds. These functions need no test, because `merge` has only the files of shards.

    /// The name with which the first line of a report, and the name of a trace's file, begin.
    fn name(summary: &Summary<Self>) -> String;

    /// The main settings, as the first line of a report lists them.
    fn settings_line(summary: &Summary<Self>) -> String;

    /// A caveat for the first line of a pass, as a clause, if this kind of test has one of its own.
    fn reservation(_: &Summary<Self>) -> Option<String> {
        None
    }

    /// The notes on how the test was started, which precede all other notes.
    fn warnings(_: &Summary<Self>) -> Vec<String> {
        Vec::new()
    }

    /// The notes on what the runs leave untested.
    fn notes(_: &Summary<Self>) -> Vec<String> {
        Vec::new()
    }

    /// The statistics as lines of text, for a report without a violation.
    fn statistics(_: &Summary<Self>) -> Vec<String> {
        Vec::new()
    }

    /// Adds this kind's own fields to a `_report` in JSON.
    fn add_json(_: &Summary<Self>, _report: &mut Value) {}

    /// The lines that introduce the listing of the run `_shown`, which violates nothing; `None` if
    /// that run is not worth listing.
    fn introduction(_: &Summary<Self>, _shown: &Trace<Self>) -> Option<Vec<String>> {
        None
    }
}

/// A form in which a trace is exported.
#[derive(Clone, Copy)]
pub enum Form {
    Html,
    /// A diagram, in which distances stand for steps, unless it `is_scaled_by_time`.
    Svg {
        is_scaled_by_time: bool,
    },
    Text,
    Shiviz,
    Itf,
}

/// The part of a run that a listing shows. `N` identifies a node.
pub struct Selection<N> {
    /// Whether the listing omits and folds nothing, as with `--full`.
    pub full: bool,
    /// The only node to list.
    pub node: Option<N>,
    /// The first step to list, if the run has numbered steps. Steps count from 1.
    pub from: Option<usize>,
    /// The last step to list, if the run has numbered steps.
    pub to: Option<usize>,
}

impl<N> Selection<N> {
    /// The selection of all nodes and steps. Without `full`, the listing of a long run is abridged.
    pub fn all(full: bool) -> Selection<N> {
        Selection { full, node: None, from: None, to: None }
    }
}

/// The text of a report below its first line.
#[derive(Default)]
pub struct Text {
    /// The notes, explanations and statistics, which may be wrapped.
    pub details: Vec<String>,
    /// The listing of a run, whose lines are laid out already.
    pub listing: Vec<String>,
}

/// Why a trace violates a property: the reasons, and the calls that contradict each other.
pub fn explanation<T: Show>(test: &T, trace: &Trace<T>) -> Vec<String> {
    let reasons = trace.verdict.violation().into_iter().flat_map(|it| it.reasons.iter().cloned());
    reasons.chain(test.core_calls(trace)).collect()
}

/// The paths of the files in which a trace was saved.
pub struct Files {
    pub trace: PathBuf,
    pub page: Option<PathBuf>,
    pub history: Option<PathBuf>,
}

impl Files {
    /// The paths as a JSON object. A path need not be Unicode, but a string of JSON must be.
    pub fn json(&self) -> Value {
        let page = self.page.as_ref().map(|path| path.to_string_lossy());
        let history = self.history.as_ref().map(|path| path.to_string_lossy());
        json!({ "trace": self.trace.to_string_lossy(), "page": page, "history": history })
    }

    /// The lines of a report that name the trace and its page. `quote` makes a path one word of a
    /// shell.
    pub fn lines(&self, quote: fn(&Path) -> String) -> Vec<String> {
        let mut lines = vec![Label::Trace.line(&quote(&self.trace))];
        lines.extend(self.page.iter().map(|page| Label::View.line(&quote(page))));
        lines
    }

    /// The paths at which a trace that is saved at `path` gets its files, at most. `page` is the
    /// path of the page, unless that is beside the trace.
    pub fn paths(path: &Path, page: Option<&Path>) -> [PathBuf; 3] {
        let page = page.map_or(path.with_extension("html"), Path::to_owned);
        [path.to_owned(), page, path.with_extension("history.jsonl")]
    }

    /// Saves a trace at `path`, and its history beside it. The page goes to `page`, or else beside
    /// the trace if the trace is short enough to get one.
    pub fn save<T: Show>(
        test: &T,
        programs: &T::Programs,
        trace: &Trace<T>,
        path: &Path,
        page: Option<&Path>,
    ) -> Result<Files, String> {
        let text = test.store(programs, trace, None).map_err(|error| unwritable(path, &error))?;
        T::write(path, &(text + "\n"))?;
        let [_, page_path, history_path] = Files::paths(path, page);
        let page = if page.is_some() || T::gets_page(trace) { Some(page_path) } else { None };
        if let Some(page) = &page {
            T::write(page, &test.export(trace, Form::Html)?)?;
        }
        let mut history = None;
        if let Some(text) = test.history(&trace.run) {
            T::write(history.insert(history_path), &text)?;
        }
        Ok(Files { trace: path.to_owned(), page, history })
    }
}
