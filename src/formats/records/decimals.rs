//! Cells of a table that look like decimal numbers, and may be texts such as the version `1.10`.
//!
//! A key keeps its text, and so does a value of an object that holds strings. But pandas writes
//! `1.0` for 1 in a column with gaps. So such a value is the integer, unless the history also
//! writes `1`, or appends texts with dots. Two ways to write one number cause a warning.

use seedbed_support::sorting::CompactSort;

use crate::operations::Values;

/// A longer number may be rounded when it is compared with others.
const MOST_DIGITS: usize = 15;

/// A number as it is written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Spelling {
    /// The bits of the number as a double.
    bits: u64,
    /// The number of digits after the decimal point.
    places: usize,
}

/// The numbers in some columns.
#[derive(Default)]
struct Spellings {
    all: Vec<Spelling>,
    /// One bit for each number of places that occurs.
    places: u32,
    /// Whether some fraction ends in a zero.
    has_padding: bool,
}

impl Spellings {
    fn add(&mut self, text: &str) {
        let digits = text.trim_start_matches('-').as_bytes();
        if text.len() > MOST_DIGITS
            || matches!(digits, [b'0', b'0'..=b'9', ..] | [.., b'.'] | [b'.', ..])
        {
            return;
        }
        let Ok(number) = text.parse::<f64>() else { return };
        let places = text.find('.').map_or(0, |point| text.len() - point - 1);
        self.all.push(Spelling { bits: number.to_bits(), places });
        self.places |= 1 << places;
        self.has_padding |= places > 0 && text.ends_with('0');
    }

    /// Two ways in which one number is written.
    fn clash(&mut self) -> Option<[String; 2]> {
        if !self.has_padding || self.places.count_ones() < 2 {
            return None;
        }
        self.all.compact_sort();
        let mut pairs = self.all.windows(2);
        let pair = pairs.find(|pair| pair[0].bits == pair[1].bits && pair[0] != pair[1])?;
        let text = |Spelling { bits, places }| format!("{:.places$}", f64::from_bits(bits));
        Some([text(pair[0]), text(pair[1])])
    }
}

/// Decides which cells are numbers, and remembers how they are written.
#[derive(Default)]
pub(super) struct Decimals {
    values: Values,
    /// Whether even a value such as `1.0` is a text.
    keeps_texts: bool,
    keys: Spellings,
    arguments: Spellings,
    /// The arguments and results with a fraction that stay texts.
    fractions: Spellings,
    /// Whether some value is like `1.0`, and whether some other has a dot.
    has_whole_floats: bool,
    has_other_dots: bool,
}

impl Decimals {
    pub fn new(values: Values, keeps_texts: bool) -> Self {
        Decimals { values, keeps_texts, ..Decimals::default() }
    }

    /// Whether a key that consists of digits, signs and dots may be a number.
    pub fn is_numeric_key(&mut self, text: &str) -> bool {
        let is_integer = !text.contains('.');
        if is_integer || is_whole_float(text) {
            self.keys.add(text);
        }
        is_integer
    }

    /// Whether an argument or a result may be a number. If it `has_only_digits`, it has no other
    /// characters than digits, signs and dots.
    pub fn is_numeric_value(
        &mut self,
        text: &str,
        has_only_digits: bool,
        is_argument: bool,
    ) -> bool {
        let is_in_doubt = self.values == Values::Texts && text.contains('.');
        if is_in_doubt && !(has_only_digits && is_whole_float(text)) {
            self.has_other_dots = true;
            if has_only_digits {
                self.fractions.add(text);
            }
            return false;
        }
        self.has_whole_floats |= is_in_doubt;
        if has_only_digits && is_argument && self.values != Values::Amounts {
            self.arguments.add(text);
        }
        has_only_digits && !(is_in_doubt && self.keeps_texts)
    }

    /// Whether the values that were read as integers have turned out to be texts.
    pub fn need_texts(&mut self, has_appends: bool) -> bool {
        self.has_whole_floats
            && (has_appends && self.has_other_dots || self.arguments.clash().is_some())
    }

    /// Warnings on the numbers that are written in two ways.
    pub fn warnings(&mut self) -> impl Iterator<Item = String> {
        let as_texts = |what: &str, [one, other]: [String; 2]| {
            format!(
                "Warning: the {what} `{one}` and `{other}` are read as different texts. If they \
                 are the same number, write it in one way."
            )
        };
        let of_keys = self.keys.clash().map(|both| as_texts("keys", both));
        let of_values = self.arguments.clash().map(|[one, other]| match self.values {
            Values::Texts => as_texts("values", [one, other]),
            _ => format!(
                "Warning: the values `{one}` and `{other}` are read as the same number. If they \
                 are different texts, record them as strings in JSON."
            ),
        });
        let of_fractions = self.fractions.clash().map(|both| as_texts("values", both));
        of_keys.into_iter().chain(of_values).chain(of_fractions)
    }
}

/// Whether a text is an integer as pandas writes it in a column of floats.
fn is_whole_float(text: &str) -> bool {
    text.strip_suffix(".0").is_some_and(|whole| !whole.contains('.'))
}
