//! Retention cohorts.

use ringtail_api_model::{
    AnalysisInterval, CohortBasis, CohortRow, CohortsOptions, CohortsResult, StatsDimension,
};
use ringtail_scan::{CohortCell, CohortCounts, CohortQuery, CohortTable};

use super::{context::AnalysisContext, request::row_limit, runner::Needs};
use crate::{QueryError, buckets::Bucket, error::invalid, period::TimeRange};

const COHORTS_MAX: usize = 120;

impl AnalysisContext<'_> {
    pub(super) fn cohorts(
        &self,
        options: &CohortsOptions,
        range: &TimeRange,
    ) -> Result<CohortsResult, QueryError> {
        let limit = row_limit(options.limit)?;
        let buckets = self.cohort_intervals(options, range)?;
        let mut table = self.count_cohorts(options, range, &buckets, None)?;
        table.groups.sort_unstable_by(|one, other| {
            (other.1.eligible.first(), &one.0).cmp(&(one.1.eligible.first(), &other.0))
        });
        let count = buckets.len();
        let cohorts = buckets.into_iter().zip(table.cohorts).enumerate();
        Ok(CohortsResult {
            cohorts: cohorts
                .map(|(index, (bucket, counts))| {
                    self.cohort_row(bucket.label, counts, count - index)
                })
                .collect(),
            breakdown: table
                .groups
                .into_iter()
                .take(limit)
                .map(|(label, counts)| self.cohort_row(label, counts, count))
                .collect(),
            total: self.cohort_row(String::new(), table.total, count),
            unidentified: table.unidentified,
        })
    }

    /// Returns the intervals of a period that have begun.
    pub(super) fn cohort_intervals(
        &self,
        options: &CohortsOptions,
        range: &TimeRange,
    ) -> Result<Vec<Bucket>, QueryError> {
        let mut buckets =
            self.buckets(range, options.interval.unwrap_or(AnalysisInterval::Week))?;
        buckets.retain(|bucket| bucket.start <= self.plan.now);
        match buckets.len() {
            ..=COHORTS_MAX => Ok(buckets),
            count => invalid(format!(
                "the period has {count} cohorts, but at most {COHORTS_MAX} are allowed; narrow it or use a wider interval"
            )),
        }
    }

    pub(super) fn count_cohorts(
        &self,
        options: &CohortsOptions,
        range: &TimeRange,
        buckets: &[Bucket],
        cell: Option<CohortCell>,
    ) -> Result<CohortTable, QueryError> {
        // The analysis reads each person's first visit anyway, so the first source needs no separate history.
        let groups_by_first_visit =
            options.dimension.as_deref() == Some(StatsDimension::FirstSource.name());
        let dimension = if groups_by_first_visit {
            Some(StatsDimension::Source.name())
        } else {
            options.dimension.as_deref()
        };
        let query = CohortQuery {
            period: range.millis(),
            bucket_starts: buckets.iter().map(|bucket| bucket.start.0).collect(),
            is_by_order: options.cohort == Some(CohortBasis::FirstOrder),
            grouping: dimension.map(|name| self.grouping(name)).transpose()?,
            groups_by_first_visit,
            cell,
        };
        let needs = Needs {
            grouping: query.grouping.as_ref(),
            ..Needs::period(range)
        };
        self.run(&needs, |analyzer| analyzer.cohorts(&query))
    }

    fn cohort_row(&self, label: String, mut counts: CohortCounts, intervals: usize) -> CohortRow {
        counts.returned.resize(intervals, 0);
        counts.eligible.resize(intervals, 0);
        CohortRow {
            label,
            people: counts.eligible.first().copied().unwrap_or_default(),
            returned: counts.returned,
            eligible: counts.eligible,
            customers: counts.customers,
            repeat_customers: counts.repeat_customers,
            purchases: counts.purchases,
            revenue: self.money(&counts.revenue, 1),
            revenue_per_customer: self.money(&counts.revenue, counts.customers),
        }
    }
}
