//! The hours whose visits have not been archived yet.

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    ops::ControlFlow,
    sync::Arc,
};

use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::{
    GroupId, HourStart, LogIndex, RowReader, SiteGeneration, SiteRow, UnixMillis, VisitPart,
};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    history::mirror::MirrorRoundInput,
    partition::Partition,
    partitions::Partitions,
    rows::change_record::{ChangeRecord, for_each_change_record},
    site::site_actor::catch_panic,
};

/// An hour of a generation of a site.
pub type SiteHour = (SiteGeneration, HourStart);

/// A snapshot of a group's visits that still have to be archived.
#[derive(Clone)]
pub struct PendingVisits {
    /// The last entry that was applied.
    pub applied: LogIndex,
    /// The group's leader timestamp.
    pub leader_time: UnixMillis,
    /// The changed hours, each with the index of the last checkpoint that changed it.
    pub changed: BTreeMap<SiteHour, LogIndex>,
    /// Once these hours are written, the archive has all changes up to this index.
    pub through: LogIndex,
    rows: Arc<dyn GroupSnapshot>,
}

impl Partitions {
    /// Returns the hours whose visits changed after the manifest's visits index, or all hours if there is no such index
    /// yet. Returns `None` unless this node leads the group.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or its rows cannot be read.
    #[boxed]
    pub async fn pending_visits(
        &self,
        group: GroupId,
    ) -> Result<Option<PendingVisits>, PartitionError> {
        let partition = &self.replica(group)?.partition;
        // Read this before taking the snapshot, so that a generation that is complete by now is included in its rows.
        let (archived, first_build) = {
            let progress = partition.progress.lock();
            let begin_index = progress
                .pending_builds()
                .map(|(_, begin_index)| begin_index)
                .min();
            (progress.history.manifest.visits(), begin_index)
        };
        let Some(input) = self.mirror_round_input(group).await? else {
            return Ok(None);
        };
        // A build records all its hours only when it completes. Stay below its first entry, because other replicas may
        // have removed their records by then.
        let through = first_build.map_or(input.checkpointed, |begin_index| {
            input
                .checkpointed
                .min(LogIndex(begin_index.0.saturating_sub(1)))
        });
        let leader_time = partition.applied().1;
        let changed = spawn_blocking(move || {
            let changed = match archived {
                Some(archived) => changed_since(&input, archived),
                None => all_hours(&input),
            };
            changed.map(|changed| PendingVisits {
                applied: input.applied.index,
                leader_time,
                changed,
                through,
                rows: input.rows,
            })
        });
        let changed = changed.await.map_err(|_| PartitionError::Stopping(group))?;
        Ok(Some(changed?))
    }

    /// Returns the visit activity of one hour, as of the given snapshot.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or the hour cannot be read.
    #[boxed]
    pub async fn visits_of(
        &self,
        group: GroupId,
        input: &PendingVisits,
        (site, hour): SiteHour,
    ) -> Result<Vec<VisitPart>, PartitionError> {
        let partition = self.replica(group)?.partition.clone();
        let rows = Arc::clone(&input.rows);
        let read = spawn_blocking(move || partition.visits_of(&*rows, site, hour));
        read.await.map_err(|_| PartitionError::Stopping(group))?
    }
}

impl Partition {
    fn visits_of(
        &self,
        rows: &dyn GroupSnapshot,
        site: SiteGeneration,
        hour: HourStart,
    ) -> Result<Vec<VisitPart>, PartitionError> {
        let row = rows.get(&GroupKey::Site(site, SiteRow::Rows(hour)))?;
        let Some(row) = row else {
            return Ok(Vec::new());
        };
        let visits = catch_panic("visits", || self.machine.visits(&row));
        visits.map_err(|error| self.site_error(site, error))
    }
}

/// Returns the hours of one site whose visits changed after `archived`, the index up to which all visits are archived.
///
/// # Errors
/// Fails if the site's rows cannot be read.
pub fn hours_changed_since(
    rows: &dyn RowReader,
    archived: LogIndex,
) -> Result<BTreeSet<HourStart>, Box<dyn Error + Send + Sync>> {
    let mut records = Vec::new();
    let first = SiteRow::ChangeRecord(LogIndex(archived.0.saturating_add(1)), 0);
    let last = SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX);
    rows.range(first, last, &mut |row, value| {
        if matches!(row, SiteRow::ChangeRecord(index, _) if row == ChangeRecord::hours_row(index)) {
            records.push(value);
        }
        ControlFlow::Continue(())
    })?;
    let mut hours = BTreeSet::new();
    for record in records {
        for key in &ChangeRecord::decode(&record)?.changed {
            if let GroupKey::Site(_, SiteRow::Rows(hour)) = GroupKey::decode(key)? {
                hours.insert(hour);
            }
        }
    }
    Ok(hours)
}

/// Returns the hours that changed after `archived`, according to the change records.
fn changed_since(
    input: &MirrorRoundInput,
    archived: LogIndex,
) -> Result<BTreeMap<SiteHour, LogIndex>, StoreError> {
    let mut changed: BTreeMap<SiteHour, LogIndex> = BTreeMap::new();
    for_each_change_record(&*input.rows, &mut |key, index, value| {
        if index <= archived || !ChangeRecord::is_hours_key(&key) {
            return Ok(());
        }
        for key in &ChangeRecord::decode(&value)?.changed {
            if let GroupKey::Site(site, SiteRow::Rows(hour)) = GroupKey::decode(key)?
                && input.is_active(site)
            {
                let last = changed.entry((site, hour)).or_default();
                *last = index.max(*last);
            }
        }
        Ok(())
    })?;
    Ok(changed)
}

fn all_hours(input: &MirrorRoundInput) -> Result<BTreeMap<SiteHour, LogIndex>, StoreError> {
    let mut hours = BTreeMap::new();
    let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::Rows(HourStart(i64::MIN)));
    let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::Rows(HourStart(i64::MAX)));
    input.rows.keys(&first, &last, &mut |key| {
        if let GroupKey::Site(site, SiteRow::Rows(hour)) = key
            && input.is_active(site)
        {
            hours.insert((site, hour), LogIndex(0));
        }
        ControlFlow::Continue(())
    })?;
    Ok(hours)
}
