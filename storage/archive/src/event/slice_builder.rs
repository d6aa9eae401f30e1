//! Reconstruction of a batch's slice from rows.

use std::hash::Hash;

use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::stored::{
    Acquisition, Client, EventBatch, Place, Property, Revenue, SiteEvents, StoredEvent,
};

use super::{
    columns::value_at,
    rows::{EventRows, SharedTexts, or_zero},
};

/// An invalid table index, which reproduces an invalid index in the original event.
const INVALID_INDEX: u32 = u32::MAX;

/// Collects the events of one slice at a time. Each attribute group is stored once per slice.
#[derive(Default)]
pub(crate) struct SliceBuilder {
    batch: EventBatch,
    events: Vec<StoredEvent>,
    lines: Vec<u64>,
    indexes: TableIndexes,
}

/// The indexes of values in the batch's tables, keyed by record batch number and dictionary keys so that no text is
/// compared.
#[derive(Default)]
struct TableIndexes {
    texts: HashMap<(usize, TextColumn, u32), u32>,
    properties: HashMap<Bytes, u32>,
    clients: HashMap<(usize, [u32; Client::LEN]), u32>,
    places: HashMap<(usize, [u32; Place::LEN]), u32>,
    acquisitions: HashMap<(usize, [u32; Acquisition::LEN]), u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum TextColumn {
    Name,
    Page,
    Hostname,
    User,
    Extras,
}

impl SliceBuilder {
    /// Adds the event of a row. Returns `None` if the row is invalid.
    pub(crate) fn push(&mut self, rows: &EventRows, number: usize, row: usize) -> Option<()> {
        let id = u128::from_be_bytes(rows.ids.value(row).try_into().ok()?);
        self.lines.extend(value_at(&rows.import_lines, row));
        let event = StoredEvent {
            id_high: (id >> 64) as u64,
            id_low: id as u64,
            visitor: rows.visitors.value(row),
            visitor_previous: or_zero(&rows.visitors_previous, row),
            time_ms: or_zero(&rows.client_times, row),
            name: self.text(TextColumn::Name, &rows.names, number, row),
            page: self.text(TextColumn::Page, &rows.pages, number, row),
            hostname: self.text(TextColumn::Hostname, &rows.hostnames, number, row),
            client: group_index(
                &mut self.indexes.clients,
                &mut self.batch.clients,
                &rows.clients,
                (number, row),
                Client::from_fields,
            ),
            place: group_index(
                &mut self.indexes.places,
                &mut self.batch.places,
                &rows.places,
                (number, row),
                Place::from_fields,
            ),
            acquisition: group_index(
                &mut self.indexes.acquisitions,
                &mut self.batch.acquisitions,
                &rows.acquisitions,
                (number, row),
                Acquisition::from_fields,
            ),
            flags: rows.flags.value(row),
            scroll_depth_plus_one: value_at(&rows.scroll_depths, row)
                .map_or(0, |depth| depth.saturating_add(1)),
            engaged_ms: rows.engaged_ms.value(row),
            properties: self.properties(rows, row),
            revenue: value_at(&rows.revenues, row).map(|amount_micros| Revenue {
                amount_micros,
                currency: rows.currencies.text(row),
            }),
            // `INVALID_INDEX` plus one wraps to 0, which means no user id.
            user_id_plus_one: self
                .text(TextColumn::User, &rows.user_ids, number, row)
                .wrapping_add(1),
            dropped: rows.stored_drop(row)?,
            extras_plus_one: rows.extras.as_ref().map_or(0, |extras| {
                self.text(TextColumn::Extras, extras, number, row)
                    .wrapping_add(1)
            }),
        };
        self.events.push(event);
        Some(())
    }

    /// Returns the batch with its single slice and resets the builder. The lines of an import mark are restored from
    /// the events.
    pub(crate) fn finish(&mut self, site: u64, without_events: Option<SiteEvents>) -> EventBatch {
        let mut import = without_events.and_then(|slice| slice.import);
        // A mark that still has lines did not match its events when it was archived.
        if let Some(mark) = &mut import
            && mark.lines.is_empty()
        {
            let first = mark.first_line;
            let lines = self.lines.iter();
            mark.lines = lines.map(|line| line.wrapping_sub(first) as u32).collect();
        }
        self.lines.clear();
        self.indexes.clear();
        let mut batch = std::mem::take(&mut self.batch);
        batch.sites.push(SiteEvents {
            site,
            events: std::mem::take(&mut self.events),
            import,
        });
        batch
    }

    fn text(&mut self, column: TextColumn, texts: &SharedTexts, number: usize, row: usize) -> u32 {
        let Some(text) = texts.get(row) else {
            return INVALID_INDEX;
        };
        let key = (number, column, texts.key(row));
        index_or_insert(&mut self.indexes.texts, key, &mut self.batch.texts, || {
            text.clone()
        })
    }

    fn properties(&mut self, rows: &EventRows, row: usize) -> Vec<Property> {
        let (indexes, texts) = (&mut self.indexes.properties, &mut self.batch.texts);
        let mut position = |text: Bytes| index_or_insert(indexes, text.clone(), texts, || text);
        rows.properties(row)
            .map(|(key, value)| Property {
                key: position(key),
                value: value.map_or(INVALID_INDEX, &mut position),
            })
            .collect()
    }
}

/// Returns the index of a row's attribute group in a table, adding the group if it is new.
fn group_index<T, const N: usize>(
    indexes: &mut HashMap<(usize, [u32; N]), u32>,
    table: &mut Vec<T>,
    columns: &[SharedTexts; N],
    (number, row): (usize, usize),
    from_fields: fn([Bytes; N]) -> T,
) -> u32 {
    let keys = columns.each_ref().map(|column| column.key(row));
    if keys.contains(&INVALID_INDEX) {
        return INVALID_INDEX;
    }
    index_or_insert(indexes, (number, keys), table, || {
        from_fields(columns.each_ref().map(|column| column.text(row)))
    })
}

impl TableIndexes {
    /// Clears the maps but keeps their capacity.
    fn clear(&mut self) {
        self.texts.clear();
        self.properties.clear();
        self.clients.clear();
        self.places.clear();
        self.acquisitions.clear();
    }
}

/// Returns the index of a value in a table, adding the value if it is new.
fn index_or_insert<K: Eq + Hash, T>(
    indexes: &mut HashMap<K, u32>,
    key: K,
    table: &mut Vec<T>,
    value: impl FnOnce() -> T,
) -> u32 {
    *indexes.entry(key).or_insert_with(|| {
        table.push(value());
        table.len() as u32 - 1
    })
}
