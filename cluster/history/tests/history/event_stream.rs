//! Tests that a stream delivers each of a group's events once and in log order, wherever the events are stored.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, SystemTime},
};

use ringtail_archive::{
    Archive, ArchiveOptions, ArchiveSelection, Replay, ReplayItem, StoreLocation,
};
use ringtail_history::{EventPosition, EventStream, HistoryError, StreamItem, StreamSource};
use ringtail_partition::PartitionError;
use ringtail_proto::{LogIndex, SiteId, stored::ArchiveObject};
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout},
};

use crate::support::{
    GROUP, Ring, RingNode, eager, faults::FaultStore, tidy, wait_until, with_batch_events_max,
};

/// A delivered event, as index, slice, offset, site and visitor.
type SeenEvent = (u64, u32, u32, u64, u64);

struct Random(u64);

impl Random {
    /// Uses a new seed in each run. A failure prints the seed, and `RINGTAIL_SEED` sets it.
    fn new() -> Self {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        let seed = match std::env::var("RINGTAIL_SEED") {
            Ok(seed) => seed.parse().unwrap(),
            Err(_) => now.unwrap().as_nanos() as u64 | 1,
        };
        println!("to have the same again: RINGTAIL_SEED={seed}");
        Self(seed)
    }

    fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % end
    }
}

fn open_stream(node: &RingNode, site: Option<u64>, position: EventPosition) -> EventStream {
    open_stream_with_permits(node, site, position, &Arc::new(Semaphore::new(1)))
}

fn open_stream_with_permits(
    node: &RingNode,
    site: Option<u64>,
    position: EventPosition,
    permits: &Arc<Semaphore>,
) -> EventStream {
    let source = StreamSource {
        partitions: node.partitions().clone(),
        archive: Some(node.archive.clone()),
        permits: permits.clone(),
    };
    EventStream::new(source, GROUP, site.map(SiteId), position)
}

/// Returns a deadline that expires almost immediately.
fn short_deadline() -> Instant {
    Instant::now() + Duration::from_millis(20)
}

/// Returns a deadline that only a failing test reaches.
fn long_deadline() -> Instant {
    Instant::now() + crate::support::TIMEOUT
}

/// Opens the archive with empty caches.
async fn archive_in(store: &FaultStore) -> Archive {
    let options = ArchiveOptions::new(StoreLocation::parse("s3://memory").unwrap());
    let store = Arc::new(store.clone());
    Archive::open_store(store, options, "ring").await.unwrap()
}

/// Reads events until the stream is idle and has passed the given entry.
async fn drain(stream: &mut EventStream, through: LogIndex) -> Vec<(EventPosition, u64)> {
    let mut seen = Vec::new();
    wait_until("the stream reaches the end", async || {
        match stream.next(short_deadline()).await.unwrap() {
            StreamItem::Slice(slice) => {
                for (number, event) in slice.events().unwrap().events.iter().enumerate() {
                    seen.push((slice.position(number), event.visitor));
                }
                false
            }
            StreamItem::Progress(position) => position >= EventPosition::end_of(through),
        }
    })
    .await;
    seen
}

/// Reads at most `max` events and then drops the stream, even in the middle of a slice.
async fn take_events(
    node: &RingNode,
    site: Option<u64>,
    position: &mut EventPosition,
    seen: &mut Vec<SeenEvent>,
    max: u64,
) -> Result<(), HistoryError> {
    let mut stream = open_stream(node, site, *position);
    let mut left = max;
    while left > 0 {
        let until = Instant::now() + Duration::from_secs(2);
        let slice = match stream.next(until).await? {
            StreamItem::Progress(through) => {
                assert!(through >= *position);
                *position = through;
                let applied = node.partitions().group(GROUP).unwrap().applied();
                let is_all = applied.is_none_or(|applied| applied.index <= through.index);
                // Also disconnect if the stream has to wait.
                if is_all || Instant::now() >= until {
                    return Ok(());
                }
                continue;
            }
            StreamItem::Slice(slice) => slice,
        };
        let events = slice.events().unwrap();
        for (number, event) in events.events.iter().enumerate() {
            let at = slice.position(number);
            if at <= *position || left == 0 {
                continue;
            }
            *position = at;
            seen.push((at.index.0, at.slice, at.offset, events.site, event.visitor));
            left -= 1;
        }
    }
    Ok(())
}

/// Returns all archived events of the group, or of one site.
async fn archived_events(node: &RingNode, site: Option<u64>) -> Vec<SeenEvent> {
    let objects: Vec<ArchiveObject> = node.objects().into_values().collect();
    let selection = ArchiveSelection {
        site: site.map(SiteId),
        ..ArchiveSelection::default()
    };
    let mut replay = Replay::events_only(node.archive.clone(), &objects, selection).unwrap();
    let mut all = Vec::new();
    while let Some(item) = replay.next().await.unwrap() {
        let ReplayItem::Events(slice) = item else {
            unreachable!()
        };
        let site = slice.events().unwrap();
        for (event, offset) in site.events.iter().zip(&slice.offsets) {
            let at = (slice.entry.index.0, slice.slice, *offset);
            all.push((at.0, at.1, at.2, site.site, event.visitor));
        }
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
async fn resuming_subscriber_sees_each_event_once_during_merges_and_log_purges() {
    let ring = Ring::new(tidy());
    let node = ring.bootstrap().await;
    let mut random = Random::new();
    let site = node.sites()[0];
    let mut all = (EventPosition::default(), Vec::new());
    let mut one = (EventPosition::default(), Vec::new());
    for visitor in 1..15 {
        node.submit(visitor..visitor + 1).await;
        match random.below(3) {
            0 => node.archive_all().await,
            1 => node.checkpoint().await,
            _ => {}
        }
        let max = random.below(60);
        take_events(&node, None, &mut all.0, &mut all.1, max)
            .await
            .unwrap();
        take_events(&node, Some(site), &mut one.0, &mut one.1, random.below(4))
            .await
            .unwrap();
    }
    node.archive_all().await;
    for (site, (position, seen)) in [(None, &mut all), (Some(site), &mut one)] {
        let expected = archived_events(&node, site).await;
        assert_eq!(
            expected.len(),
            if site.is_some() {
                28
            } else {
                28 * node.sites().len()
            }
        );
        wait_until("the subscriber has caught up", async || {
            take_events(&node, site, position, seen, 1_000)
                .await
                .unwrap();
            seen.len() >= expected.len()
        })
        .await;
        assert_eq!(*seen, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn subscriber_moves_between_nodes_across_leader_changes() {
    let ring = Ring::new(eager());
    let nodes = ring.bootstrap_three().await;
    let mut random = Random::new();
    let (mut position, mut seen) = (EventPosition::default(), Vec::new());
    for visitor in 1..13 {
        RingNode::submit_via_leader(&nodes, visitor).await;
        match random.below(4) {
            0 => RingNode::archive_via_leader(&nodes).await,
            1 => RingNode::move_leadership(&nodes).await,
            2 => nodes[random.below(3) as usize].checkpoint().await,
            _ => {}
        }
        for node in &nodes {
            node.archiver.run_once(false).await;
        }
        // The chosen node may lag, in which case the missing events are read from another node later.
        let node = &nodes[random.below(3) as usize];
        let max = random.below(40);
        match take_events(node, None, &mut position, &mut seen, max).await {
            Ok(()) | Err(HistoryError::Partition(PartitionError::NotInitialized(_))) => {}
            // Another node archived the object, and this one has not fetched it yet.
            Err(HistoryError::Archive(_)) => {}
            Err(error) => panic!("{error}"),
        }
    }
    RingNode::archive_via_leader(&nodes).await;
    wait_until("the first node has all objects", async || {
        nodes[0].archiver.run_once(false).await;
        let objects = nodes[0].objects();
        let missing_objects = nodes[0].partitions().missing_objects(GROUP).unwrap();
        nodes.iter().all(|node| node.objects() == objects) && missing_objects.is_empty()
    })
    .await;
    let expected = archived_events(&nodes[0], None).await;
    assert_eq!(expected.len(), 24 * nodes[0].sites().len());
    wait_until("the subscriber has caught up", async || {
        take_events(&nodes[0], None, &mut position, &mut seen, 1_000)
            .await
            .unwrap();
        seen.len() >= expected.len()
    })
    .await;
    assert_eq!(seen, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_subscriber_receives_new_events() {
    let ring = Ring::new(eager());
    let node = ring.bootstrap().await;
    let waits = AtomicBool::new(false);
    let (mut position, mut seen) = (EventPosition::default(), Vec::new());
    let follow = async {
        let mut stream = open_stream(&node, None, position);
        while seen.len() < 2 * node.sites().len() {
            waits.store(true, Ordering::Relaxed);
            if let StreamItem::Slice(slice) = stream.next(long_deadline()).await.unwrap() {
                for number in 0..slice.codes.len() {
                    assert!(slice.position(number) > position);
                    position = slice.position(number);
                    seen.push(position);
                }
            }
        }
    };
    let submit = async {
        wait_until("the subscriber is waiting", async || {
            waits.load(Ordering::Relaxed)
        })
        .await;
        node.submit(1..2).await;
    };
    timeout(crate::support::TIMEOUT, async {
        tokio::join!(follow, submit)
    })
    .await
    .expect("the events arrive");
}

#[tokio::test(flavor = "multi_thread")]
async fn cancelling_a_read_loses_no_events() {
    let ring = Ring::new(with_batch_events_max(8));
    let store = FaultStore::new();
    let archive = archive_in(&store).await;
    let node = ring.start_with_archive(1, &[GROUP], archive).await;
    node.initialize().await;
    node.submit(1..7).await;
    node.archive_all().await;
    let expected = archived_events(&node, None).await;
    assert!(node.objects().len() > 2);
    let source = StreamSource {
        partitions: node.partitions().clone(),
        archive: Some(Arc::new(archive_in(&store).await)),
        permits: Arc::new(Semaphore::new(1)),
    };
    let mut stream = EventStream::new(source, GROUP, None, EventPosition::default());
    let mut seen = Vec::new();
    let reads = store.hold_reads().await;
    for _ in 0..3 {
        let item = stream.next(short_deadline()).await.unwrap();
        assert_eq!(
            item,
            StreamItem::Progress(EventPosition::default()),
            "the position does not skip the object"
        );
        let dropped = timeout(Duration::from_millis(5), stream.next(long_deadline())).await;
        assert!(dropped.is_err());
    }
    drop(reads);
    wait_until("all events have arrived", async || {
        // Each read is cancelled by a short timeout at an arbitrary point.
        let item = timeout(Duration::from_micros(300), stream.next(long_deadline())).await;
        if let Ok(StreamItem::Slice(slice)) = item.map(Result::unwrap) {
            let site = slice.events().unwrap();
            for (number, event) in site.events.iter().enumerate() {
                let at = slice.position(number);
                seen.push((at.index.0, at.slice, at.offset, site.site, event.visitor));
            }
        }
        seen.last() >= expected.last()
    })
    .await;
    assert_eq!(seen, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_share_one_object_permit_and_releasing_buffers_frees_it() {
    let ring = Ring::new(with_batch_events_max(8));
    let node = ring.bootstrap().await;
    node.submit(1..5).await;
    node.archive_all().await;
    let archived = node
        .partitions()
        .archive_state(GROUP)
        .unwrap()
        .archived
        .unwrap();
    let permits = Arc::new(Semaphore::new(1));
    let open = || open_stream_with_permits(&node, None, EventPosition::default(), &permits);
    let (mut slow, mut other) = (open(), open());
    let StreamItem::Slice(first) = slow.next(long_deadline()).await.unwrap() else {
        panic!("the archive starts with events")
    };
    assert_eq!(permits.available_permits(), 0);
    let item = other.next(short_deadline()).await.unwrap();
    assert_eq!(
        item,
        StreamItem::Progress(EventPosition::default()),
        "the stream waits for a permit"
    );
    slow.release_buffers();
    let all = drain(&mut other, archived).await;
    assert_eq!(
        permits.available_permits(),
        1,
        "an idle stream holds no permit"
    );
    let remainder = drain(&mut slow, archived).await;
    let taken = first.events().unwrap().events.len();
    assert_eq!(all[taken..], remainder);
    assert_eq!(all.len(), 8 * node.sites().len());
}

#[tokio::test(flavor = "multi_thread")]
async fn position_after_the_last_event_is_the_end_of_the_entry() {
    let ring = Ring::new(eager());
    let node = ring.bootstrap().await;
    node.submit(1..3).await;
    let mut ends = Vec::new();
    for _ in 0..2 {
        let mut stream = open_stream(&node, None, EventPosition::default());
        let mut positions = Vec::new();
        while positions.len() < 2 * node.sites().len() {
            if let StreamItem::Slice(slice) = stream.next(long_deadline()).await.unwrap() {
                assert!(slice.end().is_end(), "each entry has one slice");
                assert!(slice.end() > slice.position(slice.codes.len() - 1));
                positions.push(slice.end());
            }
        }
        ends.push(positions);
        node.archive_all().await;
    }
    assert_eq!(
        ends[0], ends[1],
        "positions from the log and from the archive are equal"
    );
}
