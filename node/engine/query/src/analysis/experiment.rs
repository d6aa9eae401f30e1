//! A/B tests and their confidence intervals.

use ringtail_api_model::{ExperimentOptions, ExperimentResult, ExperimentVariant, RateInterval};
use ringtail_scan::{ExperimentCounts, ExperimentQuery, VariantCounts};

use super::{context::AnalysisContext, runner::Needs};
use crate::{QueryError, error::invalid, period::TimeRange};

const VARIANTS_MAX: usize = 20;
/// The normal quantiles of 1 − 0.025 / k, which give k intervals a joint confidence of 95% (Bonferroni).
const QUANTILES: [f64; VARIANTS_MAX - 1] = [
    1.959964, 2.241403, 2.393980, 2.497705, 2.575829, 2.638257, 2.690110, 2.734369, 2.772921,
    2.807034, 2.837597, 2.865260, 2.890512, 2.913726, 2.935199, 2.955167, 2.973820, 2.991316,
    3.007787,
];

impl AnalysisContext<'_> {
    pub(super) fn experiment(
        &self,
        options: &ExperimentOptions,
        range: &TimeRange,
    ) -> Result<ExperimentResult, QueryError> {
        let ExperimentCounts {
            mut variants,
            mixed,
            ..
        } = self.count_experiment(options, range, None)?;
        let Some(&joint_quantile) = QUANTILES.get(variants.len().saturating_sub(2)) else {
            let (property, count) = (&options.property, variants.len());
            return invalid(format!(
                "property {property:?} has {count} values, but a test may have at most {VARIANTS_MAX} variants"
            ));
        };
        let is_control = |label: &str| {
            options.control.as_ref().map_or_else(
                || label.eq_ignore_ascii_case("control"),
                |control| label == control,
            )
        };
        variants.sort_by_cached_key(|(label, _)| (!is_control(label), label.clone()));
        let control = variants
            .first()
            .filter(|(label, _)| options.control.is_none() || is_control(label));
        // A comparison period can precede the test, so it may lack the control.
        if let Some(name) = options
            .control
            .as_ref()
            .filter(|_| control.is_none() && !variants.is_empty() && *range == self.plan.main.range)
        {
            return invalid(format!("control {name:?} is not a variant in this period"));
        }
        let described = variants.iter().enumerate().map(|(index, (label, counts))| {
            let difference = control
                .filter(|_| index > 0)
                .map(|(_, control)| newcombe_interval(counts, control, joint_quantile));
            ExperimentVariant {
                label: label.clone(),
                visitors: counts.people,
                conversions: counts.converted,
                revenue: self.money(&counts.revenue, 1),
                rate: wilson_interval(counts, QUANTILES[0]),
                is_significant: difference
                    .as_ref()
                    .is_some_and(|it| it.low > 0.0 || it.high < 0.0),
                difference,
            }
        });
        Ok(ExperimentResult {
            variants: described.collect(),
            mixed_visitors: mixed,
        })
    }

    pub(super) fn count_experiment(
        &self,
        options: &ExperimentOptions,
        range: &TimeRange,
        cell: Option<(String, bool)>,
    ) -> Result<ExperimentCounts, QueryError> {
        if options.property.is_empty() {
            return invalid("property must not be empty");
        }
        let query = ExperimentQuery {
            period: range.millis(),
            variant: self.grouping(&format!("event:props:{}", options.property))?,
            conversion: self.conversion(options.conversion.as_ref())?,
            cell,
        };
        let needs = Needs {
            filters: std::slice::from_ref(&query.conversion),
            ..Needs::period(range)
        };
        self.run(&needs, |analyzer| analyzer.experiment(&query))
    }
}

/// Returns Wilson's score interval of a conversion rate, in percent.
fn wilson_interval(counts: &VariantCounts, quantile: f64) -> RateInterval {
    let (converted, people, square) = (
        counts.converted as f64,
        counts.people as f64,
        quantile * quantile,
    );
    let spread = quantile * (converted * (people - converted) / people + square / 4.0).sqrt();
    let bound = |offset: f64| {
        (100.0 * (converted + square / 2.0 + offset) / (people + square)).clamp(0.0, 100.0)
    };
    RateInterval {
        value: 100.0 * converted / people,
        low: bound(-spread),
        high: bound(spread),
    }
}

/// Returns Newcombe's hybrid score interval of the difference of two rates, in percentage points.
fn newcombe_interval(
    variant: &VariantCounts,
    control: &VariantCounts,
    quantile: f64,
) -> RateInterval {
    let [variant, control] = [variant, control].map(|counts| wilson_interval(counts, quantile));
    let value = variant.value - control.value;
    RateInterval {
        value,
        low: value - (variant.value - variant.low).hypot(control.high - control.value),
        high: value + (variant.high - variant.value).hypot(control.value - control.low),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_have_the_known_bounds() {
        let counts = |converted, people| VariantCounts {
            people,
            converted,
            ..VariantCounts::default()
        };
        let bounds = |it: RateInterval| format!("{:.2} {:.2}", it.low, it.high);
        assert_eq!(
            bounds(wilson_interval(&counts(81, 263), QUANTILES[0])),
            "25.53 36.62"
        );
        assert_eq!(
            bounds(wilson_interval(&counts(0, 20), QUANTILES[0])),
            "0.00 16.11"
        );
        assert_eq!(
            bounds(newcombe_interval(
                &counts(56, 70),
                &counts(48, 80),
                QUANTILES[0]
            )),
            "5.24 33.39"
        );
    }
}
