//! Selection of the objects to merge.

use std::{collections::BTreeMap, fmt};

use jiff::civil::Date;
use ringtail_proto::{GroupId, LogIndex, stored::ArchiveObject};

use crate::{archive::path_of, object_path::ObjectPath, table::TableKind};

/// An object with at most this many rows adds little to the cost of a merge.
const CHEAP_ROWS_MAX: u64 = 4_096;

/// Thresholds for merging.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MergeOptions {
    /// The maximum number of rows in a merged object.
    pub rows_max: u64,
    /// The maximum total size of the inputs of a merge in bytes.
    pub bytes_max: u64,
    /// The minimum number of objects to merge while their day has not ended.
    pub objects_min: usize,
}

impl Default for MergeOptions {
    fn default() -> Self {
        Self {
            rows_max: 1 << 20,
            bytes_max: 128 << 20,
            objects_min: 16,
        }
    }
}

/// A set of objects to merge into one.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedMerge {
    /// The table of the objects.
    pub table: TableKind,
    /// The group of the objects.
    pub group: GroupId,
    /// The day of the objects.
    pub received: Date,
    /// At least two objects, in log order and with no other object of the table between them.
    pub objects: Vec<ArchiveObject>,
}

/// All merges that are worthwhile.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MergePlan {
    /// Sorted by table, group and day.
    pub merges: Vec<PlannedMerge>,
}

impl MergePlan {
    /// Plans the merges for the objects of a manifest. `today` is the UTC date that is still being archived.
    ///
    /// An object larger than half of a limit is not merged, so that no row is rewritten over and over.
    #[must_use]
    pub fn new<'a>(
        objects: impl IntoIterator<Item = &'a ArchiveObject>,
        today: Date,
        options: MergeOptions,
    ) -> Self {
        let mut logs: BTreeMap<(TableKind, GroupId), Vec<DatedObject<'a>>> = BTreeMap::new();
        let mut foreign = Vec::new();
        for object in objects {
            let path = path_of(object).ok().and_then(ObjectPath::parse);
            match (path, TableKind::from_stored(object.table)) {
                (Some(path), _) => {
                    let log = logs.entry((path.table, path.group)).or_default();
                    log.push((Some(path.received), object));
                }
                // An object with an unrecognized path is never merged, and no merge may span it.
                (None, Some(table)) => foreign.push((table, object)),
                (None, None) => {}
            }
        }
        for ((table, _), log) in &mut logs {
            let same_table = foreign.iter().filter(|(foreign, _)| foreign == table);
            log.extend(same_table.map(|(_, object)| (None, *object)));
        }
        let mut merges = Vec::new();
        for ((table, group), mut objects) in logs {
            objects.sort_by_key(|(_, object)| (object.first_index, object.last_index));
            // A leader whose clock is behind interleaves the entries of two days. Only objects that are adjacent in the
            // log are merged, because an object that spans another's entries could not be replayed in log order.
            for day in objects.chunk_by(|(one, _), (other, _)| one == other) {
                let Some(&(Some(received), _)) = day.first() else {
                    continue;
                };
                let objects_min = if received < today {
                    2
                } else {
                    options.objects_min.max(2)
                };
                let runs = runs(day, options).into_iter();
                let runs = runs
                    .map(|run| {
                        if received < today {
                            run
                        } else {
                            without_dominant(run)
                        }
                    })
                    .filter(|run| run.len() >= objects_min);
                merges.extend(runs.map(|objects| PlannedMerge {
                    table,
                    group,
                    received,
                    objects,
                }));
            }
        }
        merges.sort_by_key(|merge| (merge.table, merge.group, merge.received));
        Self { merges }
    }

    /// Removes the matching objects from the plan, splitting merges so that none spans them.
    #[must_use]
    pub fn excluding(self, is_excluded: impl Fn(&ArchiveObject) -> bool) -> Self {
        let mut merges = Vec::with_capacity(self.merges.len());
        for merge in self.merges {
            let runs = merge.objects.split(|object| is_excluded(object));
            let runs = runs.filter(|run| run.len() > 1);
            merges.extend(runs.map(|run| PlannedMerge {
                objects: run.to_vec(),
                ..merge.clone()
            }));
        }
        Self { merges }
    }
}

/// An object and its day, which is `None` if its path is unrecognized.
type DatedObject<'a> = (Option<Date>, &'a ArchiveObject);

/// Splits objects into runs of neighbors that fit in one merged object.
fn runs(objects: &[DatedObject<'_>], options: MergeOptions) -> Vec<Vec<ArchiveObject>> {
    let mut runs = vec![Vec::new()];
    let (mut rows, mut bytes) = (0, 0);
    for (_, object) in objects {
        let is_large = object.rows > options.rows_max / 2 || object.bytes > options.bytes_max / 2;
        let is_over =
            rows + object.rows > options.rows_max || bytes + object.bytes > options.bytes_max;
        if is_large || is_over {
            runs.push(Vec::new());
            (rows, bytes) = (0, 0);
        }
        if !is_large && let Some(run) = runs.last_mut() {
            run.push((*object).clone());
            rows += object.rows;
            bytes += object.bytes;
        }
    }
    runs
}

/// Leaves out the first objects of a run while each has more rows than all later ones together. Otherwise, every merge of a few new
/// rows would rewrite the whole day.
fn without_dominant(run: Vec<ArchiveObject>) -> Vec<ArchiveObject> {
    let mut later_rows: u64 = run.iter().map(|object| object.rows).sum();
    let rest = run.into_iter().skip_while(|object| {
        later_rows -= object.rows;
        object.rows > later_rows.max(CHEAP_ROWS_MAX)
    });
    rest.collect()
}

impl PlannedMerge {
    /// Returns the first and last log index of the merged object.
    #[must_use]
    pub fn indexes(&self) -> (LogIndex, LogIndex) {
        let first = self.objects.iter().map(|object| object.first_index).min();
        let last = self.objects.iter().map(|object| object.last_index).max();
        (
            LogIndex(first.unwrap_or_default()),
            LogIndex(last.unwrap_or_default()),
        )
    }
}

impl fmt::Display for PlannedMerge {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, last) = self.indexes();
        let rows: u64 = self.objects.iter().map(|object| object.rows).sum();
        let bytes: u64 = self.objects.iter().map(|object| object.bytes).sum();
        write!(
            formatter,
            "merge {} objects of {} of group {} of {}: entries {first}..={last}, {rows} rows, {bytes} bytes",
            self.objects.len(),
            self.table,
            self.group,
            self.received,
        )
    }
}

impl fmt::Display for MergePlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.merges.is_empty() {
            return formatter.write_str("nothing to merge");
        }
        for (position, merge) in self.merges.iter().enumerate() {
            let separator = if position == 0 { "" } else { "\n" };
            write!(formatter, "{separator}{merge}")?;
        }
        Ok(())
    }
}
