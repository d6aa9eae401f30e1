//! Finds the visits behind a number of an analysis, by running that analysis again.

use std::collections::BTreeSet;

use ringtail_api_model::AnalysisCell;
use ringtail_scan::{CohortCell, FunnelCell, VisitKey};

use super::{context::AnalysisContext, journeys::step_of, request::bounded};
use crate::{QueryError, error::invalid, period::TimeRange};

impl AnalysisContext<'_> {
    pub(super) fn cell_visits(
        &self,
        cell: &AnalysisCell,
        range: &TimeRange,
    ) -> Result<BTreeSet<VisitKey>, QueryError> {
        let visits = match cell {
            AnalysisCell::Funnel {
                options,
                step,
                dropped,
                bucket,
                went_to,
                left_site,
                value,
            } => {
                let step = bounded("step", *step, 0..=options.steps.len().saturating_sub(1))?;
                let exit = (*left_site || went_to.is_some()).then(|| went_to.as_ref().map(step_of));
                if exit.is_some() && (value.is_some() || bucket.is_some()) {
                    return invalid(
                        "went_to and left_site cannot be combined with value or bucket",
                    );
                }
                let buckets = self.trend_buckets(options, range)?;
                if bucket.is_some_and(|bucket| bucket >= buckets.len())
                    && *range == self.plan.main.range
                {
                    return invalid("bucket must be the index of a bucket of the trend");
                }
                check_value(value.as_deref(), options.dimension.as_deref())?;
                let cell = FunnelCell {
                    step,
                    is_dropped: *dropped || exit.is_some(),
                    group: value.clone(),
                    bucket: *bucket,
                    exit,
                };
                self.count_funnel(options, range, &buckets, Some(cell))?
                    .cell_visits
            }
            AnalysisCell::Journeys {
                options,
                depth,
                point,
            } => {
                self.count_journeys(options, range, Some((*depth, point.as_ref())))?
                    .cell_visits
            }
            AnalysisCell::Retention {
                options,
                cohort,
                value,
                offset,
                purchase,
            } => {
                check_value(value.as_deref(), options.dimension.as_deref())?;
                let buckets = self.cohort_intervals(options, range)?;
                let cohort = cohort.as_ref().map(|label| {
                    buckets
                        .iter()
                        .take_while(|bucket| bucket.label != *label)
                        .count()
                });
                if cohort == Some(buckets.len()) && *range == self.plan.main.range {
                    return invalid("cohort must be the label of a cohort in the period");
                }
                let cell = CohortCell {
                    cohort,
                    group: value.clone(),
                    offset: *offset,
                    purchase: purchase
                        .map(|number| bounded("purchase", number, 1..=1_000))
                        .transpose()?
                        .map(|number| number - 1),
                };
                self.count_cohorts(options, range, &buckets, Some(cell))?
                    .cell_visits
            }
            AnalysisCell::Attribution {
                options,
                model,
                value,
            } => {
                return Ok(self
                    .count_attribution(options, range, Some((*model, value)))?
                    .cell_visits);
            }
            AnalysisCell::Experiment {
                options,
                value,
                converted,
            } => {
                self.count_experiment(options, range, Some((value.clone(), *converted)))?
                    .cell_visits
            }
        };
        Ok(visits.into_iter().collect())
    }
}

fn check_value(value: Option<&str>, dimension: Option<&str>) -> Result<(), QueryError> {
    match (value, dimension) {
        (Some(_), None) => invalid("value requires a dimension in the options"),
        _ => Ok(()),
    }
}
