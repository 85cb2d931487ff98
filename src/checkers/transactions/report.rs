//! The results for a transactional history, as a [`Judgement`].

use std::collections::BTreeSet;
use std::time::Instant;

use seedbed_histories::history::Outcome;
use seedbed_support::memory_limit::{self, NO_MEMORY};
use seedbed_support::small::{SmallSet, by_insertion};
use seedbed_support::spelling::{closest, hint};

use super::anomaly::{Finding, Violations};
use super::history::{History, Step};
use super::judge::Judge;
use super::models::{ALIASES, Model, model_named, models};
use super::notes;
use crate::anomaly::Anomaly;
use crate::coverage::{Coverage, Skip};
use crate::judgement::{CoreCall, Judgement, Meaning, ModelResult, Order};
use crate::reason::{DEPENDENCIES, Edge};
use crate::report::profile::Profile;
use crate::verdict::{Core, Vacuous, Verdict, Witness};

/// The models with these names, each once; or an unknown name, and what may be meant.
pub fn named(names: &[String]) -> Result<Vec<&'static Model>, (String, String)> {
    if let Some(unknown) = names.iter().find(|name| *name != "all" && model_named(name).is_none()) {
        let aliases = ALIASES.iter().map(|(alias, _)| *alias);
        let known = models().map(|model| model.name).chain(closest(unknown, aliases));
        return Err((
            unknown.clone(),
            hint(unknown, "models of transactions", known.chain(["all"])),
        ));
    }
    let is_named = |model: &&Model| {
        let mut named = names.iter().map(|name| model_named(name));
        named.any(|named| named.map_or(model.is_usual(), |named| named.name == model.name))
    };
    Ok(models().filter(is_named).collect())
}

fn levels_of(judgement: &Judgement) -> Vec<&'static Model> {
    judgement.models.iter().filter_map(|result| model_named(result.model)).collect()
}

/// Adds the counts of all kinds of anomaly to the verdicts.
pub fn count_anomalies(judge: Judge<'_>, judgement: &mut Judgement) {
    let options = judge.options.clone();
    if !judgement.anomalies.is_empty() || !options.waived.is_empty() {
        memory_limit::begin_model(None);
        notes::list_anomalies(judge.census(&levels_of(judgement)), &options, judgement);
    }
}

impl History {
    /// Forgets when transactions began.
    #[doc(hidden)]
    pub fn untimed(&mut self) {
        self.transactions.iter_mut().for_each(|it| it.after = None);
    }

    /// The first value that is read and that nobody wrote to its key, and those that were written.
    #[doc(hidden)]
    pub fn garbage(&self) -> Option<(String, Vec<String>)> {
        let write =
            |step: &Step| if let Step::Write(key, it) = step { Some((*key, *it)) } else { None };
        let written = SmallSet::from_iter(self.steps.iter().filter_map(write));
        let (key, value) =
            self.with(Outcome::Ok).flat_map(|it| self.steps_of(it)).find_map(|step| {
                let Step::Read(key, at) = step else { return None };
                self.values_at(at).iter().map(|it| (*key, *it)).find(|it| !written.contains(it))
            })?;
        let others = written.range((key, 0)..=(key, u32::MAX)).map(|it| self.word(it.1));
        Some((self.word(value), others.collect()))
    }

    /// What is known before any model is judged.
    #[doc(hidden)]
    pub fn nothing_known(&self, object: &str, models: &[&'static Model]) -> Judgement {
        let counted = || self.transactions.iter().filter(|it| it.outcome != Outcome::Failed);
        let meaning = |model: &&'static Model| {
            let weaker = models.iter().filter(|it| model.implies(it, self.is_of_sessions));
            Meaning {
                model: model.name,
                about: model.about,
                implies: weaker.map(|it| it.name).collect(),
            }
        };
        Judgement {
            operations: counted().count(),
            processes: by_insertion::<BTreeSet<_>, _>(counted().map(|it| it.process)).len(),
            ..Judgement::unknown(&self.file, object, models.iter().map(meaning).collect())
        }
    }

    /// Judges one model after the other, and tells what is known after each.
    #[doc(hidden)]
    pub fn judge_all(
        &self,
        judge: &mut Judge<'_>,
        judgement: &mut Judgement,
        tell: &dyn Fn(&Judgement),
    ) -> Violations {
        let mut violations = Violations::new();
        judgement.notes.extend(notes::on_options(&judge.options));
        for (at, level) in levels_of(judgement).into_iter().enumerate() {
            tell(judgement);
            let (model, started) = (judgement.models[at].model, Instant::now());
            memory_limit::begin_model(Some(model));
            let finding = judge.judge(level);
            if let Some(why) = self.lack_of_sessions(level, &finding) {
                judgement.models[at].verdict = Verdict::NotApplicable(why.to_owned());
                continue;
            }
            let (verdict, core) = self.verdict(level, &finding);
            let seconds = started.elapsed().as_secs_f64();
            match finding {
                Finding::Holds(order) if !order.is_empty() && judgement.order.is_none() => {
                    let calls = Vec::from_iter(order.into_iter().map(|it| it as usize));
                    let lines = calls.iter().map(|it| self.transactions[*it].line).collect();
                    judgement.order = Some(Order { model, calls, lines });
                }
                Finding::Violated(anomaly) => {
                    if !judgement.anomalies.contains(&anomaly) {
                        judgement.anomalies.push(anomaly.clone());
                    }
                    violations.insert(model, anomaly);
                }
                _ => (),
            }
            judgement.models[at] = ModelResult { model, verdict, core, seconds };
        }
        let found = Vec::from_iter(judgement.models.iter().map(|it| (it.model, &it.verdict)));
        let implies = |one: &str, other: &str| judgement.implies(one, other);
        judgement.profile = (found.len() > 1).then(|| Profile::among(&found, &implies, &|_| false));
        judgement.notes.extend(notes::on_names_of_levels(&violations));
        violations
    }

    /// What the levels that hold were evaluated on.
    #[doc(hidden)]
    pub fn coverage(&self, judgement: &Judgement) -> Vec<Coverage> {
        let mut is_read = vec![false; self.keys.values.len()];
        for step in self.with(Outcome::Ok).flat_map(|transaction| self.steps_of(transaction)) {
            is_read[step.key() as usize] |= !matches!(step, Step::Write(..));
        }
        let mut all = Coverage::new("");
        let [known, unknown] = [Outcome::Ok, Outcome::Unknown].map(|it| self.with(it).count());
        all.add(Skip::UnknownResult, known, unknown);
        all.add_each(Skip::UnreadKey, &is_read);
        let holding = judgement.models.iter().filter(|it| matches!(it.verdict, Verdict::Holds(_)));
        holding.map(|result| Coverage { model: result.model, ..all.clone() }).collect()
    }

    /// Why a finding says nothing about the real sessions. A violation counts if the processes
    /// only split those.
    fn lack_of_sessions(&self, level: &Model, finding: &Finding) -> Option<&str> {
        let invented = self.invented_clients.as_ref().filter(|_| level.needs_sessions())?;
        let is_real = matches!(finding, Finding::Violated(_)) && !invented.may_be_joined;
        (!is_real).then_some(&invented.reason)
    }

    fn has_committed_reads(&self) -> bool {
        let mut steps = self.with(Outcome::Ok).flat_map(|transaction| self.steps_of(transaction));
        steps.any(|step| !matches!(step, Step::Write(..)))
    }

    fn verdict(&self, model: &Model, finding: &Finding) -> (Verdict, Vec<CoreCall>) {
        let verdict = match finding {
            Finding::Holds(_) if self.with(Outcome::Ok).next().is_none() => {
                Vacuous::NoCommit.verdict()
            }
            Finding::Holds(_) if !self.has_committed_reads() => Vacuous::NoRead.verdict(),
            Finding::Holds(order) => Verdict::Holds(Witness {
                algorithm: DEPENDENCIES.into(),
                explanation: "The writes have an order without a forbidden cycle.".into(),
                order: order.iter().map(|it| *it as usize).collect(),
            }),
            Finding::Unknown if memory_limit::is_full() => Verdict::unknown(NO_MEMORY),
            Finding::Unknown if model.upper_bound.is_some() => {
                Verdict::unknown(format!("{} {}", model.name, model.about))
            }
            Finding::Unknown => Verdict::unknown("the search for a version order did not finish"),
            Finding::NotApplicable => Verdict::NotApplicable(
                "the history does not say when transactions began".to_owned(),
            ),
            Finding::Violated(anomaly) => {
                let call = |it: &super::Member| CoreCall {
                    process: it.process,
                    op: format!("{} = {}", it.name, it.steps),
                    ret: None,
                    line: it.line,
                    return_line: it.return_line,
                    free: false,
                };
                let core = core(anomaly, &|it| it as usize);
                return (Verdict::Violated(core), anomaly.transactions.iter().map(call).collect());
            }
        };
        (verdict, Vec::new())
    }
}

/// An anomaly as a core, whose calls have these places.
fn core(anomaly: &Anomaly, place: &dyn Fn(u32) -> usize) -> Core {
    let calls = Vec::from_iter(anomaly.transactions.iter().map(|it| place(it.number)));
    let edge = |(at, it): (usize, &super::Dependency)| {
        let (before, after) = (Some(calls[at]), Some(calls[(at + 1) % calls.len()]));
        Edge { before, after, why: it.why.clone(), cycle: true }
    };
    let cycle = anomaly.cycle.iter().enumerate().map(edge).collect();
    Core {
        algorithm: DEPENDENCIES.into(),
        explanation: anomaly.sentences(),
        cycle,
        calls,
        ..Core::default()
    }
}
