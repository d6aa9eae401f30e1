//! Writing checkpoints to the mirror, asynchronously to the log.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{GroupId, HourStart, LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::boxed;

use super::{
    Mirror, MirrorError,
    cells::{AssembledRow, WriteCell, split_into_cells},
    link::MirrorLink,
    row_location::{DAY, PartitionKey, RowLocation, UtcDay},
    table::BATCH_BYTES_MAX,
};

/// The value of the marker that lists a day of a site.
const HAS_ROWS: Bytes = Bytes::from_static(&[1]);

/// Writes the rows that checkpoints changed.
#[derive(Clone)]
pub struct MirrorWriter {
    mirror: Mirror,
}

impl MirrorWriter {
    pub(super) const fn new(mirror: Mirror) -> Self {
        Self { mirror }
    }

    /// Starts writing a site as of a log index. The write must include every change since the last acknowledged write.
    /// Repeating a write, or writing as of an earlier index, changes nothing.
    ///
    /// # Errors
    /// Returns [`MirrorError::BadWrite`] if the index is out of range.
    pub fn begin(&self, site: SiteGeneration, at: LogIndex) -> Result<SiteWrite, MirrorError> {
        Ok(SiteWrite {
            link: Arc::clone(self.mirror.link()),
            site,
            at: write_timestamp(at)?,
            days: BTreeSet::new(),
            hot_cells: Vec::new(),
            hot_bytes: 0,
            removed: Vec::new(),
        })
    }

    /// Writes a group's own state as of a log index. If the write is interrupted, readers get the previous state.
    ///
    /// # Errors
    /// Fails if the servers reject the write or do not respond.
    #[boxed]
    pub async fn write_group(
        &self,
        group: GroupId,
        at: LogIndex,
        value: Bytes,
    ) -> Result<(), MirrorError> {
        let (link, at) = (self.mirror.link(), write_timestamp(at)?);
        let mut location = RowLocation::for_group(group);
        // A value that may need several batches must not overwrite the newest complete one.
        if value.len() > BATCH_BYTES_MAX / 2 {
            match link.newest_complete(location).await? {
                Some((written, _)) if written >= at => return Ok(()),
                Some((_, number)) if number == location.number => {
                    location = RowLocation::for_group_spare(group);
                }
                _ => {}
            }
        }
        link.put_all(split_into_cells(location, Some(value), at))
            .await
    }

    /// Removes all rows of a site that were written up to a log index. They are unreadable on return, and deleted from
    /// the servers' disks after `gc_grace_seconds` (ten days by default) and a compaction. Delayed writes of these rows
    /// from an earlier leader stay invisible.
    ///
    /// # Errors
    /// Fails if the servers reject the request or do not respond. The call must then be repeated.
    #[boxed]
    pub async fn remove_site(
        &self,
        site: SiteGeneration,
        through: LogIndex,
    ) -> Result<(), MirrorError> {
        let link = self.mirror.link();
        let (through, generation) = (write_timestamp(through)?, site.generation.0 as i32);
        // Remove `UtcDay::NONE` last, because it lists the other days.
        let days = link.days(site).await?.into_iter().chain([UtcDay::NONE]);
        for day in days {
            let partition = PartitionKey::for_site(site.site, day);
            let values = (through, partition.site, day.column(), generation);
            link.run(|statements| &statements.remove, &values).await?;
        }
        Ok(())
    }
}

impl MirrorLink {
    /// Returns the write timestamp and the number of the newest complete row that has the same kind as `location`.
    async fn newest_complete(
        &self,
        location: RowLocation,
    ) -> Result<Option<(i64, i64)>, MirrorError> {
        let cells = self
            .chunks_of_kind(location.partition, location.generation, location.kind)
            .await?;
        let complete = cells
            .chunk_by(|one, next| one.0 == next.0)
            .filter_map(|row| {
                let &(number, _, chunks, written) = row.first()?;
                let present = row
                    .iter()
                    .filter(|(_, chunk, _, at)| *at == written && *chunk < chunks);
                (present.count() == chunks as usize).then_some((written, number))
            });
        Ok(complete.max())
    }

    /// Returns the days for which a site has rows, except `UtcDay::NONE`.
    pub(super) async fn days(&self, site: SiteGeneration) -> Result<Vec<UtcDay>, MirrorError> {
        let partition = PartitionKey::for_site(site.site, UtcDay::NONE);
        let generation = site.generation.0 as i32;
        let listed = self.rows_of_kind(partition, generation, DAY).await?;
        let days = listed.iter().map(AssembledRow::day);
        Ok(days.filter(|day| *day != UtcDay::NONE).collect())
    }
}

/// A write of one site in several batches: first the hours, then the hot state atomically.
pub struct SiteWrite {
    link: Arc<MirrorLink>,
    site: SiteGeneration,
    at: i64,
    /// The days that already have a marker.
    days: BTreeSet<UtcDay>,
    /// Open visits, which become valid together with the site row.
    hot_cells: Vec<WriteCell>,
    hot_bytes: usize,
    /// Removed rows. They are written last, because the previous site row may still need them.
    removed: Vec<WriteCell>,
}

impl SiteWrite {
    /// Skips writing the marker of a day that an acknowledged write of the site returned as its [`Self::last_day`].
    pub fn mark_listed(&mut self, day: HourStart) {
        self.days.insert(UtcDay::containing(day));
    }

    /// Returns the first hour of the latest listed day. The next write usually concerns the same day.
    #[must_use]
    pub fn last_day(&self) -> Option<HourStart> {
        self.days.last().copied().map(UtcDay::start)
    }

    /// Writes rows of the site other than its site row. A removed row has the value `None`.
    ///
    /// # Errors
    /// Returns [`MirrorError::BadWrite`] before anything is sent. After any other error the whole write must be
    /// repeated.
    #[boxed]
    pub async fn put(&mut self, rows: Vec<(SiteRow, Option<Bytes>)>) -> Result<(), MirrorError> {
        let (mut days, mut hours) = (Vec::new(), Vec::new());
        for (row, value) in rows {
            let location = RowLocation::for_row(self.site, row).filter(|_| row != SiteRow::Site);
            let location = location
                .ok_or_else(|| bad_write(format!("row {row:?} cannot be written with put")))?;
            let bytes = value.as_ref().map_or(0, Bytes::len);
            let (day, is_removed) = (location.partition.day, value.is_none());
            let cells = split_into_cells(location, value, self.at);
            if matches!(row, SiteRow::Hot(_)) {
                if self.hot_bytes + bytes > BATCH_BYTES_MAX / 2 {
                    // The open visits no longer fit in one atomic batch.
                    hours.append(&mut self.hot_cells);
                    self.hot_bytes = 0;
                }
                self.hot_bytes += bytes;
                self.hot_cells.extend(cells);
            } else if is_removed {
                // Event ids expire through their TTL.
                let needs_removal = !matches!(row, SiteRow::Ids(..));
                self.removed
                    .extend(cells.into_iter().filter(|_| needs_removal));
            } else {
                if self.days.insert(day) {
                    let listed = RowLocation::for_day_marker(self.site, day);
                    days.extend(split_into_cells(listed, Some(HAS_ROWS), self.at));
                }
                hours.extend(cells);
            }
        }
        // List a day before writing its rows, so that removing the site finds them even if this write never finishes.
        self.link.put_all(days).await?;
        self.link.put_all(hours).await
    }

    /// Writes the site row, which makes the whole write valid.
    ///
    /// # Errors
    /// Fails if the servers reject the write or do not respond. The whole write must then be repeated.
    #[boxed]
    pub async fn finish(self, site_row: Bytes) -> Result<(), MirrorError> {
        let Self {
            link,
            site,
            at,
            hot_cells: mut cells,
            removed: gone,
            ..
        } = self;
        let location = RowLocation::for_row(site, SiteRow::Site);
        let location = location
            .ok_or_else(|| bad_write("the site row has no location in the table".to_owned()))?;
        let is_small = site_row.len() <= BATCH_BYTES_MAX / 4;
        let site_row = split_into_cells(location, Some(site_row), at);
        if is_small && cells.len() < u16::MAX as usize / 2 {
            cells.extend(site_row);
            link.put_atomically(cells).await?;
        } else {
            link.put_all(cells).await?;
            link.put_all(site_row).await?;
        }
        link.put_all(gone).await
    }
}

/// Returns the write timestamp for a log index. Servers interpret it as microseconds since 1970, so it is always far in
/// the past.
fn write_timestamp(at: LogIndex) -> Result<i64, MirrorError> {
    match i64::try_from(at.0) {
        Ok(at) if (1..i64::MAX).contains(&at) => Ok(at),
        _ => Err(bad_write(format!("log index {} is out of range", at.0))),
    }
}

pub(super) const fn bad_write(message: String) -> MirrorError {
    MirrorError::BadWrite { message }
}
