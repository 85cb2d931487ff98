//! The times of records: their units, their durations, and values that are no times.

use crate::advice::advised;
use crate::common::Recording;

#[test]
fn an_unreadable_value_is_shown_with_the_accepted_forms() {
    let date = "a date such as 2026";
    let unit = "ns, us, ms or s";
    for (end, cells, shown, forms) in [
        ("end", "1\t3/1/2026 10:00:00\t2", "`start` is \"3/1/2026 10:00:00\"", date),
        ("end", "1\t1.77236E+12\t2", "`start` is \"1.77236E+12\"", "all its digits"),
        ("end", "1\t0,1\t0,2", "`start` is \"0,1\"", date),
        ("end", "1\t1\tnever", "`end` is \"never\"", date),
        ("end", "1\t\t2", "cell in `start` is empty", "a time"),
        ("end", "-1\t1\t2", "`client` is -1", "integer or a name"),
        ("duration", "1\t1\t1m2s", "`duration` is \"1m2s\"", unit),
        ("duration", "1\t1\t00:00:00.012", "`duration` is \"00:00:00.012\"", unit),
        ("duration", "1\t1\t0 days 00:00:01", "`duration` is \"0 days 00:00:01\"", unit),
    ] {
        Recording::of(&format!("op\tvalue\tclient\tstart\t{end}\nwrite\t1\t{cells}\n"))
            .assert_says("register", &["refused: history:2", shown, forms, "!--fields"]);
    }
    Recording::of(r#"{"op":"write","value":1,"call":"rpc","begin":1,"end":2}"#)
        .assert_says("register", &["`call` is \"rpc\"", "`--fields call=begin`"]);
}

#[test]
fn a_return_is_converted_to_the_unit_of_its_call() {
    let table = |header: &str, end: u32| {
        let rows = format!("write,1,,1000,{end}\nread,,,2000,2002000\n");
        Recording::of(&format!("op,value,result,{header}\n{rows}"))
    };
    for (end, verdict) in [(1_999_999, ": violated"), (2_000_000, ": holds")] {
        for (call, returned) in [("start_ms", "end_us"), ("startMicros", "endNanos")] {
            let fields = format!("call={call},return={returned}");
            advised(table(&format!("{call},{returned}"), end), "register", &fields)
                .assert_says("register", &[verdict, "!unit"]);
        }
        let plain = table("start,end", end).fields("call=start:ms,return=end:us");
        plain.assert_says("register", &[verdict, "!unit"]);
    }
    let coarse = table("start_us,end_ms", 1).fields("call=start_us,return=end_ms");
    coarse.assert_says("register", &[": violated", "`end_ms` has a larger unit than `start_us`"]);
    let one_unit = table("start,end_ms", 1_002_000).fields("return=end_ms");
    one_unit.assert_says("register", &[": holds", "taken to have the same unit"]);
    advised(one_unit, "register", "call=start:s,return=end_ms:ms")
        .assert_says("register", &[": violated"]);
}

#[test]
fn a_duration_beside_ends_is_used_or_named() {
    let text = r#"{"op":"write","value":1,"start":1,"duration":1}
        {"op":"read","result":null,"start":5,"duration":1}
        {"op":"read","result":1,"start":8,"end":9}"#;
    let table = "op,value,result,start,end,duration\nwrite,1,,1,,1\nread,,,5,,1\n";
    let null_ends = text.replace("\"duration", "\"end\":null,\"duration");
    for text in [text, &null_ends, &format!("{table}read,,1,8,9,\n")] {
        Recording::of(text).assert_says("register", &["others only `duration`"]);
        advised(Recording::of(text), "register", "duration=duration")
            .assert_says("register", &[": violated", "!Warning"]);
    }
    Recording::of(table).assert_says("register", &[": violated", "!Warning"]);
}

#[test]
fn a_time_may_have_an_exponent() {
    for (end, start, expected) in [
        ("1.0005E+03", "1.0006E+03", [": violated", "!Warning"]),
        ("1.0005E+03", "1000.5", [": holds", "!Warning"]),
        ("1.772359200250000000e+18", "1772359200250000001", [": violated", "!Warning"]),
        ("1.0005E+03", "2E+03", [": violated", "omits digits, first on line 3"]),
    ] {
        let text =
            format!("op,value,result,start,end\nwrite,1,,5E-01,{end}\nread,,,{start},{start}");
        Recording::of(&text).assert_says("register", &expected);
        Recording::of(&text.replace(',', ";").replace('.', ",")).assert_says("register", &expected);
    }
    Recording::of("op,value,result,start,duration\nwrite,1,,1,1.5E+01\nread,,,17,1")
        .assert_says("register", &[": violated"]);
}

#[test]
fn rounded_seconds_since_the_epoch_are_refused() {
    for time in ["1.77236E+09", "1.77236e+09", "2E+09", "1.77236E+10"] {
        for text in [
            "op,value,result,start,end\nwrite,1,,@,@\nread,,,@,@\n",
            "time,process,type,f,value\n@,0,invoke,read,\n@,0,ok,read,\n",
        ] {
            Recording::of(&text.replace('@', time))
                .assert_says("register", &["refused: history:2"]);
        }
    }
}

#[test]
fn a_duration_that_omits_digits_causes_a_warning() {
    for duration in ["2E+03", "2E+03us"] {
        Recording::of(&format!("op,result,start,duration_ms\nread,,1,{duration}\n"))
            .fields("call=start:ms")
            .assert_says("register", &["omits digits, first on line 2"]);
    }
}

#[test]
fn rounded_timestamps_are_refused_in_json() {
    for text in [
        r#"{"op":"write","value":3E+09,"start": @ ,"end":null}"#,
        r#"{"op":"write","value":3E+09,"start":1,"end":@}"#,
        r#"{"process":0,"type":"invoke","f":"write","value":3E+09,"time":@}"#,
    ] {
        let history = |time| Recording::of(&text.replace('@', time));
        for time in ["1.77236E+09", "1.77236e+12", "1.77E+18"] {
            history(time).assert_says("register", &["refused: history:1", time]);
        }
        for time in ["1772360000", "1772360000.0", "1.772360000E+09", "1.77235920025e+18"] {
            history(time).assert_says("register", &["1 call,"]);
        }
    }
}

#[test]
fn one_time_for_all_calls_causes_a_warning() {
    for time in ["0", "1772360000", "2026-03-01T10:00:00Z"] {
        let text = "client,op,value,result,start,end\n0,write,1,,@,@\n1,read,,,@,@\n";
        Recording::of(&text.replace('@', time))
            .assert_says("register", &["Warning: all calls have the same time"]);
    }
}
