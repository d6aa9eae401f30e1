//! Asks DuckDB some of the questions, and checks that its answers are the same.

use std::{
    io::{BufWriter, Write as _},
    path::Path,
    process::{Command, Stdio},
};

use ringtail_analytics::DAY_MS;
use ringtail_proto::EventExtras;
use serde_json::{Map, Value};

use crate::shop::{Shop, TODAY_MS};

/// Returns DuckDB's times for the last `period_days` days.
///
/// # Panics
/// Panics if one of `answers` differs from DuckDB's.
pub fn compare(
    directory: &Path,
    shop: &Shop,
    days: i64,
    period_days: i64,
    answers: &Map<String, Value>,
) -> Value {
    let parquet = directory.join("events.parquet");
    let mut python = Command::new("python3");
    python
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/benches/views/views_duckdb.py"
        ))
        .arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/duckdb"))
        .arg(&parquet)
        .args([TODAY_MS - period_days * DAY_MS, TODAY_MS].map(|it| it.to_string()));
    let needs_events = !parquet.exists();
    let mut python = python
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut csv = BufWriter::new(python.stdin.take().unwrap());
    for event in (0..=days)
        .rev()
        .filter(|_| needs_events)
        .flat_map(|ago| shop.day(ago))
        .filter(|it| it.name.as_str() != "refund")
    {
        let order = event
            .revenue
            .and_then(|_| EventExtras::decode(event.extras.as_ref()?.as_bytes()));
        let items = order
            .iter()
            .flat_map(|it| &it.items)
            .map(|it| format!("{}={}", it.name, it.price_micros.unwrap() / 1_000_000));
        let (time, user_id) = (event.time.unwrap().0, event.user_id.unwrap_or_default());
        let (name, page, device, items) = (
            event.name,
            event.page,
            &event.client.device,
            Vec::from_iter(items).join("|"),
        );
        writeln!(
            csv,
            "{time},{},{user_id},{name},{page},{device},{items}",
            event.visitor.0
        )
        .unwrap();
    }
    drop(csv.into_inner().unwrap());
    let output = python.wait_with_output().unwrap();
    assert!(output.status.success(), "DuckDB failed");
    let mut found: Value = serde_json::from_slice(&output.stdout).unwrap();
    for (name, result) in found.as_object_mut().unwrap() {
        let expected = result.as_object_mut().unwrap().remove("numbers");
        if let Some((answer, expected)) = answers.get(name).zip(expected) {
            assert_eq!(
                numbers(answer),
                Vec::from_iter(expected.as_array().unwrap().iter().map(Value::as_f64)),
                "{name}"
            );
        }
    }
    found
}

/// Returns the first metric of each row of a report, or the people of each step of a funnel.
fn numbers(answer: &Value) -> Vec<Option<f64>> {
    let rows = answer["results"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|row| &row["metrics"][0]);
    let steps = answer["steps"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|step| &step["visitors"]);
    rows.chain(steps)
        .map(|it| it.get("value").unwrap_or(it).as_f64())
        .collect()
}
