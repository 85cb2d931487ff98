//! Crash points: how the points of a program are named, told apart, counted and spared.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use seedbed_supervisor::point::{CallKind, Point};
use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::front_end::{FrontEnd, Setting};

/// The setting that names the points at which no fault strikes.
pub const SPARED_POINTS: &str = Setting::SparedPoints.key();

/// The most distinct points that the totals of a test have.
const COUNTED_MAX: usize = 10_000;

/// The part of a node's life in which it reaches a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// From the node's first start until the clients start.
    FirstBoot,
    /// From a later start until the node is ready, and first sends something.
    Recovery,
    /// Any other time.
    Running,
}

impl Stage {
    /// The words that follow the calls of a point in this stage.
    fn suffix(self) -> &'static str {
        match self {
            Stage::FirstBoot => ", in its first boot",
            Stage::Recovery => ", in its recovery",
            Stage::Running => "",
        }
    }
}

/// A system call with its context, at which a fault can strike.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CrashPoint {
    pub stage: Stage,
    pub call: Point,
    /// The last change or sync of a file that is unlike `call`, if the process has made one. A call
    /// that opens or reads a file has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Point>,
}

/// The point in words, such as `write binlog.4, after remove binlog.2`.
impl Display for CrashPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.call.fmt(f)?;
        self.after.iter().try_for_each(|after| write!(f, ", after {after}"))?;
        f.write_str(self.stage.suffix())
    }
}

/// Whether a word without digits looks like the random part of a name. `before` precedes it.
fn is_random(word: &str, before: &str) -> bool {
    let has_inner_capital = word.bytes().skip(1).any(|it| it.is_ascii_uppercase());
    let is_mixed = has_inner_capital && word.bytes().any(|it| it.is_ascii_lowercase());
    let name_before = before.rsplit(['/', ' ']).next().unwrap_or_default();
    // Git and others spread files over folders that are named after a byte of their hashes.
    let is_byte = word.len() == 2 && word.bytes().all(|it| it.is_ascii_hexdigit());
    word.len() >= 6 && (is_mixed || name_before.contains("tmp"))
        || is_byte && before.ends_with("objects/")
        // A hexadecimal number may be a single letter, as in ZooKeeper's `log.c`.
        || matches!(word.as_bytes(), [b'a'..=b'f']) && before.ends_with('.')
}

/// `text` with a `*` for each number and for each part that looks random, as in `binlog.*`.
pub fn without_numbers(text: &str) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
    let mut general = String::new();
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let stem = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let has_digit = |text: &str| text.bytes().any(|it| it.is_ascii_digit());
        let is_hash = has_digit(word) && word.bytes().all(|it| it.is_ascii_hexdigit());
        let fixed = match word.strip_prefix("tmp") {
            Some(rest) if rest.len() >= 6 => "tmp",
            _ if is_hash || has_digit(stem) || is_random(word, &general) => "",
            _ => stem,
        };
        general.extend([fixed, if fixed == word { "" } else { "*" }, &piece[word.len()..]]);
    }
    general
}

fn general(call: &Point) -> Point {
    let path = call.path.as_deref().map(without_numbers);
    let to = call.to.as_deref().map(without_numbers);
    Point { kind: call.kind, path, to }
}

impl CrashPoint {
    /// The point without the numbers and the random parts of its paths. Two points are distinct if
    /// their keys are.
    pub fn key(&self) -> CrashPoint {
        let call = general(&self.call);
        let after = self.after.as_ref().map(general);
        CrashPoint { stage: self.stage, call, after }
    }
}

/// The last calls of a process on its files, which give each of its points a context.
#[derive(Default)]
pub struct Context {
    /// The last call, with its form without numbers.
    last: Option<(Point, Point)>,
    /// The last call that is unlike `last`.
    before_last: Option<Point>,
}

impl Context {
    /// The crash point of the process's next call.
    pub fn point_of(&mut self, stage: Stage, call: &Point) -> CrashPoint {
        let after = if call.kind.only_reads() {
            None
        } else if call.kind == CallKind::Send {
            self.last.as_ref().map(|(last, _)| last.clone())
        } else {
            let key = general(call);
            let replaced = self.last.replace((call.clone(), key.clone()));
            if let Some((last, _)) = replaced.filter(|(_, last_key)| *last_key != key) {
                self.before_last = Some(last);
            }
            self.before_last.clone()
        };
        CrashPoint { stage, call: call.clone(), after }
    }
}

/// The keys of the points that some runs have reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reached {
    /// The points at which a fault has struck.
    pub hit: BTreeSet<CrashPoint>,
    /// The other points at which a fault could have struck.
    pub missed: BTreeSet<CrashPoint>,
    /// The points that the test spares.
    pub spared: BTreeSet<CrashPoint>,
    /// The items of `spared-points`, each with whether it has matched a point.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub patterns: BTreeMap<String, bool>,
}

/// The points of one run. A trace's file does not store them, so they never make two runs differ.
#[derive(Clone, Debug, Default)]
pub struct RunPoints(pub Reached);

impl PartialEq for RunPoints {
    fn eq(&self, _: &RunPoints) -> bool {
        true
    }
}

impl Eq for RunPoints {}

impl Reached {
    pub fn is_empty(&self) -> bool {
        self.hit.is_empty() && self.missed.is_empty() && self.spared.is_empty()
    }

    pub fn add(&mut self, more: Reached) {
        self.hit.extend(more.hit);
        self.spared.extend(more.spared);
        self.missed.extend(more.missed);
        for (text, has_match) in more.patterns {
            *self.patterns.entry(text).or_default() |= has_match;
        }
        self.missed.retain(|point| !self.hit.contains(point));
        for points in [&mut self.hit, &mut self.missed, &mut self.spared] {
            while points.len() > COUNTED_MAX {
                points.pop_last();
            }
        }
    }

    /// A note for each item of `spared-points` that has spared nothing.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let unmatched = self.patterns.iter().filter(|(_, has_match)| !**has_match);
        unmatched.map(|(text, _)| format!("the spared point `{text}` matches no point of any run"))
    }

    /// The line of a pass on its points, if it has reached any.
    pub fn line(&self) -> Option<String> {
        let all = counted(self.hit.len() + self.missed.len(), "distinct point");
        let mut line = format!("faults hit {} of {all}", self.hit.len());
        if !self.spared.is_empty() {
            line += &format!(", and spare {} more", self.spared.len());
        }
        (!self.is_empty()).then_some(line)
    }
}

/// Whether `text` matches `pattern`, in which `*` stands for any characters.
fn matches_glob(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    let skip_past = |text: &'_ str, part: &str| text.find(part).map(|at| at + part.len());
    inner.is_some_and(|inner| {
        middle
            .split('*')
            .try_fold(0, |at, part| Some(at + skip_past(&inner[at..], part)?))
            .is_some()
    })
}

/// The calls of one kind, perhaps only on some paths.
#[derive(Clone)]
struct CallPattern {
    kind: CallKind,
    /// A glob for the path, or for `OLD to NEW`.
    paths: Option<String>,
}

impl CallPattern {
    fn parse(text: &str) -> Result<CallPattern, String> {
        let (verb, paths) =
            text.split_once(' ').map_or((text, None), |(verb, it)| (verb, Some(it)));
        let Some(kind) = CallKind::ALL.into_iter().find(|kind| kind.verb() == verb) else {
            let verbs = CallKind::ALL.map(CallKind::verb).join(", ");
            return Err(format!(
                "`{text}` names no point: write `first-boot`, `recovery`, `all`, or a call as a \
                 listing has it, which begins with one of {verbs}"
            ));
        };
        Ok(CallPattern { kind, paths: paths.map(|paths| without_numbers(paths.trim())) })
    }

    fn matches(&self, call: &Point) -> bool {
        let path = call.path.as_deref().unwrap_or_default();
        let fits = |glob: &String| {
            matches_glob(glob, path)
                || call.to.as_ref().is_some_and(|to| matches_glob(glob, &format!("{path} to {to}")))
        };
        self.kind == call.kind && self.paths.as_ref().is_none_or(fits)
    }
}

/// The points that one item of `spared-points` names. A part that is `None` matches any point.
#[derive(Clone, Default)]
pub struct Pattern {
    /// The item as the user has written it.
    pub text: String,
    stage: Option<Stage>,
    call: Option<CallPattern>,
    after: Option<CallPattern>,
}

impl Pattern {
    /// Parses `first-boot`, `recovery`, `all`, or a point as a listing has it. Any number in a path
    /// stands for all numbers, and the end of a point may be left out.
    fn parse(text: &str) -> Result<Pattern, String> {
        let any = Pattern { text: text.to_owned(), ..Pattern::default() };
        let of_stage = |stage| Ok(Pattern { stage, ..any.clone() });
        let text = match text.trim() {
            "all" => return of_stage(None),
            "first-boot" | "first boot" | "first_boot" => return of_stage(Some(Stage::FirstBoot)),
            "recovery" => return of_stage(Some(Stage::Recovery)),
            text => text.strip_prefix("before ").unwrap_or(text),
        };
        let in_stage = |stage: Stage| Some((text.strip_suffix(stage.suffix())?, Some(stage)));
        let (text, stage) = [Stage::FirstBoot, Stage::Recovery]
            .into_iter()
            .find_map(in_stage)
            .unwrap_or((text, None));
        let (call, after) = match text.split_once("after ") {
            Some((call, after)) if call.is_empty() || call.ends_with(' ') => (call, Some(after)),
            _ => (text, None),
        };
        let call =
            Some(call.trim_end_matches([' ', ','])).filter(|it| !it.is_empty() || after.is_none());
        let call = call.map(CallPattern::parse).transpose()?;
        let after = after.map(CallPattern::parse).transpose()?;
        Ok(Pattern { stage, call, after, ..any })
    }

    /// Parses all items of `spared-points`.
    pub fn parse_all(items: &[String], front_end: FrontEnd) -> Result<Vec<Pattern>, String> {
        let parse = |item: &String| Pattern::parse(item);
        let patterns: Result<_, _> = items.iter().map(parse).collect();
        patterns.map_err(|why| format!("`{}`: {why}", front_end.name(Setting::SparedPoints)))
    }

    /// Whether the pattern matches every point.
    pub fn is_all(&self) -> bool {
        self.stage.is_none() && self.call.is_none() && self.after.is_none()
    }

    /// Whether the pattern matches the point with this `key`.
    pub fn matches(&self, key: &CrashPoint) -> bool {
        let follows = |after: &CallPattern| key.after.as_ref().is_some_and(|it| after.matches(it));
        self.stage.is_none_or(|stage| stage == key.stage)
            && self.call.as_ref().is_none_or(|call| call.matches(&key.call))
            && self.after.as_ref().is_none_or(follows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(kind: CallKind, path: &str) -> Point {
        Point { kind, path: Some(path.to_owned()), to: None }
    }

    #[test]
    fn numbers_and_random_parts_do_not_tell_points_apart() {
        for (path, expected) in [
            ("binlog.14", "binlog.*"),
            ("wal/0000000000000000-00000000000000af.wal", "wal/*-*.wal"),
            ("log.1a", "log.*"),
            ("log.c", "log.*"),
            ("segment12.log", "segment*.log"),
            (".git/objects/ab/tmp_obj_qwerty", ".git/objects/*/tmp_obj_*"),
            (".tmpabcdef", ".tmp*"),
            ("sedXkqPzr", "*"),
            ("data/db", "data/db"),
            ("MANIFEST-000002", "MANIFEST-*"),
            ("wal.tmp/größe", "wal.tmp/größe"),
        ] {
            assert_eq!(without_numbers(path), expected);
        }
    }

    #[test]
    fn a_point_follows_the_last_call_that_is_unlike_it() {
        let mut context = Context::default();
        let send = Point { kind: CallKind::Send, path: None, to: None };
        let write = call(CallKind::Write, "log.4");
        let remove = call(CallKind::Remove, "log.2");
        let calls = [&remove, &write, &send, &call(CallKind::Write, "log.5")];
        assert_eq!(
            calls.map(|call| context.point_of(Stage::Running, call).to_string()),
            [
                "remove log.2",
                "write log.4, after remove log.2",
                "send, after write log.4",
                "write log.5, after remove log.2"
            ]
        );
    }

    #[test]
    fn a_pattern_is_a_point_as_it_is_listed_or_a_part_of_one() {
        let after = Some(call(CallKind::Remove, "log.2"));
        let call = call(CallKind::Write, "d/log.4");
        let point = CrashPoint { stage: Stage::Recovery, call, after };
        let matches = |text: &str| Pattern::parse(text).unwrap().matches(&point.key());
        assert!(matches(&format!("before {point}")));
        for text in ["all", "recovery", "write", "write d/log.7", "write d/*", "after remove l*g.*"]
        {
            assert!(matches(text), "{text}");
        }
        for text in
            ["first-boot", "sync", "write log.4", "write, after create", "write, in its first boot"]
        {
            assert!(!matches(text), "{text}");
        }
        assert!(
            ["", "boot", "fsync log", "write, after"].iter().all(|it| Pattern::parse(it).is_err())
        );
    }
}
