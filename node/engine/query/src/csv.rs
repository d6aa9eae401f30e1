//! CSV export of query responses.

use std::collections::BTreeSet;

use serde_json::Value;

/// Converts a JSON query response to CSV (RFC 4180). The columns are the dimensions, the metrics (with one column per
/// currency for money) and the values in the comparison range.
///
/// Text that a spreadsheet would treat as a formula is prefixed with a single quote.
#[must_use]
pub fn to_csv(response: &Value) -> String {
    let list = |path: &str| response.pointer(path).and_then(Value::as_array);
    let rows = list("/results").map(Vec::as_slice).unwrap_or_default();
    let names = |path: &str| -> Vec<&str> {
        let names = list(path).into_iter().flatten();
        names.filter_map(Value::as_str).collect()
    };
    let (dimensions, metrics) = (names("/query/dimensions"), names("/query/metrics"));
    let mut columns: Vec<Column> = Vec::new();
    for (path, suffix) in [
        ("/metrics", ""),
        ("/comparison/metrics", "_before"),
        ("/comparison/change", "_change"),
    ] {
        if suffix.is_empty() || rows.iter().any(|row| row.pointer(path).is_some()) {
            for (position, metric) in metrics.iter().enumerate() {
                let path = format!("{path}/{position}");
                columns.extend(Column::for_metric(path, &format!("{metric}{suffix}"), rows));
            }
        }
    }
    let header = dimensions.iter().copied();
    let header = header.chain(columns.iter().map(|column| column.name.as_str()));
    let header: Vec<String> = header.map(str::to_owned).collect();
    let rows = rows.iter().map(|row| {
        let texts = row.pointer("/dimensions").and_then(Value::as_array);
        let texts = texts.into_iter().flatten();
        let texts = texts.map(|text| escape_formula(text.as_str().unwrap_or_default()));
        let values = columns.iter().map(|column| column.value(row));
        texts.chain(values).collect()
    });
    table(std::iter::once(header).chain(rows))
}

/// Converts rows of named cells to CSV. There is a column for each name that occurs, and for money one per currency.
/// Text is escaped as in [`to_csv`].
#[must_use]
pub fn named_cells_to_csv(rows: Vec<Vec<(String, Value)>>) -> String {
    let mut seen = BTreeSet::new();
    let names = rows.iter().flatten().map(|(name, _)| name);
    let names: Vec<String> = names.filter(|name| seen.insert(*name)).cloned().collect();
    let rows: Vec<Value> = rows.into_iter().map(Value::from_iter).collect();
    let columns = names
        .iter()
        .flat_map(|name| Column::for_metric(format!("/{name}"), name, &rows));
    let columns: Vec<Column> = columns.collect();
    let header = columns.iter().map(|column| column.name.clone()).collect();
    let cell = |column: &Column, row: &Value| match row.pointer(&column.path) {
        Some(Value::String(text)) => escape_formula(text),
        Some(Value::Bool(flag)) => flag.to_string(),
        _ => column.value(row),
    };
    let rows = rows
        .iter()
        .map(|row| columns.iter().map(|column| cell(column, row)).collect());
    table(std::iter::once(header).chain(rows))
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

/// The column of a metric, or of one currency of a money metric.
struct Column {
    name: String,
    path: String,
    currency: Option<String>,
}

impl Column {
    fn for_metric(path: String, name: &str, rows: &[Value]) -> Vec<Self> {
        let amounts = rows.iter().flat_map(|row| amounts(row.pointer(&path)));
        let currencies: BTreeSet<&str> = amounts.map(|(currency, _)| currency).collect();
        let column = |name: String, currency: Option<&str>| Self {
            name,
            path: path.clone(),
            currency: currency.map(str::to_owned),
        };
        if currencies.is_empty() {
            return vec![column(name.to_owned(), None)];
        }
        let by_currency = currencies.into_iter().map(|currency| {
            column(
                format!("{name}_{}", currency.to_lowercase()),
                Some(currency),
            )
        });
        by_currency.collect()
    }

    fn value(&self, row: &Value) -> String {
        let value = row.pointer(&self.path);
        let number = match &self.currency {
            Some(column_currency) => {
                let mut amounts = amounts(value);
                amounts
                    .find(|(currency, _)| currency == column_currency)
                    .map(|(_, amount)| amount)
            }
            None => value.filter(|value| value.is_number()),
        };
        number.map_or_else(String::new, Value::to_string)
    }
}

/// Returns the currency and amount of a money value, or of each item in a list of them.
fn amounts(value: Option<&Value>) -> impl Iterator<Item = (&str, &Value)> {
    let several = value.and_then(Value::as_array).into_iter().flatten();
    let one = value.filter(|value| value.is_object());
    several
        .chain(one)
        .filter_map(|money| Some((money.get("currency")?.as_str()?, money.get("value")?)))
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
    use serde_json::json;

    use super::*;

    #[test]
    fn csv_has_dimension_metric_and_comparison_columns() {
        let response = json!({
            "query": {"dimensions": ["event:page", "visit:source"], "metrics": ["visitors", "total_revenue"]},
            "results": [
                {
                    "dimensions": ["/a, \"b\"", "=1+1"],
                    "metrics": [3, [{"value": 2.5, "currency": "EUR"}, {"value": 1.0, "currency": "USD"}]],
                    "comparison": {"metrics": [2, null], "change": [50, null]},
                },
                {"dimensions": ["@here", "Google"], "metrics": [1, {"value": 7.0, "currency": "USD"}]},
            ],
        });
        assert_eq!(
            to_csv(&response),
            "event:page,visit:source,visitors,total_revenue_eur,total_revenue_usd,visitors_before,\
             total_revenue_before,visitors_change,total_revenue_change\r\n\
             \"/a, \"\"b\"\"\",'=1+1,3,2.5,1.0,2,,50,\r\n\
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
        let response = json!({"query": {"dimensions": [], "metrics": ["visitors"]}, "results": []});
        assert_eq!(to_csv(&response), "visitors\r\n");
    }
}
