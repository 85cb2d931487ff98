//! The results of checking a recorded history, as text and as JSON.
//!
//! If several models were checked, the text shows the strongest that hold and the weakest that are
//! violated. [`Judgement::in_full`] shows every model.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use seedbed_support::plural::counted_as;
use serde::ser::{Serialize, SerializeStruct, Serializer};

use crate::anomaly::Anomaly;
use crate::invariant::findings;
use crate::model::{Model, model_named};
use crate::report::profile::Profile;
use crate::staleness::Amount;
use crate::subject::Lines;
use crate::verdict::{NO_TIME, Verdict};

/// The results of checking one history against one or more models.
#[doc(alias("CheckResult", "report"))]
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize)]
pub struct Judgement {
    /// The history file.
    pub file: PathBuf,
    /// The name of the object that the history was checked against.
    pub object: String,
    /// The number of calls, not counting failed calls.
    pub operations: usize,
    /// The number of processes.
    pub processes: usize,
    /// The number of keys, if each key is an instance of the object. A
    /// [local](crate::model::Model::is_local) model is then checked for each key independently.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<usize>,
    /// The number of reads that returned `nil`, if that result is treated as unknown. Such reads
    /// contradict nothing.
    pub unknown_reads: usize,
    /// The result for each model.
    pub models: Vec<ModelResult>,
    /// The result for each staleness measure.
    pub numbers: Vec<MeasureResult>,
    /// The strongest models that hold, and the reasons why the other models don't. Present if
    /// several models were checked.
    pub profile: Option<Profile>,
    /// The anomalies that violate isolation levels, starting with that of the strongest level.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Anomaly>,
    /// The witness order of the strongest model that holds and has such an order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<Order>,
    /// Warnings and hints.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The description of each model.
    #[serde(skip)]
    pub meanings: Vec<Meaning>,
}

/// A witness: the order in which calls took effect. Calls with an unknown outcome may be absent.
#[doc(alias = "linearization")]
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Order {
    /// The model that the order proves.
    pub model: &'static str,
    /// The indices of the calls, from 0, not counting failed calls. Transactions are numbered in
    /// order of completion, including failed ones.
    pub calls: Vec<usize>,
    /// The line of each call's invocation.
    pub lines: Vec<Option<usize>>,
}

/// The description of a model, and the models that it implies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Meaning {
    /// The name of the model.
    pub model: &'static str,
    /// The model's guarantee, in one sentence.
    pub about: &'static str,
    /// The names of all models that this model implies.
    pub implies: Vec<&'static str>,
}

/// The most calls of a violation, and the most steps of its explanation, that the text lists.
#[doc(hidden)]
pub const MOST_LINES: usize = 40;

/// The number of items that the text shows at each end of a list with more than `MOST_LINES` items.
const ENDS: usize = 6;

/// The most characters that the text shows of a flat list, such as the read of a large set.
const LONGEST_RESPONSE: usize = 400;

/// The result for one history and one model.
#[derive(Clone, Debug, PartialEq)]
pub struct ModelResult {
    /// The name of the model.
    pub model: &'static str,
    /// The verdict.
    pub verdict: Verdict,
    /// The calls that contradict the model. Empty unless the model is violated.
    pub core: Vec<CoreCall>,
    /// The time that checking took, excluding the reading of the file.
    pub seconds: f64,
}

impl ModelResult {
    /// The violation of this model, as that of a stronger one.
    #[doc(hidden)]
    pub fn inherited_by(&self, stronger: &'static str) -> ModelResult {
        let mut result = ModelResult { model: stronger, seconds: 0.0, ..self.clone() };
        if let Verdict::Violated(core) = &mut result.verdict {
            core.explanation
                .insert(0, format!("The model implies {}, which is violated.", self.model));
            core.algorithm = self.model.into();
            core.minimal = false;
        }
        result
    }
}

/// The staleness of one history, by one measure.
#[derive(Clone, Debug, PartialEq)]
pub struct MeasureResult {
    /// The name of the measure.
    pub measure: &'static str,
    /// The measured staleness.
    pub amount: Amount,
    /// Calls that have this staleness by themselves.
    pub core: Vec<CoreCall>,
    /// The time that measuring took, excluding the reading of the file.
    pub seconds: f64,
}

/// One call of a counterexample, formatted for display.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct CoreCall {
    /// The process.
    pub process: u32,
    /// The operation.
    pub op: String,
    /// The response; `None` if it is unknown or irrelevant.
    pub ret: Option<String>,
    /// The line of the invocation.
    pub line: Option<usize>,
    /// The line of the response.
    pub return_line: Option<usize>,
    /// Whether the call is an update with an unknown outcome that the contradiction has to take
    /// into account. The other calls contradict each other whether or not this call took effect,
    /// and at any time.
    pub free: bool,
}

impl Judgement {
    /// A judgement of no calls by these models, which are all unknown.
    #[doc(hidden)]
    pub fn unknown(file: &Path, object: &str, meanings: Vec<Meaning>) -> Judgement {
        let unknown = |it: &Meaning| {
            let verdict = Verdict::unknown(NO_TIME);
            ModelResult { model: it.model, verdict, core: Vec::new(), seconds: 0.0 }
        };
        let models = meanings.iter().map(unknown).collect();
        Judgement {
            file: file.into(),
            object: object.into(),
            models,
            meanings,
            ..Judgement::default()
        }
    }

    #[doc(hidden)]
    pub fn implies(&self, model: &str, weaker: &str) -> bool {
        self.meanings.iter().any(|it| it.model == model && it.implies.contains(&weaker))
    }

    /// The weakest models that are violated, the strongest that hold, and those that are unknown.
    /// If there is nothing to choose from, every verdict.
    #[doc(hidden)]
    pub fn in_a_line(&self) -> String {
        let with = |is_wanted: fn(&Verdict) -> bool| {
            let results = self.models.iter().filter(|result| is_wanted(&result.verdict));
            Vec::from_iter(results.map(|result| result.model))
        };
        let holding = with(|verdict| matches!(verdict, Verdict::Holds(_)));
        let unknown = with(|verdict| matches!(verdict, Verdict::Unknown(_)));
        let violated = Vec::from_iter(self.weakest_violated().map(|result| result.model));
        if violated.is_empty() && (holding.is_empty() || self.models.len() == 1) {
            let word = |result: &ModelResult| format!("{}: {}", result.model, result.verdict);
            return Vec::from_iter(self.models.iter().map(word)).join(", ");
        }
        let mut strongest = holding.clone();
        strongest.retain(|model| !holding.iter().any(|other| self.implies(other, model)));
        let clause = |models: &[&str], singular: &str, plural: &str| match models {
            [] => None,
            [only] => Some(format!("{only} {singular}")),
            [others @ .., last] => Some(format!("{} and {last} {plural}", others.join(", "))),
        };
        let clauses = [
            (!violated.is_empty()).then(|| format!("not {}", violated.join(", not "))),
            clause(&strongest, "holds", "hold"),
            clause(&unknown, "is unknown", "are unknown"),
        ];
        Vec::from_iter(clauses.into_iter().flatten()).join("; ")
    }

    /// A model with its meaning.
    fn meaning(&self, name: &str) -> String {
        let found = self.meanings.iter().find(|it| it.model == name);
        found.map_or(name.to_owned(), |it| format!("{name}: {}", it.about))
    }

    /// The exit status: 1 if a model is violated; otherwise 3 if a verdict is unknown or no model
    /// is applicable; otherwise 0. A staleness measure counts as violated only if no number is
    /// sufficient. `Request::exit_status` also knows which models were asked for by name.
    pub fn exit_status(&self) -> u8 {
        let is_violated =
            self.models.iter().any(|result| matches!(result.verdict, Verdict::Violated(_)))
                || self.numbers.iter().any(|result| matches!(result.amount, Amount::Never { .. }));
        let none_applies = self.not_applicable().len() == self.models.len() + self.numbers.len();
        match (is_violated, self.has_unknown() || none_applies) {
            (true, _) => 1,
            (false, true) => 3,
            (false, false) => 0,
        }
    }

    /// Whether the result of some model or measure is unknown.
    #[doc(hidden)]
    pub fn has_unknown(&self) -> bool {
        self.models.iter().any(|result| matches!(result.verdict, Verdict::Unknown(_)))
            || self.numbers.iter().any(|result| matches!(result.amount, Amount::Unknown { .. }))
    }

    /// The names of the models and measures that are not applicable.
    #[doc(hidden)]
    pub fn not_applicable(&self) -> Vec<&'static str> {
        let models =
            self.models.iter().filter(|result| matches!(result.verdict, Verdict::NotApplicable(_)));
        let numbers =
            self.numbers.iter().filter(|result| matches!(result.amount, Amount::NotApplicable(_)));
        models.map(|result| result.model).chain(numbers.map(|result| result.measure)).collect()
    }
}

/// A verdict's word as a JSON value.
fn name(word: &str) -> String {
    word.replace(' ', "-")
}

impl Serialize for ModelResult {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("ModelResult", 6)?;
        fields.serialize_field("model", self.model)?;
        fields.serialize_field("verdict", &name(self.verdict.word()))?;
        fields.serialize_field("algorithm", self.verdict.algorithm())?;
        fields.serialize_field("explanation", &self.verdict.explanation())?;
        fields.serialize_field("core", &self.core)?;
        fields.serialize_field("seconds", &self.seconds)?;
        fields.end()
    }
}

impl Serialize for MeasureResult {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (at_least, at_most) = self.amount.bounds();
        let mut fields = serializer.serialize_struct("MeasureResult", 8)?;
        fields.serialize_field("measure", self.measure)?;
        fields.serialize_field("number", &at_least.filter(|_| at_least == at_most))?;
        fields.serialize_field("verdict", &name(self.amount.word()))?;
        fields.serialize_field("at_least", &at_least)?;
        fields.serialize_field("at_most", &at_most)?;
        fields.serialize_field("explanation", &self.amount.explanation())?;
        fields.serialize_field("core", &self.core)?;
        fields.serialize_field("seconds", &self.seconds)?;
        fields.end()
    }
}

impl Display for CoreCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "process {} {}", self.process, self.op)?;
        match (&self.ret, self.free) {
            (Some(ret), _) => match ret.char_indices().nth(LONGEST_RESPONSE) {
                Some((end, _)) if ret.starts_with('[') && !ret.starts_with("[[") => {
                    let shown = ret[..end].rsplit_once(' ').map_or(&ret[..end], |(whole, _)| whole);
                    write!(f, " -> {shown} ...]")?;
                }
                _ => write!(f, " -> {ret}")?,
            },
            (None, true) => write!(f, ", whenever it took effect, if it did")?,
            (None, false) => (),
        }
        write!(f, "{}", Lines(self.line, self.return_line))
    }
}

impl Judgement {
    /// Formats the summary, followed by the result for every model, as `--full` does.
    pub fn in_full(&self) -> impl Display {
        fmt::from_fn(move |f| {
            write!(f, "{self}")?;
            match &self.profile {
                Some(_) => self.every_model(f),
                None => Ok(()),
            }
        })
    }

    fn heading(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (file, object) = (self.file.display(), &self.object);
        let calls = match object.as_str() {
            "list-append" | "rw-register" => {
                counted_as(self.operations, "transaction", "transactions")
            }
            _ => counted_as(self.operations, "call", "calls"),
        };
        let processes = counted_as(self.processes, "process", "processes");
        writeln!(f, "{file}: {object}, {calls}, {processes}")?;
        if let Some(keys) = self.keys {
            let keys = counted_as(keys, "key", "keys");
            let mut models = self.models.iter().filter_map(|result| model_named(result.model));
            if models.all(Model::is_local) {
                writeln!(f, "The history has {keys}; each key is checked independently.")?;
            } else {
                writeln!(f, "The history has {keys}.")?;
            }
        }
        if self.unknown_reads > 0 {
            let reads = counted_as(self.unknown_reads, "read", "reads");
            let initial = "with `--nil-reads initial` it is the initial value";
            writeln!(f, "{reads} returned nil, which is treated as an unknown value; {initial}.")?;
        }
        Ok(())
    }

    fn every_model(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ModelResult { model, verdict, core, seconds } in &self.models {
            match verdict.algorithm() {
                "" => writeln!(f, "{model}: {verdict}")?,
                algorithm => writeln!(f, "{model}: {verdict} ({algorithm}, {seconds:.3} s)")?,
            }
            write_reason(f, "  ", &verdict.explanation(), core)?;
        }
        for MeasureResult { measure, amount, core, seconds } in &self.numbers {
            match amount {
                Amount::NotApplicable(_) => writeln!(f, "{measure}: {amount}")?,
                _ => writeln!(f, "{measure}: {amount} ({seconds:.3} s)")?,
            }
            write_reason(f, "  ", &amount.explanation(), core)?;
        }
        Ok(())
    }

    /// The strongest models that hold, the weakest that are violated, and what is unknown or can't
    /// be judged.
    fn most_important(&self, profile: &Profile, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match profile.strongest.as_slice() {
            [] => writeln!(f, "None of the requested models is known to hold.")?,
            _ => writeln!(f, "The strongest models that hold:")?,
        }
        for model in &profile.strongest {
            writeln!(f, "  {}", self.meaning(model))?;
            // These explanations have figures, such as the stale elements of a set.
            let result = self.models.iter().find(|result| result.model == model);
            if let Some(result) =
                result.filter(|result| result.verdict.algorithm() == findings::ALGORITHM)
            {
                write_reason(f, "    ", &result.verdict.explanation(), &[])?;
            }
        }
        let violated = reasons(self.weakest_violated());
        if !violated.is_empty() {
            writeln!(f, "The weakest models that are violated:")?;
        }
        for Reason { models, why, core } in violated {
            models.into_iter().try_for_each(|model| writeln!(f, "  {}", self.meaning(model)))?;
            write_reason(f, "    ", &why, core)?;
        }
        let unknown = self.models.iter().filter(|one| matches!(one.verdict, Verdict::Unknown(_)));
        for Reason { models, why, .. } in reasons(unknown) {
            writeln!(f, "Unknown: {}. {why}", models.join(", "))?;
        }
        if !profile.numbers.is_empty() {
            writeln!(f, "Staleness: {}.", profile.numbers.join(", "))?;
        }
        match self.not_applicable().as_slice() {
            [] => Ok(()),
            names => writeln!(f, "Not applicable: {}.", names.join(", ")),
        }
    }

    /// The violated models that imply no other violated one.
    #[doc(hidden)]
    pub fn weakest_violated(&self) -> impl Iterator<Item = &ModelResult> {
        let violated = self.models.iter().filter(|one| matches!(one.verdict, Verdict::Violated(_)));
        let names: Vec<&str> = violated.clone().map(|one| one.model).collect();
        violated.filter(move |one| names.iter().all(|other| !self.implies(one.model, other)))
    }
}

/// Why some models don't hold.
struct Reason<'a> {
    models: Vec<&'static str>,
    why: String,
    core: &'a [CoreCall],
}

/// The reasons of some results. Results with the same reason share it.
fn reasons<'a>(results: impl Iterator<Item = &'a ModelResult>) -> Vec<Reason<'a>> {
    let mut found: Vec<Reason<'a>> = Vec::new();
    for ModelResult { model, verdict, core, .. } in results {
        let why = verdict.explanation();
        match found.iter_mut().find(|one| one.why == why && one.core == core) {
            Some(same) => same.models.push(model),
            None => found.push(Reason { models: vec![model], why, core }),
        }
    }
    found
}

fn write_reason(
    f: &mut fmt::Formatter<'_>,
    indent: &str,
    why: &str,
    core: &[CoreCall],
) -> fmt::Result {
    write_lines(f, indent, &Vec::from_iter(why.lines()), "steps")?;
    write_lines(f, indent, core, "calls")
}

/// Writes one item on each line. Of very many, only the first and the last few are written.
fn write_lines(
    f: &mut fmt::Formatter<'_>,
    indent: &str,
    items: &[impl Display],
    noun: &str,
) -> fmt::Result {
    let omitted = if items.len() > MOST_LINES { ENDS..items.len() - ENDS } else { 0..0 };
    for (index, item) in items.iter().enumerate() {
        if !omitted.contains(&index) {
            writeln!(f, "{indent}{item}")?;
        } else if index == omitted.start {
            writeln!(f, "{indent}... {} more {noun}, which `--json` lists ...", omitted.len())?;
        }
    }
    Ok(())
}

/// Shows only a summary if several models were checked; see [`Judgement::in_full`].
impl Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.heading(f)?;
        match &self.profile {
            Some(profile) => self.most_important(profile, f)?,
            None => self.every_model(f)?,
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "{note}"))
    }
}
