//! A brute-force model of one node with files, after `docs/internals/semantics.md`: the section
//! *Files*, and the rules for named faults, power losses and exits.
//!
//! It uses nothing of seedbed. It never forgets or renumbers a file, and tries every fate of every
//! unsynced operation at the moment of a power loss.

use std::collections::{BTreeMap, BTreeSet};

use super::script::{Command, Name, Script, file_text};

/// The reports of the boots and calls that have completed in a run so far.
pub type History = Vec<String>;

/// How often each fault may still happen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Budgets {
    pub crashes: u32,
    pub torn: u32,
    pub power_losses: u32,
    pub fsync_failures: u32,
    pub full_disks: u32,
    pub corruptions: u32,
    pub replaced_disks: u32,
}

/// A script and the world in which it runs.
#[derive(Clone, Debug)]
pub struct Case {
    pub script: Script,
    pub budgets: Budgets,
    /// Whether the write order is `prefix`.
    pub is_ordered: bool,
}

/// A file, by the order of creation.
type FileId = usize;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct File {
    name: Option<Name>,
    /// A corrupt record is `None`.
    records: Vec<Option<u8>>,
}

impl File {
    fn unlink(&mut self, name: Name) {
        self.name = self.name.filter(|own| *own != name);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Update {
    /// A creation or a rename.
    Link(Name),
    Unlink(Name),
    Record(usize, Option<u8>),
    Length(usize),
}

impl Update {
    fn is_of_directory(self) -> bool {
        matches!(self, Update::Link(_) | Update::Unlink(_))
    }
}

type Directory = BTreeMap<FileId, File>;

fn apply(directory: &mut Directory, (id, update): (FileId, Update)) {
    if let Update::Link(name) = update {
        directory.values_mut().for_each(|file| file.unlink(name));
    }
    let file = directory.entry(id).or_default();
    match update {
        Update::Link(name) => file.name = Some(name),
        Update::Unlink(name) => file.unlink(name),
        Update::Length(length) => file.records.resize(length, None),
        Update::Record(index, record) => {
            while file.records.len() <= index {
                file.records.push(None);
            }
            file.records[index] = record;
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Node {
    cache: Directory,
    disk: Directory,
    unsynced: Vec<(FileId, Update)>,
    files_created: usize,
    left: Budgets,
    is_ordered: bool,
}

/// The ways in which an operation can end: the node afterwards, and the result.
type Endings = Vec<(Node, String)>;

fn ending(node: Node, result: &str) -> Endings {
    vec![(node, result.to_owned())]
}

impl Node {
    fn find(&self, name: Name) -> Option<FileId> {
        self.cache.iter().find(|(_, file)| file.name == Some(name)).map(|(id, _)| *id)
    }

    fn names(&self) -> BTreeSet<Name> {
        self.cache.values().filter_map(|file| file.name).collect()
    }

    /// The node after it has paid for a fault, if it can.
    fn paying(&self, budget: fn(&mut Budgets) -> &mut u32) -> Option<Node> {
        let mut node = self.clone();
        let left = budget(&mut node.left);
        *left = left.checked_sub(1)?;
        Some(node)
    }

    /// An operation changes the page cache at once.
    fn updated(&self, id: FileId, update: Update) -> Node {
        let mut node = self.clone();
        apply(&mut node.cache, (id, update));
        node.unsynced.push((id, update));
        node
    }

    /// Performs a command, by the rule for missing and existing files.
    fn perform(&self, command: Command) -> Endings {
        use Command::*;
        let on_file = |name, operation: &dyn Fn(FileId) -> Endings| match self.find(name) {
            Some(id) => operation(id),
            None => ending(self.clone(), "NotFound"),
        };
        let update = |id, update| ending(self.updated(id, update), "ok");
        let length = |id: FileId| self.cache[&id].records.len();
        let unchanged = |_| ending(self.clone(), "ok");
        match command {
            Create(name) if self.find(name).is_some() => self.perform(Truncate(name, 0)),
            Create(name) => {
                let node = Node { files_created: self.files_created + 1, ..self.clone() };
                ending(node.updated(self.files_created, Update::Link(name)), "ok")
            }
            Append(name, record) => on_file(name, &|id| self.write(id, length(id), record)),
            Overwrite(name, index, record) => on_file(name, &|id| self.write(id, index, record)),
            Truncate(name, new) => on_file(name, &|id| {
                if new == length(id) { unchanged(id) } else { update(id, Update::Length(new)) }
            }),
            Rename(from, to) if from == to => on_file(from, &unchanged),
            Rename(from, to) => on_file(from, &|id| update(id, Update::Link(to))),
            Remove(name) => on_file(name, &|id| update(id, Update::Unlink(name))),
            Fsync(name) => on_file(name, &|id| self.fsync(id)),
            FsyncDir => ending(self.synced(|(_, update)| update.is_of_directory()), "ok"),
            Read(name) => on_file(name, &|id| {
                self.evictions(id).iter().flat_map(|node| node.read(id, name)).collect()
            }),
            ReadAll => self.read_all(),
            Exit | Broadcast | Arm(_) => unreachable!("{command:?} is no file operation"),
        }
    }

    /// A write, by the rule for `full_disks`.
    fn write(&self, id: FileId, index: usize, record: u8) -> Endings {
        let mut endings = ending(self.updated(id, Update::Record(index, Some(record))), "ok");
        if !matches!(self.cache[&id].records.get(index), Some(Some(_)))
            && let Some(full) = self.paying(|left| &mut left.full_disks)
        {
            endings.extend(ending(full.updated(id, Update::Record(index, None)), "NoSpace"));
            endings.extend(ending(full, "NoSpace"));
        }
        endings
    }

    /// What `fsync` or `fsync_dir` makes durable.
    fn synced(&self, is_covered: impl Fn(&(FileId, Update)) -> bool) -> Node {
        let mut node = Node { unsynced: Vec::new(), ..self.clone() };
        for (place, operation) in self.unsynced.iter().enumerate() {
            let precedes_one = self.unsynced[place..].iter().any(&is_covered);
            if is_covered(operation) || self.is_ordered && precedes_one {
                apply(&mut node.disk, *operation);
            } else {
                node.unsynced.push(*operation);
            }
        }
        node
    }

    /// An `fsync`, by the rule for `fsync_failures`.
    fn fsync(&self, id: FileId) -> Endings {
        let is_covered = |it: &(FileId, Update)| it.0 == id && !it.1.is_of_directory();
        let synced = self.synced(is_covered);
        let mut endings = ending(synced.clone(), "ok");
        if self.unsynced.iter().any(is_covered)
            && let Some(written) = synced.paying(|left| &mut left.fsync_failures)
        {
            let old = self.disk.get(&id).map(|file| file.records.clone()).unwrap_or_default();
            let mut only_cached = written.clone();
            only_cached.disk.entry(id).or_default().records = old.clone();
            let mut evicted = only_cached.clone();
            evicted.cache.entry(id).or_default().records = old;
            endings.extend(ending(evicted, "Io"));
            let own = Vec::from_iter(self.unsynced.iter().copied().filter(is_covered));
            for disk in disks_after_power_loss(&only_cached.disk, &own, self.is_ordered) {
                endings.extend(ending(Node { disk, ..written.clone() }, "Io"));
            }
        }
        endings
    }

    /// The node after the eviction of any of a file's clean pages.
    fn evictions(&self, id: FileId) -> BTreeSet<Node> {
        let mut disk = self.disk.clone();
        self.unsynced.iter().for_each(|operation| apply(&mut disk, *operation));
        let mut nodes = BTreeSet::from([self.clone()]);
        for index in 0..self.cache[&id].records.len() {
            let record = disk.get(&id).and_then(|file| *file.records.get(index)?);
            for mut node in nodes.clone() {
                apply(&mut node.cache, (id, Update::Record(index, record)));
                nodes.insert(node);
            }
        }
        nodes
    }

    /// A read, by the rule for `corruptions`.
    fn read(&self, id: FileId, name: Name) -> Endings {
        let mut nodes = vec![self.clone()];
        for (index, record) in self.cache[&id].records.iter().enumerate() {
            let durable = self.disk.get(&id).and_then(|file| file.records.get(index));
            let writes_it = |(file, update): &(FileId, Update)| {
                *file == id && matches!(update, Update::Record(at, _) if *at == index)
            };
            if durable == Some(record)
                && !self.unsynced.iter().any(writes_it)
                && let Some(mut node) = self.paying(|left| &mut left.corruptions)
            {
                apply(&mut node.cache, (id, Update::Record(index, None)));
                apply(&mut node.disk, (id, Update::Record(index, None)));
                nodes.push(node);
            }
        }
        let text = |node: &Node| file_text(name, node.cache[&id].records.iter().copied());
        nodes.iter().map(|node| (node.clone(), text(node))).collect()
    }

    fn read_all(&self) -> Endings {
        let start = ending(self.clone(), "");
        self.names().into_iter().fold(start, |so_far, name| then(so_far, Command::Read(name), " "))
    }

    /// The node after a crash of either kind, if the budgets allow one.
    fn crashes(&self) -> Vec<Node> {
        let Some(crashed) = self.paying(|left| &mut left.crashes) else { return Vec::new() };
        let mut nodes = vec![crashed.clone()];
        if let Some(node) = crashed.paying(|left| &mut left.power_losses) {
            for disk in disks_after_power_loss(&node.disk, &node.unsynced, node.is_ordered) {
                nodes.push(Node { cache: disk.clone(), disk, unsynced: Vec::new(), ..node });
            }
        }
        nodes
    }

    /// The rule for `replaced_disks`.
    fn with_new_disk(&self) -> Option<Node> {
        let Node { left, is_ordered, .. } = self.paying(|left| &mut left.replaced_disks)?;
        Some(Node { left, is_ordered, ..Node::default() })
    }
}

/// The rules for what a power loss keeps of the unsynced operations.
fn disks_after_power_loss(
    disk: &Directory,
    unsynced: &[(FileId, Update)],
    is_ordered: bool,
) -> BTreeSet<Directory> {
    let Some((&(id, update), later)) = unsynced.split_first() else { return [disk.clone()].into() };
    let with = |update| {
        let mut disk = disk.clone();
        apply(&mut disk, (id, update));
        disk
    };
    let mut disks = disks_after_power_loss(&with(update), later, is_ordered);
    let after_a_loss = if is_ordered { &[] } else { later };
    disks.extend(disks_after_power_loss(disk, after_a_loss, is_ordered));
    if let Update::Record(index, _) = update {
        let torn = with(Update::Record(index, None));
        disks.extend(disks_after_power_loss(&torn, after_a_loss, is_ordered));
    }
    disks
}

/// Continues each of some endings with a command, and joins the results.
fn then(so_far: Endings, command: Command, separator: &str) -> Endings {
    let mut endings = Vec::new();
    for (node, earlier) in so_far {
        let separator = if earlier.is_empty() { "" } else { separator };
        let joined = |(node, result)| (node, format!("{earlier}{separator}{result}"));
        endings.extend(node.perform(command).into_iter().map(joined));
    }
    endings
}

/// Runs the commands of a step, and adds to `down` each node in which the step does not complete.
fn step(start: Vec<Node>, commands: &[Command], down: &mut Vec<Node>) -> Endings {
    let mut endings = Vec::from_iter(start.into_iter().map(|node| (node, String::new())));
    for command in commands.iter().map(Some).chain([None]) {
        let torn = endings.iter().filter_map(|(node, _)| node.paying(|left| &mut left.torn));
        down.extend(torn.flat_map(|node| node.crashes()));
        match command {
            // *Crashes and disks*: an exit discards the later effects.
            Some(Command::Exit) => down.extend(endings.drain(..).map(|(node, _)| node)),
            Some(command) => endings = then(endings, *command, ", "),
            None => {}
        }
    }
    endings
}

fn boot(node: Node, script: &Script, down: &mut Vec<Node>) -> Endings {
    let setup = if node.names().is_empty() { &script.setup[..] } else { &[] };
    let prepared = step(vec![node], setup, down).into_iter().map(|(node, _)| node).collect();
    step(prepared, &script.boot, down)
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    history: History,
    calls_made: usize,
    is_up: bool,
    node: Node,
}

impl State {
    fn successors(&self, script: &Script) -> Vec<State> {
        let (mut down, mut completed, mut successors) = (Vec::new(), Vec::new(), Vec::new());
        let mut calls_made = self.calls_made;
        if self.is_up {
            let crashed = |node| State { node, is_up: false, ..self.clone() };
            successors.extend(self.node.crashes().into_iter().map(crashed));
            if let Some(commands) = script.calls.get(calls_made) {
                completed = step(vec![self.node.clone()], commands, &mut down);
                calls_made += 1;
            }
        } else {
            // *Crashes and disks*: a node that is down may lose power.
            let is_power_loss = |node: &Node| node.left.power_losses < self.node.left.power_losses;
            down.extend(self.node.crashes().into_iter().filter(is_power_loss));
            for node in self.node.with_new_disk().into_iter().chain([self.node.clone()]) {
                completed.extend(boot(node, script, &mut down));
            }
        }
        for node in down {
            successors.push(State { node, is_up: false, calls_made, ..self.clone() });
        }
        for (node, report) in completed {
            let entry = if self.is_up { call_entry(self.calls_made, &report) } else { report };
            let history = [&self.history[..], &[entry]].concat();
            successors.push(State { history, calls_made, is_up: true, node });
        }
        successors
    }
}

/// What a history has for a call. For a boot, it has just the report.
pub fn call_entry(number: usize, report: &str) -> String {
    format!("call {number}: {report}")
}

/// The histories of all runs, or `None` if they pass through more than `states_max` states.
pub fn histories(case: &Case, states_max: usize) -> Option<BTreeSet<History>> {
    // *Crashes and disks* and *Faults*: the first boot may be torn, but has no named faults.
    let Budgets { crashes, torn, power_losses, .. } = case.budgets;
    let left = Budgets { crashes, torn, power_losses, ..Budgets::default() };
    let (new, mut down) = (Node { left, is_ordered: case.is_ordered, ..Node::default() }, vec![]);
    let (up, report) = boot(new, &case.script, &mut down).remove(0);
    let started = |node: Node, history: History| {
        let Budgets { crashes, torn, power_losses, .. } = node.left;
        let node = Node { left: Budgets { crashes, torn, power_losses, ..case.budgets }, ..node };
        State { is_up: !history.is_empty(), history, calls_made: 0, node }
    };
    let mut open = Vec::from_iter(down.into_iter().map(|node| started(node, Vec::new())));
    open.push(started(up, vec![report]));
    let mut visited = BTreeSet::new();
    while let Some(state) = open.pop() {
        if !visited.contains(&state) {
            open.extend(state.successors(&case.script));
            visited.insert(state);
        }
        if visited.len() > states_max {
            return None;
        }
    }
    Some(visited.into_iter().map(|state| state.history).filter(|it| !it.is_empty()).collect())
}
