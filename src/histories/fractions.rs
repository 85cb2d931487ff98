//! Numbers with a fraction or an exponent, digit by digit.
//!
//! A double has about 16 digits, and a time with nanoseconds has 19. A number that a double would
//! round is kept as a text, which is the same for all ways to write that number.

/// The number of digits up to which two numbers are never rounded to the same normal double.
const SAFE_DIGITS: usize = 15;

/// Within this power of ten, doubles are normal.
const SAFE_POWER: i32 = 300;

/// The number `0.digits * 10^power`. Its digits neither begin nor end with a zero.
#[derive(PartialEq)]
struct Decimal {
    is_negative: bool,
    digits: String,
    power: i32,
}

impl Decimal {
    fn parse(text: &str) -> Option<Decimal> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = [whole, fraction].concat();
        if whole.is_empty() || !all.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let digits = all.trim_start_matches('0');
        let power = digits.len() as i32 - fraction.len() as i32;
        let power =
            if digits.is_empty() { 0 } else { power.checked_add(exponent.parse().ok()?)? };
        let digits = digits.trim_end_matches('0').to_owned();
        Some(Decimal { is_negative: text.starts_with('-'), digits, power })
    }

    fn is_long(&self) -> bool {
        self.digits.len() > SAFE_DIGITS || self.power < -SAFE_POWER
    }

    fn text(&self) -> String {
        let Decimal { digits, power, .. } = self;
        let (sign, places) =
            (if self.is_negative { "-" } else { "" }, power.unsigned_abs() as usize);
        match power {
            _ if places > SAFE_POWER as usize => format!("{sign}0.{digits}e{power}"),
            ..=0 => format!("{sign}0.{}{digits}", "0".repeat(places)),
            _ if places >= digits.len() => format!("{sign}{digits:0<places$}"),
            _ => format!("{sign}{}.{}", &digits[..places], &digits[places..]),
        }
    }
}

fn long(number: &str) -> Option<Decimal> {
    let may_be_long =
        number.contains(['e', 'E']) || number.len() > SAFE_DIGITS && number.contains('.');
    may_be_long.then(|| Decimal::parse(number))?.filter(Decimal::is_long)
}

/// Whether a parser might round this number to the same double as another.
pub fn is_long(number: &str) -> bool {
    long(number).is_some()
}

/// The usual way to write a number with a fraction or an exponent, if no double stands for it.
pub fn beyond_doubles(number: &str) -> Option<String> {
    let exact = long(number)?;
    let rounded = Decimal::parse(&format!("{:e}", number.parse::<f64>().ok()?));
    (rounded.as_ref() != Some(&exact)).then(|| exact.text())
}

/// Multiplies the decimal `number` by `parts`, a power of ten. The result is rounded, and it
/// saturates.
pub fn in_parts(number: &str, parts: u64) -> Option<i128> {
    let Decimal { is_negative, digits, power } = Decimal::parse(number)?;
    // One place more than is needed, for the rounding.
    let places = power.saturating_add(parts.ilog10() as i32 + 1).clamp(0, 40);
    let digits = digits.bytes().chain(std::iter::repeat(b'0')).take(places as usize);
    let shift = |sum: i128, digit: u8| sum.saturating_mul(10).saturating_add((digit - b'0').into());
    let size = digits.fold(0, shift).saturating_add(5) / 10;
    Some(if is_negative { -size } else { size })
}

/// How much of a time is left in the way it is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Precision {
    /// It has all digits before the decimal point, as `1.0005E+03` does.
    Full,
    /// It omits digits that may be zeros, as `2E+03` does.
    Doubtful,
    /// It is a long timestamp as a spreadsheet rounds it, such as `1.77E+18`.
    Lost,
}

/// The power of ten of the shortest timestamps: the seconds since 1970.
const ROUNDED_POWER: usize = 9;

pub fn precision(time: &str) -> Precision {
    let Some((mantissa, exponent)) = time.trim().split_once(['e', 'E']) else {
        return Precision::Full;
    };
    let places = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    match exponent.parse::<usize>() {
        Ok(power) if power > places => {
            let is_rounded = exponent.starts_with('+') && power >= ROUNDED_POWER;
            if is_rounded && places < SAFE_DIGITS { Precision::Lost } else { Precision::Doubtful }
        }
        _ => Precision::Full,
    }
}

/// The text in `json` of the time `parsed`, if it is written like `1.77236E+09`. One with ten
/// digits does not count, because writers of JSON omit trailing zeros.
pub fn rounded_text(parsed: i64, json: &str) -> Option<&str> {
    if parsed < 1_000_000_000 || parsed % 10 != 0 || !json.contains('+') {
        return None;
    }
    let is_rounded = |token: &&str| {
        precision(token) == Precision::Lost
            && Decimal::parse(token).is_some_and(|number| number.digits.len() <= ROUNDED_POWER)
            && token.parse() == Ok(parsed as f64)
    };
    json.split([':', ',', '[', ']', '}']).map(str::trim).find(is_rounded)
}
