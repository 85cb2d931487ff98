//! EDN (extensible data notation), the format of Jepsen's histories: its values, and a scanner that
//! finds where a value ends.
//!
//! The crate `clojure-reader` does the parsing. Size and nesting depth are limited, so that no
//! input can exhaust the memory or the stack.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use clojure_reader::edn::{Edn, read};
use clojure_reader::error::{Code, Error};

use super::fractions;
use super::text::{Fault, LONGEST, beginning, faulty};
use super::value::Value;

/// The maximum nesting depth of collections and tags in one event.
pub const DEEPEST: usize = 64;

/// An EDN value in a history. JSON values are converted to this type, too.
#[doc(alias = "EDN value")]
#[derive(Clone, Debug, PartialEq)]
pub enum Form {
    /// `nil`: no value, or an unknown value.
    Nil,
    /// `true` or `false`.
    Boolean(bool),
    /// A 64-bit integer.
    Integer(i64),
    /// A string.
    String(String),
    /// A keyword, without its colon.
    Keyword(String),
    /// A vector, written in square brackets.
    Vector(Vec<Form>),
    /// A list, written in parentheses.
    List(Vec<Form>),
    /// Any other value: a map, a set, a symbol, a tagged value, another number.
    Other(Edn<'static>),
}

impl From<Edn<'_>> for Form {
    fn from(mut value: Edn<'_>) -> Self {
        let all = |values: &mut Vec<Edn<'_>>| take(values).into_iter().map(Form::from).collect();
        match &mut value {
            Edn::Nil => Form::Nil,
            Edn::Bool(truth) => Form::Boolean(*truth),
            Edn::Int(number) => Form::Integer(*number),
            Edn::Str(text) => Form::String(take(text).into_owned()),
            Edn::Key(name) => Form::Keyword(take(name).into_owned()),
            Edn::Vector(values) => Form::Vector(all(values)),
            Edn::List(values) => Form::List(all(values)),
            _ => Form::Other(value.into_owned()),
        }
    }
}

impl From<Form> for Edn<'static> {
    fn from(value: Form) -> Self {
        let all = |values: Vec<Form>| values.into_iter().map(Edn::from).collect();
        match value {
            Form::Nil => Edn::Nil,
            Form::Boolean(truth) => Edn::Bool(truth),
            Form::Integer(number) => Edn::Int(number),
            Form::String(text) => Edn::string(text),
            Form::Keyword(name) => Edn::key(name),
            Form::Vector(values) => Edn::Vector(all(values)),
            Form::List(values) => Edn::List(all(values)),
            Form::Other(value) => value,
        }
    }
}

impl Form {
    /// The elements of a vector, a list or a set.
    pub fn items(&self) -> Option<Cow<'_, [Form]>> {
        match self {
            Form::Vector(values) | Form::List(values) => Some(values.into()),
            Form::Other(Edn::Set(values)) => Some(values.iter().cloned().map(Form::from).collect()),
            _ => None,
        }
    }

    /// The keys and values of a map.
    pub fn entries(&self) -> Option<Vec<(Form, Form)>> {
        let Form::Other(Edn::Map(map)) = self else { return None };
        Some(map.iter().map(|(key, value)| (key.clone().into(), value.clone().into())).collect())
    }

    #[doc(hidden)]
    pub fn is_map(&self) -> bool {
        matches!(self, Form::Other(Edn::Map(_)))
    }

    /// The value that a map has for the keyword `name`.
    pub fn field(&self, name: &str) -> Option<Form> {
        let Form::Other(Edn::Map(map)) = self else { return None };
        map.get(&Edn::key(name.to_owned())).cloned().map(Form::from)
    }

    /// Builds a map from its entries.
    pub fn map(entries: impl IntoIterator<Item = (Form, Form)>) -> Form {
        Form::Other(Edn::Map(entries.into_iter().map(|(k, v)| (k.into(), v.into())).collect()))
    }

    /// A string without its quotes, a keyword without its colon, or any other value as EDN.
    pub fn name(&self) -> String {
        match self {
            Form::String(name) | Form::Keyword(name) => name.clone(),
            other => emit_str(other),
        }
    }
}

/// Writes a value as EDN.
pub fn emit_str(value: &Form) -> String {
    let all = |values: &[Form]| values.iter().map(emit_str).collect::<Vec<_>>().join(" ");
    match value {
        Form::Nil => "nil".to_owned(),
        Form::Boolean(truth) => truth.to_string(),
        Form::Integer(number) => number.to_string(),
        Form::String(text) => Edn::string(text).to_string(),
        Form::Keyword(name) => format!(":{name}"),
        Form::Vector(values) => format!("[{}]", all(values)),
        Form::List(values) => format!("({})", all(values)),
        Form::Other(value) => value.to_string(),
    }
}

/// Parses one EDN value. A number that does not fit in 64 bits keeps its original text.
pub fn parse(line: usize, text: &str) -> Result<Form, Fault> {
    match Plain::all(text, true) {
        Some(value) => Ok(value),
        None => read_one(line, &unescaped(text)).map(Form::from),
    }
}

/// Resolves the escapes in strings that Clojure has and the parser lacks. JSON has the same.
#[doc(hidden)]
pub fn unescaped(text: &str) -> Cow<'_, str> {
    let (mut done, mut rest, mut scanner) = (String::new(), 0, Scanner::default());
    for (at, byte) in text.bytes().enumerate() {
        if at >= rest && scanner.within == ScanState::TextEscape && b"ufb".contains(&byte) {
            // A pair of surrogates is two escapes.
            let read = |length: &usize| {
                let escape = text.get(at - 1..at - 1 + length)?;
                Some((*length, serde_json::from_str::<char>(&format!("\"{escape}\"")).ok()?))
            };
            if let Some((length, meant)) = [2, 6, 12].iter().find_map(read) {
                done += &text[rest..at - 1];
                done.extend(matches!(meant, '"' | '\\').then_some('\\').into_iter().chain([meant]));
                rest = at - 1 + length;
            }
        }
        scanner.step(byte);
    }
    if rest == 0 { text.into() } else { (done + &text[rest..]).into() }
}

/// Parses the most frequent values without the full parser: nil, numbers, keywords, strings without
/// escapes, and vectors, sets and maps of these.
/// Returns `None` for any other text.
pub fn plain(text: &str) -> Option<Form> {
    Plain::all(text, false)
}

/// Reads the plain values of a text, several times as fast as the parser, and passes over others.
/// Its methods return `None` where the parser has to look.
#[doc(hidden)]
pub struct Plain<'a> {
    text: &'a [u8],
    /// How much is read.
    pub at: usize,
    /// Whether this reader accepts numbers that the parser refuses.
    lenient: bool,
}

#[inline]
fn ends_word(byte: u8) -> bool {
    static ENDS_WORD: [bool; 256] = {
        let mut table = [false; 256];
        let mut delimiters: &[u8] = b" ,\t\n\x0b\x0c\r[]{}()\";";
        while let [delimiter, rest @ ..] = delimiters {
            table[*delimiter as usize] = true;
            delimiters = rest;
        }
        table
    };
    ENDS_WORD[usize::from(byte)]
}

impl<'a> Plain<'a> {
    pub fn new(text: &'a [u8]) -> Self {
        Plain { text, at: 0, lenient: true }
    }

    fn all(text: &str, lenient: bool) -> Option<Form> {
        let mut plain = Plain { lenient, ..Plain::new(text.as_bytes()) };
        plain.value(0).filter(|_| plain.peek().is_none())
    }

    /// The next byte that is not blank.
    #[inline]
    pub fn peek(&mut self) -> Option<u8> {
        while matches!(self.text.get(self.at)?, b' ' | b',' | b'\t' | b'\n' | b'\r') {
            self.at += 1;
        }
        Some(self.text[self.at])
    }

    #[inline]
    pub fn word(&mut self) -> &'a [u8] {
        let rest = &self.text[self.at..];
        let length = rest.iter().position(|byte| ends_word(*byte)).unwrap_or(rest.len());
        self.at += length;
        &rest[..length]
    }

    pub fn value(&mut self, depth: usize) -> Option<Form> {
        match self.peek()? {
            b'[' if depth < DEEPEST => self.elements(b']', depth).map(Form::Vector),
            b'{' if depth < DEEPEST => self.map(depth),
            b'#' if depth < DEEPEST && self.text[self.at..].starts_with(b"#{") => self.set(depth),
            b'"' => {
                let rest = &self.text[self.at + 1..];
                let length = rest.iter().position(|byte| matches!(byte, b'"' | b'\\'))?;
                self.at += length + 2;
                let text = str::from_utf8(&rest[..length]).ok().filter(|_| rest[length] == b'"');
                text.map(|text| Form::String(text.to_owned()))
            }
            _ => self.number().map(Form::Integer).or_else(|| {
                let word = str::from_utf8(self.word()).ok()?;
                self.atom(word)
            }),
        }
    }

    /// The values between the bracket that comes next and its `closing` bracket.
    #[inline]
    fn elements(&mut self, closing: u8, depth: usize) -> Option<Vec<Form>> {
        self.at += 1;
        // Growing takes much of the time, and lists of numbers are often long.
        let is_long = depth > 1 && self.peek()?.is_ascii_digit();
        let mut values = Vec::with_capacity(if is_long { 16 } else { 4 });
        while self.peek()? != closing {
            match self.number() {
                Some(number) => values.push(Form::Integer(number)),
                None => values.push(self.value(depth + 1)?),
            }
        }
        self.at += 1;
        Some(values)
    }

    /// A map, unless a key is repeated or lacks a value.
    fn map(&mut self, depth: usize) -> Option<Form> {
        let mut elements = self.elements(b'}', depth)?.into_iter().map(Edn::from);
        let mut map = BTreeMap::new();
        while let Some(key) = elements.next() {
            map.insert(key, elements.next()?).is_none().then_some(())?;
        }
        Some(Form::Other(Edn::Map(map)))
    }

    /// A set, unless an element is repeated.
    fn set(&mut self, depth: usize) -> Option<Form> {
        self.at += 1;
        let elements = self.elements(b'}', depth)?;
        let length = elements.len();
        let set = BTreeSet::from_iter(elements.into_iter().map(Edn::from));
        (set.len() == length).then_some(Form::Other(Edn::Set(set)))
    }

    /// A number of at most 18 digits, of which the first is not 0.
    #[inline(always)]
    fn number(&mut self) -> Option<i64> {
        let first = self.at + usize::from(self.text[self.at] == b'-');
        let (mut end, mut number) = (first, 0_i64);
        while let Some(digit @ b'0'..=b'9') = self.text.get(end) {
            number = number.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
            end += 1;
        }
        let is_plain = (1..=18).contains(&(end - first))
            && (self.text[first] != b'0' || end == self.at + 1)
            && self.text.get(end).is_none_or(|next| ends_word(*next));
        let sign = if first > self.at { -1 } else { 1 };
        self.at = if is_plain { end } else { return None };
        Some(sign * number)
    }

    fn atom(&self, word: &str) -> Option<Form> {
        let is_letter = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        match word.as_bytes() {
            b"nil" => Some(Form::Nil),
            b"true" | b"false" => Some(Form::Boolean(word == "true")),
            [b':', b'a'..=b'z', rest @ ..] if rest.iter().all(is_letter) => {
                Some(Form::Keyword(word[1..].to_owned()))
            }
            _ if !self.lenient => None,
            b"##Inf" | b"##-Inf" | b"##NaN" => Some(Form::Other(Edn::symbol(word.to_owned()))),
            [b'1'..=b'9', ..] | [b'0', b'.' | b'N' | b'M', ..] | [b'-', b'0'..=b'9', ..] => {
                let number = word.trim_end_matches(['N', 'M']);
                let is_whole = number[1..].bytes().all(|byte| byte.is_ascii_digit());
                let is_refused = is_whole || number != word && number.parse::<f64>().is_ok();
                let written = |_| Form::Other(Edn::symbol(number.to_owned()));
                is_refused.then(|| number.parse().map_or_else(written, Form::Integer))
            }
            _ => None,
        }
    }

    /// Skips the next value, of any type, and returns its text.
    pub fn skip(&mut self) -> Option<&'a [u8]> {
        self.peek()?;
        let (start, mut scanner, mut depth) = (self.at, Scanner::default(), 0_usize);
        match self.text[start..] {
            [b'#', b'a'..=b'z', ..] => {
                self.word();
                self.peek().filter(|next| *next != b'#')?;
                self.skip()?;
            }
            [b'[' | b'{' | b'(' | b'"', ..] | [b'#', b'{' | b'"', ..] => loop {
                match scanner.step(*self.text.get(self.at)?) {
                    Step::Opens => depth += 1,
                    Step::Closes => depth = depth.checked_sub(1)?,
                    Step::Tag if b"([".contains(&self.text[self.at]) => return None,
                    _ => (),
                }
                self.at += 1;
                if depth == 0 && scanner.within == ScanState::Plain {
                    break;
                }
            },
            [b'#', b'<', ref rest @ ..] => self.at += 3 + rest.iter().position(|it| *it == b'>')?,
            [b'#', b'#', ..] => drop(self.word()),
            [b'#' | b'\\' | b'^', ..] => return None,
            _ => (!self.word().is_empty()).then_some(())?,
        }
        Some(&self.text[start..self.at])
    }
}

/// The name of an error in lower-case words: `invalid keyword`.
fn in_words(name: &str) -> String {
    let letter =
        |c: char| if c.is_uppercase() { format!(" {}", c.to_lowercase()) } else { c.into() };
    name.chars().map(letter).collect::<String>().trim_start().to_owned()
}

/// Parses a text that consists of exactly one value.
pub fn read_one(line: usize, text: &str) -> Result<Edn<'_>, Fault> {
    if text.len() > LONGEST || !is_shallow(text) {
        return Err(faulty(
            line,
            format!("the value is longer than {LONGEST} bytes, or is nested too deeply"),
        ));
    }
    // The parser reports no position if the text ends where a value may begin.
    let is_end = |error: &Error| error.code == Code::UnexpectedEOF && error.ptr.is_none();
    let is_blank = |rest: &str| read(rest).is_err_and(|error| is_end(&error));
    // This comes first, because the parser refuses a set with two numbers that it rounds to one.
    let marked = with_marked_fractions(text);
    if let Some(Ok((exact, rest))) = marked.as_deref().map(read)
        && is_blank(rest)
    {
        return Ok(unmarked(&exact));
    }
    match read(text) {
        Ok((value, rest)) if is_blank(rest) => Ok(value),
        Ok(_) => Err(faulty(line, "more than one value where one is expected")),
        Err(error) if is_end(&error) => Err(faulty(line, "a value is missing")),
        Err(error) => {
            let reason = match error.code {
                Code::InvalidNumber => "a number is malformed, or has more than 64 bits".to_owned(),
                code => format!("this is not valid EDN: {}", in_words(&format!("{code:?}"))),
            };
            // The parser also counts a lone carriage return as the end of a line.
            let before = error.ptr.and_then(|at| text.as_bytes().get(..at)).unwrap_or_default();
            let lines = before.iter().filter(|byte| **byte == b'\n').count();
            let begin = before.iter().rposition(|it| ends_word(*it)).map_or(0, |last| last + 1);
            let column = text[..begin].rsplit('\n').next().map_or(0, |it| it.chars().count());
            let found = beginning(&text.as_bytes()[begin..]);
            Err(faulty(line + lines, format!("{reason}, at column {}: {found}", column + 1)))
        }
    }
}

/// The beginning of a string that stands for a fraction.
const FRACTION: &str = "\0fraction ";

/// A copy of `text` with a marked string for each fraction that the parser would round; `None` if
/// there is no such fraction.
fn with_marked_fractions(text: &str) -> Option<String> {
    let (mut marked, mut copied, mut scanner) = (String::new(), 0, Scanner::default());
    let bytes = text.as_bytes();
    for (at, &byte) in bytes.iter().enumerate() {
        let begins_word =
            scanner.within == ScanState::Plain && (at == 0 || ends_word(bytes[at - 1]));
        scanner.step(byte);
        if begins_word && matches!(byte, b'+' | b'-' | b'0'..=b'9') {
            let end = at + bytes[at..].iter().take_while(|byte| !ends_word(**byte)).count();
            if let Some(exact) = fractions::beyond_doubles(&text[at..end]) {
                marked += &format!("{}\"{FRACTION}{exact}\"", &text[copied..at]);
                copied = end;
            }
        }
    }
    (copied > 0).then(|| marked + &text[copied..])
}

/// A copy of `value` in which each string from `with_marked_fractions` is replaced by the number
/// for which it stands.
fn unmarked(value: &Edn<'_>) -> Edn<'static> {
    match value {
        Edn::Str(text) if let Some(digits) = text.strip_prefix(FRACTION) => {
            digits.parse().map_or_else(|_| Edn::symbol(digits.to_owned()), Edn::Int)
        }
        Edn::Vector(items) => Edn::Vector(items.iter().map(unmarked).collect()),
        Edn::List(items) => Edn::List(items.iter().map(unmarked).collect()),
        Edn::Set(items) => Edn::Set(items.iter().map(unmarked).collect()),
        Edn::Map(map) => Edn::Map(map.iter().map(|(k, v)| (unmarked(k), unmarked(v))).collect()),
        Edn::Tagged(tag, inner) => Edn::Tagged(tag.to_string().into(), Box::new(unmarked(inner))),
        other => other.clone().into_owned(),
    }
}

/// Limits the parser's recursion by counting brackets and tags. Brackets within strings count, too,
/// which can only make the check stricter.
fn is_shallow(text: &str) -> bool {
    let mut scanner = Scanner::default();
    let (mut depth, mut tags) = (0_usize, 0_usize);
    for &byte in text.as_bytes() {
        match scanner.step(byte) {
            Step::Opens => depth += 1,
            Step::Closes => depth = depth.saturating_sub(1),
            Step::Tag => tags += 1,
            _ => (),
        }
        if depth > DEEPEST || tags > DEEPEST {
            return false;
        }
    }
    true
}

/// The scanner's position in EDN's grammar, precise enough to find where a form ends.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum ScanState {
    #[default]
    Plain,
    Text,
    TextEscape,
    Comment,
    /// After a backslash, which quotes one character.
    Character,
    /// After a hash, which begins a set, a tag or a discarded form.
    Hash,
}

/// The syntactic role of one byte.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Step {
    /// The byte opens a collection.
    Opens,
    /// The byte closes a collection.
    Closes,
    /// The byte begins a tag or a discarded form.
    Tag,
    /// The byte separates forms.
    Blank,
    /// The byte belongs to a comment.
    Comment,
    /// Any other byte.
    Other,
}

/// A scanner that classifies EDN text byte by byte.
#[derive(Debug, Default)]
pub struct Scanner {
    within: ScanState,
}

impl Scanner {
    /// Classifies the next byte.
    pub fn step(&mut self, byte: u8) -> Step {
        let was = std::mem::take(&mut self.within);
        match (was, byte) {
            (ScanState::Comment, b'\n') => return Step::Blank,
            (ScanState::Comment, _) => {
                self.within = ScanState::Comment;
                return Step::Comment;
            }
            (ScanState::Text, b'\\') => self.within = ScanState::TextEscape,
            (ScanState::Text, b'"') | (ScanState::Character, _) => (),
            (ScanState::Text | ScanState::TextEscape, _) => self.within = ScanState::Text,
            (ScanState::Hash, byte) if byte != b'{' => {
                self.plain(byte);
                return Step::Tag;
            }
            (ScanState::Hash | ScanState::Plain, _) => return self.plain(byte),
        }
        Step::Other
    }

    fn plain(&mut self, byte: u8) -> Step {
        match byte {
            b'{' | b'[' | b'(' => return Step::Opens,
            b'}' | b']' | b')' => return Step::Closes,
            b'"' => self.within = ScanState::Text,
            b'\\' => self.within = ScanState::Character,
            b'#' => self.within = ScanState::Hash,
            b';' => {
                self.within = ScanState::Comment;
                return Step::Comment;
            }
            b',' => return Step::Blank,
            byte if byte.is_ascii_whitespace() => return Step::Blank,
            _ => (),
        }
        Step::Other
    }
}

impl From<&Value> for Form {
    fn from(value: &Value) -> Self {
        match value {
            Value::Nil => Form::Nil,
            Value::Number(number) => Form::Integer(*number),
            Value::Text(text) => Form::String(text.clone()),
            Value::Other(text) => parse(0, text).unwrap_or(Form::Nil),
        }
    }
}

impl From<&Form> for Value {
    fn from(value: &Form) -> Self {
        match value {
            Form::Nil => Value::Nil,
            Form::Integer(number) => Value::Number(*number),
            Form::String(text) => Value::Text(text.clone()),
            other => Value::Other(emit_str(other)),
        }
    }
}
