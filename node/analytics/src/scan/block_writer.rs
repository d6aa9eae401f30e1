//! A block of visits that do not rest by column: those in memory, and those of the first version of rows.

use std::sync::OnceLock;

use crate::{
    NO_VALUE, Values,
    rows::{columns::PackedColumn, event_columns::EventsWriter, hour_columns::between},
    visit::{part::Part, sums::PartSums},
};

use super::block::{BlockValues, NO_ORIGIN, VisitBlock, VisitPart};

/// Takes the parts of one hour. They lie all over memory: each is looked at once.
#[derive(Default)]
pub(super) struct BlockWriter<'a> {
    parts: Vec<VisitPart>,
    events: EventsWriter,
    reach: Option<(i64, i64)>,
    /// Of parts that do not list all their events: the number, the sums, and whether they are from before there were lists.
    sums: Vec<(u32, &'a PartSums, bool)>,
}

impl<'a> BlockWriter<'a> {
    /// With room for so many parts of one event.
    pub(super) fn with_capacity(parts: usize) -> Self {
        Self {
            parts: Vec::with_capacity(parts),
            events: EventsWriter::with_capacity(parts),
            ..Self::default()
        }
    }

    /// Adds a part, with whom its chain counts for and that chain's first and last event.
    pub(super) fn push(&mut self, visitor: u64, chain: (i64, i64), part: &'a Part) {
        let reach = self.reach.unwrap_or(chain);
        self.reach = Some((reach.0.min(chain.0), reach.1.max(chain.1)));
        if let Some(sums) = &part.sums {
            let number = self.parts.len() as u32;
            self.sums.push((number, sums, part.list.is_unlisted()));
        }
        let from = self.parts.last().map_or(0, |last| last.events.1);
        let since = |time_ms: i64| between(part.hour.0, time_ms) as u32;
        let origin = part.origin;
        self.parts.push(VisitPart {
            hour: part.hour,
            visitor,
            chain,
            first: since(part.first.time_ms),
            last: since(part.last_ms),
            origin: origin.map_or(NO_ORIGIN, |origin| since(origin.time_ms)),
            client: origin.map_or(NO_VALUE, |origin| origin.client),
            place: origin.map_or(NO_VALUE, |origin| origin.place),
            acquisition: origin.map_or(NO_VALUE, |origin| origin.acquisition()),
            events: (from, from + part.list.len() as u32),
        });
        self.events.push(part);
    }

    /// With the dictionary of the parts.
    pub(super) fn finish(self, values: &Values) -> VisitBlock {
        let last = self.parts.last();
        let events = last.map_or(0, |last| last.positions().end);
        let columns = self.events.finish().map(|column| {
            let column = PackedColumn::read(&column.into(), events);
            OnceLock::from(column.expect("it was written for so many events"))
        });
        let mut block = VisitBlock {
            hour: last.map(|last| last.hour).unwrap_or_default(),
            reach: self.reach.unwrap_or((i64::MAX, i64::MIN)),
            events,
            values: OnceLock::from(BlockValues::InMemory(values.clone())),
            parts: OnceLock::from(self.parts),
            columns,
            ..VisitBlock::default()
        };
        block.unlisted = OnceLock::from(block.unlisted_events(self.sums.into_iter()));
        block
    }
}
