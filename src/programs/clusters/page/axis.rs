//! The time axis of a timeline, which is stretched where much happens.
//!
//! A value may be acknowledged within milliseconds of a fault, and missed a minute later. On a
//! linear axis, one picture could not show both.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::harness::time::{MILLISECOND, SECOND, Time};

/// The length from which a period between two landmarks gets no more room.
const LENGTH_MAX: Time = 4 * SECOND;
/// The factor by which a period of interest is wider than another one of its length.
const EMPHASIS: f64 = 3.0;

/// A piecewise linear map from times to horizontal positions.
pub struct Axis {
    /// The times in ascending order, at least two, each with its position.
    knots: Vec<(Time, f64)>,
}

impl Axis {
    /// The axis over the `positions` for the times up to `end`. The room between two `landmarks`
    /// grows with the square root of their distance, and is larger in the periods of `interest`.
    pub fn new(
        mut landmarks: BTreeSet<Time>,
        end: Time,
        interest: &[Range<Time>],
        positions: Range<f64>,
    ) -> Axis {
        let end = end.max(MILLISECOND);
        landmarks.extend(interest.iter().flat_map(|period| [period.start, period.end]));
        landmarks.extend([0, end]);
        landmarks.retain(|time| *time <= end);
        let mut knots = vec![(0, 0.0)];
        let mut total = 0.0;
        for &[begin, end] in Vec::from_iter(landmarks).array_windows() {
            let is_of_interest = interest.iter().any(|period| period.contains(&begin));
            let factor = if is_of_interest { EMPHASIS } else { 1.0 };
            total += factor * ((end - begin).min(LENGTH_MAX) as f64).sqrt();
            knots.push((end, total));
        }
        for (_, position) in &mut knots {
            *position = positions.start + *position / total * (positions.end - positions.start);
        }
        Axis { knots }
    }

    pub fn x(&self, time: Time) -> f64 {
        let next = self.knots.partition_point(|(knot, _)| *knot <= time);
        let (begin, left) = self.knots[next - 1];
        let Some(&(end, right)) = self.knots.get(next) else { return left };
        left + (right - left) * (time - begin) as f64 / (end - begin) as f64
    }

    /// Round times whose positions are at least `distance` apart. The roundest are preferred.
    pub fn ticks(&self, distance: f64) -> Vec<Time> {
        let mut ticks: Vec<Time> = Vec::new();
        let steps = (3..10).rev().flat_map(|power| [5, 1].map(|digit| digit * 10_u64.pow(power)));
        for step in steps {
            for &[(begin, left), (end, right)] in self.knots.array_windows() {
                // Much finer steps than these can't be far enough apart.
                if (end - begin) / step > 4 + (4.0 * (right - left) / distance) as u64 {
                    continue;
                }
                for time in (begin.next_multiple_of(step)..end).step_by(step as usize) {
                    if ticks.iter().all(|tick| (self.x(*tick) - self.x(time)).abs() >= distance) {
                        ticks.push(time);
                    }
                }
            }
        }
        ticks
    }
}
