//! Tests that a node that is killed at random moments under load loses no acknowledged event and counts none twice.

use std::time::Duration;

use ringtail_chaos::run::{KillRunOptions, random_seed, run_in};
use ringtail_harness::{checkers::Violation, process::TestNodeOptions};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_count_exactly_once_through_kills() {
    check(8).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: kills and restarts a node many times"]
async fn acknowledged_events_count_exactly_once_through_many_kills() {
    check(22).await;
}

async fn check(kills: u32) {
    let folder = tempfile::tempdir().unwrap();
    let seed = random_seed();
    let options = KillRunOptions {
        seed,
        kills,
        duration: Duration::ZERO,
        batches_per_second: 150,
        node: TestNodeOptions::new(folder.path()).unwrap(),
    };
    let replay = options.replay_command();
    let report = run_in(folder.path(), options).await.unwrap();
    eprintln!("{report}");
    // Restart time depends on the machine's load, so it is measured by `cargo xtask bench` instead.
    let is_slow = |violation: &&Violation| matches!(violation, Violation::SlowRestart { .. });
    let mut violations = report.violations.iter();
    assert!(
        violations.all(|violation| is_slow(&violation)),
        "{report}repeat with `{replay}`"
    );
    assert_eq!(report.kills, kills);
    assert!(
        report.acknowledged > 1_000,
        "the load was too small to prove anything: {report}"
    );
    assert!(
        report.duplicates > 0,
        "no retry hit an event that was already counted: {report}"
    );
}
