//! The command line as users see it: exit statuses, messages, JSON, and the files that it writes.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
#[cfg(unix)]
use std::os::unix::fs::symlink;
#[cfg(windows)]
use std::os::windows::fs::symlink_file as symlink;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::common::{command, seedbed, temporary};

fn json(args: &[&str]) -> (i32, Value) {
    let output = seedbed(args);
    let text = String::from_utf8(output.stdout).expect("its output is text");
    let value = serde_json::from_str(&text)
        .unwrap_or_else(|error| panic!("{args:?} printed no JSON: {error}: {text}"));
    (output.status.code().expect("it was not killed"), value)
}

/// The seeds below 100 that break a scenario.
fn failing_seeds(name: &str) -> Vec<String> {
    let (_, report) = json(&["simulate", name, "--json"]);
    let failures = report["violations"].as_array().expect("a list");
    failures.iter().map(|failure| failure["seed"].to_string()).collect()
}

/// Expects invalid input to be refused: exit status 2, nothing on standard output, and a message
/// that contains these words.
fn refused(args: &[&str], says: &[&str]) {
    let output = seedbed(args);
    let message = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{args:?}: {message}");
    assert!(output.stdout.is_empty(), "{args:?} printed something");
    for word in says {
        assert!(message.contains(word), "{args:?} does not say {word:?}: {message}");
    }
    assert!(!message.contains("panicked"), "{args:?}: {message}");
}

#[test]
fn bad_usage_is_refused() {
    refused(&["check", "no/such"], &["no scenario `no/such`", "`seedbed list` shows all"]);
    refused(&["check", "lease-lock/unfencd"], &["did you mean `lease-lock/unfenced`?"]);
    refused(&["simulate", "gosip"], &["did you mean `gossip`?"]);
    refused(&["run", "no-such-*"], &["no scenario", "no-such-*"]);
    refused(&["simulate", "abd/no-write-back", "--seeds", "5..3"], &["5..3"]);
    refused(&["simulate", "abd/no-write-back", "--seeds", "a..b"], &["a"]);
    refused(&["check", "abd/no-write-back", "--set", "crashs=1"], &["crashs", "crashes"]);
    refused(&["check", "abd/no-write-back", "--set", "nodes=-1"], &["nodes", "-1"]);
    refused(&["check", "abd/no-write-back", "--threads", "0"], &["0"]);
    refused(&["explore", "abd"], &["several"]);
    refused(&["replay", "no-such-file.json"], &["no-such-file.json"]);
    refused(&["replay", "abd/volatile", "--seed", "1", "--call", "p9#9"], &["no call `p9#9`"]);
    refused(&["judge", "no-such-file", "--object", "register"], &["no-such-file"]);
    refused(&["judge", "/dev/null", "--object", "registre"], &["did you mean `register`?"]);
}

/// Standard output on a full disk: a one-line message, and exit status 2.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn output_that_cannot_be_written_is_an_error() {
    let asked = [&["list"][..], &["list", "--json"], &["check", "abd/no-write-back"], &["--help"]];
    for args in asked {
        let full = File::options().write(true).open("/dev/full").expect("Linux has a full disk");
        let output = command(args).stdout(full).output().expect("seedbed runs");
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {message}");
        assert!(message.starts_with("seedbed: standard output can't be written"), "{message}");
        assert_eq!(message.lines().count(), 1, "{args:?}: {message}");
    }
}

/// A closed standard output is no error. With it, or with a closed standard error, the exit status
/// is still correct.
#[test]
fn a_closed_pipe_ends_quietly() {
    let closed = || std::io::pipe().expect("there are pipes").1;
    for args in [&["list"][..], &["--help"]] {
        let output = command(args).stdout(closed()).output().expect("seedbed runs");
        assert_eq!((output.status.code(), output.stderr), (Some(0), Vec::new()), "{args:?}");
    }
    let stale = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/histories/register.jsonl");
    let output = command(&["judge", stale, "--object", "register"]).stdout(closed()).output();
    let output = output.expect("seedbed runs");
    assert_eq!((output.status.code(), output.stderr), (Some(1), Vec::new()));
    let output = command(&["check", "no/such"]).stderr(closed()).output().expect("seedbed runs");
    assert_eq!(output.status.code(), Some(2));
}

#[test]
fn the_first_line_of_a_history_that_holds_says_what_is_skipped() {
    let folder = temporary();
    let file = folder.path().join("history.txt").display().to_string();
    let history = "0 :invoke :write [1 5]\n0 :ok :write [1 5]\n0 :invoke :write [2 5]\n\
                   0 :ok :write [2 5]\n0 :invoke :read [1 nil]\n0 :ok :read [1 5]\n";
    std::fs::write(&file, history).expect("a file");
    let judged = |option: &str| {
        let output = seedbed(&["judge", &file, "--object", "register", option]);
        assert_eq!(output.status.code(), Some(0));
        String::from_utf8(output.stdout).expect("it is text")
    };
    assert!(judged("--model=all").contains("1 process; the check is skipped for 1 of 2 keys\n"));
    let report: serde_json::Value = serde_json::from_str(&judged("--json")).expect("it is JSON");
    let keys = serde_json::json!({ "kind": "unread-key", "evaluated": 1, "skipped": 1 });
    assert_eq!(report["coverage"][0]["counts"][1], keys);
    for map in ["{1 5, 1 6}", r#"{"1":5,"1":6}"#] {
        refused(&["judge", &file, "--object", "register", "--initial", map], &["each key once"]);
    }
}

#[test]
fn a_port_in_use_is_refused() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = taken.local_addr().expect("it is bound").to_string();
    refused(&["explore", "abd/no-write-back", "--address", &address], &[&address]);
}

#[test]
fn an_unwritable_folder_is_refused_before_the_work() {
    let folder = temporary();
    let file = folder.path().join("file");
    std::fs::write(&file, "in the way").expect("a file");
    let out = file.join("reports");
    refused(&["run", "--out", &out.display().to_string()], &[&out.display().to_string()]);
}

/// `--save` onto a link, a pipe and a null device of its own leaves each what it is.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_trace_is_saved_onto_whatever_is_there() {
    let folder = temporary();
    let path = |name: &str| folder.path().join(name);
    let save = |name: &str| {
        let output = command(&["check", "abd/no-write-back", "--save"]).arg(path(name)).output();
        let output = output.expect("seedbed runs");
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(0), "{name}: {message}");
    };
    let is_trace = |text: &str| text.starts_with('{') && text.contains("\"trace\"");
    symlink("kept.json", path("link")).expect("a link");
    save("link");
    assert!(path("link").is_symlink());
    assert!(is_trace(&std::fs::read_to_string(path("kept.json")).expect("the link was followed")));
    let make = |program: &str, name: &str, args: &[&str]| {
        Command::new(program).arg(path(name)).args(args).output().expect("it runs").status.success()
    };
    assert!(make("mkfifo", "pipe", &[]));
    let pipe = path("pipe");
    let reader = std::thread::spawn(move || std::fs::read_to_string(pipe).expect("it ends"));
    save("pipe");
    assert!(is_trace(&reader.join().expect("it reads")));
    if make("mknod", "null", &["c", "1", "3"]) && File::open(path("null")).is_ok() {
        save("null");
        let kind = std::fs::metadata(path("null")).expect("it is there").file_type();
        assert_eq!(kind, std::fs::metadata("/dev/null").expect("it is there").file_type());
    }
    let missing = path("missing/failure.json").display().to_string();
    refused(&["check", "abd/no-write-back", "--save", &missing], &["there is no folder"]);
}

/// A project has an `ui/app.js` of its own, and the explorer serves stateright's.
#[test]
fn the_explorer_serves_its_own_page() {
    let folder = temporary();
    std::fs::create_dir(folder.path().join("ui")).expect("a folder");
    for file in ["index.htm", "app.js", "app.css", "knockout-3.5.0.js"] {
        std::fs::write(folder.path().join("ui").join(file), "the project's own").expect("a file");
    }
    let free = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = free.local_addr().expect("it is bound").to_string();
    drop(free);
    let mut explorer = command(&["explore", "abd/no-write-back", "--address", &address]);
    let explorer = explorer.current_dir(folder.path()).stdout(Stdio::piped());
    let mut explorer = explorer.spawn().expect("seedbed runs");
    let mut line = String::new();
    let told = explorer.stdout.as_mut().expect("it is piped");
    BufReader::new(told).read_line(&mut line).expect("it says where it is");
    let answer = |file: &str| -> std::io::Result<String> {
        let mut server = TcpStream::connect(&address)?;
        write!(server, "GET {file} HTTP/1.1\r\nHost: {address}\r\n\r\n")?;
        let mut answer = String::new();
        server.read_to_string(&mut answer).map(|_| answer)
    };
    let answers = ["/", "/app.js", "/app.css", "/knockout-3.5.0.js"].map(answer);
    explorer.kill().expect("it runs");
    explorer.wait().expect("it ends");
    for answer in answers {
        let answer = answer.expect("it answers");
        assert!(answer.len() > 1_000 && !answer.contains("the project's own"), "{answer}");
    }
}

#[test]
fn malformed_and_foreign_traces_are_refused() {
    let folder = temporary();
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        std::fs::write(&path, text).expect("a file");
        path.display().to_string()
    };
    let broken = file("broken.json", "{\n  \"version\": 1,\n  \"scenario\": \n");
    refused(&["replay", &broken], &["broken.json", "truncated", "line 4"]);
    let old = file("old.json", "{ \"version\": 99 }");
    refused(&["replay", &old], &["version 99"]);
    let saved = folder.path().join("saved.json").display().to_string();
    seedbed(&["check", "abd/no-write-back", "--save", &saved]);
    let text = std::fs::read_to_string(&saved).expect("the trace was saved");
    let lies = file("lies.json", &text.replace(" calls ", " invents "));
    refused(&["replay", &lies], &["has changed", "none of these steps"]);
    let renamed = file("renamed.json", &text.replace("abd/no-write-back", "abd/no-write-up"));
    refused(&["replay", &renamed], &["abd/no-write-up", "similar names", "abd/no-write-back"]);
}

/// A message was renamed after a trace had been saved. Each command goes on with the new name, says
/// so, and `shrink` writes the trace anew.
#[test]
fn a_trace_with_an_old_name_is_adapted() {
    let folder = temporary();
    let [saved, old] = ["saved.json", "old.json"].map(|name| folder.path().join(name));
    seedbed(&["check", "abd/no-write-back", "--save", &saved.display().to_string()]);
    let text = std::fs::read_to_string(&saved).expect("the trace was saved");
    std::fs::write(&old, text.replace("gets Query(", "gets Ask(")).expect("a file");
    let old = old.display().to_string();
    let shrunk = folder.path().join("old.min.json").display().to_string();
    let told = |args: &[&str]| {
        let output = seedbed(args);
        assert_eq!(output.status.code(), Some(0), "{args:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("it is text")
    };
    let commands = [
        &["replay", &old][..],
        &["export", &old, "--to", "text"],
        &["shrink", &old, "--max-steps", "1000", "--max-states", "0"],
    ];
    for args in commands {
        let told = told(args);
        assert!(told.contains("adapted to this scenario from step 3 on"), "{args:?}: {told}");
    }
    assert!(!told(&["replay", &shrunk]).contains("adapted"));
}

/// What is listed of a long run are the calls that contradict each other, wherever they are, and
/// the next command makes it short.
#[test]
fn a_long_run_is_explained_by_its_calls() {
    let folder = temporary();
    let saved = folder.path().join("saved.json").display().to_string();
    seedbed(&["simulate", "abd/no-write-back", "--until-failure", "--save", &saved]);
    let told = String::from_utf8(seedbed(&["replay", &saved]).stdout).expect("it is text");
    let reads = told.lines().filter(|line| line.contains(" calls Read at ")).collect::<Vec<_>>();
    assert!(reads.iter().filter(|line| line.contains(": returns Value(")).count() >= 2, "{told}");
    assert!(told.contains("(the run continued for "), "{told}");
    assert!(told.trim_end().ends_with(&format!("shrink {saved}")), "{told}");
    let first = &failing_seeds("abd/no-write-back")[0];
    let seed = seedbed(&["replay", "abd/no-write-back", "--seed", first]);
    let told = String::from_utf8(seed.stdout).expect("it is text");
    assert!(told.contains("next: ") && told.contains("shrink failure.json"), "{told}");
}

/// A failure of the simulator can be saved, replayed with the same result, and opened in the
/// explorer.
#[test]
#[ignore = "slow"]
fn a_simulated_failure_is_replayed() {
    let folder = temporary();
    let saved = folder.path().join("saved.json").display().to_string();
    let found = seedbed(&[
        "simulate",
        "abd/no-write-back",
        "--seeds",
        "0..2000",
        "--until-failure",
        "--save",
        &saved,
    ]);
    assert_eq!(found.status.code(), Some(0), "{}", String::from_utf8_lossy(&found.stdout));
    let (status, told) = json(&["replay", &saved, "--json"]);
    assert_eq!(status, 0);
    assert_eq!(told["violation"]["property"], "linearizable");
    let (status, told) = json(&["replay", &saved, "--json", "--within", "drift=1000"]);
    assert_eq!(status, 0);
    assert_eq!(told["within"]["possible"]["violation"]["property"], "linearizable");
    refused(&["replay", &saved, "--within", "drft=1"], &["drft", "drift"]);
    let correct = seedbed(&["replay", &saved, "--against", "abd/single-writer"]);
    let told = String::from_utf8_lossy(&correct.stdout);
    let refused = correct.status.code() == Some(2);
    assert!(
        refused || told.contains("no property is violated"),
        "the correct protocol fails: {told}"
    );
}

#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn a_shell_gets_its_completions() {
    let script = String::from_utf8(seedbed(&["completions", "bash"]).stdout).expect("it is text");
    assert!(script.contains("complete -F _seedbed") && script.contains("--fail-fast"));
    let folder = temporary();
    let file = folder.path().join("seedbed.bash");
    std::fs::write(&file, script).expect("it can be written");
    // What bash itself would offer for the last word.
    let offered = |words: &[&str]| {
        let (last, before) = (words[words.len() - 1], words[words.len() - 2]);
        let call = format!(
            ". {file:?}\nCOMP_WORDS=({}); COMP_CWORD={}; _seedbed seedbed '{last}' '{before}'\n\
             printf '%s ' \"${{COMPREPLY[@]}}\"",
            words.join(" "),
            words.len() - 1
        );
        let output = Command::new("bash").args(["-c", &call]).output().expect("there is a bash");
        String::from_utf8(output.stdout).expect("it is text").trim_end().to_owned()
    };
    assert_eq!(
        offered(&["seedbed", "check", "lease-lock/unf"]),
        "lease-lock/unfenced lease-lock/unfenced-paused"
    );
    assert_eq!(offered(&["seedbed", "simulate", "abd", "--set", "clie"]), "clients=");
    assert_eq!(offered(&["seedbed", "judge", "--object", "list-"]), "list-append");
    assert_eq!(offered(&["seedbed", "judge", "--model", "lineariz"]), "linearizable");
    assert_eq!(offered(&["seedbed", "judge", "--model", "k-atom"]), "k-atomicity");
    assert_eq!(offered(&["seedbed", "run", "paxo"]).split(' ').next(), Some("paxos"));
}

/// A run of hundreds of steps is listed on one screen: why it fails, and the last steps on which
/// that depends. Other steps are listed when they are asked for.
#[test]
fn a_replay_fits_on_a_screen() {
    let with_seed = |seed: &str, more: &[&str]| {
        let run = ["replay", "lease-lock/unfenced", "--seed", seed];
        let output = seedbed(&[&run[..], more].concat());
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("it is text")
    };
    let steps = |listed: &str| -> Vec<usize> {
        let lines = listed.lines().filter(|line| !line.starts_with("        "));
        lines.filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
    };
    let is_long = |seed: &String| steps(&with_seed(seed, &["--full"])).len() > 200;
    let seed = failing_seeds("lease-lock/unfenced").into_iter().find(is_long).expect("one is long");
    let replay = |more: &[&str]| with_seed(&seed, more);
    let summary = replay(&[]);
    assert!(summary.lines().count() <= 50, "{summary}");
    let said = "lease-lock/unfenced violates \"writes land in grant order\" in ";
    assert!(summary.starts_with(said) && summary.contains("other steps)"), "{summary}");
    assert_eq!(steps(&replay(&["--from", "3", "--to", "7"])), [3, 4, 5, 6, 7]);
    let store = replay(&["--node", "n1"]);
    assert!(store.contains("store gets Write") && !store.contains("server gets"), "{store}");
    let call = replay(&["--call", "p0#0"]);
    assert!(!steps(&call).is_empty() && steps(&call).len() < 20, "{call}");
}

#[test]
fn check_prints_what_the_design_specifies() {
    let (status, report) = json(&["check", "abd/no-write-back", "--json"]);
    assert_eq!(status, 0, "it is expected to break");
    for field in [
        "scenario",
        "engine",
        "verdict",
        "property",
        "states",
        "transitions",
        "depth",
        "seconds",
        "peak_bytes",
        "trace",
    ] {
        assert!(!report[field].is_null(), "{field} is missing: {report}");
    }
    assert_eq!(report["verdict"], "violated");
    let (status, report) = json(&["check", "abd/single-writer", "--max-states", "100", "--json"]);
    assert_eq!((status, &report["verdict"]), (3, &Value::from("incomplete")));
}

#[test]
fn a_search_goes_on_from_the_end_of_a_trace() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("failure.json").display().to_string();
    let (_, broken) = json(&["check", "abd/no-write-back", "--save", &file, "--json"]);
    let (status, again) = json(&["check", "abd/no-write-back", "--from", &file, "--json"]);
    assert_eq!((status, &again["trace"]), (0, &broken["trace"]));
    let (status, correct) = json(&["check", "abd/single-writer", "--from", &file, "--json"]);
    assert_eq!((status, correct["verdict"].as_str()), (0, Some("holds")), "{correct}");
    assert!(correct["notes"].to_string().contains("only the runs that begin"), "{correct}");
}

#[test]
fn a_reduction_reports_how_many_states_it_covers() {
    let believed =
        |more: &[&str]| json(&[&["check", "lease-lock/believed", "--json"], more].concat());
    let (_, full) = believed(&["--reduce", "none"]);
    let (status, both) = believed(&["--reduce", "both"]);
    assert_eq!((status, &both["verdict"]), (0, &Value::from("holds")));
    assert!(both["states"].as_u64() < full["states"].as_u64(), "{both}");
    for count in ["states", "transitions"] {
        assert_eq!(both["reduction"][count], full[count], "{count}");
    }
    assert_eq!(full["reduction"], Value::Null);
    let (_, alone) =
        json(&["check", "term-election/one-candidate", "--reduce", "symmetry", "--json"]);
    let refused = alone["reduction"]["refused"][0].to_string();
    assert!(refused.contains("declares no symmetry"), "{refused}");
    let stateright =
        ["check", "term-election/one-candidate", "--engine", "stateright-bfs", "--reduce", "order"];
    self::refused(&stateright, &["only the compact engine"]);
}

/// If a world has no bounds on time or no timers, or if it has ticks, `check` does not say whether
/// its violation is possible in time.
#[test]
fn check_reports_only_bounds_that_are_there() {
    let unfenced = ["check", "lease-lock/unfenced", "--json"];
    let drifting = [&unfenced[..], &["--set", "drift=1"]].concat();
    refused(&drifting, &["drift has no effect without", "clocks=bounded"]);
    let (_, no_drift) = json(&unfenced);
    let (_, no_timer) = json(&["check", "abd/no-write-back", "--json"]);
    let (_, ticks) = json(&["check", "lease-lock/no-margin", "--json"]);
    for report in [no_drift, no_timer, ticks] {
        assert_eq!(report["verdict"], "violated");
        assert!(report.get("in_time").is_none(), "{report}");
    }
}

/// The same seeds give the same bytes in two processes, on one thread and on two.
#[test]
fn simulations_are_deterministic() {
    let report = |jobs: &str| {
        let (_, mut report) = json(&[
            "simulate",
            "lease-lock/unfenced",
            "--seeds",
            "0..300",
            "--jobs",
            jobs,
            "--json",
        ]);
        report.as_object_mut().expect("a report is an object").remove("seconds");
        report
    };
    let first = report("1");
    assert!(first["violations"].as_array().is_some_and(|failed| !failed.is_empty()));
    assert_eq!(first, report("1"));
    assert_eq!(first, report("2"));
}

#[test]
#[ignore = "slow"]
fn the_main_job_is_byte_stable() {
    let folder = temporary();
    let out = folder.path().join("reports");
    let run = || {
        let out = out.display().to_string();
        let names = ["term-election/forgets-vote", "pram/fifo", "pram/unordered"];
        let output = seedbed(&[&["run", "--seeds", "0..20", "--out", &out], &names[..]].concat());
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stdout));
        std::fs::read(Path::new(&out).join("guarantees.json")).expect("the report was written")
    };
    assert_eq!(run(), run());
}

/// A trace can be exported in every format, and the formats agree.
#[test]
fn a_trace_is_exported() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/traces/abd-volatile.json");
    let to = |form: &str| {
        let output = seedbed(&["export", file, "--to", form]);
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("it is text")
    };
    let svg = to("svg");
    assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"));
    assert!(svg.contains("replica 2 is down") && svg.contains("no order explains"), "{svg}");
    let text = to("text");
    let fault_matrix = |line: &str| line.chars().filter(|c| *c == '●').count();
    let steps: Vec<_> = text.lines().filter(|line| fault_matrix(line) == 1).collect();
    let trace = std::fs::read_to_string(file).expect("it can be read");
    let trace: Value = serde_json::from_str(&trace).expect("JSON");
    let all = trace["trace"].as_array().expect("a list").len();
    assert_eq!(steps.len(), all - 1, "each step happens at one node: {text}");
    // Two lines say how ShiViz reads the others: in pairs of a host with its clock, and the event.
    let log = to("shiviz");
    let lines: Vec<_> = log.lines().skip(2).collect();
    for pair in lines.chunks(2) {
        let (host, clock) = pair[0].split_once(' ').expect("a host and a clock");
        let clock: Value = serde_json::from_str(clock).expect("a clock is JSON");
        assert!(clock[host].as_u64().is_some_and(|count| count > 0), "{pair:?}");
    }
    let itf: Value = serde_json::from_str(&to("itf")).expect("ITF is JSON");
    assert_eq!(itf["#meta"]["format"], "ITF");
    let states = itf["states"].as_array().expect("a list");
    assert_eq!(states.len(), all);
    let variables: Vec<_> = itf["vars"].as_array().expect("a list").iter().collect();
    for (index, state) in states.iter().enumerate() {
        assert_eq!(state["#meta"]["index"], index);
        assert!(variables.iter().all(|name| !state[name.as_str().expect("a name")].is_null()));
    }
}

/// `--keep` shrinks the failure, and adds it to the corpus of the current folder.
#[test]
#[ignore = "slow"]
fn a_failure_is_saved() {
    let folder = temporary();
    let kept = command(&["simulate", "lease-lock/save-after-send", "--seeds", "0..200"])
        .args(["--fail-fast", "--keep"])
        .current_dir(folder.path())
        .output()
        .expect("seedbed runs");
    assert_eq!(kept.status.code(), Some(0), "{kept:?}");
    let corpus = folder.path().join("reports/regressions");
    let names = seedbed::report::regressions::test_folder(&models::scenarios(), &corpus);
    assert_eq!(names, ["lease-lock/save-after-send"]);
}

/// `cover` and `reduce` write a report as JSON and as Markdown, and print either.
#[test]
fn a_report_is_written_in_both_forms() {
    for (asked, name) in [("cover", "coverage"), ("reduce", "reduction")] {
        let folder = temporary();
        let out = folder.path().display().to_string();
        let read = |ending: &str| {
            let path = folder.path().join(name).with_extension(ending);
            std::fs::read_to_string(path).expect("it was written")
        };
        let (status, printed) =
            json(&[asked, "term-election/one-candidate", "--out", &out, "--json"]);
        assert_eq!(status, 0);
        assert_eq!(serde_json::from_str::<Value>(&read("json")).expect("JSON"), printed);
        let shown = seedbed(&[asked, "term-election/one-candidate"]).stdout;
        assert_eq!(String::from_utf8(shown).expect("text"), read("md"));
        refused(&[asked, "no-such-*"], &["no scenario", "no-such-*"]);
    }
}

#[test]
fn a_reduction_that_is_named_applies_to_a_scenario_that_has_none_by_default() {
    let states = |more: &[&str]| {
        let (_, report) = json(&[&["check", "paxos/yardstick", "--json"], more].concat());
        report["states"].as_u64().expect("a number")
    };
    assert_eq!(states(&[]), states(&["--reduce", "none"]));
    assert!(states(&["--reduce", "dead"]) < states(&[]));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn stress_finds_a_flaky_command_and_prints_its_replay() {
    let folder = temporary();
    let flaky = ["--", "sh", "-c", "test $(($$ % 2)) = 0 && sleep 1"];
    let mut stress = command(&["stress", "--seeds=0..10", "--no-native", "--json"]);
    let found = stress.args(flaky).current_dir(&folder).output().unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
    let report: serde_json::Value = serde_json::from_slice(&found.stdout).unwrap();
    assert_eq!(report["verdict"], "flaky", "{report}");
    let line = report["tests"][0]["failure"]["replay"].as_str().unwrap();
    let replay = Command::new("sh").args(["-c", line]).current_dir(&folder).output().unwrap();
    assert!(String::from_utf8_lossy(&replay.stdout).contains("REPRODUCED"), "{replay:?}");
}

#[test]
fn a_judgement_key_by_key_says_so_in_json() {
    let file = crate::common::root().join("examples/histories/kv.jsonl");
    let file = file.to_str().expect("it is text");
    let args = ["judge", file, "--object", "kv", "--model", "causal", "--json"];
    let (status, together) = json(&args);
    assert_eq!((status, together.get("key_by_key")), (1, None));
    let (status, apart) = json(&[&args[..], &["--key-by-key"]].concat());
    assert_eq!((status, &apart["key_by_key"]), (0, &Value::Bool(true)));
    assert!(apart["notes"].to_string().contains("leaves out the order"), "{apart}");
}
