//! The patterns of `to_char` for numbers, in the `C` locale.

use std::iter::repeat;

use datafusion::common::Result as EngineResult;

use crate::semantics::function::{invalid, unsupported};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// `9`, a digit that is omitted if it is a leading zero.
    Nine,
    /// `0`, a digit that is always written.
    Zero,
    Point,
    Group,
    /// `MI`, a minus sign in a fixed position.
    Minus,
    /// `S`, a sign next to the digits.
    Sign,
    Literal(char),
}

impl Part {
    const fn is_digit(self) -> bool {
        matches!(self, Self::Nine | Self::Zero)
    }
}

struct Pattern {
    parts: Vec<Part>,
    /// The digits before and after the point.
    whole: Vec<Part>,
    fraction: Vec<Part>,
    /// False with `FM`, which omits padding and trailing zeros.
    is_padded: bool,
    is_sign_last: bool,
}

/// Formats a number that is given as plain decimal text, such as `-12.50`.
pub(super) fn format(number: &str, pattern: &str) -> EngineResult<String> {
    let pattern = Pattern::parse(pattern)?;
    let unsigned = number.trim_start_matches('-');
    if !unsigned.bytes().all(|it| it.is_ascii_digit() || it == b'.') {
        return Err(invalid(format!("to_char cannot format {number}")));
    }
    let digits = rounded(unsigned, pattern.fraction.len());
    let is_negative = number.starts_with('-') && digits.iter().any(|it| *it != '0');
    Ok(pattern.write(&pattern.place(&digits), is_negative))
}

/// Formats a float. Postgres rounds its binary value to at most 15 digits, and keeps the sign if the result is zero.
pub(super) fn format_float(number: f64, pattern: &str) -> EngineResult<String> {
    let pattern = Pattern::parse(pattern)?;
    if !number.is_finite() {
        return Err(invalid(format!("to_char cannot format {number}")));
    }
    let (unsigned, scale) = (number.abs(), pattern.fraction.len());
    let places = scale.min((f64::DIGITS as usize).saturating_sub(format!("{unsigned:.0}").len()));
    let digits = rounded(&format!("{unsigned:.places$}"), scale);
    Ok(pattern.write(&pattern.place(&digits), number.is_sign_negative()))
}

/// Rounds half away from zero to `scale` decimals, and returns the digits without the point and without leading zeros
/// in the whole part.
fn rounded(unsigned: &str, scale: usize) -> Vec<char> {
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let kept = fraction.bytes().chain(repeat(b'0')).take(scale);
    let mut digits: Vec<u8> = whole.trim_start_matches('0').bytes().chain(kept).collect();
    let mut carries = fraction.as_bytes().get(scale).is_some_and(|it| *it >= b'5');
    for digit in digits.iter_mut().rev() {
        if carries {
            carries = *digit == b'9';
            *digit = if carries { b'0' } else { *digit + 1 };
        }
    }
    let carry = carries.then_some(b'1');
    carry.into_iter().chain(digits).map(char::from).collect()
}

impl Pattern {
    fn parse(text: &str) -> EngineResult<Self> {
        let unsupported_pattern = || {
            unsupported(format!(
                "to_char does not support the pattern {text:?} for numbers; use 9, 0, a point or D, a comma or G, \
                 FM, and one leading or trailing S or MI, and put literal text in double quotes"
            ))
        };
        let (mut parts, mut is_padded, mut is_quoted) = (Vec::new(), true, false);
        let mut characters = text.chars().peekable();
        while let Some(character) = characters.next() {
            parts.push(match character {
                '"' => {
                    is_quoted = !is_quoted;
                    continue;
                }
                '\\' if is_quoted || characters.peek() == Some(&'"') => {
                    Part::Literal(characters.next().unwrap_or(character))
                }
                _ if is_quoted => Part::Literal(character),
                '9' => Part::Nine,
                '0' => Part::Zero,
                '.' | 'D' | 'd' => Part::Point,
                ',' | 'G' | 'g' => Part::Group,
                'S' | 's' if !matches!(characters.peek(), Some('G' | 'g')) => Part::Sign,
                _ if character.is_ascii_alphabetic() => match (character, characters.next()) {
                    ('M', Some('I')) | ('m', Some('i')) => Part::Minus,
                    ('F', Some('M')) | ('f', Some('m')) => {
                        is_padded = false;
                        continue;
                    }
                    _ => return Err(unsupported_pattern()),
                },
                _ => Part::Literal(character),
            });
        }
        let mut sides = parts.split(|part| *part == Part::Point);
        let (before, after) = (sides.next().unwrap_or_default(), sides.next());
        let digits = |side: &[Part]| -> Vec<Part> {
            side.iter().copied().filter(|it| it.is_digit()).collect()
        };
        let (whole, fraction) = (digits(before), digits(after.unwrap_or_default()));
        let is_sign = |part: &Part| matches!(part, Part::Sign | Part::Minus);
        let digits_before_sign = parts
            .iter()
            .take_while(|it| !is_sign(it))
            .filter(|it| it.is_digit())
            .count();
        let is_supported = sides.next().is_none()
            && !whole.is_empty()
            && after.is_none_or(|after| !fraction.is_empty() && !after.contains(&Part::Group))
            && parts.iter().filter(|it| is_sign(it)).count() <= 1
            && [0, whole.len() + fraction.len()].contains(&digits_before_sign);
        if !is_supported {
            return Err(unsupported_pattern());
        }
        let is_sign_last = parts.contains(&Part::Sign) && digits_before_sign > 0;
        Ok(Self {
            parts,
            whole,
            fraction,
            is_padded,
            is_sign_last,
        })
    }

    /// Returns the character for each digit of the pattern, or `None` if it is omitted.
    fn place(&self, digits: &[char]) -> Vec<Option<char>> {
        let (whole, width) = (self.whole.len(), self.whole.len() + self.fraction.len());
        let Some(zeros) = width.checked_sub(digits.len()) else {
            return vec![Some('#'); width];
        };
        let digits: Vec<char> = std::iter::repeat_n('0', zeros)
            .chain(digits.iter().copied())
            .collect();
        let is_needed = |(digit, part): (&char, &Part)| *digit != '0' || *part == Part::Zero;
        let parts = self.whole.iter().chain(&self.fraction);
        let needed: Vec<bool> = digits.iter().zip(parts).map(is_needed).collect();
        let end = if self.is_padded {
            width
        } else {
            needed
                .iter()
                .rposition(|it| *it)
                .map_or(0, |last| last + 1)
                .max(whole)
        };
        // A zero before the point is written only if no decimals follow.
        let latest_start = if end > whole { whole } else { whole - 1 };
        let start = needed
            .iter()
            .position(|it| *it)
            .unwrap_or(width)
            .min(latest_start);
        let placed = digits.into_iter().enumerate();
        placed
            .map(|(index, digit)| (start..end).contains(&index).then_some(digit))
            .collect()
    }

    fn write(&self, digits: &[Option<char>], is_negative: bool) -> String {
        let padding = self.is_padded.then_some(' ');
        let minus = if is_negative { Some('-') } else { padding };
        let sign = Some(if is_negative { '-' } else { '+' });
        let (mut leading, trailing) = match self.parts.contains(&Part::Sign) {
            true if self.is_sign_last => (None, sign),
            true => (sign, None),
            false if self.parts.contains(&Part::Minus) => (None, None),
            false => (minus, None),
        };
        let (mut output, mut digits, mut follows_digit) = (String::new(), digits.iter(), false);
        for part in &self.parts {
            match *part {
                Part::Nine | Part::Zero => {
                    let digit = digits.next().copied().flatten();
                    follows_digit = digit.is_some();
                    output.extend(leading.take_if(|_| follows_digit));
                    output.extend(digit.or(padding));
                    output.extend(trailing.filter(|_| digits.len() == 0));
                }
                Part::Point => output.extend(leading.take().into_iter().chain(['.'])),
                Part::Group => output.extend(if follows_digit { Some(',') } else { padding }),
                Part::Minus => output.extend(minus),
                Part::Sign => {}
                Part::Literal(character) => output.push(character),
            }
        }
        output
    }
}
