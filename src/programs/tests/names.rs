//! Options have one name in help and messages, and Maelstrom's names still work.

use libtest_mimic::Trial;

use crate::clusters::STORE;
use crate::common::{Folder, test_of};

pub fn all() -> Vec<Trial> {
    trials![both_names_of_an_option_give_the_same_trace, a_cluster_file_takes_either_name_of_a_key]
}

fn both_names_of_an_option_give_the_same_trace() {
    let folder = Folder::new();
    let [current, former] = [
        "--duration 2 --faults pause --fault-interval 0.3 --fault-targets one --no-shrink",
        "--time-limit 2 --nemesis pause --nemesis-interval 0.3 --nemesis-targets one --max-steps 0",
    ]
    .map(|options| {
        let line = test_of("echo", &format!("{options} --nodes 1 --seeds 0 --save a.json"), "none");
        (folder.expect(&line, 0, "faults=pause fault-targets=one"), folder.read("a.json"))
    });
    assert_eq!(current, former);
    assert!(current.0.contains("the longest fault lasts 0."), "{}", current.0);
    assert_eq!(folder.json("a.json")["settings"]["nemesis_interval"], 0.3);
    let help = folder.expect("test --help", 0, "--faults");
    assert!(!help.contains("nemesis") && !help.contains("time-limit"), "{help}");
}

fn a_cluster_file_takes_either_name_of_a_key() {
    let folder = Folder::new();
    let former = STORE.replace("{object}", "set");
    let current = former.replace("time-limit", "duration").replace("nemesis-", "fault-");
    let variables = "[environment]\nLOAD = '{duration} {time-limit}'";
    for (file, option) in [(&former, "--duration"), (&current, "--time-limit")] {
        folder.write("c.toml", &format!("{file}{variables}"));
        folder.expect(&format!("test c.toml --seeds 0 {option} 1 --save a.json"), 0, "duration=1");
        let trace = folder.json("a.json");
        assert_eq!(trace["settings"]["nemesis_interval"], 0.4);
        assert_eq!(trace["environments"]["s1"]["LOAD"], "1 1");
    }
    folder.write("c.toml", &former.replace("rate", "duration"));
    folder.expect("test c.toml", 2, "has both `duration` and `time-limit`");
}
