//! A site in the store that a node uses, with the memory that a node gives to queries.

use std::{path::Path, sync::Arc};

use bytes::Bytes;
use cpu_time::ThreadTime;
use ringtail_analytics::{
    DAY_MS, ReportingCurrency, SiteHeader, SiteState,
    block::{JoinLimits, join_days},
    build_link_index, roll_up,
};
use ringtail_api_model::AnalysisKind;
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupStore, SiteReader,
};
use ringtail_proto::{
    CurrencyCode, Event, ExchangeRate, Generation, GroupId, LogIndex, RateTable, RowWrite,
    SiteGeneration, SiteId, Tenant, UnixMillis,
    stored::{BatchWriter, Goal, SiteCommand, SiteSettings, goal::Condition, site_command::Change},
};
use ringtail_query::{
    ReplicaPosition, ReplicaView, ReportEngine, ReportMemory, SiteInfo, parse_analysis, parse_query,
};
use serde_json::Value;

use crate::shop::{NOW, Shop, TODAY_MS, dollars};

/// The part of a node's memory limit that neither sites nor caches can use.
const FIXED_BYTES: usize = 384 << 20;
const BATCH_EVENTS: usize = 1_000;

#[derive(Debug)]
struct NoRates;

impl RateTable for NoRates {
    fn rate(&self, _: CurrencyCode, _: CurrencyCode, _: i64) -> Option<ExchangeRate> {
        None
    }

    fn revision(&self) -> u64 {
        0
    }
}

pub struct StoredSite {
    id: SiteGeneration,
    store: EmbeddedStore,
    group: Arc<dyn GroupStore>,
    state: SiteState,
    info: SiteInfo,
    memory: ReportMemory,
    pub engine: Arc<ReportEngine>,
}

impl StoredSite {
    /// Opens the site in a directory, and first generates its history unless an earlier run has done so.
    pub fn open(
        site: SiteId,
        directory: &Path,
        shop: &Shop,
        days: i64,
        memory_bytes_max: usize,
    ) -> Self {
        let id = SiteGeneration {
            site,
            generation: Generation(0),
        };
        let variable_bytes = memory_bytes_max - FIXED_BYTES;
        let options = EmbeddedOptions {
            cache_bytes: variable_bytes as u64 / 32,
            ..EmbeddedOptions::default()
        };
        let store = EmbeddedStore::open(directory, options).unwrap();
        let group = store.group(GroupId(1)).unwrap();
        let memory = ReportMemory {
            query_bytes_max: variable_bytes / 2,
            cache_bytes_max: variable_bytes / 8,
        };
        let mut site = Self {
            id,
            state: SiteState::load(site, &SiteReader::new(group.snapshot(), id)).unwrap(),
            store,
            group,
            info: SiteInfo {
                currency: Some(ReportingCurrency {
                    code: dollars(),
                    rates: Arc::new(NoRates),
                }),
                id: site,
                tenant: Tenant::Site(site),
                domain: "shop.example".to_owned(),
                timezone: "UTC".to_owned(),
                generation: id.generation,
                switches: 0,
            },
            memory,
            engine: ReportEngine::new(memory).into(),
        };
        if site.state.view().leader_time() < NOW {
            let cpu = ThreadTime::now();
            site.generate(shop, days);
            eprintln!(
                "Generating and counting the events took {:.1?} of CPU time.",
                cpu.elapsed()
            );
        }
        let view = site.state.view();
        site.derive_rows("Rolling up the days", |rows| {
            roll_up(
                rows,
                view.zone(),
                view.hot_from(),
                view.settings().sketch_key,
                2,
            )
            .unwrap()
        });
        let header = SiteHeader::load(&site.rows()).unwrap().unwrap();
        site.derive_rows("Joining the days", |rows| {
            join_days(rows, &header, JoinLimits::default()).unwrap()
        });
        site.derive_rows("Indexing the links", |rows| {
            build_link_index(rows, 0, 20_000).unwrap()
        });
        site
    }

    fn generate(&mut self, shop: &Shop, days: i64) {
        if self.state.index() == LogIndex(0) {
            self.configure(UnixMillis(0));
        }
        // An interrupted run continues at its last checkpoint. The events that it repeats are duplicates.
        let since = self.state.view().leader_time();
        for ago in (0..=days)
            .rev()
            .filter(|ago| TODAY_MS - (ago - 1) * DAY_MS > since.0)
        {
            let (mut events, mut unsaved) = (shop.day(ago), 0);
            events.retain(|event| event.time >= Some(since));
            for batch in events.chunks(BATCH_EVENTS) {
                self.apply(batch, batch.last().unwrap().time.unwrap());
                unsaved += batch.len();
                if self.state.needs_checkpoint() || unsaved >= 700 * BATCH_EVENTS {
                    self.checkpoint();
                    unsaved = 0;
                }
            }
            self.checkpoint();
        }
        self.configure(NOW);
        self.checkpoint();
    }

    /// Runs a background job to its end, and prints its cost.
    fn derive_rows(&self, job: &str, step: impl Fn(&SiteReader) -> Vec<RowWrite>) {
        let (cpu, mut rows, mut bytes) = (ThreadTime::now(), 0, 0);
        loop {
            let writes = step(&self.rows());
            rows += writes.len();
            if writes.is_empty() {
                break;
            }
            bytes += writes
                .iter()
                .flat_map(|it| &it.value)
                .map(Bytes::len)
                .sum::<usize>();
            self.write(writes);
        }
        if bytes > 0 {
            eprintln!(
                "{job} took {:.1?} of CPU time, for {rows} rows with {bytes} bytes.",
                cpu.elapsed()
            );
            self.store.persist().unwrap();
        }
    }

    fn configure(&mut self, time: UnixMillis) {
        let goal = Goal {
            id: 1,
            name: Bytes::from_static(b"Add to cart"),
            since_ms: 0,
            condition: Some(Condition::EventName(Bytes::from_static(b"add_to_cart"))),
        };
        let settings = SiteSettings {
            revision: 1,
            timezone: Bytes::from_static(b"UTC"),
            visit_timeout_minutes: 30,
            goals: vec![goal],
            sketch_key: 7,
            keeps_property_slots: true,
            ..SiteSettings::default()
        };
        let command = SiteCommand {
            site: self.id.site.0,
            change: Some(Change::Settings(settings)),
        };
        let (index, rows) = (LogIndex(self.state.index().0 + 1), self.rows());
        self.state
            .apply_command(index, time, &command, &rows)
            .unwrap();
    }

    fn apply(&mut self, events: &[Event], time: UnixMillis) {
        let mut writer = BatchWriter::new();
        writer.add(self.id.site, events, None);
        let (batch, index, rows) = (
            writer.finish(),
            LogIndex(self.state.index().0 + 1),
            self.rows(),
        );
        self.state
            .apply_events(index, time, &batch, &batch.sites[0], &rows)
            .unwrap();
    }

    /// Applies an event at the current time. It is never stored.
    pub fn receive(&mut self, event: Event) {
        self.apply(
            &[Event {
                time: Some(NOW),
                ..event
            }],
            NOW,
        );
    }

    fn checkpoint(&mut self) {
        let rows = self.rows();
        let writes = self.state.checkpoint(&rows).unwrap();
        self.write(writes);
    }

    fn write(&self, writes: Vec<RowWrite>) {
        let mut batch = GroupBatch::new();
        writes
            .into_iter()
            .for_each(|write| batch.write(self.id, write));
        self.group.commit(batch).unwrap();
    }

    fn rows(&self) -> SiteReader {
        SiteReader::new(self.group.snapshot(), self.id)
    }

    /// Empties the caches of queries.
    pub fn forget(&mut self) {
        let mut engine = ReportEngine::new(self.memory);
        engine.links_bytes_max = crate::number("LINKS_BYTES_MAX", engine.links_bytes_max);
        self.engine = engine.into();
    }

    /// Answers a request to `/api/v2/ROUTE`.
    pub fn ask(&self, route: &str, body: &Value) -> Result<Value, String> {
        self.ask_until(route, body, &|| false)
    }

    /// Like [`Self::ask`], for a request that can be cancelled.
    pub fn ask_until(
        &self,
        route: &str,
        body: &Value,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<Value, String> {
        let (view, rows, body) = (self.state.view(), self.rows(), body.to_string());
        let replica = ReplicaView {
            source: &view,
            rows: &rows,
            position: ReplicaPosition {
                index: view.index(),
                leader_time: NOW,
                is_fresh: true,
            },
        };
        let answer = match AnalysisKind::from_name(route) {
            Some(kind) => parse_analysis(kind, body.as_bytes())
                .and_then(|request| {
                    self.engine
                        .analyze(&request, &self.info, replica, NOW, is_cancelled)
                })
                .map(serde_json::to_value),
            None => parse_query(body.as_bytes())
                .and_then(|request| {
                    self.engine
                        .query(&request, &self.info, replica, NOW, is_cancelled)
                })
                .map(serde_json::to_value),
        };
        answer
            .map(Result::unwrap)
            .map_err(|error| format!("{error}: {body}"))
    }
}
