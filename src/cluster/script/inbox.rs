//! The lines that the simulation sends to a script, sorted by the wait that each is for.
//!
//! No thread reads these lines all the time, since a further thread would change the runs of every
//! script. One of the threads that wait reads for all of them.

use std::collections::VecDeque;
use std::io;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use seedbed_programs::clusters::closures::Notice;

struct Inbox {
    /// The notices that have been read, and that nobody has taken yet.
    notices: VecDeque<Notice>,
    /// Whether a thread is reading the next line.
    has_reader: bool,
}

static INBOX: Mutex<Inbox> = Mutex::new(Inbox { notices: VecDeque::new(), has_reader: false });
static ARRIVAL: Condvar = Condvar::new();

fn inbox() -> MutexGuard<'static, Inbox> {
    INBOX.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Waits for the next notice of the wait with the id `wait`, or without one for the confirmation of
/// an action.
pub fn receive(wait: Option<u64>) -> Notice {
    let is_wanted = |notice: &Notice| match notice {
        Notice::Done => wait.is_none(),
        Notice::Seen { id, .. } | Notice::Timeout { id } => wait == Some(*id),
    };
    let mut state = inbox();
    loop {
        if let Some(index) = state.notices.iter().position(is_wanted) {
            return state.notices.remove(index).expect("the index is in range");
        }
        if state.has_reader {
            state = ARRIVAL.wait(state).unwrap_or_else(PoisonError::into_inner);
            continue;
        }
        state.has_reader = true;
        drop(state);
        let mut line = String::new();
        io::stdin().read_line(&mut line).expect("the script can read its input");
        state = inbox();
        state.has_reader = false;
        state.notices.push_back(serde_json::from_str(&line).expect("a notice is JSON"));
        ARRIVAL.notify_all();
    }
}
