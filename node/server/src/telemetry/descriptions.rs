//! The Prometheus help texts of the node's metrics.

/// The name and description of each metric, sorted by name. The unit is the suffix of the name.
const DESCRIPTIONS: &[(&str, &str)] = &[
    (
        "ringtail_acme_certificate_expires_seconds",
        "Unix time at which this node's certificate for its domain expires, or 0 if it has none.",
    ),
    (
        "ringtail_acme_consecutive_failures",
        "The ring's failed certificate orders since the last successful one.",
    ),
    (
        "ringtail_acme_orders_total",
        "Certificate orders of this node, by outcome.",
    ),
    (
        "ringtail_aggregate_entries_total",
        "Log entries applied to sites.",
    ),
    (
        "ringtail_aggregate_events",
        "Former name of ringtail_aggregate_verdicts_total.",
    ),
    (
        "ringtail_aggregate_events_total",
        "Events in the log entries applied.",
    ),
    (
        "ringtail_aggregate_hot_state_loads_total",
        "Cold sites whose hot state was loaded for a query or in advance.",
    ),
    (
        "ringtail_aggregate_log_bytes_total",
        "Bytes of the log entries applied.",
    ),
    (
        "ringtail_aggregate_memory_budget_bytes",
        "The memory that sites may use. It falls while the node is close to its limit.",
    ),
    (
        "ringtail_aggregate_memory_bytes",
        "The estimated memory of all sites.",
    ),
    (
        "ringtail_aggregate_poisoned_entries_total",
        "Entries that a site could not apply and skipped; each is a bug.",
    ),
    (
        "ringtail_aggregate_site_retries_total",
        "Entries retried on a site after a storage error.",
    ),
    (
        "ringtail_aggregate_sites_active",
        "Sites in memory, by group.",
    ),
    (
        "ringtail_aggregate_sites_rested_total",
        "Sites unloaded from memory because they were idle or memory was short.",
    ),
    (
        "ringtail_aggregate_verdicts_total",
        "Events applied, by verdict.",
    ),
    (
        "ringtail_archive_bytes_total",
        "Bytes of events written to the archive.",
    ),
    (
        "ringtail_archive_copied_bytes_total",
        "Bytes of objects copied from other nodes' archives.",
    ),
    (
        "ringtail_archive_deleted_objects_total",
        "Objects deleted because they are no longer referenced.",
    ),
    (
        "ringtail_archive_failures_total",
        "Archiving steps that failed and are retried.",
    ),
    (
        "ringtail_archive_merged_bytes_total",
        "Bytes written while small objects were merged into larger ones.",
    ),
    ("ringtail_archive_merges_total", "Merges of small objects."),
    (
        "ringtail_archive_reached",
        "1 while the archive is reachable, otherwise 0.",
    ),
    (
        "ringtail_archive_removal_read_bytes_total",
        "Bytes of archive files that retention and erasure have read in full.",
    ),
    (
        "ringtail_archive_removed_rows_total",
        "Events removed from the archive by retention and erasure.",
    ),
    (
        "ringtail_archive_rows_total",
        "Events written to the archive.",
    ),
    (
        "ringtail_archive_seals_total",
        "Objects of events written to the archive.",
    ),
    (
        "ringtail_archive_unsealed_entries",
        "Log entries that are not archived yet, by group.",
    ),
    (
        "ringtail_archive_visit_bytes_total",
        "Bytes of visits written to the archive.",
    ),
    (
        "ringtail_archive_visit_rows_total",
        "Visits written to the archive.",
    ),
    (
        "ringtail_backup_failures_total",
        "Failed backups that this node coordinated.",
    ),
    (
        "ringtail_backup_finished_unix_seconds",
        "Unix time at which the last backup that this node coordinated finished.",
    ),
    (
        "ringtail_backup_last_good_unix_seconds",
        "Unix time at which the ring's last verified backup began, or 0 if there is none.",
    ),
    (
        "ringtail_backup_skipped_bytes_total",
        "Bytes of backup parts whose rows were not read, because they were unchanged.",
    ),
    (
        "ringtail_backup_uploaded_bytes_total",
        "Bytes uploaded for backups.",
    ),
    (
        "ringtail_checkpoint_commits_total",
        "Batches of rows written to the store.",
    ),
    (
        "ringtail_checkpoint_floors_total",
        "Times that a group's durable index advanced.",
    ),
    (
        "ringtail_checkpoint_full_total",
        "Writes rejected because the disk is full.",
    ),
    (
        "ringtail_checkpoint_persists_total",
        "Times that the store was synced to disk.",
    ),
    (
        "ringtail_checkpoint_replaced_bytes_total",
        "Bytes of rows installed from other nodes' snapshots.",
    ),
    (
        "ringtail_checkpoint_roll_ups_forgotten_total",
        "Rollups of old hours postponed because too many sites are queued.",
    ),
    (
        "ringtail_checkpoint_roll_ups_total",
        "Hours folded into daily and monthly rollups.",
    ),
    (
        "ringtail_checkpoint_round_failures_total",
        "Checkpoint rounds that failed entirely.",
    ),
    (
        "ringtail_checkpoint_rows_total",
        "Rows written by checkpoints of sites.",
    ),
    (
        "ringtail_checkpoint_scrub_finished_unix_seconds",
        "The time at which the background check of files and replicas last finished.",
    ),
    (
        "ringtail_checkpoint_site_failures_total",
        "Site checkpoints that failed and are retried.",
    ),
    (
        "ringtail_checkpoint_site_value_bytes_total",
        "Bytes written by checkpoints of sites.",
    ),
    (
        "ringtail_checkpoint_sites_dirty",
        "Sites changed since their last checkpoint, by group.",
    ),
    (
        "ringtail_checkpoint_sites_failing",
        "Sites whose last checkpoint failed, by group.",
    ),
    ("ringtail_checkpoint_sites_total", "Checkpoints of sites."),
    (
        "ringtail_checkpoint_value_bytes_total",
        "Bytes written to the store.",
    ),
    (
        "ringtail_checkpoint_write_failures_total",
        "Failed writes to the store's disk; the store accepts no writes after one.",
    ),
    (
        "ringtail_collect_events_total",
        "Events parsed, by interface.",
    ),
    (
        "ringtail_collect_evicted_connections_total",
        "HTTP and gRPC connections without a key that were closed because a new connection needed their slot.",
    ),
    (
        "ringtail_collect_left_out_total",
        "Events accepted without a field that could not be parsed, by field.",
    ),
    (
        "ringtail_collect_refused_total",
        "Requests rejected entirely, by error kind.",
    ),
    (
        "ringtail_collect_unfinished_requests_total",
        "HTTP and gRPC requests abandoned before they had arrived completely, by reason: timeout or memory.",
    ),
    (
        "ringtail_disk_free_bytes",
        "Free space on the disk of the data directory.",
    ),
    (
        "ringtail_enrich_dropped_total",
        "Events not counted, by reason.",
    ),
    (
        "ringtail_enrich_stored_drops_shed_total",
        "Dropped events not stored for repair because the budget was exceeded.",
    ),
    (
        "ringtail_erasure_failures_total",
        "Erasure steps that failed and are retried.",
    ),
    (
        "ringtail_erasure_full_replays_total",
        "Erasures that this node could not carry out in place, so that the site is rebuilt.",
    ),
    (
        "ringtail_erasure_oldest_unix_seconds",
        "Unix time at which the oldest open erasure started; 0 if none is open.",
    ),
    (
        "ringtail_forecast_fits_total",
        "Models fitted for forecasts, alerts and email reports.",
    ),
    (
        "ringtail_forecast_refused_total",
        "Forecasts rejected because too many were running.",
    ),
    (
        "ringtail_log_failures_total",
        "Failures of the log's disk; the node exits on the first.",
    ),
    ("ringtail_log_records_total", "Records written to the log."),
    (
        "ringtail_log_retire_failures_total",
        "Purged segments that could not be moved out of the log.",
    ),
    (
        "ringtail_log_syncs_total",
        "Times that the log was synced to disk.",
    ),
    (
        "ringtail_log_written_bytes_total",
        "Bytes written to the log.",
    ),
    (
        "ringtail_memory_limit_bytes",
        "The setting `memory_bytes_max`.",
    ),
    (
        "ringtail_mirror_breaker",
        "Circuit breaker of the mirror: 0 closed, 1 half-open, 2 open.",
    ),
    (
        "ringtail_mirror_connected",
        "1 once the mirror has been reached, otherwise 0.",
    ),
    (
        "ringtail_mirror_errors_total",
        "Errors of the mirror, by kind.",
    ),
    (
        "ringtail_mirror_failures_total",
        "Mirror rounds that failed and are retried.",
    ),
    (
        "ringtail_mirror_lag_entries",
        "Log entries that the mirror does not include yet, by group.",
    ),
    (
        "ringtail_mirror_read_bytes_total",
        "Bytes read from the mirror.",
    ),
    (
        "ringtail_mirror_site_failures_total",
        "Sites that could not be mirrored and are retried.",
    ),
    (
        "ringtail_mirror_sites_total",
        "Sites written to the mirror.",
    ),
    (
        "ringtail_mirror_write_seconds",
        "Duration of writes to the mirror.",
    ),
    (
        "ringtail_mirror_written_bytes_total",
        "Bytes written to the mirror.",
    ),
    (
        "ringtail_mirror_written_rows_total",
        "Rows written to the mirror.",
    ),
    (
        "ringtail_notice_checks_total",
        "Checks of the alerts and email reports of one site.",
    ),
    (
        "ringtail_notice_deliveries_total",
        "Attempts to deliver alerts and email reports, by transport and outcome: sent, retried or permanently \
         failed.",
    ),
    (
        "ringtail_notice_failures_total",
        "Checks of an alert or email report that failed and are retried.",
    ),
    (
        "ringtail_notice_postponed_total",
        "Delivery attempts postponed because their site exceeded its hourly quota.",
    ),
    (
        "ringtail_password_checks_total",
        "Checks of the passwords of accounts and shared links, by outcome: right, wrong or throttled.",
    ),
    (
        "ringtail_query_forwards_refused_total",
        "Reports rejected because too many are waiting for other nodes.",
    ),
    (
        "ringtail_query_peer_refusals_total",
        "Forwarded reports that another node rejected.",
    ),
    (
        "ringtail_query_peer_timeouts_total",
        "Forwarded reports that timed out.",
    ),
    (
        "ringtail_query_session_checkpoints_total",
        "Checkpoints forced to satisfy a consistency token.",
    ),
    (
        "ringtail_quota_delays_total",
        "Requests that waited because their tenant had exceeded its share of the node's time.",
    ),
    (
        "ringtail_quota_rejections_total",
        "Requests rejected because a share or a shared resource was used up, by resource.",
    ),
    (
        "ringtail_replicate_apply_seconds",
        "Time from a commit until its entry is applied.",
    ),
    (
        "ringtail_replicate_certificate_expires_seconds",
        "Unix time at which this node's peer certificate expires.",
    ),
    (
        "ringtail_replicate_clock_offset_ms",
        "Former form of ringtail_replicate_clock_offset_seconds, in milliseconds.",
    ),
    (
        "ringtail_replicate_clock_offset_seconds",
        "How far this node's clock is ahead of the median of its peers.",
    ),
    (
        "ringtail_replicate_commit_seconds",
        "Time until a quorum has an entry on disk.",
    ),
    (
        "ringtail_replicate_connections_refused_total",
        "Rejected connections to the peer address.",
    ),
    (
        "ringtail_replicate_entries_total",
        "Entries written by this node as a leader.",
    ),
    (
        "ringtail_replicate_entry_bytes",
        "Size of an entry in bytes.",
    ),
    (
        "ringtail_replicate_entry_events",
        "Number of events in an entry.",
    ),
    (
        "ringtail_replicate_failed_total",
        "Entries that were not committed, by kind of error.",
    ),
    (
        "ringtail_replicate_groups_led",
        "Groups that this node leads.",
    ),
    (
        "ringtail_replicate_handshakes_given_up_total",
        "Stalled handshakes on the peer address that were evicted for newer connections.",
    ),
    (
        "ringtail_replicate_joins_refused_total",
        "Rejected attempts to join the ring.",
    ),
    (
        "ringtail_replicate_keeper_steps_total",
        "Reconciler steps that moved a replica or a leader.",
    ),
    (
        "ringtail_replicate_lag_entries",
        "Largest replica lag in entries, among the groups that this node leads.",
    ),
    (
        "ringtail_replicate_leaderless_groups",
        "Groups on this node without a known leader.",
    ),
    (
        "ringtail_replicate_malformed_messages_total",
        "Messages from other nodes that could not be decoded.",
    ),
    (
        "ringtail_replicate_metadata_entries_total",
        "Entries applied to the ring's metadata.",
    ),
    ("ringtail_replicate_metadata_sites", "Sites in the ring."),
    (
        "ringtail_replicate_peer_calls_refused_total",
        "Rejected calls to the peer address from nodes that are not members.",
    ),
    (
        "ringtail_replicate_placement_moves_wanted",
        "Groups that should move to other nodes; reported by the metadata leader.",
    ),
    (
        "ringtail_replicate_placement_unsettled",
        "Groups that are moving to other nodes; reported by the metadata leader.",
    ),
    (
        "ringtail_replicate_replicas_healthy",
        "1 if the log, store and archive of this node are complete and its peers can connect to it, otherwise 0.",
    ),
    (
        "ringtail_replicate_ring_condition",
        "Health of the ring as the exit code of `ringtail status`; 0 is healthy.",
    ),
    (
        "ringtail_replicate_snapshot_elsewhere_bytes_total",
        "Bytes of snapshots read from the mirror.",
    ),
    (
        "ringtail_replicate_snapshot_held_bytes_total",
        "Bytes of snapshots not sent because the other node had them.",
    ),
    (
        "ringtail_replicate_snapshot_parts_held_total",
        "Parts of snapshots not sent because the other node had them.",
    ),
    (
        "ringtail_replicate_snapshot_parts_sent_total",
        "Parts of snapshots sent.",
    ),
    (
        "ringtail_replicate_snapshot_received_bytes_total",
        "Bytes of snapshots received.",
    ),
    (
        "ringtail_replicate_snapshot_sent_bytes_total",
        "Bytes of snapshots sent.",
    ),
    (
        "ringtail_replicate_underreplicated_groups",
        "Groups with fewer replicas than they should have.",
    ),
    ("ringtail_reprocess_events_total", "Events reprocessed."),
    (
        "ringtail_reprocess_failures_total",
        "Reprocessing steps that failed and are retried.",
    ),
    (
        "ringtail_reprocess_renewals",
        "Sites whose history from before an upgrade is being backfilled, by state.",
    ),
    (
        "ringtail_retention_failures_total",
        "Steps of expiring old days that failed. They are retried, unless summaries exceeded a limit.",
    ),
    (
        "ringtail_route_breaker_refused_total",
        "Events not sent to a node because its circuit breaker is open.",
    ),
    (
        "ringtail_route_breaker_state",
        "Circuit breaker of calls to another node: 0 closed, 1 half-open, 2 open.",
    ),
    (
        "ringtail_route_events_total",
        "Events submitted to their partitions.",
    ),
    (
        "ringtail_route_forwarded_here_total",
        "Entries that other nodes forwarded to this node as the leader.",
    ),
    (
        "ringtail_route_forwarded_refused_total",
        "Entries forwarded to this node that it rejected, by error kind.",
    ),
    (
        "ringtail_route_forwards_total",
        "Entries sent to leaders on other nodes.",
    ),
    (
        "ringtail_route_in_flight_bytes",
        "Bytes of events accepted and not yet applied.",
    ),
    (
        "ringtail_route_peer_refused_total",
        "Invalid messages from peers, by reason.",
    ),
    (
        "ringtail_route_refused_total",
        "Batches of events rejected, by error kind.",
    ),
    (
        "ringtail_route_retries_total",
        "Entries retried, by reason.",
    ),
    (
        "ringtail_route_spool_adopted_files_total",
        "Spool files recovered from an earlier run.",
    ),
    (
        "ringtail_route_spool_bytes",
        "Bytes of events spooled on this node while they wait for a quorum.",
    ),
    (
        "ringtail_route_spool_copies_bytes",
        "Bytes kept here as copies of other nodes' spools.",
    ),
    (
        "ringtail_route_spool_copies_files",
        "Files kept here as copies of other nodes' spools.",
    ),
    (
        "ringtail_route_spool_damaged_files_total",
        "Files of the spool that cannot be read; their events are missing.",
    ),
    (
        "ringtail_route_spool_files",
        "Files of events spooled on this node while they wait for a quorum.",
    ),
    (
        "ringtail_route_spool_forwarded_events_total",
        "Spooled events that their partition accepted.",
    ),
    (
        "ringtail_route_spool_full_total",
        "Batches rejected because the spool is full.",
    ),
    (
        "ringtail_route_spool_oldest_seconds",
        "Age of the oldest spooled events.",
    ),
    (
        "ringtail_route_spool_refused_events_total",
        "Spooled events that were finally rejected.",
    ),
    (
        "ringtail_route_spooled_events_total",
        "Events spooled because no quorum was available.",
    ),
    (
        "ringtail_route_spooled_without_copy_events_total",
        "Spooled events without a copy on another node.",
    ),
    (
        "ringtail_route_submissions_total",
        "Batches of events submitted to their partitions.",
    ),
    (
        "ringtail_route_unexpected_replies_total",
        "Responses from other nodes that matched no pending request.",
    ),
    (
        "ringtail_sealed_bytes_total",
        "Bytes of rows that have left this node's store for sealed files.",
    ),
    (
        "ringtail_sealed_read_failures_total",
        "Reads of a row that failed because its sealed file was missing, damaged or unreachable.",
    ),
    (
        "ringtail_sql_connections",
        "Clients connected by the Postgres protocol.",
    ),
    (
        "ringtail_sql_errors_total",
        "Errors returned to SQL clients, by kind.",
    ),
    (
        "ringtail_sql_peer_scans_total",
        "Scans of a group whose rows went to another node.",
    ),
    (
        "ringtail_sql_reruns_total",
        "Distributed statements that failed and were rerun on one node.",
    ),
    (
        "ringtail_sql_scanned_rows_total",
        "Event and visit rows that statements scanned on this node.",
    ),
    (
        "ringtail_sql_statements_running",
        "SQL statements that are running or waiting for their client to read.",
    ),
    (
        "ringtail_sql_statements_total",
        "SQL statements that were started.",
    ),
    (
        "ringtail_sql_worker_tasks_total",
        "Tasks of distributed statements that ran on this node.",
    ),
    ("ringtail_subscriptions", "Open event subscriptions."),
    (
        "ringtail_trace_spans_total",
        "Spans sent to the OpenTelemetry collector, by outcome.",
    ),
];

/// Registers all descriptions. The recorder looks them up by name, regardless of the metric type.
pub(super) fn describe_all() {
    for (name, description) in DESCRIPTIONS {
        metrics::describe_gauge!(*name, *description);
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, fs, path::Path};

    use ringtail_api_model::generated_file::{assert_current, table_cell};

    use super::*;

    /// Collects the metric names passed to the metric macros in all files under `folder`.
    fn collect_metric_names(folder: &Path, names: &mut BTreeMap<String, &'static str>) {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                if !path.ends_with("tests") && !path.ends_with("target") {
                    collect_metric_names(&path, names);
                }
                continue;
            }
            if path.extension().is_none_or(|extension| extension != "rs") {
                continue;
            }
            let text = fs::read_to_string(&path).unwrap();
            for kind in ["counter!(", "gauge!(", "histogram!("] {
                let calls = text.split(kind).skip(1);
                let found = calls.filter_map(|call| call.trim_start().strip_prefix('"'));
                let found = found.filter_map(|name| name.split_once('"'));
                names.extend(found.map(|(name, _)| (name.to_owned(), kind.trim_end_matches("!("))));
            }
        }
    }

    /// Returns the type of each metric that the sources register.
    fn registered_metrics() -> BTreeMap<String, &'static str> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let mut names = BTreeMap::new();
        for folder in ["proto", "storage", "cluster", "node"] {
            collect_metric_names(&root.join(folder), &mut names);
        }
        names
    }

    #[test]
    fn generated_metrics_reference_is_current() {
        let types = registered_metrics();
        let mut text = "# Metrics\n\n<!-- Generated from node/server/src/telemetry/descriptions.rs. Do not edit. -->\n\n\
            `GET /metrics` returns these metrics in the Prometheus text format, together with `ringtail_build_info` and the\n\
            standard `process_` metrics. Most metrics appear once they are first recorded. No metric names a site.\n\n\
            | Metric | Type | Description |\n|---|---|---|\n".to_owned();
        for (name, description) in DESCRIPTIONS {
            // The exporter has no buckets configured, so it exports histograms as summaries.
            let kind = types[*name].replace("histogram", "summary");
            text += &format!("| `{name}` | {kind} | {} |\n", table_cell(description));
        }
        assert_current("ops/docs/reference/metrics.md", &text);
    }

    #[test]
    fn descriptions_match_the_metrics_in_the_source() {
        let names = registered_metrics()
            .into_keys()
            .filter(|name| name.starts_with("ringtail_"));
        let described = DESCRIPTIONS.iter().map(|(name, _)| (*name).to_owned());
        let (names, described) = (names.collect::<Vec<_>>(), described.collect::<Vec<_>>());
        assert_eq!(names, described);
    }
}
