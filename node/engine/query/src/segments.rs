//! Segments, which are saved filters. References to them are expanded before a query is planned.

use serde_json::{Value, json};

use crate::{
    error::{QueryError, invalid},
    filter::{CONDITIONS_MAX, DEPTH_MAX, FilterParser, shortened},
    request::QueryRequest,
    source::GoalInfo,
};

/// Finds the filters of a segment by its id.
pub(crate) type FindSegment<'a> = &'a dyn Fn(u64) -> Option<Vec<Value>>;

impl QueryRequest {
    /// Replaces each `["is", "segment", [id]]` with the segment's filters, recursively. Returns true if any was
    /// replaced.
    ///
    /// # Errors
    ///
    /// Fails if a segment does not exist or segments refer to each other in a cycle.
    pub fn resolve_segments(&mut self, find: FindSegment<'_>) -> Result<bool, QueryError> {
        Ok(resolve(&mut self.filters, find)? > 0)
    }
}

/// Validates filters against a site's goals before they are saved as a segment.
///
/// # Errors
///
/// Fails if a filter is invalid. The message starts with its path, such as `filters[0][1][2]`.
pub fn check_segment(
    filters: &[Value],
    goals: &[GoalInfo],
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    let mut resolved = filters.to_vec();
    resolve(&mut resolved, find)?;
    // Validity does not depend on whether a property has cells.
    let property_slot = |_: &str| None;
    let mut parser = FilterParser::new(goals, &property_slot);
    match parser.parse_all(&resolved) {
        Ok(_) => Ok(()),
        Err(error) => invalid(format!("{}: {error}", format_path(filters, &parser.path))),
    }
}

/// Formats the path of a filter. An error inside another segment is reported at the reference to that segment.
fn format_path(filters: &[Value], path: &[usize]) -> String {
    let mut text = "filters".to_owned();
    let mut parts = filters;
    for position in path {
        if segment_arguments(parts).is_some() {
            break;
        }
        text += &format!("[{position}]");
        let part = parts.get(*position).and_then(Value::as_array);
        parts = part.map(Vec::as_slice).unwrap_or_default();
    }
    text
}

/// Returns the elements after `segment` if this is a segment filter.
fn segment_arguments(parts: &[Value]) -> Option<&[Value]> {
    match parts {
        [Value::String(_), Value::String(dimension), rest @ ..] if dimension == "segment" => {
            Some(rest)
        }
        _ => None,
    }
}

/// Expands segment references in place and returns how many there were.
pub(crate) fn resolve(filters: &mut [Value], find: FindSegment<'_>) -> Result<usize, QueryError> {
    let mut resolver = SegmentResolver {
        find,
        enclosing: Vec::new(),
        resolved: 0,
    };
    resolver.resolve_all(filters)?;
    Ok(resolver.resolved)
}

struct SegmentResolver<'a> {
    find: FindSegment<'a>,
    /// The ids of the segments that enclose the current filter.
    enclosing: Vec<u64>,
    resolved: usize,
}

impl SegmentResolver<'_> {
    fn resolve_all(&mut self, filters: &mut [Value]) -> Result<(), QueryError> {
        filters
            .iter_mut()
            .try_for_each(|filter| self.resolve(filter))
    }

    /// Expands one filter. Descends into nested filters and lists of filters, but not into the values of a dimension.
    fn resolve(&mut self, filter: &mut Value) -> Result<(), QueryError> {
        let Some(parts) = filter.as_array_mut() else {
            return Ok(());
        };
        if let Some(rest) = segment_arguments(parts) {
            let ids = match rest {
                [Value::Array(ids)] if !ids.is_empty() => ids,
                _ => {
                    return invalid(
                        "a segment filter must have the form [\"is\", \"segment\", [id, …]]",
                    );
                }
            };
            let any = ids.iter().map(|id| self.filters_of(id));
            // Avoid a needless `or`, because conversion rates exclude an entire `or` if it contains a goal.
            let any = match <[Value; 1]>::try_from(any.collect::<Result<Vec<_>, _>>()?) {
                Ok([only]) => only,
                Err(several) => json!(["or", several]),
            };
            *filter = match parts.first().and_then(Value::as_str) {
                Some("is") => any,
                Some("is_not") => json!(["not", any]),
                _ => return invalid("a segment filter requires the operator \"is\" or \"is_not\""),
            };
            return Ok(());
        }
        match parts.as_slice() {
            [Value::String(_), Value::String(_), ..] => Ok(()),
            _ => self.resolve_all(parts),
        }
    }

    /// Returns the expanded filters of a segment as a single filter.
    fn filters_of(&mut self, id: &Value) -> Result<Value, QueryError> {
        let found = id.as_u64().and_then(|id| Some((id, (self.find)(id)?)));
        let Some((id, mut filters)) = found else {
            return invalid(format!("unknown segment {}", shortened(id)));
        };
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
        Ok(json!(["and", filters]))
    }
}
