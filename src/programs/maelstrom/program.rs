//! The command under test: where its files are, their digest, and its environment.

use std::fs::File;
use std::path::{self, Path, PathBuf};
use std::sync::OnceLock;

use seedbed_supervisor::Launch;

use crate::harness::digests::{Digests, digest_of_file};
use crate::harness::executable::refuse_foreign;
use crate::harness::preemptions::PreemptionPoints;
use crate::harness::sha256::Sha256;

/// The environment variables that programs inherit, because interpreters find their files by them.
/// Any other variable would make a run depend on the shell from which it was started.
const INHERITED: [&str; 12] = [
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PYENV_VERSION",
    "PYTHONPATH",
    "RUBYLIB",
    "VIRTUAL_ENV",
];

/// The environment variables that every program gets, with their values. A cache of compiled
/// modules would make Python's first run differ from its second.
const FIXED: [(&str, &str); 3] =
    [("LANG", "C.UTF-8"), ("PYTHONDONTWRITEBYTECODE", "1"), ("TZ", "UTC")];

/// The command of a program's nodes, with absolute paths so that it runs from any folder, and with
/// the digests of its files.
pub struct Program {
    /// The SHA-256 of the executable, of the files that arguments name, and of the other arguments.
    pub digest: String,
    /// The SHA-256 of the executable and of each file that an argument names, by their words.
    pub file_digests: Digests,
    /// The result of the coverage run, once a seed has needed it.
    pub preemption_points: OnceLock<Result<PreemptionPoints, String>>,
    executable: PathBuf,
    /// The arguments of the command, with the paths of files and folders made absolute.
    arguments: Vec<String>,
}

impl Program {
    /// Finds the files of a command. A node runs in a folder of its own, so their paths are made
    /// absolute.
    pub fn find(command: &[String]) -> Result<Program, String> {
        let (name, words) = command.split_first().ok_or("the command is empty")?;
        let executable = which::which(name).map_err(|_| {
            if !Path::new(name).is_file() {
                format!("there is no program {name}")
            } else if name.contains('/') {
                format!("the program {name} is not executable")
            } else {
                format!("the program {name} is not in the PATH: write ./{name}")
            }
        })?;
        refuse_foreign(name, &executable)?;
        let mut digest = Sha256::default();
        let executable = add_file(&mut digest, &executable)?;
        let mut file_digests = Digests::from([(name.into(), digest.hex())]);
        let mut arguments = Vec::new();
        for word in words {
            digest.update([0]);
            if Path::new(word).is_file() {
                arguments.push(add_file(&mut digest, word.as_ref())?.display().to_string());
                file_digests.extend(digest_of_file(word.as_ref()).map(|it| (word.into(), it)));
                continue;
            }
            digest.update(word);
            let is_folder = word.contains(['/', '.']) && Path::new(word).is_dir();
            if is_folder && let Ok(folder) = path::absolute(word) {
                arguments.push(folder.display().to_string());
            } else {
                arguments.push(word.clone());
            }
        }
        let digest = digest.hex();
        Ok(Program {
            digest,
            file_digests,
            preemption_points: OnceLock::new(),
            executable,
            arguments,
        })
    }

    /// How to start a node that works in `folder`, with `seed` for its schedule and its random
    /// bytes.
    pub fn launch(&self, folder: PathBuf, seed: u64) -> Launch {
        let inherited =
            INHERITED.iter().filter_map(|&name| Some((name, std::env::var(name).ok()?)));
        let environment = inherited.chain(FIXED.map(|(name, value)| (name, value.to_owned())));
        let mut launch = Launch::new(self.executable.clone(), folder);
        launch.arguments.clone_from(&self.arguments);
        launch.environment = environment.map(|(name, value)| (name.to_owned(), value)).collect();
        launch.seed = seed;
        launch
    }
}

/// Adds the contents of a file to a digest, and returns its absolute path.
fn add_file(digest: &mut Sha256, path: &Path) -> Result<PathBuf, String> {
    File::open(path)
        .and_then(|mut file| std::io::copy(&mut file, digest))
        .and_then(|_| path::absolute(path))
        .map_err(|error| format!("{} can't be read: {error}", path.display()))
}
