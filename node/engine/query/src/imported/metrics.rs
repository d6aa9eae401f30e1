//! Conversions between metrics and the tallies of imported totals.

use ringtail_analytics::{Cell, Precision, Tally, TotalsColumn, TotalsRow};
use ringtail_api_model::Metric;

use crate::{
    metric::{self, Denominators, MetricInputs, Rounding, VisitorCount},
    metric_value::MetricValue,
};

/// Returns the column from which a metric is computed, or `None` if no import has one.
pub(super) const fn column_of(metric: Metric) -> Option<TotalsColumn> {
    Some(match metric {
        _ if metric.is_visitor_metric() => TotalsColumn::Visitors,
        Metric::Visits => TotalsColumn::Visits,
        Metric::Pageviews => TotalsColumn::Pageviews,
        Metric::Events => TotalsColumn::Events,
        Metric::EngagedVisits => TotalsColumn::EngagedVisits,
        Metric::BounceRate | Metric::Bounces => TotalsColumn::Bounces,
        Metric::VisitDuration | Metric::TotalVisitDuration => TotalsColumn::DurationMs,
        Metric::ViewsPerVisit | Metric::VisitPageviews => TotalsColumn::VisitPageviews,
        Metric::ScrollDepth => TotalsColumn::ScrollDepth,
        Metric::TimeOnPage => TotalsColumn::TimeOnPageMs,
        _ => return None,
    })
}

pub(super) const fn is_conversion_rate(metric: Metric) -> bool {
    matches!(metric, Metric::ConversionRate | Metric::GroupConversionRate)
}

/// Returns the numerators and denominators of one of the site's own rows.
pub(crate) fn tallies(inputs: MetricInputs<'_>) -> TotalsRow {
    let cell = inputs.cell;
    let mut row = TotalsRow::default();
    for (column, sum, samples) in [
        (TotalsColumn::Visitors, inputs.capped_visitors.count, 0),
        (TotalsColumn::Visits, cell.visits, 0),
        (TotalsColumn::Pageviews, cell.pageviews, 0),
        (TotalsColumn::Events, cell.events, 0),
        (TotalsColumn::EngagedVisits, cell.engaged_visits, 0),
        (TotalsColumn::Bounces, cell.bounces, inputs.entry_visits),
        (TotalsColumn::DurationMs, cell.duration_ms, cell.entrances),
        (
            TotalsColumn::VisitPageviews,
            cell.visit_pageviews,
            cell.entrances,
        ),
        (
            TotalsColumn::ScrollDepth,
            cell.scroll_sum,
            cell.scroll_count,
        ),
        (
            TotalsColumn::TimeOnPageMs,
            cell.engaged_ms,
            inputs.visits_with_engagement,
        ),
    ] {
        row[column] = Tally { sum, samples };
    }
    row
}

/// Computes a metric from the tally of its column.
pub(super) fn compute(
    metric: Metric,
    Tally { sum, samples }: Tally,
    denominators: &Denominators,
    rounding: Rounding,
) -> MetricValue {
    // A metric reads only its own numerator and denominator, so the tally can fill all fields.
    let cell = Cell {
        events: sum,
        pageviews: sum,
        visits: sum,
        bounces: sum,
        duration_ms: sum,
        visit_pageviews: sum,
        engaged_visits: sum,
        scroll_sum: sum,
        engaged_ms: sum,
        entrances: samples,
        scroll_count: samples,
        ..Cell::new(Precision::Value)
    };
    metric::compute(
        metric,
        MetricInputs::new(&cell, VisitorCount::exact(sum)),
        denominators,
        rounding,
    )
}
