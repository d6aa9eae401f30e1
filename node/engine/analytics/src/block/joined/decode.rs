//! Reads an excerpt in the [layout](super::layout) of joined days, one section at a time.
//!
//! The directory has a checksum of each row, so the numbers in a row need no validation.

use std::sync::OnceLock;

use bytes::Bytes;
use ringtail_proto::{HourStart, Text};
use serde::de::DeserializeOwned;

use super::{
    layout::{DESCRIPTION_SECTIONS, Header, Section, StoredTexts, section_of},
    segments::JoinedSegmentColumns,
};
use crate::{
    RowError, ValueId,
    block::{BlockValues, ColumnSet, Details, VisitBlock},
    rows::{
        columns::PackedColumn,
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
    pub(super) sections: Sections,
    pub(super) header: Header,
    pub(in crate::block) checksum: u64,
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
            checksum,
        }),
        ..VisitBlock::default()
    })
}

pub(super) fn read<T: DeserializeOwned>(
    sections: &Sections,
    section: Section,
) -> Result<T, RowError> {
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
        fill(&block.segments, || {
            JoinedSegmentColumns::read(self)?.decode(|_| true, self.segment_count())
        })?;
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

    pub(super) fn attribute_values(&self) -> Result<BlockValues, RowError> {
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
}
