//! The JSON documents of sites, goals and keys.

use ringtail_cli::time_text;
use ringtail_metadata::{Domain, Goal, GoalCondition, Key, Site};
use ringtail_proto::UnixMillis;
use serde::{Serialize, Serializer};

use crate::access::Caller;

/// A number that goes out as text, because JSON numbers end at 2^53.
#[derive(Clone, Copy, Debug)]
pub struct Id(pub u64);

impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

/// An instant that goes out as RFC 3339.
#[derive(Clone, Copy, Debug)]
pub struct Time(pub UnixMillis);

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&time_text(self.0))
    }
}

/// A site.
#[derive(Clone, Debug, Serialize)]
pub struct SiteDocument {
    /// The immutable id.
    pub id: Id,
    /// The primary domain.
    pub domain: String,
    /// Other domains that resolve to the site.
    pub aliases: Vec<String>,
    /// The IANA time zone of the site's reports.
    pub timezone: String,
    /// Whether collection is paused.
    pub paused: bool,
    /// The creation time.
    pub created: Time,
    pub(crate) visit_timeout_minutes: u16,
    pub(crate) property_keys: Vec<String>,
    pub(crate) allowed_query_parameters: Vec<String>,
    pub(crate) check_origin: bool,
    pub(crate) allowed_origins: Vec<String>,
    pub(crate) require_consent: bool,
    pub(crate) obey_do_not_track: bool,
    pub(crate) keep_source: bool,
    /// 0 keeps events for ever.
    pub(crate) archive_days: u32,
}

impl SiteDocument {
    pub(crate) fn new(site: &Site, archive_days: Option<u32>) -> Self {
        let settings = &site.settings;
        Self {
            id: Id(site.id.0),
            domain: site.domain.to_string(),
            aliases: names(&site.aliases),
            timezone: site.timezone.to_string(),
            paused: site.is_paused,
            created: Time(site.created),
            visit_timeout_minutes: settings.visit_timeout_minutes,
            property_keys: settings.property_keys.clone(),
            allowed_query_parameters: settings.allowed_query_parameters.clone(),
            check_origin: settings.check_origin,
            allowed_origins: names(&settings.allowed_origins),
            require_consent: settings.require_consent,
            obey_do_not_track: settings.obey_do_not_track,
            keep_source: site.keeps_source,
            archive_days: archive_days.unwrap_or_default(),
        }
    }
}

fn names(domains: &[Domain]) -> Vec<String> {
    domains.iter().map(ToString::to_string).collect()
}

/// A goal.
#[derive(Clone, Debug, Serialize)]
pub struct GoalDocument {
    /// The id of the goal.
    pub id: Id,
    /// The name shown in reports.
    pub name: String,
    /// Set for goals on an event name.
    pub event: Option<String>,
    /// Set for goals on a page pattern.
    pub page: Option<String>,
    /// The creation time.
    pub since: Time,
    /// None when nobody noted it, and for who has no key.
    pub made_by: Option<String>,
}

impl GoalDocument {
    pub(crate) fn new(goal: &Goal, site: &Site) -> Self {
        let (event, page) = match &goal.condition {
            GoalCondition::EventName(name) => (Some(name.clone()), None),
            GoalCondition::PagePattern(pattern) => (None, Some(pattern.clone())),
        };
        Self {
            id: Id(goal.id.0),
            name: goal.name.clone(),
            event,
            page,
            since: Time(goal.since),
            made_by: site.goal_makers.get(&goal.id).cloned(),
        }
    }

    /// Names of keys are for who has one.
    pub(crate) fn shown_to(self, caller: &Caller) -> Self {
        let made_by = self.made_by.filter(|_| caller.has_key());
        Self { made_by, ..self }
    }
}

/// A key without its secret, which is stored nowhere.
#[derive(Clone, Debug, Serialize)]
pub struct KeyDocument {
    /// The id by which the key is revoked.
    pub id: Id,
    /// The label of the key.
    pub name: String,
    /// The permissions of the key.
    pub scope: &'static str,
    /// Domain of its site; none for all sites.
    pub site: Option<String>,
    /// The creation time.
    pub created: Time,
    /// The expiry time, if there is one.
    pub expires: Option<Time>,
    /// The time of the last recorded use.
    pub last_used: Option<Time>,
    /// Whether the key was revoked.
    pub revoked: bool,
}

impl KeyDocument {
    pub(crate) fn new(key: &Key, site: Option<&Site>) -> Self {
        Self {
            id: Id(key.id.0),
            name: key.name.clone(),
            scope: key.scope.name(),
            site: site.map(|site| site.domain.to_string()),
            created: Time(key.created),
            expires: key.expires.map(Time),
            last_used: key.last_used.map(Time),
            revoked: key.is_revoked,
        }
    }
}
