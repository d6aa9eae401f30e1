//! Merging of small objects into one, for fewer requests, better compression and longer runs of one site's rows.

use arrow_array::RecordBatch;
use arrow_select::interleave::interleave_record_batch;
use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::stored::ArchiveObject;

use crate::{
    archive::path_of,
    error::ArchiveError,
    layout::ObjectLayout,
    object_path::ObjectPath,
    object_reader::{BatchIter, ObjectReader},
    object_writer::{BuiltObject, ObjectWriter},
    table::{SortKey, TableKind},
};

/// The number of rows that are merged at a time.
const CHUNK_ROWS_MAX: usize = 32 << 10;

/// Merges objects of one table, group and day without changing any row. A visit row is omitted if a row of the same
/// hour and generation has a higher log index. The other tables keep every row.
///
/// All keys are held in memory (40 bytes each), but only one chunk of the other columns. This is slow, so do not call
/// it on a thread that serves requests.
///
/// # Errors
/// Fails if the objects are incompatible, overlap or are damaged.
pub fn merge(objects: &[(ArchiveObject, Bytes)]) -> Result<BuiltObject, ArchiveError> {
    let paths = objects
        .iter()
        .map(|(object, _)| parse(object))
        .collect::<Result<Vec<_>, _>>()?;
    let first = check_compatible(&paths)?;
    let readers = objects
        .iter()
        .map(|(object, bytes)| ObjectReader::open(path_of(object)?, first.table, bytes.clone()))
        .collect::<Result<Vec<_>, _>>()?;
    let mut order: Vec<MergedRow> = Vec::new();
    for (number, reader) in readers.iter().enumerate() {
        order.extend(reader.keys()?.into_iter().map(|key| MergedRow {
            key,
            object: number as u32,
            is_superseded: false,
        }));
    }
    // The sort is stable, so rows with equal keys keep the order of their object.
    order.sort_by_key(|row| (row.key, row.object));
    if first.table == TableKind::Visits {
        mark_superseded(&mut order);
    }
    let layout = ObjectLayout {
        table: first.table,
        has_extras: readers.iter().any(|reader| reader.layout().has_extras),
    };
    let mut inputs = readers
        .iter()
        .map(|reader| Ok(MergeInput::new(reader.all(CHUNK_ROWS_MAX)?, layout)))
        .collect::<Result<Vec<_>, ArchiveError>>()?;
    let mut writer = ObjectWriter::new(layout, first.group, first.received)?;
    for chunk in order.chunks(CHUNK_ROWS_MAX) {
        writer.write(&gather(&mut inputs, chunk)?)?;
    }
    writer.finish()?.ok_or_else(|| ArchiveError::Incompatible {
        message: "the objects have no rows".to_owned(),
    })
}

/// A row's position in the merged order.
struct MergedRow {
    key: SortKey,
    /// The index of the source object.
    object: u32,
    is_superseded: bool,
}

/// Marks all rows of each hour and generation as superseded, except those with the highest log index.
fn mark_superseded(order: &mut [MergedRow]) {
    // Indexes ascend within an hour, so in reverse order the first index of each generation is its highest.
    let mut hour = None;
    let mut newest: HashMap<u32, u64> = HashMap::new();
    for row in order.iter_mut().rev() {
        let (site, time, index, generation, _) = row.key;
        if hour.replace((site, time)) != Some((site, time)) {
            newest.clear();
        }
        row.is_superseded = *newest.entry(generation).or_insert(index) != index;
    }
}

fn parse(object: &ArchiveObject) -> Result<ObjectPath, ArchiveError> {
    let text = path_of(object)?;
    ObjectPath::parse(text)
        .ok_or_else(|| ArchiveError::damaged(text, "its path is not a valid object path"))
}

fn check_compatible(paths: &[ObjectPath]) -> Result<ObjectPath, ArchiveError> {
    let first = paths.first().ok_or_else(|| ArchiveError::Incompatible {
        message: "no objects were given".to_owned(),
    })?;
    let kind = |path: &ObjectPath| (path.table, path.group, path.received);
    if let Some(other) = paths.iter().find(|path| kind(path) != kind(first)) {
        return Err(ArchiveError::Incompatible {
            message: format!("{first} and {other} differ in table, group or day"),
        });
    }
    let mut sorted: Vec<&ObjectPath> = paths.iter().collect();
    sorted.sort_by_key(|path| path.first);
    for (one, other) in sorted.iter().zip(sorted.iter().skip(1)) {
        // Visit rows carry checkpoint indexes, and several archived ranges may hold rows of the same checkpoint.
        if first.table != TableKind::Visits && other.first <= one.last {
            return Err(ArchiveError::Overlapping {
                one: one.to_string(),
                other: other.to_string(),
            });
        }
    }
    Ok(first.clone())
}

/// A cursor over the rows of one object.
struct MergeInput {
    batches: BatchIter,
    /// The layout of the merged object.
    layout: ObjectLayout,
    /// The current batch and the number of its rows already consumed.
    current: Option<(RecordBatch, usize)>,
}

impl MergeInput {
    const fn new(batches: BatchIter, layout: ObjectLayout) -> Self {
        Self {
            batches,
            layout,
            current: None,
        }
    }

    /// Returns the next `rows` rows as slices of batches.
    fn take(&mut self, mut rows: usize) -> Result<Vec<RecordBatch>, ArchiveError> {
        let mut slices = Vec::new();
        while rows > 0 {
            let (batch, used) = match self.current.take() {
                Some(current) => current,
                None => match self.batches.next() {
                    Some(batch) => (self.layout.conform(batch?)?, 0),
                    None => {
                        return Err(ArchiveError::Encode {
                            message: "an object has fewer rows than keys".to_owned(),
                        });
                    }
                },
            };
            let slice = batch.slice(used, rows.min(batch.num_rows() - used));
            rows -= slice.num_rows();
            let used = used + slice.num_rows();
            if used < batch.num_rows() {
                self.current = Some((batch, used));
            }
            slices.push(slice);
        }
        Ok(slices)
    }
}

/// Builds the output for one chunk of the merged order, consuming the next rows of each input and omitting superseded
/// ones.
fn gather(inputs: &mut [MergeInput], chunk: &[MergedRow]) -> Result<RecordBatch, ArchiveError> {
    let mut slices: Vec<RecordBatch> = Vec::new();
    // The positions of each object's rows in `slices`.
    let mut rows: Vec<std::vec::IntoIter<(usize, usize)>> = Vec::new();
    for (number, input) in inputs.iter_mut().enumerate() {
        let input_rows = chunk.iter().filter(|row| row.object as usize == number);
        let mut positions = Vec::new();
        for slice in input.take(input_rows.count())? {
            positions.extend((0..slice.num_rows()).map(|row| (slices.len(), row)));
            slices.push(slice);
        }
        rows.push(positions.into_iter());
    }
    let order: Vec<(usize, usize)> = chunk
        .iter()
        .filter_map(|row| {
            let position = rows.get_mut(row.object as usize)?.next();
            position.filter(|_| !row.is_superseded)
        })
        .collect();
    let slices: Vec<&RecordBatch> = slices.iter().collect();
    interleave_record_batch(&slices, &order).map_err(ArchiveError::encode)
}
