//! Scans that read only the identifiers of events, which are a small part of an object.

use std::sync::Arc;

use arrow_array::{RecordBatch, cast::AsArray as _, types::Int64Type};
use futures::TryStreamExt as _;
use ringtail_proto::{
    EventFlags, EventId, LogIndex, SiteId, UnixMillis, VisitorId, stored::ArchiveObject,
};
use ringtail_runtime::boxed;

use crate::{
    Archive, ArchiveError, ArchiveSelection, RowView, TableKind,
    archive::path_of,
    event::columns::{DictionaryColumn, primitive, u32s, u64s, value_at},
};

const COLUMNS: [&str; 8] = [
    "site",
    "time_ms",
    "log_index",
    "visitor",
    "visitor_previous",
    "user_id",
    "flags",
    "event_id",
];

/// The fields that decide whether an event belongs to a person, and how it is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventIdentity<'a> {
    /// The event's site, time, position and identifiers.
    pub row: RowView<'a>,
    /// The event's id.
    pub id: EventId,
    /// The event's flags.
    pub flags: EventFlags,
}

/// A function that is called for each event of a scan.
pub type IdentityVisitor<'a> = dyn FnMut(EventIdentity<'_>) + Send + 'a;

impl Archive {
    /// Calls `visit` for each selected event of an object of the table `events`.
    ///
    /// # Errors
    /// Fails if the object is missing or damaged, or the store stays unavailable.
    #[boxed]
    pub async fn scan_identities(
        self: Arc<Self>,
        object: &ArchiveObject,
        selection: &ArchiveSelection,
        visit: &mut IdentityVisitor<'_>,
    ) -> Result<(), ArchiveError> {
        let columns = COLUMNS.to_vec();
        let groups = self.scan(
            TableKind::Events,
            object.clone(),
            selection.clone(),
            columns,
        );
        for mut group in groups.await? {
            while let Some(rows) = group.try_next().await? {
                visit_identities(path_of(object)?, &rows, selection, visit)?;
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }
}

/// Calls `visit` for each selected row of the table `events`. `source` names the rows in errors.
///
/// # Errors
/// Fails if a column is missing.
pub fn visit_identities(
    source: &str,
    rows: &RecordBatch,
    selection: &ArchiveSelection,
    visit: &mut IdentityVisitor<'_>,
) -> Result<(), ArchiveError> {
    let missing = || ArchiveError::damaged(source, "columns are missing");
    let numbers = |name| u64s(rows, name).ok_or_else(missing);
    let (sites, indexes) = (numbers("site")?, numbers("log_index")?);
    let (visitors, previous) = (numbers("visitor")?, numbers("visitor_previous")?);
    let times = primitive::<Int64Type>(rows, "time_ms").ok_or_else(missing)?;
    let flags = u32s(rows, "flags").ok_or_else(missing)?;
    let users = DictionaryColumn::from_batch(rows, "user_id").ok_or_else(missing)?;
    let ids = rows.column_by_name("event_id");
    let ids = ids
        .and_then(|ids| ids.as_fixed_size_binary_opt())
        .ok_or_else(missing)?;
    for row in 0..rows.num_rows() {
        if selection.matches(sites.value(row), times.value(row), indexes.value(row)) {
            visit(EventIdentity {
                row: RowView {
                    table: TableKind::Events,
                    site: SiteId(sites.value(row)),
                    time: UnixMillis(times.value(row)),
                    index: LogIndex(indexes.value(row)),
                    visitor: Some(VisitorId(visitors.value(row))),
                    visitor_previous: value_at(previous, row).map(VisitorId),
                    user_id: users.get(row),
                    generation: None,
                },
                id: EventId(u128::from_be_bytes(
                    ids.value(row).try_into().map_err(|_| missing())?,
                )),
                flags: EventFlags(flags.value(row)),
            });
        }
    }
    Ok(())
}
