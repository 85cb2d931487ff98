//! Removes a terminal's escape sequences, such as colour codes, from the logs of nodes.

const ESCAPE: char = '\x1b';
const BELL: char = '\x07';

/// A filter for the escape sequences of ECMA-48. Its state is the position in a sequence, which
/// may span several writes, but no line end.
#[derive(Clone, Copy, Default)]
pub enum ColourFilter {
    #[default]
    Text,
    /// After `ESC`.
    Escape,
    /// Within a sequence such as `ESC ( B`.
    Intermediate,
    /// After `ESC [`, with which a colour code begins.
    ControlSequence,
    /// After `ESC ]`, with which a hyperlink or a window title begins.
    Command,
}

impl ColourFilter {
    /// Appends the next `piece` of a stream to `log`, without its escape sequences.
    pub fn append(&mut self, piece: &str, log: &mut String) {
        use ColourFilter::{Command, ControlSequence, Escape, Intermediate, Text};
        if matches!(self, Text) && !piece.contains(ESCAPE) {
            return log.push_str(piece);
        }
        for letter in piece.chars() {
            *self = match (*self, letter) {
                (_, ESCAPE) => Escape,
                (Escape, '[') | (ControlSequence, ' '..='?') => ControlSequence,
                (Escape, ']') | (Command, ' '..) => Command,
                (Escape | Intermediate, ' '..='/') => Intermediate,
                (Escape | Intermediate | ControlSequence, '0'..='~') | (Command, BELL) => Text,
                _ => {
                    log.push(letter);
                    Text
                }
            };
        }
    }
}

/// A whole `line` without its escape sequences.
pub fn without_colours(line: &str) -> String {
    let mut plain = String::new();
    ColourFilter::default().append(line, &mut plain);
    plain
}

#[cfg(test)]
mod tests {
    use super::ColourFilter;

    #[test]
    fn sequences_are_removed_wherever_a_write_ends() {
        for (text, expected) in [
            ("\x1b[2m12:00\x1b[0m \x1b[38;5;2mINFO\x1b(B\x1b[m\x1b[K [é]", "12:00 INFO [é]"),
            ("\x1b]8;;file:///a\x1b\\link\x1b]8;;\x07.", "link."),
            ("a\x1b[3\nb\x1b]0;title\nc\x1bé\t", "a\nb\ncé\t"),
        ] {
            for (cut, _) in text.char_indices() {
                let mut filter = ColourFilter::default();
                let mut log = String::new();
                filter.append(&text[..cut], &mut log);
                filter.append(&text[cut..], &mut log);
                assert_eq!(log, expected);
            }
        }
    }
}
