//! The `seedbed` commands of the README and the manual work, and print what the pages say.
//!
//! The commands of a page's `sh` and `console` blocks run in the page's order, in a folder that has
//! only the sample histories. A command must exit with 0, unless its comment says `exit N`. In the
//! output of a `console` block, a line `...` stands for any lines. `seedbed explore` serves for
//! ever: it runs on a free port, and is stopped once its address has answered.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::{read, root, seedbed, temporary};

/// The line before a block whose commands need Slurm or several machines.
const NEEDS_CLUSTER: &str = "<!-- needs a cluster -->";

/// The line before a block that needs another language. The tests of `src/programs` run it.
const NEEDS_PROGRAM: &str = "<!-- needs a program -->";

const SAMPLES: &str = "examples/histories";

/// The command that serves until it is stopped, and its default address.
const EXPLORE: &str = "seedbed explore";
const EXPLORER_ADDRESS: &str = "127.0.0.1:3000";

/// One command of a page.
#[derive(Debug, PartialEq)]
struct Example {
    command: String,
    /// Lines that the command must print, in this order.
    output: Vec<String>,
}

impl Example {
    fn exit_status(&self) -> i32 {
        let comment = self.command.split_once(" # ").map_or("", |(_, comment)| comment);
        let digit = comment.split_once("exit ").and_then(|(_, rest)| rest.get(..1));
        digit.and_then(|digit| digit.parse().ok()).unwrap_or(0)
    }

    fn run(&self, folder: &Path) -> Result<(), String> {
        let printed = match self.command.strip_prefix(EXPLORE) {
            Some(arguments) if self.exit_status() == 0 => printed_by_explorer(arguments, folder)?,
            _ => self.printed(folder)?,
        };
        let mut lines = printed.lines();
        match self.output.iter().find(|wanted| !lines.any(|line| line == *wanted)) {
            Some(missing) => Err(format!("it does not print `{missing}`, but\n{printed}")),
            None => Ok(()),
        }
    }

    /// Runs a command to its end, and returns what it has printed.
    fn printed(&self, folder: &Path) -> Result<String, String> {
        let output = shell(&self.command, folder).output().expect("there is a shell");
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).to_string();
        if output.status.code() != Some(self.exit_status()) {
            return Err(format!("{}\n{printed}", output.status));
        }
        Ok(printed)
    }
}

/// Windows has no `sh`. Of its syntax, the pages need only quotes, comments, `*` and `>`.
#[cfg(windows)]
fn shell(command: &str, folder: &Path) -> Command {
    let words = shlex::split(command.trim_start_matches("exec ")).expect("its quotes end");
    let expand = |word: String| {
        let Some((parent, suffix)) = word.split_once("/*") else { return vec![word] };
        let Ok(entries) = std::fs::read_dir(folder.join(parent)) else { return vec![word] };
        let paths = entries.flatten().map(|it| format!("{parent}/{}", it.file_name().display()));
        paths.filter(|path| path.ends_with(suffix)).collect()
    };
    let words = Vec::from_iter(words.into_iter().flat_map(expand));
    let mut seedbed = crate::common::command(&[]);
    match &words[1..] {
        [arguments @ .., operator, file] if operator == ">" => {
            let output = std::fs::File::create(folder.join(file)).expect("it can be created");
            seedbed.args(arguments).stdout(output)
        }
        arguments => seedbed.args(arguments),
    };
    seedbed.current_dir(folder).env_remove("COLUMNS");
    seedbed
}

#[cfg(unix)]
fn shell(command: &str, folder: &Path) -> Command {
    let seedbed = crate::program::path();
    let programs = seedbed.parent().expect("a folder");
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(command).current_dir(folder).env("PATH", path).env_remove("COLUMNS");
    shell
}

/// Runs the explorer until its page has loaded. Returns what it has printed, with the default
/// address in place of its own.
fn printed_by_explorer(arguments: &str, folder: &Path) -> Result<String, String> {
    let command = format!("exec {EXPLORE} --address 127.0.0.1:0{arguments}");
    let (reader, output) = std::io::pipe().expect("there are pipes");
    let errors = output.try_clone().expect("a pipe can be shared");
    let mut server = shell(&command, folder).stdout(output).stderr(errors).spawn().expect("sh");
    let lines = BufReader::new(reader).lines();
    let (mut printed, mut page) = (String::new(), String::new());
    for line in lines.map_while(Result::ok) {
        let Some((address, path)) = line.strip_prefix("http://").and_then(|it| it.split_once('/'))
        else {
            printed += &format!("{line}\n");
            continue;
        };
        printed += &format!("http://{EXPLORER_ADDRESS}/{path}\n");
        page = front_page(address).unwrap_or_default();
        break;
    }
    // It may have ended by itself.
    let _ = server.kill();
    server.wait().expect("it is a child");
    let is_served = page.contains("Stateright Explorer");
    if is_served { Ok(printed) } else { Err(format!("it serves no page\n{printed}")) }
}

fn front_page(address: &str) -> std::io::Result<String> {
    let (mut server, mut answer) = (TcpStream::connect(address)?, String::new());
    write!(server, "GET / HTTP/1.0\r\n\r\n")?;
    server.read_to_string(&mut answer).map(|_| answer)
}

/// The commands in the code blocks of a page.
fn examples(page: &str) -> Vec<Example> {
    let parts: Vec<_> = page.split("```").collect();
    let mut examples = Vec::new();
    for [before, block] in parts.as_chunks().0 {
        if [NEEDS_CLUSTER, NEEDS_PROGRAM].iter().any(|mark| before.trim_end().ends_with(mark)) {
            continue;
        }
        let block = block.replace("\\\n", "");
        if let Some(script) = block.strip_prefix("sh\n") {
            let commands = script.lines().map(str::trim).filter(|line| is_seedbed(line));
            // The rest of a block may read what the run on madsim has saved.
            let commands =
                commands.take_while(|it| cfg!(madsim) || !it.contains("--runner madsim"));
            examples.extend(commands.map(|line| Example { command: line.into(), output: vec![] }));
        } else if let Some(sessions) = block.strip_prefix("console") {
            for session in sessions.split("\n$ ").filter(|session| is_seedbed(session)) {
                let mut lines = session.lines().filter(|line| *line != "...").map(str::to_owned);
                let command = lines.next().expect("a session begins with its command");
                examples.push(Example { command, output: lines.collect() });
            }
        }
    }
    examples
}

fn is_seedbed(command: &str) -> bool {
    command.split_whitespace().next() == Some("seedbed")
}

fn files_in(folder: impl AsRef<Path>) -> impl Iterator<Item = PathBuf> {
    let entries = std::fs::read_dir(root().join(folder)).expect("it is a folder");
    entries.map(|entry| entry.expect("it can be listed").path())
}

/// The files in a folder and in all its subfolders.
fn files_below(folder: PathBuf) -> Vec<PathBuf> {
    let files_of = |path: PathBuf| if path.is_dir() { files_below(path) } else { vec![path] };
    files_in(folder).flat_map(files_of).collect()
}

fn pages() -> impl Iterator<Item = PathBuf> {
    let files = ["", SAMPLES, "models"].into_iter().flat_map(files_in);
    let files = files.chain(files_below(root().join("docs")));
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md"))
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("it can be created");
    for entry in std::fs::read_dir(from).expect("it is a folder") {
        let entry = entry.expect("it can be listed");
        let copy = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &copy);
        } else {
            std::fs::copy(entry.path(), copy).expect("it can be copied");
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_command_of_a_code_block_works() {
    let (mut commands, mut failures) = (0, String::new());
    for page in pages() {
        let folder = temporary();
        copy_folder(&root().join(SAMPLES), &folder.path().join(SAMPLES));
        for example in examples(&read(&page)) {
            if let Err(reason) = example.run(folder.path()) {
                failures += &format!("{}: {}\n{reason}\n", page.display(), example.command);
            }
            commands += 1;
        }
    }
    assert!(failures.is_empty(), "{failures}");
    assert!(commands > 50, "the manual has only {commands} commands");
}

/// Stands for the commands that the test above leaves out in this build.
#[cfg(not(madsim))]
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn every_command_on_madsim_works() {
    panic!("this build has no madsim");
}

#[test]
#[ignore = "slow"]
fn a_wrong_exit_status_or_output_is_noticed() {
    let check = "seedbed check lease-lock/unfenced";
    let page = format!(
        "```sh\n{check}\n{check} # exit 1\nseedbed nonsense # exit 2\n```\n\
         ```console\n$ {check}\n...\nit holds\n```\n\
         {NEEDS_CLUSTER}\n```sh\nseedbed nonsense\n```\n"
    );
    let folder = temporary();
    let works: Vec<_> = examples(&page).iter().map(|it| it.run(folder.path()).is_ok()).collect();
    assert_eq!(works, [true, false, true, false]);
}

#[test]
fn an_explorer_that_fails_or_prints_something_else_is_noticed() {
    let explore = format!("$ {EXPLORE} lease-lock/unfenced");
    let page = format!(
        "```console\n{explore}\nhttp://{EXPLORER_ADDRESS}/trace\n{explore}\nit holds\n```\n\
         ```sh\n{EXPLORE} nonsense\n{EXPLORE} nonsense # exit 2\n```\n"
    );
    let folder = temporary();
    let works: Vec<_> = examples(&page).iter().map(|it| it.run(folder.path()).is_ok()).collect();
    assert_eq!(works, [true, false, false, true]);
}

/// Sentences and tables also name commands that take minutes, or that have placeholders. These are
/// not run, but each must be a command, with options that it has.
#[test]
fn every_command_in_a_sentence_has_known_options() {
    let (mut failures, mut helps) = (String::new(), BTreeMap::new());
    for page in pages() {
        let prose: String = read(&page).split("```").step_by(2).collect();
        for code in prose.split('`').skip(1).step_by(2).filter(|code| is_seedbed(code)) {
            let mut words = code.split_whitespace().skip(1).peekable();
            let subcommand = words.next_if(|word| word.starts_with(char::is_lowercase));
            let help = helps.entry(subcommand.map(str::to_owned)).or_insert_with(|| {
                seedbed(&subcommand.into_iter().chain(["--help"]).collect::<Vec<_>>())
            });
            let options = String::from_utf8_lossy(&help.stdout);
            let is_known = |option: &str| options.contains(option.trim_end_matches(';'));
            let own_words = words.take_while(|word| *word != "--");
            let mut given = own_words.filter(|word| word.starts_with("--"));
            if !help.status.success() || !given.all(is_known) {
                failures += &format!("{}: {code}\n", page.display());
            }
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn the_readme_is_short() {
    let words = read("README.md").split_whitespace().count();
    assert!(words <= 1_500, "it has {words} words");
}

#[test]
fn each_job_has_a_guide_on_the_first_screen() {
    for guide in ["first-protocol.md", "choose.md", "first-history.md", "known-protocols.md"] {
        for page in ["README.md", "docs/README.md"] {
            let is_linked = read(page).lines().take(20).any(|line| line.contains(guide));
            assert!(is_linked, "{page} does not begin with a link to {guide}");
        }
    }
}

#[test]
fn the_readme_begins_with_both_ways_in_the_protocols_and_the_tools() {
    let beginning = Vec::from_iter(read("README.md").lines().take(40)).join(" ");
    let ways = ["Run your code unchanged", "Check a design"].as_slice();
    let models = &["DSM", "PRAM", "release consistency", "atomic", "master-slave"];
    let primitives = &["locks", "leases", "elections", "queues", "caches"];
    let systems = &["etcd", "ZooKeeper", "Redis", "memcached"];
    let tools = &["fixed seed", "cargo test", "stateright", "explorer", "madsim", "loom"];
    for words in [ways, models, primitives, systems, tools].concat() {
        assert!(beginning.contains(words), "{words}");
    }
}
