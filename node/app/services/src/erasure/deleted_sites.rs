//! Deleted sites that can be restored, and their purge after seven days.

use std::{cmp::Reverse, sync::Arc};

use ringtail_accounts::{MemberTarget, Team};
use ringtail_api_model::{
    DeletedSiteDocument, DeletedSiteList, ErasureDocument, MemberRole, TextId,
};
use ringtail_membership::is_clock_settled;
use ringtail_metadata::{Actor, DeletedSite, Domain, MetadataCommand};
use ringtail_proto::{ErrorKind, SiteId};
use ringtail_runtime::Clock;

use super::{DELETIONS_MAX, ErasureService};
use crate::{
    ApiError, access::ApiCaller, admin::AUDIT_REASON, admin::check_proof,
    shared_sources::end_defaults_of_site, wire::api_time,
};

/// The most sites in the list.
const LISTED_MAX: usize = 1_000;

impl ErasureService {
    /// Deletes a site but keeps its data for seven days. Its domain becomes available immediately.
    pub async fn delete_site_restorably(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<DeletedSiteDocument, ApiError> {
        let site = self.prepare_deletion(caller, domain).await?;
        // The name is random, so that another site cannot take it and block the deletion.
        let label: String = ringtail_accounts::random_hex().chars().take(16).collect();
        let placeholder = Domain::parse(&format!("deleted-{label}.invalid"))?;
        let command = MetadataCommand::DeleteSiteRestorably { site, placeholder };
        self.metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(document(&*self.owned_deleted_site(caller, site)?))
    }

    /// Lists the deleted sites that the caller owns.
    pub fn deleted_sites(&self, caller: &ApiCaller) -> DeletedSiteList {
        let view = self.metadata.view();
        let mut sites = match self.access.site_ids(caller) {
            Some(ids) => ids
                .into_iter()
                .filter_map(|id| view.deleted_site(id))
                .collect(),
            None => view.deleted_sites(),
        };
        sites.retain(|deleted| is_owner(caller, deleted.site));
        sites.sort_unstable_by_key(|deleted| Reverse((deleted.deleted_at, deleted.site)));
        DeletedSiteList {
            sites: sites
                .iter()
                .take(LISTED_MAX)
                .map(|it| document(it))
                .collect(),
        }
    }

    /// Restores a deleted site, and returns its domain.
    pub async fn restore_site(&self, caller: &ApiCaller, id: u64) -> Result<Domain, ApiError> {
        self.metadata.read_barrier().await?;
        let deleted = self.owned_deleted_site(caller, SiteId(id))?;
        let view = self.metadata.view();
        for name in deleted.aliases.iter().chain([&deleted.domain]) {
            check_proof(&view, caller, view.team_of(deleted.site), name)?;
        }
        let command = MetadataCommand::RestoreSite { site: deleted.site };
        self.metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(deleted.domain.clone())
    }

    /// Starts to purge a deleted site now.
    pub async fn purge_site(
        &self,
        caller: &ApiCaller,
        id: u64,
    ) -> Result<ErasureDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let deleted = self.owned_deleted_site(caller, SiteId(id))?;
        self.admit_deletion(caller, deleted.site).await?;
        end_defaults_of_site(&self.metadata, deleted.site, &caller.actor()).await?;
        self.begin(caller, purge_command(&deleted)).await
    }

    /// Purges the sites whose time is over, and those whose team no longer exists.
    pub(crate) async fn purge_due_sites(
        &self,
        clock: &dyn Clock,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        let now = clock.now();
        // This follows the reading, which may be the one that confirms a jump.
        if !self.metadata.is_leader() || !is_clock_settled(clock) {
            return Ok(());
        }
        let directory = self.access.directory();
        let has_lost_its_team = |site| {
            let ownership = directory.ownership(site);
            ownership.is_some_and(|it| directory.get::<Team>(it.record.team).is_none())
        };
        let mut due = self.metadata.view().deleted_sites();
        due.retain(|deleted| deleted.purged_at() <= now || has_lost_its_team(deleted.site));
        // One deleted team can make hundreds of sites due, which must leave room for the deletions of other users.
        due.truncate((DELETIONS_MAX / 2).saturating_sub(self.open_deletions()));
        for deleted in due {
            end_defaults_of_site(&self.metadata, deleted.site, actor).await?;
            let why = "the site can no longer be restored";
            self.metadata
                .execute(purge_command(&deleted), actor, why)
                .await?;
        }
        Ok(())
    }

    fn owned_deleted_site(
        &self,
        caller: &ApiCaller,
        site: SiteId,
    ) -> Result<Arc<DeletedSite>, ApiError> {
        let deleted = self.metadata.view().deleted_site(site);
        deleted.filter(|_| is_owner(caller, site)).ok_or_else(|| {
            ApiError::new(
                ErrorKind::NotFound,
                format!("there is no deleted site {site}"),
            )
        })
    }
}

fn is_owner(caller: &ApiCaller, site: SiteId) -> bool {
    caller
        .require_role(MemberRole::Owner, MemberTarget::Site(site))
        .is_ok()
}

const fn purge_command(deleted: &DeletedSite) -> MetadataCommand {
    MetadataCommand::PurgeDeletedSite {
        site: deleted.site,
        deleted_at: deleted.deleted_at,
    }
}

fn document(deleted: &DeletedSite) -> DeletedSiteDocument {
    DeletedSiteDocument {
        id: TextId(deleted.site.0),
        domain: deleted.domain.to_string(),
        deleted: api_time(deleted.deleted_at),
        restorable_until: api_time(deleted.purged_at()),
    }
}
