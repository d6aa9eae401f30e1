//! The visits of one or more hours, with their events stored by column. A query needs few columns, and only those are
//! decompressed.

use std::{
    ops::Range,
    sync::{Mutex, OnceLock, PoisonError},
};

use bytes::Bytes;
use ringtail_proto::{HourStart, Text};

use super::{
    joined::JoinedRow, unlisted::UnlistedEvents, values::BlockValues, writer::BlockWriter,
};
use crate::{
    NO_VALUE, REMAINDER, RowError, ValueId, Values,
    rows::{
        columns::{PackedColumn, decode_id},
        event_columns::{EventColumn, kind_code},
        hour_columns::{SHORT_DICTIONARY, read_provenances, read_sums},
        hour_layout::{HourHeader, HourSection, SegmentColumns},
        packed_values::{DETAILS_BYTES, PackedValues},
        sections::Sections,
        stored_hour::{StoredHour, is_by_column, split_minutes_and_visits},
    },
    visit::{
        attendance::{Attendance, absent_id},
        derive::SegmentTotals,
        details::Details,
        event_kind::EventKind,
        sums::SegmentSums,
    },
    zone::HOUR_MS,
};

/// The visits of one hour, or of several joined hours.
#[derive(Debug, Default)]
pub struct VisitBlock {
    /// The first hour.
    pub hour: HourStart,
    /// The last hour of a joined block, or `None` for a single hour.
    pub(super) last_hour: Option<HourStart>,
    /// The times of the earliest and the latest event of the event runs.
    pub run_span: (i64, i64),
    /// The number of events.
    pub events: usize,
    /// The sections of a columnar hour, or of joined hours. A block with neither is already fully decoded.
    pub(super) stored: Option<(Sections, HourHeader)>,
    pub(super) joined: Option<JoinedRow>,
    /// Held during decompression, so that a second thread waits instead of repeating the work.
    pub(super) unpacking: Mutex<()>,
    pub(super) values: OnceLock<BlockValues>,
    /// Used instead of `values` as long as no query needs pages, hosts or event names.
    pub(super) short_values: OnceLock<BlockValues>,
    pub(super) segments: OnceLock<Vec<BlockSegment>>,
    pub(super) columns: [OnceLock<PackedColumn>; COLUMNS],
    /// The unlisted events of the few segments that have any, sorted by segment index.
    pub(super) unlisted: OnceLock<Vec<(u32, UnlistedEvents)>>,
}

/// The segment of an event run in one hour. Offsets are from the start of the hour.
#[derive(Clone, Copy, Debug)]
pub struct BlockSegment {
    /// The hour of the segment.
    pub hour: HourStart,
    /// The visitor to whom the run is attributed.
    pub visitor: u64,
    /// The times of the run's first and last event.
    pub run: (i64, i64),
    /// The offset of the first event.
    pub first: u32,
    /// The offset of the last event.
    pub last: u32,
    /// The offset of the event that can supply the visit's attributes, or [`NO_ORIGIN`] if there is none.
    pub(super) origin: u32,
    /// The browser and device of the event that can supply the visit's attributes.
    pub client: ValueId,
    /// The location of that event.
    pub geo: ValueId,
    /// The acquisition of that event.
    pub acquisition: ValueId,
    /// The start and end positions of the segment's events.
    pub events: (u32, u32),
    /// Whether a person is present at the segment's events.
    pub attendance: Attendance,
    /// Whether an event knows the client, the location and the acquisition.
    pub knows: [bool; 3],
}

pub(super) const NO_ORIGIN: u32 = u32::MAX;

/// The kind code of a page view.
pub const PAGEVIEW: u8 = kind_code(EventKind::Pageview);
/// The kind code of an engagement event.
pub const ENGAGEMENT: u8 = kind_code(EventKind::Engagement);
/// The kind code of an event that does not end a bounce.
pub const PASSIVE: u8 = kind_code(EventKind::Custom {
    is_interactive: false,
});

/// The columns that a query needs in addition to the event kinds.
#[derive(Clone, Copy, Debug, Default)]
pub struct ColumnSet {
    columns: [bool; COLUMNS],
    /// Whether the dictionary is needed.
    pub(super) with_values: bool,
}

const COLUMNS: usize = EventColumn::ALL.len();

impl ColumnSet {
    /// All columns and the dictionary.
    pub(super) const EVERYTHING: Self = Self {
        columns: [true; COLUMNS],
        with_values: true,
    };

    /// Adds columns and the dictionary. Visit attributes need only the dictionary.
    pub fn add(&mut self, columns: &[EventColumn]) {
        self.with_values = true;
        columns.iter().for_each(|column| self.add_column(*column));
    }

    /// Adds the event times.
    pub fn add_times(&mut self) {
        self.add_column(EventColumn::Time);
    }

    fn add_column(&mut self, column: EventColumn) {
        if let Some(is_needed) = self.columns.get_mut(column as usize) {
            *is_needed = true;
        }
    }

    /// Returns whether any selected column holds string ids.
    fn has_texts(&self) -> bool {
        let text_columns = [EventColumn::Name, EventColumn::Page, EventColumn::Hostname];
        text_columns.into_iter().any(|column| self.has(column))
    }

    /// Returns whether no column is selected.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.columns.contains(&true)
    }

    pub(super) fn has(&self, column: EventColumn) -> bool {
        self.columns
            .get(column as usize)
            .is_some_and(|needed| *needed)
    }
}

impl VisitBlock {
    /// Creates a block without visits, whose dictionary has these strings. The id of a string is its index.
    #[must_use]
    pub fn from_texts(texts: impl IntoIterator<Item = Text>) -> Self {
        let mut values = Values::default();
        for text in texts {
            values.texts.push(text);
        }
        BlockWriter::default().finish(&values)
    }

    /// Wraps a stored [`ringtail_proto::SiteRow::Rows`], which is decompressed when a query needs it.
    ///
    /// # Errors
    ///
    /// Fails if the row is corrupt or has a newer version.
    pub fn decode(row: &Bytes) -> Result<Self, RowError> {
        let (_, visits) = split_minutes_and_visits(row)?;
        if !is_by_column(row) {
            let hour = StoredHour::decode(row)?;
            let mut block = BlockWriter::default();
            for row in &hour.rows {
                let facts = row.facts.as_ref();
                let visitor = facts.map_or(row.segment.first.visitor, |facts| facts.visitor);
                block.push(visitor, (row.run_first_ms, row.run_last_ms), &row.segment);
            }
            return Ok(block.finish(hour.interner.values()));
        }
        let sections = Sections::read(&row.slice_ref(visits))?;
        let header = HourHeader::read(&sections)?;
        Ok(Self {
            hour: HourStart(header.hour),
            run_span: header.run_span,
            events: header.events as usize,
            stored: Some((sections, header)),
            ..Self::default()
        })
    }

    /// Decompresses the columns that a query needs.
    ///
    /// # Errors
    ///
    /// Fails if the row is corrupt.
    pub fn unpack(&self, needed: &ColumnSet) -> Result<(), RowError> {
        let _unpacking = self.unpacking.lock();
        let _unpacking = _unpacking.unwrap_or_else(PoisonError::into_inner);
        let Some((sections, header)) = &self.stored else {
            return self
                .joined
                .as_ref()
                .map_or(Ok(()), |row| row.unpack(self, needed));
        };
        if self.segments.get().is_none() {
            let mut segments = read_segments(header, &SegmentColumns::read(sections, header)?);
            for (number, provenance, knows) in read_provenances(sections)? {
                if let Some(segment) = segments.get_mut(number as usize) {
                    (segment.attendance, segment.knows) = (provenance.attendance, knows);
                }
            }
            self.segments.get_or_init(|| segments);
        }
        let mut needed = *needed;
        let has_sums = sections.plain_len(HourSection::Sums as usize) > 0;
        if has_sums {
            needed.add(&[EventColumn::Details, EventColumn::Engaged]);
        }
        if needed.with_values && self.values.get().is_none() {
            let is_short = !needed.has_texts() && sections.plain_len(SHORT_DICTIONARY) > 0;
            let (section, slot) = if is_short {
                (SHORT_DICTIONARY, &self.short_values)
            } else {
                (HourSection::Dictionary as usize, &self.values)
            };
            if slot.get().is_none() {
                let values = PackedValues::read(&sections.unpack(section)?)?;
                slot.get_or_init(|| BlockValues::FromRow(values));
            }
        }
        if let Some(BlockValues::FromRow(values)) =
            self.values().filter(|_| needed.has(EventColumn::Details))
        {
            values.all_details().map_err(Clone::clone)?;
        }
        for (column, slot) in EventColumn::ALL.into_iter().zip(&self.columns) {
            let is_needed = column == EventColumn::Kind || needed.has(column);
            if is_needed && slot.get().is_none() {
                let column = column.packed(sections, header)?;
                slot.get_or_init(|| column);
            }
        }
        if has_sums && self.unlisted.get().is_none() {
            let sums = read_sums(sections, header)?;
            let sums = sums.iter();
            let sums = sums.map(|(number, sums, is_unlisted)| (*number, sums, *is_unlisted));
            let unlisted = self.unlisted_events(sums);
            self.unlisted.get_or_init(|| unlisted);
        }
        Ok(())
    }

    /// Returns the number of visit segments.
    #[inline]
    pub fn segment_count(&self) -> usize {
        match &self.stored {
            Some((_, header)) => header.segments as usize,
            None => self
                .joined
                .as_ref()
                .filter(|_| self.segments.get().is_none())
                .map_or(self.segments().len(), JoinedRow::segment_count),
        }
    }

    /// Returns the approximate memory usage in bytes when fully decompressed.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let segments = self.segment_count() * size_of::<BlockSegment>();
        if let Some(row) = &self.joined {
            return segments + row.memory_bytes();
        }
        match &self.stored {
            Some((sections, header)) => {
                // Kinds, details, engaged times and scroll depths can take almost no space in the row, but take a byte
                // per event here. Another byte covers the lists of distinct values.
                segments
                    + sections.memory_bytes()
                    + 5 * self.events
                    + header.details_max(sections) * DETAILS_BYTES
            }
            None => {
                let columns = self.columns.iter().filter_map(OnceLock::get);
                let columns: usize = columns.map(PackedColumn::memory_bytes).sum();
                let values = match self.values() {
                    Some(BlockValues::FromRow(values)) => values.memory_bytes(),
                    // The dictionary belongs to the site's state.
                    _ => 0,
                };
                let unlisted = self.unlisted.get();
                let unlisted = unlisted.map_or(0, |unlisted| size_of_val(unlisted.as_slice()));
                segments + columns + values + unlisted
            }
        }
    }

    /// Returns whether the block is an excerpt, which can have several hours.
    #[inline]
    pub const fn is_excerpt(&self) -> bool {
        self.last_hour.is_some()
    }

    /// Returns whether the block reads a row of a joined day. Such a block has no folded values.
    #[must_use]
    pub const fn is_joined(&self) -> bool {
        self.joined.is_some()
    }

    /// Returns the checksum of the joined row, or `None` if the block is not joined or lacks some of its segments.
    #[must_use]
    pub fn joined_checksum(&self) -> Option<u64> {
        let row = self.joined.as_ref()?;
        (self.segment_count() == row.segment_count()).then_some(row.checksum)
    }

    /// Decompresses the block, and returns whether it has folded some of its values into the remainder.
    pub(super) fn has_folded_values(&self) -> Result<bool, RowError> {
        self.unpack(&ColumnSet::EVERYTHING)?;
        let ids = |column| {
            self.column(column)
                .into_iter()
                .flat_map(PackedColumn::occurring)
                .map(|number| decode_id(*number))
        };
        let details = ids(EventColumn::Details).filter_map(|id| self.values()?.details(id));
        let unlisted = self.unlisted.get().into_iter().flatten();
        let mut all = [
            EventColumn::Name,
            EventColumn::Page,
            EventColumn::Hostname,
            EventColumn::Details,
        ]
        .into_iter()
        .flat_map(ids)
        .chain(details.flat_map(|it| &it.values).map(|it| it.value))
        .chain(
            unlisted
                .flat_map(|(_, it)| [it.views.entry, it.views.exit])
                .flatten()
                .map(|it| it.page),
        )
        .chain(
            self.segments()
                .iter()
                .flat_map(|it| [it.client, it.geo, it.acquisition]),
        );
        Ok(all.any(|id| id == REMAINDER))
    }

    /// Returns the time range from the start of the first hour to the end of the last.
    #[inline]
    pub fn span(&self) -> Range<i64> {
        self.hour.0..self.last_hour.unwrap_or(self.hour).0 + HOUR_MS
    }

    /// Returns the dictionary, or `None` if it was not decompressed.
    #[inline]
    pub fn values(&self) -> Option<&BlockValues> {
        self.values.get().or_else(|| self.short_values.get())
    }

    /// Returns the segments, or none if the block was not decompressed.
    #[inline]
    pub fn segments(&self) -> &[BlockSegment] {
        self.segments.get().map_or(&[], Vec::as_slice)
    }

    /// Returns the events of a segment that exist only in its sums.
    #[inline]
    pub fn unlisted(&self, segment: u32) -> Option<&UnlistedEvents> {
        let unlisted = self.unlisted.get()?;
        let found = unlisted.binary_search_by_key(&segment, |(number, _)| *number);
        unlisted.get(found.ok()?).map(|(_, unlisted)| unlisted)
    }

    /// Returns the indexes of the segments that have unlisted events.
    #[inline]
    pub fn segments_with_unlisted(&self) -> impl Iterator<Item = usize> {
        let unlisted = self.unlisted.get().into_iter().flatten();
        unlisted.map(|(number, _)| *number as usize)
    }

    /// Returns a column, or `None` if it was not decompressed.
    #[inline]
    pub fn column(&self, column: EventColumn) -> Option<&PackedColumn> {
        self.columns.get(column as usize)?.get()
    }

    /// Returns an event's number in a column, or `None` if the column was not decompressed.
    #[inline]
    pub fn number(&self, column: EventColumn, position: usize) -> Option<u32> {
        self.column(column)?.get(position)
    }

    /// Returns an event's value id in a column.
    #[inline]
    pub fn value(&self, column: EventColumn, position: usize) -> ValueId {
        self.number(column, position).map_or(NO_VALUE, decode_id)
    }

    /// Returns the value ids of a segment's events, or nothing if the column was not decompressed.
    #[inline]
    pub fn segment_values(
        &self,
        column: EventColumn,
        segment: &BlockSegment,
    ) -> impl Iterator<Item = ValueId> {
        let column = self.column(column).into_iter();
        column.flat_map(move |column| column.numbers(segment.positions()).map(decode_id))
    }

    /// Returns a bitmap, least significant bit first, of the events whose number in the column satisfies the predicate.
    /// The predicate runs once per distinct number and receives value ids in their stored form.
    pub fn match_bitmap(&self, column: EventColumn, is_needed: impl Fn(u32) -> bool) -> Vec<u64> {
        match self.column(column) {
            Some(column) => column.match_bitmap(&is_needed),
            None => vec![0; self.events.div_ceil(u64::BITS as usize)],
        }
    }

    /// Like [`Self::match_bitmap`], for the events whose details satisfy the predicate.
    pub fn details_bitmap(&self, is_needed: impl Fn(&Details) -> bool) -> Vec<u64> {
        self.match_bitmap(EventColumn::Details, |number| {
            self.values()
                .and_then(|values| values.details(decode_id(number)))
                .is_some_and(&is_needed)
        })
    }

    /// Returns the [`kind_code`] of an event.
    #[inline]
    pub fn kind(&self, position: usize) -> u8 {
        let kind = self.number(EventColumn::Kind, position);
        kind.unwrap_or_default() as u8
    }

    /// Returns the kind codes of a segment's events.
    #[inline]
    pub fn kinds(&self, segment: &BlockSegment) -> &[u8] {
        let kinds = self.column(EventColumn::Kind);
        kinds.map_or(&[], |kinds| kinds.low_bytes(&segment.positions()))
    }

    /// Returns the offsets of a segment's events from the start of the hour. All are 0 if the time column was not
    /// decompressed.
    #[inline]
    pub fn times(&self, segment: &BlockSegment) -> impl Iterator<Item = u32> {
        let steps = self.column(EventColumn::Time);
        let mut time = segment.first;
        segment.positions().map(move |position| match steps {
            Some(steps) => {
                time = time.wrapping_add(steps.get(position).unwrap_or_default());
                time
            }
            None => 0,
        })
    }

    /// Returns the sums over a segment's listed events, excluding goals.
    #[inline]
    pub fn totals(&self, segment: &BlockSegment) -> SegmentTotals {
        let engaged = self.column(EventColumn::Engaged).into_iter();
        let engaged = engaged.flat_map(|engaged| engaged.numbers(segment.positions()));
        SegmentTotals {
            engaged_ms: engaged.map(u64::from).sum(),
            ..self.counts(segment)
        }
    }

    /// Like [`Self::totals`], but without the engaged time.
    #[must_use]
    #[inline(always)]
    pub fn counts(&self, segment: &BlockSegment) -> SegmentTotals {
        const LOWEST_BITS: u128 = u128::MAX / 0xff;
        let kinds = self
            .column(EventColumn::Kind)
            .map_or(&[][..], |it| it.low_bytes(&(0..self.events)));
        let (own, mut totals) = (segment.positions(), SegmentTotals::default());
        // One step covers nearly every segment, whereas the end of a loop over its events could not be predicted.
        for start in own.clone().step_by(size_of::<u128>()) {
            let later = kinds.get(start..).unwrap_or_default();
            let word = later.first_chunk().map_or_else(
                || {
                    later
                        .iter()
                        .rfold(0, |word, kind| word << 8 | u128::from(*kind))
                },
                |it| u128::from_le_bytes(*it),
            );
            let mask = LOWEST_BITS >> (8 * (start + size_of::<u128>()).saturating_sub(own.end));
            let count = |bits: u128| {
                let bytes = (bits & mask) as u64 + ((bits & mask) >> 64) as u64;
                (bytes.wrapping_mul(LOWEST_BITS as u64) >> 56) as u32
            };
            // See `kind_code` for the meaning of the two bits.
            let (low, high) = (word, word >> 1);
            totals.events += count(!low | high);
            totals.pageviews += count(!low & !high);
            totals.interactions += count(low & high);
        }
        totals
    }

    /// Computes the unlisted events of segments. Each input has the segment's index, its sums over all events, and
    /// whether it predates event lists.
    pub(super) fn unlisted_events<'a>(
        &self,
        sums: impl Iterator<Item = (u32, &'a SegmentSums, bool)>,
    ) -> Vec<(u32, UnlistedEvents)> {
        let unlisted = sums.filter_map(|(number, sums, predates_lists)| {
            let segment = self.segments().get(number as usize)?;
            let legacy_hour = predates_lists.then_some(self.hour);
            Some((
                number,
                UnlistedEvents::new(self, segment, sums, legacy_hour),
            ))
        });
        unlisted.collect()
    }
}

fn read_segments(header: &HourHeader, columns: &SegmentColumns) -> Vec<BlockSegment> {
    let mut segments = Vec::with_capacity(columns.visitor.len());
    let mut events = 0;
    for (number, visitor) in columns.visitor.iter().enumerate() {
        let number_of = |column: &[u32]| column.get(number).copied().unwrap_or_default();
        let time_of = |column: &[u64]| column.get(number).copied().unwrap_or_default() as i64;
        let first = number_of(&columns.first);
        let last = first.saturating_add(number_of(&columns.duration));
        let since_first = number_of(&columns.origin).checked_sub(1);
        let from = events;
        events += number_of(&columns.listed);
        segments.push(BlockSegment {
            hour: HourStart(header.hour),
            visitor: *visitor,
            run: (
                header.hour + i64::from(first) - time_of(&columns.before),
                header.hour + i64::from(last) + time_of(&columns.after),
            ),
            first,
            last,
            origin: since_first.map_or(NO_ORIGIN, |since_first| first + since_first),
            client: number_of(&columns.client),
            geo: number_of(&columns.geo),
            acquisition: number_of(&columns.acquisition),
            events: (from, events),
            attendance: Attendance::Present,
            knows: [since_first.is_some(); 3],
        });
    }
    for (number, visitor) in &columns.attributed_visitors {
        if let Some(segment) = segments.get_mut(*number as usize) {
            segment.visitor = *visitor;
        }
    }
    segments
}

impl BlockSegment {
    /// Returns the visitor to whom the events belong. Unlike [`Self::visitor`], it is the same for absent events and visits.
    #[must_use]
    pub const fn owner(&self) -> u64 {
        match self.attendance {
            Attendance::Absent => absent_id(self.visitor),
            Attendance::Present | Attendance::Remote => self.visitor,
        }
    }

    /// Returns whether the segment has an event that makes a visit.
    #[must_use]
    pub const fn is_attended(&self) -> bool {
        self.origin != NO_ORIGIN && matches!(self.attendance, Attendance::Present)
    }

    /// Returns whether the run has no segment in another hour.
    #[inline]
    pub const fn has_whole_run(&self) -> bool {
        self.run.0 == self.hour.0 + self.first as i64
            && self.run.1 == self.hour.0 + self.last as i64
    }

    /// Returns the offset of the event that can supply the visit's attributes.
    #[inline]
    pub const fn origin(&self) -> Option<u32> {
        match self.origin {
            NO_ORIGIN => None,
            origin => Some(origin),
        }
    }

    /// Returns the positions of the segment's events in the block's columns.
    #[inline]
    pub const fn positions(&self) -> Range<usize> {
        self.events.0 as usize..self.events.1 as usize
    }
}
