//! Sites, their options and goals.

pub(crate) mod deleted_site;
pub(crate) mod erasure;
pub(crate) mod generation_set;
pub(crate) mod settings;
pub(crate) mod site_retention;
pub mod zone;

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use ringtail_proto::{SiteConfig, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{domain::Domain, ids::GoalId};

/// A site. Its id is immutable, but its domains can change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Site {
    /// Assigned by the metadata group and never reused.
    pub id: SiteId,
    /// The primary domain, which is used as the display name.
    pub domain: Domain,
    /// Other domains from which the site's events arrive, including its previous domains.
    pub aliases: Vec<Domain>,
    /// The IANA name of the site's time zone.
    pub timezone: Arc<str>,
    /// A paused site's events are dropped, with a reason.
    pub is_paused: bool,
    pub created: UnixMillis,
    /// The options that the site's administrator can set.
    pub settings: SiteOptions,
    /// The latest revision of the settings that is confirmed to be in the partition's log, or 0 if there is none.
    pub delivered_revision: u64,
    /// If true, a sale or goal that starts a visit without a source keeps the source of the visitor's previous visit.
    pub keeps_source: bool,
    /// The creator of each goal, as shown in the audit log. Older goals have none.
    pub goal_creators: BTreeMap<GoalId, String>,
    /// The parsed settings record of the site. It is stored in a row of its own, and is the place for all new settings.
    #[serde(skip, default = "default_config")]
    pub config: Arc<SiteConfig>,
}

/// Returns the settings of a site without a settings record. All such sites share one allocation.
pub(crate) fn default_config() -> Arc<SiteConfig> {
    static DEFAULT: LazyLock<Arc<SiteConfig>> = LazyLock::new(Arc::default);
    Arc::clone(&DEFAULT)
}

impl Site {
    /// Returns true once the site's partition has received its settings and can accept its events.
    #[must_use]
    pub const fn has_delivered_settings(&self) -> bool {
        self.delivered_revision > 0
    }

    /// Returns true if the partition's log lacks the latest settings.
    #[must_use]
    pub const fn awaits_settings(&self) -> bool {
        self.delivered_revision < self.settings.revision
    }

    /// Returns the site's domain and all its aliases.
    pub fn domains(&self) -> impl Iterator<Item = &Domain> {
        std::iter::once(&self.domain).chain(&self.aliases)
    }

    /// Returns the goal with this id.
    #[must_use]
    pub fn goal(&self, goal: GoalId) -> Option<&SiteGoal> {
        self.settings.goals.iter().find(|other| other.id == goal)
    }
}

/// The options that a site's administrator can set and that its partition needs in order to apply events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteOptions {
    /// The gap between events that ends a visit, 1–240.
    pub visit_timeout_minutes: u16,
    /// The property keys that have cells; at most 16.
    pub property_keys: Vec<String>,
    /// Goals in the order of their creation.
    pub goals: Vec<SiteGoal>,
    /// The query parameters that are kept in addition to the default ones.
    pub allowed_query_parameters: Vec<String>,
    /// The hosts, in addition to the site's domains, whose pages are allowed to send events.
    pub allowed_origins: Vec<Domain>,
    /// Events from other origins are dropped.
    pub check_origin: bool,
    /// Events without consent are dropped.
    pub require_consent: bool,
    /// Events from browsers that send Do Not Track are dropped.
    pub obey_do_not_track: bool,
    /// Key of the site's unique-visitor hashes.
    pub sketch_key: u64,
    /// Incremented by each change. A partition accepts only a newer revision than its own.
    pub revision: u64,
}

impl SiteOptions {
    /// Returns the default options of a new site.
    #[must_use]
    pub const fn new(sketch_key: u64) -> Self {
        Self {
            visit_timeout_minutes: 30,
            property_keys: Vec::new(),
            goals: Vec::new(),
            allowed_query_parameters: Vec::new(),
            allowed_origins: Vec::new(),
            check_origin: false,
            require_consent: false,
            obey_do_not_track: false,
            sketch_key,
            revision: 1,
        }
    }
}

/// A partial update of a site's options. Fields that are `None` stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OptionsChange {
    /// See [`SiteOptions::visit_timeout_minutes`].
    pub visit_timeout_minutes: Option<u16>,
    /// See [`SiteOptions::property_keys`].
    pub property_keys: Option<Vec<String>>,
    /// See [`SiteOptions::allowed_query_parameters`].
    pub allowed_query_parameters: Option<Vec<String>>,
    /// See [`SiteOptions::allowed_origins`].
    pub allowed_origins: Option<Vec<Domain>>,
    /// See [`SiteOptions::check_origin`].
    pub check_origin: Option<bool>,
    /// See [`SiteOptions::require_consent`].
    pub require_consent: Option<bool>,
    /// See [`SiteOptions::obey_do_not_track`].
    pub obey_do_not_track: Option<bool>,
}

impl OptionsChange {
    /// Applies the fields that are set. The caller increments the revision.
    pub(crate) fn apply_to(self, options: &mut SiteOptions) {
        fn set<T>(target: &mut T, value: Option<T>) {
            if let Some(value) = value {
                *target = value;
            }
        }
        set(
            &mut options.visit_timeout_minutes,
            self.visit_timeout_minutes,
        );
        set(&mut options.property_keys, self.property_keys);
        set(
            &mut options.allowed_query_parameters,
            self.allowed_query_parameters,
        );
        set(&mut options.allowed_origins, self.allowed_origins);
        set(&mut options.check_origin, self.check_origin);
        set(&mut options.require_consent, self.require_consent);
        set(&mut options.obey_do_not_track, self.obey_do_not_track);
    }
}

/// A conversion goal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct SiteGoal {
    pub id: GoalId,
    /// The display name, which is unique within the site.
    pub name: String,
    /// The time at which the goal was created.
    pub since: UnixMillis,
    /// The condition that completes the goal.
    pub condition: GoalCondition,
}

/// The condition that completes a goal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GoalCondition {
    /// An event with exactly this name.
    EventName(String),
    /// A view of a matching page. `*` matches any characters except `/`, and `**` matches any characters.
    PagePattern(String),
}

impl GoalCondition {
    /// Returns the event name or the pattern.
    #[must_use]
    pub fn text(&self) -> &str {
        match self {
            Self::EventName(text) | Self::PagePattern(text) => text,
        }
    }
}
