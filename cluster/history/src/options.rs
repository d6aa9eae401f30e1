//! Intervals and limits of the history jobs.

use ringtail_archive::MergeOptions;

/// Intervals and limits for archiving and generation builds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryOptions {
    /// The interval between rounds. Default 2 seconds.
    pub round_interval_ms: u64,
    /// The maximum number of groups that are processed concurrently. Default 4.
    pub concurrent_groups_max: usize,
    /// The maximum time that a checkpointed entry waits to be archived. Default 10 minutes.
    pub archive_age_ms_max: u64,
    /// The maximum amount of log that a group accumulates before it is archived. Default 32 MiB.
    pub archive_log_bytes_max: u64,
    /// The maximum amount of log in one archive batch, which always has at least one entry. Default 64 MiB.
    pub batch_bytes_max: u64,
    /// The maximum number of events in one archive batch, which always has at least one entry. Each event takes about
    /// 300 bytes of memory. Default 1,000,000.
    pub batch_events_max: u64,
    /// The number of rows at which a visits object is full. The rows are held in memory until then. 0 disables the
    /// archiving of visits. Default 131,072.
    pub visit_rows_max: usize,
    /// The wait for a peer that may have missing visits, after which they are written again. Default 5 minutes.
    pub lost_visits_ms_max: u64,
    /// The time for which a move of a replica waits for an object that no responding peer has. A peer that is down may
    /// never return. Default 30 seconds.
    pub fetch_wait_ms_max: u64,
    /// The interval between checks for objects to merge. Default 1 minute.
    pub merge_interval_ms: u64,
    /// The criteria for merging objects.
    pub merge: MergeOptions,
    /// The interval between checks for rows to remove. Default 10 seconds.
    pub removal_interval_ms: u64,
    /// The interval between checks for unreferenced objects. Default 10 minutes.
    pub clean_interval_ms: u64,
    /// The time that a replaced object is kept. A reader either finishes within it or detects the deletion and
    /// restarts. Default 1 hour.
    pub grace_ms: u64,
    /// The size at which a sealed file is full. It is held in memory, and an erasure rewrites all of it. Default 32 MiB.
    pub sealed_file_bytes_max: u64,
    /// The time for which the removal of a sealed file waits for a minority of the replicas. Default 10 minutes.
    pub release_wait_ms_max: u64,
    /// The number of events after which a generation build is checkpointed. Default 200,000.
    pub build_events_max: usize,
    /// The number of generations that are built at the same time. It must not be 0. Default 2.
    pub builds_max: usize,
}

impl Default for HistoryOptions {
    fn default() -> Self {
        Self {
            round_interval_ms: 2_000,
            concurrent_groups_max: 4,
            archive_age_ms_max: 10 * 60_000,
            archive_log_bytes_max: 32 << 20,
            batch_bytes_max: 64 << 20,
            batch_events_max: 1_000_000,
            visit_rows_max: 128 << 10,
            lost_visits_ms_max: 5 * 60_000,
            fetch_wait_ms_max: 30_000,
            merge_interval_ms: 60_000,
            merge: MergeOptions::default(),
            removal_interval_ms: 10_000,
            clean_interval_ms: 10 * 60_000,
            grace_ms: 60 * 60_000,
            sealed_file_bytes_max: 32 << 20,
            release_wait_ms_max: 10 * 60_000,
            build_events_max: 200_000,
            builds_max: 2,
        }
    }
}
