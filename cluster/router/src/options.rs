//! Limits of the router.

use crate::RouteError;

/// Limits of the router. Reaching one produces a typed error, a metric and a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RouterOptions {
    /// The maximum number of events in one entry, and in one submission.
    pub batch_events_max: usize,
    /// The maximum size of one entry, and of one submission, measured before attributes are deduplicated.
    pub batch_bytes_max: usize,
    /// The maximum number of uncommitted entries per group. At the limit, submissions accumulate into the next entry.
    ///
    /// A value above one makes entries smaller without making acknowledgements faster: the first submission after a
    /// sync has started takes the slot in the next sync alone, and all others wait for the sync after that.
    pub entries_in_flight_max: usize,
    /// The maximum number of uncommitted entries per group that come from other nodes or from the spool.
    pub written_entries_in_flight_max: usize,
    /// The maximum number of entries per group that are on disk but not yet applied.
    pub entries_unapplied_max: usize,
    /// The maximum number of submissions per group that wait for an entry.
    pub group_submissions_max: usize,
    /// The minimum number of submissions in flight that starts a round, in which small submissions are gathered.
    pub round_submissions_min: usize,
    /// The duration of a round while commits are fast and submissions keep arriving, in milliseconds.
    pub round_ms_min: u64,
    /// The duration of a round while commits are slow and submissions keep arriving, in milliseconds.
    pub round_ms_max: u64,
    /// The longest time for which beacons are gathered, in milliseconds.
    pub beacon_round_ms_max: u64,
    /// The number of beacons at which their round ends.
    pub round_beacons_max: usize,
    /// The maximum number of events per site between submission and verdict.
    pub site_events_in_flight_max: usize,
    /// The maximum number of bytes of all sites between submission and verdict.
    pub bytes_in_flight_max: usize,
    /// How long an entry waits for a quorum, in milliseconds. After that, events are spooled, and commands and imports
    /// are rejected.
    pub quorum_wait_ms_max: u64,
    /// How long a submitter waits for the verdicts of committed events, in milliseconds.
    pub applied_wait_ms_max: u64,
    /// The maximum pause between two attempts of a batcher, in milliseconds. A new leader is tried at once.
    pub retry_pause_ms_max: u64,
    /// The maximum number of entries in flight to one peer, and from one peer.
    pub forward_entries_max: usize,
    /// The maximum number of bytes in flight to one peer.
    pub forward_bytes_max: usize,
    /// The number of consecutive failures that opens a peer's circuit breaker.
    pub breaker_failures_max: u32,
    /// How long the circuit breaker stays open, in milliseconds.
    pub breaker_open_ms: u64,
    /// The maximum number of this node's files in the spool. The same limit applies separately to copies.
    pub spool_files_max: usize,
    /// The maximum total size of this node's files in the spool.
    pub spool_bytes_max: u64,
    /// The maximum total size of the copies of other nodes' files.
    pub spool_copies_bytes_max: u64,
    /// The timeout for storing a copy on another node, in milliseconds.
    pub spool_copy_wait_ms_max: u64,
    /// How long the owner of copies must be unreachable before their holder forwards them, in seconds.
    pub spool_adopt_seconds_min: u64,
    /// The maximum rate at which each group's spooled events are forwarded.
    pub spool_forward_bytes_per_second_max: u64,
}

impl Default for RouterOptions {
    fn default() -> Self {
        Self {
            batch_events_max: 8_192,
            batch_bytes_max: 4 << 20,
            entries_in_flight_max: 1,
            written_entries_in_flight_max: 16,
            entries_unapplied_max: 32,
            group_submissions_max: 16_384,
            round_submissions_min: 16,
            round_ms_min: 5,
            round_ms_max: 20,
            beacon_round_ms_max: 200,
            round_beacons_max: 2_048,
            site_events_in_flight_max: 65_536,
            bytes_in_flight_max: 256 << 20,
            quorum_wait_ms_max: 1_500,
            applied_wait_ms_max: 10_000,
            retry_pause_ms_max: 50,
            forward_entries_max: 512,
            forward_bytes_max: 64 << 20,
            breaker_failures_max: 3,
            breaker_open_ms: 250,
            spool_files_max: 100_000,
            spool_bytes_max: 1 << 30,
            spool_copies_bytes_max: 1 << 30,
            spool_copy_wait_ms_max: 500,
            spool_adopt_seconds_min: 60,
            spool_forward_bytes_per_second_max: 32 << 20,
        }
    }
}

impl RouterOptions {
    /// Checks that the limits allow one submission of the maximum size.
    ///
    /// # Errors
    ///
    /// Returns [`RouteError::InvalidOption`] for the first limit that is too low.
    pub fn check(&self) -> Result<(), RouteError> {
        let minimums = [
            ("batch_events_max", self.batch_events_max, 1),
            ("batch_bytes_max", self.batch_bytes_max, 1),
            ("entries_in_flight_max", self.entries_in_flight_max, 1),
            (
                "written_entries_in_flight_max",
                self.written_entries_in_flight_max,
                1,
            ),
            (
                "entries_unapplied_max",
                self.entries_unapplied_max,
                self.entries_in_flight_max,
            ),
            ("group_submissions_max", self.group_submissions_max, 1),
            (
                "site_events_in_flight_max",
                self.site_events_in_flight_max,
                self.batch_events_max,
            ),
            (
                "bytes_in_flight_max",
                self.bytes_in_flight_max,
                self.batch_bytes_max,
            ),
            ("forward_entries_max", self.forward_entries_max, 1),
            (
                "forward_bytes_max",
                self.forward_bytes_max,
                self.batch_bytes_max,
            ),
            (
                "breaker_failures_max",
                self.breaker_failures_max as usize,
                1,
            ),
            ("spool_files_max", self.spool_files_max, 1),
        ];
        match minimums
            .into_iter()
            .find(|(_, value, minimum)| value < minimum)
        {
            Some((option, value, minimum)) => Err(RouteError::InvalidOption {
                option,
                value,
                minimum,
            }),
            None => Ok(()),
        }
    }
}
