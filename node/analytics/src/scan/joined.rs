//! Many small hours as one block: visitors who come again stand side by side, and each value is looked at once.

use std::sync::{Arc, OnceLock};

use ringtail_proto::HourStart;

use crate::{
    rows::{
        columns::PackedColumn, event_columns::EventColumn, joined_values::JoinedValues,
        stored_values::Translation,
    },
    visit::part::Remap,
    zone::HOUR_MS,
};

use super::{
    block::{BlockValues, ColumnSet, VisitBlock, VisitPart},
    unlisted::UnlistedEvents,
};

/// Hours with more gain little: what they have in common is small beside what each has.
const BYTES_MAX: usize = 16 << 20;
/// About what an event takes.
const EVENT_BYTES: usize = 12;

impl VisitBlock {
    /// Puts hours together, each visitor in one place. None for what is better left apart: much, one hour alone, rows that are
    /// damaged or not by column, and hours around a change of the clock by half an hour.
    pub(super) fn join(hours: &[Arc<Self>]) -> Option<Self> {
        let (first, last) = (hours.first()?, hours.last()?);
        let bytes = hours
            .iter()
            .map(|hour| hour.visits() * size_of::<VisitPart>() + hour.events * EVENT_BYTES);
        let is_shifted = |hour: &Arc<Self>| (hour.hour.0 - first.hour.0) % HOUR_MS != 0;
        if hours.len() < 2 || bytes.sum::<usize>() > BYTES_MAX || hours.iter().any(is_shifted) {
            return None;
        }
        let mut joining = Joining::default();
        for hour in hours {
            hour.unpack(&ColumnSet::EVERYTHING).ok()?;
            let Some(BlockValues::OfRow(values)) = hour.values() else {
                return None;
            };
            let moved = joining.values.add(values);
            joining.add(hour, moved);
        }
        let reach = hours.iter().map(|hour| hour.reach);
        let reach = reach.reduce(|all, hour| (all.0.min(hour.0), all.1.max(hour.1)));
        Some(Self {
            hour: first.hour,
            last_hour: Some(last.hour),
            reach: reach.unwrap_or_default(),
            ..joining.finish(hours)
        })
    }
}

#[derive(Default)]
struct Joining {
    values: JoinedValues,
    /// By hour.
    moved: Vec<Translation>,
    /// Their events are positions among those of all hours behind each other.
    parts: Vec<JoinedPart>,
    events: u32,
}

struct JoinedPart {
    part: VisitPart,
    /// Of its visitor.
    first_hour: HourStart,
    unlisted: Option<Box<UnlistedEvents>>,
}

impl Joining {
    fn add(&mut self, hour: &VisitBlock, mut moved: Translation) {
        let before = self.events;
        for (number, part) in (0..).zip(hour.parts()) {
            let unlisted = hour.unlisted(number).map(|known| {
                let mut unlisted = known.clone();
                unlisted.views.remap(&mut moved);
                Box::new(unlisted)
            });
            let part = VisitPart {
                client: moved.client(part.client),
                place: moved.place(part.place),
                acquisition: moved.acquisition(part.acquisition),
                events: (before + part.events.0, before + part.events.1),
                ..*part
            };
            self.parts.push(JoinedPart {
                part,
                first_hour: part.hour,
                unlisted,
            });
        }
        self.events += hour.events as u32;
        self.moved.push(moved);
    }

    fn finish(mut self, hours: &[Arc<VisitBlock>]) -> VisitBlock {
        let order = |of: &JoinedPart| (of.part.visitor, of.part.chain.0, of.part.hour);
        self.parts.sort_unstable_by_key(order);
        // Visitors in the order of their first hours: the next visit is nearly always in the same bucket of time.
        for parts in self
            .parts
            .chunk_by_mut(|one, other| one.part.visitor == other.part.visitor)
        {
            let first_hour = parts
                .first()
                .map(|first| first.part.hour)
                .unwrap_or_default();
            parts
                .iter_mut()
                .for_each(|part| part.first_hour = first_hour);
        }
        self.parts.sort_by_cached_key(|part| part.first_hour);
        let columns = EventColumn::ALL.map(|column| OnceLock::from(self.column(column, hours)));
        let (mut parts, mut unlisted) = (Vec::with_capacity(self.parts.len()), Vec::new());
        let mut events = 0;
        for (number, joined) in (0..).zip(self.parts) {
            let from = events;
            events += joined.part.positions().len() as u32;
            parts.push(VisitPart {
                events: (from, events),
                ..joined.part
            });
            unlisted.extend(joined.unlisted.map(|unlisted| (number, *unlisted)));
        }
        VisitBlock {
            events: events as usize,
            values: OnceLock::from(BlockValues::OfRow(self.values.finish())),
            parts: OnceLock::from(parts),
            columns,
            unlisted: OnceLock::from(unlisted),
            ..VisitBlock::default()
        }
    }

    /// A column of all events, in the order of the parts.
    fn column(&self, column: EventColumn, hours: &[Arc<VisitBlock>]) -> PackedColumn {
        let mut all = Vec::with_capacity(self.events as usize);
        for (hour, moved) in hours.iter().zip(&self.moved) {
            let numbers = hour.column(column).into_iter();
            let numbers = numbers.flat_map(|numbers| numbers.numbers(0..hour.events));
            all.extend(numbers.map(|number| moved.number(column, number)));
        }
        let mut ordered = Vec::with_capacity(all.len());
        for joined in &self.parts {
            let numbers = all.get(joined.part.positions());
            ordered.extend_from_slice(numbers.unwrap_or_default());
        }
        PackedColumn::of(&ordered)
    }
}
