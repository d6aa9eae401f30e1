//! Segments, which are saved filters. References to them are expanded before a query is planned.

use ringtail_api_model::{FilterSyntaxError, FilterValue, SegmentReferenceError, StatsFilter};
use serde_json::json;

use crate::{
    error::{QueryError, invalid},
    filter::{CONDITIONS_MAX, DEPTH_MAX, FilterParser},
    source::GoalInfo,
};

/// Finds the filters of a segment by its id.
pub(crate) type FindSegment<'a> = &'a dyn Fn(u64) -> Option<Vec<StatsFilter>>;

/// Replaces each reference to a segment with the segment's filters, recursively.
///
/// # Errors
///
/// Fails if a segment does not exist or segments refer to each other in a cycle.
pub fn resolve_segments(
    filters: &mut [StatsFilter],
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    let mut resolver = SegmentResolver {
        find,
        enclosing: Vec::new(),
        resolved: 0,
    };
    resolver.resolve_all(filters)
}

/// Validates filters against a site's goals before they are saved as a segment.
///
/// # Errors
///
/// Fails if a filter is invalid. The message starts with its path, such as `filters[0][1][2]`.
pub fn check_segment(
    filters: &[StatsFilter],
    goals: &[GoalInfo],
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    let mut resolved = filters.to_vec();
    resolve_segments(&mut resolved, find)?;
    // Validity does not depend on whether a property has cells.
    let property_slot = |_: &str| None;
    let mut parser = FilterParser::new(goals, &property_slot);
    match parser.parse_all(&resolved) {
        Ok(_) => Ok(()),
        Err(error) => invalid(format!(
            "filters{}: {error}",
            format_path(filters, &parser.path)
        )),
    }
}

/// Formats the path of a filter within a list. An error inside another segment is reported at the reference to that
/// segment.
fn format_path(filters: &[StatsFilter], path: &[usize]) -> String {
    let Some((position, mut path)) = path.split_first() else {
        return String::new();
    };
    let (mut text, mut filter) = (format!("[{position}]"), filters.get(*position));
    while let Some((position, rest)) = path.split_first() {
        match filter {
            Some(StatsFilter::And(parts) | StatsFilter::Or(parts)) => {
                return format!("{text}[{position}]{}", format_path(parts, rest));
            }
            Some(
                StatsFilter::Not(inner)
                | StatsFilter::HasDone(inner)
                | StatsFilter::HasNotDone(inner),
            ) => {
                text += &format!("[{position}]");
                (filter, path) = (Some(inner.as_ref()), rest);
            }
            _ => break,
        }
    }
    text
}

struct SegmentResolver<'a> {
    find: FindSegment<'a>,
    /// The ids of the segments that enclose the current filter.
    enclosing: Vec<u64>,
    resolved: usize,
}

impl SegmentResolver<'_> {
    fn resolve_all(&mut self, filters: &mut [StatsFilter]) -> Result<(), QueryError> {
        filters
            .iter_mut()
            .try_for_each(|filter| self.resolve(filter))
    }

    fn resolve(&mut self, filter: &mut StatsFilter) -> Result<(), QueryError> {
        match filter {
            StatsFilter::Segment { ids, is_negated } => {
                let any = ids.iter().map(|id| self.filters_of(id));
                // Avoid a needless `or`, because conversion rates exclude an entire `or` if it contains a goal.
                let any = match <[StatsFilter; 1]>::try_from(any.collect::<Result<Vec<_>, _>>()?) {
                    Ok([only]) => only,
                    Err(several) => StatsFilter::Or(several),
                };
                *filter = if *is_negated {
                    StatsFilter::Not(Box::new(any))
                } else {
                    any
                };
                Ok(())
            }
            StatsFilter::And(parts) | StatsFilter::Or(parts) | StatsFilter::List(parts) => {
                self.resolve_all(parts)
            }
            StatsFilter::Not(inner)
            | StatsFilter::HasDone(inner)
            | StatsFilter::HasNotDone(inner) => self.resolve(inner),
            StatsFilter::Invalid(_, FilterSyntaxError::Segment(error)) => Err(error.clone().into()),
            StatsFilter::Condition(_) | StatsFilter::Invalid(..) => Ok(()),
        }
    }

    /// Returns the expanded filters of a segment as a single filter.
    fn filters_of(&mut self, id: &FilterValue) -> Result<StatsFilter, QueryError> {
        let number = match id {
            FilterValue::Number(number) => number.as_u64(),
            FilterValue::Text(_) | FilterValue::Boolean(_) => None,
        };
        let found = number.and_then(|id| Some((id, (self.find)(id)?)));
        let (id, mut filters) = found.ok_or_else(|| SegmentReferenceError::Unknown(json!(id)))?;
        if self.enclosing.contains(&id) {
            return invalid(format!("segment {id} refers to itself"));
        }
        self.resolved += 1;
        if self.enclosing.len() == DEPTH_MAX || self.resolved > CONDITIONS_MAX {
            return invalid("the filters have too many nested segments");
        }
        self.enclosing.push(id);
        self.resolve_all(&mut filters)?;
        self.enclosing.pop();
        Ok(StatsFilter::And(filters))
    }
}
