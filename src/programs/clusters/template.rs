//! The placeholders in commands, files and variables, such as `{name}`.
//!
//! Only a name in braces is a placeholder, so JSON and a shell's `${NAME}` need no escapes.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::spelling::hint;

/// The values of the placeholders of a cluster file, by their names.
#[derive(Default)]
pub struct Placeholders {
    values: BTreeMap<String, String>,
    /// The names of the placeholders that have been filled in somewhere.
    used: BTreeSet<String>,
}

/// The name of the placeholder with which `text` begins, if it begins with one.
fn placeholder(text: &str) -> Option<&str> {
    let (name, _) = text.strip_prefix('{')?.split_once('}')?;
    let is_part = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    (name.starts_with(|first: char| first.is_ascii_alphabetic()) && name.chars().all(is_part))
        .then_some(name)
}

impl Placeholders {
    /// Sets the value of the placeholder `name`, and returns whether that name is new.
    pub fn set(&mut self, name: &str, value: String) -> bool {
        self.values.insert(name.to_owned(), value).is_none()
    }

    /// Fills the placeholders in each of `words`.
    pub fn fill_all(&mut self, words: &[String]) -> Result<Vec<String>, String> {
        words.iter().map(|word| self.fill(word)).collect()
    }

    /// Removes the placeholder `name`.
    pub fn unset(&mut self, name: &str) {
        self.values.remove(name);
    }

    pub fn is_used(&self, name: &str) -> bool {
        self.used.contains(name)
    }

    /// Replaces the placeholders in `text` by their values, and `{{name}}` by the text `{name}`.
    /// Fails for an unknown placeholder.
    pub fn fill(&mut self, mut text: &str) -> Result<String, String> {
        let mut filled = String::new();
        while let Some(start) = text.find('{') {
            let (before, rest) = text.split_at(start);
            filled += before;
            let escaped =
                placeholder(&rest[1..]).filter(|it| rest[it.len() + 3..].starts_with('}'));
            text = match (escaped, placeholder(rest)) {
                (Some(name), _) => {
                    filled += &format!("{{{name}}}");
                    &rest[name.len() + 4..]
                }
                (None, Some(name)) if !before.ends_with('$') => {
                    filled += self.values.get(name).ok_or_else(|| self.unknown(name))?;
                    self.used.insert(name.to_owned());
                    &rest[name.len() + 2..]
                }
                _ => {
                    filled.push('{');
                    &rest[1..]
                }
            };
        }
        Ok(filled + text)
    }

    fn unknown(&self, name: &str) -> String {
        let hint = hint(name, "placeholders", self.values.keys().map(String::as_str));
        format!(
            "there is no placeholder `{{{name}}}` (for that text, write `{{{{{name}}}}}`); {hint}"
        )
    }
}

/// The text that [`Placeholders::fill`] turns into `text`.
pub fn literal(mut text: &str) -> String {
    let mut escaped = String::new();
    while let Some(first) = text.chars().next() {
        let name = placeholder(text);
        escaped += &name.map_or(first.to_string(), |name| format!("{{{{{name}}}}}"));
        text = &text[name.map_or(first.len_utf8(), |name| name.len() + 2)..];
    }
    escaped
}
