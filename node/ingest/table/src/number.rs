//! Decimal numbers, read without floating-point arithmetic.

use crate::DecimalMark;

const NUMBER_BYTES_MAX: usize = 64;
const MINUS_SIGNS: [char; 2] = ['-', '\u{2212}'];

/// Reads a number with the given mark, multiplied by 10 to the power of `decimals` and rounded half away from zero.
pub(crate) fn parse_fixed(cell: &str, mark: DecimalMark, decimals: u32) -> Option<i64> {
    if cell.len() > NUMBER_BYTES_MAX {
        return None;
    }
    let (is_negative, text) = strip_sign(strip_currency(cell));
    let text = strip_currency(text);
    let (text, exponent) = match text.split_once(['e', 'E']) {
        Some((text, exponent)) => (text, exponent.parse::<i8>().ok()?),
        None => (text, 0),
    };
    let (mark, separator) = match mark {
        DecimalMark::Point => ('.', ','),
        DecimalMark::Comma => (',', '.'),
    };
    let (whole, fraction) = text.split_once(mark).unwrap_or((text, ""));
    let is_grouped_exponent = exponent != 0 && whole.contains(separator);
    if whole.is_empty() && fraction.is_empty() || is_grouped_exponent {
        return None;
    }
    let digits = append_digits(parse_groups(whole, separator)?, fraction)?;
    let shift = i64::from(decimals) + i64::from(exponent) - fraction.len() as i64;
    let factor = 10_i128.checked_pow(u32::try_from(shift.abs()).ok()?)?;
    let scaled = match shift {
        0.. => digits.checked_mul(factor)?,
        _ => digits.checked_add(factor / 2)? / factor,
    };
    i64::try_from(if is_negative { -scaled } else { scaled }).ok()
}

fn strip_currency(text: &str) -> &str {
    text.trim_matches(|it: char| {
        it.is_whitespace() || matches!(it, '$' | '£' | '¥' | '\u{20a0}'..='\u{20bf}')
    })
}

/// Removes a sign or an accountant's brackets, and returns whether the number is negative.
fn strip_sign(text: &str) -> (bool, &str) {
    let negative = (text.strip_prefix(MINUS_SIGNS))
        .or_else(|| text.strip_suffix(MINUS_SIGNS))
        .or_else(|| text.strip_prefix('(')?.strip_suffix(')'));
    match negative {
        Some(text) => (true, text),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    }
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
