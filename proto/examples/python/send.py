"""Sends an order to Ringtail: RINGTAIL_KEY=... send 127.0.0.1:7001 example.org"""

import os
import sys

import grpc
from ringtail.v1.collector_pb2 import CollectRequest, Event, Revenue
from ringtail.v1.collector_pb2_grpc import CollectorStub

address, site = sys.argv[1:]
order = Event(
    # An event with the same id counts once, so it is safe to send it again.
    id_text="order-1001",
    name="purchase",
    order_id="1001",
    user_id="customer-7",
    revenue=Revenue(amount="59.90", currency="USD"),
    props={"client": "python"},
)
key = [("authorization", f"Bearer {os.environ['RINGTAIL_KEY']}")]

# Use grpc.secure_channel for a node with TLS.
with grpc.insecure_channel(address, compression=grpc.Compression.Gzip) as channel:
    try:
        response = CollectorStub(channel).Collect(CollectRequest(site=site, events=[order]), metadata=key, timeout=30)
    except grpc.RpcError as error:
        kind = dict(error.trailing_metadata() or ()).get("ringtail-error-kind", "unknown")
        sys.exit(f"failed ({kind}): {error.details()}")

for dropped in response.dropped:
    print(f"event {dropped.position} was dropped: {dropped.reason} {dropped.error}")
print(f"{response.accepted} accepted, {response.duplicate} duplicate")
