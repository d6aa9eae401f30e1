//! Fills a node with four days of events that have ids.
//!
//! A node drops events that are over 72 hours old. It therefore runs once for each day, with its clock at the end of that
//! day, and stores and archives the day's events before the next run.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use jiff::Timestamp;
use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_proto::wire::v1::{CollectRequest, Event};
use ringtail_testkit::tools::FAKETIME;

use super::traffic::{self, Traffic};
use crate::{Figure, fixture::NodeFixture, history::archive_all, load::send_closed, probe};

const DAYS: i64 = 4;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// The daily visits of the busiest site. The n-th site gets 1/n of them, and at least one.
const DAILY_VISITS_MAX: usize = 20_000;
/// The time between two page views of a visit.
const VIEW_INTERVAL_MS: i64 = 20_000;
/// The most events that a node accepts in one batch.
const BATCH_MAX: usize = 1_000;

/// The events that a node was given.
pub(super) struct PastDays {
    /// The number of events, by the rank of the site.
    pub(super) events_by_site: Vec<u64>,
    took: Duration,
    peak_resident_bytes: u64,
    disk_bytes: u64,
}

impl PastDays {
    /// Starts a node and fills it. Returns the node idle after a restart, with the real clock and the given settings.
    pub(super) async fn store(
        settings: &[(&str, &str)],
        sites: usize,
        traffic: &mut Traffic,
    ) -> anyhow::Result<(NodeFixture, Self)> {
        let started = Instant::now();
        let library = FAKETIME
            .find()
            .context("libfaketime is missing; on Debian: apt-get install faketime")?;
        let library = library.display().to_string();
        let mut past = Self {
            events_by_site: vec![0; sites],
            took: Duration::ZERO,
            peak_resident_bytes: 0,
            disk_bytes: 0,
        };
        let mut running: Option<NodeFixture> = None;
        for days_ago in (0..DAYS).rev() {
            let offset = format!("-{days_ago}d");
            let preparation = [
                ("LD_PRELOAD", library.as_str()),
                ("FAKETIME", &offset),
                ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
                ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "2"),
            ];
            let environment = [settings, &preparation].concat();
            let fixture = match running {
                Some(fixture) => fixture.restart_with(&environment).await?,
                None => {
                    let fixture = NodeFixture::start_with(&environment).await?;
                    fixture.add_sites(&traffic::domains(sites)).await?;
                    fixture
                }
            };
            past.store_day(&fixture, days_ago, traffic).await?;
            running = Some(fixture);
        }
        let fixture = running.context("there must be at least one day")?;
        let fixture = fixture.restart_with(settings).await?;
        probe::wait_until_idle(|| fixture.processor_time()).await?;
        past.disk_bytes = probe::folder_bytes(fixture.folder.path())?;
        past.took = started.elapsed();
        Ok((fixture, past))
    }

    pub(super) fn figure(&self) -> Figure {
        Figure::new(
            "beacons_steady_past_days",
            self.events() as f64,
            "events stored and archived before the load",
        )
        .detail("days", DAYS)
        .detail("took_s", self.took.as_secs())
        .detail("disk_mib", self.disk_bytes >> 20)
        .detail("peak_resident_mib", self.peak_resident_bytes >> 20)
    }

    fn events(&self) -> u64 {
        self.events_by_site.iter().sum()
    }

    async fn store_day(
        &mut self,
        fixture: &NodeFixture,
        days_ago: i64,
        traffic: &mut Traffic,
    ) -> anyhow::Result<()> {
        let end_ms = Timestamp::now().as_millisecond() - days_ago * DAY_MS;
        let mut random = ChaCha8Rng::seed_from_u64(days_ago.unsigned_abs());
        let mut batches = Vec::new();
        for (site, count) in self.events_by_site.iter_mut().enumerate() {
            let events = events_of_day(site, end_ms, traffic, &mut random);
            *count += events.len() as u64;
            for events in events.chunks(BATCH_MAX) {
                batches.push(CollectRequest {
                    site: traffic::domain(site),
                    events: events.to_vec(),
                    sequence: batches.len() as u64,
                });
            }
        }
        send_closed(&fixture.node.grpc, &fixture.token, batches).await?;
        // Sealing during the checkpoints would write many small files.
        fixture
            .wait_for_metric("ringtail_checkpoint_sites_dirty", 0)
            .await?;
        archive_all(fixture, self.events()).await?;
        let peak = probe::peak_resident_bytes(fixture.pid()?)?;
        self.peak_resident_bytes = self.peak_resident_bytes.max(peak);
        Ok(())
    }
}

/// Returns a site's events of the 24 hours before `end_ms`, in the order of their times.
fn events_of_day(
    site: usize,
    end_ms: i64,
    traffic: &mut Traffic,
    random: &mut ChaCha8Rng,
) -> Vec<Event> {
    let mut events = Vec::new();
    for _ in 0..(DAILY_VISITS_MAX / (site + 1)).max(1) {
        let views = traffic.whole_visit(site);
        let latest_start_ms = end_ms - views.len() as i64 * VIEW_INTERVAL_MS;
        let start_ms = random.random_range(end_ms - DAY_MS..latest_start_ms);
        events.extend((0..).zip(views).map(|(number, view)| Event {
            time_unix_ms: start_ms + number * VIEW_INTERVAL_MS,
            ..view.to_event()
        }));
    }
    events.sort_by_key(|event| event.time_unix_ms);
    events
}
