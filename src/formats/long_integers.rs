//! Numbers that don't fit in 64 bits. They keep all their digits in every format.
//!
//! The JSON parser would round such an integer to a double, so that 2^100 and 2^100 + 1 became
//! equal. The integer is therefore replaced with a tagged string before the parser sees it, and so
//! is a long fraction.

use std::borrow::Cow;

use clojure_reader::edn::Edn;
use memchr::memchr2;
use seedbed_histories::value::is_integer;

use super::edn::Form;
use super::fractions;

/// The beginning of a string that stands for an integer, as it is parsed and as it is written.
const MARK: &str = "\0integer ";
const ESCAPED_MARK: &str = "\\u0000integer ";

/// A double holds every integer with fewer digits than these.
pub(super) const DIGITS_OF_A_DOUBLE: usize = 16;

/// JSON in which the parser rounds no number. Only a number with an exponent, or with at least
/// `DIGITS_OF_A_DOUBLE` characters, is changed.
#[doc(hidden)]
pub fn protected(json: &str) -> Cow<'_, str> {
    let bytes = json.as_bytes();
    let mut changed = String::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        let length = match byte {
            b'"' => length_of_string(&bytes[at..]),
            b'-' | b'0'..=b'9' => {
                let is_part = |byte: &&u8| byte.is_ascii_digit() || b"+-.eE".contains(byte);
                let length = bytes[at..].iter().take_while(is_part).count();
                if let Some(exact) = replacement(&json[at..at + length]) {
                    changed += &json[copied..at];
                    changed += &exact;
                    copied = at + length;
                }
                length
            }
            _ => 1,
        };
        at += length;
    }
    if copied == 0 { json.into() } else { (changed + &json[copied..]).into() }
}

/// The length of the string with which these bytes begin, with its quotes.
fn length_of_string(bytes: &[u8]) -> usize {
    let mut length = 1;
    while let Some(plain) = bytes.get(length..).and_then(|rest| memchr2(b'"', b'\\', rest)) {
        length += plain + 1;
        if bytes[length - 1] == b'"' {
            return length;
        }
        length += 1;
    }
    bytes.len()
}

/// What stands for a number that the parser would round. Many writers put `.0` after an integer.
fn replacement(number: &str) -> Option<String> {
    let marked = |digits: &str| format!("\"{ESCAPED_MARK}{digits}\"");
    // The parser refuses a number beyond all doubles, even in a field that means nothing.
    if number.contains(['e', 'E']) && number.parse().is_ok_and(f64::is_infinite) {
        return Some(marked(number));
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if !is_integer(whole) || fraction.is_empty() || fraction.bytes().any(|digit| digit != b'0') {
        return fractions::is_long(number).then(|| marked(number));
    }
    if number.len() < DIGITS_OF_A_DOUBLE {
        return None;
    }
    if whole.parse::<i64>().is_ok() || whole.parse::<u64>().is_ok() {
        return (whole != number).then(|| whole.to_owned());
    }
    Some(marked(whole))
}

/// The digits of the number for which a parsed string stands, if it stands for one.
pub(super) fn digits_in(parsed: &str) -> Option<&str> {
    parsed.strip_prefix(MARK)
}

/// Whether a value is an integer that has no place in 64 bits.
#[doc(hidden)]
pub fn is_long(value: &Form) -> bool {
    matches!(value, Form::Other(Edn::Symbol(digits)) if is_integer(digits))
}

/// Whether a value is a fraction that no double stands for.
#[doc(hidden)]
pub fn is_long_fraction(value: &Form) -> bool {
    matches!(value, Form::Other(Edn::Symbol(digits)) if fractions::is_long(digits))
}
