//! `seedbed merge` for the shards of `test`. It runs nothing.

use seedbed::cli::extension::Merge;
use seedbed_support::label::Label;
use serde_json::json;

use super::output;
use crate::harness::shard::Merged;
use crate::harness::show::Show;
use crate::harness::store::Format;

/// Prints the verdict of all shards; `None` if no file is a shard of this kind of test.
pub fn run<T: Show>(format: &Format, options: &Merge) -> Option<Result<u8, String>> {
    let merged = Merged::<T>::read(format, &options.files)?;
    let given = [("out", &options.out), ("save", &options.save)];
    Some(match given.iter().find(|(_, path)| path.is_some()) {
        Some((name, _)) => Err(format!("`--{name}` does not apply to the shards of a {}", T::NOUN)),
        None => merged.map(|merged| report(&merged, options.json)),
    })
}

/// Prints the merged result of all shards, and returns the exit status.
fn report<T: Show>(
    Merged { summary, digests, trace, regressions }: &Merged<T>,
    is_json: bool,
) -> u8 {
    let verdict = summary.verdict();
    if is_json {
        let mut report = summary.json(digests);
        report["files"] = json!(trace.as_ref().map(|(_, path)| json!({ "trace": path })));
        report["notes"] = json!(summary.notes());
        regressions.add_json(&verdict, &mut report);
        output::print_json(&report);
        return regressions.verdict(&verdict).status();
    }
    output::print_headings(&summary.headings(regressions), &regressions.verdict(&verdict));
    output::print_details(&summary.notes());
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
