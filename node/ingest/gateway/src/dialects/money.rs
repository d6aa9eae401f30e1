//! Parsing of monetary amounts as people and programs write them.

mod marks;

use ringtail_proto::{CurrencyCode, Revenue};

/// Parses an amount and a currency code. Returns `None` if either is invalid or ambiguous.
///
/// Accepted forms include `12.50`, `1,234.56`, `1.234,56`, `$10.29`, `-3 EUR`, `1.500 €`, `199 kr`, `(12.50)` and `12,-`. Amounts are
/// rounded to millionths.
pub(crate) fn parse_revenue(amount: &str, currency: &str) -> Option<Revenue> {
    let currency = CurrencyCode::parse(currency.trim().as_bytes())?;
    Some(Revenue {
        amount_micros: parse_micros(amount, currency)?,
        currency,
    })
}

/// Like [`parse_revenue`], for a JSON number. Its point is always the decimal separator.
pub(crate) fn parse_numeric_revenue(amount: &str, currency: &str) -> Option<Revenue> {
    let (is_negative, digits) = split_sign(amount);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    Some(Revenue {
        amount_micros: to_micros(is_negative, whole, fraction)?,
        currency: CurrencyCode::parse(currency.trim().as_bytes())?,
    })
}

/// The maximum amount in whole units. Larger amounts would overflow as millionths.
const UNITS_MAX: i64 = 9_000_000_000_000;
/// Currencies that have a minor unit in ISO 4217, although prices never use it.
const WHOLE_IN_PRACTICE: [&str; 9] = [
    "COP", "HUF", "IDR", "IQD", "IRR", "LAK", "LBP", "MMK", "UZS",
];
/// Currencies with thousandths that are written with a decimal comma.
const DECIMAL_COMMA: [&str; 2] = ["LYD", "TND"];
/// Dashes that stand for zero cents, as in `12,-`.
const DASHES: [char; 3] = ['-', '\u{2013}', '\u{2014}'];

fn parse_micros(text: &str, currency: CurrencyCode) -> Option<i64> {
    // Accountants put negative amounts in parentheses.
    let text = text.trim();
    if let Some(inner) = text
        .strip_prefix('(')
        .and_then(|rest| rest.strip_suffix(')'))
    {
        return parse_unenclosed(inner, currency)
            .filter(|micros| *micros >= 0)
            .map(|micros| -micros);
    }
    parse_unenclosed(text, currency)
}

fn parse_unenclosed(text: &str, currency: CurrencyCode) -> Option<i64> {
    let text = &*marks::with_code(text, currency);
    let is_number_char = |letter: char| letter.is_ascii_digit() || matches!(letter, '.' | ',');
    let (before, rest) = text.split_at(text.find(is_number_char)?);
    let (number, suffix) = rest.split_at(rest.rfind(is_number_char)? + 1);
    let whole = number.strip_suffix(['.', ',']);
    let whole = whole.filter(|_| suffix.starts_with(DASHES));
    let (number, suffix) = match whole {
        Some(whole) => (whole, suffix.trim_start_matches(DASHES)),
        None => (number, suffix),
    };
    let (is_negative, symbol) = split_sign(before.trim());
    let symbols = [symbol.trim(), suffix.trim()];
    if !symbols
        .iter()
        .all(|symbol| is_currency_symbol(symbol, currency))
        || matches!(number, "" | "." | ",")
    {
        return None;
    }
    let is_human_formatted = whole.is_some() || symbols.iter().any(|symbol| !symbol.is_empty());
    let (whole, fraction) = split_decimals(number, currency, is_human_formatted)?;
    to_micros(is_negative, whole, fraction)
}

fn to_micros(is_negative: bool, whole: &str, fraction: &str) -> Option<i64> {
    let micros = whole_units(whole)? * 1_000_000 + millionths(fraction)?;
    Some(if is_negative { -micros } else { micros })
}

/// Splits off the sign, which may be on either side of the currency symbol.
fn split_sign(before: &str) -> (bool, &str) {
    let minus = ['-', '\u{2212}'];
    if let Some(symbol) = before
        .strip_prefix(minus)
        .or_else(|| before.strip_suffix(minus))
    {
        return (true, symbol);
    }
    (false, before.strip_prefix('+').unwrap_or(before))
}

/// Returns true for a currency symbol or code such as `$`, `US$`, `€` or `EUR`. Other letters are rejected because they
/// may scale the number, as in `10k` and `10 ct`.
fn is_currency_symbol(symbol: &str, currency: CurrencyCode) -> bool {
    let is_symbol = |letter: char| {
        matches!(
            letter,
            '$' | '£' | '¥' | '＄' | '￡' | '￥' | '￦' | '\u{20a0}'..='\u{20cf}'
        )
    };
    let country = symbol.strip_suffix(is_symbol).unwrap_or_default();
    symbol.is_empty()
        || symbol.eq_ignore_ascii_case(currency.as_str())
        || symbol.chars().all(is_symbol)
        || (!country.is_empty()
            && country.len() <= 2
            && country.bytes().all(|letter| letter.is_ascii_uppercase()))
}

/// Splits at the decimal separator, which is the last point or comma unless that separates thousands. Returns `None` if
/// it could be either.
fn split_decimals(
    number: &str,
    currency: CurrencyCode,
    is_human_formatted: bool,
) -> Option<(&str, &str)> {
    let Some(last) = number.rfind(['.', ',']) else {
        return Some((number, ""));
    };
    let (whole, rest) = number.split_at(last);
    let (separator, fraction) = rest.split_at(1);
    // `1,234` may be a group of thousands, but `0,123` and `12,5` are not.
    let may_be_group = fraction.len() == 3
        && !whole.is_empty()
        && !whole.starts_with('0')
        && whole.bytes().all(|digit| digit.is_ascii_digit());
    let decimals = if WHOLE_IN_PRACTICE.contains(&currency.as_str()) {
        0
    } else {
        currency.decimals()
    };
    let separates_thousands = match (separator, decimals) {
        _ if whole.contains(separator) => true,
        _ if !may_be_group => false,
        (",", 3) if DECIMAL_COMMA.contains(&currency.as_str()) => false,
        (",", 3) => return None,
        (",", _) => true,
        (_, 3) => false,
        (_, 0) => is_human_formatted || whole.len() <= 3,
        _ => is_human_formatted,
    };
    Some(if separates_thousands {
        (number, "")
    } else {
        (whole, fraction)
    })
}

/// Parses digits that may be grouped in thousands, or in lakhs and crores (`1,23,456`).
fn whole_units(text: &str) -> Option<i64> {
    let is_separator = |letter: char| {
        matches!(
            letter,
            ',' | '.' | ' ' | '\'' | '\u{2019}' | '\u{a0}' | '\u{202f}'
        )
    };
    let groups = text.split(is_separator).count();
    let mut units = 0_i64;
    for (position, group) in text.split(is_separator).enumerate() {
        let lengths = match (position, groups - position) {
            (0, 1) => 0..=18,
            (0, _) => 1..=3,
            (_, 1) => 3..=3,
            _ => 2..=3,
        };
        if !lengths.contains(&group.len()) {
            return None;
        }
        for digit in group.chars() {
            units = units * 10 + i64::from(digit.to_digit(10)?);
            if units > UNITS_MAX {
                return None;
            }
        }
    }
    Some(units)
}

/// Parses the decimal digits as millionths, rounding half up.
fn millionths(digits: &str) -> Option<i64> {
    if !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let mut places = digits.bytes().map(|digit| i64::from(digit - b'0'));
    let micros = (0..6).fold(0, |micros, _| micros * 10 + places.next().unwrap_or(0));
    Some(micros + i64::from(places.next().is_some_and(|next| next >= 5)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: Option<i64>) {
        let found = parse_revenue(text, "USD").map(|revenue| revenue.amount_micros);
        assert_eq!(found, expected, "{text}");
    }

    #[test]
    fn money_is_read_to_the_millionth_and_rounded_there() {
        check("12.50", Some(12_500_000));
        check("12", Some(12_000_000));
        check(" -0.000001 ", Some(-1));
        check(".5", Some(500_000));
        check("5.", Some(5_000_000));
        check("0.1234564", Some(123_456));
        check("0.1234565", Some(123_457));
        check("56.99999999999999", Some(57_000_000));
        check("-0.30000000000000004", Some(-300_000));
        check("0.99999999", Some(1_000_000));
        check("9000000000000", Some(9_000_000_000_000_000_000));
        check("10000000000000", None);
    }

    #[test]
    fn unambiguous_separators_and_symbols_are_accepted() {
        check("1,234.56", Some(1_234_560_000));
        check("1.234,56", Some(1_234_560_000));
        check("1,234", Some(1_234_000_000));
        check("1,234,567", Some(1_234_567_000_000));
        check("1.234.567", Some(1_234_567_000_000));
        check("12,34,567.89", Some(1_234_567_890_000));
        check("1 234,50", Some(1_234_500_000));
        check("1\u{202f}234,50", Some(1_234_500_000));
        check("1'234.50", Some(1_234_500_000));
        check("12,5", Some(12_500_000));
        check("0,123", Some(123_000));
        check("$10.29", Some(10_290_000));
        check("-$5", Some(-5_000_000));
        check("$-5", Some(-5_000_000));
        check("\u{2212}5", Some(-5_000_000));
        check("+5", Some(5_000_000));
        check("US$ 7", Some(7_000_000));
        check("7 usd", Some(7_000_000));
        check("7.50 €", Some(7_500_000));
    }

    #[test]
    fn point_separates_thousands_in_human_formatted_amounts() {
        let check = |text: &str, currency: &str, units: f64| {
            let found = parse_revenue(text, currency).map(|revenue| revenue.amount_micros);
            assert_eq!(found, Some((units * 1e6) as i64), "{text} {currency}");
        };
        check("2.499 €", "EUR", 2_499.0);
        check("€ 1.500", "EUR", 1_500.0);
        check("-1.500€", "EUR", -1_500.0);
        check("EUR 1.500", "EUR", 1_500.0);
        check("1.500 eur", "EUR", 1_500.0);
        check("12.345 ₫", "VND", 12_345.0);
        check("1,500 €", "EUR", 1_500.0);
        check("1.500", "EUR", 1.5);
        check("1.50 €", "EUR", 1.5);
        check("0.500 €", "EUR", 0.5);
        check("1 234,500 €", "EUR", 1_234.5);
        check("1,234.500 €", "EUR", 1_234.5);
        check("1.500 KWD", "KWD", 1.5);
        check("TND 12.250", "TND", 12.25);
        check("12,-", "EUR", 12.0);
        check("12.\u{2013} CHF", "CHF", 12.0);
        check("€ 2.499,-", "EUR", 2_499.0);
        check("2.499,-", "EUR", 2_499.0);
        check("1.234.567,--", "DKK", 1_234_567.0);
    }

    #[test]
    fn currency_decides_the_separator_and_the_marks() {
        for (text, currency, units) in [
            ("89.000", "KRW", Some(89_000.0)),
            ("275.000", "IDR", Some(275_000.0)),
            ("4800.000", "JPY", Some(4_800.0)),
            ("4800.00", "JPY", Some(4_800.0)),
            ("7,250", "TND", Some(7.25)),
            ("1.007,250", "LYD", Some(1_007.25)),
            ("7,250", "KWD", None),
            ("1,007.250", "KWD", Some(1_007.25)),
            ("1.299,50 kr.", "DKK", Some(1_299.5)),
            ("kr 349,-", "NOK", Some(349.0)),
            ("Rs. 2,499", "INR", Some(2_499.0)),
            ("-Rp75.000", "IDR", Some(-75_000.0)),
            ("12 990 Ft", "HUF", Some(12_990.0)),
            ("990 руб.", "RUB", Some(990.0)),
            ("S/ 45.50", "PEN", Some(45.5)),
            ("39,000원", "KRW", Some(39_000.0)),
            ("￥980", "JPY", Some(980.0)),
            ("($1,200.50)", "USD", Some(-1_200.5)),
            ("(-5)", "USD", None),
            ("199 kr", "USD", None),
            ("3万円", "JPY", None),
        ] {
            let found = parse_revenue(text, currency).map(|revenue| revenue.amount_micros);
            assert_eq!(
                found,
                units.map(|units| (units * 1e6) as i64),
                "{text} {currency}"
            );
        }
        let number = parse_numeric_revenue("-12.345", "JPY").unwrap();
        assert_eq!(number.amount_micros, -12_345_000);
    }

    #[test]
    fn ambiguous_amounts_are_rejected() {
        for text in [
            "",
            ".",
            "-",
            "--5",
            "1e3",
            "10k",
            "99 ct",
            "5 EUR",
            "about 10",
            "1,23.4,5",
            "1,2,3",
            "12,3456,789",
            "1.2.3",
            "10-20",
            "NaN",
            "１",
            "5%",
            "1..5",
            ",-",
            "12-",
            "12,-5",
        ] {
            check(text, None);
        }
    }

    #[test]
    fn a_currency_is_a_code_of_three_letters() {
        let check = |currency: &str, expected: Option<&str>| {
            let found = parse_revenue("1", currency).map(|revenue| revenue.currency);
            assert_eq!(found.as_ref().map(CurrencyCode::as_str), expected);
        };
        check("EUR", Some("EUR"));
        check(" eur ", Some("EUR"));
        check("EURO", None);
        check("€", None);
        check("", None);
    }
}
