//! Enforcement of the time and memory limits.
//!
//! The checkers poll the clock only in their longest loops. So they run in a thread of their own,
//! which is abandoned if it overruns the deadline by much. The result is then whatever they have
//! published so far. The module `memory_limit` describes how the memory limit is enforced.

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use seedbed_support::limit;
use seedbed_support::memory_limit::{self, MemoryLimit, NO_MEMORY};

use super::request::{JudgeError, Request, UNLIMITED, Unjudged};
use super::results::{profile, withhold_passes};
use super::task::Task;
use crate::coverage::Coverage;
use crate::history::files::{Files, ImportError, standard_input};
use crate::history::operations::Operations;
use crate::judgement::{Judgement, ModelResult};
use crate::report::outputs::Outputs;
use crate::search::Spent;
use crate::staleness::Amount;
use crate::verdict::{Core, Unknown, Verdict};

type Judged = Result<Judgement, JudgeError>;

/// How long the watching thread waits before it looks at the clock and the memory again.
const LOOK: Duration = Duration::from_millis(1);

/// The judges fill fewer bytes than these between two looks. A measurement takes a tenth of a
/// [`LOOK`], so none is made until the limit can be near.
const BYTES_PER_LOOK: u64 = 32 << 20;

/// The number of looks from one use of the request's own test of the memory to the next.
const LOOKS_PER_TEST: u64 = 5;

/// The least extra time that the judges get to end by themselves. They get a 30th of their time if
/// that is longer.
const GRACE: Duration = Duration::from_millis(30);

/// The most calls of an order that is reported even if the memory is full.
const SHORT_ORDER: usize = 10_000;

/// Judges a history within the limits of a request. If a verdict is unknown, a note says what
/// helps.
pub(super) fn watched(
    request: Request,
    name: &str,
    judge: impl FnOnce(&Task<'_>) -> Judged + Send + 'static,
) -> Result<(Judgement, Vec<Coverage>), Unjudged> {
    let mut watcher = Watcher {
        request: &request,
        memory_limit: MemoryLimit::new(request.bytes_max),
        time: request.options.time,
        full: None,
    };
    if request.files.iter().any(|file| file == Path::new("-")) {
        // The time begins when the history is complete. An error comes again when it is read.
        if watcher.run(None, || drop(standard_input())).is_none() {
            return Err(watcher.unread());
        }
    }
    let start = Instant::now();
    let opened = watcher.extend_time(start)?;
    let until = watcher.time.map(|time| start + time);
    let known = Arc::new(Mutex::new(None));
    let (own, name, shared) = (request.clone(), name.to_owned(), Arc::clone(&known));
    let coverage = Arc::new(Mutex::new(Vec::new()));
    let counted = Arc::clone(&coverage);
    let unclear_status = Arc::new(OnceLock::new());
    let noted = Arc::clone(&unclear_status);
    let finished = watcher.run(until, move || {
        let files = opened.map_or_else(|| open(&own), Ok)?;
        let files = files.with(Operations {
            renamed: own.rename.clone(),
            skipped: own.skip.clone(),
            has_tokens: name.contains("fenced"),
            values: super::objects::values_of(&name),
        });
        let task = Task {
            request: &own,
            files,
            name: &name,
            until,
            known: &shared,
            coverage: &counted,
            unclear_status: &noted,
        };
        whole(&task, judge)
    });
    let judgement = match finished {
        Some(judged) => judged?,
        None => {
            let known = known.lock().expect("nobody panics with the lock").take();
            watcher.abandoned(known.ok_or_else(|| watcher.unread())?)
        }
    };
    // No further time or steps would help with a status, so the advice on those comes first.
    let mut judgement = watcher.advised(judgement, until);
    if let Some(reason) = unclear_status.get() {
        withhold_passes(&mut judgement, reason);
        return Ok((judgement, Vec::new()));
    }
    let coverage = coverage.lock().expect("nobody panics with the lock").clone();
    Ok((judgement, coverage))
}

fn open(request: &Request) -> Result<Files, JudgeError> {
    Ok(Files::open(&request.files, request.options.reading.format, request.fields.clone())?)
}

/// A search that has used up only the steps of its turn, and not the whole budget, lacked the time
/// for its next turn.
fn blame_time(judgement: &mut Judgement, budget: u64) {
    let mut has_changed = false;
    for result in &mut judgement.models {
        if let Verdict::Unknown(Unknown { explanation, progress: Some(progress) }) =
            &mut result.verdict
            && progress.spent == Spent::Steps
            && progress.steps < budget
        {
            let before = progress.to_string();
            progress.spent = Spent::Time;
            *explanation = explanation.replace(&before, &progress.to_string());
            has_changed = true;
        }
    }
    if has_changed && judgement.profile.is_some() {
        judgement.profile = Some(profile(judgement));
    }
}

/// Keeps the limits of one request.
struct Watcher<'a> {
    request: &'a Request,
    memory_limit: Arc<MemoryLimit>,
    /// The timeout, with what the size of the history adds to it.
    time: Option<Duration>,
    /// Why no more memory may be used, once that is so.
    full: Option<String>,
}

impl Watcher<'_> {
    /// Adds the time for the size of the history, if the request asks for that. It then returns the
    /// files, because a pipe can be opened only once.
    fn extend_time(&mut self, start: Instant) -> Result<Option<Files>, Unjudged> {
        let per_megabyte = self.request.time_per_megabyte;
        let Some(time) = self.time.filter(|_| !per_megabyte.is_zero()) else { return Ok(None) };
        let time_for = |bytes: u64| {
            let megabytes = u32::try_from(bytes / 1_000_000).unwrap_or(u32::MAX);
            time.saturating_add(per_megabyte.saturating_mul(megabytes))
        };
        // Opening may scan a whole file, and only then is the size of a pipe known.
        self.time = Some(time_for(Files::estimated_bytes_at(&self.request.files)));
        let (request, until) = (self.request.clone(), self.time.map(|time| start + time));
        let files = self.run(until, move || open(&request)).ok_or_else(|| self.unread())??;
        self.time = Some(time_for(files.estimated_bytes()));
        Ok(Some(files))
    }

    /// Describes the limit that was reached while the history was read.
    fn unread(&self) -> Unjudged {
        let file = self.request.files[0].clone();
        let error = match &self.full {
            None => {
                JudgeError::OutOfTime { file, seconds: self.time.unwrap_or_default().as_secs() }
            }
            Some(why) => {
                let reason = format!(
                    "the memory ran out while the file was being read: {why}; {MORE_MEMORY}"
                );
                ImportError { file, line: 0, reason }.into()
            }
        };
        Unjudged { error, has_reached_limit: true }
    }

    /// Does some work in another thread. Returns `None` if a limit was reached first.
    fn run<T: Send + 'static>(
        &mut self,
        until: Option<Instant>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, receiver) = mpsc::channel();
        let shared = Arc::clone(&self.memory_limit);
        let supervised = move || {
            memory_limit::enter(Some(shared));
            // Nobody listens if a limit was reached.
            let _ = sender.send(work());
        };
        let thread = seedbed_support::stack::builder().spawn(supervised);
        let thread = thread.expect("a thread starts");
        let grace = self.time.map_or(10 * GRACE, |time| GRACE.max(time / 30));
        let mut end = None;
        let mut bytes_left: u64 = 0;
        for look in 1_u64.. {
            match receiver.recv_timeout(LOOK) {
                Ok(result) => return Some(result),
                Err(RecvTimeoutError::Timeout) => (),
                Err(RecvTimeoutError::Disconnected) => {
                    resume_unwind(thread.join().expect_err("the thread sends a result"));
                }
            }
            let is_over = limit::is_over(until);
            let own_test = self.request.memory.as_ref();
            let own_test = own_test.filter(|_| !is_over && look.is_multiple_of(LOOKS_PER_TEST));
            bytes_left = bytes_left.saturating_sub(BYTES_PER_LOOK);
            let measured = match bytes_left {
                0 => self.memory_limit.measure().map(|left| bytes_left = left),
                _ => Ok(()),
            };
            if let Err(why) = measured.and_then(|()| own_test.map_or(Ok(()), |test| test())) {
                limit::give_up();
                self.full = Some(why);
                break;
            }
            if is_over && Instant::now() >= *end.get_or_insert(Instant::now() + grace) {
                break;
            }
        }
        None
    }

    /// Completes what the judges had published when they were left behind.
    fn abandoned(&self, mut judgement: Judgement) -> Judgement {
        let lacking = if self.full.is_some() { "memory" } else { "time" };
        let announced = self.memory_limit.last_announcement();
        for result in &mut judgement.models {
            if !matches!(result.verdict, Verdict::Unknown(_)) {
                continue;
            }
            if let Some(announced) = announced.as_ref().filter(|last| last.model == result.model) {
                let rest = format!("The {lacking} ran out before the explanation was complete.");
                let explanation = vec![announced.sentence.clone(), rest];
                result.verdict = Verdict::Violated(Core { explanation, ..Core::default() });
            } else if self.full.is_some() {
                result.verdict = Verdict::unknown(NO_MEMORY);
            }
        }
        let last = announced.and_then(|last| {
            judgement.weakest_violated().find(|result| result.model == last.model).cloned()
        });
        for (result, meaning) in judgement.models.iter_mut().zip(&judgement.meanings) {
            if let (Verdict::Unknown(_), Some(weaker)) = (&result.verdict, &last)
                && meaning.implies.contains(&weaker.model)
            {
                *result = weaker.inherited_by(result.model);
            }
        }
        for result in judgement.numbers.iter_mut().filter(|_| self.full.is_some()) {
            if let Amount::Unknown { why, .. } = &mut result.amount {
                NO_MEMORY.clone_into(why);
            }
        }
        judgement.profile = (judgement.models.len() > 1).then(|| profile(&judgement));
        // The judges still hold their memory, and a long order takes more while it is written.
        judgement.order.take_if(|order| self.full.is_some() && order.calls.len() > SHORT_ORDER);
        let Outputs { svg, html, edn } = &self.request.options.outputs;
        for file in [svg, html, edn].into_iter().flatten() {
            let file = file.display();
            let warning =
                format!("Warning: the {lacking} ran out, so {file} may not have been written.");
            judgement.notes.push(warning);
        }
        judgement
    }

    /// Adds a note on what may help, if a verdict is unknown.
    fn advised(&self, mut judgement: Judgement, until: Option<Instant>) -> Judgement {
        if !judgement.has_unknown() {
            return judgement;
        }
        if let Some(why) = &self.full {
            judgement.notes.push(format!("The process stopped because {why}: {MORE_MEMORY}."));
            return judgement;
        }
        if self.memory_limit.lacked_memory() {
            judgement.notes.push("More memory may give a verdict: use `--memory SIZE`.".to_owned());
        }
        if until.is_some_and(|until| Instant::now() >= until) {
            blame_time(&mut judgement, self.request.options.budget);
            let advice =
                "More time may give a verdict: use `--timeout SECONDS`, or 0 for no limit.";
            judgement.notes.push(advice.to_owned());
        } else if self.request.options.budget != UNLIMITED {
            let advice = "More steps may give a verdict: raise `--budget`, or omit it.";
            judgement.notes.push(advice.to_owned());
        }
        judgement
    }
}

/// Guards the files before a judgement, and names them after it.
fn whole(task: &Task<'_>, judge: impl FnOnce(&Task<'_>) -> Judged) -> Judged {
    let Outputs { svg, html, edn } = &task.request.options.outputs;
    if let Some(file) = [svg, html, edn].into_iter().flatten().find(|it| task.files.has(it)) {
        let reason = "this file is the input history: name another file for the output".to_owned();
        return Err(ImportError { file: file.clone(), line: 0, reason }.into());
    }
    let mut judgement = judge(task)?;
    if judgement.profile.is_some() {
        judgement.notes.extend(why_not_applicable(task.request, &judgement));
    }
    let blamed = judgement.models.iter().flat_map(|it| &it.core).map(|call| call.process);
    judgement.notes.extend(task.files.homes_of(&blamed.collect()));
    Ok(judgement)
}

/// The summary of several models has no such reasons. These notes give those that decide the exit
/// status: of the models that are named, and of the first if no model is applicable.
fn why_not_applicable(request: &Request, judgement: &Judgement) -> Vec<String> {
    let lacks = |result: &&ModelResult| matches!(result.verdict, Verdict::NotApplicable(_));
    let none_applies = judgement.models.iter().all(|result| lacks(&result));
    let lacking = judgement.models.iter().filter(lacks).enumerate();
    let decisive = lacking.filter(|(at, it)| request.names(it.model) || none_applies && *at == 0);
    decisive.map(|(_, it)| format!("{}: {}", it.model, it.verdict.explanation())).collect()
}

const MORE_MEMORY: &str = "raise `--memory`, as far as `ulimit -v` allows";
