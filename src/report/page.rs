//! The guarantee matrix as one HTML page that works offline, from a file.

use std::collections::BTreeMap;

use serde_json::json;

use crate::judge::report::markup;
use crate::scenario::{AnyScenario, named};
use crate::trace::{VERSION, svg};

use super::fault_matrix::{BrokenCell, Fault};
use super::guarantees::Guarantees;
use super::matrix::Cell;

const PAGE: &str = include_str!("page.html");

/// Longer traces are shown as text only.
const DRAWN_MAX: usize = 120;

/// The page, with a diagram for the trace of each violated cell.
pub fn page(catalogue: &[AnyScenario], report: &Guarantees) -> String {
    let (mut drawings, mut explanations, mut known) = (Vec::new(), Vec::new(), BTreeMap::new());
    let mut lines = Vec::with_capacity(report.matrix.len());
    for (row, found) in report.matrix.iter().zip(&report.scenarios) {
        let mut cells = Vec::with_capacity(row.cells.len());
        for (fault, cell) in &row.cells {
            let mut shown = serde_json::to_value(cell).expect("a cell is plain data");
            if let Some(other) = row.as_under(*fault) {
                shown["as_under"] = json!(other);
            }
            if let Cell::Broken(broken) = cell {
                let drawn = known.entry((&row.scenario, &broken.trace)).or_insert_with(|| {
                    let shown = draw(catalogue, &row.scenario, broken).unwrap_or_default();
                    drawings.push(shown.0);
                    explanations.push(shown.1);
                    drawings.len() - 1
                });
                shown["drawing"] = json!(drawn);
            }
            cells.push(shown);
        }
        lines.push(json!({
            "scenario": row.scenario, "about": row.about, "breaks": row.breaks,
            "regression": row.regression, "cells": cells,
            "states": found.checked.as_ref().and_then(|checked| checked.states),
            "first_failing_seed": found.simulated.first_failing_seed,
        }));
    }
    let faults = Fault::ALL.map(Fault::name);
    let data = json!({
        "version": VERSION, "faults": faults, "rows": lines, "drawings": drawings,
        "explanations": explanations,
    });
    markup::page(PAGE, &[], &data)
}

/// The diagram of a violated cell's trace, and why the property is false in the end; unless it is
/// too long to read.
fn draw(
    catalogue: &[AnyScenario],
    name: &str,
    broken: &BrokenCell,
) -> Option<(String, Vec<String>)> {
    if broken.trace.len() > DRAWN_MAX {
        return None;
    }
    let replayed = named(catalogue, name)?.replay(&broken.file(name)).ok()?;
    let picture =
        svg::draw_named(replayed.listing.diagram()?, replayed.listing.names(), svg::Scale::Step);
    Some((picture, replayed.listing.reasons().to_vec()))
}
