//! The rows of the tables in `models/README.md`: which scenarios stand for a protocol.

use std::cmp::Reverse;

use models::overview::consistency_models;
use models::{families, scenarios};
use seedbed::report::document::Section;
use seedbed::report::known_bugs::correct_version;
use seedbed::scenario::AnyScenario;

use crate::guarantees::survived;
use crate::recorded::{Found, Recorded};

/// The title of the section of the locks.
pub const LOCKS: &str = "locks";

/// A protocol's row.
pub struct Row<'a> {
    /// The title of the row's section.
    pub section: String,
    /// Whether the protocol is a lock, or implements one of the five consistency models.
    pub is_core: bool,
    /// All scenarios of the protocol's file.
    pub variants: &'a [Recorded],
    /// The correct variant that the row shows.
    pub correct: AnyScenario,
    /// The broken variant that the row shows.
    pub broken: &'a AnyScenario,
    /// The length of the broken variant's shortest counterexample.
    pub steps: usize,
}

/// All rows. The sections and their order are those of the guarantee matrix.
pub fn all<'a>(recorded: &'a [Recorded], matrix: &str) -> Vec<Row<'a>> {
    let (catalogue, families, mut sections) = (scenarios(), families(), consistency_models());
    let models = sections.len();
    sections.extend(families.iter().map(|(problem, scenarios)| Section::of(problem, scenarios)));
    let place_of = |variants: &[Recorded]| {
        let protocol = variants[0].scenario.protocol();
        let mut places = sections.iter().enumerate().filter_map(|(index, section)| {
            Some((index, section.protocols.iter().position(|it| *it == protocol)?))
        });
        places.next().expect("each protocol has a family")
    };
    let mut protocols = Vec::from_iter(recorded.chunk_by(|one, next| one.file == next.file));
    protocols.sort_by_key(|variants| place_of(variants));
    let row = |variants: &'a [Recorded]| {
        let mistakes = variants.iter().filter_map(|it| match &it.found {
            Found::Violates { steps, .. } => {
                Some((correct_version(&catalogue, &it.scenario)?, &it.scenario, steps.len()))
            }
            Found::Holds { .. } => None,
        });
        let first = mistakes.min_by_key(|(it, ..)| Reverse(survived(matrix, &it.name).len()));
        let (correct, broken, steps) =
            first.unwrap_or_else(|| panic!("{} has no broken variant", variants[0].file.display()));
        let (index, _) = place_of(variants);
        let section = sections[index].title.to_string();
        let is_core = index < models || section == LOCKS;
        Row { section, is_core, variants, correct: correct.clone(), broken, steps }
    };
    protocols.into_iter().map(row).collect()
}
