//! The user of each visit, and the visit's place in that person's history.
//!
//! Both are computed for each query, from the links, the earlier visits and the summaries of expired ones. Storing them in
//! the visits would make one late event or link rewrite all of the person's later hours.

use std::{ops::ControlFlow, sync::Arc};

use hashbrown::{HashMap, HashSet};
use ringtail_analytics::{
    DAY_MS, Dimension, NO_VALUE, REMAINDER, SiteView, StateError, ValueId,
    block::{BlockSegment, ColumnSet, EventColumn, HitKind, IdMap, IdSet, TextTable, VisitBlock},
};
use ringtail_proto::{HourStart, RowReader, SiteRow, Text, UnixMillis};

use crate::{
    field::HistoryField,
    query::ScanError,
    site_visits::{SiteVisits, row_error_for},
    stored_hours::ReadHours,
    user_links::UserLinks,
};

/// The length of the parts in which the history is read. They are aligned, so that queries share their cached blocks.
const WINDOW_MS: i64 = 7 * DAY_MS;
/// The attributed visitor and the start time of an event run.
type RunKey = (u64, i64);

/// The users and histories of the visits in a scan.
#[derive(Debug, Default)]
pub struct People {
    pub(crate) links: Arc<UserLinks>,
    /// The entry in `dictionary` for each visit that has a history.
    histories: HashMap<RunKey, ValueId>,
    /// A block without visits. Each of its strings is a visit number, a space and the first source.
    pub(crate) dictionary: Arc<VisitBlock>,
}

/// The data from which [`People`] are loaded, and the limits of loading them.
pub struct PeopleSource<'a> {
    /// The site's state.
    pub view: &'a SiteView,
    /// The site's rows.
    pub rows: &'a dyn RowReader,
    /// Decodes the stored hours.
    pub hours: &'a dyn ReadHours,
    /// The maximum memory for a week of visits, and again for the histories.
    pub bytes_max: usize,
    /// The maximum number of earlier events to read.
    pub events_max: usize,
    /// Polled periodically. Returning `true` cancels the loading.
    pub is_cancelled: &'a dyn Fn() -> bool,
}

/// The start of a visit, or of its part in one hour.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct VisitStart {
    person: u64,
    run_first_ms: i64,
    visitor: u64,
    is_unattended: bool,
    time_ms: i64,
    source: u32,
    knows_source: bool,
}

/// The visits of one person under one visitor id that a summary covers. The last ones may still be stored too.
struct SummarizedVisits {
    visitor: u64,
    period: (i64, i64),
    count: u32,
    /// The start and the source of the first visit.
    first: (i64, u32),
}

impl People {
    /// Loads the histories of the visits in `with_history`. Returns `None` if that exceeds a limit.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or the query is cancelled.
    pub fn load(
        source: &PeopleSource<'_>,
        links: Arc<UserLinks>,
        with_history: &[SiteVisits],
    ) -> Result<Option<Self>, ScanError> {
        let mut people = Self {
            links,
            ..Self::default()
        };
        let (mut runs, mut person_keys, mut end_ms) = (HashSet::new(), IdSet::default(), i64::MIN);
        for visits in with_history {
            source.for_each_start(
                visits,
                &[EventColumn::Details],
                |block, segment, time_ms| {
                    if people.links.has_user(segment.owner()) || has_lasting_id(block, segment) {
                        runs.insert((segment.visitor, segment.run.0));
                        person_keys.insert(people.person(segment));
                        end_ms = end_ms.max(time_ms + 1);
                    }
                },
            )?;
        }
        let mut sources = TextTable::default();
        let Some(starts) = people.find_starts(source, &person_keys, end_ms, &mut sources)? else {
            return Ok(None);
        };
        let summarized = people.find_summarized(source, &person_keys, &mut sources)?;
        people.number_visits(starts, &summarized, &runs, &sources);
        Ok(Some(people))
    }

    /// Returns the summarized visits of these people.
    fn find_summarized(
        &self,
        source: &PeopleSource<'_>,
        person_keys: &IdSet<u64>,
        sources: &mut TextTable,
    ) -> Result<IdMap<u64, Vec<SummarizedVisits>>, StateError> {
        let mut found = IdMap::<_, Vec<_>>::default();
        if person_keys.is_empty() {
            return Ok(found);
        }
        source
            .view
            .for_each_history(source.rows, &mut |summary, history| {
                let person = self.links.person_of(summary.visitor, history);
                if let Some((period, (start_ms, first_source))) =
                    history.period.zip(history.first_visit.as_ref())
                    && history.visits > 0
                    && person_keys.contains(&person)
                {
                    found.entry(person).or_default().push(SummarizedVisits {
                        visitor: summary.visitor,
                        period,
                        count: history.visits,
                        first: (
                            *start_ms,
                            sources.intern(source_label(first_source.as_deref())),
                        ),
                    });
                }
                ControlFlow::Continue(())
            })?;
        Ok(found)
    }

    /// Returns the starts of these people's visits, at least up to `end_ms`, or `None` if that exceeds a limit.
    fn find_starts(
        &self,
        source: &PeopleSource<'_>,
        person_keys: &IdSet<u64>,
        end_ms: i64,
        sources: &mut TextTable,
    ) -> Result<Option<Vec<VisitStart>>, ScanError> {
        let (mut starts, mut events) = (Vec::new(), 0_usize);
        let mut next_ms = source.view.first_hour().map_or(i64::MAX, |hour| hour.0);
        while next_ms < end_ms {
            let from_ms = next_ms.div_euclid(WINDOW_MS) * WINDOW_MS;
            let window = from_ms..from_ms + WINDOW_MS;
            let range = (UnixMillis(window.start), UnixMillis(window.end));
            let Some(visits) = SiteVisits::load(
                source.view,
                range,
                source.rows,
                source.hours,
                source.bytes_max,
            )?
            else {
                return Ok(None);
            };
            events = events.saturating_add(visits.events());
            if events > source.events_max || size_of_val(starts.as_slice()) > source.bytes_max {
                return Ok(None);
            }
            source.for_each_start(&visits, &[], |block, segment, time_ms| {
                let person = self.person(segment);
                // The last expired day is still stored, but the links that decide its users may be gone.
                let is_kept = segment.run.1 >= source.view.expired_before().0;
                if is_kept && window.contains(&time_ms) && person_keys.contains(&person) {
                    starts.push(VisitStart {
                        person,
                        run_first_ms: segment.run.0,
                        visitor: segment.visitor,
                        is_unattended: !segment.is_attended(),
                        time_ms,
                        source: intern_source(block, segment, sources),
                        knows_source: matches!(segment.knows, [.., true]),
                    });
                }
            })?;
            next_ms = source.next_data(window.end)?;
        }
        Ok(Some(starts))
    }

    fn number_visits(
        &mut self,
        mut starts: Vec<VisitStart>,
        summarized: &IdMap<u64, Vec<SummarizedVisits>>,
        runs: &HashSet<RunKey>,
        sources: &TextTable,
    ) {
        starts.sort_unstable();
        starts.dedup_by(|later, first| {
            let is_same =
                (later.visitor, later.run_first_ms) == (first.visitor, first.run_first_ms);
            // The event that knows the source can be in a later hour of the visit.
            if is_same && later.knows_source && !first.knows_source {
                (first.source, first.knows_source) = (later.source, true);
            }
            is_same
        });
        let (mut texts, mut entries) = (Vec::new(), HashMap::new());
        for visits in starts.chunk_by(|one, other| one.person == other.person) {
            let summarized = visits.first().and_then(|it| summarized.get(&it.person));
            let summarized = summarized.into_iter().flatten();
            let stored = visits.iter().filter(|it| !it.is_unattended);
            let first_stored = stored.clone().next().map(|it| (it.time_ms, it.source));
            let firsts = summarized.clone().map(|it| it.first).chain(first_stored);
            let Some((_, first_source)) = firsts.min_by_key(|(start_ms, _)| *start_ms) else {
                continue;
            };
            let counted_twice = stored.filter(|visit| {
                summarized.clone().any(|it| {
                    it.visitor == visit.visitor
                        && it.period.0 <= visit.time_ms
                        && visit.run_first_ms <= it.period.1
                })
            });
            let counted_twice = counted_twice.count() as u32;
            let mut number = summarized
                .map(|it| it.count)
                .sum::<u32>()
                .saturating_sub(counted_twice);
            for visit in visits {
                // An event without a visit has the history of the person's latest visit.
                number += u32::from(!visit.is_unattended);
                let run = (visit.visitor, visit.run_first_ms);
                if number > 0 && runs.contains(&run) {
                    let intern = || {
                        texts.push(Text::from(format!(
                            "{number} {}",
                            sources.get(first_source)
                        )));
                        (texts.len() - 1) as ValueId
                    };
                    self.histories.insert(
                        run,
                        *entries.entry((number, first_source)).or_insert_with(intern),
                    );
                }
            }
        }
        self.dictionary = Arc::new(VisitBlock::from_texts(texts));
    }

    fn person(&self, segment: &BlockSegment) -> u64 {
        self.links.user(segment).unwrap_or(segment.owner())
    }

    /// Returns a visit's entry in the dictionary.
    pub(crate) fn history(&self, segment: &BlockSegment) -> ValueId {
        let entry = self.histories.get(&(segment.visitor, segment.run.0));
        entry.copied().unwrap_or(NO_VALUE)
    }
}

impl PeopleSource<'_> {
    fn check(&self) -> Result<(), ScanError> {
        if (self.is_cancelled)() {
            Err(ScanError::Cancelled)
        } else {
            Ok(())
        }
    }

    /// Calls `each` for every segment that has a counted event, with the time of the first one.
    fn for_each_start(
        &self,
        visits: &SiteVisits,
        columns: &[EventColumn],
        mut each: impl FnMut(&VisitBlock, &BlockSegment, i64),
    ) -> Result<(), ScanError> {
        let mut needed = ColumnSet::default();
        needed.add(columns);
        for (index, block) in visits.blocks.iter().enumerate() {
            self.check()?;
            block.unpack(&needed).map_err(row_error_for(block))?;
            for segment in block.segments() {
                if let Some(offset_ms) = segment
                    .origin()
                    .filter(|_| visits.is_current(index, segment))
                {
                    each(block, segment, segment.hour.0 + i64::from(offset_ms));
                }
            }
        }
        Ok(())
    }

    /// Returns the first time from `from_ms` on at which the site can have a visit.
    fn next_data(&self, from_ms: i64) -> Result<i64, StateError> {
        let first = SiteRow::Rows(self.view.zone().hour_of(UnixMillis(from_ms)));
        let hour = match self.rows.first(first, SiteRow::Rows(HourStart(i64::MAX)))? {
            Some(SiteRow::Rows(hour)) => hour,
            _ => self.view.hot_from(),
        };
        Ok(hour.0.max(from_ms))
    }
}

pub(crate) fn has_lasting_id(block: &VisitBlock, segment: &BlockSegment) -> bool {
    let ids = block.segment_values(EventColumn::Details, segment);
    let mut details = ids.filter_map(|id| block.values()?.details(id));
    details.any(|details| details.values_of(HitKind::LASTING).next().is_some())
}

fn intern_source(block: &VisitBlock, segment: &BlockSegment, sources: &mut TextTable) -> u32 {
    let values = block.values().filter(|_| segment.acquisition != REMAINDER);
    let source = values.map(|values| values.value(Dimension::Source, segment.acquisition));
    sources.intern(source_label(source.as_deref()))
}

/// Returns the label of a source. It is never empty, because an empty history field means "unknown".
fn source_label(source: Option<&str>) -> &str {
    match source {
        None => "(other)",
        Some("") => "Direct / None",
        Some(source) => source,
    }
}

/// Returns one field of an entry in the dictionary of [`People`].
pub(crate) fn history_field(entry: &str, field: HistoryField) -> &str {
    match (entry.split_once(' '), field) {
        (None, _) => "",
        (Some(("1", _)), HistoryField::VisitorType) => "new",
        (Some(_), HistoryField::VisitorType) => "returning",
        (Some((number, _)), HistoryField::VisitNumber) => number,
        (Some((_, source)), HistoryField::FirstSource) => source,
    }
}
