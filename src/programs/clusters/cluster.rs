//! A cluster: its definition, checked and without placeholders.

use std::net::IpAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};

use seedbed_supervisor::network::ipv6_of;
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};

use super::file::{self, File, FileSystem, duration};
pub use super::nodes::{ClientKind, Node, OWN_FOLDER, Role};
use super::nodes::{Member, members};
use super::overrides;
use super::targets::Targets;
use super::tasks::Tasks;
use super::template::Placeholders;
use crate::harness::date::Date;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::options::table;
use crate::harness::preemptions::LONG_DELAY_MAX;
use crate::harness::settings::Settings;
use crate::harness::time::{self, Time};

/// The path at which each node sees the folder of the cluster file.
pub const CLUSTER_FOLDER: &str = "/seedbed/cluster";

/// The default of the cluster file's `recovery`.
const RECOVERY_SECONDS: f64 = 10.0;
/// The `object` in the file of a `#[test]` that brings its object itself.
pub const OWN_OBJECT: &str = "of-the-test";

/// The default of the cluster file's `step-timeout`.
const STEP_SECONDS: f64 = 30.0;

/// All that defines a cluster: its file, and the `--set` options that change the file.
#[derive(Clone, Serialize, Deserialize)]
pub struct Source {
    /// The absolute path of the cluster file.
    pub path: PathBuf,
    /// The contents of the cluster file.
    pub text: String,
    /// The values of `--set`.
    pub set: Vec<String>,
}

/// A cluster file that has been checked, with `--set` applied and its placeholders filled in.
pub struct Cluster {
    pub source: Source,
    pub front_end: FrontEnd,
    /// The type of object that the cluster implements, as `seedbed judge --object` names it; `None`
    /// if the clients take steps, and check the results themselves.
    pub object: Option<String>,
    /// The consistency models that the histories must satisfy, separated by commas; `None` for the
    /// default of the object.
    pub model: Option<String>,
    /// The operations that clients make during the load; `None` for all of the object's.
    pub operations: Option<Vec<String>>,
    /// The time from the end of the load and of all faults to the final reads.
    pub recovery: Time,
    /// Whether the definition has no `recovery`, so that a long fault may prolong it.
    pub has_default_recovery: bool,
    /// Whether a run in which the final calls are not served is vacuous, and no violation.
    pub may_stay_unavailable: bool,
    /// Whether each client's final writes must be served, and not only those of one.
    pub each_takes_writes: bool,
    /// Whether some disk errors end without a restart.
    pub survives_disk_errors: bool,
    /// The number of servers that may stay down for good, while all clients must still be served.
    pub may_stay_down: usize,
    pub date: Date,
    /// The time for which a final call is repeated, and in which a step must end.
    pub step_timeout: Time,
    /// Whether nodes see several processors, and threads are preempted.
    pub has_preemptions: bool,
    /// The time for which a preempted thread may stand still, if that exceeds the default.
    pub starvation: Option<Time>,
    /// The time that the delays of a slow machine may take together, if the test has them.
    pub max_delay: Option<Time>,
    /// The mean latencies in milliseconds, of which each seed takes one unless `--latency` is
    /// given.
    pub latencies: Vec<u16>,
    /// The messages of the assertions that must each hold in some run.
    pub required_assertions: Vec<String>,
    pub file_system: FileSystem,
    /// Whether a node's `/tmp` is on the file system of its folder, and not on one of its own.
    pub has_one_file_system: bool,
    /// All nodes: first the servers, then the clients, and then the machines of the tasks.
    pub nodes: Vec<Node>,
    pub tasks: Tasks,
    pub targets: Targets,
}

/// Refuses the keys that need an `object` in a file without one, and an object without a judge.
fn validate_object(file: &File, front_end: FrontEnd) -> Result<(), String> {
    let has_history = file.client.iter().any(|group| group.own_history == Some(true));
    let keys = [
        ("model", file.model.is_some()),
        ("operations", file.operations.is_some()),
        (front_end.name(Setting::OwnHistory), has_history),
    ];
    match keys.iter().find(|(_, is_given)| *is_given) {
        Some((key, _)) if file.object.is_none() => {
            let needed = front_end.spell("an `object`", "a `history` or an `object`");
            Err(format!("`{key}` needs {needed}"))
        }
        _ if file.object.is_some() && file.client.iter().all(|group| group.script) => {
            Err("a `history` needs `clients` besides the `script`".to_owned())
        }
        _ if file.object.is_some() && !cfg!(feature = "judge") => {
            Err("an `object` needs the feature `judge`".to_owned())
        }
        _ => Ok(()),
    }
}

/// The placeholders of a file, before those of a particular node are set.
fn placeholders(
    file: &File,
    members: &[Member<'_>],
    settings: &Settings,
) -> Result<Placeholders, String> {
    let mut values = Placeholders::default();
    for name in ["name", "address", "number"] {
        values.set(name, String::new());
    }
    values.set("here", CLUSTER_FOLDER.to_owned());
    values.set("folder", OWN_FOLDER.to_owned());
    values.set("time-limit", settings.time_limit.to_string());
    for member in members {
        values.set(&format!("{}.address", member.name), member.address.to_string());
    }
    for (name, value) in &file.parameters {
        if !values.set(name, file::plain(value)) {
            return Err(format!("the parameter `{name}` has the name of a built-in placeholder"));
        }
    }
    // A parameter may have the name of one of these, as in files of earlier releases.
    let recovery = ("recovery".to_owned(), file.recovery.unwrap_or(RECOVERY_SECONDS).to_string());
    let load = ("duration".to_owned(), settings.time_limit.to_string());
    let ipv6 =
        members.iter().map(|it| (format!("{}.ipv6", it.name), ipv6_of(it.address).to_string()));
    for (name, value) in
        ipv6.chain([recovery, load]).filter(|it| !file.parameters.contains_key(&it.0))
    {
        values.set(&name, value);
    }
    Ok(values)
}

impl Source {
    pub fn read(path: &Path, set: &[String]) -> Result<Source, String> {
        let unreadable = |error| format!("{} can't be read: {error}", path.display());
        let bytes = std::fs::read(path).map_err(unreadable)?;
        let text = String::from_utf8(bytes)
            .map_err(|_| format!("{} is not in UTF-8, as TOML must be", path.display()))?;
        Ok(Source { path: path.canonicalize().map_err(unreadable)?, text, set: set.to_vec() })
    }

    /// The definition in the file, as the `--set` options change it.
    fn file(&self) -> Result<File, String> {
        let mut file = File::parse(&self.text)?;
        file.faults =
            by_insertion(file.faults.into_iter().map(|(key, it)| (key.replace('_', "-"), it)));
        self.set.iter().try_for_each(|setting| overrides::apply(&mut file, setting))?;
        Ok(file)
    }

    /// The name of the cluster: that of its file without the extension, or that of the file's
    /// folder if the file is called `cluster`.
    pub fn name(&self) -> String {
        let stem = self.path.file_stem().filter(|stem| *stem != "cluster");
        stem.or(self.folder().file_name()).unwrap_or_default().to_string_lossy().into_owned()
    }

    pub fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new("/"))
    }

    /// The message for an error in the cluster file: the file's name, and then `reason`.
    pub fn error(&self, reason: String) -> String {
        format!("{}: {reason}", self.path.file_name().unwrap_or_default().display())
    }
}

/// The `date` of `file`, or else the default.
fn date(file: &File) -> Result<Date, String> {
    let text = match &file.date {
        None => return Ok(Date::default()),
        Some(toml::Value::Datetime(date)) => date.to_string(),
        Some(other) => super::file::plain(other),
    };
    Date::parse(&text).map_err(|reason| format!("`date` {reason}"))
}

/// The most seconds for which a thread may stand still, so that no step seems to hang.
fn longest_standstill(file: &File) -> f64 {
    const SECONDS_MAX: f64 = 3_600.0;
    SECONDS_MAX.min(file.step_timeout.unwrap_or(STEP_SECONDS) / 4.0)
}

/// The `max_delay` of `file`. Fails if it has no effect, or would make a step seem to hang.
fn max_delay(file: &File) -> Result<Option<Time>, String> {
    const LEAST: f64 = 0.001;
    let Some(seconds) = file.max_delay else { return Ok(None) };
    let most = longest_standstill(file);
    if (LEAST..=most).contains(&seconds) {
        Ok(Some(time::from_seconds(seconds)))
    } else {
        Err(format!("`max_delay` must be from {LEAST} to {most} s, with this step timeout"))
    }
}

/// The `starvation` of `file`. Fails if it has no effect, or would make a step seem to hang.
fn starvation(file: &File, front_end: FrontEnd) -> Result<Option<Time>, String> {
    let Some(seconds) = file.starvation else { return Ok(None) };
    let least = time::in_seconds(LONG_DELAY_MAX);
    let most = longest_standstill(file);
    if !file.preemptions {
        Err(format!(
            "`starvation` has no effect without `{}`",
            front_end.name(Setting::Preemptions)
        ))
    } else if (least..=most).contains(&seconds) {
        Ok(Some(time::from_seconds(seconds)))
    } else {
        Err(format!("`starvation` must be from {least} to {most} s, with this step timeout"))
    }
}

/// Refuses a server that would join after the load, and an `after` that involves one which joins.
fn validate_joins(nodes: &[Node], settings: &Settings, front_end: FrontEnd) -> Result<(), String> {
    let key = front_end.name(Setting::JoinsAt);
    let duration = table::DURATION.spelling(front_end);
    for node @ Node { name, .. } in nodes {
        let mut awaited = node.server().into_iter().flat_map(|it| &it.after).map(|it| &nodes[*it]);
        if node.joins_at() > Some(time::from_seconds(settings.time_limit)) {
            return Err(format!("{name}: `{key}` must be within the `{duration}`"));
        } else if node.joins_at().is_some() && awaited.next().is_some() {
            return Err(format!("{name}: `after` has no effect with `{key}`"));
        } else if let Some(late) = awaited.find(|other| other.joins_at().is_some()) {
            return Err(format!(
                "{name}: `after` names {}, which starts only at its `{key}`",
                late.name
            ));
        }
    }
    Ok(())
}

impl Cluster {
    /// The cluster of a cluster file.
    pub fn new(source: Source, settings: &Settings) -> Result<Cluster, String> {
        let cluster = source
            .file()
            .and_then(|file| Cluster::of(&source, &file, settings, FrontEnd::COMMAND_LINE));
        cluster.map_err(|reason| source.error(reason))
    }

    /// The cluster that a builder has defined. Its traces store it as a file with this `path`.
    pub fn defined(path: PathBuf, file: &File, settings: &Settings) -> Result<Cluster, String> {
        let stored_name = |key| table::named(key).map_or(key, |row| row.stored_name());
        let options = file.options.iter().map(|(key, it)| (stored_name(key).into(), it.clone()));
        let text = File { options: options.collect(), ..file.clone() }.text();
        Cluster::of(&Source { path, text, set: Vec::new() }, file, settings, FrontEnd::BUILDER)
    }

    /// The message for an error in the definition, which names the cluster file if there is one.
    pub fn error(&self, reason: String) -> String {
        self.front_end.spell(self.source.error(reason.clone()), reason)
    }

    fn of(
        source: &Source,
        file: &File,
        settings: &Settings,
        front_end: FrontEnd,
    ) -> Result<Cluster, String> {
        let members = members(file, front_end)?;
        let names = Vec::from_iter(members.iter().map(|member| member.name));
        let servers = members.iter().filter(|member| member.is_server).count();
        validate_object(file, front_end)?;
        let mut values = placeholders(file, &members, settings)?;
        let nodes = members.iter().enumerate().map(|(index, member)| {
            let node = member.node(file, &names[..index], &mut values);
            node.map_err(|why| format!("{}: {why}", member.name))
        });
        let mut nodes: Vec<Node> = nodes.collect::<Result<_, _>>()?;
        validate_joins(&nodes, settings, front_end)?;
        let first_closure =
            nodes.iter().position(|node| node.program.is_closure()).unwrap_or_default();
        nodes
            .iter_mut()
            .filter(|node| node.program.is_closure())
            .for_each(|node| node.group = first_closure);
        let hosts = Vec::from_iter(members.iter().map(Member::host));
        let tasks = Tasks::of(file, &hosts, servers, &mut values, front_end)?;
        if let Some(name) = file.parameters.keys().find(|name| !values.is_used(name)) {
            let unused = || format!("the parameter `{name}` is not used: write `{{{name}}}`");
            return Err(overrides::misplaced(name, "[parameters]").unwrap_or_else(unused));
        }
        let faulty = members.iter().filter(|member| member.group.is_some()).count();
        Ok(Cluster {
            source: source.clone(),
            front_end,
            object: file.object.clone(),
            model: file.model.clone(),
            operations: file.operations.clone(),
            recovery: duration("recovery", file.recovery.unwrap_or(RECOVERY_SECONDS))?,
            has_default_recovery: file.recovery.is_none(),
            step_timeout: duration(
                front_end.name(Setting::StepTimeout),
                file.step_timeout.unwrap_or(STEP_SECONDS),
            )?,
            has_preemptions: file.preemptions,
            starvation: starvation(file, front_end)?,
            max_delay: max_delay(file)?,
            latencies: file.latencies.clone(),
            required_assertions: file.required_assertions.clone(),
            file_system: file.file_system,
            has_one_file_system: file.one_file_system,
            may_stay_unavailable: file.may_stay_unavailable,
            each_takes_writes: file.each_takes_writes,
            survives_disk_errors: file.survives_disk_errors,
            may_stay_down: file.may_stay_down.map_or(0, usize::from),
            date: date(file)?,
            nodes,
            tasks,
            targets: Targets::new(&file.faults, &names[..faulty], servers, front_end)?,
        })
    }

    /// The indices of the servers.
    pub fn servers(&self) -> Range<usize> {
        0..self.nodes.partition_point(|node| node.server().is_some())
    }

    /// The indices of the servers that start before the load.
    pub fn initial_servers(&self) -> impl Iterator<Item = usize> + Clone {
        self.servers().filter(|server| self.nodes[*server].joins_at().is_none())
    }

    /// The indices of the servers that faults may hit.
    pub fn faulty_servers(&self) -> Vec<usize> {
        self.servers().filter(|server| self.targets.nodes.contains(server)).collect()
    }

    /// The indices of the clients.
    pub fn clients(&self) -> Range<usize> {
        self.servers().end..self.nodes.partition_point(|node| !matches!(node.role, Role::Tasks))
    }

    /// All commands that a test of the cluster may run, each with the index of its node.
    pub fn commands(&self) -> impl Iterator<Item = (usize, &[String])> {
        let of_nodes = self.nodes.iter().enumerate().flat_map(|(index, node)| {
            let all = node.setup.iter().chain([&node.program]).chain(node.upgrade());
            all.map(move |it| (index, &it.words[..]))
        });
        let of_tasks = self.tasks.all.iter().map(|task| (task.node, &task.program.words[..]));
        of_nodes.chain(of_tasks).filter(|(_, command)| !command.is_empty())
    }

    /// The cluster file, and the files beside it that it names.
    pub fn named_files(&self) -> Vec<PathBuf> {
        let values =
            self.nodes.iter().flat_map(|it| it.environment.values().chain(it.files.values()));
        let texts = self.commands().flat_map(|(_, command)| command).chain(values);
        let words = texts.flat_map(|text| text.split([' ', '=', ';', '\'', '"', '\n']));
        let names = words.filter_map(|word| match word.strip_prefix(CLUSTER_FOLDER) {
            Some(name) => Some(name.trim_start_matches('/')),
            None if word.starts_with('.') => Some(word),
            None => None,
        });
        let paths = names.map(|name| self.source.folder().join(name));
        paths.chain([self.source.path.clone()]).filter(|path| path.is_file()).collect()
    }

    /// The indices of the clients that make the calls of the workload, and have no history of their
    /// own.
    pub fn driven_clients(&self) -> impl Iterator<Item = usize> {
        self.clients().filter(|client| self.is_driven(*client))
    }

    /// The index of the node that runs the script.
    pub fn script(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.client_kind() == Some(ClientKind::Script))
    }

    /// Whether the script is the only client.
    pub fn has_only_script(&self) -> bool {
        self.script().is_some() && self.clients().len() == 1
    }

    /// Whether any client chooses its own calls, and prints its history.
    pub fn has_own_histories(&self) -> bool {
        self.clients().any(|client| self.has_own_history(client))
    }

    /// The index of the node that has this IPv4 or IPv6 `address`.
    pub fn node_at(&self, address: IpAddr) -> Option<usize> {
        self.nodes.iter().position(|it| address == it.address || address == ipv6_of(it.address))
    }

    /// Whether any node runs a closure of `seedbed-cluster`.
    pub fn has_closures(&self) -> bool {
        self.nodes.iter().any(|node| node.program.is_closure())
    }

    /// Whether `node` is a client that gets the calls of the workload.
    pub fn is_driven(&self, node: usize) -> bool {
        matches!(
            self.nodes[node].client_kind(),
            Some(ClientKind::Judged | ClientKind::SelfChecking)
        )
    }

    /// Whether `node` is a client that chooses its own calls, and prints its history.
    pub fn has_own_history(&self, node: usize) -> bool {
        self.nodes[node].client_kind() == Some(ClientKind::OwnHistory)
    }

    /// Whether `node` is a client whose own code checks what it sees. Such a client is never
    /// restarted for its final calls. Its input ends after these, and it must then exit with 0.
    pub fn is_self_checking(&self, node: usize) -> bool {
        matches!(
            self.nodes[node].client_kind(),
            Some(ClientKind::SelfChecking | ClientKind::Script)
        )
    }

    /// The indices of the nodes whose threads are preempted: the servers, or the clients of a
    /// cluster that has no server.
    pub fn preempted_nodes(&self) -> Range<usize> {
        if self.has_preemptions { self.tested_nodes() } else { 0..0 }
    }

    /// The servers, or the clients if there is no server.
    pub fn tested_nodes(&self) -> Range<usize> {
        if self.servers().is_empty() { self.clients() } else { self.servers() }
    }

    /// Whether the object is one that a `#[test]` brings itself.
    pub fn has_own_object(&self) -> bool {
        self.object.as_deref() == Some(OWN_OBJECT)
    }

    pub fn name_of(&self, node: usize) -> &str {
        &self.nodes[node].name
    }
}
