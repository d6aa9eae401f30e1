//! Resolution of the visitors that belong to an erased user. This runs once, before any data is deleted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ringtail_analytics::{ExclusionSubject, RuleSet};
use ringtail_history::{EventPosition, EventStream, StreamItem, StreamSlice, StreamSource};
use ringtail_metadata::{ERASED_VISITORS_MAX, Erasure, ErasureSubject};
use ringtail_proto::{SiteId, UnixMillis};
use tokio::{sync::Semaphore, time::Instant};

use super::{ErasureError, ErasureJob};

/// How far after the request the time of an already logged event can lie. A client's time can be a minute ahead of the
/// leader timestamp, and leader clocks differ by less than a second.
pub(super) const AHEAD_MS_MAX: i64 = 61_000;
/// How long to wait for the event stream before checking whether the search is complete.
const STREAM_POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// The visitors and the time range that an erasure covers.
pub(super) struct ResolvedIdentity {
    /// The hashes of the user's visitors. The set is incomplete if it exceeds the limit.
    pub(super) visitors: BTreeSet<u64>,
    /// Events up to this time are erased.
    pub(super) until: UnixMillis,
}

impl ResolvedIdentity {
    pub(super) fn exceeds_limit(&self) -> bool {
        self.visitors.len() > ERASED_VISITORS_MAX
    }
}

impl ErasureJob {
    /// Searches the site's whole history for the user's visitors. The search includes every event acknowledged before
    /// the erasure was requested.
    pub(super) async fn resolve_identity(
        &self,
        erasure: &Erasure,
    ) -> Result<ResolvedIdentity, ErasureError> {
        let group = self.partitions.slots().group_of(erasure.site);
        let raft = self.partitions.group(group)?;
        raft.ready()
            .await
            .map_err(ringtail_partition::PartitionError::from)?;
        let end = *raft.watch_applied().borrow();
        let end = end.map(|position| position.index).unwrap_or_default();
        let mut identity = ResolvedIdentity {
            visitors: BTreeSet::new(),
            until: UnixMillis(erasure.requested_at.0 + AHEAD_MS_MAX),
        };
        let ErasureSubject::User(user) = &erasure.subject else {
            return Ok(identity);
        };
        identity.visitors = self.previously_linked_visitors(erasure.site, *user)?;
        let _permit = self.searches.acquire().await;
        let source = StreamSource {
            partitions: Arc::clone(&self.partitions),
            archive: self.archive_service.archive(),
            permits: Arc::new(Semaphore::new(1)),
        };
        let first = EventPosition::default();
        let mut stream = EventStream::new(source, group, Some(erasure.site), first);
        loop {
            let through = match stream.next(Instant::now() + STREAM_POLL_TIMEOUT).await? {
                StreamItem::Slice(slice) => {
                    collect_visitors(*user, &slice, &mut identity.visitors);
                    slice.entry.index
                }
                StreamItem::Progress(position) => position.index,
            };
            if through >= end || identity.exceeds_limit() {
                return Ok(identity);
            }
        }
    }
}

impl ErasureJob {
    /// Returns the visitors that an earlier erasure linked to the user. The linking events are gone, but a visitor who
    /// returns without logging in is still that user.
    fn previously_linked_visitors(
        &self,
        site: SiteId,
        user: [u8; 16],
    ) -> Result<BTreeSet<u64>, ErasureError> {
        let generation_set = self.metadata.view().generation_set(site);
        let rules = generation_set.map(|generation_set| generation_set.serving.rules.clone());
        let Some(rules) = rules.filter(|rules| !rules.is_empty()) else {
            return Ok(BTreeSet::new());
        };
        let mut exclusions = RuleSet::decode(&rules)?.exclusions.into_iter();
        let visitors = exclusions.find_map(|exclusion| match exclusion.subject {
            ExclusionSubject::User { id, visitors } if id == user => Some(visitors),
            _ => None,
        });
        Ok(visitors.into_iter().flatten().collect())
    }
}

/// Adds the visitors of the user's events to `visitors`, including their IDs from the previous day.
fn collect_visitors(user: [u8; 16], slice: &StreamSlice, visitors: &mut BTreeSet<u64>) {
    let Some(events) = slice.events() else { return };
    let mut is_user: BTreeMap<u32, bool> = BTreeMap::new();
    for event in &events.events {
        let Some(position) = event.user_id_plus_one.checked_sub(1) else {
            continue;
        };
        let is_user = is_user.entry(position).or_insert_with(|| {
            let text = slice.batch.texts.get(position as usize);
            text.is_some_and(|text| ExclusionSubject::user_hash(text) == user)
        });
        if *is_user {
            let previous = event.visitor_previous;
            let previous = (previous != 0).then_some(previous);
            let both = std::iter::once(event.visitor).chain(previous);
            visitors.extend(both.map(ExclusionSubject::visitor_hash));
        }
    }
}
