//! Cells of tables that are empty, or that can be read in more than one way.

use crate::common::{Recording, json};
use crate::statuses::table;

#[test]
fn an_operation_without_its_argument_is_refused() {
    for (object, f) in [
        ("set", "add"),
        ("set", "remove"),
        ("set", "contains"),
        ("g-set", "add"),
        ("broadcast", "broadcast"),
        ("memcached", "set"),
        ("memcached", "add"),
    ] {
        table("", &[&format!("{f},,,,")])
            .assert_says(object, &["refused: history:2", "cell in `value` is empty"]);
        if object != "memcached" {
            let events = json(&format!("0 {f}; 1 read -> []")).replace(",\"value\":null", "");
            Recording::of(&events).assert_says(object, &["refused: history:1", "no `value`"]);
        }
    }
    table("", &["add,,,,", "read,,,,1"]).assert_says("counter", &[": holds", "taken to add 1"]);
    table("", &["incr,,,,", "read,,,,1"]).assert_says("counter", &[": holds", "!Warning"]);
}

#[test]
fn a_flag_may_be_a_letter_and_an_answer_a_digit() {
    for (read, verdict) in [("read,,,,1,t,f", ": holds"), ("read,,,,6,t,f", ": violated")] {
        table(",ok,error", &["write,,,1,,t,f", "cas,5,6,,,f,f", read])
            .assert_says("cas-register", &[verdict, "!Warning"]);
    }
    for [yes, no] in [["t", "f"], ["1", "0"]] {
        for (element, answer, verdict) in
            [(1, no, ": violated"), (7, no, ": violated"), (7, yes, ": holds")]
        {
            table(
                "",
                &[&format!("add,,,{element},{yes}"), &format!("contains,,,{element},{answer}")],
            )
            .assert_says("set", &[verdict, "!Warning"]);
        }
    }
    table("", &["add,,,0,1", "contains,,,0,0"])
        .assert_says("set", &["may be its element or false"]);
    table(",error", &["write,,,1,,F", "read,,,,,"])
        .assert_says("register", &[": holds", "unknown"]);
    table("", &["add,,,7,0"]).assert_says("set", &["0 of `add` is read as false"]);
    table("", &["write,,,f,f", "read,,,,"]).assert_says("register", &[": violated", "!Warning"]);
    table("", &["add,,,2,2", "add,,,-2,0"]).assert_says("counter", &[": holds", "!Warning"]);
    table(",ok", &["write,,,1,,Y", "cas,5,6,,,N"])
        .assert_says("cas-register", &["N or Y", "`--fields ok=ok:VALUE`", "!ok=ok:N"]);
}

#[test]
fn the_null_of_a_database_is_an_empty_cell() {
    let deleted =
        |found| table(",key", &["put,,,a,,x", "delete,,,,,x", &format!("get,,,,{found},x")]);
    let dequeue = |found| table("", &[&format!("dequeue,,,,{found}")]);
    for null in ["NULL", "\\N"] {
        deleted(null).assert_says("kv", &[": holds", "read as empty, first on line 4"]);
        dequeue(null).assert_says("queue", &[": holds", "!--initial"]);
        table("", &[&format!("write,,,{null},")])
            .assert_says("register", &["refused", "is empty or NULL"]);
    }
    for word in ["None", "N/A", "(nil)"] {
        let initial = format!("\"{word}\"");
        deleted(word).assert_says("kv", &[": violated", &format!("`--initial '{initial}'`")]);
        deleted(word).initial(&initial).assert_says("kv", &[": holds"]);
        for object in ["queue", "unordered-queue"] {
            dequeue(word).assert_says(object, &[": violated", "record `null`", "!--initial"]);
        }
    }
}

#[test]
fn strings_that_look_like_decimals_keep_their_text() {
    for (f, written, read, verdict) in [
        ("put", &["1.1", "1.10"][..], "1.1", ": violated"),
        ("put", &["\"1.1\"", "\"1.10\""], "\"1.10\"", ": holds"),
        ("put", &["1.10"], "1.1", ": violated"),
        ("put", &["1.0", "1.00"], "1.0", ": violated"),
        ("put", &["1", "1.0"], "1", ": violated"),
        ("put", &["1", "1.0"], "1.0", ": holds"),
        ("put", &["2.0", "1.0"], "1", ": holds"),
        ("put", &["2", "1"], "1.0", ": holds"),
        ("append", &["1.", "10"], "1.10", ": holds"),
        ("append", &["1.", "0"], "1.0", ": holds"),
        ("append", &["1.0", "2.0"], "1.02.0", ": holds"),
        ("append", &["1.0", "2.0"], "12.0", ": holds"),
    ] {
        let mut rows = Vec::from_iter(written.iter().map(|value| format!("{f},,,{value},,x")));
        rows.push(format!("get,,,,{read},x"));
        let warning = match written {
            ["1", "1.0"] => "values `1` and `1.0`",
            [.., last] if last.contains("1.10") => "values `1.1` and `1.10`",
            _ => "!Warning",
        };
        table(",key", &Vec::from_iter(rows.iter().map(String::as_str)))
            .assert_says("kv", &[verdict, warning]);
    }
}

#[test]
fn a_number_that_is_written_in_two_ways_is_named() {
    table(",key", &["put,,,a,,1", "get,,,,,1.0"]).assert_says("kv", &["keys `1` and `1.0`"]);
    table(",key", &["put,,,1.5,,x", "get,,,,1.50,x"]).assert_says("kv", &["as different texts"]);
    table(",key", &["put,,,a,,1.0", "get,,,,,1.0"]).assert_says("kv", &[": violated", "!Warning"]);
    table("", &["write,,,1.1,", "write,,,1.10,", "read,,,,1.1"])
        .assert_says("register", &["`1.1` and `1.10` are read as the same number"]);
    table("", &["write,,,1.50,", "read,,,,1.5"]).assert_says("register", &[": holds", "!Warning"]);
    table("", &["add,,,1,", "add,,,1.0,", "read,,,,2"])
        .assert_says("counter", &[": holds", "!Warning"]);
}
