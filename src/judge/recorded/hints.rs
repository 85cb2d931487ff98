//! Hints for violations that may be the recorder's or the user's, and not the system's.
//!
//! A value may be read that is never written, because it is the initial one or because its type has
//! changed on the way. And a queue with several consumers may promise no order.

use std::collections::BTreeSet;

use crate::object::AbstractOp;
use crate::subject::Subject;
use crate::subject::numbered::INITIAL;
use crate::verdict::Core;

/// What might be wrong instead of the system.
pub(super) fn hints(object: &str, subject: &dyn Subject, core: &Core) -> Option<String> {
    let history = subject.numbered();
    let gives = |op| match op {
        AbstractOp::Write(value) | AbstractOp::Put(value) => Some(value),
        AbstractOp::Swap { to, done: None | Some(true), .. } => Some(to),
        _ => None,
    };
    let finds = |op| match op {
        AbstractOp::Read(value) | AbstractOp::Take(Some(value)) => value,
        AbstractOp::Swap { from, done: Some(true), .. } => Some(from),
        _ => None,
    };
    let mut is_written = vec![false; history.values];
    history
        .calls
        .iter()
        .filter_map(|call| gives(call.op))
        .for_each(|it| is_written[it as usize] = true);
    let found = core.calls.iter().filter_map(|call| Some((*call, finds(history.calls[*call].op)?)));
    let mut found = found.filter(|(_, value)| *value != INITIAL);
    let (call, value) = found.clone().find(|it| !is_written[it.1 as usize]).or(found.next())?;
    let word = subject.word(value);
    let bare = |word: &str| word.trim_matches(['"', ':']).trim_end_matches(".0").to_owned();
    let written = (0..).zip(&is_written).filter(|it| *it.1 && !is_written[value as usize]);
    if let Some(other) = written.map(|it| subject.word(it.0)).find(|it| bare(it) == bare(&word)) {
        return Some(format!(
            "Hint: {word} is read and {other} is written: they differ only by their type."
        ));
    }
    let before = history.calls.iter().enumerate().filter(|(other, it)| {
        history.part_of(*other) == history.part_of(call)
            && (gives(it.op).is_some() || it.op == AbstractOp::Other)
            && it.to < history.calls[call].from
    });
    let is_mark = word.trim_start_matches('"').starts_with(':') && !is_written[value as usize];
    if object.ends_with("register") || object == "kv" {
        let word = if is_mark { word.trim_matches('"') } else { &word };
        let word =
            if object == "kv" && bare(word).parse::<i64>().is_ok() { &bare(word) } else { word };
        let option = if word.contains('"') { format!("'{word}'") } else { word.to_owned() };
        return (is_mark || before.count() == 0).then(|| {
            format!(
                "Hint: {word} is read before it is written. If it is the initial value, or means \
                 none: `--initial {option}`."
            )
        });
    }
    let takes =
        (0..subject.size()).filter(|call| matches!(history.calls[*call].op, AbstractOp::Take(_)));
    let consumers = BTreeSet::from_iter(takes.map(|call| subject.span(call).process)).len();
    if !is_written[value as usize] {
        Some(format!("Hint: if {word} was there before the first call: `--initial '[{word}]'`."))
    } else {
        let hint = "Hint: a queue with several consumers may promise no order: \
                    `--object unordered-queue`.";
        (object == "queue" && consumers > 1).then(|| hint.to_owned())
    }
}
