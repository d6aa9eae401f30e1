//! Builds the rows of consecutive hours of a joined day.

use std::ops::{ControlFlow, Range};

use ringtail_proto::{HourStart, RowReadError, RowReader, RowWrite, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    directory::JoinedHours,
    encode::{encode, encode_description},
};
use crate::{
    Zone,
    block::{
        BlockValues, Description, EventColumn, Excerpt, ExcerptWriter, VisitBlock, VisitorList,
    },
    cell::Span,
    rows::joined_values::{JoinedValues, KeptDetails, ValueCopier},
};

/// The decompressed size of hours at which a block ends, however few events it has.
const HOURS_BYTES_MAX: usize = 48 << 20;
/// The size of strings at which a block ends. A query holds three blocks at a time.
const TEXT_BYTES_MAX: usize = 2 << 20;

/// Builds the blocks of consecutive hours.
pub(super) struct JoinedHoursWriter {
    writers: [ExcerptWriter; Excerpt::ALL.len()],
    /// The dictionary and the column of each description, if the supplements are written.
    descriptions: Option<[(JoinedValues, Vec<u32>); Description::ALL.len()]>,
    /// The hours in the writers.
    range: Option<Range<i64>>,
    /// The time from which joining continues. It is after an hour that cannot be joined.
    pub(super) end_ms: i64,
    /// The number of events that were read.
    pub(super) events: usize,
}

/// Joins the hours of a range, until one cannot be joined or the block is full. Without `block_events`, the block has no size limit.
pub(super) fn join(
    rows: &dyn RowReader,
    zone: &Zone,
    range: Range<i64>,
    block_events: Option<usize>,
    with_supplements: bool,
) -> Result<JoinedHoursWriter, RowReadError> {
    let mut joined = JoinedHoursWriter {
        writers: Excerpt::ALL.map(ExcerptWriter::new),
        descriptions: with_supplements.then(Default::default),
        range: None,
        end_ms: range.end,
        events: 0,
    };
    let ([first, last], mut hours_bytes) = (
        [range.start, range.end - 1].map(|ms| SiteRow::Rows(HourStart(ms))),
        0,
    );
    rows.range(first, last, &mut |row, bytes| {
        let SiteRow::Rows(start) = row else {
            return ControlFlow::Continue(());
        };
        let end_ms = zone.hour_end(start).0;
        let hour = VisitBlock::decode(&bytes)
            .ok()
            .inspect(|hour| joined.events += hour.events);
        // Damage and folded values must affect only the reports that read their hour. Readers take the range of a block
        // from its segments, so empty hours are left out too.
        let hour = hour.filter(|hour| {
            (hour.hour, hour.span().end) == (start, end_ms)
                && hour.segment_count() > 0
                && joined.writers.iter().all(|it| it.accepts(hour))
                && matches!(hour.has_folded_values(), Ok(false))
        });
        if let Some(hour) = hour {
            joined.add(&hour);
            joined.range.get_or_insert(start.0..end_ms).end = end_ms;
            hours_bytes += hour.memory_bytes();
            let is_small = hours_bytes < HOURS_BYTES_MAX
                && joined
                    .writers
                    .iter()
                    .all(|it| it.text_bytes() < TEXT_BYTES_MAX);
            if block_events.is_none_or(|max| is_small && joined.events < max) {
                return ControlFlow::Continue(());
            }
        }
        joined.end_ms = end_ms;
        ControlFlow::Break(())
    })?;
    Ok(joined)
}

impl JoinedHoursWriter {
    /// Adds a decompressed hour.
    fn add(&mut self, hour: &VisitBlock) {
        for writer in &mut self.writers {
            writer.add(hour).expect("the hour is decompressed");
        }
        let (Some(BlockValues::FromRow(from)), Some(details)) =
            (hour.values(), hour.column(EventColumn::Details))
        else {
            unreachable!("the hour is stored by column, and was unpacked");
        };
        let details = details.to_vec();
        for ((values, column), description) in
            self.descriptions.iter_mut().flatten().zip(Description::ALL)
        {
            let mut copier = ValueCopier::new(from, values, KeptDetails::Only(description));
            column.extend(
                details
                    .iter()
                    .map(|number| copier.number(EventColumn::Details, *number)),
            );
        }
    }

    /// Adds the writes of the rows, and returns their entry for the directory.
    pub(super) fn finish(self, day: Span, writes: &mut Vec<RowWrite>) -> Option<JoinedHours> {
        let [long_runs, sales, visits] = self.writers.map(ExcerptWriter::finish);
        let (visits, mut supplements) = (visits?, Vec::new());
        let (visits_row, texts) = encode(&visits);
        let excerpts = [
            long_runs.map(|it| encode(&it).0),
            sales.map(|it| encode(&it).0),
            Some(visits_row),
        ];
        if let Some(descriptions) = self.descriptions {
            supplements.push(
                VisitorList::of(&visits)
                    .expect("an excerpt is decompressed")
                    .encode(),
            );
            supplements.extend(
                descriptions
                    .map(|(values, column)| encode_description(&values.finish(), &column, texts)),
            );
        }
        let part = JoinedHours {
            day: day.start,
            range: self.range?,
            checksums: excerpts
                .each_ref()
                .map(|value| value.as_deref().map(xxh3_64)),
            supplements: supplements.iter().map(|value| xxh3_64(value)).collect(),
        };
        let values = excerpts.into_iter().flatten().chain(supplements);
        writes.extend(
            part.rows()
                .flatten()
                .zip(values)
                .map(|((row, _), value)| RowWrite {
                    row,
                    value: Some(value),
                }),
        );
        Some(part)
    }
}
