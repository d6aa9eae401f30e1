//! Validates the single-node checkers by showing that they detect injected faults.

use std::time::Duration;

use ringtail_chaos::run::{KillRunOptions, KillRunReport, run_in};
use ringtail_harness::{checkers::Violation, process::TestNodeOptions};

async fn run_with_bug(seed: u64, bug: &str) -> KillRunReport {
    let folder = tempfile::tempdir().unwrap();
    let mut node = TestNodeOptions::new(folder.path()).unwrap();
    node.environment
        .push(("RINGTAIL_PLANTED_BUG".to_owned(), bug.to_owned()));
    let options = KillRunOptions {
        seed,
        kills: 8,
        duration: Duration::ZERO,
        batches_per_second: 60,
        node,
    };
    let report = run_in(folder.path(), options).await.unwrap();
    eprintln!("{bug}: {report}");
    report
}

fn check(report: &KillRunReport, is_expected: impl Fn(&Violation) -> bool) {
    let found = report
        .violations
        .iter()
        .filter(|violation| is_expected(violation))
        .count();
    assert!(found > 0, "the bug was not caught: {report}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledging_before_the_write_is_caught() {
    let report = run_with_bug(11, "ack_before_write").await;
    check(&report, |violation| {
        matches!(violation, Violation::AcknowledgedLost { .. })
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: may need several runs with kills"]
async fn forgetting_the_dedup_ids_on_restart_is_caught() {
    let report = run_with_bug(12, "forget_dedup_on_restart").await;
    check(&report, |violation| {
        matches!(violation, Violation::CountedTwice { .. })
    });
}
