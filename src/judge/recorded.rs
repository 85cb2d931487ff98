//! Judges a recorded history: everything in `seedbed judge` except the command line.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use thiserror::Error;

use crate::calls::Calls;
use crate::history::edn::{self, Form, emit_str};
use crate::history::export::to_jepsen_edn_with_keys;
use crate::history::import::{
    Format, Import, ImportError, Reading, Recorded, name_holders, read_recorded, standard_input,
};
use crate::history::{Call, History, Value};
use crate::limit;
use crate::memory::Assumptions;
use crate::model::{Model, models};
use crate::object::{
    self, AbstractOp, CasRegister, Channel, Kv, Object, PriorityQueue, Queue, Register, RwLock,
    Semaphore, Set, Stack,
};
use crate::report::outputs::{OutputError, Outputs};
use crate::report::profile::Profile;
use crate::spelling::hint;
use crate::staleness::{Amount, MEASURES, Measure};
use crate::subject::Subject;
use crate::subject::numbered::TimedOp;
use crate::verdict::{Core, Verdict};

pub use crate::judgement::{CoreCall, Judgement, MeasureResult, ModelResult};

type Judges = fn(&Task<'_>, number: usize) -> Result<Judgement, JudgeError>;

/// The known objects. Two of them take a number from 1 on. Only the process that acquired an
/// *owned* lock may release it.
const OBJECTS: [(&str, Judges); 14] = [
    ("register", |task, _| task.judge_memory(&|initial| Register { initial })),
    ("cas-register", |task, _| task.judge_memory(&|initial| CasRegister { initial })),
    ("kv", |task, _| task.judge(&Kv)),
    ("queue", |task, _| task.judge(&Queue::<Value>::default())),
    ("stack", |task, _| task.judge(&Stack::<Value>::default())),
    ("set", |task, _| task.judge(&Set::<Value>::default())),
    ("priority-queue", |task, _| task.judge(&PriorityQueue::<Value>::default())),
    ("mutex", |task, _| task.judge(&object::Mutex)),
    ("rw-lock", |task, _| task.judge(&RwLock)),
    ("owned-mutex", |task, _| task.judge(&object::Mutex)),
    ("owned-rw-lock", |task, _| task.judge(&RwLock)),
    ("memcached", |task, _| task.judge(&object::Memcached)),
    ("semaphore:PERMITS", |task, permits| task.judge(&Semaphore { permits })),
    ("channel:ROOM", |task, room| task.judge(&Channel::<Value>::new(room))),
];

/// The default budget in steps.
pub const BUDGET: u64 = 20_000_000;

/// What a register held before the first call.
#[derive(Clone, Debug, PartialEq)]
pub enum Initial {
    /// This value.
    Known(Form),
    /// Any value.
    Unknown,
}

impl Initial {
    /// Reads a value as it is written in EDN, or `unknown`. A bare word is a text.
    pub fn parse(text: &str) -> Initial {
        match edn::parse(0, text) {
            _ if text == "unknown" => Initial::Unknown,
            Ok(Form::Other(_)) | Err(_) => Initial::Known(Form::String(text.to_owned())),
            Ok(value) => Initial::Known(value),
        }
    }
}

/// How a recorded history is judged.
#[derive(Clone, Debug)]
pub struct Options {
    /// How it is read.
    pub reading: Reading,
    /// What a register held before the first call; by default `nil`.
    pub initial: Option<Initial>,
    /// The maximum number of steps for each model and key.
    pub budget: u64,
    /// After this time the judges stop, and the result is what is known by then. Without it the
    /// result is the same on every machine.
    pub time: Option<Duration>,
    /// What the history does not say.
    pub assumptions: Assumptions,
    /// The files to write.
    pub outputs: Outputs,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            reading: Reading::default(),
            initial: None,
            budget: BUDGET,
            time: None,
            assumptions: Assumptions::default(),
            outputs: Outputs::default(),
        }
    }
}

/// Why a history can't be judged.
#[derive(Debug, Error)]
pub enum JudgeError {
    /// The file is not a history.
    #[error(transparent)]
    Import(#[from] ImportError),
    /// A file can't be written.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// The object type does not exist.
    #[error("there is no object `{0}`; {1}")]
    UnknownObject(String, String),
    /// The model does not exist.
    #[error("there is no model `{0}`; {1}")]
    UnknownModel(String, String),
    /// The time ran out before anything was known.
    #[error("{}: the time ran out after {seconds} s, while the file was read", file.display())]
    OutOfTime {
        /// The file.
        file: PathBuf,
        /// The given time.
        seconds: u64,
    },
    /// The object has only one initial state.
    #[error("{0} has no other initial value; only register and cas-register have one")]
    NoInitialValue(String),
    /// The format does not exist.
    #[error("there is no format `{0}`; {1}")]
    UnknownFormat(String, String),
}

/// Finds a format by its name.
pub fn format_named(name: &str) -> Result<Format, JudgeError> {
    let found = Format::ALL.iter().find(|(known, _)| *known == name);
    found.map(|(_, format)| *format).ok_or_else(|| {
        let formats = Format::ALL.iter().map(|(name, _)| *name);
        JudgeError::UnknownFormat(name.to_owned(), hint(name, "formats", formats))
    })
}

/// Judges a recorded history. The model name `all` stands for all models.
pub fn judge_file(
    file: &Path,
    object: &str,
    models: &[&str],
    format: Option<Format>,
    budget: u64,
) -> Result<Judgement, JudgeError> {
    let reading = Reading { format, ..Reading::default() };
    judge_with(file, object, models, &Options { reading, budget, ..Options::default() })
}

/// Judges a recorded history, or the standard input if the file is `-`, and writes the requested
/// outputs.
pub fn judge_with(
    file: &Path,
    object: &str,
    models: &[&str],
    options: &Options,
) -> Result<Judgement, JudgeError> {
    let known = Mutex::new(None);
    match options.time {
        None => judge_until(file, object, models, options, None, &known),
        Some(time) => judge_in_time(file, object, models, options, time),
    }
}

/// The judges themselves look at the clock in their longest loops only. So they run in a thread of
/// their own, which is left behind if it takes much longer.
fn judge_in_time(
    file: &Path,
    object: &str,
    models: &[&str],
    options: &Options,
    time: Duration,
) -> Result<Judgement, JudgeError> {
    if file == Path::new("-") {
        // The time begins when the history is complete. An error comes again when it is read.
        let _ = standard_input();
    }
    let until = Instant::now() + time;
    let known = Arc::new(Mutex::new(None));
    let (sender, receiver) = mpsc::channel();
    let (path, name, options) = (file.to_owned(), object.to_owned(), options.clone());
    let models: Vec<String> = models.iter().map(|model| (*model).to_owned()).collect();
    let shared = Arc::clone(&known);
    let judge = move || {
        let models: Vec<&str> = models.iter().map(String::as_str).collect();
        let judged = judge_until(&path, &name, &models, &options, Some(until), &shared);
        // Nobody listens if the time is over.
        let _ = sender.send(judged);
    };
    let thread = thread::Builder::new().stack_size(STACK).spawn(judge).expect("a thread starts");
    match result_of(&receiver, until) {
        Ok(judged) => judged,
        Err(RecvTimeoutError::Timeout) => {
            let known = known.lock().expect("nobody panics with the lock").take();
            known.ok_or_else(|| JudgeError::OutOfTime {
                file: file.to_owned(),
                seconds: time.as_secs(),
            })
        }
        Err(RecvTimeoutError::Disconnected) => match thread.join() {
            Err(panic) => resume_unwind(panic),
            Ok(()) => unreachable!("the thread sends a result"),
        },
    }
}

/// Waits for a result until the time is over, or the judges were told to give up.
fn result_of<T>(receiver: &Receiver<T>, until: Instant) -> Result<T, RecvTimeoutError> {
    while !limit::is_over(Some(until)) {
        match receiver.recv_timeout(LOOK) {
            Err(RecvTimeoutError::Timeout) => {}
            ended => return ended,
        }
    }
    receiver.recv_timeout(GRACE)
}

/// How long it waits before it looks at the clock again.
const LOOK: Duration = Duration::from_millis(50);

/// How much longer than the given time the judges may take to end by themselves.
const GRACE: Duration = Duration::from_millis(500);

/// The stack of the judges' thread, in bytes: as large as that of a main thread.
const STACK: usize = 8 << 20;

/// Judges a history up to a point in time. `known` is what is known so far.
fn judge_until(
    file: &Path,
    object: &str,
    models: &[&str],
    options: &Options,
    until: Option<Instant>,
    known: &Mutex<Option<Judgement>>,
) -> Result<Judgement, JudgeError> {
    let (models, measures) = named(models)?;
    let (models, measures) = (&*models, &*measures);
    let task = Task { file, name: object, models, measures, options, until, known };
    let (name, number) = match object.split_once(':') {
        Some((name, number)) => (name, number.parse().ok().filter(|number| *number > 0)),
        None => (object, Some(0)),
    };
    let fits = |known: &str, number: usize| match known.split_once(':') {
        Some((known, _)) => known == name && number > 0,
        None => known == name && number == 0,
    };
    let judges = |number| OBJECTS.iter().find(|(known, _)| fits(known, number)).zip(Some(number));
    match number.and_then(judges) {
        Some(((_, judge), number)) => judge(&task, number),
        None => {
            let objects = OBJECTS.iter().map(|(name, _)| *name);
            Err(JudgeError::UnknownObject(object.to_owned(), hint(object, "objects", objects)))
        }
    }
}

type Chosen = (Vec<&'static Model>, Vec<&'static Measure>);

/// The models and measures with these names, each once.
fn named(names: &[&str]) -> Result<Chosen, JudgeError> {
    let is_named = |name: &str| names.iter().any(|one| *one == name || *one == "all");
    let known = || {
        let models = models().iter().map(|model| &model.name);
        models.chain(MEASURES.iter().map(|measure| &measure.name)).chain(&["all"])
    };
    if let Some(unknown) = names.iter().find(|name| known().all(|other| other != *name)) {
        let hint = hint(unknown, "models", known().copied());
        return Err(JudgeError::UnknownModel((*unknown).to_owned(), hint));
    }
    let models = models().iter().copied().filter(|model| is_named(model.name));
    let measures = MEASURES.into_iter().filter(|measure| is_named(measure.name));
    Ok((models.collect(), measures.collect()))
}

struct Task<'a> {
    file: &'a Path,
    name: &'a str,
    models: &'a [&'static Model],
    measures: &'a [&'static Measure],
    options: &'a Options,
    until: Option<Instant>,
    known: &'a Mutex<Option<Judgement>>,
}

/// Writes a history in Jepsen's EDN.
type WriteEdn<'a> = &'a dyn Fn(&mut dyn Write) -> io::Result<()>;

/// Gives the objects that may have had a history.
type ObjectsOf<'a, O> = &'a dyn Fn(&History<<O as Object>::Op, <O as Object>::Ret>) -> Vec<O>;

impl Task<'_> {
    /// Judges calls on an object with one initial state.
    fn judge<O: Import>(&self, object: &O) -> Result<Judgement, JudgeError> {
        if self.options.initial.is_some() {
            return Err(JudgeError::NoInitialValue(self.name.to_owned()));
        }
        self.judge_as::<O>(&|_| vec![object.clone()])
    }

    /// Judges calls on a register, whose initial value may be unknown.
    fn judge_memory<O: Import<Held = Value>>(
        &self,
        make: &dyn Fn(Value) -> O,
    ) -> Result<Judgement, JudgeError> {
        match &self.options.initial {
            None => self.judge_as::<O>(&|history| {
                let missing = missing_value(&make(Value::Nil), history);
                vec![make(missing.unwrap_or(Value::Nil))]
            }),
            Some(Initial::Known(value)) => self.judge_as::<O>(&|_| vec![make(value.into())]),
            Some(Initial::Unknown) => self.judge_as::<O>(&|history| {
                initial_values(&make(Value::Nil), history).into_iter().map(make).collect()
            }),
        }
    }

    /// Reads and judges a history. `objects` gives the objects that may have had it.
    fn judge_as<O: Import>(&self, objects: ObjectsOf<'_, O>) -> Result<Judgement, JudgeError> {
        let mut reading = self.options.reading.clone();
        if let Some(Initial::Known(value)) = &self.options.initial {
            reading.initial = Some(value.clone());
        }
        let mut recorded = read_recorded::<O>(self.file, &reading)?;
        if self.name.starts_with("owned-") {
            name_holders::<O>(&mut recorded.history, |call| call.session);
        }
        let whole = self.options.outputs.edn.is_some().then(|| recorded.clone());
        let edn = |mut out: &mut dyn Write| match &whole {
            Some(Recorded { history, keys }) => {
                to_jepsen_edn_with_keys::<O>(history, keys.as_ref(), &mut out)
            }
            None => Ok(()),
        };
        let parts = recorded.split().map_err(|error| ImportError {
            file: self.file.to_owned(),
            line: 0,
            reason: error.to_string(),
        })?;
        let parts: Vec<_> =
            parts.into_iter().map(|(key, history)| (key, objects(&history), history)).collect();
        let threads = thread::available_parallelism().map_or(1, usize::from);
        let part = parts.iter().map(|(key, objects, history)| {
            let calls = |object| {
                let calls = Calls::recorded(object, history, self.options.assumptions.clone());
                calls.threads(threads).until(self.until)
            };
            Part { key: key.as_ref().map(emit_str), calls: objects.iter().map(calls).collect() }
        });
        self.judge_parts(&part.collect::<Vec<_>>(), &edn)
    }

    /// Judges the history of each key by itself.
    fn judge_parts(&self, parts: &[Part<'_>], edn: WriteEdn<'_>) -> Result<Judgement, JudgeError> {
        let mut judgement = self.nothing_known(parts);
        // The calls and the core of the strongest violated model.
        let mut violated: Option<(&Calls<'_>, String, Core)> = None;
        for (at, model) in self.models.iter().enumerate() {
            self.publish(&judgement);
            let (result, calls) = result(parts, model, self.options.budget, self.until);
            if let Verdict::Violated(core) = &result.verdict {
                violated.get_or_insert((calls, format!("not {}", model.name), core.clone()));
            }
            judgement.models[at] = result;
        }
        let (calls, words, core) = violated.unwrap_or_else(|| {
            let word = |result: &ModelResult| format!("{}: {}", result.model, result.verdict);
            let words = judgement.models.iter().map(word).collect::<Vec<_>>().join(", ");
            (&parts[0].calls[0], words, Core::default())
        });
        self.options.outputs.write(self.file, calls, &words, &core, edn)?;
        for (at, measure) in self.measures.iter().enumerate() {
            self.publish(&judgement);
            judgement.numbers[at] = measured(parts, measure, self.options.budget, self.until);
        }
        let Judgement { models, numbers, .. } = &judgement;
        judgement.profile = (models.len() > 1).then(|| profile(models, numbers));
        Ok(judgement)
    }

    /// What is known before any model is judged.
    fn nothing_known(&self, parts: &[Part<'_>]) -> Judgement {
        let subjects = || parts.iter().map(|part| part.calls[0].subject());
        let mut processes: Vec<u32> = subjects()
            .flat_map(|subject| (0..subject.size()).map(|call| subject.span(call).process))
            .collect();
        processes.sort_unstable();
        processes.dedup();
        let model = |model: &&'static Model| ModelResult {
            model: model.name,
            verdict: Verdict::unknown(NO_TIME),
            core: Vec::new(),
            seconds: 0.0,
        };
        let measure = |measure: &&'static Measure| MeasureResult {
            measure: measure.name,
            amount: out_of_time(measure),
            core: Vec::new(),
            seconds: 0.0,
        };
        Judgement {
            file: self.file.to_owned(),
            object: self.name.to_owned(),
            operations: subjects().map(Subject::size).sum(),
            processes: processes.len(),
            keys: parts[0].key.is_some().then_some(parts.len()),
            unknown_reads: subjects().map(unknown_reads).sum(),
            models: self.models.iter().map(model).collect(),
            numbers: self.measures.iter().map(measure).collect(),
            profile: None,
        }
    }

    /// Shares what is known so far with whoever waits for it.
    fn publish(&self, judgement: &Judgement) {
        if self.until.is_some() {
            *self.known.lock().expect("nobody panics with the lock") = Some(judgement.clone());
        }
    }
}

/// How many reads returned without a known value.
fn unknown_reads(subject: &dyn Subject) -> usize {
    let is_unknown = |call: &&TimedOp| matches!(call.op, AbstractOp::Read(None)) && !call.open();
    subject.numbered().calls.iter().filter(is_unknown).count()
}

const NO_TIME: &str = "the time ran out before there was a verdict";

fn out_of_time(measure: &Measure) -> Amount {
    Amount::Unknown { at_least: measure.least, at_most: None, why: NO_TIME.to_owned() }
}

/// The history of one key, or the whole history.
struct Part<'a> {
    key: Option<String>,
    /// The calls, once for each object that may have had them.
    calls: Vec<Calls<'a>>,
}

/// The keyword that reads returned while the register had no value, such as `:none`: one that
/// nobody wrote.
fn missing_value<O: Import<Held = Value>>(
    object: &O,
    history: &History<O::Op, O::Ret>,
) -> Option<Value> {
    let keyword = |call: &Call<O::Op, O::Ret>| match object.abstract_op(&call.op, call.ret.as_ref())
    {
        AbstractOp::Read(Some(Value::Other(text))) if text.starts_with(':') => Some(text),
        _ => None,
    };
    // Most histories have no keywords.
    let found = Value::Other(history.calls().iter().find_map(keyword)?);
    let writes = |call: &Call<O::Op, O::Ret>| match object.abstract_op(&call.op, call.ret.as_ref())
    {
        AbstractOp::Write(value) | AbstractOp::Swap { to: value, .. } => value == found,
        _ => false,
    };
    (!history.calls().iter().any(writes)).then_some(found)
}

/// The initial values that can make a difference. The first stands for every value that no call
/// saw. If some value was seen and never written, the register held it.
pub fn initial_values<O: Import<Held = Value>>(
    object: &O,
    history: &History<O::Op, O::Ret>,
) -> Vec<Value> {
    let (mut written, mut seen) = (BTreeSet::new(), Vec::new());
    for call in history.calls() {
        match object.abstract_op(&call.op, call.ret.as_ref()) {
            AbstractOp::Read(Some(value)) => seen.push(value),
            AbstractOp::Write(value) => drop(written.insert(value)),
            AbstractOp::Swap { from, to, done } => {
                seen.extend((done == Some(true)).then_some(from));
                written.extend((done != Some(false)).then_some(to));
            }
            _ => (),
        }
    }
    if let Some(value) = seen.iter().find(|value| !written.contains(value)) {
        return vec![value.clone()];
    }
    let mut known = BTreeSet::new();
    seen.retain(|value| known.insert(value.clone()));
    seen.insert(0, Value::Other("any-other-value".to_owned()));
    seen
}

fn profile(models: &[ModelResult], numbers: &[MeasureResult]) -> Profile {
    let found = models.iter().map(|result| (result.model, &result.verdict));
    let applies = |result: &&MeasureResult| !matches!(result.amount, Amount::NotApplicable(_));
    let numbers = numbers.iter().filter(applies);
    let numbers = numbers.map(|result| format!("{}: {}", result.measure, result.amount));
    Profile::of(&found.collect::<Vec<_>>(), numbers.collect())
}

/// Why nothing follows from a history that contradicts no model.
const VACUOUS: &str = "vacuous: no call returned";

fn none_returned(parts: &[Part<'_>]) -> bool {
    let mut subjects = parts.iter().map(|part| part.calls[0].subject());
    subjects.all(|subject| (0..subject.size()).all(|place| subject.span(place).returned.is_none()))
}

/// Judges the history of each key against a model, up to the first violation. Also returns the
/// calls that the verdict is about.
fn result<'a, 'b>(
    parts: &'b [Part<'a>],
    model: &Model,
    budget: u64,
    until: Option<Instant>,
) -> (ModelResult, &'b Calls<'a>) {
    let started = Instant::now();
    let (mut total, mut about) = (None, &parts[0].calls[0]);
    for part in parts {
        let (mut verdict, calls) = judge_part(part, model, budget, until);
        if let Some(key) = &part.key {
            verdict.concerns(key);
        }
        let rank = |verdict: &Verdict| match verdict {
            Verdict::Holds(_) => 0,
            Verdict::NotApplicable(_) => 1,
            Verdict::Unknown(_) => 2,
            Verdict::Violated(_) => 3,
        };
        if total.as_ref().is_none_or(|total| rank(total) < rank(&verdict)) {
            (total, about) = (Some(verdict), calls);
        }
        if matches!(total, Some(Verdict::Violated(_))) {
            break;
        }
    }
    let mut verdict = total.expect("a history has a part");
    match &mut verdict {
        Verdict::Holds(_) if none_returned(parts) => {
            verdict = Verdict::NotApplicable(VACUOUS.to_owned());
        }
        Verdict::Holds(witness) if parts[0].key.is_some() => {
            witness.explanation = match parts.len() {
                1 => "It holds for the only key.".into(),
                keys => format!("It holds for each of {keys} keys.").into(),
            };
        }
        _ => (),
    }
    let core = match &verdict {
        Verdict::Violated(core) => shown(about.subject(), &core.calls, &core.free),
        _ => Vec::new(),
    };
    let seconds = started.elapsed().as_secs_f64();
    (ModelResult { model: model.name, verdict, core, seconds }, about)
}

/// Judges the history of one key. It satisfies the model if it does so for some initial value.
fn judge_part<'a, 'b>(
    part: &'b Part<'a>,
    model: &Model,
    budget: u64,
    until: Option<Instant>,
) -> (Verdict, &'b Calls<'a>) {
    let mut found: Option<(Verdict, &Calls<'_>)> = None;
    for calls in &part.calls {
        let is_late = limit::is_over(until);
        let verdict = if is_late { Verdict::unknown(NO_TIME) } else { model.judge(calls, budget) };
        let decides = matches!(verdict, Verdict::Holds(_) | Verdict::NotApplicable(_));
        if decides || is_late {
            return (verdict, calls);
        }
        let undecided = matches!(verdict, Verdict::Unknown(_));
        if found.is_none() || undecided {
            found = Some((verdict, calls));
        }
    }
    let (mut verdict, calls) = found.expect("an object has an initial value");
    if let (Verdict::Violated(core), true) = (&mut verdict, part.calls.len() > 1) {
        let why = "Whatever the object held at first, there is a contradiction. This one remains \
                   if no call saw that value.";
        core.explanation.insert(0, why.to_owned());
    }
    (verdict, calls)
}

/// Measures the staleness of a history's reads: the largest number of all keys.
fn measured(
    parts: &[Part<'_>],
    measure: &Measure,
    budget: u64,
    until: Option<Instant>,
) -> MeasureResult {
    let started = Instant::now();
    let mut total: Option<(Amount, Vec<CoreCall>)> = None;
    for part in parts {
        let is_late = limit::is_over(until);
        let amount = match &part.calls[..] {
            _ if is_late => out_of_time(measure),
            [calls] => measure.of(calls, budget),
            _ => {
                let why = "the history does not say what the object held at first";
                Amount::NotApplicable(why.to_owned())
            }
        };
        let core = shown(part.calls[0].subject(), amount.core(), &[]);
        total = Some(match total {
            Some((before, core)) if before.covers(&amount) => (before.and(&amount), core),
            Some((before, _)) => (amount.and(&before), core),
            None => (amount, core),
        });
    }
    let (mut amount, core) = total.expect("a history has a part");
    if matches!(amount, Amount::Exactly { .. }) && none_returned(parts) {
        amount = Amount::NotApplicable(VACUOUS.to_owned());
    }
    let seconds = started.elapsed().as_secs_f64();
    MeasureResult { measure: measure.name, amount, core, seconds }
}

fn shown(subject: &dyn Subject, bound: &[usize], free: &[usize]) -> Vec<CoreCall> {
    let bound = bound.iter().map(|index| (*index, false));
    let mut calls: Vec<_> = bound.chain(free.iter().map(|index| (*index, true))).collect();
    // In the order in which they were invoked.
    calls.sort_unstable();
    let shown = calls.into_iter().map(|(index, free)| {
        let call = subject.shown(index);
        CoreCall {
            process: call.process,
            op: call.op,
            ret: call.ret.filter(|_| !free),
            line: call.line,
            return_line: call.return_line,
            free,
        }
    });
    shown.collect()
}
