//! What the partitions tell to, and take from, whoever mirrors their rows to a store elsewhere.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupSnapshot, RawRow, SiteReader};
use ringtail_proto::{
    Generation, GroupId, LogIndex, SiteGeneration, UnixMillis,
    stored::{Mirrored, PartitionEntry, partition_entry},
};
use ringtail_raft::LogPosition;
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    partitions::Partitions,
    rows::{
        codec::index_row,
        complete_generations::complete_key,
        generations::Generations,
        noted_since::{NOTED_SINCE, noted_since},
    },
    state::feeds::Feeds,
};

/// One moment of a group that this node leads.
#[derive(Clone)]
pub struct MirrorTurn {
    /// The term in which it leads.
    pub term: u64,
    /// The last applied entry; it is of this term, so no other leader of the group has written beyond it.
    pub applied: LogPosition,
    /// The highest stamp up to there.
    pub stamp: UnixMillis,
    /// What entries up to here changed is in the rows; what changes later leaves notes of later entries.
    pub settled: LogIndex,
    /// What entries up to here changed is known to be in the mirror.
    pub mirrored: Option<LogIndex>,
    /// Sites whose rows lack something, and the first entry of it.
    pub dirty: BTreeMap<SiteGeneration, LogIndex>,
    /// Every change of this replica's rows by later entries has left a note; none when that is not known.
    pub noted_since: Option<LogIndex>,
    /// Generations that are fed no longer.
    pub ended: Vec<SiteGeneration>,
    /// The rows.
    pub rows: Arc<dyn GroupSnapshot>,
    feeds: Feeds,
    generations: Generations,
}

impl MirrorTurn {
    /// True when a generation takes entries, so that its rows follow the log.
    #[must_use]
    pub fn is_fed(&self, site: SiteGeneration) -> bool {
        self.feeds.contains(site)
    }

    /// The fed generations of sites that have others than that of their birth.
    pub fn later(&self) -> impl Iterator<Item = SiteGeneration> {
        self.feeds.later()
    }

    /// What entries up to here changed of a site is in its rows; what changes later does so by later entries.
    #[must_use]
    pub fn settled_of(&self, site: SiteGeneration) -> LogIndex {
        let dirty = self.dirty.get(&site);
        dirty.map_or(self.applied.index, |since| {
            LogIndex(since.0.saturating_sub(1))
        })
    }

    /// The rows of a site.
    #[must_use]
    pub fn reader(&self, site: SiteGeneration) -> SiteReader {
        SiteReader::new(Arc::clone(&self.rows), site)
    }

    /// What the group says of the generations of its sites, as rows.
    #[must_use]
    pub fn group_rows(&self) -> Vec<RawRow> {
        let complete = self.later().filter(|site| site.generation != Generation(0));
        let complete = complete.map(|site| (complete_key(site).encode(), Bytes::new()));
        self.generations.rows().chain(complete).collect()
    }
}

impl Partitions {
    /// What the mirror needs to know of a group now; none unless this node leads it and has applied an entry of its term.
    ///
    /// # Errors
    /// When the partition is not on this node or its rows cannot be read.
    #[boxed]
    pub async fn mirror_turn(&self, group: GroupId) -> Result<Option<MirrorTurn>, PartitionError> {
        let replica = self.replica(group)?;
        let partition = &replica.partition;
        let _entrance = partition.enter().await?;
        let leadership = replica.raft.watch_leadership();
        let before = leadership.current();
        let (applied, stamp) = partition.applied();
        let Some(applied) = applied.filter(|at| at.term == before.term) else {
            return Ok(None);
        };
        // In this order: the rows hold at least what floor and gauges say.
        let Some(settled) = partition.highest_floor().map(|floor| floor.position.index) else {
            return Ok(None);
        };
        let readings = partition.sites.readings().into_iter();
        let dirty = readings.filter_map(|(site, reading)| Some((site, reading.dirty_since?)));
        let dirty = dirty.collect();
        // Before the rows: one that counts as complete is so in them.
        let feeds = partition.feeds();
        let rows = partition.rows().snapshot();
        // And this last: whoever still leads has applied nothing of later terms.
        if !before.is_leader || leadership.current() != before {
            return Ok(None);
        }
        let noted_since = noted_since(&*rows)?;
        let progress = partition.progress.lock();
        Ok(Some(MirrorTurn {
            term: before.term,
            applied,
            stamp,
            settled,
            mirrored: progress.history.mirrored,
            dirty,
            noted_since,
            ended: progress.history.generations.ended_by(settled).collect(),
            generations: progress.history.generations.clone(),
            feeds,
            rows,
        }))
    }

    /// From this entry on every change has left a note on this node: it leads, and the entry is one of its term.
    ///
    /// # Errors
    /// When the partition is not on this node or its rows cannot be written.
    #[boxed]
    pub async fn note_noting_since(
        &self,
        group: GroupId,
        since: LogIndex,
    ) -> Result<(), PartitionError> {
        let partition = &self.replica(group)?.partition;
        let _entrance = partition.enter().await?;
        let rows = partition.rows();
        let written = spawn_blocking(move || {
            let mut batch = GroupBatch::new();
            batch.put(&NOTED_SINCE, index_row(since));
            rows.commit(batch)
        });
        Ok(written
            .await
            .map_err(|_| PartitionError::Stopping(group))??)
    }

    /// Proposes that the mirror has what entries up to one changed, and waits until that is applied here: from then on
    /// replicas forget their notes of it.
    ///
    /// # Errors
    /// When this node does not lead the group, or the entry may or may not commit.
    #[boxed]
    pub async fn note_mirrored(
        &self,
        group: GroupId,
        through: LogIndex,
    ) -> Result<(), PartitionError> {
        let replica = self.replica(group)?;
        let entry = PartitionEntry {
            stamp_ms: replica.partition.applied().1.0,
            body: Some(partition_entry::Body::Mirrored(Mirrored {
                index: through.0,
                is_plain: true,
            })),
        };
        let proposal = replica.raft.propose(entry.to_log()).await?;
        proposal.applied().await?;
        Ok(())
    }
}
