//! Explains anomalies and the periods of email reports with the same analysis that explains changes on the dashboard.

use jiff::civil::DateTime;
use ringtail_api_model::{
    AnalysisScope, ChangeCause, ChangesOptions, DateRangeSpec, Metric, StatsFilter,
};
use ringtail_notify::{EmailBlock, one_line, sanitize};

use crate::{
    ForecastError, ReportSource, grid::Grid, measure::Measure, response::AnomalyCause,
    schedule::ReportPeriod,
};

/// An anomalous period and the ordinary periods that it is compared with. Periods are identified by their last buckets.
pub(crate) struct Comparison {
    pub(crate) grid: Grid,
    pub(crate) bucket: DateTime,
    /// The nearest period comes first.
    pub(crate) comparable: Vec<DateTime>,
    /// The number of buckets in each period. It is 1 except within a level shift.
    pub(crate) length: usize,
}

/// Returns the segments that explain an anomaly, with their values per bucket. Returns `None` if there are no visits to
/// compare.
pub(crate) async fn causes(
    source: &ReportSource,
    measure: &Measure,
    comparison: &Comparison,
) -> Result<Option<Vec<AnomalyCause>>, ForecastError> {
    let range = |last: &DateTime| {
        comparison
            .grid
            .range(*last, comparison.length, &source.zone)
    };
    let mut baseline: Vec<_> = comparison
        .comparable
        .iter()
        .map(range)
        .collect::<Result<_, _>>()?;
    while !baseline.is_empty() {
        let scope = AnalysisScope::new(
            source.site.domain.as_str(),
            range(&comparison.bucket)?,
            measure.filters.clone(),
        );
        let options = ChangesOptions {
            metric: Some(measure.metric.into()),
            currency: measure.currency.clone(),
            baseline: baseline.clone(),
        };
        if let Some(change) = source.explain_change(scope, options).await? {
            let buckets = if measure.kind().is_sum() {
                comparison.length
            } else {
                1
            };
            // The shares exceed the whole if other visits moved the other way.
            let shares: f64 = change
                .causes
                .iter()
                .filter_map(|cause| Some(cause.share?.max(0.0)))
                .sum();
            return Ok(Some(
                change
                    .causes
                    .into_iter()
                    .filter_map(|cause| per_bucket(cause, buckets as f64, shares.max(1.0)))
                    .collect(),
            ));
        }
        // The most distant period may have expired.
        baseline.pop();
    }
    Ok(None)
}

/// Returns `None` for a segment that moved against the anomaly.
fn per_bucket(cause: ChangeCause, buckets: f64, all_shares: f64) -> Option<AnomalyCause> {
    let rounded = |number: f64| (number * 100.0).round() / 100.0;
    Some(AnomalyCause {
        dimension: cause.dimensions.first()?.clone(),
        name: sanitize(cause.values.first()?),
        label: Some(sanitize(&cause.label)),
        filters: cause.filters,
        value: rounded(cause.figures.value.after.unwrap_or_default() / buckets),
        usual: cause
            .figures
            .value
            .before
            .map(|usual| rounded(usual / buckets)),
        share: rounded(cause.share.filter(|share| *share > 0.0)? / all_shares),
    })
}

/// Returns true if the whole site, regardless of any filter, had no visitors in a bucket.
pub(crate) async fn has_no_visitors(
    source: &ReportSource,
    grid: Grid,
    bucket: DateTime,
) -> Result<bool, ForecastError> {
    let query = source.query(&[Metric::Visitors], grid.range(bucket, 1, &source.zone)?);
    let report = source.run_query(query).await?;
    Ok(report.results.iter().all(|row| row.count(0) == 0))
}

/// Returns the section of an email report that explains the change in visitors, and in revenue if there is any. A change
/// without a cause is left out.
pub(crate) async fn change_blocks(
    source: &ReportSource,
    filters: &[StatsFilter],
    period: ReportPeriod,
) -> Result<Vec<EmailBlock>, ForecastError> {
    let (mut blocks, previous) = (Vec::new(), period.previous());
    for metric in [Metric::Visitors, Metric::NetRevenue, Metric::TotalRevenue] {
        let days = DateRangeSpec::between([period.first, period.last]);
        let scope = AnalysisScope {
            compare: Some(DateRangeSpec::between([previous.first, previous.last])),
            ..AnalysisScope::new(source.site.domain.as_str(), days, filters.to_vec())
        };
        let options = ChangesOptions {
            metric: Some(metric.into()),
            ..ChangesOptions::default()
        };
        let change = source.explain_change(scope, options).await?;
        if let Some(change) = change
            .filter(|change| change.visits_since.is_none())
            .filter(|change| {
                change
                    .total
                    .value
                    .before
                    .is_some_and(|before| before != 0.0)
            })
        {
            if !change.causes.is_empty() {
                blocks.push(EmailBlock::Text(one_line(&change.summary)));
            }
            if change.currency.is_some() {
                break;
            }
        }
    }
    if !blocks.is_empty() {
        blocks.insert(0, EmailBlock::Heading("What changed".to_owned()));
    }
    Ok(blocks)
}
