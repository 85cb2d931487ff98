//! Histories that are a list within an object.

use crate::common::{Recording, edn, json};

/// A stale read, on three lines.
const RECORDS: &str = r#"{"client":0,"op":"write","value":"a]\"}","start":1,"end":2},
    {"client":0,"op":"write","value":"b","start":3,"end":4},
    {"client":1,"op":"read","result":"a]\"}","start":5,"end":6}"#;

/// A history in which `'` stands for `"`, and `@` for a list of calls.
fn wrapped(wrapper: &str, calls: &str) -> Recording {
    Recording::of(&wrapper.replace('\'', "\"").replace('@', &format!("[{calls}]")))
}

#[test]
fn the_list_of_calls_is_found_in_its_wrapper() {
    let events = json("0 write 1; 1 read -> 2").trim_end().replace('\n', ",\n");
    for (wrapper, note) in [
        ("{\n'operations': @\n}", "the list `operations`."),
        ("// run 7\n{'run':{'seed':7,'history':@}}", "ignored: `run.seed`."),
        ("{'nodes':[{'id':1}],'start':0,\n'ops':@,'keys':['x']}", "`nodes`, `start`, `keys`"),
    ] {
        wrapped(wrapper, RECORDS).assert_says("register", &[": violated", "(line 4)", note]);
        wrapped(wrapper, &events).assert_says("register", &[": violated", "lines 4 to 5", note]);
    }
    wrapped("{'ops':@}", &RECORDS.replace("start", "a").replace("op", "b"))
        .fields("call=a,f=b")
        .assert_says("register", &[": violated"]);
}

#[test]
fn a_wrapper_is_named_if_calls_could_be_lost() {
    for (wrapper, cause) in [
        ("{'ops':@,'pending':@}", "`pending`, but several"),
        ("{'ops':@,'more':[@]}", "`more`, but several"),
        ("{'ops':[{'id':0,'calls':@}]}", "not recognised as calls"),
        ("{'ops':@}\n{'ops':@}", "more follows"),
        ("{'ops':@", "cut off"),
    ] {
        wrapped(wrapper, RECORDS).assert_says("register", &["refused", "wraps `ops`", cause]);
    }
    wrapped("{:history @}", &edn("0 write 1"))
        .assert_says("register", &["refused", ":history", "wraps"]);
}

#[test]
fn a_printed_dictionary_of_python_is_no_wrapper() {
    Recording::of("{'process': 0, 'type': 'invoke', 'f': 'write', 'value': 'a'}")
        .assert_says("register", &["refused", "single quotes", "!wraps"]);
}

#[test]
fn a_call_with_a_list_of_objects_is_no_wrapper() {
    wrapped("{'op':'write','start':1,'end':2,'value':@}", RECORDS)
        .assert_says("register", &["1 call,"]);
}

/// Fields without a meaning, between commas.
fn settings(count: usize) -> String {
    Vec::from_iter((0..count).map(|index| format!("'s{index}':0"))).join(",")
}

#[test]
fn calls_are_found_in_any_element_of_a_list() {
    for count in [1, 200, 2_000] {
        for calls in [RECORDS, "{'calls':@}"] {
            wrapped(&format!("{{'ops':@,'final':[{{{}}},{calls}]}}", settings(count)), RECORDS)
                .assert_says("register", &["refused", "`final`, but several"]);
        }
    }
}

#[test]
fn ignored_lists_are_named_first() {
    for count in [40, 200] {
        wrapped(&format!("{{{},'ops':@,'final':[{{'phase':1}}]}}", settings(count)), RECORDS)
            .assert_says("register", &["ignored: `final`, `s0`", "and others."]);
    }
}

#[test]
fn a_setting_may_have_the_name_of_a_function() {
    for settings in ["'n':3,'f':1", "'op':'mixed','client_count':2", "'f':1,'started_at':0"] {
        wrapped(&format!("{{{settings},'operations':@}}"), RECORDS)
            .assert_says("register", &[": violated", "the list `operations`"]);
    }
}

#[test]
fn a_call_beside_the_list_is_not_ignored() {
    let read = "{'client':1,'op':'read','result':'a','start':7,'end':8}";
    for beside in [format!("'final_read':{read}"), format!("'pending':{{'1':{read}}}")] {
        wrapped(&format!("{{'ops':@,{beside}}}"), RECORDS)
            .assert_says("register", &["refused", "a call stands beside the list"]);
    }
    wrapped("{'ops':@,'run':{'f':1,'start':0,'end':9}}", RECORDS)
        .assert_says("register", &[": violated"]);
}
