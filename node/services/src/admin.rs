//! Sites, goals and keys: changes go through the metadata group, then a site's settings into its partition's log.

mod documents;
mod records;
mod settings_pusher;

use std::sync::Arc;

use ringtail_metadata::{
    Command, Directory, Domain, GoalCondition, GoalId, KeyId, Metadata, MetadataError,
    OptionsChange, Outcome, Scope, Secret, Site,
};
use ringtail_proto::{ErrorKind, SiteId, UnixMillis};
use ringtail_threads::Clock;
use serde::{Deserialize, Serialize};

use crate::{
    access::{Access, Caller},
    error::ApiError,
};

pub(crate) use documents::Time;
pub use documents::{GoalDocument, KeyDocument, SiteDocument};
pub(crate) use records::filters_of;
pub use records::{NewLink, RecordDocument, Written};
pub use settings_pusher::SettingsPusher;

pub(crate) const DAY_MS: i64 = 86_400_000;
/// Keys in one answer, if nothing else is asked for, and at most.
const KEYS_LISTED: usize = 1_000;
const KEYS_LISTED_MAX: usize = 10_000;
/// The reason that the audit log shows.
pub const WHY: &str = "asked through the API";

/// Changes and lists sites, goals and keys.
#[derive(Clone)]
pub struct Admin {
    /// Checks the permissions of callers.
    pub access: Access,
    /// The handle of the metadata group. It fails fast without a quorum.
    pub metadata: Metadata,
    /// The local view of the metadata.
    pub directory: Arc<Directory>,
    pub(crate) settings: Arc<SettingsPusher>,
    /// The source of the current time.
    pub clock: Arc<dyn Clock>,
}

/// A change of a site; what is none stays.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SiteChange {
    /// The new domain.
    pub domain: Option<String>,
    /// All other names from now on.
    pub aliases: Option<Vec<String>>,
    /// Whether the site stops collecting events.
    pub paused: Option<bool>,
    /// The inactivity after which a visit ends.
    pub visit_timeout_minutes: Option<u16>,
    /// The custom properties that reports can group by.
    pub property_keys: Option<Vec<String>>,
    /// The query parameters that are kept in page paths.
    pub allowed_query_parameters: Option<Vec<String>>,
    /// Further origins that may send events.
    pub allowed_origins: Option<Vec<String>>,
    /// Whether events from other origins are dropped.
    pub check_origin: Option<bool>,
    /// Whether events without consent are dropped.
    pub require_consent: Option<bool>,
    /// Whether events with the Do Not Track header are dropped.
    pub obey_do_not_track: Option<bool>,
    /// A sale that is confirmed late has the source of the buyer's last visit.
    pub keep_source: Option<bool>,
    /// 0 keeps events for ever.
    pub archive_days: Option<u32>,
}

/// A goal to be added: exactly one of event and page.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewGoal {
    /// The name shown in reports.
    pub name: String,
    /// The event name that completes the goal.
    #[serde(default)]
    pub event: Option<String>,
    /// The path pattern that completes the goal.
    #[serde(default)]
    pub page: Option<String>,
}

/// A key to be added.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewKey {
    /// Domain; none for all sites.
    #[serde(default)]
    pub site: Option<String>,
    /// The permissions of the key.
    pub scope: String,
    /// A label for the key.
    #[serde(default)]
    pub name: String,
    /// The lifetime in days. Without it the key does not expire.
    #[serde(default)]
    pub expires_days: Option<u32>,
    /// Milliseconds since the Unix epoch; not together with `expires_days`.
    #[serde(default)]
    pub expires_unix_ms: Option<i64>,
}

/// Which keys are asked for; a ring may have millions.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WantedKeys {
    /// Domain; none for all keys.
    pub site: Option<String>,
    /// Those after the key of this id.
    pub after: Option<String>,
    /// The maximum number of keys.
    pub limit: Option<usize>,
}

/// Some keys, in the order of their making.
#[derive(Clone, Debug, Serialize)]
pub struct KeyPage {
    /// The keys of this page.
    pub keys: Vec<KeyDocument>,
    /// What to ask `after` for those that follow; none when there are no more.
    pub next: Option<String>,
}

impl Admin {
    /// Adds a site.
    pub async fn add_site(
        &self,
        caller: &Caller,
        domain: &str,
        timezone: &str,
    ) -> Result<SiteDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let site = self
            .metadata
            .add_site(domain, timezone, &caller.actor(), WHY)
            .await?;
        self.settled(site.id).await
    }

    /// Lists the sites that the caller may read.
    pub fn sites(&self, caller: &Caller) -> Vec<SiteDocument> {
        let sites = self.access.sites(caller);
        sites.iter().map(|site| self.document(site)).collect()
    }

    /// Returns a site with its settings.
    pub fn site_document(&self, caller: &Caller, domain: &str) -> Result<SiteDocument, ApiError> {
        let site = self.access.shown_site(caller, domain)?;
        Ok(self.document(&site))
    }

    /// Changes the name or the settings of a site.
    pub async fn change_site(
        &self,
        caller: &Caller,
        domain: &str,
        change: SiteChange,
    ) -> Result<SiteDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        if let Some(domain) = &change.domain {
            let domain = Domain::parse(domain)?;
            self.execute(caller, Command::RenameSite { site, domain })
                .await?;
        }
        if let Some(aliases) = &change.aliases {
            let aliases = domains(aliases)?;
            self.execute(caller, Command::SetAliases { site, aliases })
                .await?;
        }
        if let Some(is_paused) = change.paused {
            self.execute(caller, Command::PauseSite { site, is_paused })
                .await?;
        }
        if let Some(archive_days) = change.archive_days {
            self.execute(caller, Command::SetArchiveDays { site, archive_days })
                .await?;
        }
        if let Some(keeps_source) = change.keep_source {
            self.execute(caller, Command::SetKeepsSource { site, keeps_source })
                .await?;
        }
        let options = change.options()?;
        if options != OptionsChange::default() {
            let change = options;
            self.execute(caller, Command::SetSiteOptions { site, change })
                .await?;
        }
        self.settled(site).await
    }

    /// Adds a goal to a site.
    pub async fn add_goal(
        &self,
        caller: &Caller,
        domain: &str,
        goal: NewGoal,
    ) -> Result<GoalDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let condition = match (goal.event, goal.page) {
            (Some(name), None) => GoalCondition::EventName(name),
            (None, Some(pattern)) => GoalCondition::PagePattern(pattern),
            _ => return Err(ApiError::invalid("a goal has either `event` or `page`")),
        };
        let name = goal.name;
        let command = Command::AddGoal {
            site,
            name,
            condition,
        };
        match self.execute(caller, command).await? {
            Outcome::Goal(goal) => {
                self.settled(site).await?;
                self.goal(site, goal)
            }
            other => Err(ApiError::internal(format!("adding a goal made {other:?}"))),
        }
    }

    /// Removes a goal. Events stay, so that the same goal set again has the same numbers.
    pub async fn remove_goal(
        &self,
        caller: &Caller,
        domain: &str,
        goal: GoalId,
    ) -> Result<(), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        self.execute(caller, Command::RemoveGoal { site, goal })
            .await?;
        self.settled(site).await?;
        Ok(())
    }

    /// Lists the goals of a site.
    pub fn goals(&self, caller: &Caller, domain: &str) -> Result<Vec<GoalDocument>, ApiError> {
        let site = self.access.shown_site(caller, domain)?;
        let goals = site.settings.goals.iter();
        Ok(goals
            .map(|goal| GoalDocument::new(goal, &site).shown_to(caller))
            .collect())
    }

    /// Adds a key; its secret is known to the caller alone from now on.
    pub async fn add_key(
        &self,
        caller: &Caller,
        key: NewKey,
    ) -> Result<(KeyDocument, Secret), ApiError> {
        let site = match &key.site {
            Some(domain) => Some(self.access.site(caller, Scope::Admin, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        let scope = Scope::from_name(&key.scope).ok_or_else(|| {
            ApiError::invalid(format!(
                "scope {:?} is none of read, write and admin",
                key.scope
            ))
        })?;
        let key = ringtail_metadata::NewKey {
            expires: key.expires(self.clock.now()),
            name: key.name,
            scope,
            site,
        };
        let (key, secret) = self.metadata.add_key(key, &caller.actor(), WHY).await?;
        Ok((self.key_document(&key), secret))
    }

    /// Lists one page of keys.
    pub fn keys(&self, caller: &Caller, wanted: &WantedKeys) -> Result<KeyPage, ApiError> {
        let site = match &wanted.site {
            Some(domain) => Some(self.access.site(caller, Scope::Admin, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        let count = wanted.limit.unwrap_or(KEYS_LISTED);
        if !(1..=KEYS_LISTED_MAX).contains(&count) {
            let message =
                format!("limit is {count}, 1 to {KEYS_LISTED_MAX} keys are listed at once");
            return Err(ApiError::invalid(message));
        }
        let after = match &wanted.after {
            Some(after) => key_id(after)?,
            None => KeyId(0),
        };
        let (keys, next) = self.directory.keys_after(site, after, count);
        Ok(KeyPage {
            next: next.map(|key| key.to_string()),
            keys: keys.iter().map(|key| self.key_document(key)).collect(),
        })
    }

    /// Revokes a key.
    pub async fn revoke_key(&self, caller: &Caller, id: &str) -> Result<KeyDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let key = key_id(id)?;
        self.execute(caller, Command::RevokeKey { key }).await?;
        self.key(key)
    }

    async fn execute(&self, caller: &Caller, command: Command) -> Result<Outcome, ApiError> {
        Ok(self.metadata.execute(command, &caller.actor(), WHY).await?)
    }

    /// The site, once its partition's log holds its newest settings.
    async fn settled(&self, site: SiteId) -> Result<SiteDocument, ApiError> {
        self.settings.push(site).await?;
        let site = self.site(site)?;
        Ok(self.document(&site))
    }

    fn document(&self, site: &Site) -> SiteDocument {
        SiteDocument::new(site, self.directory.archive_days(site.id))
    }

    pub(crate) fn site(&self, site: SiteId) -> Result<Arc<Site>, ApiError> {
        let gone = || ApiError::new(ErrorKind::NotFound, format!("site {site} is gone"));
        self.directory.site(site).ok_or_else(gone)
    }

    fn goal(&self, site: SiteId, goal: GoalId) -> Result<GoalDocument, ApiError> {
        let gone = || ApiError::new(ErrorKind::NotFound, format!("goal {goal} is gone"));
        let site = self.site(site)?;
        let found = site.goal(goal).map(|goal| GoalDocument::new(goal, &site));
        found.ok_or_else(gone)
    }

    fn key(&self, key: KeyId) -> Result<KeyDocument, ApiError> {
        let gone = || ApiError::new(ErrorKind::NotFound, format!("key {key} is gone"));
        let key = self.directory.key(key).ok_or_else(gone)?;
        Ok(self.key_document(&key))
    }

    fn key_document(&self, key: &ringtail_metadata::Key) -> KeyDocument {
        let site = key.site.and_then(|site| self.directory.site(site));
        KeyDocument::new(key, site.as_deref())
    }
}

fn key_id(text: &str) -> Result<KeyId, ApiError> {
    let id = text.parse().map(KeyId);
    id.map_err(|_| ApiError::invalid(format!("key id {text:?} is not a number")))
}

fn domains(names: &[String]) -> Result<Vec<Domain>, MetadataError> {
    names.iter().map(|name| Domain::parse(name)).collect()
}

impl SiteChange {
    fn options(self) -> Result<OptionsChange, ApiError> {
        let allowed_origins = self.allowed_origins.as_deref().map(domains).transpose()?;
        Ok(OptionsChange {
            visit_timeout_minutes: self.visit_timeout_minutes,
            property_keys: self.property_keys,
            allowed_query_parameters: self.allowed_query_parameters,
            allowed_origins,
            check_origin: self.check_origin,
            require_consent: self.require_consent,
            obey_do_not_track: self.obey_do_not_track,
        })
    }
}

impl NewKey {
    fn expires(&self, now: UnixMillis) -> Option<UnixMillis> {
        let days = self
            .expires_days
            .map(|days| now.0 + i64::from(days) * DAY_MS);
        self.expires_unix_ms.or(days).map(UnixMillis)
    }
}

impl From<MetadataError> for ApiError {
    fn from(error: MetadataError) -> Self {
        match error.kind() {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}
