//! The rules for deleted sites that can be restored.

use std::{mem, sync::Arc};

use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    domain::Domain,
    error::MetadataError,
    machine::{
        command::CommandOutcome,
        decision::{Change, CommandRules, Decision},
    },
    site::deleted_site::DeletedSite,
};

impl CommandRules<'_> {
    pub(crate) fn delete_site_restorably(
        &self,
        id: SiteId,
        placeholder: Domain,
    ) -> Result<Decision, MetadataError> {
        let (mut site, outcome) = (self.site(id)?, CommandOutcome::Site(id));
        if self.view.is_deleted(id) {
            return Decision::unchanged(outcome);
        }
        self.check_domain_available(&placeholder, None)?;
        let deleted = DeletedSite {
            site: id,
            domain: mem::replace(&mut site.domain, placeholder),
            aliases: mem::take(&mut site.aliases),
            was_paused: mem::replace(&mut site.is_paused, true),
            deleted_at: self.at,
        };
        let changes = vec![
            Change::DeletedSite(id, Some(Arc::new(deleted))),
            Change::Site(Arc::new(site)),
        ];
        Ok(Decision { outcome, changes })
    }

    /// Restores a site without the aliases that other sites have taken. Fails if one has taken its domain.
    pub(crate) fn restore_site(&self, id: SiteId) -> Result<Decision, MetadataError> {
        let (mut site, outcome) = (self.site(id)?, CommandOutcome::Site(id));
        let Some(deleted) = self.view.deleted_site(id) else {
            return Decision::unchanged(outcome);
        };
        self.check_domain_available(&deleted.domain, Some(id))?;
        site.domain = deleted.domain.clone();
        site.aliases.clone_from(&deleted.aliases);
        site.aliases
            .retain(|alias| self.check_domain_available(alias, Some(id)).is_ok());
        site.is_paused = deleted.was_paused;
        let changes = vec![Change::Site(Arc::new(site)), Change::DeletedSite(id, None)];
        Ok(Decision { outcome, changes })
    }

    /// Purges a site unless it has been restored since the proposer saw its deletion.
    pub(crate) fn purge_deleted_site(
        &self,
        site: SiteId,
        deleted_at: UnixMillis,
    ) -> Result<Decision, MetadataError> {
        match self.view.deleted_site(site) {
            Some(deleted) if deleted.deleted_at == deleted_at => self.delete_site(site),
            _ => Err(MetadataError::UnknownSite { site }),
        }
    }
}
