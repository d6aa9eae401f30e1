//! Removes the records that have expired or lost their purpose. Only the revocation of keys affects access; the other
//! records are already ignored.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_accounts::{
    AccountLink, Invitation, KeyCreator, MailRecipient, MemberTarget, Membership, Session,
    SiteDeletion, Team, User,
};
use ringtail_membership::is_clock_settled;
use ringtail_metadata::{Actor, ClusterRecord, FormerUsage, Stored};
use ringtail_runtime::JobRunner;

use super::AccountService;
use crate::{error::ApiError, quotas::oldest_kept_month};

const INTERVAL: Duration = Duration::from_secs(10);
/// The number of records of each kind that one round visits. A million take three hours.
const PAGE_RECORDS: usize = 1_000;

/// The name after which the next round continues, by kind.
type Cursors = Mutex<HashMap<&'static str, String>>;

impl AccountService {
    /// Starts the job, which does its work on the leader of the metadata group.
    pub(crate) fn start_sweep(&self, jobs: &mut JobRunner, actor: Actor) {
        let (service, cursors) = (self.clone(), Arc::new(Cursors::default()));
        jobs.every("account cleanup", INTERVAL, move || {
            let (service, cursors, actor) = (service.clone(), Arc::clone(&cursors), actor.clone());
            async move {
                if service.admin.metadata.is_leader() {
                    service.sweep(&cursors, &actor).await
                } else {
                    Ok(())
                }
            }
        });
    }

    async fn sweep(&self, cursors: &Cursors, by: &Actor) -> Result<(), ApiError> {
        let (directory, now) = (self.directory(), self.now());
        self.revoke_unauthorized_keys(self.next_page::<KeyCreator>(cursors)?, by)
            .await?;
        let is_signed_in = |it: &Session| {
            directory
                .get::<User>(it.user)
                .is_some_and(|user| it.is_valid(&user.record, now))
        };
        self.retain(cursors, by, is_signed_in).await?;
        self.retain(cursors, by, |it: &AccountLink| now < it.token.expires)
            .await?;
        self.retain(cursors, by, |it: &Invitation| {
            now < it.token.expires && directory.is_authorized(it)
        })
        .await?;
        self.sweep_tenants(cursors, by).await?;
        let has_target = |it: &Membership| !matches!(it.target, MemberTarget::Team(team) if directory.get::<Team>(team).is_none());
        self.retain(cursors, by, has_target).await
    }

    async fn sweep_tenants(&self, cursors: &Cursors, by: &Actor) -> Result<(), ApiError> {
        for recipient in self.next_page::<MailRecipient>(cursors)? {
            if !self.is_recipient_needed(&recipient) {
                self.remove::<MailRecipient>(recipient.id, by).await?;
            }
            tokio::task::yield_now().await;
        }
        let view = &self.admin.metadata_view;
        self.retain(cursors, by, |it: &SiteDeletion| {
            view.site(it.site).is_some()
                || view
                    .erasures()
                    .iter()
                    .any(|erasure| erasure.site == it.site)
        })
        .await?;
        let oldest = oldest_kept_month(self.now());
        // A wrong clock must not delete the basis of bills.
        let is_clock_doubtful = !is_clock_settled(&*self.admin.clock);
        self.retain(cursors, by, |it: &FormerUsage| {
            is_clock_doubtful || it.months.keys().any(|month| *month >= oldest)
        })
        .await
    }

    async fn retain<T: ClusterRecord>(
        &self,
        cursors: &Cursors,
        by: &Actor,
        is_kept: impl Fn(&T) -> bool,
    ) -> Result<(), ApiError> {
        let page = self.next_page::<T>(cursors)?.into_iter();
        let removed: Vec<u64> = page
            .filter(|it| !is_kept(&it.record))
            .map(|it| it.id)
            .collect();
        for id in removed {
            self.remove::<T>(id, by).await?;
        }
        Ok(())
    }

    fn next_page<T: ClusterRecord>(&self, cursors: &Cursors) -> Result<Vec<Stored<T>>, ApiError> {
        let mut cursors = cursors.lock();
        let cursor = cursors.entry(T::KIND).or_default();
        let page = self
            .admin
            .metadata_view
            .cluster_records()
            .list::<T>(&std::mem::take(cursor), PAGE_RECORDS)?;
        if let Some(last) = page.get(PAGE_RECORDS - 1) {
            *cursor = last.record.key().name.to_string();
        }
        Ok(page)
    }
}
