//! Reads the stored visits of a range: from joined days where they exist, and otherwise from the rows of their hours.

use std::{
    ops::{ControlFlow, Range},
    sync::{Arc, atomic::Ordering::Relaxed},
};

use ringtail_analytics::{
    StateError,
    block::{Description, Excerpt, JoinedDay, JoinedHours, VisitBlock},
};
use ringtail_proto::{HourStart, SiteRow, UnixMillis};
use xxhash_rust::xxh3::xxh3_64;

use crate::{ScanError, ScanSource};

/// A larger block is read hour by hour, because each thread of a query holds up to three.
const BLOCKS_PER_BUDGET_MIN: usize = 8;

/// Whether to go on reading.
pub(crate) type Flow = Result<ControlFlow<()>, ScanError>;

/// A part of a range of stored hours.
pub(crate) enum StoredPart<T> {
    /// The range of hours that must be read from their own rows.
    Hours(Range<i64>),
    /// The data of joined hours. It can reach beyond the range.
    Joined(T),
}

impl ScanSource<'_> {
    /// Calls `each` for the parts that have the stored hours that begin in a range, in order, until it breaks.
    /// `load` returns `None` for joined hours that must be read from their own rows.
    pub(crate) fn for_each_part<T>(
        &self,
        range: Range<i64>,
        load: impl Fn(&JoinedHours) -> Result<Option<T>, ScanError>,
        mut each: impl FnMut(StoredPart<T>) -> Flow,
    ) -> Flow {
        let (zone, mut start, end) = (
            self.view.zone(),
            range.start,
            range.end.min(self.view.hot_from().0),
        );
        while start < end {
            self.check()?;
            let day_end = zone.day_end(UnixMillis(start)).0.min(end);
            let day = JoinedDay::load(self.rows, zone.day_of(UnixMillis(start)))
                .map_err(StateError::from)?;
            for joined in day.parts {
                if joined.range.end <= start || joined.range.start >= end {
                    continue;
                }
                if start < joined.range.start
                    && each(StoredPart::Hours(start..joined.range.start))?.is_break()
                {
                    return Ok(ControlFlow::Break(()));
                }
                let hours = start.max(joined.range.start)..end.min(joined.range.end);
                start = joined.range.end;
                if each(load(&joined)?.map_or(StoredPart::Hours(hours), StoredPart::Joined))?
                    .is_break()
                {
                    return Ok(ControlFlow::Break(()));
                }
            }
            if start < day_end && each(StoredPart::Hours(start..day_end))?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            start = day_end;
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns an excerpt of joined hours, or `None` if it is missing or too large. A `description` requires [`Excerpt::Visits`].
    pub(crate) fn joined_block(
        &self,
        joined: &JoinedHours,
        excerpt: Excerpt,
        description: Option<Description>,
    ) -> Result<Option<Arc<VisitBlock>>, ScanError> {
        let block = match (
            joined.row(excerpt),
            description.map(|it| (it, joined.description_row(it))),
        ) {
            (Some((row, checksum)), None) => {
                self.block(row, checksum, || Ok(joined.load(excerpt, self.rows)?))?
            }
            (Some((_, of_visits)), Some((description, Some((row, checksum))))) => {
                self.block(row, checksum ^ of_visits, || {
                    Ok(joined.load_described(description, self.rows)?)
                })?
            }
            _ => None,
        };
        Ok(block.filter(|it| {
            it.memory_bytes() <= self.cache.memory.bytes_max() / BLOCKS_PER_BUDGET_MIN
        }))
    }

    /// Calls `each` for the stored hours that begin in a range, in order, until it breaks.
    pub(crate) fn for_each_hour(
        &self,
        range: Range<i64>,
        mut each: impl FnMut(Arc<VisitBlock>) -> Flow,
    ) -> Flow {
        let (end, mut outcome) = (
            range.end.min(self.view.hot_from().0),
            Ok(ControlFlow::Continue(())),
        );
        if range.start >= end {
            return outcome;
        }
        let [first, last] = [range.start, end - 1].map(|ms| SiteRow::Rows(HourStart(ms)));
        let listed = self.rows.range(first, last, &mut |row, bytes| {
            let decode = || {
                VisitBlock::decode(&bytes)
                    .map(Some)
                    .map_err(|source| StateError::Row { row, source })
            };
            outcome = self.block(row, xxh3_64(&bytes), decode).and_then(|block| {
                // An erasure can leave an hour without visits.
                block
                    .filter(|it| it.segment_count() > 0)
                    .map_or(Ok(ControlFlow::Continue(())), &mut each)
            });
            outcome.clone().unwrap_or(ControlFlow::Break(()))
        });
        listed.map_err(StateError::from)?;
        outcome
    }

    fn block(
        &self,
        row: SiteRow,
        checksum: u64,
        load: impl FnOnce() -> Result<Option<VisitBlock>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, ScanError> {
        let block = self.cache.block(
            (self.view.site(), row, checksum),
            self.read_bytes.load(Relaxed),
            load,
        )?;
        self.count_read(block.as_ref().map_or(0, |it| it.memory_bytes()))?;
        Ok(block)
    }
}
