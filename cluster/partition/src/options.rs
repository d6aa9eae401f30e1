//! Limits of the partitions.

/// Limits of the partitions of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionOptions {
    /// The maximum number of sites with an actor on this node. Beyond it, the least recently used sites are
    /// checkpointed and passivated. Default 131,072.
    pub sites_active_max: usize,
    /// The memory for the sites on this node. Near it, hot states are unloaded and sites are evicted. Default 4 GiB.
    pub memory_bytes_max: u64,
    /// The idle time after which a clean site is passivated. Default 5 minutes.
    pub site_idle_ms_max: u64,
    /// The maximum time that a site stays dirty. Default 10 minutes.
    pub dirty_age_ms_max: u64,
    /// The maximum time that late events wait for a checkpoint. Default 5 minutes.
    pub late_age_ms_max: u64,
    /// The maximum amount of log that the node applies while a site stays dirty. This bounds the replay after a
    /// restart. Default 96 MiB.
    pub dirty_log_bytes_max: u64,
    /// The maximum number of checkpoints in one maintenance round, oldest first. Default 4,096.
    pub round_checkpoints_max: usize,
    /// The maximum number of concurrent routine checkpoints of sites with 512 KiB or more, over all partitions. Smaller
    /// sites count in proportion, and at least as a quarter. Default 1.
    pub large_checkpoints_max: usize,
    /// The maximum number of rollup steps in one maintenance round. Default 256.
    pub round_roll_ups_max: usize,
    /// The interval between maintenance rounds. Default 2 seconds.
    pub round_interval_ms: u64,
    /// The maximum time between updates of the durable index. Default 60 seconds.
    pub durable_index_age_ms_max: u64,
    /// The maximum amount of a group's log between updates of its durable index. Default 8 MiB.
    pub durable_index_log_bytes_max: u64,
    /// The maximum amount of the node's log between updates of a durable index. This bounds the combined lag of many
    /// groups. Default 32 MiB.
    pub durable_index_node_log_bytes_max: u64,
    /// The maximum number of messages in a site's mailbox. Default 64.
    pub mailbox_messages_max: usize,
    /// The maximum rate of outgoing snapshots over all partitions, so that a joining node does not slow down ingest.
    /// Default 32 MiB per second.
    pub snapshot_bytes_per_second_max: u64,
    /// The maximum size of a row value in a received snapshot, since values are assembled in memory. Default 1 GiB,
    /// which is the store's limit.
    pub snapshot_value_bytes_max: u64,
    /// The maximum amount of log that a site rebuild reads at a time. At least one entry is always read. Default 8 MiB.
    pub rebuild_bytes_max: u64,
    /// Whether the log is archived. If so, it is purged only below the first entry that the archive needs. A group that
    /// already has an archive always behaves this way. Default false.
    pub is_archive_enabled: bool,
    /// Whether each node has its own archive. If so, the log is purged only once this node also stores the objects.
    /// Default false.
    pub has_local_archive: bool,
    /// Whether the rows are mirrored to an external store. Default false.
    pub is_mirror_enabled: bool,
    /// The maximum number of queries that wait for the sites of one partition. Further queries are rejected. Default
    /// 4,096.
    pub queries_max: usize,
}

impl Default for PartitionOptions {
    fn default() -> Self {
        Self {
            sites_active_max: 1 << 17,
            memory_bytes_max: 4 << 30,
            site_idle_ms_max: 5 * 60_000,
            dirty_age_ms_max: 10 * 60_000,
            late_age_ms_max: 5 * 60_000,
            dirty_log_bytes_max: 96 << 20,
            round_checkpoints_max: 4_096,
            large_checkpoints_max: 1,
            round_roll_ups_max: 256,
            round_interval_ms: 2_000,
            durable_index_age_ms_max: 60_000,
            durable_index_log_bytes_max: 8 << 20,
            durable_index_node_log_bytes_max: 32 << 20,
            mailbox_messages_max: 64,
            snapshot_bytes_per_second_max: 32 << 20,
            snapshot_value_bytes_max: ringtail_checkpoint::VALUE_BYTES_MAX,
            rebuild_bytes_max: 8 << 20,
            is_archive_enabled: false,
            has_local_archive: false,
            is_mirror_enabled: false,
            queries_max: 4_096,
        }
    }
}
