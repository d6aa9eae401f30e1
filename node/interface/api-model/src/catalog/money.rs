//! Formatting of money in responses.

use ringtail_proto::CurrencyCode;

use super::format::group_thousands;
use crate::MoneyCell;

const MICROS: i128 = 1_000_000;

impl MoneyCell {
    /// Divides a sum of millionths by a number of events and rounds to minor units, so that a client's 56.99999999
    /// becomes 57.00.
    #[must_use]
    pub fn new(currency: CurrencyCode, amount_micros: i128, divisor: u64) -> Self {
        let decimals = currency.decimals();
        let scale = 10_i128.pow(decimals);
        let minor = divide_rounded(amount_micros * scale, MICROS * i128::from(divisor.max(1)));
        Self {
            value: minor as f64 / scale as f64,
            currency: currency.as_str().to_owned(),
            short: format_short(currency, minor, decimals),
            long: format_long(currency, minor, decimals),
        }
    }
}

fn symbol(currency: CurrencyCode) -> String {
    match currency.as_str() {
        "USD" => "$".to_owned(),
        "EUR" => "€".to_owned(),
        "GBP" => "£".to_owned(),
        "JPY" => "¥".to_owned(),
        "INR" => "₹".to_owned(),
        code => format!("{code} "),
    }
}

fn format_long(currency: CurrencyCode, minor: i128, decimals: u32) -> String {
    let scale = 10_i128.pow(decimals);
    let units = group_thousands((minor / scale).unsigned_abs());
    let sign = if minor < 0 { "-" } else { "" };
    let symbol = symbol(currency);
    if decimals == 0 {
        return format!("{sign}{symbol}{units}");
    }
    let fraction = minor.abs() % scale;
    let width = decimals as usize;
    format!("{sign}{symbol}{units}.{fraction:0width$}")
}

fn format_short(currency: CurrencyCode, minor: i128, decimals: u32) -> String {
    let scale = 10_i128.pow(decimals);
    if minor.abs() < 1_000 * scale {
        return format_long(currency, minor, decimals);
    }
    // 999,950 is shown as 1.0M, not 1000.0K.
    let tenths = |unit: i128| divide_rounded(minor.abs() * 10, scale * unit);
    let units = [(1_000, "K"), (1_000_000, "M"), (1_000_000_000, "B")];
    let fits = |(unit, _): &(i128, &str)| tenths(*unit) < 10_000;
    let (unit, suffix) = units.into_iter().find(fits).unwrap_or((1_000_000_000, "B"));
    let tenths = tenths(unit);
    let sign = if minor < 0 { "-" } else { "" };
    let symbol = symbol(currency);
    format!("{sign}{symbol}{}.{}{suffix}", tenths / 10, tenths % 10)
}

/// Divides and rounds half away from zero.
fn divide_rounded(value: i128, divisor: i128) -> i128 {
    let half = divisor / 2;
    let shifted = if value < 0 {
        value - half
    } else {
        value + half
    };
    shifted / divisor
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(code: &str, micros: i128, divisor: u64, expected: (f64, &str, &str)) {
        let currency = CurrencyCode::parse(code.as_bytes()).expect("the currency code is valid");
        let money = MoneyCell::new(currency, micros, divisor);
        assert_eq!(
            (money.value, money.short.as_str(), money.long.as_str()),
            expected,
            "{micros} millionths {code}"
        );
    }

    #[test]
    fn money_is_shown_in_its_own_minor_unit() {
        check("EUR", 12_500_000, 1, (12.5, "€12.50", "€12.50"));
        check(
            "USD",
            1_234_567_890_000,
            1,
            (1_234_567.89, "$1.2M", "$1,234,567.89"),
        );
        check("KWD", 1_234_500, 1, (1.235, "KWD 1.235", "KWD 1.235"));
        check("CHF", -5_005_000, 1, (-5.01, "-CHF 5.01", "-CHF 5.01"));
        check("EUR", 10_000_000, 3, (3.33, "€3.33", "€3.33"));
    }

    #[test]
    fn money_is_rounded_not_truncated() {
        check("JPY", 1_499_600_000, 1, (1500.0, "¥1.5K", "¥1,500"));
        check("EUR", 1_399_500_000, 1, (1399.5, "€1.4K", "€1,399.50"));
        // 100 times the floating-point result of 0.57 * 100.
        check("USD", 5_699_999_900, 1, (5700.0, "$5.7K", "$5,700.00"));
        check(
            "EUR",
            999_950_000_000,
            1,
            (999_950.0, "€1.0M", "€999,950.00"),
        );
        check(
            "EUR",
            999_949_000_000,
            1,
            (999_949.0, "€999.9K", "€999,949.00"),
        );
        check("EUR", 999_996_000, 1, (1000.0, "€1.0K", "€1,000.00"));
        check("EUR", -1_250_000_000, 1, (-1250.0, "-€1.3K", "-€1,250.00"));
        check("USD", 20_000_000, 3, (6.67, "$6.67", "$6.67"));
    }

    #[test]
    fn large_amounts_keep_all_their_digits() {
        check(
            "EUR",
            12_345_678_901_230_000,
            1,
            (12_345_678_901.23, "€12.3B", "€12,345,678,901.23"),
        );
        check(
            "EUR",
            2_500_000_000_000_000_000,
            1,
            (2_500_000_000_000.0, "€2500.0B", "€2,500,000,000,000.00"),
        );
    }
}
