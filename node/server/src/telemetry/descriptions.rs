//! What each metric of a node tells, as Prometheus shows it.

/// Name and meaning, by name. A unit stands at the end of the name.
const DESCRIPTIONS: &[(&str, &str)] = &[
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
        "ringtail_aggregate_log_bytes_total",
        "Bytes of the log entries applied.",
    ),
    (
        "ringtail_aggregate_poisoned_entries_total",
        "Entries that a site could not apply and skipped; each is a bug.",
    ),
    (
        "ringtail_aggregate_site_retries_total",
        "Entries that a site was given again because its disk did not answer.",
    ),
    (
        "ringtail_aggregate_sites_active",
        "Sites in memory, by group.",
    ),
    (
        "ringtail_aggregate_sites_rested_total",
        "Sites that left memory for want of traffic or room.",
    ),
    (
        "ringtail_aggregate_verdicts_total",
        "Events applied, by what became of them.",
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
        "Objects deleted because nothing names them any more.",
    ),
    (
        "ringtail_archive_failures_total",
        "Steps of archiving that failed and are tried again.",
    ),
    (
        "ringtail_archive_merged_bytes_total",
        "Bytes written while small objects were merged into larger ones.",
    ),
    ("ringtail_archive_merges_total", "Merges of small objects."),
    (
        "ringtail_archive_reached",
        "1 while the archive answers, else 0.",
    ),
    (
        "ringtail_archive_removed_rows_total",
        "Events taken out of the archive by retention and erasure.",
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
        "Log entries that the archive does not have yet, by group.",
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
        "Backups that this node was asked for and that failed.",
    ),
    (
        "ringtail_backup_finished_unix_seconds",
        "When the last backup that this node was asked for ended, in seconds since 1970.",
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
        "Times that a group needs less of its log after a restart.",
    ),
    (
        "ringtail_checkpoint_full_total",
        "Writes refused because the disk has no room.",
    ),
    (
        "ringtail_checkpoint_persists_total",
        "Times that the store was synced to disk.",
    ),
    (
        "ringtail_checkpoint_replaced_bytes_total",
        "Bytes of rows taken over from other nodes.",
    ),
    (
        "ringtail_checkpoint_roll_ups_forgotten_total",
        "Roll-ups of old hours put off because too many sites wait.",
    ),
    (
        "ringtail_checkpoint_roll_ups_total",
        "Hours folded into pages of days and months.",
    ),
    (
        "ringtail_checkpoint_round_failures_total",
        "Rounds of checkpoints that failed as a whole.",
    ),
    (
        "ringtail_checkpoint_rows_total",
        "Rows written by checkpoints of sites.",
    ),
    (
        "ringtail_checkpoint_site_failures_total",
        "Checkpoints of single sites that failed and are tried again.",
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
        "Writes that the store's disk failed; it takes no more then.",
    ),
    (
        "ringtail_collect_events_total",
        "Events understood, by interface.",
    ),
    (
        "ringtail_collect_left_out_total",
        "Events taken without a part that was not understood, by part.",
    ),
    (
        "ringtail_collect_refused_total",
        "Requests refused as a whole, by kind of error.",
    ),
    (
        "ringtail_disk_free_bytes",
        "Room on the disk of the data directory.",
    ),
    (
        "ringtail_enrich_dropped_total",
        "Events not counted, by reason.",
    ),
    (
        "ringtail_enrich_stored_drops_shed_total",
        "Dropped events over the budget of those that are stored for repair.",
    ),
    (
        "ringtail_erasure_failures_total",
        "Steps of erasures that failed and are tried again.",
    ),
    (
        "ringtail_erasure_oldest_unix_seconds",
        "When the oldest open erasure began, in seconds since 1970; 0 when none is open.",
    ),
    (
        "ringtail_forecast_fits_total",
        "Models fitted for forecasts, alerts and mailed reports.",
    ),
    (
        "ringtail_forecast_refused_total",
        "Forecasts refused because too many were under way.",
    ),
    (
        "ringtail_log_failures_total",
        "Failures of the log's disk; the node ends with the first.",
    ),
    ("ringtail_log_records_total", "Records written to the log."),
    (
        "ringtail_log_retire_failures_total",
        "Purged segments that could not be set aside.",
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
        "ringtail_mirror_breaker",
        "Calls to the mirror: 0 go through, 1 are tried, 2 pause.",
    ),
    (
        "ringtail_mirror_connected",
        "1 once the mirror was reached, else 0.",
    ),
    (
        "ringtail_mirror_errors_total",
        "Errors of the mirror, by kind.",
    ),
    (
        "ringtail_mirror_failures_total",
        "Rounds of mirroring that failed and are tried again.",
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
        "Sites that could not be mirrored and are tried again.",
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
        "ringtail_notice_deliveries_total",
        "Attempts to deliver alerts and mailed reports, by way and outcome: sent, retried, or failed for good.",
    ),
    (
        "ringtail_notice_failures_total",
        "Looks at an alert or a mailed report that failed and are repeated.",
    ),
    (
        "ringtail_notice_postponed_total",
        "Attempts put off because their site has made too many in this hour.",
    ),
    (
        "ringtail_query_forwards_refused_total",
        "Reports refused because too many wait for other nodes.",
    ),
    (
        "ringtail_query_peer_refusals_total",
        "Reports that another node was asked for and refused.",
    ),
    (
        "ringtail_query_peer_timeouts_total",
        "Reports that no node answered in time.",
    ),
    (
        "ringtail_query_session_checkpoints_total",
        "Checkpoints made so that a reader's numbers do not fall.",
    ),
    (
        "ringtail_replicate_apply_seconds",
        "Time from a commit until its entry is applied.",
    ),
    (
        "ringtail_replicate_certificate_expires_seconds",
        "When this node's certificate for its peers expires, in seconds since 1970.",
    ),
    (
        "ringtail_replicate_clock_offset_ms",
        "Former form of ringtail_replicate_clock_offset_seconds, in milliseconds.",
    ),
    (
        "ringtail_replicate_clock_offset_seconds",
        "How far this node's clock is ahead of the others' median.",
    ),
    (
        "ringtail_replicate_commit_seconds",
        "Time until a majority has an entry on disk.",
    ),
    (
        "ringtail_replicate_connections_refused_total",
        "Connections to the peer address that were refused.",
    ),
    (
        "ringtail_replicate_entries_total",
        "Entries written by this node as a leader.",
    ),
    ("ringtail_replicate_entry_bytes", "Bytes of an entry."),
    ("ringtail_replicate_entry_events", "Events of an entry."),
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
        "Silent connections to the peer address that gave way to later ones.",
    ),
    (
        "ringtail_replicate_joins_refused_total",
        "Attempts to join the ring that were refused.",
    ),
    (
        "ringtail_replicate_keeper_steps_total",
        "Steps that moved a replica or a leader.",
    ),
    (
        "ringtail_replicate_lag_entries",
        "Entries that the replica furthest behind lacks, of the groups that this node leads.",
    ),
    (
        "ringtail_replicate_leaderless_groups",
        "Groups here that know no leader.",
    ),
    (
        "ringtail_replicate_malformed_messages_total",
        "Messages of other nodes that could not be read.",
    ),
    (
        "ringtail_replicate_metadata_entries_total",
        "Entries applied to the ring's metadata.",
    ),
    ("ringtail_replicate_metadata_sites", "Sites of the ring."),
    (
        "ringtail_replicate_peer_calls_refused_total",
        "Calls to the peer address by nodes that are not of the ring.",
    ),
    (
        "ringtail_replicate_placement_moves_wanted",
        "Groups that should be on other nodes; told by the metadata's leader.",
    ),
    (
        "ringtail_replicate_placement_unsettled",
        "Groups on their way to other nodes; told by the metadata's leader.",
    ),
    (
        "ringtail_replicate_ring_condition",
        "How the ring is: the exit code of `ringtail status`, 0 when all is well.",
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
    ("ringtail_reprocess_events_total", "Events derived anew."),
    (
        "ringtail_reprocess_failures_total",
        "Steps of reprocessing that failed and are tried again.",
    ),
    (
        "ringtail_reprocess_renewals",
        "Sites whose history from before an upgrade is derived anew, by state.",
    ),
    (
        "ringtail_route_breaker_refused_total",
        "Events not sent to a node whose calls pause.",
    ),
    (
        "ringtail_route_breaker_state",
        "Calls to another node: 0 go through, 1 are tried, 2 pause.",
    ),
    (
        "ringtail_route_events_total",
        "Events taken for their partitions.",
    ),
    (
        "ringtail_route_forwarded_here_total",
        "Entries that other nodes sent to this one as their leader.",
    ),
    (
        "ringtail_route_forwarded_refused_total",
        "Of those, the refused ones, by kind of error.",
    ),
    (
        "ringtail_route_forwards_total",
        "Entries sent to leaders on other nodes.",
    ),
    (
        "ringtail_route_in_flight_bytes",
        "Bytes of events taken and not yet applied.",
    ),
    (
        "ringtail_route_peer_refused_total",
        "Messages that no node of the ring would send, by what is wrong.",
    ),
    (
        "ringtail_route_refused_total",
        "Batches of events refused, by kind of error.",
    ),
    (
        "ringtail_route_retries_total",
        "Entries sent again, by reason.",
    ),
    (
        "ringtail_route_spool_adopted_files_total",
        "Files found in the spool that an earlier run left there.",
    ),
    (
        "ringtail_route_spool_bytes",
        "Bytes of events that wait on this node's disk for a majority.",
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
        "Files of events that wait on this node's disk for a majority.",
    ),
    (
        "ringtail_route_spool_forwarded_events_total",
        "Events that waited and were taken by their partition.",
    ),
    (
        "ringtail_route_spool_full_total",
        "Batches refused because the spool has no room.",
    ),
    (
        "ringtail_route_spool_oldest_seconds",
        "Age of the oldest events that wait.",
    ),
    (
        "ringtail_route_spool_refused_events_total",
        "Events that waited and were refused in the end.",
    ),
    (
        "ringtail_route_spooled_events_total",
        "Events that had to wait for a majority.",
    ),
    (
        "ringtail_route_spooled_without_copy_events_total",
        "Of those, the ones that no other node has a copy of.",
    ),
    (
        "ringtail_route_submissions_total",
        "Batches of events taken for their partitions.",
    ),
    (
        "ringtail_route_unexpected_replies_total",
        "Answers of other nodes that nobody waited for.",
    ),
    (
        "ringtail_sql_connections",
        "Clients connected by the Postgres protocol.",
    ),
    (
        "ringtail_sql_errors_total",
        "Errors that SQL clients were told, by kind.",
    ),
    (
        "ringtail_sql_peer_scans_total",
        "Scans of a group whose rows went to another node.",
    ),
    (
        "ringtail_sql_reruns_total",
        "Statements that failed on several nodes and ran again on one.",
    ),
    (
        "ringtail_sql_scanned_rows_total",
        "Rows of events and visits that statements looked at here.",
    ),
    (
        "ringtail_sql_statements_running",
        "SQL statements that run or wait for their reader.",
    ),
    (
        "ringtail_sql_statements_total",
        "SQL statements that were started.",
    ),
    (
        "ringtail_sql_worker_tasks_total",
        "Parts of statements on several nodes that ran here.",
    ),
    ("ringtail_subscriptions", "Clients that follow events now."),
];

/// Tells the recorder all of them. It looks them up by name alone, whatever their kind.
pub(super) fn describe_all() {
    for (name, meaning) in DESCRIPTIONS {
        metrics::describe_gauge!(*name, *meaning);
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, fs, path::Path};

    use ringtail_api_model::generated_file::{assert_current, table_cell};

    use super::*;

    /// Names after `counter!(` and the like, in all files below a folder.
    fn made(folder: &Path, names: &mut BTreeMap<String, &'static str>) {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                if !path.ends_with("tests") && !path.ends_with("target") {
                    made(&path, names);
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
            made(&root.join(folder), &mut names);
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
    fn every_metric_is_described_and_nothing_else() {
        let names = registered_metrics()
            .into_keys()
            .filter(|name| name.starts_with("ringtail_"));
        let described = DESCRIPTIONS.iter().map(|(name, _)| (*name).to_owned());
        let (names, described) = (names.collect::<Vec<_>>(), described.collect::<Vec<_>>());
        assert_eq!(names, described);
    }
}
