//! Amounts of money outside of tables, where only the currency can tell a decimal mark from a thousands separator.

use ringtail_proto::{CurrencyCode, Revenue};

use crate::{
    DecimalMark, InvalidValue, NO_CURRENCY, NumberUnit,
    number::{WrittenNumber, parse_digits},
};

/// Amounts are counted in millionths.
const DECIMALS: u32 = 6;
/// Currencies that have a minor unit in ISO 4217, although prices never use it.
const WHOLE_IN_PRACTICE: [&str; 9] = [
    "COP", "HUF", "IDR", "IQD", "IRR", "LAK", "LBP", "MMK", "UZS",
];
/// Currencies with thousandths that are written with a decimal comma.
const DECIMAL_COMMA: [&str; 2] = ["LYD", "TND"];

/// Reads an amount in millionths. Returns `None` if it is invalid or ambiguous.
///
/// Accepted forms include `12.50`, `1,234.56`, `1.234,56`, `$10.29`, `-3 EUR`, `1.500 €`, `199 kr`, `(12.50)`, `12,-`
/// and `1.5e2`.
#[must_use]
pub fn parse_amount(text: &str, currency: CurrencyCode) -> Option<i64> {
    let number = WrittenNumber::split(text, NumberUnit::Currency(currency))?;
    let read = |mark| number.value(mark, DECIMALS);
    // Only a separator before exactly three final digits gives a number two readings.
    match number.digits.as_bytes() {
        [.., separator @ (b'.' | b','), _, _, _] => {
            match (read(DecimalMark::Point), read(DecimalMark::Comma)) {
                (Some(_), Some(_)) => read(usual_mark(*separator, currency, number.is_formatted)?),
                (one, other) => one.or(other),
            }
        }
        _ => read(DecimalMark::Point).or_else(|| read(DecimalMark::Comma)),
    }
}

/// Like [`parse_amount`], for a field that its format defines as a number. There `12.345` has a decimal point in every
/// currency.
#[must_use]
pub fn parse_numeric_amount(text: &str, currency: CurrencyCode) -> Option<i64> {
    let (sign, digits) = text
        .strip_prefix('-')
        .map_or((1, text), |digits| (-1, digits));
    let plain = (!digits.contains(',')).then(|| parse_digits(digits, DecimalMark::Point, DECIMALS));
    let plain = plain.flatten().map(|magnitude| sign * magnitude);
    plain.or_else(|| parse_amount(text, currency))
}

/// Reads an amount with `parse`, and its currency code. Returns `None` if either is invalid.
#[must_use]
pub fn parse_revenue(
    amount: &str,
    currency: &str,
    parse: fn(&str, CurrencyCode) -> Option<i64>,
) -> Option<Revenue> {
    let currency = CurrencyCode::parse(currency.trim().as_bytes())?;
    Some(Revenue {
        amount_micros: parse(amount, currency)?,
        currency,
    })
}

/// Reads an optional price with `parse`. An event without revenue has no currency.
///
/// # Errors
///
/// Fails if the text is neither blank nor a valid amount.
pub fn parse_price(
    text: &str,
    currency: Option<CurrencyCode>,
    parse: fn(&str, CurrencyCode) -> Option<i64>,
) -> Result<Option<i64>, InvalidValue> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let currency = currency.or_else(|| CurrencyCode::parse(NO_CURRENCY.as_bytes()));
    let price = currency.and_then(|currency| parse(text, currency));
    price.map(Some).ok_or(InvalidValue)
}

/// Returns the decimal mark of an amount such as `1.234` or `1,234`, or `None` if the currency does not settle it.
fn usual_mark(separator: u8, currency: CurrencyCode, is_formatted: bool) -> Option<DecimalMark> {
    let decimals = if WHOLE_IN_PRACTICE.contains(&currency.as_str()) {
        0
    } else {
        currency.decimals()
    };
    match (separator, decimals) {
        (b',', 3) => DECIMAL_COMMA
            .contains(&currency.as_str())
            .then_some(DecimalMark::Comma),
        (b',', _) | (_, 3) => Some(DecimalMark::Point),
        (_, 0) => Some(DecimalMark::Comma),
        // People do not write prices with three decimals, but programs do.
        _ if is_formatted => Some(DecimalMark::Comma),
        _ => Some(DecimalMark::Point),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: Option<i64>) {
        let found = parse_revenue(text, "USD", parse_amount).map(|revenue| revenue.amount_micros);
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
        check(
            "0.1000000000000000055511151231257827021181583404541015625",
            Some(100_000),
        );
        check("5e-7", Some(1));
        check("5.5e-300", Some(0));
        check("1.234E+00", Some(1_234_000));
        check("1e300", None);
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
            let found =
                parse_revenue(text, currency, parse_amount).map(|revenue| revenue.amount_micros);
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
        check("2.499.-", "EUR", 2_499.0);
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
            ("Rs.499", "INR", Some(499.0)),
            ("USD.5", "USD", None),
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
            let found =
                parse_revenue(text, currency, parse_amount).map(|revenue| revenue.amount_micros);
            assert_eq!(
                found,
                units.map(|units| (units * 1e6) as i64),
                "{text} {currency}"
            );
        }
        let number = parse_revenue("-12.345", "JPY", parse_numeric_amount).unwrap();
        assert_eq!(number.amount_micros, -12_345_000);
    }

    #[test]
    fn ambiguous_amounts_are_rejected() {
        for text in [
            "",
            ".",
            "-",
            "--5",
            "1e",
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
            let found = parse_revenue("1", currency, parse_amount).map(|revenue| revenue.currency);
            assert_eq!(found.as_ref().map(CurrencyCode::as_str), expected);
        };
        check("EUR", Some("EUR"));
        check(" eur ", Some("EUR"));
        check("EURO", None);
        check("€", None);
        check("", None);
    }
}
