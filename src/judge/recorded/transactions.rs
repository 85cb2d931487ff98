//! One check of a history of transactions, from its files to the outputs.

use super::hints;
use super::initial::Initial;
use super::request::JudgeError;
use super::task::Task;
use crate::history::import::NilReads;
use crate::judgement::Judgement;
use crate::search::Limits;
use crate::transactions::{self, Judge, Keys};

impl Task<'_> {
    /// Reads and judges a history of transactions.
    pub fn judge_transactions(&self, keys: Keys) -> Result<Judgement, JudgeError> {
        if self.request.key_by_key {
            return Err(self.lacks_keys());
        }
        let (options, mut notes) = (&self.request.options, Vec::new());
        let models = transactions::report::named(&self.request.models);
        let models = models.map_err(|(name, hint)| JudgeError::UnknownModel(name, hint))?;
        let mut history = transactions::History::of_files(&self.files, keys, &mut notes)?;
        match &options.initial {
            Some(Initial::Known(value)) if keys == Keys::Registers => {
                history.begin_with(value, options.reading.nil_reads == Some(NilReads::Value));
            }
            Some(_) => return Err(JudgeError::NoInitialValue(self.name.to_owned())),
            None => (),
        }
        if options.assumptions.untimed {
            history.untimed();
        }
        let mut judgement = Judgement { notes, ..history.nothing_known(self.name, &models) };
        self.publish(&judgement);
        let limits = Limits { until: self.until, ..Limits::steps(options.budget) };
        let mut judge = Judge::with_options(&history, limits, self.request.transactions.clone())?;
        let violations =
            history.judge_all(&mut judge, &mut judgement, &|known| self.publish(known));
        if judgement.anomalies.iter().any(|it| it.name == "garbage-read") {
            judgement.notes.extend(self.helpful(hints::of_transactions(&history, keys)));
        }
        self.publish(&judgement);
        self.publish_coverage(history.coverage(&judgement));
        history.write(&options.outputs, &self.as_reported(&judgement), &violations)?;
        transactions::report::count_anomalies(judge, &mut judgement);
        Ok(judgement)
    }
}
