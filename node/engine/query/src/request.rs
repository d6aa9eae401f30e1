//! Parsing of the body of a query request. Its structure is checked here and its values are validated by the plan.

use ringtail_api_model::{DateRangeShapeError, DateRangeSpec, StatsRequest};
use serde_json::Value;

use crate::{
    comparison::COMPARE_USAGE,
    error::{QueryError, invalid, parse_error},
};

/// Parses a request body. The server limits its size and the parser limits its depth.
///
/// # Errors
///
/// Fails if the body is not a JSON object of this format. The message names the key or the position.
pub fn parse_query(body: &[u8]) -> Result<StatsRequest, QueryError> {
    serde_json::from_slice(body).or_else(|error| match period_error(body) {
        Some(message) => invalid(message),
        None => Err(parse_error("query", &error)),
    })
}

/// Describes a period of the wrong type, for which serde would only report that no variant matches.
fn period_error(body: &[u8]) -> Option<String> {
    let request: Value = serde_json::from_slice(body).ok()?;
    if let Err(error) = DateRangeSpec::from_json(request.get("date_range")?) {
        return Some(error.to_string());
    }
    let compare = request
        .get("include")?
        .get("compare")
        .filter(|compare| !compare.is_null())?;
    let message = match DateRangeSpec::from_json(compare).err()? {
        DateRangeShapeError::NotAPair => "must contain two dates when it is a list",
        DateRangeShapeError::WrongType => COMPARE_USAGE,
    };
    Some(format!("include.compare {message}"))
}
