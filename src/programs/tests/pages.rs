//! What the page and the listing of a failure show.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        a_heading_says_what_went_wrong,
        the_card_of_a_service_has_what_its_responses_show,
        a_long_run_hides_no_fault_and_no_cited_call,
        a_listing_has_each_call_of_a_shrunk_run_and_few_heartbeats,
        routine_logging_is_folded,
    ]
}

/// The data of the page of a test that is not shrunk, and what the test prints.
fn page(workload: &str, options: &str, bug: &str, status: i32) -> (Value, String) {
    let folder = Folder::new();
    let options = format!("{options} --max-steps 0 --repeat 1 --html page.html");
    let printed = folder.expect(&test_of(workload, &options, bug), status, "page.html");
    (data_of(&folder.read("page.html")), printed)
}

fn data_of(page: &str) -> Value {
    let data = page.split("id=\"data\">").nth(1).and_then(|rest| rest.split("</script>").next());
    serde_json::from_str(data.unwrap()).unwrap()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn a_heading_says_what_went_wrong() {
    let alone = "--node-count 1 --time-limit 2 --rate 10 --seeds 0..3";
    let one_log = &format!("{alone} --key-count 1");
    let several = &format!("{SMALL} --seeds 0..3");
    let cut = &format!("{several} --nemesis partition");
    let copies = &format!("{several} --nemesis duplication");
    for (workload, options, bug, headline) in [
        ("echo", alone, "mumbles", "A response did not echo its request"),
        ("echo", alone, "gets-stuck", "A request got no response"),
        ("echo", alone, "exits", "A node's process ended"),
        ("g-set", alone, "adds-field-to-read", "A node wrote a malformed message"),
        ("unique-ids", alone, "gets-stuck", "A node stopped answering"),
        ("unique-ids", several, "local", "Two calls got the same id"),
        ("broadcast", alone, "drops-zero", "A broadcast message was lost"),
        ("g-set", alone, "drops-zero", "An add was lost"),
        ("g-set", alone, "invents", "A read returned an element that nobody had added"),
        ("g-set", cut, "sends-once", "An added element is missing from the final reads of some"),
        ("g-counter", alone, "ignores-adds", "An add was lost"),
        ("g-counter", copies, "counts-copies", "A read counted more than had been added"),
        ("pn-counter", alone, "ignores-adds", "A read did not return the sum of the adds"),
        ("lin-kv", alone, "invents", "A read returned a value that nobody had written"),
        ("lin-kv", several, "seq-kv", "A read returned a stale value"),
        ("lin-kv", alone, "never-compares", "A compare-and-set succeeded on a"),
        ("kafka", several, "local", "Two messages got the same offset"),
        ("kafka", one_log, "invents", "A poll returned a message that nobody had sent"),
        ("kafka", alone, "polls-nothing", "A sent message was lost"),
        ("txn-list-append", several, "local", "Two reads of a list disagree about its order"),
    ] {
        let (page, printed) = page(workload, options, bug, 1);
        let found = page["violation"]["headline"].as_str().unwrap_or_default();
        assert!(found.starts_with(headline), "{workload} with {bug}: {found}\n{printed}");
    }
}

/// Each value that `lin-kv` returns is the one on its card.
fn the_card_of_a_service_has_what_its_responses_show() {
    let options = "--node-count 1 --time-limit 2 --rate 20 --key-count 1 --seeds 0";
    let (page, _) = page("lin-kv", &format!("{options} --max-writes-per-key 99"), "none", 0);
    let mut shown = Value::Null;
    let mut reads = 0;
    let mut labels = Vec::new();
    for (index, step) in list(&page["steps"]).iter().enumerate() {
        for update in list(&step["updates"]) {
            for field in list(&update["fields"]) {
                labels.push(json!([update["node"], field[0]]));
                if update["node"] == 1 {
                    shown = field[1].clone();
                }
            }
        }
        let sent = list(&page["messages"]).iter().find(|message| message["sent"] == index);
        if step["node"] == 1
            && let Some(text) = sent.and_then(|it| it["text"].as_str())
            && let Some((_, value)) = text.split_once("value: ")
        {
            assert_eq!(shown, value.trim_end_matches('}'), "step {index}");
            reads += 1;
        }
    }
    assert!(reads > 3, "{reads}");
    for label in [json!([1, "key 0"]), json!([0, "last received"]), json!([0, "last stderr"])] {
        assert!(labels.contains(&label), "{label}");
    }
}

fn a_long_run_hides_no_fault_and_no_cited_call() {
    let options = "--node-count 3 --time-limit 4 --rate 20 --nemesis partition --seeds 0";
    let (page, printed) = page("lin-kv", options, "seq-kv", 1);
    assert!(printed.contains("steps, which `--full` lists"), "{printed}");
    let steps = list(&page["steps"]);
    assert!(steps.iter().all(|step| step["matters"] == true));
    let kept = steps.iter().filter(|step| step["kind"] == "fault" || step["decisive"] == true);
    let numbers = Vec::from_iter(kept.map(|step| step["number"].as_u64().unwrap() as usize));
    assert!(numbers[0] + 100 < steps.len(), "{numbers:?}");
    let mut illegal = list(&page["orders"]).iter().flat_map(|order| list(&order["illegal"]));
    let call = |index: &Value| &page["calls"][index.as_u64().unwrap() as usize];
    assert!(illegal.any(|index| call(index)["outcome"] == "ok"), "{}", page["orders"]);
    for number in numbers {
        assert!(printed.contains(&format!("\n{number:>4} ")), "no step {number}: {printed}");
    }
}

fn a_listing_has_each_call_of_a_shrunk_run_and_few_heartbeats() {
    let folder = Folder::new();
    let node = format!("exec {} node g-counter ignores-adds", folder.path("self").display());
    folder.write("node.sh", &format!("while sleep 0.08; do echo beat >&2; done &\n{node}"));
    let test = "test -w g-counter --node-count 1 --time-limit 1 --seeds 0 --repeat 1 sh node.sh";
    let printed = folder.expect(test, 1, "calls add");
    assert!(printed.contains("calls read") && printed.contains("steps, which `--full` lists"));
    assert!((1..10).contains(&printed.matches("stderr: beat").count()), "{printed}");
}

/// How libraries in Go, Rust, Ruby, Python and JavaScript log a request and its response.
const ROUTINE: &str = r#"2023/11/14 22:13:20 Received {c0 n0 {"msg_id":1,"type":"generate"}}
[2023-11-14T22:13:20.1Z INFO  node::runtime] Sent {"dest":"c0","body":{"type":"error","code":11}}
Received {:id=>77, :src=>"c0", :dest=>"n0", :body=>{:msg_id=>1, :type=>"generate"}}
2023-11-14 22:13:20.005591 Sent
{'body': {'code': 11,
          'type': 'error'},
 'dest': 'c0'}
Sending {
  body: { type: 'error', code: 11, in_reply_to: 1 }
}
"#;

const OWN: [&str; 7] = [
    r#"dropping {"msg_id":1,"type":"generate"}"#,
    r#"Received {"msg_id":1,"type":"generate"} twice"#,
    r#"Sent {"type":"error","code":12}"#,
    "Exception while handling",
    r#"{"msg_id":1,"type":"generate"}"#,
    "    at handle (node.js:12)",
    "Sent",
];

fn routine_logging_is_folded() {
    const NODE: &str = r#"
        reply() { echo '{"src":"n0","dest":"'$1'","body":{"in_reply_to":1,'$2'}}'; }
        read -r init; echo "Got $init" >&2; echo Node n0 initialized >&2
        reply c1 '"type":"init_ok"'
        read -r request; cat "$1" >&2; reply c0 '"type":"error","code":11'; exit 1"#;
    let folder = Folder::new();
    folder.write("node.sh", NODE);
    folder.write("log", &format!("{ROUTINE}{}\n{ROUTINE}", OWN.join("\n")));
    let test = "test -w unique-ids --node-count 1 --seeds 0 --max-steps 0 --save run.json";
    let printed =
        folder.expect(&format!("{test} sh node.sh log"), 1, "22 lines of routine logging");
    let logged = |listing: &str| {
        Vec::from_iter(
            listing.lines().filter_map(|line| Some(line.split_once("stderr: ")?.1.to_owned())),
        )
    };
    assert_eq!(logged(&printed), OWN);
    let full = folder.expect("replay run.json --full", 3, "Node n0 initialized");
    assert_eq!(logged(&full).len(), 22 + OWN.len());

    let page = data_of(&folder.read("run.html"));
    let remarks = list(&page["steps"]).iter().flat_map(|step| list(&step["remarks"]));
    assert_eq!(logged(&Vec::from_iter(remarks.filter_map(Value::as_str)).join("\n")), OWN);
    let last = &page["steps"][2];
    assert!(list(&last["updates"][0]["fields"]).contains(&json!(["last stderr", "Sent"])));
    let seconds = folder.json("run.json")["run"]["steps"][1]["time"].as_f64().unwrap() / 1e6;
    assert_eq!(last["text"], format!("c0#1 calls generate at n0 ({seconds:.3} s)"));
    assert_eq!(page["timed"], false, "the page has no ticks");
}
