//! Administration of sites, goals and keys. Changes go through the metadata group, and a site's settings are then
//! delivered to its partition's log.

mod claims;
mod documents;
mod input;
mod records;
mod settings_pusher;

use std::sync::Arc;

use ringtail_api_model::{
    GoalDocument, KeyDocument, KeyListParameters, KeyPage, NewApiKey, NewGoal, SiteDocument,
    SitePatch,
};
use ringtail_metadata::{
    CommandOutcome, Domain, GoalCondition, GoalId, KeyId, Metadata, MetadataCommand, MetadataError,
    MetadataView, OptionsChange, Scope, Secret, Site,
};
use ringtail_proto::{ErrorKind, SiteConfig, SiteId, UnixMillis};
use ringtail_runtime::Clock;

use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    reprocess::ReprocessService,
};

use documents::{describe_goal, describe_key, describe_site};
pub(crate) use records::segment_filters;
pub use records::{EditableRecord, RecordDocument};
pub use settings_pusher::SettingsPusher;

pub(crate) const DAY_MS: i64 = 86_400_000;
/// The default number of keys in one response.
const KEYS_LISTED_DEFAULT: usize = 1_000;
const KEYS_LISTED_MAX: usize = 10_000;
/// The reason recorded in the audit log.
pub const AUDIT_REASON: &str = "asked through the API";

/// Manages sites, goals, keys and site records.
#[derive(Clone)]
pub struct AdminService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    /// The handle of the metadata group. It fails fast without a quorum.
    pub metadata: Metadata,
    /// The local view of the metadata.
    pub metadata_view: Arc<MetadataView>,
    pub(crate) settings: Arc<SettingsPusher>,
    pub(crate) reprocess: ReprocessService,
    /// The source of the current time.
    pub clock: Arc<dyn Clock>,
}

impl AdminService {
    /// Adds a site.
    pub async fn add_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
        timezone: &str,
    ) -> Result<SiteDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let site = self
            .metadata
            .add_site(
                input::host_of(domain),
                timezone,
                &caller.actor(),
                AUDIT_REASON,
            )
            .await?;
        self.deliver_settings(site.id).await
    }

    /// Lists the sites that the caller may read.
    pub fn sites(&self, caller: &ApiCaller) -> Vec<SiteDocument> {
        let sites = self.access.sites(caller);
        sites.iter().map(|site| self.document(site)).collect()
    }

    /// Returns a site with its settings.
    pub fn site_document(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<SiteDocument, ApiError> {
        let site = self.access.viewable_site(caller, domain)?;
        Ok(self.document(&site))
    }

    /// Changes the name or the settings of a site.
    pub async fn change_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
        change: SitePatch,
    ) -> Result<SiteDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let name = change.domain.as_deref().map(input::host_of);
        let name = name.map(Domain::parse).transpose()?;
        let aliases = change.aliases.as_deref().map(domains).transpose()?;
        for name in name.iter().chain(aliases.iter().flatten()) {
            claims::check(&self.metadata_view, caller, &site, name)?;
        }
        let site = site.id;
        if let Some(domain) = name {
            self.execute(caller, MetadataCommand::RenameSite { site, domain })
                .await?;
        }
        if let Some(aliases) = aliases {
            self.execute(caller, MetadataCommand::SetAliases { site, aliases })
                .await?;
        }
        if let Some(is_paused) = change.paused {
            self.execute(caller, MetadataCommand::PauseSite { site, is_paused })
                .await?;
        }
        if let Some(archive_days) = change.archive_days {
            self.execute(
                caller,
                MetadataCommand::SetArchiveDays { site, archive_days },
            )
            .await?;
        }
        if let Some(keeps_source) = change.keep_source {
            self.execute(
                caller,
                MetadataCommand::SetKeepsSource { site, keeps_source },
            )
            .await?;
        }
        let config = input::config_patch(&change);
        self.metadata
            .patch_site_config::<SiteConfig>(site, &config, &caller.actor(), AUDIT_REASON)
            .await?;
        let timezone = change.timezone.clone();
        let options = options_change(change)?;
        if options != OptionsChange::default() {
            let change = options;
            self.execute(caller, MetadataCommand::SetSiteOptions { site, change })
                .await?;
        }
        if let Some(timezone) = timezone {
            self.reprocess
                .change_timezone(caller, &*self.site(site)?, &timezone, &self.settings)
                .await?;
        }
        self.deliver_settings(site).await
    }

    /// Adds a goal to a site.
    pub async fn add_goal(
        &self,
        caller: &ApiCaller,
        domain: &str,
        goal: NewGoal,
    ) -> Result<GoalDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let (site, kept_parameters) = (site.id, &site.settings.allowed_query_parameters);
        let condition = match (goal.event, goal.page) {
            (Some(name), None) => GoalCondition::EventName(name.trim().to_owned()),
            (None, Some(pattern)) => input::page_condition(&pattern, kept_parameters)?,
            _ => {
                return Err(ApiError::invalid(
                    "a goal needs exactly one of `event` and `page`",
                ));
            }
        };
        let name = goal.name;
        let command = MetadataCommand::AddGoal {
            site,
            name,
            condition,
        };
        match self.execute(caller, command).await? {
            CommandOutcome::Goal(goal) => {
                self.deliver_settings(site).await?;
                self.goal(site, goal)
            }
            other => Err(ApiError::internal(format!(
                "unexpected outcome of adding a goal: {other:?}"
            ))),
        }
    }

    /// Removes a goal. Its events are kept, so adding the same goal again gives the same results.
    pub async fn remove_goal(
        &self,
        caller: &ApiCaller,
        domain: &str,
        goal: GoalId,
    ) -> Result<(), ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        self.execute(caller, MetadataCommand::RemoveGoal { site, goal })
            .await?;
        self.deliver_settings(site).await?;
        Ok(())
    }

    /// Lists the goals of a site.
    pub fn goals(&self, caller: &ApiCaller, domain: &str) -> Result<Vec<GoalDocument>, ApiError> {
        let site = self.access.viewable_site(caller, domain)?;
        let goals = site.settings.goals.iter();
        Ok(goals
            .map(|goal| describe_goal(goal, &site))
            // A shared link does not reveal the names of keys.
            .map(|goal| GoalDocument {
                made_by: goal.made_by.filter(|_| caller.has_key()),
                ..goal
            })
            .collect())
    }

    /// Adds a key. Its secret is returned only here and is not stored.
    pub async fn add_key(
        &self,
        caller: &ApiCaller,
        key: NewApiKey,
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
                "invalid scope {:?}; expected read, write or admin",
                key.scope
            ))
        })?;
        let key = ringtail_metadata::NewKey {
            expires: key_expiry(&key, self.clock.now()),
            name: key.name,
            scope,
            site,
        };
        let (key, secret) = self
            .metadata
            .add_key(key, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok((self.key_document(&key), secret))
    }

    /// Lists one page of keys.
    pub fn keys(
        &self,
        caller: &ApiCaller,
        filter: &KeyListParameters,
    ) -> Result<KeyPage, ApiError> {
        let site = match &filter.site {
            Some(domain) => Some(self.access.site(caller, Scope::Admin, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        let count = page_size(filter.limit, KEYS_LISTED_DEFAULT, KEYS_LISTED_MAX)?;
        let after = match &filter.after {
            Some(after) => key_id(after)?,
            None => KeyId(0),
        };
        let (keys, next) = self.metadata_view.keys_after(site, after, count);
        Ok(KeyPage {
            next: next.map(|key| key.to_string()),
            keys: keys.iter().map(|key| self.key_document(key)).collect(),
        })
    }

    /// Revokes a key. A site's admin can revoke only the keys of that site.
    pub async fn revoke_key(&self, caller: &ApiCaller, id: &str) -> Result<KeyDocument, ApiError> {
        caller.require(Scope::Admin, caller.site())?;
        let key = key_id(id)?;
        if let Some(site) = caller.site() {
            self.metadata.read_barrier().await?;
            let stored = self
                .metadata_view
                .key(key)
                .filter(|it| it.site == Some(site));
            let stored = stored.ok_or(MetadataError::UnknownKey { key })?;
            // Revocations are exempt from the rate limit, so a repeated one must not reach the log.
            if stored.is_revoked {
                return Ok(self.key_document(&stored));
            }
        }
        self.execute(caller, MetadataCommand::RevokeKey { key })
            .await?;
        self.key(key)
    }

    async fn execute(
        &self,
        caller: &ApiCaller,
        command: MetadataCommand,
    ) -> Result<CommandOutcome, ApiError> {
        Ok(self
            .metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?)
    }

    /// Delivers the site's latest settings to its partition's log, then returns the site.
    async fn deliver_settings(&self, site: SiteId) -> Result<SiteDocument, ApiError> {
        self.settings.push(site).await?;
        let site = self.site(site)?;
        Ok(self.document(&site))
    }

    fn document(&self, site: &Site) -> SiteDocument {
        describe_site(site, self.metadata_view.archive_days(site.id))
    }

    pub(crate) fn site(&self, site: SiteId) -> Result<Arc<Site>, ApiError> {
        let not_found =
            || ApiError::new(ErrorKind::NotFound, format!("site {site} no longer exists"));
        self.metadata_view.site(site).ok_or_else(not_found)
    }

    fn goal(&self, site: SiteId, goal: GoalId) -> Result<GoalDocument, ApiError> {
        let not_found =
            || ApiError::new(ErrorKind::NotFound, format!("goal {goal} no longer exists"));
        let site = self.site(site)?;
        let found = site.goal(goal).map(|goal| describe_goal(goal, &site));
        found.ok_or_else(not_found)
    }

    fn key(&self, key: KeyId) -> Result<KeyDocument, ApiError> {
        let not_found =
            || ApiError::new(ErrorKind::NotFound, format!("key {key} no longer exists"));
        let key = self.metadata_view.key(key).ok_or_else(not_found)?;
        Ok(self.key_document(&key))
    }

    fn key_document(&self, key: &ringtail_metadata::Key) -> KeyDocument {
        let site = key.site.and_then(|site| self.metadata_view.site(site));
        describe_key(key, site.as_deref())
    }
}

fn key_id(text: &str) -> Result<KeyId, ApiError> {
    let id = text.parse().map(KeyId);
    id.map_err(|_| ApiError::invalid(format!("key id {text:?} is not a number")))
}

fn domains(names: &[String]) -> Result<Vec<Domain>, MetadataError> {
    names.iter().map(|name| Domain::parse(name)).collect()
}

fn options_change(change: SitePatch) -> Result<OptionsChange, ApiError> {
    let allowed_origins = change.allowed_origins.as_deref().map(domains).transpose()?;
    Ok(OptionsChange {
        visit_timeout_minutes: change.visit_timeout_minutes,
        property_keys: change.property_keys,
        allowed_query_parameters: change.allowed_query_parameters,
        allowed_origins,
        check_origin: change.check_origin,
        require_consent: change.require_consent,
        obey_do_not_track: change.obey_do_not_track,
    })
}

fn key_expiry(key: &NewApiKey, now: UnixMillis) -> Option<UnixMillis> {
    let days = key
        .expires_days
        .map(|days| now.0 + i64::from(days) * DAY_MS);
    key.expires_unix_ms.or(days).map(UnixMillis)
}

impl From<MetadataError> for ApiError {
    fn from(error: MetadataError) -> Self {
        match error.kind() {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}

/// Returns the size of a page, given the `limit` parameter of a listing. Fails unless it is between 1 and `max`.
pub(crate) fn page_size(
    limit: Option<usize>,
    default: usize,
    max: usize,
) -> Result<usize, ApiError> {
    let count = limit.unwrap_or(default);
    if !(1..=max).contains(&count) {
        let message = format!("limit is {count}, but must be between 1 and {max}");
        return Err(ApiError::invalid(message));
    }
    Ok(count)
}
