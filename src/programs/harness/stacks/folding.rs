//! Which frames of a stack a trace stores, and which of those a listing shows.

use seedbed_support::plural::counted;

use super::frame::{Frame, Owner};
use crate::harness::text::excerpt;

/// The functions in which the test harness waits for a node's closure. Their callers are left out.
/// The harness of older compilers has `test_main_static`.
const HARNESS: [&str; 3] =
    ["seedbed_cluster::node::run", "test::test_main_env_args", "test::test_main_static"];
/// The crate whose frames below a task of the user are the same for all tasks.
const EXECUTOR: &str = "tokio";

/// The most frames of a stack that a trace stores.
const STORED_MAX: usize = 100;
/// The number of frames that are stored of a stack that has only frames of the system.
const SYSTEM_FRAMES: usize = 4;
/// The most consecutive frames of the user that an abridged listing has.
const DEPTH_OF_USER: usize = 20;

/// The most frames of the user that a brief listing has, or else of other code.
const BRIEF_DEPTH: usize = 4;

fn is_harness(frame: &Frame) -> bool {
    frame.function.as_deref().is_some_and(|function| HARNESS.contains(&function))
}

/// The inner `frames`, without those of an executor that runs the user's code.
pub fn above_executor(frames: &[Frame]) -> &[Frame] {
    let is_executor = |it: &&Frame| matches!(&it.owner, Owner::Package(name) if name == EXECUTOR);
    let inner = &frames[..frames.len() - frames.iter().rev().take_while(is_executor).count()];
    if inner.iter().any(|frame| frame.owner == Owner::User) { inner } else { frames }
}

/// Drops the frames of the system, except the one in which the other code currently is, such as
/// `Mutex::lock`.
pub fn essential(mut frames: Vec<Frame>) -> Vec<Frame> {
    let mut inner = frames.iter().take_while(|frame| frame.owner == Owner::System);
    if let Some(harness) = inner.find(|frame| is_harness(frame)) {
        return vec![harness.clone()];
    }
    let Some(first) = frames.iter().position(|frame| frame.owner != Owner::System) else {
        let innermost = frames.into_iter().enumerate();
        let telling = innermost.filter(|(index, frame)| *index == 0 || frame.function.is_some());
        return telling.map(|(_, frame)| frame).take(SYSTEM_FRAMES).collect();
    };
    let outer = frames.split_off(first).into_iter().filter(|frame| frame.owner != Owner::System);
    frames.pop().into_iter().chain(outer).take(STORED_MAX).collect()
}

fn line(frame: &Frame) -> String {
    if is_harness(frame) {
        "  in the test harness".to_owned()
    } else {
        format!("  {}", excerpt(&frame.to_string(), 300))
    }
}

/// The `frames` without the closure by which `#[test]` calls a test's function.
fn without_test_wrapper(frames: &[Frame]) -> &[Frame] {
    let [.., test, wrapper] = frames else { return frames };
    let wrapped = wrapper.function.as_ref().and_then(|name| name.strip_suffix("::{{closure}}"));
    if wrapped.is_some() && wrapped == test.function.as_deref() {
        return &frames[..frames.len() - 1];
    }
    frames
}

/// The indented lines of the innermost frames of the user. The frames within each function that the
/// user's code has called are folded into one line, which names that function.
pub fn brief_lines(frames: &[Frame]) -> Vec<String> {
    let frames = without_test_wrapper(frames);
    let is_own = |frame: &Frame| frame.owner == Owner::User;
    let has_own = frames.iter().any(is_own);
    let shown = (0..frames.len()).filter(|index| !has_own || is_own(&frames[*index]));
    let end = shown.take(BRIEF_DEPTH).last().map_or(0, |index| index + 1);
    let mut lines = Vec::new();
    for group in frames[..end].chunk_by(|inner, outer| has_own && !is_own(inner) && !is_own(outer))
    {
        let outermost = &group[group.len() - 1];
        lines.push(match &outermost.function {
            Some(function) if has_own && !is_own(outermost) => {
                format!("  … in {}", excerpt(function, 300))
            }
            _ => line(outermost),
        });
    }
    if end < frames.len() {
        lines.push(format!("  … {}", counted(frames.len() - end, "outer frame")));
    }
    lines
}

/// The indented lines of `frames`. With a `depth`, consecutive frames of a package are cut to so
/// many inner ones, and the one that other code has called.
pub fn lines(frames: &[Frame], depth: Option<usize>) -> Vec<String> {
    let Some(depth) = depth else { return frames.iter().map(line).collect() };
    let groups = Vec::from_iter(frames.chunk_by(|inner, outer| inner.owner == outer.owner));
    let mut lines = Vec::new();
    let has_executor = above_executor(frames).len() < frames.len();
    for (index, group) in groups.iter().enumerate() {
        let is_last = index + 1 == groups.len();
        let (inner, whose) = match &group[0].owner {
            Owner::Package(name) => {
                let is_executor = has_executor && is_last;
                (if is_executor { 0 } else { depth }, format!(" of {}", excerpt(name, 100)))
            }
            _ => (DEPTH_OF_USER, String::new()),
        };
        let outer = usize::from(!is_last);
        match group.len().saturating_sub(inner + outer) {
            0 | 1 => lines.extend(group.iter().map(line)),
            folded => {
                lines.extend(group[..inner].iter().map(line));
                lines.push(format!("  … {}{whose}", counted(folded, "frame")));
                lines.extend(group[inner + folded..].iter().map(line));
            }
        }
    }
    lines
}
