"""Finds the changes between two APIs that can stop a program from compiling."""

import re
from collections.abc import Iterator

from .model import Api, Member


def breaking_changes(old: Api, new: Api) -> list[str]:
    """Returns one line per change, naming items as `old` does."""
    changes = {*path_changes(old, new)}
    for name, successor in {(name, new.paths[path]) for path, name in old.paths.items() if path in new.paths}:
        for key, members in old.items[name].items():
            candidates = new.items[successor].get(translate(key, new), [])
            for member in members:
                differences = (list(member_changes(member, candidate, new)) for candidate in candidates)
                subject = f"{name} {key}".strip()
                changes |= {f"{subject}: {change}" for change in min(differences, key=len, default=["removed"])}
    return sorted(change.replace("`", "") for change in changes)


def path_changes(old: Api, new: Api) -> Iterator[str]:
    for path, name in old.paths.items():
        if path not in new.paths:
            # The loss of an unnameable type is reported at the signatures that exposed it.
            if not path.startswith("_::"):
                yield f"{path}: removed"
        elif path in new.aliases and path not in old.aliases:
            yield f"{path}: became a type alias, which hides variants and constructors"
        elif is_nominal(old, name) and new.paths.get(name, new.paths[path]) != new.paths[path]:
            yield f"{path}: no longer the same type as {name}"


def is_nominal(api: Api, name: str) -> bool:
    return api.items[name][""][0].signature.startswith(("struct", "enum", "trait"))


def translate(text: str, new: Api) -> str:
    """Replaces each old item name with the name of the item that is now at that path."""
    return re.sub(r"`([^`]+)`", lambda match: f"`{new.paths.get(match[1], match[1])}`", text)


def member_changes(before: Member, after: Member, new: Api) -> Iterator[str]:
    if translate(before.signature, new) != after.signature:
        yield f"changed from {before.signature} to {after.signature}"
    for guarantee in before.provides:
        if translate(guarantee, new) not in after.provides:
            yield f"lost {guarantee}"
    was_exhaustive = any(guarantee.startswith("exhaustive") for guarantee in before.provides)
    for obligation in set(after.requires) - {translate(text, new) for text in before.requires}:
        if not obligation.startswith(("variant ", "field ")):
            yield f"now requires {obligation}"
        elif was_exhaustive:
            yield f"gained {obligation}"
