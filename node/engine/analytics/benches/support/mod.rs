//! Shared helpers for the benchmarks: an empty store and the log entries of one partition.

pub mod shop;

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{
    Acquisition, ClientInfo, Event, EventFlags, EventId, Geo, SiteId, SiteRow, Text, UnixMillis,
    VisitorId,
    stored::{BatchWriter, PartitionEntry, partition_entry::Body},
};

pub const SITES: usize = 1_000;
pub const START_MS: i64 = 1_772_409_600_000;
const BATCH_EVENTS: usize = 1_000;

/// Returns the number of events set in the environment, or `default`.
pub fn event_count(default: usize) -> usize {
    let configured = std::env::var("RINGTAIL_BENCH_EVENTS").ok();
    configured
        .and_then(|events| events.parse().ok())
        .unwrap_or(default)
}

/// A store in memory.
pub type Rows = BTreeMap<SiteRow, Bytes>;

/// An empty store, for runs without late events.
pub static NO_ROWS: Rows = Rows::new();

/// A small deterministic random number generator, so that every run applies the same events.
pub struct Random(pub u64);

impl Random {
    pub fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0.wrapping_mul(0x2545_F491_4F6C_DD1D)
    }

    pub fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    pub fn fraction(&mut self) -> f64 {
        (self.next() >> 11) as f64 / (1_u64 << 53) as f64
    }
}

/// Attribute groups that events share, as in the pipeline.
pub struct Pool {
    clients: Vec<Arc<ClientInfo>>,
    geos: Vec<Arc<Geo>>,
    acquisitions: Vec<Arc<Acquisition>>,
    pages: Vec<Text>,
    hostname: Text,
    pageview: Text,
}

impl Pool {
    pub fn new(random: &mut Random) -> Self {
        let text = |text: String| Text::from(text);
        Self {
            clients: (0..200)
                .map(|n| {
                    Arc::new(ClientInfo {
                        browser: text(format!("Browser {}", n % 7)),
                        browser_version: text(format!("{}.{}", n % 40, n % 3)),
                        os: text(format!("OS {}", n % 5)),
                        os_version: text(format!("{}", n % 12)),
                        device: Text::from_static("Desktop"),
                        screen: Text::from_static("Laptop"),
                        language: text(format!("l{}", n % 20)),
                        raw_user_agent: text(format!("Mozilla/5.0 (some system {n}) like others")),
                    })
                })
                .collect(),
            geos: (0..100)
                .map(|n| {
                    Arc::new(Geo {
                        country: text(format!("C{}", n % 30)),
                        ..Geo::default()
                    })
                })
                .collect(),
            acquisitions: (0..100)
                .map(|n| {
                    Arc::new(Acquisition {
                        source: text(format!("Source {}", n % 40)),
                        channel: text(format!("Channel {}", n % 9)),
                        referrer: text(format!("https://site{n}.example/page")),
                        ..Acquisition::default()
                    })
                })
                .collect(),
            pages: (0..500)
                .map(|_| text(format!("/section/{}/page", random.below(300))))
                .collect(),
            hostname: Text::from_static("www.example.org"),
            pageview: Text::from_static("pageview"),
        }
    }

    pub fn event(&self, visitor: u64, time: i64, random: &mut Random) -> Event {
        let of = |len: usize, spread: u64| (visitor.wrapping_mul(spread) >> 20) as usize % len;
        Event {
            id: EventId(u128::from(random.next()) << 64 | u128::from(random.next())),
            visitor: VisitorId(visitor.wrapping_mul(0x9E37_79B9_7F4A_7C15)),
            visitor_previous: Some(VisitorId(visitor.wrapping_mul(0xD6E8_FEB8_6659_FD93))),
            user_id: None,
            name: self.pageview.clone(),
            time: Some(UnixMillis(time)),
            page: self.pages[random.below(self.pages.len() as u64) as usize].clone(),
            hostname: self.hostname.clone(),
            client: self.clients[of(self.clients.len(), 0x9E37_79B9)].clone(),
            geo: self.geos[of(self.geos.len(), 0x85EB_CA6B)].clone(),
            acquisition: self.acquisitions[of(self.acquisitions.len(), 0xC2B2_AE35)].clone(),
            properties: Vec::new(),
            revenue: None,
            extras: None,
            scroll_depth: None,
            engaged_ms: 0,
            flags: EventFlags(EventFlags::EVENT_LISTS),
            dropped: None,
        }
    }
}

/// Generates the log entries of one partition, with Zipf-distributed sites, separate visitors per site and 1,000 events
/// per second.
pub fn entries(events: usize) -> Vec<Bytes> {
    entries_for_sites(SITES, events)
}

/// Generates the log entries of one partition with the given number of sites.
pub fn entries_for_sites(sites: usize, events: usize) -> Vec<Bytes> {
    let mut random = Random(0x5EED);
    let pool = Pool::new(&mut random);
    let weights: Vec<f64> = (1..=sites).map(|rank| 1.0 / rank as f64).collect();
    let mut sums = Vec::with_capacity(sites);
    let mut sum = 0.0;
    for weight in &weights {
        sum += weight;
        sums.push(sum);
    }
    let mut entries = Vec::new();
    for batch in 0..events.div_ceil(BATCH_EVENTS) {
        let leader_time = START_MS + batch as i64 * 1_000;
        let mut by_site: Vec<Vec<Event>> = (0..sites).map(|_| Vec::new()).collect();
        for _ in 0..BATCH_EVENTS {
            let share = random.fraction() * sum;
            let site = sums.partition_point(|end| *end < share).min(sites - 1);
            let visitors = 20 + (weights[site] * events as f64 / 40.0) as u64;
            let visitor = (site as u64) << 40 | random.below(visitors);
            by_site[site].push(pool.event(visitor, leader_time, &mut random));
        }
        let mut writer = BatchWriter::new();
        for (site, events) in by_site.iter().enumerate() {
            if !events.is_empty() {
                writer.add(SiteId(site as u64), events, None);
            }
        }
        let entry = PartitionEntry {
            stamp_ms: leader_time,
            body: Some(Body::Events(writer.finish())),
        };
        entries.push(entry.to_log());
    }
    entries
}
