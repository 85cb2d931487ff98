//! Counts the results and the keys of a history on which a model was evaluated.

use super::part::Part;
use super::selection::Method;
use crate::coverage::{Coverage, Skip};
use crate::model::Model;

/// Adds the counts that need no check. An object's own check has added the others.
pub(super) fn complete(coverage: &mut Coverage, method: &Method, parts: &[Part<'_>]) {
    for part in parts {
        let calls = part.calls[0].subject().size();
        coverage.add(Skip::UnknownResult, calls - part.unknown_results, part.unknown_results);
        if let Method::General(model) = method {
            add_keys(coverage, model, part);
        }
    }
}

fn add_keys(coverage: &mut Coverage, model: &Model, part: &Part<'_>) {
    if part.key.is_some() {
        return coverage.add_each(Skip::UnreadKey, &[part.vacuity(Some(model)).is_none()]);
    }
    if let Some(keys) = model.keys_with_final_reads(&part.calls[0]) {
        return coverage.add_each(Skip::UnreadKey, &keys);
    }
    // An object such as `kv` has its keys within it.
    let history = part.calls[0].subject().numbered();
    let mut is_read = Vec::new();
    for call in 0..history.calls.len() {
        let Some(key) = history.part_of(call) else { continue };
        is_read.resize(is_read.len().max(key as usize + 1), false);
        is_read[key as usize] |= (part.is_evidence)(call);
    }
    if !is_read.is_empty() {
        // Of the objects with checks of their own, only a set has parts.
        let kind = if part.own.is_some() { Skip::UnreadElement } else { Skip::UnreadKey };
        coverage.add_each(kind, &is_read);
    }
}
