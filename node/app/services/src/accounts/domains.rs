//! Proofs of domains. A proof gives a team the domain, its subdomains and the vendors' ids that other teams had for them.

use std::sync::Arc;

use ringtail_accounts::{DomainProof, MemberTarget, ProvedDomain};
use ringtail_api_model::{
    DomainClaimDocument, ErrorCode, MemberRole, NewSite, SignUpMode, SiteDocument,
};
use ringtail_gateway::without_www;
use ringtail_metadata::{Actor, Domain, MetadataCommand, MetadataError, Site, VendorSource, zone};
use ringtail_proto::{ErrorKind, Feature, SiteId};
use tokio::task::spawn_blocking;

use super::{AccountService, sites::domain_taken};
use crate::{
    access::ApiCaller,
    admin::{host_of, is_subdomain},
    error::ApiError,
    shared_sources::end_default_of_source,
};

const CLAIM_ATTEMPTS: usize = 20;

impl AccountService {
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

    /// Checks the proof of a domain, takes its names from other teams, and returns the caller's site for it.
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
        let (actor, view) = (caller.actor(), &self.admin.metadata_view);
        let holder = view.site_by_domain(&domain).map(|site| site.id);
        if holder.is_some_and(|site| self.is_protected(site)) {
            return Err(domain_taken(&domain));
        }
        let own = holder
            .and_then(|site| Some((site, view.team_of(site)?)))
            .filter(|(_, team)| is_editor(caller, *team));
        let team = match own {
            Some((_, team)) => team,
            None => self.team_for_site(caller, new.team, None).await?,
        };
        // A site with `www.` also answers to the name without it, so one proof covers both.
        self.store_proof(without_www(&domain), team, &actor).await?;
        let mut emptied = Vec::new();
        // The former owner can take the domain back between the writes, through a node that has not seen the proof yet.
        for _ in 0..CLAIM_ATTEMPTS {
            emptied.extend(self.take_names(caller, &domain, &actor).await?);
            let site = match own {
                Some((site, _)) => Some(site),
                None => self.create_site(&domain, &timezone, team, &actor).await?,
            };
            if let Some(site) = site {
                for former in emptied {
                    self.move_sources(former, site, &actor).await?;
                }
                drop(turn);
                return self.admin.deliver_settings(caller, site).await;
            }
        }
        Err(domain_taken(&domain))
    }

    /// Sites without a team cannot be claimed, and a claim must not lift a suspension.
    fn is_protected(&self, site: SiteId) -> bool {
        let view = &self.admin.metadata_view;
        view.team_of(site).is_none() || view.quota(Some(site)).suspended
    }

    async fn store_proof(&self, domain: &str, team: u64, by: &Actor) -> Result<(), ApiError> {
        if let Some(former) = self.directory().by_name::<ProvedDomain>(domain) {
            self.remove::<ProvedDomain>(former.id, by).await?;
        }
        if self.admin.metadata_view.has_feature(Feature::Tenants) {
            self.insert(
                ProvedDomain {
                    domain: domain.to_owned(),
                    team,
                },
                by,
            )
            .await?;
        }
        Ok(())
    }

    /// Gives the proofs of a site's names to the team that is about to own it.
    pub(super) async fn move_proofs(
        &self,
        site: &Site,
        team: u64,
        by: &Actor,
    ) -> Result<(), ApiError> {
        for name in site.domains() {
            let proof = self.directory().by_name::<ProvedDomain>(without_www(name));
            if proof
                .is_some_and(|it| Some(it.record.team) == self.admin.metadata_view.team_of(site.id))
            {
                self.store_proof(without_www(name), team, by).await?;
            }
        }
        Ok(())
    }

    /// Takes a domain from the sites of other teams, together with the subdomains that have no proof of their own. Returns the
    /// sites that have lost all their names.
    async fn take_names(
        &self,
        caller: &ApiCaller,
        domain: &Domain,
        by: &Actor,
    ) -> Result<Vec<SiteId>, ApiError> {
        let (view, directory, proved) = (
            Arc::clone(&self.admin.metadata_view),
            self.directory(),
            without_www(domain).to_owned(),
        );
        // Visiting a million sites would block a request thread for too long.
        let search = spawn_blocking(move || {
            let is_claimed = |name: &&Domain| {
                name.as_str() == proved
                    || is_subdomain(name, &proved)
                        && directory
                            .proof_of(name)
                            .is_none_or(|it| it.record.domain == proved)
            };
            let mut found = Vec::new();
            view.for_each_site(|site| {
                let names = Vec::from_iter(site.domains().filter(is_claimed).cloned());
                if !names.is_empty() {
                    found.push((Arc::clone(site), names));
                }
            });
            found
        });
        let mut emptied = Vec::new();
        for (site, names) in search.await.map_err(ApiError::internal)? {
            if !self.is_protected(site.id)
                && !self
                    .admin
                    .metadata_view
                    .team_of(site.id)
                    .is_some_and(|team| is_editor(caller, team))
            {
                self.release(&site, &names, by).await?;
                emptied.extend((names.len() == site.domains().count()).then_some(site.id));
            }
        }
        Ok(emptied)
    }

    /// Moves the vendors' ids of a site without their secrets, as far as the other site has room for them.
    async fn move_sources(&self, former: SiteId, site: SiteId, by: &Actor) -> Result<(), ApiError> {
        for source in self.directory().of_site::<VendorSource>(former) {
            end_default_of_source(&self.admin.metadata, &source.record, by).await?;
            self.remove::<VendorSource>(source.id, by).await?;
            let own = self.directory().of_site::<VendorSource>(site);
            let is_same = |other: &VendorSource| {
                (other.vendor, &other.public_id) == (source.record.vendor, &source.record.public_id)
            };
            if own.len() < VendorSource::PER_SITE_MAX && !own.iter().any(|it| is_same(&it.record)) {
                self.insert(
                    VendorSource {
                        site,
                        ..source.record
                    },
                    by,
                )
                .await?;
            }
        }
        Ok(())
    }

    /// Removes names from a site. The site keeps its data, which the claimant never sees.
    async fn release(&self, former: &Site, names: &[Domain], by: &Actor) -> Result<(), ApiError> {
        let is_claimed = |name: &Domain| names.contains(name);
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
            let label = without_www(&former.domain)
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
}

fn is_editor(caller: &ApiCaller, team: u64) -> bool {
    caller
        .require_role(MemberRole::Editor, MemberTarget::Team(team))
        .is_ok()
}
