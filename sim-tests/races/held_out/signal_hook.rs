//! An iterator over signals panics when another thread closes it.
//!
//! signal-hook 0.3.16, fixed in 0.3.17: <https://github.com/vorner/signal-hook/commit/c6623ce>

use std::thread;

use signal_hook::consts::SIGUSR1;
use signal_hook::iterator::Signals;

fn round() {
    let mut signals = Signals::new([SIGUSR1]).unwrap();
    let handle = signals.handle();
    let listener = thread::spawn(move || signals.forever().count());
    handle.close();
    assert_eq!(listener.join().unwrap(), 0, "a signal arrives that nobody has sent");
}

tests!(threads);
