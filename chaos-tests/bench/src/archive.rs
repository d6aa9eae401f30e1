//! Archive write speed compared with DuckDB's `COPY` of the same rows, on one core each, from the bench of
//! `storage/archive`.

use anyhow::Context;
use serde_json::Value;

use super::{Figure, log::cargo_bench};

/// Runs the crate's own bench.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let document = cargo_bench("ringtail-archive", "archive_speed").await?;
    let number = |name: &str| {
        let number = document.get(name).and_then(Value::as_f64);
        number.with_context(|| format!("the bench has no {name}"))
    };
    let speed = number("seal_events_per_second")? / number("duckdb_copy_events_per_second")?;
    let size = number("archive_bytes_per_event")? / number("duckdb_bytes_per_event")?;
    Ok(vec![
        Figure::new("archive_write", speed, "times DuckDB's speed").detail("bench", document),
        Figure::new("archive_size", size, "times DuckDB's bytes"),
    ])
}
