"""Violates each property, starting from a valid history. Run with `python3 -m unittest`."""

import tomllib
import unittest
from pathlib import Path

import checks
from history import Event, History, Lease, Request, Watch

A, B, DELETION, C = (2, "/k", "a"), (3, "/k", "b"), (4, "/k", None), (5, "/k", "c")


class Checks(unittest.TestCase):
    def setUp(self) -> None:
        self.history = History()
        for revision, _, value in (A, B, DELETION, C):
            self.write(revision, value)

    def request(self, revision: int, writes: dict[str, str | None]) -> Request:
        """Adds a request that follows all others. With revision 0, it has no response."""
        request = Request("n1", len(self.history.requests), writes)
        request.returned, request.revision = request.invoked + 0.5, revision
        request.succeeded, request.changes = bool(revision), writes if revision else {}
        self.history.requests.append(request)
        return request

    def write(self, revision: int, value: str | None) -> Request:
        return self.request(revision, {"/k": value})

    def read(self, revision: int, found: tuple[int, str] | None) -> Request:
        request = self.request(revision, {})
        request.prefix, request.found = "/k", {"/k": found} if found else {}
        return request

    def watch(self, start: int, *responses: Event | int) -> None:
        watch = Watch("n1", "/", start)
        watch.responses = [(item, []) if isinstance(item, int) else (item[0], [item]) for item in responses]
        self.history.watches = [watch]

    def expect(self, name: str | None) -> None:
        violation = checks.check(self.history)[1]
        self.assertEqual(violation and violation[0], name, violation)

    def test_a_write_without_a_response_may_take_effect_unless_it_was_rejected(self) -> None:
        write = self.write(0, "d")
        self.read(5, (5, "c"))
        self.read(6, (6, "d"))
        self.expect(None)
        write.rejected = True
        self.expect(checks.REJECTED)

    def test_a_reused_revision_is_named_after_what_preceded_it(self) -> None:
        self.write(5, "d")
        self.history.compactions[3] = 2
        self.expect(checks.DURABLE)
        self.history.compactions[4] = 3
        self.expect(checks.COMPACTED_REVISION)
        self.write(0, "e").read_at = 2
        self.expect(checks.COMPACTED_READ)

    def test_a_put_that_reuses_the_revision_of_a_compacted_deletion_is_named_after_it(self) -> None:
        self.history.requests.pop()
        self.history.compactions[4] = 3
        self.write(4, "d")
        self.expect(checks.COMPACTED_REVISION)

    def test_concurrent_writes_have_different_revisions(self) -> None:
        self.write(5, "d").invoked = 0
        self.expect(checks.AGREEMENT)

    def test_values_are_neither_invented_nor_written_twice(self) -> None:
        for value in "c", "x":
            self.watch(6, (6, "/k", value))
            self.expect(checks.INTEGRITY)

    def test_only_serializable_and_concurrent_reads_may_be_old(self) -> None:
        self.read(2, (2, "a")).serializable = True
        self.read(2, (2, "a")).invoked = 1.2
        self.expect(None)
        self.read(2, (2, "a"))
        self.expect(checks.FRESH)

    def test_a_read_matches_its_revision(self) -> None:
        for found, revision in ((3, "b"), 3), (None, 4):
            read = self.read(5, found)
            self.expect(checks.SNAPSHOT)
            read.read_at = revision
            self.expect(None)

    def test_members_agree_on_an_unknown_revision(self) -> None:
        self.read(6, None)
        self.expect(None)
        self.read(6, (5, "c"))
        self.expect(checks.REPLICAS)

    def test_comparisons(self) -> None:
        swap = self.write(6, "d")
        swap.prefix, swap.found, swap.guard = "/k", {"/k": (5, "c")}, 5
        self.expect(None)
        swap.guard = 3
        self.expect(checks.GUARD)

    def test_a_lease_may_end_only_by_expiry_or_revocation(self) -> None:
        lease = Lease("/k", 5)
        self.history.leases.append(lease)
        self.read(6, None).term = 2
        for ttl, term, name in (1, 2, None), (2, 1, None), (2, 2, checks.LEASE_LIVES):
            lease.renewals = [(3.5, 3.6, ttl, term)]
            self.expect(name)
        lease.revoking = 4
        self.expect(None)

    def test_a_revoked_lease_has_no_key(self) -> None:
        lease = Lease("/k", 5)
        self.history.leases.append(lease)
        self.read(5, (5, "c"))
        self.expect(None)
        lease.revoked = 3.9
        self.expect(checks.LEASE_ENDS)

    def test_watches(self) -> None:
        self.history.compactions[4] = 9
        cases: list[tuple[int, list[Event | int], str | None]] = [
            (2, [A, 2, B], None),
            (2, [A, B, A], checks.ORDERED),
            (2, [A, A], checks.ORDERED),
            (3, [A, B], checks.RESUMABLE),
            (2, [A, DELETION], checks.RELIABLE),
            (4, [C], checks.RELIABLE_COMPACTED),
            (2, [A, 3, B], checks.BOOKMARKABLE),
        ]
        for start, responses, name in cases:
            self.watch(start, *responses)
            self.expect(name)

    def test_a_property_without_observations_has_not_held(self) -> None:
        self.assertEqual(checks.check(self.history)[0], {checks.DURABLE, checks.AGREEMENT, checks.INTEGRITY})

    def test_the_manifest_names_existing_properties(self) -> None:
        for defect in tomllib.loads(Path(__file__).with_name("defects.toml").read_text())["defect"]:
            for kind, name in (signature.split("/") for signature in defect["signatures"]):
                self.assertTrue(kind != "assertion" or name in checks.PROPERTIES, name)
