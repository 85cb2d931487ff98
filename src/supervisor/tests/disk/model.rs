//! A second opinion: syncs and power losses (`docs/internals/semantics.md`, *Files*), by brute
//! force.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use seedbed_supervisor::disk::{Disk, PowerLoss};

use super::interpreter::{Machine, with_machine};
use super::writeback;

/// The size of a record in bytes. A record has two sectors, so that it can be torn.
const RECORD: usize = 1024;
const NAMES: [char; 3] = ['a', 'b', 'c'];

/// The contents of a file: the byte that fills each record, or `None` for a corrupt record.
type Records = Vec<Option<u8>>;
type Folder = BTreeMap<char, Records>;

#[derive(Clone, Copy)]
enum Operation {
    Write(usize, Option<u8>),
    Truncate(usize),
    /// A creation or a rename.
    Name(char),
    Remove(char),
}

/// The model's directory: the number of the file with each name, and the contents of each file.
#[derive(Clone)]
struct State {
    names: BTreeMap<char, usize>,
    files: BTreeMap<usize, Records>,
}

impl State {
    fn first() -> State {
        let files = [(0, vec![Some(b'x')]), (1, vec![Some(b'y'); 2])];
        State { names: [('a', 0), ('b', 1)].into(), files: files.into() }
    }

    fn after(mut self, file: usize, operation: Operation) -> State {
        let records = self.files.entry(file).or_default();
        match operation {
            Operation::Write(index, record) => {
                records.resize(records.len().max(index + 1), None);
                records[index] = record;
            }
            Operation::Truncate(length) => records.resize(length, None),
            Operation::Name(name) => {
                self.names.retain(|_, other| *other != file);
                self.names.insert(name, file);
            }
            Operation::Remove(name) => self.names.retain(|at, other| (*at, *other) != (name, file)),
        }
        self
    }

    /// What else the writeback of sectors may leave of an operation: a write may extend its file
    /// in part, and a truncation may zero sectors but keep the length.
    fn after_part(&self, file: usize, operation: Operation) -> Vec<State> {
        let length = self.files.get(&file).map_or(0, Vec::len);
        let records = match operation {
            Operation::Write(index, _) => length..index,
            Operation::Truncate(new) => new..length,
            _ => 0..0,
        };
        records.fold(vec![self.clone()], |states, index| {
            let zeroed = |state: State| state.after(file, Operation::Write(index, None));
            states.into_iter().flat_map(|it| [it.clone(), zeroed(it)]).collect()
        })
    }

    fn folder(&self) -> Folder {
        self.names.iter().map(|(name, file)| (*name, self.files[file].clone())).collect()
    }
}

/// A random script, and every state of the directory that a power loss may leave after it.
fn script(random: &mut ChaCha8Rng, by_sectors: bool) -> (String, BTreeSet<Folder>) {
    let mut below = |bound: usize| random.next_u32() as usize % bound;
    let (mut cache, mut commands) = (State::first(), Vec::new());
    let mut log: Vec<(usize, Operation, bool)> = Vec::new();
    for step in 0..3 + below(4) {
        let (name, other, index) = (NAMES[below(3)], NAMES[below(3)], below(3));
        let (known, letter) = (cache.names.get(&name).copied(), b'A' + step as u8);
        let (file, offset) = (known.unwrap_or(2 + step), index * RECORD);
        let (command, operation) = match below(8) {
            _ if known.is_none() => (format!("create {name}"), Some(Operation::Name(name))),
            0 | 1 => {
                let command = format!("pwrite {name} {offset} {}*{RECORD}", letter as char);
                (command, Some(Operation::Write(index, Some(letter))))
            }
            2 => {
                let changes = cache.files[&file].len() != index;
                (format!("truncate {name} {offset}"), changes.then_some(Operation::Truncate(index)))
            }
            3 | 4 => (
                format!("rename {name} {other}"),
                (name != other).then_some(Operation::Name(other)),
            ),
            5 => (format!("unlink {name}"), Some(Operation::Remove(name))),
            kind => {
                for (of, operation, is_durable) in &mut log {
                    let is_name = matches!(operation, Operation::Name(_) | Operation::Remove(_));
                    *is_durable |= if kind == 6 { is_name } else { !is_name && *of == file };
                }
                (format!("fsync {}", if kind == 6 { '.' } else { name }), None)
            }
        };
        commands.push(command);
        if let Some(operation) = operation {
            cache = cache.after(file, operation);
            log.push((file, operation, false));
        }
    }
    let mut states = vec![State::first()];
    for (file, operation, is_durable) in log {
        let mut next = Vec::new();
        for state in states {
            next.push(state.clone().after(file, operation));
            if let (Operation::Write(index, _), false) = (operation, is_durable) {
                next.push(state.clone().after(file, Operation::Write(index, None)));
            }
            if by_sectors && !is_durable {
                next.extend(state.after_part(file, operation));
            }
            next.extend((!is_durable).then_some(state));
        }
        states = next;
    }
    (commands.join("; "), states.iter().map(State::folder).collect())
}

fn outcome(machine: &mut Machine<'_>, script: &str, seed: u64) -> (Folder, PowerLoss) {
    machine.reset(&[("a", &[b'x'; RECORD]), ("b", &[b'y'; 2 * RECORD])]);
    machine.run(script);
    let loss = machine.disk.lose_power(seed).unwrap();
    (records_in(&machine.folder), loss)
}

fn records_in(folder: &Path) -> Folder {
    let record = |bytes: &[u8]| Some(bytes[0]).filter(|&it| it != 0 && bytes == [it; RECORD]);
    let files = fs::read_dir(folder).unwrap().map(Result::unwrap).map(|entry| {
        let records = fs::read(entry.path()).unwrap().chunks(RECORD).map(record).collect();
        (entry.file_name().to_str().unwrap().parse().unwrap(), records)
    });
    files.collect()
}

#[test]
fn power_losses_leave_the_folders_that_the_file_model_allows() {
    with_machine(Disk::new, |machine| {
        let (mut random, mut losses) = (ChaCha8Rng::seed_from_u64(0), Vec::new());
        for _ in 0..60 {
            let (script, allowed) = script(&mut random, false);
            let (mut found, is_small) = (BTreeSet::new(), allowed.len() <= 6);
            for seed in 0..1000 {
                let (folder, loss) = outcome(machine, &script, random.next_u64());
                assert!(allowed.contains(&folder), "{script}: {folder:?}");
                found.insert(folder);
                losses.push(loss);
                if seed >= 8 && (found == allowed || !is_small) {
                    break;
                }
            }
            assert!(found == allowed || !is_small, "{script}: {found:?} of {allowed:?}");
            let first = (outcome(machine, &script, 1), machine.listing());
            assert_eq!(first, (outcome(machine, &script, 1), machine.listing()), "{script}");
        }
        assert!(losses.iter().any(|loss| loss.kept > 0 && loss.dropped > 0 && loss.torn > 0));
    });
}

/// Runs `script`, and compares the image of the power loss that `seed` draws with that loss itself.
/// Returns whether anything is lost.
fn compare_image(machine: &mut Machine<'_>, script: &str, seed: u64) -> bool {
    machine.reset(&[("a", &[b'x'; RECORD]), ("b", &[b'y'; 2 * RECORD]), ("m", &[b'z'; 9000])]);
    machine.run(script);
    let (before, image) = (machine.listing(), machine.disk.image(seed));
    let copy = machine.listing_of(&image);
    assert_eq!(machine.listing(), before, "{script}: an image has changed the disk");
    let loss = machine.disk.lose_power(seed).unwrap();
    assert_eq!((copy, image.lost.len()), (machine.listing(), loss.dropped + loss.torn), "{script}");
    !image.lost.is_empty()
}

#[test]
fn an_image_is_what_the_same_power_loss_leaves() {
    const FURTHER: [&str; 5] = [
        "sync",
        "mkdir d; create d/e; write d/e e*600; rename d/e d/f; rename d g",
        "link m n; store m 4000 s*200; unlink m; symlink n l",
        "mkdir d; rename m d/m; sync; write d/m w; unlink d/m; rmdir d",
        "tmpfile t u; exchange u m; append m v",
    ];
    let posix = |folder: &_| Disk::new(folder).map(Disk::with_mapped_pages);
    let journaled = |folder: &_| Ok(Disk::new(folder)?.with_mapped_pages().with_journaled_names());
    for disk in [posix, journaled, writeback::posix, writeback::journaled]
        as [fn(&Path) -> io::Result<Disk>; 4]
    {
        with_machine(disk, |machine| {
            let (mut random, mut losses) = (ChaCha8Rng::seed_from_u64(1), 0);
            for further in FURTHER.iter().cycle().take(300) {
                let script = format!("{further}; {}", script(&mut random, false).0);
                losses += u32::from(compare_image(machine, &script, random.next_u64()));
            }
            assert!(losses > 150, "{losses}");
        });
    }
}

#[test]
fn the_images_that_a_search_tries_are_allowed_by_the_file_model() {
    with_machine(writeback::posix, |machine| {
        let (mut random, mut tried) = (ChaCha8Rng::seed_from_u64(2), 0);
        for seed in 0..60 {
            let (script, allowed) = script(&mut random, true);
            machine.reset(&[("a", &[b'x'; RECORD]), ("b", &[b'y'; 2 * RECORD])]);
            machine.run(&script);
            let mut by_signature = BTreeMap::new();
            for image in machine.disk.images_to_try(seed) {
                let copy = tempfile::tempdir().unwrap();
                machine.disk.write_image(&image, copy.path()).unwrap();
                let folder = records_in(&copy.path().join("node"));
                assert!(allowed.contains(&folder), "{script}: {folder:?}");
                assert_eq!(*by_signature.entry(image.signature).or_insert(folder.clone()), folder);
                tried += 1;
            }
            machine.disk.lose_power(0).unwrap();
        }
        assert!(tried > 300, "{tried}");
    });
}
