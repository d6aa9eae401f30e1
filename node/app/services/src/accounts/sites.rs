//! The ownership of sites: adding them to a team, transferring them, and claiming a domain that another team uses.

use ringtail_accounts::{DomainProof, KeyCreator, TeamSite};
use ringtail_api_model::{
    DomainClaimDocument, ErrorCode, MemberRole, NewSite, SignUpMode, SiteDocument,
};
use ringtail_metadata::{Actor, Domain, MetadataCommand, MetadataError, Site, zone};
use ringtail_proto::{ErrorKind, SiteId};

use super::{AccountService, conflict};
use crate::{
    access::ApiCaller,
    admin::{AUDIT_REASON, host_of},
    error::ApiError,
};

const CLAIM_ATTEMPTS: usize = 20;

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
        let team = self.team_for_site(caller, new.team).await?;
        let site = self
            .create_site(&domain, &timezone, team, &caller.actor())
            .await?;
        drop(turn);
        self.admin
            .deliver_settings(caller, site.ok_or_else(|| domain_taken(&domain))?)
            .await
    }

    /// Adds a site to a team. Returns `None` if another site has the domain.
    async fn create_site(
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

    /// Moves a site to another team. Its own members, links and write keys stay.
    pub async fn transfer_site(
        &self,
        caller: &ApiCaller,
        domain: &str,
        team: u64,
    ) -> Result<SiteDocument, ApiError> {
        let _turn = self.begin_change().await?;
        let site = self
            .admin
            .access
            .site_with_role(caller, MemberRole::Owner, domain)?;
        caller.require_role(MemberRole::Owner, self.directory().holder_of(site.id))?;
        self.set_team(
            site.id,
            self.team_for_site(caller, Some(team)).await?,
            &caller.actor(),
        )
        .await?;
        Ok(self.admin.document(caller, &site))
    }

    /// Returns the token with which the caller proves control of a domain.
    pub fn start_claim(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<DomainClaimDocument, ApiError> {
        let proof = self.proof(caller, &Domain::parse(host_of(domain))?)?;
        Ok(DomainClaimDocument {
            dns_name: proof.dns_name(),
            file_url: proof.file_url(),
            token: proof.token,
        })
    }

    /// Checks the proof of a domain, takes the domain from the site that has it, and adds a new site.
    pub async fn finish_claim(
        &self,
        caller: &ApiCaller,
        new: NewSite,
    ) -> Result<SiteDocument, ApiError> {
        let domain = Domain::parse(host_of(&new.domain))?;
        let proof = self.proof(caller, &domain)?;
        let timezone = zone::canonical_name(&new.timezone)?;
        self.throttles
            .outgoing_request(caller.require_account()?.user)?;
        if !self
            .options
            .prover
            .is_published(&proof)
            .await
            .map_err(ApiError::internal)?
        {
            let error = ApiError::new(
                ErrorKind::Forbidden,
                "neither the DNS record nor the file holds the token yet",
            );
            return Err(error.with_code(ErrorCode::DomainNotProved));
        }
        let turn = self.begin_change().await?;
        let (team, actor, view) = (
            self.team_for_site(caller, new.team).await?,
            caller.actor(),
            &self.admin.metadata_view,
        );
        // The former owner can take the domain back between the two writes, through an alias or another node.
        for _ in 0..CLAIM_ATTEMPTS {
            if let Some(former) = view.site_by_domain(&domain) {
                // Sites without a team cannot be claimed, and a claim must not lift a suspension.
                let is_protected = self.directory().ownership(former.id).is_none()
                    || view.quota(Some(former.id)).suspended;
                if is_protected || caller.require_control(Some(former.id)).is_ok() {
                    break;
                }
                self.release(&former, &domain, &actor).await?;
            }
            if let Some(site) = self.create_site(&domain, &timezone, team, &actor).await? {
                drop(turn);
                return self.admin.deliver_settings(caller, site).await;
            }
        }
        Err(domain_taken(&domain))
    }

    /// Removes a domain, with and without `www.`, from a site. The site keeps its data, which the claimant never sees.
    async fn release(&self, former: &Site, domain: &Domain, by: &Actor) -> Result<(), ApiError> {
        let is_claimed = |name: &Domain| name == domain || **name == *Domain::toggle_www(domain);
        let (site, why) = (former.id, "another user has proved control of the domain");
        let aliases: Vec<Domain> = former
            .aliases
            .iter()
            .filter(|name| !is_claimed(name))
            .cloned()
            .collect();
        let set_aliases = |aliases| MetadataCommand::SetAliases { site, aliases };
        let mut commands = Vec::new();
        if is_claimed(&former.domain) {
            // The name is random, so that the former owner cannot block it. A rename adds the old name to the aliases,
            // which must have room for it.
            let suffix: String = ringtail_accounts::random_hex().chars().take(8).collect();
            let label = domain
                .strip_prefix("www.")
                .unwrap_or(domain)
                .split('.')
                .next()
                .unwrap_or_default();
            let domain = Domain::parse(&format!("{label}.{suffix}.invalid"))?;
            commands = vec![
                set_aliases(Vec::new()),
                MetadataCommand::RenameSite { site, domain },
            ];
        }
        for command in commands.into_iter().chain([set_aliases(aliases)]) {
            self.admin.metadata.execute(command, by, why).await?;
        }
        Ok(())
    }

    fn proof(&self, caller: &ApiCaller, domain: &Domain) -> Result<DomainProof, ApiError> {
        if self.options.sign_up != SignUpMode::Open {
            return Err(ApiError::new(
                ErrorKind::Forbidden,
                "domains can be claimed only where sign-up is open; ask your administrator",
            ));
        }
        let cluster = self
            .admin
            .metadata_view
            .cluster()
            .ok_or(MetadataError::NotInitialised)?;
        Ok(DomainProof::new(
            cluster.id,
            caller.require_account()?.user,
            domain,
        ))
    }

    /// Returns the requested team or the caller's default one, if the caller may add a site to it.
    async fn team_for_site(
        &self,
        caller: &ApiCaller,
        requested: Option<u64>,
    ) -> Result<u64, ApiError> {
        let team = match requested {
            Some(team) => self.admin.access.team(caller, MemberRole::Editor, team)?.id,
            None => {
                self.default_team(caller.require_account()?.user, &caller.actor())
                    .await?
            }
        };
        if !caller.is_operator() {
            self.check_room_for_site(team)?;
        }
        Ok(team)
    }

    pub(super) fn check_room_for_site(&self, team: u64) -> Result<(), ApiError> {
        let max = self.options.sites_per_team_max;
        if self.directory().sites_of_team(team).len() < max {
            Ok(())
        } else {
            Err(conflict(
                ErrorCode::LimitReached,
                format!(
                    "a team can have at most {max} sites, including deleted ones that can be restored"
                ),
            ))
        }
    }

    pub(super) async fn set_team(
        &self,
        site: SiteId,
        team: u64,
        by: &Actor,
    ) -> Result<(), ApiError> {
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

fn domain_taken(domain: &Domain) -> ApiError {
    conflict(
        ErrorCode::DomainTaken,
        format!("domain {domain} already belongs to a site"),
    )
}
