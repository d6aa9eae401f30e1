//! Administration of sites, goals and keys. Changes go through the metadata group, and a site's settings are then
//! delivered to its partition's log.

mod claims;
mod documents;
mod input;
mod keys;
mod links;
mod records;
mod settings_pusher;
mod sources;

use std::sync::Arc;

use ringtail_accounts::{PasswordWorkers, User};
use ringtail_api_model::{
    GoalDocument, GuestReport, NewGoal, PageParameters, SiteDocument, SiteList, SitePatch,
};
use ringtail_metadata::{
    CommandOutcome, Domain, GoalCondition, GoalId, Metadata, MetadataCommand, MetadataError,
    MetadataView, OptionsChange, Scope, Site,
};
use ringtail_proto::{ErrorKind, Feature, SiteConfig, SiteId};
use ringtail_runtime::Clock;

use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    paging::PageRequest,
    reprocess::ReprocessService,
};

pub(crate) use claims::{check_proof, is_subdomain};
use documents::{describe_goal, describe_site};
pub(crate) use documents::{describe_team, user_of_actor};
pub(crate) use input::host_of;
pub(crate) use records::segment_filters;
pub use records::{EditableRecord, RecordDocument};
pub use settings_pusher::SettingsPusher;

pub(crate) const DAY_MS: i64 = 86_400_000;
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
    pub(crate) passwords: Arc<PasswordWorkers>,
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
        self.deliver_settings(caller, site.id).await
    }

    /// Lists the sites that the caller may read.
    pub fn sites(&self, caller: &ApiCaller) -> Vec<SiteDocument> {
        let sites = self.access.sites(caller);
        sites
            .iter()
            .map(|site| self.document(caller, site))
            .collect()
    }

    /// Lists the caller's sites: all of them without parameters, and otherwise one page.
    pub async fn site_list(
        &self,
        caller: &ApiCaller,
        parameters: &PageParameters,
    ) -> Result<SiteList, ApiError> {
        if *parameters == PageParameters::default() {
            Ok(site_list(self.sites(caller), None))
        } else {
            self.site_page(caller, self.access.site_ids(caller), parameters)
                .await
        }
    }

    /// Returns one page of the given sites, or of all sites.
    pub(crate) async fn site_page(
        &self,
        caller: &ApiCaller,
        ids: Option<Vec<SiteId>>,
        parameters: &PageParameters,
    ) -> Result<SiteList, ApiError> {
        let (sites, next) = self
            .access
            .site_page(ids, PageRequest::new(parameters)?)
            .await?;
        Ok(site_list(
            sites
                .iter()
                .map(|site| self.document(caller, site))
                .collect(),
            next,
        ))
    }

    /// Returns a site with its settings.
    pub fn site_document(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<SiteDocument, ApiError> {
        let site = self.access.viewable_site(caller, domain)?;
        Ok(self.document(caller, &site))
    }

    /// Changes the name or the settings of a site.
    pub async fn change_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
        change: SitePatch,
    ) -> Result<SiteDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        if needs_owner(&change) {
            caller.require_control(Some(site.id))?;
        }
        let name = change.domain.as_deref().map(input::host_of);
        let name = name.map(Domain::parse).transpose()?;
        let aliases = change.aliases.as_deref().map(domains).transpose()?;
        for name in name.iter().chain(aliases.iter().flatten()) {
            claims::check(&self.metadata_view, caller, &site, name)?;
        }
        let mut config = input::config_patch(&change);
        let lacks_scope = change.public == Some(true)
            && !site.config.public
            && site.config.public_scope.is_none();
        if (lacks_scope || change.public_scope.is_some())
            && let Some(scope) = self
                .checked_scope(site.id, change.public_scope.as_ref())
                .await?
        {
            config.insert("public_scope".to_owned(), serde_json::json!(scope));
        }
        let site = site.id;
        if change.keep_visits == Some(true) && !self.metadata_view.keeps_visits(site) {
            let message =
                "`keep_visits` cannot be turned on; raise `archive_days` or set it to 0 instead";
            return Err(ApiError::invalid(message));
        }
        let expires_visits =
            change.keep_visits == Some(false) && self.metadata_view.keeps_visits(site);
        if expires_visits {
            self.metadata_view.check_feature(Feature::KeptVisits)?;
        }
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
        if expires_visits {
            self.execute(caller, MetadataCommand::ExpireVisits { site })
                .await?;
        }
        if let Some(keeps_source) = change.keep_source {
            self.execute(
                caller,
                MetadataCommand::SetKeepsSource { site, keeps_source },
            )
            .await?;
        }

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
        self.deliver_settings(caller, site).await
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
                self.deliver_settings(caller, site).await?;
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
        self.deliver_settings(caller, site).await?;
        Ok(())
    }

    /// Lists the goals of a site.
    pub fn goals(&self, caller: &ApiCaller, domain: &str) -> Result<Vec<GoalDocument>, ApiError> {
        let site = self.access.viewable_site(caller, domain)?;
        if self
            .access
            .require_report(caller, GuestReport::Goals)
            .is_err()
        {
            return Ok(Vec::new());
        }
        let goals = site.settings.goals.iter();
        Ok(goals
            .map(|goal| describe_goal(goal, &site))
            .map(|goal| GoalDocument {
                made_by: goal
                    .made_by
                    .filter(|_| !caller.is_guest())
                    .map(|name| self.creator_name(name)),
                ..goal
            })
            .collect())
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
    pub(crate) async fn deliver_settings(
        &self,
        caller: &ApiCaller,
        site: SiteId,
    ) -> Result<SiteDocument, ApiError> {
        self.settings.push(site).await?;
        let site = self.site(site)?;
        Ok(self.document(caller, &site))
    }

    pub(crate) fn document(&self, caller: &ApiCaller, site: &Site) -> SiteDocument {
        describe_site(&self.metadata_view, caller, site)
    }

    /// Returns the name under which the creator of a record is shown. That of a deleted account has no address.
    fn creator_name(&self, made_by: String) -> String {
        match user_of_actor(&made_by) {
            Some(user) if self.access.directory().get::<User>(user).is_none() => {
                format!("user {user} (deleted)")
            }
            _ => made_by,
        }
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
}

fn site_list(sites: Vec<SiteDocument>, next: Option<String>) -> SiteList {
    SiteList {
        sites,
        next,
        overlooked_proxies: Vec::new(),
    }
}

/// Returns `true` if a change can destroy data, reveal it or take a domain.
fn needs_owner(change: &SitePatch) -> bool {
    change.domain.is_some()
        || change.aliases.is_some()
        || change.archive_days.is_some()
        || change.keep_visits.is_some()
        || change.public.is_some()
        || change.public_scope.is_some()
        || change.embed_origins.is_some()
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
