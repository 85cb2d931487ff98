//! Input, output, time and determinism, as the caller sees them.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use seedbed_supervisor::{Process, availability};

use crate::common::{MS, guest, lines, run, shell, under_all_rules};

#[test]
fn long_lines_are_queued_and_pass_through_pipes() {
    assert_eq!(availability(), Ok(()));
    let mut process = Process::spawn(&shell("printf a; echo b >&2; sleep 1; cat | cat")).unwrap();
    let line = "é".repeat(500_000);
    let first = process.step(0, Some(&line));
    assert_eq!((first.stdout.len(), &*first.stderr), (0, "b\n"));
    let second = process.step(first.wake.unwrap(), Some("c"));
    assert!(second.stdout == [format!("a{line}"), "c".into()]);
    assert_eq!((second.wake, second.failure), (None, None));
}

#[test]
fn threads_repeat_with_their_seed_and_differ_between_seeds() {
    let mut launch = guest(|| {
        let work = |name| {
            println!("{name}");
            thread::sleep(Duration::from_micros(RandomState::new().hash_one(0) % 9000));
            eprintln!("{:?} {} {:p}", SystemTime::now(), nix::unistd::gettid(), &name);
        };
        let workers = [0, 1, 2, 3].map(|name| thread::spawn(move || work(name)));
        workers.into_iter().for_each(|worker| worker.join().unwrap());
    });
    let first = run(&launch);
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..5).for_each(|_| assert_eq!(run(&launch), first)));
        }
    });
    let orders = (0..10).map(|seed| {
        launch.seed = seed;
        lines(&launch)
    });
    assert!(orders.collect::<BTreeSet<_>>().len() > 2);
}

#[test]
fn ids_and_random_bytes_come_from_the_seed() {
    // glibc's loader measures itself with `rdtsc`.
    let mut launch =
        shell("echo $$; od -An -N8 /dev/urandom; mktemp -u; LD_DEBUG=statistics sh -c :");
    assert_eq!(run(&launch), run(&launch));
    let first = lines(&launch);
    launch.seed = 1;
    assert_eq!(first.iter().zip(&lines(&launch)).filter(|(one, other)| one != other).count(), 3);
}

#[test]
fn one_thread_interleaves_many_programs() {
    let mut processes = [(); 30].map(|()| Process::spawn(&shell("exec cat")).unwrap());
    for round in 0..90 {
        let line = round.to_string();
        assert_eq!(processes[round % 30].step(0, Some(&line)).stdout, [line]);
    }
}

#[test]
fn an_offset_moves_only_the_wall_clock() {
    let mut process = Process::spawn(&shell("sleep 60 & while read _; do date +%s; done")).unwrap();
    let before = process.step(7000 * MS, Some(""));
    process.set_clock_offset(-5_000_000_000);
    let after = process.step(0, Some(""));
    assert_eq!([before.stdout, after.stdout], [["1700000007"], ["1700000002"]]);
    assert_eq!([before.wake, after.wake].map(|wake| wake.unwrap() / MS), [67_000; 2]);
}

#[test]
fn busy_polling_backs_off() {
    let launch = guest(|| {
        let began = Instant::now();
        while began.elapsed().as_secs() < 5 {}
        while began.elapsed().as_secs() < 10 {
            thread::yield_now();
            thread::sleep(Duration::from_millis(1));
        }
    });
    for steps in under_all_rules(&launch).map(|launch| run(&launch).len()) {
        assert!((200..320).contains(&steps), "{steps} steps");
    }
}

#[test]
fn scripts_fork_wait_and_take_signals() {
    for (script, expected) in [
        ("(exit 3); echo $? $(sh -c 'echo a')", "3 a"),
        ("yes | head -n 1", "y"),
        ("sleep 9 & kill -9 $!; wait $!; echo $?", "137"),
        ("timeout 5 sleep 99; echo $? $(date +%s)", "124 1700000005"),
        ("trap 'echo caught; exit 0' USR1; (sleep 1; kill -USR1 $$) & read _", "caught"),
        (&format!("kill -0 {} || echo unseen", std::process::id()), "unseen"),
    ] {
        for launch in under_all_rules(&shell(script)) {
            assert_eq!(lines(&launch), [expected], "{script}");
        }
    }
}
