//! Seeds in shards: what one range of seeds came to, as plain data, and the sum of such ranges.
//!
//! A seed determines its run, so a shard holds no logs. The sum runs the failing seeds again, and
//! the first of each range: their digests show whether the shards are of this program.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use seedbed_support::small::{SmallSet, by_insertion};
use serde::{Deserialize, Serialize};

use crate::world::Instance;

use super::spread::Spread;
use super::totals::{Part, Sampler, Totals, failure};
use super::{Run, SimulateOptions, Simulation, seeds};

/// The revision of the rules by which a seed runs and a world is searched. Increase it when a seed
/// of an unchanged scenario gets another run, or a search another result. Shards of other revisions
/// are stale. Shards that record no revision have revision 0.
#[doc(hidden)]
pub const RULES_REVISION: u32 = 9;

/// The results of a range of seeds. The fields are those of [`Simulation`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tally {
    seeds: Range<u64>,
    digests: Vec<u64>,
    failed: Vec<u64>,
    events: u64,
    messages: u64,
    undecided: Vec<(u64, String)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    skipped: Vec<super::Skipped>,
    refined: u64,
    unrefined: Vec<(u64, String)>,
    faulty: u64,
    /// The sum over the sample of seeds.
    changed_by_faults: u64,
    /// Whether faults have changed an outcome in some run, within the sample or not.
    #[serde(default)]
    has_changed: bool,
    faults: BTreeMap<String, u64>,
    marks: BTreeSet<String>,
    nondeterministic: Vec<(u64, String)>,
    /// What the runs have shown of the nodes' use of clocks.
    clock_use: u8,
    #[serde(default)]
    depends_on_horizon: bool,
    #[serde(default)]
    lacks_stopwatches: bool,
    #[serde(default)]
    spread: Spread,
    seconds: f64,
}

impl Tally {
    /// Runs all of the seeds. `None` after Ctrl-C.
    pub fn of(
        instance: &Arc<Instance>,
        options: &SimulateOptions,
        host: impl Fn(&Arc<Instance>, u64) -> Run + Sync,
    ) -> Option<Tally> {
        let begin = std::time::Instant::now();
        let sampler = Sampler::new(instance, options);
        let (mut totals, mut digests) = (Totals::new(options.seeds.start), Vec::new());
        let one = |seed| sampler.part(seed, || host(instance, seed));
        let cut_short = seeds::run_all(options, None, one, |part| {
            digests.push(part.run.digest);
            totals.add(part);
            ControlFlow::Continue(())
        });
        let Totals { simulated: found, spread, has_changed, .. } = totals;
        cut_short.is_none().then(|| Tally {
            seeds: found.seeds,
            digests,
            failed: found.failures.iter().map(|failure| failure.seed).collect(),
            events: found.events,
            messages: found.messages,
            undecided: found.undecided,
            skipped: found.skipped,
            refined: found.refined,
            unrefined: found.unrefined,
            faulty: found.faulty,
            changed_by_faults: found.changed_by_faults,
            has_changed,
            faults: by_insertion(
                found.faults.into_iter().map(|(kind, count)| (kind.to_owned(), count)),
            ),
            marks: by_insertion(found.marks.into_iter().map(str::to_owned)),
            nondeterministic: found.nondeterministic,
            clock_use: instance.machine.clock_use() as u8,
            depends_on_horizon: instance.machine.depends_on_horizon(),
            lacks_stopwatches: instance.lacks_stopwatches(),
            spread,
            seconds: begin.elapsed().as_secs_f64(),
        })
    }

    /// This tally with a duration of zero, so that equal runs give equal bytes.
    #[must_use]
    pub fn without_time(self) -> Tally {
        Tally { seconds: 0.0, ..self }
    }

    /// Where in their runs the faults happened.
    #[doc(hidden)]
    pub fn spread(&self) -> Spread {
        self.spread
    }

    fn digest(&self, seed: u64) -> Option<u64> {
        self.digests.get(seed.checked_sub(self.seeds.start)? as usize).copied()
    }
}

/// What one simulation of all seeds would have found; its seconds are the sum of theirs.
///
/// # Errors
/// If the ranges are not those seeds in order, or a seed gives another run in this program.
pub fn sum(
    instance: &Arc<Instance>,
    options: &SimulateOptions,
    host: impl Fn(&Arc<Instance>, u64) -> Run + Sync,
    tallies: Vec<Tally>,
) -> Result<Simulation, String> {
    let mut totals = Totals::new(options.seeds.start);
    let sampler = Sampler::new(instance, options);
    let run_again = |seed| sampler.part(seed, || host(instance, seed));
    let lacks = |seed| Err(format!("seed {seed} is in no shard, or in more than one"));
    for tally in tallies {
        let (Range { start, end }, next) = (tally.seeds.clone(), totals.simulated.seeds.end);
        if start != next || end.checked_sub(start) != Some(tally.digests.len() as u64) {
            return lacks(next);
        }
        let again = SmallSet::from_iter(tally.seeds.clone().take(1).chain(tally.failed.clone()));
        let again = Vec::from_iter(again);
        let places = SimulateOptions { seeds: 0..again.len() as u64, ..options.clone() };
        let mut parts = Vec::new();
        let one = |place: u64| run_again(again[place as usize]);
        totals.simulated.cut_short = seeds::run_all(&places, None, one, |part| {
            parts.push(part);
            ControlFlow::Continue(())
        });
        for Part { seed, run, .. } in parts {
            if tally.digest(seed) != Some(run.digest) {
                return Err(format!(
                    "seed {seed} gives a different run than in its shard: was the shard written by \
                     another version of the program?"
                ));
            }
            totals.simulated.failures.extend(failure(seed, run));
        }
        let knows_less = |_: &u64| {
            (instance.machine.clock_use() as u8) < tally.clock_use
                || tally.depends_on_horizon && !instance.machine.depends_on_horizon()
                || tally.lacks_stopwatches && !instance.lacks_stopwatches()
        };
        (start..end).take_while(knows_less).for_each(|seed| _ = run_again(seed));
        tally.digests.iter().for_each(|it| totals.digest.write_u64(*it));
        totals.has_changed |= tally.has_changed;
        add(&mut totals.simulated, tally);
    }
    let whole = totals.finish();
    if whole.seeds == options.seeds { Ok(whole) } else { lacks(whole.seeds.end) }
}

fn add(whole: &mut Simulation, tally: Tally) {
    whole.seeds.end = tally.seeds.end;
    whole.events += tally.events;
    whole.messages += tally.messages;
    whole.undecided.extend(tally.undecided);
    tally.skipped.into_iter().for_each(|skipped| skipped.add_to(&mut whole.skipped));
    whole.refined += tally.refined;
    whole.unrefined.extend(tally.unrefined);
    whole.faulty += tally.faulty;
    whole.changed_by_faults += tally.changed_by_faults;
    whole.nondeterministic.extend(tally.nondeterministic);
    whole.seconds += tally.seconds;
    // Reports name marks and faults by static texts. A shard has only a few.
    whole.marks.extend(tally.marks.into_iter().map(|mark| &*mark.leak()));
    for (kind, count) in tally.faults {
        *whole.faults.entry(kind.leak()).or_default() += count;
    }
}
