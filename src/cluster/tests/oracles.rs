//! Each property can be violated, and a test without evidence does not pass.

use std::future::pending;
use std::io;
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use seedbed_cluster::{Client, Cluster, Fault};

use crate::service::{PORT, ask, serve, short};

/// Seed 0 needs no coverage run.
const SEED: std::ops::Range<u64> = 0..1;

fn with_server(handle: fn(&str) -> String) -> Cluster {
    short().servers(["s1"], PORT, async move |node| serve(node, handle).await)
}

fn echo() -> Cluster {
    with_server(str::to_owned)
}

/// Sends the number of each step, which is ok if it gets an answer.
async fn ask_in_each_step(mut client: Client) {
    let mut number = 0;
    while let Some(step) = client.next().await {
        number += 1;
        if ask(&number.to_string()).await.is_some() {
            step.ok();
        }
    }
}

fn panics_at_three(request: &str) -> String {
    assert_ne!(request, "3", "the third request");
    request.to_owned()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_correct_service_holds_under_all_faults() {
    use Fault::*;

    let faults = [Partition, Loss, Duplication, Pause, Crash, PowerLoss, ClockSkew, ClockJump];
    echo().clients(2, ask_in_each_step).faults(faults).simulate(0..5).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn the_panic_of_a_task_is_a_violation_unless_servers_may_catch_it() {
    let cluster = || with_server(panics_at_three).clients(1, ask_in_each_step);
    cluster().simulate(SEED).assert_panics("the third request");
    cluster().may_catch_panics().simulate(SEED).assert_holds();
    let cluster = short().blocking_servers(["s1"], PORT, |_| assert_eq!(1, 2, "at the start"));
    let cluster = cluster.clients(1, ask_in_each_step).may_catch_panics();
    cluster.simulate(SEED).assert_panics("at the start");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_panic_is_seen_although_the_service_sets_its_own_hook() {
    let cluster = short().servers(["s1"], PORT, async |node| {
        std::panic::set_hook(Box::new(|_| eprintln!("the first hook")));
        drop(std::panic::take_hook());
        std::panic::set_hook(Box::new(|_| std::process::exit(1)));
        serve(node, panics_at_three).await;
    });
    cluster.clients(1, ask_in_each_step).simulate(SEED).assert_panics("the third request");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no step after the recovery"]
fn a_test_whose_clients_leave_before_the_recovery_is_vacuous() {
    let cluster = echo().blocking_clients(1, |client| client.take(15).for_each(|step| step.ok()));
    cluster.rate(20.0).faults([Fault::Crash]).simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn the_code_after_the_steps_runs_when_the_faults_have_ended() {
    let cluster = echo().faults([Fault::Crash]).clients(1, async |client| {
        ask_in_each_step(client).await;
        assert_eq!(ask("last").await, None, "the server is up");
    });
    cluster.simulate(SEED).assert_panics("the server is up");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_step_or_the_last_checks_must_end() {
    let with_step = |seconds| {
        echo().clients(1, async move |mut client| {
            let step = client.next().await.unwrap();
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            step.ok();
            ask_in_each_step(client).await;
        })
    };
    with_step(20).simulate(SEED).assert_holds();
    with_step(40).simulate(SEED).assert_violated("steps end");
    with_step(40).step_timeout(Duration::from_secs(50)).simulate(SEED).assert_holds();
    let cluster = echo().clients(1, async |client| {
        ask_in_each_step(client).await;
        pending::<()>().await;
    });
    cluster.simulate(SEED).assert_violated("steps end");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_step_that_hangs_after_others_have_failed_does_not_end_either() {
    let cluster = echo().clients(1, async |mut client| {
        let begin = tokio::time::Instant::now();
        while let Some(_step) = client.next().await {
            if begin.elapsed() > Duration::from_secs(10) {
                pending::<()>().await;
            }
        }
    });
    cluster.simulate(SEED).assert_violated("steps end");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_server_must_serve_after_its_restart() {
    let cluster = short().faults([Fault::Crash]).servers(["s1"], PORT, async |node| {
        if std::fs::File::create_new("lock").is_ok() {
            serve(node, str::to_owned).await;
        } else {
            let _listener = tokio::net::TcpListener::bind(node.listen_address()).await;
            pending::<()>().await;
        }
    });
    let report = cluster.clients(1, ask_in_each_step).simulate(SEED);
    report.assert_violated("the cluster serves calls when it has no fault");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_server_must_not_return_unless_it_is_restarted() {
    let cluster = || {
        let lifetime = Duration::from_secs(1);
        let main =
            async move |node| _ = tokio::time::timeout(lifetime, serve(node, str::to_owned)).await;
        short().servers(["s1"], PORT, main).clients(1, ask_in_each_step)
    };
    cluster().simulate(SEED).assert_violated("nodes keep running");
    cluster().restart_after_exit().simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_server_must_outlive_its_last_client() {
    let cluster = short().blocking_servers(["s1"], PORT, |node| {
        let (mut stream, _) = TcpListener::bind(node.listen_address())?.accept()?;
        io::copy(&mut stream, &mut io::sink()).map(drop)
    });
    let cluster = cluster.blocking_clients(1, |client| {
        TcpStream::connect(("s1", PORT)).map(|_stream| client.for_each(|step| step.ok()))
    });
    cluster.simulate(SEED).assert_violated("nodes keep running");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn the_error_of_a_client_is_a_violation() {
    let cluster = echo().blocking_clients(1, |_| "no number".parse::<u8>().map(drop));
    cluster.simulate(SEED).assert_violated("clients exit with 0");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_client_may_be_a_command() {
    let with_end = |end: &str| {
        let script = format!(r#"while read step; do echo {{\"type\": \"ok\"}}; done; {end}"#);
        short().client_command(1, format!("sh -c '{script}'"))
    };
    with_end("true").simulate(SEED).assert_holds();
    with_end("false").simulate(SEED).assert_violated("clients exit with 0");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn nodes_have_names_peers_and_variables() {
    let text = "[span{field}]=${debug}";
    let cluster = short().env("FILTER", text).servers(["s1", "s2", "s3"], PORT, async |node| {
        let answer = format!("{} {} {:?}", node.name(), node.index(), node.peers());
        serve(node, move |_| answer.clone()).await;
    });
    let cluster = cluster.clients(1, ask_in_each_step).clients(1, async move |client| {
        assert_eq!((client.name(), client.index()), ("c2", 0));
        assert_eq!(std::env::var("FILTER").unwrap(), text);
        assert_eq!(ask("").await.unwrap(), r#"s1 0 ["s2", "s3"]"#);
        println!("This is no answer to a step.");
        ask_in_each_step(client).await;
    });
    cluster.simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no step reports that it is ok"]
fn a_test_without_a_successful_step_is_vacuous() {
    echo().blocking_clients(1, |client| client.for_each(drop)).simulate(0..2).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no step reports that it is ok"]
fn a_test_whose_client_takes_no_step_is_vacuous() {
    echo().blocking_clients(1, |_| ()).simulate(0..2).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no partition is tested"]
fn a_test_whose_fault_hits_nothing_is_vacuous() {
    let cluster = short().blocking_clients(2, |client| client.for_each(|step| step.ok()));
    cluster.faults([Fault::Partition]).simulate(0..2).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no node reports an assertion \"is misspelt\""]
fn a_required_assertion_must_exist() {
    echo().clients(1, ask_in_each_step).require("is misspelt").simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "expected a violation of \"steps end\""]
fn a_pass_is_no_violation() {
    echo().clients(1, ask_in_each_step).simulate(SEED).assert_violated("steps end");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "s1 never gets ready"]
fn a_server_that_never_listens_is_an_error() {
    let cluster = short().servers(["s1"], PORT, async |_| pending::<()>().await);
    let _ = cluster.clients(1, ask_in_each_step).simulate(SEED);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "before its closure begins"]
fn a_test_that_fails_in_its_nodes_is_an_error() {
    std::fs::metadata("Cargo.toml").unwrap();
    let _ = echo().clients(1, ask_in_each_step).simulate(SEED);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_cluster_on_another_thread_is_refused() {
    let thread = std::thread::spawn(|| drop(Cluster::blocking_single(|| ()).simulate(SEED)));
    let message: Box<String> = thread.join().unwrap_err().downcast().unwrap();
    assert!(message.contains("on the thread of a `#[test]`"), "{message}");
}

/// The supervisor makes further system calls for an `accept`, at an instruction that may have got a
/// breakpoint while the thread was waiting.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_server_that_blocks_in_accept_can_be_preempted_there() {
    use std::io::{Read, Write};

    let cluster = short().blocking_servers(["s1"], PORT, |node| {
        for stream in TcpListener::bind(node.listen_address()).unwrap().incoming() {
            std::thread::spawn(move || stream.unwrap().write_all(b"x"));
        }
    });
    let cluster = cluster.blocking_clients(2, |client| {
        for step in client {
            TcpStream::connect(("s1", PORT)).unwrap().read_exact(&mut [0]).unwrap();
            step.ok();
        }
    });
    cluster.rate(50.0).simulate(1..6).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no server has answered a client"]
fn a_test_whose_steps_never_reach_a_server_is_vacuous() {
    let cluster = echo().blocking_clients(1, |client| client.for_each(|step| step.ok()));
    cluster.simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "no server has answered a client since its last start"]
fn a_test_whose_client_hides_that_its_server_has_not_recovered_is_vacuous() {
    let cluster = short().servers(["s1"], PORT, async |node| {
        if std::fs::exists("answered").unwrap() {
            let _listener = TcpListener::bind(node.listen_address());
            pending::<()>().await;
        }
        serve(node, |request| std::fs::write("answered", "").map(|()| request.into()).unwrap())
            .await;
    });
    let cluster = cluster.clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            ask("").await;
            step.ok();
        }
    });
    cluster.faults([Fault::Crash]).simulate(SEED).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "the third request"]
fn a_report_about_which_nothing_is_asserted_must_hold() {
    let _ = with_server(panics_at_three).clients(1, ask_in_each_step).simulate(SEED);
}
