//! The entry of a cluster or of a crash test in the JUnit file.

use std::panic::Location;
use std::time::Instant;

use seedbed_libtest::junit::{self, TestCase};
use seedbed_libtest::{annotation, package};

use crate::failure;

/// A test case that has begun.
pub(crate) struct Case {
    id: u64,
    name: String,
    began: Instant,
}

impl Case {
    pub fn begin(name: String) -> Case {
        Case { id: junit::begin(&name), name, began: Instant::now() }
    }

    pub fn end(self, failure: Option<String>) {
        let name = self.name;
        let seconds = self.began.elapsed().as_secs_f64();
        junit::end(self.id, &TestCase { name, failure, seconds });
    }

    /// Ends the case as a failure with the message `text`, and fails the test.
    #[track_caller]
    pub fn fail(self, text: &str) -> ! {
        self.end(Some(text.to_owned()));
        annotation::announce(&package::test_name().unwrap_or_default(), text, Location::caller());
        panic!("\n{text}\n")
    }

    /// Fails the test, because it can't be run for this `reason`, which may quote a log.
    #[track_caller]
    pub fn refuse(self, reason: &str) -> ! {
        self.fail(
            &Vec::from_iter(reason.lines().map(|line| failure::text(line, &[], &[]))).join("\n"),
        )
    }
}
