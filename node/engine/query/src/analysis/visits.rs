//! The visits behind a number, and the timelines of people.

use std::collections::BTreeSet;

use ringtail_api_model::{
    LeftOutCount, Metric, MoneyCell, StatsDimension, VisitDocument, VisitEventDocument,
    VisitEventStatus, VisitsOptions, VisitsResult,
};
use ringtail_proto::UnixMillis;
use ringtail_scan::{
    DescribedEvent, DescribedVisit, Field, Filter, Grouping, Matcher, VisitKey, VisitList,
    VisitListQuery, VisitSelection,
};

use super::{context::AnalysisContext, request::bounded, runner::Needs, visit_metric::by_visit};
use crate::{QueryError, error::invalid, period::TimeRange};

const VISITS_MAX: usize = 100;
/// The dimensions that describe a visit. The first two are shown even if they are empty.
const DIMENSIONS: [StatsDimension; 17] = [
    StatsDimension::Source,
    StatsDimension::Channel,
    StatsDimension::Referrer,
    StatsDimension::UtmSource,
    StatsDimension::UtmMedium,
    StatsDimension::UtmCampaign,
    StatsDimension::UtmContent,
    StatsDimension::UtmTerm,
    StatsDimension::EntryPage,
    StatsDimension::ExitPage,
    StatsDimension::Country,
    StatsDimension::Region,
    StatsDimension::City,
    StatsDimension::Device,
    StatsDimension::Os,
    StatsDimension::Browser,
    StatsDimension::Language,
];
/// The properties in which shops that send plain revenue events put the order's id.
const ORDER_PROPERTIES: [&str; 3] = ["order", "order_id", "transaction_id"];

impl AnalysisContext<'_> {
    pub(super) fn visits(
        &self,
        options: &VisitsOptions,
        range: &TimeRange,
    ) -> Result<VisitsResult, QueryError> {
        let limit = bounded("limit", options.limit.unwrap_or(20), 1..=VISITS_MAX)?;
        let before = options.cursor.as_deref().map(parse_cursor).transpose()?;
        let dimensions: Vec<_> = DIMENSIONS
            .iter()
            .map(|dimension| self.grouping(dimension.name()))
            .collect::<Result<_, _>>()?;
        let selection = self.selection(options, range)?;
        let (list, unlisted) =
            self.run_with_counter(&Needs::period(range), |analyzer, counter| {
                let query = VisitListQuery {
                    period: self.metric_period(range, counter)?,
                    metric: by_visit(self.metric()),
                    includes_base: self.metric() != Metric::BounceRate,
                    selection: &selection,
                    fields: dimensions
                        .iter()
                        .map(|dimension| dimension.field.clone())
                        .collect(),
                    before,
                    limit,
                };
                let list = analyzer
                    .list_visits(&query)
                    .map_err(|error| counter.scan_error(error))?;
                Ok((list, analyzer.unlisted_events()))
            })?;
        let last = list
            .described
            .last()
            .map(|visit| visit.key)
            .filter(|last| list.selected.first() != Some(last));
        let mut visitors = Vec::from_iter(list.selected.iter().map(|key| key.visitor));
        visitors.sort_unstable();
        visitors.dedup();
        Ok(VisitsResult {
            total_visits: list.selected.len() as u64,
            total_visitors: visitors.len() as u64,
            next: last.map(|key| format!("{}_{:016x}", key.start_ms, key.visitor)),
            left_out: self.left_out(&list, unlisted),
            visits: list
                .described
                .into_iter()
                .map(|visit| self.visit_document(visit, &dimensions, range))
                .collect(),
        })
    }

    fn selection(
        &self,
        options: &VisitsOptions,
        range: &TimeRange,
    ) -> Result<VisitSelection, QueryError> {
        let VisitsOptions {
            person,
            visitor,
            user_id,
            order_id,
            cell,
            ..
        } = options;
        match (person, visitor, user_id, order_id, cell) {
            (None, None, None, None, None) => Ok(VisitSelection::All),
            (Some(id), None, None, None, None) | (None, Some(id), None, None, None) => {
                match u64::from_str_radix(id, 16) {
                    Ok(person) if id.len() == 16 => Ok(VisitSelection::Person(person)),
                    _ => invalid("person must be the 16 hexadecimal digits from a listed visit"),
                }
            }
            (None, None, Some(id), None, None) => Ok(VisitSelection::user(id)),
            (None, None, None, Some(id), None) => Ok(self.buyer(id, range)?.map_or(
                VisitSelection::Visits(BTreeSet::new()),
                VisitSelection::Person,
            )),
            (None, None, None, None, Some(cell)) => {
                self.cell_visits(cell, range).map(VisitSelection::Visits)
            }
            _ => invalid("at most one of person, visitor, user_id, order_id and cell may be given"),
        }
    }

    /// Returns the person who placed an order. A purchase that is not in the ledger must be in the period.
    fn buyer(&self, order_id: &str, range: &TimeRange) -> Result<Option<u64>, QueryError> {
        let equals = |field, expected: String| {
            Filter::Value(field, Matcher::new(move |value| value == expected))
        };
        let order = self.replica.source.order(order_id, self.replica.rows)?;
        let (range, filter) = match order.and_then(|order| order.origin) {
            Some(origin) => (
                TimeRange::from_instants(origin.time, UnixMillis(origin.time.0 + 1)),
                equals(Field::OrderMark, origin.mark.to_string()),
            ),
            None => {
                let has_id = ORDER_PROPERTIES
                    .map(|name| equals(Field::Property(name.into()), order_id.to_owned()));
                (
                    *range,
                    Filter::All(vec![Filter::purchases(), Filter::Any(has_id.into())]),
                )
            }
        };
        self.run(&Needs::period(&range), |analyzer| {
            analyzer.find_person(range.millis(), &filter)
        })
    }

    fn left_out(&self, list: &VisitList, unlisted: u64) -> Vec<LeftOutCount> {
        let reasons = [
            (
                "filtered",
                list.filtered,
                false,
                "They have no event in the period that matches the filters.",
            ),
            (
                "no_contribution",
                list.without_contribution,
                false,
                "They add nothing to this metric in the period.",
            ),
            (
                "only_engagement",
                list.only_engagement,
                false,
                "They only report time on a page, without a page view or another event.",
            ),
            (
                "unlisted",
                unlisted,
                true,
                "Only the orders and the first 1,000 events of a visit in one hour are stored individually.",
            ),
            (
                "pending_late",
                self.replica.source.pending_late() as u64,
                true,
                "They arrived late and will appear after the next checkpoint.",
            ),
        ];
        let reasons = reasons.into_iter().filter(|(_, count, ..)| *count > 0);
        let describe =
            |(reason, count, is_events, explanation): (&str, u64, bool, &str)| LeftOutCount {
                reason: reason.to_owned(),
                count,
                is_events,
                explanation: explanation.to_owned(),
            };
        reasons.map(describe).collect()
    }

    fn visit_document(
        &self,
        visit: DescribedVisit,
        dimensions: &[Grouping<'_>],
        range: &TimeRange,
    ) -> VisitDocument {
        let values = DIMENSIONS
            .iter()
            .zip(dimensions)
            .zip(&visit.values)
            .enumerate();
        let values =
            values.filter(|(index, (_, value))| *index < 2 || value.as_deref() != Some(""));
        VisitDocument {
            person: format!("{:016x}", visit.person),
            visitor: format!("{:016x}", visit.key.visitor),
            start: self.plan.calendar.rfc3339(UnixMillis(visit.key.start_ms)),
            duration_seconds: (visit.end_ms - visit.key.start_ms) as f64 / 1_000.0,
            dimensions: values
                .map(|(_, ((name, dimension), value))| {
                    (name.to_string(), (dimension.label)(value.as_deref()))
                })
                .collect(),
            // The service adds the rules, because they belong to the gateway and the site's metadata.
            source_rule: String::new(),
            channel_rule: String::new(),
            events: visit
                .events
                .into_iter()
                .map(|event| self.event_document(event, range))
                .collect(),
            more_events: visit.more_events,
        }
    }

    fn event_document(&self, event: DescribedEvent, range: &TimeRange) -> VisitEventDocument {
        VisitEventDocument {
            time: self.plan.calendar.rfc3339(UnixMillis(event.time_ms)),
            name: event.name,
            page: event.page,
            props: event.properties,
            search_term: event.search_term,
            items: event.items,
            order_id: event.order_id,
            revenue: event
                .amount
                .map(|(currency, micros)| MoneyCell::new(currency, micros, 1)),
            status: match (range.millis().contains(&event.time_ms), event.is_match) {
                (false, _) => VisitEventStatus::OtherPeriod,
                (true, false) => VisitEventStatus::Filtered,
                (true, true) => VisitEventStatus::Counted,
            },
        }
    }
}

fn parse_cursor(cursor: &str) -> Result<VisitKey, QueryError> {
    let key = cursor.split_once('_').and_then(|(start, visitor)| {
        Some(VisitKey {
            start_ms: start.parse().ok()?,
            visitor: u64::from_str_radix(visitor, 16).ok()?,
        })
    });
    key.map_or_else(
        || invalid("cursor must be the value of next from the previous page"),
        Ok,
    )
}
