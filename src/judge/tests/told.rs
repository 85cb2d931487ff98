//! What users see: recorded histories with the exact output of `seedbed judge`.
//!
//! `told/told.txt` has the commands and their outputs, without the times. `UPDATE=1` rewrites it.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use seedbed_judge::history::import::NilReads;
use seedbed_judge::recorded::{Initial, JudgeError, Judgement, Options, judge_with};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/told");

/// The steps that suffice for every command. None of them is a matter of search.
const STEPS: u64 = 200_000;

/// Runs a command, given by its words after `seedbed judge`.
fn run(words: &[&str]) -> Result<Judgement, JudgeError> {
    let (mut object, mut models) = ("", Vec::new());
    let mut options = Options { budget: STEPS, ..Options::default() };
    for flag in words[1..].chunks(2) {
        match flag {
            ["--object", name] => object = name,
            ["--model", name] => models.push(*name),
            ["--keys", keys] => options.reading.keys = Some(*keys == "yes"),
            ["--initial", value] => options.initial = Some(Initial::parse(value)),
            ["--nil-reads", "unknown"] => options.reading.nil_reads = Some(NilReads::Unknown),
            ["--nil-reads", "initial"] => options.reading.nil_reads = Some(NilReads::Value),
            other => panic!("{other:?} is no flag of these tests"),
        }
    }
    let models = if models.is_empty() { vec!["linearizable"] } else { models };
    judge_with(&Path::new(FOLDER).join(words[0]), object, &models, &options)
}

/// Leaves out the times, which differ from run to run.
fn without_times(text: &str) -> String {
    let line = |line: &str| match line.rsplit_once(", ") {
        Some((start, end)) if end.ends_with(" s)") => format!("{start})\n"),
        _ => format!("{line}\n"),
    };
    text.lines().map(line).collect()
}

#[test]
fn users_see_what_is_wrong() {
    let file = Path::new(FOLDER).join("told.txt");
    let recorded = fs::read_to_string(&file).unwrap();
    let (mut told, mut slowest) = (String::new(), Duration::ZERO);
    for command in recorded.lines().filter(|line| line.starts_with("$ ")) {
        let words: Vec<&str> = command.split(' ').skip(3).collect();
        let started = Instant::now();
        let text = match run(&words) {
            Ok(judged) => {
                assert_ne!(judged.exit_status(), 3, "{command}: {judged}");
                judged.to_string()
            }
            Err(error) => format!("{error}\n"),
        };
        println!("{:.3} s: {command}", started.elapsed().as_secs_f64());
        slowest = slowest.max(started.elapsed());
        let text = without_times(&text.replace(&*Path::new(FOLDER).join("").to_string_lossy(), ""));
        told += &format!("{command}\n{text}");
    }
    if std::env::var_os("UPDATE").is_some() {
        fs::write(&file, &told).unwrap();
    }
    let changed = told.lines().zip(recorded.lines()).find(|(now, before)| now != before);
    assert!(told == recorded || std::env::var_os("UPDATE").is_some(), "{changed:?}\n{told}");
    // Far more than they take, and far less than a search would.
    assert!(slowest < Duration::from_secs(5), "{slowest:?}");
}

/// This test runs itself once more, with a history as its standard input.
#[test]
fn the_standard_input_is_judged() {
    const INNER: &str = "SEEDBED_JUDGES_ITS_INPUT";
    if std::env::var_os(INNER).is_some() {
        let judged = judge_with(Path::new("-"), "register", &["linearizable"], &Options::default());
        println!("{}", judged.unwrap());
        return;
    }
    let history = fs::File::open(Path::new(FOLDER).join("written-later.jsonl")).unwrap();
    let inner = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "told::the_standard_input_is_judged", "--nocapture"])
        .env(INNER, "1")
        .stdin(history)
        .output()
        .unwrap();
    let text = String::from_utf8(inner.stdout).unwrap();
    assert!(text.contains("-: register, 2 calls, 2 processes\nlinearizable: violated"), "{text}");
}

/// A history that only a search could decide: the texts have many orders that lead to almost any
/// value. The judge stops in time, and says how far it got.
#[test]
fn judging_stops_in_time() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("hard.jsonl");
    let event = |process: usize, kind: &str, f: &str, value: String| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"x\",\
             \"value\":\"{value}\"}}\n"
        )
    };
    let mut text = String::new();
    for process in 0..26 {
        text += &event(process, "invoke", "append", "c".repeat(1 + process));
    }
    text += &event(90, "invoke", "get", String::new());
    text += &event(90, "ok", "get", "c".repeat(1_000));
    fs::write(&file, text).unwrap();
    let options =
        Options { budget: u64::MAX >> 1, time: Some(Duration::from_secs(1)), ..Options::default() };
    let started = Instant::now();
    let judged = judge_with(&file, "kv", &["linearizable", "sequential"], &options).unwrap();
    let took = started.elapsed();
    let text = judged.to_string();
    assert!(took < Duration::from_secs(2), "{took:?}: {text}");
    assert_eq!(judged.exit_status(), 3, "{text}");
    assert!(text.contains("\nUnknown: linearizable. The time ran out after "), "{text}");
    assert!(text.contains("\nUnknown: sequential. The time ran out before "), "{text}");
}
