"""Checks a history against etcd's API guarantees.

Revisions give the order of all requests, so linearizability needs no search. A request without a
response may take effect at any time or never: only contradictions between responses are reported.
"""

from collections.abc import Iterator

from history import NEVER, History, Request, Watch

REJECTED = "a rejected transaction has no effect"
COMPACTED_READ = "a transaction that reads a compacted revision keeps the store consistent"
COMPACTED_REVISION = "the revision does not decrease after a deletion is compacted"
DURABLE = "an acknowledged revision is never assigned again"
AGREEMENT = "all responses agree on the changes of a revision"
INTEGRITY = "each value comes from exactly one write"
FRESH = "a linearizable read is not stale"
SNAPSHOT = "a read returns the state at its revision"
REPLICAS = "members have the same keys at the same revision"
GUARD = "a transaction follows its comparison"
LEASE_LIVES = "a lease outlives its last renewal"
LEASE_ENDS = "revoking a lease deletes its keys"
ORDERED = "a watch delivers each revision once and in order"
RESUMABLE = "a watch delivers only the requested keys and revisions"
RELIABLE = "a watch skips no event"
RELIABLE_COMPACTED = "a watch skips no deletion at a compacted revision"
BOOKMARKABLE = "a progress notification follows all events up to its revision"

# Causes precede their consequences, and only the first violated property is reported.
STORE = [REJECTED, COMPACTED_READ, COMPACTED_REVISION, DURABLE, AGREEMENT, INTEGRITY, FRESH, SNAPSHOT, REPLICAS, GUARD]
PROPERTIES = [*STORE, LEASE_LIVES, LEASE_ENDS, ORDERED, RESUMABLE, RELIABLE, RELIABLE_COMPACTED, BOOKMARKABLE]
# The share of a TTL that must pass on the client's clock. The rest allows for clock drift.
TTL_SHARE = 0.9

# A property, whether it held, and the observations that it was evaluated on.
Evaluations = Iterator[tuple[str, bool, object]]


class Checker:
    def __init__(self, history: History) -> None:
        self.history = history
        self.answered = [request for request in history.requests if request.revision]
        self.commits = {request.revision: request for request in self.answered if request.changes}
        self.events = {event: watch.member for watch in history.watches for event in watch.events()}
        for request in self.answered:
            self.events |= {(request.revision, key, value): request.member for key, value in request.changes.items()}
            self.events |= {(revision, key, value): request.member for key, (revision, value) in request.found.items()}
        self.versions: dict[str, dict[int, str | None]] = {}
        for revision, key, value in self.events:
            self.versions.setdefault(key, {})[revision] = value

    def writes(self) -> Evaluations:
        writers = {write: request for request in self.history.requests for write in request.writes.items()}
        revisions = {(key, value): revision for revision, key, value in self.events if value is not None}
        for request in self.history.requests:
            if request.rejected and request.writes:
                yield REJECTED, not any(write in revisions for write in request.writes.items()), request
        for event, member in self.events.items():
            revision, key, value = event
            commit = self.commits.get(revision)
            agrees = self.versions[key][revision] == value and (not commit or (key, value) in commit.changes.items())
            yield AGREEMENT, agrees, (member, event, commit)
            if value is not None:
                writer = writers.get((key, value))
                written = writer is not None and (not writer.revision or key in writer.changes)
                yield INTEGRITY, written and revisions[key, value] == revision, (member, event, writer)

    def real_time(self) -> Evaluations:
        requests = [request for request in self.answered if not request.serializable]
        pending = sorted(requests, key=lambda request: -request.returned)
        puts = {revision for revision, _, value in self.events if value is not None}
        # A put may have reused the revision of a deletion, which is the very symptom.
        puts -= {write.revision for write in self.answered if write.changes and not any(write.changes.values())}
        deletion_compacted = min(
            (time for revision, time in self.history.compactions.items() if revision not in puts), default=NEVER
        )
        newest: Request | None = None
        for request in sorted(requests, key=lambda request: request.invoked):
            while pending and pending[-1].returned < request.invoked:
                earlier = pending.pop()
                newest = earlier if not newest or earlier.revision > newest.revision else newest
            if not newest:
                continue
            before = request.revision - bool(request.changes)
            compacted = deletion_compacted < request.returned
            name = FRESH if not request.writes else COMPACTED_REVISION if compacted else DURABLE
            yield name, before >= newest.revision, (newest, request)
            if request.writes and before < newest.revision:
                return  # Later requests would only show the consequences.

    def reads(self) -> Evaluations:
        first: dict[tuple[str, int], Request] = {}
        for request in self.answered:
            if request.prefix is None:
                continue
            snapshot = request.snapshot
            for key, versions in self.versions.items():
                if not key.startswith(request.prefix):
                    continue
                last = max((revision for revision in versions if revision <= snapshot), default=0)
                if key in request.found:
                    holds = request.found[key][0] == last
                else:  # A revision without a response may have deleted the key.
                    later = range(last + 1, snapshot + 1)
                    holds = versions.get(last) is None or any(revision not in self.commits for revision in later)
                yield SNAPSHOT, holds, ((last, key, versions.get(last)), request)
            other = first.setdefault((request.prefix, snapshot), request)
            if other is not request:
                yield REPLICAS, other.found == request.found, (other, request)
            if request.guard is not None:
                matches = request.found.get(request.prefix, (0, ""))[0] == request.guard
                yield GUARD, request.succeeded == matches, request

    def leases(self) -> Evaluations:
        for lease in self.history.leases:
            for read in self.answered:
                if read.prefix is None or not lease.key.startswith(read.prefix) or read.read_at or read.serializable:
                    continue
                if read.invoked > lease.revoked:
                    yield LEASE_ENDS, lease.key not in read.found, (lease, read)
                # A deposed leader may still confirm renewals, so those of earlier terms do not count.
                renewed = any(
                    returned < read.invoked and read.returned < invoked + ttl * TTL_SHARE and term == read.term
                    for invoked, returned, ttl, term in lease.renewals
                )
                if renewed and read.snapshot >= lease.attached and read.returned < lease.revoking:
                    yield LEASE_LIVES, lease.key in read.found, (lease, read)

    def watch(self, watch: Watch) -> Evaluations:
        about = {"member": watch.member, "prefix": watch.prefix, "start": watch.start}
        last = bookmark = 0
        delivered = set()
        for header, events in watch.responses:
            if not events:
                bookmark = max(bookmark, header)
            complete = last  # The events of a revision are never split between responses.
            for event in events:
                revision, key, _ = event
                yield ORDERED, complete < revision >= last and event not in delivered, (about, last, event)
                yield RESUMABLE, revision >= watch.start and key.startswith(watch.prefix), (about, event)
                if bookmark:
                    yield BOOKMARKABLE, revision > bookmark, (about, bookmark, event)
                last = revision
                delivered.add(event)
        for event in self.events:
            revision, key, value = event
            if watch.start <= revision <= last and key.startswith(watch.prefix):
                name = RELIABLE_COMPACTED if value is None and revision in self.history.compactions else RELIABLE
                yield name, event in delivered, (about, event)


def check(history: History) -> tuple[set[str], tuple[str, object] | None]:
    """Returns the properties that were evaluated and held, and the first violated one with its evidence."""
    checker = Checker(history)
    evaluated: set[str] = set()
    violated: dict[str, object] = {}
    parts = [checker.writes(), checker.real_time(), checker.reads(), checker.leases()]
    for part in [*parts, *map(checker.watch, history.watches)]:
        for name, holds, evidence in part:
            evaluated.add(name)
            if not holds:
                violated.setdefault(name, evidence)
    # If only some members apply such a transaction, any property of the store can fail. A separate
    # name keeps these runs from counting as other defects.
    compacted = max(history.compactions, default=0)
    if any(request.writes and not request.revision and 0 < request.read_at < compacted for request in history.requests):
        evaluated.add(COMPACTED_READ)
        if symptoms := [(name, violated[name]) for name in STORE if name in violated]:
            violated[COMPACTED_READ] = symptoms[0]
    return evaluated - set(violated), next(((name, violated[name]) for name in PROPERTIES if name in violated), None)
