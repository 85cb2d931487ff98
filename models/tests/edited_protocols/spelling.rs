//! Spells a message or a timer as if its type had other names and another shape.

/// The variants of the standard library, which no user can rename.
const STANDARD: [&str; 4] = ["Some", "None", "Ok", "Err"];

/// The `Debug` text of a value after its types, variants and fields have been renamed, and its
/// tuple variants have got named fields.
pub fn reshaped(text: &str) -> String {
    let is_named = text.starts_with(char::is_uppercase);
    let text = if is_named { text.to_owned() } else { format!("Value({text})") };
    let is_of_word = |it: char| it.is_alphanumeric() || it == '_';
    let mut result = String::new();
    // For each open bracket, the number of its fields so far, if it was that of a tuple variant.
    let mut open: Vec<Option<usize>> = Vec::new();
    for piece in text.split_inclusive(|it| !is_of_word(it)) {
        let (word, mark) = piece.split_at(piece.find(|it| !is_of_word(it)).unwrap_or(piece.len()));
        let is_type = word.starts_with(char::is_uppercase) && !STANDARD.contains(&word);
        let is_field = mark == ":" && word.len() > 2;
        result.extend(word.chars().map(|it| if is_type || is_field { rotated(it) } else { it }));
        match (mark, open.last_mut()) {
            ("(", _) if is_type => {
                open.push(Some(1));
                result += " { field0: ";
            }
            ("(" | "[" | "{", _) => {
                open.push(None);
                result += mark;
            }
            (",", Some(Some(fields))) => {
                result += &format!(", field{fields}:");
                *fields += 1;
            }
            (")" | "]" | "}", _) => result += open.pop().flatten().map_or(mark, |_| " }"),
            _ => result += mark,
        }
    }
    result
}

/// The letter that is 13 places further in the alphabet.
fn rotated(letter: char) -> char {
    match letter {
        'a'..='m' | 'A'..='M' => char::from(letter as u8 + 13),
        'n'..='z' | 'N'..='Z' => char::from(letter as u8 - 13),
        _ => letter,
    }
}

#[test]
fn only_the_values_stay() {
    let text = reshaped("Write(Tag { time: 3 }, [n1, n2], Some(7))");
    assert_eq!(text, "Jevgr { field0: Gnt { gvzr: 3 }, field1: [n1, n2], field2: Some(7) }");
    assert_eq!(reshaped("7"), "Inyhr { field0: 7 }");
}
