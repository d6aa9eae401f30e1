//! Loads a filtered metric as a time series.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use serde_json::{Value, json};

use crate::{
    ForecastError, ReportSource,
    grid::Grid,
    model::{MetricKind, Observation},
    source::{ReportResponse, ReportRow},
};

/// A metric with its filters.
#[derive(Clone, Debug)]
pub(crate) struct Measure {
    pub(crate) metric: String,
    pub(crate) filters: Vec<Value>,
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
    /// Creates a measure. The report engine validates the metric name later.
    pub(crate) fn new(
        metric: &str,
        filters: &[Value],
        currency: Option<&str>,
    ) -> Result<Self, ForecastError> {
        let metric = match metric {
            "*" | "percentage" => {
                let message =
                    format!("metric {metric:?} cannot be forecast; use a metric such as visitors");
                return Err(ForecastError::invalid(message));
            }
            // The rate must be relative to the visitors of each bucket, not to those of the whole history.
            "conversion_rate" => "group_conversion_rate",
            other => other,
        };
        let is_money =
            metric.ends_with("_revenue") || matches!(metric, "refunds" | "average_order_value");
        Ok(Self {
            metric: metric.to_owned(),
            filters: filters.to_vec(),
            currency: currency.filter(|_| is_money).map(str::to_ascii_uppercase),
        })
    }

    pub(crate) fn kind(&self) -> MetricKind {
        match self.metric.as_str() {
            "visitors" | "visits" | "pageviews" | "events" | "engaged_visits" | "bounces"
            | "visit_pageviews" | "users" | "orders" | "item_quantity" => MetricKind::Count,
            "total_revenue" | "gross_revenue" | "net_revenue" | "refunds" | "item_revenue" => {
                MetricKind::Amount
            }
            "bounce_rate" | "scroll_depth" | "group_conversion_rate" => MetricKind::Percent,
            _ => MetricKind::Mean,
        }
    }

    /// Builds the query for the metric and its visitors, grouped by one dimension.
    pub(crate) fn query(&self, range: &Value, dimension: &str, rows_max: usize) -> Value {
        let mut metrics = vec!["visitors", self.metric.as_str()];
        metrics.dedup();
        json!({
            "metrics": metrics,
            "date_range": range,
            "dimensions": [dimension],
            "filters": self.filters,
            // Another product counts differently, so its totals would cause false alerts.
            "include": {"imports": false},
            "pagination": {"limit": rows_max},
        })
    }

    fn cell<'a>(&self, row: &'a ReportRow) -> &'a Value {
        row.metric(usize::from(self.metric != "visitors"))
    }

    /// Converts a row of [`Self::query`] to an observation. A missing row means that there were no visitors.
    pub(crate) fn observation(&self, row: Option<&ReportRow>) -> Observation {
        let cell = row.map_or(&Value::Null, |row| self.cell(row));
        let is_selected = |(currency, _): &(&str, f64)| Some(*currency) == self.currency.as_deref();
        let amount = amounts(cell).find(is_selected).map(|(_, amount)| amount);
        let value = cell.as_f64().or(amount);
        let visitors = row.map_or(0.0, |row| row.number(0));
        if self.metric == "group_conversion_rate" {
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

    /// Loads the buckets from `first` up to `end`. If the measure has no currency, it is set to the one with the
    /// largest total.
    pub(crate) async fn series(
        &mut self,
        source: &ReportSource,
        grid: Grid,
        first: DateTime,
        end: DateTime,
    ) -> Result<Series, ForecastError> {
        let days = [first.date(), grid.shift(end, -1).date()];
        let query = |days: &Value| self.query(days, &format!("time:{}", grid.name()), 10_000);
        let (report, first_day) = source.run_history_query(days, query).await?;
        if self.currency.is_none() {
            self.currency = self.main_currency(&report);
        }
        let rows = report.results.iter().map(|row| (row.label(), row));
        let rows: BTreeMap<&str, &ReportRow> = rows.collect();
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
        })
    }

    fn main_currency(&self, report: &ReportResponse) -> Option<String> {
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for row in &report.results {
            for (currency, amount) in amounts(self.cell(row)) {
                *sums.entry(currency).or_default() += amount;
            }
        }
        let largest = sums.into_iter().max_by(|a, b| a.1.total_cmp(&b.1));
        largest.map(|(currency, _)| currency.to_owned())
    }
}

/// Returns the currencies and amounts of a report's money value, which is one object or a list of them.
pub(crate) fn amounts(cell: &Value) -> impl Iterator<Item = (&str, f64)> {
    let all = cell
        .as_array()
        .map_or(std::slice::from_ref(cell), Vec::as_slice);
    all.iter().filter_map(|money| {
        Some((
            money.get("currency")?.as_str()?,
            money.get("value")?.as_f64()?,
        ))
    })
}
