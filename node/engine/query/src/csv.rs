//! CSV export of query responses.

use std::collections::BTreeSet;

use ringtail_api_model::{MetricCell, StatsResponse, StatsRow};
use serde::Deserialize as _;
use serde_json::{Map, Number, Value};

/// Converts a query response to CSV (RFC 4180). The columns are the dimensions, the metrics (with one column per
/// currency for money) and the values in the comparison range.
///
/// Text that a spreadsheet would treat as a formula is prefixed with a single quote.
#[must_use]
pub fn to_csv(StatsResponse { results, query, .. }: &StatsResponse) -> String {
    let mut columns = Vec::new();
    for (position, name) in query.dimensions.iter().enumerate() {
        let labels = results.iter().map(|row| row.dimensions.get(position));
        let labels =
            labels.map(|label| label.map_or_else(String::new, |label| escape_formula(label)));
        columns.push(column(name.clone(), labels));
    }
    let mut add_metrics = |suffix: &str, cell: &dyn Fn(&StatsRow, usize) -> Option<MetricCell>| {
        for (position, metric) in query.metrics.iter().enumerate() {
            let cells: Vec<_> = results.iter().map(|row| cell(row, position)).collect();
            columns.extend(metric_columns(&format!("{metric}{suffix}"), &cells));
        }
    };
    add_metrics("", &|row, position| row.cell(position).cloned());
    if results.iter().any(|row| row.comparison.is_some()) {
        add_metrics("_before", &|row, position| {
            row.comparison.as_ref()?.metrics.get(position)?.clone()
        });
        add_metrics("_change", &|row, position| {
            let change = (*row.comparison.as_ref()?.change.get(position)?)?;
            Number::from_f64(change).map(MetricCell::Number)
        });
    }
    columns_to_csv(columns, results.len())
}

/// Converts rows of named cells to CSV. There is a column for each name that occurs, and for money one per currency.
/// Text is escaped as in [`to_csv`].
#[must_use]
pub fn named_cells_to_csv(rows: Vec<Vec<(String, Value)>>) -> String {
    let mut seen = BTreeSet::new();
    let names = rows.iter().flatten().map(|(name, _)| name);
    let names: Vec<String> = names.filter(|name| seen.insert(*name)).cloned().collect();
    let rows: Vec<_> = rows.into_iter().map(Map::from_iter).collect();
    let mut columns = Vec::new();
    for name in names {
        let values = || rows.iter().map(|row| row.get(&name));
        let cells: Vec<_> = values()
            .map(|value| MetricCell::deserialize(value?).ok())
            .collect();
        if !currencies(&cells).is_empty() {
            columns.extend(metric_columns(&name, &cells));
            continue;
        }
        let texts = values().map(|value| match value {
            Some(Value::String(text)) => escape_formula(text),
            Some(value @ (Value::Bool(_) | Value::Number(_))) => value.to_string(),
            Some(Value::Null | Value::Array(_) | Value::Object(_)) | None => String::new(),
        });
        columns.push(column(name.clone(), texts));
    }
    columns_to_csv(columns, rows.len())
}

/// Formats rows of cells as CSV (RFC 4180).
pub fn table(rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut writer = csv::WriterBuilder::new()
        .terminator(csv::Terminator::CRLF)
        .from_writer(Vec::new());
    for row in rows {
        // Writing to memory cannot fail.
        let _written = writer.write_record(row);
    }
    let bytes = writer.into_inner().unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The header of a column, followed by its text in each row.
type Column = Vec<String>;

fn column(header: String, texts: impl Iterator<Item = String>) -> Column {
    std::iter::once(header).chain(texts).collect()
}

fn columns_to_csv(columns: Vec<Column>, rows: usize) -> String {
    let mut columns: Vec<_> = columns.into_iter().map(Vec::into_iter).collect();
    table((0..=rows).map(|_| columns.iter_mut().filter_map(Iterator::next).collect()))
}

/// Returns the column of a metric, or one column for each currency if it is money.
fn metric_columns(name: &str, cells: &[Option<MetricCell>]) -> Vec<Column> {
    let currencies = currencies(cells);
    if currencies.is_empty() {
        let numbers = cells.iter().map(|cell| match cell {
            Some(MetricCell::Number(number)) => number.to_string(),
            _ => String::new(),
        });
        return vec![column(name.to_owned(), numbers)];
    }
    let columns = currencies.into_iter().map(|currency| {
        let amounts = cells.iter().map(|cell| {
            let mut amounts = cell.iter().flat_map(MetricCell::amounts);
            let amount = amounts.find(|amount| amount.currency == currency);
            amount.map_or_else(String::new, |amount| Value::from(amount.value).to_string())
        });
        column(format!("{name}_{}", currency.to_lowercase()), amounts)
    });
    columns.collect()
}

fn currencies(cells: &[Option<MetricCell>]) -> BTreeSet<&str> {
    let amounts = cells.iter().flatten().flat_map(MetricCell::amounts);
    amounts.map(|amount| amount.currency.as_str()).collect()
}

/// Escapes text so that spreadsheets do not evaluate it as a formula. A negative decimal number is unchanged.
#[must_use]
pub fn escape_formula(text: &str) -> String {
    if text.starts_with(['=', '+', '-', '@', '\t', '\r']) && !is_negative_number(text) {
        format!("'{text}")
    } else {
        text.to_owned()
    }
}

fn is_negative_number(text: &str) -> bool {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let magnitude = text.strip_prefix('-');
    magnitude.is_some_and(|magnitude| magnitude.splitn(2, '.').all(is_digits))
}

#[cfg(test)]
mod tests {
    use ringtail_api_model::{StatsMetadata, StatsQueryEcho};
    use serde_json::json;

    use super::*;

    fn response(dimensions: &[&str], metrics: &[&str], rows: Value) -> StatsResponse {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        StatsResponse {
            results: serde_json::from_value(rows).unwrap(),
            meta: StatsMetadata::default(),
            query: StatsQueryEcho {
                dimensions: names(dimensions),
                metrics: names(metrics),
                ..StatsQueryEcho::default()
            },
        }
    }

    #[test]
    fn csv_has_dimension_metric_and_comparison_columns() {
        let money = |value: f64, currency: &str| json!({"value": value, "currency": currency, "short": "", "long": ""});
        let rows = json!([
            {
                "dimensions": ["/a, \"b\"", "=1+1"],
                "metrics": [3, [money(2.5, "EUR"), money(1.0, "USD")]],
                "comparison": {"dimensions": [], "metrics": [2, null], "change": [50.0, null]},
            },
            {"dimensions": ["@here", "Google"], "metrics": [1, money(7.0, "USD")]},
        ]);
        let response = response(
            &["event:page", "visit:source"],
            &["visitors", "total_revenue"],
            rows,
        );
        assert_eq!(
            to_csv(&response),
            "event:page,visit:source,visitors,total_revenue_eur,total_revenue_usd,visitors_before,\
             total_revenue_before,visitors_change,total_revenue_change\r\n\
             \"/a, \"\"b\"\"\",'=1+1,3,2.5,1.0,2,,50.0,\r\n\
             '@here,Google,1,,7.0,,,,\r\n"
        );
    }

    #[test]
    fn negative_numbers_are_not_escaped() {
        for number in ["-12", "-0.75"] {
            assert_eq!(escape_formula(number), number);
        }
        for text in ["-", "-1+2", "-1.2.3", "-A1", "--1", "-inf", "+4930123"] {
            assert_eq!(escape_formula(text), format!("'{text}"));
        }
    }

    #[test]
    fn empty_result_has_only_a_header() {
        let response = response(&[], &["visitors"], json!([]));
        assert_eq!(to_csv(&response), "visitors\r\n");
    }
}
