//! The events that count: from the archive's objects, and behind the last seal from the log.
//!
//! The archive has events as they came. Those of a site that was reprocessed, or of which somebody was erased, are replayed
//! through its rules.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
    time::Duration,
};

use datafusion::arrow::{array::RecordBatch, buffer::BooleanBuffer};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_analytics::CompiledRules;
use ringtail_archive::{Archive, EntryHead, TableKind, event_rows};
use ringtail_history::{EventStream, EventPosition, StreamItem, StreamSlice, StreamSource};
use ringtail_partition::ArchiveManifest;
use ringtail_proto::{DropReason, LogIndex, SiteId, Verdict, stored::EventBatch};
use tokio::time::Instant;

use super::{GroupScan, Piece, Pieces, convert};
use crate::error::{Kind, Result, unavailable};

/// The columns that say whether a row is wanted.
const DECIDING: [&str; 3] = ["site", "verdict", "name"];
/// Events of the log that become one batch.
const FED_EVENTS: usize = 8 << 10;
/// After so long a feed says where it is; nothing is lost by that.
const FEED_LOOK: Duration = Duration::from_secs(1);

pub(super) fn pieces(scan: &Arc<GroupScan>) -> Result<Pieces> {
    let archive = scan.ring().host.archive()?;
    let manifest = scan.manifest()?;
    let (mut fed, mut as_they_came) = (Vec::new(), BTreeSet::new());
    for site in scan.sites.keys().copied() {
        let Some(rules) = rules_of(scan, site)? else {
            as_they_came.insert(site);
            continue;
        };
        let feed = feed(scan, &archive, Some(site), before_first(scan, &manifest));
        fed.push(Ok(Following::piece(scan, feed, [site].into(), Some(rules))));
    }
    if as_they_came.is_empty() {
        return Ok(stream::iter(fed).boxed());
    }
    let tail = feed(scan, &archive, scan.only_site(), manifest.archived);
    fed.push(Ok(Following::piece(scan, tail, as_they_came.clone(), None)));
    let objects = scan.objects(&manifest, TableKind::Events, scan.times.0);
    let archived = objects.pieces(&archive, &scan.archive_columns(&DECIDING));
    let (scan, sites) = (Arc::clone(scan), Arc::new(as_they_came));
    let archived = archived.map_ok(move |piece| {
        let (scan, sites) = (Arc::clone(&scan), Arc::clone(&sites));
        piece
            .map(move |batch| counted(&scan, &sites, &batch?))
            .boxed()
    });
    Ok(stream::iter(fed).chain(archived).boxed())
}

/// Those of the generation that serves, where they change events.
fn rules_of(scan: &GroupScan, site: SiteId) -> Result<Option<CompiledRules>> {
    let Some(past) = scan.ring().directory.generation_set(site) else {
        return Ok(None);
    };
    let rules = CompiledRules::decode(&past.serving.rules).map_err(|error| Kind::Internal.error(error))?;
    Ok(rules.filter(CompiledRules::changes_events))
}

/// The last entry before the objects that may have events of the scan's time.
fn before_first(scan: &GroupScan, manifest: &ArchiveManifest) -> Option<LogIndex> {
    let objects = scan.objects(manifest, TableKind::Events, scan.times.0).objects;
    let first = objects.iter().map(|object| object.first_index).min();
    let before = first.map(|first| LogIndex(first.saturating_sub(1)));
    before.or(manifest.archived)
}

fn feed(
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

/// The rows of these sites that the metric `events` counts.
fn counted(scan: &GroupScan, sites: &BTreeSet<SiteId>, batch: &RecordBatch) -> Result<RecordBatch> {
    let is_counted = convert::mask(batch, "verdict", |it| it == "accepted" || it == "late")?;
    let is_event = convert::mask(batch, "name", |name| name != "engagement")?;
    let is_wanted: BooleanBuffer = convert::site_mask(batch, |site| sites.contains(&site))?;
    scan.convert(batch, &(&is_counted & &is_event) & &is_wanted)
}

/// Reads a feed up to where the group was when the scan began.
struct Following {
    scan: Arc<GroupScan>,
    feed: EventStream,
    sites: BTreeSet<SiteId>,
    rules: Option<CompiledRules>,
    /// Events that the rules count and that were dropped when they came: nobody has looked for copies of them.
    recovered: HashSet<(u64, u64)>,
}

impl Following {
    fn piece(
        scan: &Arc<GroupScan>,
        feed: EventStream,
        sites: BTreeSet<SiteId>,
        rules: Option<CompiledRules>,
    ) -> Piece {
        let following = Self {
            scan: Arc::clone(scan),
            feed,
            sites,
            rules,
            recovered: HashSet::new(),
        };
        let batches = stream::try_unfold(following, |mut following| async {
            Ok(following.next().await?.map(|batch| (batch, following)))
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
                let ruled = slices.iter().filter_map(|slice| self.ruled(&rules, slice));
                let ruled: Vec<_> = ruled.collect();
                self.rules = Some(rules);
                event_rows(ruled.iter().filter_map(|(entry, batch, codes)| {
                    Some((*entry, batch, batch.sites.first()?, &**codes))
                }))
            }
        };
        counted(&self.scan, &self.sites, &rows.map_err(unavailable)?).map(Some)
    }

    /// The next ones of wanted sites; none at the end.
    async fn slices(&mut self) -> Result<Vec<StreamSlice>> {
        let (mut slices, mut events) = (Vec::new(), 0);
        let end = EventPosition::end_of(self.scan.applied);
        while self.feed.position() < end && events < FED_EVENTS {
            let fed = self.feed.next(Instant::now() + FEED_LOOK).await;
            if let StreamItem::Slice(slice) = fed.map_err(unavailable)?
                && slice
                    .events()
                    .is_some_and(|it| self.sites.contains(&SiteId(it.site)))
            {
                events += slice.codes.len();
                slices.push(slice);
            }
        }
        Ok(slices)
    }

    /// A slice as the rules have it, alone in its batch, with its verdicts.
    fn ruled(
        &mut self,
        rules: &CompiledRules,
        slice: &StreamSlice,
    ) -> Option<(EntryHead, EventBatch, Vec<u8>)> {
        let came = slice.events()?;
        let ruled = rules.rewrite_events(slice.entry.leader_time, &slice.batch, came);
        let kept = came.events.iter().zip(&slice.codes).enumerate();
        let kept = kept.filter(|(at, _)| ruled.excluded().binary_search(at).is_err());
        let codes = kept
            .zip(&ruled.events().events)
            .map(|((_, (before, code)), after)| {
                let id = (after.id_high, after.id_low);
                match (before.dropped, after.dropped) {
                    (0, 0) => *code,
                    (_, 0) if came.import.is_some() || self.recovered.insert(id) => {
                        Verdict::Accepted.code()
                    }
                    (_, 0) => Verdict::Duplicate.code(),
                    _ => Verdict::Dropped(DropReason::Bot).code(),
                }
            });
        Some((slice.entry, ruled.to_batch(), codes.collect()))
    }
}
