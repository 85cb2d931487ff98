//! What each action of a script does, and when an invariant is checked.
#![cfg(target_os = "linux")]

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;

use seedbed_cluster::{
    Cluster, CustomFault, Fault, Node, Program, Script, Server, Verdict, property,
};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::service::{PORT, ask, ask_at, serve, short};

const SECOND: Duration = Duration::from_secs(1);

/// Publishes each word of a request, and answers with the number of requests since its start.
async fn publisher(node: Node) {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    serve(node.clone(), move |request| {
        request.split_whitespace().for_each(|word| node.publish(word));
        (COUNT.fetch_add(1, SeqCst) + 1).to_string()
    })
    .await;
}

fn pair() -> Cluster {
    short().preemptions(false).servers(["s1", "s2"], PORT, publisher)
}

#[test]
fn each_action_takes_effect_at_once_and_lasts_until_it_is_ended() {
    let cluster = pair().script(async |script| {
        let expect = async |count: Option<&str>| {
            assert_eq!(ask("").await.as_deref(), count);
            assert!(ask_at("s2", "").await.is_some());
        };
        expect(Some("1")).await;
        script.partition([Script::NAME], ["s1"]);
        expect(None).await;
        script.heal();
        expect(Some("2")).await;
        script.pause("s1");
        expect(None).await;
        script.resume("s1");
        sleep(SECOND).await;
        expect(Some("4")).await;
        for end in [Script::crash, Script::stop] {
            end(script, "s1");
            expect(None).await;
            sleep(5 * SECOND).await;
            expect(None).await;
            script.start("s1");
            sleep(SECOND / 10).await;
            expect(Some("1")).await;
        }
    });
    cluster.simulate(0..4).assert_holds();
}

#[test]
fn the_recovery_waits_for_the_script_and_ends_its_faults() {
    let with_script = |seconds: u32| {
        let cluster = pair().clients(1, async |mut client| {
            while let Some(step) = client.next().await {
                if ask("").await.is_some() {
                    step.ok();
                }
            }
        });
        cluster.blocking_script(move |script| {
            script.crash("s1");
            script.partition(["c1"], ["s1"]);
            std::thread::sleep(seconds * SECOND);
        })
    };
    with_script(20).simulate(0..1).assert_holds();
    let report = with_script(1_000).simulate(0..1);
    assert!(report.to_string().contains("has not ended \"s1 crashes\""), "{report}");
    report.assert_violated(property::STEPS_END);
}

#[test]
fn a_start_follows_the_end_of_a_paused_or_stopping_process() {
    let slow = Program::words(["sh", "-c", "trap 'sleep 3; exit 0' TERM; sleep 1000 & wait"]);
    let cluster = pair().server(Server::new(["slow"], slow)).script(async |script| {
        script.pause("s1");
        script.crash("s1");
        script.start("s1");
        let begin = std::time::Instant::now();
        script.stop("slow");
        script.start("slow");
        assert!(begin.elapsed() >= 3 * SECOND);
        ask("").await.unwrap();
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
fn a_server_that_ignores_its_stop_is_killed_with_a_warning() {
    let deaf = Program::words(["sh", "-c", "trap '' TERM; sleep 1000"]);
    let cluster = pair().server(Server::new(["deaf"], deaf)).script(async |script| {
        script.stop("deaf");
        script.start("deaf");
        ask("").await.unwrap();
    });
    let report = cluster.simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Holds);
    assert!(report.to_string().contains("deaf has not exited after a signal"), "{report}");
}

#[test]
fn the_servers_run_through_the_recovery_after_a_script() {
    let cluster = pair().recovery(10 * SECOND).servers::<()>(["worker"], 0, async |_| {
        sleep(9 * SECOND).await;
        panic!("it is late");
    });
    cluster.script(async |_| drop(ask("").await)).simulate(0..1).assert_panics("it is late");
}

#[test]
fn a_script_fails_as_a_client_does() {
    pair()
        .script::<()>(async |_| panic!("it is wrong"))
        .simulate(0..1)
        .assert_panics("it is wrong");
    let cluster = pair().blocking_script(|_| Err::<(), _>("it is wrong"));
    cluster.simulate(0..1).assert_violated(property::CLIENTS_EXIT_WITH_0);
    let idle = pair().blocking_script(|_| ()).simulate(0..1);
    assert_eq!(idle.verdict(), Verdict::Vacuous, "{idle}");
    assert!(idle.to_string().contains("no server answers the script"), "{idle}");
}

#[test]
fn a_fault_of_the_script_is_no_evidence_of_a_random_one() {
    let cluster =
        pair().custom_fault(CustomFault::command("never", "false")).script(async |script| {
            script.stop("s2");
            sleep(2 * SECOND).await;
            ask("").await.unwrap();
        });
    let report = cluster.simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
}

#[test]
#[should_panic = "`script`: there is no node `s3`"]
fn an_unknown_name_fails_the_test() {
    pair().blocking_script(|script| script.crash("s3")).simulate(0..1).assert_holds();
}

/// Lets a script `begin` a fault of s1, and then `end` it.
fn begin_and_end(begin: fn(Script, &str), end: fn(Script, &str)) {
    let cluster = pair().blocking_script(move |script| {
        begin(script, "s1");
        end(script, "s1");
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[should_panic = "`script`: s1 is paused: call `resume`"]
fn a_start_does_not_end_a_pause() {
    begin_and_end(Script::pause, Script::start);
}

#[test]
#[should_panic = "`script`: s1 is down: call `start`"]
fn a_resume_does_not_end_a_crash() {
    begin_and_end(Script::crash, Script::resume);
}

/// s1 leads. After `fault` has hit it, s2 leads for an instant.
fn with_two_leaders(fault: fn(Script, &str)) -> Cluster {
    let cluster = pair().script(async move |script| {
        ask("leader").await.unwrap();
        fault(script, "s1");
        ask_at("s2", "leader follower").await.unwrap();
    });
    cluster.invariant("one leader", |roles: &BTreeMap<String, String>| {
        roles.values().filter(|role| *role == "leader").count() <= 1
    })
}

#[test]
fn an_invariant_sees_each_change_and_no_value_of_a_crashed_node() {
    with_two_leaders(Script::pause).simulate(0..1).assert_violated("one leader");
    with_two_leaders(Script::crash).simulate(0..1).assert_holds();
    let cluster = pair().script(async |script| {
        ask("a").await.and(ask_at("s2", "b").await).unwrap();
        script.crash("s1");
    });
    let cluster = cluster.invariant::<String>("s1 has a", |values| values["s1"] == "a");
    cluster.simulate(0..1).assert_violated("s1 has a");
}

#[test]
fn a_history_invariant_sees_the_values_before_a_crash() {
    let with_terms = |second: &'static str| {
        let cluster = pair().script(async move |script| {
            ask("1 2 2").await.unwrap();
            script.crash("s1");
            ask_at("s2", second).await.unwrap();
        });
        cluster.history_invariant("one leader", |terms: &BTreeMap<String, Vec<String>>| {
            let mut led = std::collections::BTreeSet::new();
            terms.values().flatten().all(|term| led.insert(term))
        })
    };
    with_terms("3").simulate(0..1).assert_holds();
    let report = with_terms("1").simulate(0..1);
    assert!(report.to_string().contains(r#"s1: ["1","2"]"#), "{report}");
    report.assert_violated("one leader");
}

#[test]
fn an_invariant_without_values_is_vacuous() {
    let cluster = pair().script(async |_| drop(ask("").await));
    let report = cluster.invariant::<String>("never", |_| false).simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
}

#[test]
#[should_panic = "can't read the value of s1"]
fn a_value_of_another_type_fails_the_test() {
    with_two_leaders(Script::crash).invariant::<u8>("any", |_| true).simulate(0..1).assert_holds();
}

#[test]
fn no_large_or_deep_value_escapes_the_invariant() {
    let run = |value: fn() -> Value| {
        let cluster = pair().servers(["s3"], PORT, async move |node| {
            node.publish(0);
            node.publish(value());
            publisher(node).await;
        });
        let cluster = cluster.invariant::<Value>("it is 0", |values| values["s3"] == 0);
        cluster.blocking_script(|_| ()).simulate(0..1)
    };
    run(|| "x".repeat(300_000).into()).assert_violated("it is 0");
    run(|| (0..200).fold(Value::Null, |inner, _| json!([inner]))).assert_panics("100 levels");
}

#[test]
fn a_stop_excuses_no_exit_of_the_next_process() {
    let shell = "trap '' TERM; ! mkdir first && mkdir second && exit 0; sleep 1000";
    let deaf = Program::words(["sh", "-c", shell]);
    let cluster = pair().server(Server::new(["deaf"], deaf)).script(async |script| {
        script.stop("deaf");
        script.start("deaf");
        ask("").await.unwrap();
    });
    cluster.simulate(0..1).assert_violated(property::NODES_KEEP_RUNNING);
}

#[test]
#[ignore = "slow"]
fn the_loss_of_a_server_after_the_script_tests_nothing() {
    let cluster = pair().duration(6 * SECOND).faults([Fault::Crash]).spare("s1").may_stay_down(1);
    let cluster = cluster.script(async |_| {
        sleep(2 * SECOND).await;
        ask("").await.unwrap();
    });
    let report = cluster.simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Vacuous, "{report}");
    assert!(report.to_string().contains("s2 stays down in no run"), "{report}");
}

#[test]
fn a_script_tests_only_the_faults_and_upgrades_before_its_last_answer() {
    for (asks_again, verdict) in [(false, Verdict::Vacuous), (true, Verdict::Holds)] {
        let upgraded = Server::new(["s3"], Program::new(publisher)).port(PORT);
        let paused = pair().server(Server::new(["s3"], Program::new(publisher)));
        for cluster in [
            paused.faults([Fault::Pause]),
            pair().server(upgraded.upgrade(Program::new(publisher))),
        ] {
            let cluster = cluster.script(async move |script| {
                ask("").await.unwrap();
                script.crash("s3");
                script.start("s3");
                sleep(3 * SECOND).await;
                if asks_again {
                    ask("").await.unwrap();
                    ask_at("s3", "").await;
                }
            });
            let report = cluster.latency(Duration::ZERO).simulate(0..1);
            assert_eq!(report.verdict(), verdict, "{report}");
        }
    }
}

#[test]
fn a_pass_says_who_has_published_and_that_the_script_has_no_answer() {
    let cluster = pair().servers(["s3"], PORT, async |node| {
        node.publish(0);
        publisher(node).await;
    });
    let report = cluster.invariant::<u8>("any", |_| true).blocking_script(|_| ()).simulate(0..1);
    for text in ["checked the values of s3\n", "no server answers the script"] {
        assert!(report.to_string().contains(text), "{report}");
    }
    report.assert_holds();
}

#[test]
#[should_panic = "script -> s1: deposit"]
fn later_traffic_leaves_the_first_request_after_a_fault_in_the_listing() {
    let cluster = pair().script::<()>(async |script| {
        script.pause("s1");
        ask("deposit").await;
        for _ in 0..20 {
            ask_at("s2", "other").await;
        }
        panic!("it is wrong");
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
fn an_invariant_tests_only_the_faults_before_its_last_value() {
    for (values, verdict) in [(1, Verdict::Vacuous), (30, Verdict::Holds)] {
        let cluster = pair().servers(["s3"], PORT, async move |node| {
            let _listener = std::net::TcpListener::bind(node.listen_address());
            for value in 0..values {
                node.publish(value);
                sleep(SECOND / 10).await;
            }
            std::future::pending::<()>().await;
        });
        let cluster = cluster.invariant::<u8>("any", |_| true).faults([Fault::Pause]);
        let report = cluster.script(async |_| sleep(3 * SECOND).await).simulate(0..1);
        assert_eq!(report.verdict(), verdict, "{report}");
    }
}
