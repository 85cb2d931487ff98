//! What the builder of a cluster has collected, and the test of the harness that it stands for.

use std::collections::BTreeMap;
use std::env;
use std::time::Duration;

use seedbed_libtest::package::Package;
use seedbed_programs::harness::limits::Limits;
use seedbed_programs::harness::settings::{Distribution, Settings};
use seedbed_programs::harness::verdict::WITHIN_LIMITS;
use seedbed_programs::servers::cluster::{Cluster, Source};
use seedbed_programs::servers::template::literal;
use seedbed_programs::servers::{Origin, Test, Trace};
use toml::{Table, Value};

use crate::node::{self, Main, Node};

/// The mean latencies in milliseconds, of which each seed takes one. Requests overlap in a server's
/// threads without a latency, and across its own requests with one.
const LATENCIES: [u16; 4] = [0, 0, 1, 10];

/// The further variables of the test that each node gets in a replay. A line in a log shifts a run,
/// so the runs of seeds must not depend on them.
const INHERITED_IN_REPLAY: [&str; 2] = ["RUST_BACKTRACE", "RUST_LOG"];
/// The factor by which the limits are higher in a replay with backtraces, which may read much debug
/// information.
const REPLAY_ALLOWANCE: u32 = 4;

/// What some nodes run.
pub(crate) enum Program {
    Closure(Main),
    /// An outside command, as a line.
    Command(String),
}

/// Nodes that run the same program.
pub(crate) struct Group {
    pub names: Vec<String>,
    /// The port at which servers listen; `None` for clients.
    pub port: Option<u16>,
    pub program: Program,
}

/// A cluster, apart from the types of its calls.
pub(crate) struct Definition {
    pub groups: Vec<Group>,
    /// The top-level keys of the cluster file.
    pub keys: Table,
    pub settings: Settings,
    pub limits: Limits,
    pub environment: BTreeMap<String, String>,
    /// The servers that never pause, crash or lose power.
    pub spared: Vec<String>,
    /// The crash points at which no fault strikes, as the key `spared-points` names them.
    pub spared_points: Vec<String>,
    pub required_assertions: Vec<String>,
    /// Whether a server may catch a panic, and go on.
    pub may_catch_panics: bool,
    /// Whether a server that has exited starts again, which is then no violation.
    pub restarts_after_exit: bool,
}

impl Definition {
    pub fn new() -> Definition {
        let settings = Settings {
            time_limit: 5.0,
            rate: 10.0,
            nemesis_interval: 1.0,
            latency_dist: Distribution::Exponential,
            ..Settings::default()
        };
        let mut definition = Definition {
            groups: Vec::new(),
            keys: Table::new(),
            settings,
            limits: Limits::default(),
            environment: BTreeMap::new(),
            spared: Vec::new(),
            spared_points: Vec::new(),
            required_assertions: Vec::new(),
            may_catch_panics: false,
            restarts_after_exit: false,
        };
        definition.set("file-system", "journaled");
        definition.set("latencies", LATENCIES.map(i64::from).to_vec());
        definition.set("preemptions", true);
        definition
    }

    /// Sets a top-level key of the cluster file.
    pub fn set(&mut self, key: &str, value: impl Into<Value>) {
        self.keys.insert(key.to_owned(), value.into());
    }

    pub fn set_seconds(&mut self, key: &str, time: Duration) {
        self.set(key, time.as_secs_f64());
    }

    pub fn clients(&self) -> impl Iterator<Item = &Group> {
        self.groups.iter().filter(|group| group.port.is_none())
    }

    /// Adds `count` clients, whose names go on from those of the earlier ones.
    pub fn add_clients(&mut self, count: usize, program: Program) {
        let earlier: usize = self.clients().map(|group| group.names.len()).sum();
        let names = (1..=count).map(|number| format!("c{}", earlier + number)).collect();
        self.groups.push(Group { names, port: None, program });
    }

    /// Runs the closure of the node `name` in this process.
    pub fn run_node(self, name: &str) -> ! {
        let has_servers = self.groups.iter().any(|group| group.port.is_some());
        for Group { names, port, program } in self.groups {
            if let Some(index) = names.iter().position(|own| own == name)
                && let Program::Closure(main) = program
            {
                let node = Node { names, index, port: port.unwrap_or(0) };
                node::run(node, main, self.may_catch_panics && (port.is_some() || !has_servers));
            }
        }
        panic!("the test builds another cluster in its node {name}: that has no such closure")
    }

    /// The table `[[server]]` or `[[client]]` of a group.
    fn table(&self, group: &Group, origin: &Origin) -> Result<Value, String> {
        let mut table = Table::new();
        let mut set = |key: &str, value: Value| table.insert(key.to_owned(), value);
        set("names", group.names.clone().into());
        if let Some(port) = group.port {
            set("ready", BTreeMap::from([("port", i64::from(port))]).into());
            self.restarts_after_exit.then(|| set("on-exit", "restart".into()));
        }
        match &group.program {
            Program::Command(line) => _ = set("command", line.as_str().into()),
            Program::Closure(_) => {
                let words = node::command(origin)?;
                set("command", Vec::from_iter(words.iter().map(|word| literal(word))).into());
                set("environment", node::variables(origin, "{name}").into());
                set("closure", true.into());
            }
        }
        Ok(table.into())
    }

    /// The cluster file, which a trace stores and a page shows.
    fn file(&self, origin: &Origin, is_replay: bool) -> Result<String, String> {
        let mut file = self.keys.clone();
        if !self.required_assertions.is_empty() {
            file.insert("required-assertions".into(), self.required_assertions.clone().into());
        }
        let faults = [
            ("faulty-links", vec!["*".to_owned()]),
            ("spared-nodes", self.spared.clone()),
            ("spared-points", self.spared_points.clone()),
        ];
        file.insert("faults".into(), BTreeMap::from(faults).into());
        let inherited = |name: &&str| Some((name.to_string(), env::var(name).ok()?));
        let mut variables = node::inherited_variables();
        variables.extend(self.environment.clone());
        variables.extend(INHERITED_IN_REPLAY.iter().filter(|_| is_replay).filter_map(inherited));
        variables.values_mut().for_each(|value| *value = literal(value));
        file.insert("environment".into(), variables.into());
        for (key, is_server) in [("server", true), ("client", false)] {
            let groups = self.groups.iter().filter(|group| group.port.is_some() == is_server);
            let tables = groups.map(|group| self.table(group, origin));
            file.insert(key.into(), tables.collect::<Result<Vec<_>, _>>()?.into());
        }
        Ok(file.to_string())
    }

    /// The test of the harness for this cluster, which is in the `#[test]` `origin` of `package`.
    /// `replayed` is the trace that it is to replay, if any.
    pub fn test(
        &self,
        package: &Package,
        origin: Origin,
        replayed: Option<&Trace>,
    ) -> Result<Test, String> {
        if self.clients().next().is_none() || self.groups.iter().any(|it| it.names.is_empty()) {
            return Err(
                "a cluster needs a client, and each of its closures needs a node".to_owned()
            );
        }
        let mut name = origin.name.replace("::", "-");
        name.extend((origin.position > 0).then(|| format!("-{}", origin.position + 1)));
        let (path, text) =
            (package.folder.join(name + ".toml"), self.file(&origin, replayed.is_some())?);
        let cluster = Cluster::new(Source { path, text, set: Vec::new() }, &self.settings)?;
        let may_print_backtrace = env::var_os("RUST_BACKTRACE").is_some()
            && replayed.is_some_and(|trace| trace.property() != Some(WITHIN_LIMITS));
        let factor = if may_print_backtrace { REPLAY_ALLOWANCE } else { 1 };
        let limits = Limits {
            memory_max: self.limits.memory_max.saturating_mul(factor.into()),
            cpu_max: self.limits.cpu_max.saturating_mul(factor),
        };
        let mut test = Test::new(cluster, self.settings.clone(), limits)?;
        test.origin = Some(origin);
        Ok(test)
    }
}
