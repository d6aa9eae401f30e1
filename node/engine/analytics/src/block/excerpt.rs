//! Excerpts: blocks with the visits of several hours or a part of them, and with a dictionary of their own.

use std::{ops::Range, sync::OnceLock};

use hashbrown::HashSet;

use super::{
    unlisted::UnlistedEvents,
    values::BlockValues,
    visit_block::{BlockSegment, ColumnSet, VisitBlock},
};
use crate::{
    HOUR_MS, RowError,
    rows::{
        columns::PackedColumn,
        event_columns::EventColumn,
        joined_values::{JoinedValues, KeptDetails, ValueCopier},
    },
    visit::{details::Details, remap::Remap},
};

/// The part of the visits that an excerpt has. The order of the variants is that of the rows of a joined day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Excerpt {
    /// The runs that are longer than [`Self::SHORT_RUN_MS_MAX`], with all their events.
    LongRuns,
    /// The events with revenue or an order, and all segments of their runs. It also has the runs with unlisted events.
    Sales,
    /// All visits, without the titles, search terms, items and Web Vitals of their events.
    Visits,
}

impl Excerpt {
    /// The length of the longest run that [`Self::LongRuns`] omits.
    pub const SHORT_RUN_MS_MAX: i64 = 2 * HOUR_MS;

    pub(super) const ALL: [Self; 3] = [Self::LongRuns, Self::Sales, Self::Visits];
}

/// Builds an excerpt from consecutive hours.
pub struct ExcerptWriter {
    excerpt: Excerpt,
    values: JoinedValues,
    segments: Vec<(BlockSegment, Option<Box<UnlistedEvents>>)>,
    columns: [Vec<u32>; EventColumn::ALL.len()],
    events: u32,
    /// The time from the start of the first added hour to the end of the last.
    span: Option<Range<i64>>,
}

impl ExcerptWriter {
    /// Creates a writer without visits.
    #[must_use]
    pub fn new(excerpt: Excerpt) -> Self {
        Self {
            excerpt,
            values: JoinedValues::default(),
            segments: Vec::new(),
            columns: Default::default(),
            events: 0,
            span: None,
        }
    }

    /// Returns true for an hour that is stored by column, unless it follows a clock change of half an hour.
    #[must_use]
    pub fn accepts(&self, hour: &VisitBlock) -> bool {
        hour.stored.is_some()
            && self
                .span
                .as_ref()
                .is_none_or(|span| (hour.hour.0 - span.start) % HOUR_MS == 0)
    }

    /// Returns the size of the strings in the dictionary.
    pub(super) const fn text_bytes(&self) -> usize {
        self.values.texts.bytes()
    }

    /// Adds the next hour, which the writer must [accept](Self::accepts).
    ///
    /// # Errors
    /// Fails if the hour's row is corrupt.
    pub fn add(&mut self, hour: &VisitBlock) -> Result<(), RowError> {
        self.span.get_or_insert(hour.span()).end = hour.span().end;
        let is_long =
            |(first_ms, last_ms): (i64, i64)| last_ms - first_ms > Excerpt::SHORT_RUN_MS_MAX;
        if self.excerpt == Excerpt::LongRuns && !is_long(hour.run_span) {
            return Ok(());
        }
        hour.unpack(&ColumnSet::EVERYTHING)?;
        let sales =
            (self.excerpt == Excerpt::Sales).then(|| hour.details_bitmap(Details::is_of_sale));
        let is_kept = |position: usize| {
            sales.as_ref().is_none_or(|bits| {
                bits.get(position / 64)
                    .is_some_and(|word| word >> (position % 64) & 1 == 1)
            })
        };
        let Some(BlockValues::FromRow(from)) = hour.values() else {
            unreachable!("the hour is stored by column, and was unpacked");
        };
        let kept = if self.excerpt == Excerpt::Visits {
            KeptDetails::WithoutDescriptions
        } else {
            KeptDetails::All
        };
        let mut copier = ValueCopier::new(from, &mut self.values, kept);
        // The position of each kept event, and its time since the previous one.
        let mut events = Vec::new();
        for (number, segment) in (0..).zip(hour.segments()) {
            let unlisted = hour.unlisted(number);
            let is_selected = match self.excerpt {
                // The sale may be in another hour of the run.
                Excerpt::Sales => {
                    !segment.has_whole_run()
                        || unlisted.is_some()
                        || segment.positions().any(is_kept)
                }
                Excerpt::LongRuns => is_long(segment.run),
                Excerpt::Visits => true,
            };
            if !is_selected {
                continue;
            }
            let (first_event, mut previous_ms) = (self.events, segment.first);
            let times = segment.positions().zip(hour.times(segment));
            for (position, offset_ms) in times.filter(|(position, _)| is_kept(*position)) {
                events.push((position, offset_ms.wrapping_sub(previous_ms)));
                (self.events, previous_ms) = (self.events + 1, offset_ms);
            }
            let mut unlisted = unlisted.cloned().map(Box::new);
            if let Some(unlisted) = &mut unlisted {
                unlisted.views.remap(&mut copier);
            }
            let copy = BlockSegment {
                client: copier.client(segment.client),
                geo: copier.geo(segment.geo),
                acquisition: copier.acquisition(segment.acquisition),
                events: (first_event, self.events),
                ..*segment
            };
            self.segments.push((copy, unlisted));
        }
        if events.is_empty() {
            return Ok(());
        }
        for (column, numbers) in EventColumn::ALL.into_iter().zip(&mut self.columns) {
            let stored = hour
                .column(column)
                .map_or_else(Vec::new, PackedColumn::to_vec);
            numbers.extend(events.iter().map(|(position, step_ms)| match column {
                EventColumn::Time => *step_ms,
                _ => copier.number(column, stored.get(*position).copied().unwrap_or_default()),
            }));
        }
        Ok(())
    }

    fn remove_runs_without_events(&mut self, span: &Range<i64>) {
        let key = |segment: &BlockSegment| (segment.visitor, segment.run.0);
        let with_events = self
            .segments
            .iter()
            .filter(|(it, unlisted)| !it.positions().is_empty() || unlisted.is_some());
        let with_events: HashSet<_> = with_events.map(|(it, _)| key(it)).collect();
        // A run that continues in another excerpt may have its events there.
        self.segments.retain(|(it, _)| {
            with_events.contains(&key(it)) || it.run.0 < span.start || it.run.1 >= span.end
        });
    }

    /// Returns the excerpt, or `None` if it is empty.
    #[must_use]
    pub fn finish(mut self) -> Option<VisitBlock> {
        let span = self.span.take()?;
        if self.excerpt == Excerpt::Sales {
            self.remove_runs_without_events(&span);
        }
        let segments = Vec::from_iter(self.segments.iter().map(|(segment, _)| *segment));
        let unlisted = (0..)
            .zip(self.segments)
            .filter_map(|(number, (_, it))| Some((number, *it?)));
        let runs = segments.iter().map(|segment| segment.run);
        Some(VisitBlock {
            hour: segments.first()?.hour,
            last_hour: Some(segments.last()?.hour),
            run_span: runs.reduce(|all, run| (all.0.min(run.0), all.1.max(run.1)))?,
            events: self.events as usize,
            values: OnceLock::from(BlockValues::FromRow(self.values.finish())),
            segments: OnceLock::from(segments),
            columns: self
                .columns
                .map(|numbers| OnceLock::from(PackedColumn::from_numbers(&numbers))),
            unlisted: OnceLock::from(Vec::from_iter(unlisted)),
            ..VisitBlock::default()
        })
    }
}
