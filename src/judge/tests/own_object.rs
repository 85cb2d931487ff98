//! The user-defined object that `docs/histories/objects.md` shows.

use std::path::Path;

use seedbed_judge::history::edn::Form;
use seedbed_judge::history::event::{EncodedCall, Event};
use seedbed_judge::history::import::{Import, NilReads};
use seedbed_judge::object::Object;
use seedbed_judge::recorded::{JudgeError, Judgement, Request};

/// A max register: `raise N` returns the greatest number so far.
#[derive(Clone, Debug)]
struct Max;

impl Object for Max {
    type State = i64;
    type Op = i64;
    type Ret = i64;
    type Held = ();

    fn init(&self) -> i64 {
        0
    }

    fn apply(&self, max: &mut i64, number: &i64) -> i64 {
        *max = *number.max(max);
        *max
    }

    fn reads(&self, _op: &i64) -> bool {
        false
    }
}

impl Import for Max {
    fn op(event: &Event) -> Result<i64, String> {
        event.value.name().parse().map_err(|_| "raise needs a number".to_owned())
    }

    fn ret(_op: &i64, event: &Event, _nil: NilReads) -> Result<Option<i64>, String> {
        Self::op(event).map(Some)
    }

    fn encoded(op: &i64, ret: Option<&i64>) -> EncodedCall {
        EncodedCall::with("raise", Form::Integer(*ret.unwrap_or(op)))
    }
}

fn judge_max(file: &Path) -> Result<Judgement, JudgeError> {
    Request::new([file], &["linearizable"]).judge_as("max", Max)
}

#[test]
fn an_object_of_ones_own_is_judged_as_the_page_shows() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (returned, status) in [(5, 0), (3, 1)] {
        let calls = "0 :invoke :raise 5\n0 :ok :raise 5\n1 :invoke :raise 3\n1 :ok :raise";
        std::fs::write(&file, format!("{calls} {returned}")).unwrap();
        assert_eq!(judge_max(file.path()).unwrap().exit_status(), status);
    }
    let own = include_str!("own_object.rs");
    let own = &own[own.find("use std::path").unwrap()..own.find("#[test]").unwrap()];
    let page = include_str!("../../../docs/histories/objects.md");
    assert!(page.contains(own.trim()));
}
