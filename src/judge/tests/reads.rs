//! Records of reads whose value is not simply their `result`.

use crate::advice::{advised, records};
use crate::common::Recording;
use crate::statuses::table;

#[test]
fn a_result_may_be_the_status_of_a_read() {
    Recording::of("client,op,key,value,result,start,end\n0,put,x,a,OK,1,2\n1,get,x,a,OK,3,4\n")
        .assert_says("kv", &[": holds", "a status in `result`", "!Warning"]);
    for fine in ["OK", "success", "true", "200"] {
        for (value, status, verdict) in [
            ("b", fine, ": holds"),
            ("a", fine, ": violated"),
            ("", fine, ": violated"),
            ("", "NOT_FOUND", ": violated"),
            ("", "timeout", ": holds"),
        ] {
            let [a, read, b] =
                ["write,,,a", "read,,,a", "write,,,b"].map(|call| format!("{call},{fine}"));
            table("", &[&a, &read, &b, &format!("read,,,{value},{status}")])
                .assert_says("register", &[verdict, "!never written"]);
        }
    }
    records(&[
        "'op':'read','output':{'result':'OK'}",
        "'op':'write','value':1",
        "'op':'read','output':{'result':'OK','value':1}",
    ])
    .assert_says("register", &[": holds", "!Warning"]);
}

#[test]
fn the_value_of_a_read_is_not_dropped_without_a_warning() {
    let rows = ["write,,,a,", "read,,,a,hit", "read,,,,timeout"];
    advised(table("", &rows), "register", "result=value").assert_says("register", &[": holds"]);
    for stale in ["a", "OK"] {
        table("", &[&format!("write,,,{stale},"), "write,,,b,", &format!("read,,,b,{stale}")])
            .assert_says("register", &[": violated", "differs from their `result`", "!--fields"]);
    }
}

#[test]
fn a_read_may_omit_an_empty_value() {
    for (object, write, read) in [("kv", "Put", "Get"), ("queue", "enqueue", "dequeue")] {
        let write = format!("'input':{{'type':'{write}','key':'x','value':'a'}}");
        let read =
            |output: &str| format!("'input':{{'type':'{read}','key':'x'}},'output':{{{output}}}");
        for rest in ["'status':'ok'", "'revision':7", ""] {
            let (nothing, found) =
                (read(rest), read(format!("'value':'a',{rest}").trim_end_matches(',')));
            records(&[&nothing, &write, &found])
                .assert_says(object, &[": holds", "found nothing", "!Warning"]);
            records(&[&write, &nothing, &found]).assert_says(object, &[": violated"]);
        }
        records(&[&write, &read("'status':'ok'")]).assert_says(object, &[": violated"]);
    }
    records(&["'op':'write','value':0", "'op':'read','output':{}"])
        .assert_says("register", &["If they found 0"]);
}

#[test]
fn a_value_under_another_name_is_not_taken_for_omitted() {
    let history = |name: &str| {
        let found = format!("'op':'read','output':{{'{name}':1}}");
        records(&["'op':'read','output':{}", "'op':'write','value':1", &found])
    };
    advised(history("val"), "register", "result=output.val").assert_says("register", &[": holds"]);
    history("body").assert_says("register", &["refused: history:1", "`output.body`"]);
}

#[test]
fn a_value_beside_an_output_is_not_lost() {
    let put = "'op':'put','key':'x','value':'a'";
    let get = |field: &str| format!("'op':'get','key':'x',{field},'output':{{'status':'ok'}}");
    records(&[&get("'value':'zzz'")]).assert_says("kv", &[": violated", "!found nothing"]);
    records(&[&get("'value':null"), put, &get("'value':'a'")])
        .assert_says("kv", &[": holds", "`value` is used as the result"]);
    advised(records(&[&get("'ret':'zzz'")]), "kv", "result=ret").assert_says("kv", &[": violated"]);
    records(&["'input':{'op':'get','key':'x','value':'a'},'output':{}", put])
        .assert_says("kv", &[": holds", "found nothing"]);
}

#[test]
fn reads_with_their_values_in_different_fields_are_refused() {
    let history = |fields: &str| {
        let first = format!("'op':'read',{fields}");
        records(&[&first, "'op':'write','value':1", "'op':'read','output':{'value':1}"])
    };
    for (fields, path) in [
        ("'output':{'val':7}", "`output.val`"),
        ("'output':{'val':0}", "`output.val`"),
        ("'output':{'data':{'n':7}}", "`output.data`"),
        ("'output':{},'ret':7", "`ret`"),
        ("'output':{},'value':7", "`value`"),
    ] {
        history(fields).assert_says("register", &["refused: history:1", path, "!--fields"]);
    }
    for unset in ["'output':{},'value':0", "'output':{'swapped':false}"] {
        history(unset).assert_says("register", &[": holds", "found nothing"]);
    }
}

#[test]
fn an_expected_value_is_not_advised_as_the_result_after_a_lost_write() {
    for initial in ["None", "0", "0.0", "-1", "False", "(nil)", "ErrNoKey", "missing", "empty"] {
        table("", &["write,,,a,", &format!("read,,,a,{initial}")])
            .assert_says("register", &[": violated", "differs from", "!result=value"]);
    }
}

#[test]
fn only_a_known_status_leads_to_advice_on_the_value() {
    let history = |result| table("", &["write,,,a,", &format!("read,,,a,{result}")]);
    for initial in ["init", "v0", "NotFound", "not present"] {
        history(initial).assert_says("register", &[": violated", "!result=value"]);
    }
    for status in ["FOUND", "GET_OK", "cacheHit"] {
        advised(history(status), "register", "result=value").assert_says("register", &[": holds"]);
    }
    table("", &["write,,,a,", "read,,,a,a", "read,,,a,"])
        .assert_says("register", &[": violated", "what the test expected", "!move it"]);
}

#[test]
fn an_expected_value_does_not_replace_the_actual_one() {
    for name in ["actual", "actual_value", "observedValue", "returned_value"] {
        let read = format!("'op':'read','value':1,'{name}':2");
        let history = records(&["'op':'write','value':1", &read]);
        history.assert_says("register", &["refused: history:2"]);
        advised(history, "register", &format!("result={name}"))
            .assert_says("register", &[": violated"]);
    }
}
