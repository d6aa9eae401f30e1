//! Which hours' visits the archive lacks.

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
    history::mirroring::MirrorTurn,
    partition::Partition,
    partitions::Partitions,
    rows::notes::{Note, each_note},
    site::site_actor::guard,
};

/// An hour of a generation of a site.
pub type SiteHour = (SiteGeneration, HourStart);

/// What the archive lacks of a group's visits, as of one moment.
#[derive(Clone)]
pub struct VisitsTurn {
    /// The last entry that was applied.
    pub applied: LogIndex,
    /// Its group's time.
    pub stamp: UnixMillis,
    /// Hours that changed, each with the last entry of a checkpoint that changed it.
    pub changed: BTreeMap<SiteHour, LogIndex>,
    /// With these hours the archive has all changes by entries up to here.
    pub through: LogIndex,
    rows: Arc<dyn GroupSnapshot>,
}

impl Partitions {
    /// The hours whose visits changed since the archive's manifest says that it has them all; every hour when it never said
    /// so. None unless this node leads the group.
    ///
    /// # Errors
    /// When the partition is not on this node or its rows cannot be read.
    #[boxed]
    pub async fn visits_turn(&self, group: GroupId) -> Result<Option<VisitsTurn>, PartitionError> {
        let partition = &self.replica(group)?.partition;
        // Before the turn: one that is complete by then is in its rows.
        let (archived, unbuilt) = {
            let progress = partition.progress.lock();
            let begun = progress.unbuilt().map(|(_, begun)| begun).min();
            (progress.history.manifest.visits(), begun)
        };
        let Some(turn) = self.mirror_turn(group).await? else {
            return Ok(None);
        };
        // A generation that is being built tells of all its hours when it is complete: by then others may have forgotten.
        let through = unbuilt.map_or(turn.settled, |begun| {
            turn.settled.min(LogIndex(begun.0.saturating_sub(1)))
        });
        let stamp = partition.applied().1;
        let changed = spawn_blocking(move || {
            let changed = match archived {
                Some(archived) => changed_since(&turn, archived),
                None => all_hours(&turn),
            };
            changed.map(|changed| VisitsTurn {
                applied: turn.applied.index,
                stamp,
                changed,
                through,
                rows: turn.rows,
            })
        });
        let changed = changed.await.map_err(|_| PartitionError::Stopping(group))?;
        Ok(Some(changed?))
    }

    /// What visits did in an hour, as of the turn.
    ///
    /// # Errors
    /// When the partition is not on this node or the hour cannot be read.
    #[boxed]
    pub async fn visits_of(
        &self,
        group: GroupId,
        turn: &VisitsTurn,
        (site, hour): SiteHour,
    ) -> Result<Vec<VisitPart>, PartitionError> {
        let partition = self.replica(group)?.partition.clone();
        let rows = Arc::clone(&turn.rows);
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
        let visits = guard("visits", || self.machine.visits(&row));
        visits.map_err(|error| self.site_error(site, error))
    }
}

/// The hours of one site whose visits changed behind the entry up to which the archive has them all.
///
/// # Errors
/// When its rows cannot be read.
pub fn hours_changed_since(
    rows: &dyn RowReader,
    archived: LogIndex,
) -> Result<BTreeSet<HourStart>, Box<dyn Error + Send + Sync>> {
    let mut notes = Vec::new();
    let first = SiteRow::ChangeRecord(LogIndex(archived.0.saturating_add(1)), 0);
    let last = SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX);
    rows.range(first, last, &mut |row, value| {
        if matches!(row, SiteRow::ChangeRecord(index, _) if row == Note::hours_row(index)) {
            notes.push(value);
        }
        ControlFlow::Continue(())
    })?;
    let mut hours = BTreeSet::new();
    for note in notes {
        for key in &Note::decode(&note)?.changed {
            if let GroupKey::Site(_, SiteRow::Rows(hour)) = GroupKey::decode(key)? {
                hours.insert(hour);
            }
        }
    }
    Ok(hours)
}

/// What notes tell.
fn changed_since(
    turn: &MirrorTurn,
    archived: LogIndex,
) -> Result<BTreeMap<SiteHour, LogIndex>, StoreError> {
    let mut changed: BTreeMap<SiteHour, LogIndex> = BTreeMap::new();
    each_note(&*turn.rows, &mut |key, index, value| {
        if index <= archived || !Note::is_of_hours(&key) {
            return Ok(());
        }
        for key in &Note::decode(&value)?.changed {
            if let GroupKey::Site(site, SiteRow::Rows(hour)) = GroupKey::decode(key)?
                && turn.is_fed(site)
            {
                let last = changed.entry((site, hour)).or_default();
                *last = index.max(*last);
            }
        }
        Ok(())
    })?;
    Ok(changed)
}

fn all_hours(turn: &MirrorTurn) -> Result<BTreeMap<SiteHour, LogIndex>, StoreError> {
    let mut hours = BTreeMap::new();
    let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::Rows(HourStart(i64::MIN)));
    let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::Rows(HourStart(i64::MAX)));
    turn.rows.range(&first, &last, &mut |key, _| {
        if let GroupKey::Site(site, SiteRow::Rows(hour)) = key
            && turn.is_fed(site)
        {
            hours.insert((site, hour), LogIndex(0));
        }
        ControlFlow::Continue(())
    })?;
    Ok(hours)
}
