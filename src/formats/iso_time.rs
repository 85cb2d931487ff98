//! Dates with times in the form of ISO 8601 and RFC 3339, such as `2026-01-05T08:00:00.25+01:00`.
//!
//! The variants that common programs print are accepted, too: a space for the `T`, a comma before
//! the fraction, an offset without a colon or minutes, and a zone's name after the offset. A time
//! without an offset counts as UTC.

/// Why a history can't have both forms of time.
pub(super) const MIXED: &str = "some times are dates and others are numbers: use one form for all";

/// The number of days from the beginning of the year 1 to that of 1970.
const DAYS_BEFORE_1970: i64 = 719_162;

/// The nanoseconds since 1970, if the text is a valid date with a time.
pub(super) fn nanoseconds(text: &str) -> Option<i128> {
    let (date, rest) = text.trim().split_at_checked("yyyy-mm-dd".len())?;
    let (time, rest) = rest.strip_prefix(['T', 't', ' '])?.split_at_checked("hh:mm:ss".len())?;
    // A leap second is the 61st of its minute.
    let [hour @ ..24, minute @ ..60, second @ ..=60] = numbers(time, b':')? else {
        return None;
    };
    let (fraction, zone) = match rest.strip_prefix(['.', ',']) {
        Some(rest) => rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count()),
        None => ("0", rest),
    };
    let digits = fraction.len().min(9);
    let fraction = number(&fraction.as_bytes()[..digits])? * 10_i64.pow(9 - digits as u32);
    let minutes = (days_since_1970(date)? * 24 + hour) * 60 + minute - offset_in_minutes(zone)?;
    Some(i128::from(minutes * 60 + second) * 1_000_000_000 + i128::from(fraction))
}

fn days_since_1970(date: &str) -> Option<i64> {
    let [year @ 1..=9999, month @ 1..=12, day] = numbers(date, b'-')? else {
        return None;
    };
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let lengths = [31, 28 + i64::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let (length, earlier_months) = lengths[..month as usize].split_last()?;
    let years = year - 1;
    let before_year = 365 * years + years / 4 - years / 100 + years / 400 - DAYS_BEFORE_1970;
    (1..=*length).contains(&day).then(|| before_year + earlier_months.iter().sum::<i64>() + day - 1)
}

fn offset_in_minutes(zone: &str) -> Option<i64> {
    if matches!(zone, "" | "Z") {
        return Some(0);
    }
    let offset = zone.trim_start().split([' ', '[']).next()?;
    if ["Z", "z", "UTC", "GMT"].contains(&offset) {
        return Some(0);
    }
    let (hours, minutes) = offset.strip_prefix(['+', '-'])?.split_at_checked(2)?;
    let hours = number(hours.as_bytes())?;
    let minutes = match minutes.as_bytes() {
        [] => 0,
        [tens, ones] | [b':', tens, ones] => number(&[*tens, *ones])?,
        _ => return None,
    };
    let sign = if offset.starts_with('-') { -1 } else { 1 };
    (hours < 24 && minutes < 60).then_some(sign * (hours * 60 + minutes))
}

/// The three numbers of a date or a time. The last two have two digits each.
fn numbers(text: &str, separator: u8) -> Option<[i64; 3]> {
    let (first, rest) = text.as_bytes().split_last_chunk::<6>()?;
    if rest[0] != separator || rest[3] != separator {
        return None;
    }
    Some([number(first)?, number(&rest[1..3])?, number(&rest[4..])?])
}

/// The value of one to nine digits.
fn number(digits: &[u8]) -> Option<i64> {
    let mut value = 0;
    for digit in digits {
        value = 10 * value + i64::from(char::from(*digit).to_digit(10)?);
    }
    (!digits.is_empty()).then_some(value)
}
