//! The first line of a request or a response, if that is text.

use seedbed_support::markup::shortened;

/// The most characters of a line.
const LINE_MAX: usize = 100;
/// The most bytes of a message that are looked at.
const BYTES_MAX: usize = 1024;
/// The bytes that must be text even if the line is shorter, since binary data may have a line end.
const TEXT_MIN: usize = 16;

/// Whether `line` is the length of an array or a string in RESP, the protocol of Redis.
fn is_length(line: &str) -> bool {
    line.strip_prefix(['*', '$']).is_some_and(|digits| digits.parse::<u32>().is_ok_and(|it| it > 0))
}

/// The first line of `message`; `None` if that is empty or binary. RESP has a line for each word,
/// so its words are joined.
pub fn first_line(message: &[u8]) -> Option<String> {
    let utf8 = message[..message.len().min(BYTES_MAX)].utf8_chunks().next()?.valid();
    let text = utf8.split(|it: char| it.is_control() && !it.is_ascii_whitespace()).next()?;
    let first = text.lines().next()?.trim();
    if is_length(first) && text.contains("\r\n") {
        let words = Vec::from_iter(text.lines().filter(|line| !is_length(line))).join(" ");
        return Some(shortened(if words.is_empty() { first } else { &words }, LINE_MAX));
    }
    let needed = if text.contains('\n') { TEXT_MIN } else { LINE_MAX };
    if first.is_empty() || text.len() < needed.min(message.len()) {
        return None;
    }
    Some(shortened(first, LINE_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_text_has_a_first_line() {
        for (message, line) in [
            (&b"POST /a HTTP/1.1\r\nhost: b\r\n\r\n\xff\0"[..], Some("POST /a HTTP/1.1")),
            (b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n7\r\n", Some("SET k 7")),
            (b"$2\r\n\xff\xfe\r\n", Some("$2")),
            (b"$-1\r\n", Some("$-1")),
            (b"+OK\r\n", Some("+OK")),
            ("grüß".as_bytes(), Some("grüß")),
            (b"Q\0\0\0\rselect 1\0", None),
            (b"J\n\x08\x01", None),
            (b"\x16\x03\x01\x02", None),
            (b"\r\n", None),
            (b"", None),
        ] {
            assert_eq!(first_line(message).as_deref(), line);
        }
    }
}
