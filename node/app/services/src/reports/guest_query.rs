//! Keeps the reports of a guest within the published scope, and hides small groups of people.
//!
//! A minimum size alone would not protect anyone, because the difference of two large groups can be one person. Guests
//! therefore have no negations, lists, patterns or periods between instants, from which such pairs are built.

use jiff::civil::Date;
use ringtail_api_model::{
    DateRangeSpec, DimensionScope, FilterOperator, FilterValue, GuestReport, GuestScope, Metric,
    MetricCell, StatsDimension, StatsFilter, StatsPagination, StatsRequest, StatsResponse,
};

use crate::{access::not_shared, error::ApiError};

/// The request of a guest, with the facts that are needed to limit its response.
pub(super) struct GuestQuery {
    original: StatsRequest,
    /// Whether rows are labelled with anything but a time.
    has_labels: bool,
    /// Whether a row can describe fewer than all visitors of its time, or the sales of a few minutes.
    is_narrowed: bool,
}

impl GuestQuery {
    /// Checks a request, and adds the segment and the metrics that count each row's people.
    pub(super) fn prepare(
        scope: &GuestScope,
        request: &mut StatsRequest,
    ) -> Result<Self, ApiError> {
        check_periods(&request.date_range, request.include.compare.as_ref())?;
        let mut has_labels = false;
        for name in &request.dimensions {
            has_labels |= shown_dimension(scope, name)?.scope() != DimensionScope::Time;
        }
        let original = request.clone();
        for filter in take_own_filters(scope, &mut request.filters) {
            match &filter {
                StatsFilter::Condition(it)
                    if it.operator == FilterOperator::Is
                        && it.values.len() == 1
                        && it.is_case_sensitive() =>
                {
                    shown_dimension(scope, &it.dimension)?
                }
                _ => return Err(not_shared("filters other than `is` with one value")),
            };
            request.filters.push(filter);
        }

        let has_sales = request.metrics.iter().any(|name| reveals_sales(name));
        let is_live = matches!(&request.date_range, DateRangeSpec::Named(name) if name.starts_with("realtime"));
        if is_live && !scope.shows(GuestReport::Realtime) {
            return Err(not_shared("current visitors"));
        }
        let is_by_minute = is_live
            || request
                .dimensions
                .iter()
                .any(|name| name == StatsDimension::Minute.name());
        let is_narrowed = has_labels || !request.filters.is_empty() || has_sales && is_by_minute;
        if has_sales && scope.hide_sales {
            return Err(not_shared("sales metrics"));
        }
        if is_narrowed {
            if request
                .metrics
                .iter()
                .any(|name| name == StatsRequest::ALL_METRICS)
            {
                return Err(not_shared("`*` with dimensions or filters"));
            }
            for metric in [Metric::Visitors]
                .into_iter()
                .chain(has_sales.then_some(Metric::Buyers))
                .map(String::from)
            {
                if !request.metrics.contains(&metric) {
                    request.metrics.push(metric);
                }
            }
            // Gaps in a page would reveal the hidden rows, so the pages are formed afterwards.
            if (1..=StatsRequest::ROWS_MAX).contains(&request.pagination.limit) {
                request.pagination = StatsPagination {
                    offset: 0,
                    limit: rows_needed(&original),
                };
            }
        }
        Ok(Self {
            original,
            has_labels,
            is_narrowed,
        })
    }

    /// Returns a prepared request without the buyers that were added to it. All sales of its response are then hidden.
    pub(super) fn without_buyers(&self, request: &StatsRequest) -> Option<StatsRequest> {
        let mut request = request.clone();
        let is_added = request.metrics.pop()? == Metric::Buyers.name()
            && request.metrics.len() >= self.original.metrics.len();
        is_added.then_some(request)
    }

    /// Removes the rows and numbers of small groups, and the additions of [`Self::prepare`].
    pub(super) fn finish(self, mut report: StatsResponse) -> StatsResponse {
        if !self.is_narrowed {
            return report;
        }
        let Self {
            original,
            has_labels,
            ..
        } = self;
        let (metrics, width) = (&report.query.metrics, original.metrics.len());
        let keeps_empty_rows =
            !has_labels && (original.dimensions.is_empty() || original.include.empty_buckets);
        let goal = StatsDimension::Goal.name();
        let has_goal = original.dimensions.iter().any(|name| name == goal)
            || original
                .filters
                .iter()
                .any(|it| matches!(it, StatsFilter::Condition(it) if it.dimension == goal));
        let first_key = report.query.order_by.first();
        let sales_order = first_key
            .filter(|(name, _)| reveals_sales(name))
            .and_then(|(name, _)| metrics.iter().position(|it| it == name));
        report.results.retain_mut(|row| {
            let is_shown = hide_small_groups(metrics, &mut row.metrics, width, has_goal);
            if let Some(earlier) = &mut row.comparison {
                hide_small_groups(metrics, &mut earlier.metrics, width, has_goal);
                earlier.change.truncate(width);
                for ((change, before), now) in earlier
                    .change
                    .iter_mut()
                    .zip(&earlier.metrics)
                    .zip(&row.metrics)
                {
                    change.take_if(|_| before.is_none() || now.is_none());
                }
            }
            // The position of a row would reveal its hidden sales.
            keeps_empty_rows
                || is_shown && sales_order.is_none_or(|column| row.cell(column).is_some())
        });
        report.meta.total_rows = report.meta.total_rows.and(Some(report.results.len()));
        let StatsPagination { offset, limit } = original.pagination;
        report.results = report
            .results
            .into_iter()
            .skip(offset as usize)
            .take(limit as usize)
            .collect();
        report
            .meta
            .approximate
            .retain(|it| original.metrics.contains(&it.metric));
        // Notes count the orders and events that a report leaves out.
        report.meta.notes.clear();
        (
            report.query.metrics,
            report.query.filters,
            report.query.pagination,
        ) = (original.metrics, original.filters, original.pagination);
        report
    }
}

/// Returns how many rows must be read for the requested page.
fn rows_needed(request: &StatsRequest) -> u64 {
    let first_key = match request.order_by.as_deref() {
        Some([(name, direction), ..]) => Some(name).filter(|_| direction == "desc"),
        _ => request.metrics.first().filter(|_| {
            !request
                .dimensions
                .iter()
                .any(|name| name.starts_with(StatsDimension::Time.name()))
        }),
    };
    let has_small_groups_last = first_key.is_some_and(|name| name == Metric::Visitors.name());
    if has_small_groups_last && !request.include.total_rows {
        request
            .pagination
            .offset
            .saturating_add(request.pagination.limit)
            .min(StatsRequest::ROWS_MAX)
    } else {
        StatsRequest::ROWS_MAX
    }
}

/// Clears the cells that describe too few people, and keeps the first `width`. Returns false if all are cleared.
fn hide_small_groups(
    metrics: &[String],
    cells: &mut Vec<Option<MetricCell>>,
    width: usize,
    has_goal: bool,
) -> bool {
    let [has_visitors, has_buyers] = [Metric::Visitors, Metric::Buyers].map(|metric| {
        let column = metrics.iter().position(|name| name == metric.name());
        column.and_then(|column| cells.get(column)?.as_ref()?.count())
            >= Some(GuestScope::PEOPLE_MIN)
    });
    cells.truncate(width);
    for (cell, name) in cells.iter_mut().zip(metrics) {
        // The visitors of a goal are those who brought its revenue.
        let is_goal_revenue = has_goal
            && name
                .parse::<Metric>()
                .is_ok_and(|metric| !metric.is_sales_metric());
        // The amount of one order would identify its buyer in every breakdown.
        let is_shown = if reveals_sales(name) && !is_goal_revenue {
            has_buyers
        } else {
            has_visitors
        };
        cell.take_if(|_| !is_shown);
    }
    has_visitors || has_buyers
}

/// Returns true if a metric of this name is about revenue, orders or products.
pub(crate) fn reveals_sales(name: &str) -> bool {
    name == StatsRequest::ALL_METRICS
        || name
            .parse::<Metric>()
            .is_ok_and(|metric| metric.is_money() || metric.is_sales_metric())
}

fn shown_dimension(scope: &GuestScope, name: &str) -> Result<StatsDimension, ApiError> {
    StatsDimension::from_name(name)
        .filter(|it| scope.shows_dimension(*it))
        .ok_or_else(|| not_shared(format!("the dimension {name:?}")))
}

/// Replaces `filters` with the segment of the scope, and returns the other filters that it had.
pub(crate) fn take_own_filters(
    scope: &GuestScope,
    filters: &mut Vec<StatsFilter>,
) -> Vec<StatsFilter> {
    let segment = scope.segment.map(|id| StatsFilter::Segment {
        ids: vec![FilterValue::Number(id.into())],
        is_negated: false,
    });
    let mut own = std::mem::replace(filters, Vec::from_iter(segment));
    own.retain(|filter| !filters.contains(filter));
    own
}

/// Fails unless both periods have a name or consist of whole days.
pub(crate) fn check_periods(
    period: &DateRangeSpec,
    comparison: Option<&DateRangeSpec>,
) -> Result<(), ApiError> {
    let is_date = |text: &String| {
        text.parse::<Date>()
            .is_ok_and(|date| date.to_string() == *text)
    };
    let has_instant = |period: &DateRangeSpec| matches!(period, DateRangeSpec::Between(ends) if !ends.iter().all(is_date));
    if has_instant(period) || comparison.is_some_and(has_instant) {
        return Err(not_shared("periods other than whole days"));
    }
    Ok(())
}
