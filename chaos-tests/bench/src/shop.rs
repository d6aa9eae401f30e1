//! The cost of a month of one large site, from the bench of `node/engine/analytics`.

use anyhow::Context;
use serde_json::Value;

use super::{Figure, log::cargo_bench};

/// Runs the crate's own bench.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let document = cargo_bench("ringtail-analytics", "shop").await?;
    let figures = [
        (
            "us_per_event",
            "shop_ingest",
            "µs/event to apply and checkpoint",
        ),
        ("state_bytes", "shop_memory", "bytes at noon"),
        (
            "of_them_for_reports",
            "shop_memory_of_reports",
            "bytes at noon",
        ),
        ("stored_bytes_per_event", "shop_store", "bytes/event"),
    ];
    let figures = figures.into_iter().map(|(field, name, unit)| {
        let value = document.get(field).and_then(Value::as_f64);
        let value = value.with_context(|| format!("the bench has no {field}"))?;
        Ok(Figure::new(name, value, unit))
    });
    figures.collect()
}
