//! Tests of the beacons that wait for a round.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ringtail_proto::{UnixMillis, stored::partition_entry::Body};
use ringtail_ring::SlotTable;
use ringtail_router::{Executor, Router, RouterOptions};
use ringtail_runtime::FixedClock;

use crate::support::{
    GROUP, HeldLog, SITE, events, ids_of, local_route, single_node_deps, verdicts_of,
};

const START_MS: i64 = 1_000_000;

/// Lets the batcher run. Paused time does not advance meanwhile.
async fn run_tasks() {
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
}

#[actix_rt::test]
async fn beacons_keep_their_times_and_delay_neither_a_batch_nor_the_shutdown() {
    let (log, clock) = (
        HeldLog::new(),
        Arc::new(FixedClock::new(UnixMillis(START_MS))),
    );
    let (routes, deps) = (
        vec![local_route(GROUP, log.clone())],
        single_node_deps(clock.clone(), Executor::CurrentThread),
    );
    let router = Router::start(
        RouterOptions::default(),
        SlotTable::even(1).unwrap(),
        routes,
        deps,
    )
    .await
    .unwrap();
    tokio::time::pause();
    let beacon = |id| {
        clock.advance(Duration::from_millis(1));
        router.submit_beacon(SITE, events(id..id + 1)).unwrap()
    };
    let finish = async |entry| {
        clock.advance(Duration::from_millis(2));
        run_tasks().await;
        assert_eq!(log.count(), entry + 1);
        log.finish(entry);
        run_tasks().await;
        assert_eq!(log.count(), entry + 1);
        let Some(Body::Events(batch)) = log.entry(entry).body else {
            panic!("the entry has no events")
        };
        Vec::from_iter(batch.sites[0].events.iter().map(|it| it.time_ms))
    };

    // The third beacon in flight starts a round.
    let _beacons = [0, 1, 2, 3].map(beacon);
    assert_eq!(finish(0).await, [START_MS + 1, START_MS + 2]);
    let _batch = router.submit(SITE, events(4..5), None).unwrap();
    assert_eq!(finish(1).await, [START_MS + 3, START_MS + 4, 0]);

    let _list = router.submit_beacon(SITE, events(6..8)).unwrap();
    log.proposed(3).await;
    assert_eq!(finish(2).await, [START_MS + 8, START_MS + 9]);

    // This node's clock is now far behind the group's time, so the entry's timestamp counts.
    log.leader_time.store(START_MS + 60_000, Ordering::SeqCst);
    let [_, _, last] = [8, 9, 5].map(beacon);
    assert_eq!(finish(3).await, [0, 0]);
    assert_eq!(
        tokio::join!(router.shutdown(Duration::from_secs(10)), finish(4)),
        (true, vec![0])
    );
    assert_eq!(ids_of(&log.entry(4)), [5]);
    assert_eq!(last.applied().await, Ok(verdicts_of(5..6)));
}
