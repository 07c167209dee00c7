"""What the workload has observed. Times are those of its own monotonic clock."""

NEVER = float("inf")
# A revision, a key, and its new value, or None for a deletion. Every written value is unique.
Event = tuple[int, str, str | None]


class Record:
    def __repr__(self) -> str:
        fields = {name: round(value, 4) if isinstance(value, float) else value for name, value in vars(self).items()}
        return f"{type(self).__name__}({', '.join(f'{name}={value}' for name, value in fields.items() if value)})"


class Request(Record):
    """A request to the key-value store. It reads before it writes."""

    def __init__(self, member: str, invoked: float, writes: dict[str, str | None]) -> None:
        self.member, self.invoked, self.writes = member, invoked, writes
        self.prefix: str | None = None  # It reads the keys with this prefix.
        self.read_at = 0  # The revision to read, or 0 for the current one.
        self.serializable = False
        self.guard: int | None = None  # It writes only if the key `prefix` has this revision.
        self.returned = NEVER
        self.rejected = False
        self.revision = self.term = 0  # From the response. Without one, they remain 0.
        self.succeeded = False
        self.changes: dict[str, str | None] = {}
        self.found: dict[str, tuple[int, str]] = {}

    @property
    def snapshot(self) -> int:
        """The revision of the store that it has read."""
        return self.read_at or self.revision - bool(self.changes)


class Watch(Record):
    def __init__(self, member: str, prefix: str, start: int) -> None:
        self.member, self.prefix, self.start = member, prefix, start
        # The revision in each header, and the events. A progress notification has none.
        self.responses: list[tuple[int, list[Event]]] = []

    def events(self) -> list[Event]:
        return [event for _, events in self.responses for event in events]


class Lease(Record):
    """A lease with one key, which no other request writes."""

    def __init__(self, key: str, attached: int) -> None:
        self.key, self.attached = key, attached
        # For each successful renewal: when it was invoked, when it returned, the TTL and the term.
        self.renewals: list[tuple[float, float, int, int]] = []
        self.revoking = self.revoked = NEVER


class History:
    def __init__(self) -> None:
        self.requests: list[Request] = []
        self.watches: list[Watch] = []
        self.leases: list[Lease] = []
        self.compactions: dict[int, float] = {}  # When each revision was first requested.
