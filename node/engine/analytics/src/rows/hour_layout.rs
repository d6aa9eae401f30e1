//! The sections of an hour's rows, and the two that every reader needs: the header and the segments.

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    columns::{ColumnReader, decode_id},
    error::{RowError, damaged},
    event_columns::EventColumn,
    sections::Sections,
};
use crate::ValueId;

/// The sections of an hour's rows that precede the event columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HourSection {
    /// The [`HourHeader`].
    HourHeader,
    Dictionary,
    /// The [`SegmentColumns`].
    Segments,
    /// The segment fields that only merging needs.
    Merging,
    /// The sums of the few segments that do not list all of their events.
    Sums,
    /// Other fields that few segments have.
    RareFields,
}

/// The counts of an hour and the time span of its event runs.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HourHeader {
    pub(crate) hour: i64,
    pub(crate) segments: u32,
    pub(crate) events: u32,
    /// The times of the earliest and the latest event of the event runs.
    pub(crate) run_span: (i64, i64),
    /// The exclusive upper bound of all value ids.
    pub(super) values_end: u32,
}

/// The columns with one number per visit segment.
#[derive(Debug)]
pub(crate) struct SegmentColumns {
    /// The visitor of the first event.
    pub(crate) visitor: Vec<u64>,
    /// The time from the start of the hour to the first event.
    pub(crate) first: Vec<u32>,
    /// The time from the first to the last event.
    pub(crate) duration: Vec<u32>,
    /// The time from the run's first event to the segment's, and from the segment's last event to the run's.
    pub(crate) before: Vec<u64>,
    pub(crate) after: Vec<u64>,
    /// One plus the time from the first event to the event that supplies the visit's attributes, or 0 if there is none.
    pub(crate) origin: Vec<u32>,
    pub(crate) client: Vec<ValueId>,
    pub(crate) geo: Vec<ValueId>,
    /// The visit's effective acquisition.
    pub(crate) acquisition: Vec<ValueId>,
    /// The number of listed events.
    pub(crate) listed: Vec<u32>,
    /// The visitor to whom the run is attributed, for segments where that is a different id.
    pub(crate) attributed_visitors: Vec<(u32, u64)>,
}

impl HourHeader {
    pub(crate) fn read(sections: &Sections) -> Result<Self, RowError> {
        let bytes = sections.unpack(HourSection::HourHeader as usize)?;
        let header: Self = postcard::from_bytes(&bytes).map_err(damaged)?;
        // Each value takes at least one byte.
        if header.values_end as usize <= sections.plain_len(HourSection::Dictionary as usize) {
            Ok(header)
        } else {
            Err(damaged(
                "the header counts more values than the dictionary can hold",
            ))
        }
    }

    /// Returns an upper bound on the number of distinct details. Each takes at least a byte of their column.
    pub(crate) fn details_max(&self, sections: &Sections) -> usize {
        sections
            .plain_len(EventColumn::Details.section())
            .min(self.values_end as usize)
    }

    /// Validates [`encode_id`](super::columns::encode_id) numbers and converts them back to value ids.
    pub(super) fn values(&self, mut stored: Vec<u32>) -> Result<Vec<ValueId>, RowError> {
        let mut largest = 0;
        for value in &mut stored {
            largest = largest.max(*value);
            *value = decode_id(*value);
        }
        self.check_value(largest).map(|()| stored)
    }

    /// Fails if `largest`, the largest [`encode_id`](super::columns::encode_id) number of a column, is not in the dictionary.
    pub(super) fn check_value(&self, largest: u32) -> Result<(), RowError> {
        // "No value" and the remainder come first.
        if largest < self.values_end.saturating_add(2) {
            Ok(())
        } else {
            Err(damaged("a value id is not in the dictionary"))
        }
    }
}

impl SegmentColumns {
    pub(crate) fn read(sections: &Sections, header: &HourHeader) -> Result<Self, RowError> {
        let bytes = sections.unpack(HourSection::Segments as usize)?;
        // Reject a count that the section cannot hold before allocating for it.
        let segments = header.segments as usize;
        if segments > bytes.len() {
            return Err(RowError::Truncated);
        }
        let mut columns = ColumnReader::new(&bytes, segments);
        let mut visitor: Vec<u64> = columns.next()?;
        let mut last = 0_u64;
        for visitor in &mut visitor {
            last = last.wrapping_add(*visitor);
            *visitor = last;
        }
        let found = Self {
            visitor,
            first: columns.next()?,
            duration: columns.next()?,
            before: columns.next()?,
            after: columns.next()?,
            origin: columns.next()?,
            client: header.values(columns.next()?)?,
            geo: header.values(columns.next()?)?,
            acquisition: header.values(columns.next()?)?,
            listed: columns.next()?,
            attributed_visitors: unpack_or_default(columns.rest())?,
        };
        let listed: u64 = found.listed.iter().map(|listed| u64::from(*listed)).sum();
        if listed == u64::from(header.events) {
            Ok(found)
        } else {
            Err(damaged("the event count does not match the visits"))
        }
    }
}

pub(super) fn unpack_or_default<T: DeserializeOwned + Default>(
    bytes: &[u8],
) -> Result<T, RowError> {
    if bytes.is_empty() {
        Ok(T::default())
    } else {
        postcard::from_bytes(bytes).map_err(damaged)
    }
}
