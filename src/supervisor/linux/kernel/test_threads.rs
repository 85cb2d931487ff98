//! The threads of a test binary: that of its harness, and those of each test.

use super::Kernel;
use super::thread::Id;
use crate::resources::Resource;

impl Kernel {
    /// Whether the thread `id` only starts tests and waits for them.
    pub(super) fn is_harness_thread(&self, id: Id) -> bool {
        id == self.tasks.root && self.devices.test.is_some_and(|test| test.has_harness_thread)
    }

    /// The test of the new thread `child`, which the thread `parent` has started.
    pub(super) fn test_of_child(&self, parent: Id, child: Id) -> Option<u32> {
        if self.is_harness_thread(parent) {
            return Some(self.tasks.number_of(child));
        }
        self.tasks.threads.get(&parent)?.test
    }

    /// Notes that the test of the thread `id` uses `resource`, and whether that `is_change`.
    pub(super) fn note_use(&self, id: Id, resource: Resource, is_change: bool) {
        if let Some(resources) = &self.devices.resources
            && let Some(test) = self.tasks.threads.get(&id).and_then(|thread| thread.test)
        {
            resources.note(resource, test, is_change);
        }
    }
}
