//! Breaks text into lines for a monospaced font.

/// How text is measured, and where its lines may end.
#[derive(Clone, Copy)]
pub struct Rules {
    /// The number of columns that a text takes.
    pub columns: fn(&str) -> usize,
    /// Whether a line should not end between this beginning of it and the rest of its paragraph.
    pub belong_together: fn(&str, &str) -> bool,
    /// Whether the width is a hard limit. Otherwise a long word or phrase stays whole.
    pub is_strict: bool,
}

impl Rules {
    /// Each character takes one column, and a line may end at any space.
    pub const PLAIN: Rules = Rules {
        columns: |text| text.chars().count(),
        belong_together: |_, _| false,
        is_strict: false,
    };
}

/// The lines of a text. The first has at most `first` columns, and the others at most `others`.
pub fn wrapped(text: &str, first: usize, others: usize, rules: Rules) -> Vec<String> {
    let mut lines = Vec::new();
    for paragraph in text.lines() {
        let mut rest = paragraph.trim();
        while !rest.is_empty() {
            let room = if lines.is_empty() { first } else { others };
            let (line, after) = rest.split_at(line_end(rest, room, rules));
            lines.push(line.to_owned());
            rest = after.trim_start();
        }
    }
    lines
}

/// The byte at which the first line of a text ends. A line has at least one character.
fn line_end(text: &str, room: usize, rules: Rules) -> usize {
    let fits = |end: &usize| (rules.columns)(&text[..*end]) <= room;
    let word_ends = || text.match_indices(' ').map(|(at, _)| at).chain([text.len()]);
    let is_good = |end: &usize| {
        *end == text.len() || !(rules.belong_together)(&text[..*end], &text[end + 1..])
    };
    if let Some(end) = word_ends().take_while(fits).filter(is_good).last() {
        return end;
    }
    if !rules.is_strict {
        return word_ends().find(is_good).unwrap_or(text.len());
    }
    let letter_ends = text.char_indices().skip(1).map(|(at, _)| at);
    let within_word = || letter_ends.take_while(fits).last().unwrap_or(text.ceil_char_boundary(1));
    word_ends().take_while(fits).last().unwrap_or_else(within_word)
}
