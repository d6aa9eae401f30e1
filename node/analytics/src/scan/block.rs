//! The visits of an hour, or of several, with their events by column: a question looks at few columns, and only those are
//! unpacked.

use std::{
    borrow::Cow,
    ops::Range,
    sync::{Mutex, OnceLock, PoisonError},
};

use bytes::Bytes;
use ringtail_proto::HourStart;

use crate::{
    Dimension, NO_VALUE, RowError, ValueId, Values,
    cell::value_text,
    rows::{
        columns::PackedColumn,
        event_columns::{EventColumn, number_of},
        hour_columns::{Head, PartColumns, SHORT_DICTIONARY, Section, read_sums, value_of},
        packed_values::PackedValues,
        sections::Sections,
        stored_hour::{StoredHour, halves, is_by_column},
    },
    visit::{applied_event::EventKind, derive::PartTotals, details::Details, sums::PartSums},
    zone::HOUR_MS,
};

use super::{block_writer::BlockWriter, field::Attribute, unlisted::UnlistedEvents};

/// The visits of one hour, or of several that were joined.
#[derive(Debug, Default)]
pub struct VisitBlock {
    /// The first one.
    pub(super) hour: HourStart,
    /// None for a single hour.
    pub(super) last_hour: Option<HourStart>,
    /// The earliest and the latest event of the chains.
    pub(super) reach: (i64, i64),
    /// How many events there are.
    pub(super) events: usize,
    /// None for what is not by column in the store: then all is here.
    pub(super) stored: Option<(Sections, Head)>,
    /// Held by whoever unpacks: who comes second waits, instead of doing the same.
    pub(super) unpacking: Mutex<()>,
    pub(super) values: OnceLock<BlockValues>,
    /// Stands for it as long as no question looks at pages, hosts or names of events.
    pub(super) short_values: OnceLock<BlockValues>,
    pub(super) parts: OnceLock<Vec<VisitPart>>,
    pub(super) columns: [OnceLock<PackedColumn>; COLUMNS],
    /// Of few parts, in their order.
    pub(super) unlisted: OnceLock<Vec<(u32, UnlistedEvents)>>,
}

/// The dictionary of a block.
#[derive(Clone, Debug)]
pub(super) enum BlockValues {
    InMemory(Values),
    OfRow(PackedValues),
}

/// A chain's part of an hour. Times are from the hour's beginning on.
#[derive(Clone, Copy, Debug)]
pub(super) struct VisitPart {
    pub(super) hour: HourStart,
    /// Whom the chain counts for.
    pub(super) visitor: u64,
    /// The chain's first and last event.
    pub(super) chain: (i64, i64),
    pub(super) first: u32,
    pub(super) last: u32,
    /// When the event was that the visit may have its attributes from; [`NO_ORIGIN`] when there is none.
    pub(super) origin: u32,
    pub(super) client: ValueId,
    pub(super) place: ValueId,
    pub(super) acquisition: ValueId,
    /// Where its events begin and end.
    pub(super) events: (u32, u32),
}

pub(super) const NO_ORIGIN: u32 = u32::MAX;

/// Kinds as a block has them.
pub(super) const PAGEVIEW: u8 = number_of(EventKind::Pageview);
pub(super) const ENGAGEMENT: u8 = number_of(EventKind::Engagement);

/// What a question looks at beside the kinds of events.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ColumnSet {
    columns: [bool; COLUMNS],
    /// The dictionary, too.
    with_values: bool,
}

const COLUMNS: usize = EventColumn::ALL.len();

impl ColumnSet {
    /// All there is.
    pub(super) const EVERYTHING: Self = Self {
        columns: [true; COLUMNS],
        with_values: true,
    };

    /// Adds columns with the dictionary; values of visits need that alone.
    pub(super) fn add(&mut self, columns: &[EventColumn]) {
        self.with_values = true;
        columns.iter().for_each(|column| self.add_column(*column));
    }

    /// Adds when events were.
    pub(super) fn add_times(&mut self) {
        self.add_column(EventColumn::Time);
    }

    fn add_column(&mut self, column: EventColumn) {
        if let Some(is_wanted) = self.columns.get_mut(column as usize) {
            *is_wanted = true;
        }
    }

    /// True when a column is of positions of texts.
    fn has_texts(&self) -> bool {
        let of_texts = [EventColumn::Name, EventColumn::Page, EventColumn::Hostname];
        of_texts.into_iter().any(|column| self.has(column))
    }

    fn has(&self, column: EventColumn) -> bool {
        self.columns
            .get(column as usize)
            .is_some_and(|wanted| *wanted)
    }
}

impl VisitBlock {
    /// Takes a stored [`ringtail_proto::SiteRow::Rows`], to be unpacked when a question needs it.
    ///
    /// # Errors
    /// When the row is damaged or of a newer version.
    pub fn decode(row: &Bytes) -> Result<Self, RowError> {
        let (_, visits) = halves(row)?;
        if !is_by_column(row) {
            let hour = StoredHour::decode(row)?;
            let mut block = BlockWriter::default();
            for row in &hour.rows {
                let facts = row.facts.as_ref();
                let visitor = facts.map_or(row.part.first.visitor, |facts| facts.visitor);
                block.push(visitor, (row.chain_first_ms, row.chain_last_ms), &row.part);
            }
            return Ok(block.finish(hour.interner.values()));
        }
        let sections = Sections::read(&row.slice_ref(visits))?;
        let head = Head::read(&sections)?;
        Ok(Self {
            hour: HourStart(head.hour),
            reach: head.reach,
            events: head.events as usize,
            stored: Some((sections, head)),
            ..Self::default()
        })
    }

    /// Unpacks what a question looks at.
    ///
    /// # Errors
    /// When the row is damaged.
    pub(super) fn unpack(&self, wanted: &ColumnSet) -> Result<(), RowError> {
        let Some((sections, head)) = &self.stored else {
            return Ok(());
        };
        let _unpacking = self.unpacking.lock();
        let _unpacking = _unpacking.unwrap_or_else(PoisonError::into_inner);
        if self.parts.get().is_none() {
            let parts = read_parts(head, &PartColumns::read(sections, head)?);
            self.parts.get_or_init(|| parts);
        }
        let mut wanted = *wanted;
        let has_sums = sections.plain_len(Section::Sums as usize) > 0;
        if has_sums {
            wanted.add(&[EventColumn::Details, EventColumn::Engaged]);
        }
        if wanted.with_values && self.values.get().is_none() {
            let is_short = !wanted.has_texts() && sections.plain_len(SHORT_DICTIONARY) > 0;
            let (section, known) = match is_short {
                true => (SHORT_DICTIONARY, &self.short_values),
                false => (Section::Dictionary as usize, &self.values),
            };
            if known.get().is_none() {
                let values = PackedValues::read(&sections.unpack(section)?)?;
                known.get_or_init(|| BlockValues::OfRow(values));
            }
        }
        for (column, known) in EventColumn::ALL.into_iter().zip(&self.columns) {
            let is_wanted = column == EventColumn::Kind || wanted.has(column);
            if is_wanted && known.get().is_none() {
                let column = column.packed(sections, head)?;
                known.get_or_init(|| column);
            }
        }
        if has_sums && self.unlisted.get().is_none() {
            let sums = read_sums(sections, head)?;
            let sums = sums.iter();
            let sums = sums.map(|(number, sums, is_unlisted)| (*number, sums, *is_unlisted));
            let unlisted = self.unlisted_events(sums);
            self.unlisted.get_or_init(|| unlisted);
        }
        Ok(())
    }

    /// How many parts of visits there are.
    pub(super) fn visits(&self) -> usize {
        match &self.stored {
            Some((_, head)) => head.parts as usize,
            None => self.parts().len(),
        }
    }

    /// About how many bytes it takes in memory, once all of it is unpacked.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let parts = self.visits() * size_of::<VisitPart>();
        match &self.stored {
            Some((sections, _)) => {
                // Kinds, details, engaged times and depths may be little or nothing in the row, but a byte for each event here.
                parts + sections.memory_bytes() + 4 * self.events
            }
            None => {
                let columns = self.columns.iter().filter_map(OnceLock::get);
                let columns: usize = columns.map(PackedColumn::memory_bytes).sum();
                let values = match self.values() {
                    Some(BlockValues::OfRow(values)) => values.memory_bytes(),
                    // That of the site's state.
                    Some(BlockValues::InMemory(_)) | None => 0,
                };
                let unlisted = self.unlisted.get();
                let unlisted = unlisted.map_or(0, |unlisted| size_of_val(unlisted.as_slice()));
                parts + columns + values + unlisted
            }
        }
    }

    /// True for several hours together: all that a visitor did in them stands side by side.
    pub(super) const fn is_joined(&self) -> bool {
        self.last_hour.is_some()
    }

    /// The time from its first hour to the end of its last one.
    pub(super) fn span(&self) -> Range<i64> {
        self.hour.0..self.last_hour.unwrap_or(self.hour).0 + HOUR_MS
    }

    pub(super) fn values(&self) -> Option<&BlockValues> {
        self.values.get().or_else(|| self.short_values.get())
    }

    pub(super) fn parts(&self) -> &[VisitPart] {
        self.parts.get().map_or(&[], Vec::as_slice)
    }

    /// Those events of a part that are in its sums alone.
    pub(super) fn unlisted(&self, part: u32) -> Option<&UnlistedEvents> {
        let unlisted = self.unlisted.get()?;
        let found = unlisted.binary_search_by_key(&part, |(number, _)| *number);
        unlisted.get(found.ok()?).map(|(_, unlisted)| unlisted)
    }

    /// The positions of the parts that have such events.
    pub(super) fn parts_with_unlisted(&self) -> impl Iterator<Item = usize> {
        let unlisted = self.unlisted.get().into_iter().flatten();
        unlisted.map(|(number, _)| *number as usize)
    }

    pub(super) fn column(&self, column: EventColumn) -> Option<&PackedColumn> {
        self.columns.get(column as usize)?.get()
    }

    /// What an event has in a column of numbers; none when nobody wanted it.
    pub(super) fn number(&self, column: EventColumn, position: usize) -> Option<u32> {
        self.column(column)?.get(position)
    }

    /// What an event has in a column of values.
    pub(super) fn value(&self, column: EventColumn, position: usize) -> ValueId {
        self.number(column, position).map_or(NO_VALUE, value_of)
    }

    /// The values of all events of a part; none when nobody wanted the column.
    pub(super) fn part_values(
        &self,
        column: EventColumn,
        part: &VisitPart,
    ) -> impl Iterator<Item = ValueId> {
        let column = self.column(column).into_iter();
        column.flat_map(move |column| column.numbers(part.positions()).map(value_of))
    }

    /// Which events have a number in a column that is wanted: a bit for each, the first ones lowest. Each number is decided on
    /// once; those of values are as they rest.
    pub(super) fn marks(&self, column: EventColumn, is_wanted: impl Fn(u32) -> bool) -> Vec<u64> {
        match self.column(column) {
            Some(column) => column.marks(&is_wanted),
            None => vec![0; self.events.div_ceil(u64::BITS as usize)],
        }
    }

    /// The kind of an event, as [`number_of`] says it.
    pub(super) fn kind(&self, position: usize) -> u8 {
        let kind = self.number(EventColumn::Kind, position);
        kind.unwrap_or_default() as u8
    }

    /// The kinds of the events of a part.
    pub(super) fn kinds(&self, part: &VisitPart) -> &[u8] {
        let kinds = self.column(EventColumn::Kind);
        kinds.map_or(&[], |kinds| kinds.lowest(&part.positions()))
    }

    /// When the events of a part were, from the hour's beginning on; all then when nobody wanted to know.
    pub(super) fn times(&self, part: &VisitPart) -> impl Iterator<Item = u32> {
        let steps = self.column(EventColumn::Time);
        let mut time = part.first;
        part.positions().map(move |position| match steps {
            Some(steps) => {
                time = time.wrapping_add(steps.get(position).unwrap_or_default());
                time
            }
            None => 0,
        })
    }

    /// The sums over the listed events of a part, goals left out.
    pub(super) fn totals(&self, part: &VisitPart) -> PartTotals {
        let engaged = self.column(EventColumn::Engaged).into_iter();
        let engaged = engaged.flat_map(|engaged| engaged.numbers(part.positions()));
        PartTotals {
            engaged_ms: engaged.map(u64::from).sum(),
            ..self.counts(part)
        }
    }

    /// The same without engaged time.
    #[inline]
    pub(super) fn counts(&self, part: &VisitPart) -> PartTotals {
        let kinds = self.kinds(part);
        // One pass for all four kinds, with 16 bits each: a part lists 1,000 events at most.
        let counts = kinds.iter().map(|kind| 1_u64 << (kind % 4 * 16));
        let counts = counts.fold(0, u64::wrapping_add);
        let count = |kind: EventKind| u32::from((counts >> (number_of(kind) * 16)) as u16);
        PartTotals {
            events: kinds.len() as u32 - count(EventKind::Engagement),
            pageviews: count(EventKind::Pageview),
            interactions: count(EventKind::Custom {
                is_interactive: true,
            }),
            goals: 0,
            engaged_ms: 0,
        }
    }

    /// What the lists of some parts lack, from the sums over all events: of each the part's number, and whether all came before
    /// there were lists.
    pub(super) fn unlisted_events<'a>(
        &self,
        sums: impl Iterator<Item = (u32, &'a PartSums, bool)>,
    ) -> Vec<(u32, UnlistedEvents)> {
        let unlisted = sums.filter_map(|(number, sums, is_of_old)| {
            let part = self.parts().get(number as usize)?;
            let old_hour = is_of_old.then_some(self.hour);
            Some((number, UnlistedEvents::of(self, part, sums, old_hour)))
        });
        unlisted.collect()
    }
}

impl BlockValues {
    /// A text; empty when there is none.
    pub(super) fn text(&self, id: ValueId) -> &str {
        match self {
            Self::InMemory(values) => values.text(id).map_or("", |text| text),
            Self::OfRow(values) => values.text(id),
        }
    }

    pub(super) fn details(&self, id: ValueId) -> Option<&Details> {
        match self {
            Self::InMemory(values) => values.details(id),
            Self::OfRow(values) => values.details(id),
        }
    }

    /// What reports show of a value; empty for "none".
    pub(super) fn value(&self, dimension: Dimension, id: ValueId) -> Cow<'_, str> {
        match self {
            Self::InMemory(values) => value_text(dimension, id, values).to_string().into(),
            Self::OfRow(values) => values.value(dimension, id),
        }
    }
}

fn read_parts(head: &Head, columns: &PartColumns) -> Vec<VisitPart> {
    let mut parts = Vec::with_capacity(columns.visitor.len());
    let mut events = 0;
    for (number, visitor) in columns.visitor.iter().enumerate() {
        let number_of = |column: &[u32]| column.get(number).copied().unwrap_or_default();
        let time_of = |column: &[u64]| column.get(number).copied().unwrap_or_default() as i64;
        let first = number_of(&columns.first);
        let last = first.saturating_add(number_of(&columns.duration));
        let since_first = number_of(&columns.origin).checked_sub(1);
        let from = events;
        events += number_of(&columns.listed);
        parts.push(VisitPart {
            hour: HourStart(head.hour),
            visitor: *visitor,
            chain: (
                head.hour + i64::from(first) - time_of(&columns.before),
                head.hour + i64::from(last) + time_of(&columns.after),
            ),
            first,
            last,
            origin: since_first.map_or(NO_ORIGIN, |since_first| first + since_first),
            client: number_of(&columns.client),
            place: number_of(&columns.place),
            acquisition: number_of(&columns.acquisition),
            events: (from, events),
        });
    }
    for (number, visitor) in &columns.counts_for {
        if let Some(part) = parts.get_mut(*number as usize) {
            part.visitor = *visitor;
        }
    }
    parts
}

impl VisitPart {
    pub(super) const fn attribute(&self, attribute: Attribute) -> ValueId {
        match attribute {
            Attribute::Client => self.client,
            Attribute::Place => self.place,
            Attribute::Acquisition => self.acquisition,
        }
    }

    /// True when no other hour has a part of the chain.
    pub(super) const fn has_whole_chain(&self) -> bool {
        self.chain.0 == self.hour.0 + self.first as i64
            && self.chain.1 == self.hour.0 + self.last as i64
    }

    /// When the event was that the visit may have its attributes from.
    pub(super) const fn origin(&self) -> Option<u32> {
        match self.origin {
            NO_ORIGIN => None,
            origin => Some(origin),
        }
    }

    /// Those of its events in the columns of the block.
    pub(super) const fn positions(&self) -> Range<usize> {
        self.events.0 as usize..self.events.1 as usize
    }
}
