//! Stores the summaries that reports about the kept days need, before the earlier days expire.

use std::{collections::HashMap, sync::Arc};

use ringtail_analytics::{SiteView, Summary};
use ringtail_metadata::Site;
use ringtail_partition::ViewAt;
use ringtail_proto::{
    ErrorKind, Event, Feature, LogIndex, SiteId, UnixMillis, subject_hash::key_of,
};
use ringtail_query::{QueryError, ReplicaPosition, ReplicaView};
use tokio::task::spawn_blocking;

use super::RetentionJob;
use crate::error::ApiError;

/// The number of summaries at which a submission is full.
const BATCH_EVENTS_MAX: usize = 500;
/// The size at which a submission is full.
const BATCH_BYTES_MAX: usize = 256 << 10;

impl RetentionJob {
    /// Returns true if a site still counts a person who is being erased. A summary would carry that person's history past
    /// the time up to which the erasure deletes.
    pub(super) fn awaits_erasure(&self, site: SiteId) -> bool {
        let view = self.metadata.view();
        view.has_feature(Feature::Summaries)
            && view
                .erasures()
                .iter()
                .any(|it| it.site == site && it.is_visible())
    }

    /// Stores the summaries of the closed days before that of `before`. Repeating it changes nothing.
    pub(super) async fn store_summaries(
        &self,
        site: &Site,
        before: UnixMillis,
    ) -> Result<(), ApiError> {
        let snapshot = self.serving_view(site.id).await?;
        let (before, index) = (
            UnixMillis(snapshot.view.zone().day_of(before).0),
            snapshot.index,
        );
        if snapshot.view.visits_from_ms() >= before.0
            || !self.metadata.view().has_feature(Feature::Summaries)
        {
            return Ok(());
        }
        let mut summaries = self.summarize(site, snapshot, before).await?;
        self.add_user_ids(site.id, &mut summaries, before, index)
            .await?;
        let mut events = summaries.iter().map(Summary::to_event);
        while let Some(batch) = next_batch(&mut events) {
            let applied = self.router.submit(site.id, batch, None)?.applied().await?;
            if applied.verdicts().is_none() {
                return Err(ApiError::new(
                    ErrorKind::Unavailable,
                    "the summaries are not applied yet",
                ));
            }
        }
        Ok(())
    }

    async fn summarize(
        &self,
        site: &Site,
        snapshot: ViewAt<SiteView>,
        before: UnixMillis,
    ) -> Result<Vec<Summary>, ApiError> {
        let (engine, info) = (
            Arc::clone(&self.reports.engine),
            self.reports.site_info(site, None, 0).await?,
        );
        // Dropping this future drops `alive`, which cancels the computation.
        let alive = Arc::new(());
        let weak_alive = Arc::downgrade(&alive);
        let computed = spawn_blocking(move || {
            let replica = ReplicaView {
                source: &snapshot.view,
                rows: &snapshot.reader,
                position: ReplicaPosition {
                    index: snapshot.index,
                    leader_time: snapshot.view.leader_time(),
                    is_fresh: true,
                },
            };
            engine.summarize(&info, replica, before, &|| weak_alive.strong_count() == 0)
        });
        let (summaries, is_complete) = match computed.await.map_err(ApiError::internal)? {
            // A retry would fail too, and the promise to delete comes first.
            Err(QueryError::TooManyEvents | QueryError::TooManyRows(_)) => (Vec::new(), false),
            computed => computed?,
        };
        if !is_complete {
            metrics::counter!("ringtail_retention_failures_total").increment(1);
            tracing::warn!(site = %site.id, "retention: the site exceeds the limits of an analysis, so visits expire without summaries");
        }
        Ok(summaries)
    }

    /// Adds the ids by which erasures find the summaries of users. The ledger has only their keys, so the ids come from the
    /// expiring events. A user whom only later events name is found through the visitors of those events.
    async fn add_user_ids(
        &self,
        site: SiteId,
        summaries: &mut [Summary],
        before: UnixMillis,
        through: LogIndex,
    ) -> Result<(), ApiError> {
        let unnamed_user = |it: &Summary| it.user().filter(|_| it.user_id.is_none());
        let ids: HashMap<u64, Option<String>> = summaries
            .iter()
            .filter_map(unnamed_user)
            .map(|user| (user, None))
            .collect();
        if ids.is_empty()
            || self
                .archive_service
                .connected()
                .await
                .map_err(ApiError::internal)?
                .is_none()
        {
            return Ok(());
        }
        let history = self
            .archive_service
            .site_history(&self.partitions, site, through)
            .map_err(ApiError::internal)?;
        let searched = history.search_in(i64::MIN..before.0, None, ids, |ids, row| {
            if let Some(id) = row.user_id
                && let Some(unknown @ None) = ids.get_mut(&key_of(id.as_bytes()))
            {
                *unknown = Some(id.to_owned());
            }
        });
        let ids = searched.await.map_err(ApiError::internal)?;
        for summary in summaries {
            if let Some(id) = unnamed_user(summary).and_then(|user| ids.get(&user)) {
                summary.user_id.clone_from(id);
            }
        }
        Ok(())
    }
}

fn next_batch(events: &mut impl Iterator<Item = Event>) -> Option<Vec<Event>> {
    let (mut batch, mut bytes) = (Vec::new(), 0);
    while batch.len() < BATCH_EVENTS_MAX
        && bytes < BATCH_BYTES_MAX
        && let Some(event) = events.next()
    {
        bytes += event.extras.as_ref().map_or(0, |extras| extras.len());
        batch.push(event);
    }
    (!batch.is_empty()).then_some(batch)
}
