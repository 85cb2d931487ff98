//! No status hides a lost write: it is understood, or the history has no verdict.

use std::fs;

use crate::advice::records;
use crate::common::{Recording, edn, json};

/// What recorders write for a missing key, and seedbed understands.
const MISSING: [&str; 12] = [
    "MISS",
    "cache miss",
    "NOT_FOUND",
    "NotFound",
    "404 Not Found",
    "ErrNotFound",
    "NotFoundException",
    "missing",
    "absent",
    "ENOENT",
    "KeyError",
    "key does not exist",
];

/// What may mean a missing key.
const ABSENT: [&str; 5] =
    ["404", "410", "no rows in result set", "error: unknown key", "x not found in bucket"];

const UNCLEAR: [&str; 5] = ["NX", "END", "7", "ErrGone", "void"];

/// What ends a call without a result.
const FAILED: [&str; 8] = [
    "timeout",
    "ERROR",
    "503",
    "not leader",
    "host not found",
    "connection to 10.0.0.1:54041 reset",
    "permission check timed out",
    "eof",
];

/// A table of calls on one key. Each row has the cells `f,value,result`, and those of `further`.
fn table(further: &str, rows: &[&str]) -> Recording {
    let row = |(n, cells): (usize, &&str)| format!("0,{},{},x,{cells}\n", 2 * n + 1, 2 * n + 2);
    let rows = String::from_iter(rows.iter().enumerate().map(row));
    Recording::of(&format!("process,call,return,key,f,value,result,{further}\n{rows}"))
}

/// A write, a read that finds it, and a read with a status or an error.
fn lost_write(field: &str, status: &str) -> [Recording; 2] {
    let ok = if field == "error" { "" } else { "OK" };
    let rows = [format!("put,a,,{ok}"), format!("get,,a,{ok}"), format!("get,,,{status}")];
    let in_json = [
        format!("'op':'put','key':'x','value':'a','{field}':'{ok}'"),
        format!("'op':'get','key':'x','result':'a','{field}':'{ok}'"),
        format!("'op':'get','key':'x','{field}':'{status}'"),
    ];
    [table(field, &rows.each_ref().map(|it| &**it)), records(&in_json.each_ref().map(|it| &**it))]
}

#[track_caller]
fn assert_status(history: &Recording, object: &str, expected: u8) {
    let judged = history.judged(object);
    assert_eq!(judged.exit_status(), expected, "{judged}");
}

#[test]
fn a_miss_after_a_write_is_a_violation() {
    let text = "process,call,return,f,key,value,status\n0,1,2,put,x,a,OK\n1,3,4,get,x,a,OK\n\
        1,5,6,get,x,,MISS\n";
    Recording::of(text).assert_says("kv", &[": violated", "!Warning"]);
    table("status", &["get,,,MISS", "put,a,,OK", "get,,a,HIT"])
        .assert_says("kv", &[": holds", "!Warning"]);
}

#[test]
fn a_record_holds_only_if_its_status_is_known_to_have_no_result() {
    for (statuses, expected) in [(&MISSING[..], 1), (&ABSENT, 3), (&UNCLEAR, 3), (&FAILED, 0)] {
        for status in statuses {
            for field in ["status", "error"] {
                lost_write(field, status).iter().for_each(|it| assert_status(it, "kv", expected));
            }
        }
    }
}

#[test]
fn a_declaration_gives_a_verdict() {
    for field in ["status", "error"] {
        for (role, expected) in [("missing", 1), ("unknown", 0)] {
            for history in lost_write(field, "NX") {
                let option = format!("`--fields ROLE={field}:NX`");
                history.assert_says("kv", &[": unknown", &option, "!--budget"]);
                assert_status(&history.fields(&format!("{role}={field}:NX")), "kv", expected);
            }
        }
    }
    for (status, expected) in [("NX", 0), ("no such row", 3), ("MISS", 1)] {
        let [history, _] = lost_write("error", status);
        assert_status(&history.fields("unknown=error"), "kv", expected);
    }
}

#[test]
fn all_fields_of_a_record_count() {
    for (last, expected) in [
        ("get,,,false,,", 3),
        ("get,,,false,,timeout", 0),
        ("get,,,false,,not found", 1),
        ("get,,,,ERROR,not found", 3),
        ("get,,,,NX,timeout", 0),
        ("get,,a,,MISS,", 3),
    ] {
        let history = table("ok,status,error", &["put,a,,,,", "get,,a,,,", last]);
        assert_status(&history, "kv", expected);
    }
    for (fields, expected) in [("missing=ok:false", 1), ("unknown=ok:false", 0)] {
        let history = table("ok", &["put,a,,true", "get,,a,true", "get,,,false"]);
        assert_status(&history.fields(fields), "kv", expected);
    }
}

#[test]
fn an_update_with_an_unknown_status_may_be_the_lost_write() {
    for (update, expected) in [
        ("put,b,,CREATED,", 3),
        ("put,b,CREATED,,", 3),
        ("put,b,,timeout,", 0),
        ("put,b,,,disk full", 0),
        ("delete,,,NOT_FOUND,", 3),
        ("cas,\"[\"\"a\"\",\"\"b\"\"]\",,,key not found", 3),
    ] {
        let history = table("status,error", &["put,a,OK,,", update, "get,,a,,"]);
        assert_status(&history, "kv", expected);
    }
}

#[test]
fn an_unclear_status_leaves_violations_and_no_pass_in_any_output() {
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("page.html");
    let rows = ["put,a,,OK", "put,b,,OK", "get,,a,OK", "get,,,NX"];
    table("status", &rows).assert_says("kv", &["linearizable: violated"]);
    let [history, _] = lost_write("status", "NX");
    let mut history = history.models("all");
    history.request.options.outputs.html = Some(page.clone());
    let (judged, coverage) = history.request.clone().judge_with_coverage("kv").unwrap();
    assert!(coverage.is_empty() && judged.order.is_none(), "{judged}");
    let report = serde_json::to_string(&judged).unwrap();
    assert!(!report.contains("\"holds\"") && report.contains("\"strongest\":[]"), "{report}");
    assert!(fs::read_to_string(page).unwrap().contains("linearizable: unknown"));
}

/// A write, a read that finds it, and a read whose last event has a type and a further field, in
/// each format of events.
fn lost_write_in_events(kind: &str, field: &str, status: &str) -> Vec<Recording> {
    let calls = "0 write 1; 0 read -> 1; 0 read";
    let without_last = |text: String| text[..=text.trim_end().rfind('\n').unwrap()].to_owned();
    let pairs = "0 write [7 1]; 0 read [7 nil] -> [7 1]; 0 read [7 nil]";
    let last = format!(":process 0 :type :{kind} :f :read :{field} \"{status}\"");
    let mut texts = vec![
        format!("{}{{{last} :value nil}}", without_last(edn(calls))),
        format!("{}{{{last} :value [7 nil]}}", without_last(edn(pairs))),
        format!(
            r#"{}{{"process":0,"type":"{kind}","f":"read","{field}":"{status}"}}"#,
            without_last(json(calls))
        ),
        format!(
            "process,type,f,value,{field}\n0,invoke,write,1,\n0,ok,write,1,\n0,invoke,read,,\n\
             0,ok,read,1,\n0,invoke,read,,\n0,{kind},read,,{status}\n"
        ),
    ];
    if field == "error" {
        texts.push(format!(
            "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1\n\
             0 :invoke :read nil\n0 :{kind} :read nil\t{status}\n"
        ));
    }
    texts.iter().map(|text| Recording::of(text)).collect()
}

#[test]
fn an_event_that_says_that_the_key_is_missing_has_found_nothing() {
    for (kind, field, statuses, expected) in [
        ("fail", "error", &MISSING[..], 1),
        ("info", "status", &MISSING[..2], 1),
        ("ok", "status", &["MISS", "404"], 1),
        ("fail", "error", &ABSENT, 3),
        ("fail", "status", &UNCLEAR, 3),
        ("fail", "error", &["nil", "(nil)", "None", "NX", "END", "204", "20"], 3),
        ("fail", "error", &UNCLEAR[2..], 0),
        ("fail", "reason", &["NOT_FOUND", "404", "nil"], 3),
        ("fail", "key_found", &["false"], 3),
        ("fail", "timeout", &["410"], 0),
        ("fail", "reason", &FAILED, 0),
        ("fail", "result", &["MISS"], 3),
        ("fail", "found", &["false"], 3),
        ("info", "missing", &["true"], 3),
        ("info", "missing", &["false"], 0),
        ("fail", "status", &FAILED, 0),
    ] {
        for status in statuses {
            for history in lost_write_in_events(kind, field, status) {
                assert_status(&history, "register", expected);
            }
        }
    }
}

#[test]
fn a_failed_read_may_have_a_structured_error_or_default_fields() {
    let calls = json("0 write 1; 0 read");
    let before = &calls[..=calls.trim_end().rfind('\n').unwrap()];
    for (fields, expected) in [
        (r#""error":[20,"x"]"#, 3),
        (r#""error":{"code":20}"#, 3),
        (r#""value":404"#, 3),
        (r#""reason":"NOT_FOUND","message":"answered by the leader""#, 3),
        (r#""found":false,"timeout":500"#, 3),
        (r#""not_exists":true"#, 3),
        (r#""not_exists":false"#, 0),
        (r#""error":"timeout","found":false"#, 0),
        (r#""error":"timeout","message":"no answer after 410 ms""#, 0),
    ] {
        let text = format!(r#"{before}{{"process":0,"type":"fail","f":"read",{fields}}}"#);
        let history = format!("{text}\n{}", json("1 read -> 1"));
        assert_status(&Recording::of(&history), "register", expected);
    }
}

#[test]
fn a_failure_for_a_missing_key_is_right_before_the_first_write() {
    for (calls, expected) in [
        ("0 read -> !:not-found; 0 cas [1 2] -> !:not-found; 0 write 1; 0 read -> 1", 0),
        ("0 cas [nil 2] -> !:not-found; 0 write 1; 0 read -> 1", 0),
        ("0 write 1; 0 read -> 1; 0 read -> ![:key-does-not-exist \"no such key\"]", 1),
        ("0 write 1; 0 read -> 1; 0 cas [1 2] -> !:not-found", 1),
    ] {
        assert_status(&Recording::of(&edn(calls)), "cas-register", expected);
    }
    let pairs = "0 write [7 1]; 0 read [7 nil] -> [7 1]; 0 read [7 nil] -> !:not-found";
    assert_status(&Recording::of(&edn(pairs)), "kv", 1);
    Recording::of(&edn("0 read -> {0 5}; 0 read -> {0 5}; 0 read -> !:not-found"))
        .assert_says("bank", &[": unknown", "the missing key of the `read` on line 6"]);
}
