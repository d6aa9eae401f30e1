//! Loads a filtered metric as a time series.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use ringtail_api_model::{
    Aggregation, DateRangeSpec, Metric, MetricUnit, StatsFilter, StatsRequest, StatsResponse,
    StatsRow,
};
use ringtail_proto::CurrencyCode;

use crate::{
    ForecastError, ReportSource,
    grid::Grid,
    model::{MetricKind, Observation},
};

/// A metric with its filters.
#[derive(Clone, Debug)]
pub(crate) struct Measure {
    pub(crate) metric: Metric,
    pub(crate) filters: Vec<StatsFilter>,
    /// Amounts in other currencies are ignored, because currencies cannot be summed.
    pub(crate) currency: Option<String>,
}

/// The values of a measure in consecutive buckets, with at most one gap of whole weeks.
pub(crate) struct Series {
    pub(crate) grid: Grid,
    first: DateTime,
    /// The index before which buckets were left out, and their number.
    gap: (usize, i64),
    pub(crate) observations: Vec<Observation>,
    pub(crate) is_fresh: bool,
    /// The currencies whose amounts are left out, because they could not be converted.
    pub(crate) other_currencies: Vec<String>,
}

impl Series {
    /// Returns the start of the bucket at `index`.
    pub(crate) fn time(&self, index: usize) -> DateTime {
        let (gap_index, gap) = self.gap;
        self.grid.shift(
            self.first,
            index as i64 + if index >= gap_index { gap } else { 0 },
        )
    }

    /// Returns the index of the first bucket that starts at or after `time`.
    pub(crate) fn index(&self, time: DateTime) -> usize {
        let (gap_index, gap) = self.gap;
        let index = self.grid.between(self.first, time).max(0);
        (index - (index - gap_index as i64).clamp(0, gap)) as usize
    }

    /// Puts an earlier series before this one. The buckets between them are left out.
    pub(crate) fn prepend(&mut self, earlier: Self) {
        let length = earlier.observations.len();
        self.gap = (length, self.grid.between(earlier.time(length), self.first));
        self.first = earlier.first;
        self.observations.splice(..0, earlier.observations);
    }
}

impl Measure {
    /// Creates the measure of a metric that a request or an alert names.
    pub(crate) fn parse(
        name: &str,
        filters: Vec<StatsFilter>,
        currency: Option<&str>,
    ) -> Result<Self, ForecastError> {
        if name == StatsRequest::ALL_METRICS || name == Metric::Percentage.name() {
            let message =
                format!("metric {name:?} cannot be forecast; use a metric such as visitors");
            return Err(ForecastError::invalid(message));
        }
        let metric = match name.parse().map_err(ForecastError::invalid)? {
            // The rate must be relative to the visitors of each bucket, not to those of the whole history.
            Metric::ConversionRate => Metric::GroupConversionRate,
            other => other,
        };
        Ok(Self {
            metric,
            filters,
            currency: currency
                .filter(|_| metric.is_money())
                .map(str::to_ascii_uppercase),
        })
    }

    pub(crate) const fn visitors(filters: Vec<StatsFilter>) -> Self {
        Self {
            metric: Metric::Visitors,
            filters,
            currency: None,
        }
    }

    pub(crate) fn kind(&self) -> MetricKind {
        let unit = self.metric.unit();
        match self.metric.aggregation() {
            Aggregation::Sum | Aggregation::Distinct if unit == MetricUnit::Count => {
                MetricKind::Count
            }
            Aggregation::Sum | Aggregation::Distinct => MetricKind::Amount,
            Aggregation::Mean
            | Aggregation::Rate
            | Aggregation::Share
            | Aggregation::Percentile => {
                if unit == MetricUnit::Percent {
                    MetricKind::Percent
                } else {
                    MetricKind::Mean
                }
            }
        }
    }

    /// Formats a value with its unit.
    pub(crate) fn format(&self, value: f64) -> String {
        let currency = self
            .currency
            .as_ref()
            .and_then(|code| CurrencyCode::parse(code.as_bytes()));
        self.metric.unit().format(value, currency)
    }

    /// Builds the query for the metric and its visitors in each bucket.
    pub(crate) fn query(
        &self,
        source: &ReportSource,
        range: DateRangeSpec,
        grid: Grid,
    ) -> StatsRequest {
        let mut metrics = vec![Metric::Visitors, self.metric];
        metrics.dedup();
        let query = source.query(&metrics, range).by(grid.dimension());
        // Another product counts differently, so its totals would cause false alerts.
        query.filtered(&self.filters).without_imports()
    }

    /// Returns the index of the metric in the rows of [`Self::query`].
    fn column(&self) -> usize {
        usize::from(self.metric != Metric::Visitors)
    }

    /// Converts a row of [`Self::query`] to an observation. A missing row means that there were no visitors.
    pub(crate) fn observation(&self, row: Option<&StatsRow>) -> Observation {
        let value = row.and_then(|row| {
            let mut amounts = row.amounts(self.column()).iter();
            let amount = amounts.find(|amount| Some(&amount.currency) == self.currency.as_ref());
            row.number(self.column())
                .or(amount.map(|amount| amount.value))
        });
        let visitors = row.and_then(|row| row.number(0)).unwrap_or_default();
        if self.metric.is_share() {
            // The row only counts the visitors who converted, while the rate is based on all visitors.
            let rate = value.filter(|rate| *rate > 0.0);
            return Observation {
                value: rate.or(Some(0.0)),
                visitors: rate.map(|rate| visitors * 100.0 / rate),
            };
        }
        Observation {
            value: value.or(self.kind().is_sum().then_some(0.0)),
            visitors: Some(visitors),
        }
    }

    /// Loads the buckets from `first` up to `end`. If the measure has no currency, it is set to the site's
    /// reporting currency, or else to the one with the largest total.
    pub(crate) async fn series(
        &mut self,
        source: &ReportSource,
        grid: Grid,
        first: DateTime,
        end: DateTime,
    ) -> Result<Series, ForecastError> {
        let days = [first.date(), grid.shift(end, -1).date()];
        let query = |days| self.query(source, days, grid);
        let (report, first_day) = source.run_history_query(days, query).await?;
        let mut totals = self.totals_by_currency(&report);
        if self.currency.is_none() {
            self.currency = main_currency(&totals, &source.site.config.currency);
        }
        totals.retain(|currency, _| Some(*currency) != self.currency.as_deref());
        let rows = report.results.iter().map(|row| (row.label(), row));
        let rows: BTreeMap<&str, &StatsRow> = rows.collect();
        let observe = |index| {
            let bucket = grid.shift(first, index);
            match grid.occurrences(bucket, &source.zone) {
                1 if bucket.date() >= first_day => {
                    self.observation(rows.get(grid.label(bucket).as_str()).copied())
                }
                _ => Observation::default(),
            }
        };
        Ok(Series {
            grid,
            first,
            gap: (0, 0),
            observations: (0..grid.between(first, end)).map(observe).collect(),
            is_fresh: report.meta.is_fresh,
            other_currencies: totals.into_keys().map(str::to_owned).collect(),
        })
    }

    fn totals_by_currency<'a>(&self, report: &'a StatsResponse) -> BTreeMap<&'a str, f64> {
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for row in &report.results {
            for amount in row.amounts(self.column()) {
                *sums.entry(&amount.currency).or_default() += amount.value;
            }
        }
        sums
    }
}

fn main_currency(totals: &BTreeMap<&str, f64>, reporting: &str) -> Option<String> {
    let largest = || totals.iter().max_by(|a, b| a.1.total_cmp(b.1));
    let (currency, _) = totals.get_key_value(reporting).or_else(largest)?;
    Some((*currency).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reporting_currency_outranks_a_larger_total() {
        let totals = BTreeMap::from([("EUR", 900.0), ("JPY", 5_000.0)]);
        let found = ["EUR", ""].map(|reporting| main_currency(&totals, reporting).unwrap());
        assert_eq!(found, ["EUR", "JPY"]);
    }
}
