//! Random scripts, between whose commands the kernel is made to write pages and commit its journal.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::states::{PAGE, State};

const NAMES: [&str; 3] = ["a", "b", "c"];
const OFFSETS: [usize; 5] = [0, 100, PAGE, 5_000, 2 * PAGE];
const SIZES: [usize; 3] = [50, PAGE, 5_000];

#[derive(Default)]
pub struct Script {
    /// The commands of the program.
    pub commands: Vec<String>,
    /// Those commands, and between them what the kernel might have done by itself.
    pub with_writeback: Vec<String>,
}

/// The files on which each script begins.
pub fn first_state() -> State {
    [("a".into(), vec![b'x'; 2 * PAGE]), ("b".into(), vec![b'y'; 300])].into()
}

pub fn script(seed: u64) -> Script {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut below = |bound: usize| random.next_u32() as usize % bound;
    let (mut script, mut names) = (Script::default(), BTreeSet::from(["a", "b"]));
    let mut name = NAMES[below(3)];
    for letter in ('A'..).take(2 + below(5)) {
        name = [name, NAMES[below(3)]][below(2)];
        let (other, offset, size) = (NAMES[below(3)], OFFSETS[below(5)], SIZES[below(3)]);
        let command = match below(15) {
            _ if names.insert(name) => format!("create {name}"),
            0..3 => format!("append {name} {letter}*{size}"),
            3 => format!("ftruncate {name} {offset}"),
            4 => format!("create {name}"),
            5 if below(2) == 0 => format!("fallocate {name} 3 0 {PAGE}"),
            5 => format!("fallocate {name} 0 0 {}", 3 * PAGE),
            6 | 7 if names.remove(name) => {
                names.insert(other);
                format!("rename {name} {other}")
            }
            // After a rename between two links of one file, `names` would be wrong.
            8 if below(2) == 0 => format!("link {name} {letter}"),
            8 if names.remove(name) => format!("unlink {name}"),
            9 => format!("fsync {}", [name, "."][below(2)]),
            10 => format!("fdatasync {name}"),
            _ => format!("pwrite {name} {offset} {letter}*{size}"),
        };
        script.with_writeback.push(command.clone());
        script.commands.push(command);
        if names.contains(name) && below(3) > 0 {
            script.with_writeback.push(format!("flush-page {name} {}", below(3)));
        }
        if below(3) == 0 {
            let commit = ["create", "fsync", "unlink"].map(|call| format!("{call} ../commit"));
            script.with_writeback.extend(commit);
        }
    }
    script
}
