//! A second opinion: each state that a real file system leaves must be one that the model can give.
//!
//! These tests need root and a loop device. With `--nocapture`, they print the kinds of states.

mod scripts;
mod states;
mod volume;

use std::collections::{BTreeMap, BTreeSet};

use seedbed_supervisor::disk::{Disk, Image};

use super::interpreter::{Machine, shown, with_machine};
use super::writeback::{Model, journaled, posix};
use scripts::{first_state, script};
use states::{Kind, State, kinds, state_of};
use volume::{Experiment, FileSystem, experiments};

const EXT4: FileSystem = FileSystem { mkfs: "mkfs.ext4 -q -b 4096 -T default disk", megabytes: 16 };
const XFS: FileSystem = FileSystem { mkfs: "mkfs.xfs -q disk", megabytes: 300 };
const BTRFS: FileSystem = FileSystem { mkfs: "mkfs.btrfs -q disk", megabytes: 128 };

/// The number of power losses among which a real state is sought.
const SEEDS: u64 = 200_000;

fn state_in(disk: &Disk, image: &Image) -> State {
    let copy = tempfile::tempdir_in("/dev/shm").unwrap();
    disk.write_image(image, copy.path()).unwrap();
    state_of(&copy.path().join("node"))
}

fn can_give(disk: &Disk, state: &State) -> bool {
    let (mut images, mut signatures) = ((0..SEEDS).map(|seed| disk.image(seed)), BTreeSet::new());
    images.any(|image| signatures.insert(image.signature) && state_in(disk, &image) == *state)
}

/// Runs random scripts on a real file system and in the model, and calls `compare` after each.
/// Returns the real states that the model can't give, in words.
fn impossible_states(
    machine: &mut Machine<'_>,
    system: &FileSystem,
    count: u64,
    compare: &mut dyn FnMut(&Disk, &Experiment),
) -> Vec<String> {
    let (first, scripts) = (first_state(), Vec::from_iter((0..count).map(script)));
    let native = Vec::from_iter(scripts.iter().map(|it| it.with_writeback.clone()));
    let mut impossible = Vec::new();
    for (script, real) in scripts.iter().zip(experiments(system, &first, &native)) {
        machine.reset(&Vec::from_iter(first.iter().map(|(name, bytes)| (&**name, &**bytes))));
        machine.run(&script.commands.join("; "));
        if !can_give(&machine.disk, &real.left) {
            let left = BTreeMap::from_iter(real.left.iter().map(|it| (it.0, shown(it.1))));
            impossible.push(format!("{}: {left:?}", script.with_writeback.join("; ")));
        }
        compare(&machine.disk, &real);
        machine.disk.lose_power(0).unwrap();
    }
    impossible
}

/// Asserts that the model allows what `count` scripts leave, and that a search tries such states.
fn assert_allowed(system: &FileSystem, model: Model, count: u64, needed: &[Kind]) {
    with_machine(model, |machine| {
        let (mut seen, mut tried) = (BTreeMap::<_, u32>::new(), BTreeSet::new());
        let mut hits = 0;
        let impossible = impossible_states(machine, system, count, &mut |disk, real| {
            let images = disk.images_to_try(0).into_iter().chain([disk.crash_image()]);
            let states = BTreeSet::from_iter(images.map(|image| state_in(disk, &image)));
            hits += u32::from(states.contains(&real.left));
            tried.extend(states.iter().flat_map(|state| kinds(state, &real.cached)));
            for kind in kinds(&real.left, &real.cached) {
                *seen.entry(kind).or_default() += 1;
            }
        });
        let unseen = Vec::from_iter(tried.iter().filter(|kind| !seen.contains_key(kind)));
        println!("{}: {seen:#?}\nonly in the model: {unseen:?}", system.mkfs);
        println!("at the last point, a search tries {hits} of these {count} states");
        assert!(impossible.is_empty(), "{impossible:#?}");
        assert!(seen.keys().all(|kind| tried.contains(kind)), "a search tries only {tried:?}");
        assert!(needed.iter().all(|kind| seen.contains_key(kind)), "too little was lost");
    });
}

#[test]
#[ignore = "nightly"]
fn nightly_journaled_allows_all_that_ext4_leaves() {
    let needed = [Kind::PagesOfDifferentAges, Kind::LengthWithoutData, Kind::LengthWithinWrite];
    assert_allowed(&EXT4, journaled, 500, &needed);
}

#[test]
#[ignore = "nightly"]
fn nightly_posix_allows_all_that_xfs_and_btrfs_leave() {
    assert_allowed(&XFS, posix, 150, &[Kind::PagesOfDifferentAges]);
    assert_allowed(&BTRFS, posix, 150, &[Kind::EarlierState]);
}

#[test]
#[ignore = "nightly"]
fn nightly_ext4_refutes_a_model_that_keeps_data_in_order() {
    let in_order: Model = |folder| Disk::new(folder).map(Disk::with_journaled_names);
    with_machine(in_order, |machine| {
        let impossible = impossible_states(machine, &EXT4, 100, &mut |_, _| {});
        println!("data in order can't give {} of 100 states", impossible.len());
        assert!(!impossible.is_empty());
    });
}

/// The commit races with the writes that the rename starts, although `auto_da_alloc` is on.
#[test]
#[ignore = "nightly"]
fn nightly_ext4_can_commit_a_replacing_rename_without_the_data() {
    let losses = [100, 1 << 20].map(|size| {
        let script = format!("create c; write c n*{size}; replace-and-sync-folder c b");
        let scripts = vec![Vec::from_iter(script.split("; ").map(str::to_owned)); 50];
        let all = experiments(&EXT4, &first_state(), &scripts);
        let losses = all.iter().filter(|it| it.left["b"].contains(&0)).count();
        println!("{losses} of 50 files of {size} bytes have zeros");
        losses
    });
    assert_ne!(losses, [0, 0]);
}
