//! Retention: the returns and purchases of people after their first visit or order.

use std::{iter::repeat_n, ops::Range};

use hashbrown::HashMap;
use ringtail_analytics::{DAY_MS, ExpiryBounds, LinkReach, VisitorHistory, block::IdSet};
use ringtail_proto::UnixMillis;

use super::{
    analyzer::{Analyzer, add_counts, bucket_of},
    by_person::{VisitRecord, WindowRecords, people_with},
    conversions::{Conversion, ConversionReader, RevenueTotals},
    labels::{GroupLabeler, Grouping, Labels},
    matcher::EventMatcher,
    visit::{ALL_TIME, VisitEvent, VisitKey},
    window::Window,
};
use crate::{
    Filter, ScanError, UserLinks, groups::GroupList, visit_index::VisitIndex, windows::BlockForm,
};

/// The number of people whose entries in the index are loaded together.
const PREFETCHED_PEOPLE: usize = 128;

/// The cohorts to count.
pub struct CohortQuery<'a> {
    /// The period of the cohorts and their returns.
    pub period: Range<i64>,
    /// The start of each interval.
    pub bucket_starts: Vec<i64>,
    /// Whether the activity is a purchase instead of a visit.
    pub is_by_order: bool,
    /// Groups people by their first activity.
    pub grouping: Option<Grouping<'a>>,
    /// Whether the grouping refers to the first visit even if the activity is a purchase.
    pub groups_by_first_visit: bool,
    /// The cell whose visits are returned.
    pub cell: Option<CohortCell>,
}

/// A number in a table of cohorts.
#[derive(Clone, Debug)]
pub struct CohortCell {
    /// The index of a cohort, or `None` for all.
    pub cohort: Option<usize>,
    /// The label of a group, or `None` for all.
    pub group: Option<String>,
    /// The number of intervals since the first activity.
    pub offset: usize,
    /// The index of a purchase of each person, whose visit is returned regardless of `offset`.
    pub purchase: Option<usize>,
}

/// The result of a retention analysis.
pub struct CohortTable {
    /// One cohort for each interval.
    pub cohorts: Vec<CohortCounts>,
    /// The groups, in no particular order.
    pub groups: Vec<(String, CohortCounts)>,
    /// All cohorts together.
    pub total: CohortCounts,
    /// The people who are left out because they cannot be recognized on another day.
    pub unidentified: u64,
    /// The visits of the query's cell.
    pub cell_visits: Vec<VisitKey>,
}

/// The activity of a group of people. The lists are indexed by the intervals since the first activity, and may omit
/// trailing zeros.
#[derive(Clone, Default)]
pub struct CohortCounts {
    /// The people who were active.
    pub returned: Vec<u64>,
    /// The people for whom the interval is within the period.
    pub eligible: Vec<u64>,
    /// The people with a purchase.
    pub customers: u64,
    /// The people with several purchases.
    pub repeat_customers: u64,
    /// The number of purchases.
    pub purchases: u64,
    /// Their revenue.
    pub revenue: RevenueTotals,
}

struct CohortVisit {
    is_attended: bool,
    is_identified: bool,
    is_in_scope: bool,
    groups: GroupList,
    purchases: Box<[Conversion]>,
}

#[derive(Default)]
struct CohortFold {
    cohorts: HashMap<u32, CohortCounts>,
    groups: HashMap<u32, CohortCounts>,
    unidentified: u64,
    cell_visits: Vec<VisitKey>,
    /// Scratch space for one person: the time and visit of each activity, and the resulting counts.
    activities: Vec<(i64, usize)>,
    person: CohortCounts,
}

impl Analyzer<'_> {
    /// Counts cohorts.
    pub fn cohorts(&self, query: &CohortQuery<'_>) -> Result<CohortTable, ScanError> {
        let labels = Labels::new(self);
        let read = |bins: &Range<usize>| self.read_activity(query, &labels, bins);
        let cell_group = query
            .cell
            .as_ref()
            .and_then(|cell| Some(labels.number(cell.group.clone()?)));
        let mut sum = CohortFold::default();
        let mut total = CohortCounts::default();
        for fold in self.fold_in_passes(
            !query.is_by_order || query.groups_by_first_visit,
            read,
            |fold: &mut CohortFold, visits| {
                let groups = fold.groups.len();
                fold.add_person(query, visits, cell_group);
                self.track_rows(fold.groups.len() - groups);
            },
        )? {
            fold.cohorts.values().for_each(|counts| total.add(counts));
            for (sums, rows) in [
                (&mut sum.cohorts, fold.cohorts),
                (&mut sum.groups, fold.groups),
            ] {
                rows.iter()
                    .for_each(|(key, counts)| sums.entry(*key).or_default().add(counts));
            }
            sum.unidentified += fold.unidentified;
            sum.cell_visits.extend(fold.cell_visits);
        }
        Ok(CohortTable {
            cohorts: (0..query.bucket_starts.len() as u32)
                .map(|cohort| sum.cohorts.remove(&cohort).unwrap_or_default())
                .collect(),
            groups: labels.name_rows(sum.groups),
            total,
            unidentified: sum.unidentified,
            cell_visits: sum.cell_visits,
        })
    }

    /// Reads the visits of the period. For the people who are active in it, it adds their first visit and their earlier purchases.
    fn read_activity(
        &self,
        query: &CohortQuery<'_>,
        labels: &Labels<'_, String>,
        bins: &Range<usize>,
    ) -> Result<Vec<WindowRecords<CohortVisit>>, ScanError> {
        let mut windows = self.read(&query.period, |window| {
            read_window(window, query, labels, None, bins)
        })?;
        let view = self.source.scan.view;
        let earlier = view.visits_from_ms()..query.period.start;
        if earlier.is_empty() && view.expiry() == ExpiryBounds::NONE {
            return Ok(windows);
        }
        let mut people = people_with(&windows, |visit| {
            visit.is_identified && (!query.is_by_order || !visit.purchases.is_empty())
        });

        windows.push(self.read_summaries(&people, |history| {
            Vec::from_iter(restore_history(history, earlier.start, query, labels))
        })?);
        if people.is_empty() || earlier.is_empty() {
            return Ok(windows);
        }
        let mut purchase_times = vec![earlier];
        if !query.is_by_order || query.groups_by_first_visit {
            let (first_visits, runs) = self.read_first_visits(&mut people, query, labels)?;
            windows.push(first_visits);
            if !query.is_by_order {
                purchase_times = join_nearby(runs, query.period.start);
            }
        }
        if !people.is_empty() {
            windows.extend(self.read_as(BlockForm::Sales, &purchase_times, |window| {
                read_window(window, query, labels, Some(&people), bins)
            })?);
        }
        Ok(windows)
    }

    /// Returns a record for the first visit of each person who came before the period, and the time ranges of the earlier runs
    /// of people without such a visit. It removes the people whose earlier purchases cannot matter.
    fn read_first_visits(
        &self,
        people: &mut IdSet<u64>,
        query: &CohortQuery<'_>,
        labels: &Labels<'_, String>,
    ) -> Result<(WindowRecords<CohortVisit>, Vec<Range<i64>>), ScanError> {
        let links = self.links_of(people.iter().copied(), LinkReach::Devices)?;
        let zone = self.source.scan.view.zone();
        let index = VisitIndex::load(self.source.scan, |filter| {
            people
                .iter()
                .for_each(|person| filter.add_person(*person, &links));
            Ok(())
        })?;
        let grouping = query
            .grouping
            .as_ref()
            .filter(|_| query.groups_by_first_visit);
        let (mut records, mut visits, mut runs) = (WindowRecords::new(), Vec::new(), Vec::new());
        // Returns whether the person's earlier purchases can matter.
        let mut add_person = |person: u64, visitors: &[u64]| {
            let (mut first, runs_len_before) = (None, runs.len());
            for &visitor in visitors {
                index.find_visits(&[visitor], query.period.start, &mut visits);
                for &(visit, source) in &visits {
                    let run = visit.run();
                    let first_visit_end_ms = || zone.hour_of(UnixMillis(run.0)).0 + DAY_MS;
                    if run.1 >= query.period.start && first_visit_end_ms() > query.period.start {
                        continue;
                    }
                    runs.push(run.0..run.1 + 1);
                    let is_own = || {
                        links.user_at(visitor, run).unwrap_or(visitor) == person
                            || links.users_during(visitor, run).any(|user| user == person)
                    };
                    let found = (run.0, visitor, visit.continues_run(), source);
                    if visit.is_attended() && first.is_none_or(|first| found < first) && is_own() {
                        first = Some(found);
                    }
                }
            }
            let Some((start_ms, visitor, _, source)) = first else {
                return query.is_by_order || runs.len() > runs_len_before;
            };
            runs.truncate(runs_len_before);
            let record = CohortVisit {
                is_attended: true,
                is_identified: true,
                is_in_scope: false,
                groups: grouping
                    .map(|it| labels.number((it.label)(source)))
                    .into_iter()
                    .collect(),
                purchases: Box::default(),
            };
            // The record with the visit's purchases has the visit's own key, and must not be taken for a repeat.
            records.push(
                person,
                VisitKey {
                    start_ms: start_ms - 1,
                    visitor,
                },
                record,
                0,
            );
            query.is_by_order
        };
        for_each_with_visitors(
            Vec::from_iter(people.drain()),
            &links,
            &index,
            query.period.start,
            |person, visitors| people.extend(add_person(person, visitors).then_some(person)),
        );
        Ok((records.finish(self), runs))
    }
}

/// Calls `each` with every person and their visitors. With years of history, lookups in random order would mostly wait for memory.
fn for_each_with_visitors(
    mut people: Vec<u64>,
    links: &UserLinks,
    index: &VisitIndex,
    until_ms: i64,
    mut each: impl FnMut(u64, &[u64]),
) {
    people.sort_unstable();
    let (mut visitors, mut ranges) = (Vec::new(), Vec::new());
    for batch in people.chunks(PREFETCHED_PEOPLE) {
        visitors.clear();
        for &person in batch {
            let start = visitors.len();
            visitors.extend(links.visitors_of(person).chain([person]));
            ranges.push((person, start..visitors.len()));
        }
        index.prefetch(&visitors, until_ms);
        for (person, range) in ranges.drain(..) {
            each(person, visitors.get(range).unwrap_or_default());
        }
    }
}

/// Sorts ranges, cuts them at `end_ms` and joins those that are at most a day apart, because sales are stored by day.
fn join_nearby(mut ranges: Vec<Range<i64>>, end_ms: i64) -> Vec<Range<i64>> {
    ranges.sort_unstable_by_key(|range| range.start);
    ranges.dedup_by(|next, range| {
        let is_near = next.start <= range.end + DAY_MS;
        if is_near {
            range.end = range.end.max(next.end);
        }
        is_near
    });
    Vec::from_iter(
        ranges
            .iter()
            .map(|range| range.start..range.end.min(end_ms)),
    )
}

fn read_window(
    window: &mut Window<'_>,
    query: &CohortQuery<'_>,
    labels: &Labels<'_, String>,
    people: Option<&IdSet<u64>>,
    bins: &Range<usize>,
) -> Result<WindowRecords<CohortVisit>, ScanError> {
    let mut scope = EventMatcher::for_scope(window);
    let mut reader = ConversionReader::new(window, &Filter::purchases());
    let mut labeler = query
        .grouping
        .as_ref()
        .map(|grouping| GroupLabeler::new(window, grouping, labels));
    let needs_first_event = !query.is_by_order
        && query
            .grouping
            .as_ref()
            .is_some_and(|it| it.field.is_event_field());
    let (mut kept, mut events) = (WindowRecords::in_bins(bins.clone()), Vec::new());
    window.narrow_to(bins);
    if query.is_by_order && !query.groups_by_first_visit {
        window.prefilter(&Filter::purchases());
    }
    window.for_each_visit(|visit| {
        let person = visit.person();
        // The period's own windows have all events of a visit that reaches into it.
        let is_skipped = |people: &IdSet<u64>| {
            visit.end_ms() >= query.period.start
                || !people.contains(&person) && !visit.is_on_shared_device()
        };
        if people.is_some_and(is_skipped) {
            return Ok(());
        }
        let purchases = reader.read(visit, &(i64::MIN..query.period.end))?;
        if query.is_by_order && purchases.is_empty() && !query.groups_by_first_visit {
            return Ok(());
        }
        if needs_first_event {
            visit.list_events(&ALL_TIME, &mut events)?;
        }
        let event = events
            .first()
            .or(purchases.first().map(|purchase| &purchase.event));
        let groups = labeler
            .as_mut()
            .map(|labeler| labeler.groups(visit, event))
            .unwrap_or_default();
        let (is_identified, is_in_scope) = (visit.is_identified(), scope.search(visit));
        let mut keep = |person, purchases: Box<[Conversion]>| {
            let bytes = size_of_val(&*purchases);
            let record = CohortVisit {
                is_attended: visit.attributes.is_attended,
                is_identified,
                is_in_scope,
                groups: groups.clone(),
                purchases,
            };
            kept.push(person, visit.key, record, bytes);
        };
        if visit.is_on_shared_device() {
            for (buyer, purchases) in reader.by_buyer(visit, &purchases)? {
                keep(buyer, purchases.into());
            }
        } else {
            keep(person, purchases);
        }
        Ok(())
    })?;
    Ok(kept.finish(window.analyzer))
}

/// Returns one record with the first visit and the purchases that have expired, and its start.
fn restore_history(
    history: &VisitorHistory,
    stored_from_ms: i64,
    query: &CohortQuery<'_>,
    labels: &Labels<'_, String>,
) -> Option<(i64, CohortVisit)> {
    let first_visit = history
        .first_visit
        .as_ref()
        .filter(|(start_ms, _)| *start_ms < stored_from_ms);
    let expired = history
        .purchases
        .iter()
        .filter(|(time_ms, _)| *time_ms < stored_from_ms);
    let purchases: Box<[Conversion]> = expired
        .map(|&(time_ms, amount)| Conversion {
            event: VisitEvent {
                time_ms,
                ..VisitEvent::default()
            },
            amount,
        })
        .collect();
    let start_ms = first_visit
        .map(|(start_ms, _)| *start_ms)
        .or(purchases.first().map(|it| it.event.time_ms))?;
    let grouping = query
        .grouping
        .as_ref()
        .filter(|_| query.groups_by_first_visit);
    let group = grouping
        .zip(first_visit)
        .map(|(grouping, (_, source))| labels.number((grouping.label)(source.as_deref())));
    let record = CohortVisit {
        is_attended: first_visit.is_some(),
        is_identified: true,
        is_in_scope: false,
        groups: group.into_iter().collect(),
        purchases,
    };
    Some((start_ms, record))
}

impl CohortFold {
    fn add_person(
        &mut self,
        query: &CohortQuery<'_>,
        visits: &[&VisitRecord<CohortVisit>],
        cell_group: Option<u32>,
    ) {
        self.find_activities(query, visits);
        let first = self.activities.first();
        let first = first.and_then(|(time_ms, index)| {
            bucket_of(&query.bucket_starts, *time_ms).zip(visits.get(*index))
        });
        let Some((cohort, first)) = first.filter(|(_, first)| first.record.is_in_scope) else {
            return;
        };
        if !visits.iter().any(|visit| visit.record.is_identified) {
            self.unidentified += 1;
            return;
        }
        let groups = &visits
            .iter()
            .find(|visit| visit.record.is_attended)
            .filter(|_| query.groups_by_first_visit)
            .unwrap_or(first)
            .record
            .groups;
        let cell = query.cell.as_ref().filter(|cell| {
            cell.cohort.is_none_or(|only| only == cohort)
                && cell_group.is_none_or(|only| groups.contains(&only))
        });
        if let Some(purchase) = cell.and_then(|cell| cell.purchase) {
            let mut keys = visits
                .iter()
                .flat_map(|visit| repeat_n(visit.key, visit.record.purchases.len()));
            self.cell_visits.extend(keys.nth(purchase));
        }
        let person = &mut self.person;
        person.reset(query.bucket_starts.len() - cohort, visits);
        for (time_ms, index) in &self.activities {
            let offset = bucket_of(&query.bucket_starts, *time_ms).unwrap_or(cohort) - cohort;
            if person.returned.len() <= offset {
                person.returned.resize(offset, 0);
                person.returned.push(1);
                if cell.is_some_and(|cell| cell.offset == offset && cell.purchase.is_none()) {
                    self.cell_visits
                        .extend(visits.get(*index).map(|visit| visit.key));
                }
            }
        }
        self.cohorts.entry(cohort as u32).or_default().add(person);
        for group in groups {
            self.groups.entry(*group).or_default().add(person);
        }
    }

    fn find_activities(&mut self, query: &CohortQuery<'_>, visits: &[&VisitRecord<CohortVisit>]) {
        self.activities.clear();
        for (index, visit) in visits.iter().enumerate() {
            if query.is_by_order {
                self.activities.extend(
                    visit
                        .record
                        .purchases
                        .iter()
                        .map(|purchase| (purchase.event.time_ms, index)),
                );
            } else if visit.record.is_attended && visit.key.start_ms < query.period.end {
                self.activities.push((visit.key.start_ms, index));
            }
        }
        self.activities.sort_unstable();
    }
}

impl CohortCounts {
    /// Sets the counts to those of one person, without any returns.
    fn reset(&mut self, intervals: usize, visits: &[&VisitRecord<CohortVisit>]) {
        self.returned.clear();
        self.eligible.clear();
        self.eligible.extend(repeat_n(1, intervals));
        (self.purchases, self.revenue) = Default::default();
        for purchase in visits.iter().flat_map(|visit| &visit.record.purchases) {
            self.purchases += 1;
            self.revenue.add(purchase.amount);
        }
        (self.customers, self.repeat_customers) =
            (u64::from(self.purchases > 0), u64::from(self.purchases > 1));
    }

    fn add(&mut self, other: &Self) {
        add_counts(&mut self.returned, other.returned.iter().copied());
        add_counts(&mut self.eligible, other.eligible.iter().copied());
        self.customers += other.customers;
        self.repeat_customers += other.repeat_customers;
        self.purchases += other.purchases;
        self.revenue.add(
            other
                .revenue
                .0
                .iter()
                .map(|(currency, micros)| (*currency, *micros)),
        );
    }
}
