//! `reports/guarantees.md` agrees with the scenarios and their recorded verdicts, and its matrix
//! with the engines.

use std::collections::BTreeSet;

use models::overview::consistency_models;
use models::{families, scenarios};
use seedbed::judge::plural::counted;
use seedbed::protocol::NamedFault;
use seedbed::report::document::{self, Entry, Section};
use seedbed::report::fault_matrix::{Exhausted, Fault, FaultMatrixOptions};
use seedbed::report::guarantees::Guarantees;
use seedbed::report::known_bugs::correct_version;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, named};
use seedbed::trace::TraceFile;

use crate::common::{assert_current, read, until_failure};
use crate::recorded::{Found, Recorded};
use crate::tables::{Report, assert_noticed, cells, written};

pub const FILE: &str = "reports/guarantees.md";
pub const EMPTY: Guarantees =
    Guarantees { version: 1, thorough: false, scenarios: Vec::new(), matrix: Vec::new() };

/// A scenario's lines in a report.
pub fn entry<'a>(report: &str, name: &'a str) -> Entry<'a> {
    let (row, note) = (format!("| `{name}`"), format!("- `{name}`"));
    let mut entry = Entry::default();
    entry.scenario = name;
    for line in report.split_inclusive('\n') {
        match line.strip_prefix(&row) {
            Some(rest) if rest.starts_with(':') => entry.together += line,
            Some(_) => entry.matrix += line,
            None if line.starts_with(&note) => entry.notes += line,
            None => {}
        }
    }
    entry
}

/// The report with these entries, in the sections of the command `seedbed`.
fn assembled(entries: &[Entry<'_>]) -> String {
    let (families, mut sections) = (families(), consistency_models());
    sections.extend(families.iter().map(|(problem, scenarios)| Section::of(problem, scenarios)));
    document::markdown(&sections, entries, false)
}

/// The signs in the row of the matrix that has this label.
fn signs_after<'a>(report: &'a str, label: &str) -> Vec<(Fault, &'a str)> {
    let begin = format!("| {label} |");
    let row = report.lines().find(|line| line.starts_with(&begin));
    Fault::ALL.into_iter().zip(row.into_iter().flat_map(cells).skip(1)).collect()
}

/// Whether a sign says that every interleaving holds.
pub fn is_proof(sign: &str) -> bool {
    sign.starts_with(['●', '◎'])
}

/// Whether a sign stands for a violation that needs the fault of its column.
pub fn needs_its_fault(sign: &str) -> bool {
    sign.strip_prefix('✗').is_some_and(|steps| !steps.is_empty())
}

pub fn is_pass(sign: &str) -> bool {
    sign.starts_with(['●', '◎', '○'])
}

/// A scenario's row of the matrix.
pub fn signs<'a>(report: &'a str, name: &str) -> Vec<(Fault, &'a str)> {
    signs_after(report, &format!("`{name}`"))
}

/// The row of the matrix in which a scenario also has a named fault.
pub fn signs_with<'a>(report: &'a str, name: &str, fault: NamedFault) -> Vec<(Fault, &'a str)> {
    signs_after(report, &format!("`{name}` + {}", fault.name))
}

/// The kinds of fault under which a scenario violates nothing.
pub fn survived(report: &str, name: &str) -> Vec<Fault> {
    let signs = signs(report, name).into_iter();
    signs.filter(|(_, sign)| is_pass(sign)).map(|(fault, _)| fault).collect()
}

/// Whether a scenario violates nothing under a named fault, alone or with any one other fault.
pub fn survives_named(report: &str, name: &str, fault: NamedFault) -> bool {
    let signs = signs_with(report, name, fault);
    signs.iter().any(|(_, sign)| is_pass(sign))
        && !signs.iter().any(|(_, sign)| sign.starts_with(['✗', '?']))
}

fn is_current(report: &str, Recorded { scenario, found, .. }: &Recorded) -> bool {
    let AnyScenario { name, about, small, large, unaffected, .. } = scenario;
    let holds = matches!(found, Found::Holds { .. });
    let fits = |(fault, sign): &&(Fault, &str)| match *sign {
        _ if fault.alone(small).or(fault.alone(large)).is_none() => sign.is_empty(),
        "●" | "◎" | "○" => true,
        // If a fault changes nothing, the scenario says why.
        "–" => unaffected.iter().any(|(kind, why)| {
            let note = format!("`{name}` is not affected by {kind}: {why}.");
            *kind == fault.name() && report.contains(&note)
        }),
        _ => sign.starts_with('✗') && !holds,
    };
    let verdict = match found {
        Found::Holds { states } => format!("**holds** ({})", counted(states, "state")),
        Found::Violates { property, steps, .. } => {
            format!("**violated**: “{property}” in {}", counted(steps.len(), "step"))
        }
    };
    let guided = if scenario.is_guided() { ", with a guided start" } else { "" };
    let small = scenario.instance(small).settings().to_string() + guided;
    let run = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &until_failure(0..1));
    let large = run.expect("it fits").settings;
    let together = entry(report, name).together;
    let says = |seeds: &str| {
        together == format!("| `{name}`: {about} | {small} | {verdict} | {large} | {seeds} |\n")
    };
    signs(report, name).iter().filter(fits).count() == Fault::ALL.len()
        && (says("survives 0..1000") || !holds && says("some of 0..1000 fail"))
}

pub fn the_report_is_current(all: &[Recorded]) {
    let report = Report::new(all, "run", "guarantees.md", is_current);
    let entries = Vec::from_iter(report.parts().map(|(name, text)| entry(text, name)));
    let text = assembled(&entries);
    assert_current(FILE, &text);
    for row in entries[0].matrix.lines().chain(entries[0].together.lines()) {
        assert_noticed(&text, row, &[0, 1, 2, 3, 4], |text| is_current(text, &all[0]));
    }
}

/// `seedbed run` lays its report out as `UPDATE=1` does: a title, a legend, the five consistency
/// models, and the problems. The names below have a named fault, a note, and one of these models.
pub fn the_command_has_the_same_layout(_: &[Recorded]) {
    fn headings(report: &str) -> Vec<&str> {
        report.lines().filter(|line| line.starts_with('#')).collect()
    }
    let names = ["lock-row/alone", "pram/unordered", "pipeline/keeps-queue"];
    let text = written("run", &names, "guarantees.md");
    assert_eq!(text, assembled(&names.map(|name| entry(&text, name))));
    assert!(text.contains("` + breaks |") && text.contains("is not affected by"), "{text}");
    let begin = ["# Guarantee matrix", "## Legend", "## Contents"];
    let sections = ["## PRAM consistency", "### pram", "## locks", "### lock-row", "## clients"];
    assert_eq!(headings(&text), [&begin[..], &sections, &["### pipeline"]].concat());

    let committed = read(FILE);
    let protocols = headings(&committed).into_iter().filter_map(|it| it.strip_prefix("### "));
    let five = ["dsm", "pram", "eager-release", "lazy-release", "abd", "master-slave", "sentinel"];
    assert_eq!(Vec::from_iter(protocols.take(five.len())), five);

    // A user's crate has no sections, and may give a scenario any name.
    let own = document::markdown(&[], &[entry("", "My lock (v2)")], false);
    assert_eq!(headings(&own), [&begin[..], &["## Protocols", "### My lock (v2)"]].concat());
    assert!(own.contains("[My lock (v2)](#my-lock-v2)"), "{own}");
}

/// Computes some rows again. The run of each broken cell violates its property. If the cell has a
/// number, the run is not possible without the fault, or violates nothing.
pub fn broken_cells_need_their_fault(_: &[Recorded]) {
    let names = ["lease-lock/phantom", "term-election/forgets-vote", "term-election/refuses-again"];
    let found: Guarantees =
        serde_json::from_str(&written("run", &names, "guarantees.json")).expect("it is a report");
    // Chance decides between these two signs.
    let [old, new] = [read(FILE), found.markdown()].map(|text| text.replace('◎', "●"));
    let (catalogue, mut kinds) = (scenarios(), BTreeSet::new());
    for row in &found.matrix {
        let name = &row.scenario;
        assert_eq!(signs(&old, name), signs(&new, name), "{name}: `seedbed run` writes {FILE}");
        let scenario = named(&catalogue, name).expect("it is listed");
        let violated = |file: TraceFile| scenario.replay(&file).ok()?.violation;
        for (fault, cell) in &row.cells {
            let Some(file) = cell.broken().map(|broken| broken.file(name)) else { continue };
            assert_eq!(violated(file.clone()), file.violation, "{name} under {fault:?}");
            let needs_it = *fault != Fault::None && row.as_under(*fault).is_none();
            let params = Fault::None.alone(&file.params).expect("there is a world without faults");
            assert!(!needs_it || violated(TraceFile { params, ..file }).is_none(), "{name}");
            kinds.insert(needs_it);
        }
    }
    assert_eq!(kinds.len(), 2, "some cells need their fault, and some don't");
}

/// Each kind of fault breaks variants of two protocols that hold without it, and whose correct
/// versions survive it. The checker finds this in the small world, and seeds in the large one.
pub fn both_engines_find_each_kind_of_fault(_: &[Recorded]) {
    let (report, catalogue) = (read(FILE), scenarios());
    for (column, fault) in Fault::ALL.into_iter().enumerate().skip(1) {
        let is_broken = |scenario: &AnyScenario| {
            let signs = signs(&report, &scenario.name);
            let by_seed = |world| {
                let runs = scenario.simulate(&world, Runner::Fast, &until_failure(0..1_000));
                !runs.expect("it can be simulated").violations.is_empty()
            };
            let options = FaultMatrixOptions { seeds: 0, states_max: 500_000 };
            signs[0].1 == "●"
                && signs[column].1.starts_with('✗')
                && correct_version(&catalogue, scenario)
                    .is_some_and(|correct| survived(&report, &correct.name).contains(&fault))
                && fault.alone(&scenario.large).is_some_and(by_seed)
                && matches!(scenario.exhaust(fault, options), Exhausted::Breaks(_))
        };
        let protocols = catalogue.chunk_by(|one, next| one.protocol() == next.protocol());
        let broken = protocols.filter(|variants| variants.iter().any(is_broken));
        assert_eq!(broken.take(2).count(), 2, "{} breaks too few protocols", fault.name());
    }
}
