//! Filtered queries over a month of one large site compared with DuckDB, from the bench of `node/engine/scan`.

use anyhow::Context;
use serde_json::Value;

use super::{Figure, FigureGoal, log::cargo_bench};

/// Runs the crate's own benches.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let document = cargo_bench("ringtail-scan", "scan").await?;
    let hot_hour = cargo_bench("ringtail-scan", "hot_hour").await?;
    let queries = document
        .get("ms_on_1_and_2_threads")
        .and_then(Value::as_object);
    let (mut slowest, mut ratio) = (0.0_f64, 0.0_f64);
    for (name, times) in queries.context("the bench has no times")? {
        let ours = times.get(1).and_then(Value::as_f64);
        let ours = ours.with_context(|| format!("{name} has no time on two threads"))?;
        let peer = document
            .pointer(&format!("/duckdb_ms/{name}"))
            .and_then(Value::as_f64);
        slowest = slowest.max(ours);
        ratio = peer.map_or(ratio, |peer| ratio.max(ours / peer));
    }
    Ok(vec![
        Figure::new("scan", slowest, "ms, slowest query")
            .goal(FigureGoal::AtMost(500.0))
            .detail("bench", document)
            .detail("hot_hour_of_100000_visitors", hot_hour),
        Figure::new(
            "scan_beside_duckdb",
            ratio,
            "times DuckDB's time, worst case",
        )
        .goal(FigureGoal::AtMost(1.0)),
    ])
}
