//! The limits of time and memory.
//!
//! The judges themselves look at the clock in their longest loops only. So they run in a thread of
//! their own, which is left behind if it takes much longer. Then the result is what they have
//! published so far.

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use super::request::{JudgeError, Request, UNLIMITED};
use super::task::Task;
use crate::history::files::{Files, ImportError, standard_input};
use crate::judgement::Judgement;
use crate::limit;
use crate::report::outputs::Outputs;
use crate::verdict::Verdict;

type Judged = Result<Judgement, JudgeError>;

/// How long it waits before it looks at the clock and the memory again.
const LOOK: Duration = Duration::from_millis(5);

/// The judges may take a 30th longer than their time to end by themselves, and at least so long.
const GRACE: Duration = Duration::from_millis(30);

/// The stack of the judges' thread, in bytes: as large as that of a main thread.
const STACK: usize = 8 << 20;

/// Judges a history within the limits of a request. If a verdict is unknown, a note says what
/// helps.
pub(super) fn watched(
    request: Request,
    name: &str,
    judge: impl FnOnce(&Task<'_>) -> Judged + Send + 'static,
) -> Judged {
    if request.files.iter().any(|file| file == Path::new("-")) {
        // The time begins when the history is complete. An error comes again when it is read.
        let _ = standard_input();
    }
    let until = request.options.time.map(|time| Instant::now() + time);
    let (known, (sender, receiver)) = (Arc::new(Mutex::new(None)), mpsc::channel());
    let (own, name, shared) = (request.clone(), name.to_owned(), Arc::clone(&known));
    let work = move || {
        let files = Files::open(&own.files, own.options.reading.format, own.fields.clone());
        let task =
            files.map(|files| Task { request: &own, files, name: &name, until, known: &shared });
        // Nobody listens if the time is over.
        let _ = sender.send(task.map_err(JudgeError::from).and_then(|task| whole(&task, judge)));
    };
    let thread = thread::Builder::new().stack_size(STACK).spawn(work).expect("a thread starts");
    let (mut full, mut end) = (None, None);
    let judged = loop {
        match receiver.recv_timeout(LOOK) {
            Ok(judged) => break judged,
            Err(RecvTimeoutError::Timeout) => (),
            Err(RecvTimeoutError::Disconnected) => {
                resume_unwind(thread.join().expect_err("the thread sends a result"));
            }
        }
        if limit::is_over(until) {
            let grace = request.options.time.map_or(10 * GRACE, |time| GRACE.max(time / 30));
            end.get_or_insert(Instant::now() + grace);
        } else if let Some(Err(why)) = request.memory.as_ref().map(|is_enough| is_enough()) {
            limit::give_up();
            (full, end) = (Some(why), Some(Instant::now()));
        }
        if end.is_some_and(|end| Instant::now() >= end) {
            let known = known.lock().expect("nobody panics with the lock").take();
            break known.ok_or_else(|| unread(&request, full.as_deref()));
        }
    };
    judged.map(|judgement| advised(judgement, &request, full, until))
}

/// Guards the files before a judgement, and names them after it.
fn whole(task: &Task<'_>, judge: impl FnOnce(&Task<'_>) -> Judged) -> Judged {
    let Outputs { svg, html, edn } = &task.request.options.outputs;
    if let Some(file) = [svg, html, edn].into_iter().flatten().find(|it| task.files.has(it)) {
        let reason = "this is the history: name another file for the output".to_owned();
        return Err(ImportError { file: file.clone(), line: 0, reason }.into());
    }
    let mut judgement = judge(task)?;
    let blamed = judgement.models.iter().flat_map(|it| &it.core).map(|call| call.process);
    judgement.notes.extend(task.files.homes_of(&blamed.collect()));
    Ok(judgement)
}

const MORE_MEMORY: &str = "`--memory` gives more";

/// A limit is reached while the history is read.
fn unread(request: &Request, full: Option<&str>) -> JudgeError {
    let (file, seconds) =
        (request.files[0].clone(), request.options.time.map_or(0, |it| it.as_secs()));
    let Some(why) = full else { return JudgeError::OutOfTime { file, seconds } };
    let reason = format!("the memory ran out while the file was read: {why}; {MORE_MEMORY}");
    ImportError { file, line: 0, reason }.into()
}

fn advised(
    mut judgement: Judgement,
    request: &Request,
    full: Option<String>,
    until: Option<Instant>,
) -> Judgement {
    let models = judgement.models.iter().map(|it| it.verdict.word());
    if !models.chain(judgement.numbers.iter().map(|it| it.amount.word())).any(|it| it == "unknown")
    {
        return judgement;
    }
    let advice = if let Some(why) = full {
        for result in judgement.models.iter_mut().filter(|it| it.verdict.word() == "unknown") {
            result.verdict = Verdict::unknown("the memory ran out before there was a verdict");
        }
        format!("The process stopped because {why}: {MORE_MEMORY}.")
    } else if until.is_some_and(|until| Instant::now() >= until) {
        "More time may give a verdict: `--timeout SECONDS`, or 0 for no limit.".to_owned()
    } else if request.options.budget != UNLIMITED {
        "More steps may give a verdict: a greater `--budget`, or none.".to_owned()
    } else {
        return judgement;
    };
    judgement.notes.push(advice);
    judgement
}
