//! The tables of protocols in `models/README.md`, and the sentences of `seedbed list`.

use std::path::Path;

use models::scenarios;
use seedbed::judge::plural::counted;
use seedbed::scenario::named;

use crate::common::{assert_current, assert_part_current, read, root, updates};
use crate::evidence::claim::{Claim, ClaimedFault, Method};
use crate::evidence::report::{self, recorded_claims};
use crate::guarantees;
use crate::recorded::Recorded;
use crate::rows::{self, Row};
use crate::tables::written;

const HEAD: &str = "| protocol | what it is | source | guarantees | one bug | survives |\n\
                    |---|---|---|---|---|---|\n";

/// The protocols that follow no source which a reader could find.
const WITHOUT_SOURCE: [&str; 1] = ["locks/counter_lock.rs"];

/// The header of a protocol's file, as one line.
fn header(file: &Path) -> String {
    read(file).lines().map_while(|line| line.strip_prefix("//!")).collect()
}

/// The first sentence of a protocol's file.
fn summary(file: &Path) -> String {
    let header = header(file);
    let (first, _) = header.trim().split_once(". ").expect("a header has several sentences");
    first.replace("<cite>", "").replace("</cite>", "") + "."
}

/// The source that a protocol's file cites.
fn source(file: &Path) -> Option<String> {
    if WITHOUT_SOURCE.iter().any(|it| file.ends_with(it)) {
        return Some("–".to_owned());
    }
    Some(header(file).split_once("<cite>")?.1.split_once("</cite>")?.0.to_owned())
}

fn listed(faults: &[ClaimedFault]) -> String {
    let names = Vec::from_iter(faults.iter().map(|fault| fault.name()));
    names.join(", ").replace("split, isolate, one-way, bridge, ring", "partitions")
}

/// The column "survives": the faults, grouped by their evidence, the strongest first.
fn survives(claims: &[Claim]) -> String {
    let evidence =
        |it: &Claim| (it.challenge.is_none(), it.method == Method::Sampled, it.scenario.clone());
    let mut claims = Vec::from_iter(claims);
    claims.sort_by_key(|claim| evidence(claim));
    let groups = claims.chunk_by(|one, next| evidence(one) == evidence(next)).map(|group| {
        let (is_unchallenged, is_sampled, scenario) = evidence(group[0]);
        let method = if is_sampled { "sampled" } else { "proved" };
        let faults = listed(&Vec::from_iter(group.iter().map(|claim| claim.fault)));
        if is_unchallenged {
            format!("{method} in `{scenario}`, *not challenged*: {faults}")
        } else {
            format!("**{method}** in `{scenario}`: {faults}")
        }
    });
    Vec::from_iter(groups).join("<br>")
}

pub fn named_faults_are_listed_if_survived(_: &[Recorded]) {
    let (catalogue, report) = (scenarios(), read(guarantees::FILE));
    let column = |name| {
        let scenario = named(&catalogue, name).expect("it is listed");
        listed(&ClaimedFault::survived_by(scenario, &report))
    };
    assert_eq!(column("wal/correct"), "crash, torn step, lost saves, a failed fsync, a full disk");
    for name in ["pipeline/correct", "kafka/last-transaction"] {
        assert!(column(name).ends_with(", a broken connection"), "{name}");
    }
    // A corrupted record breaks this variant only together with a crash.
    assert!(column("raft-log/ctrl").contains("a corrupted record"));
    assert!(!column("raft-log/truncate").contains("a corrupted record"));
}

pub fn the_summaries_are_current(all: &[Recorded]) {
    let line = |variants: &[Recorded]| {
        let Recorded { scenario, file, .. } = &variants[0];
        format!("{}: {}\n", scenario.name, summary(&file.with_extension("rs")))
    };
    let lines = all.chunk_by(|one, next| one.file == next.file).map(line);
    assert_current("models/summaries.list", &String::from_iter(lines));
}

pub fn the_tables_are_current(all: &[Recorded]) {
    let (matrix, claims) = (read(guarantees::FILE), read(report::FILE));
    let (mut tables, mut heading) = (String::new(), None);
    for row in &rows::all(all, &matrix) {
        let Row { section, variants, correct, broken, steps, .. } = row;
        let file = variants[0].file.with_extension("rs");
        let path = file.strip_prefix(root().join("models")).expect("it is in there");
        if heading.replace(section) != Some(section) {
            tables += &format!("\n## {section}\n\n{HEAD}");
        }
        let path = path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/");
        let what = summary(&file);
        let source =
            source(&file).unwrap_or_else(|| panic!("{path} does not name its <cite>source</cite>"));
        let steps = counted(*steps, "step");
        let mistake = format!("`{}`, in {steps}: {}", broken.name, broken.about);
        let (name, holds) = (&correct.name, correct.properties(&correct.small).join("; "));
        let strongest = variants.iter().filter_map(|it| {
            let (_, variant) = it.scenario.name.split_once('/')?;
            Some(format!(
                "; strongest for `{variant}`: {}",
                it.scenario.profile.as_ref()?.gives.join(", ")
            ))
        });
        let guided = if correct.is_guided() { " (guided)" } else { "" };
        let holds = holds + guided + &String::from_iter(strongest);
        let faults = survives(&recorded_claims(&claims, row, &matrix));
        tables += &format!(
            "| [`{name}`]({path}) | {what} | {source} | {holds} | {mistake} | {faults} |\n"
        );
    }
    assert_part_current("models/README.md", "protocols", &tables);
}

/// The slow memories, which take longer than all other memories together.
const SLOW_MEMORIES: [&str; 5] = [
    "sessions/tokens",
    "eager-release/racy-writes",
    "eager-release/racy-reads",
    "lazy-release/racy-writes",
    "gossip/no-wait",
];

/// `seedbed models` fails if a claim is wrong.
pub fn each_memory_gives_what_it_claims(_: &[Recorded]) {
    assert_current("reports/models.md", &written("models", &[], "models.md"));
}

/// Checks `reports/models.md` except for the slow memories. If the report is to be rewritten, all
/// memories are run.
pub fn most_memories_give_what_they_claim(all: &[Recorded]) {
    if updates() {
        return each_memory_gives_what_it_claims(all);
    }
    let catalogue = scenarios();
    let memories = catalogue.iter().filter(|it| it.profile.is_some()).map(|it| it.name.as_str());
    let quick = Vec::from_iter(memories.filter(|name| !SLOW_MEMORIES.contains(name)));
    let (old, new) = (read("reports/models.md"), written("models", &quick, "models.md"));
    let is_current = without_slow_memories(&old) == without_slow_memories(&new);
    assert!(is_current, "reports/models.md is stale: run with UPDATE=1 to rewrite");
}

/// The lines of that report, without empty ones, and without the slow memories' rows and sections.
fn without_slow_memories(report: &str) -> Vec<&str> {
    let names_one = |line: &str, before: &str| {
        SLOW_MEMORIES.iter().any(|name| line.starts_with(&format!("{before}`{name}`")))
    };
    let mut is_in_section = false;
    let is_kept = |line: &&str| {
        if line.starts_with('#') {
            is_in_section = names_one(line, "### ");
        }
        !line.is_empty() && !is_in_section && !names_one(line, "| ")
    };
    report.lines().filter(is_kept).collect()
}
