//! Where the lines of a diagram may end. SVG does not wrap text by itself.

use seedbed_support::wrap::Rules;
use unicode_width::UnicodeWidthStr;

/// The number of columns that a text takes at most. A character whose width depends on the font,
/// such as an arrow, counts as wide.
pub(super) fn columns(text: &str) -> usize {
    text.width_cjk()
}

/// Text must stay within its box.
pub(super) const RULES: Rules = Rules { columns, belong_together, is_strict: true };

/// Whether a space is within `term: 1`, `server 2` or `from n0`, or next to a brace.
fn belong_together(before: &str, after: &str) -> bool {
    before.ends_with(':')
        || before.ends_with(" from")
        || after.starts_with(|letter: char| letter.is_ascii_digit() || "{}".contains(letter))
}

#[cfg(test)]
mod tests {
    use seedbed_support::wrap::wrapped;

    use super::*;

    #[test]
    fn fields_and_names_stay_on_one_line() {
        let lines =
            wrapped("server 2 gets Vote { term: 1, granted: true } from server 1", 26, 24, RULES);
        assert_eq!(lines, ["server 2 gets Vote {", "term: 1, granted: true }", "from server 1"]);
    }

    #[test]
    fn nothing_is_left_out() {
        assert_eq!(wrapped("abcdefgh\n\n日本語", 5, 4, RULES), ["abcde", "fgh", "日本", "語"]);
        assert_eq!(["e\u{301}", "ế", "→", "日"].map(columns), [1, 1, 2, 2]);
        assert_eq!(wrapped("日本", 1, 0, RULES), ["日", "本"]);
    }
}
