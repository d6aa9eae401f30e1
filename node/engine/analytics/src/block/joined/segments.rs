//! Decodes the segments of a joined block from their columns.

use bytes::Bytes;
use ringtail_proto::HourStart;

use super::{
    decode::{JoinedRow, read},
    layout::{PartialRun, Section, decode_flags},
};
use crate::{
    RowError,
    block::{Attribute, BlockSegment, visit_block::NO_ORIGIN},
    rows::columns::{PackedColumn, decode_id},
};

/// The number of segments whose columns are unpacked together. They fit into the CPU's fastest cache.
pub(super) const CHUNK_LEN: usize = 128;

/// The decompressed [sections](Section) that describe the segments.
pub(super) struct JoinedSegmentColumns<'a> {
    hours: &'a [(i64, u32)],
    visitors: Bytes,
    times: [PackedColumn; 2],
    attributes: [PackedColumn; 4],
    origins: [PackedColumn; 2],
    /// The runs that continue in other hours, in the order of their segments.
    pub(super) partial_runs: Vec<PartialRun>,
}

impl<'a> JoinedSegmentColumns<'a> {
    pub(super) fn read(row: &'a JoinedRow) -> Result<Self, RowError> {
        let unpack = |section: Section| row.sections.unpack(section as usize);
        let len = row.segment_count();
        Ok(Self {
            hours: &row.header.hours,
            visitors: unpack(Section::Visitors)?,
            times: PackedColumn::read_several(unpack(Section::Times)?, len)?,
            attributes: PackedColumn::read_several(unpack(Section::Attributes)?, len)?,
            origins: PackedColumn::read_several(unpack(Section::Origins)?, len)?,
            partial_runs: read(&row.sections, Section::PartialRuns)?,
        })
    }

    pub(super) const fn column_of(&self, attribute: Attribute) -> &PackedColumn {
        let [clients, geos, acquisitions, _] = &self.attributes;
        match attribute {
            Attribute::Client => clients,
            Attribute::Geo => geos,
            Attribute::Acquisition => acquisitions,
        }
    }

    /// Returns the segments whose indexes satisfy a predicate. `capacity` is their expected number.
    pub(super) fn decode(
        &self,
        is_kept: impl Fn(usize) -> bool,
        capacity: usize,
    ) -> Result<Vec<BlockSegment>, RowError> {
        let (mut segments, mut events, mut end) = (Vec::with_capacity(capacity), 0, 0);
        let (visitors, _) = self.visitors.as_chunks();
        let mut partial_runs = self
            .partial_runs
            .iter()
            .filter(|it| is_kept(it.0 as usize))
            .peekable();
        for &(hour_ms, count) in self.hours {
            let numbers = end..end + count as usize;
            end = numbers.end;
            let visitors = visitors.get(numbers.clone()).ok_or(RowError::Truncated)?;
            for (start, visitors) in numbers.step_by(CHUNK_LEN).zip(visitors.chunks(CHUNK_LEN)) {
                let chunk = |column: &PackedColumn| column.chunk::<CHUNK_LEN>(start);
                let [firsts, durations] = &self.times.each_ref().map(chunk);
                let [clients, geos, acquisitions, listed] = &self.attributes.each_ref().map(chunk);
                let [origins, flags] = &self.origins.each_ref().map(chunk);
                for (offset, visitor) in (0..CHUNK_LEN).zip(visitors) {
                    let at = |column: &[u32]| column.get(offset).copied().unwrap_or_default();
                    events += at(listed);
                    if !is_kept(start + offset) {
                        continue;
                    }
                    let (first, last) = (at(firsts), at(firsts) + at(durations));
                    let (attendance, knows) = decode_flags(at(flags));
                    let partial = partial_runs.next_if(|it| it.0 as usize == start + offset);
                    let (_, before_ms, after_ms) = partial.copied().unwrap_or_default();
                    segments.push(BlockSegment {
                        hour: HourStart(hour_ms),
                        visitor: u64::from_le_bytes(*visitor),
                        run: (
                            hour_ms + i64::from(first) - before_ms,
                            hour_ms + i64::from(last) + after_ms,
                        ),
                        first,
                        last,
                        origin: at(origins)
                            .checked_sub(1)
                            .map_or(NO_ORIGIN, |since_first| first + since_first),
                        client: decode_id(at(clients)),
                        geo: decode_id(at(geos)),
                        acquisition: decode_id(at(acquisitions)),
                        events: (events - at(listed), events),
                        attendance,
                        knows,
                    });
                }
            }
        }
        if partial_runs.next().is_some() {
            return Err(RowError::Truncated);
        }
        Ok(segments)
    }
}
