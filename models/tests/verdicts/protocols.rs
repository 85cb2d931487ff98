//! The tables of protocols in `models/README.md`, and the sentences of `seedbed list`.

use std::cmp::Reverse;
use std::path::Path;

use models::overview::consistency_models;
use models::{families, scenarios};
use seedbed::judge::plural::counted;
use seedbed::report::document::Section;
use seedbed::report::fault_matrix::Fault;
use seedbed::report::known_bugs::correct_version;
use seedbed::scenario::{AnyScenario, named};

use crate::common::{assert_current, assert_part_current, read, root, updates};
use crate::guarantees::{self, survived, survives_named};
use crate::recorded::{Found, Recorded};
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

/// The column "survives" of a scenario.
fn survives(report: &str, scenario: &AnyScenario) -> String {
    let name = &scenario.name;
    let kinds = survived(report, name).into_iter().filter(|fault| *fault != Fault::None);
    let named = scenario.named_faults().into_iter().filter(|it| survives_named(report, name, *it));
    let faults = Vec::from_iter(kinds.map(Fault::name).chain(named.map(|it| it.description)));
    faults.join(", ").replace("split, isolate, one-way, bridge, ring", "partitions")
}

pub fn named_faults_are_listed_if_survived(_: &[Recorded]) {
    let (catalogue, report) = (scenarios(), read(guarantees::FILE));
    let column = |name| survives(&report, named(&catalogue, name).expect("it is listed"));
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
    let (catalogue, report) = (scenarios(), read(guarantees::FILE));
    let (mut tables, mut heading) = (String::new(), None);
    let mut protocols = Vec::from_iter(all.chunk_by(|one, next| one.file == next.file));
    // The sections and their order are those of the guarantee matrix.
    let (families, mut sections) = (families(), consistency_models());
    sections.extend(families.iter().map(|(problem, scenarios)| Section::of(problem, scenarios)));
    let place_of = |variants: &[Recorded]| {
        let protocol = variants[0].scenario.protocol();
        let mut places = sections.iter().enumerate().filter_map(|(index, section)| {
            Some((index, section.protocols.iter().position(|it| *it == protocol)?))
        });
        places.next().expect("each protocol has a family")
    };
    protocols.sort_by_key(|variants| {
        let name = &variants[0].scenario.name;
        (place_of(variants), catalogue.iter().position(|scenario| scenario.name == *name))
    });
    for variants in protocols {
        let file = variants[0].file.with_extension("rs");
        let path = file.strip_prefix(root().join("models")).expect("it is in there");
        let (section, _) = place_of(variants);
        if heading.replace(section) != Some(section) {
            tables += &format!("\n## {}\n\n{HEAD}", sections[section].title);
        }
        let path = path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/");
        let what = summary(&file);
        let source =
            source(&file).unwrap_or_else(|| panic!("{path} does not name its <cite>source</cite>"));
        let mistakes = variants.iter().filter_map(|it| match &it.found {
            Found::Violates { steps, .. } => {
                Some((correct_version(&catalogue, &it.scenario)?, &it.scenario, steps.len()))
            }
            Found::Holds { .. } => None,
        });
        let first = mistakes.min_by_key(|(it, ..)| Reverse(survived(&report, &it.name).len()));
        let (correct, broken, steps) =
            first.unwrap_or_else(|| panic!("{path} has no broken variant"));
        let steps = counted(steps, "step");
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
        let faults = survives(&report, correct);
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
