//! Analyses of a shop with ten million events in 30 days. The funnel is compared with DuckDB and ClickHouse, and another
//! site's dashboard is measured while analyses run.
//!
//! `RINGTAIL_BENCH_EVENTS` sets the approximate number of events. `RINGTAIL_BENCH_FOLDER` names a folder that keeps the
//! loaded data for later runs on the same day and for profiling.

use std::{
    collections::HashMap,
    env,
    fs::{self, File},
    io::{BufWriter, Write as _},
    path::{self, Path},
    time::Instant,
};

use anyhow::{Context, ensure};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

use super::{
    Figure, FigureGoal,
    dashboard_query::SHOP,
    fixture::NodeFixture,
    neighbour::NeighbourProbe,
    shop_history::{LOADING, ShopHistory, configured_events, date, finish_loading, is_counted},
};

const DOMAIN: &str = "store.example";
const DAYS: i64 = 30;
const WITHIN_SECONDS: u64 = 86_400;
/// The number of timed runs after the first.
const RUNS: usize = 7;

/// A timed request.
struct TimedAnalysis {
    figure: &'static str,
    route: &'static str,
    options: Value,
    /// A JSON pointer to a number of the response that must be positive.
    count: &'static str,
}

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let events = configured_events()?;
    let temporary = tempfile::tempdir_in(".")?;
    let folder = env::var_os("RINGTAIL_BENCH_FOLDER");
    let folder = path::absolute(folder.as_ref().map_or(temporary.path(), Path::new))?;
    let folder = &folder.join(format!("{}-{events}", date(0)));
    if !folder.join("data").exists() {
        load(folder, events).await?;
    }
    ensure!(
        folder.join("events.csv").exists(),
        "an earlier run was interrupted; delete {}",
        folder.display()
    );
    // A new process has empty caches.
    let fixture = NodeFixture::start_in(&folder.join("data"), &[]).await?;
    let counted = fixture.count(DOMAIN, "events").await?;

    let analyses = analyses();
    let [funnel, others @ ..] = &analyses;
    let (figure, seconds) = funnel.measure(&fixture).await?;
    let mut figures = vec![
        figure
            .goal(FigureGoal::AtMost(0.5))
            .detail("events", counted),
    ];
    let response = funnel.send(&fixture).await?;
    for (engine, name) in [
        ("duckdb", "analyses_funnel_duckdb"),
        ("clickhouse", "analyses_funnel_clickhouse"),
    ] {
        let other = engine_seconds(engine, folder, &response).await?;
        let figure = Figure::new(name, seconds / other, "times that engine's time");
        figures.push(
            figure
                .goal(FigureGoal::AtMost(1.0))
                .detail("engine_seconds", other),
        );
    }
    for analysis in others {
        let (figure, _) = analysis.measure(&fixture).await?;
        figures.push(figure.goal(FigureGoal::AtMost(1.0)));
    }

    let (mut neighbour, mut cycle) = (NeighbourProbe::new(&fixture), analyses.iter().cycle());
    let mut sent = 0;
    let pages = neighbour.measure_during(async |done| {
        while !done.is_set()
            && let Some(analysis) = cycle.next()
        {
            analysis.send(&fixture).await?;
            sent += 1;
        }
        Ok(())
    });
    let figure = pages.await?.figure("analyses_neighbour");
    figures.push(figure.detail("analyses", sent));
    fixture.shut_down().await?;
    Ok(figures)
}

/// Returns the requests, the funnel first. `engines.py` has the same funnel in SQL.
fn analyses() -> [TimedAnalysis; 6] {
    let steps = json!([
        ["is", "event:page", ["/"]],
        [
            ["is", "event:name", ["pageview"]],
            ["contains", "event:page", ["/products/"]]
        ],
        ["is", "event:name", ["add_to_cart"]],
        ["is", "event:page", ["/checkout"]],
        ["is", "event:name", ["purchase"]],
    ]);
    let changes = |figure, metric: &str| TimedAnalysis {
        figure,
        route: "changes",
        options: json!({"metric": metric, "date_range": [date(DAYS / 2), date(1)]}),
        count: "/total/value/before",
    };
    [
        TimedAnalysis {
            figure: "analyses_funnel",
            route: "funnel",
            options: json!({"steps": steps, "within_seconds": WITHIN_SECONDS}),
            count: "/steps/4/visitors",
        },
        TimedAnalysis {
            figure: "analyses_journeys",
            route: "journeys",
            options: json!({"after": 4}),
            count: "/visits",
        },
        TimedAnalysis {
            figure: "analyses_retention",
            route: "retention",
            options: json!({"interval": "day", "dimension": "visit:first_source"}),
            count: "/total/returned/1",
        },
        TimedAnalysis {
            figure: "analyses_attribution",
            route: "attribution",
            options: json!({}),
            count: "/multi_touch_conversions",
        },
        changes("analyses_changes_visitors", "visitors"),
        changes("analyses_changes_revenue", "gross_revenue"),
    ]
}

impl TimedAnalysis {
    async fn send(&self, fixture: &NodeFixture) -> anyhow::Result<Value> {
        let scope = json!({"site_id": DOMAIN, "date_range": [date(DAYS), date(1)]});
        let fields = [&scope, &self.options]
            .into_iter()
            .filter_map(Value::as_object);
        let body = fields.flat_map(Clone::clone).collect();
        let path = format!("/api/v2/{}", self.route);
        let response = fixture.admin_request(Method::POST, &path, body).await?;
        let count = response.pointer(self.count).and_then(Value::as_f64);
        ensure!(count > Some(0.0), "{path} found nothing: {response}");
        Ok(response)
    }

    /// Returns the median seconds of the requests after the first, as a figure and as a number.
    async fn measure(&self, fixture: &NodeFixture) -> anyhow::Result<(Figure, f64)> {
        let mut seconds = Vec::new();
        for _ in 0..=RUNS {
            let started = Instant::now();
            self.send(fixture).await?;
            seconds.push(started.elapsed().as_secs_f64());
        }
        let first = seconds.remove(0);
        seconds.sort_by(f64::total_cmp);
        let median = *seconds.get(RUNS / 2).context("no request was timed")?;
        let figure = Figure::new(self.figure, median, "s, median");
        Ok((figure.detail("first_seconds", first), median))
    }
}

/// Imports both sites into `folder/data`, and writes the shop's events to `folder/events.csv` for the other engines.
async fn load(folder: &Path, events: usize) -> anyhow::Result<()> {
    fs::create_dir_all(folder)?;
    let fixture = NodeFixture::start_in(&folder.join("data"), LOADING).await?;
    fixture
        .add_sites(&[DOMAIN, SHOP].map(str::to_owned))
        .await?;
    let history = ShopHistory::new(events, 1..=DAYS);
    history.import(&fixture, DOMAIN).await?;
    ShopHistory::small().import(&fixture, SHOP).await?;
    finish_loading(fixture).await?.shut_down().await?;
    write_table(&history, &folder.join("events.csv"))
}

/// Writes the person, time, name and page of each event as CSV. A user's first device identifies the person.
fn write_table(history: &ShopHistory, path: &Path) -> anyhow::Result<()> {
    // The links need their own pass, because a login also applies to the earlier events of its device.
    let (mut first_devices, mut people) = (HashMap::<String, u64>::new(), HashMap::new());
    for (_, event) in history.events() {
        if let Some(user) = &event.user_id {
            let person = first_devices
                .entry(user.to_string())
                .or_insert(event.visitor.0);
            people.insert(event.visitor.0, *person);
        }
    }
    let mut table = BufWriter::new(File::create(path)?);
    for (time_ms, event) in history.events().filter(|(_, event)| is_counted(event)) {
        let person = people.get(&event.visitor.0).unwrap_or(&event.visitor.0);
        writeln!(table, "{person},{time_ms},{},{}", event.name, event.page)?;
    }
    Ok(table.flush()?)
}

/// Returns an engine's median time for the funnel. Fails unless its counts equal those of the node's `response`.
async fn engine_seconds(engine: &str, folder: &Path, response: &Value) -> anyhow::Result<f64> {
    let target = ringtail_harness::process::profile_folder()?;
    let output = Command::new("python3")
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/src/analyses/engines.py"
        ))
        .arg(target.with_file_name("tmp").join("analyses-bench"))
        .args([engine, &WITHIN_SECONDS.to_string(), &RUNS.to_string()])
        .current_dir(folder)
        .output()
        .await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{engine}: {errors}");
    let (seconds, expected): (f64, Vec<u64>) = serde_json::from_slice(&output.stdout)?;
    let steps = response
        .get("steps")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let found: Vec<u64> = steps
        .filter_map(|step| step.get("visitors")?.as_u64())
        .collect();
    ensure!(
        found == expected,
        "the node counts {found:?}, but {engine} counts {expected:?}"
    );
    Ok(seconds)
}
