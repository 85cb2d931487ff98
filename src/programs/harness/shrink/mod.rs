//! Shrinking: finds a smaller plan whose run violates the same property.
//!
//! `passes` proposes changes of the best plan so far, for all kinds of test. `shrinker` runs these
//! candidates in parallel, but accepts and pays for them in their order. So the result does not
//! depend on the number of threads.

mod delays;
mod delta;
mod passes;
mod shrinker;

use std::fmt::{self, Display};

use seedbed_support::plural::counted;
use serde::Serialize;

use super::front_end::FrontEnd;
use super::size::{Measure, Size, Unshrunk};
use super::test::{Test, Trace};
use super::verdict::AVAILABILITY;
pub use shrinker::Budget;
use shrinker::Shrinker;

/// What shrinking has achieved.
#[derive(Serialize)]
pub struct Shrinking {
    /// The size of the original trace.
    pub before: Size,
    /// The size of the shrunk trace.
    pub after: Size,
    /// The number of candidates that were run.
    pub tried: u64,
    /// Whether the budget ran out, or Ctrl-C was pressed.
    pub gave_up: bool,
}

impl Shrinking {
    /// The line of a report that sums up shrinking. A plan with fewer calls may have a longer run,
    /// and the line says so.
    pub fn line(&self, front_end: FrontEnd) -> String {
        let mut shrunk = Vec::new();
        let mut grown = Vec::new();
        for (&measure, &before) in &self.before {
            let after = self.after.get(&measure).copied().unwrap_or(0);
            if measure.rounded(after) > measure.rounded(before) {
                grown.push(measure.change(before, after));
            } else if after > 0 || measure != Measure::Preemptions || self.before.len() == 1 {
                shrunk.push(measure.change(before, after));
            }
        }
        let mut line = format!("shrunk from {}", shrunk.join(", "));
        if !grown.is_empty() {
            line += &format!(", but grown from {}", grown.join(", "));
        }
        line += &format!("; tried {}", counted(self.tried, "run"));
        if self.gave_up {
            line += ", and stopped early";
            line += front_end.spell(": `shrink` goes on from here", "");
        }
        line
    }
}

/// Why a trace can't be shrunk.
#[derive(Clone, Copy, Debug)]
pub enum Unshrinkable {
    NoViolation,
    RealTime,
    AtLimit,
    PartialAvailability,
}

/// The reason as a clause.
impl Display for Unshrinkable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Unshrinkable::NoViolation => "it violates no property",
            Unshrinkable::RealTime => "it was made in real time",
            Unshrinkable::AtLimit => "each attempt would run into the limit",
            Unshrinkable::PartialAvailability => "a shorter run has another availability",
        })
    }
}

/// Replaces a trace by the smallest one that is found within the budget.
pub fn shrink<T: Test>(
    test: &T,
    programs: &T::Programs,
    trace: &mut Trace<T>,
    budget: Budget<'_>,
) -> Result<Shrinking, Unshrinkable> {
    match trace.property() {
        None => return Err(Unshrinkable::NoViolation),
        Some(_) if !test.is_deterministic() => return Err(Unshrinkable::RealTime),
        Some(_) if !trace.is_repeatable(test) => return Err(Unshrinkable::AtLimit),
        Some(AVAILABILITY) if test.settings().availability < 1.0 => {
            return Err(Unshrinkable::PartialAvailability);
        }
        Some(_) => {}
    }
    let mut whole = trace.plan.clone();
    if T::forget_run(&mut whole)
        && let Ok(uncut) = trace.repeated(test, programs, &whole)
        && uncut.property() == trace.property()
    {
        *trace = uncut;
    }
    let old = Unshrunk { from: trace.from.clone(), seed: trace.plan.seed, size: T::size(trace) };
    let mut shrinker = Shrinker::new(test, programs, trace, budget);
    passes::run_all(&mut shrinker);
    let tried = shrinker.tried;
    let gave_up = !shrinker.has_budget();
    if let Some(usual) = shrinker.usual_log_lines {
        T::mark_unusual_log_lines(&mut trace.run, &usual);
    }
    test.finish_shrinking(programs, trace, &old);
    Ok(Shrinking { before: old.size, after: T::size(trace), tried, gave_up })
}
