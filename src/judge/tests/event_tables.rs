//! Tables with one row for each event.

use crate::common::Recording;

/// A stale read.
const EVENTS: &str = "time,process,type,f,key,value
1,0,invoke,put,x,a
2,0,ok,put,x,a
3,0,invoke,put,x,b
4,0,ok,put,x,b
5,1,invoke,get,x,
6,1,ok,get,x,a
";

#[test]
fn a_table_of_events_is_read_like_json_lines() {
    for text in [
        EVENTS.to_owned(),
        EVENTS.replace(',', "\t"),
        EVENTS.replace(',', ", "),
        EVENTS.replace("process,type,f", "Client,Event,Op"),
        EVENTS.replace(",0,", ",writer,"),
        EVENTS.replace("invoke", ":invoke").replace("put", ":put"),
        EVENTS.replace("5,", "4.5E+00,").replace("6,", "6E+00,"),
        EVENTS.replace("5,", "# a comment\n4,nemesis,info,kill,,\n5,"),
    ] {
        for name in ["history", "events.csv"] {
            let history = |text: &str| Recording::of_files(&[(name, text)]);
            history(&text).assert_says("kv", &["3 calls", ": violated", "!Warning"]);
            history(&format!("{}b\n", text.strip_suffix("a\n").unwrap()))
                .assert_says("kv", &[": holds"]);
        }
    }
    for end in ["4,0,info", "4,0,fail"] {
        Recording::of(&EVENTS.replace("4,0,ok", end)).assert_says("kv", &[": holds"]);
    }
}

#[test]
fn tables_of_events_are_merged_by_time() {
    let (writes, reads) = EVENTS.split_at(EVENTS.find('5').unwrap());
    let header = EVENTS.lines().next().unwrap();
    let reads = format!("{header}\n{reads}");
    Recording::of_files(&[("a.csv", header), ("b.csv", &reads), ("c.csv", writes)])
        .assert_says("kv", &[": violated", "merged by timestamp"]);
}

#[test]
fn a_broken_table_of_events_is_refused_with_its_cause() {
    Recording::of(&EVENTS.replace("4,0,ok", "4,0,done"))
        .assert_says("kv", &["refused: history:5", "not invoke, ok, fail or info"]);
    Recording::of(&format!("{EVENTS}7,2,invoke,put,x,\n"))
        .assert_says("kv", &["refused: history:8", "no `value`"]);
    Recording::of(EVENTS).fields("f=f").assert_says("kv", &["refused", "one row for each event"]);
}

#[test]
fn a_time_that_omits_digits_causes_a_warning() {
    Recording::of(&EVENTS.replace("6,", "2E+03,"))
        .assert_says("kv", &[": violated", "omits digits, first on line 7"]);
}

#[test]
fn the_fields_of_events_outrank_their_aliases() {
    let text = "time,process,client,type,f,op,value\n1,0,go,invoke,write,17,1\n\
                2,1,go,invoke,read,18,\n3,0,go,ok,write,17,1\n4,1,go,ok,read,18,1\n";
    Recording::of(text).assert_says("register", &["2 processes", ": holds", "`client`", "`op`"]);
}

#[test]
fn a_quoted_event_that_begins_like_a_comment_is_read() {
    Recording::of("process,type,f,value\n#1, \"invoke\", \"read\",\n#1, \"ok\", \"read\", 1\n")
        .assert_says("register", &[": violated"]);
}

#[test]
fn a_table_of_events_needs_neither_values_nor_an_extension() {
    let rows = "0,invoke,acquire\n0,ok,acquire\n1,invoke,acquire\n1,ok,acquire\n";
    for header in ["process,type,f", "Client,Event,Op"] {
        Recording::of(&format!("{header}\n{rows}")).assert_says("mutex", &[": violated"]);
    }
}

#[test]
fn the_time_of_an_event_may_have_another_name() {
    for name in ["Timestamp", "ts"] {
        let file = |rows| format!("{name},process,type,f,value\n{rows}");
        let read = file("3,1,invoke,read,\n4,1,ok,read,\n");
        let write = file("1,0,invoke,write,1\n2,0,ok,write,1\n");
        Recording::of_files(&[("a", &read), ("b", &write)])
            .assert_says("register", &[": violated", "!Warning"]);
    }
}
