# An example for a ring of three nodes behind two edges. Replace the example addresses (RFC 5737) with your own. The
# rules depend on the job names `ringtail` and `edge`.

global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - rules/*.yml

scrape_configs:
  # Scrape each node directly, because the edge does not expose /metrics.
  - job_name: ringtail
    static_configs:
      - targets: [192.0.2.21:8080, 192.0.2.22:8080, 192.0.2.23:8080]

  # HAProxy's metrics, served at RINGTAIL_EDGE_METRICS.
  - job_name: edge
    static_configs:
      - targets: [192.0.2.11:8405, 192.0.2.12:8405]
