//! The preemptions of threads that a seed draws.
//!
//! Threads of safe Rust and of Go meet at atomic instructions, and a program has few of these. So
//! they get a large share of the preemptions. A plain atomic store has no mark that tells it from
//! other stores, and a data race needs none, so the other stores keep a share, too.

use std::cmp::Reverse;

use seedbed_supervisor::{Preemption, Site, SiteKind};
use serde::{Deserialize, Serialize};

use super::random::Random;
use super::time::{MILLISECOND, Time};

/// The number of processors that a node with several of them sees. More would only cost time.
pub const SEVERAL_PROCESSORS: u8 = 2;

/// The duration of a short preemption, which lets the other threads run until they wait.
pub const SHORT_DELAY: Time = 150;
/// The minimum duration of a long preemption, which also lets a runtime's own scheduler act:
/// CPython's after 5 ms, and Go's after 10.
const LONG_DELAY_MIN: Time = 6 * MILLISECOND;
/// The maximum duration of a long preemption.
pub const LONG_DELAY_MAX: Time = 25 * MILLISECOND;
/// A long preemption follows the node's previous one after at least `CALM_FACTOR` times its own
/// duration, so a busy node keeps its speed.
const CALM_FACTOR: u64 = 10;

/// The kinds of preemption point, each with its share of the draws. `None` is a write, which needs
/// no instruction, and also stands in for a kind of which a program has no instruction.
const SHARES: [(Option<SiteKind>, u64); 7] = [
    (None, 3),
    (Some(SiteKind::SystemCall), 1),
    (Some(SiteKind::AfterSystemCall), 1),
    (Some(SiteKind::Atomic), 8),
    (Some(SiteKind::AfterAtomic), 4),
    (Some(SiteKind::Store), 4),
    (Some(SiteKind::AfterStore), 3),
];

/// One in `RUNTIME_ONE_IN` draws may choose an instruction of Go's runtime, which has most of a Go
/// program's atomic instructions. The races in the program's own code need the others.
const RUNTIME_ONE_IN: u64 = 4;

/// A preemption that a plan schedules at a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedPreemption {
    /// When the preemption becomes pending. It stays pending until a thread stops at its preemption
    /// point.
    pub time: Time,
    pub node: usize,
    #[serde(flatten)]
    pub preemption: Preemption,
}

/// The instructions of a program before which a thread may be preempted, as the coverage run finds
/// them.
#[derive(Default)]
pub struct PreemptionPoints(Vec<Site>);

fn is_in_go_runtime(site: &Site) -> bool {
    let function = site.function.as_deref().unwrap_or_default();
    ["runtime.", "runtime/", "internal/runtime/"]
        .iter()
        .any(|package| function.starts_with(package))
}

/// Draws a number below a power of two, whose exponent is drawn from 1 to `exponent_max`.
fn of_any_magnitude(exponent_max: u64, random: &mut Random) -> u64 {
    let exponent = 1 + random.below(exponent_max);
    random.below(1 << exponent)
}

impl PreemptionPoints {
    pub fn new(sites: Vec<Site>) -> PreemptionPoints {
        PreemptionPoints(sites)
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Draws one of the points for which `fits` holds, if there is any.
    fn draw_site(&self, fits: &dyn Fn(&Site) -> bool, random: &mut Random) -> Option<Site> {
        let sites = Vec::from_iter(self.0.iter().filter(|site| fits(site)));
        sites.get(random.index(sites.len())).copied().cloned()
    }

    /// Draws a preemption. `calm` is the time since the node's last long preemption, and the new
    /// one can be long only if that time is at least `CALM_FACTOR` times its duration.
    pub fn draw(&self, random: &mut Random, calm: Time) -> Preemption {
        let mut kinds = SHARES.iter().flat_map(|(kind, share)| (0..*share).map(|_| *kind));
        let kind = kinds.nth(random.index(kinds.clone().count())).flatten();
        let avoids_runtime = !self.0.is_empty() && !random.one_in(RUNTIME_ONE_IN);
        let fits =
            |site: &Site| Some(site.kind) == kind && !(avoids_runtime && is_in_go_runtime(site));
        let site = self.draw_site(&fits, random);
        let skips = match site.as_ref().map(|site| site.kind) {
            None => random.below(6),
            // A breakpoint can't be stepped over at a system call.
            Some(SiteKind::SystemCall) => 0,
            Some(_) if random.one_in(3) => 0,
            // Without inlining, all locks of a program share one such instruction.
            Some(SiteKind::Atomic | SiteKind::AfterAtomic) => of_any_magnitude(7, random),
            Some(_) => of_any_magnitude(5, random),
        };
        let long = LONG_DELAY_MIN + random.below(LONG_DELAY_MAX - LONG_DELAY_MIN);
        let is_long = random.one_in(2) && calm >= CALM_FACTOR * long;
        let delay = if is_long { long } else { SHORT_DELAY };
        Preemption::new(site, skips as u32, delay as u32)
    }

    /// Whether the program still has the instruction of `site`, at its offset in its file.
    pub fn contains(&self, site: &Site) -> bool {
        self.0.iter().any(|own| (own.offset, own.code) == (site.offset, site.code))
    }

    /// Whether the program has neither the instruction of `site`, nor a point of its kind in a
    /// function with its name. The function may have been inlined, or have lost its symbol.
    pub fn has_lost(&self, site: &Site) -> bool {
        let is_alike = |own: &Site| own.kind == site.kind && own.function == site.function;
        !(self.contains(site) || site.function.is_some() && self.0.iter().any(is_alike))
    }

    /// The points that may stand for `site` in another build: those of its kind. Those in its
    /// function come first, then those in its file, and among equals those with similar code.
    pub fn substitutes(&self, site: &Site) -> Vec<&Site> {
        let mut all = Vec::from_iter(self.0.iter().filter(|own| own.kind == site.kind));
        all.sort_by_key(|own| {
            let is_in_function = own.function.is_some() && own.function == site.function;
            let similarity = (own.code ^ site.code).trailing_zeros();
            Reverse((is_in_function, own.is_in_file(&site.file), similarity))
        });
        all
    }

    /// Draws a point like `site`, which may be from another build of the program: of its kind and
    /// in its function.
    pub fn draw_similar(&self, site: &Site, random: &mut Random) -> Option<Site> {
        self.draw_site(&|own| (own.kind, &own.function) == (site.kind, &site.function), random)
    }
}
