//! Merges the rows of a scan's threads, and counts their distinct ids.

use std::{
    hash::BuildHasher as _,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use hashbrown::{DefaultHashBuilder, HashTable};
use ringtail_proto::{HourStart, Reservation};

use crate::{
    ScanError, ScanResult, ScanRow, ScanSource,
    distinct::{DistinctIds, ID_BINS},
    fold::Tallies,
    rows::PartialRow,
};

/// The number of sets between two checks of the limits. Each row has two.
const SETS_PER_CHECK: usize = 512;

/// The position of each row in a result, by its bucket and values.
#[derive(Default)]
pub(super) struct RowPositions {
    /// The hash of each row's key, and its position.
    table: HashTable<(u64, usize)>,
    hasher: DefaultHashBuilder,
}

impl RowPositions {
    /// Returns the position of the row with the same key. A new row gets the one after the last of `rows`.
    fn get_or_insert(&mut self, row: &PartialRow, rows: &[ScanRow]) -> usize {
        let hash = self.hasher.hash_one((row.bucket(), &row.values));
        let has_key = |(own_hash, position): &(u64, usize)| {
            *own_hash == hash
                && rows
                    .get(*position)
                    .is_some_and(|it| it.bucket == row.bucket() && it.values == row.values)
        };
        self.table
            .entry(hash, has_key, |(hash, _)| *hash)
            .or_insert((hash, rows.len()))
            .get()
            .1
    }
}

/// The rows of some windows.
pub(super) struct PartialRows {
    /// In the order of their sets of ids. A row outside the range is `None`.
    rows: Vec<Option<PartialRow>>,
    pub(super) ids: Arc<DistinctIds>,
    unlisted_events: u64,
    last_unlisted_hour: Option<HourStart>,
    lacks_values: bool,
    rows_memory: Reservation,
    ids_memory: Arc<Reservation>,
}

impl PartialRows {
    pub(super) fn new(
        mut tallies: Tallies,
        rows_memory: Reservation,
        ids_memory: Reservation,
    ) -> Result<Self, ScanError> {
        // A copy shares the ids but not the samples, so the reservation for those moves to the rows.
        let samples_bytes = ids_memory
            .bytes()
            .saturating_sub(tallies.rows.ids.memory_bytes());
        ids_memory.shrink_to(ids_memory.bytes() - samples_bytes);
        rows_memory.grow(samples_bytes)?;
        tallies.rows.ids.finish();
        let (ids, rows) = tallies.rows.finish(&tallies.groups);
        Ok(Self {
            rows: rows.collect(),
            ids: Arc::new(ids),
            unlisted_events: tallies.unlisted_events,
            last_unlisted_hour: tallies.last_unlisted_hour,
            lacks_values: tallies.lacks_values,
            rows_memory,
            ids_memory: Arc::new(ids_memory),
        })
    }

    /// Returns a copy that shares the ids.
    pub(super) fn try_clone(&self, source: &ScanSource<'_>) -> Result<Self, ScanError> {
        Ok(Self {
            rows_memory: source.reserve(self.rows_memory.bytes())?,
            rows: self.rows.clone(),
            ids: Arc::clone(&self.ids),
            ids_memory: Arc::clone(&self.ids_memory),
            ..*self
        })
    }

    pub(super) fn reserved_bytes(&self) -> usize {
        self.rows_memory.bytes() + self.ids_memory.bytes()
    }
}

/// Adds the rows of one pass to the result. The passes after the first only add distinct ids.
pub(super) fn merge(
    parts: Vec<PartialRows>,
    bins: Range<usize>,
    (result, positions): (&mut ScanResult, &mut RowPositions),
    source: &ScanSource<'_>,
) -> Result<(), ScanError> {
    let is_first_pass = bins.start == 0;
    let has_distinct_rows = parts.len() == 1 && bins.len() == ID_BINS;
    let (mut lists, mut lists_memory) = (Vec::new(), Vec::new());
    // Growing would copy the rows, whereas unused capacity is never touched.
    result.rows.reserve_exact(
        parts
            .iter()
            .filter(|_| is_first_pass)
            .map(|it| it.rows.len())
            .sum(),
    );
    for part in parts {
        lists_memory.push(part.ids_memory);
        if is_first_pass {
            result.unlisted_events += part.unlisted_events;
            result.last_unlisted_hour = result.last_unlisted_hour.max(part.last_unlisted_hour);
            result.lacks_values |= part.lacks_values;
            result.memory.push(part.rows_memory);
        }

        let mut sets = Vec::new();
        for row in part.rows {
            let Some(row) = row else {
                sets.extend([None; 2]);
                continue;
            };
            let next = result.rows.len();
            let position = if has_distinct_rows {
                next
            } else {
                positions.get_or_insert(&row, &result.rows)
            };
            result.lacks_values |= row.values.contains(&None);
            match result.rows.get_mut(position) {
                Some(known) if is_first_pass => known.add_sums(&row.into_row()),
                Some(_) => {}
                None => result.rows.push(row.into_row()),
            }
            sets.extend([0, 1].map(|set| Some(2 * position as u32 + set)));
            if sets.len().is_multiple_of(SETS_PER_CHECK) {
                source.check_rows(result.rows.len())?;
            }
        }
        source.check_rows(result.rows.len())?;
        lists.push((part.ids, sets));
    }
    if lists.iter().all(|(ids, _)| ids.memory_bytes() == 0) {
        return Ok(());
    }
    let (next_bin, sets) = (AtomicUsize::new(bins.start), 2 * result.rows.len());
    let counts = source.on_threads(|| {
        let own = std::iter::repeat_with(|| next_bin.fetch_add(1, Relaxed))
            .take_while(|bin| *bin < bins.end && source.check().is_ok());
        let counts = DistinctIds::count(&lists, own, sets);
        source.check().map(|()| counts)
    })?;
    for counts in counts {
        for (row, [visitors, users]) in result.rows.iter_mut().zip(counts.as_chunks().0) {
            row.visitors += visitors;
            row.users += users;
        }
    }
    Ok(())
}
