//! The verdict on a run: its history goes to the judges of its workload.

use seedbed_judge::history::import::NilReads;

use super::run::{Call, Run};
use super::simulation::WELL_FORMED;
use super::{findings, history, skip};
use crate::harness::front_end::FrontEnd;
use crate::harness::judges::Judges;
use crate::harness::settings::{Settings, Workload};
use crate::harness::verdict::{Skip, Stop, Verdict, Violation, unavailability};

/// The judges of a workload's histories. `echo` has none.
pub fn judges(settings: &Settings) -> Option<Judges<'_>> {
    let levels = || settings.consistency_models.iter().map(|name| name.trim()).collect();
    let (object, models) = match settings.workload {
        Workload::Echo => return None,
        Workload::UniqueIds => ("unique-ids", vec!["unique-ids"]),
        Workload::Broadcast | Workload::GSet => ("set", vec!["eventual"]),
        Workload::GCounter | Workload::PnCounter => ("counter", vec!["eventual"]),
        Workload::LinKv => ("kv", vec!["linearizable"]),
        Workload::Kafka => ("kafka", vec!["eventual"]),
        Workload::TxnRwRegister => ("rw-register", levels()),
        Workload::TxnListAppend => ("list-append", levels()),
    };
    let nil_reads = if settings.workload == Workload::LinKv { Some(NilReads::Value) } else { None };
    Some(Judges { object, models, nil_reads })
}

/// Judges a run. Fails if the run could not be made or judged for a reason outside the program.
pub fn of(settings: &Settings, run: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
    let verdict = match stop {
        None => of_calls(settings, run)?,
        Some(Stop::Violated(violation)) => Verdict::Violated(violation),
        Some(Stop::Silent(silence)) => match of_calls(settings, run)? {
            violated @ Verdict::Violated(_) => violated,
            _ => Verdict::Violated(silence),
        },
        Some(Stop::Incomplete(reason) | Stop::TooLarge(reason)) => {
            return Ok(Verdict::Incomplete { reason });
        }
        Some(Stop::Unusable(reason)) => return Err(reason),
    };
    let outcomes = Vec::from_iter(run.workload_calls().iter().map(Call::outcome));
    let unavailable = unavailability(&outcomes, settings, "requests", FrontEnd::COMMAND_LINE);
    if let Some(violation) = unavailable
        && verdict.violation().is_none()
    {
        return Ok(Verdict::Violated(violation));
    }
    Ok(verdict)
}

/// The verdict of the workload's check. A violation needs no further evidence, but a pass does.
fn of_calls(settings: &Settings, run: &Run) -> Result<Verdict, String> {
    let skip = skip::of(settings.workload, run);
    let verdict = match (judges(settings), skip) {
        (None, _) => of_echoes(settings, run),
        // There is nothing that a judge could object to.
        (_, Some(Skip::NoRequestSucceeds)) => Verdict::Holds,
        (Some(judges), _) => of_history(&judges, settings.workload, run)?,
    };
    Ok(match (verdict, skip) {
        (Verdict::Holds | Verdict::Vacuous { .. }, Some(kind)) => skip::verdict(kind, run),
        (verdict, _) => verdict,
    })
}

fn of_echoes(settings: &Settings, run: &Run) -> Verdict {
    let is_wrong = |call: &Call| match run.response(call) {
        Some(response) => response.fields().get("echo").as_ref() != Some(&call.request["echo"]),
        None => !settings.stops_nodes() && !settings.loses_writes(),
    };
    let reason = "A request does not get its `echo` back.";
    match run.workload_calls().iter().position(is_wrong) {
        None => Verdict::Holds,
        call => Verdict::Violated(Violation::new("echo", reason.to_owned(), call)),
    }
}

fn of_history(judges: &Judges<'_>, workload: Workload, run: &Run) -> Result<Verdict, String> {
    let history = history::of(workload, run);
    Ok(match judges.verdict(&history)? {
        Ok(Verdict::Violated(mut violation)) => {
            explain(&mut violation, workload, run);
            Verdict::Violated(violation)
        }
        Ok(verdict) => verdict,
        Err(error) => match history.call_on(error.line) {
            None => Verdict::incomplete(error.to_string()),
            call => {
                let reason = format!("A response can't be judged: {}.", error.reason);
                Verdict::Violated(Violation::irrevocable(WELL_FORMED, reason, call))
            }
        },
    })
}

/// Puts the reasons of a violation into the workload's words. The judge's own reasons speak of the
/// objects and the lines of a history, except for transactions.
fn explain(Violation { reasons, calls, .. }: &mut Violation, workload: Workload, run: &Run) {
    let findings = findings::of(workload, run, calls);
    if !findings.is_empty() {
        *reasons = findings.into_iter().flat_map(|finding| finding.sentences).collect();
    } else if workload == Workload::LinKv {
        *reasons = vec!["No order of these calls respects real time and explains them.".into()];
    } else if matches!(workload, Workload::TxnRwRegister | Workload::TxnListAppend) {
        let name =
            |(number, call): (usize, &usize)| format!("T{number} is {}", run.calls[*call].name());
        reasons.push(Vec::from_iter((1..).zip(&*calls).map(name)).join(", ") + ".");
    }
}
