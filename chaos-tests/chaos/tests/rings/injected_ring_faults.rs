//! Each test injects a bug into a ring and expects the checkers to catch it.

use std::process::Command;

use ringtail_harness::process::binary;
use serde_json::Value;

/// The maximum number of seeds to try. A network cut exposes a bug only if it hits a request in flight.
const TRIES_MAX: u64 = 4;

/// Runs the chaos test with an injected fault and returns the kinds of violation found.
fn violation_kinds(bug: &str, seed: u64, faults: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringtail-chaos"));
    command
        .args(["--once", "--json", "--partitions", "4"])
        .args(["--seed", &seed.to_string()])
        .args(["--live-seconds-max", "60"])
        .args(["--history-lines", "20000"])
        .env("RINGTAIL_BIN", binary().unwrap())
        .env("RINGTAIL_PLANTED_BUG", bug);
    for fault in faults {
        command.args(["--fault", fault]);
    }
    let output = command.output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    eprintln!("{bug}, seed {seed}: {report}\n{stderr}");
    let violations = report["violations"].as_array().unwrap().iter();
    violations
        .map(|violation| violation["kind"].as_str().unwrap().to_owned())
        .collect()
}

fn check(bug: &str, faults: &[&str], expected: &[&str]) {
    let is_caught = (1..=TRIES_MAX).any(|seed| {
        let found = violation_kinds(bug, seed, faults);
        found.iter().any(|kind| expected.contains(&kind.as_str()))
    });
    assert!(is_caught, "{bug} was not caught by any of {expected:?}");
}

#[test]
#[ignore = "slow: may need several runs of a ring under faults"]
fn acknowledging_before_a_quorum_is_caught() {
    let faults = ["cut-off", "cut-off", "cut-off"];
    let expected = ["acknowledged_lost", "probes"];
    check("ack_before_quorum", &faults, &expected);
}

#[test]
#[ignore = "slow: may need several runs of a ring under faults"]
fn spool_lost_on_restart_is_caught() {
    let expected = ["acknowledged_lost", "probes"];
    check("spool_lost_on_restart", &["cut-all-kill-all"], &expected);
}

#[test]
#[ignore = "slow: may need several runs of a ring under faults"]
fn a_snapshot_that_lacks_a_row_is_caught() {
    let faults = ["rolling-restart", "lost-data"];
    let expected = ["diverged", "acknowledged_lost", "numbers"];
    check("snapshot_skips_row", &faults, &expected);
}

/// This test needs disks that can be frozen, and therefore root.
#[test]
#[ignore = "slow: may need several runs of a ring under faults"]
fn leader_that_keeps_its_term_after_a_restart_is_caught() {
    if ringtail_testkit::SmallDisk::mount(1).is_none() {
        return;
    }
    let faults = ["kill-all-unsynced", "kill-all-unsynced"];
    let expected = ["diverged", "acknowledged_lost", "probes", "numbers"];
    check("leader_restore", &faults, &expected);
}
