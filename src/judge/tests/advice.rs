//! The reader of a history does not guess. Each test follows the advice that it is given.

use seedbed_judge::history::Value;
use seedbed_judge::history::import::{Format, read};
use seedbed_judge::object::{Kv, Register};

use crate::common::{Recording, edn, json};

/// One record for each text of fields, one after the other. `'` stands for `"`.
pub fn records(calls: &[&str]) -> Recording {
    let record = |(n, fields): (usize, &&str)| {
        format!("{{'client':{n},'start':{},'end':{},{fields}}}\n", 2 * n + 1, 2 * n + 2)
    };
    Recording::of(&String::from_iter(calls.iter().enumerate().map(record)).replace('\'', "\""))
}

/// Checks that the output for `recording` advises `--fields` with `fields`, and returns the
/// recording with this option.
#[track_caller]
pub fn advised(recording: Recording, object: &str, fields: &str) -> Recording {
    recording.assert_says(object, &[&format!("`--fields {fields}`")]);
    recording.fields(fields)
}

const PUT: &str = "'op':'put','key':'k','value':'a'";
const GET: &str = "'op':'get','key':'k'";
const WRITE: &str = "'op':'write','value':5";
const READ: &str = "'op':'read','result':5";

#[test]
fn an_argument_under_another_name_is_never_nil() {
    let lost = records(&["'op':'put','key':'k','arg':'a'", &format!("{GET},'result':null")]);
    lost.assert_says("kv", &["refused: history:1"]);
    advised(lost, "kv", "value=arg").assert_says("kv", &[": violated", "!Warning"]);
    for (cas, fields) in [("'expect':5,'value':6", "from=expect"), ("'from':5,'next':6", "to=next")]
    {
        let swap = records(&[WRITE, &format!("'op':'cas',{cas},'ok':true")]);
        advised(swap, "cas-register", fields).assert_says("cas-register", &[": holds", "!Warning"]);
    }
    let counter = records(&["'op':'add','delta':5", READ]);
    advised(counter, "counter", "value=delta").assert_says("counter", &[": holds", "!Warning"]);
    let deleted = [PUT, "'op':'put','key':'k','value':null", "'op':'get','key':'k','result':null"];
    records(&deleted).assert_says("kv", &[": holds", "!Warning"]);
}

#[test]
fn an_event_without_a_value_deletes_nothing() {
    let calls = "0 put \"a\"; 1 get";
    let in_json = json(calls).replace('{', "{\"key\":1,");
    for text in [in_json, edn(calls).replace('{', "{:key 1 ")] {
        let renamed = Recording::of(&text.replacen("value", "arg", 2));
        renamed.assert_says("kv", &["refused: history:1", "only `arg`", "into `value`"]);
        Recording::of(&text).assert_says("kv", &[": violated"]);
    }
    Recording::of(&json("0 add 5; 1 read -> 5").replacen("value", "delta", 2))
        .assert_says("counter", &["Warning: a `add` has no `value`, only `delta`"]);
}

#[test]
fn each_field_without_a_role_is_named_once() {
    let keyed = records(&[&format!("{WRITE},'host':1"), "'op':'read','result':null,'host':2"]);
    assert_eq!(keyed.says("register").matches("`host`").count(), 1);
    keyed.assert_says("register", &[": violated", "`--fields ROLE=host`", "!Warning"]);
    keyed.fields("key=host").assert_says("register", &[": holds", "!`host`"]);
}

#[test]
fn a_flag_may_be_a_number_or_a_word() {
    for [yes, no] in [["1", "0"], ["'TRUE'", "'FALSE'"], ["'yes'", "'no'"]] {
        let cas = |ok| format!("'op':'cas','from':4,'to':7,'ok':{ok}");
        records(&[WRITE, &cas(no), READ]).assert_says("cas-register", &[": holds", "!Warning"]);
        records(&[WRITE, &cas(yes), READ]).assert_says("cas-register", &[": violated"]);
        records(&[PUT, &format!("{GET},'result':'a','found':{no}")])
            .assert_says("kv", &[": violated"]);
    }
    let omitted = [WRITE, "'op':'cas','from':5,'to':6,'ok':true", "'op':'cas','from':5,'to':7"];
    records(&omitted).assert_says("cas-register", &[": holds", "others have no status"]);
}

#[test]
fn advice_on_a_flag_keeps_its_meaning() {
    for (name, [yes, no]) in [("succeeded", ["true", "false"]), ("result", ["1", "0"])] {
        for (from, verdict) in [(5, ": holds"), (6, ": violated")] {
            let first = format!("'op':'cas','from':5,'to':6,'{name}':{yes}");
            let second = format!("'op':'cas','from':{from},'to':7,'{name}':{no}");
            let swaps = records(&[WRITE, &first, &second, "'op':'read','result':6"]);
            swaps.assert_says("cas-register", &[": unknown", "!unknown="]);
            advised(swaps, "cas-register", &format!("ok={name}"))
                .assert_says("cas-register", &[verdict, "!Warning"]);
        }
    }
}

#[test]
fn zero_grants_no_lock() {
    let lock = || records(&["'op':'acquire','result':1", "'op':'acquire','result':0"]);
    lock().assert_says("mutex", &[": unknown"]);
    advised(lock(), "mutex", "ok=result").assert_says("mutex", &[": holds", "!Warning"]);
    let tokens = records(&["'op':'acquire','result':0", "'op':'acquire','result':1"]);
    tokens.assert_says("fenced-mutex", &[": violated", "!Warning"]);
    for object in ["mutex", "reentrant-mutex"] {
        Recording::of(&edn("1 acquire -> 1; 2 acquire -> 0")).assert_says(object, &["line 4. If"]);
    }
    Recording::of(&edn("1 acquire -> 0")).assert_says("fenced-mutex", &[": holds", "!Warning"]);
}

#[test]
fn an_unknown_status_is_no_success() {
    for (fine, status, value, undeclared) in [
        ("200", "404", "404", ": unknown"),
        ("'ok'", "'not leader'", "not_leader", ": holds"),
        ("'OK'", "0", "0", ": unknown"),
    ] {
        let history = || {
            let found = format!("{GET},'result':'a','status':{fine}");
            records(&[
                &format!("{PUT},'status':{fine}"),
                &found,
                &format!("{GET},'status':{status}"),
            ])
        };
        history().assert_says("kv", &[undeclared, "Warning"]);
        for (role, verdict) in
            [("unknown", ": holds"), ("missing", ": violated"), ("ok", ": violated")]
        {
            advised(history(), "kv", &format!("{role}=status:{value}"))
                .assert_says("kv", &[verdict, "!Warning"]);
        }
    }
    let refused = records(&[WRITE, "'op':'cas','from':5,'to':6,'status':409", READ]);
    advised(refused.fields("f=op"), "cas-register", "f=op,refused=status:409")
        .assert_says("cas-register", &[": violated", "!Warning"]);
}

#[test]
fn advice_on_an_error_keeps_its_meaning() {
    let missing = format!("{GET},'error':'ErrNoKey'");
    for (put, verdict) in
        [(PUT.to_owned(), ": violated"), (format!("{PUT},'error':'eof'"), ": holds")]
    {
        let history = records(&[&put, &format!("{PUT},'error':'timeout'"), &missing]);
        history.assert_says("kv", &[verdict]);
        advised(history, "kv", "unknown=error").assert_says("kv", &[verdict, "!Warning"]);
    }
    let put = |result| format!("{PUT},'result':'{result}'");
    let history = records(&[&put("redirect"), &format!("{GET},'result':null")]);
    history.assert_says("kv", &["`--fields ok=result:VALUE`"]);
    history.fields("ok=result:written").assert_says("kv", &[": holds", "redirect in `result`"]);
}

#[test]
fn times_under_other_names_are_advised_together() {
    let text = r#"{"client":1,"op":"write","value":1,"start_time":1,"end_time":2}
        {"client":2,"op":"read","result":null,"start_time":3,"end_time":4}"#;
    advised(Recording::of(text), "register", "call=start_time,return=end_time")
        .assert_says("register", &[": violated", "!Warning"]);
}

#[test]
fn invented_clients_prove_no_session_guarantee() {
    let text = r#"{"worker":1,"op":"put","key":"x","value":"a","start":1,"end":4}
        {"worker":2,"op":"put","key":"y","value":"b","start":2,"end":3}
        {"worker":1,"op":"get","key":"x","result":null,"start":5,"end":8}
        {"worker":2,"op":"get","key":"y","result":null,"start":6,"end":7}"#;
    let history = |text: &str| Recording::of(text).models("read-your-writes");
    history(text).assert_says("kv", &[": not applicable"]);
    advised(history(text), "kv", "process=worker").assert_says("kv", &[": violated"]);
    Recording::of(text).assert_says("kv", &["linearizable: violated"]);
    let overlapping = text.replace("\"worker\"", "\"client\":0,\"n\"");
    history(&overlapping).assert_says("kv", &[": not applicable", "overlap"]);
    let locks = r#"{"op":"acquire","start":1,"end":2} {"op":"acquire","start":3,"end":4}"#;
    Recording::of(locks).assert_says("reentrant-mutex", &[": not applicable"]);
    Recording::of(locks).assert_says("mutex", &[": violated"]);
    let (first, second) = locks.split_once(' ').unwrap();
    Recording::of_files(&[("a", first), ("b", second)])
        .assert_says("reentrant-mutex", &[": violated"]);
}

#[test]
fn a_named_client_with_an_unknown_operation_is_no_nemesis() {
    let calls = r#""writer" write 1; "nemesis" bump 1; "reader" lookup -> 2"#;
    for text in [edn(calls), json(calls)] {
        let mut history = Recording::of(&text);
        history
            .assert_says("register", &["refused: history:5", "no operation lookup", "`--rename`"]);
        history.request.rename = vec![("lookup".to_owned(), "read".to_owned())];
        history.assert_says("register", &["2 calls", ": violated"]);
    }
    Recording::of(&edn("0 write 1; :reader lookup -> 2")).assert_says("register", &["refused"]);
}

#[test]
fn a_successful_call_may_return_true() {
    let calls = "0 write 1 -> true; 0 cas [1,2] -> true; 1 cas [1,3] -> false";
    Recording::of(&json(calls)).assert_says("cas-register", &[": holds", "!Warning"]);
    let keyed = |calls: &str| Recording::of(&json(calls).replace('{', "{\"key\":1,"));
    keyed(calls).assert_says("kv", &[": holds"]);
    keyed(&calls.replace("false", "true")).assert_says("kv", &[": violated"]);
}

#[test]
fn batches_and_exhausting_drains_are_refused_with_that_cause() {
    for object in ["queue", "unordered-queue"] {
        let says = |calls, text| Recording::of(&edn(calls)).assert_says(object, &[text]);
        says("0 enqueue 1; 0 enqueue 2; 1 dequeue -> [1 2]", ":6: this dequeue returns a batch");
        says("0 enqueue 1; 0 enqueue 2; 1 dequeue -> 1; 2 dequeue -> 2", ": holds");
        says("0 enqueue [1 2]; 1 dequeue -> [1 2]", ": holds");
        says("0 enqueue [1 2]; 1 dequeue -> [1 3]", ": violated");
        says("1 dequeue -> :exhausted", "record nil for an empty queue");
    }
    let drain = edn("1 drain -> :exhausted");
    let (begin, end) = drain.split_once('\n').unwrap();
    let dequeue = edn("1 dequeue -> 1");
    for inner in ["", &dequeue, dequeue.split_once('\n').unwrap().1] {
        Recording::of(&format!("{}{begin}\n{inner}{end}", edn("0 enqueue 1")))
            .assert_says("unordered-queue", &["refused", "returns :exhausted"]);
    }
    Recording::of(&edn("0 enqueue 1; 1 drain -> [1]")).assert_says("unordered-queue", &[": holds"]);
}

#[test]
fn a_polled_send_commits_its_whole_transaction() {
    let sends = "0 txn [[:send :a 1] [:send :b 2]] -> ?nil";
    for (polls, verdict) in [
        (&["{:a [[0 1]] :b []}"][..], ": violated"),
        (&["{:a [[0 1]]}", "{}"], ": violated"),
        (&["{:a [[0 1]]}"], ": not applicable"),
        (&["{:a [[0 1]] :b [[0 2]]}"], ": holds"),
    ] {
        let polls = polls.iter().map(|poll| format!("; 1 poll [[:poll]] -> [[:poll {poll}]]"));
        let history = Recording::of(&edn(&format!("{sends}{}", String::from_iter(polls))));
        history.models("eventual").assert_says("kafka", &[verdict]);
    }
}

#[test]
fn a_flag_for_unknown_outcomes_may_say_no() {
    let history =
        |flag| records(&[&format!("{WRITE},'unknown':'{flag}'"), "'op':'read','result':null"]);
    history("no").assert_says("register", &[": violated"]);
    history("yes").assert_says("register", &[": holds"]);
}

#[test]
fn advice_on_the_type_of_a_record_names_its_value() {
    let stale = "'op':'read','result':null,'type':'response'";
    let calls =
        [&format!("{WRITE},'type':'response'"), &format!("{WRITE},'type':'timeout'"), stale];
    advised(records(&calls), "register", "unknown=type:timeout")
        .assert_says("register", &[": violated", "!Warning"]);
}

#[test]
fn a_response_that_denies_an_attempt_is_no_success() {
    for denial in ["'False'", "0"] {
        let second = format!("'op':'acquire','ok':true,'result':{denial}");
        records(&["'op':'acquire','ok':true", &second])
            .assert_says("mutex", &[": unknown", "Warning"]);
    }
}

/// A lost put of the key 1 in EDN and in JSON, after events of process 2 with these types. They
/// have the function `f` and the key, but no value.
fn lost_put_after(f: &str, types: &[&str]) -> [(String, Format); 2] {
    let calls = "0 put \"a\"; 1 get";
    let in_edn = types.iter().map(|kind| format!("{{:process 2 :type :{kind} :f :{f}}}\n"));
    let in_edn = String::from_iter(in_edn) + &edn(calls);
    let in_json =
        types.iter().map(|kind| format!("{{\"process\":2,\"type\":\"{kind}\",\"f\":\"{f}\"}}\n"));
    let in_json = String::from_iter(in_json) + &json(calls);
    [
        (in_edn.replace('{', "{:key 1 "), Format::JepsenEdn),
        (in_json.replace('{', "{\"key\":1,"), Format::JsonLines),
    ]
}

#[test]
fn an_event_without_a_value_deletes_nothing_whatever_its_outcome() {
    for f in ["put", "write", "append"] {
        for types in [&["invoke"][..], &["invoke", "info"], &["invoke", "ok"]] {
            for (text, format) in lost_put_after(f, types) {
                Recording::of(&text).assert_says("kv", &["refused: history:1", "no `value`"]);
                assert_eq!(read::<Kv>(text.as_bytes(), format).unwrap_err().line, 1);
            }
        }
        for (text, _) in lost_put_after(f, &["invoke", "fail"]) {
            Recording::of(&text).assert_says("kv", &[": violated", "!Warning"]);
        }
    }
    let [(pending, _), _] = lost_put_after("write", &["invoke"]);
    for (end, verdict) in [
        ("", "refused"),
        (":value :timed-out", "refused"),
        (":value \"timeout\"", "refused"),
        (":value \"b\"", ": violated"),
    ] {
        Recording::of(&format!("{pending}{{:process 2 :type :info :f :write {end}}}"))
            .assert_says("kv", &[verdict]);
    }
    Recording::of(&pending.replacen(":write", ":write :value nil", 1))
        .assert_says("kv", &[": holds", "!Warning"]);
    let with_later = |text| Recording::of_files(&[("a", &pending), ("b", text)]);
    with_later("{:process 3 :type :invoke :f :get :key 1}").assert_says("kv", &["refused: a:1"]);
    with_later("{:process 2 :type :fail :f :write}").assert_says("kv", &[": violated"]);
}

#[test]
fn a_pending_write_of_a_register_without_a_value_is_named() {
    for (fields, warning) in [("", "taken to write nil"), (",\"arg\":2", "only `arg`")] {
        let pending = format!("{{\"process\":2,\"type\":\"invoke\",\"f\":\"write\"{fields}}}\n");
        let text = pending + &json("0 write 1; 1 read");
        Recording::of(&text).assert_says("register", &[warning, "line 1."]);
        assert!(read::<Register<Value>>(text.as_bytes(), Format::JsonLines).is_ok());
    }
}

#[test]
fn a_skipped_write_needs_no_value() {
    for types in [&["invoke"][..], &["invoke", "info"], &["invoke", "ok"]] {
        for (text, _) in lost_put_after("write", types) {
            let mut history = Recording::of(&text);
            history.request.skip = vec!["write".to_owned()];
            history.assert_says("kv", &["2 calls", ": violated", "!Warning"]);
        }
    }
    // The look at the first timestamps goes past the skipped call, and finds the fraction.
    let [(text, _), _] = lost_put_after("write", &["invoke", "ok"]);
    let times = ["1", "2", "3.5", "4", "5", "6"];
    let timed = |(line, time): (&str, &str)| line.replace('}', &format!(" :time {time}}}\n"));
    let mut history = Recording::of(&String::from_iter(text.lines().zip(times).map(timed)));
    history.request.skip = vec!["write".to_owned()];
    history.assert_says("kv", &[": violated"]);
}

#[test]
fn a_record_without_a_value_deletes_nothing_whatever_its_outcome() {
    let lost = format!("{GET},'result':null");
    let timed_out = |value| format!("'op':'put','key':'k','error':'timeout'{value}");
    records(&[PUT, &timed_out(""), &lost]).assert_says("kv", &["refused: history:2"]);
    records(&[PUT, &timed_out(",'value':null"), &lost])
        .assert_says("kv", &[": holds", "has the `value` null"]);
    for (put, verdict) in [
        (",3,", "refused: history:3"),
        (",3,4", "refused: history:3"),
        ("null,3,", "has the `value` null"),
        ("null,3,4", ": holds"),
        ("b,3,", ": violated"),
    ] {
        let table = format!("client,op,key,value,start,end\n1,put,k,a,1,2\n2,put,k,{put}\n");
        Recording::of(&(table + "3,get,k,,5,6\n"))
            .fields("result=value")
            .assert_says("kv", &[verdict]);
    }
}

#[test]
fn a_stream_takes_no_named_client_for_a_nemesis() {
    for (call, is_refused) in [
        (r#""reader" lookup -> 2"#, true),
        (r#""reader" read -> 2"#, true),
        (r#""nemesis" bump 1"#, false),
        (r#""nemesis-2" bump 1"#, false),
        (r#""chaos" start-partition"#, false),
    ] {
        let calls = format!("0 write 1; {call}; 1 read -> 1");
        let log = [":process ", ":type ", ":f ", ":value ", "{", "}"];
        let log = log.iter().fold(edn(&calls), |text, word| text.replace(word, ""));
        for (text, format) in [
            (edn(&calls), Format::JepsenEdn),
            (json(&calls), Format::JsonLines),
            (log, Format::JepsenLog),
        ] {
            let history = read::<Register<Value>>(text.as_bytes(), format);
            let calls = history.map(|history| history.calls().len()).map_err(|fault| fault.line);
            assert_eq!(calls, if is_refused { Err(3) } else { Ok(2) }, "{text}");
        }
    }
}

#[test]
fn a_number_that_is_taken_for_a_grant_is_named() {
    let statuses = || records(&["'op':'acquire','result':200", "'op':'acquire','result':409"]);
    statuses().assert_says("mutex", &[": violated", "for a grant", "`--fields ok=result:VALUE`"]);
    statuses().assert_says("fenced-mutex", &["!Warning"]);
    advised(statuses().fields("ok=result:200"), "mutex", "ok=result:200,refused=result:409")
        .assert_says("mutex", &[": holds", "!Warning"]);
    records(&["'op':'acquire','result':7,'ok':true"]).assert_says("mutex", &["!Warning"]);
    for (object, acquire) in [
        ("mutex", "acquire"),
        ("owned-mutex", "acquire"),
        ("reentrant-mutex", "acquire"),
        ("rw-lock", "acquire-read"),
        ("rw-lock", "acquire-write"),
    ] {
        let says = |calls: String, text| Recording::of(&edn(&calls)).assert_says(object, &[text]);
        says(format!("1 {acquire} -> 409"), "positive number, first on line 2");
        says(format!("1 {acquire} -> 0"), "is ignored, first on line 2");
        says(format!("1 {acquire}; 1 release -> 0"), "is ignored, first on line 4");
        says(format!("1 {acquire} 7; 1 release 7; 2 {acquire} -> false"), "!Warning");
    }
    for token in ["409", "{:token 409}"] {
        Recording::of(&edn(&format!("1 acquire -> {token}")))
            .assert_says("fenced-mutex", &[": holds", "!Warning"]);
    }
}
