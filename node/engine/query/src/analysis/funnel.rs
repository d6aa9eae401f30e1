//! Funnels and their suggestion.

use std::cmp::Reverse;

use ringtail_api_model::{
    FilterOperator, FunnelExit, FunnelOptions, FunnelResult, FunnelRow, FunnelStep, StatsDimension,
    StatsFilter, SuggestedFunnel, SuggestionOptions,
};
use ringtail_proto::UnixMillis;
use ringtail_scan::{
    Field, Filter, FunnelCell, FunnelCounts, FunnelQuery, Matcher, StepCounts, SuggestedStep,
    VisitStep,
};

use super::{
    context::AnalysisContext,
    filter_label::filter_label,
    journeys::point_of,
    request::{parse_funnel, row_limit},
    runner::Needs,
};
use crate::{QueryError, buckets::Bucket, period::TimeRange};

const EXITS_MAX: usize = 5;

impl AnalysisContext<'_> {
    pub(super) fn funnel(
        &self,
        options: &FunnelOptions,
        range: &TimeRange,
    ) -> Result<FunnelResult, QueryError> {
        let limit = row_limit(options.limit)?;
        let buckets = self.trend_buckets(options, range)?;
        let mut counts = self.count_funnel(options, range, &buckets, None)?;
        counts.groups.sort_unstable_by(|one, other| {
            (other.1.first(), &one.0).cmp(&(one.1.first(), &other.0))
        });
        let row = |(label, mut visitors): (String, Vec<u64>)| {
            visitors.resize(options.steps.len(), 0);
            FunnelRow { label, visitors }
        };
        let people: Vec<u64> = counts.steps.iter().map(|step| step.people).collect();
        let steps = counts.steps.into_iter().zip(&options.steps).enumerate();
        Ok(FunnelResult {
            steps: steps
                .map(|(index, (counts, filter))| {
                    describe_step(filter_label(filter), counts, index, &people)
                })
                .collect(),
            breakdown: counts.groups.into_iter().take(limit).map(row).collect(),
            trend: buckets
                .into_iter()
                .map(|bucket| bucket.label)
                .zip(counts.buckets)
                .map(row)
                .collect(),
        })
    }

    pub(super) fn trend_buckets(
        &self,
        options: &FunnelOptions,
        range: &TimeRange,
    ) -> Result<Vec<Bucket>, QueryError> {
        options
            .interval
            .map_or(Ok(Vec::new()), |interval| self.buckets(range, interval))
    }

    pub(super) fn count_funnel(
        &self,
        options: &FunnelOptions,
        range: &TimeRange,
        buckets: &[Bucket],
        cell: Option<FunnelCell>,
    ) -> Result<FunnelCounts, QueryError> {
        let query = FunnelQuery {
            period: range.millis(),
            now_ms: self.plan.now.0,
            steps: parse_funnel(options, &self.goals)?,
            within_ms: options.within_seconds.map(|seconds| seconds as i64 * 1_000),
            is_consecutive: options.consecutive,
            grouping: options
                .dimension
                .as_deref()
                .map(|name| self.grouping(name))
                .transpose()?,
            bucket_starts: buckets.iter().map(|bucket| bucket.start.0).collect(),
            cell,
        };
        let needs = Needs {
            filters: &query.steps,
            grouping: query.grouping.as_ref(),
            ..Needs::period(&TimeRange {
                end: UnixMillis(query.reach().end),
                ..*range
            })
        };
        self.run(&needs, |analyzer| analyzer.funnel(&query))
    }

    pub(super) fn suggest_funnel(
        &self,
        options: &SuggestionOptions,
        range: &TimeRange,
    ) -> Result<SuggestedFunnel, QueryError> {
        let suggest = |conversion: Filter| {
            let needs = Needs {
                filters: std::slice::from_ref(&conversion),
                links_users: false,
                ..Needs::period(range)
            };
            self.run(&needs, |analyzer| {
                analyzer.suggest_funnel(&range.millis(), &conversion)
            })
        };
        let mut steps = suggest(self.conversion(options.conversion.as_ref())?)?;
        if steps.is_empty() && options.conversion.is_none() && !self.goals.is_empty() {
            steps = suggest(Filter::Value(Field::Goal, Matcher::new(|_| true)))?;
        }
        let steps = steps.iter().map(|step| match step {
            SuggestedStep::Single(VisitStep::Page(path)) => {
                StatsFilter::is(StatsDimension::Page, [path.as_str()])
            }
            SuggestedStep::Single(VisitStep::Event(name)) => {
                StatsFilter::is(StatsDimension::EventName, [name.as_str()])
            }
            SuggestedStep::Section(prefix) => StatsFilter::condition(
                FilterOperator::Contains,
                StatsDimension::Page,
                [prefix.as_str()],
            ),
        });
        let steps: Vec<_> = steps.collect();
        Ok(SuggestedFunnel {
            labels: steps.iter().map(filter_label).collect(),
            steps,
        })
    }
}

/// Describes the step at `index`, given the people of all steps.
fn describe_step(
    label: String,
    mut counts: StepCounts,
    index: usize,
    people: &[u64],
) -> FunnelStep {
    let visitors = counts.people;
    let percent_of = |step: usize| {
        people
            .get(step)
            .filter(|all| **all > 0)
            .map(|all| 100.0 * visitors as f64 / *all as f64)
    };
    let dropped = people
        .get(index + 1)
        .map_or(0, |next| visitors - next - counts.open);
    let stayed: u64 = counts.went_to.iter().map(|(_, people)| people).sum();
    counts
        .went_to
        .sort_unstable_by(|one, other| (Reverse(one.1), &one.0).cmp(&(Reverse(other.1), &other.0)));
    let exits = counts.went_to.iter().take(EXITS_MAX);
    let durations = &mut counts.durations_ms;
    FunnelStep {
        label,
        visitors,
        conversion_rate: percent_of(0),
        step_rate: index.checked_sub(1).and_then(percent_of),
        median_seconds: median(durations).map(|ms| ms / 1_000.0),
        mean_seconds: (!durations.is_empty())
            .then(|| durations.iter().sum::<i64>() as f64 / durations.len() as f64 / 1_000.0),
        open: counts.open,
        dropped,
        left_site: dropped - stayed,
        went_to: exits
            .map(|(step, visitors)| FunnelExit {
                point: point_of(step),
                visitors: *visitors,
            })
            .collect(),
    }
}

fn median(values: &mut [i64]) -> Option<f64> {
    let middles = [values.len().checked_sub(1)? / 2, values.len() / 2];
    let [lower, upper] = middles.map(|index| *values.select_nth_unstable(index).1 as f64);
    Some(lower.midpoint(upper))
}
