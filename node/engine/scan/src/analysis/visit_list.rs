//! Lists of individual visits with their events.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ringtail_analytics::{
    HOUR_MS, ItemField, LinkReach,
    block::{EventColumn, HitKind, item_field, key_of},
};
use ringtail_proto::CurrencyCode;

use super::{
    analyzer::Analyzer,
    conversions::OrderReader,
    matcher::EventMatcher,
    metric::{Contribution, MetricPeriod, MetricReader, VisitMetric},
    visit::{ALL_TIME, Visit, VisitEvent, VisitKey},
    window::Window,
};
use crate::{
    Field, Filter, ScanError,
    refs::{EventRef, FieldValue},
};

/// The maximum number of described events of a visit.
const EVENTS_MAX: usize = 200;

/// The visits to list.
pub struct VisitListQuery<'a> {
    /// The period.
    pub period: MetricPeriod,
    /// The metric to which the visits must contribute.
    pub metric: VisitMetric<'a>,
    /// Whether adding to the denominator of a mean counts as a contribution.
    pub includes_base: bool,
    /// Narrows the visits further.
    pub selection: &'a VisitSelection,
    /// The fields of visits to describe.
    pub fields: Vec<Field>,
    /// Only visits before this one are described.
    pub before: Option<VisitKey>,
    /// The number of visits to describe.
    pub limit: usize,
}

/// A subset of visits.
pub enum VisitSelection {
    /// All visits.
    All,
    /// The visits of a person, or those of a visitor and the visitor's users.
    Person(u64),
    /// These visits, regardless of the period, filter and metric.
    Visits(BTreeSet<VisitKey>),
}

impl VisitSelection {
    /// Selects the visits of a user.
    #[must_use]
    pub fn user(user_id: &str) -> Self {
        Self::Person(key_of(user_id.as_bytes()))
    }
}

/// The selected visits, and the numbers of the period's other visits.
#[derive(Default)]
pub struct VisitList {
    /// All selected visits, in order.
    pub selected: Vec<VisitKey>,
    /// One page of them, latest first.
    pub described: Vec<DescribedVisit>,
    /// The visits without a matching event in the period.
    pub filtered: u64,
    /// The matching visits that do not contribute to the metric.
    pub without_contribution: u64,
    /// The visits with only engagement events.
    pub only_engagement: u64,
}

/// A visit with its events.
pub struct DescribedVisit {
    /// The start and the visitor.
    pub key: VisitKey,
    /// The key of the user, or else the visitor.
    pub person: u64,
    /// The time of the last event.
    pub end_ms: i64,
    /// The value of each requested field, or `None` if it was folded into the remainder.
    pub values: Vec<Option<String>>,
    /// The events, in order.
    pub events: Vec<DescribedEvent>,
    /// The number of events that are not described.
    pub more_events: u64,
}

/// An event of a visit.
pub struct DescribedEvent {
    /// The time.
    pub time_ms: i64,
    /// The name.
    pub name: String,
    /// The path of the page.
    pub page: String,
    /// The properties.
    pub properties: BTreeMap<String, String>,
    /// The text that the visitor searched for.
    pub search_term: Option<String>,
    /// The name of each item, or else its id.
    pub items: Vec<String>,
    /// The id of the order that the event represents.
    pub order_id: Option<String>,
    /// The revenue in millionths.
    pub amount: Option<(CurrencyCode, i128)>,
    /// Whether the event matches the filter.
    pub is_match: bool,
}

impl Analyzer<'_> {
    /// Returns the person of the first matching event in the visits that overlap a period.
    pub fn find_person(
        &self,
        period: Range<i64>,
        filter: &Filter,
    ) -> Result<Option<u64>, ScanError> {
        let found = self.read_ranges(&[period], |window| {
            window.prefilter(filter);
            let (mut matcher, mut found) = (EventMatcher::new(window, filter), None);
            window.for_each_visit(|visit| {
                if found.is_none_or(|(key, _)| visit.key < key) && matcher.search(visit) {
                    let mut events = Vec::new();
                    visit.list_events(&ALL_TIME, &mut events)?;
                    let event = events.iter().find(|event| matcher.matches(event));
                    let person =
                        event.map_or(visit.person(), |event| visit.person_at(event.time_ms));
                    found = Some((visit.key, person));
                }
                Ok(())
            })?;
            Ok(found)
        })?;
        Ok(found.into_iter().flatten().min().map(|(_, person)| person))
    }

    /// Selects visits and describes one page of them.
    pub fn list_visits(&self, query: &VisitListQuery<'_>) -> Result<VisitList, ScanError> {
        let mut list = match query.selection {
            VisitSelection::All => self.select(query, None)?,
            VisitSelection::Person(person) => self.select(query, Some(*person))?,
            VisitSelection::Visits(keys) => VisitList {
                selected: keys.iter().copied().collect(),
                ..VisitList::default()
            },
        };
        let end = list
            .selected
            .partition_point(|key| query.before.is_none_or(|before| *key < before));
        let page = list
            .selected
            .get(end.saturating_sub(query.limit)..end)
            .unwrap_or_default();
        let neighbours = page.chunk_by(|one, other| other.start_ms - one.start_ms < HOUR_MS);
        let ranges: Vec<_> = neighbours
            .filter_map(|keys| Some(keys.first()?.start_ms..keys.last()?.start_ms + 1))
            .collect();
        let described = self.read_ranges(&ranges, |window| describe_visits(window, query, page))?;
        let described = BTreeMap::from_iter(
            described
                .into_iter()
                .flatten()
                .map(|visit| (visit.key, visit)),
        );
        list.described = described.into_values().rev().collect();
        Ok(list)
    }

    fn select(
        &self,
        query: &VisitListQuery<'_>,
        person: Option<u64>,
    ) -> Result<VisitList, ScanError> {
        let totals = self.totals_query(
            &query.period.range,
            &self.source.filter,
            query.metric.measures,
        );
        let mut people = Vec::from_iter(person);
        if let Some(key) = person.filter(|_| self.source.people.is_some()) {
            let links = self.links_of([key], LinkReach::Users)?;
            people.extend(links.users_of(key).chain([links.merged().current(key)]));
        }
        let contributes =
            |it: &Contribution| it.value != 0.0 || query.includes_base && it.base > 0.0;
        let windows = self.read_contributing(&query.period, |window| {
            let mut reader = MetricReader::new(window, &totals, &query.metric, &query.period);
            let (mut list, weight) = (VisitList::default(), u64::from(window.is_in_period));
            window.for_each_visit(|visit| {
                if person.is_some()
                    && !people.contains(&visit.person())
                    && !visit.sharing_users().iter().any(|it| people.contains(it))
                {
                    return Ok(());
                }
                let is_match = reader.read(visit)?;
                if reader.contributions.iter().any(contributes) {
                    list.selected.push(visit.key);
                } else if !visit.attributes.is_attended {
                    // A person's timeline also shows the orders and events that belong to no visit.
                    let is_shown = person.is_some()
                        && totals.filter.is_everything()
                        && query.period.range.contains(&visit.key.start_ms);
                    list.selected.extend(is_shown.then_some(visit.key));
                } else if is_match || totals.filter.is_everything() {
                    list.without_contribution += weight;
                } else {
                    list.filtered += weight;
                }
                Ok(())
            })?;
            if person.is_none() {
                list.only_engagement = window.empty_visits * weight;
            }
            list.selected.sort_unstable();
            list.selected.shrink_to_fit();
            self.track_memory(2 * size_of_val(list.selected.as_slice()));
            Ok(list)
        })?;
        let mut sum = VisitList::default();
        sum.selected
            .reserve_exact(windows.iter().map(|it| it.selected.len()).sum());
        for list in windows {
            sum.selected.extend(list.selected);
            sum.filtered += list.filtered;
            sum.without_contribution += list.without_contribution;
            sum.only_engagement += list.only_engagement;
        }
        // The stable sort merges the sorted runs.
        sum.selected.sort();
        sum.selected.dedup();
        Ok(sum)
    }
}

fn describe_visits(
    window: &mut Window<'_>,
    query: &VisitListQuery<'_>,
    page: &[VisitKey],
) -> Result<Vec<DescribedVisit>, ScanError> {
    window.require_fields(&query.fields);
    window.require_descriptions();
    let (mut scope, mut orders) = (EventMatcher::for_scope(window), OrderReader::new(window));
    let (mut described, mut events) = (Vec::new(), Vec::new());
    window.for_each_visit(|visit| {
        if page.binary_search(&visit.key).is_err() {
            return Ok(());
        }
        visit.unpack_texts()?;
        visit.list_events(&ALL_TIME, &mut events)?;
        scope.search(visit);
        let mut shown: Vec<_> = events.iter().enumerate().collect();
        let is_counted = |event: &VisitEvent| {
            scope.matches(event) && query.period.range.contains(&event.time_ms)
        };
        shown.sort_by_key(|(_, event)| (visit.revenue(event).is_none(), !is_counted(event)));
        shown.truncate(EVENTS_MAX);
        shown.sort_by_key(|(index, _)| *index);
        let unlisted = visit
            .segments
            .iter()
            .filter_map(|segment| Some(u64::from(segment.unlisted()?.totals.events)));
        described.push(DescribedVisit {
            key: visit.key,
            person: visit.person(),
            end_ms: visit.end_ms(),
            values: query
                .fields
                .iter()
                .map(|field| field_value(visit, field))
                .collect(),
            more_events: (events.len() - shown.len()) as u64 + unlisted.sum::<u64>(),
            events: shown
                .iter()
                .map(|(_, event)| describe_event(visit, event, &scope, &mut orders))
                .collect::<Result<_, _>>()?,
        });
        Ok(())
    })?;
    Ok(described)
}

fn field_value(visit: &Visit<'_, '_>, field: &Field) -> Option<String> {
    let value = field.value_ref(
        &visit.attributes,
        &EventRef::placeholder(None),
        visit.blocks(),
    );
    match value
        .values(visit.blocks())
        .map(|values| field.value(values, value.id))
    {
        Some(FieldValue::Text(text)) => Some(text.into_owned()),
        Some(FieldValue::Remainder) => None,
        Some(FieldValue::Missing) | None => Some(String::new()),
    }
}

fn describe_event(
    visit: &Visit<'_, '_>,
    event: &VisitEvent,
    scope: &EventMatcher<'_>,
    orders: &mut OrderReader<'_>,
) -> Result<DescribedEvent, ScanError> {
    let item_name = |item| match item_field(item, ItemField::Name) {
        "" => item_field(item, ItemField::Id).to_owned(),
        name => name.to_owned(),
    };
    Ok(DescribedEvent {
        time_ms: event.time_ms,
        name: visit.text(event, EventColumn::Name).to_owned(),
        page: visit.text(event, EventColumn::Page).to_owned(),
        properties: visit
            .properties(event)
            .into_iter()
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect(),
        search_term: visit
            .extras(event, HitKind::SEARCH_TERM)
            .next()
            .map(str::to_owned),
        items: visit.extras(event, HitKind::ITEM).map(item_name).collect(),
        order_id: orders
            .order(visit, event)?
            .map(|order| order.order_id.clone()),
        amount: orders.amount(visit, event)?,
        is_match: scope.matches(event),
    })
}
