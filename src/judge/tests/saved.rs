//! Histories in all the forms that users save, and the objects that only recorded histories use.
//! Each history is checked from files, for its verdict and its messages.

use std::fs;
use std::io::Write;
use std::sync::Arc;

use flate2::{Compression, write::GzEncoder};
use seedbed_judge::recorded::{Initial, Judgement, Request};

/// Judges some files, after a change of the request.
fn judged(
    files: &[&[u8]],
    object: &str,
    change: impl Fn(&mut Request),
) -> Result<Judgement, String> {
    let folder = tempfile::tempdir().unwrap();
    for (number, text) in files.iter().enumerate() {
        fs::write(folder.path().join(number.to_string()), text).unwrap();
    }
    let mut request = Request::new([folder.path()], &["linearizable"]);
    change(&mut request);
    request.judge(object).map_err(|error| error.to_string())
}

fn says(text: &str, object: &str, initial: Option<&str>) -> String {
    let change = |request: &mut Request| request.options.initial = initial.map(Initial::parse);
    judged(&[text.as_bytes()], object, change).map_or_else(|error| error, |it| it.to_string())
}

/// A stale read, in every way of writing it.
const JSON: &str = r#"{"process":0,"type":"invoke","f":"write","value":1,"time":5000}
{"process":0,"type":"ok","f":"write","value":1,"time":5010}
{"process":1,"type":"invoke","f":"write","value":2,"time":5020}
{"process":1,"type":"ok","f":"write","value":2,"time":5030}
{"process":0,"type":"invoke","f":"read","value":null,"time":5040}
{"process":0,"type":"ok","f":"read","value":1,"time":5050}
"#;

const TXT: &str = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:write\t2\n\
                   1\t:ok\t:write\t2\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n";

const RECORDS: [&str; 2] = [
    r#"{"ClientId":0,"Input":{"Op":"read"},"Call":40,"Output":{"Value":1},"Return":50}
       {"ClientId":0,"Input":{"Op":"write","Value":1},"Call":0,"Output":{},"Return":10}"#,
    r#"{"ClientId":1,"Input":{"Op":"Write","Value":2},"Call":20,"Output":"OK","Return":30}"#,
];

fn variants() -> Vec<(&'static str, Vec<Vec<u8>>)> {
    let one = |text: String| vec![text.into_bytes()];
    let utf16 = |bytes: fn(u16) -> [u8; 2]| {
        vec![format!("\u{feff}{JSON}").encode_utf16().flat_map(bytes).collect()]
    };
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(JSON.as_bytes()).unwrap();
    let edn =
        JSON.replace("\":", " ").replace("{\"", "{:").replace(",\"", ", :").replace(" \"", " :");
    let edn = edn.replace('"', "").replace("null", "nil");
    let of = |process| {
        JSON.split_inclusive('\n')
            .filter(|it| it.contains(process))
            .collect::<String>()
            .into_bytes()
    };
    let log: String =
        TXT.lines().map(|it| format!("INFO  jepsen.util - {}\n", it.replace('\t', "  "))).collect();
    vec![
        ("no last line feed", one(JSON.trim_end().into())),
        ("a byte-order mark and CR LF", one(format!("\u{feff}{}", JSON.replace('\n', "\r\n\r\n")))),
        ("UTF-16, little end", utf16(u16::to_le_bytes)),
        ("UTF-16, big end", utf16(u16::to_be_bytes)),
        ("gzip", vec![packed.finish().unwrap()]),
        ("several lines for an event", one(JSON.replace(',', ",\n  "))),
        ("other fields", one(JSON.replace('}', ",\"code\":1e999,\"error\":{\"a\":[1.5]}}"))),
        ("processes as texts", one(JSON.replace(":0,", ":\"0\",").replace("ss\":1,", "ss\":1.0,"))),
        ("fractions", one(JSON.replace("ue\":1,", "ue\":1.5,"))),
        ("times with fractions", one(JSON.replace(":50", ":5.0").replace("5.000", "5"))),
        ("escapes", one(edn.replace("value 1", r#"value {:a "caf\u00e9\f\ud83d\ude00\u0022"}"#))),
        ("no EDN in other fields", one(edn.replace('}', r#", :a #"\d+", :b #<Atom 1>}"#))),
        (
            "a log in colours",
            one(log.replace("INFO", "\x1b[32mINFO").replace('\n', "\x1b[K\x1b(B\x1b[m\n")),
        ),
        ("times that run backwards", one(JSON.replace("5020", "4930"))),
        ("a file for each client", vec![of("ss\":0"), of("ss\":1")]),
        ("EDN", one(edn.clone())),
        ("big numbers", one(edn.replace('}', ", :a ##Inf, :b [1e999M 99999999999999999999N]}"))),
        ("a big value", one(edn.replace("value 1", "value 99999999999999999999N"))),
        ("history.txt", one(TXT.into())),
        (
            "a log with blanks",
            one(format!("[INFO] Building\n{log}Exception\n\tat a.b(C.java:1)\n")),
        ),
        ("a record for each call", one(RECORDS.join("\n"))),
        ("records for each client", RECORDS.map(|it| it.into()).into()),
    ]
}

#[test]
fn every_way_to_save_a_history_gives_its_verdict() {
    for (how, files) in variants() {
        let files = Vec::from_iter(files.iter().map(Vec::as_slice));
        let judged =
            judged(&files, "register", |_| ()).unwrap_or_else(|why| panic!("{how}: {why}"));
        let found = (judged.operations, judged.processes, judged.models[0].core.len());
        assert_eq!(found, (3, 2, 3), "{how}: {judged}");
        let warns = ["times that run", "times with", "a log with blanks", "a file for each"];
        let warns = warns.iter().any(|it| how.starts_with(it));
        let unread = match how {
            "other fields" => 1,
            "no EDN in other fields" | "big numbers" => 2,
            _ => 0,
        };
        let notes = usize::from(warns) + usize::from(files.len() > 1) + unread;
        assert_eq!(judged.notes.len(), notes, "{how}: {judged}");
        let folder = std::env::temp_dir();
        let sources =
            format!("{}0, of process 1 in {}", std::path::MAIN_SEPARATOR, folder.display());
        assert_eq!(judged.to_string().contains(&sources), files.len() > 1);
    }
}

#[test]
fn records_name_their_fields_and_functions() {
    let text = br#"{"c":7,"in":{"kind":1,"k":"x","v":"a"},"t":[1.5,2.5]}
                   {"c":8,"in":{"kind":1,"k":"x","v":"b"},"t":[2,null]}
                   {"c":7,"in":{"kind":0,"k":"x"},"t":[2.5,3],"out":"b"}"#;
    let fields = "process=c,f=in.kind:get/put,key=in.k,value=in.v,call=t.0,return=t.1,result=out";
    let with = |fields: &str| judged(&[text], "kv", |it| it.fields = Some(fields.parse().unwrap()));
    assert_eq!(with(fields).unwrap().order.unwrap().lines, [Some(1), Some(2), Some(3)]);
    assert!(with(&fields.replace(":get/put", "")).unwrap_err().contains("`--fields f="));
    assert!(with(&fields.replace("t.0", "t.9")).unwrap_err().contains("`--fields call=NAME`"));
    assert!(with(&fields.replace("=out", "=uot")).unwrap_err().contains("no record has `uot`"));
    assert!(with(&format!("{fields},ok=done")).unwrap().notes[0].contains("no record has `done`"));
}

#[test]
fn what_may_be_a_call_is_never_dropped_without_a_word() {
    let named = |calls| events(calls).replace(":process 1", ":process :nemesis");
    let map = "jepsen.util - 0 :invoke :read nil\njepsen.util - {:process 0, :type :ok}";
    for (object, text, expected) in [
        ("set", &*named("0 add 1; 1 read -> [9]"), ":3: a process that makes calls"),
        ("list-append", &named("0 txn []; 1 txn [[:r 1 [9]]]"), ":3: a process that makes calls"),
        ("register", &TXT.replace(":ok\t:read", "ok\t:read"), ":6: the :type is not a keyword"),
        ("register", map, ":2: this looks like an event"),
        ("register", &RECORDS[0].replacen("Return", "Retrun", 1), "a result but no return time"),
        ("list-append", &events("0 txn [[:append 1 1]] -> [[:append 1 2]]"), "different writes"),
        ("register", "{:process 0 :type :invoke :f :write :value 1x}", r#"column 44: "1x}""#),
    ] {
        let said = says(text, object, None);
        assert!(said.contains(expected), "{text}\n{said}");
    }
}

#[test]
fn files_are_merged_by_all_digits_of_their_times() {
    for start in ["1.000000", "1700000000000."] {
        let file = |process, f, [from, to]: [u8; 2]| {
            let event = |kind, time| {
                format!(
                    "{{:process {process} :type :{kind} :f :{f} :value 1 :time {start}{time}}}\n"
                )
            };
            event("invoke", from) + &event("ok", to)
        };
        let files = [file(0, "write", [3, 4]), file(1, "read", [1, 2])];
        let judged = judged(&files.each_ref().map(String::as_bytes), "register", |_| ()).unwrap();
        assert_eq!(judged.models[0].verdict.word(), "violated", "{judged}");
    }
}

#[test]
fn no_output_replaces_the_history() {
    let page = |it: &mut Request| it.options.outputs.html = Some(it.files[0].join(".").join("0"));
    assert!(
        judged(&[TXT.as_bytes()], "register", page).unwrap_err().contains("is the input history")
    );
}

/// Calls one after the other, between semicolons: `0 write 1`, `1 read -> 1`, or `0 write 1 -> ?`
/// for an unknown outcome.
fn events(calls: &str) -> String {
    let call = |call: &str| {
        let (call, returned) = call.trim().split_once(" -> ").unwrap_or((call.trim(), ""));
        let [process, f, value] = [0, 1, 2].map(|n| call.splitn(3, ' ').nth(n).unwrap_or("nil"));
        let (kind, returned) = match returned {
            "?" => ("info", "nil"),
            "" => ("ok", value),
            other => ("ok", other),
        };
        let event =
            |kind, value| format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n");
        event("invoke", value) + &event(kind, returned)
    };
    calls.split(';').map(call).collect()
}

/// An object, calls, and what is said of them.
#[rustfmt::skip]
const SAID: [(&str, &str, &str); 40] = [
    ("register", "0 write 1 -> ?; 0 write 2; 0 read -> 1", ": holds"),
    ("register", "0 write \"12\"; 1 read -> 12", "they differ only by their type"),
    ("register", "0 read -> 5; 0 write 6", "`--initial 5`"),
    ("register", "0 txn [[:r 1 nil]]", "use `--object list-append`"),
    ("cas-register", "0 write [:k 1]; 0 cas [:k 1 2]; 0 read [:k nil] -> [:k 1]", ": violated"),
    ("kv", "0 put [:k 1]; 0 cas [:k 1 2]; 0 get [:k nil] -> [:k 2]", ": holds"),
    ("kv", "0 put [:k 1]; 0 delete [:k nil]; 0 get [:k nil] -> [:k :nil]", "`--initial :nil`"),
    ("queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue -> 2; 2 dequeue -> 1", "unordered-queue"),
    ("unordered-queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue -> 2; 2 drain -> [1]", ": holds"),
    ("unordered-queue", "0 enqueue 1; 0 enqueue 2; 2 drain -> [2]", "1 is lost"),
    ("unordered-queue", "0 enqueue 1; 1 dequeue -> ?; 2 drain -> []", ": holds"),
    ("unordered-queue", "0 enqueue 1; 1 dequeue -> 1; 2 drain -> [1]", "1 comes out twice"),
    ("unordered-queue", "0 enqueue 1; 0 enqueue 2; 1 drain -> ?; 2 drain -> [2]", ": holds"),
    ("unordered-queue", "0 enqueue 1; 1 dequeue -> \"1\"", "they differ only by their type"),
    ("set", "0 add \"1\"; 1 read -> [\"1\" 1]", "they differ only by their type"),
    ("set", "0 add 1; 1 contains 2 -> true", "`--initial '[2]'`"),
    ("list-append", "0 txn [[:append 0 1]]; 1 txn [[:r 0 [\"1\"]]]", "only by their type"),
    ("rw-register", "0 txn [[:r 1 0] [:w 1 1]]", "`--initial '0'`"),
    ("counter", "0 read -> 5; 0 add 1", "`--initial 5`"),
    ("counter", "0 add 2; 1 add 3 -> ?; 0 read -> 2; 0 read -> 5", ": holds"),
    ("counter", "0 add 2; 1 add 3 -> ?; 0 read -> 6", "at least 2 and at most 5"),
    ("counter", "0 add 2; 1 add 3 -> ?; 0 read -> 5; 0 read -> 2", ": violated"),
    ("set", "0 add 1; 1 add 2 -> ?; 0 read -> #{1 2}", ": holds"),
    ("set", "0 add 1; 0 add 2; 1 read -> #{2}", "1 is lost"),
    ("set", "0 add 1; 0 remove 1; 1 read -> [1]", ": violated"),
    ("bank", "0 read -> {0 9}; 0 transfer {:from 0 :to 1 :amount 4}; 1 read -> {0 5 1 4}",
        ": holds"),
    ("bank", "0 read -> {0 9}; 0 transfer {:from 0 :to 1 :amount 4}; 1 read -> {0 9}",
        "is conserved"),
    ("bank", "0 read -> {0 9}; 1 read -> {0 9 1 4}", "is 9 in one read, and 13 in another"),
    ("revision-kv",
        "0 put [:k 1] -> [:k [5 1]]; 0 cas [:k [5 2]] -> ?; 1 get [:k nil] -> [:k [8 2]]",
        ": holds"),
    ("revision-kv", "0 put [:k 1] -> [:k [5 1]]; 0 cas [:k [4 2]] -> [:k [6 2]]", ": violated"),
    ("revision-kv", "0 put [:k 1] -> [:k [5 1]]; 0 cas [:k [5 2]] -> [:k false]", ": violated"),
    ("revision-kv", "0 put [:k 1] -> [:k [5 1]]; 0 put [:k 2] -> [:k [5 2]]", ": violated"),
    ("mutex", "0 acquire \"ann\"; 1 release \"ann\"; 1 acquire \"bo\"", ": holds"),
    ("mutex", "0 acquire \"ann\"; 0 release \"bo\"", "release \"bo\" -> ok"),
    ("reentrant-mutex", "0 acquire; 0 acquire; 0 release; 0 release; 1 acquire", ": holds"),
    ("reentrant-mutex", "0 acquire; 0 acquire; 0 release; 1 acquire", ": violated"),
    ("fenced-mutex", "0 acquire -> 3; 0 release; 1 acquire -> 4", ": holds"),
    ("fenced-mutex", "0 acquire -> 3; 0 release; 1 acquire -> 3", "after token 3"),
    ("semaphore:3", "0 acquire 2; 1 acquire 2 -> false; 0 release 1; 1 acquire 2", ": holds"),
    ("semaphore:3", "0 acquire 2; 1 acquire 2", "1 free"),
];

#[test]
fn objects_get_their_verdicts_and_hints() {
    for (object, calls, expected) in SAID {
        let said = says(&events(calls), object, None);
        assert!(said.contains(expected), "{object}: {calls}\n{said}");
    }
}

#[test]
fn every_object_has_an_initial_state() {
    for (object, initial, calls) in [
        ("kv", ":nil", "0 put [:k 1]; 0 delete [:k nil]; 0 get [:k nil] -> [:k :nil]"),
        ("kv", "{\"k\":\"a\"}", "0 append [\"k\" \"b\"]; 0 get [\"k\" nil] -> [\"k\" \"ab\"]"),
        ("queue", "[1 2]", "0 dequeue -> 1"),
        ("stack", "[1 2]", "0 pop -> 2"),
        ("set", "#{1}", "0 read -> #{1}"),
        ("counter", "7", "0 add 1; 0 read -> 8"),
        ("mutex", "held", "0 release"),
        ("semaphore:2", "2", "0 acquire -> false"),
        ("rw-register", "0", "0 txn [[:r 1 0]]"),
    ] {
        let [without, with] = [None, Some(initial)].map(|it| says(&events(calls), object, it));
        assert!(without.contains(": violated") && with.contains(": holds"), "{without}{with}");
    }
    for (object, initial, call) in [("queue", "1", "0 dequeue"), ("semaphore:3", "5", "0 release")]
    {
        assert!(says(&events(call), object, Some(initial)).contains("no such initial value"));
    }
}

#[test]
fn transactions_are_read_in_every_format() {
    let json = r#"{"process":0,"type":"ok","value":[["r",0,null],["w",1,1]]}
                  {"process":1,"type":"ok","f":"txn","value":[["r",1,null],["w",0,1]]}"#;
    let lines = "r(0,0,0,0)\nw(1,1,0,0)\n\nw(0,7,0,-1)\nr(1,0,1,1)\nw(0, 1, 1, 1)\r\n";
    let session = |read, written| {
        let read = format!(r#"{{"Read":{{"variable":{read},"version":null}}}}"#);
        let write = format!(r#"{{"Write":{{"variable":{written},"version":1}}}}"#);
        format!(r#"[{{"events":[{read},{write}],"committed":true}}]"#)
    };
    let sessions = format!("[{},{}]", session(0, 1), session(1, 0));
    for text in [json, lines, &sessions, &format!("{{\"params\":{{}},\"data\":{sessions}}}")] {
        let all =
            judged(&[text.as_bytes()], "rw-register", |it| it.models = vec!["all".into()]).unwrap();
        assert_eq!(all.anomalies[0].known_as, Some("write-skew"), "{all}");
        assert_eq!(all.profile.unwrap().strongest, ["strong-session-snapshot-isolation"]);
        for end in 0..text.len() {
            let cut = judged(&[&text.as_bytes()[..end]], "rw-register", |_| ());
            assert!(cut.is_ok() || cut.is_err_and(|why| why.contains(": ")));
        }
    }
    assert!(says(json, "list-append", None).contains("Is the object rw-register?"));
    assert!(
        says(&events("0 txn [[:append 0 1]]; 0 txn [[:append 0 1]]"), "list-append", None)
            .contains("twice, first on line 1")
    );
    assert!(says("w(0,1,0,0)\nw(0,1)", "rw-register", None).contains(":2: `w(0,1)` is not valid"));
}

/// A limit of memory stops all judges of a process, so this test runs itself once more.
#[test]
fn an_unknown_verdict_says_which_option_helps() {
    const INNER: &str = "SEEDBED_RUNS_OUT_OF_MEMORY";
    let appends = (0..26).map(|n| format!("{n} append [:k \"{}\"] -> ?;", "c".repeat(n + 1)));
    let hard = events(&format!(
        "{} 90 get [:k nil] -> [:k \"{}\"]",
        String::from_iter(appends),
        "c".repeat(1_000)
    ));
    let note = |change: &dyn Fn(&mut Request)| {
        judged(&[hard.as_bytes()], "kv", change).unwrap().notes.concat()
    };
    if std::env::var_os(INNER).is_some() {
        let looks = Arc::new(std::sync::atomic::AtomicUsize::new(0));
        let memory = move || {
            (looks.fetch_add(1, std::sync::atomic::Ordering::Relaxed) < 60)
                .then_some(())
                .ok_or("it is full".to_owned())
        };
        let memory: Arc<dyn Fn() -> _ + Send + Sync> = Arc::new(memory);
        return assert!(
            note(&|it| (it.memory, it.options.budget) = (Some(memory.clone()), u64::MAX))
                .contains("`--memory`")
        );
    }
    assert!(note(&|it| it.options.budget = 1_000).contains("`--budget`"));
    let time = Some(std::time::Duration::from_millis(300));
    assert!(
        note(&|it| (it.options.budget, it.options.time) = (u64::MAX, time)).contains("`--timeout")
    );
    let mut inner = std::process::Command::new(std::env::current_exe().unwrap());
    let inner = inner
        .args(["--exact", "saved::an_unknown_verdict_says_which_option_helps"])
        .env(INNER, "1");
    assert!(String::from_utf8(inner.output().unwrap().stdout).unwrap().contains("1 passed"));
}
