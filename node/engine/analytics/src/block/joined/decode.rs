//! Reads an excerpt in the [layout](super::layout) of joined days, one section at a time.
//!
//! The directory has a checksum of each row, so the numbers in a row need no validation.

use std::sync::OnceLock;

use bytes::Bytes;
use ringtail_proto::{HourStart, Text};
use serde::de::DeserializeOwned;

use super::layout::{
    DESCRIPTION_SECTIONS, Header, PartialRun, Section, StoredTexts, decode_flags, section_of,
};
use crate::{
    RowError, ValueId,
    block::{BlockSegment, BlockValues, ColumnSet, Details, VisitBlock, visit_block::NO_ORIGIN},
    rows::{
        columns::{ColumnReader, PackedColumn, decode_id},
        dense_columns::expand,
        error::damaged,
        event_columns::EventColumn,
        packed_values::{DETAILS_BYTES, PackedValues},
        sections::Sections,
        texts::{ends_of, text_at},
    },
};

/// The compressed sections of a block.
#[derive(Clone, Debug)]
pub(in crate::block) struct JoinedRow {
    sections: Sections,
    header: Header,
    /// `None` if the block has only some of the row's segments.
    pub(in crate::block) checksum: Option<u64>,
}

/// The dictionary of joined hours. The details and the pages are decompressed together with their columns.
#[derive(Clone, Debug)]
pub struct JoinedDictionary {
    pub(in crate::block) attributes: PackedValues,
    details: OnceLock<(Texts, Vec<Details>)>,
    pages: OnceLock<Texts>,
}

/// The strings of one section.
#[derive(Clone, Debug)]
struct Texts {
    first_id: ValueId,
    text: Text,
    ends: Vec<u32>,
}

impl Texts {
    fn get(&self, id: ValueId) -> Option<&str> {
        let number = id
            .checked_sub(self.first_id)
            .filter(|it| (*it as usize) < self.ends.len())?;
        Some(text_at(&self.text, &self.ends, number))
    }
}

impl JoinedDictionary {
    pub(in crate::block) fn text(&self, id: ValueId) -> &str {
        let page = self.pages.get().and_then(|pages| pages.get(id));
        page.or_else(|| self.details.get()?.0.get(id))
            .unwrap_or_else(|| self.attributes.text(id))
    }

    #[inline]
    pub(in crate::block) fn details(&self, id: ValueId) -> Option<&Details> {
        self.details.get()?.1.get(id as usize)
    }
}

/// Wraps a row, which is decompressed when a query needs it.
/// The row of a description replaces the details of its events.
pub(super) fn decode(
    row: &Bytes,
    checksum: u64,
    description: Option<&Bytes>,
) -> Result<VisitBlock, RowError> {
    let mut sections = Sections::read(row)?;
    let mut header: Header = read(&sections, Section::Header)?;
    if let Some(description) = description.map(Sections::read).transpose()? {
        header.details = postcard::from_bytes(&description.unpack(DESCRIPTION_SECTIONS.len())?)
            .map_err(damaged)?;
        sections.replace(&DESCRIPTION_SECTIONS, description);
    }
    let (first, last) = header
        .hours
        .first()
        .zip(header.hours.last())
        .ok_or(RowError::Truncated)?;
    Ok(VisitBlock {
        hour: HourStart(first.0),
        last_hour: Some(HourStart(last.0)),
        run_span: header.run_span,
        events: header.events as usize,
        joined: Some(JoinedRow {
            sections,
            header,
            checksum: Some(checksum),
        }),
        ..VisitBlock::default()
    })
}

fn read<T: DeserializeOwned>(sections: &Sections, section: Section) -> Result<T, RowError> {
    postcard::from_bytes(&sections.unpack(section as usize)?).map_err(damaged)
}

/// Fills a cell unless it has a value.
fn fill<T>(cell: &OnceLock<T>, read: impl FnOnce() -> Result<T, RowError>) -> Result<(), RowError> {
    if cell.get().is_none() {
        _ = cell.set(read()?);
    }
    Ok(())
}

impl JoinedRow {
    pub(in crate::block) fn segment_count(&self) -> usize {
        self.header
            .hours
            .iter()
            .map(|(_, segments)| *segments as usize)
            .sum()
    }

    /// Returns the approximate memory of the decompressed block without its segments.
    pub(in crate::block) fn memory_bytes(&self) -> usize {
        // Kinds, empty columns and the lists of distinct values take more space here than in the row.
        self.sections.memory_bytes()
            + 3 * self.header.events as usize
            + self.header.details as usize * DETAILS_BYTES
    }

    /// Decompresses the sections that a query needs into the row's block.
    pub(in crate::block) fn unpack(
        &self,
        block: &VisitBlock,
        needed: &ColumnSet,
    ) -> Result<(), RowError> {
        fill(&block.unlisted, || read(&self.sections, Section::Unlisted))?;
        fill(&block.segments, || self.segments())?;
        if needed.with_values {
            fill(&block.values, || self.attribute_values())?;
        }
        if let Some(BlockValues::Joined(values)) = block.values() {
            if needed.has(EventColumn::Details) {
                fill(&values.details, || self.values(Section::DetailValues))?;
            }
            if needed.has(EventColumn::Page) {
                fill(&values.pages, || {
                    Ok(self.values::<()>(Section::PageValues)?.0)
                })?;
            }
        }
        for (column, cell) in EventColumn::ALL.into_iter().zip(&block.columns) {
            if column == EventColumn::Kind || needed.has(column) {
                fill(cell, || {
                    let bytes = expand(self.sections.unpack(section_of(column))?, block.events)?;
                    PackedColumn::read(&bytes, block.events)
                })?;
            }
        }
        Ok(())
    }

    /// Reads a section with strings and the tables that refer to them.
    fn values<T: DeserializeOwned>(&self, section: Section) -> Result<(Texts, T), RowError> {
        let bytes = self.sections.unpack(section as usize)?;
        let ((first_id, lens, text), tables): (StoredTexts<'_>, T) =
            postcard::from_bytes(&bytes).map_err(damaged)?;
        let (text, ends) = (Text::from_bytes(bytes.slice_ref(text)), ends_of(lens));
        Ok((
            Texts {
                first_id,
                text,
                ends,
            },
            tables,
        ))
    }

    fn attribute_values(&self) -> Result<BlockValues, RowError> {
        let (Texts { text, ends, .. }, (clients, geos, acquisitions)) =
            self.values(Section::AttributeValues)?;
        Ok(BlockValues::Joined(Box::new(JoinedDictionary {
            attributes: PackedValues {
                text,
                ends,
                clients,
                geos,
                acquisitions,
                ..PackedValues::default()
            },
            details: OnceLock::new(),
            pages: OnceLock::new(),
        })))
    }

    fn columns<const N: usize>(&self, section: Section) -> Result<[Vec<u32>; N], RowError> {
        let (bytes, mut columns) = (
            self.sections.unpack(section as usize)?,
            [const { Vec::new() }; N],
        );
        let mut reader = ColumnReader::new(&bytes, self.segment_count());
        for column in &mut columns {
            *column = reader.next()?;
        }
        Ok(columns)
    }

    fn segments(&self) -> Result<Vec<BlockSegment>, RowError> {
        let visitors = self.sections.unpack(Section::Visitors as usize)?;
        let [firsts, durations] = self.columns(Section::Times)?;
        let [clients, geos, acquisitions, listed] = self.columns(Section::Attributes)?;
        let [origins, flags] = self.columns(Section::Origins)?;
        let (mut segments, mut events) = (Vec::with_capacity(firsts.len()), 0);
        for &(hour_ms, count) in &self.header.hours {
            let numbers = segments.len()..segments.len() + count as usize;
            let visitors = visitors
                .as_chunks()
                .0
                .get(numbers.clone())
                .ok_or(RowError::Truncated)?;
            segments.extend(numbers.zip(visitors).map(|(number, visitor)| {
                let at = |column: &[u32]| column.get(number).copied().unwrap_or_default();
                let (first, last) = (at(&firsts), at(&firsts) + at(&durations));
                let (attendance, knows) = decode_flags(at(&flags));
                events += at(&listed);
                BlockSegment {
                    hour: HourStart(hour_ms),
                    visitor: u64::from_le_bytes(*visitor),
                    run: (hour_ms + i64::from(first), hour_ms + i64::from(last)),
                    first,
                    last,
                    origin: at(&origins)
                        .checked_sub(1)
                        .map_or(NO_ORIGIN, |since_first| first + since_first),
                    client: decode_id(at(&clients)),
                    geo: decode_id(at(&geos)),
                    acquisition: decode_id(at(&acquisitions)),
                    events: (events - at(&listed), events),
                    attendance,
                    knows,
                }
            }));
        }
        for (number, before_ms, after_ms) in
            read::<Vec<PartialRun>>(&self.sections, Section::PartialRuns)?
        {
            let run = &mut segments
                .get_mut(number as usize)
                .ok_or(RowError::Truncated)?
                .run;
            *run = (run.0 - before_ms, run.1 + after_ms);
        }
        Ok(segments)
    }
}

impl VisitBlock {
    /// Returns a joined block with only the segments of its [selection](Self::select), given the position of each one's first event.
    #[must_use]
    pub fn narrowed(&self, selection: &Self, first_events: &[u32]) -> Option<Self> {
        let segments = selection
            .segments()
            .iter()
            .zip(first_events)
            .map(|(it, &first)| BlockSegment {
                events: (first, first + it.positions().len() as u32),
                ..*it
            });
        Some(Self {
            joined: Some(JoinedRow {
                checksum: None,
                ..self.joined.clone()?
            }),
            hour: self.hour,
            last_hour: self.last_hour,
            run_span: self.run_span,
            events: self.events,
            segments: Vec::from_iter(segments).into(),
            unlisted: selection.unlisted.clone(),
            ..Self::default()
        })
    }

    /// Returns a block with some segments of a decompressed joined block, given their indexes in order. It has only the kinds of
    /// their events, and the dictionary of their attributes.
    #[must_use]
    pub fn select(&self, numbers: &[u32]) -> Option<Self> {
        let BlockValues::Joined(values) = self.values()? else {
            return None;
        };
        let (mut segments, mut kinds, mut unlisted) =
            (Vec::with_capacity(numbers.len()), Vec::new(), Vec::new());
        for (new, &number) in (0..).zip(numbers) {
            let (segment, first) = (self.segments().get(number as usize)?, kinds.len() as u32);
            kinds.extend(self.kinds(segment).iter().map(|kind| u32::from(*kind)));
            segments.push(BlockSegment {
                events: (first, kinds.len() as u32),
                ..*segment
            });
            unlisted.extend(self.unlisted(number).map(|it| (new, it.clone())));
        }
        // The strings are copied, because they can share their memory with the whole row.
        let attributes = PackedValues {
            text: values.attributes.text.as_str().into(),
            ..values.attributes.clone()
        };
        let block = Self {
            hour: self.hour,
            last_hour: self.last_hour,
            run_span: self.run_span,
            events: kinds.len(),
            values: BlockValues::FromRow(attributes).into(),
            segments: segments.into(),
            unlisted: unlisted.into(),
            ..Self::default()
        };
        block
            .columns
            .get(EventColumn::Kind as usize)?
            .get_or_init(|| PackedColumn::from_numbers(&kinds));
        Some(block)
    }
}
