//! Aggregation of visits into metrics, with filters and grouped by several fields. The metrics are defined in
//! `ops/docs/definitions.md`.

mod batch;
mod by_column;
mod by_visit;
mod engagement;
mod prefilter;
mod visit_metrics;
mod web_vitals;

use std::sync::Arc;

use ringtail_analytics::{
    Dimension, HOUR_MS,
    block::{ENGAGEMENT, EventColumn, PAGEVIEW, SegmentTotals, UnlistedEvents, VisitBlock},
};
use ringtail_proto::HourStart;

use crate::{
    RevenueConverter, UserLinks,
    evaluator::{FilterContext, FilterEvaluator},
    event_set::{EventSet, MatchBitmaps},
    field::Field,
    field_values::FieldValues,
    goals::GoalMatcher,
    groups::{GroupList, Groups},
    query::{Measure, ScanQuery, ScanRow},
    refs::{EventRef, VisitRef},
    rows::RowAccumulator,
    site_visits::SiteVisits,
    whole_visits::SegmentRef,
    windows::has_hour_in,
};
use engagement::EngagementScratch;
use visit_metrics::VisitMetricOptions;

/// The approximate memory of a row without its texts, on its way into a report.
const ROW_BYTES: usize = 600;

/// The state of a scan that outlasts a window.
pub(crate) struct Tallies {
    pub(crate) groups: Groups,
    pub(crate) rows: RowAccumulator,
    pub(crate) unlisted_events: u64,
    pub(crate) last_unlisted_hour: Option<HourStart>,
    pub(crate) lacks_values: bool,
}

impl Tallies {
    pub(crate) fn new(query: &ScanQuery) -> Self {
        Self {
            groups: Groups::new(
                &query.group_by,
                &query.filter,
                &GoalMatcher::new(&query.goals),
            ),
            rows: RowAccumulator::new(&query.buckets),
            unlisted_events: 0,
            last_unlisted_hour: None,
            lacks_values: false,
        }
    }

    /// Returns the approximate memory of the rows without their ids. Each row has a copy of its values.
    pub(crate) fn rows_bytes(&self) -> usize {
        let rows = self.rows.len();
        let texts = self
            .groups
            .texts()
            .map(|texts| texts.bytes() + rows * texts.mean_len());
        rows * ROW_BYTES + texts.sum::<usize>()
    }
}

/// Aggregates the visits of a window.
pub(crate) struct ScanFold<'a> {
    query: &'a ScanQuery,
    blocks: &'a [Arc<VisitBlock>],
    /// For each block once it is opened: whether a bucket boundary falls inside one of its hours.
    is_split: Vec<Option<bool>>,
    goals: GoalMatcher,
    /// The visit-level and the event-level part of the filter.
    visit_filter: FilterEvaluator<'a>,
    event_filter: FilterEvaluator<'a>,
    /// Whether all events of a visit are in the same groups.
    shares_groups: bool,
    pages: FieldValues,
    /// Whether entry and exit pages are needed.
    with_pages: bool,
    with_exits: bool,
    /// Whether the filter needs them too.
    tests_entries: bool,
    with_revenue: bool,
    with_users: bool,
    with_marks: bool,
    with_vitals: bool,
    /// Long loops must call this function regularly, because it also pauses a large scan while small queries run.
    is_cancelled: &'a dyn Fn() -> bool,
    visits: &'a SiteVisits,
    converter: Option<&'a RevenueConverter>,
    visit_metrics: Option<VisitMetricOptions>,
    engagement: Option<EngagementScratch>,
    /// Whether the prefilter decides the visit-level conditions, and each event alone decides the others.
    has_simple_filter: bool,
    /// Whether there is no filter.
    counts_all: bool,
    /// Whether the query needs individual events rather than only sums.
    needs_events: bool,
    /// Whether only the filter and revenue can need individual events, and no grouping or engagement measure does.
    counts_segments: bool,
    /// The events with revenue.
    sales: MatchBitmaps,
    /// The events with a sample of a Web Vital.
    vitals: MatchBitmaps,
    pub(crate) tallies: Tallies,
    /// Scratch space for the matching events of a visit, each set paired with the index of its segment.
    passing: Vec<(usize, EventSet)>,
}

impl<'a> ScanFold<'a> {
    /// Creates a fold that adds to earlier tallies.
    pub(crate) fn resume(
        query: &'a ScanQuery,
        visits: &'a SiteVisits,
        is_cancelled: &'a dyn Fn() -> bool,
        tallies: Tallies,
    ) -> Self {
        let blocks = &visits.blocks;
        let goals = GoalMatcher::new(&query.goals);
        let shares_groups = !query.group_by.iter().any(Field::is_event_field);
        let needs_events = !shares_groups || query.filter.needs_events();
        let measures = [
            Measure::Engagement,
            Measure::EngagedVisits,
            Measure::WebVitals,
            Measure::OrderMarks,
        ];
        let (visit_filter, event_filter) = query.filter.with_combined_items().split();
        Self {
            is_split: vec![None; blocks.len()],
            visit_filter: FilterEvaluator::new(&visit_filter, &goals, is_cancelled),
            event_filter: FilterEvaluator::new(&event_filter, &goals, is_cancelled),
            shares_groups,
            pages: FieldValues::new(Field::Dimension(Dimension::Page), &goals),
            with_pages: query.needs_entry_or_exit_pages(),
            with_exits: query.group_by.iter().any(Field::is_exit_field)
                || query.filter.uses_field(Field::is_exit_field),
            tests_entries: query.filter.uses_field(Field::is_entry_or_exit_field),
            with_revenue: query.has_measure(Measure::Revenue),
            with_users: query.has_measure(Measure::Users),
            with_marks: query.has_measure(Measure::OrderMarks),
            with_vitals: query.has_measure(Measure::WebVitals),
            is_cancelled,
            visits,
            converter: visits.converter.as_deref(),
            visit_metrics: VisitMetricOptions::for_query(query),
            engagement: query
                .has_measure(Measure::Engagement)
                .then(EngagementScratch::default),
            has_simple_filter: event_filter.tests_only_events()
                && !visit_filter.uses_field(|it| !it.is_segment_field()),
            counts_all: !query.filter.uses_field(|_| true),
            needs_events,
            counts_segments: shares_groups && !measures.iter().any(|it| query.has_measure(*it)),
            sales: MatchBitmaps::default(),
            vitals: MatchBitmaps::default(),
            tallies,
            query,
            blocks,
            goals,
            passing: Vec::new(),
        }
    }

    /// Returns the tallies, which another window can continue.
    pub(crate) fn suspend(mut self) -> Tallies {
        self.tallies.groups.forget_blocks();
        self.tallies
    }

    /// Prepares a block on its first use.
    #[inline(always)]
    fn open(&mut self, segment: &SegmentRef<'_>) {
        if let Some(is_split @ None) = self.is_split.get_mut(segment.block_index as usize) {
            *is_split = Some(self.query.splits_an_hour(&segment.block.span()));
            if self.counts_all
                && has_hour_in(segment.block, &self.visits.range)
                && self.batch_method(segment.block).is_none()
            {
                self.tallies
                    .groups
                    .preload(segment.block_index, self.blocks);
            }
        }
    }

    /// Returns whether a bucket boundary falls inside the segment's hour.
    #[inline(always)]
    fn is_split(&self, segment: &SegmentRef<'_>) -> bool {
        let start = segment.time_ms(0);
        let is_hour_split = || self.query.splits_an_hour(&(start..start + HOUR_MS));
        self.is_split.get(segment.block_index as usize) == Some(&Some(true))
            && (!segment.block.is_excerpt() || is_hour_split())
    }

    /// Counts a visit.
    pub(crate) fn count(&mut self, segments: &[SegmentRef<'_>]) {
        self.count_visit(segments, false);
    }

    /// Returns the sums of one visit, without its visitor. The query must have one bucket and no groups.
    #[inline]
    pub(crate) fn count_alone(&mut self, segments: &[SegmentRef<'_>]) -> &ScanRow {
        match segments {
            [segment] if self.counts_all && segment.unlisted().is_none() => {
                self.open(segment);
                if self.query.measures.is_empty()
                    && segment.segment.is_attended()
                    && !self.is_split(segment)
                    && self.tallies.rows.bucket(segment.time_ms(0)).is_some()
                {
                    return self
                        .tallies
                        .rows
                        .total_of_visit(&segment.block.counts(segment.segment));
                }
                self.count_passing(*segment)
            }
            _ => self.count(segments),
        }
        self.tallies.rows.take_total()
    }

    /// Like [`Self::count`], for the common case of a single segment whose events all match.
    pub(crate) fn count_passing(&mut self, segment: SegmentRef<'_>) {
        self.count_visit(&[segment], true);
    }

    /// Counts a visit. It is inlined with its steps, so the common case needs no loops or filter tests.
    #[inline(always)]
    fn count_visit(&mut self, segments: &[SegmentRef<'_>], all_match: bool) {
        segments.iter().for_each(|segment| self.open(segment));
        let (Some(mut visit), Some(first)) = (VisitRef::from_segments(segments), segments.first())
        else {
            if self.with_vitals {
                self.collect_late_vitals(segments);
            }
            return;
        };
        let mut links_if_shared = None;
        if let Some(links) = self.visits.links.as_deref() {
            visit.history = self.visits.history(first);
            if self.with_users {
                self.tallies.rows.users.clear();
                self.tallies.rows.users.push(links.person(first.segment));
                if !self.needs_events {
                    self.tallies
                        .rows
                        .users
                        .extend(links.users_during(first.segment.visitor, first.segment.run));
                } else if links.is_shared(first.segment.visitor) {
                    links_if_shared = Some(links);
                }
                self.tallies.rows.has_users_by_event = links_if_shared.is_some();
            }
        }
        if self.tests_entries {
            visit.find_pages(segments, self.with_exits);
        }
        let mut context = FilterContext {
            blocks: self.blocks,
            visit: &visit,
            segments,
            page: None,
            goals: &mut self.goals,
        };
        if !all_match
            && self
                .visit_filter
                .matching(EventSet::UNKNOWN, &mut context)
                .is_empty()
        {
            return;
        }
        if self.needs_events && !all_match {
            self.record_unlisted(&visit, segments);
        }
        let counts_segments = self.counts_segments
            && links_if_shared.is_none()
            && (all_match || !self.needs_events)
            && !segments.iter().any(|segment| self.is_split(segment))
            && !(self.with_revenue && self.has_revenue(segments));
        if !counts_segments {
            self.find_passing(&visit, segments, all_match);
            if self.needs_events && self.passing.iter().all(|(_, events)| events.is_empty()) {
                return;
            }
        }
        if self.with_pages && !self.tests_entries {
            visit.find_pages(segments, self.with_exits);
        }
        self.tallies
            .rows
            .begin_visit(first.segment.visitor, visit.is_attended);
        let shared = self.shares_groups;
        let shared = shared.then(|| self.groups(&visit, &EventRef::placeholder(None)));
        let mut is_counted = if counts_segments {
            self.count_segments(segments, shared.as_deref().unwrap_or_default())
        } else {
            self.count_events(&visit, segments, shared.as_deref(), links_if_shared)
        };
        if let Some(groups) = shared
            .as_deref()
            .filter(|_| !self.needs_events && !all_match)
        {
            is_counted |= self.count_unlisted(&visit, segments, groups);
        }
        if is_counted && visit.is_attended {
            self.count_visit_metrics(&visit, segments, all_match);
        }
        if self.with_vitals {
            self.collect_vitals(&visit, segments);
        }
        if self.engagement.is_some() {
            self.count_engagement(&visit, segments, shared.as_ref());
        }
    }

    /// Returns whether a listed event of a visit has revenue.
    #[inline]
    fn has_revenue(&mut self, segments: &[SegmentRef<'_>]) -> bool {
        segments
            .iter()
            .any(|segment| segment.has_details(&mut self.sales, |it| it.revenue.is_some()))
    }

    #[inline(always)]
    fn find_passing(&mut self, visit: &VisitRef, segments: &[SegmentRef<'_>], all_match: bool) {
        self.passing.clear();
        self.event_filter.begin_visit();
        let mut context = FilterContext {
            blocks: self.blocks,
            visit,
            segments,
            page: None,
            goals: &mut self.goals,
        };
        for (number, segment) in segments.iter().enumerate() {
            let events = segment.events();
            let passing = events.map(|events| {
                if all_match {
                    events
                } else {
                    self.event_filter.matching(events, &mut context)
                }
            });
            self.passing.extend(passing.map(|events| (number, events)));
        }
    }

    /// Counts the matching events, each in its own groups unless `shared` is given. Returns whether any were counted.
    /// With `links_if_shared`, each event counts for its own user.
    fn count_events(
        &mut self,
        visit: &VisitRef,
        segments: &[SegmentRef<'_>],
        shared: Option<&[u32]>,
        links_if_shared: Option<&UserLinks>,
    ) -> bool {
        let is_by_names = matches!(self.query.group_by.as_slice(), [Field::PropertyName]);
        let (mut is_counted, mut own, mut own_details) = (false, GroupList::new(), None);
        for (number, events) in &self.passing {
            let events = self
                .tallies
                .groups
                .grouped(*events, &mut self.goals, self.blocks);
            let Some(segment) = segments.get(*number).filter(|_| !events.is_empty()) else {
                continue;
            };
            let times =
                EventTimes::new(segment, links_if_shared.is_some() || self.is_split(segment));
            let hour = self.tallies.rows.bucket(segment.time_ms(0));
            let kinds = segment.block.kinds(segment.segment);
            let first = segment.segment.positions().start;
            let values = self.tallies.groups.column(events.block, self.blocks);
            for position in events.positions() {
                let kind = kinds.get(position - first).copied();
                if kind == Some(ENGAGEMENT) {
                    continue;
                }
                let bucket = match times.get(position) {
                    Some(time_ms) => {
                        if let Some(links) = links_if_shared {
                            let (visitor, run) = (segment.segment.visitor, segment.segment.run);
                            self.tallies.rows.users.clear();
                            self.tallies
                                .rows
                                .users
                                .extend(links.user_of_event(visitor, run, time_ms));
                        }
                        self.tallies.rows.bucket(time_ms)
                    }
                    None => hour,
                };
                let counted = (1, u32::from(kind == Some(PAGEVIEW)));
                if let Some(values) = values.filter(|_| !self.with_revenue && !self.with_marks) {
                    let value = values.get(position).unwrap_or_default();
                    let group = self
                        .tallies
                        .groups
                        .for_value(events.block, value, self.blocks);
                    self.tallies.rows.count(bucket, group, counted);
                    is_counted = true;
                    continue;
                }
                let event = EventRef::at(events.block, position);
                let details = self.with_revenue.then(|| event.details(self.blocks));
                let revenue = details.flatten().and_then(|details| match self.converter {
                    Some(converter) => converter.event_revenue(details, segment),
                    None => details.revenue,
                });
                let mark = self
                    .with_marks
                    .then(|| event.order_mark(self.blocks))
                    .flatten();
                // Consecutive events usually have the same properties.
                let details = is_by_names.then(|| event.value(EventColumn::Details, self.blocks));
                if shared.is_none() && (details.is_none() || details != own_details) {
                    (own, own_details) = (
                        self.tallies
                            .groups
                            .for_event(visit, &event, &mut self.goals, self.blocks),
                        details,
                    );
                }
                for group in shared.unwrap_or(&own) {
                    is_counted = true;
                    self.tallies.rows.count(bucket, *group, counted);
                    if let Some(money) = revenue
                        && let Some(extra) = self.tallies.rows.extra(bucket, *group)
                    {
                        extra.cell.add_money(&[money]);
                    }
                    if let Some(mark) = mark
                        && let Some(extra) = self.tallies.rows.extra(bucket, *group)
                    {
                        extra.order_marks.push(mark);
                    }
                }
            }
        }
        is_counted
    }

    /// Returns the groups of an event.
    #[inline(always)]
    fn groups(&mut self, visit: &VisitRef, event: &EventRef) -> GroupList {
        self.tallies
            .groups
            .for_event(visit, event, &mut self.goals, self.blocks)
    }

    /// Records the unlisted events, which a query on individual events cannot inspect.
    fn record_unlisted(&mut self, visit: &VisitRef, segments: &[SegmentRef<'_>]) {
        for (unlisted, time_ms) in unlisted(visit, segments) {
            if self.tallies.rows.bucket(time_ms).is_some() {
                self.tallies.unlisted_events += u64::from(unlisted.totals.events);
                self.tallies.last_unlisted_hour =
                    self.tallies.last_unlisted_hour.max(unlisted.legacy_hour);
            }
        }
    }

    /// Counts a visit from its segment sums, which suffice if all of its events are in the same groups. Returns whether
    /// any events were counted.
    #[inline(always)]
    fn count_segments(&mut self, segments: &[SegmentRef<'_>], groups: &[u32]) -> bool {
        let mut is_counted = false;
        for segment in segments {
            is_counted |= self.count_sums(
                segment.time_ms(0),
                &segment.block.counts(segment.segment),
                groups,
            );
        }
        is_counted
    }

    /// Counts the unlisted events of a visit whose events are all in the same groups. Returns whether any were counted.
    fn count_unlisted(
        &mut self,
        visit: &VisitRef,
        segments: &[SegmentRef<'_>],
        groups: &[u32],
    ) -> bool {
        let mut is_counted = false;
        for (unlisted, time_ms) in unlisted(visit, segments) {
            is_counted |= self.count_sums(time_ms, &unlisted.totals, groups);
            if self.with_revenue && !unlisted.revenue.is_empty() {
                let bucket = self.tallies.rows.bucket(time_ms);
                for group in groups {
                    if let Some(extra) = self.tallies.rows.extra(bucket, *group) {
                        for money in &unlisted.revenue {
                            extra.cell.add_money(&[self
                                .converter
                                .map_or(*money, |it| it.convert(*money, time_ms))]);
                        }
                    }
                }
            }
        }
        is_counted
    }

    /// Counts the events of one visit in one hour. Returns whether any were counted.
    #[inline(always)]
    fn count_sums(&mut self, time_ms: i64, totals: &SegmentTotals, groups: &[u32]) -> bool {
        if totals.events == 0 {
            return false;
        }
        let bucket = self.tallies.rows.bucket(time_ms);
        for group in groups {
            let counts = (totals.events, totals.pageviews);
            self.tallies.rows.count(bucket, *group, counts);
        }
        !groups.is_empty()
    }
}

/// The event times of a segment. They are loaded only if a bucket boundary falls inside its hour, or its device is shared.
struct EventTimes {
    hour_ms: i64,
    /// Position of the first event.
    first: usize,
    offsets_ms: Vec<u32>,
}

impl EventTimes {
    fn new(segment: &SegmentRef<'_>, is_needed: bool) -> Self {
        let times = is_needed.then(|| segment.block.times(segment.segment).collect());
        Self {
            hour_ms: segment.time_ms(0),
            first: segment.segment.positions().start,
            offsets_ms: times.unwrap_or_default(),
        }
    }

    /// Returns the time of an event, or `None` if the times were not loaded.
    fn get(&self, position: usize) -> Option<i64> {
        let offset_ms = self.offsets_ms.get(position - self.first)?;
        Some(self.hour_ms + i64::from(*offset_ms))
    }
}

/// Returns the unlisted events of a visit. Their exact times are unknown, so each gets the start of its hour or of the
/// visit, whichever is later.
fn unlisted<'a>(
    visit: &'a VisitRef,
    segments: &'a [SegmentRef<'a>],
) -> impl Iterator<Item = (&'a UnlistedEvents, i64)> {
    segments.iter().filter_map(|segment| {
        let unlisted = segment.unlisted()?;
        let time_ms = segment.time_ms(0).max(visit.first_ms);
        (unlisted.totals.events > 0).then_some((unlisted, time_ms))
    })
}
