//! The programs of a cluster, and the folders in which they run.

use std::collections::BTreeSet;
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
#[cfg(windows)]
use std::os::windows::fs::symlink_file as symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use seedbed_supervisor::Launch;
use seedbed_supervisor::local::{Mount, Namespace};
use seedbed_support::small::{SmallMap, by_insertion};

use super::assertions;
use super::cluster::{CLUSTER_FOLDER, Cluster, Node, OWN_FOLDER};
use super::plan::Plan;
use super::program::Program;
use super::revision::Behaviours;
use crate::harness::digests::{Digests, digest_of_file};
use crate::harness::executable::refuse_foreign;
use crate::harness::preemptions::SEVERAL_PROCESSORS;
use crate::harness::scratch;
use crate::harness::stages::Stages;

/// The path of `env`. Programs in the cluster's folder start through it, so that `argv[0]` is their
/// virtual path.
const ENV: &str = "/usr/bin/env";

/// The name of the folder that a node sees as `/dev/shm`. It is beside the node's own folder.
const SHARED_MEMORY: &str = "shm";

/// The name of the folder that a node sees as `/tmp`. It is beside the node's own folder.
pub const TMP: &str = "tmp";

/// What the setups of a cluster have left.
pub struct Prepared {
    /// The folder that has the files of the nodes, as that of a run does.
    pub folder: scratch::Folder,
    /// The executables and other files that the setups were seen to load.
    pub inputs: BTreeSet<PathBuf>,
    /// The paths outside the nodes' folders that the setups have written.
    pub outside_writes: BTreeSet<PathBuf>,
    /// The reason why each run is incomplete, if the supervisor has failed during a setup.
    pub supervisor_failure: Option<String>,
}

/// The programs of a cluster's commands, as they were found on this machine.
pub struct Commands {
    /// For each node and each first word of its commands, the words that start that program.
    programs: SmallMap<(usize, String), Vec<String>>,
    /// What the setups have left; `None` if the cluster has none.
    pub prepared: Option<Prepared>,
    /// What each stage of the coverage has found, once a seed has needed it.
    pub covered: Stages<Plan>,
}

/// The words that start the program `name` of a node, which is looked for in the node's `PATH`, and
/// else in the user's.
fn find_program(cluster: &Cluster, node: &Node, name: &str) -> Result<Vec<String>, String> {
    let folder = cluster.source.folder();
    let real = |path: &Path| {
        path.strip_prefix(CLUSTER_FOLDER).map_or(path.to_owned(), |rest| folder.join(rest))
    };
    // Like a shell's, a path such as `./server` starts from where the command is written.
    let candidates = if name.contains('/') {
        vec![Path::new(CLUSTER_FOLDER).join(name.trim_start_matches("./"))]
    } else {
        let of_user = std::env::var_os("PATH").unwrap_or_default();
        let folders = std::env::split_paths(&node.environment["PATH"]);
        let folders = folders.chain(std::env::split_paths(&of_user));
        folders.filter(|folder| folder.is_absolute()).map(|folder| folder.join(name)).collect()
    };
    let Some(program) = candidates.iter().find(|path| which::which(real(path)).is_ok()) else {
        let reason = if candidates.iter().any(|path| real(path).is_file()) {
            format!("the program {name} is not executable")
        } else if folder.join(name).is_file() {
            format!("the program {name} is not in the PATH: write ./{name}")
        } else {
            format!("there is no program {name}")
        };
        return Err(cluster.error(format!("{}: {reason}", node.name)));
    };
    refuse_foreign(name, &real(program))
        .map_err(|reason| cluster.error(format!("{}: {reason}", node.name)))?;
    let path = program.display().to_string();
    if program.starts_with(CLUSTER_FOLDER) {
        Ok(vec![ENV.to_owned(), path])
    } else {
        Ok(vec![path])
    }
}

impl Commands {
    pub fn find(cluster: &Cluster) -> Result<Commands, String> {
        let mut programs = SmallMap::new();
        for (node, command) in cluster.commands() {
            let program = find_program(cluster, &cluster.nodes[node], &command[0])?;
            programs.insert((node, command[0].clone()), program);
        }
        Ok(Commands { programs, prepared: None, covered: Default::default() })
    }

    /// How to start `program`, one of those of `node`, in `folder` and with these `behaviours`.
    pub fn launch(
        &self,
        cluster: &Cluster,
        (node, program): (usize, &Program),
        folder: &Path,
        behaviours: Behaviours,
    ) -> Launch {
        let found = &self.programs[&(node, program.words[0].clone())];
        let mut launch = Launch::new(&found[0], folder);
        launch.arguments = [&found[1..], &program.words[1..]].concat();
        let mut environment = cluster.nodes[node].environment.clone();
        environment.extend(program.environment.clone());
        launch.environment = environment.into_iter().collect();
        if behaviours.has_assertions {
            launch.environment.push((assertions::VARIABLE.into(), assertions::PATH.into()));
        }
        if cluster.has_preemptions {
            launch.processors = SEVERAL_PROCESSORS;
        }
        launch.rules = behaviours.supervisor;
        launch
    }
}

/// The path of the own folder of `node` within the folder of a run.
fn own_folder(run: &Path, node: &Node) -> PathBuf {
    run.join(&node.name).join("node")
}

/// Copies the directory `from` to `to`, without sockets and named pipes. A symbolic link into the
/// first of the two `runs` gets the same target in the second.
fn copy_folder(from: &Path, to: &Path, runs: [&Path; 2]) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in from.read_dir()? {
        let entry = entry?;
        let [old_run, new_run] = runs;
        let kind = entry.file_type()?;
        let copy = to.join(entry.file_name());
        if kind.is_dir() {
            copy_folder(&entry.path(), &copy, runs)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), &copy)?;
            copy_owner(&entry.path(), &copy)?;
        } else if kind.is_symlink() {
            let target = entry.path().read_link()?;
            symlink(
                target.strip_prefix(old_run).map_or(target.clone(), |it| new_run.join(it)),
                copy,
            )?;
        }
    }
    copy_owner(from, to)
}

/// Gives `to` the owner and the mode of `from`, which a setup that runs as root may have changed.
fn copy_owner(from: &Path, to: &Path) -> io::Result<()> {
    let metadata = from.metadata()?;
    #[cfg(unix)]
    lchown(to, Some(metadata.uid()), Some(metadata.gid()))?;
    fs::set_permissions(to, metadata.permissions())
}

/// Gives `path` and all that is below it the modes that the umask 022 leaves.
#[cfg(unix)]
fn set_usual_modes(path: &Path) -> io::Result<()> {
    let mode = if path.is_dir() { 0o755 } else { 0o644 };
    fs::set_permissions(path, PermissionsExt::from_mode(mode))?;
    path.read_dir().into_iter().flatten().try_for_each(|entry| set_usual_modes(&entry?.path()))
}

/// Whether the `/tmp` of each node is another file system than its folder.
pub fn has_separate_tmp(cluster: &Cluster, behaviours: Behaviours) -> bool {
    behaviours.has_separate_tmp && !cluster.has_one_file_system
}

/// Creates the folder of a node within the folder `run`, from what its setup has `prepared` if it
/// has one. Returns the folder's path, and the namespace that the node sees.
pub fn prepare(
    cluster: &Cluster,
    node: &Node,
    (run, prepared): (&Path, Option<&Prepared>),
    behaviours: Behaviours,
) -> io::Result<(PathBuf, Namespace)> {
    let root = run.join(&node.name);
    let folder = own_folder(run, node);
    let prepared = if node.setup.is_some() { prepared.map(|it| it.folder.path()) } else { None };
    fs::create_dir_all(&folder)?;
    if prepared.is_none() {
        for (path, text) in &node.files {
            fs::create_dir_all(folder.join(path).parent().unwrap_or(&folder))?;
            fs::write(folder.join(path), text)?;
        }
    }
    let is_private = behaviours.has_private_files;
    let parent = if is_private { root.join("seedbed") } else { root.clone() };
    fs::create_dir_all(&parent)?;
    let mut shared = Mount::new(CLUSTER_FOLDER, cluster.source.folder());
    shared.has_inputs = true;
    let mut mounts = vec![Mount::new(OWN_FOLDER, &folder), shared, Mount::new("/seedbed", parent)];
    fs::create_dir(root.join(SHARED_MEMORY))?;
    mounts.push(Mount::new("/dev/shm", root.join(SHARED_MEMORY)));
    let mut hosts = "127.0.0.1 localhost\n".to_owned();
    hosts.extend(cluster.nodes.iter().map(|node| format!("{} {}\n", node.address, node.name)));
    if is_private {
        hosts += "::1 ip6-localhost ip6-loopback\n";
    }
    for (name, text) in [
        ("hosts", hosts),
        ("hostname", format!("{}\n", node.name)),
        ("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n".to_owned()),
        ("resolv.conf", String::new()),
    ] {
        fs::write(root.join(name), text)?;
        mounts.push(Mount::new(Path::new("/etc").join(name), root.join(name)));
    }
    #[cfg(unix)]
    if is_private {
        // The host's umask must not reach a node, which may change its user.
        fs::set_permissions(run, PermissionsExt::from_mode(0o711))?;
        set_usual_modes(&root)?;
        fs::set_permissions(root.join(SHARED_MEMORY), PermissionsExt::from_mode(0o1777))?;
    }
    if let Some(prepared) = prepared {
        copy_folder(&own_folder(prepared, node), &folder, [prepared, run])?;
    }
    let mut namespace = Namespace::new(&node.name, mounts);
    if has_separate_tmp(cluster, behaviours) {
        namespace = namespace.with_separate_tmp();
    }
    Ok((folder, if is_private { namespace.with_private_files(&root)? } else { namespace }))
}

/// Empties the shared memory of the node with `folder`, as a power loss does.
pub fn clear_memory(folder: &Path) -> io::Result<()> {
    for entry in folder.with_file_name(SHARED_MEMORY).read_dir()? {
        let path = entry?.path();
        if fs::remove_file(&path).is_err() {
            scratch::remove(&path);
        }
    }
    Ok(())
}

/// Whether a path that is relative to a node's folder leads into its `/dev/shm`, `/proc` or `/sys`,
/// or to the file for its assertions, and not to a disk.
pub fn is_in_memory(path: &Path) -> bool {
    let names = [SHARED_MEMORY, "proc", "sys", assertions::PATH.trim_start_matches('/')];
    names.iter().any(|name| path.starts_with(Path::new("..").join(name)))
}

/// The SHA-256 of each file, by its path as the nodes see it. A cluster with closures has none: its
/// test program is large, and changes with each edit.
pub fn digests(cluster: &Cluster, files: &BTreeSet<PathBuf>) -> Digests {
    if cluster.has_closures() {
        return Digests::new();
    }
    let digest = |path: &PathBuf| {
        let within = path.strip_prefix(cluster.source.folder());
        let shown = within.map_or(path.clone(), |rest| Path::new(CLUSTER_FOLDER).join(rest));
        Some((shown, digest_of_file(path)?))
    };
    by_insertion(files.iter().filter_map(digest))
}
