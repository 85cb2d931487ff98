//! The commands of a cluster file that run for a while and exit: the step before the load, the
//! search for the leader, and the faults that the user defines. Each of these has a machine of its
//! own.

use std::net::Ipv4Addr;

use super::file::{self, BEFORE_LOAD, Command, File, duration};
use super::program::Program;
use super::template::Placeholders;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::settings::Nemesis;
use crate::harness::time::Time;

/// The name of the machine of `[leader]`.
const LEADER: &str = "leader";
/// The default of `timeout`.
const TIMEOUT_SECONDS: f64 = 60.0;
/// The default of `share` in `[leader]`.
const AIMED_SHARE: f64 = 0.5;

/// A command that is to exit, with its placeholders filled in.
pub struct Task {
    /// The index of the node on whose machine the command runs.
    pub node: usize,
    pub program: Program,
    pub timeout: Time,
}

/// The index of a task in [`Tasks::all`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaskId(pub usize);

/// How the leader is found.
pub enum Search {
    /// The leader is the server that was the last to log its text, of which each has one.
    Log(Vec<String>),
    /// The leader is the server that this task names.
    Command(TaskId),
}

/// The leader of a cluster, at which faults are aimed.
pub struct Leader {
    pub search: Search,
    /// The share of the faults that are aimed at the leader.
    pub share: f64,
}

/// A fault that the user defines.
pub struct UserFault {
    pub name: String,
    /// The signal that the target gets when the fault begins, such as `SIGTERM`.
    pub signal: Option<String>,
    /// For each server as the target, the task that begins the fault; empty if there is none.
    pub begin: Vec<TaskId>,
    /// For each server as the target, the task that ends the fault; empty if there is none.
    pub undo: Vec<TaskId>,
}

/// The tasks of a cluster, and what they are for.
#[derive(Default)]
pub struct Tasks {
    pub all: Vec<Task>,
    pub before_load: Option<TaskId>,
    pub leader: Option<Leader>,
    pub faults: Vec<UserFault>,
}

/// A node as placeholders name it.
pub struct Host<'a> {
    pub name: &'a str,
    pub address: Ipv4Addr,
    /// The position of the node within its group, from 1.
    pub number: usize,
}

impl Host<'_> {
    /// Lets `{name}`, `{address}` and `{number}` stand for this node.
    pub fn introduce(&self, values: &mut Placeholders) {
        values.set("name", self.name.to_owned());
        values.set("address", self.address.to_string());
        values.set("number", self.number.to_string());
    }
}

/// The names of the machines on which the tasks of `file` run.
pub fn machine_names(file: &File) -> impl Iterator<Item = &str> {
    let before_load = file.before_load.as_ref().map(|_| BEFORE_LOAD);
    let leader = file.leader.as_ref().filter(|it| it.command.is_some()).map(|_| LEADER);
    let faults = file.fault.iter().filter(|it| it.command.is_some() || it.undo.is_some());
    before_load.into_iter().chain(leader).chain(faults.map(|fault| fault.name.as_str()))
}

/// Reads the tasks of a file.
struct Reader<'a> {
    /// All nodes, of which the first `servers` are the servers.
    hosts: &'a [Host<'a>],
    servers: usize,
    values: &'a mut Placeholders,
    front_end: FrontEnd,
    all: Vec<Task>,
}

impl Reader<'_> {
    fn task(
        &mut self,
        machine: &str,
        command: &Command,
        timeout: Option<f64>,
    ) -> Result<TaskId, String> {
        let node = self.hosts.iter().position(|host| host.name == machine);
        let node = node.expect("each task has its machine");
        self.hosts[node].introduce(self.values);
        let program = Program::of_task(command, self.values)?;
        let timeout = duration("timeout", timeout.unwrap_or(TIMEOUT_SECONDS))?;
        self.all.push(Task { node, program, timeout });
        Ok(TaskId(self.all.len() - 1))
    }

    fn leader(&mut self, leader: &file::Leader) -> Result<Leader, String> {
        let share = leader.share.unwrap_or(AIMED_SHARE);
        if !(share > 0.0 && share <= 1.0) {
            return Err(format!("`share` must be above 0 and at most 1, but is {share}"));
        }
        let search = match (&leader.log, &leader.command) {
            (None, Some(command)) => Search::Command(self.task(LEADER, command, leader.timeout)?),
            (Some(text), None) if !text.is_empty() && leader.timeout.is_none() => {
                let texts = self.hosts[..self.servers].iter().map(|server| {
                    server.introduce(self.values);
                    self.values.fill(text)
                });
                Search::Log(texts.collect::<Result<_, _>>()?)
            }
            _ => {
                return Err(
                    "it needs either a `log`, or a `command` and perhaps a `timeout`".into()
                );
            }
        };
        Ok(Leader { search, share })
    }

    /// For each server as the target of `fault`, the task that runs `command`, if there is one.
    fn aimed(
        &mut self,
        fault: &file::UserFault,
        command: Option<&Command>,
    ) -> Result<Vec<TaskId>, String> {
        let mut tasks = Vec::new();
        for (command, target) in command.into_iter().cycle().zip(&self.hosts[..self.servers]) {
            let values = [
                ("target", target.name.to_owned()),
                ("target.address", target.address.to_string()),
                ("target.number", target.number.to_string()),
            ];
            for (name, value) in values.clone() {
                if !self.values.set(name, value) {
                    return Err(format!(
                        "`{{{name}}}` is the fault's target, and no parameter or node"
                    ));
                }
            }
            tasks.push(self.task(&fault.name, command, fault.timeout)?);
            values.iter().for_each(|(name, _)| self.values.unset(name));
        }
        Ok(tasks)
    }

    fn fault(&mut self, fault: &file::UserFault) -> Result<UserFault, String> {
        if fault.signal.is_some() == fault.command.is_some() {
            return Err("it needs either a `signal` or a `command`".to_owned());
        }
        let signal = fault.signal.as_ref().map(|it| format!("SIG{}", it.trim_start_matches("SIG")));
        match signal.as_deref() {
            Some("SIGSTOP" | "SIGTSTP" | "SIGTTIN" | "SIGTTOU") => {
                let pause = Nemesis::Pause.request(self.front_end);
                return Err(format!("no signal stops a server for a while: use {pause}"));
            }
            Some(name) if !seedbed_supervisor::local::is_signal(name) => {
                return Err(format!("there is no signal `{name}`: write a name such as SIGTERM"));
            }
            _ => {}
        }
        let begin = self.aimed(fault, fault.command.as_ref())?;
        let undo = self.aimed(fault, fault.undo.as_ref())?;
        Ok(UserFault { name: fault.name.clone(), signal, begin, undo })
    }
}

impl Tasks {
    /// Reads the tasks of `file`. `hosts` has all nodes, of which the first `servers` are servers.
    pub fn of(
        file: &File,
        hosts: &[Host<'_>],
        servers: usize,
        values: &mut Placeholders,
        front_end: FrontEnd,
    ) -> Result<Tasks, String> {
        let mut reader = Reader { hosts, servers, values, front_end, all: Vec::new() };
        let error = |setting, why| format!("`{}`: {why}", front_end.name(setting));
        let before_load =
            file.before_load.as_ref().map(|it| reader.task(BEFORE_LOAD, &it.command, it.timeout));
        let before_load = before_load.transpose().map_err(|why| error(Setting::BeforeLoad, why))?;
        let leader = file.leader.as_ref().map(|leader| reader.leader(leader));
        let leader = leader.transpose().map_err(|why| error(Setting::Leader, why))?;
        let faults = file.fault.iter().map(|fault| {
            reader.fault(fault).map_err(|why| format!("the fault `{}`: {why}", fault.name))
        });
        let faults = faults.collect::<Result<_, _>>()?;
        Ok(Tasks { all: reader.all, before_load, leader, faults })
    }
}
