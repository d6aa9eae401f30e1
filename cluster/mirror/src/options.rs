//! Intervals and limits of the mirror job.

/// Intervals and limits for writing to the mirror.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirrorJobOptions {
    /// The interval between rounds. Default 2 seconds.
    pub round_interval_ms: u64,
    /// The maximum number of groups that are mirrored concurrently. Default 4.
    pub concurrent_groups_max: usize,
    /// The maximum number of sites of one group that are written concurrently. Each write takes several sequential
    /// round trips, and the servers sync many writes together. Default 32.
    pub concurrent_sites_max: usize,
    /// The time after which a site's write continues in the background while its group proceeds with other sites.
    /// Default 2 seconds.
    pub site_wait_ms_max: u64,
    /// The maximum number of background writes over all groups. Further slow writes are awaited. Default 4.
    pub slow_writes_max: usize,
    /// The maximum size of one site's values in memory. At least one value is always read. Default 1 MiB.
    pub batch_bytes_max: u64,
    /// The maximum number of changed row keys in memory. The keys of at least one site are always read. Default 65,536.
    pub changed_keys_max: usize,
    /// The minimum interval for reporting the mirror's progress to a group, and for writing a group's state to the
    /// mirror. Default 10 seconds.
    pub report_interval_ms: u64,
    /// The interval for probing the servers, which detects outages while there are no writes. Default 10 seconds.
    pub probe_interval_ms: u64,
}

impl Default for MirrorJobOptions {
    fn default() -> Self {
        Self {
            round_interval_ms: 2_000,
            concurrent_groups_max: 4,
            concurrent_sites_max: 32,
            site_wait_ms_max: 2_000,
            slow_writes_max: 4,
            batch_bytes_max: 1 << 20,
            changed_keys_max: 1 << 16,
            report_interval_ms: 10_000,
            probe_interval_ms: 10_000,
        }
    }
}
