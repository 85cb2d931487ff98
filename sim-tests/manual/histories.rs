//! The example of `docs/histories/formats.md`: recording the calls of threads, and checking the
//! history. Also the sample of `docs/histories/first-history.md`.

use std::error::Error;
use std::fs::File;
use std::path::Path;

use seedbed::judge::history::Recorder;
use seedbed::judge::history::export::to_json_lines;
use seedbed::judge::object::mutex::{Mutex, Op, Ret};

fn record_threads(file: &Path) -> Result<(), Box<dyn Error>> {
    let lock = std::sync::Mutex::new(());
    let recorder = std::sync::Mutex::new(Recorder::default());
    std::thread::scope(|scope| {
        for process in 0..3 {
            let (lock, recorder) = (&lock, &recorder);
            scope.spawn(move || {
                let events = || recorder.lock().unwrap();
                events().invoke(process, Op::Lock(process), None).unwrap();
                let guard = lock.lock().unwrap();
                events().returns(process, Some(Ret::Done), None).unwrap();
                events().invoke(process, Op::Unlock(process), None).unwrap();
                drop(guard);
                events().returns(process, Some(Ret::Done), None).unwrap();
            });
        }
    });
    let history = recorder.into_inner().unwrap().finish()?;
    to_json_lines::<Mutex>(&history, &mut File::create(file)?)?;
    Ok(())
}

#[test]
fn the_recorded_history_of_a_mutex_is_linearizable() {
    use seedbed::judge::{BUDGET, judge_file};

    let file = tempfile::NamedTempFile::new().unwrap();
    record_threads(file.path()).unwrap();
    let judgement = judge_file(file.path(), "mutex", &["linearizable"], None, BUDGET).unwrap();
    assert_eq!(judgement.operations, 6);
    assert_eq!(judgement.exit_status(), 0, "{judgement}");
}

/// A reader without a clone copies the sample from the page.
#[test]
fn the_guide_shows_the_whole_sample_that_it_checks() {
    let sample = include_str!("../../examples/histories/timeout.jsonl");
    let page = include_str!("../../docs/histories/first-history.md");
    assert!(page.contains(&format!("```json\n{sample}```")));
}
