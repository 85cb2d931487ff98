//! Divides the work of a search among its threads.

use std::time::Instant;

use crate::process;

/// Runs `work` for each worker with its number, all at the same time, and returns the results. The
/// first worker runs on this thread.
pub fn on_threads<W: Send, T: Send>(
    workers: &mut [W],
    work: impl Fn(usize, &mut W) -> T + Sync,
) -> Vec<T> {
    let mut results = Vec::from_iter(workers.iter().map(|_| None));
    let jobs = workers.iter_mut().zip(&mut results).enumerate().map(|(n, (worker, result))| {
        let work = &work;
        Box::new(move || *result = Some(work(n, worker))) as Job<'_>
    });
    run_all(jobs.collect());
    results.into_iter().flatten().collect()
}

/// The first workers, one for each `per_thread` units of some work, and at least one.
pub fn enough_for<W>(workers: &mut [W], work: usize, per_thread: usize) -> &mut [W] {
    let threads = (work / per_thread).clamp(1, workers.len());
    &mut workers[..threads]
}

type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

fn run_all(jobs: Vec<Job<'_>>) {
    let (threads, mut jobs) = (jobs.len(), jobs.into_iter());
    let first = jobs.next().expect("there is a worker");
    if threads == 1 {
        return first();
    }
    let begin = Instant::now();
    std::thread::scope(|scope| {
        let others = Vec::from_iter(jobs.map(|job| process::stack::spawn(scope, job)));
        first();
        for other in others {
            other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    });
    process::note_parallel_time(threads, begin.elapsed());
}
