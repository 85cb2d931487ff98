//! `seedbed crash`: clones and skipped checks change no byte of a report.

use std::fs;

use libtest_mimic::Trial;
use tempfile::NamedTempFile;

use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        the_report_is_that_of_full_checks_for_any_number_of_jobs,
        a_clone_tells_a_file_from_the_hard_link_that_it_replaces
    ]
}

/// Each version has several sectors, of which the check reads only the first.
const SAVE: &str = "for n in 1 2; do seq $n 600 1<> data; echo $n; sync data; done";

/// A check that writes to a file of the host is neither cloned nor skipped.
const CHECK: &str = r#"
last=$(tail -n 1)
read -r found < data
echo >> "$LOG"
[ "$found" -ge "${last:-0}" ] || { echo "$found is older than $last in $$"; exit 1; }
"#;

fn the_report_is_that_of_full_checks_for_any_number_of_jobs() {
    let folder = Folder::new();
    let log = NamedTempFile::new_in("/var/tmp").unwrap();
    fs::create_dir(folder.path("work")).unwrap();
    folder.write("work/save", SAVE);
    folder.write("work/check", CHECK);
    let report = |jobs: usize, log: &str| {
        let options = "--json --folder work --setup 'seq 0 600 > data' --check 'sh check'";
        let mut command = folder.command(&format!("crash {options} -j {jobs} -- sh -e save"));
        let output = command.env("LOG", log).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let full = report(1, log.path().to_str().unwrap());
    let states = serde_json::from_str::<serde_json::Value>(&full).unwrap()["states"].as_u64();
    assert!(log.path().metadata().unwrap().len() >= states.unwrap());
    for jobs in [1, 3] {
        assert_eq!(report(jobs, "/dev/null"), full);
    }
}

fn a_clone_tells_a_file_from_the_hard_link_that_it_replaces() {
    let options = "-j 1 --no-power-loss --setup 'mkdir d e; touch n; echo good > d/a; ln d/a e/b' \
                   --check 'ls d; cat n; [ d/a -ef e/b ] || cmp d/a e/b'";
    let command = "sh -c 'echo p; for n in 1 2 3 4 5; do echo $n >> n; done; \
                   for text in bad good; do echo $text > e/t; mv e/t e/b; done'";
    crate::crash::folder().expect(&crate::crash::crash(options, command), 1, "(3 states)");
}
