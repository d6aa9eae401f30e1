//! Access to the generations of a replica's sites.

use std::collections::BTreeSet;

use bytes::Bytes;
use ringtail_checkpoint::SiteReader;
use ringtail_proto::{Generation, GroupId, LogIndex, SiteGeneration, SiteId};

use crate::{
    error::PartitionError, partition::Partition, partitions::Partitions,
    rows::generations::GenerationRecord,
};

/// A generation that this replica has to build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingBuild {
    /// The site and generation to build.
    pub site: SiteGeneration,
    /// The entry at which the generation began. It is built from the entries up to this index and all later ones.
    pub begin_index: LogIndex,
}

/// The generations of a site, as a replica knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteGenerations {
    /// The highest generation number that the partition's log has assigned.
    pub last: Generation,
    /// The generations that are active according to the log.
    pub live: BTreeSet<Generation>,
    /// The generations that are fully built and receive entries on this replica.
    pub complete: BTreeSet<Generation>,
}

impl Partitions {
    /// Returns the generations that this replica of a group still has to build.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn pending_builds(&self, group: GroupId) -> Result<Vec<PendingBuild>, PartitionError> {
        let partition = &self.replica(group)?.partition;
        let progress = partition.progress.lock();
        let pending_builds = progress.pending_builds();
        Ok(pending_builds
            .map(|(site, begin_index)| PendingBuild { site, begin_index })
            .collect())
    }

    /// Returns true if this replica has removed the rows of all ended generations of a site.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn has_removed_ended(&self, site: SiteId) -> Result<bool, PartitionError> {
        let partition = &self.replica_for_site(site)?.partition;
        Ok(partition.progress.lock().has_removed_ended(site))
    }

    /// Returns a snapshot of a generation's rows as of its last checkpoint.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn stored_rows(&self, site: SiteGeneration) -> Result<SiteReader, PartitionError> {
        let partition = &self.replica_for_site(site.site)?.partition;
        Ok(SiteReader::new(partition.rows().snapshot(), site))
    }

    /// Returns the encoded rules with which a generation began.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the generation is not active.
    pub fn initial_rules(&self, site: SiteGeneration) -> Result<Bytes, PartitionError> {
        let partition = &self.replica_for_site(site.site)?.partition;
        partition.check_active(site)?;
        Ok(partition.rules(site))
    }

    /// Returns the generations of a site.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn generations(&self, site: SiteId) -> Result<SiteGenerations, PartitionError> {
        let partition = &self.replica_for_site(site)?.partition;
        let progress = partition.progress.lock();
        let generations = &progress.history.generations;
        let live = generations.records(site).iter();
        let live = live.filter(|record| record.ended.is_none());
        Ok(SiteGenerations {
            last: generations.last(site),
            live: live.map(GenerationRecord::generation).collect(),
            complete: progress
                .active_generations
                .for_site(site)
                .map(|active| active.generation)
                .collect(),
        })
    }
}

impl Partition {
    /// Fails if the generation is not active on this replica.
    pub(crate) fn check_active(&self, site: SiteGeneration) -> Result<(), PartitionError> {
        if self.active_generations().contains(site) {
            Ok(())
        } else {
            Err(PartitionError::NotBuilt(site))
        }
    }

    /// Returns the rules of a generation, or `None` if it does not receive new entries.
    pub(crate) fn live_rules(&self, site: SiteGeneration) -> Option<Bytes> {
        let progress = self.progress.lock();
        let record = progress.history.generations.get(site);
        let live = record.filter(|record| record.ended.is_none())?;
        Some(live.rules.clone())
    }
}
