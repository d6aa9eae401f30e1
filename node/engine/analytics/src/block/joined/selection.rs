//! Joined blocks that have only the visits with certain attributes. The other segments are never decoded.

use std::sync::PoisonError;

use super::{
    decode::read,
    layout::Section,
    segments::{CHUNK_LEN, JoinedSegmentColumns},
};
use crate::{
    RowError, ValueId,
    block::{
        Attribute, BlockSegment, BlockValues, EventColumn, IdSet, PackedColumn, PackedValues,
        UnlistedEvents, VisitBlock, decode_id,
    },
    rows::columns::encode_id,
};

/// The clients, the locations or the acquisitions of a block that can match a filter.
struct AttributeMatches {
    attribute: Attribute,
    /// The result for each stored number.
    matches: Vec<bool>,
}

impl AttributeMatches {
    fn has(&self, number: u32) -> bool {
        self.matches.get(number as usize) == Some(&true)
    }

    fn has_value_of(&self, segment: &BlockSegment) -> bool {
        self.has(encode_id(self.attribute.of(segment)) as u32)
    }
}

/// Returns for each of `len` segments whether all its attributes match.
fn matching_segments(
    columns: &JoinedSegmentColumns<'_>,
    tests: &[AttributeMatches],
    len: usize,
) -> Vec<bool> {
    let mut all = vec![true; len];
    for test in tests {
        let column = columns.column_of(test.attribute);
        for (start, chunk) in (0..).step_by(CHUNK_LEN).zip(all.chunks_mut(CHUNK_LEN)) {
            for (is_match, number) in chunk.iter_mut().zip(&column.chunk::<CHUNK_LEN>(start)) {
                *is_match &= test.has(*number);
            }
        }
    }
    all
}

impl VisitBlock {
    /// Returns a copy of a joined block in which nothing is decompressed yet.
    #[must_use]
    pub fn packed_copy(&self) -> Option<Self> {
        Some(Self {
            joined: Some(self.joined.clone()?),
            hour: self.hour,
            last_hour: self.last_hour,
            run_span: self.run_span,
            events: self.events,
            ..Self::default()
        })
    }

    /// Decodes only the segments of the visits that can match some conditions, unless over `segments_max` match. It changes the block for
    /// all its users, so the block must be a [private copy](Self::packed_copy). It has no effect once the segments are decoded.
    ///
    /// `is_match` receives the index of an attribute in `attributes` and the id of a value, and can read the block's dictionary.
    /// Returns true if this call has selected segments.
    ///
    /// # Errors
    /// Fails if the row is corrupt.
    pub fn unpack_selected(
        &self,
        attributes: &[Attribute],
        mut is_match: impl FnMut(usize, ValueId) -> bool,
        segments_max: usize,
    ) -> Result<bool, RowError> {
        let _unpacking = self
            .unpacking
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let Some(row) = self
            .joined
            .as_ref()
            .filter(|_| self.segments.get().is_none())
        else {
            return Ok(false);
        };
        _ = self.values.set(row.attribute_values()?);
        let columns = JoinedSegmentColumns::read(row)?;
        let tests = Vec::from_iter(attributes.iter().enumerate().map(|(index, &attribute)| {
            let numbers = 0..=columns.column_of(attribute).largest();
            AttributeMatches {
                attribute,
                matches: numbers.map(|it| is_match(index, decode_id(it))).collect(),
            }
        }));
        let mut is_decoded = matching_segments(&columns, &tests, row.segment_count());
        let matches = is_decoded.iter().filter(|it| **it).count();
        if matches > segments_max {
            _ = self
                .segments
                .set(columns.decode(|_| true, row.segment_count())?);
            return Ok(false);
        }
        for (number, ..) in &columns.partial_runs {
            *is_decoded
                .get_mut(*number as usize)
                .ok_or(RowError::Truncated)? = true;
        }
        let decoded = columns.decode(
            |it| is_decoded.get(it) == Some(&true),
            matches + columns.partial_runs.len(),
        )?;
        let numbers = (0..)
            .zip(&is_decoded)
            .filter_map(|(number, it)| it.then_some(number));
        let can_match = self.partial_run_predicate(&decoded, &tests);
        let (numbers, segments): (Vec<u32>, Vec<BlockSegment>) = numbers
            .zip(&decoded)
            .filter(|(_, it)| it.has_whole_run() || can_match(it))
            .unzip();
        let unlisted: Vec<(u32, UnlistedEvents)> = read(&row.sections, Section::Unlisted)?;
        let unlisted = unlisted
            .into_iter()
            .filter_map(|(number, it)| Some((numbers.binary_search(&number).ok()? as u32, it)));
        _ = self.unlisted.set(unlisted.collect());
        _ = self.segments.set(segments);
        Ok(true)
    }

    /// Returns a function that tells whether a run of several segments can match. Such a run takes each attribute from any of
    /// its segments, which can be in another block.
    fn partial_run_predicate(
        &self,
        segments: &[BlockSegment],
        tests: &[AttributeMatches],
    ) -> impl Fn(&BlockSegment) -> bool {
        let visitors = Vec::from_iter(tests.iter().map(|test| {
            let matching = segments
                .iter()
                .filter(|it| !it.has_whole_run() && test.has_value_of(it));
            IdSet::from_iter(matching.map(|it| it.visitor))
        }));
        let span = self.span();
        move |it| {
            it.run.0 < span.start
                || it.run.1 >= span.end
                || visitors.iter().all(|of_test| of_test.contains(&it.visitor))
        }
    }

    /// Returns a copy of a decompressed joined block with only its segments, the kinds of their events, and the dictionary of their attributes.
    #[must_use]
    pub fn without_event_values(&self) -> Option<Self> {
        let BlockValues::Joined(values) = self.values()? else {
            return None;
        };
        let mut kinds = Vec::new();
        let segments = Vec::from_iter(self.segments().iter().map(|segment| {
            let first = kinds.len() as u32;
            kinds.extend(self.kinds(segment).iter().map(|kind| u32::from(*kind)));
            BlockSegment {
                events: (first, kinds.len() as u32),
                ..*segment
            }
        }));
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
            unlisted: self.unlisted.clone(),
            ..Self::default()
        };
        block
            .columns
            .get(EventColumn::Kind as usize)?
            .get_or_init(|| PackedColumn::from_numbers(&kinds));
        Some(block)
    }

    /// Returns a joined block with only the segments of a selection [without event values](Self::without_event_values), given the position of
    /// each one's first event.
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
            segments: Vec::from_iter(segments).into(),
            unlisted: selection.unlisted.clone(),
            ..self.packed_copy()?
        })
    }
}
