//! The builder says all that a cluster file can, and its errors are in its own terms.

use std::collections::BTreeSet;
use std::num::NonZeroU16;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use seedbed_cluster::{
    ClientGroup, Cluster, CrashPoint, CustomFault, Fault, FileSystem, LatencyDistribution, Leader,
    OnExit, PartitionKind, Program, Server, Target,
};
use seedbed_programs::clusters::file::{self, File};
use seedbed_programs::clusters::targets::SETTINGS;
use seedbed_programs::harness::options::table;
use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use toml::{Table, Value};

const SECOND: Duration = Duration::from_secs(1);

/// The file that says what `everything` does.
const EVERYTHING: &str = include_str!("everything.toml");

/// A cluster with each setting. These contradict each other, so it can't run.
fn everything() -> Cluster {
    let server = Server::new(["db"], Program::command("db --old"))
        .port(5432)
        .ready_log("ready")
        .ready_timeout(2 * SECOND)
        .after(["a"])
        .joins_at(3 * SECOND)
        .upgrade(Program::words(["db", "--new"]))
        .on_exit(OnExit::StayDown)
        .setup(Program::command("initdb"))
        .file("config", "{name}")
        .env("ID", "{number}")
        .addresses([[10, 1, 0, 1]])
        .beside(["b"]);
    let count = |count| NonZeroU16::new(count).unwrap();
    Cluster::new()
        .server(server)
        .client_group(ClientGroup::own_history(["reader"], "read"))
        .before_load(Program::command("migrate"))
        .before_load_timeout(4 * SECOND)
        .env("TEXT", "{name}")
        .date("2030-01-31")
        .faults([Fault::Partition, Fault::Stop])
        .custom_fault(CustomFault::command("leave", "remove").undo("add").timeout(5 * SECOND))
        .leader(Leader::command("who").timeout(6 * SECOND).share(0.25))
        .fault_interval(7 * SECOND)
        .long_faults(true)
        .fault_targets([Target::MinorityThird])
        .partition_kinds([PartitionKind::OneWay])
        .faulty_nodes(["c"])
        .spare("d")
        .faulty_links(["e-f"])
        .spare_link("g->h")
        .spare_point(CrashPoint::FirstBoot)
        .may_stay_down(2)
        .crash_stop("i")
        .file_system(FileSystem::Posix)
        .one_file_system()
        .preemptions(true)
        .starvation(8 * SECOND)
        .max_delay(SECOND / 2)
        .duration(9 * SECOND)
        .rate(11.0)
        .latencies([SECOND])
        .latency_distribution(LatencyDistribution::Uniform)
        .object("set")
        .operations(["add"])
        .key_count(count(12))
        .max_writes_per_key(count(13))
        .max_txn_length(count(14))
        .model("eventual")
        .require("reached")
        .availability(0.5)
        .recovery(15 * SECOND)
        .step_timeout(16 * SECOND)
        .may_stay_unavailable()
        .each_takes_writes()
        .survives_disk_errors()
        .cpu_limit(17 * SECOND)
        .memory_limit(18 << 20)
}

fn table_of(cluster: &Cluster) -> Value {
    format!("{cluster:?}").parse::<Table>().unwrap().into()
}

/// The keys that the parser of the struct `T` accepts.
fn keys_of<T: DeserializeOwned>() -> &'static [&'static str] {
    struct Probe<'a>(&'a mut &'static [&'static str]);
    impl<'de> Deserializer<'de> for Probe<'_> {
        type Error = de::value::Error;

        fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
            Err(de::Error::custom("a probe has no data"))
        }

        fn deserialize_struct<V: Visitor<'de>>(
            self,
            _: &str,
            fields: &'static [&'static str],
            visitor: V,
        ) -> Result<V::Value, Self::Error> {
            *self.0 = fields;
            self.deserialize_any(visitor)
        }

        serde::forward_to_deserialize_any! {
            bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
            unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
        }
    }
    let mut keys = &[][..];
    assert!(T::deserialize(Probe(&mut keys)).is_err());
    keys
}

#[test]
fn a_test_can_give_each_key_of_a_file() {
    let all = table_of(&everything());
    assert_eq!(all, EVERYTHING.parse::<Table>().unwrap().into());
    let logged = table_of(&Cluster::new().leader(Leader::log("leads")));
    let compare = |accepted: &[&str], tables: &[&Value], exceptions: &[&str]| {
        let given = tables.iter().flat_map(|it| it.as_table().unwrap().keys()).map(String::as_str);
        let given = BTreeSet::from_iter(given.chain(exceptions.iter().copied()));
        assert_eq!(given, accepted.iter().copied().collect());
    };
    // A test has Rust's variables for parameters, and `latencies` for the option `latency`.
    compare(keys_of::<File>(), &[&all], &["parameters"]);
    compare(
        &Vec::from_iter(table::of_clusters().map(|row| row.name)),
        &[&all["options"]],
        &["latency"],
    );
    compare(&SETTINGS, &[&all["faults"]], &[]);
    compare(
        keys_of::<file::Group>(),
        &[&all["server"][0], &all["client"][0]],
        &["closure", "script"],
    );
    compare(keys_of::<file::Ready>(), &[&all["server"][0]["ready"]], &[]);
    compare(keys_of::<file::BeforeLoad>(), &[&all["before-load"]], &[]);
    compare(keys_of::<file::Leader>(), &[&all["leader"], &logged["leader"]], &[]);
    compare(keys_of::<file::UserFault>(), &[&all["fault"][0], &all["fault"][1]], &[]);
}

#[test]
fn a_new_cluster_file_has_the_defaults_of_a_test() {
    let mut file = File::parse(include_str!("../../programs/cli/start/cluster.toml")).unwrap();
    // The builder has no default for what is tested.
    (file.object, file.model, file.operations) = Default::default();
    (file.parameters, file.server, file.client) = Default::default();
    for value in file.options.values_mut() {
        *value = value.as_integer().map_or(value.clone(), |number| (number as f64).into());
    }
    let test = Cluster::new().faults([Fault::Pause, Fault::Crash, Fault::PowerLoss]);
    assert_eq!(table_of(&test), Value::try_from(file).unwrap());
}

#[test]
fn a_file_has_a_key_for_each_method_of_the_builder() {
    let of_closures = "servers blocking_servers clients blocking_clients blocking may_catch_panics";
    let shorthands =
        "client_command server_command date_at posix_file_system latency restart_after_exit";
    let sources = [
        include_str!("../cluster/nodes.rs"),
        include_str!("../cluster/faults.rs"),
        include_str!("../cluster/load.rs"),
        include_str!("../cluster/properties.rs"),
        include_str!("../groups.rs"),
    ]
    .concat();
    let calls = include_str!("definitions.rs").split("fn table_of").next().unwrap();
    let calls = BTreeSet::from_iter(calls.split('(').filter_map(|it| it.rsplit(['.', ':']).next()));
    let methods = sources.split("pub fn ").skip(1).filter_map(|rest| rest.split(['(', '<']).next());
    let without_key = BTreeSet::from_iter(methods.filter(|name| !calls.contains(name)));
    assert_eq!(without_key, of_closures.split(' ').chain(shorthands.split(' ')).collect());
}

#[test]
fn an_error_names_neither_a_file_nor_a_flag() {
    let plain = || Cluster::new().server_command("s1", 1, "true").client_command(1, "true");
    let second = || Server::new(["s2"], Program::command("true"));
    let crashing = || plain().faults([Fault::Crash]);
    for (cluster, expected) in [
        (Cluster::new(), "a cluster needs a client"),
        (plain().server_command("a b", 1, "true"), "`a b` is no name for a host"),
        (Cluster::new().client_command(1, "no-such"), "c1: there is no program no-such"),
        (plain().rate(-1.0), "`rate` must be from 0"),
        (plain().duration(Duration::ZERO), "`duration` must be from"),
        (plain().fault_interval(Duration::ZERO), "`fault_interval` must be from"),
        (plain().step_timeout(Duration::MAX), "`step_timeout` must be from"),
        (plain().fault_targets([Target::One]), "`fault_targets` has no effect without `Fault::"),
        (crashing().fault_targets([Target::Minority]), "`Target::Minority` hits no node"),
        (crashing().spare("s1"), "`Fault::Crash` hits no node"),
        (plain().partition_kinds([PartitionKind::Ring]), "without `Fault::Partition`"),
        (plain().long_faults(true), "`long_faults` has no effect"),
        (plain().each_takes_writes(), "`each_takes_writes` has no effect"),
        (plain().survives_disk_errors(), "`survives_disk_errors` has no effect"),
        (plain().spare("s9"), "`spare`: there is no node `s9`"),
        (plain().spare_point("nowhere"), "`spare_point`: `nowhere` names no point"),
        (plain().crash_stop("s1"), "`crash_stop` has no effect"),
        (plain().may_stay_down(1), "`may_stay_down` has no effect"),
        (crashing().may_stay_down(1), "`may_stay_down` can be at most 0"),
        (plain().server(second().joins_at(9 * SECOND)), "`joins_at` must be within the `duration`"),
        (plain().server(second().joins_at(SECOND).after(["s1"])), "`after` has no effect"),
        (crashing().server(second().joins_at(SECOND)).may_stay_down(1), "can't be combined"),
        (plain().leader(Leader::log("x").share(2.0)), "`leader`: `share` must be"),
        (plain().custom_fault(CustomFault::signal("x", "SIGSTOP")), "use `Fault::Pause`"),
        (plain().before_load(Program::command("a && b")), "`before_load`: a command gets no shell"),
        (plain().date("2030-02-30"), "`date` must be like"),
        (plain().model("sequential"), "`model` needs a `history`"),
        (plain().object("set").blocking_clients(1, drop), "closures need `history`"),
    ] {
        let error = catch_unwind(AssertUnwindSafe(|| drop(cluster.simulate(0..1)))).unwrap_err();
        let message = error.downcast_ref::<String>().unwrap();
        assert!(message.contains(expected), "{message}");
        assert!(!message.contains(".toml") && !message.contains("--"), "{message}");
    }
}
