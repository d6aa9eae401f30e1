//! Segments side by side.

use std::sync::atomic::Ordering::Relaxed;

use ringtail_api_model::{
    ComparedSegment, Metric, MetricCell, SegmentBucket, SegmentsOptions, SegmentsResult, StatsRow,
};

use super::{context::AnalysisContext, filter_label::filter_label, request::bounded};
use crate::{QueryError, dimension::Interval};

const SEGMENTS_MAX: usize = 6;

impl AnalysisContext<'_> {
    /// Returns the results for the period and for the comparison period.
    pub(super) fn segments(
        &self,
        options: &SegmentsOptions,
    ) -> Result<(SegmentsResult, Option<SegmentsResult>), QueryError> {
        bounded(
            "the number of segments",
            options.segments.len(),
            2..=SEGMENTS_MAX,
        )?;
        let (mut metrics, mut current, mut earlier) =
            (options.metrics.clone(), Vec::new(), Vec::new());
        for segment in &options.segments {
            let mut request = self.report.clone();
            request.metrics = metrics;
            request.filters.extend_from_slice(segment.as_list());
            // Filtered segments are always exact, and the others must be comparable with them.
            request.include.exact = true;
            let total = self.query(&request)?;
            self.unlisted_events
                .fetch_max(total.meta.unlisted_events.unwrap_or_default(), Relaxed);
            metrics = total.query.metrics;
            let mut trend = Vec::new();
            if let Some(interval) = options.interval {
                // A bucket's conversion rate must refer to the visitors of that bucket.
                let group_rate = String::from(Metric::GroupConversionRate);
                let by_bucket = |name: &String| {
                    if name == Metric::ConversionRate.name() && !metrics.contains(&group_rate) {
                        group_rate.clone()
                    } else {
                        name.clone()
                    }
                };
                request.metrics = metrics.iter().map(by_bucket).collect();
                request.dimensions = vec![Interval::from(interval).name().to_owned()];
                request.include.empty_buckets = true;
                trend = self.query(&request)?.results;
            }
            let describe = |period: fn(&StatsRow) -> Option<SegmentBucket>| ComparedSegment {
                label: filter_label(segment),
                metrics: total
                    .results
                    .first()
                    .and_then(period)
                    .map(|row| row.metrics)
                    .unwrap_or_default(),
                trend: trend.iter().filter_map(period).collect(),
            };
            current.push(describe(|row| Some(bucket(&row.dimensions, &row.metrics))));
            earlier.push(describe(|row| {
                row.comparison
                    .as_ref()
                    .map(|row| bucket(&row.dimensions, &row.metrics))
            }));
        }
        let result = |segments| SegmentsResult {
            metrics: metrics.clone(),
            segments,
        };
        Ok((
            result(current),
            self.plan.comparison.is_some().then(|| result(earlier)),
        ))
    }
}

fn bucket(dimensions: &[String], metrics: &[Option<MetricCell>]) -> SegmentBucket {
    SegmentBucket {
        label: dimensions.first().cloned().unwrap_or_default(),
        metrics: metrics.to_vec(),
    }
}
