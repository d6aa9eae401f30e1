# Tests of the alerts that span hours. A long evaluation interval keeps them fast.

rule_files: [../rules/ringtail.yml]
evaluation_interval: 5m

tests:
  - name: collect, missing events alert if there was traffic a day earlier
    interval: 5m
    input_series:
      - series: 'ringtail_collect_events_total{instance="a", interface="plausible"}'
        values: 0+300x288 86400+0x24
    alert_rule_test:
      - eval_time: 24h
        alertname: RingtailNoEvents
        exp_alerts: []
      - eval_time: 25h
        alertname: RingtailNoEvents
        exp_alerts:
          - exp_labels: {severity: page, stage: collect}
            exp_annotations: {summary: "no events have arrived for 15 minutes, although there was traffic at this time yesterday"}

  - name: disk, free space is low now or will be within a day
    interval: 1m
    input_series:
      - series: 'ringtail_disk_free_bytes{instance="low"}'
        values: 536870912x200
      - series: 'ringtail_disk_free_bytes{instance="falls"}'
        values: 100e9-0.1e9x200
      - series: 'ringtail_disk_free_bytes{instance="wide"}'
        values: 100e9x200
    alert_rule_test:
      - eval_time: 10m
        alertname: RingtailDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: page, stage: replicate, instance: low}
            exp_annotations: {summary: "low has 512MiB of free disk space; it rejects events below its reserve"}
      - eval_time: 3h
        alertname: RingtailDiskFullWithinADay
        exp_alerts:
          - exp_labels: {severity: ticket, stage: replicate, instance: falls}
            exp_annotations: {summary: "at the current rate, the disk of falls will be full within a day"}

  - name: archive, failed and old backups alert, even after the node has restarted
    interval: 1h
    input_series:
      - series: 'ringtail_backup_finished_unix_seconds{instance="a"}'
        values: 3600x9 _x70
      - series: 'ringtail_backup_finished_unix_seconds{instance="b"}'
        values: 1800x9 _x70
      - series: 'ringtail_backup_failures_total{instance="b"}'
        values: _x29 1x50
    alert_rule_test:
      - eval_time: 48h
        alertname: RingtailBackupIsOld
        exp_alerts: []
      - eval_time: 72h
        alertname: RingtailBackupIsOld
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive}
            exp_annotations: {summary: "the last good backup is 2d 23h 0m 0s old"}
      - eval_time: 29h
        alertname: RingtailBackupFailed
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive, instance: b}
            exp_annotations: {summary: "a backup coordinated by b has failed"}
      - eval_time: 40h
        alertname: RingtailBackupFailed
        exp_alerts: []

  - name: archive, a ring without a backup raises one alert after a day, until any node reports one
    interval: 5m
    input_series:
      - series: 'ringtail_backup_last_good_unix_seconds{instance="a"}'
        values: 0x600 180000x30
      - series: 'ringtail_backup_last_good_unix_seconds{instance="b"}'
        values: 0x630
    alert_rule_test:
      - eval_time: 23h
        alertname: RingtailBackupIsMissing
        exp_alerts: []
      - eval_time: 25h
        alertname: RingtailBackupIsMissing
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive}
            exp_annotations: {summary: "the ring has had no good backup for a day"}
      - eval_time: 49h
        alertname: RingtailBackupIsOld
        exp_alerts: []
      - eval_time: 51h
        alertname: RingtailBackupIsMissing
        exp_alerts: []

  - name: archive, a backup below feature level 8 is not reported as missing
    interval: 5m
    input_series:
      - series: 'ringtail_backup_last_good_unix_seconds{instance="a"}'
        values: 0x320
      - series: 'ringtail_backup_finished_unix_seconds{instance="a"}'
        values: _x12 3600x12
    alert_rule_test:
      - eval_time: 26h
        alertname: RingtailBackupIsMissing
        exp_alerts: []

  - name: archive, the recorded backup grows old although no running node has made one
    interval: 5m
    input_series:
      - series: 'ringtail_backup_last_good_unix_seconds{instance="a"}'
        values: 3600x620
    alert_rule_test:
      - eval_time: 48h
        alertname: RingtailBackupIsOld
        exp_alerts: []
      - eval_time: 50h
        alertname: RingtailBackupIsOld
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive}
            exp_annotations: {summary: "the last good backup is 2d 1h 0m 0s old"}
      - eval_time: 50h
        alertname: RingtailBackupIsMissing
        exp_alerts: []

  - name: archive, a slow erasure raises one alert for the whole ring
    interval: 5m
    input_series:
      - series: 'ringtail_erasure_oldest_unix_seconds{instance="a"}'
        values: 0x11 3600x200
      - series: 'ringtail_erasure_oldest_unix_seconds{instance="b"}'
        values: 0x11 3600x60 0x140
    alert_rule_test:
      - eval_time: 6h
        alertname: RingtailErasureStands
        exp_alerts: []
      - eval_time: 8h
        alertname: RingtailErasureStands
        exp_alerts:
          - exp_labels: {severity: ticket, stage: archive}
            exp_annotations: {summary: "an erasure requested 7h 0m 0s ago is not complete"}
