//! Seeds in shards: what one range of seeds came to, as plain data, and the sum of such ranges.
//!
//! A seed determines its run, so a shard holds no logs. The sum runs the failing seeds again, and
//! the first of each range: their digests show whether the shards are of this program.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::world::{Digest, Instance};

use super::spread::Spread;
use super::{Run, SimulateOptions, Simulated, gather, in_order_of_seeds, part};

/// The revision of the rules by which a seed runs and a world is searched. Increase it when a seed
/// of an unchanged scenario gets another run, or a search another result. Shards of other revisions
/// are stale. Shards that record no revision have revision 0.
#[cfg(feature = "cli")]
pub(crate) const RULES_REVISION: u32 = 2;

/// The results of a range of seeds. The fields are those of [`Simulated`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tally {
    seeds: Range<u64>,
    digests: Vec<u64>,
    failed: Vec<u64>,
    events: u64,
    messages: u64,
    undecided: Vec<(u64, String)>,
    refined: u64,
    unrefined: Vec<(u64, String)>,
    faulty: u64,
    changed_by_faults: u64,
    faults: BTreeMap<String, u64>,
    marks: BTreeSet<String>,
    nondeterministic: Vec<(u64, String)>,
    /// What the runs have shown of the nodes' use of clocks.
    clock_use: u8,
    #[serde(default)]
    depends_on_horizon: bool,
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
        let (parts, cut_short) =
            in_order_of_seeds(options, |it| part(instance, options, &host, it));
        let digests = parts.iter().map(|part| part.run.digest).collect();
        let spread = parts.iter().map(|part| part.run.spread).sum();
        let found = gather(options.seeds.clone(), parts, false);
        cut_short.is_none().then(|| Tally {
            seeds: found.seeds,
            digests,
            failed: found.failures.iter().map(|failure| failure.seed).collect(),
            events: found.events,
            messages: found.messages,
            undecided: found.undecided,
            refined: found.refined,
            unrefined: found.unrefined,
            faulty: found.faulty,
            changed_by_faults: found.changed_by_faults,
            faults: found
                .faults
                .into_iter()
                .map(|(kind, count)| (kind.to_owned(), count))
                .collect(),
            marks: found.marks.into_iter().map(str::to_owned).collect(),
            nondeterministic: found.nondeterministic,
            clock_use: instance.machine.clock_use() as u8,
            depends_on_horizon: instance.machine.depends_on_horizon(),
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
    #[cfg(feature = "cli")]
    pub(crate) fn spread(&self) -> Spread {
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
) -> Result<Simulated, String> {
    let (mut whole, mut digest) = (gather(options.seeds.clone(), vec![], false), Digest::default());
    let lacks = |seed| Err(format!("seed {seed} is in no shard, or in more than one"));
    for tally in tallies {
        let Range { start, end } = tally.seeds;
        if start != whole.seeds.end || end.checked_sub(start) != Some(tally.digests.len() as u64) {
            return lacks(whole.seeds.end);
        }
        let again = BTreeSet::from_iter(tally.seeds.clone().take(1).chain(tally.failed.clone()));
        let again = Vec::from_iter(again);
        let places = SimulateOptions { seeds: 0..again.len() as u64, ..options.clone() };
        let one = |place: u64| part(instance, options, &host, again[place as usize]);
        let (parts, cut_short) = in_order_of_seeds(&places, one);
        for (seed, part) in again.iter().copied().zip(parts) {
            if tally.digest(seed) != Some(part.run.digest) {
                return Err(format!(
                    "seed {seed} gives a different run than in its shard: was the shard written by \
                     another version of the program?"
                ));
            }
            whole.failures.extend(gather(seed..seed + 1, vec![part], false).failures);
        }
        let knows_less = |_: &u64| {
            (instance.machine.clock_use() as u8) < tally.clock_use
                || tally.depends_on_horizon && !instance.machine.depends_on_horizon()
        };
        (start..end).take_while(knows_less).for_each(|it| _ = part(instance, options, &host, it));
        tally.digests.iter().for_each(|it| digest.write_u64(*it));
        whole.cut_short = cut_short;
        add(&mut whole, tally);
    }
    whole.digest = digest.finish();
    if whole.seeds == options.seeds { Ok(whole) } else { lacks(whole.seeds.end) }
}

fn add(whole: &mut Simulated, tally: Tally) {
    whole.seeds.end = tally.seeds.end;
    whole.events += tally.events;
    whole.messages += tally.messages;
    whole.undecided.extend(tally.undecided);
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
