//! A test fixture that ingests hits and returns reports as text tables.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    ops::ControlFlow,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use jiff::{Timestamp, tz::TimeZone};
use ringtail_analytics::{
    HOUR_MS, SiteHeader, SiteState, Summary,
    block::{JoinLimits, join_days},
    build_link_index, check_link_index, roll_up,
};
use ringtail_api_model::AnalysisKind;
use ringtail_proto::{
    Acquisition, ClientInfo, CurrencyCode, Event, EventExtras, EventFlags, EventId, Generation,
    Geo, LogIndex, Presence, Revenue, RowReadError, RowReader, RowWrite, SiteId, SiteRow, Tenant,
    Text, UnixMillis, VisitorId,
    stored::{
        BatchWriter, Goal, SiteCommand, SiteSettings, ZoneTransition, goal::Condition,
        site_command::Change,
    },
};
use ringtail_query::{
    QueryError, ReplicaPosition, ReplicaView, ReportEngine, ReportMemory, SiteInfo, parse_analysis,
    parse_query, realtime_visitors,
};
use serde_json::Value;

/// A site and its rows, as stored on one node.
pub(crate) struct TestSite {
    state: SiteState,
    rows: MemoryRows,
    index: u64,
    pub(crate) is_fresh: bool,
    pub(crate) info: SiteInfo,
    pub(crate) reports: ReportEngine,
    settings: SiteSettings,
    /// The current time for queries.
    pub(crate) now: UnixMillis,
}

/// One event of a visitor.
#[derive(Clone, Debug)]
pub(crate) struct Hit {
    pub(crate) time: UnixMillis,
    visitor: u64,
    page: String,
    name: &'static str,
    source: &'static str,
    country: &'static str,
    client: ClientInfo,
    amount: Option<(&'static str, i64)>,
    property: Option<(&'static str, &'static str)>,
    scroll_depth: Option<u8>,
    engaged_ms: u32,
    flags: u32,
    user: Option<&'static str>,
    extras: EventExtras,
    /// The id that the sender chose.
    id: Option<u64>,
}

/// Creates a page view at an RFC 3339 instant.
pub(crate) fn hit(time: &str, visitor: u64, page: &str) -> Hit {
    Hit {
        time: millis(time),
        visitor,
        page: page.to_owned(),
        name: "pageview",
        source: "",
        country: "",
        client: ClientInfo {
            browser: Text::from_static("Firefox"),
            ..ClientInfo::default()
        },
        amount: None,
        property: None,
        scroll_depth: None,
        engaged_ms: 0,
        flags: EventFlags::EVENT_LISTS,
        user: None,
        extras: EventExtras::default(),
        id: None,
    }
}

impl Hit {
    pub(crate) fn from(self, source: &'static str) -> Self {
        Self { source, ..self }
    }

    pub(crate) fn at(self, country: &'static str) -> Self {
        Self { country, ..self }
    }

    pub(crate) fn with_browser_version(mut self, version: &'static str) -> Self {
        self.client.browser_version = Text::from_static(version);
        self
    }

    pub(crate) fn with_device(mut self, device: &'static str, screen: &'static str) -> Self {
        self.client.device = Text::from_static(device);
        self.client.screen = Text::from_static(screen);
        self
    }

    pub(crate) fn with_os(mut self, os: &'static str) -> Self {
        self.client.os = Text::from_static(os);
        self
    }

    pub(crate) fn later(mut self, seconds: u64) -> Self {
        self.time.0 += seconds as i64 * 1_000;
        self
    }

    pub(crate) fn named(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    pub(crate) fn with_revenue(self, currency: &'static str, amount_micros: i64) -> Self {
        Self {
            amount: Some((currency, amount_micros)),
            ..self
        }
    }

    /// Marks the hit as sent by a ring below feature level 5.
    pub(crate) fn with_older_ring(self) -> Self {
        Self { flags: 0, ..self }
    }

    pub(crate) fn with(self, key: &'static str, value: &'static str) -> Self {
        Self {
            property: Some((key, value)),
            ..self
        }
    }

    pub(crate) fn engaged(self, scroll_depth: u8, engaged_ms: u32) -> Self {
        Self {
            name: "engagement",
            scroll_depth: Some(scroll_depth),
            engaged_ms,
            ..self
        }
    }

    pub(crate) fn with_lasting_id(mut self) -> Self {
        self.flags |= EventFlags::EXTRAS | EventFlags::LASTING_VISITOR;
        self
    }

    pub(crate) fn with_order_records(mut self) -> Self {
        self.flags |= EventFlags::EXTRAS
            | EventFlags::ORDER_RECORDS
            | EventFlags::KEYED_ORDERS
            | EventFlags::GUESSED_IDS
            | EventFlags::LISTED_ORDERS;
        self
    }

    pub(crate) const fn with_many_values(mut self) -> Self {
        self.flags |= EventFlags::MANY_VALUES;
        self
    }

    /// Marks the hit as one whose visitor id stands for its user.
    pub(crate) fn following_user(mut self) -> Self {
        self.flags |= EventFlags::FOLLOWS_USER;
        self
    }

    pub(crate) fn passive(mut self) -> Self {
        self.flags |= EventFlags::NOT_INTERACTIVE;
        self
    }

    pub(crate) const fn remote(mut self) -> Self {
        self.flags |= Presence::Remote.flags();
        self
    }

    pub(crate) fn without_browser(self) -> Self {
        Self {
            client: ClientInfo::default(),
            ..self
        }
    }

    pub(crate) fn imported(mut self) -> Self {
        self.flags |= EventFlags::FROM_EVENT_FILE;
        self
    }

    pub(crate) fn by_user(mut self, user: &'static str) -> Self {
        self.flags |= EventFlags::EXTRAS;
        self.user = Some(user);
        self
    }

    /// Marks the hit's user as named without a key.
    pub(crate) const fn unverified(mut self) -> Self {
        self.flags |= EventFlags::UNVERIFIED_USER;
        self
    }

    /// Sets the extras from their stored form.
    pub(crate) fn with_extras(mut self, extras: Value) -> Self {
        self.flags |= EventFlags::EXTRAS;
        self.extras = serde_json::from_value(extras).unwrap();
        self
    }

    /// Makes the hit a sale without an order id, under an event id that its sender chose.
    pub(crate) fn with_guessable_id(mut self, id: u64, is_keyed: bool) -> Self {
        self.flags |= if is_keyed {
            EventFlags::KEYED_ID
        } else {
            EventFlags::KEYLESS_ID
        };
        self.extras.has_guessable_id = true;
        self.id = Some(id << 32);
        self
    }

    fn event(&self, id: u64) -> Event {
        Event {
            id: EventId(u128::from(self.id.unwrap_or(id)) + 1),
            visitor: VisitorId(self.visitor + 1_000),
            visitor_previous: None,
            extras: self.extras.encode(),
            user_id: self.user.map(Text::from_static),
            name: Text::from_static(self.name),
            time: Some(self.time),
            page: Text::from(self.page.as_str()),
            hostname: Text::from_static("example.com"),
            client: Arc::new(self.client.clone()),
            geo: Arc::new(Geo {
                country: Text::from_static(self.country),
                ..Geo::default()
            }),
            acquisition: Arc::new(Acquisition {
                source: Text::from_static(self.source),
                ..Acquisition::default()
            }),
            properties: self
                .property
                .iter()
                .map(|(key, value)| (Text::from_static(key), Text::from_static(value)))
                .collect(),
            revenue: self.amount.map(|(currency, amount_micros)| Revenue {
                amount_micros,
                currency: CurrencyCode::parse(currency.as_bytes()).unwrap(),
            }),
            scroll_depth: self.scroll_depth,
            engaged_ms: self.engaged_ms,
            flags: EventFlags(self.flags),
            dropped: None,
        }
    }
}

impl TestSite {
    /// Creates a site with the goals `Sign up` (an event) and `Docs` (a page pattern), and the property `plan`.
    pub(crate) fn new(timezone: &str) -> Self {
        let mut site = Self {
            state: SiteState::new(SiteId(7)),
            rows: MemoryRows::default(),
            index: 0,
            is_fresh: true,
            info: SiteInfo {
                currency: None,
                id: SiteId(7),
                tenant: Tenant::Site(SiteId(7)),
                domain: "example.com".to_owned(),
                timezone: timezone.to_owned(),
                generation: Generation(0),
                switches: 0,
            },
            reports: engine(1 << 30),
            settings: SiteSettings::default(),
            now: UnixMillis(0),
        };
        let goals = [
            (
                "Sign up",
                Condition::EventName(Bytes::from_static(b"signup")),
            ),
            (
                "Docs",
                Condition::PagePattern(Bytes::from_static(b"/docs/**")),
            ),
        ];
        let goals = goals
            .into_iter()
            .zip(10..)
            .map(|((name, condition), id)| Goal {
                id,
                name: Bytes::from_static(name.as_bytes()),
                since_ms: millis("2020-01-01T00:00:00Z").0,
                condition: Some(condition),
            });
        site.settings = SiteSettings {
            revision: 1,
            timezone: Bytes::copy_from_slice(timezone.as_bytes()),
            transitions: transitions(timezone),
            visit_timeout_minutes: 30,
            goals: goals.collect(),
            property_keys: vec![Bytes::from_static(b"plan")],
            sketch_key: 99,
            keeps_property_slots: true,
            keeps_source: false,
        };
        site.apply_settings();
        site
    }

    /// Adds a goal for an event at the current time.
    pub(crate) fn add_goal(&mut self, name: &'static str, event: &'static str) {
        self.settings.goals.push(Goal {
            id: 10 + self.settings.goals.len() as u64,
            name: Bytes::from_static(name.as_bytes()),
            since_ms: self.now.0,
            condition: Some(Condition::EventName(Bytes::from_static(event.as_bytes()))),
        });
        self.settings.revision += 1;
        self.apply_settings();
    }

    /// Sets the declared property keys.
    pub(crate) fn declare(&mut self, keys: &[&str]) {
        let keys = keys
            .iter()
            .map(|key| Bytes::copy_from_slice(key.as_bytes()));
        self.settings.property_keys = keys.collect();
        self.settings.revision += 1;
        self.apply_settings();
    }

    fn apply_settings(&mut self) {
        let command = SiteCommand {
            site: 7,
            change: Some(Change::Settings(self.settings.clone())),
        };
        self.index += 1;
        let leader_time = UnixMillis(0);
        self.state
            .apply_command(LogIndex(self.index), leader_time, &command, &self.rows)
            .unwrap();
    }

    /// Applies a command at the current time.
    pub(crate) fn command(&mut self, change: Change) {
        let command = SiteCommand {
            site: 7,
            change: Some(change),
        };
        self.index += 1;
        self.state
            .apply_command(LogIndex(self.index), self.now, &command, &self.rows)
            .unwrap();
    }

    /// Writes a checkpoint and loads the state from it.
    pub(crate) fn restart(&mut self) {
        self.checkpoint();
        self.state = SiteState::load(SiteId(7), &self.rows).unwrap();
    }

    pub(crate) fn state_hash(&self) -> [u8; 32] {
        self.state.state_hash(&self.rows).unwrap()
    }

    /// Skips the next event id, so that later hits get the ids that they have in a site with one more event.
    pub(crate) const fn skip_event(&mut self) {
        self.index += 1;
    }

    /// Applies the hits in time order, each at its own time.
    pub(crate) fn send(&mut self, hits: &[Hit]) {
        let mut hits: Vec<&Hit> = hits.iter().collect();
        hits.sort_by_key(|hit| hit.time);
        for hit in hits {
            self.apply(&[hit.event(self.index + 1)], hit.time);
            self.now = self.now.max(hit.time);
        }
    }

    fn apply(&mut self, events: &[Event], time: UnixMillis) {
        self.index += 1;
        let mut writer = BatchWriter::new();
        writer.add(SiteId(7), events, None);
        let batch = writer.finish();
        self.state
            .apply_events(
                LogIndex(self.index),
                time,
                &batch,
                &batch.sites[0],
                &self.rows,
            )
            .unwrap();
        // A node does this before it takes a view.
        self.state.merge_late_orders(&self.rows).unwrap();
    }

    /// Stores and returns the summaries of the days before an instant.
    pub(crate) fn summarize(&mut self, before: &str) -> Vec<Summary> {
        let (summaries, is_complete) = self.summarize_within_limits(before);
        assert!(is_complete);
        summaries
    }

    /// Like [`Self::summarize`], and returns whether no summary is missing.
    pub(crate) fn summarize_within_limits(&mut self, before: &str) -> (Vec<Summary>, bool) {
        self.checkpoint();
        let replica = ReplicaView {
            source: &self.state.view(),
            rows: &self.rows,
            position: self.position(),
        };
        let (summaries, is_complete) = self
            .reports
            .summarize(&self.info, replica, millis(before), &|| false)
            .unwrap();
        self.store(&summaries);
        (summaries, is_complete)
    }

    pub(crate) fn store(&mut self, summaries: &[Summary]) {
        for summary in summaries {
            self.apply(&[summary.to_event()], self.now);
        }
    }

    /// Returns the number of rows with summaries.
    pub(crate) fn summary_rows(&self) -> usize {
        self.rows
            .rows
            .keys()
            .filter(|row| matches!(row, SiteRow::Summaries(_)))
            .count()
    }

    /// Writes rollups for all hours that are no longer hot and for all completed days and months, and joins those days.
    pub(crate) fn checkpoint_and_roll_up(&mut self) {
        let writes = self.state.checkpoint(&self.rows).unwrap();
        self.rows.write(writes);
        loop {
            let view = self.state.view();
            let mut writes = roll_up(
                &self.rows,
                view.zone(),
                view.hot_from(),
                view.settings().sketch_key,
                10,
            )
            .unwrap();
            let header = SiteHeader::load(&self.rows).unwrap().unwrap();
            writes.extend(
                join_days(
                    &self.rows,
                    &header,
                    JoinLimits {
                        day_events_min: 0,
                        block_events: 100,
                        with_supplements: true,
                    },
                )
                .unwrap(),
            );
            if writes.is_empty() {
                return;
            }
            self.rows.write(writes);
        }
    }

    /// Writes rollups for the hours that are no longer hot, but not for days or months.
    pub(crate) fn checkpoint(&mut self) {
        let writes = self.state.checkpoint(&self.rows).unwrap();
        self.rows.write(writes);
    }

    /// Builds the link index or checks it, and makes queries look up their users with this much memory.
    pub(crate) fn use_link_index(&mut self, query_bytes_max: usize) {
        self.rows
            .write(build_link_index(&self.rows, 0, usize::MAX).unwrap());
        assert_eq!(check_link_index(&self.rows).unwrap(), []);
        self.reports = engine(query_bytes_max);
        self.reports.links_bytes_max = 0;
    }

    /// Expires the days before an instant, at the current time.
    pub(crate) fn expire(&mut self, before: &str) {
        self.expire_with(before, false);
    }

    /// Like [`Self::expire`], and returns the commands. A ring keeps the totals of sales from feature level 9.
    pub(crate) fn expire_with(&mut self, before: &str, keeps_sales: bool) -> Vec<Change> {
        let mut commands = Vec::new();
        loop {
            let view = self.state.view();
            let next = view.next_expiry(millis(before), &[1; 32], &self.rows);
            let Some(mut expiry) = next.unwrap() else {
                return commands;
            };
            let mut next = Vec::new();
            if keeps_sales {
                view.add_sales_totals(&mut expiry, &self.rows).unwrap();
                next = view.order_id_commands(&expiry, &self.rows).unwrap();
            }
            for command in next.into_iter().chain([expiry]).map(Change::Expiry) {
                commands.push(command.clone());
                self.command(command);
            }
            self.checkpoint();
        }
    }

    /// Replaces each hourly rollup with the marker that an older version left for a discarded rollup. Returns their
    /// number.
    pub(crate) fn discard_rollups(&mut self) -> usize {
        let rows = self.rows.rows.iter_mut();
        let rollups = rows.filter(|(row, _)| matches!(row, SiteRow::HourRollup(_)));
        let discarded = rollups.map(|(_, page)| {
            let mut hash = DefaultHasher::new();
            page.hash(&mut hash);
            let hash = hash.finish().to_le_bytes();
            let length = (page.len() as u64).to_le_bytes();
            *page = [&[0xff][..], &length, &hash, &hash].concat().into();
        });
        discarded.count()
    }

    /// Returns how many times the visits of a stored hour were read.
    pub(crate) fn hours_read(&self) -> usize {
        self.rows.hours_read.load(Ordering::Relaxed)
    }

    /// Returns the number of stored hours that were read by range since the last call.
    pub(crate) fn take_hours_scanned(&self) -> usize {
        self.rows.hours_scanned.swap(0, Ordering::Relaxed)
    }

    /// Like [`Self::take_hours_scanned`], for the rows of users.
    pub(crate) fn take_users_scanned(&self) -> usize {
        self.rows.users_scanned.swap(0, Ordering::Relaxed)
    }

    /// Like [`Self::take_hours_scanned`], for the directories of joined days.
    pub(crate) fn take_days_read(&self) -> usize {
        self.rows.days_read.swap(0, Ordering::Relaxed)
    }

    /// Makes the rows of the link index unreadable, except for the one that marks it as complete.
    pub(crate) fn damage_link_index(&mut self) {
        for (row, bytes) in &mut self.rows.rows {
            if matches!(row, SiteRow::LinkIndex(_, 1..)) {
                *bytes = Bytes::from_static(&[1, 0xff]);
            }
        }
    }

    /// Removes the day rollups with some codes.
    pub(crate) fn remove_day_rows(&mut self, codes: std::ops::RangeFrom<u32>) {
        self.rows
            .rows
            .retain(|row, _| !matches!(row, SiteRow::DayRollup(_, code) if codes.contains(code)));
    }

    pub(crate) fn at(&mut self, now: &str) -> &mut Self {
        self.now = millis(now);
        self
    }

    fn position(&self) -> ReplicaPosition {
        let view = self.state.view();
        ReplicaPosition {
            index: view.index(),
            leader_time: view.leader_time(),
            is_fresh: self.is_fresh,
        }
    }

    pub(crate) fn try_query(&self, report_query: &Value) -> Result<Value, QueryError> {
        self.try_query_cancellable(report_query, &|| false)
    }

    pub(crate) fn try_query_cancellable(
        &self,
        report_query: &Value,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<Value, QueryError> {
        let request = parse_query(report_query.to_string().as_bytes())?;
        let view = self.state.view();
        let response = self.reports.query(
            &request,
            &self.info,
            ReplicaView {
                source: &view,
                rows: &self.rows,
                position: self.position(),
            },
            self.now,
            is_cancelled,
        )?;
        Ok(serde_json::to_value(response).unwrap())
    }

    pub(crate) fn try_analysis(
        &self,
        kind: AnalysisKind,
        mut body: Value,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<Value, QueryError> {
        body["site_id"] = "example.com".into();
        if body["date_range"].is_null() {
            body["date_range"] = serde_json::json!(["2026-03-01", "2026-03-31"]);
        }
        let request = parse_analysis(kind, body.to_string().as_bytes())?;
        let replica = ReplicaView {
            source: &self.state.view(),
            rows: &self.rows,
            position: self.position(),
        };
        let response =
            self.reports
                .analyze(&request, &self.info, replica, self.now, is_cancelled)?;
        Ok(serde_json::to_value(response).unwrap())
    }

    pub(crate) fn links_for_export(&self) -> Result<Option<ringtail_scan::UserLinks>, QueryError> {
        self.reports
            .links_for_export(&self.state.view(), &self.rows)
    }

    /// Runs an analysis, by default for March 2026.
    pub(crate) fn analysis(&self, kind: AnalysisKind, body: Value) -> Value {
        self.try_analysis(kind, body, &|| false).unwrap()
    }

    pub(crate) fn query(&self, report_query: Value) -> Value {
        self.try_query(&report_query)
            .unwrap_or_else(|error| panic!("{report_query} was rejected: {error}"))
    }

    /// Returns the result rows, one per line, as `dimensions: metrics`.
    pub(crate) fn table(&self, report_query: Value) -> String {
        rows(&self.query(report_query))
    }

    /// Returns the error message of a rejected query.
    pub(crate) fn rejection(&self, report_query: Value) -> String {
        match self.try_query(&report_query) {
            Ok(response) => panic!("{report_query} unexpectedly succeeded: {response}"),
            Err(error) => {
                assert_eq!(error.kind().http_status(), 400, "{error}");
                error.to_string()
            }
        }
    }

    pub(crate) fn current_visitors(&self) -> u64 {
        realtime_visitors(&self.state.view(), &self.rows, self.now).unwrap()
    }
}

/// Returns an engine with empty caches and a budget for queries.
pub(crate) fn engine(query_bytes_max: usize) -> ReportEngine {
    ReportEngine::new(ReportMemory {
        query_bytes_max,
        cache_bytes_max: 4 << 20,
    })
}

pub(crate) fn rows(response: &Value) -> String {
    let cells = |list: &Value| {
        let cells = list.as_array().unwrap().iter();
        let texts = cells.map(|cell| {
            cell.as_str()
                .map_or_else(|| cell.to_string(), str::to_owned)
        });
        texts.collect::<Vec<String>>()
    };
    let mut lines = String::new();
    for row in response["results"].as_array().unwrap() {
        let dimensions = cells(&row["dimensions"]).join(" | ");
        let metrics = cells(&row["metrics"]).join(" ");
        lines += &format!("{dimensions}: {metrics}");
        if let Some(comparison) = row.get("comparison") {
            let before = cells(&comparison["metrics"]).join(" ");
            let change = cells(&comparison["change"]).join(" ");
            lines += &format!(" (was {before}, change {change})");
        }
        lines += "\n";
    }
    lines
}

pub(crate) fn millis(time: &str) -> UnixMillis {
    UnixMillis(time.parse::<Timestamp>().unwrap().as_millisecond())
}

/// Returns a few years of the zone's transitions, in the format of a settings command.
fn transitions(timezone: &str) -> Vec<ZoneTransition> {
    let zone = TimeZone::get(timezone).unwrap();
    let first = Timestamp::from_second(1_577_836_800).unwrap();
    let mut transitions = vec![ZoneTransition {
        from_ms: first.as_millisecond() - HOUR_MS,
        offset_seconds: zone.to_offset(first).seconds(),
    }];
    for transition in zone.following(first).take(40) {
        transitions.push(ZoneTransition {
            from_ms: transition.timestamp().as_millisecond(),
            offset_seconds: transition.offset().seconds(),
        });
    }
    transitions
}

/// An in-memory row store.
#[derive(Default)]
struct MemoryRows {
    rows: BTreeMap<SiteRow, Bytes>,
    hours_read: AtomicUsize,
    days_read: AtomicUsize,
    hours_scanned: AtomicUsize,
    users_scanned: AtomicUsize,
}

impl MemoryRows {
    fn write(&mut self, writes: Vec<RowWrite>) {
        for write in writes {
            match write.value {
                Some(value) => self.rows.insert(write.row, value),
                None => self.rows.remove(&write.row),
            };
        }
    }
}

impl RowReader for MemoryRows {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        if matches!(row, SiteRow::Rows(_)) {
            self.hours_read.fetch_add(1, Ordering::Relaxed);
        }
        self.days_read.fetch_add(
            matches!(row, SiteRow::DayRollup(_, 65_536)).into(),
            Ordering::Relaxed,
        );
        Ok(self.rows.get(&row).cloned())
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        RowReader::range(&self.rows, from, to, &mut |row, bytes| {
            self.hours_scanned
                .fetch_add(matches!(row, SiteRow::Rows(_)).into(), Ordering::Relaxed);
            self.users_scanned
                .fetch_add(matches!(row, SiteRow::Person(_)).into(), Ordering::Relaxed);
            visit(row, bytes)
        })
    }
}

/// Returns a query for March 2026.
pub(crate) fn in_march(metrics: &[&str], dimensions: &[&str], filters: Value) -> Value {
    serde_json::json!({"site_id": "example.com", "date_range": ["2026-03-01", "2026-03-31"],
        "metrics": metrics, "dimensions": dimensions, "filters": filters})
}

/// Returns a site for each order in which three events can arrive.
pub(crate) fn in_every_order(hits: [Hit; 3]) -> [TestSite; 6] {
    [
        [0, 1, 2],
        [0, 2, 1],
        [1, 0, 2],
        [1, 2, 0],
        [2, 0, 1],
        [2, 1, 0],
    ]
    .map(|order| {
        let mut site = TestSite::new("UTC");
        for position in order {
            site.send(&hits[position..=position]);
            site.restart();
        }
        site
    })
}
