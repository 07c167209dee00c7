#!/usr/bin/python3 -S
"""Checks that the stream recovers, and that every replica then has all acknowledged messages.

JetStream allows stale reads, so only a state that lasts for the whole recovery time is a violation.
"""

import json
import time
from contextlib import suppress

from helper_nats import ACKNOWLEDGED, NODES, Client, always, replica_state

# Damage to a restarted replica can stay invisible for a while, so an immediate audit would miss it.
SETTLE_SECONDS = 35
RETRY_SECONDS = [10, 40]
STREAM_NOT_FOUND = 10059

clients = [Client(node) for node in NODES]
with open(ACKNOWLEDGED) as log:
    acknowledged = [(int(sequence), message) for sequence, message in map(str.split, log)]


def probe(client: Client) -> OSError | None:
    try:
        client.request("$JS.API.STREAM.INFO.s")
        client.request("events", "probe")
    except OSError as error:
        return error
    return None


def read(client: Client, sequences: list[int], times: int) -> dict[int, set[str]]:
    """Returns the answers for each sequence number, with "" for no message. A random replica serves each read."""
    answers: dict[int, set[str]] = {sequence: set() for sequence in sequences}
    requests = [json.dumps({"seq": sequence}) for sequence in sequences]
    for sequence, found in zip(sequences * times, client.exchange("$JS.API.DIRECT.GET.s", requests * times)):
        answers[sequence].add(found)
    return answers


def audit() -> dict[str, object]:
    """Returns the counterexamples of each property that could be evaluated."""
    errors = {client: probe(client) for client in clients}
    time.sleep(2)  # Followers apply the probes after the next heartbeat.
    states = {}
    for node in NODES:
        with suppress(OSError):  # A server may stay down because its disk is corrupted.
            states[node] = replica_state(node)
    serving = [client for client, error in errors.items() if not error]
    denials = [client.node for client, error in errors.items() if error and error.errno == STREAM_NOT_FOUND]
    results: dict[str, object] = {
        "the stream exists": not serving and denials,
        "the stream recovers": not serving and [str(error) for error in errors.values()],
        "every server keeps its replica": [node for node, state in states.items() if not state],
    }
    if not serving:
        return results
    try:
        sample = read(serving[0], list(latest), 4 if len(set(states.values())) == 1 else 12)
        suspects.update(sequence for sequence, found in sample.items() if found != {latest[sequence]})
        answers = read(serving[0], sorted(suspects), 20)
    except OSError as error:
        return results | {"the stream recovers": str(error)}
    rows = [(sequence, latest[sequence], sorted(found)) for sequence, found in answers.items()]
    suspects.difference_update(sequence for sequence, message, found in rows if found == [message])
    return results | {
        "no acknowledged message is lost": [row for row in rows if row[1] not in row[2]],
        "the replicas agree": [row for row in rows if len(set(row[2]) - {""}) > 1],
        "no replica lacks a message": [row for row in rows if len(row[2]) > 1 and "" in row[2]],
    }


suspects: set[int] = set()
latest = dict(acknowledged)
reused = [(sequence, message, latest[sequence]) for sequence, message in acknowledged if latest[sequence] != message]
always(not reused, "a sequence number is acknowledged once", reused=reused)

time.sleep(SETTLE_SECONDS)
outcome = audit()
for pause in RETRY_SECONDS:
    if any(outcome.values()):
        time.sleep(pause)
        outcome = audit()
for name, counterexamples in outcome.items():
    always(not counterexamples, name, counterexamples=counterexamples)
