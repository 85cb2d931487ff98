//! `seedbed judge`: judges a recorded history.

use std::sync::Arc;
use std::time::Duration;

use crate::judge::history::import::Reading;
use crate::judge::memory::Assumptions;
use crate::judge::recorded::{Initial, Options, Request, UNLIMITED, format_named};
use crate::judge::report::outputs::Outputs;
use crate::process::within_budget;

use super::args::Judge;
use super::{Status, print};

/// Judges a history against the chosen models, and writes the requested files.
pub fn judge(options: &Judge) -> Status {
    let Judge { svg, html, edn, keys, nil_reads, untimed, budget, memory, .. } = options.clone();
    let mut models: Vec<&str> = options.model.iter().map(|name| name.trim()).collect();
    if models.is_empty() {
        let has_transactions = ["list-append", "rw-register"].contains(&options.object.as_str());
        models.push(if has_transactions { "all" } else { "linearizable" });
    }
    let format = options.format.as_deref().map(format_named).transpose()?;
    let time = u64::from(options.timeout);
    let mut request = Request::new(&options.files, &models);
    request.options = Options {
        reading: Reading { format, keys, nil_reads, initial: None },
        initial: options.initial.as_deref().map(Initial::parse),
        budget: budget.unwrap_or(UNLIMITED),
        time: (time > 0).then(|| Duration::from_secs(time)),
        assumptions: Assumptions { untimed, guards: options.guard.iter().cloned().collect() },
        outputs: Outputs { svg, html, edn },
    };
    request.fields.clone_from(&options.fields);
    request.memory = Some(Arc::new(move || within_budget(memory, 0)));
    let judgement = request.judge(&options.object)?;
    let status = judgement.exit_status();
    if options.json {
        print(&[judgement], true, |_| status);
        return Ok(status);
    }
    let text = if options.full { judgement.in_full().to_string() } else { judgement.to_string() };
    say!("{}", print::coloured(text.trim_end(), status));
    if judgement.profile.is_some() && !options.full {
        say!("`--full` shows every model, and `judge --help` what each means");
    }
    Ok(status)
}
