//! Saved filters: a query names them, and what they stand for is put in their place before anything else is asked.

use serde_json::{Value, json};

use crate::{
    error::{QueryError, invalid},
    filter::{CONDITIONS_MAX, DEPTH_MAX, Parser, shortened},
    request::QueryRequest,
    source::GoalInfo,
};

/// Finds the filters of a segment by its id.
type FindSegment<'a> = &'a dyn Fn(u64) -> Option<Vec<Value>>;

impl QueryRequest {
    /// Replaces `["is", "segment", [id]]` by the segment's filters, those within segments too. True when there was one.
    ///
    /// # Errors
    /// When there is no such segment, or segments name each other endlessly.
    pub fn resolve_segments(&mut self, find: FindSegment<'_>) -> Result<bool, QueryError> {
        Ok(resolve(&mut self.filters, find)? > 0)
    }
}

/// Refuses filters that no report of a site with these goals could use, before they are kept as a segment.
///
/// # Errors
/// When one is wrong; the message begins with its place: `filters[0][1][2]`.
pub fn check_segment(
    filters: &[Value],
    goals: &[GoalInfo],
    find: FindSegment<'_>,
) -> Result<(), QueryError> {
    let mut resolved = filters.to_vec();
    resolve(&mut resolved, find)?;
    // Whether cells have a property is nothing that could be wrong.
    let property_slot = |_: &str| None;
    let mut parser = Parser::new(goals, &property_slot);
    match parser.all(&resolved) {
        Ok(_) => Ok(()),
        Err(error) => invalid(format!("{}: {error}", place_in(filters, &parser.place))),
    }
}

/// What is wrong within another segment is so where that one is named.
fn place_in(filters: &[Value], place: &[usize]) -> String {
    let mut text = "filters".to_owned();
    let mut parts = filters;
    for position in place {
        if segments_in(parts).is_some() {
            break;
        }
        text += &format!("[{position}]");
        let part = parts.get(*position).and_then(Value::as_array);
        parts = part.map(Vec::as_slice).unwrap_or_default();
    }
    text
}

/// What stands behind `segment` in a filter on segments.
fn segments_in(parts: &[Value]) -> Option<&[Value]> {
    match parts {
        [Value::String(_), Value::String(dimension), rest @ ..] if dimension == "segment" => {
            Some(rest)
        }
        _ => None,
    }
}

/// Puts the filters of segments in their place; how many there were.
fn resolve(filters: &mut [Value], find: FindSegment<'_>) -> Result<usize, QueryError> {
    let mut resolver = Resolver {
        find,
        within: Vec::new(),
        resolved: 0,
    };
    resolver.resolve_all(filters)?;
    Ok(resolver.resolved)
}

struct Resolver<'a> {
    find: FindSegment<'a>,
    /// The segments within which the present filter stands.
    within: Vec<u64>,
    resolved: usize,
}

impl Resolver<'_> {
    fn resolve_all(&mut self, filters: &mut [Value]) -> Result<(), QueryError> {
        filters
            .iter_mut()
            .try_for_each(|filter| self.resolve(filter))
    }

    /// Filters stand in filters, and in lists of them, but not behind a dimension.
    fn resolve(&mut self, filter: &mut Value) -> Result<(), QueryError> {
        let Some(parts) = filter.as_array_mut() else {
            return Ok(());
        };
        if let Some(rest) = segments_in(parts) {
            let ids = match rest {
                [Value::Array(ids)] if !ids.is_empty() => ids,
                _ => return invalid("a filter on segments is [\"is\", \"segment\", [id, …]]"),
            };
            let any = ids.iter().map(|id| self.filters_of(id));
            // Conversion rates leave out an "or" as a whole when it has a goal.
            let any = match <[Value; 1]>::try_from(any.collect::<Result<Vec<_>, _>>()?) {
                Ok([only]) => only,
                Err(several) => json!(["or", several]),
            };
            *filter = match parts.first().and_then(Value::as_str) {
                Some("is") => any,
                Some("is_not") => json!(["not", any]),
                _ => return invalid("a segment is chosen with \"is\" or \"is_not\""),
            };
            return Ok(());
        }
        match parts.as_slice() {
            [Value::String(_), Value::String(_), ..] => Ok(()),
            _ => self.resolve_all(parts),
        }
    }

    /// All that a segment stands for, as one filter.
    fn filters_of(&mut self, id: &Value) -> Result<Value, QueryError> {
        let found = id.as_u64().and_then(|id| Some((id, (self.find)(id)?)));
        let Some((id, mut filters)) = found else {
            return invalid(format!("there is no segment {}", shortened(id)));
        };
        if self.within.contains(&id) {
            return invalid(format!("segment {id} stands within itself"));
        }
        self.resolved += 1;
        if self.within.len() == DEPTH_MAX || self.resolved > CONDITIONS_MAX {
            return invalid("the filters have too many segments within segments");
        }
        self.within.push(id);
        self.resolve_all(&mut filters)?;
        self.within.pop();
        Ok(json!(["and", filters]))
    }
}
