//! No result or error of a recorded call is ignored without a warning, and no value is rounded.

use crate::common::{Recording, edn, json};

/// 2^80, and the next integer.
const LONG: &str = "1208925819614629174706176";
const NEXT: &str = "1208925819614629174706177";

/// One record for each text of fields, one after the other.
fn records(calls: &[&str]) -> Recording {
    let record = |(n, fields): (usize, &&str)| {
        format!("{{\"process\":{n},\"call\":{},\"return\":{},{fields}}}\n", 2 * n + 1, 2 * n + 2)
    };
    Recording::of(&String::from_iter(calls.iter().enumerate().map(record)))
}

#[test]
fn long_integers_keep_their_digits() {
    for (one, other) in [
        (LONG.to_owned(), NEXT.to_owned()),
        (format!("-{LONG}"), format!("-{NEXT}")),
        (format!("[{LONG}]"), format!("[{NEXT}]")),
        (format!("{{\"a\\\"\":{LONG}}}"), format!("{{\"a\\\"\":{NEXT}}}")),
        ("9007199254740992.0".to_owned(), "9007199254740993.0".to_owned()),
        ("7".repeat(400), "7".repeat(399) + "8"),
        (LONG.to_owned(), format!("\"{LONG}\"")),
    ] {
        for (read, expected) in [(&one, ": holds"), (&other, ": violated")] {
            let events = Recording::of(&json(&format!("0 write {one}; 1 read -> {read}")));
            events.assert_says("register", &[expected]);
            let write = format!(r#""f":"write","value":{one}"#);
            let read = format!(r#""f":"read","result":{read}"#);
            records(&[&write, &read]).fields("result=result").assert_says("register", &[expected]);
        }
    }
}

#[test]
fn long_integers_are_keys_initial_values_and_priorities() {
    let two_keys = json(&format!("0 write [{LONG},1]; 1 read [{NEXT},nil] -> [{NEXT},1]"));
    for object in ["register", "kv"] {
        Recording::of(&two_keys).assert_says(object, &[": violated"]);
    }
    let transactions = format!(r#"0 txn [["w",1,{LONG}]]; 1 txn [["r",1,{NEXT}]]"#);
    let transactions = Recording::of(&json(&transactions)).models("serializable");
    transactions.assert_says("rw-register", &[&format!("no transaction wrote {NEXT}")]);
    let read = || Recording::of(&json(&format!("0 read -> {LONG}")));
    read().initial(LONG).assert_says("register", &[": holds"]);
    read().initial(NEXT).assert_says("register", &[": violated"]);
    let ascending =
        [&format!("-{NEXT}"), &format!("-{LONG}"), "1", "1.5", "2", &"9".repeat(22), LONG];
    let inserts = ascending.iter().rev().map(|value| format!("0 insert {value}"));
    let deletes = ascending.iter().map(|value| format!("0 delete-min -> {value}"));
    let calls = Vec::from_iter(inserts.chain(deletes)).join(";");
    Recording::of(&json(&calls)).assert_says("priority-queue", &[": holds"]);
    let token = Recording::of(&json(&format!("0 acquire -> {LONG}")));
    token.assert_says("fenced-mutex", &["refused", "more than 63 bits"]);
}

#[test]
fn fractions_keep_their_digits() {
    let time = "1700000000.123456789";
    for (one, other, expected) in [
        (time, "1700000000.123456799", ": violated"),
        (time, "1700000000.12345678900", ": holds"),
        (time, "17.00000000123456789e8", ": holds"),
        ("0.1", "0.10000000000000001", ": violated"),
        ("0.1", "0.10000000000000000000", ": holds"),
        ("0.30000000000000004", "3.0000000000000004e-1", ": holds"),
        ("1e-400", "2e-400", ": violated"),
    ] {
        let calls = format!("0 write [{one}]; 1 read -> [{other}]");
        for text in [json(&calls), edn(&calls)] {
            Recording::of(&text).assert_says("register", &[expected]);
        }
        let write = format!(r#""f":"write","value":{one}"#);
        let read = format!(r#""f":"read","result":{other}"#);
        records(&[&write, &read]).assert_says("register", &[expected]);
        let read = Recording::of(&json(&format!("0 read -> {other}")));
        read.initial(one).assert_says("register", &[expected]);
    }
    let record = |process, f, [call, end]: [u8; 2]| {
        let times =
            format!(r#""call":1700000000.00000000{call},"return":1700000000.00000000{end}"#);
        format!(r#"{{"process":{process},"f":"{f}","value":{process},"result":null,{times}}}"#)
    };
    let stale = record(1, "write", [1, 2]) + &record(2, "read", [3, 4]);
    Recording::of(&stale).assert_says("register", &[": violated"]);
    let timed = json("0 write 1; 1 read -> 1").replace('{', &format!("{{\"time\":{time},"));
    Recording::of(&timed).assert_says("register", &[": holds", "fractional"]);
}

#[test]
fn a_repeated_field_is_refused() {
    for text in [
        json(r#"0 read -> 2,"value":1"#),
        json(r#"0 read -> 2,"note":1,"note":1"#),
        json(r#"0 read -> {"a":1,"a":2}"#),
        edn("0 read -> 2 :value 1"),
        edn("0 read -> 2 :note 1 :note 1"),
    ] {
        Recording::of(&text).assert_says("register", &["refused: history:2"]);
    }
    let write = r#""f":"write","value":"a:\":""#;
    let twice = r#""f":"read","Output":{"Value":2,"Value":1}"#;
    records(&[write, twice]).assert_says("register", &["history:2", "`Value` is repeated"]);
}

#[test]
fn a_last_line_that_may_be_cut_off_is_named() {
    let log = "0 :invoke :write 125\n0 :ok :write 125\n1 :invoke :read nil\n1 :ok :read 12";
    Recording::of(log).assert_says("register", &["line 4 of history has no line end"]);
    Recording::of(&format!("{log}5\n")).assert_says("register", &[": holds", "!Warning"]);
}

const PUT: &str = r#""f":"put","key":"x","value":"a""#;
const GET_NOTHING: &str = r#""f":"get","key":"x","result":"""#;
const GET_IT: &str = r#""f":"get","key":"x","result":"a""#;

#[test]
fn a_record_with_an_error_has_an_unknown_outcome() {
    for (error, name) in [
        (r#""Output":{"Err":"timeout"}"#, "`--fields unknown=Output.Err`"),
        (r#""error":{"code":14}"#, "`error`"),
        (r#""errorMessage":"closed""#, "`errorMessage`"),
        (r#""timed_out":true"#, "`timed_out`"),
        (r#""status":503"#, "`status`"),
        (r#""reply":{"status":"failed"}"#, "`reply.status`"),
        (r#""Output":{"Ok":false}"#, "`ok`"),
        (r#""result":"timeout""#, "`result`"),
    ] {
        for get in [GET_NOTHING, GET_IT] {
            let put = format!("{PUT},{error}");
            records(&[&put, get]).assert_says("kv", &[": holds", "Warning", name]);
        }
    }
    let named = records(&[&format!(r#"{PUT},"why":"timeout""#), GET_NOTHING]);
    named.fields("unknown=why").assert_says("kv", &[": holds", "!Warning"]);
    let failed_read = r#""f":"get","key":"x","Output":{"Value":"","Err":"timeout"}"#;
    records(&[PUT, failed_read, GET_IT]).assert_says("kv", &[": holds", "`Output.Err`"]);
}

#[test]
fn a_field_that_denies_an_error_is_none() {
    for fine in [
        r#""Output":{"Err":""}"#,
        r#""Output":{"Err":"OK","Value":""}"#,
        r#""error":null,"status":200,"timeout":5000"#,
    ] {
        let put = format!("{PUT},{fine}");
        records(&[&put, GET_NOTHING]).assert_says("kv", &[": violated", "!Warning"]);
    }
    let missing = r#""f":"get","key":"x","Output":{"Err":"ErrNoKey"}"#;
    records(&[PUT, missing]).assert_says("kv", &[": violated", "!Warning"]);
}

#[test]
fn a_read_may_have_its_result_in_its_value() {
    for (object, update, read) in [("register", "write", "read"), ("queue", "enqueue", "dequeue")] {
        for (value, expected) in [(0, ": holds"), (5, ": violated")] {
            let update = format!(r#""f":"{update}","value":0"#);
            let read = format!(r#""f":"{read}","value":{value}"#);
            records(&[&update, &read]).assert_says(object, &[expected, "their `value`"]);
        }
    }
}

#[test]
fn a_result_of_a_record_is_used_or_named() {
    let write = r#""f":"write","value":1"#;
    let elsewhere = || records(&[write, r#""f":"read","ret":1"#]);
    elsewhere().assert_says("register", &["refused", "`--fields result=ret`"]);
    elsewhere().fields("result=ret").assert_says("register", &[": holds", "!Warning"]);
    let nowhere = records(&[write, r#""f":"read","x":1"#]);
    nowhere.assert_says("register", &["no read has a `result`"]);
    let swap = r#""f":"cas","from":1,"to":2"#;
    let swapped = records(&[write, &format!(r#"{swap},"swapped":false"#)]);
    swapped.assert_says("cas-register", &["`--fields ok=swapped`"]);
    let refused = records(&[write, &format!(r#"{swap},"ok":false"#)]);
    refused.assert_says("cas-register", &[": violated"]);
}

#[test]
fn a_result_or_an_error_of_an_event_is_used_or_named() {
    for (text, expected) in [
        (edn("0 write 1; 1 read -> nil :result 2"), [": violated", "`result`"]),
        (json(r#"0 write 1; 1 read -> nil,"output":1"#), [": holds", "`output`"]),
        (json(r#"0 write 1; 1 read -> 1,"response":2"#), ["Warning", "`response`"]),
        (json(r#"0 write 1 -> 1,"error":"timeout""#), ["Warning", "`error`"]),
        (edn("0 write 1 -> 1 :error [:timeout 5]"), ["Warning", "`error`"]),
        (edn("0 write 1 -> 1 :exception {:via \\a} \"x\" 1"), ["Warning", "`exception`"]),
        ("0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\t:timeout".to_owned(), ["Warning", "`error`"]),
        (
            edn("0 write 1 -> ?1 :error :timeout; 0 write 2 -> 2 :error nil; 0 read -> 2"),
            [": holds", "!Warning"],
        ),
    ] {
        Recording::of(&text).assert_says("register", &expected);
    }
}

#[test]
fn a_value_that_an_object_ignores_is_named() {
    for (object, calls) in [
        ("bank", "0 transfer {:from 0 :to 1 :amount 1} -> :insufficient-funds"),
        ("unordered-queue", "0 enqueue 1 -> false"),
        ("reentrant-mutex", "0 acquire -> :timeout"),
        ("fenced-mutex", "0 acquire -> {:token \"a7\"}"),
        ("semaphore:3", "0 acquire 2 -> 1"),
        ("kv", "0 delete [:k nil] -> [:k \"old\"]"),
    ] {
        Recording::of(&edn(calls)).assert_says(object, &["Warning: the `value`", "line 2"]);
    }
}

#[test]
fn writes_may_be_known_only_at_an_unknown_end() {
    for invoked in ["[]", "nil", "[[:append 1 nil]]", "[[:r 2 nil]]"] {
        let calls = format!("0 txn {invoked} -> ?[[:append 1 1]]; 1 txn [[:r 1 [1]]]");
        let history = |calls: &str| Recording::of(&edn(calls)).models("serializable");
        history(&calls).assert_says("list-append", &[": holds"]);
        history(&calls.replace('?', "!")).assert_says("list-append", &["G1a"]);
    }
    for end in [":timeout", "[[:append 1 1]]", "[[:error 1 2]]"] {
        let calls = format!("0 txn [[:append 1 1] [:append 1 2]] -> ?{end}; 1 txn [[:r 1 [1 2]]]");
        let history = Recording::of(&edn(&calls)).models("serializable");
        history.assert_says("list-append", &[": holds", "!Warning"]);
    }
    for (object, calls) in [
        ("register", "0 write nil -> ?5; 1 read -> 5"),
        ("kv", "0 put [:k nil] -> ?[:k 5]; 1 get [:k nil] -> [:k 5]"),
        ("set", "0 add nil -> ?5; 1 read -> [5]"),
    ] {
        Recording::of(&edn(calls)).assert_says(object, &[": holds"]);
    }
}
