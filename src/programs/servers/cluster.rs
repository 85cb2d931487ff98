//! A cluster: its file with the settings of `--set`, checked and without placeholders.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

use seedbed_supervisor::network::ipv6_of;
use serde::{Deserialize, Serialize};

use super::file::{self, File, FileSystem, Group, OnExit, Ready, duration};
use super::overrides;
use super::targets::{self, Targets};
use super::tasks::{self, Host, Tasks};
use super::template::Placeholders;
use crate::harness::preemptions::LONG_DELAY_MAX;
use crate::harness::settings::{NODES_MAX, Settings};
use crate::harness::time::{self, Time};

/// The path at which each node sees its own folder.
pub const OWN_FOLDER: &str = "/seedbed/node";
/// The path at which each node sees the folder of the cluster file.
pub const CLUSTER_FOLDER: &str = "/seedbed/cluster";

/// The default environment variables of every node. A node inherits no variable, so a run does not
/// depend on the shell from which it was started.
const ENVIRONMENT: [(&str, &str); 9] = [
    ("DOTNET_EnableDiagnostics", "0"),
    ("HOME", OWN_FOLDER),
    ("JAVA_TOOL_OPTIONS", "-XX:-UsePerfData"),
    ("LANG", "C.UTF-8"),
    ("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"),
    ("PYTHONDONTWRITEBYTECODE", "1"),
    ("PYTHONUNBUFFERED", "1"),
    ("TMPDIR", OWN_FOLDER),
    ("TZ", "UTC"),
];

/// The default of the cluster file's `recovery`.
const RECOVERY_SECONDS: f64 = 10.0;
/// The default of the cluster file's `step-timeout`.
const STEP_SECONDS: f64 = 30.0;
/// The default of `timeout` in a server's `ready`.
const READY_SECONDS: f64 = 20.0;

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

/// When a server is ready, which servers it waits for, and what follows if it exits.
pub struct Server {
    /// The port at which the server listens once it is ready.
    pub port: Option<u16>,
    /// A text that the server logs once it is ready.
    pub log: Option<String>,
    /// The time in which the server must get ready.
    pub timeout: Time,
    /// The indices of the servers that must be ready before this server first starts.
    pub after: Vec<usize>,
    pub on_exit: OnExit,
}

/// The part that a node plays in a test.
pub enum Role {
    Server(Server),
    /// A client that makes the calls of the workload, which it reads from its standard input.
    Client,
    /// A client that chooses its own calls, and prints their invocations and responses.
    ClientWithHistory,
    /// A machine that runs tasks on demand, and has no command of its own.
    Tasks,
}

/// A machine of a cluster, with its placeholders filled in.
pub struct Node {
    pub name: String,
    pub address: Ipv4Addr,
    pub role: Role,
    pub command: Vec<String>,
    /// Whether the command runs a closure of `seedbed-cluster`, which writes `closures::Report`s.
    pub is_closure: bool,
    /// The index of the first node that runs the same program: the first of its table, or for a
    /// closure the first closure.
    pub group: usize,
    /// The command that prepares the node's folder, once for all runs.
    pub setup: Option<Vec<String>>,
    pub environment: BTreeMap<String, String>,
    /// The text of each file that the node's folder has at the start, by its path in that folder.
    pub files: BTreeMap<PathBuf, String>,
    /// The index of the node on whose side this node is in every partition.
    pub beside: Option<usize>,
}

/// A cluster file that has been checked, with `--set` applied and its placeholders filled in.
pub struct Cluster {
    pub source: Source,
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
    /// Whether a run in which the final calls are not served is vacuous, and no violation.
    pub may_stay_unavailable: bool,
    /// The time for which a final call is repeated, and in which a step must end.
    pub step_timeout: Time,
    /// Whether nodes see several processors, and threads are preempted.
    pub has_preemptions: bool,
    /// The time for which a preempted thread may stand still, if that exceeds the default.
    pub starvation: Option<Time>,
    /// The mean latencies in milliseconds, of which each seed takes one unless `--latency` is
    /// given.
    pub latencies: Vec<u16>,
    /// The messages of the assertions that must each hold in some run.
    pub required_assertions: Vec<String>,
    pub file_system: FileSystem,
    /// All nodes: first the servers, then the clients, and then the machines of the tasks.
    pub nodes: Vec<Node>,
    pub tasks: Tasks,
    pub targets: Targets,
}

impl Node {
    pub fn server(&self) -> Option<&Server> {
        if let Role::Server(server) = &self.role { Some(server) } else { None }
    }
}

/// A node before its placeholders are filled.
struct Member<'a> {
    /// The node's table, unless it is the machine of a task.
    group: Option<&'a Group>,
    /// The position of the node within its group.
    index: usize,
    name: &'a str,
    address: Ipv4Addr,
    is_server: bool,
}

fn validate_name(name: &str) -> Result<(), String> {
    let is_part = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
    let is_valid = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.chars().all(is_part)
        && name.len() <= 63
        && !name.eq_ignore_ascii_case("localhost");
    if is_valid {
        Ok(())
    } else {
        Err(format!("`{name}` is no name for a host: use letters, digits and -"))
    }
}

fn members(file: &File) -> Result<Vec<Member<'_>>, String> {
    let mut places = Vec::new();
    for (table, groups) in [("server", &file.server), ("client", &file.client)] {
        let is_needed = table == "client" || file.object.is_some();
        if is_needed && groups.is_empty() || groups.iter().any(|group| group.names.is_empty()) {
            return Err(format!("the file needs a `[[{table}]]`, and each needs `names`"));
        }
        for group in groups {
            let names = group.names.iter().map(String::as_str).enumerate();
            places.extend(names.map(|(index, name)| (Some(group), index, name, table == "server")));
        }
    }
    places.extend(tasks::machine_names(file).map(|name| (None, 0, name, false)));
    let mut all: Vec<Member<'_>> = Vec::new();
    for (group, index, name, is_server) in places {
        let of_fault = |reason| match group {
            Some(_) => reason,
            None => format!("{reason} (each `[[fault]]` has a machine with its name)"),
        };
        validate_name(name).map_err(of_fault)?;
        if all.len() == NODES_MAX {
            return Err(format!("a cluster has at most {NODES_MAX} servers and clients"));
        }
        let given =
            group.map(|it| own(it, index, "addresses", it.addresses.as_ref())).transpose()?;
        let is_free =
            |address: &Ipv4Addr| group.is_some() || all.iter().all(|it| it.address != *address);
        let mut usual = (all.len() as u8 + 1..u8::MAX).map(|last| Ipv4Addr::new(10, 0, 0, last));
        let address =
            given.flatten().copied().or_else(|| usual.find(is_free)).expect("there are few nodes");
        if all.iter().any(|other| other.name.eq_ignore_ascii_case(name)) {
            return Err(of_fault(format!("two nodes have the name `{name}`")));
        } else if let Some(other) = all.iter().find(|other| other.address == address) {
            return Err(format!("{} and {name} both have the address {address}", other.name));
        } else if address.is_loopback() || address.is_unspecified() || address.is_multicast() {
            return Err(format!("{name} can't have {address}, which other nodes can't reach"));
        }
        all.push(Member { group, index, name, address, is_server });
    }
    Ok(all)
}

/// The item `index` of a group's `list`, which must have one item for each name of the group. `key`
/// names the list in an error.
fn own<'a, T>(
    group: &Group,
    index: usize,
    key: &str,
    list: Option<&'a Vec<T>>,
) -> Result<Option<&'a T>, String> {
    match list {
        Some(list) if list.len() != group.names.len() => {
            Err(format!("`{key}` needs one item for each of {}", group.names.join(", ")))
        }
        _ => Ok(list.map(|list| &list[index])),
    }
}

impl Member<'_> {
    fn host(&self) -> Host<'_> {
        Host { name: self.name, address: self.address, number: self.index + 1 }
    }

    fn role(&self, servers: &[&str], placeholders: &mut Placeholders) -> Result<Role, String> {
        let Some(Group { ready, after, on_exit, own_history, .. }) = self.group else {
            return Ok(Role::Tasks);
        };
        if !self.is_server {
            return match ready.is_some() || after.is_some() || on_exit.is_some() {
                true => Err("`ready`, `after` and `on-exit` are only for servers".into()),
                false if *own_history == Some(true) => Ok(Role::ClientWithHistory),
                false => Ok(Role::Client),
            };
        } else if own_history.is_some() {
            return Err("`own-history` is only for clients".into());
        }
        let Some(Ready { port, log, timeout }) =
            ready.as_ref().filter(|ready| ready.port.is_some() || ready.log.is_some())
        else {
            return Err("a server needs `ready = { port = N }`, or `{ log = \"TEXT\" }`".into());
        };
        let after = after.iter().flatten().map(|name| {
            let unknown = |_| format!("`after` names `{name}`, which is no server above this one");
            targets::index_of(name, servers).map_err(unknown)
        });
        Ok(Role::Server(Server {
            port: *port,
            log: log.as_ref().map(|text| placeholders.fill(text)).transpose()?,
            timeout: duration("timeout", timeout.unwrap_or(READY_SECONDS))?,
            after: after.collect::<Result<_, _>>()?,
            on_exit: on_exit.unwrap_or_default(),
        }))
    }

    /// Builds the node by filling in its placeholders. `above` has the names of the nodes that
    /// precede it in the file.
    fn node(&self, file: &File, above: &[&str], values: &mut Placeholders) -> Result<Node, String> {
        self.host().introduce(values);
        let mut node = Node {
            name: self.name.to_owned(),
            address: self.address,
            role: self.role(above, values)?,
            command: Vec::new(),
            is_closure: self.group.is_some_and(|group| group.closure),
            group: above.len() - self.index,
            setup: None,
            environment: BTreeMap::from(ENVIRONMENT.map(|(key, it)| (key.into(), it.into()))),
            files: BTreeMap::new(),
            beside: None,
        };
        let of_group = self.group.into_iter().flat_map(|group| &group.environment);
        for (key, value) in file.environment.iter().chain(of_group) {
            node.environment.insert(key.clone(), values.fill(&file::plain(value))?);
        }
        let Some(group) = self.group else { return Ok(node) };
        node.command = values.fill_all(&group.command.words()?)?;
        node.setup =
            group.setup.as_ref().map(|it| values.fill_all(&it.words_of_task()?)).transpose()?;
        for (name, text) in &group.files {
            let path = PathBuf::from(values.fill(name)?);
            if name.is_empty() || !path.components().all(|it| matches!(it, Component::Normal(_))) {
                return Err(format!("the file `{name}` is not within the node's folder"));
            }
            node.files.insert(path, values.fill(text)?);
        }
        if let Some(name) = own(group, self.index, "beside", group.beside.as_ref())? {
            let unknown = |_| format!("`beside` names `{name}`, which is no node above this one");
            node.beside = Some(targets::index_of(name, above).map_err(unknown)?);
        }
        Ok(node)
    }
}

/// Refuses the keys that need an `object` in a file without one, and an object without a judge.
fn validate_object(file: &File) -> Result<(), String> {
    let has_history = file.client.iter().any(|group| group.own_history == Some(true));
    let keys = [
        ("model", file.model.is_some()),
        ("operations", file.operations.is_some()),
        ("own-history", has_history),
    ];
    match keys.iter().find(|(_, is_given)| *is_given) {
        Some((key, _)) if file.object.is_none() => Err(format!("`{key}` needs an `object`")),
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
    let ipv6 =
        members.iter().map(|it| (format!("{}.ipv6", it.name), ipv6_of(it.address).to_string()));
    for (name, value) in ipv6.chain([recovery]).filter(|it| !file.parameters.contains_key(&it.0)) {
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

/// The `starvation` of `file`. Fails if it has no effect, or would make a step seem to hang.
fn starvation(file: &File) -> Result<Option<Time>, String> {
    const SECONDS_MAX: f64 = 3_600.0;
    let Some(seconds) = file.starvation else { return Ok(None) };
    let least = time::in_seconds(LONG_DELAY_MAX);
    let most = SECONDS_MAX.min(file.step_timeout.unwrap_or(STEP_SECONDS) / 4.0);
    if !file.preemptions {
        Err("`starvation` has no effect without `preemptions = true`".to_owned())
    } else if (least..=most).contains(&seconds) {
        Ok(Some(time::from_seconds(seconds)))
    } else {
        Err(format!("`starvation` must be from {least} to {most} s, with this step timeout"))
    }
}

impl Cluster {
    pub fn new(source: Source, settings: &Settings) -> Result<Cluster, String> {
        Cluster::of(&source, settings).map_err(|reason| source.error(reason))
    }

    fn of(source: &Source, settings: &Settings) -> Result<Cluster, String> {
        let mut file = File::parse(&source.text)?;
        file.faults =
            file.faults.into_iter().map(|(key, it)| (key.replace('_', "-"), it)).collect();
        source.set.iter().try_for_each(|setting| overrides::apply(&mut file, setting))?;
        let members = members(&file)?;
        let names = Vec::from_iter(members.iter().map(|member| member.name));
        let servers = members.iter().filter(|member| member.is_server).count();
        validate_object(&file)?;
        let mut values = placeholders(&file, &members, settings)?;
        let nodes = members.iter().enumerate().map(|(index, member)| {
            let node = member.node(&file, &names[..index], &mut values);
            node.map_err(|why| format!("{}: {why}", member.name))
        });
        let mut nodes: Vec<Node> = nodes.collect::<Result<_, _>>()?;
        let first_closure = nodes.iter().position(|node| node.is_closure).unwrap_or_default();
        nodes.iter_mut().filter(|node| node.is_closure).for_each(|node| node.group = first_closure);
        let hosts = Vec::from_iter(members.iter().map(Member::host));
        let tasks = Tasks::of(&file, &hosts, servers, &mut values)?;
        if let Some(name) = file.parameters.keys().find(|name| !values.is_used(name)) {
            let unused = || format!("the parameter `{name}` is not used: write `{{{name}}}`");
            return Err(overrides::misplaced(name, "[parameters]").unwrap_or_else(unused));
        }
        let faulty = members.iter().filter(|member| member.group.is_some()).count();
        Ok(Cluster {
            source: source.clone(),
            object: file.object.clone(),
            model: file.model.clone(),
            operations: file.operations.clone(),
            recovery: duration("recovery", file.recovery.unwrap_or(RECOVERY_SECONDS))?,
            step_timeout: duration("step-timeout", file.step_timeout.unwrap_or(STEP_SECONDS))?,
            has_preemptions: file.preemptions,
            starvation: starvation(&file)?,
            latencies: file.latencies.clone(),
            required_assertions: file.required_assertions.clone(),
            file_system: file.file_system,
            may_stay_unavailable: file.may_stay_unavailable,
            nodes,
            tasks,
            targets: Targets::new(&file.faults, &names[..faulty], servers)?,
        })
    }

    /// The indices of the servers.
    pub fn servers(&self) -> Range<usize> {
        0..self.nodes.partition_point(|node| node.server().is_some())
    }

    /// The indices of the clients.
    pub fn clients(&self) -> Range<usize> {
        self.servers().end..self.nodes.partition_point(|node| !matches!(node.role, Role::Tasks))
    }

    /// All commands that a test of the cluster may run, each with the index of its node.
    pub fn commands(&self) -> impl Iterator<Item = (usize, &[String])> {
        let of_nodes = self.nodes.iter().enumerate().flat_map(|(index, node)| {
            node.setup.iter().chain([&node.command]).map(move |command| (index, &command[..]))
        });
        let of_tasks = self.tasks.all.iter().map(|task| (task.node, &task.command[..]));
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
            None => word.starts_with('.').then_some(word),
        });
        let paths = names.map(|name| self.source.folder().join(name));
        paths.chain([self.source.path.clone()]).filter(|path| path.is_file()).collect()
    }

    /// The indices of the clients that make the calls of the workload, and have no history of their
    /// own.
    pub fn driven_clients(&self) -> impl Iterator<Item = usize> {
        self.clients().filter(|client| matches!(self.nodes[*client].role, Role::Client))
    }

    /// Whether any node runs a closure of `seedbed-cluster`.
    pub fn has_closures(&self) -> bool {
        self.nodes.iter().any(|node| node.is_closure)
    }

    /// Whether `node` is a client whose own code checks what it sees. Such a client is never
    /// restarted for its final calls. Its input ends after these, and it must then exit with 0.
    pub fn is_self_checking(&self, node: usize) -> bool {
        let node = &self.nodes[node];
        matches!(node.role, Role::Client) && (node.is_closure || self.object.is_none())
    }

    /// The indices of the nodes whose threads are preempted: the servers, or the clients of a
    /// cluster that has no server.
    pub fn preempted_nodes(&self) -> Range<usize> {
        match self.has_preemptions {
            false => 0..0,
            true if self.servers().is_empty() => self.clients(),
            true => self.servers(),
        }
    }

    pub fn name_of(&self, node: usize) -> &str {
        &self.nodes[node].name
    }
}
