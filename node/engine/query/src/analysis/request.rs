//! Parsing of analysis requests, and the checks that need no data.

use std::ops::RangeInclusive;

use ringtail_api_model::{
    AnalysisCell, AnalysisKind, AnalysisOptions, AnalysisRequest, FunnelOptions, StatsFilter,
};
use ringtail_scan::{FUNNEL_STEPS_MAX, Filter};

use crate::{
    GoalInfo, QueryError,
    error::{invalid, parse_error},
    filter::FilterParser,
    segments::{FindSegment, resolve_segments},
};

const WITHIN_SECONDS_MAX: u64 = 365 * 86_400;

/// Parses the body of a request for an analysis.
///
/// # Errors
///
/// Fails if the body is not a JSON object of that analysis's format.
pub fn parse_analysis(kind: AnalysisKind, body: &[u8]) -> Result<AnalysisRequest, QueryError> {
    AnalysisRequest::parse(kind, body).map_err(|error| parse_error("request", &error))
}

/// Replaces the references to segments in all filters of a request.
///
/// # Errors
///
/// Fails if a segment does not exist or segments refer to each other in a cycle.
pub fn resolve_analysis_segments(
    request: &mut AnalysisRequest,
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    resolve_segments(&mut request.scope.filters, find)?;
    let filters: &mut [StatsFilter] = match &mut request.options {
        AnalysisOptions::Funnel(options) => &mut options.steps,
        AnalysisOptions::FunnelSuggestion(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Journeys(options) => options.point.as_mut_slice(),
        AnalysisOptions::Attribution(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Experiment(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Segments(options) => &mut options.segments,
        AnalysisOptions::Retention(_) | AnalysisOptions::Changes(_) => &mut [],
        AnalysisOptions::Visits(options) => match &mut options.cell {
            Some(AnalysisCell::Funnel { options, .. }) => &mut options.steps,
            Some(AnalysisCell::Journeys { options, .. }) => options.point.as_mut_slice(),
            Some(AnalysisCell::Attribution { options, .. }) => options.conversion.as_mut_slice(),
            Some(AnalysisCell::Experiment { options, .. }) => options.conversion.as_mut_slice(),
            Some(AnalysisCell::Retention { .. }) | None => &mut [],
        },
    };
    resolve_segments(filters, find)
}

/// Validates a funnel against a site's goals and segments before it is saved.
///
/// # Errors
///
/// Fails if a step or the time limit is invalid.
pub fn check_funnel(
    funnel: &FunnelOptions,
    goals: &[GoalInfo],
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    let mut resolved = funnel.clone();
    resolve_segments(&mut resolved.steps, find)?;
    parse_funnel(&resolved, goals).map(drop)
}

/// Checks a funnel and returns its steps. Together they have the limits of one query's filters.
pub(super) fn parse_funnel(
    funnel: &FunnelOptions,
    goals: &[GoalInfo],
) -> Result<Vec<Filter>, QueryError> {
    let count = funnel.steps.len();
    if !(2..=FUNNEL_STEPS_MAX).contains(&count) {
        return invalid(format!(
            "a funnel must have 2 to {FUNNEL_STEPS_MAX} steps, but this one has {count}"
        ));
    }
    if let Some(seconds) = funnel
        .within_seconds
        .filter(|seconds| !(1..=WITHIN_SECONDS_MAX).contains(seconds))
    {
        return invalid(format!(
            "within_seconds is {seconds}, but must be from 1 to {WITHIN_SECONDS_MAX} (365 days)"
        ));
    }
    let mut parser = FilterParser::new(goals, &|_| None);
    let steps = funnel.steps.iter().enumerate();
    steps
        .map(|(index, step)| parse_condition(&mut parser, &format!("steps[{index}]"), step))
        .collect()
}

/// Parses an option that is a filter or a non-empty list of filters.
pub(super) fn parse_condition(
    parser: &mut FilterParser<'_>,
    name: &str,
    value: &StatsFilter,
) -> Result<Filter, QueryError> {
    if value.as_list().is_empty() {
        return invalid(format!("{name} must contain a filter"));
    }
    match parser.parse_all(value.as_list()) {
        Ok(filters) => Ok(Filter::All(filters)),
        Err(error) => invalid(format!("{name}: {error}")),
    }
}

/// Returns a numeric option if it is within its range.
pub(super) fn bounded(
    name: &str,
    value: usize,
    range: RangeInclusive<usize>,
) -> Result<usize, QueryError> {
    if range.contains(&value) {
        Ok(value)
    } else {
        invalid(format!(
            "{name} is {value}, but must be from {} to {}",
            range.start(),
            range.end()
        ))
    }
}

/// Returns the number of rows in a breakdown.
pub(super) fn row_limit(limit: Option<usize>) -> Result<usize, QueryError> {
    bounded("limit", limit.unwrap_or(100), 1..=1_000)
}
