//! `seedbed judge`: checks a recorded history against consistency models.

use std::sync::Arc;
use std::time::Duration;

use seedbed_support::limit::resident_bytes;
use serde_json::json;

use crate::judge::coverage::{Count, Coverage};
use crate::judge::history::edn::Form;
use crate::judge::history::import::Reading;
use crate::judge::memory::Assumptions;
use crate::judge::recorded::{Initial, Options, Request, UNLIMITED, default_model, format_named};
use crate::judge::report::outputs::Outputs;
use crate::judge::transactions;
use crate::process::check_resources;

use super::args::Judge;
use super::{Status, UsageError, long_values, print};

/// The default timeout, and what each megabyte of the history adds to it.
const TIMEOUT: Duration = Duration::from_secs(10);
const TIME_PER_MEGABYTE: Duration = Duration::from_secs(1);

/// Judges a history against the chosen models, and writes the requested files.
pub fn judge(options: &Judge) -> Status {
    let Judge { svg, html, edn, keys, nil_reads, untimed, budget, .. } = options.clone();
    let memory = options.space.memory;
    let mut models: Vec<&str> = options.model.iter().map(|name| name.trim()).collect();
    if models.is_empty() {
        models.push(default_model(&options.object));
    }
    let format = options.format.as_deref().map(format_named).transpose()?;
    let time = options.timeout.unwrap_or(TIMEOUT);
    let mut request = Request::new(&options.files, &models);
    request.options = Options {
        reading: Reading { format, keys, nil_reads, initial: None },
        initial: options.initial.as_deref().map(initial).transpose()?,
        budget: budget.unwrap_or(UNLIMITED),
        time: if time.is_zero() { None } else { Some(time) },
        assumptions: Assumptions { untimed, guards: options.guard.iter().cloned().collect() },
        outputs: Outputs { svg, html, edn },
    };
    if options.timeout.is_none() {
        request.time_per_megabyte = TIME_PER_MEGABYTE;
    }
    request.fields.clone_from(&options.fields);
    request.memory =
        Some(Arc::new(move || check_resources(memory, 0).map_err(|it| it.to_string())));
    request.bytes_max = Some(resident_bytes_max(memory));
    request.negative_balances = options.negative_balances;
    request.key_by_key = options.key_by_key;
    request.transactions = transaction_options(options)?;
    request.rename.clone_from(&options.rename);
    request.skip.clone_from(&options.skip);
    let (judgement, coverage) = match request.clone().try_to_judge(&options.object) {
        Ok(judged) => judged,
        Err(unjudged) if unjudged.has_reached_limit => {
            warn!("seedbed: {}", unjudged.error);
            if options.output.json {
                verbatim!("{}", json!({ "models": [], "notes": [unjudged.error.to_string()] }));
            }
            return Ok(3);
        }
        Err(unjudged) => return Err(UsageError(long_values::in_text(&unjudged.error.to_string()))),
    };
    let status = request.exit_status(&judgement);
    if options.output.json {
        let mut report = json!(judgement);
        report["coverage"] = json!(coverage);
        if options.key_by_key {
            report["key_by_key"] = json!(true);
        }
        if !options.full {
            long_values::in_json(&mut report);
        }
        verbatim!("{report}");
        return Ok(status);
    }
    let text = match options.full {
        true => judgement.in_full().to_string(),
        false => long_values::in_text(&judgement.to_string()),
    };
    let text = if status == 0 { with_skips(&text, &coverage) } else { text };
    say!("{}", print::coloured(text.trim_end(), status));
    if judgement.profile.is_some() && !options.full {
        say!("`--full` shows every model, and `judge --help` defines them");
    }
    Ok(status)
}

/// A pass whose first line says what was skipped, and whose last lines say why.
fn with_skips(report: &str, coverage: &[Coverage]) -> String {
    let mut skips: Vec<Count> = Vec::new();
    for count in coverage.iter().flat_map(|model| &model.counts).filter(|count| count.skipped > 0) {
        // Models may skip different numbers of keys.
        match skips.iter_mut().find(|other| other.kind == count.kind) {
            Some(other) if other.skipped < count.skipped => *other = *count,
            Some(_) => (),
            None => skips.push(*count),
        }
    }
    let Some((heading, rest)) = report.split_once('\n').filter(|_| !skips.is_empty()) else {
        return report.to_owned();
    };
    let shares = Vec::from_iter(skips.iter().map(Count::to_string)).join(", ");
    let reasons =
        skips.iter().map(|count| format!("Skipped for {count}: {}.\n", count.kind.reason()));
    format!("{heading}; the check is skipped for {shares}\n{rest}{}", String::from_iter(reasons))
}

/// Parses `--initial`. A faulty map would else be taken for a string.
fn initial(text: &str) -> Result<Initial, UsageError> {
    let initial = Initial::parse(text);
    let is_bare_word = initial == Initial::Known(Form::String(text.to_owned()));
    if is_bare_word && text.starts_with('{') && text.ends_with('}') {
        return Err(UsageError(format!(
            "`--initial {text}` is not a valid map: give each key once, with one value"
        )));
    }
    Ok(initial)
}

fn transaction_options(options: &Judge) -> Result<transactions::Options, UsageError> {
    let mut chosen = transactions::Options::default();
    chosen.sequential_keys = options.sequential_keys;
    chosen.linearizable_keys = options.linearizable_keys;
    options.waive.iter().try_for_each(|name| chosen.waive(name)).map_err(UsageError)?;
    let has_transactions = ["list-append", "rw-register"].contains(&options.object.as_str());
    if !has_transactions && chosen != transactions::Options::default() {
        return Err(UsageError(format!(
            "`--waive`, `--sequential-keys` and `--linearizable-keys` are for the objects \
             list-append and rw-register, not for {}",
            options.object
        )));
    }
    Ok(chosen)
}

/// The most bytes that the process may have in RAM: `--memory` or its default, and no more than
/// `ulimit -v` leaves. A table that doubles takes twice the addresses that it fills.
fn resident_bytes_max(memory: Option<u64>) -> u64 {
    let resident = resident_bytes();
    let addresses_left = bytes_left(Some(u64::MAX));
    let wanted = memory.unwrap_or_else(|| resident + bytes_left(None));
    wanted.min(resident + addresses_left / 2)
}

/// The most further bytes that stay within a budget, found bit by bit.
fn bytes_left(bytes_max: Option<u64>) -> u64 {
    let mut left = 0;
    for bit in (0..56).rev() {
        if check_resources(bytes_max, left | 1 << bit).is_ok() {
            left |= 1 << bit;
        }
    }
    left
}
