//! Measures what the checker's reductions save in each world, and compares their results with a
//! full search.

use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use crate::check::reduce::Reduce;
use crate::check::{CheckOptions, Verdict};
use crate::run::{CheckReport, Unsupported};
use crate::scenario::AnyScenario;

/// The maximum number of states that a search may generate.
pub const STATES_MAX: usize = 6_000_000;

/// More worlds, besides the small ones. In many of these no two nodes or clients are symmetric.
const WORLDS: [(&str, &[&str]); 6] = [
    ("abd/single-writer", &["clients=3", "calls=1"]),
    ("lease-lock/fenced", &["nodes=5", "clients=3", "calls=1"]),
    ("lease-lock/believed", &["nodes=5", "clients=3"]),
    ("lease-lock/believed", &["nodes=6", "clients=4", "crashes=0", "torn=0", "power_losses=0"]),
    ("master-slave/four-slaves", &["clocks=asynchronous", "pauses=0"]),
    ("paxos/yardstick", &["clients=4"]),
];

/// The settings of each world of a scenario to measure. No settings mean the small world. There is
/// none if the scenario can only be simulated.
pub fn worlds(scenario: &AnyScenario) -> Vec<Vec<String>> {
    if !scenario.checkable() {
        return Vec::new();
    }
    let more = WORLDS.iter().filter(|(name, _)| *name == scenario.name);
    let all = std::iter::once(&[][..]).chain(more.map(|(_, settings)| *settings));
    all.map(|settings| settings.iter().map(ToString::to_string).collect()).collect()
}

/// What `reduction.json` holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reductions {
    /// A line for each world.
    pub reductions: Vec<ReducedWorld>,
}

/// The results of a full search and of each reduced one in a world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReducedWorld {
    /// The scenario.
    pub scenario: String,
    /// The settings that differ from the scenario's small world.
    pub settings: Vec<String>,
    /// `holds` or `violated`.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// Distinct states in the full search.
    pub states: usize,
    /// Transitions in the full search.
    pub transitions: usize,
    /// Reduced by symmetry.
    pub symmetry: ReducedSearch,
    /// Reduced by partial order.
    pub order: ReducedSearch,
    /// Reduced by both symmetry and partial order.
    pub both: ReducedSearch,
    /// Without dead messages and equal partitions, as by default.
    #[serde(default)]
    pub dead: ReducedSearch,
    /// With every reduction.
    #[serde(default)]
    pub all: ReducedSearch,
    /// With persistent sets.
    #[serde(default)]
    pub persistent: ReducedSearch,
    /// With quorum steps.
    #[serde(default)]
    pub quorum: ReducedSearch,
}

/// The result of a reduced search, compared with the full one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReducedSearch {
    /// Distinct states.
    pub states: usize,
    /// Transitions.
    pub transitions: usize,
    /// Why reductions were not applied.
    pub refused: Vec<String>,
    /// Whether the reduced search found the same as the full search.
    pub agrees: bool,
}

impl ReducedWorld {
    /// Searches a world in full and with each reduction; `None` if it is too large for a full
    /// search.
    ///
    /// # Errors
    /// If the scenario has no such world.
    pub fn measure(
        scenario: &AnyScenario,
        settings: &[String],
        threads: usize,
    ) -> Result<Option<ReducedWorld>, Unsupported> {
        let params = scenario.with_settings(&scenario.small, settings)?;
        let scenario = scenario.without_own_reduction();
        let check = |reduce| {
            let states_max = Some(STATES_MAX);
            let how = CheckOptions { reduce, threads, states_max, ..CheckOptions::default() };
            scenario.check(&params, how)
        };
        let full = check(Reduce::None)?;
        if matches!(full.verdict, Verdict::Incomplete { .. }) {
            return Ok(None);
        }
        Ok(Some(ReducedWorld {
            symmetry: ReducedSearch::new(&full, check(Reduce::Symmetry)?),
            order: ReducedSearch::new(&full, check(Reduce::Order)?),
            both: ReducedSearch::new(&full, check(Reduce::Both)?),
            dead: ReducedSearch::new(&full, check(Reduce::Dead)?),
            all: ReducedSearch::new(&full, check(Reduce::All)?),
            persistent: ReducedSearch::new(&full, check(Reduce::Persistent)?),
            quorum: ReducedSearch::new(&full, check(Reduce::Quorum)?),
            scenario: full.scenario,
            settings: settings.to_vec(),
            verdict: full.verdict,
            states: full.states,
            transitions: full.transitions,
        }))
    }

    /// Whether each reduced search found the same as the full one.
    pub fn agrees(&self) -> bool {
        let ReducedWorld { symmetry, order, both, dead, all, persistent, quorum, .. } = self;
        [symmetry, order, both, dead, all, persistent, quorum].iter().all(|search| search.agrees)
    }

    /// The world's name in the table.
    fn title(&self) -> String {
        format!("`{}` {}", self.scenario, self.settings.join(" ")).trim_end().to_owned()
    }

    /// This world's row of the Markdown table.
    fn row(&self) -> String {
        let reduced = [&self.dead, &self.persistent, &self.quorum, &self.symmetry, &self.all];
        let states = [self.states].into_iter().chain(reduced.map(|search| search.states));
        let counts = states.chain([self.transitions, self.order.transitions]);
        let counts = Vec::from_iter(counts.map(|count| count.to_string())).join(" | ");
        let differs = if self.agrees() { "" } else { " !!" };
        format!("| {} | {}{differs} | {counts} |\n", self.title(), self.verdict.word())
    }
}

impl ReducedSearch {
    /// A reduced search must find the same verdict, trace and marks. If the full search visited all
    /// states, one that keeps dead messages must represent just as many.
    fn new(full: &CheckReport, found: CheckReport) -> ReducedSearch {
        let same = found.verdict == full.verdict
            && (&found.trace, &found.marks) == (&full.trace, &full.marks);
        let mut exact = found.reduction.iter().filter(|it| full.exhausted && !it.reduce.dead());
        let all = exact.all(|it| (it.states, it.transitions) == (full.states, full.transitions));
        ReducedSearch {
            states: found.states,
            transitions: found.transitions,
            refused: found.reduction.map(|it| it.refused).unwrap_or_default(),
            agrees: same && all,
        }
    }
}

impl Reductions {
    /// The contents of `reduction.md`.
    pub fn markdown(&self) -> String {
        let mut text = "# What reductions save\n\n\
            Written by `seedbed reduce`. The table shows the states of a full search, and of \
            `check --reduce dead`\n(the default), `persistent`, `quorum`, `symmetry` and `all`. \
            `order` saves only transitions. The rows\nare every small world that can be searched \
            in full, and some larger ones with more symmetry.\n\n\
            Each reduced search found the same verdict, trace and marks as the full search; !! \
            marks a world in\nwhich one did not. A search that finds a violation stops at the end \
            of that breadth-first level.\n\n\
            | world | verdict | states | dead | persistent | quorum | symmetry | all | \
            transitions | order |\n\
            |---|---|--:|--:|--:|--:|--:|--:|--:|--:|\n"
            .to_owned();
        text.extend(self.reductions.iter().map(ReducedWorld::row));
        text += "\n## Where symmetry is refused\n\n";
        let mut reasons: Vec<_> =
            self.reductions.iter().flat_map(|world| &world.symmetry.refused).collect();
        reasons.compact_sort();
        reasons.dedup();
        for reason in reasons {
            let refused = self.reductions.iter().filter(|w| w.symmetry.refused.contains(reason));
            let refused: Vec<_> = refused.map(ReducedWorld::title).collect();
            let reason = reason.trim_start_matches("symmetry: ");
            text += &format!("- {reason}: {}\n", refused.join(", "));
        }
        text
    }
}
