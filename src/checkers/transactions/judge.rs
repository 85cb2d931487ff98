//! The verdicts of all isolation levels for one history, using the implications between the levels.
//!
//! A level holds if a stronger level holds, and is violated if a weaker level is violated. So where
//! a search is hard, the other levels get their turn before that search gets more steps. A
//! violation is explained by the weakest violated level, because its anomaly is the simplest.

use seedbed_formats::files::ImportError;
use seedbed_support::memory_limit;

use super::ambiguity::{Ambiguity, TRIAL_COST};
use super::anomaly::Finding;
use super::checker::{Checker, Inferred};
use super::flaws::{Flaw, Tally};
use super::graph::sessions;
use super::history::{History, Keys};
use super::models::{Level, MODELS, Model, Order, Rule};
use super::options::{FLAW_NAMES, Options};
use super::writes::Writes;
use super::{census, multi_register};
use crate::search::Limits;

/// A checker of isolation levels for one history.
#[doc(alias("checker", "Elle"))]
#[derive(Debug)]
pub struct Judge<'a> {
    history: &'a History,
    is_timed: bool,
    ambiguity: Option<Ambiguity>,
    /// What the reads show that are not ambiguous.
    inferred: Inferred,
    pub(super) options: Options,
    limits: Limits,
    attempts: Vec<Attempt>,
}

/// What a level's own procedure has found with a budget of `steps` steps.
#[derive(Debug)]
struct Attempt {
    level: Level,
    steps: u64,
    finding: Finding,
}

/// The steps of a first try: a number for each read and write, and a constant that is added.
const FIRST: (u64, u64) = (400, 1_000_000);

/// The number of transactions up to which every search is short.
const SHORT_HISTORY: usize = 32;

/// The number of choices of sources that are tried before a search over states, which can name no
/// anomaly.
const FIRST_TRIALS: u64 = 32;

const STRICT: Level = Rule::Serial.with(Order::RealTime);

impl<'a> Judge<'a> {
    /// Creates a checker, and computes the reads-from relation. `search::Limits::steps(n)` gives
    /// limits with a budget of `n` steps.
    ///
    /// # Errors
    /// Fails if a value is appended to the same list twice.
    pub fn new(history: &'a History, limits: Limits) -> Result<Self, ImportError> {
        Judge::with_options(history, limits, Options::default())
    }

    /// Creates a checker that assumes an order of versions, or waives anomalies.
    ///
    /// # Errors
    /// Fails as [`Judge::new`] does, and if the options need a real-time order that the history
    /// does not have.
    pub fn with_options(
        history: &'a History,
        limits: Limits,
        options: Options,
    ) -> Result<Self, ImportError> {
        let is_timed = history.is_timed();
        if options.linearizable_keys && !is_timed {
            let reason = "`--linearizable-keys` needs a real-time order, which this history does \
                          not have; `--sequential-keys` needs only sessions";
            return Err(ImportError { file: history.file.clone(), line: 0, reason: reason.into() });
        }
        let writes = Writes::of(history);
        let unambiguous = match writes.check_unique(history) {
            Err(error) if history.kind == Keys::Lists => return Err(error),
            Ok(()) if !history.has_ambiguous_reads => {
                Some(Inferred::new(history, writes, &options))
            }
            _ => None,
        };
        // A read that seems to be from the future may have observed a failed write of its value.
        let is_certain =
            |inferred: &Inferred| history.kind == Keys::Lists || !inferred.flaws.has(Flaw::Future);
        let (inferred, ambiguity) = match unambiguous.filter(is_certain) {
            Some(inferred) => (inferred, None),
            None => {
                let ambiguity = Ambiguity::new(history, Writes::of(history));
                let certain = &ambiguity.certain;
                (Inferred::new(certain, Writes::of(certain), &options), Some(ambiguity))
            }
        };
        Ok(Judge { history, is_timed, ambiguity, inferred, options, limits, attempts: Vec::new() })
    }

    /// Checks an isolation level, using the verdicts of stronger and weaker levels.
    #[doc(alias = "check")]
    pub fn judge(&mut self, model: &'static Model) -> Finding {
        self.between_bounds(model, Self::judge_level)
    }

    /// Checks an isolation level with its own algorithm alone.
    pub fn alone(&mut self, model: &'static Model) -> Finding {
        self.between_bounds(model, |judge, level| judge.attempt(level, u64::MAX))
    }

    /// Some levels are known only to lie between two others.
    fn between_bounds(&mut self, model: &Model, judge: fn(&mut Self, Level) -> Finding) -> Finding {
        let level = model.level(self.history.is_of_sessions);
        match (judge(self, level), model.upper_bound) {
            (Finding::Holds(_), Some(rule)) => {
                match memory_limit::without_announcements(|| judge(self, rule.with(level.order))) {
                    Finding::Holds(_) => Finding::Holds(Vec::new()),
                    _ => Finding::Unknown,
                }
            }
            (finding, _) => finding,
        }
    }

    fn first_steps(&self) -> u64 {
        FIRST.0 * self.history.steps.len() as u64 + FIRST.1
    }

    fn judge_level(&mut self, level: Level) -> Finding {
        let of_sessions = self.history.is_of_sessions;
        let all: &[Model] = &MODELS;
        let others =
            all.iter().map(|model| model.level(of_sessions)).filter(|other| *other != level);
        let mut steps = self.first_steps();
        loop {
            let own = self.attempt_with_help(level, steps);
            match &own {
                Finding::Holds(_) | Finding::NotApplicable => return own,
                Finding::Violated(anomaly) => {
                    memory_limit::announce_violation(|| anomaly.sentences().join(" "));
                }
                Finding::Unknown => (),
            }
            // A strong level that is easy to check may spare the checks of many weaker ones.
            self.attempt_in_real_time(Rule::Snapshot, steps);
            for order in level.order.and_weaker() {
                let is_next = |other: &Level| other.order == order && level.implies(*other);
                for weaker in others.clone().rev().filter(is_next) {
                    if let violated @ Finding::Violated(_) = self.attempt_with_help(weaker, steps) {
                        return violated;
                    }
                }
            }
            if own != Finding::Unknown {
                return own;
            }
            for stronger in others.clone().filter(|other| other.implies(level)) {
                if let holds @ Finding::Holds(_) = self.attempt_with_help(stronger, steps) {
                    return holds;
                }
            }
            if steps >= self.limits.steps || self.limits.is_late() {
                return own;
            }
            steps = steps.saturating_mul(16);
        }
    }

    /// The verdict that follows from earlier attempts.
    fn implied(&self, level: Level) -> Option<&Finding> {
        let decides = |attempt: &&Attempt| match attempt.finding {
            Finding::Holds(_) => attempt.level.implies(level),
            Finding::Violated(_) => level.implies(attempt.level) && self.is_applicable(level),
            _ => false,
        };
        self.attempts.iter().rfind(decides).map(|attempt| &attempt.finding)
    }

    fn is_applicable(&self, level: Level) -> bool {
        self.is_timed || level.order != Order::RealTime
    }

    /// Real time leaves few version orders to try, and most databases respect it. So it pays to
    /// check a stronger level first.
    fn attempt_in_real_time(&mut self, rule: Rule, steps: u64) {
        let level = rule.with(Order::RealTime);
        let is_long = self.history.transactions.len() > SHORT_HISTORY;
        let is_easy = self.ambiguity.is_none() || level == STRICT;
        let is_plain = !self.options.waives_part_of(level);
        if is_long && is_easy && is_plain && self.is_timed && self.implied(level).is_none() {
            self.attempt(level, steps);
        }
    }

    fn attempt_with_help(&mut self, level: Level, steps: u64) -> Finding {
        let needs_search = level.rule.implies(Rule::Cursors) || level.rule == Rule::Prefix;
        if self.ambiguity.is_some() || needs_search && self.history.kind == Keys::Registers {
            let needed = self.options.weakened(level).unwrap_or(level);
            for rule in [Rule::Serial, Rule::Snapshot, Rule::Prefix] {
                if rule.implies(needed.rule) && self.implied(level).is_none() {
                    self.attempt_in_real_time(rule, steps);
                }
            }
            let forbids_dirt = needed.rule != Rule::Writes;
            if needed != level && forbids_dirt && self.is_known_to_hold(needed) {
                return Finding::Holds(Vec::new());
            }
        }
        self.implied(level).cloned().unwrap_or_else(|| self.attempt(level, steps))
    }

    fn is_known_to_hold(&self, level: Level) -> bool {
        matches!(self.implied(level), Some(Finding::Holds(_)))
    }

    fn attempt(&mut self, level: Level, steps: u64) -> Finding {
        let steps = steps.min(self.limits.steps);
        if let Some(last) = self.attempts.iter().rfind(|attempt| attempt.level == level)
            && (last.finding != Finding::Unknown || last.steps >= steps)
        {
            return last.finding.clone();
        }
        let finding = self.decide(level, Limits { steps, ..self.limits });
        // An attempt that lacked memory may succeed when the next model begins.
        if finding != Finding::Unknown || !self.limits.is_late() {
            self.attempts.push(Attempt { level, steps, finding: finding.clone() });
        }
        finding
    }

    fn checker(&self, limits: Limits) -> Checker<'_> {
        let history = self.ambiguity.as_ref().map_or(self.history, |ambiguity| &ambiguity.certain);
        Checker { history, inferred: &self.inferred, options: &self.options, limits }
    }

    fn decide(&self, level: Level, limits: Limits) -> Finding {
        let options = &self.options;
        if let Some(anomaly) = self.inferred.flaw(level.rule, options) {
            return Finding::Violated(anomaly.clone());
        } else if !self.is_applicable(level) {
            return Finding::NotApplicable;
        }
        let ambiguity = self.ambiguity.as_ref().filter(|ambiguity| ambiguity.has_choices());
        let Some(ambiguity) = ambiguity else { return self.checker(limits).decide(level) };
        let trial = |history: &History| {
            let inferred = &Inferred::new(history, Writes::of(history), options);
            Checker { history, inferred, options, limits }.decide(level)
        };
        if level != STRICT || !self.has_sequential_sessions() {
            return ambiguity.search(limits, &trial);
        }
        let steps = FIRST_TRIALS * TRIAL_COST * self.history.steps.len() as u64;
        let steps = steps.min(FIRST.1).min(limits.steps);
        let named = ambiguity.search(Limits { steps, ..limits }, &trial);
        if named != Finding::Unknown {
            return named;
        }
        match multi_register::judge(self.history, limits) {
            holds @ Finding::Holds(_) => holds,
            violated @ Finding::Violated(_) if options.waived.is_empty() => violated,
            _ => ambiguity.search(limits, &trial),
        }
    }

    /// Whether the real-time order includes the session order.
    fn has_sequential_sessions(&self) -> bool {
        let all = 0..self.history.transactions.len() as u32;
        sessions(self.history, all)
            .all(|link| Some(link.from) < self.history.transactions[link.to as usize].after)
    }

    /// Counts the anomalies that one of some models forbids, also the waived ones.
    pub(super) fn census(mut self, models: &[&Model]) -> Vec<Tally> {
        let mut levels =
            Vec::from_iter(models.iter().map(|model| model.level(self.history.is_of_sessions)));
        levels.iter_mut().filter(|_| !self.is_timed).for_each(|level| {
            level.order = level.order.min(Order::Sessions);
        });
        // Some cycles take a search, which a flawed read or a waiver has cut short.
        let mut hidden = Vec::new();
        if !self.inferred.flaws.kinds.is_empty() || !self.options.waived.is_empty() {
            self.options.waived = FLAW_NAMES.to_vec();
            self.attempts.clear();
            self.limits.steps = self.limits.steps.min(self.first_steps());
            for level in &levels {
                if let Finding::Violated(anomaly) = self.judge_level(*level) {
                    hidden.push(anomaly);
                }
            }
        }
        let holds = |level| self.is_known_to_hold(level);
        let mut tallies = census::take(&self.checker(self.limits), &levels, &holds);
        hidden.into_iter().for_each(|anomaly| census::include(&mut tallies, anomaly));
        tallies
    }
}
