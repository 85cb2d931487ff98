//! Statuses, flags and results of records that may or may not mean a success.

use crate::advice::{advised, records};
use crate::common::Recording;

/// A table of calls one after the other. Each row has the cells `op,from,to,value,result`, and then
/// those of the `further` columns.
pub fn table(further: &str, rows: &[&str]) -> Recording {
    let row = |(n, cells): (usize, &&str)| format!("{n},{},{},{cells}\n", 2 * n + 1, 2 * n + 2);
    let rows = String::from_iter(rows.iter().enumerate().map(row));
    Recording::of(&format!("client,start,end,op,from,to,value,result{further}\n{rows}"))
}

#[test]
fn an_empty_status_is_no_success() {
    for (name, fine) in [("status", "200"), ("outcome", "ok"), ("ok", "true")] {
        let (write, read) = (format!("write,,,1,,{fine}"), format!("read,,,,1,{fine}"));
        for silent in ["cas,5,6,,,", "read,,,,,"] {
            table(&format!(",{name}"), &[&write, silent, &read])
                .assert_says("cas-register", &[": holds", "treated as unknown", "line 3"]);
        }
    }
    for empty in ["null", "''"] {
        let read = format!("'op':'read','result':null,'status':{empty}");
        records(&["'op':'write','value':1,'status':200", &read])
            .assert_says("register", &[": not applicable", "outcome in `status`"]);
    }
    table(",status", &["write,,,1,,", "read,,,,,404"])
        .fields("missing=status:404")
        .assert_says("register", &[": holds", "outcome in `status`"]);
}

#[test]
fn a_field_that_only_some_calls_need_may_be_empty() {
    table(",ok", &["write,,,1,,", "cas,1,2,,,true", "read,,,,,"])
        .assert_says("cas-register", &[": violated", "!Warning"]);
    table(",status", &["write,,,1,,", "write,,,2,,timeout", "read,,,,,"])
        .assert_says("register", &[": violated"]);
}

#[test]
fn a_field_for_unknown_outcomes_makes_no_status_a_success() {
    let rows = ["write,,,2,,503,", "write,,,1,,200,", "write,,,3,,,timeout", "read,,,,2,200,"];
    let history = advised(table(",status,error", &rows), "register", "unknown=error");
    history.assert_says("register", &[": holds", "503 in `status`", "!is ignored"]);
    assert_eq!(history.judged("register").notes.len(), 1);
    advised(history, "register", "unknown=error,unknown=status:503")
        .assert_says("register", &[": holds", "!Warning"]);
    table(",state,error", &["write,,,1,,leader,", "read,,,,,leader,"])
        .fields("unknown=error")
        .assert_says("register", &[": violated", "That is ignored", "!treated as unknown"]);
}

#[test]
fn a_cas_that_returns_its_new_value_may_have_found_it() {
    // The result 1 may also be a flag.
    for (new, verdict) in [(1, ": unknown"), (2, ": holds")] {
        let (write, read) = (format!("write,,,{new},"), format!("read,,,,{new}"));
        for cas in [format!("cas,5,{new},,{new}"), format!("cas,5,,{new},{new}")] {
            table("", &[&write, &cas, &read])
                .assert_says("cas-register", &[verdict, "treated as unknown"]);
        }
    }
    for cas in ["cas,5,2,,5,", "cas,5,2,,2,true", "cas,,,\"[5,2]\",\"[5,2]\","] {
        table(",ok", &["write,,,2,,", cas])
            .assert_says("cas-register", &[": violated", "!Warning"]);
    }
}

#[test]
fn advice_takes_no_field_away_from_other_records() {
    for no in ["0", "false", "FALSE"] {
        for (from, verdict) in [(5, ": holds"), (1, ": violated")] {
            let cas = format!("cas,{from},6,,,200,{no}");
            let swaps = table(",status,swapped", &["write,,,1,,200,", &cas, "read,,,,1,200,"]);
            advised(swaps, "cas-register", "ok=swapped")
                .assert_says("cas-register", &[verdict, "!Warning"]);
        }
    }
    table(",reply", &["write,,,1,,", "cas,5,6,,,7", "read,,,,1,"])
        .assert_says("cas-register", &["move it into `result`", "!result=reply"]);
    table(",delta", &["add,,,2,,", "add,,,,,3", "read,,,,5,"])
        .assert_says("counter", &["move it into `value`", "!value=delta"]);
    table("", &["write,,,1,", "read,,,,1", "read,,,1,"])
        .assert_says("register", &["move it into", "!result=value"]);
    let ambiguous = table("", &["write,,,1,", "read,,,1,"]);
    ambiguous.assert_says("register", &[": violated", "what the test expected", "!--fields"]);
    ambiguous.fields("result=value").assert_says("register", &[": holds", "!Warning"]);
}
