//! Histories as other tools and recorders write them: with comments, dates, named clients, omitted
//! fields, very large numbers, or among the other files of a run.

use seedbed_judge::history::json_lines;
use serde_json::json;

use crate::common::{Recording, edn, json};

const STALE_READ: &str = "0 write 1; 1 write 2; 2 read -> 1";

fn transactions(text: &str) -> Recording {
    Recording::of(text).models("serializable")
}

#[test]
fn comments_are_skipped_and_their_lines_are_counted() {
    for comment in ["// a {test}", "# a \"test", "#", "; a [test", "  ## a test\r"] {
        let commented = |text: &str| {
            text.lines().map(|line| format!("{comment}\n{line}\n")).collect::<String>() + comment
        };
        for text in [edn(STALE_READ), json(STALE_READ)] {
            Recording::of(&commented(&text)).assert_says("register", &["1 (lines 10 to 12)"]);
        }
        transactions(&commented("w(1,1,0,0)\nr(1,2,1,1)")).assert_says("rw-register", &["line 4"]);
        let sessions = r#"[[{"events":[{"Read":{"variable":0,"version":0}}],"committed":true}]]"#;
        transactions(&format!("{comment}\n{sessions}")).assert_says("rw-register", &[": holds"]);
        Recording::of(&commented(&json(STALE_READ)).replace('\n', "\r"))
            .assert_says("register", &["3 calls"]);
        let unclosed = json_lines::events(format!("[{comment}").as_bytes(), |_| Ok(()));
        assert_eq!(unclosed.unwrap_err().line, 1);
    }
}

fn time_of(time: &str) -> Option<u64> {
    let event = json!({ "process": 0, "type": "invoke", "f": "read", "time": time }).to_string();
    let mut time = None;
    let read = json_lines::events(event.as_bytes(), |event| {
        time = event.labels.time;
        Ok(())
    });
    read.ok().and(time)
}

/// The numbers are those of GNU `date +%s%N`.
#[test]
fn dates_are_nanoseconds_since_1970() {
    for time in [
        "2026-01-05T08:00:00.25Z",
        "2026-01-05 08:00:00,250",
        "2026-01-05T13:30:00.2500000009+05:30",
        "2026-01-04 23:00:00.25-09",
        "2026-01-05 09:00:00.25 +0100 CET m=+0.001",
        "2026-01-05T09:00:00.25+01:00[Europe/Paris]",
        "1767600000250000000",
    ] {
        assert_eq!(time_of(time), Some(1_767_600_000_250_000_000), "{time}");
    }
    assert_eq!(time_of("2000-02-29T00:00:00Z"), Some(951_782_400_000_000_000));
    assert_eq!(time_of("2101-01-01T00:00:00.000000001Z"), Some(4_133_980_800_000_000_001));
    for time in ["2100-02-29T00:00:00", "2026-01-05 08:00:00 PM", "2026-01-05T08:00:0é", "8:00"] {
        assert_eq!(time_of(time), None, "{time}");
    }
}

#[test]
fn records_are_ordered_by_their_dates() {
    let records = |returned: &str| {
        let write = json!({ "client": "ann", "f": "write", "value": 1,
            "call": "2026-01-05T09:00:00+01:00", "return": returned });
        let read = json!({ "client": "bob", "f": "read", "result": null,
            "call": "2026-01-05T08:00:00.000000002Z", "return": "2026-01-05T08:00:01Z" });
        Recording::of(&format!("{read}\n{write}"))
    };
    records("2026-01-05T08:00:00.000000001Z")
        .assert_says("register", &["violated", "1 is \"bob\""]);
    records("2026-01-05T08:00:00.000000002Z").assert_says("register", &[": holds"]);
    // Go writes this for a time that was never set.
    records("0001-01-01T00:00:00Z").assert_says("register", &[": holds"]);
    records("1767600000250000000").assert_says("register", &["some times are dates"]);
    let instants = edn(STALE_READ).replace('{', "{:time #inst \"2026-01-05T08:00:00.000-00:00\" ");
    Recording::of(&instants).assert_says("register", &["violated"]);
}

#[test]
fn clients_with_names_get_numbers_that_no_other_has() {
    let calls =
        r#""c0" write 1; "chaos" kill; "c7" write 2; 140737353971520 read -> 2; 0 read -> 2"#;
    let names = r#"process 1 is "140737353971520", 2 is "c0", 7 is "c7"."#;
    for text in [edn(calls), json(calls)] {
        Recording::of(&text).assert_says("register", &["4 calls, 4 processes", ": holds", names]);
    }
    let log = "ann :invoke :write 1\nann :ok :write 1\n";
    Recording::of_files(&[("a", log), ("b", &edn(":bob write 2; :ann read -> 1"))])
        .assert_says("register", &["2 processes", "violated"]);
    Recording::of(&edn(":ann put [1 \"a\"]; :bob get [1 nil] -> [1 \"b\"]"))
        .assert_says("kv", &["violated"]);
    for (reader, verdict) in [(":ann", "violated"), (":bob", ": holds")] {
        Recording::of(&edn(&format!(":ann txn [[:append 1 1]]; {reader} txn [[:r 1 []]]")))
            .models("strong-session-serializable")
            .assert_says("list-append", &[verdict]);
    }
}

#[test]
fn a_transaction_without_a_process_is_a_session_of_its_own() {
    let calls = "0 txn [[\"append\",1,1]]; 0 txn [[\"r\",1]]";
    for (text, field) in [(edn(calls), ":process 0"), (json(calls), "\"process\":0,")] {
        let anonymous = text.replace(field, "");
        let recording = Recording::of(&anonymous).models("strong-session-serializable");
        recording.assert_says("list-append", &["2 processes", ": not applicable"]);
        transactions(&anonymous).assert_says("list-append", &[": holds"]);
        recording.models("strict-serializable").assert_says("list-append", &["violated"]);
        transactions(&text.replacen(field, "", 1)).assert_says("list-append", &[":2: some tran"]);
        transactions(&anonymous.replace(":ok", ":invoke").replace("\"ok", "\"invoke"))
            .assert_says("list-append", &[":2: concurrent transactions need a `process`"]);
    }
    let skew = "{:type :ok :value [[:w :x 1] [:r :y]]} {:type :ok :value [[:w :y 1] [:r :x]]}";
    transactions(skew).assert_says("rw-register", &["write-skew"]);
}

#[test]
fn only_a_transaction_that_reads_needs_a_value_in_its_completion() {
    let text = edn("0 txn [[:w 1 1]] -> nil; 1 txn [[:r 1]] -> [[:r 1 1]]");
    for text in [text.replace(":f :txn", ""), text] {
        transactions(&text).assert_says("rw-register", &[": holds", "!Warning"]);
    }
    transactions(&edn("0 txn [[:r 1 nil]] -> nil")).assert_says("rw-register", &[":2: the trans"]);
    transactions(&edn("0 txn [[:w 1]]")).assert_says("rw-register", &["[:w 1] is not valid"]);
}

#[test]
fn the_folder_of_a_run_means_its_history() {
    let history = edn(STALE_READ);
    let other = "0\t:invoke\t:write\t1\n";
    for name in ["history.txt", "jepsen.log", "results.edn", "test.jepsen"] {
        Recording::of_files(&[("history.edn", &history), (name, other), ("rate.png", "{")])
            .assert_says("register", &["3 calls", "only history.edn is read"]);
    }
    let parts = Recording::of_files(&[("history.edn", &history), ("history-2.txt", other)]);
    parts.assert_says("register", &["4 calls"]);

    let run = parts.request.files[0].join("latest");
    std::fs::create_dir(&run).unwrap();
    for name in ["history.edn", "results.edn"] {
        std::fs::write(run.join(name), &history).unwrap();
    }
    parts.assert_says("register", &["refused: latest: each run of Jepsen"]);
}

#[test]
fn the_numbers_of_sessions_keep_all_their_bits() {
    for large in [1 << 31, i64::MIN.into(), i64::MAX.into(), i128::from(u64::MAX)] {
        for (read, verdict) in [(large, ": holds"), (large - 1, "garbage-read")] {
            let lines = format!("w({large},{large},{large},{large})\r\nR( {large}, {read}, 1, 1)");
            let step = |name, version| {
                let step = format!(r#"{{"{name}":{{"variable":{large},"version":{version}}}}}"#);
                format!(r#"[{{"committed":true,"events":[{step}]}}]"#)
            };
            let sessions = [step("Write", large), step("Read", read)].join(",");
            for text in [lines, format!(r#"{{"info": "a run", "data": [{sessions}]}}"#)] {
                transactions(&text).assert_says("rw-register", &[verdict]);
            }
        }
    }
}

#[test]
fn the_lines_of_transactions_may_alternate() {
    transactions("r(1,0,0,0)\nr(2,0,1,0)\nw(2,1,0,0)\nw(1,1,1,0)\n")
        .assert_says("rw-register", &["write-skew", "[[:r 1 0] [:w 2 1]]"]);
}

#[test]
fn memcached_has_the_commands_and_errors_of_real_servers() {
    for (calls, expected) in [
        ("0 gat 60 -> 1; 0 get -> 1", ": holds"),
        ("0 gat 60 -> 2", "process 0 gat \"k\" 60 -> \"2\""),
        ("0 gat -1 -> 1; 0 get -> nil", ": holds"),
        ("0 gat -1 -> 1; 0 get -> 1", "violated"),
        ("0 gat", "must be its expiry"),
        ("0 gats 0 -> [7 1]; 0 cas [7 2] -> :stored", ": holds"),
        ("0 gets -> [7 1]; 0 gats 9 -> [8 1]", "violated"),
        ("0 flush_all 0 -> :ok; 0 get -> 1", "violated"),
        ("0 flush_all 9 -> :ok; 0 get -> 1; 0 get -> nil", ": holds"),
        ("0 get -> 1; 0 set 2 -> TOO_LARGE; 0 get -> nil", ": holds"),
        ("0 set 2 -> TOO_LARGE; 0 get -> 1", "violated"),
        ("0 set 2 -> TOO_LARGE; 0 get -> 2", "violated"),
        ("0 replace 2 -> TOO_LARGE; 0 get -> 1", ": holds"),
        ("0 set 2 -> \"SERVER_ERROR timeout\"; 0 get -> 1; 0 get -> 2", ": holds"),
        ("0 get -> \"SERVER_ERROR out of memory\"; 0 get -> 1", ": holds"),
    ] {
        let calls = calls.replace("TOO_LARGE", "\"SERVER_ERROR object too large for cache\"");
        let text = edn(&format!("0 set 1 -> :stored; {calls}")).replace('{', "{:key \"k\" ");
        Recording::of(&text).assert_says("memcached", &[expected]);
    }
}

#[test]
fn the_first_final_read_implies_quiescence() {
    let calls = "0 write 1; 1 write 2; 0 read -> 1; 1 read -> 2";
    for (flag, verdict) in [(true, "violated"), (false, "not applicable")] {
        let in_edn = edn(calls).replace(":read", &format!(":read :final? {flag}"));
        let in_json = json(calls).replace("\"read\"", &format!("\"read\",\"final\":{flag}"));
        for text in [in_edn, in_json] {
            Recording::of(&text).models("eventual").assert_says("register", &[verdict]);
        }
    }
}
