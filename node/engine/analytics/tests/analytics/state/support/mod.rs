//! Test helpers for applying hits to a site and printing its reports as tables.

pub mod reference;
pub mod traffic;

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_analytics::{
    CellTable, CompiledRules, Dimension, GenerationState, HitSelection, HourRollup, RuleSet,
    SiteHeader, SiteState,
    block::{JoinLimits, join_days},
    fold_dimension, fold_row, roll_up,
};
use ringtail_proto::{
    Acquisition, ClientInfo, CurrencyCode, DropReason, Event, EventExtras, EventFlags, EventId,
    Geo, HourStart, LogIndex, Revenue, RowWrite, SiteGeneration, SiteId, SiteRow, Text, UnixMillis,
    Verdict, VisitorId,
    stored::{
        BatchWriter, ImportMark, SiteCommand, SiteSettings, partition_entry::Body, site_command,
    },
};

pub const MINUTE: i64 = 60_000;
pub const HOUR: i64 = 60 * MINUTE;
/// 2026-03-02 00:00 UTC, a Monday.
pub const MONDAY: i64 = 1_772_409_600_000;

/// A test event.
#[derive(Clone, Debug)]
pub struct Hit {
    pub id: u128,
    pub visitor: u64,
    pub previous: u64,
    pub time: i64,
    pub name: String,
    pub page: String,
    pub source: String,
    pub country: String,
    pub browser: String,
    pub is_interactive: bool,
    pub names_line: bool,
    pub scroll: Option<u8>,
    pub engaged_ms: u32,
    pub properties: Vec<(String, String)>,
    pub revenue: Option<(i64, &'static str)>,
    pub user_agent: String,
    pub user_id: Option<String>,
    pub medium: String,
    pub channel: String,
    pub referrer: String,
    pub dropped: Option<DropReason>,
    /// Whether the event is sent as by a ring below feature level 5.
    pub is_before_event_lists: bool,
    /// Whether the event is sent as by a ring at feature level 7.
    pub uses_extras: bool,
    /// Further [`EventFlags`].
    pub flags: u32,
    pub extras: EventExtras,
}

/// Creates a page view. Its id derives from its content, so equal hits are the same event.
pub fn view(visitor: u64, time: i64, page: &str) -> Hit {
    let mut hit = Hit {
        id: 0,
        visitor,
        previous: 0,
        time,
        name: "pageview".to_owned(),
        page: page.to_owned(),
        source: String::new(),
        country: "DE".to_owned(),
        browser: "Firefox".to_owned(),
        is_interactive: true,
        names_line: false,
        scroll: None,
        engaged_ms: 0,
        properties: Vec::new(),
        revenue: None,
        user_agent: "Mozilla/5.0".to_owned(),
        user_id: None,
        medium: String::new(),
        channel: String::new(),
        referrer: String::new(),
        dropped: None,
        is_before_event_lists: false,
        uses_extras: false,
        flags: 0,
        extras: EventExtras::default(),
    };
    hit.id = (u128::from(visitor) << 64) ^ (time as u128) ^ ((page.len() as u128) << 56);
    hit
}

pub fn custom(visitor: u64, time: i64, name: &str) -> Hit {
    let mut hit = view(visitor, time, "/");
    hit.name = name.to_owned();
    hit.id ^= 1 << 120;
    hit
}

pub fn engagement(visitor: u64, time: i64, page: &str, engaged_ms: u32, scroll: u8) -> Hit {
    let mut hit = view(visitor, time, page);
    hit.name = "engagement".to_owned();
    hit.engaged_ms = engaged_ms;
    hit.scroll = Some(scroll);
    hit.id ^= 1 << 121;
    hit
}

impl Hit {
    pub fn via(mut self, source: &str) -> Self {
        self.source = source.to_owned();
        self
    }

    pub fn with_user_agent(mut self, user_agent: &str) -> Self {
        self.user_agent = user_agent.to_owned();
        self
    }

    pub fn before_event_lists(mut self) -> Self {
        self.is_before_event_lists = true;
        self
    }

    /// Returns the start time. An engagement event starts its engaged time before it is reported.
    pub fn begins_ms(&self) -> i64 {
        if self.name == "engagement" && !self.is_before_event_lists {
            self.time - i64::from(self.engaged_ms)
        } else {
            self.time
        }
    }

    pub fn with_user_id(mut self, user_id: &str) -> Self {
        self.user_id = Some(user_id.to_owned());
        self
    }

    pub fn dropped(mut self, reason: DropReason) -> Self {
        self.dropped = Some(reason);
        self
    }

    pub fn with_previous_visitor(mut self, previous: u64) -> Self {
        self.previous = previous;
        self
    }

    pub fn with_revenue(mut self, amount_micros: i64, currency: &'static str) -> Self {
        self.revenue = Some((amount_micros, currency));
        self
    }

    pub fn with_property(mut self, key: &str, value: &str) -> Self {
        self.properties.push((key.to_owned(), value.to_owned()));
        self
    }

    pub fn event(&self) -> Event {
        let text = |text: &str| Text::from(text);
        Event {
            id: EventId(self.id),
            visitor: VisitorId(self.visitor),
            visitor_previous: (self.previous != 0).then_some(VisitorId(self.previous)),
            user_id: self.user_id.as_deref().map(Text::from),
            name: text(&self.name),
            time: Some(UnixMillis(self.time)),
            page: text(&self.page),
            hostname: text("example.org"),
            client: Arc::new(ClientInfo {
                browser: text(&self.browser),
                browser_version: text("130.0"),
                os: text("Linux"),
                device: text("Desktop"),
                raw_user_agent: text(&self.user_agent),
                ..ClientInfo::default()
            }),
            geo: Arc::new(Geo {
                country: text(&self.country),
                ..Geo::default()
            }),
            acquisition: Arc::new(Acquisition {
                source: text(&self.source),
                utm_medium: text(&self.medium),
                channel: text(&self.channel),
                referrer: text(&self.referrer),
                ..Acquisition::default()
            }),
            properties: self
                .properties
                .iter()
                .map(|(key, value)| (text(key), text(value)))
                .collect(),
            revenue: self.revenue.map(|(amount_micros, currency)| Revenue {
                amount_micros,
                currency: CurrencyCode::parse(currency.as_bytes()).unwrap(),
            }),
            extras: self.extras.encode(),
            scroll_depth: self.scroll,
            engaged_ms: self.engaged_ms,
            flags: EventFlags(
                self.flags
                    | u32::from(!self.is_interactive)
                    | (u32::from(self.names_line) * EventFlags::NAMES_LINE)
                    | (u32::from(!self.is_before_event_lists) * EventFlags::EVENT_LISTS)
                    | (u32::from(self.uses_extras) * EventFlags::EXTRAS),
            ),
            dropped: self.dropped,
        }
    }
}

/// A site and its store on one replica.
#[derive(Clone)]
pub struct TestSite {
    pub generation: GenerationState,
    pub rules: Option<Arc<CompiledRules>>,
    pub rows: BTreeMap<SiteRow, Bytes>,
    pub written_bytes: usize,
    pub index: u64,
    pub leader_time: i64,
    /// The applied entries.
    pub log: Vec<LoggedEntry>,
}

/// An entry of the site's log.
#[derive(Clone)]
pub struct LoggedEntry {
    pub index: LogIndex,
    pub leader_time: UnixMillis,
    pub body: Body,
    /// The verdict code of each event.
    pub codes: Vec<u8>,
}

pub const SITE: SiteId = SiteId(7);

impl Default for TestSite {
    fn default() -> Self {
        Self::new()
    }
}

impl TestSite {
    pub fn new() -> Self {
        Self::with_rules(None)
    }

    pub fn with_rule_set(rules: &RuleSet) -> Self {
        rules.check().unwrap();
        Self::with_rules(Some(Arc::new(CompiledRules::new(rules).unwrap())))
    }

    pub fn state(&self) -> &SiteState {
        self.generation.state()
    }

    fn with_rules(rules: Option<Arc<CompiledRules>>) -> Self {
        Self {
            generation: GenerationState::new(SiteGeneration::first(SITE), rules.clone()),
            rules,
            rows: BTreeMap::new(),
            written_bytes: 0,
            index: 0,
            leader_time: MONDAY,
            log: Vec::new(),
        }
    }

    pub fn with_settings(settings: SiteSettings) -> Self {
        let mut site = Self::new();
        site.settings(settings);
        site
    }

    pub fn settings(&mut self, settings: SiteSettings) {
        self.command(site_command::Change::Settings(settings));
    }

    pub fn command(&mut self, change: site_command::Change) {
        let command = SiteCommand {
            site: SITE.0,
            change: Some(change),
        };
        self.apply_body(self.leader_time, Body::Site(command));
    }

    /// Applies the next entry, which has events or a command of the site.
    pub fn apply_body(&mut self, leader_time: i64, body: Body) -> Vec<Verdict> {
        self.index += 1;
        self.leader_time = self.leader_time.max(leader_time);
        let (index, leader_time) = (LogIndex(self.index), UnixMillis(self.leader_time));
        let (generation, rows) = (&mut self.generation, &self.rows);
        let verdicts = match &body {
            Body::Events(batch) => {
                generation.apply_events(index, leader_time, batch, &batch.sites[0], rows)
            }
            Body::Site(command) => generation
                .apply_command(index, leader_time, command, rows)
                .map(|()| Vec::new()),
            other => panic!("{other:?} has no site data"),
        };
        let verdicts = verdicts.unwrap();
        self.log.push(LoggedEntry {
            index,
            leader_time,
            body,
            codes: verdicts.iter().map(|verdict| verdict.code()).collect(),
        });
        verdicts
    }

    /// Applies one entry with the given leader timestamp.
    pub fn apply_at(&mut self, leader_time: i64, hits: &[Hit]) -> Vec<Verdict> {
        self.apply_marked(leader_time, hits, None)
    }

    /// Applies one entry whose leader timestamp is the time of its latest hit.
    pub fn apply(&mut self, hits: &[Hit]) -> Vec<Verdict> {
        let latest = hits
            .iter()
            .map(|hit| hit.time)
            .max()
            .unwrap_or(self.leader_time);
        self.apply_at(latest.max(self.leader_time), hits)
    }

    pub fn apply_marked(
        &mut self,
        leader_time: i64,
        hits: &[Hit],
        mark: Option<ImportMark>,
    ) -> Vec<Verdict> {
        let events: Vec<Event> = hits.iter().map(Hit::event).collect();
        let mut writer = BatchWriter::new();
        writer.add(SITE, &events, mark);
        self.apply_body(leader_time, Body::Events(writer.finish()))
    }

    pub fn checkpoint(&mut self) {
        let writes = self.generation.checkpoint(&self.rows).unwrap();
        self.write(writes);
    }

    pub fn checkpoint_and_unload(&mut self) {
        let writes = self.generation.checkpoint_and_unload(&self.rows).unwrap();
        self.write(writes);
    }

    pub fn load_hot_state(&mut self) {
        self.generation.load_hot_state(&self.rows).unwrap();
    }

    pub fn write(&mut self, writes: Vec<RowWrite>) {
        for write in writes {
            self.written_bytes += write.value.as_ref().map_or(0, Bytes::len);
            match write.value {
                Some(value) => self.rows.insert(write.row, value),
                None => self.rows.remove(&write.row),
            };
        }
    }

    /// Writes the rollups that are due, and joins every finished day into blocks of about this many events.
    pub fn join_days(&mut self, block_events: usize) {
        self.join_days_within(JoinLimits {
            day_events_min: 0,
            block_events,
            with_supplements: true,
        });
    }

    /// Like [`Self::join_days`], for a ring at feature level 13.
    pub fn join_days_without_supplements(&mut self, block_events: usize) {
        self.join_days_within(JoinLimits {
            day_events_min: 0,
            block_events,
            with_supplements: false,
        });
    }

    fn join_days_within(&mut self, limits: JoinLimits) {
        let Some(header) = SiteHeader::load(&self.rows).unwrap() else {
            return;
        };
        let hot_from = header.hot_from.unwrap_or(HourStart(i64::MIN));
        self.write(
            roll_up(
                &self.rows,
                &header.zone,
                hot_from,
                header.sketch_key,
                usize::MAX,
            )
            .unwrap(),
        );
        loop {
            let writes = join_days(&self.rows, &header, limits).unwrap();
            if writes.is_empty() {
                return;
            }
            self.write(writes);
        }
    }

    /// Returns the rows of the joined days.
    pub fn joined_rows(&self) -> Vec<(SiteRow, Bytes)> {
        let rows = self.rows.clone().into_iter();
        rows.filter(
            |(row, _)| matches!(row, SiteRow::DayRollup(_, code) if *code > u16::MAX.into()),
        )
        .collect()
    }

    /// Discards the in-memory state and reloads the last checkpoint from the store.
    pub fn restart(&mut self) {
        self.generation =
            GenerationState::load(SiteGeneration::first(SITE), self.rules.clone(), &self.rows)
                .unwrap();
    }

    /// Returns both kinds of hash. This also checks that a scrub would leave the stored rollups unchanged.
    pub fn hash(&self) -> String {
        assert_eq!(self.rollup_corrections(), []);
        let state = self.generation.state_hash(&self.rows).unwrap();
        let content = self.generation.content_hashes(&self.rows).unwrap();
        let bytes = state.iter().chain(&content.exact);
        bytes.map(|byte| format!("{byte:02x}")).collect()
    }

    pub fn rollup_corrections(&self) -> Vec<RowWrite> {
        let (mut all, mut from) = (Vec::new(), HourStart(i64::MIN));
        let Some(header) = SiteHeader::load(&self.rows).unwrap() else {
            return all;
        };
        let check = |from| ringtail_analytics::check_rollups(&self.rows, &header, from).unwrap();
        while let Some((corrections, next)) = check(from) {
            all.extend(corrections);
            from = next;
        }
        all
    }

    /// Returns the cells of an hour from memory or the store.
    pub fn hour(&self, hour: HourStart, dimension: Dimension) -> Option<CellTable> {
        let view = self.state().view();
        if hour >= view.hot_from() {
            let rows = view.hour_rows(hour, HitSelection::Of(dimension));
            let key = view.settings().sketch_key;
            return Some(fold_dimension(rows.iter(), &rows, dimension, key));
        }
        let rollup = self.rows.get(&SiteRow::HourRollup(hour))?;
        if HourRollup::covers(rollup, dimension) {
            return HourRollup::decode_dimension(rollup, dimension).unwrap();
        }
        let rows = self.rows.get(&SiteRow::Rows(hour))?;
        Some(fold_row(rows, dimension, view.settings().sketch_key).unwrap())
    }

    /// Returns every hour with data, in order.
    pub fn hours(&self) -> Vec<HourStart> {
        let view = self.state().view();
        let stored = self.rows.keys().filter_map(|row| match row {
            SiteRow::HourRollup(hour) => Some(*hour),
            _ => None,
        });
        let mut hours: Vec<HourStart> = stored.chain(view.hot_hours()).collect();
        hours.sort_unstable();
        hours.dedup();
        hours
    }

    /// Formats all cells of a dimension as `hour value | numbers` lines, with hours counted from Monday.
    pub fn table(&self, dimension: Dimension) -> String {
        let mut lines = Vec::new();
        for hour in self.hours() {
            let Some(table) = self.hour(hour, dimension) else {
                continue;
            };
            for (value, cell) in table.cells() {
                let line = CellLine {
                    events: cell.events,
                    pageviews: cell.pageviews,
                    visitors: cell.visitors.estimate(),
                    visits: cell.visits,
                    entrances: cell.entrances,
                    bounces: cell.bounces,
                    duration_ms: cell.duration_ms,
                    visit_pageviews: cell.visit_pageviews,
                    engaged_visits: cell.engaged_visits,
                    scroll_sum: cell.scroll_sum,
                    scroll_count: cell.scroll_count,
                    engaged_ms: cell.engaged_ms,
                    revenue: cell
                        .revenue
                        .iter()
                        .map(|sum| (sum.currency.to_string(), sum.amount_micros))
                        .collect(),
                };
                lines.extend(line.print(hour.0, value));
            }
        }
        lines.sort();
        lines.join("\n")
    }

    /// Sums one number over all hours of the site.
    pub fn total(&self, number: impl Fn(&ringtail_analytics::Cell) -> u64) -> u64 {
        self.hours()
            .into_iter()
            .filter_map(|hour| self.hour(hour, Dimension::Total))
            .map(|table| number(&table.sum()))
            .sum()
    }
}

/// The numbers of a cell, formatted identically for the implementation and the reference.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CellLine {
    pub events: u64,
    pub pageviews: u64,
    pub visitors: u64,
    pub visits: u64,
    pub entrances: u64,
    pub bounces: u64,
    pub duration_ms: u64,
    pub visit_pageviews: u64,
    pub engaged_visits: u64,
    pub scroll_sum: u64,
    pub scroll_count: u64,
    pub engaged_ms: u64,
    pub revenue: BTreeMap<String, i128>,
}

impl CellLine {
    /// Formats the cell, or returns `None` if it is empty.
    pub fn print(&self, hour: i64, value: &str) -> Option<String> {
        if *self == Self::default() {
            return None;
        }
        let since = (hour - MONDAY) as f64 / HOUR as f64;
        let Self {
            events,
            pageviews,
            visitors,
            visits,
            entrances,
            bounces,
            duration_ms,
            visit_pageviews,
            engaged_visits,
            scroll_sum,
            scroll_count,
            engaged_ms,
            revenue,
        } = self;
        Some(format!(
            "{since:08.2} {value:?} | ev {events} pv {pageviews} vrs {visitors} vis {visits} | ent {entrances} \
             bnc {bounces} dur {duration_ms} vpv {visit_pageviews} eng {engaged_visits} | scr {scroll_sum}/{scroll_count} \
             ms {engaged_ms} | {revenue:?}"
        ))
    }
}

/// Like [`settings`], but sales keep the source of the previous visit.
pub fn keeping_sources(timeout_minutes: u32) -> SiteSettings {
    SiteSettings {
        keeps_source: true,
        ..settings(timeout_minutes)
    }
}

/// Returns settings at revision 1 with UTC, two goals and a property.
pub fn settings(timeout_minutes: u32) -> SiteSettings {
    use ringtail_proto::stored::{Goal, goal::Condition};
    SiteSettings {
        revision: 1,
        timezone: Bytes::from_static(b"UTC"),
        transitions: Vec::new(),
        visit_timeout_minutes: timeout_minutes,
        goals: vec![
            Goal {
                id: 1,
                name: Bytes::from_static(b"Sign up"),
                since_ms: 0,
                condition: Some(Condition::EventName(Bytes::from_static(b"signup"))),
            },
            Goal {
                id: 2,
                name: Bytes::from_static(b"Docs"),
                since_ms: 0,
                condition: Some(Condition::PagePattern(Bytes::from_static(b"/docs/**"))),
            },
        ],
        property_keys: vec![Bytes::from_static(b"plan")],
        sketch_key: 42,
        keeps_property_slots: true,
        keeps_source: false,
    }
}
