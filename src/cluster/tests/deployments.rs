//! Start order, setups, workers, joins, upgrades, lost servers and the date.
#![cfg(target_os = "linux")]

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, fs};

use seedbed_cluster::{
    Client, Cluster, CustomFault, Fault, Leader, Node, OnExit, Program, Server, Target, Verdict,
    property,
};
use tokio::time::sleep;

use crate::service::{PORT, ask, ask_at, count, serve, short};

const SECOND: Duration = Duration::from_secs(1);

fn quick() -> Cluster {
    short().preemptions(false)
}

async fn echo(node: Node) {
    serve(node, str::to_owned).await;
}

async fn ping(mut client: Client) {
    while let Some(step) = client.next().await {
        if ask("").await.is_some() {
            step.ok();
        }
    }
}

async fn ping_s2_or_s1(mut client: Client) {
    while let Some(step) = client.next().await {
        if ask_at("s2", "").await.is_some() || ask("").await.is_some() {
            step.ok();
        }
    }
}

fn with_echo() -> Cluster {
    quick().servers(["s1"], PORT, echo).clients(1, ping)
}

/// A database that listens at once, but serves only after a second.
async fn database(node: Node) {
    static IS_OPEN: AtomicBool = AtomicBool::new(false);
    tokio::spawn(async {
        sleep(SECOND).await;
        IS_OPEN.store(true, SeqCst);
        println!("db is open");
    });
    serve(node, |_| IS_OPEN.load(SeqCst).to_string()).await;
}

/// An application that exits unless its database serves.
async fn application(node: Node) -> Result<(), &'static str> {
    ask_at("db", "").await.filter(|it| it == "true").ok_or("there is no database")?;
    echo(node).await;
    Ok(())
}

fn unordered() -> Cluster {
    quick().servers(["db"], PORT, database).servers(["s1"], PORT, application).clients(1, ping)
}

#[test]
#[should_panic = "s1 never gets ready"]
fn an_application_fails_before_its_database() {
    unordered().simulate(0..1).assert_holds();
}

#[test]
fn an_application_waits_for_its_database_or_is_restarted() {
    let database = Server::new(["db"], Program::new(database)).port(PORT).ready_log("is open");
    let application = Server::new(["s1"], Program::new(application)).port(PORT).after(["db"]);
    quick().server(database).server(application).clients(1, ping).simulate(0..2).assert_holds();
    unordered().restart_after_exit().simulate(0..2).assert_holds();
}

#[test]
#[should_panic = "within 3 s, in 3 starts"]
fn restarts_gain_no_time_to_get_ready() {
    let server = Server::new(["s1"], Program::blocking(drop)).port(PORT).ready_timeout(3 * SECOND);
    quick().server(server).clients(1, ping).restart_after_exit().simulate(0..1).assert_holds();
}

#[test]
fn files_variables_a_setup_and_a_migration_precede_the_load() {
    let setup = |_| fs::write("count", fs::read_to_string("s1.txt")? + &env::var("MORE").unwrap());
    let server = Server::new(["s1"], Program::new(async |node| serve(node, |_| count(true)).await));
    let server = server.port(PORT).file("{name}.txt", "1234").env("MORE", "{name}");
    quick()
        .server(server.setup(Program::blocking(setup)))
        .before_load(Program::new(async |_| assert_eq!(ask("").await.unwrap(), "7")))
        .clients(1, async |client| {
            assert_eq!(ask("").await.unwrap(), "8");
            ping(client).await;
        })
        .simulate(0..2)
        .assert_holds();
}

#[test]
#[should_panic = "the setup of worker panics at"]
fn a_setup_that_panics_ends_the_test() {
    let setup = Program::blocking(|_| drop(std::thread::spawn(|| panic!("unseen")).join()));
    let worker = Server::new(["worker"], Program::new(echo)).setup(setup);
    with_echo().server(worker).simulate(0..1).assert_holds();
}

#[test]
#[should_panic = "before-load panics at"]
fn a_migration_that_panics_is_a_violation() {
    let migration = Program::blocking(|node| assert_eq!(node.name(), ""));
    with_echo().before_load(migration).simulate(0..1).assert_holds();
}

#[test]
fn a_worker_without_a_port_is_crashed_and_stopped() {
    for fault in [Fault::Crash, Fault::Stop] {
        let cluster = |may_restart: bool| {
            let worker = async move |_| {
                assert!(count(true) == "1" || may_restart, "it restarts");
                std::future::pending::<()>().await;
            };
            with_echo().servers(["worker"], 0, worker).spare("s1").faults([fault, Fault::Pause])
        };
        cluster(true).simulate(0..2).assert_holds();
        cluster(false).simulate(0..2).assert_panics("it restarts");
    }
}

#[test]
fn a_server_joins_during_the_load() {
    let late = |program| Server::new(["late"], program).port(PORT).joins_at(SECOND);
    let watch = async |client| {
        let begin = Instant::now();
        while ask_at("late", "").await.is_none() {
            sleep(SECOND / 10).await;
        }
        assert!(begin.elapsed() > SECOND);
        ping(client).await;
    };
    let cluster = with_echo().server(late(Program::new(echo))).clients(1, watch);
    cluster.faults([Fault::Crash, Fault::Stop]).simulate(0..3).assert_holds();
    let cluster = with_echo().server(late(Program::blocking(|_| std::thread::park())));
    cluster.simulate(0..1).assert_violated(property::SERVERS_GET_READY);
    let cluster = with_echo().server(late(Program::blocking(drop)));
    cluster.simulate(0..1).assert_violated(property::NODES_KEEP_RUNNING);
    let cluster = with_echo().server(late(Program::blocking(drop)).on_exit(OnExit::StayDown));
    cluster.simulate(0..1).assert_violated(property::SERVERS_GET_READY);
}

#[test]
#[ignore = "slow"]
fn stops_upgrades_and_joins_may_overlap_with_other_faults() {
    let late = Server::new(["s2"], Program::new(echo)).port(PORT).joins_at(SECOND / 2);
    let cluster = quick().servers(["s1"], PORT, echo).server(late.upgrade(Program::new(echo)));
    let cluster = cluster.clients(1, ping_s2_or_s1).fault_interval(SECOND / 10);
    let faults = [Fault::Stop, Fault::Pause, Fault::Crash, Fault::PowerLoss, Fault::Partition];
    cluster.faults(faults).simulate(0..40).assert_holds();
}

/// A server that writes the file of its `version`, and knows those from `oldest` to its own.
fn version(version: u8, oldest: u8) -> Program {
    Program::new(async move |node| {
        let stored = fs::read("format").map_or(version, |bytes| bytes[0]);
        assert!((oldest..=version).contains(&stored), "the format is unknown");
        fs::write("format", [version]).unwrap();
        echo(node).await;
    })
}

#[test]
fn a_server_restarts_into_its_upgrade() {
    let cluster = |oldest| {
        let server = Server::new(["s1"], version(1, 1)).port(PORT).upgrade(version(2, oldest));
        quick().server(server).clients(1, ping)
    };
    assert_eq!(cluster(2).simulate(0..1).verdict(), Verdict::Vacuous);
    cluster(1).faults([Fault::Stop]).simulate(0..2).assert_holds();
    cluster(2).faults([Fault::Stop]).simulate(0..2).assert_panics("the format is unknown");
}

async fn listen_and_never_answer(node: Node) {
    let _listener = std::net::TcpListener::bind(node.listen_address()).unwrap();
    std::future::pending().await
}

#[test]
fn an_upgrade_that_never_serves_is_no_pass() {
    let mut reports = Vec::new();
    for is_working in [false, true] {
        let cluster = || {
            let new =
                if is_working { Program::new(echo) } else { Program::new(listen_and_never_answer) };
            let server = Server::new(["s2"], Program::new(echo)).port(PORT).upgrade(new);
            quick().servers(["s1"], PORT, echo).server(server)
        };
        let scripted = cluster().script(async |script| {
            ask_at("s2", "").await.unwrap();
            script.crash("s2");
            script.start("s2");
            tokio::time::sleep(SECOND).await;
            ask_at("s2", "").await;
            // An answer of the new version still counts after its next restart.
            script.crash("s2");
            script.start("s2");
            ask_at("s1", "").await.unwrap();
        });
        let loaded = cluster().clients(1, ping_s2_or_s1).faults([Fault::Stop]).spare("s1");
        reports.extend([scripted.simulate(0..1), loaded.simulate(0..2)].map(|it| (is_working, it)));
    }
    for (is_working, report) in reports {
        let expected = if is_working { Verdict::Holds } else { Verdict::Vacuous };
        assert_eq!(report.verdict(), expected, "{report}");
        assert!(is_working || report.to_string().contains("`upgrade` of s2"), "{report}");
    }
}

/// Three servers that crash one at a time, and a client that tries the `known` ones.
fn replicated(known: &'static [&str]) -> Cluster {
    let client = async move |mut client: Client| {
        while let Some(step) = client.next().await {
            for host in known {
                if ask_at(host, "").await.is_some() {
                    step.ok();
                    break;
                }
            }
        }
    };
    let cluster = quick().servers(["s1", "s2", "s3"], PORT, echo).clients(1, client);
    cluster.faults([Fault::Crash, Fault::PowerLoss]).fault_targets([Target::One])
}

#[test]
#[ignore = "slow"]
fn a_client_must_fail_over_from_servers_that_may_stay_down() {
    replicated(&["s3"]).simulate(0..4).assert_holds();
    replicated(&["s3"]).may_stay_down(1).simulate(0..4).assert_violated(property::SERVES_CALLS);
    let two = || replicated(&["s1", "s2"]);
    two().may_stay_down(1).simulate(0..12).assert_holds();
    two().may_stay_down(2).simulate(0..60).assert_violated(property::SERVES_CALLS);
    assert_eq!(two().may_stay_down(1).simulate(0..3).verdict(), Verdict::Vacuous);
}

#[test]
#[should_panic = "the only fault is the absence of s1"]
fn a_served_client_does_not_excuse_one_without_failover() {
    replicated(&["s2"]).clients(1, ping).may_stay_down(1).simulate(0..1).assert_holds();
}

#[test]
fn stops_are_aimed_at_the_leader() {
    let cluster = |text| {
        let server = async |node: Node| {
            assert!(count(true) == "1" || node.index() == 1, "a follower restarts");
            println!("{}", ["follows", "leads"][node.index()]);
            echo(node).await;
        };
        let cluster = quick().servers(["s1", "s2"], PORT, server).clients(1, ping);
        cluster.faults([Fault::Stop]).leader(Leader::log(text).share(1.0)).simulate(0..3)
    };
    cluster("leads").assert_holds();
    cluster("follows").assert_panics("a follower restarts");
    assert_eq!(cluster("rules").verdict(), Verdict::Vacuous);
}

/// A client whose steps are ok only in the first minute of 2030.
fn dated() -> Cluster {
    quick().servers(["s1"], PORT, echo).clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            let minute = UNIX_EPOCH.elapsed().unwrap().as_secs() / 60;
            if ask("").await.is_some() && minute == 1_893_456_000 / 60 {
                step.ok();
            }
        }
    })
}

#[test]
fn the_date_can_be_set_and_is_named_if_all_steps_fail() {
    dated().date("2030-01-01").simulate(0..1).assert_holds();
    dated().date_at(UNIX_EPOCH + 1_893_456_000 * SECOND).simulate(0..1).assert_holds();
    let report = dated().simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Vacuous);
    assert!(report.to_string().contains("The nodes' date is 2023-11-14T22:13:20Z"), "{report}");
}

#[test]
fn seeds_can_be_fixed() {
    let failing =
        Cluster::blocking_single(|| assert!(fs::exists("x").unwrap())).simulate_seeds([0]);
    assert_eq!(failing.verdict(), Verdict::Violated(property::NO_NODE_PANICS.into()));
    assert_eq!(with_echo().simulate_seeds([]).verdict(), Verdict::Incomplete);
    let report = with_echo().simulate_seeds([1684, 5]);
    assert!(report.to_string().contains("in 2 runs of the seeds [1684, 5]"), "{report}");
}

#[test]
fn no_variable_replaces_fixed_seeds() {
    let mut test = std::process::Command::new(env::current_exe().unwrap());
    test.arg("seeds_can_be_fixed").env("SEEDBED_SEEDS", "7..8").env("SEEDBED_FOR", "1ms");
    let printed = String::from_utf8(test.output().unwrap().stdout).unwrap();
    assert!(printed.contains("ok. 1 passed"), "{printed}");
}

#[test]
fn a_budget_of_time_runs_at_least_one_seed() {
    with_echo().simulate_for(Duration::ZERO).assert_holds();
}

#[test]
fn a_power_loss_covers_any_number_of_files_in_shared_memory() {
    let cluster = quick().servers(["s1"], PORT, async |node| {
        (0..20).for_each(|number| fs::write(format!("/dev/shm/{number}"), "x").unwrap());
        echo(node).await;
    });
    let report = cluster.clients(1, ping).faults([Fault::PowerLoss]).simulate(0..1);
    assert!(!report.to_string().contains("does not cover"), "{report}");
    report.assert_holds();
}

#[test]
#[ignore = "slow"]
fn one_custom_fault_is_no_evidence_of_another() {
    let run = |command| {
        let cluster = quick().servers(["s1"], PORT, echo).clients(1, ping).faults([Fault::Stop]);
        cluster.custom_fault(CustomFault::command("compact", command)).simulate(0..4)
    };
    run("true").assert_holds();
    let report = run("false");
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
    assert!(report.to_string().contains("`compact` never takes effect"), "{report}");
}

#[test]
#[ignore = "slow"]
fn an_upgrade_in_a_crash_loop_is_no_pass() {
    let failing = Program::blocking(|node| {
        let _listener = std::net::TcpListener::bind(node.listen_address());
        std::thread::sleep(SECOND / 3);
        Err::<(), _>("the format is unknown")
    });
    let server = Server::new(["s2"], Program::new(echo)).port(PORT).on_exit(OnExit::Restart);
    let cluster = with_echo().server(server.upgrade(failing)).spare("s1").recovery(5 * SECOND);
    let report = cluster.faults([Fault::Stop]).simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
    let text = report.to_string();
    assert!(text.contains("s2 ends in a crash loop") && !text.contains("comes back"), "{text}");
}

#[test]
#[ignore = "slow"]
fn an_upgrade_that_keeps_exiting_without_an_error_is_no_pass() {
    let exiting = Program::blocking(|node| {
        let _listener = std::net::TcpListener::bind(node.listen_address());
        std::thread::sleep(SECOND / 3);
    });
    let server = Server::new(["s2"], Program::new(echo)).port(PORT).on_exit(OnExit::Restart);
    let cluster = with_echo().server(server.upgrade(exiting)).spare("s1");
    let report = cluster.faults([Fault::Stop]).simulate(0..6);
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
}

#[test]
fn a_pass_names_a_new_server_that_no_call_reaches() {
    let late = Server::new(["late"], Program::new(echo)).port(PORT).joins_at(SECOND);
    let report = with_echo().server(late).simulate(0..1);
    assert!(report.to_string().contains("no successful call has reached late"), "{report}");
    report.assert_holds();
}

#[test]
#[should_panic = "The nodes' date is"]
fn steps_that_fail_before_any_packet_get_the_hint_on_the_date() {
    let cluster = quick().blocking_clients(1, |steps| steps.for_each(|it| it.fail("too early")));
    cluster.simulate(0..1).assert_holds();
}
