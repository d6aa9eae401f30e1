# Rules over the flow, one group for each stage in its order, then the ring and the edge. ops/docs/ring-operations.md says
# what to do about each alert; `check` beside this folder holds that every metric here exists.
#
# Severity: `page` wakes somebody, `ticket` waits for the morning.
# A counter of failures is absent until the first failure, and increase() does not see a series that begins above zero.
# Hence `increase(x[…]) > 0 or (x > 0 unless x offset …)`.
# Histograms are exported as summaries: quantiles are those of one node over the last minute and cannot be averaged.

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
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests with events a second: {{ $labels.kind }}"
      - alert: RingtailNoEvents
        expr: sum(rate(ringtail_collect_events_total[15m])) == 0 and sum(rate(ringtail_collect_events_total[1h] offset 1d)) > 0
        for: 5m
        labels: {severity: page, stage: collect}
        annotations:
          summary: "no events for a quarter of an hour; yesterday at this time there were some"

  - name: enrich
    rules:
      - record: ringtail:enrich_dropped:rate5m
        expr: sum by (instance, reason) (rate(ringtail_enrich_dropped_total[5m]))
      # Of the events that were understood. Robots and those who do not consent are no fault of ours.
      - record: ringtail:enrich_dropped_by_fault:ratio5m
        expr: >-
          sum(rate(ringtail_enrich_dropped_total{reason=~"unknown_site|origin|malformed|too_long|too_late|absurd_time|rate_limited"}[5m]))
          / sum(rate(ringtail_collect_events_total[5m]))
      - alert: RingtailDropsMany
        expr: ringtail:enrich_dropped_by_fault:ratio5m > 0.2
        for: 15m
        labels: {severity: ticket, stage: enrich}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the events are dropped for a reason that somebody can repair"

  - name: route
    rules:
      - record: ringtail:route_events:rate1m
        expr: sum by (instance) (rate(ringtail_route_events_total[1m]))
      - record: ringtail:route_refused:rate5m
        expr: sum by (instance, kind) (rate(ringtail_route_refused_total[5m]))
      # The gauge is set by each submission, so it says nothing without traffic. Events are refused from 256 MiB on.
      - alert: RingtailRouteBacklog
        expr: ringtail_route_in_flight_bytes > 192 * 1024 * 1024 and rate(ringtail_route_submissions_total[1m]) > 0
        for: 1m
        labels: {severity: page, stage: route}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of events on their way; at 256 MiB it refuses"
      # Events wait in the spool while their partition has no quorum, and are forwarded when it has one again.
      - alert: RingtailEventsWaitInSpool
        expr: ringtail_route_spool_files > 0
        for: 2m
        labels: {severity: page, stage: route}
        annotations:
          summary: "{{ $value }} files of events wait in the spool of {{ $labels.instance }}"
      - alert: RingtailSpooledOnOneDisk
        expr: increase(ringtail_route_spooled_without_copy_events_total[10m]) > 0
        labels: {severity: ticket, stage: route}
        annotations:
          summary: "{{ $labels.instance }} spooled {{ $value | humanize }} events that no other node holds"
      - alert: RingtailSpoolFull
        expr: increase(ringtail_route_spool_full_total[10m]) > 0
        labels: {severity: page, stage: route}
        annotations:
          summary: "the spool of {{ $labels.instance }} is full: events are refused"
      - alert: RingtailSpoolLosesEvents
        expr: increase(ringtail_route_spool_damaged_files_total[1h]) + increase(ringtail_route_spool_refused_events_total[1h]) > 0
        labels: {severity: page, stage: route}
        annotations:
          summary: "the spool of {{ $labels.instance }} holds what cannot be forwarded"
      # 0 closed, 1 half-open, 2 open.
      - alert: RingtailBreakerOpen
        expr: ringtail_route_breaker_state > 0
        for: 1m
        labels: {severity: ticket, stage: route}
        annotations:
          summary: "{{ $labels.instance }} does not reach node {{ $labels.peer }}"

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
          summary: "on {{ $labels.instance }} one commit in a hundred takes {{ $value | humanizeDuration }} or more"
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
          summary: "the log of {{ $labels.instance }} could not be written: its disk has failed, the node ends itself"
      - alert: RingtailLogKeepsSegments
        expr: >-
          increase(ringtail_log_retire_failures_total[1h]) > 0
          or (ringtail_log_retire_failures_total > 0 unless ringtail_log_retire_failures_total offset 1h)
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} could not set segments of its log aside"

  - name: aggregate
    rules:
      - record: ringtail:aggregate_events:rate1m
        expr: sum by (instance, verdict) (rate(ringtail_aggregate_verdicts_total[1m]))
      - alert: RingtailAppliesSlowly
        expr: ringtail_replicate_apply_seconds{quantile="0.99"} > 1
        for: 5m
        labels: {severity: ticket, stage: aggregate}
        annotations:
          summary: "on {{ $labels.instance }} one entry in a hundred is visible only after {{ $value | humanizeDuration }}"
      - alert: RingtailPoisonedEntry
        expr: >-
          increase(ringtail_aggregate_poisoned_entries_total[1h]) > 0
          or (ringtail_aggregate_poisoned_entries_total > 0 unless ringtail_aggregate_poisoned_entries_total offset 1h)
        labels: {severity: ticket, stage: aggregate}
        annotations:
          summary: "{{ $labels.instance }} skipped an entry that it could not apply: a bug of Ringtail"

  - name: checkpoint
    rules:
      # Value bytes given to the store for each byte of logged events; the goal is below 2.
      - record: ringtail:checkpoint_write_amplification:ratio1h
        expr: >-
          sum by (instance) (increase(ringtail_checkpoint_value_bytes_total[1h]))
          / (sum by (instance) (increase(ringtail_aggregate_log_bytes_total[1h])) > 0)
      - alert: RingtailSitesCannotBeCheckpointed
        expr: sum by (instance) (ringtail_checkpoint_sites_failing) > 0
        for: 5m
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} cannot write the state of {{ $value }} sites; its log grows and its next start is slow"
      # A changed site is written within ten minutes. A node that was not there twenty minutes ago has had less time.
      - alert: RingtailCheckpointsStand
        expr: >-
          min_over_time(sum by (instance) (ringtail_checkpoint_sites_dirty)[20m:1m]) > 0
          and sum by (instance) (increase(ringtail_checkpoint_sites_total[20m])) == 0
          and sum by (instance) (ringtail_checkpoint_sites_dirty offset 20m) > 0
        for: 5m
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} has had changed sites for twenty minutes and wrote none"
      - alert: RingtailStoreFailed
        expr: >-
          increase(ringtail_checkpoint_write_failures_total[10m]) > 0
          or (ringtail_checkpoint_write_failures_total > 0 unless ringtail_checkpoint_write_failures_total offset 10m)
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "the store of {{ $labels.instance }} could not be written"
      - alert: RingtailStoreFull
        expr: >-
          increase(ringtail_checkpoint_full_total[10m]) > 0
          or (ringtail_checkpoint_full_total > 0 unless ringtail_checkpoint_full_total offset 10m)
        labels: {severity: page, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} writes no checkpoints: less than its reserve is free on the disk"
      # `connected` stays 1 when the servers go away later, the breaker is absent until something was asked.
      # What they refuse is tried again about once a minute.
      - alert: RingtailMirrorAway
        expr: >-
          ringtail_mirror_breaker > 0 or ringtail_mirror_connected == 0
          or increase(ringtail_mirror_site_failures_total[3m]) > 0 or increase(ringtail_mirror_failures_total[3m]) > 0
        for: 15m
        labels: {severity: ticket, stage: checkpoint}
        annotations:
          summary: "{{ $labels.instance }} cannot mirror its checkpoints: ScyllaDB or Cassandra does not answer, or refuses"

  - name: archive
    rules:
      # Steps that fail are tried again all the time; one that fails now and then is no news.
      - alert: RingtailArchiveWaits
        expr: increase(ringtail_archive_failures_total[15m]) > 0
        for: 30m
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "{{ $labels.instance }} has not been able to archive for half an hour: its log grows"
      # Who backs up seldom needs more than two days here. A node forgets its backups when it restarts, Prometheus does not.
      - alert: RingtailBackupIsOld
        expr: time() - max(max_over_time(ringtail_backup_finished_unix_seconds[8d])) > 2 * 24 * 3600
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "the last backup was finished {{ $value | humanizeDuration }} ago"
      - alert: RingtailBackupFailed
        expr: >-
          increase(ringtail_backup_failures_total[1h]) > 0
          or (ringtail_backup_failures_total > 0 unless ringtail_backup_failures_total offset 1h)
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "a backup that {{ $labels.instance }} was asked for has failed"
      # Minutes are usual. 0 says that none is open.
      - alert: RingtailErasureStands
        expr: time() - min(ringtail_erasure_oldest_unix_seconds > 0) > 6 * 3600
        labels: {severity: ticket, stage: archive}
        annotations:
          summary: "somebody was to be erased {{ $value | humanizeDuration }} ago and is not yet"

  - name: disk
    rules:
      # The default reserve is 256 MiB; below it events are refused.
      - alert: RingtailDiskAlmostFull
        expr: ringtail_disk_free_bytes < 1024 * 1024 * 1024
        for: 1m
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk; below its reserve it refuses events"
      - alert: RingtailDiskFullWithinADay
        expr: predict_linear(ringtail_disk_free_bytes[2h], 24 * 3600) < 256 * 1024 * 1024
        for: 30m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "at this rate the disk of {{ $labels.instance }} is full within a day"

  # The nodes have no metrics of this stage; the edge sees each question and its answer.
  - name: query
    rules:
      - record: ringtail:query_answers:rate5m
        expr: sum by (code) (rate(haproxy_backend_http_responses_total{proxy="query"}[5m]))
      - alert: RingtailQueriesFail
        expr: sum(ringtail:query_answers:rate5m{code="5xx"}) / sum(ringtail:query_answers:rate5m) > 0.01
        for: 5m
        labels: {severity: page, stage: query}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the answers to questions are errors of ours"
      - alert: RingtailQueriesSlow
        expr: haproxy_backend_response_time_average_seconds{proxy="query"} > 2 and sum without (code) (rate(haproxy_backend_http_responses_total{proxy="query"}[5m])) > 0
        for: 5m
        labels: {severity: ticket, stage: query}
        annotations:
          summary: "the last 1,024 questions through {{ $labels.instance }} took {{ $value | humanizeDuration }} on the average"

  - name: ring
    rules:
      - alert: RingtailNodeDown
        expr: up{job="ringtail"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: RingtailMajorityDown
        expr: count(up{job="ringtail"}) - sum(up{job="ringtail"}) >= count(up{job="ringtail"}) / 2
        for: 20s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} nodes do not answer: no majority is left"
      - alert: RingtailMalformedPeerMessages
        expr: >-
          increase(ringtail_replicate_malformed_messages_total[10m]) > 0
          or (ringtail_replicate_malformed_messages_total > 0 unless ringtail_replicate_malformed_messages_total offset 10m)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} got messages that no ringtail of this version sends"
      # An election takes about a second.
      - alert: RingtailGroupsWithoutLeader
        expr: ringtail_replicate_leaderless_groups > 0
        for: 30s
        labels: {severity: page, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} knows no leader of {{ $value }} of its groups: their events wait in spools"
      # Every node counts those of the whole ring. New replicas are copied meanwhile, which may take its time.
      - alert: RingtailTooFewReplicas
        expr: max(ringtail_replicate_underreplicated_groups) > 0
        for: 10m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $value }} groups have had fewer replicas than they should for ten minutes"
      # As the groups' leaders see it, on whichever node they are.
      - alert: RingtailReplicaLags
        expr: ringtail_replicate_lag_entries > 1000
        for: 10m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "a replica of a group that {{ $labels.instance }} leads lacks {{ $value }} entries"
      # A node further off leads nothing while another can.
      - alert: RingtailClockOff
        expr: abs(ringtail_replicate_clock_offset_seconds) > 0.25
        for: 1m
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "the clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off those of the other nodes"
      # A node renews its certificate when it starts in the second half of the certificate's year.
      - alert: RingtailCertificateGrowsOld
        expr: ringtail_replicate_certificate_expires_seconds - time() < 60 * 24 * 3600
        for: 1h
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} is refused by the other nodes in {{ $value | humanizeDuration }} unless it is restarted before"
      - alert: RingtailStrangersAtTheDoor
        expr: increase(ringtail_replicate_connections_refused_total[10m]) + increase(ringtail_replicate_handshakes_given_up_total[10m]) > 100
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} turned {{ $value | humanize }} connections to its peer port away in ten minutes"
      - alert: RingtailJoinsRefused
        expr: increase(ringtail_replicate_joins_refused_total[10m]) > 10
        labels: {severity: ticket, stage: replicate}
        annotations:
          summary: "{{ $labels.instance }} refused {{ $value | humanize }} attempts to join the ring in ten minutes"

  - name: edge
    rules:
      - alert: RingtailEdgeDown
        expr: up{job="edge"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "the edge {{ $labels.instance }} does not answer; the other one has the address"
      - alert: RingtailAllEdgesDown
        expr: sum(up{job="edge"}) == 0
        for: 20s
        labels: {severity: page}
        annotations:
          summary: "no edge answers: nothing reaches the ring"
      - alert: RingtailEdgeSeesNoNode
        expr: haproxy_backend_active_servers{proxy=~"collect|query"} == 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no node for {{ $labels.proxy }}"
      - alert: RingtailEdgeMissesNode
        expr: haproxy_server_status{proxy=~"collect|query", state="DOWN"} == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has taken {{ $labels.server }} out of {{ $labels.proxy }}"
      # Beacons that the edge answered with an error of its own or of a node's.
      - alert: RingtailBeaconsFail
        expr: >-
          sum(rate(haproxy_backend_http_responses_total{proxy=~"collect|collect_full", code="5xx"}[5m]))
          / sum(rate(haproxy_backend_http_responses_total{proxy=~"collect|collect_full"}[5m])) > 0.001
        for: 1m
        labels: {severity: page, stage: collect}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the beacons are answered with an error"
