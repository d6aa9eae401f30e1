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
