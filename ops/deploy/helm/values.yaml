# Three nodes keep three replicas of each site. Before a smaller number: `ringtail drain`, then `ringtail remove`.
replicas: 3

# The image that ops/deploy/container/Dockerfile makes, where the cluster finds it. No tag: the chart's version.
image:
  repository: ringtail
  tag: ""

# The volume of each node. No class: the cluster's default.
storage:
  size: 20Gi
  class: ""

# Settings of every node by their names in ops/docs/settings.md. Behind an ingress all visitors are one until its
# addresses are in `trusted_proxies`.
settings: {}
  # trusted_proxies: ["10.1.2.3/32"]

# A Secret with variables for every node, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for an archive in a bucket.
environmentSecret: ""

# A Secret with the ring's admin token as `admin.token`. None: the chart makes one with a random token, and keeps it.
adminTokenSecret: ""

# Requests and limits of each node.
resources: {}
