//! The commands for more than one process: `check --processes`, checkpoints, states on disk, and
//! shards with `merge`.

use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Output, Stdio};

use serde_json::{Value, json};

use crate::common::{command, temporary};

const YARDSTICK: &str = "check paxos/yardstick --json";
const COUNTS: [u64; 3] = [1_194_428, 2_420_477, 28];

pub fn start(folder: &Path, line: &str) -> Child {
    let mut command = command(&Vec::from_iter(line.split(' ')));
    command.current_dir(folder).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

pub fn run(folder: &Path, line: &str) -> Output {
    start(folder, line).wait_with_output().unwrap()
}

/// The report without time and memory.
pub fn report(output: &Output) -> Value {
    let mut report: Value = serde_json::from_slice(&output.stdout).expect("it is JSON");
    (report["seconds"], report["peak_bytes"]) = (json!(0), json!(0));
    report
}

pub fn counts(output: &Output) -> [u64; 3] {
    ["states", "transitions", "depth"].map(|key| report(output)[key].as_u64().unwrap())
}

#[track_caller]
pub fn assert_ends(output: &Output, status: i32, words: &str) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(status) && said.matches(words).count() == 1, "{output:?}");
}

/// Writes the file `hosts`, as an editor may save it. Returns the address of process 0.
fn two_hosts(folder: &Path) -> SocketAddr {
    let free = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [one, other] = free.map(|it| it.local_addr().unwrap());
    fs::write(folder.join("hosts"), format!("\u{feff}# two\r\n{one} # first\r\n\r\n{other}"))
        .unwrap();
    one
}

#[test]
#[ignore = "slow"]
fn processes_on_timely_report_what_one_reports() {
    let folder = temporary();
    for check in [YARDSTICK, "check lease-lock/unfenced --json"] {
        let found = |all: &str| {
            let output = run(folder.path(), &format!("{check} --processes {all}"));
            assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
            report(&output)
        };
        assert_eq!(found("1")["agreement"], "as-expected");
        for all in ["2", "3", "2 --place-by n0,n2"] {
            assert_eq!(found(all), found("1"), "{all}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_search_goes_on_after_a_process_was_killed() {
    let (folder, check) = (temporary(), format!("{YARDSTICK} --set clients=3"));
    let folder = folder.path();
    two_hosts(folder);
    let both = format!("{check} --checkpoint saved --processes 2 --hosts hosts");
    let [first, mut second] = [0, 1].map(|n| start(folder, &format!("{both} --process {n}")));
    while fs::metadata(folder.join("saved/run-0-process-1")).map_or(0, |it| it.len()) < 50_000 {
        assert!(second.try_wait().unwrap().is_none(), "it has ended by itself");
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    second.kill().and_then(|()| second.wait()).unwrap();
    let lost = "process 1 is lost; the last complete level";
    assert_ends(&first.wait_with_output().unwrap(), 3, lost);
    assert_eq!(
        counts(&run(folder, &format!("{check} --resume saved --processes 3 --place-by 0"))),
        COUNTS
    );

    assert_ends(&run(folder, &format!("{check} --checkpoint saved")), 2, "has a checkpoint");
    assert_ends(&run(folder, &format!("{YARDSTICK} --resume saved")), 2, "search `paxos/yardstick");
    let path = folder.join("saved/run-0-process-0");
    let mut bytes = fs::read(&path).unwrap();
    bytes[1_000] ^= 1;
    for (bytes, words) in [(&bytes[..], "is damaged"), (&bytes[..9], "is truncated")] {
        fs::write(&path, bytes).unwrap();
        assert_ends(&run(folder, &format!("{check} --resume saved --processes 2")), 2, words);
        assert_eq!(fs::read(&path).unwrap(), bytes);
    }
    fs::copy(folder.join("saved/run-0-process-1"), &path).unwrap();
    assert_ends(&run(folder, &format!("{check} --resume saved")), 2, "belongs to process 1");
    fs::remove_file(&path).unwrap();
    assert_ends(&run(folder, &format!("{check} --resume saved")), 2, "process-0 is missing");
}

#[test]
fn a_level_of_a_checkpoint_can_not_end_early() {
    let (folder, check) = (temporary(), "check lock-server/forgets --json");
    let path = folder.path().join("saved/run-0-process-0");
    assert!(run(folder.path(), &format!("{check} --checkpoint saved")).status.success());
    let mut bytes = fs::read(&path).unwrap();
    let is_last = bytes.iter().position(|it| *it == b'\n').unwrap() + 1 + 16;
    assert_eq!(std::mem::replace(&mut bytes[is_last], 1), 0);
    fs::write(&path, bytes).unwrap();
    assert_ends(&run(folder.path(), &format!("{check} --resume saved")), 2, "is damaged");
}

/// The levels of this test's checkpoint are large enough that the limits are checked while the
/// levels are read.
#[test]
#[ignore = "slow"]
fn large_levels_of_a_checkpoint_count_as_before() {
    let (folder, check) = (temporary(), format!("{YARDSTICK} --set clients=4"));
    // The second run sets what is set already.
    for options in ["--checkpoint saved", "--set calls=2 --resume saved"] {
        let output = run(folder.path(), &format!("{check} {options}"));
        assert_eq!(counts(&output), [2_372_188, 4_807_983, 28]);
    }
}

/// A memory budget includes the program itself, which a tiny search measures.
fn bytes_of_program() -> u64 {
    let tiny = run(temporary().path(), "check lease-lock/unfenced --json");
    serde_json::from_slice::<Value>(&tiny.stdout).unwrap()["peak_bytes"].as_u64().unwrap()
}

#[test]
#[ignore = "slow"]
fn states_on_disk_or_collapsed_are_all_there() {
    let budget = bytes_of_program() + (36 << 20);
    let folder = temporary();
    let check = format!("{YARDSTICK} --set clients=3");
    let [spilled, _] = ["--checkpoint", "--resume"].map(|saved| {
        let line = format!("{check} --max-bytes {budget} --spill states {saved} saved");
        let spilled = run(folder.path(), &line);
        assert_eq!((spilled.status.code(), counts(&spilled)), (Some(0), COUNTS));
        spilled
    });
    let in_memory = run(folder.path(), &check);
    let peak = serde_json::from_slice::<Value>(&in_memory.stdout).unwrap()["peak_bytes"].as_u64();
    assert!(peak > Some(budget), "the states fit into {budget} bytes without a disk");
    assert_eq!(report(&spilled), report(&in_memory));
    assert_eq!(report(&spilled), report(&run(folder.path(), &format!("{check} --collapse"))));
    assert_eq!(fs::read_dir(folder.path().join("states")).unwrap().count(), 0);
}

#[test]
#[ignore = "slow"]
fn a_search_collapses_its_states_before_it_runs_out_of_memory() {
    let folder = temporary();
    let check = |options: &str| run(folder.path(), &format!("{YARDSTICK} --threads 1 {options}"));
    let peak = |output: &Output| {
        serde_json::from_slice::<Value>(&output.stdout).unwrap()["peak_bytes"].as_u64().unwrap()
    };
    let (whole, collapsed) = (check("--set clients=4"), check("--set clients=4 --collapse"));
    let budget = peak(&whole) - (peak(&whole) - peak(&collapsed)) / 4;
    let within = check(&format!("--set clients=4 --max-bytes {budget}"));
    assert_eq!(report(&within), report(&whole));
    assert!(peak(&within) <= budget, "{} bytes are more than {budget}", peak(&within));
    let too_small = check(&format!("--set clients=4 --max-bytes {}", peak(&collapsed) * 2 / 3));
    assert_eq!(report(&too_small)["verdict"], "incomplete");
}

#[test]
#[ignore = "slow"]
fn open_calls_and_liveness_are_decided_with_the_states_on_disk() {
    let folder = temporary();
    let budget = bytes_of_program() + (20 << 20);
    for scenario in ["raft/lease", "master-slave/lasting"] {
        let check = format!("check {scenario} --json --threads 1 --engine compact");
        let in_memory = report(&run(folder.path(), &check));
        assert_eq!(in_memory["verdict"], "holds");
        let spilled = run(folder.path(), &format!("{check} --spill states --max-bytes {budget}"));
        assert_eq!(report(&spilled), in_memory);
    }
}

#[test]
fn processes_that_can_not_work_together_say_why() {
    let folder = temporary();
    let folder = folder.path();
    two_hosts(folder);
    let both = format!("{YARDSTICK} --processes 2 --hosts hosts --process");
    for child in ["0", "1 --set clients=1"].map(|own| start(folder, &format!("{both} {own}"))) {
        assert_ends(&child.wait_with_output().unwrap(), 2, "(nodes=5 clients=1");
    }
    let apart = ["0 --checkpoint one", "1 --checkpoint other"];
    for child in apart.map(|own| start(folder, &format!("{both} {own}"))) {
        assert_ends(&child.wait_with_output().unwrap(), 2, "need the same folder");
    }
    fs::write(folder.join("twice"), "127.0.0.1:1\n127.0.0.1:1\n").unwrap();
    for (options, words) in [
        ("--processes 3 --hosts hosts --process 0", "has addresses for 2 of 3 processes"),
        ("--processes 2 --hosts twice --process 0", "has `127.0.0.1:1` twice"),
        ("--processes 2 --hosts hosts --process 2", "there is no process 2"),
        ("--processes 2 --fingerprints", "fingerprints does not work with `--processes`"),
        ("--spill states --reduce symmetry", "`symmetry` does not work with `--spill`"),
        ("--processes 2 --place-by n5", "has no node n5"),
        ("--place-by n0", "needs `--processes`"),
        ("--processes 2 --resume .", "has no checkpoint"),
        ("--processes 2 --checkpoint hosts", "hosts can't be created"),
    ] {
        assert_ends(&run(folder, &format!("{YARDSTICK} {options}")), 2, words);
    }
}

#[test]
fn connections_of_other_programs_do_not_stop_the_start() {
    let folder = temporary();
    let folder = folder.path();
    let address = two_hosts(folder);
    let check = "check lease-lock/unfenced --json";
    let both = format!("{check} --processes 2 --hosts hosts --process");
    let mut first = start(folder, &format!("{both} 0"));
    let mut connect = || loop {
        if let Ok(stream) = TcpStream::connect(address) {
            return stream;
        }
        assert!(first.try_wait().unwrap().is_none(), "process 0 has ended");
        std::thread::sleep(std::time::Duration::from_millis(1));
    };
    // More silent connections than a process keeps open.
    let mut open = Vec::from_iter((0..80).map(|_| connect()));
    let half_a_greeting = b"seedbed1\x01\0\0\0".as_slice();
    let impossible_greeting = [b"seedbed1".as_slice(), &[0xff; 16]].concat();
    let messages: [&[u8]; 4] = [b"", half_a_greeting, &impossible_greeting, &[b'x'; 100]];
    for bytes in messages {
        let [mut stays, mut closes] = [connect(), connect()];
        stays.write_all(bytes).unwrap();
        closes.write_all(bytes).unwrap();
        open.push(stays);
    }
    let second = run(folder, &format!("{both} 1"));
    let first = first.wait_with_output().unwrap();
    for output in [&first, &second] {
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    }
    assert_eq!(report(&first), report(&run(folder, check)));
    drop(open);
}

/// Runs a command in three shards, one for each way to number them, and merges them.
fn merged(folder: &Path, line: &str, options: &str) -> Output {
    assert_ends(&run(folder, &format!("{line} --shard 0/3")), 0, "shard-0-of-3.json");
    let slurm = [("SLURM_ARRAY_TASK_ID", "3"), ("SLURM_ARRAY_TASK_MIN", "1")];
    for variables in [&[("JOB_COMPLETION_INDEX", "1")][..], &slurm] {
        let mut shard = command(&Vec::from_iter(line.split(' ').chain(["--shard", "3"])));
        shard.current_dir(folder).env_remove("JOB_COMPLETION_INDEX").envs(variables.to_vec());
        assert_ends(&shard.output().unwrap(), 0, "-of-3.json");
    }
    run(folder, &format!("merge shard-2-of-3.json shard-0-of-3.json shard-1-of-3.json {options}"))
}

#[test]
#[ignore = "slow"]
fn merged_shards_are_the_bytes_of_one_command() {
    let folder = temporary();
    let folder = folder.path();
    for (line, options) in [
        ("simulate lease-lock --seeds 5..105", "--no-time"),
        ("simulate abd/no-write-back --seeds 0..200 --refine", "--no-time --json"),
        ("simulate lease-lock/unfenced --seeds 0..30 --scheduler walk", "--no-time --json"),
        ("simulate lease-lock --seeds 0..12 --scheduler mix", "--no-time"),
        #[cfg(madsim)]
        ("simulate lease-lock/fenced --seeds 0..2 --runner madsim", "--no-time"),
        (
            "run lease-lock/unfenced pram/fifo term-election/forgets-vote --seeds 0..20",
            "--out reports",
        ),
    ] {
        let file = |ending| fs::read(folder.join("reports/guarantees").with_extension(ending)).ok();
        let written = || ["json", "md"].map(file);
        let (merged, written_by_merge) = (merged(folder, line, options), written());
        assert!(merged.stdout.len() > 300, "{merged:?}");
        assert_eq!(merged, run(folder, &format!("{line} {options}")), "{line}");
        assert_eq!(written_by_merge, written());
    }
}

#[test]
fn a_shard_is_the_same_bytes_on_any_number_of_threads() {
    let (folder, line) = (temporary(), "simulate lease-lock/unfenced --shard 1/2 --no-time --json");
    let [one, two] = [1, 2].map(|jobs| {
        let said = report(&run(folder.path(), &format!("{line} --jobs {jobs}")));
        fs::read(folder.path().join(said["file"].as_str().unwrap())).unwrap()
    });
    assert!(one == two);
    assert_ends(&run(folder.path(), &format!("{line} --seeds 0..9")), 0, "of another command");
}

#[test]
fn merge_takes_all_shards_of_one_command_and_nothing_else() {
    let (folder, line) = (temporary(), "simulate lease-lock/unfenced --seeds 0..300");
    let folder = folder.path();
    let all = report(&merged(folder, line, "--json --save smallest.json"));
    let saved: Value =
        serde_json::from_slice(&fs::read(folder.join("smallest.json")).unwrap()).unwrap();
    let steps = |run: &Value| run["trace"].as_array().unwrap().len();
    assert!(steps(&saved) < steps(&all["violations"][0]));

    let last = fs::read_to_string(folder.join("shard-2-of-3.json")).unwrap();
    for (text, words) in [
        (last.replace(r#""index":2"#, r#""index":1"#), "overlap: both are shard 1"),
        (last.replace(r#""of":3"#, r#""of":4"#), "numbers of shards are 3 and 4"),
        (last.replace(r#""refine":false"#, r#""refine":true"#), "come from different commands"),
        (last.replace(r#""version":1"#, r#""version":2"#), "has version 2"),
        (last.replace(r#""program":""#, r#""program":"1"#), "of the program"),
        (last.replace(r#""start":200"#, r#""start":201"#), "seed 200 is in no shard"),
        (last.replace(r#""failed":["#, r#""failed":[7,"#), "seed 7 gives a different run"),
        (last[..last.len() / 2].to_owned(), "is truncated"),
    ] {
        fs::write(folder.join("other"), text).unwrap();
        assert_ends(&run(folder, "merge shard-0-of-3.json shard-1-of-3.json other"), 2, words);
    }
    assert_ends(&run(folder, "merge shard-0-of-3.json shard-2-of-3.json"), 2, "1 of 3 is missing");
    assert_ends(&run(folder, &format!("{line} --shard 3/3")), 2, "there is no shard 3");
}
