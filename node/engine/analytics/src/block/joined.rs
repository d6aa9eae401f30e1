//! Joins many small hours into one block, so that a returning visitor's segments are adjacent and each value is tested
//! once.

use std::sync::{Arc, OnceLock};

use ringtail_proto::HourStart;

use super::{
    unlisted::UnlistedEvents,
    visit_block::{BlockSegment, BlockValues, ColumnSet, VisitBlock},
};
use crate::{
    rows::{
        columns::PackedColumn, event_columns::EventColumn, joined_values::JoinedValues,
        stored_values::IdTranslation,
    },
    visit::remap::Remap,
    zone::HOUR_MS,
};

/// Larger hours gain little from joining, because their shared values are small compared with their own data.
const BYTES_MAX: usize = 16 << 20;
/// The approximate size of an event.
const EVENT_BYTES: usize = 12;

impl VisitBlock {
    /// Joins hours and groups their segments by visitor. Returns `None` for too much data, a single hour, corrupt or
    /// non-columnar rows, and hours around a half-hour clock change.
    pub fn join(hours: &[Arc<Self>]) -> Option<Self> {
        let (first, last) = (hours.first()?, hours.last()?);
        let bytes = hours.iter().map(|hour| {
            hour.segment_count() * size_of::<BlockSegment>() + hour.events * EVENT_BYTES
        });
        let is_shifted = |hour: &Arc<Self>| (hour.hour.0 - first.hour.0) % HOUR_MS != 0;
        if hours.len() < 2 || bytes.sum::<usize>() > BYTES_MAX || hours.iter().any(is_shifted) {
            return None;
        }
        let mut joiner = BlockJoiner::default();
        for hour in hours {
            hour.unpack(&ColumnSet::EVERYTHING).ok()?;
            let Some(BlockValues::FromRow(values)) = hour.values() else {
                return None;
            };
            let translation = joiner.values.add(values);
            joiner.add(hour, translation);
        }
        let run_span = hours.iter().map(|hour| hour.run_span);
        let run_span = run_span.reduce(|all, hour| (all.0.min(hour.0), all.1.max(hour.1)));
        Some(Self {
            hour: first.hour,
            last_hour: Some(last.hour),
            run_span: run_span.unwrap_or_default(),
            ..joiner.finish(hours)
        })
    }
}

#[derive(Default)]
struct BlockJoiner {
    values: JoinedValues,
    /// One per hour.
    translations: Vec<IdTranslation>,
    /// Their event positions refer to the concatenated events of all hours.
    segments: Vec<JoinedSegment>,
    events: u32,
}

struct JoinedSegment {
    segment: BlockSegment,
    /// The first hour of the segment's visitor.
    first_hour: HourStart,
    unlisted: Option<Box<UnlistedEvents>>,
}

impl BlockJoiner {
    fn add(&mut self, hour: &VisitBlock, mut translation: IdTranslation) {
        let before = self.events;
        for (number, segment) in (0..).zip(hour.segments()) {
            let unlisted = hour.unlisted(number).map(|known| {
                let mut unlisted = known.clone();
                unlisted.views.remap(&mut translation);
                Box::new(unlisted)
            });
            let segment = BlockSegment {
                client: translation.client(segment.client),
                geo: translation.geo(segment.geo),
                acquisition: translation.acquisition(segment.acquisition),
                events: (before + segment.events.0, before + segment.events.1),
                ..*segment
            };
            self.segments.push(JoinedSegment {
                segment,
                first_hour: segment.hour,
                unlisted,
            });
        }
        self.events += hour.events as u32;
        self.translations.push(translation);
    }

    fn finish(mut self, hours: &[Arc<VisitBlock>]) -> VisitBlock {
        let order = |of: &JoinedSegment| (of.segment.visitor, of.segment.run.0, of.segment.hour);
        self.segments.sort_unstable_by_key(order);
        // Order visitors by their first hour, so the next visit is nearly always in the same time bucket.
        for segments in self
            .segments
            .chunk_by_mut(|one, other| one.segment.visitor == other.segment.visitor)
        {
            let first_hour = segments
                .first()
                .map(|first| first.segment.hour)
                .unwrap_or_default();
            segments
                .iter_mut()
                .for_each(|segment| segment.first_hour = first_hour);
        }
        self.segments
            .sort_by_cached_key(|segment| segment.first_hour);
        let columns = EventColumn::ALL.map(|column| OnceLock::from(self.column(column, hours)));
        let (mut segments, mut unlisted) = (Vec::with_capacity(self.segments.len()), Vec::new());
        let mut events = 0;
        for (number, joined) in (0..).zip(self.segments) {
            let from = events;
            events += joined.segment.positions().len() as u32;
            segments.push(BlockSegment {
                events: (from, events),
                ..joined.segment
            });
            unlisted.extend(joined.unlisted.map(|unlisted| (number, *unlisted)));
        }
        VisitBlock {
            events: events as usize,
            values: OnceLock::from(BlockValues::FromRow(self.values.finish())),
            segments: OnceLock::from(segments),
            columns,
            unlisted: OnceLock::from(unlisted),
            ..VisitBlock::default()
        }
    }

    /// Builds a column of all events in segment order.
    fn column(&self, column: EventColumn, hours: &[Arc<VisitBlock>]) -> PackedColumn {
        let mut all = Vec::with_capacity(self.events as usize);
        for (hour, translation) in hours.iter().zip(&self.translations) {
            let numbers = hour.column(column).into_iter();
            let numbers = numbers.flat_map(|numbers| numbers.numbers(0..hour.events));
            all.extend(numbers.map(|number| translation.translate_number(column, number)));
        }
        let mut ordered = Vec::with_capacity(all.len());
        for joined in &self.segments {
            let numbers = all.get(joined.segment.positions());
            ordered.extend_from_slice(numbers.unwrap_or_default());
        }
        PackedColumn::from_numbers(&ordered)
    }
}
