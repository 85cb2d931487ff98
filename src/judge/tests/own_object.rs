//! The object of one's own that `docs/objects.md` shows.

use seedbed_judge::history::edn::Form;
use seedbed_judge::history::event::{EncodedCall, Event};
use seedbed_judge::history::import::{Import, NilReads};
use seedbed_judge::object::Object;
use seedbed_judge::recorded::Request;

/// Keeps the greatest number. `raise N` returns it.
#[derive(Clone, Debug)]
struct Max;

#[rustfmt::skip]
impl Object for Max {
    type State = i64; type Op = i64; type Ret = i64; type Held = ();
    fn init(&self) -> i64 { 0 }
    fn apply(&self, max: &mut i64, n: &i64) -> i64 { *max = *n.max(max); *max }
    fn reads(&self, _: &i64) -> bool { false }
}

impl Import for Max {
    fn op(event: &Event) -> Result<i64, String> {
        event.value.name().parse().map_err(|_| "raise needs a number".to_owned())
    }
    fn ret(_: &i64, event: &Event, _: NilReads) -> Result<Option<i64>, String> {
        Self::op(event).map(Some)
    }
    fn encoded(n: &i64, ret: Option<&i64>) -> EncodedCall {
        EncodedCall::with("raise", Form::Integer(*ret.unwrap_or(n)))
    }
}

#[test]
fn an_object_of_ones_own_is_judged_as_the_page_shows() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (returned, status) in [(5, 0), (3, 1)] {
        let calls = "0 :invoke :raise 5\n0 :ok :raise 5\n1 :invoke :raise 3\n1 :ok :raise";
        std::fs::write(&file, format!("{calls} {returned}")).unwrap();
        let judgement = Request::new([file.path()], &["linearizable"]).judge_as("max", Max);
        assert_eq!(judgement.unwrap().exit_status(), status);
    }
    let own = include_str!("own_object.rs");
    let own = &own[own.find("/// Keeps").unwrap()..own.find("#[test]").unwrap()];
    let page = include_str!("../../../docs/objects.md");
    assert!(page.contains(own.replace("#[rustfmt::skip]\n", "").trim()));
}
