//! Faults, names and services are those of Jepsen and Maelstrom.

use std::collections::{BTreeMap, BTreeSet};

use libtest_mimic::Trial;
use serde_json::Value;

use crate::clusters::{report, store, with_file};
use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        programs_and_files_get_long_faults_only_on_request,
        faults_hit_as_many_nodes_as_their_targets_have,
        replicas_in_memory_survive_only_while_one_is_up,
        nodes_count_from_one_unless_their_number_is_given,
        only_lww_kv_ignores_create_if_not_exists,
    ]
}

/// The faults of a run of seven nodes with about 100 occurrences.
fn planned_faults(options: &str) -> Vec<Value> {
    let folder = Folder::new();
    let options = format!("--nodes 7 --time-limit 2 --nemesis-interval 0.01 {options}");
    // The plan is saved although no node starts.
    let test = format!("test {options} --seeds 0 --repeat 1 --max-steps 0 --save run.json true");
    folder.expect(&test, 1, "exits");
    folder.json("run.json")["plan"]["faults"].as_array().unwrap().clone()
}

fn faults_hit_as_many_nodes_as_their_targets_have() {
    for (options, sizes) in [
        ("crash", &[1, 2, 3, 4, 7][..]),
        ("pause", &[1, 2, 3, 4, 7]),
        ("crash --nemesis-targets one,minority", &[1, 3]),
        ("pause --nemesis-targets majority", &[4]),
        ("power-loss --nemesis-targets one,all", &[1, 7]),
    ] {
        let mut hit: BTreeMap<String, usize> = BTreeMap::new();
        for planned in planned_faults(&format!("--nemesis {options}")) {
            *hit.entry(format!("{} to {}", planned["begin"], planned["end"])).or_default() += 1;
        }
        assert!(BTreeSet::from_iter(hit.values()).into_iter().eq(sizes), "{options}: {hit:?}");
    }
    for (kinds, sizes) in [("", &[2, 3][..]), ("--partition-kinds minority-third", &[2])] {
        let faults = planned_faults(&format!("--nemesis partition {kinds}"));
        let sides = faults.iter().filter_map(|it| it["fault"]["partition"]["Split"].as_u64());
        assert!(BTreeSet::from_iter(sides.map(u64::count_ones)).iter().eq(sizes), "{kinds}");
    }
}

fn replicas_in_memory_survive_only_while_one_is_up() {
    let folder = Folder::new();
    let test = |more: &str, bug| {
        test_of("g-set", &format!("{SMALL} --nemesis crash --repeat 1 {more}"), bug)
    };
    folder.expect(&test("--seeds 0..40 --max-steps 0", "diskless"), 1, "violates \"eventual\"");
    let minority = "--seeds 0..3 --nemesis-targets minority";
    folder.expect(&test(minority, "diskless"), 0, "fault-targets=minority");
    folder.expect(&test("--seeds 0..3 --nemesis-targets all", "none"), 0, "no violation");
}

fn nodes_count_from_one_unless_their_number_is_given() {
    let folder = Folder::new();
    for (options, first) in [("", 1), ("--node-count 5", 0)] {
        let options =
            format!("{options} --time-limit 0.1 --seeds 0 --repeat 1 --full --save run.json");
        let printed = folder.expect(&test_of("echo", &options, "none"), 0, "node-count=5");
        for number in 0..=5 {
            let starts = printed.contains(&format!("n{number} starts"));
            assert_eq!(starts, (first..first + 5).contains(&number), "{printed}");
        }
        let last_columns = format!("n{}    n{}\n", first + 3, first + 4);
        assert!(folder.expect("export run.json --to text", 0, &last_columns).starts_with("step"));
    }
}

fn only_lww_kv_ignores_create_if_not_exists() {
    const NODE: &str = r#"
        cas='"type":"cas","key":0,"from":0,"to":1,"create_if_not_exists":true'
        for service in lin-kv seq-kv lww-kv; do
            echo '{"src":"n0","dest":"'$service'","body":{'$cas'}}'
        done
        while read -r line; do :; done"#;
    let folder = Folder::new();
    folder.write("node.sh", NODE);
    let test = "test --node-count 1 --seeds 0 --max-steps 0 --save run.json sh node.sh";
    let printed = folder.expect(test, 1, "n0 gets from lww-kv: error {code: 20");
    assert!(printed.contains("from lin-kv: cas_ok") && printed.contains("from seq-kv: cas_ok"));

    let mut older = folder.json("run.json");
    older["settings"].as_object_mut().unwrap().remove("rules");
    older.as_object_mut().unwrap().remove("revision");
    folder.write("older.json", &older.to_string());
    folder.expect("replay older.json --confirm-command", 0, "from lww-kv: cas_ok");
}

fn programs_and_files_get_long_faults_only_on_request() {
    let folder = Folder::new();
    for (flag, is_long) in [("", false), ("--long-faults", true)] {
        let options = "--nodes 1 --time-limit 2 --nemesis pause --nemesis-interval 0.2 --seeds 2";
        let test = test_of("echo", &format!("{options} --save run.json {flag}"), "none");
        folder.expect(&test, 0, "no violation");
        assert_eq!(folder.json("run.json")["plan"]["duration"].as_u64() > Some(9_000_000), is_long);
        folder.expect("replay run.json --confirm-command", 0, "");
    }
    folder.expect(&test_of("echo", "--nemesis reset", "none"), 2, "needs a cluster file");
    for (key, flag, is_long) in [
        ("", "", false),
        ("long-faults = true", "", true),
        ("long-faults = true", "--long-faults=false", false),
    ] {
        let folder = with_file(&store("set").replace("[options]", &format!("[options]\n{key}")));
        let passed = report(&folder, &format!("--nemesis crash --seeds 2 {flag}"), 0);
        let longest = passed["statistics"]["longest_fault_microseconds"].as_u64().unwrap();
        assert_eq!(longest >= 10_000_000, is_long);
    }
}
