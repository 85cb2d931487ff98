//! The threads and processes of a program, by their virtual ids, and the tree that they form.

mod threads;

use std::collections::BTreeMap;

use super::process::Process;
use super::thread::{Event, Id, Thread, Wait};
pub(super) use threads::Threads;

/// The id of the process that orphans see as their parent.
pub(super) const INIT: Id = 1;

/// A process that has ended, and for which its parent has not waited.
#[derive(Clone, Copy)]
pub(super) struct Zombie {
    pub id: Id,
    pub parent: Id,
    pub group: Id,
    /// The wait status with which the process has ended.
    pub status: i32,
}

/// The threads, the processes and the zombies of one program.
pub(super) struct Tasks {
    pub threads: Threads,
    pub processes: BTreeMap<Id, Process>,
    pub zombies: Vec<Zombie>,
    /// The id of the program's first process, whose end is the program's end.
    pub root: Id,
    /// The id of the newest thread.
    pub last_id: Id,
}

impl Tasks {
    /// The tasks of a program whose first process, which is yet to be added, has the id `root`.
    pub fn new(root: Id) -> Self {
        let (threads, processes, zombies) = Default::default();
        Self { threads, processes, zombies, root, last_id: root }
    }

    /// Asserts what holds between two steps of a program that has not failed.
    pub fn assert_invariants(&self) {
        assert!(self.processes.contains_key(&self.root), "the first process has ended unnoticed");
        for id in self.threads.keys().next().into_iter().chain(self.threads.keys().next_back()) {
            assert!((self.root..=self.last_id).contains(id), "a thread's id was never given out");
        }
        for process in self.threads.processes() {
            assert!(self.processes.contains_key(process), "a thread outlives its process");
        }
        for Zombie { id, .. } in &self.zombies {
            assert!(!self.processes.contains_key(id), "a zombie is still running");
        }
    }

    pub fn threads_of(&self, process: Id) -> impl Iterator<Item = (&Id, &Thread)> {
        self.threads.of_process(process)
    }

    /// Whether `selector`, the first argument of a `kill` or `waitpid` by the process `caller`,
    /// selects `process`, which is in `group`.
    pub fn selects(&self, caller: Id, selector: Id, process: Id, group: Id) -> bool {
        match selector {
            -1 => process != caller,
            0 => group == self.processes[&caller].group,
            _ => selector == process || selector == -group,
        }
    }

    pub fn forget_threads(&mut self, process: Id) {
        for id in Vec::from_iter(self.threads_of(process).map(|(id, _)| *id)) {
            self.threads.remove(id);
        }
        self.threads.change_unindexed(&mut |thread| {
            thread.held_by.take_if(|child| *child == process);
        });
    }

    /// The nearest subreaper among the process `id` and its ancestors, or else `INIT`.
    pub fn reaper_from(&self, id: Id) -> Id {
        let mut ancestors =
            std::iter::successors(Some(id), |id| Some(self.processes.get(id)?.parent));
        let is_subreaper = |id: &Id| self.processes.get(id).is_some_and(|it| it.is_subreaper);
        ancestors.find(is_subreaper).unwrap_or(INIT)
    }

    /// Whether `parent` has a running child that `selector`, as in `waitpid`, selects.
    pub fn has_child(&self, parent: Id, selector: Id) -> bool {
        let mut children = self.processes.iter().filter(|(_, child)| child.parent == parent);
        children.any(|(id, child)| self.selects(parent, selector, *id, child.group))
    }

    /// The virtual id of the running process with the real id `real`, or 0 if there is none.
    pub fn virtual_id(&self, real: i32) -> Id {
        self.processes.iter().find(|(_, it)| it.real.as_raw() == real).map_or(0, |(id, _)| *id)
    }

    /// Whether the process `id` runs, or has ended and has not been waited for.
    pub fn exists(&self, id: Id) -> bool {
        self.processes.contains_key(&id) || self.zombies.iter().any(|zombie| zombie.id == id)
    }

    pub fn find_zombie(&self, parent: Id, selector: Id) -> Option<usize> {
        self.zombies.iter().position(|zombie| {
            zombie.parent == parent && self.selects(parent, selector, zombie.id, zombie.group)
        })
    }

    /// The number by which reports name `thread`: its place in the order of creation.
    pub fn number_of(&self, thread: Id) -> u32 {
        (thread - self.root).cast_unsigned()
    }

    /// Whether the child of a `vfork` shares its parent's memory, and so would run into the
    /// parent's breakpoints.
    pub fn has_shared_code(&self) -> bool {
        self.threads.unindexed().any(|(_, thread)| thread.held_by.is_some())
    }

    /// Whether the program has a second thread that does not merely wait for a child.
    pub fn has_contenders(&self) -> bool {
        let waits_for_child = |thread: &&Thread| {
            thread.held_by.is_some()
                || matches!(thread.waiting, Some((_, Wait { event: Event::Child(_), .. })))
        };
        self.threads.values().filter(|thread| !waits_for_child(thread)).nth(1).is_some()
    }
}
