//! The visitors of a block, with the few facts from which their visits are numbered.

use bytes::Bytes;

use super::{
    Attendance, BlockSegment, ColumnSet, EventColumn, HitKind, TextTable, VISIT_HOURS_MAX,
    VisitBlock, absent_id,
};
use crate::{
    Dimension, HOUR_MS, REMAINDER, RowError,
    id_hash::IdMap,
    rows::{
        columns::{ColumnReader, ColumnWriter},
        error::damaged,
        framing::pack_plain,
        sections::{Sections, pack_sections},
    },
};

const COMPRESSION_LEVEL: i32 = 1;

/// One entry for each segment of a block.
#[derive(Debug)]
pub struct VisitorList {
    /// The entries, in no particular order.
    pub entries: Vec<VisitorEntry>,
    /// The sources by number. The first one stands for those that were folded into the remainder.
    pub sources: Vec<String>,
}

/// A segment of a run, without its events.
#[derive(Clone, Copy, Debug)]
pub struct VisitorEntry {
    /// See [`BlockSegment::owner`].
    pub owner: u64,
    run_first_ms: i64,
    /// The length of the run, up to 49 days.
    run_ms: u32,
    /// From the highest bit: the number of the source, the flags, and the number of the segment's hour in its run.
    bits: u32,
}

// These bits are part of the stored format and must not change.
const HOUR_MASK: u32 = (1 << 5) - 1;
const LACKS_SOURCE: u32 = 1 << 5;
const LACKS_ORIGIN: u32 = 1 << 6;
const ATTENDED: u32 = 1 << 7;
const ABSENT: u32 = 1 << 8;
const LASTING_ID: u32 = 1 << 9;
const SOURCE_SHIFT: u32 = 10;

impl VisitorEntry {
    fn new(segment: &BlockSegment, has_lasting_id: bool) -> Self {
        let flag = |is_set, flag| if is_set { flag } else { 0 };
        let (hours, [.., knows_source]) = (
            (segment.hour.0 - segment.run.0 + HOUR_MS - 1) / HOUR_MS,
            segment.knows,
        );
        Self {
            owner: segment.owner(),
            run_first_ms: segment.run.0,
            run_ms: u32::try_from(segment.run.1 - segment.run.0).unwrap_or(u32::MAX),
            bits: hours.clamp(0, HOUR_MASK.into()) as u32
                | flag(!knows_source, LACKS_SOURCE)
                | flag(segment.origin().is_none(), LACKS_ORIGIN)
                | flag(segment.is_attended(), ATTENDED)
                | flag(segment.attendance == Attendance::Absent, ABSENT)
                | flag(has_lasting_id, LASTING_ID),
        }
    }

    /// Returns the visitor to whom the run is attributed.
    #[inline]
    pub const fn visitor(&self) -> u64 {
        if self.bits & ABSENT == 0 {
            self.owner
        } else {
            absent_id(self.owner)
        }
    }

    /// Returns the times of the run's first and last event.
    #[inline]
    pub const fn run(&self) -> (i64, i64) {
        (self.run_first_ms, self.run_first_ms + self.run_ms as i64)
    }

    /// Returns whether the segment has an event that makes a visit.
    #[inline]
    pub const fn is_attended(&self) -> bool {
        self.bits & ATTENDED != 0
    }

    /// Returns whether the sender chose the visitor id.
    #[inline]
    pub const fn has_lasting_id(&self) -> bool {
        self.bits & LASTING_ID != 0
    }

    /// Returns whether there is an event other than an engagement event.
    #[inline]
    pub const fn has_origin(&self) -> bool {
        self.bits & LACKS_ORIGIN == 0
    }

    /// Returns whether the segment is after the first visit of its run.
    #[inline]
    pub const fn continues_run(&self) -> bool {
        (self.bits & HOUR_MASK) as i64 >= VISIT_HOURS_MAX
    }

    /// Returns the number of the source, or 0 if it was folded into the remainder.
    #[inline]
    pub const fn source(&self) -> u32 {
        self.bits >> SOURCE_SHIFT
    }

    /// Sets the number of the source. Those beyond four million count as folded.
    #[inline]
    pub fn set_source(&mut self, number: u32) {
        self.bits =
            self.bits % (1 << SOURCE_SHIFT) + number.checked_mul(1 << SOURCE_SHIFT).unwrap_or(0);
    }

    /// Returns a key that orders visits by time. The visits after the first of a run share one key.
    #[inline]
    pub const fn visit_key(&self) -> (i64, u64, bool) {
        (self.run_first_ms, self.visitor(), self.continues_run())
    }

    /// Adds another segment of the same visit. Returns true if the visit takes its source from that segment.
    #[inline]
    pub fn merge(&mut self, other: &Self) -> bool {
        let rank = |it: &Self| it.bits & (LACKS_ORIGIN | LACKS_SOURCE | HOUR_MASK);
        let (takes_source, of_either) = (
            rank(other) < rank(self),
            (self.bits | other.bits) & (ATTENDED | LASTING_ID),
        );
        self.bits = if takes_source { other.bits } else { self.bits } | of_either;
        takes_source
    }
}

impl VisitorList {
    /// Lists the segments of a block.
    ///
    /// # Errors
    /// Fails if the block's row is corrupt.
    pub fn of(block: &VisitBlock) -> Result<Self, RowError> {
        let mut columns = ColumnSet::default();
        columns.add(&[EventColumn::Details]);
        block.unpack(&columns)?;
        let lasting = block.details_bitmap(|it| it.has(HitKind::LASTING));
        let is_lasting = |position: usize| {
            lasting
                .get(position / 64)
                .is_some_and(|word| word >> (position % 64) & 1 == 1)
        };
        let (mut sources, mut numbers) = (TextTable::default(), IdMap::default());
        numbers.insert(REMAINDER, sources.push(""));
        let entries = block.segments().iter().map(|segment| {
            let mut entry = VisitorEntry::new(segment, segment.positions().any(is_lasting));
            entry.set_source(
                *numbers.entry(segment.acquisition).or_insert_with_key(|id| {
                    sources.intern(
                        &block
                            .values()
                            .map(|it| it.value(Dimension::Source, *id))
                            .unwrap_or_default(),
                    )
                }),
            );
            entry
        });
        Ok(Self {
            entries: entries.collect(),
            sources: sources.iter().map(str::to_owned).collect(),
        })
    }

    /// Encodes three sections: the sources, the owners in eight little-endian bytes each, and the other fields as columns.
    pub(super) fn encode(mut self) -> Bytes {
        // In this order, the starts can be stored as small steps.
        self.entries.sort_by_key(|it| it.run_first_ms);
        let (entries, mut columns) = (self.entries.iter(), ColumnWriter::default());
        let first_ms = self.entries.first().map_or(0, |it| it.run_first_ms);
        columns.push(entries.clone().scan(first_ms, |previous, it| {
            Some(
                it.run_first_ms
                    .abs_diff(std::mem::replace(previous, it.run_first_ms)),
            )
        }));
        columns.push(entries.clone().map(|it| it.run_ms.into()));
        columns.push(entries.clone().map(|it| it.bits.into()));
        let owners = entries.flat_map(|it| it.owner.to_le_bytes()).collect();
        pack_sections(
            &[pack_plain(&(first_ms, &self.sources)), owners, columns.0],
            COMPRESSION_LEVEL,
        )
        .into()
    }

    pub(super) fn decode(row: &Bytes) -> Result<Self, RowError> {
        let sections = Sections::read(row)?;
        let (mut run_first_ms, sources): (i64, _) =
            postcard::from_bytes(&sections.unpack(0)?).map_err(damaged)?;
        let (owners, columns) = (sections.unpack(1)?, sections.unpack(2)?);
        let (owners, _) = owners.as_chunks();
        let mut columns = ColumnReader::new(&columns, owners.len());
        let fields = owners
            .iter()
            .zip(columns.next::<u64>()?)
            .zip(columns.next()?)
            .zip(columns.next()?);
        let entries = fields.map(|(((owner, step_ms), run_ms), bits)| {
            run_first_ms += step_ms as i64;
            VisitorEntry {
                owner: u64::from_le_bytes(*owner),
                run_first_ms,
                run_ms,
                bits,
            }
        });
        Ok(Self {
            entries: entries.collect(),
            sources,
        })
    }
}
