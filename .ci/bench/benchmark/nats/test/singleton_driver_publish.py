#!/usr/bin/python3 -S
"""Publishes unique messages through every server until the heal, and records the acknowledgements.

An operator works on the cluster meanwhile. Each run uses a random subset of the operations.
"""

import itertools
import os
import time
from contextlib import suppress
from threading import Thread

from helper_nats import ACKNOWLEDGED, NODES, Client

CONSUMER = '{"stream_name": "s", "config": {"durable_name": "c", "ack_policy": "explicit"}}'
OPERATIONS = [
    [("STREAM.LEADER.STEPDOWN.s", "")],
    [("STREAM.CREATE.other", '{"name": "other"}'), ("STREAM.DELETE.other", "")],
    [("CONSUMER.DURABLE.CREATE.s.c", CONSUMER), ("CONSUMER.DELETE.s.c", "")],
]

log = os.open(ACKNOWLEDGED, os.O_WRONLY | os.O_APPEND)


def below(limit: int) -> int:
    return int.from_bytes(os.urandom(4), "big") % limit


def publish(node: str) -> None:
    client = Client(node)
    for count in itertools.count():
        message = f"{node}-{count}"
        try:
            os.write(log, f"{client.request('events', message)['seq']} {message}\n".encode())
        except OSError:
            time.sleep(0.3)
        time.sleep(below(800) / 1000)


for name in NODES:
    Thread(target=publish, args=[name]).start()

selected = [operation for operation in OPERATIONS if below(2)]
while selected:
    time.sleep(below(6000) / 1000)
    operator = Client(NODES[below(len(NODES))])
    for subject, payload in selected[below(len(selected))]:
        with suppress(OSError):
            operator.request(f"$JS.API.{subject}", payload)
