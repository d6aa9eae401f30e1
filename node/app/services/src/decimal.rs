//! The formatting of fixed-point numbers.

/// Divides `scaled` by 10 to the power of `decimals`, and formats the result without trailing zeros.
pub(crate) fn format_decimal(scaled: impl Into<i128>, decimals: u32) -> String {
    let (scaled, unit) = (scaled.into(), 10_u128.pow(decimals));
    let sign = if scaled < 0 { "-" } else { "" };
    let (whole, rest) = (scaled.unsigned_abs() / unit, scaled.unsigned_abs() % unit);
    let fraction = format!("{rest:0width$}", width = decimals as usize);
    match fraction.trim_end_matches('0') {
        "" => format!("{sign}{whole}"),
        fraction => format!("{sign}{whole}.{fraction}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_no_trailing_zeros() {
        for (scaled, decimals, expected) in [
            (0, 6, "0"),
            (12_500_000, 6, "12.5"),
            (12_500_000, 9, "0.0125"),
            (-1, 6, "-0.000001"),
            (i64::MIN, 6, "-9223372036854.775808"),
        ] {
            assert_eq!(format_decimal(scaled, decimals), expected);
        }
    }
}
