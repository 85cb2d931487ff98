//! Splits Rust code into tokens, so that no rule mistakes a comment or a string for code.

/// The words, literals and punctuation marks of `text`, without its comments. `::` and `..` are
/// one token each.
pub fn tokens(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut rest = text.trim_ascii_start();
    while !rest.is_empty() {
        let (token, after) = rest.split_at(first_length(rest).unwrap_or(rest.len()));
        if !matches!(token.as_bytes(), [b'/', b'/' | b'*', ..]) {
            found.push(token);
        }
        rest = after.trim_ascii_start();
    }
    found
}

/// Whether a token is a name, a keyword or a number.
pub fn is_word(token: &str) -> bool {
    matches!(token.as_bytes(), [.., last] if is_in_word(*last))
}

fn is_in_word(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | 128..)
}

/// The number of tokens up to and including the first of `ends` that leaves no bracket open. A
/// bracket that was opened before `tokens` ends them, too, and is not counted.
pub fn length_through(tokens: &[&str], ends: &[&str]) -> usize {
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate() {
        match *token {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" if depth == 0 => return index,
            ")" | "]" | "}" => depth -= 1,
            _ => (),
        }
        if depth == 0 && ends.contains(token) {
            return index + 1;
        }
    }
    tokens.len()
}

/// The bytes of the first token or comment, unless it reaches to the end of `text`.
fn first_length(text: &str) -> Option<usize> {
    match text.as_bytes() {
        [b'/', b'/', ..] => text.find('\n'),
        [b'/', b'*', ..] => Some(text.find("*/")? + 2),
        [b':', b':', ..] | [b'.', b'.', ..] => Some(2),
        [b'r', b'"', ..] | [b'r', b'#', b'#' | b'"', ..] | [b'b', b'r', b'#' | b'"', ..] => {
            let (prefix, rest) = text.split_once('"')?;
            let end = format!("\"{}", prefix.trim_start_matches(['b', 'r']));
            Some(text.len() - rest.split_once(&end)?.1.len())
        }
        // Any other single quote begins a lifetime.
        [b'"', ..] | [b'\'', b'\\' | 128.., ..] | [b'\'', _, b'\'', ..] => quoted_length(text),
        word if is_in_word(word[0]) => word.iter().position(|byte| !is_in_word(*byte)),
        _ => Some(1),
    }
}

/// The bytes of the string or character literal with which `text` begins.
fn quoted_length(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut index = 1;
    while *bytes.get(index)? != bytes[0] {
        index += if bytes[index] == b'\\' { 2 } else { 1 };
    }
    Some(index + 1)
}

#[test]
fn a_literal_is_one_token_and_a_comment_is_none() {
    let expected = ["a", "::", "b", r#""\"//""#, r##"r#"\"}"#"##, r"'\''", "'\"'", "'", "c"];
    assert_eq!(tokens(&expected.join(" /* { */ // \"\n")), expected);
}
