//! What `--fields` declares for some calls leaves the other calls as they were.

use crate::advice::advised;
use crate::common::Recording;
use crate::statuses::table;

#[test]
fn a_missing_value_means_nothing_for_a_write() {
    let text = "client,op,key,value,result,start,end\n1,get,x,None,None,1,2\n\
                0,put,x,a,None,3,4\n0,put,x,b,None,5,6\n1,get,x,None,a,7,8\n";
    for (text, verdict) in [(text, ": violated"), (&text.replace("a,7", "b,7"), ": holds")] {
        advised(Recording::of(text), "kv", "missing=result:None")
            .assert_says("kv", &[verdict, "!Warning", "!unknown"]);
    }
    for (object, rows) in [
        ("queue", ["enqueue,,,1,None", "dequeue,,,,None"]),
        ("set", ["add,,,1,None", "read,,,,[]"]),
        ("counter", ["incr,,,1,None", "read,,,,0"]),
        ("cas-register", ["cas,,1,,None", "read,,,,None"]),
    ] {
        table("", &rows)
            .fields("missing=result:None")
            .assert_says(object, &[": violated", "!Warning"]);
    }
}

#[test]
fn a_word_for_a_timeout_leaves_other_results_alone() {
    let rows = ["write,,,a,", "write,,,b,a", "read,,,,timeout", "read,,,,a"];
    advised(table("", &rows), "register", "unknown=result:timeout")
        .assert_says("register", &[": violated"]);
    table("", &["acquire,,,,7", "acquire,,,,8"])
        .fields("unknown=result:timeout")
        .assert_says("mutex", &[": violated"]);
}

#[test]
fn a_word_that_is_written_is_not_advised_as_a_status() {
    table("", &["write,,,failed,", "write,,,done,", "read,,,,failed"])
        .assert_says("register", &[": violated", "!--fields"]);
}

#[test]
fn the_flag_of_an_attempt_is_not_about_other_calls() {
    for (read, verdict) in [(2, ": violated"), (3, ": holds")] {
        let last = format!("read,,,,{read},false");
        let rows = ["write,,,1,,false", "cas,1,2,,,true", "write,,,3,,false", &last];
        table(",swapped", &rows)
            .fields("ok=swapped")
            .assert_says("cas-register", &[verdict, "`ok` of reads", "!unknown"]);
        let last = format!("read,,,,{read}");
        let previous = ["write,,,1,", "write,,,5,1", "cas,5,2,,1", "write,,,3,2", &last];
        advised(table("", &previous), "cas-register", "ok=result")
            .assert_says("cas-register", &[verdict, "!unknown"]);
    }
    table(",applied", &["write,,,1,,true", "write,,,2,,false", "read,,,,,"])
        .fields("ok=applied")
        .assert_says("register", &[": violated"]);
    table(",done", &["write,,,1,,true", "cas,1,2,,,true", "write,,,3,,false", "read,,,,2,true"])
        .fields("ok=done")
        .assert_says("cas-register", &[": holds"]);
}

#[test]
fn an_update_keeps_its_result_if_reads_have_theirs_elsewhere() {
    for (swapped, verdict) in [("true", ": holds"), ("false", ": violated")] {
        let rows = ["write,,,1,", &format!("cas,1,,2,{swapped}"), "read,,,2,"];
        table("", &rows).assert_says("cas-register", &["which is ignored", "!result=value"]);
        table("", &rows).fields("result=value").assert_says("cas-register", &[verdict, "!Warning"]);
    }
}

#[test]
fn a_flag_that_is_never_set_hides_nothing_in_records_with_durations() {
    let text = "op,value,result,swapped,start,duration\nwrite,1,,false,1,1\nread,,,false,3,1\n";
    advised(Recording::of(text), "register", "ok=swapped").assert_says("register", &[": violated"]);
}

#[test]
fn a_field_for_errors_keeps_the_advice_on_the_result_of_an_attempt() {
    let fields = "result=value,unknown=error";
    let history =
        table(",error", &["write,,,1,,", "cas,1,2,,swapped,", "read,,,1,,"]).fields(fields);
    advised(history, "cas-register", &format!("{fields},ok=result:swapped"))
        .assert_says("cas-register", &[": violated"]);
}

#[test]
fn a_failure_counts_in_a_field_that_is_about_other_calls() {
    for failure in ["timeout", "ERROR", "cancelled", "connection reset", "503"] {
        let (read, write) = (format!("read,,,,,{failure}"), format!("write,,,3,,{failure}"));
        table(",reply", &["write,,,1,,written", &read, "read,,,,1,"])
            .fields("ok=reply:written")
            .assert_says("register", &[": holds", "treated as unknown"]);
        for (success, fields) in [("swapped", "ok=reply:swapped"), ("true", "ok=reply")] {
            for (last, verdict) in [("read,,,,2,", ": holds"), ("read,,,,1,", ": violated")] {
                table(",reply", &["write,,,1,,", &format!("cas,1,2,,,{success}"), &write, last])
                    .fields(fields)
                    .assert_says("cas-register", &[verdict, "treated as unknown"]);
            }
        }
    }
}

#[test]
fn a_declared_result_of_writes_does_not_hide_a_hit() {
    table("", &["write,,,a,written", "write,,,b,written", "read,,,a,hit"])
        .fields("ok=result:written,result=value")
        .assert_says("register", &[": violated"]);
}
