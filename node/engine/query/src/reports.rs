//! Computes the response of a report from a request and a site's state.

use std::sync::Arc;

use hashbrown::{HashMap, HashSet};

use ringtail_analytics::{SiteView, TotalsCatalog};
use ringtail_api_model::{
    Metric, MetricCell, MetricEstimate, StatsComparison, StatsDimension, StatsGoal, StatsMetadata,
    StatsOptions, StatsQueryEcho, StatsRemainder, StatsRequest, StatsResponse, StatsRow,
};
use ringtail_proto::UnixMillis;
use ringtail_scan::Field;

use crate::{
    change::change,
    comparison::CompareOption,
    consistency_token::ConsistencyToken,
    count::{CountedRow, Labeler, REMAINDER_LABEL, RowValue, SpanResult},
    count_visits::VisitCounter,
    dimension::{Interval, QueryDimension},
    engine::{LaneRequest, ReportEngine},
    error::QueryError,
    expired::{EXPIRED_NOTE, expired_before},
    imported::ImportCoverage,
    metric::empty_total,
    metric_value::MetricValue,
    order::first_rows,
    plan::{OrderBy, QueryPlan, Span},
    replica_position::ReplicaPosition,
    source::{GoalInfo, ReplicaView, SiteInfo},
};

/// Added when visitors are counted over more than one local day.
const VISITORS_NOTE: &str = "visitors without their own id get a new hash each local day, so the count over several days is the sum of days";
/// Added when no replica in contact with its group could be reached.
const STALE_NOTE: &str = "no node with the site's latest events could be reached; the numbers are current only up to as_of";
/// Added when a visit, usually a bot, had more events in an hour than are stored individually.
const OVERFLOW_NOTE: &str = "for visits with more than 1,000 events in an hour, filters and combined dimensions only see the orders and the first 1,000";
/// Added when the rows come from rollups that lack some values.
const REMAINDER_NOTE: &str = "the rows come from totals with the 1,000 most frequent values of each hour, day or month, so a row lacks the events of the periods in which its value was rarer";
/// Added when sums have replaced a scan, because the period is large.
const TOTALS_NOTE: &str = "the period is large, so goals, engaged visits and the time on page come from stored totals, which can differ from a scan; set include.exact for exact numbers";
/// Added when a filter on whole visits meets refunds of orders whose visits have expired.
const EXPIRED_ORDERS_NOTE: &str = "for refunds of orders before expired_before, has_done sees only the order and not the other events of its visit";
/// Added when stored visits lack some values.
pub(crate) const FOLDED_NOTE: &str = "some hours had too many distinct values; their rarest ones are counted as (other), and filters do not see their text";
/// Added when a result has money in several currencies.
const CURRENCIES_NOTE: &str = "revenue in several currencies is a list with one amount per currency; set a reporting currency to convert them";
/// Added when a result has an amount outside the reporting currency.
const UNCONVERTED_NOTE: &str =
    "amounts without an exchange rate are listed separately in their own currency";
/// Added when a sales metric has several currencies and the site has no reporting currency.
const NO_CURRENCY_NOTE: &str =
    "sales are listed by currency, because the site has no reporting currency";
/// Added when a query depends on earlier visits, some of which have expired.
const EXPIRED_HISTORY_NOTE: &str = "the visits before expired_before were deleted, so people who stayed away for longer than the site's retention count as new";
/// Added when a query counts users or depends on earlier visits.
const PEOPLE_NOTE: &str = "visitors without a visitor id or user id count as one user per day; their visitor type, visit number and first source are unknown";

impl ReportEngine {
    /// Runs a query.
    ///
    /// `now` determines which day is today. `is_cancelled` is polled periodically and aborts a long report by returning
    /// true.
    ///
    /// # Errors
    ///
    /// Fails if the query is invalid or unsupported, or if rows cannot be read.
    pub fn query(
        &self,
        request: &StatsRequest,
        site: &SiteInfo,
        replica: ReplicaView<'_>,
        now: UnixMillis,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<StatsResponse, QueryError> {
        let imports = match request.include.imports {
            Some(false) => TotalsCatalog::default(),
            _ => TotalsCatalog::load(replica.source, replica.rows)?,
        };
        let plan = QueryPlan::new(
            request,
            site,
            replica.source,
            imports,
            now,
            CompareOption::REPORT,
        )?;
        let request = LaneRequest {
            site,
            replica,
            filters: &[plan.filters.to_filter()],
            is_large: false,
            is_cancelled,
        };
        self.run_in_lanes(&request, |visits| self.execute(&plan, replica, visits))
    }

    fn execute(
        &self,
        plan: &QueryPlan,
        replica: ReplicaView<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<StatsResponse, QueryError> {
        let (site, cells) = (visits.site, self.cell_reader(visits.site, replica));
        let mut result = SpanResult::new(plan, &plan.main, &cells, visits)?;
        let memory = self.memory().reservation();
        memory.grow(
            plan.comparison
                .as_ref()
                .map_or(0, |_| result.memory_bytes()),
        )?;
        let compared = match &plan.comparison {
            Some(span) => Some((span, SpanResult::new(plan, span, &cells, visits)?)),
            None => None,
        };
        if plan.include.empty_buckets {
            Arc::make_mut(&mut result).add_empty_buckets(plan, &plan.main);
        }
        let skipped = usize::try_from(plan.pagination.offset).unwrap_or(usize::MAX);
        let taken = plan.pagination.limit as usize;
        let labeler = Labeler::new(plan, replica.source);
        let first = first_rows(
            &result.rows,
            &plan.order,
            &labeler,
            skipped.saturating_add(taken),
        );
        let shown = first.get(skipped..).unwrap_or_default();
        let total_rows = result.rows.len();
        let response = ResponseBuilder {
            plan,
            site,
            labeler,
            position: replica.position,
        };
        let before = compared
            .as_ref()
            .map(|(span, result)| ComparedSpan::new(span, result, shown));
        let results = shown
            .iter()
            .map(|row| response.row(row, &result, before.as_ref()))
            .collect();
        Ok(StatsResponse {
            results,
            meta: StatsMetadata {
                total_rows: plan.include.total_rows.then_some(total_rows),
                ..response.meta(
                    replica.source,
                    &result,
                    compared.as_ref().map(|(_, other)| other.as_ref()),
                )
            },
            query: response.echo(),
        })
    }
}

/// The comparison span with its result.
struct ComparedSpan<'a> {
    span: &'a Span,
    result: &'a SpanResult,
    /// The rows with the values of a shown row, keyed by bucket index and dimension values.
    rows: HashMap<(usize, &'a [RowValue]), &'a CountedRow>,
}

impl<'a> ComparedSpan<'a> {
    fn new(span: &'a Span, result: &'a SpanResult, shown: &[&CountedRow]) -> Self {
        let shown = HashSet::<_>::from_iter(shown.iter().map(|row| &row.values));
        let rows = result.rows.iter().filter(|row| shown.contains(&row.values));
        let rows = rows.map(|row| ((row.bucket, row.values.as_slice()), row));
        Self {
            span,
            result,
            rows: rows.collect(),
        }
    }
}

/// Builds the response from a plan's results.
struct ResponseBuilder<'a> {
    plan: &'a QueryPlan,
    site: &'a SiteInfo,
    labeler: Labeler<'a>,
    position: ReplicaPosition,
}

impl ResponseBuilder<'_> {
    fn row(
        &self,
        row: &CountedRow,
        result: &SpanResult,
        before: Option<&ComparedSpan<'_>>,
    ) -> StatsRow {
        StatsRow {
            metrics: self.shown(&row.metrics, result),
            dimensions: self.labels(&self.plan.main, row.bucket, row),
            comparison: before.and_then(|before| self.compared(row, before)),
        }
    }

    /// Returns the comparison for a row, or `None` if its time bucket has no partner.
    fn compared(&self, row: &CountedRow, before: &ComparedSpan<'_>) -> Option<StatsComparison> {
        let plan = self.plan;
        let bucket = (*plan.partners.get(row.bucket)?)?;
        let metrics = match before.rows.get(&(bucket, row.values.as_slice())) {
            Some(other) => other.metrics.clone(),
            None => before.result.empty_metrics(plan, bucket, &row.values),
        };
        let plan_metrics = plan.metrics.iter();
        let changes = plan_metrics
            .zip(metrics.iter().zip(&row.metrics))
            .map(|(metric, (before, after))| change(*metric, before, after, plan.rounding()));
        Some(StatsComparison {
            change: changes.collect(),
            dimensions: self.labels(before.span, bucket, row),
            metrics: self.shown(&metrics, before.result),
        })
    }

    /// Returns the metrics of one of the result's rows as the response shows them.
    fn shown(&self, values: &[MetricValue], result: &SpanResult) -> Vec<Option<MetricCell>> {
        let cells = self.plan.metrics.iter().zip(values).map(|(metric, value)| {
            if result.is_empty_total && *value == MetricValue::Absent {
                empty_total(*metric).to_cell()
            } else {
                value.to_cell()
            }
        });
        cells.collect()
    }

    /// Returns the row's dimension labels, taking the time label from a bucket of `span`.
    fn labels(&self, span: &Span, bucket: usize, row: &CountedRow) -> Vec<String> {
        let mut labels = self.labeler.labels(row);
        let dimensions = self.plan.dimensions.iter();
        dimensions
            .map(|dimension| match dimension {
                QueryDimension::Time(_) => span
                    .buckets
                    .get(bucket)
                    .map_or_else(String::new, |bucket| bucket.label.clone()),
                QueryDimension::Value(_) => labels.next().unwrap_or_default().to_owned(),
            })
            .collect()
    }

    fn meta(
        &self,
        source: &SiteView,
        result: &SpanResult,
        compared: Option<&SpanResult>,
    ) -> StatsMetadata {
        let plan = self.plan;
        let approximate = approximate_metrics(&plan.metrics, result, compared);
        let overflow_before = compared.map_or(0, |compared| compared.overflow_events);
        let overflow_events =
            Some(result.overflow_events + overflow_before).filter(|events| *events > 0);
        let labels = |span: &Span| {
            let buckets = span.buckets.iter();
            buckets.map(|bucket| bucket.label.clone()).collect()
        };
        let results = || std::iter::once(result).chain(compared);
        let lacks_history = plan.needs_history()
            && source
                .first_hour()
                .is_some_and(|hour| hour < source.expired_before());
        let lacks_visits = lacks_history
            || results().any(|result| result.lacks_visits || result.has_other_currencies);
        let mut notes = self.notes(result, overflow_events.is_some());
        if results().any(|result| result.has_expired_days) {
            notes.push(EXPIRED_NOTE);
        } else if results().any(|result| result.lacks_visits) {
            notes.push(EXPIRED_ORDERS_NOTE);
        }
        notes.extend(lacks_history.then_some(EXPIRED_HISTORY_NOTE));
        let has_remainder = results().any(|result| result.remainder_values > 0);
        let lacks_values = results().any(|result| result.lacks_values);
        notes.extend(has_remainder.then_some(REMAINDER_NOTE));
        notes.extend(lacks_values.then_some(FOLDED_NOTE));
        let replaces_scan = results().any(|result| result.replaces_scan);
        notes.extend(replaces_scan.then_some(TOTALS_NOTE));
        let has_time_labels = plan.include.time_labels && plan.interval.is_some();
        let mut meta = StatsMetadata {
            index: self.position.index.0,
            as_of: plan.calendar.rfc3339(self.position.leader_time),
            as_of_unix_ms: self.position.leader_time.0,
            generation: self.site.generation.0,
            is_fresh: self.position.is_fresh,
            session: ConsistencyToken::for_response(
                self.site,
                source,
                self.position.index,
                plan.now,
            )
            .to_string(),
            pending_late: source.pending_late() as u64,
            is_exact: approximate.is_empty()
                && overflow_events.is_none()
                && !(lacks_visits || has_remainder || lacks_values || replaces_scan),
            expired_before: expired_before(source).map(|at| plan.calendar.rfc3339(at)),
            unlisted_events: overflow_events,
            approximate,
            date_range: plan.bounds(&plan.main),
            timezone: plan.calendar.name().to_owned(),
            comparison_date_range: plan.comparison.as_ref().map(|span| plan.bounds(span)),
            interval: plan.interval.map(|interval| interval.name().to_owned()),
            time_labels: has_time_labels.then(|| labels(&plan.main)),
            remainder: self.remainder(result),
            missing_events_max: results()
                .map(|result| result.missing_events_max)
                .max()
                .filter(|_| has_remainder),
            goals: self.goals(source),
            notes: notes.into_iter().map(str::to_owned).collect(),
            ..StatsMetadata::default()
        };
        ImportCoverage::describe(plan, results().map(|result| &result.imports), &mut meta);
        meta
    }

    fn remainder(&self, result: &SpanResult) -> Option<StatsRemainder> {
        let value = self.plan.values.first()?;
        (result.remainder_values > 0).then(|| StatsRemainder {
            dimension: value.name.clone(),
            label: REMAINDER_LABEL.to_owned(),
            values_max: result.remainder_values,
        })
    }

    fn goals(&self, source: &SiteView) -> Option<Vec<StatsGoal>> {
        let mut values = self.plan.values.iter();
        values.find(|value| value.field == Field::Goal)?;
        let goals = GoalInfo::all(source).into_iter();
        let goals = goals.map(|goal| StatsGoal {
            name: goal.name,
            since: self.plan.calendar.rfc3339(goal.since),
        });
        Some(goals.collect())
    }

    fn notes(&self, result: &SpanResult, has_overflow: bool) -> Vec<&'static str> {
        let plan = self.plan;
        let range = plan.main.range;
        let last = UnixMillis(range.end.0 - 1);
        let mut notes = Vec::new();
        if !self.position.is_fresh {
            notes.push(STALE_NOTE);
        }
        if has_overflow {
            notes.push(OVERFLOW_NOTE);
        }
        if plan.metrics.iter().any(|metric| metric.is_visitor_metric())
            && plan.calendar.date(range.start) != plan.calendar.date(last)
        {
            notes.push(VISITORS_NOTE);
        }
        if plan.needs_people() {
            notes.push(PEOPLE_NOTE);
        }
        let values = result
            .rows
            .iter()
            .flat_map(|row| plan.metrics.iter().zip(&row.metrics));
        for note in values.filter_map(|(metric, value)| self.currency_note(*metric, value)) {
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
        notes
    }

    fn currency_note(&self, metric: Metric, value: &MetricValue) -> Option<&'static str> {
        let amounts = value.money();
        match (metric.is_sales_metric(), &self.site.currency) {
            (_, Some(reporting)) => {
                let is_converted = amounts
                    .iter()
                    .all(|money| money.amount.currency == reporting.code.as_str());
                (!is_converted).then_some(UNCONVERTED_NOTE)
            }
            (true, None) => (amounts.len() > 1).then_some(NO_CURRENCY_NOTE),
            (false, None) => (amounts.len() > 1).then_some(CURRENCIES_NOTE),
        }
    }

    fn echo(&self) -> StatsQueryEcho {
        let plan = self.plan;
        let range = &plan.main.range;
        let dimensions = plan.dimensions.iter();
        let order = plan.order.iter().map(|key| {
            let name = match key.by {
                OrderBy::Time => plan
                    .interval
                    .map_or(StatsDimension::Time.name(), Interval::name)
                    .to_owned(),
                OrderBy::Value(position) | OrderBy::Number(position) => plan
                    .values
                    .get(position)
                    .map_or_else(String::new, |value| value.name.clone()),
                OrderBy::Metric(position) => plan
                    .metrics
                    .get(position)
                    .map_or_else(String::new, |metric| metric.name().to_owned()),
            };
            let direction = if key.is_descending { "desc" } else { "asc" };
            (name, direction.to_owned())
        });
        StatsQueryEcho {
            site_id: self.site.domain.clone(),
            metrics: plan.metrics.iter().copied().map(String::from).collect(),
            // Plausible reports the last second of the range, not the first one after it.
            date_range: [range.start, UnixMillis(range.end.0 - 1_000)]
                .map(|end| plan.calendar.rfc3339(end)),
            dimensions: dimensions
                .map(|dimension| dimension.name().to_owned())
                .collect(),
            filters: plan.filters.requested.clone(),
            order_by: order.collect(),
            include: StatsOptions {
                imports: plan.include.imports.or(Some(!plan.imports.is_empty())),
                ..plan.include.clone()
            },
            pagination: plan.pagination,
        }
    }
}

/// Returns the estimated metrics with their largest errors.
fn approximate_metrics(
    metrics: &[Metric],
    result: &SpanResult,
    compared: Option<&SpanResult>,
) -> Vec<MetricEstimate> {
    let mut approximate = Vec::new();
    for (position, metric) in metrics.iter().enumerate() {
        let error = |result: &SpanResult| result.errors.get(position).copied().unwrap_or(0.0);
        let error = error(result).max(compared.map_or(0.0, error));
        if error > 0.0 {
            approximate.push(MetricEstimate {
                metric: metric.name().to_owned(),
                relative_standard_error: (error * 1e6).round() / 1e6,
            });
        }
    }
    approximate
}
