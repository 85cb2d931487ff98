//! Locks with deadlock detection, which also report their blocked calls.
//!
//! A runtime can't see a deadlock among calls into another language. So these locks maintain a
//! wait-for graph (Coffman, Elphick and Shoshani, System deadlocks, 1971). Guarantees mutual
//! exclusion, and that a call is refused if and only if its wait would close a cycle.
//!
//! Broken variants: a blocked call is not added to the graph, so no cycle is found; and a call
//! stays in the graph after it has acquired its lock, so it is reported although it runs.

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

/// A set of locks with deadlock detection. The locks are numbered from 0, and each task identifies
/// itself with a unique number.
///
/// ```
/// use models::local::watched::{Blocked, Watched};
///
/// let locks = Watched::new(2);
/// let held = locks.lock(7, 0).expect("it is free");
/// assert_eq!(locks.lock(7, 0).unwrap_err(), [Blocked { task: 7, lock: 0, holder: 7 }]);
/// drop(held);
/// assert!(locks.report().is_empty() && locks.lock(7, 0).is_ok());
/// ```
#[derive(Debug)]
#[doc(alias = "deadlock detection")]
pub struct Watched {
    locks: usize,
    table: Mutex<Table>,
    freed: Condvar,
}

#[derive(Debug)]
struct Table {
    holders: Vec<Option<usize>>,
    /// Tasks, and the locks that they wait for.
    waiting: Vec<(usize, usize)>,
}

/// A blocked call: an edge of the wait-for graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The task that made the call.
    pub task: usize,
    /// The lock that the task waits for.
    pub lock: usize,
    /// The task that holds the lock.
    pub holder: usize,
}

/// A guard, which releases its lock when it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Held<'a>(&'a Watched, usize);

impl Watched {
    /// Creates `locks` unlocked locks.
    pub fn new(locks: usize) -> Self {
        let table = Mutex::new(Table { holders: vec![None; locks], waiting: Vec::new() });
        Watched { locks, table, freed: Condvar::new() }
    }

    /// Waits for a lock.
    ///
    /// # Errors
    /// If waiting would deadlock. The error is the cycle of blocked calls, beginning with this
    /// call.
    ///
    /// # Panics
    /// If there is no such lock.
    pub fn lock(&self, task: usize, lock: usize) -> Result<Held<'_>, Vec<Blocked>> {
        assert!(lock < self.locks, "there is no lock {lock}");
        let mut table = self.table();
        while let Some(holder) = table.holders[lock] {
            let next = |last: &Blocked| table.blocked().find(|it| it.task == last.holder);
            let chain = std::iter::successors(Some(Blocked { task, lock, holder }), next);
            let chain: Vec<_> = chain.take(self.locks).collect();
            if chain.iter().any(|it| it.holder == task) {
                return Err(chain);
            }
            table.waiting.extend((!broken("watched/unlisted")).then_some((task, lock)));
            table = self.freed.wait(table).expect("nothing panics under this lock");
            table.waiting.retain(|it| it.0 != task || broken("watched/stays-listed"));
        }
        table.holders[lock] = Some(task);
        Ok(Held(self, lock))
    }

    /// The calls that are currently blocked.
    pub fn report(&self) -> Vec<Blocked> {
        self.table().blocked().collect()
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().expect("nothing panics under this lock")
    }
}

impl Table {
    fn blocked(&self) -> impl Iterator<Item = Blocked> {
        let blocked = |&(task, lock): &(usize, usize)| {
            Some(Blocked { task, lock, holder: self.holders[lock]? })
        };
        self.waiting.iter().filter_map(blocked)
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        self.0.table().holders[self.1] = None;
        self.0.freed.notify_all();
    }
}
