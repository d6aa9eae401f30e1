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

/// A bug shows only if a kill happens at the right moment, so a run that finds nothing is repeated with another seed.
async fn assert_caught(bug: &str, is_expected: impl Fn(&Violation) -> bool) {
    for seed in 11..16 {
        let report = run_with_bug(seed, bug).await;
        if report.violations.iter().any(&is_expected) {
            return;
        }
    }
    panic!("no run has caught the bug {bug}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledging_before_the_write_is_caught() {
    assert_caught("ack_before_write", |violation| {
        matches!(violation, Violation::AcknowledgedLost { .. })
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: may need several runs with kills"]
async fn forgetting_the_dedup_ids_on_restart_is_caught() {
    assert_caught("forget_dedup_on_restart", |violation| {
        matches!(violation, Violation::CountedTwice { .. })
    })
    .await;
}
