//! The columnar encoding of an hour's visits, sorted by visitor. A query decompresses only the columns that it needs.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    columns::{ColumnReader, ColumnWriter, elapsed_ms, encode_id},
    error::{RowError, damaged},
    event_columns::{EventColumn, EventsWriter, read_events},
    framing::pack_plain,
    hour_layout::{HourHeader, HourSection, SegmentColumns, unpack_or_default},
    packed_values::DictionaryBytes,
    sections::Sections,
    stored_row::StoredRow,
};
use crate::{
    NO_VALUE, ValueId,
    visit::{
        derive::VisitFacts,
        event_list::EventList,
        origin::{Origin, Provenance},
        segment::{FirstEvent, VisitSegment},
        sums::SegmentSums,
    },
};

/// The index of the section after the event columns, which holds [`DictionaryBytes::short`].
pub(crate) const SHORT_DICTIONARY: usize =
    HourSection::RareFields as usize + 1 + EventColumn::ALL.len();

/// The index of the last section, which exists only if an origin has a [`Provenance`] other than the default.
const PROVENANCES: usize = SHORT_DICTIONARY + 1;

/// The index of a segment, the provenance of its origin, and the result of [`Origin::knows`].
type SegmentProvenance = (u32, Provenance, [bool; 3]);

/// A segment whose event list was truncated: its index, the time offset at which the list ends, and the sums over all
/// of its events.
type TruncatedSegment = (u32, u32, Option<SegmentSums>);

/// Fields that few segments have, keyed by segment index.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RareFields {
    /// Visitor id lists that the columns cannot represent, such as those with more than two ids.
    ids: Vec<(u32, SmallVec<[u64; 2]>)>,
    /// The segment's own acquisition and the one inherited from an earlier visit.
    inherited: Vec<(u32, ValueId, ValueId)>,
    facts: Vec<(u32, VisitFacts)>,
}

/// Encodes rows as sections. The rows must be sorted by visitor and their value ids must refer to `dictionary`.
pub(crate) fn write_rows(rows: &[StoredRow], dictionary: DictionaryBytes) -> Vec<Vec<u8>> {
    let segments = || rows.iter().map(|row| &row.segment);
    let header = HourHeader {
        hour: segments().next().map_or(0, |segment| segment.hour.0),
        segments: rows.len() as u32,
        events: segments().map(|segment| segment.list.len() as u32).sum(),
        run_span: (
            rows.iter().map(|row| row.run_first_ms).min().unwrap_or(0),
            rows.iter().map(|row| row.run_last_ms).max().unwrap_or(0),
        ),
        values_end: dictionary.end,
    };
    let mut sections = vec![Vec::new(); HourSection::RareFields as usize + 1];
    let mut set = |section: HourSection, bytes: Vec<u8>| {
        if let Some(slot) = sections.get_mut(section as usize) {
            *slot = bytes;
        }
    };
    set(HourSection::HourHeader, pack_plain(&header));
    set(HourSection::Dictionary, dictionary.whole);
    set(HourSection::Segments, segment_columns(rows));
    set(HourSection::Merging, merging_columns(rows));
    set(HourSection::Sums, pack_unless_default(&sums(rows)));
    set(HourSection::RareFields, pack_unless_default(&rare(rows)));
    let mut events = EventsWriter::default();
    segments().for_each(|segment| events.push(segment));
    sections.extend(events.finish_stored());
    sections.extend(Some(dictionary.short).filter(|short| !short.is_empty()));
    let provenances = (0..).zip(segments()).filter_map(|(number, segment)| {
        let origin = segment
            .origin
            .filter(|it| it.provenance != Provenance::default())?;
        Some((number, origin.provenance, origin.knows()))
    });
    let provenances: Vec<SegmentProvenance> = provenances.collect();
    if !provenances.is_empty() {
        sections.resize(PROVENANCES, Vec::new());
        sections.push(pack_plain(&provenances));
    }
    sections
}

/// Decodes the rows from their sections.
pub(crate) fn read_rows(sections: &Sections) -> Result<Vec<StoredRow>, RowError> {
    let header = HourHeader::read(sections)?;
    let segments = SegmentColumns::read(sections, &header)?;
    let bytes = sections.unpack(HourSection::Merging as usize)?;
    let mut merging = ColumnReader::new(&bytes, segments.visitor.len());
    let first_ids: Vec<u64> = merging.next()?;
    let other_ids: Vec<u64> = merging.next()?;
    let origin_ids: Vec<u64> = merging.next()?;
    let mut events = read_events(sections, &header, &segments)?.into_iter();
    let mut rows = Vec::with_capacity(segments.visitor.len());
    let numbers = (0..segments.visitor.len()).map(|number| {
        let number_of = |column: &[u32]| column.get(number).copied().unwrap_or_default();
        let id_of = |column: &[u64]| column.get(number).copied().unwrap_or_default();
        let visitor = id_of(&segments.visitor);
        let first = FirstEvent {
            time_ms: header.hour + i64::from(number_of(&segments.first)),
            id: id_of(&first_ids),
            visitor,
        };
        let last_ms = first.time_ms + i64::from(number_of(&segments.duration));
        let origin = number_of(&segments.origin).checked_sub(1);
        let mut ids = SmallVec::from_slice(&[visitor]);
        match id_of(&other_ids) {
            0 => {}
            other if other < visitor => ids.insert(0, other),
            other => ids.push(other),
        }
        let listed = number_of(&segments.listed) as usize;
        StoredRow {
            ids,
            run_first_ms: first.time_ms - id_of(&segments.before) as i64,
            run_last_ms: last_ms + id_of(&segments.after) as i64,
            segment: VisitSegment {
                hour: HourStart(header.hour),
                first,
                last_ms,
                origin: origin.map(|since_first| Origin {
                    time_ms: first.time_ms + i64::from(since_first),
                    id: first.id ^ id_of(&origin_ids),
                    client: number_of(&segments.client),
                    geo: number_of(&segments.geo),
                    acquisition: number_of(&segments.acquisition),
                    inherited: None,
                    provenance: Provenance::default(),
                }),
                list: EventList::from_sorted(events.by_ref().take(listed).collect()),
                sums: None,
            },
            facts: None,
        }
    });
    rows.extend(numbers);
    add_rare(sections, &mut rows)?;
    Ok(rows)
}

fn segment_columns(rows: &[StoredRow]) -> Vec<u8> {
    let segments = || rows.iter().map(|row| &row.segment);
    let visitors = || segments().map(|segment| segment.first.visitor);
    let before = std::iter::once(0).chain(visitors());
    let origins = || segments().map(|segment| segment.origin);
    let values = |of: fn(&Origin) -> ValueId| {
        origins().map(move |origin| encode_id(origin.as_ref().map_or(NO_VALUE, of)))
    };
    let mut columns = ColumnWriter::default();
    let steps = visitors().zip(before);
    columns.push(steps.map(|(visitor, before)| visitor.wrapping_sub(before)));
    columns.push(segments().map(|segment| elapsed_ms(segment.hour.0, segment.first.time_ms)));
    columns.push(segments().map(|segment| elapsed_ms(segment.first.time_ms, segment.last_ms)));
    columns.push(
        rows.iter()
            .map(|row| elapsed_ms(row.run_first_ms, row.segment.first.time_ms)),
    );
    columns.push(
        rows.iter()
            .map(|row| elapsed_ms(row.segment.last_ms, row.run_last_ms)),
    );
    columns.push(segments().map(|segment| {
        let since_first = |origin: Origin| 1 + elapsed_ms(segment.first.time_ms, origin.time_ms);
        segment.origin.map_or(0, since_first)
    }));
    columns.push(values(|origin| origin.client));
    columns.push(values(|origin| origin.geo));
    columns.push(values(Origin::acquisition));
    columns.push(segments().map(|segment| segment.list.len() as u64));
    let attributed_visitors = (0_u32..).zip(rows).filter_map(|(number, row)| {
        let visitor = row.facts.as_ref()?.visitor;
        (visitor != row.segment.first.visitor).then_some((number, visitor))
    });
    let attributed_visitors: Vec<(u32, u64)> = attributed_visitors.collect();
    columns.0.extend(pack_unless_default(&attributed_visitors));
    columns.0
}

fn merging_columns(rows: &[StoredRow]) -> Vec<u8> {
    let segments = || rows.iter().map(|row| &row.segment);
    let mut columns = ColumnWriter::default();
    columns.push(segments().map(|segment| segment.first.id));
    columns.push(rows.iter().map(|row| {
        let others = row
            .ids
            .iter()
            .filter(|id| **id != row.segment.first.visitor);
        others.copied().next().unwrap_or_default()
    }));
    columns.push(segments().map(|segment| {
        segment
            .origin
            .map_or(0, |origin| origin.id ^ segment.first.id)
    }));
    columns.0
}

fn sums(rows: &[StoredRow]) -> Vec<TruncatedSegment> {
    let segments = (0_u32..)
        .zip(rows)
        .map(|(number, row)| (number, &row.segment));
    let truncated =
        segments.filter(|(_, segment)| segment.sums.is_some() || !segment.list.is_complete());
    let truncated = truncated.map(|(number, segment)| {
        let sums = segment.sums.as_deref().cloned();
        (number, segment.list.until_ms(), sums)
    });
    truncated.collect()
}

fn rare(rows: &[StoredRow]) -> RareFields {
    let mut rare = RareFields::default();
    for (number, row) in (0_u32..).zip(rows) {
        let is_usual = match row.ids.as_slice() {
            [only] => *only == row.segment.first.visitor,
            [one, other] => {
                [one, other].contains(&&row.segment.first.visitor) && *one != 0 && one < other
            }
            _ => false,
        };
        if !is_usual {
            rare.ids.push((number, row.ids.clone()));
        }
        if let Some((origin, inherited)) =
            row.segment.origin.and_then(|it| Some((it, it.inherited?)))
        {
            rare.inherited.push((number, origin.acquisition, inherited));
        }
        if let Some(facts) = &row.facts {
            rare.facts.push((number, facts.clone()));
        }
    }
    rare
}

fn add_rare(sections: &Sections, rows: &mut [StoredRow]) -> Result<(), RowError> {
    let rare: RareFields = unpack_or_default(&sections.unpack(HourSection::RareFields as usize)?)?;
    for (number, ids) in rare.ids {
        row(rows, number)?.ids = ids;
    }
    for (number, acquisition, inherited) in rare.inherited {
        if let Some(origin) = &mut row(rows, number)?.segment.origin {
            (origin.acquisition, origin.inherited) = (acquisition, Some(inherited));
        }
    }
    for (number, provenance, _) in read_provenances(sections)? {
        if let Some(origin) = &mut row(rows, number)?.segment.origin {
            origin.provenance = provenance;
        }
    }
    for (number, facts) in rare.facts {
        row(rows, number)?.facts = Some(facts);
    }
    let sums: Vec<TruncatedSegment> =
        unpack_or_default(&sections.unpack(HourSection::Sums as usize)?)?;
    for (number, until_ms, sums) in sums {
        let segment = &mut row(rows, number)?.segment;
        segment.list.restore_limit(until_ms);
        segment.sums = sums.map(Box::new);
    }
    Ok(())
}

pub(crate) fn read_provenances(sections: &Sections) -> Result<Vec<SegmentProvenance>, RowError> {
    unpack_or_default(&sections.unpack(PROVENANCES)?)
}

/// Reads the sums of the segments that do not list all of their events. Each entry has the segment's index, its sums,
/// and whether it predates event lists.
pub(crate) fn read_sums(
    sections: &Sections,
    header: &HourHeader,
) -> Result<Vec<(u32, SegmentSums, bool)>, RowError> {
    let sums: Vec<TruncatedSegment> =
        unpack_or_default(&sections.unpack(HourSection::Sums as usize)?)?;
    let mut found = Vec::new();
    for (number, until_ms, sums) in sums {
        let Some(sums) = sums else {
            continue;
        };
        for view in [sums.views.entry, sums.views.exit].into_iter().flatten() {
            header.check_value(encode_id(view.page) as u32)?;
        }
        found.push((number, sums, until_ms == 0));
    }
    Ok(found)
}

fn row(rows: &mut [StoredRow], number: u32) -> Result<&mut StoredRow, RowError> {
    let row = rows.get_mut(number as usize);
    row.ok_or_else(|| damaged("a visit index is out of range"))
}

/// Serializes a value, or returns no bytes if it is the default.
fn pack_unless_default<T: Serialize + Default + PartialEq>(value: &T) -> Vec<u8> {
    if *value == T::default() {
        Vec::new()
    } else {
        pack_plain(value)
    }
}
