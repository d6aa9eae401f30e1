# An example for a ring of three nodes behind two edges. The addresses are for documentation (RFC 5737): replace them.
# The rules ask for the jobs by these names: ringtail, edge.

global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - rules/*.yml

scrape_configs:
  # Each node, past the edge: /metrics is not shown outside.
  - job_name: ringtail
    static_configs:
      - targets: [192.0.2.21:8080, 192.0.2.22:8080, 192.0.2.23:8080]

  # HAProxy's own numbers, at RINGTAIL_EDGE_METRICS.
  - job_name: edge
    static_configs:
      - targets: [192.0.2.11:8405, 192.0.2.12:8405]
