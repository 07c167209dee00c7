#!/usr/bin/python3 -S
"""Creates the stream, and waits until all its replicas are current."""

import json
import time

from helper_nats import ACKNOWLEDGED, NODES, Client

STREAM = {"name": "s", "subjects": ["events"], "num_replicas": len(NODES), "allow_direct": True}

open(ACKNOWLEDGED, "w").close()
client = Client(NODES[0])
while True:
    try:
        client.request("$JS.API.STREAM.CREATE.s", json.dumps(STREAM))
        followers = client.request("$JS.API.STREAM.INFO.s")["cluster"].get("replicas", [])
        if sum(follower["current"] for follower in followers) == len(NODES) - 1:
            break
    except OSError as error:
        print(error)
    time.sleep(0.5)

# A cluster in production has snapshots, and its initial files are on disk. NATS 2.10 takes a snapshot every minute.
time.sleep(60)
