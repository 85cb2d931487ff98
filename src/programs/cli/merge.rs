//! `seedbed merge` for the shards of `test`. It runs nothing.

use seedbed::cli::extension::Merge;
use seedbed_support::label::Label;
use serde_json::json;

use super::kinds::Kind;
use super::output;
use crate::harness::report::notes_on;
use crate::harness::shard::Merged;

/// Prints the verdict of all shards; `None` if no file is a shard of this kind of test.
pub fn run<T: Kind>(options: &Merge) -> Option<Result<u8, String>> {
    let merged = Merged::<T>::read(&options.files)?;
    let given = [("out", &options.out), ("save", &options.save)];
    Some(match given.iter().find(|(_, path)| path.is_some()) {
        Some((name, _)) => Err(format!("`--{name}` does not apply to the shards of a {}", T::NOUN)),
        None => merged.map(|merged| report(&merged, options.json)),
    })
}

/// Prints the merged result of all shards, and returns the exit status.
fn report<T: Kind>(
    Merged { summary, digests, trace, regressions }: &Merged<T>,
    is_json: bool,
) -> u8 {
    let verdict = summary.verdict();
    if is_json {
        let mut report = summary.json(digests);
        report["files"] = json!(trace.as_ref().map(|(_, path)| json!({ "trace": path })));
        report["notes"] = json!(notes_on(summary));
        regressions.add_json(&verdict, &mut report);
        output::print_json(&report);
        return regressions.verdict(&verdict).status();
    }
    output::print_verdict(summary, regressions);
    output::print_details(&notes_on(summary));
    match verdict.violation() {
        Some(violation) => output::print_details(&violation.reasons),
        None => output::print_details(&T::statistics(summary)),
    }
    if let Some((index, path)) = trace {
        let path = output::quoted_path(path);
        output::print_lines(&[Label::Trace.line(&format!("{path}, where shard {index} has run"))]);
    }
    regressions.verdict(&verdict).status()
}
