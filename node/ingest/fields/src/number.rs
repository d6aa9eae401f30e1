//! Decimal numbers with their signs and units, read without floating-point arithmetic.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::NumberUnit;

const MINUS_SIGNS: [char; 2] = ['-', '\u{2212}'];
/// The dashes that stand for zero cents, as in `12,-`.
const DASHES: [char; 3] = ['-', '\u{2013}', '\u{2014}'];
const MARKS: [char; 2] = ['.', ','];

/// The character before the fraction of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DecimalMark {
    /// As in `1,234.5`.
    Point,
    /// As in `1.234,5`.
    Comma,
}

impl FromStr for DecimalMark {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "point" => Ok(Self::Point),
            "comma" => Ok(Self::Comma),
            _ => Err("the decimal mark must be point or comma"),
        }
    }
}

/// Reads a number with the given mark, multiplied by 10 to the power of `decimals` and rounded half away from zero.
#[must_use]
pub fn parse_fixed(text: &str, unit: NumberUnit, mark: DecimalMark, decimals: u32) -> Option<i64> {
    WrittenNumber::split(text, unit)?.value(mark, decimals)
}

/// A number whose decimal mark is not known yet.
pub(crate) struct WrittenNumber<'a> {
    /// The digits, with their separators and the exponent.
    pub(crate) digits: &'a str,
    /// True if the number has a unit or a dash for its cents, which programs do not write.
    pub(crate) is_formatted: bool,
    is_negative: bool,
}

impl<'a> WrittenNumber<'a> {
    /// Separates the digits from the sign and the unit. Returns `None` if there is any other text.
    pub(crate) fn split(text: &'a str, unit: NumberUnit) -> Option<Self> {
        let (before, digits, after) = split_digits(text)?;
        let has_dash = digits.ends_with(MARKS) && after.starts_with(DASHES);
        let (digits, after) = if has_dash {
            (
                without_repeated_mark(digits),
                after.trim_start_matches(DASHES),
            )
        } else {
            (digits, after)
        };
        // Accountants put negative amounts in parentheses.
        let ((is_opened, before), (is_closed, after)) = (take(before, &['(']), take(after, &[')']));
        let (has_minus, before) = take(before, &MINUS_SIGNS);
        let (has_plus, before) = take(before, &['+']);
        let (has_final_minus, after) = take(after, &MINUS_SIGNS);
        // Accounting systems write `12,50-` for a credit, but on a receipt `¥1,200-` is a round sum.
        let is_unclear = has_final_minus && unit != NumberUnit::Plain && !has_cents(digits);
        let signs = [is_opened, has_minus, has_plus, has_final_minus];
        let is_valid = is_opened == is_closed
            && signs.into_iter().filter(|is_set| *is_set).count() <= 1
            && !is_unclear
            && unit.accepts(before)
            && unit.accepts(after);
        is_valid.then_some(Self {
            digits,
            is_formatted: has_dash || !before.is_empty() || !after.is_empty(),
            is_negative: is_opened || has_minus || has_final_minus,
        })
    }

    /// See [`parse_fixed`].
    pub(crate) fn value(&self, mark: DecimalMark, decimals: u32) -> Option<i64> {
        let magnitude = parse_digits(self.digits, mark, decimals)?;
        Some(if self.is_negative {
            -magnitude
        } else {
            magnitude
        })
    }
}

/// Returns the text before the digits, the digits with any adjacent mark, and the text after them.
fn split_digits(text: &str) -> Option<(&str, &str, &str)> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let (mut start, mut end) = (text.find(is_digit)?, text.rfind(is_digit)? + 1);
    // The point in `Rs.499` ends an abbreviation.
    let before_mark = text.get(..start)?.strip_suffix(MARKS);
    if before_mark.is_some_and(|rest| !rest.ends_with(|it: char| it.is_alphabetic() || it == '/')) {
        start -= 1;
    }
    if text.get(end..)?.starts_with(MARKS) {
        end += 1;
    }
    Some((text.get(..start)?, text.get(start..end)?, text.get(end..)?))
}

/// Removes the final mark of `1.234.-`, where the same character also separates thousands, and of `199.00,-`, which
/// has its cents already.
fn without_repeated_mark(digits: &str) -> &str {
    let (whole, mark) = digits.split_at(digits.len() - 1);
    if whole.contains(mark) || has_cents(whole) {
        whole
    } else {
        digits
    }
}

fn has_cents(digits: &str) -> bool {
    let cents = digits.rsplit_once(MARKS).map(|(_, cents)| cents.len());
    matches!(cents, Some(1 | 2))
}

/// Removes one of the characters from either end, and returns whether there was one. The rest is trimmed.
fn take<'a>(text: &'a str, characters: &[char]) -> (bool, &'a str) {
    let text = text.trim();
    let rest = text
        .strip_prefix(characters)
        .or_else(|| text.strip_suffix(characters));
    (rest.is_some(), rest.map_or(text, str::trim))
}

/// Like [`parse_fixed`], for a number without a sign or a unit.
pub(crate) fn parse_digits(text: &str, mark: DecimalMark, decimals: u32) -> Option<i64> {
    let (mark, separator) = match mark {
        DecimalMark::Point => ('.', ','),
        DecimalMark::Comma => (',', '.'),
    };
    let (text, exponent) = match text.split_once(['e', 'E']) {
        Some((text, _)) if text.contains(separator) => return None,
        Some((text, exponent)) => (text, exponent.parse::<i16>().ok()?),
        None => (text, 0),
    };
    let (whole, fraction) = text.split_once(mark).unwrap_or((text, ""));
    if whole.is_empty() && fraction.is_empty() || !fraction.bytes().all(|it| it.is_ascii_digit()) {
        return None;
    }
    let scale = i64::from(decimals) + i64::from(exponent);
    // Only the first dropped digit affects the rounding, and all of them might overflow.
    let kept = usize::try_from(scale + 1).unwrap_or(0);
    let fraction = fraction.get(..kept).unwrap_or(fraction);
    let digits = append_digits(parse_groups(whole, separator)?, fraction)?;
    let shift = scale - fraction.len() as i64;
    let factor = 10_i128.checked_pow(u32::try_from(shift.abs()).ok()?);
    let scaled = match (shift, factor) {
        (0.., factor) => digits.checked_mul(factor?)?,
        (_, Some(factor)) => digits.checked_add(factor / 2)? / factor,
        (_, None) => 0,
    };
    i64::try_from(scaled).ok()
}

/// Reads digits with optional thousands separators. Inner groups may have two digits, as in India.
fn parse_groups(text: &str, separator: char) -> Option<i128> {
    let used = text
        .chars()
        .find(|it| [separator, ' ', '\u{a0}', '\u{202f}', '\'', '’'].contains(it));
    let mut groups = text.split(used.unwrap_or(separator)).peekable();
    let first = groups.next()?;
    if groups.peek().is_some() && (!(1..=3).contains(&first.len()) || first.starts_with('0')) {
        return None;
    }
    let mut number = append_digits(0, first)?;
    while let Some(group) = groups.next() {
        let is_valid = group.len() == 3 || group.len() == 2 && groups.peek().is_some();
        number = append_digits(number, group).filter(|_| is_valid)?;
    }
    Some(number)
}

fn append_digits(number: i128, digits: &str) -> Option<i128> {
    digits.chars().try_fold(number, |number, digit| {
        number
            .checked_mul(10)?
            .checked_add(digit.to_digit(10)?.into())
    })
}
