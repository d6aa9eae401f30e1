//! The events of an hour by column, each a section of its own.

use bytes::Bytes;

use super::{
    columns::{ColumnReader, ColumnWriter, PackedColumn},
    dense_columns::{by_four, expand, sparse},
    hour_columns::{Head, PartColumns, Section, between, stored},
    sections::Sections,
    stored_hour::RowError,
};
use crate::visit::{applied_event::EventKind, event_list::ListedEvent, part::Part};

/// An hour that lists so many events has [dense columns](super::dense_columns).
pub(super) const BUSY_EVENTS_MIN: usize = 2_048;

/// One number for each event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventColumn {
    /// From the hour's beginning on; at rest from the event before.
    Time,
    /// See [`kind_of`].
    Kind,
    Name,
    Page,
    Hostname,
    Details,
    Engaged,
    Scroll,
}

/// The events of parts, one part after the other.
#[derive(Default)]
pub(crate) struct EventsWriter([Vec<u32>; EventColumn::ALL.len()]);

impl EventsWriter {
    pub(crate) fn with_capacity(events: usize) -> Self {
        Self(EventColumn::ALL.map(|_| Vec::with_capacity(events)))
    }

    pub(crate) fn push(&mut self, part: &Part) {
        let [time, kind, name, page, hostname, details, engaged, scroll] = &mut self.0;
        let mut last = between(part.hour.0, part.first.time_ms) as u32;
        for event in part.list.events() {
            time.push(event.offset_ms.wrapping_sub(last));
            last = event.offset_ms;
            kind.push(number_of(event.kind).into());
            name.push(stored(event.name) as u32);
            page.push(stored(event.page) as u32);
            hostname.push(stored(event.hostname) as u32);
            details.push(stored(event.details) as u32);
            engaged.push(event.engaged_ms);
            scroll.push(event.scroll_plus_one.into());
        }
    }

    /// The sections as a row has them.
    pub(crate) fn finish_stored(self) -> [Vec<u8>; EventColumn::ALL.len()] {
        let [_, kinds, _, _, _, details, ..] = &self.0;
        if kinds.len() < BUSY_EVENTS_MIN {
            return self.finish();
        }
        let dense = (by_four(kinds), sparse(details));
        let mut sections = self.finish();
        let [_, kinds, _, _, _, details, ..] = &mut sections;
        *kinds = dense.0;
        if let Some(sparse) = dense.1 {
            *details = sparse;
        }
        sections
    }

    /// The sections of all events, in the order of [`EventColumn::ALL`].
    pub(crate) fn finish(self) -> [Vec<u8>; EventColumn::ALL.len()] {
        self.0.map(|numbers| {
            let mut column = ColumnWriter::default();
            column.push(numbers.iter().map(|number| u64::from(*number)));
            column.0
        })
    }
}

/// When events were, from the beginning of their hour.
fn read_times(sections: &Sections, head: &Head, parts: &PartColumns) -> Result<Vec<u32>, RowError> {
    let mut times = EventColumn::Time.read(sections, head)?;
    let mut rest = times.as_mut_slice();
    for (first, listed) in parts.first.iter().zip(&parts.listed) {
        let (events, later) = rest
            .split_at_mut_checked(*listed as usize)
            .ok_or(RowError::Truncated)?;
        rest = later;
        let mut last = *first;
        for time in events {
            last = last.wrapping_add(*time);
            *time = last;
        }
    }
    Ok(times)
}

impl EventColumn {
    pub(crate) const ALL: [Self; 8] = [
        Self::Time,
        Self::Kind,
        Self::Name,
        Self::Page,
        Self::Hostname,
        Self::Details,
        Self::Engaged,
        Self::Scroll,
    ];

    pub(super) const fn is_of_values(self) -> bool {
        matches!(
            self,
            Self::Name | Self::Page | Self::Hostname | Self::Details
        )
    }

    fn unpack(self, sections: &Sections, head: &Head) -> Result<Bytes, RowError> {
        let bytes = sections.unpack(Section::Rare as usize + 1 + self as usize)?;
        expand(bytes, head.events as usize)
    }

    /// The column as it rests: of values [`stored`] numbers, of times those since the event before.
    pub(crate) fn packed(self, sections: &Sections, head: &Head) -> Result<PackedColumn, RowError> {
        let column = PackedColumn::read(&self.unpack(sections, head)?, head.events as usize)?;
        if self.is_of_values() {
            head.check_value(column.largest())?;
        }
        Ok(column)
    }

    /// The numbers of all events; times are still from the event before.
    fn read(self, sections: &Sections, head: &Head) -> Result<Vec<u32>, RowError> {
        let bytes = self.unpack(sections, head)?;
        let numbers = ColumnReader::new(&bytes, head.events as usize).next()?;
        match self.is_of_values() {
            true => head.values(numbers),
            false => Ok(numbers),
        }
    }
}

/// What stands for a kind in [`EventColumn::Kind`].
pub(crate) const fn number_of(kind: EventKind) -> u8 {
    match kind {
        EventKind::Pageview => 0,
        EventKind::Engagement => 1,
        EventKind::Custom { is_interactive } => 2 + is_interactive as u8,
    }
}

/// What a number of [`EventColumn::Kind`] stands for.
pub(crate) const fn kind_of(number: u32) -> EventKind {
    match number {
        0 => EventKind::Pageview,
        1 => EventKind::Engagement,
        number => EventKind::Custom {
            is_interactive: number == 3,
        },
    }
}

/// All events, in the order of their parts.
pub(super) fn read_events(
    sections: &Sections,
    head: &Head,
    parts: &PartColumns,
) -> Result<Vec<ListedEvent>, RowError> {
    let times = read_times(sections, head, parts)?;
    let mut columns = Vec::new();
    for column in EventColumn::ALL.into_iter().skip(1) {
        columns.push(column.read(sections, head)?.into_iter());
    }
    let events = times.into_iter().map(|offset_ms| {
        let mut numbers = columns.iter_mut().map(Iterator::next);
        let mut next = || numbers.next().flatten().unwrap_or_default();
        ListedEvent {
            offset_ms,
            kind: kind_of(next()),
            name: next(),
            page: next(),
            hostname: next(),
            details: next(),
            engaged_ms: next(),
            scroll_plus_one: next() as u8,
        }
    });
    Ok(events.collect())
}
