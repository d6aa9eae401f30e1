//! Copies of sites as of one entry, which the replicas hash in order to compare them, and the check of rollups.
//!
//! Every replica ends a batch of entries at a history command, so all of them can take a copy at the same index. Applying
//! pauses only while the states in memory are cloned.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::SiteReader;
use ringtail_proto::{
    GroupId, HourStart, LogIndex, RowWrite, SiteGeneration, SiteId, stored::ArchiveObject,
};
use ringtail_runtime::{boxed, spawn_background};
use tokio::sync::oneshot;

use crate::{
    error::{PartitionError, SiteError},
    machine::{ReplicaHash, SiteMachine, SiteMachineState},
    partition::Partition,
    partitions::Partitions,
    site::site_actor::{BeginRewrite, CloneState, FinishRewrite, catch_panic},
};

/// A request for a copy at the next history command.
pub(crate) struct CopyRequest {
    after: LogIndex,
    sites: Vec<SiteId>,
    reply: oneshot::Sender<PartitionCopy>,
}

/// Some sites of a partition as of one entry. It keeps old rows on disk, so it must not be held for long.
pub struct PartitionCopy {
    /// The last entry that the copy includes.
    pub index: LogIndex,
    /// The objects of the group's archive, by path.
    pub objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    machine: Arc<dyn SiteMachine>,
    sites: Vec<(SiteGeneration, Result<SiteCopy, SiteError>)>,
}

/// A site's rows, and its state unless the rows include all of it.
pub(crate) struct SiteCopy {
    pub(crate) state: Option<Box<dyn SiteMachineState>>,
    pub(crate) rules: Bytes,
    pub(crate) rows: SiteReader,
}

impl PartitionCopy {
    /// Hashes the active generations of the sites. This reads all their rows, and blocks.
    ///
    /// A site is left out if its rows are ahead of the copy's index, which happens while a replica catches up.
    #[must_use]
    pub fn hashes(self) -> Vec<(SiteGeneration, Result<ReplicaHash, SiteError>)> {
        let hash = |site, copy: SiteCopy| {
            catch_panic("replica_hash", || {
                let state = match copy.state {
                    Some(state) => state,
                    None => self.machine.load(site, &copy.rules, &copy.rows)?,
                };
                let is_ahead = state.applied() > self.index;
                (!is_ahead)
                    .then(|| state.replica_hash(&copy.rows))
                    .transpose()
            })
        };
        let hashes = self.sites.into_iter().filter_map(|(site, copy)| {
            let hash = copy.and_then(|copy| hash(site, copy));
            Some((site, hash.transpose()?))
        });
        hashes.collect()
    }
}

impl Partitions {
    /// Requests a copy of these sites as of the next history command that follows `after`. Dropping the receiver cancels
    /// the request.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or has no state yet.
    pub fn request_copy(
        &self,
        group: GroupId,
        after: LogIndex,
        sites: Vec<SiteId>,
    ) -> Result<oneshot::Receiver<PartitionCopy>, PartitionError> {
        let partition = &self.replica(group)?.partition;
        partition.check_initialized()?;
        Ok(partition.request_copy(after, sites))
    }

    /// Returns the generations of a site that receive entries on this node.
    #[must_use]
    pub fn active_generations(&self, site: SiteId) -> Vec<SiteGeneration> {
        let replica = self.replica_for_site(site).ok();
        let active = replica.map(|replica| replica.partition.active_generations());
        active.iter().flat_map(|it| it.for_site(site)).collect()
    }

    /// Recomputes the rollups of one period that begins at or after `from`, and corrects the stored ones. Returns the
    /// number of wrong rows and the end of the period, or `None` if no period is left.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the rows cannot be read or written.
    #[boxed]
    pub async fn check_rollups(
        &self,
        site: SiteGeneration,
        from: HourStart,
    ) -> Result<Option<(usize, HourStart)>, PartitionError> {
        let partition = &self.replica_for_site(site.site)?.partition;
        // This needs no actor, which most sites do not have.
        let rows = SiteReader::new(partition.rows().snapshot(), site);
        let Some((corrections, next)) = partition.recompute(site, rows, from).await? else {
            return Ok(None);
        };
        if !corrections.is_empty() {
            partition.correct_rollups(site, from).await?;
        }
        Ok(Some((corrections.len(), next)))
    }
}

impl Partition {
    pub(crate) fn request_copy(
        &self,
        after: LogIndex,
        sites: Vec<SiteId>,
    ) -> oneshot::Receiver<PartitionCopy> {
        let (reply, receiver) = oneshot::channel();
        let mut requests = self.copy_requests.lock();
        requests.retain(|request| !request.reply.is_closed());
        requests.push(CopyRequest {
            after,
            sites,
            reply,
        });
        receiver
    }

    /// Serves the requests that wait for the entry that was just applied. The caller holds the lock for applying.
    pub(crate) async fn send_copies(&self, index: LogIndex) -> Result<(), PartitionError> {
        let due: Vec<CopyRequest> = {
            let mut requests = self.copy_requests.lock();
            requests.extract_if(.., |it| it.after < index).collect()
        };
        for request in due.into_iter().filter(|it| !it.reply.is_closed()) {
            let active = self.active_generations();
            let mut sites = Vec::new();
            for id in request.sites {
                let generations: Vec<SiteGeneration> = active.for_site(id).collect();
                for site in generations {
                    sites.push((site, self.copy_site(site).await?));
                }
            }
            let copy = PartitionCopy {
                index,
                objects: Arc::clone(self.progress.lock().history.manifest.objects()),
                machine: Arc::clone(&self.machine),
                sites,
            };
            // The caller may have given up in the meantime.
            drop(request.reply.send(copy));
        }
        Ok(())
    }

    async fn copy_site(
        &self,
        site: SiteGeneration,
    ) -> Result<Result<SiteCopy, SiteError>, PartitionError> {
        if self.sites.active_address(site).is_some() {
            return self.sites.request(site, || CloneState).await;
        }
        Ok(Ok(SiteCopy {
            state: None,
            rules: self.rules(site),
            rows: SiteReader::new(self.rows().snapshot(), site),
        }))
    }

    /// Writes corrections unless a checkpoint changes the rows meanwhile. The next pass then finds them again.
    async fn correct_rollups(
        &self,
        site: SiteGeneration,
        from: HourStart,
    ) -> Result<(), PartitionError> {
        let access = self.acquire_shared().await?;
        self.check_active(site)?;
        let begun = self.sites.request(site, || BeginRewrite).await?;
        drop(access);
        let (rows, revision) = begun.map_err(|error| self.site_error(site, error))?;
        let Some((writes, _)) = self.recompute(site, rows, from).await? else {
            return Ok(());
        };
        let finish = || FinishRewrite {
            revision,
            writes: writes.clone(),
        };
        let _access = self.acquire_shared().await?;
        self.check_active(site)?;
        let written = self.sites.request(site, finish).await?;
        written
            .map(drop)
            .map_err(|error| self.site_error(site, error))
    }

    async fn recompute(
        &self,
        site: SiteGeneration,
        rows: SiteReader,
        from: HourStart,
    ) -> Result<Option<(Vec<RowWrite>, HourStart)>, PartitionError> {
        let machine = Arc::clone(&self.machine);
        let work = move || catch_panic("check_rollups", || machine.check_rollups(&rows, from));
        let checked = spawn_background(work).await;
        let checked = checked.map_err(|_| PartitionError::Stopping(self.group))?;
        checked.map_err(|error| self.site_error(site, error))
    }
}
