//! A benchmark of races between threads, in Rust and in Go. `measure` prints how long each takes to
//! find. Here, each bug must be found within 2,000 seeds, and its fixed twin must hold.
//!
//! The races in `reported`, and those in Go that cite a report, were set aside while the shares of
//! the preemptions were chosen.

#[path = "../http.rs"]
mod http;
mod planted;
mod reported {
    pub mod granian_900;
    pub mod prometheus_client_102;
}
#[path = "../tickets.rs"]
mod tickets;

use std::process::Command;

use seedbed_cluster::Cluster;

use tickets::Variant;

const PANIC: &str = "no node panics";
const HANG: &str = "steps end";
const EXIT: &str = "clients exit with 0";

/// One process that runs `round` in each step.
fn in_rust(round: fn(bool), is_fixed: bool) -> Cluster {
    Cluster::new().blocking_clients(1, move |client| {
        for step in client {
            round(is_fixed);
            step.ok();
        }
    })
}

/// One process that runs the `round` of the file `go/NAME.go` in each step.
fn in_go(name: &str, is_fixed: bool) -> Cluster {
    let program = format!("{}/{name}-{is_fixed}", env!("CARGO_TARGET_TMPDIR"));
    let mut go = Command::new("go");
    go.args(["build", "-o", &program, "steps.go", &format!("{name}.go")]);
    let built = go.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/races/go")).status();
    assert!(built.expect("this test needs go").success());
    Cluster::new().client_command(1, format!("'{program}' {is_fixed}"))
}

/// Defines the tests `NAME::bug` and `NAME::twin`, from a function of whether the race is fixed.
macro_rules! races {
    ($($name:ident violates $property:ident: $cluster:expr;)*) => {
        $(mod $name {
            use super::*;

            #[test]
            fn bug() {
                $cluster(false).simulate(0..2_000).assert_violated($property);
            }

            #[test]
            fn twin() {
                $cluster(true).simulate(0..10).assert_holds();
            }
        })*
    };
}

fn desk(bug: Variant, is_fixed: bool) -> Cluster {
    tickets::cluster(if is_fixed { Variant::Twin } else { bug })
}

races! {
    rust_workers violates PANIC: |is_fixed| desk(Variant::Bug, is_fixed);
    rust_workers_with_a_log violates PANIC: |is_fixed| desk(Variant::BugWithLog, is_fixed);
    rust_load_and_store violates PANIC: |is_fixed| in_rust(planted::load_and_store, is_fixed);
    rust_early_flag violates PANIC: |is_fixed| in_rust(planted::early_flag, is_fixed);
    rust_lock_order violates HANG: |is_fixed| in_rust(planted::lock_order, is_fixed);
    go_check_and_swap violates EXIT: |is_fixed| in_go("check_and_swap", is_fixed);
    go_length_before_lock violates EXIT: |is_fixed| in_go("length_before_lock", is_fixed);
    go_increment violates EXIT: |is_fixed| in_go("increment", is_fixed);
    reported_granian violates HANG: |is_fixed| in_rust(reported::granian_900::round, is_fixed);
    reported_prometheus violates PANIC:
        |is_fixed| in_rust(reported::prometheus_client_102::round, is_fixed);
    reported_nats violates EXIT: |is_fixed| in_go("nats_server_2803", is_fixed);
    reported_sarama violates EXIT: |is_fixed| in_go("sarama_cluster_183", is_fixed);
}
