# Tests that each alert fires when it should, and not otherwise. Run by ../check.

rule_files: [../rules/ringtail.yml]
evaluation_interval: 30s

tests:
  - name: collect, server-side rejections alert with their kind, and client errors do not
    interval: 30s
    input_series:
      - series: 'ringtail_collect_refused_total{instance="a", kind="storage_full"}'
        values: 0+30x20
      - series: 'ringtail_collect_refused_total{instance="a", kind="invalid_request"}'
        values: 0+3000x20
    alert_rule_test:
      - eval_time: 2m
        alertname: RingtailRefusesEvents
        exp_alerts: []
      - eval_time: 8m
        alertname: RingtailRefusesEvents
        exp_alerts:
          - exp_labels: {severity: page, stage: collect, instance: a, kind: storage_full}
            exp_annotations: {summary: "a is rejecting 1 event requests per second: storage_full"}
    promql_expr_test:
      - expr: ringtail:collect_refused:rate5m{kind="invalid_request"}
        eval_time: 8m
        exp_samples:
          - {labels: 'ringtail:collect_refused:rate5m{instance="a", kind="invalid_request"}', value: 100}

  - name: enrich, drops caused by a wrong setting alert, and dropped bots do not
    interval: 30s
    input_series:
      - series: 'ringtail_collect_events_total{instance="a", interface="events"}'
        values: 0+100x60
      - series: 'ringtail_enrich_dropped_total{instance="a", reason="unknown_site"}'
        values: 0+25x60
      - series: 'ringtail_enrich_dropped_total{instance="a", reason="bot"}'
        values: 0+70x60
    alert_rule_test:
      - eval_time: 10m
        alertname: RingtailDropsMany
        exp_alerts: []
      - eval_time: 25m
        alertname: RingtailDropsMany
        exp_alerts:
          - exp_labels: {severity: ticket, stage: enrich}
            exp_annotations: {summary: "25% of events are dropped because of invalid data, wrong settings or rate limits"}

  - name: route, a backlog alerts only while events arrive
    interval: 30s
    input_series:
      - series: 'ringtail_route_in_flight_bytes{instance="a"}'
        values: 209715200x20
      - series: 'ringtail_route_submissions_total{instance="a"}'
        values: 0+10x20
      - series: 'ringtail_route_in_flight_bytes{instance="idle"}'
        values: 209715200x20
      - series: 'ringtail_route_submissions_total{instance="idle"}'
        values: 10x20
    alert_rule_test:
      - eval_time: 5m
        alertname: RingtailRouteBacklog
        exp_alerts:
          - exp_labels: {severity: page, stage: route, instance: a}
            exp_annotations: {summary: "a has 200MiB of events in flight; it rejects events at 256 MiB"}

  - name: route, the spool and the breakers
    interval: 30s
    input_series:
      - series: 'ringtail_route_spool_files{instance="a"}'
        values: 0x3 7x16
      - series: 'ringtail_route_spooled_without_copy_events_total{instance="a"}'
        values: 0x3 10x16
      - series: 'ringtail_route_spool_full_total{instance="a"}'
        values: 0x3 1x16
      - series: 'ringtail_route_spool_damaged_files_total{instance="a"}'
        values: 0x3 1x16
      - series: 'ringtail_route_spool_refused_events_total{instance="a"}'
        values: 0x20
      - series: 'ringtail_route_breaker_state{instance="a", peer="2"}'
        values: 0x3 2x16
      - series: 'ringtail_route_breaker_state{instance="a", peer="3"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 3m
        alertname: RingtailEventsWaitInSpool
        exp_alerts: []
      - eval_time: 8m
        alertname: RingtailEventsWaitInSpool
        exp_alerts:
          - exp_labels: {severity: page, stage: route, instance: a}
            exp_annotations: {summary: "7 spool files on a are waiting to be forwarded"}
      - eval_time: 8m
        alertname: RingtailSpooledOnOneDisk
        exp_alerts:
          - exp_labels: {severity: ticket, stage: route, instance: a}
            exp_annotations: {summary: "a spooled 10 events without a copy on another node"}
      - eval_time: 8m
        alertname: RingtailSpoolFull
        exp_alerts:
          - exp_labels: {severity: page, stage: route, instance: a}
            exp_annotations: {summary: "the spool of a is full, so events are rejected"}
      - eval_time: 8m
        alertname: RingtailSpoolLosesEvents
        exp_alerts:
          - exp_labels: {severity: page, stage: route, instance: a}
            exp_annotations: {summary: "the spool of a has damaged files or rejected events that cannot be forwarded"}
      - eval_time: 8m
        alertname: RingtailBreakerOpen
        exp_alerts:
          - exp_labels: {severity: ticket, stage: route, instance: a, peer: "2"}
            exp_annotations: {summary: "a cannot reach node 2"}

  - name: replicate, slow commits, and the first failure of a series
    interval: 30s
    input_series:
      - series: 'ringtail_replicate_commit_seconds{instance="slow", quantile="0.99"}'
        values: 0.5x40
      - series: 'ringtail_replicate_commit_seconds{instance="fast", quantile="0.99"}'
        values: 0.01x40
      - series: 'ringtail_replicate_commit_seconds_sum{instance="slow"}'
        values: 0+6x40
      - series: 'ringtail_replicate_commit_seconds_count{instance="slow"}'
        values: 0+30x40
      - series: 'ringtail_replicate_failed_total{instance="a", kind="in_doubt"}'
        values: _x9 2x31
      - series: 'ringtail_log_failures_total{instance="a"}'
        values: _x9 1x31
      - series: 'ringtail_log_retire_failures_total{instance="a"}'
        values: _x9 1x31
      - series: 'ringtail_replicate_malformed_messages_total{instance="a"}'
        values: _x9 1x31
    promql_expr_test:
      - expr: ringtail:replicate_commit_seconds:mean5m
        eval_time: 10m
        exp_samples:
          - {labels: 'ringtail:replicate_commit_seconds:mean5m{instance="slow"}', value: 0.2}
    alert_rule_test:
      - eval_time: 10m
        alertname: RingtailCommitsSlowly
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: slow, quantile: "0.99"}
            exp_annotations: {summary: "the p99 commit latency on slow is 500ms"}
      - eval_time: 4m
        alertname: RingtailEntriesFail
        exp_alerts: []
      - eval_time: 6m
        alertname: RingtailEntriesFail
        exp_alerts:
          - exp_labels: {severity: page, stage: replicate, instance: a, kind: in_doubt}
            exp_annotations: {summary: "a could not commit entries: in_doubt"}
      - eval_time: 18m
        alertname: RingtailEntriesFail
        exp_alerts: []
      - eval_time: 6m
        alertname: RingtailLogFailed
        exp_alerts:
          - exp_labels: {severity: page, stage: replicate, instance: a}
            exp_annotations: {summary: "a could not write its log; its disk has failed and the node will exit"}
      - eval_time: 6m
        alertname: RingtailLogKeepsSegments
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "a could not retire old log segments"}
      - eval_time: 6m
        alertname: RingtailMalformedPeerMessages
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "a received malformed messages from a peer"}

  - name: aggregate, a poisoned entry alerts whether or not it is the first
    interval: 30s
    input_series:
      - series: 'ringtail_replicate_apply_seconds{instance="a", quantile="0.99"}'
        values: 2x40
      - series: 'ringtail_aggregate_poisoned_entries_total{instance="first"}'
        values: _x9 1x31
      - series: 'ringtail_aggregate_poisoned_entries_total{instance="again"}'
        values: 1x9 2x31
    alert_rule_test:
      - eval_time: 10m
        alertname: RingtailAppliesSlowly
        exp_alerts:
          - exp_labels: {severity: ticket, stage: aggregate, instance: a, quantile: "0.99"}
            exp_annotations: {summary: "the p99 apply latency on a is 2s"}
      - eval_time: 10m
        alertname: RingtailPoisonedEntry
        exp_alerts:
          - exp_labels: {severity: ticket, stage: aggregate, instance: first}
            exp_annotations: {summary: "first skipped an entry that it could not apply; this is a bug in Ringtail"}
          - exp_labels: {severity: ticket, stage: aggregate, instance: again}
            exp_annotations: {summary: "again skipped an entry that it could not apply; this is a bug in Ringtail"}

  - name: checkpoint, failing sites, stalled checkpoints and a failing store
    interval: 1m
    input_series:
      - series: 'ringtail_checkpoint_sites_failing{instance="a", group="1"}'
        values: 0x9 2x50
      - series: 'ringtail_checkpoint_sites_failing{instance="a", group="2"}'
        values: 0x9 1x50
      - series: 'ringtail_checkpoint_sites_dirty{instance="stands", group="1"}'
        values: 5x60
      - series: 'ringtail_checkpoint_sites_total{instance="stands"}'
        values: 7x60
      - series: 'ringtail_checkpoint_sites_dirty{instance="new", group="1"}'
        values: _x25 5x34
      - series: 'ringtail_checkpoint_sites_total{instance="new"}'
        values: _x25 0x34
      - series: 'ringtail_checkpoint_sites_dirty{instance="works", group="1"}'
        values: 5x60
      - series: 'ringtail_checkpoint_sites_total{instance="works"}'
        values: 0+1x60
      - series: 'ringtail_checkpoint_write_failures_total{instance="a"}'
        values: _x9 1x50
      - series: 'ringtail_checkpoint_full_total{instance="a"}'
        values: _x9 1+1x50
      - series: 'ringtail_checkpoint_value_bytes_total{instance="a"}'
        values: 0+150x90
      - series: 'ringtail_aggregate_log_bytes_total{instance="a"}'
        values: 0+100x90
    promql_expr_test:
      - expr: ringtail:checkpoint_write_amplification:ratio1h
        eval_time: 70m
        exp_samples:
          - {labels: 'ringtail:checkpoint_write_amplification:ratio1h{instance="a"}', value: 1.5}
    alert_rule_test:
      - eval_time: 20m
        alertname: RingtailSitesCannotBeCheckpointed
        exp_alerts:
          - exp_labels: {severity: page, stage: checkpoint, instance: a}
            exp_annotations: {summary: "a cannot checkpoint 3 sites; its log is growing and its next start will be slow"}
      - eval_time: 40m
        alertname: RingtailCheckpointsStand
        exp_alerts:
          - exp_labels: {severity: page, stage: checkpoint, instance: stands}
            exp_annotations: {summary: "stands has changed sites but has written no checkpoint for 20 minutes"}
      - eval_time: 12m
        alertname: RingtailStoreFailed
        exp_alerts:
          - exp_labels: {severity: page, stage: checkpoint, instance: a}
            exp_annotations: {summary: "a could not write to its checkpoint store"}
      - eval_time: 30m
        alertname: RingtailStoreFull
        exp_alerts:
          - exp_labels: {severity: page, stage: checkpoint, instance: a}
            exp_annotations: {summary: "a cannot write checkpoints because its free disk space is below the reserve"}

  - name: checkpoint, mirror servers that never connect, disconnect or reject writes
    interval: 1m
    input_series:
      - series: 'ringtail_mirror_connected{instance="never"}'
        values: 0x40
      - series: 'ringtail_mirror_connected{instance="gone"}'
        values: 1x40
      - series: 'ringtail_mirror_breaker{instance="gone"}'
        values: 0x9 2 1 2 2 1x26
      - series: 'ringtail_mirror_connected{instance="well"}'
        values: 1x40
      - series: 'ringtail_mirror_breaker{instance="well"}'
        values: 0x9 2x9 0x20
      - series: 'ringtail_mirror_site_failures_total{instance="well"}'
        values: 1x9 4x17 5x12
      - series: 'ringtail_mirror_site_failures_total{instance="refused"}'
        values: 1+1x40
    alert_rule_test:
      - eval_time: 14m
        alertname: RingtailMirrorAway
        exp_alerts: []
      - eval_time: 30m
        alertname: RingtailMirrorAway
        exp_alerts:
          - exp_labels: {severity: ticket, stage: checkpoint, instance: never}
            exp_annotations: {summary: "never cannot mirror its checkpoints: ScyllaDB or Cassandra is unreachable or rejects writes"}
          - exp_labels: {severity: ticket, stage: checkpoint, instance: refused}
            exp_annotations: {summary: "refused cannot mirror its checkpoints: ScyllaDB or Cassandra is unreachable or rejects writes"}
          - exp_labels: {severity: ticket, stage: checkpoint, instance: gone}
            exp_annotations: {summary: "gone cannot mirror its checkpoints: ScyllaDB or Cassandra is unreachable or rejects writes"}

  - name: archive, persistent failures alert, and occasional ones do not
    interval: 1m
    input_series:
      - series: 'ringtail_archive_failures_total{instance="a"}'
        values: _x9 1+1x80
      - series: 'ringtail_archive_failures_total{instance="b"}'
        values: 1x19 4x19 5x50
    alert_rule_test:
      - eval_time: 35m
        alertname: RingtailArchiveWaits
        exp_alerts: []
      - eval_time: 50m
        alertname: RingtailArchiveWaits
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive, instance: a}
            exp_annotations: {summary: "archiving on a has been failing for 30 minutes, so its log is growing"}

  - name: query, errors and slow responses at the edge
    interval: 30s
    input_series:
      - series: 'haproxy_backend_http_responses_total{instance="edge", proxy="query", code="2xx"}'
        values: 0+98x40
      - series: 'haproxy_backend_http_responses_total{instance="edge", proxy="query", code="5xx"}'
        values: 0+2x40
      - series: 'haproxy_backend_response_time_average_seconds{instance="edge", proxy="query"}'
        values: 3x40
    alert_rule_test:
      - eval_time: 15m
        alertname: RingtailQueriesFail
        exp_alerts:
          - exp_labels: {severity: page, stage: query}
            exp_annotations: {summary: "2% of queries fail with a server error"}
      - eval_time: 15m
        alertname: RingtailQueriesSlow
        exp_alerts:
          - exp_labels: {severity: ticket, stage: query, instance: edge, proxy: query}
            exp_annotations: {summary: "the last 1,024 queries through edge took 3s on average"}

  - name: ring, one node down is a ticket, and two of three is a page
    interval: 10s
    input_series:
      - series: 'up{job="ringtail", instance="a"}'
        values: 1x30 0x60
      - series: 'up{job="ringtail", instance="b"}'
        values: 1x60 0x30
      - series: 'up{job="ringtail", instance="c"}'
        values: 1x90
    alert_rule_test:
      - eval_time: 4m
        alertname: RingtailNodeDown
        exp_alerts: []
      - eval_time: 8m
        alertname: RingtailNodeDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: ringtail, instance: a}
            exp_annotations: {summary: "a is not responding"}
      - eval_time: 8m
        alertname: RingtailMajorityDown
        exp_alerts: []
      - eval_time: 14m
        alertname: RingtailMajorityDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "2 nodes are not responding, so the ring has no quorum"}

  - name: edge, an edge that is down, has no nodes, or fails beacons
    interval: 10s
    input_series:
      - series: 'up{job="edge", instance="one"}'
        values: 0x90
      - series: 'up{job="edge", instance="two"}'
        values: 1x59 0x30
      - series: 'haproxy_backend_active_servers{instance="two", proxy="collect"}'
        values: 3x29 0x60
      - series: 'haproxy_backend_active_servers{instance="two", proxy="collect_full"}'
        values: 0x90
      - series: 'haproxy_server_status{instance="two", proxy="collect", server="node1", state="DOWN"}'
        values: 1x90
      - series: 'haproxy_server_status{instance="two", proxy="collect", server="node2", state="DOWN"}'
        values: 0x90
      - series: 'haproxy_backend_http_responses_total{instance="two", proxy="collect", code="2xx"}'
        values: 0+99x90
      - series: 'haproxy_backend_http_responses_total{instance="two", proxy="collect", code="5xx"}'
        values: 0+1x90
    alert_rule_test:
      - eval_time: 5m
        alertname: RingtailEdgeDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: edge, instance: one}
            exp_annotations: {summary: "the edge one is not responding; the other edge holds the shared address"}
      - eval_time: 5m
        alertname: RingtailAllEdgesDown
        exp_alerts: []
      - eval_time: 14m
        alertname: RingtailAllEdgesDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "no edge is responding, so no traffic reaches the ring"}
      - eval_time: 4m
        alertname: RingtailEdgeSeesNoNode
        exp_alerts: []
      - eval_time: 8m
        alertname: RingtailEdgeSeesNoNode
        exp_alerts:
          - exp_labels: {severity: page, instance: two, proxy: collect}
            exp_annotations: {summary: "two has no available node in the backend collect"}
      - eval_time: 8m
        alertname: RingtailEdgeMissesNode
        exp_alerts:
          - exp_labels: {severity: ticket, instance: two, proxy: collect, server: node1, state: DOWN}
            exp_annotations: {summary: "two has marked node1 as down in the backend collect"}
      - eval_time: 8m
        alertname: RingtailBeaconsFail
        exp_alerts:
          - exp_labels: {severity: page, stage: collect}
            exp_annotations: {summary: "1% of beacons fail with a server error"}

  - name: ring, a group without a leader alerts after the time for an election
    interval: 30s
    input_series:
      - series: 'ringtail_replicate_leaderless_groups{instance="a"}'
        values: 0 2 0 0 2 2 2
      - series: 'ringtail_replicate_leaderless_groups{instance="b"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 30s
        alertname: RingtailGroupsWithoutLeader
        exp_alerts: []
      - eval_time: 3m
        alertname: RingtailGroupsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: page, stage: replicate, instance: a}
            exp_annotations: {summary: "2 groups on a have no leader, so their events are being spooled"}

  - name: ring, under-replicated groups alert after the time to copy replicas
    interval: 1m
    input_series:
      - series: 'ringtail_replicate_underreplicated_groups{instance="a"}'
        values: 0 17 17 0 17x20
      - series: 'ringtail_replicate_underreplicated_groups{instance="b"}'
        values: 0 17 17 0 16x20
    alert_rule_test:
      - eval_time: 12m
        alertname: RingtailTooFewReplicas
        exp_alerts: []
      - eval_time: 16m
        alertname: RingtailTooFewReplicas
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate}
            exp_annotations: {summary: "17 groups have been under-replicated for ten minutes"}

  - name: ring, replicas that stay unhealthy alert, and those that are repaired in time do not
    interval: 1m
    input_series:
      - series: 'ringtail_replicate_replicas_healthy{instance="damaged"}'
        values: 1 1 0x14 1x5
      - series: 'ringtail_replicate_replicas_healthy{instance="repaired"}'
        values: 1 0x7 1 0x7 1x4
      - series: 'ringtail_replicate_replicas_healthy{instance="intact"}'
        values: 1x22
    alert_rule_test:
      - eval_time: 11m
        alertname: RingtailReplicasUnhealthy
        exp_alerts: []
      - eval_time: 15m
        alertname: RingtailReplicasUnhealthy
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: damaged}
            exp_annotations: {summary: "the replicas on damaged have been damaged, incomplete or unreachable for ten minutes"}
      - eval_time: 18m
        alertname: RingtailReplicasUnhealthy
        exp_alerts: []

  - name: ring, a persistent lag alerts, and a replica that catches up does not
    interval: 1m
    input_series:
      - series: 'ringtail_replicate_lag_entries{instance="a"}'
        values: 5000x20
      - series: 'ringtail_replicate_lag_entries{instance="b"}'
        values: 5000 4000 3000 0x20
    alert_rule_test:
      - eval_time: 9m
        alertname: RingtailReplicaLags
        exp_alerts: []
      - eval_time: 12m
        alertname: RingtailReplicaLags
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "a replica of a group led by a is 5000 entries behind"}

  - name: ring, a clock offset in either direction alerts before it prevents leadership
    interval: 30s
    input_series:
      - series: 'ringtail_replicate_clock_offset_seconds{instance="a"}'
        values: -0.3x10
      - series: 'ringtail_replicate_clock_offset_seconds{instance="b"}'
        values: 0.02x10
    alert_rule_test:
      - eval_time: 30s
        alertname: RingtailClockOff
        exp_alerts: []
      - eval_time: 3m
        alertname: RingtailClockOff
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "the clock of a differs from the other nodes by 300ms"}

  - name: ring, a certificate alerts two months before it expires
    interval: 1m
    input_series:
      - series: 'ringtail_replicate_certificate_expires_seconds{instance="a"}'
        values: 4326000x120
      - series: 'ringtail_replicate_certificate_expires_seconds{instance="b"}'
        values: 31536000x120
    alert_rule_test:
      - eval_time: 10m
        alertname: RingtailCertificateGrowsOld
        exp_alerts: []
      - eval_time: 100m
        alertname: RingtailCertificateGrowsOld
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "the certificate of a expires in 50d 0h 0m 0s; restart the node to renew it"}

  - name: ring, rejected peer connections and join attempts alert
    interval: 30s
    input_series:
      - series: 'ringtail_replicate_connections_refused_total{instance="a"}'
        values: 0+10x30
      - series: 'ringtail_replicate_handshakes_given_up_total{instance="a"}'
        values: 0+5x30
      - series: 'ringtail_replicate_connections_refused_total{instance="b"}'
        values: 0+1x30
      - series: 'ringtail_replicate_handshakes_given_up_total{instance="b"}'
        values: 0x30
      - series: 'ringtail_replicate_joins_refused_total{instance="a"}'
        values: 0+1x30
      - series: 'ringtail_replicate_joins_refused_total{instance="b"}'
        values: 3x30
    alert_rule_test:
      - eval_time: 1m
        alertname: RingtailStrangersAtTheDoor
        exp_alerts: []
      - eval_time: 12m
        alertname: RingtailStrangersAtTheDoor
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "a rejected 300 connections to its peer port in ten minutes"}
      - eval_time: 1m
        alertname: RingtailJoinsRefused
        exp_alerts: []
      - eval_time: 12m
        alertname: RingtailJoinsRefused
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: a}
            exp_annotations: {summary: "a rejected 20 attempts to join the ring in ten minutes"}
