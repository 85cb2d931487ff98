//! Logs have no colour codes.
#![cfg(target_os = "linux")]

use seedbed_cluster::{CrashTest, Program, Server};

use crate::service::{PORT, serve, short};

const COLOURED: &str = "\x1b[32mINFO\x1b[0m is \x1b[1mopen\x1b[0m";
const PLAIN: &str = "INFO is open";

#[test]
fn readiness_is_matched_with_and_without_colours() {
    for awaited in [PLAIN, COLOURED] {
        let program = Program::new(async |node| {
            println!("{COLOURED}");
            serve(node, str::to_owned).await;
        });
        let report = short()
            .preemptions(false)
            .server(Server::new(["s1"], program).port(PORT).ready_log(awaited))
            .clients(1, async |mut client| assert!(client.next().await.is_none(), "it is ready"))
            .simulate(0..1);
        report.assert_panics("it is ready");
    }
}

#[test]
#[should_panic = "INFO is open"]
fn a_failure_shows_the_plain_line() {
    short()
        .preemptions(false)
        .servers(["s1"], PORT, async |_| println!("{COLOURED}"))
        .clients(1, async |_| {})
        .simulate(0..1)
        .assert_holds();
}

#[test]
fn the_output_of_a_check_has_the_plain_line() {
    let check = |_| assert!(!std::fs::read("file").is_ok_and(|it| it.is_empty()), "{COLOURED}");
    CrashTest::new(|_| std::fs::write("file", "x"), check).without_power_loss().assert_fails(PLAIN);
}
