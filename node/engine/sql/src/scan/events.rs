//! Scans counted events from the archive's objects, and from the log for entries that are not archived yet.
//!
//! The archive stores events as they were received. The events of a site that was reprocessed or had a visitor erased
//! are replayed through its rules.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
    time::Duration,
};

use datafusion::arrow::{array::RecordBatch, buffer::BooleanBuffer};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_analytics::{CompiledRules, FirstCopies};
use ringtail_archive::{Archive, EntryHead, TableKind, event_rows};
use ringtail_history::{EventPosition, EventStream, StreamItem, StreamSlice, StreamSource};
use ringtail_partition::ArchiveManifest;
use ringtail_proto::{DropReason, EventFlags, LogIndex, SiteId, Verdict, stored::EventBatch};
use tokio::time::Instant;

use super::{Chunk, Chunks, GroupScan, convert, roles};
use crate::error::{Result, SqlErrorKind, unavailable};

/// The columns that determine whether a row is included.
const FILTER_COLUMNS: [&str; 5] = ["site", "verdict", "name", "flags", "user_id"];
/// The number of log events per batch.
const EVENTS_PER_BATCH: usize = 8 << 10;
/// After this time the event stream reports its position. No events are lost when it does.
const STREAM_POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn chunks(scan: &Arc<GroupScan>) -> Result<Chunks> {
    let archive = scan.ring().host.archive()?;
    let manifest = scan.manifest()?;
    let (mut streamed, mut unmodified_sites) = (Vec::new(), BTreeSet::new());
    for site in scan.sites.keys().copied() {
        let Some(rules) = rules_of(scan, site)? else {
            unmodified_sites.insert(site);
            continue;
        };
        let event_stream = open_event_stream(
            scan,
            &archive,
            Some(site),
            index_before_range(scan, &manifest),
        );
        streamed.push(Ok(EventStreamReader::chunk(
            scan,
            event_stream,
            [site].into(),
            Some(rules),
        )));
    }
    if unmodified_sites.is_empty() {
        return Ok(stream::iter(streamed).boxed());
    }
    let tail = open_event_stream(scan, &archive, scan.only_site(), manifest.archived);
    streamed.push(Ok(EventStreamReader::chunk(
        scan,
        tail,
        unmodified_sites.clone(),
        None,
    )));
    let objects = scan.objects(&manifest, TableKind::Events, scan.times.0);
    let archived = objects.chunks(
        &archive,
        &scan.archive_columns(&FILTER_COLUMNS),
        roles::order_columns(scan),
    );
    let (scan, sites) = (Arc::clone(scan), Arc::new(unmodified_sites));
    let archived = archived.map_ok(move |chunk| {
        let (scan, sites) = (Arc::clone(&scan), Arc::clone(&sites));
        let counted = chunk.and_then(move |batch| {
            let (scan, sites) = (Arc::clone(&scan), Arc::clone(&sites));
            async move { counted_rows(&scan, &sites, &batch).await }
        });
        counted.boxed()
    });
    Ok(stream::iter(streamed).chain(archived).boxed())
}

/// Returns the rules of the serving generation if they change events.
fn rules_of(scan: &GroupScan, site: SiteId) -> Result<Option<CompiledRules>> {
    let Some(generations) = scan.ring().metadata.generation_set(site) else {
        return Ok(None);
    };
    let rules = CompiledRules::decode(&generations.serving.rules)
        .map_err(|error| SqlErrorKind::Internal.error(error))?;
    Ok(rules.filter(CompiledRules::changes_events))
}

/// Returns the last entry before the objects that may contain events in the scan's time range.
fn index_before_range(scan: &GroupScan, manifest: &ArchiveManifest) -> Option<LogIndex> {
    let objects = scan
        .objects(manifest, TableKind::Events, scan.times.0)
        .objects;
    let first = objects.iter().map(|object| object.first_index).min();
    let before = first.map(|first| LogIndex(first.saturating_sub(1)));
    before.or(manifest.archived)
}

fn open_event_stream(
    scan: &GroupScan,
    archive: &Arc<Archive>,
    site: Option<SiteId>,
    after: Option<LogIndex>,
) -> EventStream {
    let source = StreamSource {
        partitions: Arc::clone(&scan.ring().partitions),
        archive: Some(Arc::clone(archive)),
        permits: Arc::clone(&scan.scanner.replays),
    };
    let after = after.map(EventPosition::end_of).unwrap_or_default();
    EventStream::new(source, scan.group, site, after)
}

/// Returns the rows of these sites that the `events` metric counts.
async fn counted_rows(
    scan: &GroupScan,
    sites: &BTreeSet<SiteId>,
    batch: &RecordBatch,
) -> Result<RecordBatch> {
    let is_counted = convert::mask(batch, "verdict", |it| it == "accepted" || it == "late")?;
    let is_event = convert::mask(batch, "name", |name| name != "engagement")?;
    let is_selected: BooleanBuffer = convert::site_mask(batch, |site| sites.contains(&site))?;
    let (batch, selected) =
        roles::apply(scan, batch, &(&is_counted & &is_event) & &is_selected).await?;
    scan.convert(&batch, selected).await
}

/// Reads an event stream up to the group's applied index at the start of the scan.
struct EventStreamReader {
    scan: Arc<GroupScan>,
    events: EventStream,
    sites: BTreeSet<SiteId>,
    rules: Option<CompiledRules>,
    /// The ids of events that were dropped on arrival but are counted under the rules. They were never checked for
    /// duplicates.
    recovered: HashSet<(u64, u64)>,
    first_copies: FirstCopies,
}

impl EventStreamReader {
    fn chunk(
        scan: &Arc<GroupScan>,
        event_stream: EventStream,
        sites: BTreeSet<SiteId>,
        rules: Option<CompiledRules>,
    ) -> Chunk {
        let reader = Self {
            scan: Arc::clone(scan),
            events: event_stream,
            sites,
            rules,
            recovered: HashSet::new(),
            first_copies: FirstCopies::default(),
        };
        let batches = stream::try_unfold(reader, |mut reader| async {
            Ok(reader.next().await?.map(|batch| (batch, reader)))
        });
        batches.boxed()
    }

    async fn next(&mut self) -> Result<Option<RecordBatch>> {
        let slices = self.slices().await?;
        if slices.is_empty() {
            return Ok(None);
        }
        let rows = match self.rules.take() {
            None => event_rows(slices.iter().filter_map(|slice| {
                Some((slice.entry, &*slice.batch, slice.events()?, &*slice.codes))
            })),
            Some(rules) => {
                let rewritten = slices
                    .iter()
                    .filter_map(|slice| self.apply_rules(&rules, slice));
                let rewritten: Vec<_> = rewritten.collect();
                self.rules = Some(rules);
                event_rows(rewritten.iter().filter_map(|(entry, batch, codes)| {
                    Some((*entry, batch, batch.sites.first()?, &**codes))
                }))
            }
        };
        let rows = rows.map_err(unavailable)?;
        counted_rows(&self.scan, &self.sites, &rows).await.map(Some)
    }

    /// Returns the next slices of the selected sites, or an empty list at the end.
    async fn slices(&mut self) -> Result<Vec<StreamSlice>> {
        let (mut slices, mut events) = (Vec::new(), 0);
        let end = EventPosition::end_of(self.scan.applied);
        while self.events.position() < end && events < EVENTS_PER_BATCH {
            let streamed = self
                .events
                .next(Instant::now() + STREAM_POLL_INTERVAL)
                .await;
            if let StreamItem::Slice(slice) = streamed.map_err(unavailable)?
                && slice
                    .events()
                    .is_some_and(|it| self.sites.contains(&SiteId(it.site)))
            {
                events += slice.codes.len();
                slices.push(slice);
            }
        }
        self.scan.check_sites()?;
        Ok(slices)
    }

    /// Applies the rules to a slice. Returns it as a batch of its own, with its verdicts.
    fn apply_rules(
        &mut self,
        rules: &CompiledRules,
        slice: &StreamSlice,
    ) -> Option<(EntryHead, EventBatch, Vec<u8>)> {
        let original = slice.events()?;
        let rewritten = rules.rewrite_events(slice.entry.leader_time, &slice.batch, original);
        let kept = original.events.iter().zip(&slice.codes).enumerate();
        let kept = kept.filter(|(index, _)| rewritten.excluded().binary_search(index).is_err());
        let codes = kept
            .zip(&rewritten.events().events)
            .map(|((_, (before, code)), after)| {
                let id = (after.id_high, after.id_low);
                match (before.dropped, after.dropped) {
                    // The rules lack the exclusions of finished erasures.
                    _ if *code == Verdict::Dropped(DropReason::Erased).code() => *code,
                    (0, 0)
                        if EventFlags(after.flags).names_line()
                            && rules.excludes_imports()
                            && self.first_copies.insert(after.id())
                            && *code == Verdict::Duplicate.code() =>
                    {
                        Verdict::Accepted.code()
                    }
                    (0, 0) => *code,
                    (_, 0) if original.import.is_some() || self.recovered.insert(id) => {
                        Verdict::Accepted.code()
                    }
                    (_, 0) => Verdict::Duplicate.code(),
                    _ => Verdict::Dropped(DropReason::Bot).code(),
                }
            });
        Some((slice.entry, rewritten.to_batch(), codes.collect()))
    }
}
