//! Tests that a ring of three real nodes keeps its guarantees under faults. This is the short form of `cargo xtask
//! chaos`.

use std::{
    process::Command,
    sync::{Mutex, PoisonError},
};

use ringtail_chaos::run::random_seed;
use ringtail_harness::process::binary;
use serde_json::Value;

/// Two concurrent rings would disturb each other.
static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

/// Enough lines for a snapshot to have several chunks, but few enough for a development build.
const HISTORY_LINES: u32 = 20_000;
/// A generous limit, because timing is measured only in the long runs.
const LIVE_SECONDS_MAX: &str = "60";

fn run_chaos(extra_arguments: &[&str], faults: &[&str]) -> Value {
    let _alone = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let seed = random_seed().to_string();
    eprintln!("seed {seed}");
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringtail-chaos"));
    command
        .args(["--once", "--json", "--partitions", "4", "--seed", &seed])
        .args(["--batches-per-second", "20"])
        .args(["--live-seconds-max", LIVE_SECONDS_MAX])
        .arg(format!(
            "--history-lines={}",
            ringtail_testkit::scaled(HISTORY_LINES)
        ))
        .args(extra_arguments)
        .env("RINGTAIL_BIN", binary().unwrap());
    for fault in faults {
        command.args(["--fault", fault]);
    }
    let output = command.output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let found = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{found}\n{stderr}");
    serde_json::from_str(&found).unwrap()
}

fn assert_injected(report: &Value, faults: &[&str]) {
    eprintln!("{report}");
    assert_eq!(report["rounds"], 1);
    // The load lasts as long as the faults, and a single kill is over after about 200 events.
    let acknowledged_min = if faults == ["kill-leader"] { 50 } else { 200 };
    assert!(
        report["acknowledged"].as_u64().unwrap() > acknowledged_min,
        "{report}"
    );
    assert!(report["reads"].as_u64().unwrap() > 50, "{report}");
    let injected: Vec<&str> = report["faults"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["fault"].as_str().unwrap())
        .collect();
    for fault in faults {
        assert!(
            injected.contains(fault),
            "{fault} was not injected: {report}"
        );
    }
}

#[test]
fn a_ring_loses_nothing_when_its_leader_is_killed() {
    let faults = ["kill-leader"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under faults for half a minute or more"]
fn a_ring_loses_nothing_through_cuts_and_restarts() {
    let faults = ["cut-one-way", "cut-all-kill-all"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn partitions_split_while_nodes_are_killed() {
    let faults = ["split", "split-and-kill"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under heavy load"]
fn a_greedy_account_costs_another_team_no_request() {
    let faults = ["greedy-tenant"];
    // Unoptimized nodes saturate the CPUs, so report times are judged only in the long runs.
    assert_injected(&run_chaos(&["--slowdown-max", "1000"], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn without_namespaces_proxies_cut_the_network() {
    let faults = ["cut-off", "kill-follower"];
    let report = run_chaos(&["--loopback"], &faults);
    assert_injected(&report, &faults);
    assert_eq!(report["place"], "loopback with a proxy before each node");
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn ring_survives_operator_mistakes_and_a_rejecting_bucket() {
    let faults = ["bucket-refuses", "removed-runs-on", "old-copy"];
    assert_injected(&run_chaos(&["--loopback"], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn completely_full_disks_stop_no_node() {
    let report = run_chaos(&[], &["calm", "no-byte-left", "no-byte-left-anywhere"]);
    let left_out = report["left_out"].as_array().unwrap();
    if left_out.is_empty() {
        assert_injected(&report, &["no-byte-left", "no-byte-left-anywhere"]);
    } else {
        ringtail_testkit::skip("cannot mount a disk for each node, which needs root");
    }
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn ring_survives_damaged_files_and_a_jump_of_all_clocks() {
    ringtail_testkit::require(ringtail_testkit::tools::FAKETIME);
    let faults = ["damaged-log", "damaged-archive", "clock-jump"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: runs a ring under faults for a minute or more"]
fn ring_survives_a_damaged_store_a_damaged_spool_and_a_slow_copy() {
    let faults = ["damaged-store", "damaged-spool", "slow-copy"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: grows a ring to five nodes twice"]
fn five_nodes_survive_a_lost_zone_and_two_lost_nodes() {
    let faults = ["lost-zone", "two-of-five-lost"];
    assert_injected(&run_chaos(&[], &faults), &faults);
}

#[test]
#[ignore = "slow: recovers a ring and lets it grow again"]
fn ring_is_recovered_after_losing_its_majority() {
    let faults = ["lost-majority", "bucket-refuses"];
    assert_injected(&run_chaos(&["--loopback"], &faults), &faults);
}
