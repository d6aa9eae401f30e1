//! Finds the visit that an event belongs to, and that visit's id, source and revenue.

use std::{collections::BTreeSet, sync::Arc};

use hashbrown::HashMap;
use ringtail_proto::{Acquisition, HourStart, RowReader, SiteRow, UnixMillis, VisitorId};
use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{
    event_amounts::{self, EventAmount},
    stored_hour::StoredHour,
};
use crate::{
    Dimension, HOUR_MS, HitSelection, Money, ReportingCurrency, SiteView, StateError, ValueId,
    Values, money,
    visit::{
        attendance::{Attendance, absent_id},
        derive::{VISIT_HOURS_MAX, VisitFacts, VisitStart, visits},
        segment::VisitSegment,
        sums::EventSums,
    },
};

const TOTALS: HitSelection = HitSelection::Of(Dimension::Total);

/// The visit segments of one hour, indexed by visitor id.
#[derive(Default)]
pub struct HourVisits {
    segments: Vec<IndexedSegment>,
    /// The positions in `segments` for each id. A visit that crosses midnight has two ids.
    by_visitor: HashMap<u64, SmallVec<[u32; 2]>>,
    acquisitions: HashMap<ValueId, Arc<Acquisition>>,
    /// The visitor and time of each absent event. Such an event can lie within a visit that it is not part of.
    absent_events: BTreeSet<(u64, i64)>,
}

struct IndexedSegment {
    /// The visitor id that all segments of the visit have in common.
    visitor: u64,
    first_ms: i64,
    last_ms: i64,
    /// The duration of the visit, if it starts in this segment.
    duration_ms: Option<u64>,
    is_visit: bool,
    acquisition: ValueId,
    revenue: Vec<Money>,
    /// The parts of `revenue`, each with the facts that decide its rate.
    amounts: Vec<EventAmount>,
}

impl HourVisits {
    /// Returns the number of segments, which is a measure of memory use.
    #[must_use]
    pub const fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Converts the revenue of the visits as reports do.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn convert_revenue(
        &mut self,
        target: &ReportingCurrency,
        view: &SiteView,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let orders = event_amounts::order_amounts(
            self.segments.iter().flat_map(|it| &it.amounts),
            target,
            view,
            rows,
        )?;
        for segment in &mut self.segments {
            segment.revenue = segment
                .amounts
                .iter()
                .map(|amount| amount.convert(target, &orders))
                .collect();
        }
        Ok(())
    }

    fn add(
        &mut self,
        ids: &[u64],
        segment: &VisitSegment,
        sums: &EventSums,
        facts: &VisitFacts,
        values: &Values,
    ) {
        if segment
            .origin
            .is_some_and(|it| it.provenance.attendance == Attendance::Absent)
        {
            let times = segment
                .list
                .events()
                .iter()
                .map(|event| segment.hour.0 + i64::from(event.offset_ms));
            self.absent_events
                .extend(times.map(|time_ms| (absent_id(facts.visitor), time_ms)));
        }
        let position = self.segments.len() as u32;
        let others = ids.iter().filter(|id| **id != facts.visitor);
        for id in others.chain([&facts.visitor]) {
            self.by_visitor.entry(*id).or_default().push(position);
        }
        if let Some(acquisition) = values.acquisition(facts.acquisition) {
            let entry = self.acquisitions.entry(facts.acquisition);
            entry.or_insert_with(|| Arc::new(acquisition.clone()));
        }
        self.segments.push(IndexedSegment {
            visitor: facts.visitor,
            first_ms: segment.first.time_ms,
            last_ms: segment.last_ms,
            duration_ms: facts.start.totals().map(|start| start.duration_ms),
            is_visit: facts.start != VisitStart::Never,
            acquisition: facts.acquisition,
            revenue: sums.revenue.clone(),
            amounts: EventAmount::of_segment(segment, &sums.revenue, values),
        });
    }

    fn of_visitor(&self, id: u64) -> impl Iterator<Item = &IndexedSegment> {
        let positions = self.by_visitor.get(&id).into_iter().flatten();
        positions.filter_map(|position| self.segments.get(*position as usize))
    }
}

impl SiteView {
    /// Returns the visit segments of an hour, from memory or from its stored row.
    ///
    /// # Errors
    ///
    /// Fails if the row cannot be read.
    pub fn hour_visits(
        &self,
        hour: HourStart,
        rows: &dyn RowReader,
    ) -> Result<HourVisits, StateError> {
        let mut found = HourVisits::default();
        if hour >= self.hot_from() {
            for run in self.runs().filter(|run| run.segment(hour).is_some()) {
                for visit in visits(run) {
                    let mut segments = visit.segments.iter().copied().enumerate();
                    let Some((position, segment)) = segments.find(|(_, it)| it.hour == hour) else {
                        continue;
                    };
                    let visit = visit.with_sums(self.values(), TOTALS);
                    if let (Some(sums), Some(facts)) = (visit.sums(position), visit.facts(position))
                    {
                        found.add(&run.ids, segment, sums, &facts, self.values());
                    }
                }
            }
            return Ok(found);
        }
        let row = SiteRow::Rows(hour);
        if let Some(bytes) = rows.get(row)? {
            let stored =
                StoredHour::decode(&bytes).map_err(|source| StateError::Row { row, source })?;
            let values = stored.interner.values();
            for row in &stored.rows {
                if let Some((sums, facts)) = row.sums_and_facts(values, TOTALS) {
                    found.add(&row.ids, &row.segment, &sums, &facts, values);
                }
            }
        }
        Ok(found)
    }
}

/// The visit that contains an event.
#[derive(Clone, Debug)]
pub struct FoundVisit {
    /// A hash of the site, the visitor and the start of the visit. It changes if an earlier event joins the visit.
    /// It is `None` for an event outside a visit.
    pub id: Option<u64>,
    /// The visitor that reports count, who is also missing for those events.
    pub visitor: Option<VisitorId>,
    /// The start and the end of the visit, or the event's own time outside a visit.
    pub period: (i64, i64),
    /// The traffic source and campaign.
    pub acquisition: Option<Arc<Acquisition>>,
    /// The sums of the amounts of the visit's events. A currency can appear more than once. It is empty unless
    /// [`VisitFinder::with_revenue`] has enabled it.
    pub revenue: Vec<Money>,
}

/// Finds the visits of one site's events. It keeps the hours that it has loaded, so use one for a batch of events.
pub struct VisitFinder<'a, L> {
    view: &'a SiteView,
    load: L,
    sums_revenue: bool,
    hours: HashMap<HourStart, Arc<HourVisits>>,
}

impl<'a, L: FnMut(HourStart) -> Result<Arc<HourVisits>, StateError>> VisitFinder<'a, L> {
    /// Creates a finder. `load` returns the result of [`SiteView::hour_visits`], possibly from a cache.
    pub fn new(view: &'a SiteView, load: L) -> Self {
        let hours = HashMap::new();
        Self {
            view,
            load,
            sums_revenue: false,
            hours,
        }
    }

    /// Sets whether the revenue of each visit is summed, which can load further hours.
    #[must_use]
    pub fn with_revenue(self, sums_revenue: bool) -> Self {
        Self {
            sums_revenue,
            ..self
        }
    }

    /// Returns the visit of an event, or `None` for a late event that has not been merged yet.
    ///
    /// # Errors
    ///
    /// Fails if an hour cannot be loaded.
    pub fn find(
        &mut self,
        visitor: VisitorId,
        time: UnixMillis,
    ) -> Result<Option<FoundVisit>, StateError> {
        let zone = self.view.zone();
        let hour = zone.hour_of(time);
        let own = self.hour(hour)?;
        let starts_visit = || own.of_visitor(visitor.0).any(|it| it.first_ms == time.0);
        let is_absent = own.absent_events.contains(&(visitor.0, time.0)) && !starts_visit();
        let mut candidates = own.of_visitor(if is_absent {
            absent_id(visitor.0)
        } else {
            visitor.0
        });
        let Some(segment) = candidates.find(|it| (it.first_ms..=it.last_ms).contains(&time.0))
        else {
            return Ok(None);
        };
        let acquisition = own.acquisitions.get(&segment.acquisition).cloned();
        if !segment.is_visit {
            return Ok(Some(FoundVisit {
                id: None,
                visitor: None,
                period: (time.0, time.0),
                acquisition,
                revenue: Vec::new(),
            }));
        }
        // The visit starts in the nearest segment of the same visitor that starts one.
        let mut start_hour = hour;
        loop {
            let visits = self.hour(start_hour)?;
            let starts = visits.of_visitor(segment.visitor);
            let starts =
                starts.filter(|it| it.duration_ms.is_some() && it.first_ms <= segment.first_ms);
            if let Some(start) = starts.max_by_key(|it| it.first_ms) {
                let duration_ms = start.duration_ms.unwrap_or_default();
                let end_ms = start.first_ms.saturating_add_unsigned(duration_ms);
                let key = [start.visitor.to_le_bytes(), start.first_ms.to_le_bytes()];
                return Ok(Some(FoundVisit {
                    id: Some(xxh3_64_with_seed(key.as_flattened(), self.view.site().0)),
                    visitor: Some(VisitorId(start.visitor)),
                    period: (start.first_ms, end_ms),
                    acquisition,
                    revenue: if self.sums_revenue {
                        self.revenue(start_hour, start)?
                    } else {
                        Vec::new()
                    },
                }));
            }
            start_hour = zone.previous_hour(start_hour);
            if hour.0 - start_hour.0 >= VISIT_HOURS_MAX * HOUR_MS {
                return Ok(None);
            }
        }
    }

    /// Sums the revenue of the segments from `start` up to the visitor's next visit.
    fn revenue(
        &mut self,
        mut hour: HourStart,
        start: &IndexedSegment,
    ) -> Result<Vec<Money>, StateError> {
        let mut revenue = start.revenue.clone();
        let duration_ms = start.duration_ms.unwrap_or_default();
        let end_ms = start.last_ms.saturating_add_unsigned(duration_ms);
        let mut visits = self.hour(hour)?;
        let mut last_ms = start.last_ms;
        // A later segment of the visitor in the same hour starts another visit.
        while !visits
            .of_visitor(start.visitor)
            .any(|it| it.first_ms > last_ms)
        {
            hour = self.view.zone().next_hour(hour);
            if hour.0 > end_ms {
                break;
            }
            visits = self.hour(hour)?;
            let first = visits
                .of_visitor(start.visitor)
                .min_by_key(|it| it.first_ms);
            if let Some(next) = first.filter(|it| it.duration_ms.is_none()) {
                last_ms = next.last_ms;
                for amount in &next.revenue {
                    money::add(&mut revenue, *amount);
                }
            }
        }
        Ok(revenue)
    }

    fn hour(&mut self, hour: HourStart) -> Result<Arc<HourVisits>, StateError> {
        if let Some(visits) = self.hours.get(&hour) {
            return Ok(Arc::clone(visits));
        }
        let visits = (self.load)(hour)?;
        self.hours.insert(hour, Arc::clone(&visits));
        Ok(visits)
    }
}
