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
