//! The sections of a row with an excerpt of joined hours.
//!
//! The strings are numbered consecutively across three sections, so that a query decompresses only those that it can use.

use serde::{Deserialize, Serialize};

use crate::{block::Attendance, rows::event_columns::EventColumn};

/// The sections that precede the event columns.
#[derive(Clone, Copy)]
pub(super) enum Section {
    /// The [`Header`].
    Header,
    /// The visitor of each segment in eight little-endian bytes.
    Visitors,
    /// Two columns: the offset of each segment's first event, and the time from there to its last.
    Times,
    /// Four columns: the client, the location, the acquisition and the number of events.
    Attributes,
    /// Two columns: one plus the time from the first event to the origin or else 0, and the [flags](encode_flags).
    Origins,
    /// A list of [`PartialRun`].
    PartialRuns,
    /// The index and the unlisted events of the segments that have any.
    Unlisted,
    /// The event names, the hosts and the strings of the attributes, followed by the clients, locations and acquisitions.
    AttributeValues,
    /// The strings of the details, followed by the details.
    DetailValues,
    /// The paths of the pages.
    PageValues,
}

/// Returns the index of the section with an event column.
pub(super) const fn section_of(column: EventColumn) -> usize {
    Section::PageValues as usize + 1 + column as usize
}

/// The sections of the visits that the row of a description replaces. A last section has the number of its details.
pub(super) const DESCRIPTION_SECTIONS: [usize; 2] = [
    Section::DetailValues as usize,
    section_of(EventColumn::Details),
];

/// The facts that a scan needs before it decompresses a block.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    /// The start of each hour and its number of segments, in the order of the segments.
    pub(super) hours: Vec<(i64, u32)>,
    pub(super) events: u32,
    pub(super) details: u32,
    /// The times of the earliest and the latest event of the runs.
    pub(super) run_span: (i64, i64),
}

/// The index of a segment whose run has further segments, and the time that the run lasts before and after it.
pub(super) type PartialRun = (u32, i64, i64);

/// The id of a section's first string, the length of each string, and the concatenated strings.
pub(super) type StoredTexts<'a> = (u32, Vec<u32>, &'a [u8]);

/// Packs the attendance of a segment, and whether it knows each of its attributes.
pub(super) fn encode_flags(attendance: Attendance, knows: [bool; 3]) -> u32 {
    let flags = attendance as u32;
    knows
        .into_iter()
        .fold(flags, |flags, knows| flags << 1 | u32::from(!knows))
}

pub(super) const fn decode_flags(flags: u32) -> (Attendance, [bool; 3]) {
    let attendance = match flags >> 3 {
        0 => Attendance::Present,
        1 => Attendance::Remote,
        _ => Attendance::Absent,
    };
    (attendance, [flags & 4 == 0, flags & 2 == 0, flags & 1 == 0])
}
