//! Limits guests to saved funnels and cohorts. The other analyses follow paths or groups that the caller chooses, down to one person.

use ringtail_api_model::{
    AnalysisOptions, AnalysisRequest, AnalysisResponse, CohortBasis, CohortRow, FunnelResult,
    GuestReport, GuestScope, StatsFilter,
};
use ringtail_metadata::{SavedFunnel, SiteRecords};

use crate::{
    access::not_shared,
    error::ApiError,
    reports::guest_query::{check_periods, take_own_filters},
};

/// Checks the request of a guest, and adds the segment of its scope.
pub(super) fn prepare(
    scope: &GuestScope,
    records: &SiteRecords,
    request: &mut AnalysisRequest,
) -> Result<(), ApiError> {
    check_periods(&request.scope.date_range, request.scope.compare.as_ref())?;
    if !take_own_filters(scope, &mut request.scope.filters).is_empty() {
        return Err(not_shared("filters in an analysis"));
    }
    let is_shown = match &request.options {
        AnalysisOptions::Funnel(asked) => {
            let is_asked = |saved: &SavedFunnel| {
                let steps = StatsFilter::from_stored(&saved.steps);
                steps
                    .iter()
                    .map(StatsFilter::as_list)
                    .eq(asked.steps.iter().map(StatsFilter::as_list))
                    && (saved.within_seconds, saved.consecutive)
                        == (asked.within_seconds, asked.consecutive)
            };
            scope.shows(GuestReport::Funnels)
                && asked.dimension.is_none()
                && asked.interval.is_none()
                && records
                    .all::<SavedFunnel>()?
                    .iter()
                    .any(|it| is_asked(&it.record))
        }
        AnalysisOptions::Retention(asked) => {
            let is_by_visit = matches!(asked.cohort, None | Some(CohortBasis::FirstVisit));
            scope.shows(GuestReport::Retention)
                && asked.dimension.is_none()
                && (is_by_visit || !scope.hide_sales)
        }
        _ => false,
    };
    is_shown
        .then_some(())
        .ok_or_else(|| not_shared("this analysis"))
}

/// Removes the details of small groups from a response.
pub(super) fn finish(scope: &GuestScope, response: &mut AnalysisResponse) {
    match response {
        AnalysisResponse::Funnel(funnel) => {
            funnel.meta.notes.clear();
            funnel
                .comparison
                .iter_mut()
                .chain([&mut funnel.result])
                .for_each(|it| limit_funnel(scope, it));
        }
        AnalysisResponse::Retention(table) => {
            table.meta.notes.clear();
            for result in table.comparison.iter_mut().chain([&mut table.result]) {
                if result.unidentified < GuestScope::PEOPLE_MIN {
                    result.unidentified = 0;
                }
                result
                    .cohorts
                    .iter_mut()
                    .chain([&mut result.total])
                    .for_each(|it| limit_cohort(scope, it));
            }
        }
        _ => {}
    }
}

fn limit_funnel(scope: &GuestScope, funnel: &mut FunnelResult) {
    let shows_exits = scope.shows(GuestReport::Pages) && scope.shows(GuestReport::Goals);
    let mut is_next_hidden = false;
    for step in funnel.steps.iter_mut().rev() {
        step.went_to
            .retain(|exit| shows_exits && exit.visitors >= GuestScope::PEOPLE_MIN);
        // Those who left would reveal the number of the next step.
        if is_next_hidden {
            (step.dropped, step.left_site, step.open) = (0, 0, 0);
            step.went_to.clear();
        }
        is_next_hidden = step.visitors < GuestScope::PEOPLE_MIN;
        if is_next_hidden {
            (step.visitors, step.conversion_rate, step.step_rate) = (0, None, None);
            (step.median_seconds, step.mean_seconds) = (None, None);
        }
    }
}

fn limit_cohort(scope: &GuestScope, cohort: &mut CohortRow) {
    if cohort.people < GuestScope::PEOPLE_MIN {
        cohort.people = 0;
        cohort.returned.clear();
        cohort.eligible.clear();
    }
    if scope.hide_sales || cohort.customers < GuestScope::PEOPLE_MIN {
        (cohort.customers, cohort.repeat_customers, cohort.purchases) = (0, 0, 0);
        cohort.revenue.clear();
        cohort.revenue_per_customer.clear();
    }
}
