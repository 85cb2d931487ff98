//! Users' text, made safe for a terminal or a shell.

use seedbed_support::markup::shortened;

/// The first `length_max` characters of a text, with none that a terminal would interpret.
pub fn excerpt(text: &str, length_max: usize) -> String {
    let mut shown = String::new();
    for letter in shortened(text, length_max).chars() {
        if letter.is_control() && letter != '\t' {
            shown.extend(letter.escape_default());
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// The words of a command as one line, with a shell's quotes. This is for names and messages, since
/// a shell does not read its control characters back. [`shell_line`] gives a command to run.
pub fn quoted(words: &[String]) -> String {
    let line = shlex::Quoter::new().allow_nul(true).join(words.iter().map(String::as_str));
    excerpt(&line.expect("every character is allowed"), usize::MAX)
}

/// One line without control characters, from which any POSIX shell reads these `words`.
pub fn shell_line(words: &[String]) -> String {
    // A command substitution drops the newlines at its end, but not those before a closing quote.
    let needs_eval = words.iter().any(|word| word.ends_with('\n'));
    let words = words.iter().map(|word| {
        if !word.contains(char::is_control) {
            quoted(std::slice::from_ref(word))
        } else if needs_eval {
            format!("'{}'", word.replace('\'', r"'\''"))
        } else {
            substitution(word)
        }
    });
    let line = Vec::from_iter(words).join(" ");
    if needs_eval { format!("eval {}", substitution(&line)) } else { line }
}

/// A call of `printf` that a shell replaces by `text`. Not every shell has the quotes `$'...'`.
fn substitution(text: &str) -> String {
    let mut format = String::new();
    for letter in text.chars() {
        let looks_like_option = letter == '-' && format.is_empty();
        match letter {
            '\n' => format.push_str(r"\n"),
            '\t' => format.push_str(r"\t"),
            '\\' => format.push_str(r"\\"),
            '%' => format.push_str("%%"),
            '\'' => format.push_str(r"'\''"),
            // An interactive shell may expand its history at `!`.
            _ if letter.is_control() || letter == '!' || looks_like_option => {
                for byte in letter.to_string().bytes() {
                    format.push_str(&format!("\\{byte:03o}"));
                }
            }
            _ => format.push(letter),
        }
    }
    format!("\"$(printf '{format}')\"")
}
