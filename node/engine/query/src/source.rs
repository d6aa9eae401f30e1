//! The inputs of a query: the site, its goals, and its state on one replica.

use ringtail_analytics::{GoalTrigger, ReportingCurrency, SiteView};
use ringtail_proto::{Generation, RowReader, SiteId, Tenant, UnixMillis, page_name};

use crate::replica_position::ReplicaPosition;

/// A consistent view of a site on one replica.
#[derive(Clone, Copy)]
pub struct ReplicaView<'a> {
    /// The site's in-memory state.
    pub source: &'a SiteView,
    /// The site's stored rows at the same moment.
    pub rows: &'a dyn RowReader,
    /// The replica's log position at that moment.
    pub position: ReplicaPosition,
}

/// A goal as it appears in reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoalInfo {
    /// The goal's id. Cells use its decimal form as their value.
    pub id: u64,
    /// The display name.
    pub name: String,
    /// The page pattern, or `None` for an event goal.
    pub page: Option<String>,
    /// The time at which the goal was created.
    pub since: UnixMillis,
}

impl GoalInfo {
    /// Returns the goals of a site.
    pub(crate) fn all(view: &SiteView) -> Vec<Self> {
        let goals = view.settings().goals.iter().map(|goal| Self {
            id: goal.id,
            name: goal.name.clone(),
            page: match goal.condition() {
                GoalTrigger::EventName(_) => None,
                GoalTrigger::PagePattern(pattern) => Some(pattern.clone()),
            },
            since: goal.since,
        });
        goals.collect()
    }

    /// Returns the name of the goal whose id is `value`, or the id itself if the goal has been removed.
    pub(crate) fn name_of<'a>(goals: &'a [Self], value: &'a str) -> &'a str {
        let goal = goals.iter().find(|goal| value.parse() == Ok(goal.id));
        goal.map_or(value, |goal| &goal.name)
    }

    /// Returns true if `name` is Plausible's name for this page goal, such as `Visit /register`.
    pub(crate) fn has_plausible_name(&self, name: &str) -> bool {
        let pages = self.page.as_deref().zip(name.strip_prefix("Visit "));
        pages.is_some_and(|(own, requested)| page_name(own) == page_name(requested))
    }
}

/// The site that a query targets.
#[derive(Clone, Debug)]
pub struct SiteInfo {
    /// The site's id, which separates its cache entries from those of other sites.
    pub id: SiteId,
    /// The tenant whose share of the lanes the query uses.
    pub tenant: Tenant,
    /// The domain as given in the request.
    pub domain: String,
    /// The IANA time zone name, or empty for UTC. A time zone in the log takes precedence.
    pub timezone: String,
    /// The generation to query.
    pub generation: Generation,
    /// The number of times that the site has switched generations.
    pub switches: u64,
    /// The site's reporting currency and the exchange rates, if it has a reporting currency.
    pub currency: Option<ReportingCurrency>,
}

impl SiteInfo {
    /// Returns the time zone in the site's log, or the configured one if the log has no settings for the site yet.
    pub(crate) fn timezone_in<'a>(&'a self, view: &'a SiteView) -> &'a str {
        let settings = view.settings();
        if settings.revision > 0 {
            settings.zone.name()
        } else {
            &self.timezone
        }
    }
}
