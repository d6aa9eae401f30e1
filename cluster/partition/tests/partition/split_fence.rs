//! Tests that a leader does not acknowledge an entry that follows a split which it has not applied.

use ringtail_cluster_testkit::{APPLY_LOCK, BLOCKED_VISITOR, PartitionNode};
use ringtail_proto::{
    SiteId,
    stored::{
        EventBatch, PartitionEntry, SiteEvents, SplitChange, SplitPhase, StoredEvent,
        partition_entry::Body,
    },
};
use ringtail_ring::SlotSet;

#[tokio::test(flavor = "multi_thread")]
#[allow(clippy::await_holding_lock, reason = "the lock blocks only the actors")]
async fn the_fence_finds_a_split_in_the_unapplied_log() {
    let directory = tempfile::tempdir().unwrap();
    let node = PartitionNode::start(directory.path()).await;
    let (moved, slots) = (SiteId(1), node.partitions.slots());
    let id = slots.group_of(moved);
    let kept = (2..)
        .map(SiteId)
        .find(|it| slots.group_of(*it) == id)
        .unwrap();
    let (group, fence) = (
        node.partitions.group(id).unwrap(),
        node.partitions.fence(id).unwrap(),
    );
    let commit = async |body| {
        let entry = PartitionEntry {
            stamp_ms: 1,
            body: Some(body),
        }
        .to_log();
        (
            group
                .propose(entry.clone())
                .await
                .unwrap()
                .committed()
                .await
                .unwrap(),
            entry,
        )
    };
    let event = |site: SiteId, visitor| {
        let events = vec![StoredEvent {
            visitor,
            ..StoredEvent::default()
        }];
        Body::Events(EventBatch {
            sites: vec![SiteEvents {
                site: site.0,
                events,
                import: None,
            }],
            ..EventBatch::default()
        })
    };

    let blocked = APPLY_LOCK.lock();
    commit(event(kept, BLOCKED_VISITOR)).await;
    let slots = SlotSet::matching(|it| it == moved.slot()).0.into();
    commit(Body::Split(SplitChange {
        group: id.0,
        phase: SplitPhase::HandingOver.into(),
        child: 5,
        slots,
    }))
    .await;
    for (site, is_accepted) in [(moved, false), (kept, true)] {
        let (position, entry) = commit(event(site, 1)).await;
        assert!(fence.check(&entry).is_ok());
        assert_eq!(fence.confirm(&entry, position).await.is_ok(), is_accepted);
    }
    drop(blocked);
    node.stop().await;
}
