//! The nodes of a cluster: their names, addresses, roles and programs.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Component, PathBuf};

use seedbed_support::small::by_insertion;

use super::file::{self, File, Group, OnExit, Ready, duration};
use super::program::{Kind, Program};
use super::targets;
use super::tasks::{self, Host};
use super::template::Placeholders;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::settings::NODES_MAX;
use crate::harness::time::Time;

/// The path at which each node sees its own folder.
pub const OWN_FOLDER: &str = "/seedbed/node";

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

/// The default of `timeout` in a server's `ready`.
const READY_SECONDS: f64 = 20.0;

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
    /// The time after the beginning of the load at which the server first starts, unless it starts
    /// before the load.
    pub joins_at: Option<Time>,
    /// The program with which the server restarts once the load has begun.
    pub upgrade: Option<Program>,
}

/// Who chooses the calls of a client, and who checks their results.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ClientKind {
    /// The client makes the calls of the workload, which it reads from its standard input. A judge
    /// checks its answers.
    Judged,
    /// The client gets its calls in the same way, but its own code checks what it sees. It is a
    /// closure, or its cluster has no object.
    SelfChecking,
    /// The client chooses its own calls, and prints their invocations and responses.
    OwnHistory,
    /// The client gets no calls. Its closure runs once, and begins and ends faults.
    Script,
}

impl ClientKind {
    /// The kind of the clients in a `group` of `file`.
    fn of(group: &Group, file: &File) -> ClientKind {
        let is_closure = group.closure || matches!(group.command, file::Command::Closure { .. });
        if group.own_history == Some(true) {
            ClientKind::OwnHistory
        } else if group.script {
            ClientKind::Script
        } else if is_closure || file.object.is_none() {
            ClientKind::SelfChecking
        } else {
            ClientKind::Judged
        }
    }
}

/// The part that a node plays in a test.
pub enum Role {
    Server(Server),
    Client(ClientKind),
    /// A machine that runs tasks on demand, and has no command of its own.
    Tasks,
}

/// A machine of a cluster, with its placeholders filled in.
pub struct Node {
    pub name: String,
    pub address: Ipv4Addr,
    pub role: Role,
    /// The machine of tasks has a program without words.
    pub program: Program,
    /// The index of the first node that runs the same program: the first of its table, or for a
    /// closure the first closure.
    pub group: usize,
    /// The command that prepares the node's folder, once for all runs.
    pub setup: Option<Program>,
    pub environment: BTreeMap<String, String>,
    /// The text of each file that the node's folder has at the start, by its path in that folder.
    pub files: BTreeMap<PathBuf, String>,
    /// The index of the node on whose side this node is in every partition.
    pub beside: Option<usize>,
}

impl Node {
    pub fn server(&self) -> Option<&Server> {
        if let Role::Server(server) = &self.role { Some(server) } else { None }
    }

    pub fn client_kind(&self) -> Option<ClientKind> {
        if let Role::Client(kind) = self.role { Some(kind) } else { None }
    }

    pub fn joins_at(&self) -> Option<Time> {
        self.server()?.joins_at
    }

    pub fn upgrade(&self) -> Option<&Program> {
        self.server()?.upgrade.as_ref()
    }
}

/// A node before its placeholders are filled.
pub struct Member<'a> {
    /// The node's table, unless it is the machine of a task.
    pub group: Option<&'a Group>,
    /// The position of the node within its group.
    index: usize,
    pub name: &'a str,
    pub address: Ipv4Addr,
    pub is_server: bool,
    front_end: FrontEnd,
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

/// The nodes of `file`: its servers, its clients, and the machines of its tasks.
pub fn members(file: &File, front_end: FrontEnd) -> Result<Vec<Member<'_>>, String> {
    let mut places = Vec::new();
    for (table, groups) in [("server", &file.server), ("client", &file.client)] {
        let is_needed = table == "client" || file.object.is_some();
        if is_needed && groups.is_empty() || groups.iter().any(|group| group.names.is_empty()) {
            let of_file = format!("the file needs a `[[{table}]]`, and each needs `names`");
            let of_builder = if groups.is_empty() {
                format!("a cluster needs a {table}")
            } else {
                format!("each program of a {table} needs a node")
            };
            return Err(front_end.spell(of_file, of_builder));
        }
        for group in groups {
            let names = group.names.iter().map(String::as_str).enumerate();
            places.extend(names.map(|(index, name)| (Some(group), index, name, table == "server")));
        }
    }
    places.extend(tasks::machine_names(file).map(|name| (None, 0, name, false)));
    let custom_fault = front_end.name(Setting::CustomFault);
    let mut all: Vec<Member<'_>> = Vec::new();
    for (group, index, name, is_server) in places {
        let of_fault = |reason| match group {
            Some(_) => reason,
            None => format!("{reason} (each `{custom_fault}` has a machine with its name)"),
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
        all.push(Member { group, index, name, address, is_server, front_end });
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
    pub fn host(&self) -> Host<'_> {
        Host { name: self.name, address: self.address, number: self.index + 1 }
    }

    fn role(
        &self,
        file: &File,
        servers: &[&str],
        placeholders: &mut Placeholders,
    ) -> Result<Role, String> {
        let Some(group) = self.group else { return Ok(Role::Tasks) };
        let Group { ready, after, on_exit, joins_at, upgrade, own_history, .. } = group;
        if group.script && !matches!(group.command, file::Command::Closure { .. }) {
            return Err("only a closure of a `#[test]` can be a `script`".into());
        } else if !self.is_server && (joins_at.is_some() || upgrade.is_some()) {
            return Err("`joins-at` and `upgrade` are only for servers".into());
        } else if !self.is_server && (ready.is_some() || after.is_some() || on_exit.is_some()) {
            return Err("`ready`, `after` and `on-exit` are only for servers".into());
        } else if !self.is_server {
            return Ok(Role::Client(ClientKind::of(group, file)));
        } else if own_history.is_some() {
            return Err("`own-history` is only for clients".into());
        }
        let Some(Ready { port, log, timeout }) =
            ready.as_ref().filter(|ready| ready.port.is_some() || ready.log.is_some())
        else {
            let advice = "A worker that listens at no port has the port 0";
            return Err(format!(
                "a server needs `ready = {{ port = N }}`, or `{{ log = \"TEXT\" }}`. {advice}"
            ));
        };
        let after = after.iter().flatten().map(|name| {
            let unknown = |_| format!("`after` names `{name}`, which is no server above this one");
            targets::index_of(name, servers).map_err(unknown)
        });
        Ok(Role::Server(Server {
            port: port.filter(|port| *port != 0),
            log: log.as_ref().map(|text| placeholders.fill(text)).transpose()?,
            timeout: duration(
                self.front_end.name(Setting::ReadyTimeout),
                timeout.unwrap_or(READY_SECONDS),
            )?,
            after: after.collect::<Result<_, _>>()?,
            on_exit: on_exit.unwrap_or_default(),
            joins_at: joins_at
                .map(|it| duration(self.front_end.name(Setting::JoinsAt), it))
                .transpose()?,
            upgrade: upgrade.as_ref().map(|it| Program::new(it, placeholders)).transpose()?,
        }))
    }

    /// Builds the node by filling in its placeholders. `above` has the names of the nodes that
    /// precede it in the file.
    pub fn node(
        &self,
        file: &File,
        above: &[&str],
        values: &mut Placeholders,
    ) -> Result<Node, String> {
        self.host().introduce(values);
        let mut node = Node {
            name: self.name.to_owned(),
            address: self.address,
            role: self.role(file, above, values)?,
            program: Program::default(),
            group: above.len() - self.index,
            setup: None,
            environment: by_insertion(ENVIRONMENT.map(|(key, it)| (key.into(), it.into()))),
            files: BTreeMap::new(),
            beside: None,
        };
        let of_group = self.group.into_iter().flat_map(|group| &group.environment);
        for (key, value) in file.environment.iter().chain(of_group) {
            node.environment.insert(key.clone(), values.fill(&file::plain(value))?);
        }
        let Some(group) = self.group else { return Ok(node) };
        node.program = Program::new(&group.command, values)?;
        if group.closure {
            node.program.kind = Kind::Closure;
        }
        node.setup = group.setup.as_ref().map(|it| Program::of_task(it, values)).transpose()?;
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
