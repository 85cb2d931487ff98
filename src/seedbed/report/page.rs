//! The guarantee matrix as one HTML page that works offline, from a file.
//!
//! The folder `page` has its scripts and style sheets, and `guarantees.d.ts` documents its data.

use std::collections::BTreeMap;

use seedbed_pages::viewer;
use serde::Serialize;
use serde_json::{Value, json};

use crate::judge::report::markup::{self, Assets};
use crate::scenario::{AnyScenario, named};
use crate::trace::VERSION;

use super::fault_matrix::{BrokenCell, Fault, parts_of};
use super::guarantees::Guarantees;
use super::matrix::{Cell, Row};

const TEMPLATE: &str = include_str!("page/page.html");

const ASSETS: Assets<'static> = Assets {
    styles: &[
        include_str!("page/page.css"),
        include_str!("page/matrix.css"),
        include_str!("page/panel.css"),
    ],
    scripts: &[
        include_str!("page/elements.js"),
        include_str!("page/cells.js"),
        include_str!("page/address.js"),
        include_str!("page/matrix.js"),
        include_str!("page/plots.js"),
        include_str!("page/panel.js"),
        include_str!("page/main.js"),
    ],
};

/// Longer traces are shown as text only, because each step adds to the size of the page.
const VIEWED_STEPS_MAX: usize = 500;

/// The page, which opens the trace of each violated cell in the trace viewer.
pub fn page(catalogue: &[AnyScenario], report: &Guarantees) -> String {
    let mut shared = Shared::default();
    let rows = report.matrix.iter().map(|row| {
        let found = report.scenarios.iter().find(|found| found.scenario == row.scenario);
        let cells = row.cells.iter().map(|(fault, cell)| shared.cell(catalogue, row, *fault, cell));
        json!({
            "scenario": row.scenario, "about": row.about, "breaks": row.breaks,
            "regression": row.regression, "cells": Vec::from_iter(cells),
            "states": found.and_then(|found| found.checked.as_ref()?.states),
            "first_failing_seed": found.and_then(|found| found.simulated.first_failing_seed),
        })
    });
    let rows = Vec::from_iter(rows);
    let data = json!({
        "version": VERSION, "faults": Fault::ALL.map(Fault::name), "rows": rows,
        "counterexamples": shared.counterexamples.entries, "params": shared.params.entries,
    });
    markup::page_with_assets(TEMPLATE, &[viewer::ASSETS, ASSETS], &[], &data)
}

/// A list that has one entry for each key.
#[derive(Default)]
struct Table {
    entries: Vec<Value>,
    indices: BTreeMap<String, usize>,
}

impl Table {
    /// The index of a key's entry, which is made if the key is new.
    fn index(&mut self, key: impl Serialize, entry: impl FnOnce() -> Value) -> usize {
        *self.indices.entry(json!(key).to_string()).or_insert_with(|| {
            self.entries.push(entry());
            self.entries.len() - 1
        })
    }
}

/// The large parts of violated cells. Most cells have the same ones as another cell.
#[derive(Default)]
struct Shared {
    counterexamples: Table,
    params: Table,
}

impl Shared {
    /// The data of a cell. A violated cell refers to its counterexample and parameters by index.
    fn cell(&mut self, catalogue: &[AnyScenario], row: &Row, fault: Fault, cell: &Cell) -> Value {
        let Cell::Broken(broken) = cell else { return json!(cell) };
        let BrokenCell { property, reason, trace, params, seed, cycle } = broken;
        let run = (&row.scenario, property, reason, trace, cycle);
        let counterexample = self.counterexamples.index(run, || {
            let mut data = json!({ "property": property, "reason": reason, "trace": trace });
            if let Some(cycle) = cycle {
                data["cycle"] = json!(cycle);
            }
            match viewer_data(catalogue, &row.scenario, fault, broken) {
                Ok(text) => data["viewer"] = json!(text),
                Err(why) => data["why_text_only"] = json!(why),
            }
            data
        });
        json!({
            "verdict": "broken", "seed": seed, "as_under": row.as_under(fault),
            "counterexample": counterexample, "params": self.params.index(params, || json!(params)),
        })
    }
}

/// The viewer's data for a violated cell, or why there is none. It is JSON text, so that the page
/// parses only the traces that are opened.
fn viewer_data(
    catalogue: &[AnyScenario],
    name: &str,
    fault: Fault,
    broken: &BrokenCell,
) -> Result<String, String> {
    if broken.steps() > VIEWED_STEPS_MAX {
        return Err(format!("it has more than {VIEWED_STEPS_MAX} steps"));
    }
    let (own_name, named_fault) = parts_of(name);
    let scenario = named(catalogue, own_name).ok_or("its scenario is not part of this program")?;
    let only = scenario.named_faults().into_iter().find(|it| Some(it.name) == named_fault);
    let scenario = scenario.with_only_fault(only);
    // Other columns may share this data, so it names the column whose settings it has.
    let from = format!("guarantees, under {}", fault.name());
    let data = scenario.viewer_data(&broken.counterexample(name).with(|it| it.from = from));
    data.map(|data| data.to_string()).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_without_a_viewer_has_a_reason() {
        let why = |steps: usize| {
            let broken = BrokenCell {
                property: String::new(),
                reason: String::new(),
                trace: vec![String::new(); steps + 1],
                params: crate::world::Params::default(),
                seed: None,
                cycle: None,
            };
            viewer_data(&[], "unknown", Fault::None, &broken).unwrap_err()
        };
        assert_eq!(why(VIEWED_STEPS_MAX), "its scenario is not part of this program");
        assert_eq!(why(VIEWED_STEPS_MAX + 1), "it has more than 500 steps");
    }
}
