//! Random calls, one after the other, with a planted violation.

use crate::random::TestRng;

/// What really happened in a call.
#[derive(Clone, Debug)]
pub enum Call {
    Get {
        found: Option<String>,
    },
    Put {
        value: String,
        previous: Option<String>,
    },
    Cas {
        from: String,
        to: String,
        swapped: bool,
    },
    /// A read that misses the last write. Its record also has the value that the test expected.
    Lost {
        expected: String,
        initial: Option<&'static str>,
    },
    /// A read without a response.
    TimedOut,
    Acquire {
        granted: bool,
    },
    Release,
}

/// Calls on one key. Only the last read is wrong, and it is the only call that shows a violation.
/// `old` is the value before the last update.
pub fn of_store(rng: &mut TestRng, old: String) -> Vec<Call> {
    let mut calls = vec![Call::Get { found: None }];
    let mut state: Option<String> = None;
    for n in 0..2 + rng.below(6) {
        let value = format!("v{n}");
        calls.push(match (rng.below(5), state.clone()) {
            (0, _) | (_, None) => Call::Put { previous: state.replace(value.clone()), value },
            (1, Some(from)) => {
                state = Some(value.clone());
                Call::Cas { from, to: value, swapped: true }
            }
            (2, _) => Call::Cas { from: "other".to_owned(), to: value, swapped: false },
            (3, _) => Call::TimedOut,
            (_, found) => Call::Get { found },
        });
    }
    let new = "new".to_owned();
    calls.push(Call::Put { value: old.clone(), previous: state });
    calls.push(Call::Get { found: Some(old.clone()) });
    let (update, found) = match rng.below(5) {
        0 => (Call::Cas { from: old.clone(), to: new, swapped: true }, Some(old)),
        1 => (Call::Cas { from: "other".to_owned(), to: new.clone(), swapped: false }, Some(new)),
        2 => (Call::Put { value: new, previous: Some(old) }, None),
        _ => (Call::Put { value: new, previous: Some(old.clone()) }, Some(old)),
    };
    calls.extend([update, Call::Get { found }]);
    calls
}

/// Calls on a store that loses every write, so that each read finds the initial value.
pub fn of_lossy_store(rng: &mut TestRng) -> Vec<Call> {
    let initial = [None, None, Some("None"), Some("init")][rng.below(4)];
    let round = |n| {
        let value = format!("v{n}");
        [
            Call::Put { value: value.clone(), previous: None },
            Call::Lost { expected: value, initial },
        ]
    };
    // The first write may be recorded without a return, and then need not take effect.
    (0..2 + rng.below(3)).flat_map(round).collect()
}

/// Calls on a mutex, which is granted twice at the end.
pub fn of_mutex() -> Vec<Call> {
    let acquire = |granted| Call::Acquire { granted };
    vec![acquire(true), acquire(false), Call::Release, acquire(true), acquire(true)]
}
