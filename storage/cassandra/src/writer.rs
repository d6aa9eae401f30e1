//! The side that writes checkpoints behind the log.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{GroupId, HourStart, LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::boxed;

use super::{
    Mirror, MirrorError,
    cells::{Cell, Found, cells_of},
    link::Link,
    place::{DAY, Day, Partition, Place},
    table::BATCH_BYTES_MAX,
};

/// Says that a site has rows of a day.
const HAS_ROWS: Bytes = Bytes::from_static(&[1]);

/// Writes what checkpoints changed.
#[derive(Clone)]
pub struct MirrorWriter {
    mirror: Mirror,
}

impl MirrorWriter {
    pub(super) const fn new(mirror: Mirror) -> Self {
        Self { mirror }
    }

    /// Begins to write a site as it is at an entry. Between the last write that was acknowledged and this one no change may
    /// be left out. Writing the same again, or as of an earlier entry, changes nothing.
    ///
    /// # Errors
    /// [`MirrorError::BadWrite`] for an entry that no log has.
    pub fn begin(&self, site: SiteGeneration, at: LogIndex) -> Result<SiteWrite, MirrorError> {
        Ok(SiteWrite {
            link: Arc::clone(self.mirror.link()),
            site,
            at: time_of(at)?,
            days: BTreeSet::new(),
            last_hours: Vec::new(),
            last_hours_bytes: 0,
            gone: Vec::new(),
        })
    }

    /// Writes what a group says of itself as of an entry.
    ///
    /// # Errors
    /// When the servers do not take it.
    #[boxed]
    pub async fn write_group(
        &self,
        group: GroupId,
        at: LogIndex,
        value: Bytes,
    ) -> Result<(), MirrorError> {
        let cells = cells_of(Place::of_group(group), Some(value), time_of(at)?);
        self.mirror.link().put_all(cells).await
    }

    /// Removes all rows of a site that were written up to an entry: unreadable on return, gone from the servers' disks after
    /// their own grace (`gc_grace_seconds`, ten days by default) and a compaction. What an earlier leader sends of them later
    /// stays invisible.
    ///
    /// # Errors
    /// When the servers do not take it; then it is to be repeated.
    #[boxed]
    pub async fn remove_site(
        &self,
        site: SiteGeneration,
        through: LogIndex,
    ) -> Result<(), MirrorError> {
        let link = self.mirror.link();
        let (through, generation) = (time_of(through)?, site.generation.0 as i32);
        // Where they are stands in the last one.
        let days = link.days(site).await?.into_iter().chain([Day::NONE]);
        for day in days {
            let partition = Partition::of_site(site.site, day);
            let values = (through, partition.site, day.column(), generation);
            link.run(|at| &at.remove, &values).await?;
        }
        Ok(())
    }
}

impl Link {
    /// The days of which a site has rows, but that of what has no hour.
    pub(super) async fn days(&self, site: SiteGeneration) -> Result<Vec<Day>, MirrorError> {
        let partition = Partition::of_site(site.site, Day::NONE);
        let generation = site.generation.0 as i32;
        let listed = self.of_kind(partition, generation, DAY).await?;
        let days = listed.iter().map(Found::day);
        Ok(days.filter(|day| *day != Day::NONE).collect())
    }
}

/// A write of a site, piece by piece: first the hours, then in one step what its last hours consist of.
pub struct SiteWrite {
    link: Arc<Link>,
    site: SiteGeneration,
    at: i64,
    /// Those that are listed.
    days: BTreeSet<Day>,
    /// Open visits, which count from the site row on.
    last_hours: Vec<Cell>,
    last_hours_bytes: usize,
    /// Rows that are gone: the site row of before may need them until the end.
    gone: Vec<Cell>,
}

impl SiteWrite {
    /// Spares the request that lists a day: an acknowledged write of the site had it as its [`Self::last_day`].
    pub fn note_listed(&mut self, day: HourStart) {
        self.days.insert(Day::of(day));
    }

    /// The first hour of the latest day that is listed: the next write will mostly be of that day, too.
    #[must_use]
    pub fn last_day(&self) -> Option<HourStart> {
        self.days.last().copied().map(Day::start)
    }

    /// Writes rows of the site, none of them its site row; one that is gone has no value.
    ///
    /// # Errors
    /// [`MirrorError::BadWrite`] before anything is sent; else the whole write is to be made again.
    #[boxed]
    pub async fn put(&mut self, rows: Vec<(SiteRow, Option<Bytes>)>) -> Result<(), MirrorError> {
        let (mut days, mut hours) = (Vec::new(), Vec::new());
        for (row, value) in rows {
            let place = Place::of(self.site, row).filter(|_| row != SiteRow::Site);
            let place = place.ok_or_else(|| bad(format!("{row:?} is not written so")))?;
            let bytes = value.as_ref().map_or(0, Bytes::len);
            let (day, is_gone) = (place.partition.day, value.is_none());
            let cells = cells_of(place, value, self.at);
            if matches!(row, SiteRow::Hot(_)) {
                if self.last_hours_bytes + bytes > BATCH_BYTES_MAX / 2 {
                    // More than one step takes.
                    hours.append(&mut self.last_hours);
                    self.last_hours_bytes = 0;
                }
                self.last_hours_bytes += bytes;
                self.last_hours.extend(cells);
            } else if is_gone {
                // Ids of events vanish by themselves.
                let stays = !matches!(row, SiteRow::Ids(..));
                self.gone.extend(cells.into_iter().filter(|_| stays));
            } else {
                if self.days.insert(day) {
                    let listed = Place::of_day(self.site, day);
                    days.extend(cells_of(listed, Some(HAS_ROWS), self.at));
                }
                hours.extend(cells);
            }
        }
        // A day is listed before it has rows: whoever removes the site finds them, even if this write never ends.
        self.link.put_all(days).await?;
        self.link.put_all(hours).await
    }

    /// Writes the site row: from now on all of it counts.
    ///
    /// # Errors
    /// When the servers do not take it; then the whole write is to be made again.
    #[boxed]
    pub async fn finish(self, site_row: Bytes) -> Result<(), MirrorError> {
        let Self {
            link,
            site,
            at,
            last_hours: mut cells,
            gone,
            ..
        } = self;
        let place = Place::of(site, SiteRow::Site);
        let place = place.ok_or_else(|| bad("a site row has no place".to_owned()))?;
        let is_small = site_row.len() <= BATCH_BYTES_MAX / 4;
        let site_row = cells_of(place, Some(site_row), at);
        if is_small && cells.len() < u16::MAX as usize / 2 {
            cells.extend(site_row);
            link.put_together(cells).await?;
        } else {
            link.put_all(cells).await?;
            link.put_all(site_row).await?;
        }
        link.put_all(gone).await
    }
}

/// The time of what is written as of an entry. Servers think of microseconds since 1970: it is always long ago.
fn time_of(at: LogIndex) -> Result<i64, MirrorError> {
    match i64::try_from(at.0) {
        Ok(at) if (1..i64::MAX).contains(&at) => Ok(at),
        _ => Err(bad(format!("no log has an entry {}", at.0))),
    }
}

pub(super) const fn bad(message: String) -> MirrorError {
    MirrorError::BadWrite { message }
}
