"""Sends the scenario with ga4mp. The only argument is the JSON input from `measurement_protocol.mjs`."""

import datetime
import json
import sys

from ga4mp import GtagMP


def event(step, order):
    parameters = {"page_location": step["url"]}
    if step["action"] == "page":
        return {"name": "page_view", "params": parameters}
    if step["action"] == "login":
        return {"name": "login", "params": {**parameters, "method": "password"}}
    items = [
        {"item_id": item["id"], "item_name": item["name"], "price": item["price"], "quantity": item["quantity"]}
        for item in order["items"]
    ]
    purchase = {"transaction_id": order["id"], "value": order["total"], "currency": order["currency"], "items": items}
    return {"name": "purchase", "params": {**parameters, **purchase}}


def send(origin, source, steps, order):
    for step in steps:
        client = GtagMP(source["secret"], source["public_id"], client_id=step["device"]["id"])
        # The SDK has no public setting for its host.
        client._base_domain = f"{origin}/mp/collect"
        if "user" in step:
            client.store.set_user_property("user_id", step["user"])
        # The SDK expects a local time without a zone.
        time = datetime.datetime.fromisoformat(step["time"]).astimezone().replace(tzinfo=None)
        client.send([event(step, order)], date=time)


if __name__ == "__main__":
    send(**json.loads(sys.argv[1]))
