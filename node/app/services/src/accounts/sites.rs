//! The ownership of sites: adding them to a team and transferring them.

use ringtail_accounts::{KeyCreator, TeamSite};
use ringtail_api_model::{
    ErrorCode, Holding, HoldingKind, MemberRole, NewSite, SiteDocument, SiteTransfer,
};
use ringtail_metadata::{Actor, Domain, MetadataError, zone};
use ringtail_proto::{QuotaLimit, SiteId, Tenant};

use super::{
    AccountService, conflict,
    holdings::{Departure, LeavingPeople, checked_kept},
};
use crate::{
    access::ApiCaller,
    admin::{AUDIT_REASON, check_proof, host_of},
    error::ApiError,
};

/// The number of former sites with stored usage that a tenant can have for each site of its quota.
const FORMER_SITES_PER_SITE_MAX: usize = 10;

impl AccountService {
    /// Adds a site to a team. A site that a key adds has no team unless the request names one.
    pub async fn add_site(
        &self,
        caller: &ApiCaller,
        new: NewSite,
    ) -> Result<SiteDocument, ApiError> {
        if caller.account().is_none() && new.team.is_none() {
            return self
                .admin
                .add_site(caller, &new.domain, &new.timezone)
                .await;
        }
        let domain = Domain::parse(host_of(&new.domain))?;
        let timezone = zone::canonical_name(&new.timezone)?;
        let turn = self.begin_change().await?;
        if self.admin.metadata_view.site_by_domain(&domain).is_some() {
            return Err(domain_taken(&domain));
        }
        let team = self.team_for_site(caller, new.team, None).await?;
        check_proof(&self.admin.metadata_view, caller, Some(team), &domain)?;
        let site = self
            .create_site(&domain, &timezone, team, &caller.actor())
            .await?;
        drop(turn);
        self.admin
            .deliver_settings(caller, site.ok_or_else(|| domain_taken(&domain))?)
            .await
    }

    /// Adds a site to a team. Returns `None` if another site has the domain.
    pub(super) async fn create_site(
        &self,
        domain: &Domain,
        timezone: &str,
        team: u64,
        by: &Actor,
    ) -> Result<Option<SiteId>, ApiError> {
        let site = match self
            .admin
            .metadata
            .add_site(domain, timezone, by, AUDIT_REASON)
            .await
        {
            Err(MetadataError::SiteExists { .. }) => return Ok(None),
            site => site?.id,
        };
        // After a crash at this point the site has no team, and only an operator can assign or delete it.
        self.set_team(site, team, by).await?;
        Ok(Some(site))
    }

    /// Lists the access that the transfer of a site affects.
    pub fn transfer_holdings(
        &self,
        caller: &ApiCaller,
        domain: &str,
        team: Option<u64>,
        kept: &[HoldingKind],
    ) -> Result<Vec<Holding>, ApiError> {
        let site = self
            .admin
            .access
            .site_with_role(caller, MemberRole::Owner, domain)?
            .id;
        if let Some(team) = team {
            self.admin.access.team(caller, MemberRole::Editor, team)?;
        }
        self.holdings(&self.departure_by_transfer(site, team, kept)?)
    }

    /// Moves a site to another team, and ends the access of the people outside of it.
    pub async fn transfer_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
        transfer: &SiteTransfer,
    ) -> Result<SiteDocument, ApiError> {
        let _turn = self.begin_change().await?;
        let site = self
            .admin
            .access
            .site_with_role(caller, MemberRole::Owner, domain)?
            .id;
        caller.require_role(MemberRole::Owner, self.directory().holder_of(site))?;
        let team = self
            .team_for_site(caller, Some(transfer.team), Some(site))
            .await?;
        self.move_site(site, team, &transfer.keep, &caller.actor())
            .await?;
        Ok(self.admin.document(caller, &*self.admin.site(site)?))
    }

    /// Returns the departure that a transfer causes. It has no sites if the team does not change.
    fn departure_by_transfer(
        &self,
        site: SiteId,
        team: Option<u64>,
        kept: &[HoldingKind],
    ) -> Result<Departure, ApiError> {
        let is_moving = team.is_none() || self.admin.metadata_view.team_of(site) != team;
        Ok(Departure {
            sites: Vec::from_iter(is_moving.then_some(site)),
            people: LeavingPeople::Outside(team),
            kept: checked_kept(kept)?,
        })
    }

    pub(super) async fn move_site(
        &self,
        site: SiteId,
        team: u64,
        kept: &[HoldingKind],
        by: &Actor,
    ) -> Result<(), ApiError> {
        let departure = self.departure_by_transfer(site, Some(team), kept)?;
        self.quotas.keep_usage(site, by).await?;
        // The holdings end first, so that a failed request can be repeated. The second pass finds those added in between.
        self.end_holdings(&departure, by).await?;
        self.move_proofs(&*self.admin.site(site)?, team, by).await?;
        self.set_team(site, team, by).await?;
        self.end_holdings(&departure, by).await.map(drop)
    }

    /// Returns the requested team or the caller's default one, if the caller may add a site to it.
    pub(super) async fn team_for_site(
        &self,
        caller: &ApiCaller,
        requested: Option<u64>,
        moved: Option<SiteId>,
    ) -> Result<u64, ApiError> {
        let team = match requested {
            Some(team) => self.admin.access.team(caller, MemberRole::Editor, team)?.id,
            None => {
                self.default_team(caller.require_account()?.user, &caller.actor())
                    .await?
            }
        };
        self.update_sponsor(team, &caller.actor()).await?;
        if !caller.is_operator() {
            self.check_room_for_site(team, moved)?;
        }
        Ok(team)
    }

    /// Fails unless a team may have another site. `moved` is an existing site, which may already count against the quota.
    pub(super) fn check_room_for_site(
        &self,
        team: u64,
        moved: Option<SiteId>,
    ) -> Result<(), ApiError> {
        self.check_not_suspended(team)?;
        let view = &self.admin.metadata_view;
        let (tenant, quota) = view.share(Tenant::Team(team), QuotaLimit::SITES);
        let max = match quota.sites {
            Some(0) => return Ok(()),
            Some(max) => max as usize,
            None => self.options.sites_per_team_max,
        };
        let sites = view.sites_sharing_limit(tenant, QuotaLimit::SITES);
        let message = if sites.iter().filter(|site| Some(**site) != moved).count() >= max {
            format!(
                "this {} can have at most {max} sites, including deleted ones that can be restored",
                tenant.noun()
            )
        } else if view.former_usage_len(tenant) >= max.saturating_mul(FORMER_SITES_PER_SITE_MAX) {
            "too many sites were deleted or transferred within a year; contact the operator of this service".to_owned()
        } else {
            return Ok(());
        };
        Err(conflict(ErrorCode::LimitReached, message))
    }

    async fn set_team(&self, site: SiteId, team: u64, by: &Actor) -> Result<(), ApiError> {
        let change = |ownership: &mut TeamSite| {
            ownership.team = team;
            Ok(())
        };
        match self.directory().ownership(site) {
            Some(ownership) => {
                self.admin
                    .metadata
                    .update_cluster_record(ownership.id, change, by, "transferred the site")
                    .await?
            }
            None => self.insert(TeamSite { team, site }, by).await?,
        };
        self.revoke_unauthorized_keys(self.directory().of_site::<KeyCreator>(site), by)
            .await
    }
}

pub(super) fn domain_taken(domain: &Domain) -> ApiError {
    conflict(
        ErrorCode::DomainTaken,
        format!("domain {domain} already belongs to a site"),
    )
}
