//! The options of the command line that explain a counterexample: `--html`, `--property` and the
//! names of nodes.

use std::path::Path;

use serde_json::Value;

use crate::common::{command, read, temporary};

const UNFENCED: &str = "lease-lock/unfenced";

/// Runs the command in a folder, and returns its exit status and all that it printed.
fn run(folder: &Path, args: &[&str]) -> (i32, String) {
    let output = command(args).current_dir(folder).output().expect("seedbed runs");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("it was not killed"), printed)
}

/// Runs a command that must end with this status, and print all of these texts.
fn says(folder: &Path, args: &[&str], status: i32, texts: &[&str]) {
    let (found, printed) = run(folder, args);
    assert_eq!(found, status, "{args:?}: {printed}");
    for text in texts {
        assert!(printed.contains(text), "{args:?} does not say `{text}`:\n{printed}");
    }
}

#[test]
fn every_command_writes_the_same_page_for_the_same_trace() {
    let folder = temporary();
    let page = |args: &[&str]| {
        says(folder.path(), args, 0, &[]);
        let path = folder.path().join("page.html");
        let page = read(&path);
        std::fs::remove_file(path).expect("it was just read");
        page
    };
    let checked = page(&["check", UNFENCED, "--save", "short.json", "--html", "page.html"]);
    assert!(checked == read("reports/lease-lock-unfenced.html"));
    assert!(checked == page(&["replay", "short.json", "--html", "page.html"]));
    assert!(checked == page(&["export", "short.json", "--to", "html", "--out", "page.html"]));
    let simulated =
        page(&["simulate", UNFENCED, "--seeds", "5", "--save", "long.json", "--html", "page.html"]);
    assert!(simulated == page(&["replay", "long.json", "--html", "page.html"]));
    assert!(simulated == page(&["replay", UNFENCED, "--seed", "5", "--html", "page.html"]));
    let shrunk = page(&[
        "shrink",
        "long.json",
        "--max-states",
        "0",
        "--max-steps",
        "5000",
        "--html",
        "page.html",
    ]);
    assert!(shrunk == page(&["replay", "long.min.json", "--html", "page.html"]));
    assert!(shrunk != simulated && simulated != checked);
}

#[test]
fn a_damaged_trace_of_an_existing_test_gets_its_cause() {
    let folder = temporary();
    let trace = r#"{"share": null, "test_trace_version": 1}"#;
    std::fs::write(folder.path().join("a.json"), trace).expect("it is written");
    says(folder.path(), &["replay", "a.json"], 2, &["the trace is damaged", "field `test`"]);
}

#[test]
fn a_page_that_can_not_be_written_gets_a_message() {
    let folder = temporary();
    let folder = folder.path();
    says(folder, &["check", "lease-lock", "--html", "a.html"], 2, &["`--html` needs a single"]);
    says(folder, &["shrink", UNFENCED, "--html", "a.html"], 2, &["`--html` needs a trace file"]);
    says(folder, &["check", UNFENCED, "--html", "."], 2, &["can't be written"]);
    says(folder, &["check", UNFENCED, "--save", "a.json", "--html", "a.json"], 2, &["for a trace"]);
    let holds = ["simulate", "lease-lock/fenced", "--seeds", "0..30", "--html", "a.html"];
    says(folder, &holds, 0, &["a.html was not written: no run violates a property"]);
    assert!(!folder.join("a.html").exists());
}

#[test]
fn a_node_is_selected_by_its_name_or_its_identifier() {
    let folder = temporary();
    let steps_of = |node| run(folder.path(), &["replay", UNFENCED, "--seed", "5", "--node", node]);
    let (status, by_name) = steps_of("store");
    assert!(status == 0 && by_name.contains("store gets Write {"), "{by_name}");
    assert_eq!([steps_of("n1").1, steps_of("1").1], [by_name.clone(), by_name]);
    let (status, unknown) = steps_of("shop");
    assert!(status == 2 && unknown.contains("the nodes are server, store, client 1"), "{unknown}");
}

#[test]
fn a_trace_remembers_the_property_that_was_checked() {
    let folder = temporary();
    let folder = folder.path();
    let (name, property) = ("raft/ignores-log", "a leader has all that is committed");
    let check = ["check", name, "--property", property, "--save", "a.json"];
    says(folder, &check, 1, &["which is not expected", property]);
    let violates = format!("violates \"{property}\"");
    says(folder, &["replay", "a.json"], 0, &[&violates]);
    says(folder, &["replay", "a.json", "--against", name], 0, &[&violates]);
    let kept =
        seedbed::report::regressions::replay_file(&models::scenarios(), &folder.join("a.json"));
    assert_eq!(kept.expect("it violates what it records"), name);
    says(folder, &["shrink", "a.json", "--max-states", "0", "--max-steps", "2000"], 0, &[]);
    says(folder, &["replay", "a.min.json"], 0, &[&violates]);
    let other = ["replay", "a.json", "--property", "one leader in each term"];
    says(folder, &other, 0, &["no property is violated"]);
    for command in ["check", "simulate"] {
        says(folder, &[command, name, "--property", "leader"], 2, &["no property", property]);
    }
}

#[test]
fn a_test_of_feasibility_names_nodes_and_timers() {
    let folder = temporary();
    says(folder.path(), &["check", UNFENCED, "--save", "a.json"], 0, &[]);
    let within = ["replay", "a.json", "--within", "drift=1", "--within", "delay=[0,9]"];
    let reasons =
        ["client 1's timeout { call: p0#0 } waits at most 4", "server's lease timer takes"];
    says(folder.path(), &within, 0, &reasons);
}

#[test]
fn a_reason_under_release_consistency_names_the_release_and_the_acquire() {
    let folder = temporary();
    for (name, reason, calls) in [
        (
            "eager-release/hasty",
            "p1#2 Release { lock: 0 } and p2#0 Acquire { lock: 0 } order p1#1 before p2#1",
            4,
        ),
        ("eager-release/bare-barrier", "p1#1 Barrier and p0#1 Barrier order p1#0 before p0#2", 4),
    ] {
        says(folder.path(), &["check", name, "--html", "page.html"], 0, &[reason]);
        let page = read(folder.path().join("page.html"));
        assert_eq!(page.matches("\"contradicts\":true").count(), calls, "{name}");
    }
}

/// The read waits for two timeouts of 5 units, in a world with 100 ticks in a unit.
#[test]
fn times_are_shown_in_units_and_stored_in_ticks() {
    let folder = temporary();
    let folder = folder.path();
    says(folder, &["simulate", "abd/hasty", "--seed", "7", "--save", "7.json"], 0, &[]);
    let listed = ["step    time  (in units)\n", " 303   28.27  p1#2 calls", " 343   38.27  "];
    says(folder, &["replay", "7.json"], 0, &listed);
    says(folder, &["replay", "7.json", "--full"], 0, &[" 302   28.27  tick 0.13\n"]);
    says(folder, &["export", "7.json", "--to", "text"], 0, &["step   time  ", " 343  38.27  "]);
    says(folder, &["export", "7.json", "--to", "svg"], 0, &[">time<", ">38.27<", ">tick 0.13<"]);
    assert!(read(folder.join("7.json")).contains("\"tick 13\""));
}

/// The longest orders on the page that a command writes, each with its illegal next calls.
fn orders(args: &[&str]) -> Vec<[Vec<String>; 2]> {
    let folder = temporary();
    says(folder.path(), &[args, &["--html", "page.html"]].concat(), 0, &[]);
    let page = read(folder.path().join("page.html"));
    let data = page.split("id=\"data\">").nth(1).and_then(|rest| rest.split("</script>").next());
    let data: Value = serde_json::from_str(data.expect("the page has data")).expect("it is JSON");
    let names = |indices: &Value| {
        let indices: Vec<usize> = serde_json::from_value(indices.clone()).expect("it is a list");
        let ids = indices.into_iter().filter_map(|call| data["calls"][call]["id"].as_str());
        ids.map(str::to_owned).collect()
    };
    let orders = data["orders"].as_array().expect("it is a list").iter();
    orders.map(|order| [names(&order["calls"]), names(&order["illegal"])]).collect()
}

#[test]
fn a_page_has_the_longest_order_if_its_calls_must_be_linearizable() {
    assert_eq!(orders(&["check", "abd/hasty"]), [[["p0#0"], ["p1#0"]]]);
    assert_eq!(orders(&["check", "pram/gives-up"]).len(), 0);
    // The order has more than the calls that contradict each other.
    let [[order, illegal]] = &orders(&["replay", "abd/hasty", "--seed", "7"])[..] else {
        panic!("a register has one order")
    };
    assert!(order.len() > 10 && order.contains(&"p0#0".to_owned()), "{order:?}");
    assert_eq!(illegal, &["p1#2"]);
}
