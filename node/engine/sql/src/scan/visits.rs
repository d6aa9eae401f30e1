//! Scans complete visits, each in the hour in which it starts. Visits come from memory, from the stored hours that
//! changed since they were last archived, and from the archive for all other hours.
//!
//! Sites are read first and the archive last, because an hour that is no longer in a site's change records is in the
//! archive by then.

use std::{
    collections::{BTreeSet, HashMap},
    ops::ControlFlow,
    sync::Arc,
};

use datafusion::arrow::{
    array::{Array as _, BooleanBufferBuilder, RecordBatch},
    buffer::BooleanBuffer,
    datatypes::{Int64Type, UInt32Type, UInt64Type},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use ringtail_analytics::{HOUR_MS, SiteView, archived_visits};
use ringtail_archive::{TableKind, VisitRow, visit_rows};
use ringtail_partition::{ViewAt, hours_changed_since};
use ringtail_proto::{
    HourStart, LogIndex, RowReader as _, SiteGeneration, SiteId, SiteRow, VisitPart,
};

use super::{Chunk, Chunks, GroupScan, PREFETCH_COUNT, convert};
use crate::error::{Result, unavailable};

/// The columns that identify the version of an hour's rows.
const VERSION_COLUMNS: [&str; 4] = ["site", "generation", "hour_ms", "log_index"];
/// A column that is non-null only in the row of a visit's first hour.
const START_COLUMN: &str = "is_bounce";
/// The number of a site's visits per batch.
const BATCH_VISITS: usize = 8 << 10;

/// The hours of a site that are read from the replica instead of the archive.
struct LocalHours {
    generation: u32,
    hot_from: HourStart,
    changed: BTreeSet<HourStart>,
}

/// The log index of the newest rows for each (site, generation, hour) that is read from the archive.
type NewestIndexes = HashMap<(u64, u32, i64), u64>;

pub(super) fn chunks(scan: &Arc<GroupScan>) -> Result<Chunks> {
    // Without an archive, the store has all hours.
    let archived = scan.manifest()?.visits;
    let archived = archived.filter(|_| scan.ring().host.archive().is_ok());
    let local_hours = Arc::new(Mutex::new(HashMap::new()));
    let sites = scan.sites.keys().map(|site| {
        let (scan, site, local_hours) = (Arc::clone(scan), *site, Arc::clone(&local_hours));
        async move {
            let (hours, chunk) = read_site(scan, site, archived).await?;
            local_hours.lock().insert(site, hours);
            Ok(chunk)
        }
    });
    let sites = stream::iter(sites.collect::<Vec<_>>()).buffered(PREFETCH_COUNT);
    if archived.is_none() {
        return Ok(sites.boxed());
    }
    let scan = Arc::clone(scan);
    let from_archive = stream::once(async move {
        let local_hours = std::mem::take(&mut *local_hours.lock());
        read_archive(scan, local_hours).await
    });
    Ok(sites.chain(from_archive.try_flatten()).boxed())
}

/// Returns the first hour that may contain a visit of the scan.
fn first_hour(scan: &GroupScan) -> HourStart {
    HourStart(scan.times.0.saturating_sub(HOUR_MS))
}

async fn read_site(
    scan: Arc<GroupScan>,
    site: SiteId,
    archived: Option<LogIndex>,
) -> Result<(LocalHours, Chunk)> {
    let serving = scan.ring().metadata.serving(site);
    let snapshot = scan.ring().partitions.view(serving).await;
    let snapshot: ViewAt<SiteView> = snapshot.map_err(unavailable)?;
    let hour_range = first_hour(&scan)..=HourStart(scan.times.1);
    let mut changed = match archived {
        Some(archived) => hours_changed_since(&snapshot.reader, archived).map_err(unavailable)?,
        None => stored_hours(&snapshot, *hour_range.start(), *hour_range.end())?,
    };
    let hot_from = snapshot.view.hot_from();
    changed.retain(|hour| hour_range.contains(hour) && *hour < hot_from);
    let local_hours = LocalHours {
        generation: serving.generation.0,
        hot_from,
        changed: changed.clone(),
    };
    let mut hours = changed.into_iter();
    let mut is_hot_due = snapshot
        .view
        .hot_hours()
        .any(|hour| hour_range.contains(&hour));
    let applied = scan.applied;
    let batches = std::iter::from_fn(move || {
        let mut visits = Vec::new();
        if std::mem::take(&mut is_hot_due) {
            visits.extend(snapshot.view.hot_visits());
        }
        while visits.len() < BATCH_VISITS {
            let Some(hour) = hours.next() else { break };
            match stored_visits(&snapshot, hour) {
                Ok(parts) => visits.extend(parts.into_iter().map(|part| (hour, part))),
                Err(error) => return Some(Err(error)),
            }
        }
        (!visits.is_empty()).then(|| batch_of(applied, serving, visits))
    });
    let converted = stream::iter(batches).and_then(move |batch| {
        let (scan, all) = (Arc::clone(&scan), BooleanBuffer::new_set(batch.num_rows()));
        async move { scan.convert(&batch, all).await }
    });
    Ok((local_hours, converted.boxed()))
}

fn stored_hours(
    snapshot: &ViewAt<SiteView>,
    from: HourStart,
    to: HourStart,
) -> Result<BTreeSet<HourStart>> {
    let mut hours = BTreeSet::new();
    let read = snapshot
        .reader
        .keys(SiteRow::Rows(from), SiteRow::Rows(to), &mut |row| {
            if let SiteRow::Rows(hour) = row {
                hours.insert(hour);
            }
            ControlFlow::Continue(())
        });
    read.map(|()| hours).map_err(unavailable)
}

fn stored_visits(snapshot: &ViewAt<SiteView>, hour: HourStart) -> Result<Vec<VisitPart>> {
    match snapshot
        .reader
        .get(SiteRow::Rows(hour))
        .map_err(unavailable)?
    {
        Some(row) => archived_visits(&row).map_err(unavailable),
        None => Ok(Vec::new()),
    }
}

fn batch_of(
    index: LogIndex,
    serving: SiteGeneration,
    visits: Vec<(HourStart, VisitPart)>,
) -> Result<RecordBatch> {
    let starts = visits.into_iter().filter(|(_, part)| part.start.is_some());
    let rows = starts.map(|(hour, part)| VisitRow {
        site: serving.site,
        generation: serving.generation,
        hour,
        index,
        part: Some(part),
    });
    visit_rows(rows.collect()).map_err(unavailable)
}

async fn read_archive(
    scan: Arc<GroupScan>,
    local_hours: HashMap<SiteId, LocalHours>,
) -> Result<Chunks> {
    let (archive, manifest) = (scan.ring().host.archive()?, scan.manifest()?);
    if manifest.visits.is_none() {
        return Err(unavailable(
            "visits are being archived again; retry the statement",
        ));
    }
    let objects = scan.objects(&manifest, TableKind::Visits, first_hour(&scan).0);
    let mut newest = NewestIndexes::new();
    let mut versions = objects
        .chunks(&archive, &VERSION_COLUMNS, &[])
        .try_flatten();
    while let Some(batch) = versions.try_next().await? {
        for_each_run(&batch, |hour @ (site, generation, start), index, _| {
            let is_archived = local_hours.get(&SiteId(site)).is_some_and(|local_hours| {
                let start = HourStart(start);
                generation == local_hours.generation
                    && (first_hour(&scan)..local_hours.hot_from).contains(&start)
                    && start.0 <= scan.times.1
                    && !local_hours.changed.contains(&start)
            });
            if is_archived {
                let newest_index = newest.entry(hour).or_default();
                *newest_index = index.max(*newest_index);
            }
        })?;
    }
    let newest = Arc::new(newest);
    let columns = scan.archive_columns(&[VERSION_COLUMNS.as_slice(), &[START_COLUMN]].concat());
    let chunks = objects
        .chunks(&archive, &columns, &[])
        .map_ok(move |chunk| {
            let (scan, newest) = (Arc::clone(&scan), Arc::clone(&newest));
            let current = chunk.and_then(move |batch| {
                let (scan, selected) = (Arc::clone(&scan), current_rows(&newest, &batch));
                async move { scan.convert(&batch, selected?).await }
            });
            current.boxed()
        });
    Ok(chunks.boxed())
}

/// Returns a mask of the rows that start a visit and belong to the newest version of their hour.
fn current_rows(newest: &NewestIndexes, batch: &RecordBatch) -> Result<BooleanBuffer> {
    let mut is_current = BooleanBufferBuilder::new(batch.num_rows());
    for_each_run(batch, |hour, index, rows| {
        is_current.append_n(rows, newest.get(&hour) == Some(&index));
    })?;
    let is_current = is_current.finish();
    match convert::column(batch, START_COLUMN)?.nulls() {
        Some(starts) => Ok(&is_current & starts.inner()),
        None => Ok(is_current),
    }
}

/// Calls `each` with the hour, index and length of every run of rows with the same hour and index.
fn for_each_run(
    batch: &RecordBatch,
    mut each: impl FnMut((u64, u32, i64), u64, usize),
) -> Result<()> {
    let sites = convert::numbers::<UInt64Type>(batch, "site")?.iter();
    let generations = convert::numbers::<UInt32Type>(batch, "generation")?;
    let hours = convert::numbers::<Int64Type>(batch, "hour_ms")?;
    let indexes = convert::numbers::<UInt64Type>(batch, "log_index")?;
    let rows = sites.zip(generations).zip(hours).zip(indexes);
    let rows =
        rows.map(|(((site, generation), hour), index)| ((*site, *generation, *hour), *index));
    let mut rows = rows.peekable();
    while let Some(first @ (hour, index)) = rows.next() {
        let more = std::iter::from_fn(|| rows.next_if_eq(&first)).count();
        each(hour, index, 1 + more);
    }
    Ok(())
}
