//! Who is the same person: found once, before anything goes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ringtail_analytics::{RuleSet, ExclusionSubject};
use ringtail_history::{EventStream, EventPosition, StreamItem, StreamSlice, StreamSource};
use ringtail_metadata::{ERASED_VISITORS_MAX, Erasure, ErasureSubject};
use ringtail_proto::{SiteId, UnixMillis};
use tokio::{sync::Semaphore, time::Instant};

use super::{Eraser, ErasingError};

/// A client's time may be a minute ahead of the stamp of its entry, and clocks of leaders differ by less than a second: what
/// was logged before the erasure may have happened so long after it.
pub(super) const AHEAD_MS_MAX: i64 = 61_000;
/// The past is asked for so long before somebody looks whether it has ended.
const FEED_WAIT_MAX: Duration = Duration::from_secs(1);

/// Whom an erasure covers.
pub(super) struct Linked {
    /// Hashes of the visitors that a user was; more than are allowed are not all here.
    pub(super) visitors: BTreeSet<u64>,
    /// Events up to here go.
    pub(super) until: UnixMillis,
}

impl Linked {
    pub(super) fn are_too_many(&self) -> bool {
        self.visitors.len() > ERASED_VISITORS_MAX
    }
}

impl Eraser {
    /// Looks through all that the group has of the site. Whatever was acknowledged before the erasure was asked for is in it.
    pub(super) async fn linked(&self, erasure: &Erasure) -> Result<Linked, ErasingError> {
        let group = self.partitions.slots().group_of(erasure.site);
        let raft = self.partitions.group(group)?;
        raft.ready()
            .await
            .map_err(ringtail_partition::PartitionError::from)?;
        let end = *raft.watch_applied().borrow();
        let end = end.map(|position| position.index).unwrap_or_default();
        let mut linked = Linked {
            visitors: BTreeSet::new(),
            until: UnixMillis(erasure.requested_at.0 + AHEAD_MS_MAX),
        };
        let ErasureSubject::User(user) = &erasure.subject else {
            return Ok(linked);
        };
        linked.visitors = self.linked_before(erasure.site, *user)?;
        let _turn = self.searches.acquire().await;
        let source = StreamSource {
            partitions: Arc::clone(&self.partitions),
            archive: self.past.archive(),
            permits: Arc::new(Semaphore::new(1)),
        };
        let first = EventPosition::default();
        let mut feed = EventStream::new(source, group, Some(erasure.site), first);
        loop {
            let through = match feed.next(Instant::now() + FEED_WAIT_MAX).await? {
                StreamItem::Slice(slice) => {
                    collect(*user, &slice, &mut linked.visitors);
                    slice.entry.index
                }
                StreamItem::Progress(position) => position.index,
            };
            if through >= end || linked.are_too_many() {
                return Ok(linked);
            }
        }
    }
}

impl Eraser {
    /// The visitors that an earlier erasure found to be the same user: the events that told so are gone, and who comes back
    /// without a login is still them.
    fn linked_before(&self, site: SiteId, user: [u8; 16]) -> Result<BTreeSet<u64>, ErasingError> {
        let past = self.metadata.view().generation_set(site);
        let rules = past.map(|past| past.serving.rules.clone());
        let Some(rules) = rules.filter(|rules| !rules.is_empty()) else {
            return Ok(BTreeSet::new());
        };
        let mut without = RuleSet::decode(&rules)?.exclusions.into_iter();
        let visitors = without.find_map(|without| match without.subject {
            ExclusionSubject::User { id, visitors } if id == user => Some(visitors),
            _ => None,
        });
        Ok(visitors.into_iter().flatten().collect())
    }
}

/// Takes the visitors of a user's events, also as they were called the day before.
fn collect(user: [u8; 16], slice: &StreamSlice, visitors: &mut BTreeSet<u64>) {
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
