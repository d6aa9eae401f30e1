//! Builds the API documents of sites, teams, goals and keys.

use ringtail_accounts::{Directory, MemberTarget, Team};
use ringtail_analytics::RuleSet;
use ringtail_api_model::{GoalDocument, KeyDocument, SiteDocument, TeamDocument, TextId};
use ringtail_metadata::{
    Domain, GoalCondition, Key, MetadataView, Scope, SharedLink, Site, SiteGoal, Stored,
};

use crate::{
    access::ApiCaller,
    wire::{api_scope, api_time},
};

pub(super) fn describe_site(view: &MetadataView, caller: &ApiCaller, site: &Site) -> SiteDocument {
    let (settings, directory) = (&site.settings, Directory::new(view));
    let may_change = caller.require(Scope::Admin, Some(site.id)).is_ok();
    let ownership = directory
        .ownership(site.id)
        .filter(|_| caller.account().is_some() || caller.is_operator());
    let team = ownership.and_then(|ownership| directory.get(ownership.record.team));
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
        archive_days: view.archive_days(site.id).unwrap_or_default(),
        keep_visits: view.keeps_visits(site.id),
        has_older_definitions: view.upgraded_to_order_records(site.id).is_some()
            && !is_reprocessed_with_order_records(view, site),
        mask_urls: site.config.mask_urls,
        excluded_paths: site.config.excluded_paths.clone(),
        ignored_referrers: site.config.ignored_referrers.clone(),
        counted_referrers: site.config.counted_referrers.clone(),
        // These are often the addresses of the site's staff.
        excluded_addresses: site
            .config
            .excluded_addresses
            .iter()
            .filter(|_| may_change)
            .cloned()
            .collect(),
        excluded_countries: site.config.excluded_countries.clone(),
        excluded_hosts: site.config.excluded_hosts.clone(),
        public: site.config.public,
        public_scope: site.config.public_scope.as_ref().map(Into::into),
        has_unlimited_guests: may_change && has_unlimited_guests(view, site),
        embed_origins: site.config.embed_origins.clone(),
        client_ids: site.config.client_ids,
        sales_need_key: site.config.sales_need_key,
        currency: site.config.currency.clone(),
        role: caller
            .account()
            .and_then(|account| account.role(MemberTarget::Site(site.id))),
        team: team.map(|team| describe_team(&directory, caller, team)),
    }
}

fn has_unlimited_guests(view: &MetadataView, site: &Site) -> bool {
    let links = view
        .records(site.id)
        .all::<SharedLink>()
        .unwrap_or_default();
    site.config.public && site.config.public_scope.is_none()
        || links.iter().any(|link| link.record.scope.is_none())
}

/// Returns the user in the name of an actor, such as `operator 5 (ada@example.org)`.
pub(crate) fn user_of_actor(actor: &str) -> Option<u64> {
    actor
        .strip_prefix("user ")
        .or_else(|| actor.strip_prefix("operator "))?
        .split(' ')
        .next()?
        .parse()
        .ok()
}

fn is_reprocessed_with_order_records(view: &MetadataView, site: &Site) -> bool {
    view.generation_set(site.id).is_some_and(|set| {
        RuleSet::decode_or_default(&set.serving.rules).is_ok_and(|rules| rules.uses_order_records)
    })
}

pub(crate) fn describe_team(
    directory: &Directory,
    caller: &ApiCaller,
    team: Stored<Team>,
) -> TeamDocument {
    let membership = caller
        .account()
        .and_then(|account| directory.membership(MemberTarget::Team(team.id), account.user));
    TeamDocument {
        id: team.id,
        name: team.record.name,
        role: membership.map(|it| it.record.role),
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
