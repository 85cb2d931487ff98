//! No field and no client of a history of events is dropped without a word.

use seedbed_judge::history::import::{Format, read};
use seedbed_judge::object::Kv;

use crate::common::{Recording, edn, json};

/// Calls in JSON, all on one key.
fn keyed(calls: &str) -> String {
    json(calls).replace('{', "{\"key\":\"x\",")
}

#[test]
fn each_field_of_an_event_without_a_role_is_named_once() {
    for (object, text, name) in [
        ("kv", keyed(r#"0 put nil,"arg":"a"; 1 get"#), "`arg`"),
        ("kv", keyed(r#"0 put nil,"data":"a"; 1 get"#), "`data`"),
        ("kv", keyed(r#"0 put "a"; 1 get -> nil,"body":"a""#), "`body`"),
        ("mutex", json(r#"0 acquire; 1 acquire -> nil,"acquired":false"#), "`acquired`"),
        ("register", json(r#"0 write 5,"reg":"a"; 1 read nil,"reg":"b""#), "`reg`"),
        ("register", edn("0 write 5 :reg :a; 1 read nil :reg :b"), "`reg`"),
        ("register", edn("0 write 5; 1 read -> nil \"body\" 5"), "`body`"),
        ("register", json(r#"0 write 1; 1 read -> 1,"response":2"#), "`response`"),
        ("counter", json("0 add 5; 1 read -> 5").replacen("value", "delta", 2), "`delta`"),
    ] {
        let said = Recording::of(&text).says(object);
        assert!(said.matches(name).count() == 1 && said.contains("Warning"), "{said}");
    }
    Recording::of(&edn("0 write 1 :host 1; 1 read -> 1"))
        .assert_says("register", &["field `host` has no role", "line 1", "!Warning"]);
}

#[test]
fn the_usual_fields_of_jepsen_are_not_named() {
    let calls = "0 write 1 :node \"n1\" :debug {:a 1}; 1 write 2 -> ?2 :error :timeout \
                 :exception {:via []}; :nemesis start -> ?nil :clock-offsets {}; \
                 2 read nil :final? true -> 1";
    let notes = Recording::of(&edn(calls)).judged("register").notes;
    assert!(notes.is_empty(), "{notes:?}");
}

#[test]
fn a_named_client_without_an_invocation_is_no_nemesis() {
    let with = |process: &str, kind: &str, f: &str| {
        let event = format!("{{'process':'{process}','type':'{kind}','f':'{f}','key':'x'}}\n");
        keyed(r#"0 put "a"; 0 get -> "a""#) + &event.replace('\'', "\"")
    };
    for (kind, f) in [("ok", "lookup"), ("fail", "lookup"), ("info", "put"), ("info", "delete")] {
        let text = with("ann", kind, f);
        Recording::of(&text).assert_says("kv", &["refused: history:5", "is \"ann\""]);
        assert_eq!(read::<Kv>(text.as_bytes(), Format::JsonLines).unwrap_err().line, 5);
    }
    for (process, kind, f) in
        [("nemesis", "info", "put"), ("nemesis", "ok", "bump"), ("chaos", "ok", "kill")]
    {
        let text = with(process, kind, f);
        Recording::of(&text).assert_says("kv", &["2 calls", ": holds", "!Warning"]);
        assert!(read::<Kv>(text.as_bytes(), Format::JsonLines).is_ok());
    }
    Recording::of(&with("ann", "info", "store"))
        .assert_says("kv", &[": holds", "`store` of \"ann\" is taken for a fault"]);
}

#[test]
fn a_record_with_a_type_is_no_event() {
    let text = r#"{"client":1,"op":"write","value":1,"type":"ok","start":1,"end":2}
        {"client":2,"op":"read","result":null,"type":"ok","start":3,"end":4}"#;
    for text in [text.to_owned(), text.replace("client", "process").replace("\"op", "\"f")] {
        Recording::of(&text).assert_says("register", &[": violated", "!Warning"]);
        for kind in ["fail", "info"] {
            Recording::of(&text.replacen("ok", kind, 1))
                .assert_says("register", &[": holds", &format!("have {kind} in `type`")]);
        }
    }
    Recording::of(&text.replace("start", "at"))
        .assert_says("register", &["missing field `process`", "`--fields call=NAME,return=NAME`"]);
    let fault = "{\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"bump\",\"start\":1}\n";
    Recording::of(&(fault.to_owned() + &json("0 write 1; 1 read")))
        .assert_says("register", &["2 calls", ": violated"]);
    Recording::of(r#"{"process":0,"type":"ok","f":"txn","value":[["r",1,5]],"start":1,"end":2}"#)
        .models("serializable")
        .assert_says("rw-register", &[": violated"]);
}
