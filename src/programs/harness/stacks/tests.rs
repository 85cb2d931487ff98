//! From the supervisor's frames to the lines of a listing.

use super::{Stack, Stacks, stack};

const REGISTRY: &str = "/users/a/.cargo/registry/src/index.crates.io-1949cf8c6b5b557f";

fn frame(function: &str, file: Option<&str>) -> stack::Frame {
    let object = Some("bank".to_owned());
    let function = Some(function.to_owned());
    stack::Frame { object, offset: 16, function, file: file.map(Into::into), line: Some(7) }
}

fn stacks(frames: Vec<stack::Frame>) -> Stacks {
    let stack = Stack::new(stack::Stack { thread: 1, name: "worker".to_owned(), frames });
    Stacks { preemptions: vec![stack], threads: Vec::new() }
}

#[test]
fn the_frames_of_the_crate_and_of_the_user_remain_with_relative_paths() {
    let of_core = |name| frame(name, Some("/rustc/59807616/library/core/src/option.rs"));
    let mut frames = vec![
        stack::Frame { object: Some("libc.so.6".to_owned()), ..frame("memcpy", None) },
        of_core("replace<moka::Entry>"),
        of_core("take<moka::Entry>"),
        frame("moka::Cache<K>::get", Some(&format!("{REGISTRY}/moka-0.12.13/src/cache.rs"))),
        of_core("core::option::Option<T>::map"),
        frame("bank::pay", Some("/users/a/bank/src/lib.rs")),
    ];
    frames.extend(vec![frame("poll", Some(&format!("{REGISTRY}/tokio-1.52.0/src/task.rs"))); 3]);
    frames.push(frame("seedbed_cluster::node::block_on", None));
    let stacks = stacks(frames);
    let expected = [
        "  at core/src/option.rs:7, in take",
        "  at moka-0.12.13/src/cache.rs:7, in moka::Cache<K>::get",
        "  at src/lib.rs:7, in bank::pay",
        "  … 3 frames of tokio",
    ];
    assert_eq!(stacks.preemptions[0].lines(false), expected);
    assert_eq!(stacks.preemptions[0].lines(true).len(), 6);
    let brief =
        ["  … in moka::Cache<K>::get", "  at src/lib.rs:7, in bank::pay", "  … 3 outer frames"];
    assert_eq!(stacks.preemptions[0].brief_lines(), brief);
    assert_eq!(stacks.advice(), None);
    assert!(!serde_json::to_string(&stacks).unwrap().contains("users"));
}

#[test]
fn without_debug_information_there_are_names_or_addresses_and_advice() {
    let names = ["std::sys::futex_wait", "<F as core::Future>::poll", "<&bank::A as core::B>::c"];
    let named = stacks(names.map(|name| frame(name, None)).into());
    let expected = ["  in <F as core::Future>::poll", "  in <&bank::A as core::B>::c"];
    assert_eq!(named.preemptions[0].lines(false), expected);
    assert!(named.advice().unwrap().contains("line-tables-only"));

    let stripped = stacks(vec![stack::Frame { function: None, ..frame("", None) }]);
    assert_eq!(stripped.preemptions[0].lines(false), ["  at 0x10 of bank"]);
    assert!(stripped.advice().unwrap().contains("strip"));
}

#[test]
fn the_stacks_belong_to_the_last_preemptions() {
    let stacks = stacks(Vec::new());
    assert!(stacks.of_preemptions(3).map(|stack| stack.is_some()).eq([false, false, true]));
}
