//! Parses the debug output of Rust values (`{:?}`), so that states can be compared field by field
//! and shown as trees, and exports have structure.

use std::fmt;

/// In a list or a set whose text is longer, a difference leaves out the unchanged elements.
const ELIDED_FROM: usize = 40;

/// Stands for a field or a key that one of two values does not have.
const ABSENT: &str = "absent";

/// A parsed value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// An atom: a number, a name, a string with its quotes, a node or a call.
    Word(String),
    /// A struct with named fields.
    Struct(String, Vec<(String, Value)>),
    /// A tuple, or an enum variant with values; the name is empty for a plain tuple.
    Tuple(String, Vec<Value>),
    /// `[..]`
    List(Vec<Value>),
    /// `{..}` with keys.
    Map(Vec<(Value, Value)>),
    /// `{..}` without keys.
    Set(Vec<Value>),
}

/// Parses a value. Text that is no debug output becomes a word.
pub fn parse(text: &str) -> Value {
    let mut reader = Reader { rest: text.trim() };
    match reader.value() {
        Some(value) if reader.rest.trim().is_empty() => value,
        _ => Value::Word(text.to_owned()),
    }
}

struct Reader<'a> {
    rest: &'a str,
}

impl<'a> Reader<'a> {
    fn skip(&mut self) {
        self.rest = self.rest.trim_start();
    }

    fn eat(&mut self, token: char) -> bool {
        self.skip();
        let eaten = self.rest.strip_prefix(token);
        self.rest = eaten.unwrap_or(self.rest);
        eaten.is_some()
    }

    /// Reads a word, which may contain spaces. It ends at a delimiter, or at its closing quote.
    fn word(&mut self) -> &'a str {
        self.skip();
        let end = if self.rest.starts_with('"') {
            let mut escaped = false;
            let quote = self.rest.char_indices().skip(1).find(|(_, c)| {
                let ends = *c == '"' && !escaped;
                escaped = *c == '\\' && !escaped;
                ends
            });
            quote.map_or(self.rest.len(), |(at, _)| at + 1)
        } else {
            let delimiter = self.rest.find(|c: char| ",:()[]{}\n".contains(c));
            self.rest[..delimiter.unwrap_or(self.rest.len())].trim_end().len()
        };
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        word
    }

    fn value(&mut self) -> Option<Value> {
        self.skip();
        if self.eat('[') {
            return Some(Value::List(self.many(']', Self::value)?));
        }
        if self.eat('{') {
            return self.braces();
        }
        let name = self.word().to_owned();
        if self.rest.starts_with('(') {
            self.eat('(');
            return Some(Value::Tuple(name, self.many(')', Self::value)?));
        }
        if !name.is_empty() && self.rest.starts_with(" {") {
            self.eat('{');
            return Some(Value::Struct(name, self.many('}', Self::field)?));
        }
        (!name.is_empty()).then_some(Value::Word(name))
    }

    fn field(&mut self) -> Option<(String, Value)> {
        let name = self.word().to_owned();
        self.eat(':').then(|| self.value()).flatten().map(|value| (name, value))
    }

    /// A map if its first entry has a key, otherwise a set.
    fn braces(&mut self) -> Option<Value> {
        let entry = |reader: &mut Self| {
            let key = reader.value()?;
            let value = if reader.eat(':') { Some(reader.value()?) } else { None };
            Some((key, value))
        };
        let entries = self.many('}', entry)?;
        if entries.iter().any(|(_, value)| value.is_some()) {
            let pairs = entries.into_iter().map(|(key, value)| Some((key, value?)));
            return Some(Value::Map(pairs.collect::<Option<_>>()?));
        }
        Some(Value::Set(entries.into_iter().map(|(key, _)| key).collect()))
    }

    fn many<T>(&mut self, close: char, one: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut items = Vec::new();
        while !self.eat(close) {
            items.push(one(self)?);
            if !self.eat(',') && !self.rest.trim_start().starts_with(close) {
                return None;
            }
        }
        Some(items)
    }
}

impl Value {
    /// The text of the value, with the names of its structs and fields.
    #[doc(hidden)]
    pub fn text(&self) -> String {
        self.joined(Value::text, |name, fields| {
            let fields = fields.iter().map(|(name, value)| format!("{name}: {}", value.text()));
            format!("{name} {{ {} }}", comma_separated(fields))
        })
    }

    /// Merges a variant with the struct of the same name that it wraps: `Server(Server { .. })`
    /// becomes `Server { .. }`. The state of a protocol with several roles has this form.
    pub(crate) fn without_wrapper(mut self) -> Value {
        if let Value::Tuple(role, values) = &mut self
            && matches!(&values[..], [Value::Struct(name, _)] if name == role)
        {
            return values.remove(0);
        }
        self
    }

    /// Formats the value, given how its parts and a struct are formatted.
    fn joined(
        &self,
        part: fn(&Value) -> String,
        of_struct: fn(&str, &[(String, Value)]) -> String,
    ) -> String {
        let parts = |values: &[Value]| comma_separated(values.iter().map(part));
        match self {
            Value::Word(word) => word.clone(),
            Value::Struct(name, fields) => of_struct(name, fields),
            Value::Tuple(name, values) => format!("{name}({})", parts(values)),
            Value::List(values) => format!("[{}]", parts(values)),
            Value::Set(values) => format!("{{{}}}", parts(values)),
            Value::Map(pairs) => {
                let pair =
                    |(key, value): &(Value, Value)| format!("{}: {}", part(key), part(value));
                format!("{{{}}}", comma_separated(pairs.iter().map(pair)))
            }
        }
    }
}

fn comma_separated(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(", ")
}

/// Omits the names of structs and fields.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.joined(Value::to_string, |_, fields| {
            format!("({})", comma_separated(fields.iter().map(|(_, value)| value.to_string())))
        }))
    }
}

/// Shortens a value's text: omits the names of structs and fields.
pub fn brief(text: &str) -> String {
    match parse(text) {
        // The outermost struct keeps its name: it is the kind of message.
        Value::Struct(name, fields) => {
            Value::Tuple(name, fields.into_iter().map(|(_, value)| value).collect()).to_string()
        }
        value => value.to_string(),
    }
}

/// A struct as `Name: field value, field value`, also within the variant of an enum that has the
/// roles of nodes; any other value in its brief form.
pub fn labelled(value: &Value) -> String {
    let (name, fields) = match value {
        Value::Struct(name, fields) => (name, fields),
        Value::Tuple(role, values) => match &values[..] {
            [Value::Struct(_, fields)] => (role, fields),
            _ => return value.to_string(),
        },
        value => return value.to_string(),
    };
    let shown = fields.iter().map(|(name, value)| format!("{name} {value}"));
    format!("{name}: {}", shown.collect::<Vec<_>>().join(", "))
}

/// The parts in which two values differ: the path to each, and its text before and after.
pub fn difference(before: &Value, after: &Value) -> Vec<(String, String, String)> {
    let mut found = Vec::new();
    differ("", before, after, &mut found);
    found
}

fn differ(at: &str, old: &Value, new: &Value, found: &mut Vec<(String, String, String)>) {
    if old == new {
        return;
    }
    let field = |name: &str| if at.is_empty() { name.to_owned() } else { format!("{at}.{name}") };
    let is_long = || old.text().len().max(new.text().len()) > ELIDED_FROM;
    match (old, new) {
        (Value::Struct(a, old), Value::Struct(b, new)) if a == b => {
            differ_by_key(old, new, |name| field(name), found);
        }
        (Value::Map(old), Value::Map(new)) => {
            differ_by_key(old, new, |key| format!("{at}[{}]", key.text()), found);
        }
        // An empty map looks like a set.
        (Value::Set(none), Value::Map(_)) if none.is_empty() => {
            differ(at, &Value::Map(Vec::new()), new, found);
        }
        (Value::Map(_), Value::Set(none)) if none.is_empty() => {
            differ(at, old, &Value::Map(Vec::new()), found);
        }
        // What is wrapped alone needs no place. A field that is short keeps its wrapper.
        (Value::Tuple(a, old), Value::Tuple(b, new))
            if a == b && old.len() == 1 && new.len() == 1 && (at.is_empty() || !is_simple(old)) =>
        {
            differ(at, &old[0], &new[0], found);
        }
        (Value::Tuple(a, old), Value::Tuple(b, new))
            if a == b && old.len() == new.len() && old.len() > 1 && !a.is_empty() =>
        {
            for (n, (old, new)) in old.iter().zip(new).enumerate() {
                differ(&field(&format!("{a}.{n}")), old, new, found);
            }
        }
        (Value::List(old), Value::List(new)) if is_long() => {
            let common = old.iter().zip(new).take_while(|(old, new)| old == new).count();
            let rest = |all: &[Value]| Value::List(elided(all, |index, _| index < common)).text();
            found.push((at.to_owned(), rest(old), rest(new)));
        }
        (Value::Set(old), Value::Set(new)) if is_long() => {
            let rest = |all: &[Value], other: &[Value]| {
                Value::Set(elided(all, |_, value| other.contains(value))).text()
            };
            found.push((at.to_owned(), rest(old, new), rest(new, old)));
        }
        _ => found.push((at.to_owned(), old.text(), new.text())),
    }
}

/// Whether values are words, or variants around words, as in `Some(n1)`.
fn is_simple(values: &[Value]) -> bool {
    values.iter().all(|value| match value {
        Value::Word(_) => true,
        Value::Tuple(_, inner) => is_simple(inner),
        Value::Struct(..) | Value::List(_) | Value::Map(_) | Value::Set(_) => false,
    })
}

/// Compares the fields of two structs, or the entries of two maps.
fn differ_by_key<K: PartialEq>(
    old: &[(K, Value)],
    new: &[(K, Value)],
    place: impl Fn(&K) -> String,
    found: &mut Vec<(String, String, String)>,
) {
    fn lookup<'a, K: PartialEq>(entries: &'a [(K, Value)], key: &K) -> Option<&'a Value> {
        entries.iter().find(|(known, _)| known == key).map(|(_, value)| value)
    }
    let absent = Value::Word(ABSENT.to_owned());
    let added = new.iter().filter(|(key, _)| lookup(old, key).is_none());
    for (key, _) in old.iter().chain(added) {
        let [before, after] = [old, new].map(|entries| lookup(entries, key).unwrap_or(&absent));
        if before != after {
            differ(&place(key), before, after, found);
        }
    }
}

/// The elements of a collection, with `..` in place of those that are unchanged.
fn elided(all: &[Value], is_unchanged: impl Fn(usize, &Value) -> bool) -> Vec<Value> {
    let changed = all.iter().enumerate().filter(|(index, value)| !is_unchanged(*index, value));
    let mut shown: Vec<Value> = changed.map(|(_, value)| value.clone()).collect();
    if shown.len() < all.len() {
        shown.insert(0, Value::Word("..".to_owned()));
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_is_parsed() {
        let text = "Node { stamp: Stamp { number: 1, writer: 2 }, open: {p0#1: Some(3)}, \
                    heard: {n1, n2}, log: [(1, true), (2, false)], name: \"a, (b\", none: None }";
        let Value::Struct(name, fields) = parse(text) else { panic!("{:?}", parse(text)) };
        assert_eq!((name.as_str(), fields.len()), ("Node", 6));
        assert!(matches!(&fields[1].1, Value::Map(pairs) if pairs.len() == 1));
        assert!(matches!(&fields[2].1, Value::Set(values) if values.len() == 2));
        assert_eq!(fields[4].1, Value::Word("\"a, (b\"".to_owned()));
        assert_eq!(
            brief(text),
            "Node((1, 2), {p0#1: Some(3)}, {n1, n2}, [(1, true), (2, false)], \"a, (b\", None)"
        );
    }

    #[test]
    fn a_wrapper_is_left_out_only_if_it_repeats_a_name() {
        let unwrapped = |text| parse(text).without_wrapper().text();
        assert_eq!(unwrapped("Store(Store { a: 1 })"), "Store { a: 1 }");
        assert_eq!(unwrapped("Node(Leader { a: 1 })"), "Node(Leader { a: 1 })");
    }

    #[test]
    fn other_text_becomes_a_word() {
        for text in ["", "[0, inf)", "a b c", "(1, 2", "{a: 1, b}"] {
            assert_eq!(parse(text), Value::Word(text.to_owned()));
        }
    }

    #[test]
    fn only_differences_are_listed() {
        let (old, new) = (
            parse("N { a: 1, b: {1: 2, 3: 4}, c: P { d: 5 } }"),
            parse("N { a: 1, b: {1: 2, 5: 6}, c: P { d: 7 } }"),
        );
        let listed: Vec<_> = difference(&old, &new)
            .into_iter()
            .map(|(at, old, new)| format!("{at}: {old} -> {new}"))
            .collect();
        assert_eq!(listed, ["b[3]: 4 -> absent", "b[5]: absent -> 6", "c.d: 5 -> 7"]);
    }

    #[test]
    fn a_difference_has_field_names_and_leaves_out_what_stays() {
        let only = |old: &str, new: &str| {
            let [(at, old, new)] = &difference(&parse(old), &parse(new))[..] else { panic!() };
            format!("{at}: {old} -> {new}")
        };
        let entry = "Entry { term: 1, command: no op }";
        assert_eq!(
            only(&format!("S {{ log: [{entry}] }}"), &format!("S {{ log: [{entry}, {entry}] }}")),
            format!("log: [..] -> [.., {entry}]")
        );
        assert_eq!(only("S { a: 1 }", "S { a: 1, awaits: Get }"), "awaits: absent -> Get");
        assert_eq!(only("S { a: Some(0) }", "S { a: Some(1) }"), "a: Some(0) -> Some(1)");
        assert_eq!(only("S { a: {} }", "S { a: {n1: 2} }"), "a[n1]: absent -> 2");
    }
}
