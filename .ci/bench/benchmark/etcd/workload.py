"""Sends a random mix of etcd's API to the members, waits for recovery, and checks the history.

Usage: workload.py SECONDS NAME=ADDRESS,...

The field numbers are those of etcd's `rpc.proto` and `kv.proto`.
"""

import json
import os
import random
import sys
from collections.abc import Callable, Generator
from itertools import count
from time import monotonic

from checks import PROPERTIES, check
from history import NEVER, History, Lease, Request, Watch
from rpc import Message, Scheduler, Stream, Task, Wait, field, sleep

PORT = 2379
ALL = "/"
OUT_OF_RANGE = b"11"
TIMEOUT, SEQUENTIAL_TIMEOUT = 3.0, 0.6
CATCH_UP = 0.3  # Watches of past revisions catch up every 100 ms.
MAX_CALLS, MAX_WATCHES, MAX_LEASES = 12, 3, 1  # At a time, for each member.


def key_range(prefix: str) -> bytes:
    return field(1, prefix) + field(2, prefix + "~")


def encode(request: Request, lease: int) -> tuple[str, bytes]:
    """Returns the method and the message: a transaction, unless the request has a single step."""
    steps = []
    if request.prefix is not None:
        steps.append((1, key_range(request.prefix) + field(4, request.read_at) + field(7, request.serializable)))
    for key, value in request.writes.items():
        steps.append((3, field(1, key)) if value is None else (2, field(1, key) + field(2, value) + field(3, lease)))
    if len(steps) == 1:
        return {1: "Range", 2: "Put", 3: "DeleteRange"}[steps[0][0]], steps[0][1]
    message = b"".join(field(2, field(*step)) for step in steps)
    if request.guard is not None and request.prefix:
        compare = field(2, 2) + field(3, request.prefix) + field(6, request.guard)
        message += field(1, compare) + field(3, field(*steps[0]))
    return "Txn", message


def decode(request: Request, method: str, response: Message) -> None:
    header = response.child(1)
    request.revision, request.term = header.number(3), header.number(4)
    request.succeeded = method != "Txn" or bool(response.number(2))
    results = [step.child(min(step.strings)) for step in response.children(3)] if method == "Txn" else [response]
    if request.prefix is not None:
        request.found = {pair.text(1): (pair.number(3), pair.text(5)) for pair in results.pop(0).children(2)}
    if request.succeeded:
        for (key, value), result in zip(request.writes.items(), results, strict=True):
            if value is not None or result.number(2):
                request.changes[key] = value


class Workload:
    def __init__(self, members: dict[str, str]) -> None:
        self.members = members
        self.scheduler, self.history = Scheduler(), History()
        self.ids = count(1)
        self.keys = [f"/k{index}" for index in range(random.choice([1, 3, 8]))]
        self.latest = self.compacted = 1
        self.terms: dict[str, int] = {}
        self.audits = 0
        self.sequential = random.random() < 0.4  # One call at a time for each member.
        self.modified: dict[str, int] = {}
        self.active: dict[tuple[str, str], int] = {}
        self.requests_progress = random.random() < 0.25
        self.transacts_on_past = random.random() < 0.25
        weights: dict[Callable[[str], Task], float] = {
            self.get: 8,
            self.get_serializable: 2,
            self.get_past: 2,
            self.delete: 6,
            self.compare_and_swap: 3,
            self.transact: 3,
            self.compact: 3,
            self.defragment: 1,
            self.watch: 2,
            self.watch_briefly: 2,
            self.lease: 2,
        }
        # Each run omits some operations, so that a frequent failure does not hide the others.
        self.mix = {
            kind: weight * random.choice([0.3, 1, 3]) for kind, weight in weights.items() if random.random() < 0.75
        }
        self.mix[self.put] = 6
        # One operation is frequent, so that even a rare one overlaps short events in some runs.
        self.mix[random.choice(list(self.mix))] += sum(self.mix.values()) / 2

    def open(self, member: str, method: str) -> Stream:
        return self.scheduler.open((self.members[member], PORT), f"/etcdserverpb.{method}")

    def call(self, member: str, method: str, message: bytes, timeout: float = 0) -> Generator[Wait, None, Stream]:
        stream = self.open(member, method)
        stream.send(message, last=True)
        yield monotonic() + (timeout or (SEQUENTIAL_TIMEOUT if self.sequential else TIMEOUT)), stream
        if not stream.messages:
            stream.cancel()
        return stream

    def execute(self, request: Request, lease: int = 0, timeout: float = 0) -> Task:
        self.history.requests.append(request)
        method, message = encode(request, lease)
        stream = yield from self.call(request.member, f"KV/{method}", message, timeout)
        request.returned, request.rejected = monotonic(), stream.status == OUT_OF_RANGE
        if stream.messages:
            decode(request, method, stream.messages[0])
            self.latest = max(self.latest, request.revision)
            self.modified |= {key: request.revision if value else 0 for key, value in request.changes.items()}
            if request.term > self.terms.setdefault(request.member, request.term):
                self.terms[request.member] = request.term
                self.scheduler.spawn(self.audit(request.member))

    def request(self, member: str, prefix: str | None = None, puts: list[str] | None = None) -> Request:
        request = Request(member, monotonic(), {key: str(next(self.ids)) for key in puts or []})
        request.prefix = prefix
        return request

    def some_prefix(self) -> str:
        return random.choice([ALL, random.choice(self.keys)])

    def past_revision(self) -> int:
        """Returns the newest revision, the oldest available one, or a recent one."""
        return random.choice([self.latest, self.compacted, max(1, self.latest - random.randrange(20))])

    def put(self, member: str) -> Task:
        yield from self.execute(self.request(member, puts=[random.choice(self.keys)]))

    def delete(self, member: str) -> Task:
        yield from self.execute(Request(member, monotonic(), {random.choice(self.keys): None}))

    def get(self, member: str) -> Task:
        yield from self.execute(self.request(member, self.some_prefix()))

    def get_serializable(self, member: str) -> Task:
        request = self.request(member, self.some_prefix())
        request.serializable = True
        yield from self.execute(request)

    def get_past(self, member: str) -> Task:
        request = self.request(member, self.some_prefix())
        request.read_at = self.past_revision()
        yield from self.execute(request)

    def compare_and_swap(self, member: str) -> Task:
        key = random.choice(self.keys)
        request = self.request(member, key, [key])
        request.guard = self.modified.get(key, 0)
        yield from self.execute(request)

    def transact(self, member: str) -> Task:
        request = self.request(member, self.some_prefix(), random.choices(self.keys, k=3))
        if self.delete in self.mix:
            request.writes |= {key: None for key in request.writes if random.random() < 0.3}
        if self.transacts_on_past and random.random() < 0.3:
            request.read_at = self.past_revision()
        yield from self.execute(request)

    def compact(self, member: str) -> Task:
        revision = random.choice([self.latest, self.past_revision()])
        if revision > self.compacted and not self.audits:
            self.compacted = revision
            self.history.compactions[revision] = monotonic()
            yield from self.call(member, "KV/Compact", field(1, revision) + field(2, random.randrange(2)))

    def defragment(self, member: str) -> Task:
        yield from self.call(member, "Maintenance/Defragment", b"")

    def watch_briefly(self, member: str) -> Task:
        yield from self.watch(member, CATCH_UP)

    def watch(self, member: str, seconds: float = NEVER) -> Task:
        start = random.choice([0, self.past_revision(), self.past_revision(), self.latest + random.randrange(1, 100)])
        yield from self.follow(Watch(member, self.some_prefix(), start), seconds)

    def audit(self, member: str) -> Task:
        """Reads a member's whole history after an election, before a compaction discards it."""
        self.audits += 1
        yield from self.follow(Watch(member, ALL, 1), CATCH_UP)
        self.audits -= 1

    def follow(self, watch: Watch, seconds: float) -> Task:
        """Records a watch. If its revision is compacted, another starts at the oldest available one."""
        start, oldest = watch.start, 0
        self.history.watches.append(watch)
        stream = self.open(watch.member, "Watch/Watch")
        stream.send(field(1, key_range(watch.prefix) + field(3, start)))
        end = monotonic() + seconds
        while not stream.ended and monotonic() < end:
            if self.requests_progress and random.random() < 0.2:
                stream.send(field(3, b""))
            yield end, stream
            for response in stream.messages:
                revision, created, canceled = response.child(1).number(3), response.number(3), response.number(4)
                if canceled:
                    end, oldest = 0, response.number(5)
                elif created:
                    watch.start = start or revision + 1
                else:
                    pairs = [(event.number(1), event.child(2)) for event in response.children(11)]
                    events = [(pair.number(3), pair.text(1), None if gone else pair.text(5)) for gone, pair in pairs]
                    watch.responses.append((revision, events))
            stream.messages.clear()
        stream.cancel()
        if oldest > start:
            yield from self.follow(Watch(watch.member, watch.prefix, oldest), seconds)

    def lease(self, member: str) -> Task:
        """Holds a key with a lease for a while, and then revokes the lease or lets it expire."""
        number, ttl = next(self.ids), random.choice([1, 2])
        key = f"/lease{number}/"
        if not (yield from self.call(member, "Lease/LeaseGrant", field(1, ttl) + field(2, number))).messages:
            return
        put = self.request(member, puts=[key])
        yield from self.execute(put, number)
        if not put.revision:
            return
        lease = Lease(key, put.revision)
        self.history.leases.append(lease)
        for _ in range(random.choice([2, 30])):
            invoked = monotonic()
            stream = yield from self.call(member, "Lease/LeaseKeepAlive", field(1, number), ttl / 3)
            if stream.messages:
                remaining, term = stream.messages[0].number(3), stream.messages[0].child(1).number(4)
                self.scheduler.spawn(self.execute(self.request(member, key)))
                if not remaining:
                    return
                lease.renewals.append((invoked, monotonic(), remaining, term))
            else:
                member = random.choice(list(self.members))
            yield invoked + ttl / 3, None
        if random.random() < 0.5:
            lease.revoking = monotonic()
            if (yield from self.call(member, "Lease/LeaseRevoke", field(1, number))).messages:
                lease.revoked = monotonic()
                yield from self.execute(self.request(random.choice(list(self.members)), key))

    def limited(self, kind: Callable[[str], Task], member: str) -> Task:
        limits = {"watch": MAX_WATCHES, "watch_briefly": MAX_WATCHES, "lease": MAX_LEASES}
        slot = member, kind.__name__ if kind.__name__ in limits else "call"
        if self.active.setdefault(slot, 0) < limits.get(kind.__name__, 1 if self.sequential else MAX_CALLS):
            self.active[slot] += 1
            yield from kind(member)
            self.active[slot] -= 1

    def drive(self, seconds: float) -> Task:
        """Starts operations at random times, so that a stalled member does not delay the others."""
        end, rate = monotonic() + seconds, random.choice([25, 40, 55])
        burst = 1 if self.sequential else random.choice([1, 2, 4])
        print(f"{rate} operations per second:", *(kind.__name__ for kind in self.mix), flush=True)
        while monotonic() < end:
            for kind in random.choices(list(self.mix), list(self.mix.values()), k=burst):
                self.scheduler.spawn(self.limited(kind, random.choice(list(self.members))))
            yield sleep(random.expovariate(rate / burst))

    def recover(self) -> Task:
        """Waits until each member has served a write, and then a read of all keys."""
        for puts in (["/recovered"], []):
            for member in self.members:
                for attempt in count(1):
                    request = self.request(member, ALL, puts)
                    yield from self.execute(request, timeout=min(attempt / 2, TIMEOUT))
                    if request.revision:
                        break
                    print(f"{member} has not recovered", flush=True)
                    yield request.invoked + 0.5, None
        yield sleep(CATCH_UP)


def report(history: History) -> None:
    def record(name: str, hit: bool, condition: bool, evidence: object = None) -> str:
        assertion = {"id": name, "assert_type": "always", "must_hit": True, "hit": hit, "condition": condition}
        return json.dumps({"antithesis_assert": {**assertion, "details": {"evidence": repr(evidence)}}}) + "\n"

    held, violation = check(history)
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as output:
        if violation:
            output.write(record(violation[0], True, False, violation[1]))
        else:
            output.writelines(record(name, name in held, name in held) for name in PROPERTIES)


def main() -> None:
    workload = Workload(dict(member.split("=") for member in sys.argv[2].split(",")))
    workload.scheduler.run(workload.drive(float(sys.argv[1])))
    workload.scheduler.run(workload.recover())
    report(workload.history)


if __name__ == "__main__":
    main()
