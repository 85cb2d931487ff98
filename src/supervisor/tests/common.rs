//! Programs for tests, and how they are run.

use seedbed_supervisor::{Failure, Launch, Output, Process, Rules};

use crate::profile::{Engine, confine};

pub const MS: u64 = 1_000_000;

pub fn shell(script: &str) -> Launch {
    let mut launch = Launch::new("sh", "/");
    launch.arguments = vec!["-c".into(), script.into()];
    launch
}

/// A program that runs the current test again, in which this call runs `main` and exits.
pub fn guest(main: fn()) -> Launch {
    if std::env::var_os("GUEST").is_some() {
        main();
        std::process::exit(0);
    }
    let test = std::thread::current().name().unwrap().to_owned();
    let mut launch = Launch::new(std::env::current_exe().unwrap(), "/");
    launch.arguments =
        [&test, "--exact", "--include-ignored", "--nocapture", "--quiet"].map(String::from).into();
    launch.environment = vec![("GUEST".into(), "1".into())];
    launch
}

/// The steps of a program that is woken on time, and must exit with status 0.
pub fn run(launch: &Launch) -> Vec<Output> {
    let mut process = Process::spawn(launch).unwrap();
    let mut outputs = vec![process.step(0, None)];
    while let Some(wake) = outputs.last().unwrap().wake {
        assert!(outputs.len() < 10_000, "it does not end");
        outputs.push(process.step(wake, None));
    }
    assert_eq!(outputs.last().unwrap().failure, Some(Failure::Exited(0)), "{outputs:?}");
    outputs
}

/// A copy of `launch` for each revision of the rules.
pub fn under_all_rules(launch: &Launch) -> [Launch; 6] {
    [Rules::V1, Rules::V2, Rules::V3, Rules::V4, Rules::V5, Rules::V6].map(|rules| {
        let mut launch = launch.clone();
        launch.rules = rules;
        launch
    })
}

/// Runs a program that asserts what it sees, under each revision of the rules.
pub fn check(launch: &Launch) {
    under_all_rules(launch).iter().for_each(|launch| drop(run(launch)));
}

pub fn lines(launch: &Launch) -> Vec<String> {
    run(launch).into_iter().flat_map(|output| output.stdout).collect()
}

/// Runs `work` on a thread that has the restrictions of `engine`.
pub fn inside<T: Send>(engine: Engine, work: impl FnOnce() -> T + Send) -> T {
    let confined = || {
        confine(engine);
        work()
    };
    std::thread::scope(|scope| scope.spawn(confined).join().unwrap())
}
