//! A rule file as the rules of a site's next generation.

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_analytics::{PageRewrite, RuleFile, RuleSet, RuleSetError};
use ringtail_metadata::{MetadataView, LEVEL_5, Site, zone};
use ringtail_proto::{ErrorKind, UnixMillis};

use super::NewReprocess;
use crate::error::ApiError;

/// Ids of goals that only rules know; those of the ring's own goals stay far below.
const RULED_GOAL_FIRST: u64 = 1 << 48;

/// The rules as the partition's log carries them; no bytes are no rules.
pub(super) fn encoded(
    wanted: &NewReprocess,
    site: &Site,
    directory: &MetadataView,
) -> Result<Vec<u8>, ApiError> {
    let past = directory.generation_set(site.id);
    let served = past
        .as_deref()
        .map(|past| past.serving.rules.as_slice())
        .unwrap_or_default();
    let Some(text) = &wanted.rules else {
        return match wanted.from {
            Some(_) => Err(ApiError::invalid(
                "`from` says since when rules hold, and there are none",
            )),
            None => renewed(served, directory).map_err(ApiError::invalid),
        };
    };
    let file = RuleFile::parse(text).map_err(ApiError::invalid)?;
    let mut next = RULED_GOAL_FIRST;
    let goal_id = |name: &str| {
        let known = site.settings.goals.iter().find(|goal| goal.name == name);
        known.map_or_else(
            || {
                next += 1;
                next
            },
            |goal| goal.id.0,
        )
    };
    let transitions = |name: &str| zone::transitions(&zone::canonical_name(name)?);
    let mut rules = file
        .rule_set(goal_id, transitions)
        .map_err(ApiError::invalid)?;
    rules.from = wanted
        .from
        .as_deref()
        .map(|from| instant(from, site))
        .transpose()?;
    rules.settings.revision_max = site.settings.revision;
    rules.exclusions = left_out(served)?;
    if rules.pages.contains(&PageRewrite::Decode) || rules.settings.keeps_source.is_some() {
        directory.check_feature_level(LEVEL_5)?;
    }
    rules.is_of_level_5 = directory.is_feature_level_enabled(LEVEL_5);
    rules.encode().map_err(ApiError::invalid)
}

/// The same rules for a new generation: where all nodes know how, it keeps the events of all of the past one by one.
fn renewed(served: &[u8], directory: &MetadataView) -> Result<Vec<u8>, RuleSetError> {
    if !directory.is_feature_level_enabled(LEVEL_5) {
        return Ok(served.to_vec());
    }
    let mut rules = RuleSet::decode_or_default(served)?;
    rules.is_of_level_5 = true;
    rules.encode()
}

/// Refuses a generation that was begun without knowledge of somebody whom the served one leaves out.
pub(super) fn check_left_out(served: &[u8], next: &[u8]) -> Result<(), ApiError> {
    let next = left_out(next)?;
    match left_out(served)?
        .iter()
        .all(|without| next.contains(without))
    {
        true => Ok(()),
        false => Err(ApiError::new(
            ErrorKind::Conflict,
            "somebody was erased while this generation was begun: cancel it and begin again",
        )),
    }
}

/// Whom the served generation leaves out, the next one leaves out, too.
fn left_out(served: &[u8]) -> Result<Vec<ringtail_analytics::Exclusion>, ApiError> {
    let rules = RuleSet::decode_or_default(served).map_err(ApiError::internal)?;
    Ok(rules.exclusions)
}

/// A date begins with its first moment in the site's zone.
fn instant(text: &str, site: &Site) -> Result<UnixMillis, ApiError> {
    let refused = || {
        ApiError::invalid(format!(
            "from {text:?} is neither a date like 2026-01-31 nor an instant like 2026-01-31T12:00:00Z"
        ))
    };
    if let Ok(instant) = text.parse::<Timestamp>() {
        return Ok(UnixMillis(instant.as_millisecond()));
    }
    let date: Date = text.parse().map_err(|_| refused())?;
    let zone = TimeZone::get(&site.timezone).map_err(ApiError::internal)?;
    let start = date.to_zoned(zone).map_err(|_| refused())?;
    Ok(UnixMillis(start.timestamp().as_millisecond()))
}
