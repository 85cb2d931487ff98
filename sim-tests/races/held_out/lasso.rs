//! Threads that intern the same string get different keys.
//!
//! lasso 0.4.1, fixed in 0.5.0: <https://github.com/Kixiron/lasso/commit/8330653>

use std::thread;

fn round() {
    let interner: lasso::ThreadedRodeo = lasso::ThreadedRodeo::new();
    let keys = thread::scope(|scope| {
        let users = [0; 2].map(|_| scope.spawn(|| interner.get_or_intern("word")));
        users.map(|user| user.join().unwrap())
    });
    assert_eq!(keys, [interner.get_or_intern("word"); 2], "a string has two keys");
}

tests!(threads);
