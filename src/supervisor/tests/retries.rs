//! A loop on a refused system call fails, unless it makes progress.

use std::io::IoSliceMut;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use rustix::io::{Errno, ReadWriteFlags, preadv2};
use seedbed_supervisor::{Failure, Launch, Process, Rules};

use crate::common::{guest, run};

/// More refusals than a thread may have without progress.
const ROUNDS: usize = 5_100;

fn probe() {
    let buffers = &mut [IoSliceMut::new(&mut [])];
    assert_eq!(preadv2(std::io::stdin(), buffers, 0, ReadWriteFlags::NOWAIT), Err(Errno::NOSYS));
}

fn launch(rules: Rules, main: fn()) -> Launch {
    let mut launch = guest(main);
    (launch.rules, launch.cpu_max) = (rules, Duration::from_secs(600));
    launch
}

#[test]
fn a_loop_that_only_logs_ends_after_a_fixed_number_of_refusals() {
    let launch = launch(Rules::V5, || {
        loop {
            probe();
            eprintln!("again");
        }
    });
    let output = Process::spawn(&launch).unwrap().step(0, None);
    assert_eq!(output.failure, Some(Failure::RetryLoop("preadv2")));
    assert!(output.failure.unwrap().is_supervisor_limit());
    assert_eq!(output.stderr.lines().count(), 4_999);
}

#[test]
fn a_loop_that_falls_back_answers_or_waits_goes_on() {
    run(&launch(Rules::V5, || {
        let file = std::fs::File::open("/dev/null").unwrap();
        let kinds_of_progress: [&dyn Fn(); 3] = [
            &|| assert_eq!(file.read_at(&mut [0], 0).unwrap(), 0),
            &|| println!("an answer"),
            &|| std::thread::sleep(Duration::from_secs(1)),
        ];
        for progress in kinds_of_progress {
            for _ in 0..ROUNDS / 10 {
                (0..10).for_each(|_| probe());
                progress();
            }
        }
    }));
}

#[test]
fn earlier_rules_count_no_refusals() {
    run(&launch(Rules::V4, || (0..ROUNDS).for_each(|_| probe())));
}
