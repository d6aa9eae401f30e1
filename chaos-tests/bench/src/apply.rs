//! The cost of applying events, without log or network, from the bench of `node/engine/analytics`.

use super::{Figure, FigureGoal, log::cargo_bench};

/// Runs the crate's own bench.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let document = cargo_bench("ringtail-analytics", "apply").await?;
    let micros = document
        .get("apply_us_per_event")
        .and_then(serde_json::Value::as_f64);
    let micros = anyhow::Context::context(micros, "the bench has no apply_us_per_event")?;
    Ok(vec![
        Figure::new("apply", micros, "µs/event on one core")
            .goal(FigureGoal::AtMost(2.0))
            .detail("bench", document),
    ])
}
