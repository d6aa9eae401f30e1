//! Tests of building generations from the archive and the log, including pauses.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_history::{
    DesiredGeneration, DesiredGenerations, DesiredSiteState, GenerationBuilder,
    GenerationReconciler,
};
use ringtail_proto::{Generation, SiteGeneration, SiteId};

use crate::support::{Ring, eager};

/// A desired state in which one site has a second generation.
struct TestDesiredGenerations {
    site: SiteId,
    /// The number of checks that report the build as running. After that, it is paused.
    steps: Mutex<u64>,
}

impl DesiredGenerations for TestDesiredGenerations {
    fn sites(&self) -> Vec<SiteId> {
        vec![self.site]
    }

    fn for_site(&self, site: SiteId) -> Option<DesiredSiteState> {
        let generations = [0, 1].map(|number| DesiredGeneration {
            generation: Generation(number),
            rules: Bytes::new(),
        });
        (site == self.site).then(|| DesiredSiteState {
            site,
            last: Generation(1),
            generations: generations.into(),
            is_deleted: false,
        })
    }

    fn is_paused(&self, _: SiteGeneration) -> bool {
        let mut steps = self.steps.lock();
        let is_paused = *steps == 0;
        *steps = steps.saturating_sub(1);
        is_paused
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_build_stops_and_later_resumes() {
    let ring = Ring::new(eager());
    let node = ring.bootstrap().await;
    let site = SiteId(node.sites()[0]);
    let first = SiteGeneration::first(site);
    let second = SiteGeneration {
        generation: Generation(1),
        ..first
    };
    let desired_state = Arc::new(TestDesiredGenerations {
        site,
        steps: Mutex::new(0),
    });
    let (partitions, archive) = (node.partitions(), node.archive.clone());
    let reconciler = GenerationReconciler::new(partitions.clone(), desired_state.clone(), eager());
    let builder =
        GenerationBuilder::new(partitions.clone(), archive, desired_state.clone(), eager());
    let built_events = || builder.progress(second).map(|progress| progress.events);
    node.submit(1..3).await;
    node.archive_all().await;
    assert_eq!(reconciler.run_once().await, 1);

    assert_eq!(builder.run_once().await, 0);
    assert_eq!(built_events(), None, "the build has not started");

    // This time the build pauses after it has replayed the entries archived so far.
    *desired_state.steps.lock() = 1;
    assert_eq!(builder.run_once().await, 0);
    assert_eq!(built_events(), Some(4));
    node.submit(3..5).await;
    node.archive_all().await;
    assert_eq!(builder.run_once().await, 0);
    assert_eq!(built_events(), Some(4));
    assert!(
        partitions.view::<u64>(second).await.is_err(),
        "the generation cannot be queried yet"
    );

    *desired_state.steps.lock() = u64::MAX;
    assert_eq!(builder.run_once().await, 1);
    assert_eq!(built_events(), Some(8), "each event is applied once");
    for generation in [first, second] {
        assert_eq!(partitions.view::<u64>(generation).await.unwrap().view, 8);
    }
}
