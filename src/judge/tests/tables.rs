//! Records in CSV and TSV as people save them, and records with a duration in place of an end.

use std::fmt::Write;

use crate::advice::advised;
use crate::common::Recording;

/// A stale read.
const CSV: &str = "client,op,key,value,result,start,end
c1,put,x,a,,10.5,12
c1,put,x,b,,13,15
c2,get,x,,a,16,17
";

const TRIMMED: &str = "The spaces around keys and values are removed";

#[test]
fn every_way_to_save_a_table_gives_its_verdict() {
    let quoted = CSV.lines().map(|line| format!("\"{}\"\r\n", line.replace(',', "\",\"")));
    let (header, rows) = CSV.split_once('\n').unwrap();
    for (text, line) in [
        (CSV.to_owned(), 4),
        (CSV.trim_end().to_owned(), 4),
        (CSV.replace(',', "\t"), 4),
        (CSV.replace(',', ", "), 4),
        (format!("{header}\n{}", rows.replace(',', ", ")), 4),
        (format!("{header}\n{}", rows.replace(',', "  ,")), 4),
        (format!("{header}\n{}", rows.replace(',', ",\t")), 4),
        (CSV.replace(',', ", ").replace("put, x, a", "\"put\", \"x\", \"a\""), 4),
        (CSV.replace('\n', "\r"), 4),
        (CSV.replace('\n', ",\n"), 4),
        (CSV.replace(header, &header.to_uppercase()), 4),
        (format!("\u{feff}{}", CSV.replace('\n', "\r\n")), 4),
        (format!("sep=;\n{}", CSV.replace(',', ";").replace('.', ",")), 5),
        (String::from_iter(quoted), 4),
        (CSV.replace(",a,", ",\"a,\"\"\n1\","), 5),
        (CSV.replace('\n', "\r\n\r\n,,,,,,\r\n"), 10),
        (format!("Calls of run 7, start 10:00, by client,,,,\n\n{CSV}"), 6),
        (format!("[run 7] nightly\n{CSV}"), 5),
        (format!("# exported\n{header}\n{header}\n{rows}"), 6),
    ] {
        for name in ["history", "calls.csv"] {
            let judged = Recording::of_files(&[(name, &text)]).judged("kv");
            let lines = Vec::from_iter(judged.models[0].core.iter().map(|call| call.line));
            assert_eq!((lines.len(), lines.last()), (3, Some(&Some(line))), "{text:?}\n{judged}");
            let is_padded = [", x", "x  ,", ",\tx"].iter().any(|key| text.contains(key));
            assert_eq!(judged.to_string().contains(TRIMMED), is_padded, "{text:?}\n{judged}");
            let others = judged.notes.len() - usize::from(is_padded);
            assert_eq!(others, 1, "only the names of the clients: {text:?}\n{judged}");
        }
    }
}

#[test]
fn a_broken_table_is_refused_with_its_cause() {
    for (text, cause) in [
        (CSV.replace(",16,17", ",16"), ":4: the row has 6 cells, but the header has 7"),
        (CSV.replace(",b,", ",b,c,"), ":3: the row has 8 cells"),
        (CSV.replace(",12", ",\"12"), "a quote in this row is not closed"),
        (CSV.replace("result", "key"), ":1: the header has the field `key` twice"),
        (CSV.replace(",b,", ",,"), ":3: the record has no field for `value`"),
        (CSV.replace("13,", "1.77E+18,"), ":3: `start` is \"1.77E+18\", which is not a time"),
        (CSV.replace(",16,17", ""), "the file may be cut off"),
        (CSV.replace(",13,15", ""), "!cut off"),
        (CSV.replace(",15", "").replace(',', "\t"), "trailing tabs were trimmed"),
        (CSV.replace(',', "|"), ":1: the cells are separated by pipes"),
        (CSV.replace(',', " | "), ":1: the cells are separated by pipes"),
        (CSV.replace("c2", "partition begins\nc2"), "if it is a comment"),
        (CSV.replace("c2", "# he said,\"stop\nc2"), "a quote in this row is not closed"),
        (CSV.replace(",b,", ", \"b,c\","), "the space before the quote"),
        (format!("c0,put,x,z,,1,2\n{CSV}"), ":1: this call stands above the header"),
        ("process,type,f,start\n0,invoke,get,1\n".to_owned(), "one row for each event"),
    ] {
        Recording::of(&text).assert_says("kv", &["refused", cause]);
    }
}

#[test]
fn columns_with_other_names_are_advised() {
    let text =
        CSV.replace("client,op", "Thread,Method").replace("start,end", "Start Time,End Time");
    let fields = "process=Thread,f=Method,call=Start_Time,return=End_Time";
    advised(Recording::of(&text), "kv", fields).assert_says("kv", &[": violated", "!Warning"]);
    let headless = Recording::of_files(&[("a.csv", CSV.split_once('\n').unwrap().1)]);
    headless.assert_says("kv", &["refused: a.csv: CSV needs a header"]);
    let unnamed = Recording::of_files(&[("a.csv", "a,b,c,d\nread,1,2,5\n")]);
    unnamed.assert_says("register", &["`--fields f=NAME`", "`a`, `b`, `c`, `d`"]);
    unnamed.fields("f=a,call=b,return=c,result=d").assert_says("register", &[": violated"]);
}

#[test]
fn cells_keep_their_text() {
    for (written, read, verdict) in [
        ("007", "7", ": violated"),
        ("1e3", "1000", ": violated"),
        ("5", "5.0", ": holds"),
        ("\"[1,2]\"", "\"[1, 2]\"", ": holds"),
        ("12345678901234567890123", "12345678901234567890124", ": violated"),
    ] {
        let text = format!("op,value,result,start,end\nwrite,{written},,1,2\nread,,{read},3,4");
        Recording::of(&text).assert_says("register", &[verdict]);
    }
}

#[test]
fn a_duration_stands_for_an_end() {
    let dates = ["2026-03-01T10:00:00Z", "2026-03-01T10:00:02Z"];
    let table = |header: &str, [first, second]: [&str; 2], length: &str| {
        Recording::of(&format!(
            "op,value,result,{header}\nwrite,1,,{first},{length}\nread,,,{second},{length}"
        ))
    };
    for (header, starts, [short, long]) in [
        ("start,duration", ["10", "12"], ["1.9", "2"]),
        ("start,duration_ms", dates, ["1999", "2000"]),
        ("start,duration", dates, ["1999.9ms", "2s"]),
    ] {
        table(header, starts, short).assert_says("register", &[": violated", "!Warning"]);
        table(header, starts, long).assert_says("register", &[": holds", "!Warning"]);
    }
    let named = advised(table("start,latency", dates, "1999"), "register", "duration=latency");
    advised(named, "register", "duration=latency:ms").assert_says("register", &[": violated"]);
    let seconds = table("start,duration_s", ["1000", "3000"], "1");
    advised(seconds, "register", "call=start:ms").assert_says("register", &[": violated"]);
    let timed_out = r#"{"op":"write","value":1,"start":1,"duration":1}
        {"op":"read","result":null,"start":3,"end":4,"duration":1}"#;
    Recording::of(timed_out).assert_says("register", &[": holds"]);
}

#[test]
fn many_records_are_put_in_order() {
    for (stale, verdict) in [(None, ": holds"), (Some(7_001), ": violated")] {
        let mut text = "client,op,key,value,result,start,end\n".to_owned();
        for call in (0..10_000).rev() {
            let value = call / 2 - if stale == Some(call) { 200 } else { 0 };
            let what = if call % 2 == 0 { format!("{value},") } else { format!(",{value}") };
            let (op, key, start) = (["put", "get"][call % 2], call / 2 % 100, call * 10);
            writeln!(text, "c{},{op},k{key},{what},{start},{}", call % 10, start + 25).unwrap();
        }
        Recording::of(&text).assert_says("kv", &["10000 calls", verdict, "!Warning"]);
    }
}

#[test]
fn a_table_is_told_from_edn_and_from_a_table_of_other_things() {
    let titled = format!("(run 7)\n{CSV}");
    Recording::of_files(&[("calls.csv", &titled)]).assert_says("kv", &[": violated"]);
    let events = crate::common::json("0 write 1; 1 read -> 2");
    for name in ["metrics.csv", "stats.csv"] {
        Recording::of_files(&[("node.jsonl", &events), (name, "time,cpu,mem\n1,2,3\n")])
            .assert_says("register", &[": violated"]);
    }
}

#[test]
fn an_empty_value_is_not_sought_in_another_column() {
    Recording::of("op,key,value,start,end,host\nput,x,,1,2,a\n")
        .assert_says("kv", &["refused", "!value=host"]);
}

#[test]
fn comments_between_rows_are_skipped() {
    for comment in ["# partition begins", "#x", "  // n1, n2", "-- healed", "# a,b,c,d,e,f,g"] {
        Recording::of(&CSV.replace("c2", &format!("{comment}\nc2")))
            .assert_says("kv", &["3 calls", ": violated", "skipped, first on line 4", "!Warning"]);
    }
    let marked = CSV.replace("\nc", "\n#");
    Recording::of(&marked).assert_says("kv", &[": violated", "is read as a call"]);
    Recording::of(&marked.replace(",16,17", "")).assert_says("kv", &["cut off"]);
    Recording::of(&marked.replace(",12", "")).assert_says("kv", &["refused: history:2"]);
    Recording::of(&marked.replace("start", "begin")).assert_says("kv", &["call=begin"]);
    let lost = "#run\nop,value,result,start,end\nwrite,1,,1,2\nread,,1,3,4\nread,,,5,6\n";
    Recording::of_files(&[("a.csv", lost)]).assert_says("register", &[": violated"]);
}

#[test]
fn spaces_that_may_be_data_are_kept_and_named() {
    Recording::of(&CSV.replace(",b,", ",a ,"))
        .assert_says("kv", &[": violated", "The spaces around"]);
}

#[test]
fn spaces_in_the_header_do_not_trim_the_rows() {
    let (header, rows) = CSV.split_once('\n').unwrap();
    let rows = rows.replace(",a,", ",\"a \",").replace(",b,", ",a,");
    let spaced = header.replace(',', ", ");
    for header in [header.replace("end", " end"), format!("{spaced}\n{spaced}"), spaced] {
        Recording::of(&format!("{header}\n{rows}"))
            .assert_says("kv", &[": violated", "read as a part of it"]);
    }
}

#[test]
fn aligned_columns_are_padded() {
    let aligned = |text: &str, is_left: bool| {
        let cell = |(cell, width): (&str, usize)| {
            if is_left { format!("{cell:<width$}") } else { format!("{cell:>width$}") }
        };
        let row = |row: &str| {
            let cells = Vec::from_iter(row.split(',').zip([6, 3, 3, 5, 6, 5, 3]).map(cell));
            format!("{}\n", cells.join(",").trim_end())
        };
        Recording::of(&String::from_iter(text.lines().map(row)))
    };
    for text in [CSV, &CSV.replace(",1", ",100001"), &CSV.replace('x', "é")] {
        for is_left in [true, false] {
            aligned(&text.replace(",,a", ",,b"), is_left).assert_says("kv", &[": holds", TRIMMED]);
            aligned(text, is_left).assert_says("kv", &[": violated", "!never written"]);
        }
    }
}

#[test]
fn a_call_that_begins_like_a_comment_is_never_skipped() {
    let history = |row: &str| {
        let header = CSV.lines().next().unwrap();
        Recording::of(&format!("{header}\n0,put,x,a,,-9,-8\n0,put,x,b,,-7,-6\n{row}\n"))
    };
    for row in [r#"#1, "get", "x", , "a", "5", "6""#, "#1,get,x,,a,-5,6", "#1,get,x,,a,+5,+6"] {
        history(row).assert_says("kv", &[": violated", "is read as a call"]);
    }
    for row in ["#1,get,x,,a,,6", "#1,GET,x,,a,noon,6", "#1,get,x,,a,-5", "#1,fetch,x,,a,.5,6"] {
        history(row).assert_says("kv", &["refused: history:4"]);
    }
}
