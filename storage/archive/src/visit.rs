//! The table `visits`: one row for each visit and hour, so that query engines need not find visits in events.

use std::sync::Arc;

use arrow_array::{
    ArrayRef, BooleanArray, RecordBatch,
    types::{Int64Type, UInt32Type, UInt64Type},
};
use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::{Generation, HourStart, LogIndex, SiteId, Text, VisitAttributes, VisitPart};

use crate::{
    error::ArchiveError,
    event::writer::{optional, required},
    intern::Interned,
    table::{TableKind, VISIT_TEXTS},
};

/// A visit's activity in one hour as of a log index, or a marker that the hour no longer has any visit.
///
/// Of the rows with the same site, generation and hour, those with the highest index are valid and all others are
/// superseded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VisitRow {
    /// The site.
    pub site: SiteId,
    /// The generation that the visit belongs to.
    pub generation: Generation,
    /// The hour.
    pub hour: HourStart,
    /// The group's last log index when the hour was exported. Later exports have higher indexes.
    pub index: LogIndex,
    /// `None` means that the hour has no visit as of this index.
    pub part: Option<VisitPart>,
}

/// Encodes the rows that are not superseded, sorted by site, hour, index and then the fields that identify a visit.
///
/// # Errors
/// Fails if the rows cannot be encoded.
pub fn visit_rows(mut rows: Vec<VisitRow>) -> Result<RecordBatch, ArchiveError> {
    rows.sort_by_key(|row| {
        let part = row.part.as_ref();
        let visit = part.map(|part| (part.visitor, part.first, part.last));
        (row.site, row.hour, row.index, row.generation, visit)
    });
    drop_superseded(&mut rows);
    let parts = || rows.iter().map(|row| row.part.as_ref());
    let starts = || parts().map(|part| part.and_then(|part| part.start));
    let mut columns: Vec<ArrayRef> = vec![
        required::<UInt64Type>(rows.iter().map(|row| row.site.0)),
        required::<Int64Type>(rows.iter().map(|row| row.hour.0)),
        required::<UInt64Type>(rows.iter().map(|row| row.index.0)),
        required::<UInt32Type>(rows.iter().map(|row| row.generation.0)),
        optional::<UInt64Type>(parts().map(|part| part.map(|part| part.visitor.0))),
        optional::<Int64Type>(parts().map(|part| part.map(|part| part.first.0))),
        optional::<Int64Type>(parts().map(|part| part.map(|part| part.last.0))),
        optional::<UInt32Type>(parts().map(|part| part.map(|part| part.events))),
        optional::<UInt32Type>(parts().map(|part| part.map(|part| part.pageviews))),
        optional::<UInt64Type>(parts().map(|part| part.map(|part| part.engaged_ms))),
    ];
    columns.extend(text_columns(&rows));
    let is_bounce: BooleanArray = starts()
        .map(|totals| totals.map(|totals| totals.is_bounce))
        .collect();
    let is_engaged: BooleanArray = starts()
        .map(|totals| totals.map(|totals| totals.is_engaged))
        .collect();
    columns.extend([
        optional::<UInt32Type>(starts().map(|totals| totals.map(|totals| totals.events))),
        optional::<UInt32Type>(starts().map(|totals| totals.map(|totals| totals.pageviews))),
        optional::<UInt64Type>(starts().map(|totals| totals.map(|totals| totals.duration_ms))),
        Arc::new(is_bounce) as ArrayRef,
        Arc::new(is_engaged),
    ]);
    RecordBatch::try_new(TableKind::Visits.schema(), columns).map_err(ArchiveError::encode)
}

/// Keeps only the rows with the highest index of each hour and generation. The rows must be sorted.
fn drop_superseded(rows: &mut Vec<VisitRow>) {
    let hour = |row: &VisitRow| (row.site, row.hour, row.generation);
    // Rows are sorted by index, so the last insert for each key is the highest.
    let newest: HashMap<_, _> = rows.iter().map(|row| (hour(row), row.index)).collect();
    rows.retain(|row| newest.get(&hour(row)) == Some(&row.index));
}

fn text_columns(rows: &[VisitRow]) -> Vec<ArrayRef> {
    let mut columns = [(); VISIT_TEXTS.len()].map(|()| Interned::<Bytes>::default());
    for row in rows {
        let texts = row.part.as_ref().map(|part| texts(&part.attributes));
        let texts = texts.unwrap_or([const { None }; VISIT_TEXTS.len()]);
        for (column, text) in columns.iter_mut().zip(texts) {
            column.push(text.map(Text::to_bytes).as_ref());
        }
    }
    let order: Vec<u32> = (0..rows.len() as u32).collect();
    columns
        .iter()
        .map(|column| Arc::new(column.text_column(&order)) as ArrayRef)
        .collect()
}

/// Returns a visit's texts in the order of [`VISIT_TEXTS`].
fn texts(visit: &VisitAttributes) -> [Option<&Text>; VISIT_TEXTS.len()] {
    let VisitAttributes {
        entry_page,
        exit_page,
        client,
        geo,
        acquisition,
    } = visit;
    [
        entry_page.as_ref(),
        exit_page.as_ref(),
        Some(&acquisition.referrer),
        Some(&acquisition.source),
        Some(&acquisition.channel),
        Some(&acquisition.utm_source),
        Some(&acquisition.utm_medium),
        Some(&acquisition.utm_campaign),
        Some(&acquisition.utm_content),
        Some(&acquisition.utm_term),
        Some(&geo.country),
        Some(&geo.region),
        Some(&geo.city),
        Some(&client.browser),
        Some(&client.browser_version),
        Some(&client.os),
        Some(&client.os_version),
        Some(&client.device),
        Some(&client.screen),
        Some(&client.language),
    ]
}
