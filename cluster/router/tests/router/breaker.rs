//! Tests that the circuit breaker opens for an unreachable leader and closes when the leader responds again.

use std::{env, process::Command};

use metrics_exporter_prometheus::PrometheusBuilder;
use ringtail_router::{Durability, RouterOptions};

use crate::support::{
    events,
    ring::{Ring, short_timeouts, until},
};

/// Set in the child process that runs only this test.
const IS_ALONE: &str = "RINGTAIL_TEST_IS_ALONE";

/// The metrics recorder is global and would count all tests of the process, so this test runs in a child process.
#[test]
fn the_breaker_of_a_dead_leader_opens_and_closes_once_it_is_back() {
    if env::var_os(IS_ALONE).is_some() {
        return actix_rt::System::new().block_on(opens_and_closes());
    }
    let name = "breaker::the_breaker_of_a_dead_leader_opens_and_closes_once_it_is_back";
    let output = Command::new(env::current_exe().unwrap())
        .args(["--exact", name])
        .env(IS_ALONE, "1")
        .output()
        .unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && stdout.contains("1 passed"),
        "{stdout}"
    );
}

async fn opens_and_closes() {
    let metrics = PrometheusBuilder::new().install_recorder().unwrap();
    let has_metric = |line: &str| metrics.render().contains(line);
    let breaker_is = |state: u8| has_metric(&format!("breaker_state{{peer=\"1\"}} {state}"));
    let ring = Ring::start(RouterOptions {
        breaker_open_ms: 200,
        ..short_timeouts()
    })
    .await;
    let (site, router) = (ring.site_of(1), ring.router(2));
    let mut submission = router.submit(site, events(0..1), None).unwrap();
    assert_eq!(submission.committed().await, Ok(Durability::Quorum));
    assert!(breaker_is(0));
    ring.isolate(1, true);
    let mut submission = router.submit(site, events(1..2), None).unwrap();
    until("the breaker is open", || breaker_is(2)).await;
    assert_eq!(submission.committed().await, Ok(Durability::Spooled));
    ring.isolate(1, false);
    until("the breaker is closed", || breaker_is(0)).await;
    ring.until_spools_are_empty().await;
    assert_eq!(ring.accepted().len(), 2);
    for line in [
        "ringtail_route_breaker_refused_total ",
        "ringtail_route_retries_total{reason=\"unavailable\"} ",
        "ringtail_route_forwards_total 2",
        "ringtail_route_spooled_events_total 1",
        "ringtail_route_spool_forwarded_events_total 1",
        "ringtail_route_spool_files 0",
        "ringtail_route_spool_oldest_seconds 0",
    ] {
        assert!(has_metric(line), "{line} is not in\n{}", metrics.render());
    }
    ring.stop().await;
}
