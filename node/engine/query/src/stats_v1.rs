//! An adapter for Plausible's Stats API v1, which most published clients use. It translates v1 parameters into a v2
//! query and the v2 response into the v1 format, and computes nothing itself.

use std::collections::BTreeMap;

use ringtail_api_model::{
    DateRangeSpec, FilterOperator, Metric, MetricCell, StatsDimension, StatsFilter, StatsRequest,
    StatsResponse, StatsRow,
};
use serde_json::{Map, Value, json};

use crate::{
    dimension::split_version,
    error::{QueryError, invalid, parse_error},
};

/// An endpoint of the Stats API v1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatsV1Endpoint {
    /// `realtime/visitors`: one number.
    RealtimeVisitors,
    /// `aggregate`: an object of metrics.
    Aggregate,
    /// `timeseries`: a row for each time bucket, including empty ones.
    Timeseries,
    /// `breakdown`: a row for each value of a property.
    Breakdown,
}

/// A parsed Stats API v1 request.
#[derive(Clone, Debug)]
pub struct StatsV1 {
    endpoint: StatsV1Endpoint,
    property: String,
    page: usize,
    limit: usize,
    query: StatsRequest,
}

const LIMIT_MAX: usize = 1_000;
const LIMIT_DEFAULT: usize = 100;
/// Breakdowns by these properties omit the row for visits without a value.
const PROPERTIES_OMITTING_UNKNOWN: [StatsDimension; 10] = [
    StatsDimension::Country,
    StatsDimension::Region,
    StatsDimension::City,
    StatsDimension::UtmSource,
    StatsDimension::UtmMedium,
    StatsDimension::UtmCampaign,
    StatsDimension::UtmContent,
    StatsDimension::UtmTerm,
    StatsDimension::EntryPage,
    StatsDimension::ExitPage,
];
/// These metrics are 0 in an empty bucket, as in Plausible. The others are null there.
const METRICS_FILLED_WITH_ZERO: [Metric; 6] = [
    Metric::Visitors,
    Metric::Visits,
    Metric::Pageviews,
    Metric::Events,
    Metric::ViewsPerVisit,
    Metric::ConversionRate,
];
const UNKNOWN_LABEL: &str = "(not set)";

impl StatsV1 {
    /// Parses the parameters of a request. Empty parameters count as absent, and unknown ones are ignored.
    ///
    /// # Errors
    ///
    /// Fails if a parameter is missing, invalid or unsupported.
    pub fn parse(
        endpoint: StatsV1Endpoint,
        parameters: &BTreeMap<String, String>,
    ) -> Result<Self, QueryError> {
        let parameter = |name: &str| {
            let value = parameters.get(name).map(|value| value.trim());
            value.filter(|value| !value.is_empty())
        };
        let Some(site) = parameter("site_id") else {
            return invalid("parameter site_id is missing");
        };
        let mut request = Self {
            endpoint,
            property: String::new(),
            page: 1,
            limit: LIMIT_DEFAULT,
            query: StatsRequest::new(site, &[Metric::Visitors], DateRangeSpec::named("realtime")),
        };
        if endpoint != StatsV1Endpoint::RealtimeVisitors {
            if let Some(names) = parameter("metrics") {
                request.query.metrics = names
                    .split(',')
                    .map(|name| name.trim().to_owned())
                    .collect();
            }
            let period = parameter("period").unwrap_or("30d");
            let ends = parameter("from").zip(parameter("to"));
            request.set_period(period, parameter("date"), ends)?;
            request.query.filters = parse_filters(parameter("filters").unwrap_or(""))?;
            match endpoint {
                StatsV1Endpoint::Aggregate => request.set_comparison(parameter("compare"))?,
                StatsV1Endpoint::Timeseries => {
                    request.set_interval(period, parameter("interval"))?
                }
                _ => {
                    request.set_property(parameter("property"))?;
                    request.set_page(parameter("limit"), parameter("page"))?;
                }
            }
        }
        if parameter("with_imported") == Some("false") {
            request.query.include.imports = Some(false);
        }
        Ok(request)
    }

    /// Returns the equivalent v2 query.
    #[must_use]
    pub fn query(&self) -> StatsRequest {
        self.query.clone()
    }

    /// Converts a v2 response to the v1 format.
    #[must_use]
    pub fn convert_response(&self, StatsResponse { results, meta, .. }: &StatsResponse) -> Value {
        let mut converted = match self.endpoint {
            StatsV1Endpoint::RealtimeVisitors => {
                json!(results.first().map_or(0, |row| row.count(0)))
            }
            StatsV1Endpoint::Aggregate => json!({"results": self.totals(results.first())}),
            StatsV1Endpoint::Timeseries => {
                json!({"results": self.series(meta.time_labels.as_deref().unwrap_or_default(), results)})
            }
            StatsV1Endpoint::Breakdown => json!({"results": self.breakdown(results)}),
        };
        if let Some(warning) = &meta.imports_warning
            && let Some(fields) = converted.as_object_mut()
        {
            fields.insert("warning".to_owned(), json!(warning));
        }
        converted
    }

    fn set_period(
        &mut self,
        period: &str,
        date: Option<&str>,
        ends: Option<(&str, &str)>,
    ) -> Result<(), QueryError> {
        if period != "custom" {
            self.query.date_range = DateRangeSpec::named(period);
            self.query.date = date.filter(|date| *date != "today").map(str::to_owned);
            return Ok(());
        }
        let Some((from, to)) = date.and_then(|date| date.split_once(',')).or(ends) else {
            return invalid(
                "period=custom requires date=2024-01-01,2024-01-31 or from=2024-01-01&to=2024-01-31",
            );
        };
        self.query.date_range = DateRangeSpec::between([from.trim(), to.trim()]);
        Ok(())
    }

    fn set_comparison(&mut self, compare: Option<&str>) -> Result<(), QueryError> {
        match compare {
            None => Ok(()),
            Some(name @ "previous_period") => {
                self.query.include.compare = Some(DateRangeSpec::named(name));
                Ok(())
            }
            Some(other) => invalid(format!("compare must be previous_period, not {other:?}")),
        }
    }

    fn set_interval(&mut self, period: &str, interval: Option<&str>) -> Result<(), QueryError> {
        let dimension = match (interval, period) {
            (Some("date" | "day"), _) => StatsDimension::Day,
            (Some("month"), _) => StatsDimension::Month,
            (Some(other), _) => {
                return invalid(format!("interval must be day or month, not {other:?}"));
            }
            (None, "day" | "24h") => StatsDimension::Hour,
            (None, "year") => StatsDimension::Month,
            (None, months) if months.ends_with("mo") => StatsDimension::Month,
            (None, _) => StatsDimension::Day,
        };
        self.query.dimensions.push(dimension.into());
        self.query.include.time_labels = true;
        Ok(())
    }

    fn set_property(&mut self, property: Option<&str>) -> Result<(), QueryError> {
        let Some(property) = property else {
            return invalid(
                "parameter property is missing; it names the dimension to break down by",
            );
        };
        if property.starts_with("time") {
            return invalid(
                "property must be a visit or event property; use the timeseries endpoint for time",
            );
        }
        self.property = property.to_owned();
        self.query.dimensions.push(property.to_owned());
        Ok(())
    }

    fn set_page(&mut self, limit: Option<&str>, page: Option<&str>) -> Result<(), QueryError> {
        let number = |text: Option<&str>, default: usize| match text {
            None => Some(default),
            Some(text) => text.parse().ok().filter(|number| *number > 0),
        };
        let Some(limit) = number(limit, LIMIT_DEFAULT).filter(|limit| *limit <= LIMIT_MAX) else {
            return invalid(format!("limit must be from 1 to {LIMIT_MAX}"));
        };
        // Request one extra row, because the row for unknown values may be filtered out.
        let rows_max = StatsRequest::ROWS_MAX as usize;
        let Some((page, rows)) = number(page, 1)
            .and_then(|page| Some((page, page.checked_mul(limit)?.checked_add(1)?)))
            .filter(|(_, rows)| *rows <= rows_max)
        else {
            return invalid(format!(
                "page must be at least 1 and must not go beyond row {}",
                rows_max - 1
            ));
        };
        (self.page, self.limit) = (page, limit);
        self.query.pagination.limit = rows as u64;
        Ok(())
    }

    fn totals(&self, row: Option<&StatsRow>) -> Value {
        let comparison = row.and_then(|row| row.comparison.as_ref());
        let metrics = self
            .query
            .metrics
            .iter()
            .enumerate()
            .map(|(index, metric)| {
                let mut total = Map::new();
                total.insert(
                    "value".to_owned(),
                    cell_value(row.and_then(|row| row.cell(index))),
                );
                if let Some(change) = comparison.and_then(|comparison| comparison.change.get(index))
                {
                    total.insert(
                        "change".to_owned(),
                        change.map_or(Value::Null, integer_if_whole),
                    );
                }
                (metric.clone(), Value::Object(total))
            });
        Value::Object(metrics.collect())
    }

    /// Returns a row for each label. The v2 rows are in the same order but omit empty buckets.
    fn series(&self, labels: &[String], rows: &[StatsRow]) -> Vec<Value> {
        let mut rows = rows.iter().peekable();
        let series = labels.iter().map(|label| {
            let mut bucket = self.metrics_of(rows.next_if(|row| row.label() == label));
            bucket.insert("date".to_owned(), json!(label));
            Value::Object(bucket)
        });
        series.collect()
    }

    fn breakdown(&self, rows: &[StatsRow]) -> Vec<Value> {
        let omits_unknown = PROPERTIES_OMITTING_UNKNOWN
            .iter()
            .any(|property| property.name() == self.property);
        let known = rows
            .iter()
            .filter(|row| !omits_unknown || row.label() != UNKNOWN_LABEL);
        let shown = known.skip((self.page - 1) * self.limit).take(self.limit);
        let values = shown.map(|row| {
            let mut value = self.metrics_of(Some(row));
            for (name, text) in self.label_fields(row.label()) {
                value.insert(name.to_owned(), json!(text));
            }
            Value::Object(value)
        });
        values.collect()
    }

    /// Returns the value keyed by its property name. A version is split into the product and its version number.
    fn label_fields<'a>(&'a self, label: &'a str) -> Vec<(&'a str, &'a str)> {
        let name = StatsDimension::short_name(&self.property);
        let family = match StatsDimension::from_name(&self.property) {
            Some(StatsDimension::BrowserVersion) => "browser",
            Some(StatsDimension::OsVersion) => "os",
            _ => return vec![(name, label)],
        };
        let (product, version) = split_version(label).unwrap_or((label, UNKNOWN_LABEL));
        vec![(family, product), (name, version)]
    }

    fn metrics_of(&self, row: Option<&StatsRow>) -> Map<String, Value> {
        let metrics = self.query.metrics.iter().enumerate().map(|(index, name)| {
            let value = match row {
                Some(row) => cell_value(row.cell(index)),
                None if METRICS_FILLED_WITH_ZERO
                    .iter()
                    .any(|metric| metric.name() == name) =>
                {
                    json!(0)
                }
                None => Value::Null,
            };
            (name.clone(), value)
        });
        metrics.collect()
    }
}

fn cell_value(cell: Option<&MetricCell>) -> Value {
    match cell {
        Some(MetricCell::Number(number)) if number.is_f64() => {
            number.as_f64().map_or(Value::Null, integer_if_whole)
        }
        cell => json!(cell),
    }
}

/// Converts a float without a fractional part to an integer.
fn integer_if_whole(value: f64) -> Value {
    if value.fract() == 0.0 && value.abs() < 1e15 {
        json!(value as i64)
    } else {
        json!(value)
    }
}

/// Converts filters such as `visit:source==Google|Bing;event:page!=/blog/**` to the v2 format.
fn parse_filters(text: &str) -> Result<Vec<StatsFilter>, QueryError> {
    if text.starts_with('[') {
        return serde_json::from_str(text).map_err(|error| parse_error("filters", &error));
    }
    let conditions = split_unescaped(text, ';').into_iter();
    let conditions = conditions.filter(|condition| !condition.trim().is_empty());
    let filters = conditions.map(|condition| parse_condition(&condition));
    filters.collect()
}

fn parse_condition(text: &str) -> Result<StatsFilter, QueryError> {
    let operators = [("==", false), ("!=", true)];
    let found = operators.into_iter().filter_map(|(operator, is_negated)| {
        let (property, values) = text.split_once(operator)?;
        Some((property, values, is_negated))
    });
    let Some((property, values, is_negated)) = found.min_by_key(|(property, ..)| property.len())
    else {
        return invalid(format!(
            "invalid filter {text:?}; expected a form such as visit:source==Google or visit:source!=Google"
        ));
    };
    let (property, values) = (property.trim(), split_unescaped(values, '|'));
    // In a goal name, `*` is literal text.
    let has_wildcard =
        |value: &String| property != StatsDimension::Goal.name() && value.contains('*');
    let (wildcards, literals): (Vec<_>, Vec<_>) = values.into_iter().partition(has_wildcard);
    let patterns: Vec<String> = wildcards
        .iter()
        .map(|value| wildcard_to_regex(value))
        .collect();
    let (is, matches) = if is_negated {
        (FilterOperator::IsNot, FilterOperator::MatchesNot)
    } else {
        (FilterOperator::Is, FilterOperator::Matches)
    };
    // Literals are not turned into patterns, because only `is` accepts a label such as `Direct / None`.
    let is = StatsFilter::condition(is, property, &literals);
    let matches = StatsFilter::condition(matches, property, &patterns);
    Ok(match (literals.is_empty(), patterns.is_empty()) {
        (_, true) => is,
        (true, false) => matches,
        (false, false) if is_negated => StatsFilter::And(vec![is, matches]),
        (false, false) => StatsFilter::Or(vec![is, matches]),
    })
}

/// Splits at each separator that is not escaped with a backslash.
fn split_unescaped(text: &str, separator: char) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let escaped = characters.next_if(|next| character == '\\' && *next == separator);
        match parts.last_mut() {
            Some(_) if character == separator => parts.push(String::new()),
            Some(part) => part.push(escaped.unwrap_or(character)),
            None => {}
        }
    }
    parts
}

/// Converts a wildcard pattern to a regex. `*` matches any sequence of characters, as in Plausible.
fn wildcard_to_regex(value: &str) -> String {
    let texts: Vec<String> = value.split('*').map(regex::escape).collect();
    format!("^{}$", texts.join(".*"))
}
