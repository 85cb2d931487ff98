//! The timeout while a history is read, and how it grows with the history.

use std::io::Write;
use std::time::Duration;

use flate2::{Compression, write::GzEncoder};

use crate::common::{Recording, json};

#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn a_timeout_while_reading_is_no_invalid_input() {
    let mut recording = Recording::of_files(&[]);
    let pipe = recording.request.files[0].join("pipe");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    recording.request.options.time = Some(Duration::ZERO);
    let unjudged = recording.request.clone().try_to_judge("register").unwrap_err();
    // This ends the thread that still waits for the history.
    std::fs::write(pipe, "").unwrap();
    assert!(unjudged.has_reached_limit);
    assert!(unjudged.error.to_string().contains("`--timeout`"), "{unjudged:?}");
    let invalid = Recording::of("{").request.clone().try_to_judge("register").unwrap_err();
    assert!(!invalid.has_reached_limit);
}

#[test]
fn the_timeout_grows_with_the_history() {
    let text = |bytes| format!("{}// {}\n", json("0 write 1; 1 read -> 1"), "x".repeat(bytes));
    let mut compressed = GzEncoder::new(Vec::new(), Compression::none());
    compressed.write_all(text(100_000).as_bytes()).unwrap();
    for (bytes, has_time) in [
        (text(100_000).into_bytes(), false),
        (text(1_000_000).into_bytes(), true),
        (compressed.finish().unwrap(), true),
    ] {
        let recording = Recording::of_files(&[]);
        let mut request = recording.request.clone();
        std::fs::write(request.files[0].join("history"), bytes).unwrap();
        request.options.time = Some(Duration::ZERO);
        request.time_per_megabyte = Duration::from_secs(3_600);
        assert_eq!(
            request.judge("register").is_ok_and(|judgement| judgement.exit_status() == 0),
            has_time
        );
    }
}

#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn a_timeout_that_grows_also_ends_the_wait_for_a_pipe() {
    let recording = Recording::of_files(&[]);
    let mut request = recording.request.clone();
    let pipe = request.files[0].join("pipe");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    request.options.time = Some(Duration::ZERO);
    request.time_per_megabyte = Duration::from_secs(1);
    let (sender, receiver) = std::sync::mpsc::channel();
    std::thread::spawn(move || sender.send(request.try_to_judge("register").err()).is_ok());
    let unjudged = receiver.recv_timeout(Duration::from_secs(20));
    // This ends the thread that still waits for the history.
    std::fs::write(pipe, "").unwrap();
    assert!(unjudged.expect("the judge stops by itself").unwrap().has_reached_limit);
}
