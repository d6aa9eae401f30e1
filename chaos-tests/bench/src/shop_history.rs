//! Loads the shop of the `views` benchmark into a node.

#[allow(
    unreachable_pub,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "the file belongs to another crate's bench, which allows these"
)]
#[path = "../../../node/engine/query/benches/views/shop.rs"]
mod generator;

use std::{
    env,
    fs::{self, File},
    hash::{DefaultHasher, Hasher as _},
    io::{self, BufWriter, Write},
    ops::RangeInclusive,
    sync::LazyLock,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use jiff::{SignedDuration, Timestamp};
use ringtail_analytics::DAY_MS;
use ringtail_proto::{AttributeGroup as _, Event, EventExtras, stored};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{fixture::NodeFixture, probe};
use generator::{Shop, TODAY_MS};

/// The settings of a node until [`finish_loading`]. Rollups follow a checkpoint, which can otherwise be ten minutes away.
pub(super) const LOADING: &[(&str, &str)] = &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "5")];
/// This covers two of a node's maintenance rounds, each of which updates the metrics.
const ROLLUP_POLL_INTERVAL: Duration = Duration::from_secs(5);
const ROLLUP_TIMEOUT: Duration = Duration::from_secs(1_800);
/// A day with fewer events would have no visit.
const EVENTS_PER_DAY_MIN: usize = 5;

/// The clock is read once, so that the dates stay the same in a run that passes midnight.
static NOW: LazyLock<Timestamp> = LazyLock::new(Timestamp::now);

/// Some days of the shop.
pub(super) struct ShopHistory {
    shop: Shop,
    days_ago: RangeInclusive<i64>,
}

impl ShopHistory {
    /// Creates a history with approximately `events` events.
    pub(super) fn new(events: usize, days_ago: RangeInclusive<i64>) -> Self {
        let events_per_day = events / days_ago.clone().count();
        Self {
            shop: Shop::new(events_per_day.max(EVENTS_PER_DAY_MIN)),
            days_ago,
        }
    }

    /// Creates a history with 100,000 visits in the last 30 days.
    pub(super) fn small() -> Self {
        Self::new(430_000, 1..=30)
    }

    /// Returns the events in order, each with its time in Unix milliseconds after the shift to the present.
    pub(super) fn events(&self) -> impl Iterator<Item = (i64, Event)> {
        let shift_ms = NOW.as_millisecond() / DAY_MS * DAY_MS - TODAY_MS;
        let mut last_ms = 0_i64;
        let days = self.days_ago.clone().rev();
        days.flat_map(move |ago| self.shop.day(ago))
            .map(move |event| {
                // The times are made distinct, because engines order simultaneous steps of a funnel differently.
                last_ms = (last_ms + 1).max(event.time.map_or(0, |time| time.0) + shift_ms);
                (last_ms, event)
            })
    }

    /// Imports the events into an empty site, and checks that it counts them.
    pub(super) async fn import(&self, fixture: &NodeFixture, domain: &str) -> anyhow::Result<()> {
        let path = fixture.folder.path().join(format!("{domain}.jsonl"));
        let mut file = BufWriter::new(File::create(&path)?);
        // Without a salt, all sites would have the same visitors and event ids.
        let mut hasher = DefaultHasher::new();
        hasher.write(domain.as_bytes());
        let (salt, mut expected) = (hasher.finish(), 0_u64);
        for (time_ms, mut event) in self.events() {
            event.visitor.0 ^= salt;
            event.id.0 ^= u128::from(salt);
            expected += u64::from(is_counted(&event));
            write_line(&mut file, time_ms, &event)?;
        }
        file.flush()?;
        let path = path.to_str().context("the path is not UTF-8")?;
        let command = ["import", "events", "--site", domain, path];
        let receipt = fixture.node.command_json(&command).await?;
        fs::remove_file(path)?;
        let counted = fixture.wait_for_events(domain, expected).await;
        counted.with_context(|| format!("the import reported {receipt}"))
    }
}

/// Returns false for refunds, which reports do not count as events.
pub(super) fn is_counted(event: &Event) -> bool {
    event.name.as_str() != "refund"
}

/// Returns the UTC date of a day of the history.
pub(super) fn date(days_ago: i64) -> String {
    let time = *NOW - SignedDuration::from_hours(24 * days_ago);
    time.strftime("%Y-%m-%d").to_string()
}

/// Returns the value of `RINGTAIL_BENCH_EVENTS`, which is ten million by default.
pub(super) fn configured_events() -> anyhow::Result<usize> {
    env::var("RINGTAIL_BENCH_EVENTS")
        .map_or(Ok(10_000_000), |text| text.parse::<usize>())
        .context("RINGTAIL_BENCH_EVENTS is not a number")
}

/// Waits for the rollups and archives the events, so that neither runs during a measurement. Returns the node after a
/// restart with the default settings.
pub(super) async fn finish_loading(fixture: NodeFixture) -> anyhow::Result<NodeFixture> {
    let (started, mut previous_steps) = (Instant::now(), None);
    loop {
        sleep(ROLLUP_POLL_INTERVAL).await;
        // The metrics stay unchanged during a long round.
        probe::wait_until_idle(|| fixture.processor_time()).await?;
        let dirty = fixture.metric("ringtail_checkpoint_sites_dirty").await?;
        let steps = fixture.metric("ringtail_checkpoint_roll_ups_total").await?;
        if dirty == 0 && previous_steps == Some(steps) {
            break;
        }
        previous_steps = Some(steps);
        ensure!(
            started.elapsed() < ROLLUP_TIMEOUT,
            "the rollups did not finish"
        );
    }
    fixture.node.command_json(&["archive", "seal"]).await?;
    let fixture = fixture.restart_with(&[]).await?;
    probe::wait_until_idle(|| fixture.processor_time()).await?;
    Ok(fixture)
}

/// Returns a distinct filter for each number, combining a page condition and a visit condition.
pub(super) fn filter(number: u64) -> Value {
    let (page, visit_filter) = match number % 3 {
        0 => ("/cart", json!(["is", "visit:device", ["Mobile"]])),
        1 => (
            "/collections/pan",
            json!(["is", "visit:source", ["Google", "Bing"]]),
        ),
        _ => (
            "/products/classic-oak-pan-0",
            json!(["is_not", "visit:browser", ["Safari"]]),
        ),
    };
    let page_filter = json!(["is", "event:page", [page, format!("/{number}")]]);
    json!(["or", [page_filter, visit_filter]])
}

/// Writes an event in the format of Ringtail's export, which needs no user agent or address. The shop's texts need no
/// escaping.
fn write_line(file: &mut impl Write, time_ms: i64, event: &Event) -> io::Result<()> {
    let extras = event
        .extras
        .as_ref()
        .and_then(|json| EventExtras::decode(json.as_bytes()))
        .unwrap_or_default();
    write!(
        file,
        r#"{{"verdict":"accepted","time":{time_ms},"id":"{:032x}","visitor":"{:016x}","lasting_visitor":true,"trusted":{}"#,
        event.id.0, event.visitor.0, extras.trusted
    )?;
    let texts = [
        ("name", event.name.as_str()),
        ("page", event.page.as_str()),
        ("hostname", event.hostname.as_str()),
        ("user_id", event.user_id.as_deref().unwrap_or_default()),
        ("country", event.geo.country.as_str()),
        ("title", extras.title.as_str()),
        ("search_term", extras.search_term.as_str()),
        ("order_id", extras.order_id.as_str()),
    ];
    let client = stored::Client::FIELDS.map(|(name, _)| name).into_iter();
    let acquisition = stored::Acquisition::FIELDS
        .map(|(name, _)| name)
        .into_iter();
    let attributes = client
        .zip(event.client.attributes())
        .chain(acquisition.zip(event.acquisition.attributes()))
        .map(|(name, text)| (name, text.as_str()));
    for (name, text) in attributes.chain(texts).filter(|(_, text)| !text.is_empty()) {
        write!(file, r#","{name}":"{text}""#)?;
    }
    let amount = |micros: i64| micros as f64 / 1e6;
    if let Some(revenue) = event.revenue {
        let revenue =
            json!({"amount": amount(revenue.amount_micros), "currency": revenue.currency.as_str()});
        write!(file, r#","revenue":{revenue}"#)?;
    }
    let items = Value::from_iter(extras.items.iter().map(|item| {
        json!({"id": item.id, "name": item.name, "category": item.category,
            "price": item.price_micros.map(amount), "quantity": item.quantity})
    }));
    let properties = event.properties.iter();
    let properties =
        Value::from_iter(properties.map(|(key, value)| (key.as_str(), value.as_str())));
    writeln!(file, r#","items":{items},"props":{properties}}}"#)
}
