//! What the builder of a cluster has collected, and the test of the harness that it stands for.

use std::env;
use std::time::Duration;

use seedbed_libtest::package::Package;
use seedbed_programs::clusters::cluster::Cluster;
use seedbed_programs::clusters::file::{BEFORE_LOAD, Command, File, FileSystem, OnExit, UserFault};
use seedbed_programs::clusters::invariant::Invariant;
use seedbed_programs::clusters::own_object::OwnObject;
use seedbed_programs::clusters::template::literal;
use seedbed_programs::clusters::{Origin, Test, Trace, options};
use seedbed_programs::harness::front_end::Setting;
use seedbed_programs::harness::limits::Limits;
use seedbed_programs::harness::options::table::Values;
use seedbed_programs::harness::settings::{Nemesis, Settings};
use seedbed_programs::harness::verdict::WITHIN_LIMITS;

use crate::groups::Group;
use crate::node::{self, Main, Node, Stage};
use crate::verdict;

/// The mean latencies in milliseconds, of which each seed takes one. Requests overlap in a server's
/// threads without a latency, and across its own requests with one.
const LATENCIES: [u16; 4] = [0, 0, 1, 10];

/// The further variables of the test that each node gets in a replay. A line in a log shifts a run,
/// so the runs of seeds must not depend on them.
const INHERITED_IN_REPLAY: [&str; 2] = ["RUST_BACKTRACE", "RUST_LOG"];
/// The factor by which the limits are higher in a replay with backtraces, which may read much debug
/// information.
const REPLAY_ALLOWANCE: u32 = 4;

/// A cluster, apart from the types of its calls.
#[derive(Default)]
pub(crate) struct Definition {
    /// All that a cluster file would have, except for its nodes and its options.
    pub file: File,
    pub servers: Vec<Group>,
    pub clients: Vec<Group>,
    /// The closure of the step before the load, if that is one.
    pub before_load: Option<Main>,
    pub settings: Settings,
    /// Whether some seeds have a long fault, if the test says so.
    pub long_faults: Option<bool>,
    pub fault_interval: Option<Duration>,
    pub limits: Limits,
    pub invariants: Vec<Invariant>,
    pub own_object: Option<OwnObject>,
    /// Whether the calls were chosen by their names, so that a closure might not know them.
    pub has_untyped_calls: bool,
    /// Whether a server may catch a panic, and go on.
    pub may_catch_panics: bool,
    /// What follows the exit of a server that does not say so itself.
    pub on_exit: Option<OnExit>,
}

/// The commands of `file` that may be closures, each with the stage in which its node runs it.
fn commands_of(file: &mut File) -> Vec<(Stage, &mut Command)> {
    let mut all =
        Vec::from_iter(file.before_load.as_mut().map(|it| (Stage::Main, &mut it.command)));
    for group in file.server.iter_mut().chain(&mut file.client) {
        all.extend(group.setup.as_mut().map(|command| (Stage::Setup, command)));
        all.push((Stage::Main, &mut group.command));
        all.extend(group.upgrade.as_mut().map(|command| (Stage::Upgrade, command)));
    }
    all
}

impl Definition {
    /// A definition with the defaults of the builder, which differ from those of a cluster file.
    pub fn new() -> Definition {
        let Values { settings, limits } = Values::of_builder();
        let file = File {
            file_system: FileSystem::Journaled,
            latencies: LATENCIES.into(),
            preemptions: true,
            ..File::default()
        };
        Definition { file, settings, limits, ..Definition::default() }
    }

    /// The settings, with the defaults that depend on others.
    fn whole_settings(&self) -> Settings {
        let has_default_times = self.fault_interval.is_none()
            && self.file.recovery.is_none()
            && self.clients.iter().all(|it| it.table.own_history != Some(true));
        let long_by_default = has_default_times && self.settings.can_have_long_faults();
        Settings {
            nemesis_interval: self
                .fault_interval
                .map_or(self.settings.nemesis_interval, |it| it.as_secs_f64()),
            long_faults: self.long_faults.unwrap_or(long_by_default),
            ..self.settings.clone()
        }
    }

    /// The list of the nodes, links or points that `setting` exposes to faults, or spares.
    pub fn targets(&mut self, setting: Setting) -> &mut Vec<String> {
        self.file.faults.entry(setting.key().to_owned()).or_default()
    }

    pub fn add_custom_fault(&mut self, fault: UserFault) {
        if self.file.fault.is_empty() {
            self.settings.nemesis.push(Nemesis::Command);
        }
        self.file.fault.push(fault);
    }

    pub fn clients_with_steps(&self) -> impl Iterator<Item = &Group> {
        self.clients.iter().filter(|group| !group.table.script)
    }

    /// The names of `count` further clients, which go on from the number of the earlier ones.
    pub fn client_names(&self, count: usize) -> Vec<String> {
        let earlier: usize = self.clients_with_steps().map(|group| group.table.names.len()).sum();
        (1..=count).map(|number| format!("c{}", earlier + number)).collect()
    }

    /// Runs the closure of the node `name` in this process.
    pub fn run_node(self, name: &str) -> ! {
        if let Some(main) = self.before_load
            && name == BEFORE_LOAD
        {
            node::run(Node { names: vec![name.to_owned()], index: 0, port: 0 }, main, false);
        }
        let stage = Stage::current();
        let has_servers = !self.servers.is_empty();
        for Group { table, mut closures } in self.servers.into_iter().chain(self.clients) {
            if let Some(index) = table.names.iter().position(|own| own == name)
                && let Some(main) = closures.remove(&stage)
            {
                let port = table.ready.and_then(|ready| ready.port);
                let may_catch_panics = self.may_catch_panics && (port.is_some() || !has_servers);
                let node = Node { names: table.names, index, port: port.unwrap_or(0) };
                node::run(node, main, may_catch_panics);
            }
        }
        panic!("the test builds another cluster in its node {name}: that has no such closure")
    }

    /// The whole definition, as far as it does not depend on the running test.
    pub fn whole_file(&self) -> File {
        let tables = |groups: &[Group]| groups.iter().map(|it| it.table.clone()).collect();
        let mut file = File {
            server: tables(&self.servers),
            client: tables(&self.clients),
            options: options::table_of(&Values {
                settings: self.whole_settings(),
                limits: self.limits,
            }),
            ..self.file.clone()
        };
        file.server.iter_mut().for_each(|it| it.on_exit = it.on_exit.or(self.on_exit));
        file.faults.entry(Setting::FaultyLinks.key().into()).or_insert_with(|| vec!["*".into()]);
        file
    }

    /// The whole definition, with the commands and the variables of the test at `origin`.
    fn file_in(&self, origin: &Origin, is_replay: bool) -> Result<File, String> {
        let mut file = self.whole_file();
        for (name, value) in node::inherited_variables() {
            file.environment.entry(name).or_insert(literal(&value).into());
        }
        let inherited = |name: &str| Some((name.into(), literal(&env::var(name).ok()?).into()));
        if is_replay {
            file.environment.extend(INHERITED_IN_REPLAY.into_iter().filter_map(inherited));
        }
        for (stage, command) in commands_of(&mut file) {
            if let Command::Closure { closure, environment } = command {
                *closure = node::command(origin)?.iter().map(|word| literal(word)).collect();
                *environment = node::variables(origin, "{name}");
                environment.extend(stage.variable());
                environment.extend(verdict::variable().map(|(name, it)| (name, literal(&it))));
            }
        }
        Ok(file)
    }

    /// The test of the harness for this cluster, which is in the `#[test]` `origin` of `package`.
    /// `replayed` is the trace that it is to replay, if any.
    pub fn test(
        &self,
        package: &Package,
        origin: Origin,
        replayed: Option<&Trace>,
    ) -> Result<Test, String> {
        if self.has_untyped_calls
            && self.clients_with_steps().any(|it| it.closures.contains_key(&Stage::Main))
        {
            return Err("`object` is for outside commands: closures need `history`".to_owned());
        }
        let mut name = origin.name.replace("::", "-");
        if origin.position > 0 {
            name += &format!("-{}", origin.position + 1);
        }
        let file = self.file_in(&origin, replayed.is_some())?;
        let settings = self.whole_settings();
        let cluster = Cluster::defined(package.folder.join(name + ".toml"), &file, &settings)?;
        let may_print_backtrace = env::var_os("RUST_BACKTRACE").is_some()
            && replayed.is_some_and(|trace| trace.property() != Some(WITHIN_LIMITS));
        let factor = if may_print_backtrace { REPLAY_ALLOWANCE } else { 1 };
        let limits = Limits {
            memory_max: self.limits.memory_max.saturating_mul(factor.into()),
            cpu_max: self.limits.cpu_max.saturating_mul(factor),
        };
        let mut test = Test::new(cluster, settings, limits)?;
        test.origin = Some(origin);
        test.invariants = self.invariants.clone();
        if let Some(object) = &self.own_object {
            test.set_own_object(object.clone());
        }
        Ok(test)
    }
}
