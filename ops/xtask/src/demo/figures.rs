//! Formats the node's JSON output for people.

use std::fmt::Write as _;

use anyhow::bail;
use serde_json::Value;

/// Returns true if the domain occurs anywhere in a document.
pub(super) fn mentions(document: &Value, domain: &str) -> bool {
    match document {
        Value::Array(items) => items.iter().any(|item| mentions(item, domain)),
        Value::Object(fields) => {
            fields.get("domain").and_then(Value::as_str) == Some(domain)
                || fields.values().any(|field| mentions(field, domain))
        }
        _ => false,
    }
}

/// Summarizes how an import handled its lines.
pub(super) fn import_summary(counts: &Value) -> String {
    let count = |name: &str| counts.get(name).and_then(Value::as_u64).unwrap_or(0);
    let mut text = format!("{} lines", with_separators(count("lines")));
    for (name, label) in [("accepted", "counted"), ("duplicates", "duplicates")] {
        if count(name) > 0 {
            text += &format!(", {} {label}", with_separators(count(name)));
        }
    }
    let dropped = counts.get("dropped").and_then(Value::as_object);
    for (reason, count) in dropped.into_iter().flatten() {
        let count = count.as_u64().unwrap_or(0);
        text += &format!(
            ", {} dropped ({})",
            with_separators(count),
            reason.replace('_', " ")
        );
    }
    text
}

/// Formats the only row of a report with one line per metric.
pub(super) fn report(response: &Value) -> anyhow::Result<String> {
    let list = |pointer: &str| response.pointer(pointer).and_then(Value::as_array);
    let (Some(names), Some(values)) = (list("/query/metrics"), list("/results/0/metrics")) else {
        bail!("the report has no numbers: {response}");
    };
    let mut text = String::new();
    for (name, value) in names.iter().zip(values) {
        let name = name.as_str().unwrap_or_default();
        writeln!(
            text,
            "  {:<15}{:>9}",
            name.replace('_', " "),
            figure(name, value)
        )?;
    }
    Ok(text)
}

fn figure(name: &str, value: &Value) -> String {
    match (name, value.as_f64()) {
        ("bounce_rate", Some(percent)) => format!("{percent} %"),
        ("visit_duration", Some(seconds)) => format!("{seconds} s"),
        _ => value
            .as_u64()
            .map_or_else(|| value.to_string(), with_separators),
    }
}

/// Formats a number with thousands separators.
fn with_separators(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn thousands_are_separated() {
        for (number, expected) in [
            (0, "0"),
            (999, "999"),
            (1_000, "1,000"),
            (1_234_567, "1,234,567"),
        ] {
            assert_eq!(with_separators(number), expected);
        }
    }

    #[test]
    fn import_summary_accounts_for_every_line() {
        let counts =
            json!({"lines": 1200, "accepted": 1000, "duplicates": 0, "dropped": {"bot": 200}});
        assert_eq!(
            import_summary(&counts),
            "1,200 lines, 1,000 counted, 200 dropped (bot)"
        );
    }

    #[test]
    fn a_report_has_a_line_for_each_metric() {
        let response = json!({
            "query": {"metrics": ["visitors", "bounce_rate"]},
            "results": [{"metrics": [1234, 56.5]}],
        });
        let text = report(&response).expect("numbers");
        let lines: Vec<Vec<&str>> = text
            .lines()
            .map(|line| line.split_whitespace().collect())
            .collect();
        assert_eq!(
            lines,
            [
                vec!["visitors", "1,234"],
                vec!["bounce", "rate", "56.5", "%"]
            ]
        );
        assert!(report(&json!({"results": []})).is_err());
    }
}
