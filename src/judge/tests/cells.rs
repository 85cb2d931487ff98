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
            let is_echo = yes == element.to_string();
            table(
                "",
                &[&format!("add,,,{element},{yes}"), &format!("contains,,,{element},{answer}")],
            )
            .assert_says(
                "set",
                &[verdict, if is_echo { "may be its element" } else { "!Warning" }],
            );
        }
    }
    table("", &["add,,,0,1", "contains,,,0,0"])
        .assert_says("set", &["may be its element or false"]);
    table("", &["add,,,2,1", "remove,,,1,1"]).assert_says("set", &["may be its element or true"]);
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

#[test]
fn a_write_without_the_acknowledgement_of_the_others_has_an_unknown_outcome() {
    for result in ["NOT_LEADER", "503", "0", ""] {
        let second = format!("write,,,2,{result}");
        for rows in [["write,,,1,OK", &second], [&second, "write,,,1,OK"]] {
            table("", &[rows[0], rows[1], "read,,,,1"])
                .assert_says("register", &[": holds", "treated as unknown", "!ignored"]);
        }
    }
    table("", &["write,,,1,OK", "write,,,2,OK", "read,,,,1"])
        .assert_says("register", &[": violated", "!Warning"]);
    table("", &["acquire,,,,OK", "acquire,,,,"]).assert_says("mutex", &[": holds", "as unknown"]);
}

#[test]
fn a_previous_value_is_no_acknowledgement() {
    table("", &["write,,,done,", "write,,,x,done", "write,,,y,x", "read,,,,x"])
        .assert_says("register", &[": violated", "!unknown"]);
}

#[test]
fn a_zero_is_no_success_if_another_value_is_declared() {
    let rows = table("", &["write,,,5,1", "write,,,6,0", "read,,,,5"]);
    rows.assert_says("register", &[": violated", "--fields ok=result:VALUE"]);
    rows.fields("ok=result:1").assert_says("register", &[": holds", "treated as unknown"]);
}

#[test]
fn an_attempt_may_return_the_true_of_python() {
    table("", &["acquire,,,,True", "acquire,,,,True"])
        .assert_says("mutex", &[": violated", "!Warning"]);
    table("", &["write,,,1,", "cas,5,6,,True"])
        .assert_says("cas-register", &[": violated", "!Warning"]);
}

#[test]
fn an_add_with_its_amount_in_another_field_is_refused() {
    let rows = table(",amount", &["add,,,,,5", "read,,,,1,"]);
    rows.assert_says("counter", &["refused: history:2", "--fields value=amount"]);
    rows.fields("value=amount").assert_says("counter", &[": violated"]);
}

#[test]
fn a_read_that_returns_a_status_gets_advice_that_works() {
    for (result, fields) in
        [("EMPTY", "missing=result:EMPTY"), ("Timeout", "unknown=result:Timeout")]
    {
        let rows = table("", &[&format!("dequeue,,,,{result}"), "enqueue,,,1,", "dequeue,,,,1"]);
        rows.assert_says("queue", &[": violated", &format!("--fields {fields}")]);
        rows.fields(fields).assert_says("queue", &[": holds", "!Warning"]);
    }
}

#[test]
fn a_dash_is_no_error() {
    table(",error", &["write,,,1,,-", "read,,,,2,-"])
        .assert_says("register", &[": violated", "!Warning"]);
}
