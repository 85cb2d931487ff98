//! The results of test cases in the formats of CI systems.

use seedbed_libtest::{annotation, junit};

use super::TestCase;

/// Formats the failed test cases as GitHub Actions workflow commands, one per line.
pub fn annotations(cases: &[TestCase]) -> String {
    let failed = cases.iter().filter_map(|case| Some((&case.name, case.failure.as_ref()?)));
    failed.map(|(name, text)| annotation::command(&[("title", name)], text)).collect()
}

/// Formats test cases as a standalone JUnit XML document.
pub fn junit(cases: &[TestCase]) -> String {
    junit::standalone(&Vec::from_iter(cases.iter().cloned().map(TestCase::for_junit)))
}

impl TestCase {
    pub(super) fn for_junit(self) -> junit::TestCase {
        let TestCase { name, failure, seconds } = self;
        junit::TestCase { name, failure, seconds }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_are_announced() {
        let passed = TestCase { name: "a/b check".to_owned(), failure: None, seconds: 0.5 };
        let failure = Some("a/c: 1 < 2 & \"so\"\n  trace: x, 100%".to_owned());
        let failed = TestCase { name: "a/c simulate".to_owned(), failure, seconds: 0.25 };
        let expected = "::error title=a/c simulate::a/c: 1 < 2 & \"so\"%0A  trace: x, 100%25\n";
        assert_eq!(annotations(&[passed, failed]), expected);
    }
}
