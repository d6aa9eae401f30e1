//! The dashboard's views of a shop with a long history, from the bench of `node/engine/query`.

use anyhow::Context;
use serde_json::Value;

use super::{Figure, FigureGoal, log::cargo_bench};

/// Runs the crate's own bench.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let document = cargo_bench("ringtail-query", "views").await?;
    let number = |path: &str| {
        let found = document.pointer(path).and_then(Value::as_f64);
        found.with_context(|| format!("the bench has no {path}"))
    };
    let view = |name, path, goal_ms| {
        let cpu_ms = number(&format!("{path}/later_cpu_ms"))?;
        anyhow::Ok(Figure::new(name, cpu_ms, "ms of CPU").goal(FigureGoal::AtMost(goal_ms)))
    };
    let mut ratio = 0.0_f64;
    for name in ["phones", "users", "new", "products", "pages", "funnel"] {
        let peer_ms = number(&format!("/365_days/duckdb/{name}/cpu_ms"))?;
        ratio = ratio.max(number(&format!("/365_days/{name}/first_cpu_ms"))? / peer_ms);
    }
    Ok(vec![
        view("views_overview", "/7_days/overview", 150.0)?.detail("bench", document.clone()),
        view("views_audience", "/7_days/audience", 200.0)?,
        view("views_overview_of_a_year", "/365_days/overview", 2_000.0)?,
        Figure::new(
            "views_beside_duckdb",
            ratio,
            "times DuckDB's CPU, worst case",
        )
        .goal(FigureGoal::AtMost(1.0)),
    ])
}

/// The same views of a shop with 62 million events in 30 days.
pub(super) mod large_site {
    use serde_json::Value;

    use crate::{Figure, FigureGoal, log::cargo_bench_with};

    const SETTINGS: [(&str, &str); 4] = [
        ("RINGTAIL_BENCH_DAYS", "30"),
        ("RINGTAIL_BENCH_EVENTS_PER_DAY", "2070000"),
        ("RINGTAIL_BENCH_MEMORY_MIB", "2048"),
        ("RINGTAIL_BENCH_PERIODS", "30"),
    ];

    /// Runs the crate's own bench.
    pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
        let document = cargo_bench_with("ringtail-query", "views", &SETTINGS).await?;
        // A failed or missing question has no value and misses its goal. An error would discard the rest of a long run.
        let number = |question: &str, field: &str| {
            let result = document.pointer(&format!("/30_days/{question}"));
            let result = result.filter(|result| result.pointer("/errors/0").is_none());
            result
                .and_then(|result| result.get(field))
                .and_then(Value::as_f64)
                .unwrap_or(f64::NAN)
        };
        let view = |name: &'static str, question: &str, goal_ms: f64| {
            Figure::new(
                name,
                number(question, "first_wall_ms"),
                "ms with empty caches",
            )
            .goal(FigureGoal::AtMost(goal_ms))
        };
        let funnel = number("funnel", "first_wall_ms") / number("duckdb/funnel", "wall_ms");
        let neighbour = number("neighbour", "p99_ratio");
        Ok(vec![
            view("large_site_overview", "overview", 1_000.0).detail("bench", document.clone()),
            view("large_site_filtered", "filtered_overview", 5_000.0),
            Figure::new("large_site_funnel", funnel, "times DuckDB's time")
                .goal(FigureGoal::AtMost(1.0)),
            Figure::new("large_site_neighbour", neighbour, "times its p99 alone")
                .goal(FigureGoal::AtMost(1.2)),
        ])
    }
}
