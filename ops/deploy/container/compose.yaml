# A ring of three nodes on one machine:
#
#     SOURCE_COMMIT=$(git rev-parse HEAD) docker compose --file ops/deploy/container/compose.yaml up --detach --wait
name: ringtail

x-node: &node
  image: ringtail
  pull_policy: never
  restart: unless-stopped
  # The maximum duration of a graceful shutdown.
  stop_grace_period: 2m

x-ring: &ring
  RING: node-1 node-2 node-3
  ADMIN_TOKEN_FILE: /run/ringtail/admin.token
  RINGTAIL_PEER_ADDRESS: 0.0.0.0:7000
  # A proxy on the host connects from the network's gateway address, and is trusted to report visitor addresses.
  RINGTAIL_TRUSTED_PROXIES: '["172.16.80.1/32"]'

services:
  node-1:
    <<: *node
    # Only one service builds the image, because concurrent builds of the same tag can fail.
    build:
      context: ../../..
      dockerfile: ops/deploy/container/Dockerfile
      # The build cannot read the commit, because its context has no repository.
      args: [SOURCE_COMMIT]
    environment: {<<: *ring, RINGTAIL_PEER_ADVERTISED: "node-1:7000"}
    # The port is published on loopback only, because nodes serve plain HTTP. Put a TLS proxy in front of them.
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["node-1:/var/lib/ringtail", "secrets:/run/ringtail"]
  node-2:
    <<: *node
    environment: {<<: *ring, RINGTAIL_PEER_ADVERTISED: "node-2:7000"}
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node-2:/var/lib/ringtail", "secrets:/run/ringtail"]
  node-3:
    <<: *node
    environment: {<<: *ring, RINGTAIL_PEER_ADVERTISED: "node-3:7000"}
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node-3:/var/lib/ringtail", "secrets:/run/ringtail"]

volumes:
  node-1:
  node-2:
  node-3:
  # Holds the admin token, which is generated at the first start.
  secrets:

networks:
  default:
    ipam:
      config: [{subnet: 172.16.80.0/28, gateway: 172.16.80.1}]
