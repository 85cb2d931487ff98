//! Lost wake-up in the shutdown of a Granian worker.
//!
//! The shutdown thread tells the serving task to stop, then takes a mutex and waits on a condition
//! variable without reading the flag that the mutex guards. If the task sets the flag and notifies
//! before the shutdown thread has the mutex, nobody is waiting yet, and the shutdown thread sleeps
//! forever. The fix waits only while the flag is unset.
//!
//! Report: <https://github.com/emmett-framework/granian/issues/900>
//! Fix: <https://github.com/emmett-framework/granian/pull/901>

use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;

#[derive(Default)]
struct Completion {
    has_stopped: Mutex<bool>,
    changed: Condvar,
}

fn serve(stop: &mpsc::Receiver<()>, completion: &Completion) {
    stop.recv().unwrap();

    let mut has_stopped = completion.has_stopped.lock().unwrap();
    *has_stopped = true;
    completion.changed.notify_one();
}

fn shut_down(stop: &mpsc::Sender<()>, completion: &Completion, is_fixed: bool) {
    stop.send(()).unwrap();

    // The serving task can finish and notify before this thread has the mutex.
    let mut has_stopped = completion.has_stopped.lock().unwrap();
    if is_fixed {
        while !*has_stopped {
            has_stopped = completion.changed.wait(has_stopped).unwrap();
        }
    } else {
        drop(completion.changed.wait(has_stopped).unwrap());
    }
}

pub fn round(is_fixed: bool) {
    let completion = Arc::new(Completion::default());
    let (stop_sender, stop_receiver) = mpsc::channel();
    let (signal_sender, signal_receiver) = mpsc::channel();

    let server = thread::spawn({
        let completion = Arc::clone(&completion);
        move || serve(&stop_receiver, &completion)
    });
    let shutdown = thread::spawn(move || {
        signal_receiver.recv().unwrap();
        shut_down(&stop_sender, &completion, is_fixed);
    });

    // The worker receives its termination signal.
    signal_sender.send(()).unwrap();
    server.join().unwrap();
    shutdown.join().unwrap();
}
