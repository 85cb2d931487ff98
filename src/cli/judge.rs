//! `seedbed judge`: judges a recorded history.

use std::time::Duration;

use crate::judge::history::import::Reading;
use crate::judge::memory::Assumptions;
use crate::judge::recorded::{Initial, Options, format_named, judge_with};
use crate::judge::report::outputs::Outputs;

use super::args::Judge;
use super::{Status, print};

/// Judges a history against the chosen models, and writes the requested files.
pub fn judge(options: &Judge) -> Status {
    let Judge { svg, html, edn, keys, nil_reads, untimed, budget, .. } = options.clone();
    let models = options.model.iter().map(String::as_str).collect::<Vec<_>>();
    let format = options.format.as_deref().map(format_named).transpose()?;
    let time = u64::from(options.timeout);
    let given = Options {
        reading: Reading { format, keys, nil_reads, initial: None },
        initial: options.initial.as_deref().map(Initial::parse),
        budget,
        time: (time > 0).then(|| Duration::from_secs(time)),
        assumptions: Assumptions { untimed, guards: options.guard.iter().cloned().collect() },
        outputs: Outputs { svg, html, edn },
    };
    let judgement = judge_with(&options.file, &options.object, &models, &given)?;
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
