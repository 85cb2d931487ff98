//! A solver for difference constraints, and for disjunctions of them.

/// A bound: one time is at most `most` ticks after another. If `most` is negative, it is before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bound {
    /// The index of the later time.
    pub later: usize,
    /// The index of the earlier time.
    pub earlier: usize,
    /// The maximum difference in ticks.
    pub most: i64,
    /// The reason, for messages.
    pub why: String,
}

/// Alternatives: the times must satisfy at least one of these sets of bounds.
pub(super) type Choice = Vec<Vec<Bound>>;

/// The earliest times that satisfy all bounds, the first of them 0.
///
/// # Errors
/// If there are no such times: the indices of bounds that contradict each other.
pub fn solve(times: usize, bounds: &[Bound]) -> Result<Vec<i64>, Vec<usize>> {
    let mut at = vec![0_i64; times];
    let mut raised_by: Vec<Option<usize>> = vec![None; times];
    let mut last = None;
    for _ in 0..=times {
        last = None;
        for (n, bound) in bounds.iter().enumerate() {
            let least = at[bound.later] - bound.most;
            if at[bound.earlier] < least {
                at[bound.earlier] = least;
                raised_by[bound.earlier] = Some(n);
                last = Some(bound.earlier);
            }
        }
        if last.is_none() {
            break;
        }
    }
    let Some(mut time) = last else {
        let first = at.first().copied().unwrap_or(0);
        return Ok(at.into_iter().map(|time| time - first).collect());
    };
    let cause = |time: usize| raised_by[time].expect("it was raised by a bound");
    for _ in 0..times {
        time = bounds[cause(time)].later;
    }
    let (mut cycle, begin) = (Vec::new(), time);
    while cycle.is_empty() || time != begin {
        cycle.push(cause(time));
        time = bounds[cause(time)].later;
    }
    Err(cycle)
}

/// Finds times that satisfy all bounds and one alternative of each choice. Backtracks.
pub(super) fn search(
    times: usize,
    bounds: &mut Vec<Bound>,
    choices: &[Choice],
    picked: &mut Vec<usize>,
    tries: &mut usize,
) -> Result<Vec<i64>, Vec<String>> {
    let at = solve(times, bounds).map_err(|cycle| {
        let why = cycle.into_iter().map(|n| bounds[n].why.clone());
        why.filter(|why| !why.is_empty()).collect::<Vec<_>>()
    })?;
    let Some((choice, rest)) = choices.split_first() else { return Ok(at) };
    let (before, mut first) = (bounds.len(), None);
    for (n, alternative) in choice.iter().enumerate() {
        let is_forced = choice.len() == 1;
        if *tries == 0 {
            break;
        }
        *tries -= usize::from(!is_forced);
        bounds.extend_from_slice(alternative);
        picked.push(n);
        match search(times, bounds, rest, picked, tries) {
            Ok(at) => return Ok(at),
            Err(why) => drop(first.get_or_insert(why)),
        }
        picked.pop();
        bounds.truncate(before);
    }
    Err(first.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::{Rng, SeedableRng};

    use super::*;

    /// Whether some times from 0 to `most` satisfy all bounds; by brute force.
    fn is_solvable(times: usize, bounds: &[Bound], most: i64) -> bool {
        let keeps = |at: &[i64]| bounds.iter().all(|b| at[b.later] - at[b.earlier] <= b.most);
        let count = (most + 1).pow(times as u32);
        (0..count).any(|n| {
            let digit = |place: usize| n / (most + 1).pow(place as u32) % (most + 1);
            keeps(&(0..times).map(digit).collect::<Vec<_>>())
        })
    }

    #[test]
    fn random_bounds_are_solved_or_contradict_each_other() {
        let mut rng = ChaCha8Rng::seed_from_u64(8);
        let (mut solved, mut contradicted) = (0, 0);
        for _ in 0..2_000 {
            let times = 2 + rng.next_u32() as usize % 3;
            let many = 1 + rng.next_u32() as usize % (2 * times);
            let mut one = || {
                let [later, earlier] = [(); 2].map(|()| rng.next_u32() as usize % times);
                let most = i64::from(rng.next_u32() % 7) - 3;
                Bound { later, earlier, most, why: String::new() }
            };
            let bounds: Vec<Bound> = (0..many).map(|_| one()).collect();
            // The bounds of a solution add up to at most 9.
            let possible = is_solvable(times, &bounds, 9);
            match solve(times, &bounds) {
                Ok(at) => {
                    solved += 1;
                    assert!(bounds.iter().all(|b| at[b.later] - at[b.earlier] <= b.most));
                    assert!(possible, "{bounds:?}");
                }
                Err(cycle) => {
                    contradicted += 1;
                    let length: i64 = cycle.iter().map(|n| bounds[*n].most).sum();
                    assert!(length < 0, "a cycle of negative length forbids: {bounds:?}");
                    for (n, one) in cycle.iter().enumerate() {
                        let next = cycle[(n + 1) % cycle.len()];
                        assert_eq!(bounds[*one].later, bounds[next].earlier);
                    }
                    assert!(!possible, "{bounds:?}");
                }
            }
        }
        assert!(solved > 300 && contradicted > 300, "{solved} {contradicted}");
    }
}
