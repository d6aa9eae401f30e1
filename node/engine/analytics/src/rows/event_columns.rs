//! The columnar encoding of an hour's events, with one section per column.

use bytes::Bytes;

use super::{
    columns::{ColumnReader, ColumnWriter, PackedColumn, elapsed_ms, encode_id},
    dense_columns::{encode_sparse, encode_two_bit, expand},
    error::RowError,
    hour_layout::{HourHeader, HourSection, SegmentColumns},
    sections::Sections,
};
use crate::visit::{event_kind::EventKind, event_list::ListedEvent, segment::VisitSegment};

/// An hour that lists at least this many events uses [dense columns](super::dense_columns).
pub(super) const BUSY_EVENTS_MIN: usize = 2_048;

/// A column with one number per event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventColumn {
    /// The offset from the start of the hour, stored as the difference from the previous event.
    Time,
    /// The [`kind_code`].
    Kind,
    /// The id of the event's name.
    Name,
    /// The id of the page's path.
    Page,
    /// The id of the page's host.
    Hostname,
    /// The id of the event's [`Details`](crate::block::Details).
    Details,
    /// The engaged time in milliseconds.
    Engaged,
    /// The scroll depth in percent plus one, or 0 if there is none.
    Scroll,
}

/// Writes the events of consecutive visit segments.
#[derive(Default)]
pub(crate) struct EventsWriter([Vec<u32>; EventColumn::ALL.len()]);

impl EventsWriter {
    pub(crate) fn with_capacity(events: usize) -> Self {
        Self(EventColumn::ALL.map(|_| Vec::with_capacity(events)))
    }

    pub(crate) fn push(&mut self, segment: &VisitSegment) {
        let [time, kind, name, page, hostname, details, engaged, scroll] = &mut self.0;
        let mut last = elapsed_ms(segment.hour.0, segment.first.time_ms) as u32;
        for event in segment.list.events() {
            time.push(event.offset_ms.wrapping_sub(last));
            last = event.offset_ms;
            kind.push(kind_code(event.kind).into());
            name.push(encode_id(event.name) as u32);
            page.push(encode_id(event.page) as u32);
            hostname.push(encode_id(event.hostname) as u32);
            details.push(encode_id(event.details) as u32);
            engaged.push(event.engaged_ms);
            scroll.push(event.scroll_plus_one.into());
        }
    }

    /// Returns the sections in their stored form, with dense columns for busy hours.
    pub(crate) fn finish_stored(self) -> [Vec<u8>; EventColumn::ALL.len()] {
        let [_, kinds, _, _, _, details, ..] = &self.0;
        if kinds.len() < BUSY_EVENTS_MIN {
            return self.finish();
        }
        let dense = (encode_two_bit(kinds), encode_sparse(details));
        let mut sections = self.finish();
        let [_, kinds, _, _, _, details, ..] = &mut sections;
        *kinds = dense.0;
        if let Some(sparse) = dense.1 {
            *details = sparse;
        }
        sections
    }

    /// Returns the plain sections, in the order of [`EventColumn::ALL`].
    pub(crate) fn finish(self) -> [Vec<u8>; EventColumn::ALL.len()] {
        self.0.map(|numbers| {
            let mut column = ColumnWriter::default();
            column.push(numbers.iter().map(|number| u64::from(*number)));
            column.0
        })
    }
}

/// Reads the event times as offsets from the start of the hour.
fn read_times(
    sections: &Sections,
    header: &HourHeader,
    segments: &SegmentColumns,
) -> Result<Vec<u32>, RowError> {
    let mut times = EventColumn::Time.read(sections, header)?;
    let mut rest = times.as_mut_slice();
    for (first, listed) in segments.first.iter().zip(&segments.listed) {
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

    pub(super) const fn holds_value_ids(self) -> bool {
        matches!(
            self,
            Self::Name | Self::Page | Self::Hostname | Self::Details
        )
    }

    pub(super) const fn section(self) -> usize {
        HourSection::RareFields as usize + 1 + self as usize
    }

    fn unpack(self, sections: &Sections, header: &HourHeader) -> Result<Bytes, RowError> {
        let bytes = sections.unpack(self.section())?;
        expand(bytes, header.events as usize)
    }

    /// Returns the column in its stored form: value ids are [`encode_id`] numbers, and times are differences from the
    /// previous event.
    pub(crate) fn packed(
        self,
        sections: &Sections,
        header: &HourHeader,
    ) -> Result<PackedColumn, RowError> {
        let column = PackedColumn::read(&self.unpack(sections, header)?, header.events as usize)?;
        if self.holds_value_ids() {
            header.check_value(column.largest())?;
        }
        Ok(column)
    }

    /// Reads the numbers of all events. Times remain differences from the previous event.
    fn read(self, sections: &Sections, header: &HourHeader) -> Result<Vec<u32>, RowError> {
        let bytes = self.unpack(sections, header)?;
        let numbers = ColumnReader::new(&bytes, header.events as usize).next()?;
        if self.holds_value_ids() {
            header.values(numbers)
        } else {
            Ok(numbers)
        }
    }
}

/// Returns the code of a kind in [`EventColumn::Kind`].
#[inline]
pub const fn kind_code(kind: EventKind) -> u8 {
    match kind {
        EventKind::Pageview => 0,
        EventKind::Engagement => 1,
        EventKind::Custom { is_interactive } => 2 + is_interactive as u8,
    }
}

/// Returns the kind for a code in [`EventColumn::Kind`].
pub(crate) const fn kind_of(number: u32) -> EventKind {
    match number {
        0 => EventKind::Pageview,
        1 => EventKind::Engagement,
        number => EventKind::Custom {
            is_interactive: number == 3,
        },
    }
}

/// Reads all events, in the order of their segments.
pub(super) fn read_events(
    sections: &Sections,
    header: &HourHeader,
    segments: &SegmentColumns,
) -> Result<Vec<ListedEvent>, RowError> {
    let times = read_times(sections, header, segments)?;
    let mut columns = Vec::new();
    for column in EventColumn::ALL.into_iter().skip(1) {
        columns.push(column.read(sections, header)?.into_iter());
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
