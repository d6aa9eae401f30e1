//! Conversion of a rule file into the rules of a site's next generation.

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_analytics::{PageRewrite, RuleFile, RuleSet, RuleSetError, SettingsRules, ZoneRule};
use ringtail_metadata::{MetadataView, Site, zone};
use ringtail_proto::{ErrorKind, Feature, UnixMillis};

use super::NewReprocess;
use crate::error::ApiError;

/// The base of the IDs for goals that exist only in rules. The IDs of regular goals stay far below it.
const RULE_GOAL_ID_BASE: u64 = 1 << 48;

/// Returns the rules in their log encoding. An empty result means no rules.
pub(super) fn encode_rules(
    request: &NewReprocess,
    site: &Site,
    metadata_view: &MetadataView,
) -> Result<Vec<u8>, ApiError> {
    let generation_set = metadata_view.generation_set(site.id);
    let serving = generation_set
        .as_deref()
        .map(|generation_set| generation_set.serving.rules.as_slice())
        .unwrap_or_default();
    let Some(text) = &request.rules else {
        return match request.from {
            Some(_) => Err(ApiError::invalid("`from` requires `rules`")),
            None => upgraded_rules(serving, metadata_view).map_err(ApiError::invalid),
        };
    };
    let file = RuleFile::parse(text).map_err(ApiError::invalid)?;
    let mut next = RULE_GOAL_ID_BASE;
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
    rules.from = request
        .from
        .as_deref()
        .map(|from| parse_instant(from, site))
        .transpose()?;
    rules.settings.revision_max = site.settings.revision;
    let serving = RuleSet::decode_or_default(serving).map_err(ApiError::internal)?;
    rules.exclusions = serving.exclusions;
    // The log has the site's original zone, to which rules without a zone would return.
    rules.settings.zone = rules.settings.zone.or(serving.settings.zone);
    if rules.pages.contains(&PageRewrite::Decode) {
        metadata_view.check_feature(Feature::NormalizedPages)?;
    }
    if rules.settings.keeps_source.is_some() {
        metadata_view.check_feature(Feature::KeptSources)?;
    }
    rules.uses_event_lists = metadata_view.has_feature(Feature::EventLists);
    rules.uses_order_records = metadata_view.has_feature(Feature::OrderRecords);
    rules.uses_keyed_orders = metadata_view.has_feature(Feature::KeyedOrders);
    rules.keeps_many_values = metadata_view.has_feature(Feature::ManyValues);
    rules.encode().map_err(ApiError::invalid)
}

/// Returns the serving rules with another time zone, in their log encoding.
pub(super) fn with_timezone(
    name: String,
    site: &Site,
    metadata_view: &MetadataView,
) -> Result<Vec<u8>, ApiError> {
    let generation_set = metadata_view.generation_set(site.id);
    let serving = generation_set
        .as_ref()
        .map_or(&[][..], |set| &set.serving.rules);
    let mut rules = RuleSet::decode_or_default(serving).map_err(ApiError::internal)?;
    rules.uses_event_lists = true;
    let settings = &mut rules.settings;
    // Other overrides keep their revision, because later changes of the settings have superseded them.
    let SettingsRules {
        visit_timeout_minutes,
        goals,
        keeps_source,
        ..
    } = settings;
    if visit_timeout_minutes.is_none() && goals.is_none() && keeps_source.is_none() {
        settings.revision_max = site.settings.revision;
    }
    settings.zone = Some(zone_rule(name)?);
    rules.encode().map_err(ApiError::invalid)
}

/// Returns the rules with their time zone fixed to `name`. Fails if they set another zone.
pub(super) fn with_fixed_timezone(rules: &[u8], name: &str) -> Result<Vec<u8>, ApiError> {
    let mut rules = RuleSet::decode_or_default(rules).map_err(ApiError::internal)?;
    let settings = &mut rules.settings;
    if settings.zone.as_ref().is_some_and(|zone| zone.name != name) {
        let message = format!(
            "the time zone cannot change, because only daily totals in {name} remain of the site's expired days"
        );
        return Err(ApiError::new(ErrorKind::Conflict, message));
    }
    settings.zone = Some(zone_rule(name.to_owned())?);
    settings.is_zone_fixed = true;
    rules.encode().map_err(ApiError::invalid)
}

fn zone_rule(name: String) -> Result<ZoneRule, ApiError> {
    let transitions = zone::transitions(&name)?.into_iter();
    let transitions = transitions
        .map(|change| (change.from_ms, change.offset_seconds))
        .collect();
    Ok(ZoneRule { name, transitions })
}

/// Returns the serving rules for a new generation, with the newest definitions that all nodes support.
fn upgraded_rules(serving: &[u8], metadata_view: &MetadataView) -> Result<Vec<u8>, RuleSetError> {
    if !metadata_view.has_feature(Feature::EventLists) {
        return Ok(serving.to_vec());
    }
    let mut rules = RuleSet::decode_or_default(serving)?;
    rules.uses_event_lists = true;
    rules.uses_order_records = metadata_view.has_feature(Feature::OrderRecords);
    rules.uses_keyed_orders = metadata_view.has_feature(Feature::KeyedOrders);
    rules.keeps_many_values = metadata_view.has_feature(Feature::ManyValues);
    rules.encode()
}

/// Fails if the next generation lacks an exclusion that the serving generation has.
pub(super) fn check_exclusions(serving: &[u8], next: &[u8]) -> Result<(), ApiError> {
    let next = exclusions(next)?;
    if exclusions(serving)?
        .iter()
        .all(|exclusion| next.contains(exclusion))
    {
        Ok(())
    } else {
        Err(ApiError::new(
            ErrorKind::Conflict,
            "an erasure ran while this generation was being started; cancel it and start again",
        ))
    }
}

/// Returns the exclusions in a generation's rules, which the next generation must inherit.
fn exclusions(encoded: &[u8]) -> Result<Vec<ringtail_analytics::Exclusion>, ApiError> {
    let rules = RuleSet::decode_or_default(encoded).map_err(ApiError::internal)?;
    Ok(rules.exclusions)
}

/// Parses an instant, or a date as its start in the site's time zone.
fn parse_instant(text: &str, site: &Site) -> Result<UnixMillis, ApiError> {
    let invalid = || {
        ApiError::invalid(format!(
            "from {text:?} is neither a date like 2026-01-31 nor an instant like 2026-01-31T12:00:00Z"
        ))
    };
    if let Ok(instant) = text.parse::<Timestamp>() {
        return Ok(UnixMillis(instant.as_millisecond()));
    }
    let date: Date = text.parse().map_err(|_| invalid())?;
    let zone = TimeZone::get(&site.timezone).map_err(ApiError::internal)?;
    let start = date.to_zoned(zone).map_err(|_| invalid())?;
    Ok(UnixMillis(start.timestamp().as_millisecond()))
}
