//! One check from start to end: reads the files, checks the models, and writes the outputs.
//!
//! Only the reading depends on the object's types. After each model, the results so far are
//! published to the watching thread.

use std::borrow::Cow;
use std::io::{self, Write};
use std::sync::{Mutex, OnceLock};
use std::time::Instant;

use seedbed_checkers::invariant::definition::{Check, Checked, Invariant};
use seedbed_support::limit;
use seedbed_support::plural::counted_as;

use crate::calls::Calls;
use crate::coverage::Coverage;
use crate::history::edn::{Form, emit_str};
use crate::history::export::to_jepsen_edn_with_keys;
use crate::history::files::Files;
use crate::history::import::{
    Answered, Import, Keys, Recorded, first_calls, initial_of_key, name_holders, read_files,
};
use crate::history::text::faulty;
use crate::history::{History, Value};
use crate::judgement::{Judgement, MeasureResult};
use crate::object::{AbstractOp, Object};
use crate::staleness::{Amount, Measure};
use crate::subject::Subject;
use crate::subject::numbered::TimedOp;
use crate::verdict::{Core, Verdict};

use super::groups::{Groups, LEFT_OUT};
use super::hints::{Hint, hints};
use super::initial::{Initial, initial_values, missing_value};
use super::part::Part;
use super::request::{BUDGET, JudgeError, Request, UNLIMITED};
use super::results::{excerpt, measured, out_of_time, profile, withhold_passes};
use super::schedule::{Plan, Schedule};
use super::selection::{Method, Selected, Selection, check_names};

pub(super) struct Task<'a> {
    pub request: &'a Request,
    pub files: Files,
    /// The name of the object.
    pub name: &'a str,
    pub until: Option<Instant>,
    pub known: &'a Mutex<Option<Judgement>>,
    pub coverage: &'a Mutex<Vec<Coverage>>,
    /// Why no model may hold, once the files are read and have a status that is not understood.
    pub unclear_status: &'a OnceLock<String>,
}

/// Runs one of an object's own checks on the history of a key.
type OwnJudge<'a, O> =
    &'a dyn Fn(&History<<O as Object>::Op, <O as Object>::Ret>, Check, &mut Coverage) -> Checked;

/// The checks that an object has besides the general models.
pub(super) struct OwnChecks<'a, O: Object> {
    pub invariant: &'static Invariant,
    pub judge: OwnJudge<'a, O>,
}

/// Writes a history in Jepsen's EDN.
type WriteEdn<'a> = &'a dyn Fn(&mut dyn Write) -> io::Result<()>;

/// Gives the objects that may have had the history of a key.
type ObjectsOf<'a, O> =
    &'a dyn Fn(Option<&Form>, &History<<O as Object>::Op, <O as Object>::Ret>) -> Vec<O>;

/// A history as it was read, and what the user should know about it.
type Noted<O> = (Recorded<<O as Object>::Op, <O as Object>::Ret>, Vec<String>);

/// What is known of a history after it is read.
struct Read {
    notes: Vec<String>,
    /// Whether the history's first calls lead to an initial state.
    is_primed: bool,
}

impl Task<'_> {
    /// Judges calls on an object that is no register.
    pub fn judge<O: Import>(&self, object: &O) -> Result<Judgement, JudgeError> {
        let objects: ObjectsOf<'_, O> = &|_, _| vec![object.clone()];
        match &self.request.options.initial {
            Some(Initial::Known(absent)) if self.name == "kv" && absent.entries().is_none() => {
                self.judge_as::<O>(objects, Some(absent), &[])
            }
            _ => self.judge_as::<O>(objects, None, &self.first_calls(object)?),
        }
    }

    /// The calls that lead to the initial state of the request.
    pub fn first_calls<O: Import>(&self, object: &O) -> Result<Vec<Answered<O>>, JudgeError> {
        let calls = match &self.request.options.initial {
            None => Some(Vec::new()),
            Some(Initial::Known(state)) => first_calls(object, state),
            Some(Initial::Unknown) => None,
        };
        calls.ok_or_else(|| JudgeError::NoInitialValue(self.name.to_owned()))
    }

    /// Judges calls on a register, whose initial value may be unknown.
    pub fn judge_memory<O: Import<Held = Value>>(
        &self,
        make: &dyn Fn(Value) -> O,
    ) -> Result<Judgement, JudgeError> {
        let values = |key: Option<&Form>, history: &History<O::Op, O::Ret>| match &self
            .request
            .options
            .initial
        {
            None => vec![missing_value(&make(Value::Nil), history).unwrap_or(Value::Nil)],
            Some(Initial::Known(value)) => vec![Value::from(&initial_of_key(value, key))],
            Some(Initial::Unknown) => initial_values(&make(Value::Nil), history),
        };
        self.judge_as::<O>(
            &|key, history| values(key, history).into_iter().map(make).collect(),
            None,
            &[],
        )
    }

    /// Reads and judges a history. `objects` gives the objects that may have had it, a value that
    /// is `absent` stands for none, and the `first` calls come before all others.
    fn judge_as<O: Import>(
        &self,
        objects: ObjectsOf<'_, O>,
        absent: Option<&Form>,
        first: &[(O::Op, Option<O::Ret>)],
    ) -> Result<Judgement, JudgeError> {
        self.judge_recorded(self.read::<O>(absent)?, objects, first, None)
    }

    /// Reads a history, in which a value that is `absent` stands for none.
    pub fn read<O: Import>(&self, absent: Option<&Form>) -> Result<Noted<O>, JudgeError> {
        // A typing error in a model's name shows before a long file is read.
        check_names(&self.request.models)?;
        let options = &self.request.options;
        let mut reading = options.reading.clone();
        if let (Some(Initial::Known(value)), true) =
            (&options.initial, self.name.ends_with("register"))
        {
            reading.initial = Some(value.clone());
        }
        let mut notes = Vec::new();
        let mut recorded = read_files::<O>(&self.files, &reading, absent, &mut notes)?;
        if self.name.starts_with("owned-") {
            name_holders::<O>(&mut recorded.history, |call| call.session);
        }
        Ok((recorded, notes))
    }

    /// Judges a history that is read.
    pub fn judge_recorded<O: Import>(
        &self,
        (mut recorded, notes): Noted<O>,
        objects: ObjectsOf<'_, O>,
        first: &[Answered<O>],
        own: Option<OwnChecks<'_, O>>,
    ) -> Result<Judgement, JudgeError> {
        let options = &self.request.options;
        let invariant = own.as_ref().map(|own| own.invariant);
        let chosen = self.selection(invariant);
        let mut read = Read { notes, is_primed: !first.is_empty() };
        // The object's own checks say more than its summary.
        let has_own = chosen.models.iter().any(|model| matches!(model.method, Method::Own(_)));
        if recorded.keys.is_none() && first.is_empty() && !has_own {
            read.notes.extend(O::summary(recorded.history.calls()));
        }
        let whole = options.outputs.edn.is_some().then(|| recorded.clone());
        let edn = |mut out: &mut dyn Write| match &whole {
            Some(Recorded { history, keys }) => {
                to_jepsen_edn_with_keys::<O>(history, keys.as_ref(), &mut out)
            }
            None => Ok(()),
        };
        if self.request.key_by_key && recorded.keys.is_none() {
            recorded.keys = Some(self.keys_within::<O>(&recorded.history, objects)?);
        }
        let parts = recorded.split().map_err(|it| self.files.error(faulty(0, it.to_string())))?;
        if read.is_primed {
            let calls = counted_as(first.len(), "call", "calls");
            read.notes.push(format!(
                "The initial state is modelled as {calls} by an extra process, before all other \
                 calls."
            ));
        }
        let part = |(key, history): (Option<Form>, History<_, _>)| {
            let history = if first.is_empty() { history } else { history.after(first.to_vec()) };
            let objects = objects(key.as_ref(), &history);
            (key, objects, history)
        };
        let parts: Vec<(Option<Form>, _, _)> = parts.into_iter().map(part).collect();
        let part = parts.iter().map(|(key, objects, history)| {
            let calls = |object| {
                self.limited(Calls::recorded(object, history, options.assumptions.clone()))
            };
            let (object, all) = (&objects[0], history.calls());
            // The calls for `--initial` prove nothing, but others may be compared with them.
            let (primer, recorded) = all.split_at(first.len());
            Part {
                key: key.as_ref().map(emit_str),
                calls: objects.iter().map(calls).collect(),
                has_evidence: object.has_evidence(if object.has_evidence(primer) {
                    recorded
                } else {
                    all
                }),
                is_evidence: Box::new(move |call| {
                    call >= first.len() && object.has_evidence(&all[call..=call])
                }),
                unknown_results: all
                    .iter()
                    .filter(|call| {
                        call.returned.is_none() || call.ret.is_none() && object.reads(&call.op)
                    })
                    .count(),
                own: own.as_ref().map(|own| {
                    Box::new(|check, coverage: &mut _| (own.judge)(history, check, coverage)) as _
                }),
            }
        });
        self.judge_parts(&part.collect::<Vec<_>>(), &chosen, read, &edn)
    }

    /// The keys that the operations of an object such as `kv` name.
    fn keys_within<O: Import>(
        &self,
        history: &History<O::Op, O::Ret>,
        objects: ObjectsOf<'_, O>,
    ) -> Result<Keys, JudgeError> {
        if !O::HAS_KEYS {
            return Err(self.lacks_keys());
        }
        let object = &objects(None, history)[0];
        let calls = history.calls().iter().chain(history.failed());
        let mut keys = calls.map(|call| (call.invoked, object.part(&call.op)));
        Keys::of_calls(&mut keys).ok_or_else(|| self.lacks_keys())
    }

    /// The refusal of `--key-by-key` for a history that can't be split.
    pub fn lacks_keys(&self) -> JudgeError {
        let reason = "`--key-by-key` needs a history in which each call has exactly one key";
        self.files.error(faulty(0, reason)).into()
    }

    /// The keys that are checked together. If the user does not want that, a note says so.
    fn groups<'a>(
        &self,
        parts: &'a [Part<'a>],
        models: &[Selected],
        read: &mut Read,
    ) -> Groups<'a> {
        let not_local = models.iter().filter_map(|selected| match selected.method {
            Method::General(model) if !model.is_local() => Some(model.name),
            _ => None,
        });
        let not_local = Vec::from_iter(not_local);
        // Such a model never holds after the calls that lead to an initial state.
        if parts.len() == 1 || not_local.is_empty() || read.is_primed {
            return Groups::default();
        }
        if !self.request.key_by_key {
            return Groups::of(parts);
        }
        read.notes.push(format!(
            "Warning: `--key-by-key` leaves out {LEFT_OUT}. The keys together may violate these \
             models, even if each key satisfies them: {}.",
            not_local.join(", ")
        ));
        Groups::key_by_key()
    }

    /// The models and measures of the request, as they apply to the history that was read.
    fn selection(&self, own: Option<&Invariant>) -> Selection {
        let is_timed = !self.request.options.assumptions.untimed;
        let mut selection = Selection::of(&self.request.models, own, is_timed);
        if let Some(invented) = self.files.invented_clients() {
            let has_owner = ["owned-", "reentrant-", "fenced-"].map(|it| self.name.starts_with(it));
            let needs_clients =
                self.name == "kafka" || has_owner.contains(&true) && !invented.have_arguments;
            selection.without_sessions(&invented.reason, needs_clients);
        }
        selection
    }

    fn limited<'a>(&self, calls: Calls<'a>) -> Calls<'a> {
        let threads = seedbed_support::parallel::cores();
        let calls = calls.threads(threads).until(self.until);
        if self.request.limits_memory() { calls.bytes(usize::MAX) } else { calls }
    }

    /// The budgets of the rounds in which `models` models are judged.
    fn budgets(&self, models: usize) -> Vec<u64> {
        match (self.request.options.budget, models) {
            (UNLIMITED, 1) => vec![UNLIMITED >> 4],
            (UNLIMITED, _) => (0..6).map(|round| BUDGET << (4 * round)).collect(),
            (budget, _) => vec![budget],
        }
    }

    /// Judges a history that is split by key.
    fn judge_parts(
        &self,
        parts: &[Part<'_>],
        Selection { models, measures }: &Selection,
        mut read: Read,
        edn: WriteEdn<'_>,
    ) -> Result<Judgement, JudgeError> {
        let groups = self.groups(parts, models, &mut read);
        let Read { notes, is_primed } = read;
        let plan = Plan {
            parts,
            groups: &groups,
            models,
            is_primed,
            until: self.until,
            hints: &|calls, core| self.helpful(hints(self.name, calls.subject(), core)),
            publish: &|judgement| self.publish(judgement),
        };
        let unknown = Judgement { notes, ..self.nothing_known(parts, models, measures) };
        self.publish(&unknown);
        let mut schedule = Schedule::new(plan, unknown);
        let budgets = self.budgets(models.len() + measures.len());
        schedule.begin(budgets[0]);
        // The heading of the outputs, once they are written.
        let mut written = None;
        for budget in budgets {
            schedule.round(budget);
            let heading = Some(schedule.judgement.in_a_line());
            if written != heading {
                self.publish(&schedule.judgement);
                self.write(parts, &groups, &schedule, edn)?;
                written = heading;
            }
            let judgement = &mut schedule.judgement;
            for (at, measure) in measures.iter().enumerate() {
                let is_unknown = matches!(judgement.numbers[at].amount, Amount::Unknown { .. });
                if is_unknown && !limit::is_over(self.until) {
                    self.publish(judgement);
                    judgement.numbers[at] = measured(parts, measure, budget, self.until);
                }
            }
            judgement.profile = (models.len() > 1).then(|| profile(judgement));
        }
        self.publish_coverage(schedule.coverage());
        Ok(schedule.judgement)
    }

    /// Writes the requested outputs: those of the key or the group that violates the weakest model,
    /// or else of the first key.
    fn write<'a>(
        &self,
        parts: &'a [Part<'a>],
        groups: &Groups<'_>,
        schedule: &Schedule<'a>,
        edn: WriteEdn<'_>,
    ) -> Result<(), JudgeError> {
        let judgement = &self.as_reported(&schedule.judgement);
        let none = Core::default();
        let (core, calls) = schedule.weakest_violation().unwrap_or((&none, &parts[0].calls[0]));
        let excerpt = excerpt(core);
        let core = excerpt.as_ref().unwrap_or(core);
        let order = judgement.models.iter().find_map(|it| match &it.verdict {
            Verdict::Holds(witness) if it.model == "linearizable" => Some(&witness.order[..]),
            _ => None,
        });
        let partial = core.stuck.as_ref().map(|stuck| &stuck.partial[..]);
        let (shown, outputs) =
            ((core, order.or(partial).unwrap_or_default()), &self.request.options.outputs);
        let mut heading = judgement.in_a_line();
        if groups.is_key_by_key {
            heading += &format!(" (key by key, without {LEFT_OUT})");
        }
        Ok(outputs.write_with_order(&judgement.file, calls, &heading, shown, edn)?)
    }

    /// What is known before any model is judged.
    fn nothing_known(
        &self,
        parts: &[Part<'_>],
        models: &[Selected],
        measures: &[&'static Measure],
    ) -> Judgement {
        let subjects = || parts.iter().map(|part| part.calls[0].subject());
        let mut processes: Vec<u32> = subjects()
            .flat_map(|subject| (0..subject.size()).map(|call| subject.span(call).process))
            .collect();
        processes.sort_unstable();
        processes.dedup();
        let measure = |measure: &&'static Measure| MeasureResult {
            measure: measure.name,
            amount: out_of_time(measure),
            core: Vec::new(),
            seconds: 0.0,
        };
        Judgement {
            operations: subjects().map(Subject::size).sum(),
            processes: processes.len(),
            keys: parts[0].key.is_some().then_some(parts.len()),
            // An object with checks of its own is no register, so its values need no numbers.
            unknown_reads: subjects().filter(|_| parts[0].own.is_none()).map(unknown_reads).sum(),
            numbers: measures.iter().map(measure).collect(),
            ..Judgement::unknown(
                &self.request.files[0],
                self.name,
                models.iter().map(|model| model.meaning.clone()).collect(),
            )
        }
    }

    /// A hint, unless it is about an option that the user has given.
    pub fn helpful(&self, hint: Option<Hint>) -> Option<String> {
        let has_initial = self.request.options.initial.is_some();
        hint.filter(|hint| !(has_initial && hint.suggests_initial())).map(|hint| hint.to_string())
    }

    pub fn publish_coverage(&self, coverage: Vec<Coverage>) {
        *self.coverage.lock().expect("nobody panics with the lock") = coverage;
    }

    /// A judgement with the verdicts that the user will get, for the output files.
    pub fn as_reported<'a>(&self, judgement: &'a Judgement) -> Cow<'a, Judgement> {
        let mut judgement = Cow::Borrowed(judgement);
        if let Some(reason) = self.files.unclear_status() {
            withhold_passes(judgement.to_mut(), reason);
        }
        judgement
    }

    /// Shares what is known so far with whoever waits for it.
    pub fn publish(&self, judgement: &Judgement) {
        if let Some(reason) = self.files.unclear_status() {
            self.unclear_status.get_or_init(|| reason.to_owned());
        }
        if self.until.is_some() || self.request.limits_memory() {
            *self.known.lock().expect("nobody panics with the lock") = Some(judgement.clone());
        }
    }
}

/// How many reads returned without a known value.
fn unknown_reads(subject: &dyn Subject) -> usize {
    let is_unknown = |call: &&TimedOp| matches!(call.op, AbstractOp::Read(None)) && !call.open();
    subject.numbered().calls.iter().filter(is_unknown).count()
}
