//! Formats the values of metrics for English sentences and emails.

use ringtail_proto::CurrencyCode;

use crate::{MetricUnit, MoneyCell};

impl MetricUnit {
    /// Formats a value of this unit, such as `1,204`, `1m 05s`, `4,800 ms` or `€19.90`. Only money uses the currency.
    #[must_use]
    pub fn format(self, value: f64, currency: Option<CurrencyCode>) -> String {
        match (self, currency) {
            (Self::Count, _) => format_count(value),
            (Self::Number, _) | (Self::Money, None) => format!("{value:.2}"),
            (Self::Score, _) => {
                let text = format!("{value:.3}");
                text.strip_suffix('0').unwrap_or(&text).to_owned()
            }
            (Self::Percent, _) => {
                let text = format!("{value:.1}");
                format!("{}%", text.strip_suffix(".0").unwrap_or(&text))
            }
            (Self::Seconds, _) => format_duration(value),
            (Self::Milliseconds, _) => format!("{} ms", format_count(value)),
            (Self::Money, Some(currency)) => {
                MoneyCell::new(currency, (value * 1e6).round() as i128, 1).long
            }
        }
    }
}

/// Rounds a number and formats it with thousands separators, such as `12,345`.
#[must_use]
pub fn format_count(number: f64) -> String {
    let rounded = number.round();
    let sign = if rounded < 0.0 { "-" } else { "" };
    format!("{sign}{}", group_thousands(rounded.abs() as u128))
}

fn format_duration(seconds: f64) -> String {
    match seconds.round() as u64 {
        seconds @ ..60 => format!("{seconds}s"),
        seconds @ 60..3_600 => format!("{}m {:02}s", seconds / 60, seconds % 60),
        seconds => format!(
            "{}h {:02}m",
            group_thousands((seconds / 3_600).into()),
            seconds / 60 % 60
        ),
    }
}

pub(super) fn group_thousands(number: u128) -> String {
    let mut digits = number.to_string();
    for index in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(index, ',');
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Metric;

    #[test]
    fn value_is_formatted_by_the_unit_of_its_metric() {
        for (metric, value, expected) in [
            (Metric::Visitors, 0.2, "0"),
            (Metric::Visitors, -0.2, "0"),
            (Metric::Visitors, 999.0, "999"),
            (Metric::Visitors, 1_000.0, "1,000"),
            (Metric::Visitors, -123_456.7, "-123,457"),
            (Metric::ViewsPerVisit, 2.5, "2.50"),
            (Metric::BounceRate, 50.0, "50%"),
            (Metric::ConversionRate, 2.46, "2.5%"),
            (Metric::VisitDuration, 59.4, "59s"),
            (Metric::VisitDuration, 65.0, "1m 05s"),
            (Metric::TotalVisitDuration, 4_800.0, "1h 20m"),
            (Metric::Lcp, 4_800.0, "4,800 ms"),
            (Metric::Cls, 0.4, "0.40"),
            (Metric::Cls, 0.052, "0.052"),
            (Metric::NetRevenue, -1_234.5, "-€1,234.50"),
        ] {
            assert_eq!(
                metric.unit().format(value, CurrencyCode::parse(b"EUR")),
                expected,
                "{metric}"
            );
        }
    }
}
