//! The files and the ports that several tests of one process use.
#![cfg_attr(not(supervised), allow(dead_code))]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

/// Something by which one test can disturb another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Resource {
    /// The file or the directory at this path, as the program sees it.
    File(PathBuf),
    /// The port of TCP or UDP with this number.
    Port(u16),
}

/// How one resource has been used.
struct Use {
    /// The first test that has used the resource, by the number of its thread.
    first_test: u32,
    has_other_test: bool,
    /// Whether any test may have written the file, or has tried to bind the port.
    is_changed: bool,
}

/// A record of the resources that the tests of a program use. Each thread that the harness starts
/// is a test, together with all threads and processes that descend from it.
#[derive(Clone, Default)]
pub struct Resources(Rc<RefCell<BTreeMap<Resource, Use>>>);

impl Resources {
    /// Notes that `test` uses `resource`, and whether that `is_change`.
    pub(crate) fn note(&self, resource: Resource, test: u32, is_change: bool) {
        let mut all = self.0.borrow_mut();
        let first = Use { first_test: test, has_other_test: false, is_changed: false };
        let known = all.entry(resource).or_insert(first);
        known.has_other_test |= known.first_test != test;
        known.is_changed |= is_change;
    }

    /// The resources that several tests have used, and that one of them has changed.
    pub fn shared(&self) -> Vec<Resource> {
        let all = self.0.borrow();
        let shared = all.iter().filter(|(_, known)| known.has_other_test && known.is_changed);
        shared.map(|(resource, _)| resource.clone()).collect()
    }
}
