//! From the history of a run to a verdict, by the checkers of `seedbed judge`.

use seedbed_judge::Core;
use seedbed_judge::history::import::{ImportError, NilReads};
use seedbed_judge::judgement::Judgement;
use seedbed_judge::recorded::{JudgeError, ModelResult, Request};

use super::scratch;
use super::verdict::{Skip, Verdict, Violation};

/// The consistency models that treat the last reads of a history as final reads. A longer run might
/// undo a violation of such a model.
const NEED_FINAL_READS: [&str; 3] = ["eventual", "set-full", "total-queue"];

/// The history of a run, in the JSON lines that `seedbed judge` reads.
#[derive(Default)]
pub struct History {
    pub text: String,
    /// For each line of the text, the index of its call in the run; `None` for a line of the
    /// nemesis.
    pub calls: Vec<Option<usize>>,
}

impl History {
    /// The index of the call that the history's line `line` is about. Lines count from 1.
    pub fn call_on(&self, line: usize) -> Option<usize> {
        *self.calls.get(line.checked_sub(1)?)?
    }
}

/// The options with which `seedbed judge` checks the histories of a test.
pub struct Judges<'a> {
    /// The type of object, as `--object` names it.
    pub object: &'a str,
    /// The consistency models, as `--model` names them.
    pub models: Vec<&'a str>,
    /// What a read of `null` means, unless the judge is to infer that.
    pub nil_reads: Option<NilReads>,
}

impl Judges<'_> {
    /// Runs the checkers on a history. The outer error says why they could not be started.
    pub fn judgement(&self, history: &History) -> Result<Result<Judgement, JudgeError>, String> {
        let unwritable = |error| format!("a temporary file can't be written: {error}");
        let folder = scratch::folder().map_err(unwritable)?;
        let file = folder.path().join("history.jsonl");
        std::fs::write(&file, &history.text).map_err(unwritable)?;
        let mut request = Request::new([file], &self.models);
        request.options.reading.nil_reads = self.nil_reads;
        // An id may be a pair, which the judge would take for a key and a value.
        request.options.reading.keys = if self.object == "unique-ids" { Some(false) } else { None };
        Ok(request.judge(self.object))
    }

    /// Judges a history, and returns the worst verdict of all models. The inner error names a line
    /// that the judge can't read, and the outer error says why the checkers could not be started.
    pub fn verdict(&self, history: &History) -> Result<Result<Verdict, ImportError>, String> {
        let judgement = match self.judgement(history)? {
            Ok(judgement) => judgement,
            Err(JudgeError::Import(error)) => return Ok(Err(error)),
            Err(error) => return Ok(Ok(Verdict::incomplete(error.to_string()))),
        };
        let verdicts = judgement.models.iter().map(|result| of_model(&judgement, result, history));
        worst(verdicts).map(Ok)
    }
}

/// The worst of the `verdicts` of a test's models.
pub fn worst(verdicts: impl Iterator<Item = Verdict>) -> Result<Verdict, String> {
    let worst = verdicts.max_by_key(|verdict| match verdict {
        Verdict::Holds => 0,
        Verdict::Vacuous { .. } | Verdict::Incomplete { .. } => 1,
        Verdict::Violated(_) => 2,
    });
    worst.ok_or_else(|| "the test names no consistency model".to_owned())
}

/// The verdict on a run for which `model` has the judge's `verdict`. `calls_of` gives the indices
/// that the calls of a counterexample have in the run.
pub fn converted(
    model: &str,
    verdict: &seedbed_judge::Verdict,
    calls_of: &dyn Fn(&Core) -> Vec<usize>,
) -> Verdict {
    match verdict {
        seedbed_judge::Verdict::Holds(_) => Verdict::Holds,
        seedbed_judge::Verdict::Violated(core) => Verdict::Violated(Violation {
            property: model.to_owned(),
            reasons: core.explanation.clone(),
            calls: calls_of(core),
            is_irrevocable: !NEED_FINAL_READS.contains(&model),
            anomaly: None,
        }),
        seedbed_judge::Verdict::Unknown(unknown) => {
            Verdict::incomplete(format!("{model} is unknown: {}", unknown.explanation))
        }
        seedbed_judge::Verdict::NotApplicable(why) => Verdict::vacuous(Skip::NotApplicable, why),
    }
}

fn of_model(judgement: &Judgement, result: &ModelResult, history: &History) -> Verdict {
    let calls = |_: &Core| result.core.iter().filter_map(|it| history.call_on(it.line?)).collect();
    let mut verdict = converted(result.model, &result.verdict, &calls);
    if let Verdict::Violated(violation) = &mut verdict {
        violation.anomaly = anomaly_of(judgement, result).map(str::to_owned);
    }
    verdict
}

/// The name of the anomaly whose transactions violate an isolation level.
fn anomaly_of<'a>(judgement: &'a Judgement, result: &ModelResult) -> Option<&'a str> {
    let lines = || result.core.iter().map(|call| call.line);
    let mut all = judgement.anomalies.iter();
    let anomaly = all.find(|it| it.transactions.iter().map(|member| member.line).eq(lines()))?;
    Some(anomaly.known_as.unwrap_or(&anomaly.name))
}
