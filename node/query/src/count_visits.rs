//! Rows of numbers from the site's visits, event by event: any filter, any combination, any range.

use std::{collections::HashMap, ops::Range, sync::Arc};

use ringtail_analytics::{
    Field, Filter, Measure, SEGMENT_HITS_MAX, Precision, ScanQuery, Scan, ScanError, ScanLimits,
    ScanResult, SiteVisits, ScanRow,
};
use ringtail_proto::{RowReader, Text, UnixMillis};
use ringtail_runtime::pause_for_urgent;

use crate::{
    answer_cache::AnswerCache,
    cache::{BlockCache, SiteBlocks},
    count::{Counted, Naming, RowValue},
    error::QueryError,
    lane::{Lane, LaneLimits},
    metric::{Metric, Numbers, Shares, Visitors},
    plan::{Plan, Span},
    shards::in_shards,
    source::{SiteInfo, SiteSource},
};

/// Counts from visits.
pub(crate) struct VisitCounter<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) source: &'a dyn SiteSource,
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) blocks: &'a BlockCache,
    pub(crate) answers: &'a AnswerCache,
    pub(crate) lane: &'a Lane,
    /// Estimates of a range with at most so many events are replaced unasked.
    pub(crate) exact_events_max: u64,
    /// No lane takes more.
    pub(crate) is_last_lane: bool,
    /// Asked now and then: true when nobody waits for the answer any more.
    pub(crate) is_over: &'a (dyn Fn() -> bool + Sync),
}

/// What visits can say.
pub(crate) enum FromVisits {
    Counted(Arc<Counted>),
    /// Nothing, for this reason.
    Unknown(QueryError),
}

impl VisitCounter<'_> {
    /// Counts a span, unless somebody has asked the same since anything changed.
    pub(crate) fn count(&self, plan: &Plan, span: &Span) -> Result<FromVisits, QueryError> {
        let known = self.source.version(span.range.start, span.range.end);
        let question = format!(
            "{:?} {:?} {known:?} {:?} {:?} {:?} {:?} {:?}",
            self.site.id,
            self.site.generation,
            plan.filters.json,
            plan.values,
            plan.metrics,
            self.source.goal_conditions(),
            span.buckets,
        );
        self.answers.get(question, || self.look(plan, span))
    }

    fn look(&self, plan: &Plan, span: &Span) -> Result<FromVisits, QueryError> {
        let _permit = self.lane.enter(self.site.id, self.is_over)?;
        let range = (span.range.start, span.range.end);
        let read = SiteBlocks {
            site: self.site,
            cache: self.blocks,
        };
        let limits = self.lane.limits;
        let visits = self
            .source
            .visits(range, self.rows, &read, limits.visits_bytes_max)?;
        let tests = |visits: &SiteVisits| visits.events().saturating_mul(plan.filters.conditions);
        let Some(visits) = visits.filter(|visits| tests(visits) <= limits.tests_max) else {
            return match self.is_last_lane {
                true => Ok(FromVisits::Unknown(QueryError::TooManyEvents)),
                false => Err(QueryError::TooManyEvents),
            };
        };
        let (is_large, is_over) = (self.is_last_lane, self.is_over);
        let between_steps = || {
            if is_large {
                pause_for_urgent();
            }
            is_over()
        };
        let asking = Asking {
            counter: self,
            is_over: &between_steps,
            plan,
            span,
            visits,
        };
        asking.answer()
    }
}

/// One span of a plan with its visits.
struct Asking<'a> {
    counter: &'a VisitCounter<'a>,
    /// As the counter's; in a large scan it pauses for small ones, too.
    is_over: &'a (dyn Fn() -> bool + Sync),
    plan: &'a Plan,
    span: &'a Span,
    visits: SiteVisits,
}

/// Goals, properties and money say who converted, not who might have.
const fn is_of_conversions(field: &Field) -> bool {
    matches!(field, Field::Goal) || field.is_optional()
}

impl Asking<'_> {
    fn answer(&self) -> Result<FromVisits, QueryError> {
        let plan = self.plan;
        let fields: Vec<Field> = plan
            .values
            .iter()
            .map(|value| value.field.clone())
            .collect();
        let metrics = plan.metrics.iter().flat_map(|metric| metric.measures());
        let measures = metrics.copied().collect();
        let filter = plan.filters.to_filter();
        let scanned = self.scan(filter, &fields, self.buckets(), measures)?;
        if let Some(hour) = scanned.last_unlisted_hour {
            let zone = self.counter.source.zone();
            let first = plan.calendar.rfc3339(UnixMillis(zone.hour_end(hour).0));
            return Ok(FromVisits::Unknown(QueryError::Invalid(format!(
                "events before {first} were counted without being kept one by one: ask from then on, or wait until they \
                 are derived anew from the archive; `ringtail status` says how far that is"
            ))));
        }
        let whole = Shares {
            range: self.visitors(Metric::Percentage, || plan.filters.to_filter())?,
            converting: self.visitors(Metric::ConversionRate, || {
                plan.filters.without(&is_of_conversions)
            })?,
            group: Visitors::default(),
        };
        let groups = self.groups(&fields)?;
        let naming = Naming::new(plan, self.counter.source);
        let mut counted = Counted::nothing(plan);
        counted.unlisted_events = scanned.unlisted_events;
        counted.outgrows_sums = outgrows_sums(&scanned, &whole);
        for row in scanned.rows {
            if (self.is_over)() {
                return Err(QueryError::TooLong);
            }
            let group = (!groups.is_empty()).then(|| groups.get(&group_of(&row, &fields)));
            let group = group.flatten().copied();
            let shares = Shares {
                group: Visitors::exactly(group.unwrap_or_default()),
                ..whole
            };
            let values = row.values.into_iter().map(|value| match value {
                Some(text) => RowValue::Text(text),
                None => RowValue::Remainder,
            });
            let numbers = Numbers {
                cell: &row.cell,
                visitors: Visitors::exactly(row.visitors),
                entered: row.bounce_base_visits,
                readers: row.engaged_time_visits,
            };
            counted.add(&naming, row.bucket, values.collect(), numbers, &shares)?;
        }
        counted.add_missing_total(&naming)?;
        Ok(FromVisits::Counted(Arc::new(counted)))
    }

    /// The visitors of the whole range, if a metric needs them.
    fn visitors(
        &self,
        metric: Metric,
        filter: impl FnOnce() -> Filter,
    ) -> Result<Visitors, QueryError> {
        if !self.plan.metrics.contains(&metric) {
            return Ok(Visitors::default());
        }
        let range = self.span.range.start..self.span.range.end;
        let scanned = self.scan(filter(), &[], vec![range], Vec::new())?;
        let total = scanned.rows.first().map_or(0, |row| row.visitors);
        Ok(Visitors::exactly(total))
    }

    /// Whoever might have converted in each row's group, if a metric needs them.
    fn groups(&self, fields: &[Field]) -> Result<HashMap<Group, u64>, QueryError> {
        if !self.plan.metrics.contains(&Metric::GroupConversionRate) {
            return Ok(HashMap::new());
        }
        let others: Vec<Field> = fields
            .iter()
            .filter(|field| !is_of_conversions(field))
            .cloned()
            .collect();
        let filter = self.plan.filters.without(&is_of_conversions);
        let scanned = self.scan(filter, &others, self.buckets(), Vec::new())?;
        let groups = scanned.rows.into_iter();
        Ok(groups
            .map(|row| ((row.bucket, row.values), row.visitors))
            .collect())
    }

    fn buckets(&self) -> Vec<Range<UnixMillis>> {
        let buckets = self.span.buckets.iter();
        buckets.map(|bucket| bucket.start..bucket.end).collect()
    }

    fn scan(
        &self,
        filter: Filter,
        by: &[Field],
        buckets: Vec<Range<UnixMillis>>,
        measures: Vec<Measure>,
    ) -> Result<ScanResult, QueryError> {
        let question = ScanQuery {
            filter,
            group_by: by.to_vec(),
            buckets,
            goals: self.counter.source.goal_conditions().to_vec(),
            measures,
        };
        let LaneLimits {
            rows_max, threads, ..
        } = self.counter.lane.limits;
        let limits = ScanLimits {
            rows_max,
            is_cancelled: self.is_over,
        };
        let scan = Scan::new(&self.visits, &question);
        let shards = in_shards(threads, |shard| scan.count(shard, &limits));
        match shards.and_then(|shards| ScanResult::merge(shards, &limits)) {
            Ok(scanned) => Ok(scanned),
            Err(ScanError::TooManyRows) => Err(QueryError::TooManyRows(rows_max)),
            Err(ScanError::Cancelled) => Err(QueryError::TooLong),
            Err(ScanError::Rows(error)) => Err(error.into()),
        }
    }
}

/// True when the sums of the same question have a sketch where the answer has a number of visitors.
fn outgrows_sums(scanned: &ScanResult, shares: &Shares) -> bool {
    let exact_max = |precision: Precision| precision.exact_hashes_max() as u64;
    // A cap may have put some visitors of a value into the remainder: then either has half of them at least.
    let is_capped = scanned.rows.len() > SEGMENT_HITS_MAX || scanned.unlisted_events > 0;
    let of_value = exact_max(Precision::Value) * (1 + u64::from(is_capped));
    let of_range = shares.range.count.max(shares.converting.count);
    scanned.rows.iter().any(|row| match row.values.is_empty() {
        true => row.visitors.max(of_range) > exact_max(Precision::Total),
        false => row.visitors > of_value || of_range > exact_max(Precision::Total),
    })
}

/// A bucket with values.
type Group = (usize, Vec<Option<Text>>);

fn group_of(row: &ScanRow, fields: &[Field]) -> Group {
    let values = fields.iter().zip(&row.values);
    let others = values.filter(|(field, _)| !is_of_conversions(field));
    (row.bucket, others.map(|(_, value)| value.clone()).collect())
}
