# Recording and alerting rules, with one group for each pipeline stage followed by the ring and the edge.
# ops/docs/monitoring.md explains how to respond to each alert. ../check verifies that every metric exists.
#
# The severity `page` needs an immediate response, and `ticket` can wait for working hours.
# A failure counter is absent until the first failure, and increase() misses a series that starts above zero. Such rules
# therefore use `increase(x[…]) > 0 or (x > 0 unless x offset …)`.
# Histograms are exported as summaries. Their quantiles cover one node's last minute and cannot be averaged.

groups:
  - name: collect
    rules:
      - record: ringtail:collect_events:rate1m
        expr: sum by (instance, interface) (rate(ringtail_collect_events_total[1m]))
      - record: ringtail:collect_refused:rate5m
        expr: sum by (instance, kind) (rate(ringtail_collect_refused_total[5m]))
      - alert: RingtailRefusesEvents
        expr: sum by (instance, kind) (ringtail:collect_refused:rate5m{kind=~"overloaded|storage_full|unavailable|in_doubt|internal"}) > 0.1
        for: 2m
        labels: {severity: page, stage: collect}
        annotations:
          summary: "{{ $labels.instance }} is rejecting {{ $value | humanize }} event requests per second: {{ $labels.kind }}"
      - alert: RingtailNoEvents
        expr: sum(rate(ringtail_collect_events_total[15m])) == 0 and sum(rate(ringtail_collect_events_total[1h] offset 1d)) > 0
        for: 5m
        labels: {severity: page, stage: collect}
        annotations:
          summary: "no events have arrived for 15 minutes, although there was traffic at this time yesterday"

  - name: enrich
    rules:
      - record: ringtail:enrich_dropped:rate5m
        expr: sum by (instance, reason) (rate(ringtail_enrich_dropped_total[5m]))
      # The share of parsed events that were dropped because of an error. Bots and missing consent are not errors.
      - record: ringtail:enrich_dropped_by_fault:ratio5m
        expr: >-
          sum(rate(ringtail_enrich_dropped_total{reason=~"unknown_site|origin|malformed|too_long|too_late|absurd_time|rate_limited"}[5m]))
          / sum(rate(ringtail_collect_events_total[5m]))
      - alert: RingtailDropsMany
        expr: ringtail:enrich_dropped_by_fault:ratio5m > 0.2
        for: 15m
        labels: {severity: ticket, stage: enrich}
        annotations:
          summary: "{{ $value | humanizePercentage }} of events are dropped because of invalid data, wrong settings or rate limits"

  - name: route
    rules:
      - record: ringtail:route_events:rate1m
        expr: sum by (instance) (rate(ringtail_route_events_total[1m]))
      - record: ringtail:route_refused:rate5m
        expr: sum by (instance, kind) (rate(ringtail_route_refused_total[5m]))
      # The gauge is updated on each submission, so it is stale without traffic. Events are rejected at 256 MiB.
      - alert: RingtailRouteBacklog
        expr: ringtail_route_in_flight_bytes > 192 * 1024 * 1024 and rate(ringtail_route_submissions_total[1m]) > 0
        for: 1m
        labels: {severity: page, stage: route}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of events in flight; it rejects events at 256 MiB"
      # Events are spooled while their partition has no quorum, and are forwarded when it recovers.
      - alert: RingtailEventsWaitInSpool
        expr: ringtail_route_spool_files > 0
        for: 2m
        labels: {severity: page, stage: route}
        annotations:
          summary: "{{ $value }} spool files on {{ $labels.instance }} are waiting to be forwarded"
      - alert: RingtailSpooledOnOneDisk
        expr: increase(ringtail_route_spooled_without_copy_events_total[10m]) > 0
        labels: {severity: ticket, stage: route}
        annotations:
          summary: "{{ $labels.instance }} spooled {{ $value | humanize }} events without a copy on another node"
      - alert: RingtailSpoolFull
        expr: increase(ringtail_route_spool_full_total[10m]) > 0
        labels: {severity: page, stage: route}
        annotations:
          summary: "the spool of {{ $labels.instance }} is full, so events are rejected"
      - alert: RingtailSpoolLosesEvents
        expr: increase(ringtail_route_spool_damaged_files_total[1h]) + increase(ringtail_route_spool_refused_events_total[1h]) > 0
        labels: {severity: page, stage: route}
        annotations:
          summary: "the spool of {{ $labels.instance }} has damaged files or rejected events that cannot be forwarded"
      # The state is 0 when closed, 1 when half-open and 2 when open.
      - alert: RingtailBreakerOpen
        expr: ringtail_route_breaker_state > 0
        for: 1m
        labels: {severity: ticket, stage: route}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}"

  - name: replicate
    rules:
      - record: ringtail:replicate_commit_seconds:mean5m
        expr: >-
          sum by (instance) (rate(ringtail_replicate_commit_seconds_sum[5m]))
          / sum by (instance) (rate(ringtail_replicate_commit_seconds_count[5m]))
      - record: ringtail:replicate_entry_events:mean5m
        expr: >-
          sum by (instance) (rate(ringtail_replicate_entry_events_sum[5m]))
          / sum by (instance) (rate(ringtail_replicate_entry_events_count[5m]))
      - record: ringtail:log_records_per_sync:mean5m
        expr: sum by (instance) (rate(ringtail_log_records_total[5m])) / sum by (instance) (rate(ringtail_log_syncs_total[5m]))
      - alert: RingtailCommitsSlowly
        expr: ringtail_replicate_commit_seconds{quantile="0.99"} > 0.25
        for: 5m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "the p99 commit latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
      - alert: RingtailEntriesFail
        expr: >-
          increase(ringtail_replicate_failed_total[10m]) > 0
          or (ringtail_replicate_failed_total > 0 unless ringtail_replicate_failed_total offset 10m)
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} could not commit entries: {{ $labels.kind }}"
      - alert: RingtailLogFailed
        expr: >-
          increase(ringtail_log_failures_total[10m]) > 0
          or (ringtail_log_failures_total > 0 unless ringtail_log_failures_total offset 10m)
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} could not write its log; its disk has failed and the node will exit"
      - alert: RingtailLogKeepsSegments
        expr: >-
          increase(ringtail_log_retire_failures_total[1h]) > 0
          or (ringtail_log_retire_failures_total > 0 unless ringtail_log_retire_failures_total offset 1h)
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} could not retire old log segments"

  - name: aggregate
    rules:
      - record: ringtail:aggregate_events:rate1m
        expr: sum by (instance, verdict) (rate(ringtail_aggregate_verdicts_total[1m]))
      - alert: RingtailAppliesSlowly
        expr: ringtail_replicate_apply_seconds{quantile="0.99"} > 1
        for: 5m
        labels: {severity: ticket, stage: aggregate}
        annotations:
          summary: "the p99 apply latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
      - alert: RingtailPoisonedEntry
        expr: >-
          increase(ringtail_aggregate_poisoned_entries_total[1h]) > 0
          or (ringtail_aggregate_poisoned_entries_total > 0 unless ringtail_aggregate_poisoned_entries_total offset 1h)
        labels: {severity: ticket, stage: aggregate}
        annotations:
          summary: "{{ $labels.instance }} skipped an entry that it could not apply; this is a bug in Ringtail"

  - name: checkpoint
    rules:
      # The value bytes written to the store for each byte of logged events. The target is below 2.
      - record: ringtail:checkpoint_write_amplification:ratio1h
        expr: >-
          sum by (instance) (increase(ringtail_checkpoint_value_bytes_total[1h]))
          / (sum by (instance) (increase(ringtail_aggregate_log_bytes_total[1h])) > 0)
      - alert: RingtailSitesCannotBeCheckpointed
        expr: sum by (instance) (ringtail_checkpoint_sites_failing) > 0
        for: 5m
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} cannot checkpoint {{ $value }} sites; its log is growing and its next start will be slow"
      # A changed site is checkpointed within ten minutes. The last condition excludes nodes that started recently.
      - alert: RingtailCheckpointsStand
        expr: >-
          min_over_time(sum by (instance) (ringtail_checkpoint_sites_dirty)[20m:1m]) > 0
          and sum by (instance) (increase(ringtail_checkpoint_sites_total[20m])) == 0
          and sum by (instance) (ringtail_checkpoint_sites_dirty offset 20m) > 0
        for: 5m
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} has changed sites but has written no checkpoint for 20 minutes"
      - alert: RingtailStoreFailed
        expr: >-
          increase(ringtail_checkpoint_write_failures_total[10m]) > 0
          or (ringtail_checkpoint_write_failures_total > 0 unless ringtail_checkpoint_write_failures_total offset 10m)
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} could not write to its checkpoint store"
      - alert: RingtailStoreFull
        expr: >-
          increase(ringtail_checkpoint_full_total[10m]) > 0
          or (ringtail_checkpoint_full_total > 0 unless ringtail_checkpoint_full_total offset 10m)
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} cannot write checkpoints because its free disk space is below the reserve"
      # `connected` stays 1 if the servers fail later, and the breaker metric is absent before the first request.
      # Rejected writes are retried about once a minute.
      - alert: RingtailMirrorAway
        expr: >-
          ringtail_mirror_breaker > 0 or ringtail_mirror_connected == 0
          or increase(ringtail_mirror_site_failures_total[3m]) > 0 or increase(ringtail_mirror_failures_total[3m]) > 0
        for: 15m
        labels: {severity: ticket, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} cannot mirror its checkpoints: ScyllaDB or Cassandra is unreachable or rejects writes"

  - name: archive
    rules:
      # Failed steps are retried continuously, so only persistent failures raise the alert.
      - alert: RingtailArchiveWaits
        expr: increase(ringtail_archive_failures_total[15m]) > 0
        for: 30m
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "archiving on {{ $labels.instance }} has been failing for 30 minutes, so its log is growing"
      # Every node reports the ring's last good backup, or 0. A ring below feature level 8 records none, so the rule also
      # accepts a backup that a node has finished. The delay allows time to set up a new ring.
      - alert: RingtailBackupIsMissing
        expr: max(ringtail_backup_last_good_unix_seconds) == 0 unless max(max_over_time(ringtail_backup_finished_unix_seconds[8d]))
        for: 24h
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "the ring has had no good backup for a day"
      # Raise the two-day threshold if you back up less often. Below feature level 8, only the first metric has a time.
      # It resets when a node restarts, so the rule looks back eight days.
      - alert: RingtailBackupIsOld
        expr: >-
          time() - max(max_over_time(ringtail_backup_finished_unix_seconds[8d]) or ringtail_backup_last_good_unix_seconds > 0)
          > 2 * 24 * 3600
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "the last good backup is {{ $value | humanizeDuration }} old"
      - alert: RingtailBackupFailed
        expr: >-
          increase(ringtail_backup_failures_total[1h]) > 0
          or (ringtail_backup_failures_total > 0 unless ringtail_backup_failures_total offset 1h)
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "a backup coordinated by {{ $labels.instance }} has failed"
      # An erasure normally takes minutes. The metric is 0 if none is pending.
      - alert: RingtailErasureStands
        expr: time() - min(ringtail_erasure_oldest_unix_seconds > 0) > 6 * 3600
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "an erasure requested {{ $value | humanizeDuration }} ago is not complete"

  - name: disk
    rules:
      # Events are rejected when the free space is below the reserve, which defaults to 256 MiB.
      - alert: RingtailDiskAlmostFull
        expr: ringtail_disk_free_bytes < 1024 * 1024 * 1024
        for: 1m
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space; it rejects events below its reserve"
      - alert: RingtailDiskFullWithinADay
        expr: predict_linear(ringtail_disk_free_bytes[2h], 24 * 3600) < 256 * 1024 * 1024
        for: 30m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "at the current rate, the disk of {{ $labels.instance }} will be full within a day"

  # These rules use the edge's metrics, which cover every query and its response.
  - name: query
    rules:
      - record: ringtail:query_answers:rate5m
        expr: sum by (code) (rate(haproxy_backend_http_responses_total{proxy="query"}[5m]))
      - alert: RingtailQueriesFail
        expr: sum(ringtail:query_answers:rate5m{code="5xx"}) / sum(ringtail:query_answers:rate5m) > 0.01
        for: 5m
        labels: {severity: page, stage: query}
        annotations:
          summary: "{{ $value | humanizePercentage }} of queries fail with a server error"
      - alert: RingtailQueriesSlow
        expr: haproxy_backend_response_time_average_seconds{proxy="query"} > 2 and sum without (code) (rate(haproxy_backend_http_responses_total{proxy="query"}[5m])) > 0
        for: 5m
        labels: {severity: ticket, stage: query}
        annotations:
          summary: "the last 1,024 queries through {{ $labels.instance }} took {{ $value | humanizeDuration }} on average"

  - name: ring
    rules:
      - alert: RingtailNodeDown
        expr: up{job="ringtail"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
      - alert: RingtailMajorityDown
        expr: count(up{job="ringtail"}) - sum(up{job="ringtail"}) >= count(up{job="ringtail"}) / 2
        for: 20s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} nodes are not responding, so the ring has no quorum"
      - alert: RingtailMalformedPeerMessages
        expr: >-
          increase(ringtail_replicate_malformed_messages_total[10m]) > 0
          or (ringtail_replicate_malformed_messages_total > 0 unless ringtail_replicate_malformed_messages_total offset 10m)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} received malformed messages from a peer"
      # An election takes about a second.
      - alert: RingtailGroupsWithoutLeader
        expr: ringtail_replicate_leaderless_groups > 0
        for: 30s
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $value }} groups on {{ $labels.instance }} have no leader, so their events are being spooled"
      # Every node reports the count for the whole ring. The delay allows time to copy new replicas.
      - alert: RingtailTooFewReplicas
        expr: max(ringtail_replicate_underreplicated_groups) > 0
        for: 10m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $value }} groups have been under-replicated for ten minutes"
      # Each node reports its own replicas. The delay allows time for the automatic repair.
      - alert: RingtailReplicasUnhealthy
        expr: ringtail_replicate_replicas_healthy == 0
        for: 10m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "the replicas on {{ $labels.instance }} have been damaged, incomplete or unreachable for ten minutes"
      # The lag is reported by the leader of each group.
      - alert: RingtailReplicaLags
        expr: ringtail_replicate_lag_entries > 1000
        for: 10m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "a replica of a group led by {{ $labels.instance }} is {{ $value }} entries behind"
      # A node with a much larger offset leads no group as long as another node can.
      - alert: RingtailClockOff
        expr: abs(ringtail_replicate_clock_offset_seconds) > 0.25
        for: 1m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "the clock of {{ $labels.instance }} differs from the other nodes by {{ $value | humanizeDuration }}"
      # A node renews its one-year certificate after six months. Older versions do that only when they start.
      - alert: RingtailCertificateGrowsOld
        expr: ringtail_replicate_certificate_expires_seconds - time() < 60 * 24 * 3600
        for: 1h
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; restart the node to renew it"
      - alert: RingtailStrangersAtTheDoor
        expr: increase(ringtail_replicate_connections_refused_total[10m]) + increase(ringtail_replicate_handshakes_given_up_total[10m]) > 100
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} rejected {{ $value | humanize }} connections to its peer port in ten minutes"
      - alert: RingtailJoinsRefused
        expr: increase(ringtail_replicate_joins_refused_total[10m]) > 10
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} rejected {{ $value | humanize }} attempts to join the ring in ten minutes"

  - name: edge
    rules:
      - alert: RingtailEdgeDown
        expr: up{job="edge"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "the edge {{ $labels.instance }} is not responding; the other edge holds the shared address"
      - alert: RingtailAllEdgesDown
        expr: sum(up{job="edge"}) == 0
        for: 20s
        labels: {severity: page}
        annotations:
          summary: "no edge is responding, so no traffic reaches the ring"
      - alert: RingtailEdgeSeesNoNode
        expr: haproxy_backend_active_servers{proxy=~"collect|query"} == 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no available node in the backend {{ $labels.proxy }}"
      - alert: RingtailEdgeMissesNode
        expr: haproxy_server_status{proxy=~"collect|query", state="DOWN"} == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has marked {{ $labels.server }} as down in the backend {{ $labels.proxy }}"
      # The share of beacons that got a server error from the edge or a node.
      - alert: RingtailBeaconsFail
        expr: >-
          sum(rate(haproxy_backend_http_responses_total{proxy=~"collect|collect_full", code="5xx"}[5m]))
          / sum(rate(haproxy_backend_http_responses_total{proxy=~"collect|collect_full"}[5m])) > 0.001
        for: 1m
        labels: {severity: page, stage: collect}
        annotations:
          summary: "{{ $value | humanizePercentage }} of beacons fail with a server error"
