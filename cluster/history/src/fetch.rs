//! Fetching of objects that other nodes archived, for rings in which each node has its own archive. A node purges its
//! log only after it has the objects.

use std::time::Duration;

use ringtail_archive::ArchiveError;
use ringtail_proto::{GroupId, LogIndex, NodeId, stored::ArchiveObject};
use tokio::time::Instant;
use tonic::Code;

use crate::{
    Archiver, HistoryError,
    archiver::ArchiveRound,
    encode,
    free_space::WritePriority,
    group_state::{GroupArchiverState, remove_expired},
    own_thread::spawn_on_own_thread,
};

/// The time after which a round leaves the remaining objects to the next one, so that archiving is not delayed further.
const FETCH_TIME_MAX: Duration = Duration::from_secs(5);
/// The time after which a round reports its queue. A shorter round is routine, such as the check of all objects at startup.
const QUEUE_REPORT_DELAY: Duration = Duration::from_secs(1);
/// The delay before another attempt to recreate an object. A merged object can never be recreated from the log.
const RECREATE_RETRY_INTERVAL: Duration = Duration::from_secs(600);

impl Archiver {
    pub(crate) async fn fetch_missing(
        &self,
        group: GroupId,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        let started = Instant::now();
        remove_expired(&mut group_state.irreproducible, RECREATE_RETRY_INTERVAL);
        let (applied, mut missing) = self.missing_at_applied(group)?;
        self.update_progress(group, |progress| progress.begin_round(&mut missing));
        let mut peers = self.peers.nodes();
        let (mut queue, mut failed, mut result) = (missing.as_slice(), Vec::new(), Ok(()));
        while let Some((object, rest)) = queue.split_first()
            && started.elapsed() < FETCH_TIME_MAX
        {
            match self
                .ensure_local(group, object, &mut peers, group_state)
                .await
            {
                Ok(copies) => {
                    round.copies += copies;
                    self.archive.unreadable().remove(object);
                    self.partitions
                        .mark_objects_present(group, std::slice::from_ref(&object.path))?;
                    self.update_progress(group, |progress| progress.record_success(object));
                }
                Err(error) => {
                    self.update_progress(group, |progress| progress.record_failure(object, &error));
                    failed.push(object);
                    result = Err(error);
                }
            }
            queue = rest;
            if started.elapsed() >= QUEUE_REPORT_DELAY {
                self.update_progress(group, |progress| progress.set_queued(queue));
            }
        }
        self.update_progress(group, |progress| {
            progress.set_queued(queue);
            progress.record_if_complete(applied, queue.iter().chain(failed), self.fetch_wait_max());
        });
        result
    }

    /// Ensures that an object is stored locally. Returns 1 if it had to be fetched or recreated, and 0 otherwise.
    async fn ensure_local(
        &self,
        group: GroupId,
        object: &ArchiveObject,
        peers: &mut [NodeId],
        group_state: &mut GroupArchiverState,
    ) -> Result<usize, HistoryError> {
        let is_damaged = self.archive.unreadable().is_damaged(object);
        if !is_damaged && self.archive.contains(object).await? {
            return Ok(0);
        }
        self.check_free_space(WritePriority::Critical, object.bytes)?;
        let Err(fetch_error) = self.fetch_from_peers(group, object, peers).await else {
            return Ok(1);
        };
        // No peer has the object, but this node may have the data to recreate it.
        if group_state.irreproducible.contains_key(&object.path)
            || !self.is_checkpointed(group, object)?
        {
            return Err(fetch_error);
        }
        match self.recreate(group, object).await {
            Ok(true) => Ok(1),
            Ok(false) => {
                group_state
                    .irreproducible
                    .insert(object.path.clone(), Instant::now());
                Err(fetch_error)
            }
            Err(error) => {
                tracing::debug!(%group, %error, "archive: cannot recreate an object");
                group_state
                    .irreproducible
                    .insert(object.path.clone(), Instant::now());
                Err(fetch_error)
            }
        }
    }

    /// Recreates an object from the log or from the objects it replaced. Returns false if neither reproduces it.
    async fn recreate(&self, group: GroupId, object: &ArchiveObject) -> Result<bool, HistoryError> {
        let is_recreated = match self.rebuild_from_log(group, object).await {
            Ok(true) => true,
            // The entries may have been purged from the log.
            Ok(false) | Err(HistoryError::Partition(_)) => {
                self.rebuild_from_replaced(group, object).await?
            }
            Err(error) => return Err(error),
        };
        if is_recreated {
            tracing::warn!(%group, path = ?object.path, "archive: recreated an object");
        }
        Ok(is_recreated)
    }

    /// Fetches an object from the first of `peers` that has it. That peer moves to the front, because it probably has
    /// the next object too.
    async fn fetch_from_peers(
        &self,
        group: GroupId,
        object: &ArchiveObject,
        peers: &mut [NodeId],
    ) -> Result<(), HistoryError> {
        let mut failure = None;
        for (position, node) in peers.iter().copied().enumerate() {
            let stream = match self.peers.fetch(node, object).await {
                Ok(stream) => stream,
                // A node without an archive does not have the service.
                Err(status)
                    if matches!(
                        status.code(),
                        Code::NotFound | Code::DataLoss | Code::Unimplemented
                    ) =>
                {
                    continue;
                }
                Err(status) => {
                    failure = Some(format!("node {node}: {status}"));
                    continue;
                }
            };
            match self.archive.copy_in(object, stream).await {
                Ok(()) => {
                    metrics::counter!("ringtail_archive_copied_bytes_total")
                        .increment(object.bytes);
                    peers.swap(0, position);
                    return Ok(());
                }
                Err(error @ ArchiveError::Damaged { .. }) => {
                    failure = Some(format!("node {node}: {error}"));
                }
                // The failure is local, so a copy from another peer could not be stored either.
                Err(error) => return Err(error.into()),
            }
        }
        let path = String::from_utf8_lossy(&object.path).into_owned();
        Err(match failure {
            Some(message) => HistoryError::NoPeer {
                group,
                path,
                message,
            },
            None => HistoryError::NoCopy { group, path },
        })
    }

    /// Returns true if all verdicts in the object are checkpointed on this node.
    fn is_checkpointed(
        &self,
        group: GroupId,
        object: &ArchiveObject,
    ) -> Result<bool, HistoryError> {
        let checkpointed = self.partitions.archive_state(group)?.checkpointed;
        Ok(checkpointed.is_some_and(|checkpointed| checkpointed.0 >= object.last_index))
    }

    /// Recreates an object from this node's log. Returns false if the result has different bytes.
    async fn rebuild_from_log(
        &self,
        group: GroupId,
        object: &ArchiveObject,
    ) -> Result<bool, HistoryError> {
        let (first, last) = (LogIndex(object.first_index), LogIndex(object.last_index));
        let limits = self.batch_limits();
        let entries = self.partitions.archived_entries(group, first, last, limits);
        let entries = entries.await?;
        let built =
            spawn_on_own_thread(move || encode::build(group, &entries.entries, &entries.verdicts));
        let built = built.await.map_err(|_| HistoryError::Stopping)??;
        let same = built
            .into_iter()
            .find(|built| built.object.hash == object.hash);
        match same {
            Some(same) => self.put_if_hash_matches(object, same).await,
            None => Ok(false),
        }
    }
}
