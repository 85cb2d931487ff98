//! The history of a run, and the judges that check it.

use seedbed_judge::recorded::{JudgeError, default_model};
use seedbed_judge::{model_named, models};
use seedbed_support::sorting::CompactSort;
use seedbed_support::spelling::hint;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::own_object;
use super::run::{Event, Run, Timestamp};
use crate::harness::judges::{History, Judges};
use crate::harness::text::excerpt;
use crate::harness::verdict::{Outcome, Verdict};

/// The history of a run, as `seedbed judge` reads it. Its times are microseconds. It lacks the
/// closing calls, since a write after the final reads would make those reads seem early.
pub fn of(cluster: &Cluster, run: &Run) -> History {
    let mut events: Vec<(Timestamp, Option<usize>, Value)> = Vec::new();
    for (index, call) in run.calls[..run.closing_calls(cluster)].iter().enumerate() {
        let mut event = call.request.clone();
        event["process"] = call.process.into();
        event["type"] = "invoke".into();
        events.push((call.invoked, Some(index), event.clone()));
        let Some(end) = &call.end else { continue };
        event["type"] = match end.outcome {
            Outcome::Ok => "ok",
            Outcome::Unknown if !call.is_read() => "info",
            Outcome::Unknown | Outcome::Failed => "fail",
        }
        .into();
        for (field, value) in end.response.as_object().into_iter().flatten() {
            if end.outcome == Outcome::Ok && !["f", "key"].contains(&field.as_str()) {
                event[field] = value.clone();
            }
        }
        events.push((end.timestamp, Some(index), event));
    }
    for timed in &run.events {
        let name = match &timed.event {
            Event::FaultBegins(fault) => Some(fault.description(cluster)),
            Event::FaultEnds(fault) => fault.ending(cluster),
            Event::FinalPhase => Some("quiescence".to_owned()),
            _ => None,
        };
        let event = name.map(|name| json!({ "process": "nemesis", "type": "info", "f": name }));
        events.extend(event.map(|event| (timed.timestamp, None, event)));
    }
    events.compact_sort_by_key(|(timestamp, ..)| timestamp.position);
    let calls = events.iter().map(|(_, call, _)| *call).collect();
    let lines = events.into_iter().map(|(timestamp, _, mut event)| {
        event["time"] = timestamp.time.into();
        format!("{event}\n")
    });
    History { text: lines.collect(), calls }
}

/// The judges that a cluster's file names; `None` if it has no built-in object.
pub fn judges(cluster: &Cluster) -> Option<Judges<'_>> {
    let object = cluster.object.as_deref().filter(|_| !cluster.has_own_object())?;
    let models = cluster.model.as_deref().unwrap_or(match object {
        // Of all their models, the others would be checked, too.
        "list-append" | "rw-register" => "strict-serializable",
        other => default_model(other),
    });
    Some(Judges { object, models: models.split(',').map(str::trim).collect(), nil_reads: None })
}

/// Refuses an object or a model that the judge does not have, before any run.
pub fn validate(cluster: &Cluster) -> Result<(), String> {
    if cluster.has_own_object()
        && let Some(name) =
            own_object::models(cluster).into_iter().find(|name| model_named(name).is_none())
    {
        let hint = hint(name, "models", models().iter().map(|model| model.name));
        return Err(cluster.error(format!("there is no model `{name}`; {hint}")));
    }
    let Some(judges) = judges(cluster) else { return Ok(()) };
    if judges.models.contains(&"all") {
        return Err(cluster.error("`model` must name what the system promises".into()));
    }
    match judges.judgement(&History::default())? {
        Err(error @ (JudgeError::UnknownObject(..) | JudgeError::UnknownModel(..))) => {
            Err(cluster.error(error.to_string()))
        }
        _ => Ok(()),
    }
}

/// The verdict of `judges` on the history of a run.
pub fn verdict(judges: &Judges<'_>, cluster: &Cluster, run: &Run) -> Result<Verdict, String> {
    let history = of(cluster, run);
    judges.verdict(&history)?.map_err(|error| {
        let line = history.text.lines().nth(error.line.saturating_sub(1)).unwrap_or_default();
        format!("a client's event can't be judged: {}\n  {}", error.reason, excerpt(line, 300))
    })
}
