//! The preemptions of threads that a seed draws.
//!
//! Threads of safe Rust and of Go meet at atomic instructions, among whose passes `strategies`
//! chooses. A data race needs no such instruction, and the coverage run does not see each conflict
//! and each caller. So further preemptions are drawn from all executed instructions, by their
//! kinds.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seedbed_supervisor::local::Coverage;
use seedbed_supervisor::{Preemption, Site, SiteKind};
use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use super::random::Random;
use super::strategies::{Strategy, SyncPoints};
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
/// The most time that the preemptions at synchronisation points take which come with one call.
const CALL_BUDGET: Time = 3 * MILLISECOND;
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

/// One in `RUNTIME_ONE_IN` draws may choose an instruction of Go's standard library, which has most
/// of a Go program's atomic instructions. The races in the program's own code need the others.
const RUNTIME_ONE_IN: u64 = 4;

/// The most preemptions that a single node gets by the kinds of their instructions.
const BY_KIND_MAX: usize = 8;
/// The number of calls in one round of a coverage run.
pub const ROUND_CALLS: usize = 2;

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
pub struct PreemptionPoints {
    /// All such instructions, without callers.
    instructions: Vec<Site>,
    /// For each kind in `SHARES`, the indices of its `instructions`: all of them, and those outside
    /// Go's standard library.
    by_kind: [[Vec<usize>; 2]; SHARES.len()],
    /// The packages outside the standard libraries that have atomic instructions.
    packages: Vec<Package>,
    sync: SyncPoints,
    /// The busy loops of the coverage run, which no seed has to find again.
    pub busy_loops: Vec<Site>,
}

/// A crate, a Go package or a file.
struct Package {
    atomics: Vec<Site>,
    /// The package's share of the draws.
    weight: usize,
}

/// The weight of each of the packages with these `names`, which favours a Go program's own over its
/// dependencies. It is the number of packages of the same owner, such as `go.etcd.io/etcd`, since
/// the program usually has most. The package `main` gets the highest weight.
fn weights(names: &[&str]) -> Vec<usize> {
    let owners = Vec::from_iter(names.iter().map(|name| Vec::from_iter(name.split('/').take(2))));
    let count = |owner: &Vec<&str>| owners.iter().filter(|other| *other == owner).count();
    let highest = owners.iter().map(count).max().unwrap_or(1);
    owners.iter().map(|owner| if *owner == ["main"] { highest } else { count(owner) }).collect()
}

/// The atomic instructions of each package. One in the standard library of Rust or C counts for
/// each of its callers, and the callers in C, whose files are unknown, are one package.
fn atomics_by_package(instructions: &[Site], sync: &SyncPoints) -> Vec<Package> {
    let own = instructions.iter().filter(|site| site.package().is_some());
    let called = sync.sites().filter(|site| site.is_in_runtime() && !site.callers.is_empty());
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for site in own.chain(called) {
        if site.kind == SiteKind::Atomic && !site.is_in_go_library() {
            all.entry(site.package()).or_default().push(site.clone());
        }
    }
    let weights = weights(&Vec::from_iter(all.keys().map(|name| name.unwrap_or_default())));
    all.into_values().zip(weights).map(|(atomics, weight)| Package { atomics, weight }).collect()
}

/// Draws a number below a power of two, whose exponent is drawn from 1 to `exponent_max`.
fn of_any_magnitude(exponent_max: u64, random: &mut Random) -> u64 {
    let exponent = 1 + random.below(exponent_max);
    random.below(1 << exponent)
}

/// The number of innermost callers that two sites have in common.
fn common_callers(one: &Site, other: &Site) -> usize {
    one.callers.iter().zip(&other.callers).take_while(|(one, other)| one == other).count()
}

/// The functions on the stack of `site` that are outside a language's runtime, the innermost first.
fn own_functions(site: &Site) -> impl Iterator<Item = &String> {
    let innermost = if site.is_in_runtime() { None } else { site.function.as_ref() };
    innermost.into_iter().chain(&site.callers)
}

fn draw_spurious_wake_up(random: &mut Random) -> Preemption {
    let mut preemption = Preemption::new(None, of_any_magnitude(4, random) as u32, 0);
    preemption.is_spurious_wake_up = true;
    preemption
}

/// Draws the delays of the `preemptions` of one round, which take at most the time `budget`
/// together. A delay that is set stays, and those that don't fit are removed.
fn draw_delays(preemptions: &mut Vec<Preemption>, budget: Time, random: &mut Random) {
    preemptions.truncate((budget / SHORT_DELAY) as usize);
    let mut spare = budget - preemptions.len() as Time * SHORT_DELAY;
    let odds = [2, 4, u64::MAX, u64::MAX][random.index(4)];
    for preemption in preemptions {
        let extra = match random.index(4) {
            _ if preemption.delay > 0 => Time::from(preemption.delay).saturating_sub(SHORT_DELAY),
            _ if !random.one_in(odds) => 0,
            // Threads that are preempted later resume earlier.
            0 => random.below(4 * SHORT_DELAY),
            // The shortest timers fire meanwhile.
            1 | 2 => MILLISECOND + random.below(2 * MILLISECOND),
            // The thread starves.
            _ => random.below(spare + 1),
        };
        let extra = extra.min(spare);
        spare -= extra;
        preemption.delay = (SHORT_DELAY + extra) as u32;
    }
}

/// Begins the round with this `number` in a coverage run with calls. Returns its preemptions, which
/// make the code for contention run too.
pub fn begin_round(coverage: &mut Coverage, number: usize) -> Vec<Preemption> {
    coverage.begin();
    if number % 3 != 2 {
        return Vec::new();
    }
    let random = &mut Random::new(number as u64, "coverage");
    let mut all = SyncPoints::new(coverage.sync_points()).draw(Strategy::Neighbourhood, random);
    draw_delays(&mut all, CALL_BUDGET, random);
    all
}

impl PreemptionPoints {
    pub fn of(coverage: &Coverage, busy_loops: &[Site]) -> PreemptionPoints {
        let instructions = coverage.sites();
        let by_kind = SHARES.map(|(kind, _)| {
            let all = (0..instructions.len()).filter(|it| Some(instructions[*it].kind) == kind);
            [
                all.clone().collect(),
                all.filter(|it| !instructions[*it].is_in_go_library()).collect(),
            ]
        });
        let sync = SyncPoints::new(coverage.sync_points());
        PreemptionPoints {
            packages: atomics_by_package(&instructions, &sync),
            instructions,
            by_kind,
            sync,
            busy_loops: busy_loops.to_vec(),
        }
    }

    pub fn count(&self) -> usize {
        self.instructions.len()
    }

    /// A preemption after the first pass of a wake-up. The wake-ups take turns as `turn` grows.
    pub fn after_wake_up(&self, turn: usize) -> Option<Preemption> {
        let site = self.sync.usual_wake_ups().cycle().nth(turn)?;
        Some(Preemption::new(Some(site.clone()), 0, SHORT_DELAY as u32))
    }

    /// Draws all preemptions of a node that runs one closure. They take at most the time `budget`.
    ///
    /// Of ten seeds, three take a rare path, and two each a neighbourhood, a random walk and PCT.
    /// The tenth draws from all instructions by their kinds, which finds data races. Two of three
    /// seeds also preempt threads that have just woken or started another one, and one in eight
    /// plans a spurious wake-up.
    pub fn draw_for_run(&self, random: &mut Random, budget: Time) -> Vec<Preemption> {
        let mut all = match random.index(10) {
            0..2 => self.sync.draw(Strategy::Neighbourhood, random),
            2..5 => self.sync.draw(Strategy::RarePath, random),
            5..7 => self.sync.draw(Strategy::RandomWalk, random),
            7..9 => self.sync.draw(Strategy::Pct, random),
            _ => Vec::new(),
        };
        if all.is_empty() {
            // The first one often outlasts the time slice of an interpreter.
            all.push(self.draw_by_kind(random, Time::MAX));
            all.extend((0..random.index(BY_KIND_MAX)).map(|_| self.draw_by_kind(random, 0)));
            all[1..].iter_mut().for_each(|it| it.delay = 0);
        }
        draw_delays(&mut all, budget, random);
        if !random.one_in(3) {
            let spent: Time = all.iter().map(|it| Time::from(it.delay)).sum();
            let mut further = self.sync.draw_after_wake_ups(2 + random.below(2), random);
            further.truncate(((budget - spent) / SHORT_DELAY) as usize);
            further.iter_mut().for_each(|it| it.delay = SHORT_DELAY as u32);
            all.extend(further);
        }
        if random.one_in(8) {
            all.push(draw_spurious_wake_up(random));
        }
        all
    }

    /// Draws the preemptions at synchronisation points that come with one call, if any do.
    ///
    /// Every second call gets a neighbourhood, a rare path or PCT, and one in 16 a spurious
    /// wake-up. Besides, the plan of a cluster gives each call two preemptions of `draw_by_kind`.
    pub fn draw_for_call(&self, random: &mut Random) -> Vec<Preemption> {
        let mut all = match random.index(8) {
            _ if self.instructions.is_empty() => Vec::new(),
            0 | 1 => self.sync.draw(Strategy::Neighbourhood, random),
            2 => self.sync.draw(Strategy::RarePath, random),
            3 => self.sync.draw(Strategy::Pct, random),
            4 if random.one_in(2) => return vec![draw_spurious_wake_up(random)],
            _ => Vec::new(),
        };
        draw_delays(&mut all, CALL_BUDGET, random);
        all
    }

    /// Draws a preemption. `calm` is the time since the node's last long preemption, and the new
    /// one can be long only if that time is at least `CALM_FACTOR` times its duration.
    pub fn draw_by_kind(&self, random: &mut Random, calm: Time) -> Preemption {
        let mut kinds = (0..SHARES.len()).flat_map(|kind| (0..SHARES[kind].1).map(move |_| kind));
        let kind = kinds.nth(random.index(kinds.clone().count())).expect("the index is in range");
        let avoids_runtime = !self.instructions.is_empty() && !random.one_in(RUNTIME_ONE_IN);
        let indices = &self.by_kind[kind][usize::from(avoids_runtime)];
        let site =
            indices.get(random.index(indices.len())).map(|it| self.instructions[*it].clone());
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

    /// Draws a package outside the standard libraries, and then one of its atomic instructions.
    /// Without a data race, other threads can't tell where a thread waits between two of those.
    pub fn draw_by_package(&self, random: &mut Random) -> Option<Site> {
        let mut shares = self.packages.iter().flat_map(|it| std::iter::repeat_n(it, it.weight));
        let Package { atomics, .. } = shares.nth(random.index(shares.clone().count()))?;
        Some(atomics[random.index(atomics.len())].clone())
    }

    /// The points of the kind of `site`, which have callers if `site` has.
    fn of_same_kind(&self, site: &Site) -> Vec<&Site> {
        let is_of_kind = |own: &&Site| own.kind == site.kind;
        if site.callers.is_empty() {
            self.instructions.iter().filter(is_of_kind).collect()
        } else {
            self.sync.sites().filter(is_of_kind).collect()
        }
    }

    /// Whether the program still has the instruction of `site`, at its offset in its file and with
    /// its callers.
    pub fn contains(&self, site: &Site) -> bool {
        let mut all = self.instructions.iter().chain(self.sync.sites());
        all.any(|own| {
            (own.offset, own.code, &own.callers) == (site.offset, site.code, &site.callers)
        })
    }

    /// Whether the program has neither the instruction of `site`, nor a point of its kind in a
    /// function with its name and its first caller. Either may have been inlined or renamed.
    pub fn has_lost(&self, site: &Site) -> bool {
        let is_alike = |own: &Site| {
            own.function == site.function && own.callers.first() == site.callers.first()
        };
        !(self.contains(site)
            || site.function.is_some() && self.of_same_kind(site).into_iter().any(is_alike))
    }

    /// The points that may stand for `site` in another build: those of its kind. Those that share
    /// most functions with it come first, then those in its file, and then those with similar code.
    pub fn substitutes(&self, site: &Site) -> Vec<&Site> {
        let mut all = self.of_same_kind(site);
        let functions = Vec::from_iter(site.function.iter().chain(&site.callers));
        all.compact_sort_by_key(|own| {
            let shared =
                own.function.iter().chain(&own.callers).filter(|it| functions.contains(it));
            let similarity = (own.code ^ site.code).trailing_zeros();
            Reverse((shared.count(), own.is_in_file(&site.file), similarity))
        });
        all
    }

    /// The points that may stand for `site`, which is of another processor, the most alike first.
    ///
    /// Only the names of functions are the same there. An atomic instruction may be inlined on one
    /// processor and in a function of its own on the other, so the runtime's names count last.
    pub fn counterparts(&self, site: &Site) -> Vec<&Site> {
        let likeness = |own: &Site| {
            let pairs = own_functions(own).zip(own_functions(site));
            let common = pairs.take_while(|(one, other)| one == other).count();
            (common, own.kind == site.kind, own.function == site.function)
        };
        let is_related = |own: &&Site| match likeness(own) {
            (0, is_same_kind, is_same_function) => is_same_kind && is_same_function,
            _ => true,
        };
        let mut all =
            Vec::from_iter(self.sync.sites().chain(&self.instructions).filter(is_related));
        all.compact_sort_by_key(|own| Reverse(likeness(own)));
        all
    }

    /// Draws a point for `site`, which is of another processor. The most alike are the likeliest.
    pub fn draw_counterpart(&self, site: &Site, random: &mut Random) -> Option<Site> {
        let related = self.counterparts(site);
        let all = if related.is_empty() { self.substitutes(site) } else { related };
        let magnitude = u64::from(all.len().checked_ilog2()?) + 1;
        Some(all[of_any_magnitude(magnitude, random) as usize % all.len()].clone())
    }

    /// Draws a point like `site`, which may be from another build of the program: of its kind, in
    /// its function, and with as many of its callers as possible.
    pub fn draw_similar(&self, site: &Site, random: &mut Random) -> Option<Site> {
        let mut all = self.of_same_kind(site);
        all.retain(|own| own.function == site.function);
        let most = all.iter().map(|own| common_callers(own, site)).max()?;
        all.retain(|own| common_callers(own, site) == most);
        Some(all[random.index(all.len())].clone())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_packages_of_a_go_program_outweigh_its_dependencies() {
        let own = ["example.org/db/raft", "example.org/db/wal", "example.org/db", "main"];
        let others = ["example.org/metrics", "go.uber.org/zap", "go.uber.org/zap/zapcore", "tokio"];
        assert_eq!(super::weights(&[own, others].concat()), [3, 3, 3, 3, 1, 2, 2, 1]);
    }
}
