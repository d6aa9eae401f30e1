//! Tests that run the seeded, in-process simulation of a ring under faults.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

use std::{collections::BTreeSet, ops::Range, time::Instant};

use ringtail_sim::{FaultPlan, SimBug, SimOptions, SimReport, sim_replay_command, simulate};

fn run(options: SimOptions) -> SimReport {
    let replay = sim_replay_command(&options);
    let started = Instant::now();
    match simulate(options) {
        Ok(report) => {
            eprintln!("{report} (took {:.1?})", started.elapsed());
            report
        }
        Err(error) => panic!("{error:#}; repeat with `{replay}`"),
    }
}

/// Enough seeds to cover every kind of fault. `ringtail-sim` runs more.
const SEEDS: u64 = 10;

/// The number of seeds in the default gate. `--full` adds the others.
const SMOKE_SEEDS: u64 = 2;

fn assert_guarantees_hold(seeds: Range<u64>) {
    for seed in seeds {
        let report = run(SimOptions::new(seed));
        assert!(
            report.violations.is_empty(),
            "{report}\nrepeat with `{}`",
            sim_replay_command(&report.options)
        );
        assert!(
            report.by_quorum > 50,
            "too few batches were acknowledged: {report}"
        );
    }
}

#[test]
fn first_seeds_violate_no_guarantee() {
    assert_guarantees_hold(0..SMOKE_SEEDS);
}

#[test]
#[ignore = "slow: simulates eight more rings under faults"]
fn further_seeds_violate_no_guarantee() {
    assert_guarantees_hold(SMOKE_SEEDS..SEEDS);
}

#[test]
fn seeds_cover_every_kind_of_fault() {
    let plans = (0..SEEDS).map(|seed| FaultPlan::new(seed, SimOptions::new(seed).duration));
    let faults = plans.flat_map(|plan| plan.faults);
    let kinds: BTreeSet<String> = faults
        .map(|(_, fault)| {
            let name = format!("{fault:?}");
            name.split('(').next().unwrap_or_default().to_owned()
        })
        .collect();
    assert_eq!(kinds.len(), 20, "{kinds:?}");
}

/// The maximum number of seeds needed to detect a bug that a single run may miss.
const SEEDS_MAX: u64 = 6;

/// Runs seeds with an injected bug until a checker reports the expected violation, trying at most [`SEEDS_MAX`] seeds.
fn assert_caught(bug: SimBug, first: u64, expected: &str) {
    let caught = (first..first + SEEDS_MAX).any(|seed| {
        let report = run(SimOptions {
            bug,
            ..SimOptions::new(seed)
        });
        report
            .violations
            .iter()
            .any(|found| found.contains(expected))
    });
    assert!(caught, "{bug} was not caught");
}

#[test]
fn acknowledgements_before_the_write_are_caught() {
    assert_caught(SimBug::AckBeforeWrite, 0, "was acknowledged with");
}

#[test]
fn lost_deduplication_state_is_caught() {
    assert_caught(SimBug::ForgetDedup, 4, "differ");
}

#[test]
fn spool_lost_with_its_process_is_caught() {
    assert_caught(SimBug::VolatileSpool, 10, "was acknowledged with");
}

#[test]
#[ignore = "slow: simulates rings until one finds the fault"]
fn snapshots_without_their_last_rows_are_caught() {
    assert_caught(SimBug::TruncatedSnapshot, 0, "differ");
}

#[test]
fn a_disk_that_lies_about_syncs_is_caught() {
    assert_caught(SimBug::LyingDisk, 0, "no quorum acknowledgement");
}

/// A seed determines the faults and the clients' batches, regardless of how the ring reacts.
#[test]
#[ignore = "slow: simulates the same ring twice"]
fn equal_seeds_inject_the_same_faults_in_the_same_order() {
    let faults = || {
        let report = run(SimOptions::new(2));
        let faults = report.trace.into_iter();
        faults
            .filter(|line| line.contains("FAULT"))
            .collect::<Vec<_>>()
    };
    let (one, other) = (faults(), faults());
    let without_time = |lines: &[String]| -> Vec<String> {
        let texts = lines.iter().filter_map(|line| line.split("FAULT").nth(1));
        texts.map(str::to_owned).collect()
    };
    assert!(one.len() > 10, "{one:?}");
    assert_eq!(without_time(&one), without_time(&other));
    assert_eq!(
        FaultPlan::new(2, SimOptions::new(2).duration),
        FaultPlan::new(2, SimOptions::new(2).duration)
    );
}
