"""A public API, independent of the modules and crates that define its items."""

import json
import lzma
from dataclasses import asdict, dataclass, field
from pathlib import Path


@dataclass
class Member:
    """An item's declaration, or one of its fields, variants, associated items or trait impls."""

    # Must not change. Workspace types appear as `name`, in backticks, and generic parameters as $0, $1, ...
    signature: str = ""
    # Obligations of the user, which must not grow: bounds, required trait items, exhaustive lists.
    requires: list[str] = field(default_factory=list)
    # Guarantees to the user, which must not shrink: const, exhaustive, dyn-compatible.
    provides: list[str] = field(default_factory=list)


@dataclass
class Api:
    """All public items. An item's name is its shortest path; suffixes mark values, `()`, and macros, `!`."""

    # The name of the item at each public path.
    paths: dict[str, str] = field(default_factory=dict)
    # Paths that are type aliases, and therefore hide variants from `use`, or hide a constructor.
    aliases: list[str] = field(default_factory=list)
    # The members of each item, by name. A member has several entries if several impl blocks define it.
    items: dict[str, dict[str, list[Member]]] = field(default_factory=dict)

    def save(self, file: Path) -> None:
        file.write_bytes(lzma.compress(json.dumps(asdict(self), indent=1, sort_keys=True).encode()))

    @staticmethod
    def load(file: Path) -> "Api":
        data = json.loads(lzma.decompress(file.read_bytes()))
        items = {
            name: {key: [Member(**entry) for entry in entries] for key, entries in members.items()}
            for name, members in data["items"].items()
        }
        return Api(data["paths"], data["aliases"], items)
