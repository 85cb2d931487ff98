//! A violation is explained in the words of its workload, with times in seconds.

use libtest_mimic::Trial;
use serde_json::Value;

use crate::common::{Folder, test_of};

pub fn all() -> Vec<Trial> {
    trials![findings_have_the_words_of_their_workload]
}

/// A text with `#` in the place of each run of digits.
fn without_numbers(text: &str) -> String {
    let mut letters = Vec::from_iter(text.replace(char::is_numeric, "#").chars());
    letters.dedup_by(|letter, previous| *letter == '#' && *previous == '#');
    String::from_iter(letters)
}

fn findings_have_the_words_of_their_workload() {
    const ONE: &str = "--node-count 1";
    const TWO: &str = "--node-count 2";
    const CUT: &str = "--node-count 2 --nemesis partition";
    let folder = Folder::new();
    for (workload, options, bug, words) in [
        ("broadcast", CUT, "sends-once", "The message # is acknowledged at n# at #.# s, but the"),
        ("broadcast", TWO, "drops-zero", "but every final read lacks it."),
        ("g-set", ONE, "invents", "at #.# s returns the element -#, which nobody had added."),
        ("g-counter", ONE, "ignores-adds", "#.# s returns #, but the acknowledged adds sum to #."),
        ("g-counter", CUT, "sends-once", "The final reads return # at n# and # at n#."),
        ("pn-counter", ONE, "invents", "returns #, but the adds until then give at most #."),
        ("unique-ids", TWO, "local", "The id # is returned twice: by n# at #.# s, and by n# at"),
        ("lin-kv", ONE, "invents", "at #.# s returns #, which nobody had written to it."),
        ("lin-kv", TWO, "seq-kv", ", but c# had "),
        ("kafka", TWO, "local", "Offset # of key \"#\" has two messages: # in a send at n#"),
        ("kafka", ONE, "polls-nothing", "gets offset # at n# at #.# s, but no poll returns it."),
        ("kafka", ONE, "log-appends-twice", "The message # of key \"#\" has two offsets: "),
        ("kafka", ONE, "log-counts-down", "but its client had got offset # before."),
        ("kafka", ONE, "log-rewinds", "of key \"#\" first, when asked for offset #."),
        ("kafka", ONE, "log-skips", ", and skips the message # of key \"#\" at offset #."),
    ] {
        let budget = "--time-limit 1 --rate 20 --seeds 0..20 --jobs 1 --repeat 1 --max-steps 0";
        let test = test_of(workload, &format!("{options} {budget} --key-count 1 --json"), bug);
        let report: Value = serde_json::from_str(&folder.expect(&test, 1, "violated")).unwrap();
        let reason = report["violation"]["reason"].as_str().unwrap();
        assert!(without_numbers(reason).contains(words), "{workload} with {bug}: {reason}");
    }
}
