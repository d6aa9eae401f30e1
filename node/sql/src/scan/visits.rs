//! Whole visits, each in the hour in which it starts: from memory, from the stored hours that changed since the archive was
//! told of them, and for all other hours from the archive.
//!
//! Sites are looked at first and the archive last: an hour that a site's notes no longer name is in the archive by then.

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

use super::{AHEAD, GroupScan, Piece, Pieces, convert};
use crate::error::{Result, unavailable};

/// The columns that say which rows stand for an hour.
const VERSION: [&str; 4] = ["site", "generation", "hour_ms", "log_index"];
/// Only the row of a visit's first hour has a value there.
const OF_START: &str = "is_bounce";
/// Visits of a site that become one batch.
const BATCH_VISITS: usize = 8 << 10;

/// The hours of a site that the archive is not asked for.
struct Fresh {
    generation: u32,
    hot_from: HourStart,
    changed: BTreeSet<HourStart>,
}

/// The index of the rows that stand for each hour of a site that is taken from the archive.
type Newest = HashMap<(u64, u32, i64), u64>;

pub(super) fn pieces(scan: &Arc<GroupScan>) -> Result<Pieces> {
    // Without an archive the store has all hours, too.
    let archived = scan.manifest()?.visits;
    let archived = archived.filter(|_| scan.ring().host.archive().is_ok());
    let fresh = Arc::new(Mutex::new(HashMap::new()));
    let sites = scan.sites.keys().map(|site| {
        let (scan, site, fresh) = (Arc::clone(scan), *site, Arc::clone(&fresh));
        async move {
            let (hours, piece) = of_site(scan, site, archived).await?;
            fresh.lock().insert(site, hours);
            Ok(piece)
        }
    });
    let sites = stream::iter(sites.collect::<Vec<_>>()).buffered(AHEAD);
    if archived.is_none() {
        return Ok(sites.boxed());
    }
    let scan = Arc::clone(scan);
    let rest = stream::once(async move {
        let fresh = std::mem::take(&mut *fresh.lock());
        of_archive(scan, fresh).await
    });
    Ok(sites.chain(rest.try_flatten()).boxed())
}

/// The first hour that may have a visit of the scan.
fn first_hour(scan: &GroupScan) -> HourStart {
    HourStart(scan.times.0.saturating_sub(HOUR_MS))
}

async fn of_site(
    scan: Arc<GroupScan>,
    site: SiteId,
    archived: Option<LogIndex>,
) -> Result<(Fresh, Piece)> {
    let serving = scan.ring().directory.serving(site);
    let at = scan.ring().partitions.view(serving).await;
    let at: ViewAt<SiteView> = at.map_err(unavailable)?;
    let wanted = first_hour(&scan)..=HourStart(scan.times.1);
    let mut changed = match archived {
        Some(archived) => hours_changed_since(&at.reader, archived).map_err(unavailable)?,
        None => stored_hours(&at, *wanted.start(), *wanted.end())?,
    };
    let hot_from = at.view.hot_from();
    changed.retain(|hour| wanted.contains(hour) && *hour < hot_from);
    let fresh = Fresh {
        generation: serving.generation.0,
        hot_from,
        changed: changed.clone(),
    };
    let mut hours = changed.into_iter();
    let mut is_hot_due = at.view.hot_hours().any(|hour| wanted.contains(&hour));
    let batches = std::iter::from_fn(move || {
        let mut visits = Vec::new();
        if std::mem::take(&mut is_hot_due) {
            visits.extend(at.view.hot_visits());
        }
        while visits.len() < BATCH_VISITS {
            let Some(hour) = hours.next() else { break };
            match stored_visits(&at, hour) {
                Ok(parts) => visits.extend(parts.into_iter().map(|part| (hour, part))),
                Err(error) => return Some(Err(error)),
            }
        }
        (!visits.is_empty()).then(|| batch_of(&scan, serving, visits))
    });
    Ok((fresh, stream::iter(batches).boxed()))
}

fn stored_hours(
    at: &ViewAt<SiteView>,
    from: HourStart,
    to: HourStart,
) -> Result<BTreeSet<HourStart>> {
    let mut hours = BTreeSet::new();
    let read = at
        .reader
        .range(SiteRow::Rows(from), SiteRow::Rows(to), &mut |row, _| {
            if let SiteRow::Rows(hour) = row {
                hours.insert(hour);
            }
            ControlFlow::Continue(())
        });
    read.map(|()| hours).map_err(unavailable)
}

fn stored_visits(at: &ViewAt<SiteView>, hour: HourStart) -> Result<Vec<VisitPart>> {
    match at.reader.get(SiteRow::Rows(hour)).map_err(unavailable)? {
        Some(row) => archived_visits(&row).map_err(unavailable),
        None => Ok(Vec::new()),
    }
}

fn batch_of(
    scan: &GroupScan,
    serving: SiteGeneration,
    visits: Vec<(HourStart, VisitPart)>,
) -> Result<RecordBatch> {
    let starts = visits.into_iter().filter(|(_, part)| part.start.is_some());
    let rows = starts.map(|(hour, part)| VisitRow {
        site: serving.site,
        generation: serving.generation,
        hour,
        index: scan.applied,
        part: Some(part),
    });
    let batch = visit_rows(rows.collect()).map_err(unavailable)?;
    scan.convert(&batch, BooleanBuffer::new_set(batch.num_rows()))
}

async fn of_archive(scan: Arc<GroupScan>, fresh: HashMap<SiteId, Fresh>) -> Result<Pieces> {
    let (archive, manifest) = (scan.ring().host.archive()?, scan.manifest()?);
    if manifest.visits.is_none() {
        return Err(unavailable("visits are being archived anew: ask again"));
    }
    let objects = scan.objects(&manifest, TableKind::Visits, first_hour(&scan).0);
    let mut newest = Newest::new();
    let mut versions = objects.pieces(&archive, &VERSION).try_flatten();
    while let Some(batch) = versions.try_next().await? {
        each_run(&batch, |hour @ (site, generation, start), index, _| {
            let is_archived = fresh.get(&SiteId(site)).is_some_and(|fresh| {
                let start = HourStart(start);
                generation == fresh.generation
                    && (first_hour(&scan)..fresh.hot_from).contains(&start)
                    && start.0 <= scan.times.1
                    && !fresh.changed.contains(&start)
            });
            if is_archived {
                let known = newest.entry(hour).or_default();
                *known = index.max(*known);
            }
        })?;
    }
    let newest = Arc::new(newest);
    let columns = scan.archive_columns(&[VERSION.as_slice(), &[OF_START]].concat());
    let pieces = objects.pieces(&archive, &columns).map_ok(move |piece| {
        let (scan, newest) = (Arc::clone(&scan), Arc::clone(&newest));
        piece
            .map(move |batch| current(&scan, &newest, &batch?))
            .boxed()
    });
    Ok(pieces.boxed())
}

/// The visits that start in the rows, of those that stand for their hours.
fn current(scan: &GroupScan, newest: &Newest, batch: &RecordBatch) -> Result<RecordBatch> {
    let mut is_current = BooleanBufferBuilder::new(batch.num_rows());
    each_run(batch, |hour, index, rows| {
        is_current.append_n(rows, newest.get(&hour) == Some(&index));
    })?;
    let is_current = is_current.finish();
    match convert::column(batch, OF_START)?.nulls() {
        Some(starts) => scan.convert(batch, &is_current & starts.inner()),
        None => scan.convert(batch, is_current),
    }
}

/// Tells of each run of rows with one hour and index how long it is.
fn each_run(batch: &RecordBatch, mut each: impl FnMut((u64, u32, i64), u64, usize)) -> Result<()> {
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
