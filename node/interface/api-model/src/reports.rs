//! Report queries, in the format of Plausible's Stats API.

mod filter;

use std::fmt::Display;

use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

pub use self::filter::*;
use crate::{ApiTime, Metric, StatsDimension};

/// A period in the site's time zone: a name, or the first and last date or time.
///
/// The names are `day`, `24h`, `month`, `year`, `all`, `realtime` (5 minutes), `realtime_30m`, a number of days
/// before today such as `7d`, and a number of months before this one such as `12mo`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(untagged)]
pub enum DateRangeSpec {
    /// A named period.
    Named(String),
    /// The first and last date or time.
    #[schema(value_type = (String, String))]
    Between([String; 2]),
}

/// The reason why a value is not a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DateRangeShapeError {
    /// The value is a list, but not of two strings.
    #[error("date_range must contain two dates or two instants when it is a list")]
    NotAPair,
    /// The value is neither a string nor a list.
    #[error("date_range must be a name, two dates or two instants")]
    WrongType,
}

impl DateRangeSpec {
    /// Creates a named period, such as `day`.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self::Named(name.to_owned())
    }

    /// Creates the period from the first to the last date, or between two instants.
    pub fn between(ends: [impl Display; 2]) -> Self {
        Self::Between(ends.map(|end| end.to_string()))
    }

    /// Reads a period from JSON, with a more precise error than that of `Deserialize`.
    ///
    /// # Errors
    ///
    /// Fails unless the value is a string or a list of two strings.
    pub fn from_json(json: &Value) -> Result<Self, DateRangeShapeError> {
        let error = if json.is_array() {
            DateRangeShapeError::NotAPair
        } else {
            DateRangeShapeError::WrongType
        };
        Self::deserialize(json).map_err(|_| error)
    }

    /// Parses a name, or two dates separated by a comma.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        match text.split_once(',') {
            Some((from, to)) => Self::Between([from, to].map(|date| date.trim().to_owned())),
            None => Self::Named(text.to_owned()),
        }
    }
}

/// A report query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StatsRequest {
    /// The domain of the site.
    pub site_id: String,
    /// The metrics, or `["*"]` for all that fit the dimensions. Plausible's `exit_rate` is not supported.
    pub metrics: Vec<String>,
    /// The period.
    pub date_range: DateRangeSpec,
    /// The date to treat as today, for example `2026-01-31`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<String>,
    /// Up to 8 dimensions, of which one may be a time dimension.
    #[serde(default)]
    pub dimensions: Vec<String>,
    /// Filters, all of which must match.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// Pairs of a metric or dimension and `asc` or `desc`. By default rows are ordered by time, or else by the
    /// first metric.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_by: Option<Vec<(String, String)>>,
    /// Optional parts of the response.
    #[serde(default)]
    pub include: StatsOptions,
    /// The rows to return.
    #[serde(default)]
    pub pagination: StatsPagination,
    /// The consistency token from `meta.session` of an earlier response. No node then returns older data. The
    /// status is 400 for a token of another site, and 503 if no reachable node can satisfy it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<String>,
    /// A generation other than the serving one, while the site has two. Requires an admin key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<u32>,
}

impl StatsRequest {
    /// When given as the only metric, selects all metrics that fit the dimensions.
    pub const ALL_METRICS: &str = "*";
    /// The maximum number of rows in a response.
    pub const ROWS_MAX: u64 = 10_000;

    /// Creates a query without dimensions or filters.
    #[must_use]
    pub fn new(site: &str, metrics: &[Metric], date_range: DateRangeSpec) -> Self {
        Self {
            site_id: site.to_owned(),
            metrics: metrics.iter().copied().map(String::from).collect(),
            date_range,
            date: None,
            dimensions: Vec::new(),
            filters: Vec::new(),
            order_by: None,
            include: StatsOptions::default(),
            pagination: StatsPagination::default(),
            session: None,
            generation: None,
        }
    }

    /// Adds a dimension.
    #[must_use]
    pub fn by(mut self, dimension: StatsDimension) -> Self {
        self.dimensions.push(dimension.into());
        self
    }

    /// Adds filters.
    #[must_use]
    pub fn filtered(mut self, filters: &[StatsFilter]) -> Self {
        self.filters.extend_from_slice(filters);
        self
    }

    /// Leaves out the imported daily totals.
    #[must_use]
    pub fn without_imports(mut self) -> Self {
        self.include.imports = Some(false);
        self
    }

    /// Orders the rows by their dimensions. New events can then move a row only to a later page, so no row is skipped.
    #[must_use]
    pub fn ordered_for_paging(mut self) -> Self {
        let keys = self
            .dimensions
            .iter()
            .map(|name| (name.clone(), "asc".to_owned()));
        self.order_by = Some(keys.collect());
        self
    }
}

/// Optional parts of a report.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StatsOptions {
    /// `false` leaves out the daily totals imported from Plausible or GA4. Imported events always count.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub imports: Option<bool>,
    /// Adds `meta.time_labels`.
    pub time_labels: bool,
    /// Adds `meta.total_rows`.
    pub total_rows: bool,
    /// Counts visitors exactly, even in ranges where they are otherwise estimated.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exact: bool,
    /// Accepted for compatibility. `meta.imports_included` is always present.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub imports_meta: bool,
    /// Ends the current `day` with the current hour, and the current `month` or `year` with today.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub trim_relative_date_range: bool,
    /// Adds rows for time buckets without events. Time must be the only dimension.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub empty_buckets: bool,
    /// Does not round `percentage` and the conversion rates to two decimals.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unrounded: bool,
    /// `previous_period`, `year_over_year`, or two dates. A period in progress is compared with the same part of
    /// the earlier period.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compare: Option<DateRangeSpec>,
}

/// The rows of a report to return.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StatsPagination {
    /// The number of rows, 1 to 10,000.
    pub limit: u64,
    /// The number of rows to skip.
    pub offset: u64,
}

impl Default for StatsPagination {
    fn default() -> Self {
        Self {
            limit: StatsRequest::ROWS_MAX,
            offset: 0,
        }
    }
}

/// A report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsResponse {
    /// The rows. Empty time buckets are omitted unless `include.empty_buckets` is set.
    pub results: Vec<StatsRow>,
    /// The freshness and accuracy of the numbers.
    pub meta: StatsMetadata,
    /// The query as the server understood it.
    pub query: StatsQueryEcho,
}

/// One row of a report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsRow {
    /// The values in the order of the query's metrics. A value is null if it is undefined.
    pub metrics: Vec<Option<MetricCell>>,
    /// The values in the order of the query's dimensions.
    pub dimensions: Vec<String>,
    /// The same row in the comparison period.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub comparison: Option<StatsComparison>,
}

impl StatsRow {
    /// Returns the value of the first dimension, or an empty string if the query has none.
    #[must_use]
    pub fn label(&self) -> &str {
        self.dimensions.first().map_or("", String::as_str)
    }

    /// Returns the metric at `index`, or `None` if it is undefined.
    #[must_use]
    pub fn cell(&self, index: usize) -> Option<&MetricCell> {
        self.metrics.get(index)?.as_ref()
    }

    /// Returns the metric at `index`, or `None` if it is undefined or money.
    #[must_use]
    pub fn number(&self, index: usize) -> Option<f64> {
        self.cell(index)?.number()
    }

    /// Returns the metric at `index`, or 0 if it is not a count.
    #[must_use]
    pub fn count(&self, index: usize) -> u64 {
        self.cell(index)
            .and_then(MetricCell::count)
            .unwrap_or_default()
    }

    /// Returns the amounts of the metric at `index`, one for each currency.
    #[must_use]
    pub fn amounts(&self, index: usize) -> &[MoneyCell] {
        self.cell(index).map_or(&[], MetricCell::amounts)
    }
}

/// A row in the comparison period.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsComparison {
    /// The values in the order of the query's metrics.
    pub metrics: Vec<Option<MetricCell>>,
    /// The values in the order of the query's dimensions.
    pub dimensions: Vec<String>,
    /// The change of each metric: in points for percentages, otherwise in percent of the earlier value. It is
    /// null if the values cannot be compared, or if only the earlier one is zero.
    pub change: Vec<Option<f64>>,
}

/// The value of a metric. Amounts in different currencies are listed separately and never added.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(untagged)]
pub enum MetricCell {
    /// A count, rate or duration.
    #[schema(value_type = f64)]
    Number(Number),
    /// An amount in one currency.
    Money(MoneyCell),
    /// Amounts in several currencies.
    Currencies(Vec<MoneyCell>),
}

impl MetricCell {
    /// Returns the value, unless it is money.
    #[must_use]
    pub fn number(&self) -> Option<f64> {
        match self {
            Self::Number(number) => number.as_f64(),
            Self::Money(_) | Self::Currencies(_) => None,
        }
    }

    /// Returns the value if it is a count.
    #[must_use]
    pub fn count(&self) -> Option<u64> {
        match self {
            Self::Number(number) => number.as_u64(),
            Self::Money(_) | Self::Currencies(_) => None,
        }
    }

    /// Returns one amount for each currency, or none if the value is not money.
    #[must_use]
    pub fn amounts(&self) -> &[MoneyCell] {
        match self {
            Self::Number(_) => &[],
            Self::Money(amount) => std::slice::from_ref(amount),
            Self::Currencies(amounts) => amounts,
        }
    }
}

/// An amount of money.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MoneyCell {
    /// The amount in units of the currency.
    pub value: f64,
    /// The ISO 4217 code.
    pub currency: String,
    /// The amount in a short form, such as `$1.2K`.
    pub short: String,
    /// The amount in full, such as `$1,234.50`.
    pub long: String,
}

/// The freshness and accuracy of a report.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsMetadata {
    /// The index in the partition's log that the numbers reflect.
    pub index: u64,
    /// The time of that log entry (RFC 3339).
    pub as_of: String,
    /// The same time in Unix milliseconds.
    pub as_of_unix_ms: i64,
    /// The generation of the site's history that was read.
    pub generation: u32,
    /// Whether the replica was in contact with its partition within the last second and had applied the committed
    /// entries. If not, the numbers are those at `as_of`.
    pub is_fresh: bool,
    /// A consistency token to send as `session` in later queries.
    pub session: String,
    /// Late events that are accepted but not yet included.
    pub pending_late: u64,
    /// False if a number is an estimate, `unlisted_events` is present, a limit on values applies, or expired visits could have changed a
    /// number.
    pub is_exact: bool,
    /// Events that filters and combined dimensions did not see, because only the first 1,000 events of a visit in
    /// one hour are listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub unlisted_events: Option<u64>,
    /// The time (RFC 3339) before which the site's retention has left only totals by hour and single dimensions by
    /// day. A query that needs more of those days is rejected. Over several of them, the visitors of a dimension's
    /// value may be summed, and a truncated comparison extends to the end of its hour or day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub expired_before: Option<String>,
    /// The metrics that are estimates.
    pub approximate: Vec<MetricEstimate>,
    /// The start of the period and its exclusive end.
    #[schema(value_type = (String, String))]
    pub date_range: [String; 2],
    /// The time zone of the site.
    pub timezone: String,
    /// The start and exclusive end of the comparison period.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, value_type = Option<(String, String)>)]
    pub comparison_date_range: Option<[String; 2]>,
    /// The bucket size that was chosen for the dimension `time`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub interval: Option<String>,
    /// The labels of all time buckets, including empty ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub time_labels: Option<Vec<String>>,
    /// The number of rows before pagination.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub total_rows: Option<usize>,
    /// Present if values beyond the 1,000 stored for a dimension were summed into one row.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub remainder: Option<StatsRemainder>,
    /// Present if the rows come from totals that keep 1,000 values of each period. For this reason, a named row lacks at most
    /// this many of its events.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub missing_events_max: Option<u64>,
    /// The goals of the site.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub goals: Option<Vec<StatsGoal>>,
    /// Whether imported daily totals are included. If the range has none, this repeats `include.imports`.
    pub imports_included: bool,
    /// The first and last date of each run of days that use imported totals, also in the comparison range.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub imported_dates: Vec<[String; 2]>,
    /// Why all imported totals in the range are left out: `unsupported_query` or `unsupported_interval`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub imports_skip_reason: Option<String>,
    /// Explains what the imported totals in the range cannot answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub imports_warning: Option<String>,
    /// The metrics that the imported totals lack on some or all days.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics_without_imports: Vec<String>,
    /// Hints for interpreting the numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// A metric that is estimated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MetricEstimate {
    /// The name of the metric.
    pub metric: String,
    /// The largest standard error, as a share of the value.
    pub relative_standard_error: f64,
}

/// Dimension values that were summed into one row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsRemainder {
    /// The dimension.
    pub dimension: String,
    /// The label of the row: `(other)`.
    pub label: String,
    /// An upper bound for the number of summed values.
    pub values_max: u64,
}

/// A goal that a report refers to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsGoal {
    /// The name of the goal.
    pub name: String,
    /// When the goal was added (RFC 3339).
    pub since: String,
}

/// A query after defaults and names were resolved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatsQueryEcho {
    /// The domain of the site.
    pub site_id: String,
    /// The metrics, with `*` expanded.
    pub metrics: Vec<String>,
    /// The period as two times.
    #[schema(value_type = (String, String))]
    pub date_range: [String; 2],
    /// The dimensions.
    pub dimensions: Vec<String>,
    /// The filters.
    pub filters: Vec<StatsFilter>,
    /// The sort order.
    pub order_by: Vec<(String, String)>,
    /// The optional parts of the response.
    pub include: StatsOptions,
    /// The returned rows.
    pub pagination: StatsPagination,
}

/// The parameters of Plausible's Stats API v1. Other parameters are ignored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StatsV1Parameters {
    /// The domain of the site. Required.
    pub site_id: Option<String>,
    /// A named period as in `date_range`, or `custom`. The default is `30d`.
    pub period: Option<String>,
    /// The date to treat as today, or `FIRST,LAST` with `period=custom`.
    pub date: Option<String>,
    /// The first date with `period=custom`.
    pub from: Option<String>,
    /// The last date with `period=custom`.
    pub to: Option<String>,
    /// Comma-separated metrics. The default is `visitors`.
    pub metrics: Option<String>,
    /// `previous_period`.
    pub compare: Option<String>,
    /// `day` or `month`.
    pub interval: Option<String>,
    /// The dimension of a breakdown.
    pub property: Option<String>,
    /// The number of rows. The default is 100.
    pub limit: Option<u32>,
    /// The page of rows, starting at 1.
    pub page: Option<u32>,
    /// Filters such as `visit:source==Google|Bing;event:page!=/blog*`, where `*` matches any text.
    pub filters: Option<String>,
}

/// Selects the site to watch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RealtimeParameters {
    /// The domain of the site.
    pub site: String,
}

/// The number of current visitors.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RealtimeUpdate {
    /// The time that the number reflects.
    pub as_of: ApiTime,
    /// Whether the replica is in contact with its partition and has applied the committed entries.
    pub is_fresh: bool,
    /// The visitors of the last five minutes.
    pub visitors: u64,
}
