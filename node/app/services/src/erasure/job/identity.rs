//! Resolution of the visitors that belong to an erased user. This runs once, before any data is deleted.

use std::collections::BTreeSet;

use ringtail_analytics::{Exclusion, ExclusionFilter, ExclusionSubject, stored_visitors_of};
use ringtail_archive::IndexKey;
use ringtail_history::{HistoryError, SiteHistory};
use ringtail_metadata::{
    DeviceSpan, ERASED_VISITORS_MAX, Erasure, ErasureId, ErasureSubject, MetadataCommand,
};
use ringtail_proto::{Feature, LogIndex, SiteId, UnixMillis, subject_hash};

use super::{ErasureError, ErasureJob};
use crate::archive::{exclusions, index_keys};

/// How far after the request the time of an already logged event can lie. A client's time can be a minute ahead of the
/// leader timestamp, and leader clocks differ by less than a second.
pub(super) const AHEAD_MS_MAX: i64 = 61_000;

/// The visitors and the time range that an erasure covers.
pub(super) struct ResolvedIdentity {
    /// The hashes of the user's visitors. The set is incomplete if it exceeds the limit.
    pub(super) visitors: BTreeSet<u64>,
    /// The user's periods on the devices that others use too. These devices are not among `visitors`.
    pub(super) shared_devices: Vec<DeviceSpan>,
    /// The hashes of the other ids that aliases have given the user.
    pub(super) other_user_ids: BTreeSet<[u8; 16]>,
    /// Events up to this time are erased.
    pub(super) until: UnixMillis,
}

impl ResolvedIdentity {
    pub(super) fn exceeds_limit(&self) -> bool {
        self.visitors.len() + self.shared_devices.len() + self.other_user_ids.len()
            > ERASED_VISITORS_MAX
    }

    pub(super) fn into_command(self, erasure: ErasureId) -> MetadataCommand {
        let (visitors, shared_devices, until) = (
            Vec::from_iter(self.visitors),
            self.shared_devices,
            self.until,
        );
        if shared_devices.is_empty() && self.other_user_ids.is_empty() {
            MetadataCommand::ResolveErasure {
                erasure,
                visitors,
                until,
            }
        } else {
            MetadataCommand::ResolveSharedErasure {
                erasure,
                visitors,
                shared_devices,
                other_user_ids: Vec::from_iter(self.other_user_ids),
                until,
            }
        }
    }

    /// Returns the exclusions of the subject's events at any time.
    pub(super) fn exclusions(&self, erasure: &Erasure) -> Vec<Exclusion> {
        exclusions(&Erasure {
            visitors: self.visitors.iter().copied().collect(),
            shared_devices: self.shared_devices.clone(),
            other_user_ids: self.other_user_ids.iter().copied().collect(),
            until: UnixMillis(i64::MAX),
            ..erasure.clone()
        })
    }
}

impl ErasureJob {
    /// Searches the identifiers of the site's events for the user's visitors. The search includes every event
    /// acknowledged before the erasure was requested.
    pub(super) async fn resolve_identity(
        &self,
        erasure: &Erasure,
    ) -> Result<ResolvedIdentity, ErasureError> {
        let end = self.applied_index(erasure.site).await?;
        let mut identity = ResolvedIdentity {
            visitors: BTreeSet::new(),
            shared_devices: Vec::new(),
            other_user_ids: BTreeSet::new(),
            until: UnixMillis(erasure.requested_at.0 + AHEAD_MS_MAX),
        };
        let mut user_keys = BTreeSet::new();
        if let ErasureSubject::User(user) = &erasure.subject {
            identity.visitors = self.previously_linked_visitors(erasure.site, *user).await?;
            let users = BTreeSet::from([*user]);
            user_keys = self
                .add_linked_visitors(&mut identity, erasure.site, users, end)
                .await?;
            if let Some(key) = user_keys.first().copied() {
                let others = self.other_user_ids(erasure.site, key, end).await?;
                identity.other_user_ids.clone_from(&others);
                let other_keys = self
                    .add_linked_visitors(&mut identity, erasure.site, others, end)
                    .await?;
                user_keys.extend(other_keys);
            }
        }
        if !identity.exceeds_limit()
            && self
                .metadata
                .view()
                .has_feature(Feature::SharedDeviceErasure)
        {
            self.resolve_devices(&mut identity, erasure.site, user_keys, end)
                .await?;
            self.add_order_copies(&mut identity, erasure, end).await?;
        }
        if identity.exceeds_limit() {
            return Ok(identity);
        }
        let latest = self.latest_future_event(erasure, &identity, end).await?;
        identity.until = identity.until.max(latest.unwrap_or_default());
        Ok(identity)
    }

    /// Returns the time of the subject's last event if a wrong clock has dated it in the future.
    async fn latest_future_event(
        &self,
        erasure: &Erasure,
        identity: &ResolvedIdentity,
        end: LogIndex,
    ) -> Result<Option<UnixMillis>, ErasureError> {
        let future = UnixMillis(self.partitions.clock().now().0 + AHEAD_MS_MAX);
        let excluded = identity.exclusions(erasure);
        let keys = index_keys(erasure.site, &excluded);
        let _permit = self.searches.acquire().await;
        let history = self.history(erasure.site, end)?;
        let state = (ExclusionFilter::new(&excluded)?, None);
        let searched = history.search_in(
            future.0..i64::MAX,
            Some(&keys),
            state,
            |(subjects, latest), row| {
                let is_subject = |visitor| {
                    subjects.contains(visitor, row.visitor_previous, row.user_id, row.time)
                };
                if row.visitor.is_some_and(is_subject) {
                    *latest = Some(row.time).max(*latest);
                }
            },
        );
        Ok(searched.await?.1.filter(|latest| *latest >= future))
    }

    /// Adds the visitors of the events that name one of these users. Returns the ledger's keys of the users who have
    /// events.
    async fn add_linked_visitors(
        &self,
        identity: &mut ResolvedIdentity,
        site: SiteId,
        users: BTreeSet<[u8; 16]>,
        end: LogIndex,
    ) -> Result<BTreeSet<u64>, ErasureError> {
        if users.is_empty() {
            return Ok(BTreeSet::new());
        }
        let _permit = self.searches.acquire().await;
        let history = self.history(site, end)?;
        let keys = Vec::from_iter(users.iter().map(|user| IndexKey::user(site, *user)));
        let state = (users, BTreeSet::new(), BTreeSet::new());
        let searched = history.search(&keys, state, |(users, visitors, user_keys), row| {
            if let Some(id) = row.user_id.map(str::as_bytes)
                && visitors.len() <= ERASED_VISITORS_MAX
                && users.contains(&subject_hash::user(id))
            {
                user_keys.insert(subject_hash::key_of(id));
                let ids = row.visitor.into_iter().chain(row.visitor_previous);
                visitors.extend(ids.map(|id| subject_hash::visitor(id.0)));
            }
        });
        let (_, visitors, user_keys) = searched.await?;
        identity.visitors.extend(visitors);
        Ok(user_keys)
    }

    /// Waits until the site's partition has replayed its log, and returns its applied index.
    pub(super) async fn applied_index(&self, site: SiteId) -> Result<LogIndex, ErasureError> {
        let raft = self
            .partitions
            .group(self.partitions.slots().group_of(site))?;
        raft.ready()
            .await
            .map_err(ringtail_partition::PartitionError::from)?;
        let applied = *raft.watch_applied().borrow();
        Ok(applied.map(|position| position.index).unwrap_or_default())
    }

    /// Returns a site's history up to an entry that this node has applied.
    pub(super) fn history(
        &self,
        site: SiteId,
        through: LogIndex,
    ) -> Result<SiteHistory, HistoryError> {
        self.archive_service
            .site_history(&self.partitions, site, through)
    }

    /// Returns the visitors that an earlier erasure linked to the user. The linking events are gone, but a visitor who
    /// returns without logging in is still that user.
    async fn previously_linked_visitors(
        &self,
        site: SiteId,
        user: [u8; 16],
    ) -> Result<BTreeSet<u64>, ErasureError> {
        // The rules are read first, because an exclusion is already in the rows when it leaves them.
        let mut exclusions = self.serving_rules(site)?.1.exclusions.into_iter();
        let visitors = exclusions.find_map(|exclusion| match exclusion.subject {
            ExclusionSubject::User { id, visitors } if id == user => Some(visitors),
            _ => None,
        });
        let found = self
            .current_view(self.metadata.view().serving(site))
            .await?;
        let stored = stored_visitors_of(user, &found.reader)?;
        Ok(visitors.into_iter().flatten().chain(stored).collect())
    }
}
