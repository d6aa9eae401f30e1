//! Builds the API documents of sites, goals and keys.

use ringtail_api_model::{GoalDocument, KeyDocument, SiteDocument, TextId};
use ringtail_metadata::{Domain, GoalCondition, Key, Site, SiteGoal};

use crate::wire::{api_scope, api_time};

pub(super) fn describe_site(site: &Site, archive_days: Option<u32>) -> SiteDocument {
    let settings = &site.settings;
    SiteDocument {
        id: TextId(site.id.0),
        domain: site.domain.to_string(),
        aliases: domain_strings(&site.aliases),
        timezone: site.timezone.to_string(),
        paused: site.is_paused,
        created: api_time(site.created),
        visit_timeout_minutes: settings.visit_timeout_minutes,
        property_keys: settings.property_keys.clone(),
        allowed_query_parameters: settings.allowed_query_parameters.clone(),
        check_origin: settings.check_origin,
        allowed_origins: domain_strings(&settings.allowed_origins),
        require_consent: settings.require_consent,
        obey_do_not_track: settings.obey_do_not_track,
        keep_source: site.keeps_source,
        archive_days: archive_days.unwrap_or_default(),
        mask_urls: site.config.mask_urls,
        excluded_paths: site.config.excluded_paths.clone(),
        ignored_referrers: site.config.ignored_referrers.clone(),
        counted_referrers: site.config.counted_referrers.clone(),
    }
}

fn domain_strings(domains: &[Domain]) -> Vec<String> {
    domains.iter().map(ToString::to_string).collect()
}

pub(super) fn describe_goal(goal: &SiteGoal, site: &Site) -> GoalDocument {
    let (event, page) = match &goal.condition {
        GoalCondition::EventName(name) => (Some(name.clone()), None),
        GoalCondition::PagePattern(pattern) => (None, Some(pattern.clone())),
    };
    GoalDocument {
        id: TextId(goal.id.0),
        name: goal.name.clone(),
        event,
        page,
        since: api_time(goal.since),
        made_by: site.goal_creators.get(&goal.id).cloned(),
    }
}

pub(super) fn describe_key(key: &Key, site: Option<&Site>) -> KeyDocument {
    KeyDocument {
        id: TextId(key.id.0),
        name: key.name.clone(),
        scope: api_scope(key.scope),
        site: site.map(|site| site.domain.to_string()),
        created: api_time(key.created),
        expires: key.expires.map(api_time),
        last_used: key.last_used.map(api_time),
        revoked: key.is_revoked,
        parent: key.parent.map(|parent| TextId(parent.0)),
    }
}
