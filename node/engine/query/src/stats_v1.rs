//! An adapter for Plausible's Stats API v1, which most published clients use. It translates v1 parameters into a v2
//! query and the v2 response into the v1 format, and computes nothing itself.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::{
    dimension::split_version,
    error::{QueryError, invalid, parse_error},
    request::QueryRequest,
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
    metrics: Vec<String>,
    property: String,
    page: usize,
    limit: usize,
    query: Value,
}

const LIMIT_MAX: usize = 1_000;
const LIMIT_DEFAULT: usize = 100;
/// Breakdowns by these properties omit the row for visits without a value.
const PROPERTIES_OMITTING_UNKNOWN: [&str; 10] = [
    "visit:country",
    "visit:region",
    "visit:city",
    "visit:utm_source",
    "visit:utm_medium",
    "visit:utm_campaign",
    "visit:utm_content",
    "visit:utm_term",
    "visit:entry_page",
    "visit:exit_page",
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
        let list = |names: &str| -> Vec<String> {
            let names = names.split(',').map(|name| name.trim().to_owned());
            names.collect()
        };
        let mut request = Self {
            endpoint,
            metrics: list(parameter("metrics").unwrap_or("visitors")),
            property: String::new(),
            page: 1,
            limit: LIMIT_DEFAULT,
            query: json!({"site_id": site}),
        };
        if endpoint == StatsV1Endpoint::RealtimeVisitors {
            request.metrics = vec!["visitors".to_owned()];
            request.set("date_range", json!("realtime"));
        } else {
            let period = parameter("period").unwrap_or("30d");
            let ends = parameter("from").zip(parameter("to"));
            request.set_period(period, parameter("date"), ends)?;
            request.set(
                "filters",
                parse_filters(parameter("filters").unwrap_or(""))?,
            );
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
            request.exclude_imports();
        }
        request.set("metrics", json!(request.metrics));
        Ok(request)
    }

    /// Returns the body of the equivalent v2 query.
    #[must_use]
    pub fn query(&self) -> String {
        self.query.to_string()
    }

    /// Converts a v2 response to the v1 format.
    #[must_use]
    pub fn convert_response(&self, response: &Value) -> Value {
        let rows = response.get("results").and_then(Value::as_array);
        let rows = rows.map(Vec::as_slice).unwrap_or_default();
        let mut converted = match self.endpoint {
            StatsV1Endpoint::RealtimeVisitors => {
                let visitors = rows.first().and_then(|row| row.pointer("/metrics/0"));
                visitors.cloned().unwrap_or_else(|| json!(0))
            }
            StatsV1Endpoint::Aggregate => json!({"results": self.totals(rows.first())}),
            StatsV1Endpoint::Timeseries => {
                json!({"results": self.series(response.pointer("/meta/time_labels"), rows)})
            }
            StatsV1Endpoint::Breakdown => json!({"results": self.breakdown(rows)}),
        };
        if let Some(warning) = response.pointer("/meta/imports_warning")
            && let Some(fields) = converted.as_object_mut()
        {
            fields.insert("warning".to_owned(), warning.clone());
        }
        converted
    }

    fn exclude_imports(&mut self) {
        let include = self.query.get("include").and_then(Value::as_object);
        let mut include = include.cloned().unwrap_or_default();
        include.insert("imports".to_owned(), json!(false));
        self.set("include", include.into());
    }

    fn set(&mut self, name: &str, value: Value) {
        if let Some(query) = self.query.as_object_mut() {
            query.insert(name.to_owned(), value);
        }
    }

    fn set_period(
        &mut self,
        period: &str,
        date: Option<&str>,
        ends: Option<(&str, &str)>,
    ) -> Result<(), QueryError> {
        if period != "custom" {
            self.set("date_range", json!(period));
            if let Some(date) = date.filter(|date| *date != "today") {
                self.set("date", json!(date));
            }
            return Ok(());
        }
        let Some((from, to)) = date.and_then(|date| date.split_once(',')).or(ends) else {
            return invalid(
                "period=custom requires date=2024-01-01,2024-01-31 or from=2024-01-01&to=2024-01-31",
            );
        };
        self.set("date_range", json!([from.trim(), to.trim()]));
        Ok(())
    }

    fn set_comparison(&mut self, compare: Option<&str>) -> Result<(), QueryError> {
        match compare {
            None => Ok(()),
            Some("previous_period") => {
                self.set("include", json!({"compare": "previous_period"}));
                Ok(())
            }
            Some(other) => invalid(format!("compare must be previous_period, not {other:?}")),
        }
    }

    fn set_interval(&mut self, period: &str, interval: Option<&str>) -> Result<(), QueryError> {
        let dimension = match (interval, period) {
            (Some("date" | "day"), _) => "time:day",
            (Some("month"), _) => "time:month",
            (Some(other), _) => {
                return invalid(format!("interval must be day or month, not {other:?}"));
            }
            (None, "day" | "24h") => "time:hour",
            (None, "year") => "time:month",
            (None, months) if months.ends_with("mo") => "time:month",
            (None, _) => "time:day",
        };
        self.set("dimensions", json!([dimension]));
        self.set("include", json!({"time_labels": true}));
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
        self.set("dimensions", json!([property]));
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
        let rows_max = QueryRequest::ROWS_MAX as usize;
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
        self.set("pagination", json!({"limit": rows}));
        Ok(())
    }

    fn totals(&self, row: Option<&Value>) -> Value {
        let number = |path: String| row.and_then(|row| row.pointer(&path)).map(integer_if_whole);
        let metrics = self.metrics.iter().enumerate().map(|(index, metric)| {
            let mut total = Map::new();
            let value = number(format!("/metrics/{index}"));
            total.insert("value".to_owned(), value.unwrap_or(Value::Null));
            if let Some(change) = number(format!("/comparison/change/{index}")) {
                total.insert("change".to_owned(), change);
            }
            (metric.clone(), Value::Object(total))
        });
        Value::Object(metrics.collect())
    }

    /// Returns a row for each label. The v2 rows are in the same order but omit empty buckets.
    fn series(&self, labels: Option<&Value>, rows: &[Value]) -> Vec<Value> {
        let mut rows = rows.iter().peekable();
        let labels = labels.and_then(Value::as_array).into_iter().flatten();
        let series = labels.map(|label| {
            let row = rows.next_if(|row| row.pointer("/dimensions/0") == Some(label));
            let mut bucket = self.metrics_of(row);
            bucket.insert("date".to_owned(), label.clone());
            Value::Object(bucket)
        });
        series.collect()
    }

    fn breakdown(&self, rows: &[Value]) -> Vec<Value> {
        let omits_unknown = PROPERTIES_OMITTING_UNKNOWN.contains(&self.property.as_str());
        let label = |row: &Value| {
            let label = row.pointer("/dimensions/0").and_then(Value::as_str);
            label.unwrap_or_default().to_owned()
        };
        let known = rows
            .iter()
            .filter(|row| !omits_unknown || label(row) != UNKNOWN_LABEL);
        let shown = known.skip((self.page - 1) * self.limit).take(self.limit);
        let values = shown.map(|row| {
            let mut value = self.metrics_of(Some(row));
            for (name, text) in self.label_fields(&label(row)) {
                value.insert(name.to_owned(), json!(text));
            }
            Value::Object(value)
        });
        values.collect()
    }

    /// Returns the value keyed by its property name. A version is split into the product and its version number.
    fn label_fields<'a>(&'a self, label: &'a str) -> Vec<(&'a str, &'a str)> {
        let prefixes = ["event:props:", "event:", "visit:"];
        let mut names = prefixes
            .iter()
            .filter_map(|prefix| self.property.strip_prefix(prefix));
        let name = names.next().unwrap_or(&self.property);
        let family = match self.property.as_str() {
            "visit:browser_version" => "browser",
            "visit:os_version" => "os",
            _ => return vec![(name, label)],
        };
        let (product, version) = split_version(label).unwrap_or((label, UNKNOWN_LABEL));
        vec![(family, product), (name, version)]
    }

    fn metrics_of(&self, row: Option<&Value>) -> Map<String, Value> {
        let metrics = self.metrics.iter().enumerate().map(|(index, metric)| {
            let value = match row {
                Some(row) => row
                    .pointer(&format!("/metrics/{index}"))
                    .map(integer_if_whole),
                None if is_count(metric) => Some(json!(0)),
                None => None,
            };
            (metric.clone(), value.unwrap_or(Value::Null))
        });
        metrics.collect()
    }
}

/// Returns true for metrics that are 0 in an empty bucket. The other metrics are null there.
fn is_count(metric: &str) -> bool {
    matches!(
        metric,
        "visitors" | "visits" | "pageviews" | "events" | "views_per_visit" | "conversion_rate"
    )
}

/// Converts a float without a fractional part to an integer.
fn integer_if_whole(number: &Value) -> Value {
    match number.as_f64() {
        Some(value) if number.is_f64() && value.fract() == 0.0 && value.abs() < 1e15 => {
            json!(value as i64)
        }
        _ => number.clone(),
    }
}

/// Converts filters such as `visit:source==Google|Bing;event:page!=/blog/**` to the v2 format.
fn parse_filters(text: &str) -> Result<Value, QueryError> {
    if text.starts_with('[') {
        return serde_json::from_str(text).map_err(|error| parse_error("filters", &error));
    }
    let conditions = split_unescaped(text, ';').into_iter();
    let conditions = conditions.filter(|condition| !condition.trim().is_empty());
    let filters = conditions.map(|condition| parse_condition(&condition));
    Ok(Value::Array(filters.collect::<Result<_, _>>()?))
}

fn parse_condition(text: &str) -> Result<Value, QueryError> {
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
    let has_wildcard = |value: &String| property != "event:goal" && value.contains('*');
    let (wildcards, literals): (Vec<_>, Vec<_>) = values.into_iter().partition(has_wildcard);
    let patterns: Vec<String> = wildcards
        .iter()
        .map(|value| wildcard_to_regex(value))
        .collect();
    let (is, matches, combinator) = if is_negated {
        ("is_not", "matches_not", "and")
    } else {
        ("is", "matches", "or")
    };
    // Literals are not turned into patterns, because only `is` accepts a label such as `Direct / None`.
    let is = json!([is, property, literals]);
    let matches = json!([matches, property, patterns]);
    Ok(match (literals.is_empty(), patterns.is_empty()) {
        (_, true) => is,
        (true, false) => matches,
        (false, false) => json!([combinator, [is, matches]]),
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
