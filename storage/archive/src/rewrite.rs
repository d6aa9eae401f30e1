//! Rewriting an object without some of its rows, for retention, erasure and deleted sites.

use arrow_array::{
    BooleanArray, Int64Array, RecordBatch, UInt32Array, UInt64Array, types::Int64Type,
};
use arrow_select::filter::filter_record_batch;
use bytes::Bytes;
use ringtail_proto::{
    EventFlags, Generation, GroupId, LogIndex, SiteId, UnixMillis, VisitorId, stored::ArchiveObject,
};

use crate::{
    archive::path_of,
    error::ArchiveError,
    event::columns::{DictionaryColumn, primitive, u32s, u64s, value_at},
    object_path::ObjectPath,
    object_reader::ObjectReader,
    object_writer::{BuiltObject, ObjectWriter},
    selection::ArchiveSelection,
    table::TableKind,
};

/// The number of rows that are decoded at a time.
const BATCH_ROWS_MAX: usize = 32 << 10;

/// The columns of a row that a filter can inspect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowView<'a> {
    /// The row's table.
    pub table: TableKind,
    /// The row's site.
    pub site: SiteId,
    /// The event's time, the start of the visit's hour, or the command's leader timestamp.
    pub time: UnixMillis,
    /// The log index of the row's entry.
    pub index: LogIndex,
    /// The visitor. `None` in the table `changes` and for an hour without visits.
    pub visitor: Option<VisitorId>,
    /// The same visitor under the salt of the day before.
    pub visitor_previous: Option<VisitorId>,
    /// The client's own id of a known user.
    pub user_id: Option<&'a str>,
    /// The source name of an imported event.
    pub import_source: Option<&'a str>,
    /// The generation of a visit row. `None` in the other tables.
    pub generation: Option<Generation>,
    /// The flags of an event. They are empty in the other tables.
    pub flags: EventFlags,
}

/// The outcome of rewriting an object.
#[derive(Clone, Debug, PartialEq)]
pub enum RewriteOutcome {
    /// All rows were kept, so the object stays as it is.
    Unchanged,
    /// No row was kept, so there is nothing to store.
    Empty {
        /// The number of removed rows.
        removed: u64,
    },
    /// Some rows were kept, in a new object.
    Changed {
        /// The replacement for the old object.
        built: BuiltObject,
        /// The number of removed rows.
        removed: u64,
    },
}

/// Rewrites an object with only the rows that `keep` accepts, in order. This decodes and compresses all rows, so do not
/// call it on a thread that serves requests.
///
/// # Errors
/// Fails if the object is damaged or has a newer format.
pub fn rewrite(
    object: &ArchiveObject,
    bytes: Bytes,
    keep: &dyn Fn(&RowView<'_>) -> bool,
) -> Result<RewriteOutcome, ArchiveError> {
    rewrite_for(None, object, bytes, keep)
}

/// Like [`rewrite`], and moves the object to the folder of a group.
///
/// # Errors
/// Fails if the object is damaged.
pub fn rewrite_for(
    group: Option<GroupId>,
    object: &ArchiveObject,
    bytes: Bytes,
    keep: &dyn Fn(&RowView<'_>) -> bool,
) -> Result<RewriteOutcome, ArchiveError> {
    let (path, reader) = open(object, bytes)?;
    let group = group.unwrap_or(path.group);
    let mut writer = ObjectWriter::new(reader.layout(), group, path.received)?;
    let (mut before, mut after) = (0, 0);
    for batch in reader.all(BATCH_ROWS_MAX)? {
        let batch = batch?;
        let columns = FilterColumns::read(object, path.table, &batch)?;
        let kept: BooleanArray = (0..batch.num_rows())
            .map(|row| Some(keep(&columns.view(path.table, row))))
            .collect();
        before += batch.num_rows() as u64;
        after += kept.true_count() as u64;
        let batch = filter_record_batch(&batch, &kept).map_err(ArchiveError::encode)?;
        if batch.num_rows() > 0 {
            writer.write(&batch)?;
        }
    }
    let removed = before - after;
    if removed == 0 && group == path.group {
        return Ok(RewriteOutcome::Unchanged);
    }
    Ok(match writer.finish()? {
        None => RewriteOutcome::Empty { removed },
        Some(built) => RewriteOutcome::Changed { built, removed },
    })
}

/// Returns true if any selected row satisfies `predicate`. Pages without selected rows are skipped, so a narrow
/// selection is fast. Do not call it on a thread that serves requests.
///
/// # Errors
/// Fails if the object is damaged or has a newer format.
pub fn contains_row(
    object: &ArchiveObject,
    bytes: Bytes,
    selection: &ArchiveSelection,
    predicate: &dyn Fn(&RowView<'_>) -> bool,
) -> Result<bool, ArchiveError> {
    let mut is_found = false;
    for_each_row(object, bytes, selection, &mut |row| {
        is_found = is_found || predicate(&row);
    })?;
    Ok(is_found)
}

/// Calls `visit` for each selected row. Only the columns of a [`RowView`] are decoded. Do not call it on a thread that
/// serves requests.
///
/// # Errors
/// Fails if the object is damaged or has a newer format.
pub fn for_each_row(
    object: &ArchiveObject,
    bytes: Bytes,
    selection: &ArchiveSelection,
    visit: &mut dyn FnMut(RowView<'_>),
) -> Result<(), ArchiveError> {
    let (path, reader) = open(object, bytes)?;
    let columns = [&path.table.key_columns()[..], &FilterColumns::OPTIONAL].concat();
    for batch in reader.select_columns(selection, &columns)? {
        let batch = batch?;
        let columns = FilterColumns::read(object, path.table, &batch)?;
        (0..batch.num_rows()).for_each(|row| visit(columns.view(path.table, row)));
    }
    Ok(())
}

/// Calls `visit` for each row of a batch from [`crate::event_rows`].
///
/// # Errors
/// Fails if a column is missing.
pub fn for_each_event(
    rows: &RecordBatch,
    visit: &mut dyn FnMut(RowView<'_>),
) -> Result<(), ArchiveError> {
    let table = TableKind::Events;
    let columns = FilterColumns::from_batch(table, rows);
    let columns = columns.ok_or_else(|| ArchiveError::encode("columns of events are missing"))?;
    (0..rows.num_rows()).for_each(|row| visit(columns.view(table, row)));
    Ok(())
}

fn open(object: &ArchiveObject, bytes: Bytes) -> Result<(ObjectPath, ObjectReader), ArchiveError> {
    let text = path_of(object)?;
    let path = ObjectPath::parse(text)
        .ok_or_else(|| ArchiveError::damaged(text, "its path is not a valid object path"))?;
    let reader = ObjectReader::open(text, path.table, bytes)?;
    Ok((path, reader))
}

struct FilterColumns {
    sites: UInt64Array,
    times: Int64Array,
    indexes: UInt64Array,
    visitors: Option<UInt64Array>,
    visitors_previous: Option<UInt64Array>,
    user_ids: Option<DictionaryColumn>,
    import_sources: Option<DictionaryColumn>,
    generations: Option<UInt32Array>,
    flags: Option<UInt32Array>,
}

impl FilterColumns {
    /// The columns that only some tables have.
    const OPTIONAL: [&str; 6] = [
        "visitor",
        "visitor_previous",
        "user_id",
        "import_source",
        "generation",
        "flags",
    ];

    fn read(
        object: &ArchiveObject,
        table: TableKind,
        batch: &RecordBatch,
    ) -> Result<Self, ArchiveError> {
        let columns = Self::from_batch(table, batch);
        columns.map_or_else(
            || {
                Err(ArchiveError::damaged(
                    path_of(object)?,
                    "columns are missing",
                ))
            },
            Ok,
        )
    }

    fn from_batch(table: TableKind, batch: &RecordBatch) -> Option<Self> {
        Some(Self {
            sites: u64s(batch, "site")?.clone(),
            times: primitive::<Int64Type>(batch, table.time_column())?.clone(),
            indexes: u64s(batch, "log_index")?.clone(),
            visitors: u64s(batch, "visitor").cloned(),
            visitors_previous: u64s(batch, "visitor_previous").cloned(),
            user_ids: DictionaryColumn::from_batch(batch, "user_id"),
            import_sources: DictionaryColumn::from_batch(batch, "import_source"),
            generations: u32s(batch, "generation").cloned(),
            flags: u32s(batch, "flags").cloned(),
        })
    }

    fn view(&self, table: TableKind, row: usize) -> RowView<'_> {
        let visitor = |column: &Option<UInt64Array>| {
            let column = column.as_ref()?;
            value_at(column, row).map(VisitorId)
        };
        RowView {
            table,
            site: SiteId(self.sites.value(row)),
            time: UnixMillis(self.times.value(row)),
            index: LogIndex(self.indexes.value(row)),
            visitor: visitor(&self.visitors),
            visitor_previous: visitor(&self.visitors_previous),
            user_id: self.user_ids.as_ref().and_then(|users| users.get(row)),
            import_source: self.import_sources.as_ref().and_then(|it| it.get(row)),
            generation: self
                .generations
                .as_ref()
                .map(|generations| Generation(generations.value(row))),
            flags: EventFlags(self.flags.as_ref().map_or(0, |flags| flags.value(row))),
        }
    }
}
