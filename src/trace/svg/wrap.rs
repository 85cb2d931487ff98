//! Breaks text into lines for a monospaced font. SVG does not wrap text by itself.

/// The first character that may be as wide as two others, such as an ideograph or an emoji.
const FIRST_WIDE: char = '\u{1100}';

/// The number of columns that a text takes at most.
pub(super) fn columns(text: &str) -> usize {
    text.chars().map(width).sum()
}

fn width(letter: char) -> usize {
    if letter < FIRST_WIDE { 1 } else { 2 }
}

/// The lines of a text. The first has at most `first` columns, and the others at most `others`.
pub(super) fn wrapped(text: &str, first: usize, others: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for paragraph in text.lines() {
        let mut rest = paragraph.trim();
        while !rest.is_empty() {
            let room = if lines.is_empty() { first } else { others };
            let (line, after) = rest.split_at(line_end(rest, room));
            lines.push(line.to_owned());
            rest = after.trim_start();
        }
    }
    lines
}

/// The byte at which the first line of a text ends. A line has at least one character.
fn line_end(text: &str, room: usize) -> usize {
    let mut used = 0;
    let overflow = text.char_indices().find(|(at, letter)| {
        used += width(*letter);
        used > room && *at > 0
    });
    let Some((limit, _)) = overflow else { return text.len() };
    let spaces = || (1..=limit).rev().filter(|at| text.as_bytes()[*at] == b' ');
    let good = spaces().find(|at| !belong_together(&text[..*at], &text[at + 1..]));
    good.or_else(|| spaces().next()).unwrap_or(limit)
}

/// Whether a space is within `term: 1`, `server 2` or `from n0`, or next to a brace.
fn belong_together(before: &str, after: &str) -> bool {
    before.ends_with(':')
        || before.ends_with(" from")
        || after.starts_with(|letter: char| letter.is_ascii_digit() || "{}".contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_and_names_stay_on_one_line() {
        let lines = wrapped("server 2 gets Vote { term: 1, granted: true } from server 1", 26, 24);
        assert_eq!(lines, ["server 2 gets Vote {", "term: 1, granted: true }", "from server 1"]);
    }

    #[test]
    fn nothing_is_left_out() {
        assert_eq!(wrapped("abcdefgh\n\n日本語", 5, 4), ["abcde", "fgh", "日本", "語"]);
        assert_eq!(wrapped("日本", 1, 0), ["日", "本"]);
    }
}
