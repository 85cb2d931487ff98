//! Which tests run on a platform without the supervisor.

use libtest_mimic::{Completion, Trial};

const HAS_SUPERVISOR: bool = cfg!(target_os = "linux");

/// The tests that need no supervisor.
const PORTABLE: [&str; 1] = ["real_time_gives_the_same_verdicts"];

/// The test itself if it can run here, and otherwise one that is ignored with the reason.
pub fn adapt(trial: Trial) -> Trial {
    if HAS_SUPERVISOR || PORTABLE.contains(&trial.name()) {
        return trial;
    }
    Trial::ignorable_test(trial.name(), || Ok(Completion::ignored_with("needs Linux")))
}

/// Stands for the tests of `other_machines`, which compile only with the supervisor.
#[cfg(not(target_os = "linux"))]
pub fn uncompiled() -> Vec<Trial> {
    vec![Trial::test("all_tests_of_other_machines", || Err("there is no supervisor".into()))]
}
