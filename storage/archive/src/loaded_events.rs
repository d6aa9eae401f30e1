//! The selected rows of one object of events.

use ringtail_proto::{LogIndex, stored::SiteEvents};
use tokio::sync::OwnedSemaphorePermit;

use crate::{
    builder::EntryHead,
    error::ArchiveError,
    event::{rows::EventRows, slice_builder::SliceBuilder},
    object_reader::ObjectReader,
    replay::EventSlice,
    selection::ArchiveSelection,
};

/// The selected rows of one object.
#[derive(Default)]
pub(crate) struct LoadedEvents {
    path: String,
    rows: Vec<EventRows>,
    /// Row positions in reverse log order, so that the next row is the last element.
    order: Vec<RowPosition>,
    builder: SliceBuilder,
    /// Held while the rows are in memory.
    _permit: Option<OwnedSemaphorePermit>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RowPosition {
    index: u64,
    slice: u32,
    offset: u32,
    rows: u32,
    row: u32,
}

impl LoadedEvents {
    /// Reads the rows of several selections, which must be disjoint.
    pub(crate) fn read(
        path: &str,
        reader: &ObjectReader,
        selections: &[ArchiveSelection],
        permit: Option<OwnedSemaphorePermit>,
    ) -> Result<Self, ArchiveError> {
        let mut loaded = Self {
            path: path.to_owned(),
            _permit: permit,
            ..Self::default()
        };
        for selection in selections {
            for batch in reader.select(selection)? {
                let rows = EventRows::from_batch(&batch?)
                    .ok_or_else(|| ArchiveError::damaged(path, "columns are missing"))?;
                let number = loaded.rows.len() as u32;
                loaded.order.extend((0..rows.len()).map(|row| RowPosition {
                    index: rows.indexes.value(row),
                    slice: rows.slices.value(row),
                    offset: rows.offsets.value(row),
                    rows: number,
                    row: row as u32,
                }));
                loaded.rows.push(rows);
            }
        }
        loaded.order.sort_unstable_by(|one, other| other.cmp(one));
        Ok(loaded)
    }

    /// Returns true if no row is left.
    pub(crate) const fn is_exhausted(&self) -> bool {
        self.order.is_empty()
    }

    /// Returns the log index and slice of the next row.
    pub(crate) fn next(&self) -> Option<(u64, u32)> {
        self.order.last().map(|at| (at.index, at.slice))
    }

    /// Returns the next slice. Its import mark comes from the table `changes`.
    pub(crate) fn next_slice(
        &mut self,
        mark: Option<SiteEvents>,
    ) -> Result<EventSlice, ArchiveError> {
        let broken = || ArchiveError::damaged(&self.path, "a row is invalid");
        let first = *self.order.last().ok_or_else(broken)?;
        let rows = self.rows.get(first.rows as usize).ok_or_else(broken)?;
        let (row, site) = (first.row as usize, rows.sites.value(first.row as usize));
        let entry = EntryHead {
            index: LogIndex(first.index),
            leader_time: rows.leader_times.value(row).into(),
            version: rows.rule_versions.value(row),
        };
        let builder = &mut self.builder;
        let (mut codes, mut offsets) = (Vec::new(), Vec::new());
        while let Some(at) = self.order.last()
            && (at.index, at.slice) == (first.index, first.slice)
        {
            let (number, row) = (at.rows as usize, at.row as usize);
            let rows = self.rows.get(number).ok_or_else(broken)?;
            builder.push(rows, number, row).ok_or_else(broken)?;
            codes.push(rows.code(row).ok_or_else(broken)?);
            offsets.push(at.offset);
            self.order.pop();
        }
        let next = self.order.last();
        Ok(EventSlice {
            entry,
            slice: first.slice,
            batch: builder.finish(site, mark),
            codes,
            offsets,
            ends_entry: next.is_none_or(|next| next.index != first.index),
        })
    }
}
