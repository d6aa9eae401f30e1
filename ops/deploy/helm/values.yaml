# Three nodes keep three replicas of each site. Before scaling down, run `ringtail drain` and then `ringtail remove`.
replicas: 3

# The image built from ops/deploy/container/Dockerfile. An empty tag selects the chart's version.
image:
  repository: ringtail
  tag: ""

# The volume of each node. An empty class selects the cluster's default.
storage:
  size: 20Gi
  class: ""

# Settings for every node, named as in ops/docs/reference/settings.md. All visitors behind an ingress are counted as one
# until its addresses are listed in `trusted_proxies`.
settings: {}
  # trusted_proxies: ["10.1.2.3/32"]

# A Secret with environment variables for every node, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for an S3
# archive.
environmentSecret: ""

# A Secret whose keys become files in /etc/ringtail, for settings such as `tls_certificate_file: /etc/ringtail/tls.crt`,
# `tls_key_file` and `smtp_password_file`. With a certificate, the probes use HTTPS.
filesSecret: ""

# The address on which all ports listen. Use "[::]" in an IPv6 cluster.
listenAddress: 0.0.0.0

# A pod port for /metrics, such as 9090, which the service then no longer exposes. With 0, the HTTP port serves them.
metricsPort: 0

# The cluster's DNS domain, such as cluster.local. If set, nodes find each other without trying the search domains.
clusterDomain: ""

# A Secret that holds the ring's admin token under the key `admin.token`. If empty, the chart generates a token and
# keeps it.
adminTokenSecret: ""

# The resource requests and limits of each node.
resources: {}
