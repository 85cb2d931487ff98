//! Reads, writes and tests `reports/claims.md`.

use seedbed::scenario::{AnyScenario, named};

use super::claim::{Challenge, Claim, ClaimedFault, Method};
use super::experiment::{Experiment, Mistake, Outcome, SEEDS, TRANSITIONS_MAX};
use super::reasons::Reasons;
use super::search;
use crate::common::{assert_current, read, updates};
use crate::guarantees::{self, entry};
use crate::recorded::Recorded;
use crate::rows::{self, Row};
use crate::tables::cells;

pub const FILE: &str = "reports/claims.md";

/// `cargo test` repeats the challenges of the proofs with up to this many states.
const FEW_STATES: usize = 1_000;

const HEAD: &str = "| fault | evidence | scenario | states | with the bug of | result |\n\
                    |---|---|---|--:|---|---|\n";

fn introduction() -> String {
    format!(
        "# The evidence for each claim

A *claim* is one fault that a row of [the protocols' tables](../models/README.md) survives.

- *proved*: the scenario holds in every interleaving of its small configuration, with this fault
  alone, as in a cell of the [guarantee matrix](guarantees.md). So the links are FIFO unless the
  fault is reordering, and the scenario's coverage points are not required.
- *proved with its other faults*: the small configuration keeps all of its faults, because the bug
  needs several.
- *sampled*: seeds of the large configuration, with this fault alone, violate nothing. The small
  configuration has too many states, can't have the fault, or misses a bug that the seeds catch.

A claim is *challenged* if its test could have failed. The same scenario, with the same size,
workload and properties, is given the bug of a broken variant. The same engine must then find a
violation with the fault, and none without it. The simulator gets {SEEDS} seeds for each. A bug that
challenges torn steps or lost saves must survive a plain crash. The bugs of `pram` are in the
transport and the recovery code, which other protocols share.

A claim that is *not challenged* has passed, but no bug shows that its scenario would notice a
mistake in the handling of this fault.

| protocols | claims | proved and challenged | sampled and challenged | proved, not challenged | \
sampled, not challenged |
|---|--:|--:|--:|--:|--:|
"
    )
}

fn totals<'a>(title: &str, claims: impl Iterator<Item = &'a Claim>) -> String {
    let mut counts = [0; 4];
    for Claim { method, challenge, .. } in claims {
        counts[2 * usize::from(challenge.is_none()) + usize::from(*method == Method::Sampled)] += 1;
    }
    let all: usize = counts.iter().sum();
    format!("| {title} | {all} | {} |\n", counts.map(|count| count.to_string()).join(" | "))
}

/// The beginning of a row's section. Its checksum covers the settings and results of the protocol's
/// scenarios, so a change of these makes the section stale.
fn heading(row: &Row<'_>, matrix: &str) -> String {
    let begin = format!("| `{}/", row.correct.protocol());
    let own = String::from_iter(matrix.split_inclusive('\n').filter(|it| it.starts_with(&begin)));
    let entries = row.variants.iter().map(|it| entry(&own, &it.scenario.name));
    // Chance decides between these two signs.
    let text = String::from_iter(entries.map(|it| it.matrix + &it.together)).replace('◎', "●");
    let checksum = crc32fast::hash(text.as_bytes());
    format!("\n## `{}`\n\n<!-- scenarios: {checksum:08x} -->\n\n{HEAD}", row.correct.name)
}

fn line(row: &Row<'_>, claim: &Claim, reasons: &mut Reasons) -> String {
    let Claim { fault, method, scenario, states, challenge } = claim;
    let challenge = match challenge {
        Some(Challenge { variant, property }) => format!("`{variant}` | violates “{property}”"),
        None => format!("not challenged | {}", reasons.take(row, claim).unwrap_or_default()),
    };
    let states = states.map(|count| count.to_string()).unwrap_or_default();
    format!("| {} | {} | `{scenario}` | {states} | {challenge} |\n", fault.name(), method.name())
}

fn parse(fault: ClaimedFault, line: &str) -> Option<Claim> {
    let [name, method, scenario, states, variant, result] = cells(line)[..] else { return None };
    let challenge = result.strip_prefix("violates ").map(|property| Challenge {
        variant: variant.trim_matches('`').to_owned(),
        property: property.trim_matches(['“', '”']).to_owned(),
    });
    let method = Method::ALL.into_iter().find(|it| it.name() == method)?;
    let (scenario, states) = (scenario.trim_matches('`').to_owned(), states.parse().ok());
    (name == fault.name()).then_some(Claim { fault, method, scenario, states, challenge })
}

/// The claims of a row in the report; `None` if they are stale.
fn current_claims(report: &str, row: &Row<'_>, matrix: &str) -> Option<Vec<Claim>> {
    let mut lines = report.split_once(&heading(row, matrix))?.1.lines();
    let faults = ClaimedFault::survived_by(&row.correct, matrix);
    faults.into_iter().map(|fault| parse(fault, lines.next()?)).collect()
}

/// The claims of a row in the report, which must be current.
pub fn recorded_claims(report: &str, row: &Row<'_>, matrix: &str) -> Vec<Claim> {
    current_claims(report, row, matrix)
        .unwrap_or_else(|| panic!("{FILE}: run with UPDATE=1 to rewrite {:?}", row.correct))
}

fn assert_report_has(all: &[Recorded], claims_of: impl Fn(&Row<'_>, &str) -> Vec<Claim>) {
    let matrix = read(guarantees::FILE);
    let (mut sections, mut reasons) = (String::new(), Reasons::read());
    let (mut core, mut others) = (Vec::new(), Vec::new());
    for row in rows::all(all, &matrix) {
        let claims = claims_of(&row, &matrix);
        sections += &heading(&row, &matrix);
        sections.extend(claims.iter().map(|claim| line(&row, claim, &mut reasons)));
        if row.is_core { core.extend(claims) } else { others.extend(claims) }
    }
    let text = introduction()
        + &totals("the five consistency models and the locks", core.iter())
        + &totals("all", core.iter().chain(&others))
        + &sections;
    assert_current(FILE, &text);
    reasons.assert_all_fit();
}

/// `UPDATE=1` searches the evidence of the stale rows again.
pub fn the_report_is_current(all: &[Recorded]) {
    let report = read(FILE);
    assert_report_has(all, |row, matrix| match updates() {
        true => current_claims(&report, row, matrix).unwrap_or_else(|| search::claims(row, matrix)),
        false => recorded_claims(&report, row, matrix),
    });
}

/// Repeats every proof and every challenge.
pub fn all_evidence_is_found_again(all: &[Recorded]) {
    assert_report_has(all, search::claims);
}

pub fn small_proofs_catch_their_bugs(all: &[Recorded]) {
    let (report, matrix) = (read(FILE), read(guarantees::FILE));
    let catalogue: Vec<AnyScenario> = all.iter().map(|it| it.scenario.clone()).collect();
    let mistakes = Vec::from_iter(catalogue.iter().map(Mistake::of));
    let rows = rows::all(all, &matrix);
    let mut repeated = 0;
    for claim in rows.iter().flat_map(|row| recorded_claims(&report, row, &matrix)) {
        let Claim { fault, method, scenario, states, challenge } = claim;
        let (Some(..=FEW_STATES), Some(Challenge { variant, property })) = (states, challenge)
        else {
            continue;
        };
        let correct = named(&catalogue, &scenario).expect("it is listed");
        let mistake = mistakes.iter().find(|it| it.variant.name == variant).expect("it is listed");
        let broken = mistake.planted_in(correct);
        let Experiment { faulty, control } =
            Experiment::new(correct, fault, method).expect("it can have the fault");
        let what = format!("{scenario} under {}, and the bug of {variant}", fault.name());
        assert_eq!(faulty.run(correct, TRANSITIONS_MAX), Outcome::Passes { states }, "{what}");
        assert_eq!(faulty.run(&broken, TRANSITIONS_MAX), Outcome::Violates { property }, "{what}");
        assert!(control.run(&broken, TRANSITIONS_MAX).is_pass(), "{what}");
        repeated += 1;
    }
    assert!(repeated >= 20, "only {repeated} challenges are repeated");
}
