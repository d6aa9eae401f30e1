//! One metric under filters, as a series of numbers.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use serde_json::{Value, json};

use crate::{
    ForecastError, Source,
    grid::Grid,
    model::{Kind, Observation},
    source::{Report, Row},
};

/// What is counted.
#[derive(Clone, Debug)]
pub(crate) struct Measure {
    pub(crate) metric: String,
    pub(crate) filters: Vec<Value>,
    /// Amounts in others are left out: they have no sum.
    pub(crate) currency: Option<String>,
}

/// A measure in each bucket of a span.
pub(crate) struct Series {
    pub(crate) first: DateTime,
    pub(crate) observations: Vec<Observation>,
    pub(crate) is_fresh: bool,
}

impl Measure {
    /// Whether there is such a metric is for reports to say.
    pub(crate) fn new(
        metric: &str,
        filters: &[Value],
        currency: Option<&str>,
    ) -> Result<Self, ForecastError> {
        let metric = match metric {
            "*" | "percentage" => {
                let message = format!("metric {metric:?} has no forecast: take visitors");
                return Err(ForecastError::invalid(message));
            }
            // Of the visitors of each bucket, not of those of the whole history.
            "conversion_rate" => "group_conversion_rate",
            other => other,
        };
        let is_money = metric.ends_with("_revenue");
        Ok(Self {
            metric: metric.to_owned(),
            filters: filters.to_vec(),
            currency: currency.filter(|_| is_money).map(str::to_ascii_uppercase),
        })
    }

    pub(crate) fn kind(&self) -> Kind {
        match self.metric.as_str() {
            "visitors" | "visits" | "pageviews" | "events" | "engaged_visits" => Kind::Count,
            "total_revenue" => Kind::Amount,
            "bounce_rate" | "scroll_depth" | "group_conversion_rate" => Kind::Percent,
            _ => Kind::Mean,
        }
    }

    /// The metric and its visitors, by one dimension.
    pub(crate) fn query(&self, range: &Value, dimension: &str, rows_max: usize) -> Value {
        let mut metrics = vec!["visitors", self.metric.as_str()];
        metrics.dedup();
        json!({
            "metrics": metrics,
            "date_range": range,
            "dimensions": [dimension],
            "filters": self.filters,
            "pagination": {"limit": rows_max},
        })
    }

    fn cell<'a>(&self, row: &'a Row) -> &'a Value {
        row.metric(usize::from(self.metric != "visitors"))
    }

    /// What a row of [`Self::query`] says; without a row nobody came.
    pub(crate) fn read(&self, row: Option<&Row>) -> Observation {
        let cell = row.map_or(&Value::Null, |row| self.cell(row));
        let wanted = |(currency, _): &(&str, f64)| Some(*currency) == self.currency.as_deref();
        let amount = amounts(cell).find(wanted).map(|(_, amount)| amount);
        let value = cell.as_f64().or(amount);
        let visitors = row.map_or(0.0, |row| row.number(0));
        if self.metric == "group_conversion_rate" {
            // The row's visitors are those who converted; the rate rests on all.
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

    /// The buckets from `first` up to `end`. Without a currency, that with the largest sum becomes this measure's.
    pub(crate) async fn series(
        &mut self,
        source: &Source,
        grid: Grid,
        first: DateTime,
        end: DateTime,
    ) -> Result<Series, ForecastError> {
        let days = json!([first.date(), grid.shift(end, -1).date()]);
        let query = self.query(&days, &format!("time:{}", grid.name()), 10_000);
        let report = source.ask(query).await?;
        if self.currency.is_none() {
            self.currency = self.main_currency(&report);
        }
        let rows = report.results.iter().map(|row| (row.label(), row));
        let rows: BTreeMap<&str, &Row> = rows.collect();
        let observe = |place| {
            let bucket = grid.shift(first, place);
            match grid.times_shown(bucket, &source.zone) {
                1 => self.read(rows.get(grid.label(bucket).as_str()).copied()),
                _ => Observation::default(),
            }
        };
        Ok(Series {
            first,
            observations: (0..grid.between(first, end)).map(observe).collect(),
            is_fresh: report.meta.is_fresh,
        })
    }

    fn main_currency(&self, report: &Report) -> Option<String> {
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

/// Currency and amount of money as reports write it: one object, or a list of them.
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
