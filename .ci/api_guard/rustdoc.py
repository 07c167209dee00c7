"""Reads the rustdoc JSON of several crates and resolves re-exports among them."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any

FORMAT_VERSION = 57
FLAGS = ["-Zunstable-options", "--output-format=json", "--document-hidden-items", "--cap-lints=allow"]
NAMESPACE_SUFFIX = {"function": "()", "constant": "()", "static": "()", "macro": "!"}


def untag(value: Json) -> tuple[str, Json]:
    """Splits a serialized Rust enum into its variant and content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


class Crate:
    """One JSON file. Item ids are valid only within it."""

    def __init__(self, file: Path) -> None:
        data = json.loads(file.read_bytes())
        if data["format_version"] != FORMAT_VERSION:
            raise SystemExit(
                f"{file}: rustdoc format {data['format_version']}, expected {FORMAT_VERSION}\n"
                "the API guard needs Rust 1.95: run `RUSTUP_TOOLCHAIN=1.95 make api`"
            )
        self.paths: dict[int, Json] = {int(id): summary for id, summary in data["paths"].items()}
        self.items: dict[int, Item] = {
            raw["id"]: Item(self, raw["name"], "non_exhaustive" in raw["attrs"], *untag(raw["inner"]))
            for raw in data["index"].values()
            if raw["crate_id"] == 0
        }
        self.root = self.items[data["root"]]


@dataclass(eq=False)
class Item:
    crate: Crate
    name: str
    non_exhaustive: bool
    kind: str
    inner: Json

    def children(self, ids: Iterable[int | None]) -> list["Item"]:
        """Looks up ids, skipping private items."""
        return [self.crate.items[id] for id in ids if id in self.crate.items]


class Workspace:
    """Crates that refer to each other."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.crates = [Crate(file) for file in sorted(files)]
        self._definitions = {
            (summary["kind"], *summary["path"]): crate.items[id]
            for crate in self.crates
            for id, summary in crate.paths.items()
            if id in crate.items
        }

    def resolve(self, crate: Crate, id: int) -> Item | None:
        """Returns the definition of an item, or None if it is outside the workspace."""
        if id in crate.items:
            return crate.items[id]
        summary = crate.paths.get(id)
        return self._definitions.get((summary["kind"], *summary["path"])) if summary else None

    def public_paths(self) -> Iterator[tuple[str, Item]]:
        for crate in self.crates:
            yield from self._walk(crate.root.name, crate.root, ())

    def _walk(self, path: str, item: Item, parents: tuple[Item, ...]) -> Iterator[tuple[str, Item]]:
        yield path, item
        if item.kind == "module" and item not in parents:
            for name, child in self._exports(item, ()).items():
                yield from self._walk(f"{path}::{name}", child, (*parents, item))

    def _exports(self, scope: Item, importers: tuple[Item, ...]) -> dict[str, Item]:
        named: dict[str, Item] = {}
        globbed: dict[str, Item] = {}
        for item in scope.children(scope.inner["variants" if scope.kind == "enum" else "items"]):
            name, target = item.name, item
            if item.kind == "use":
                name, target = item.inner["name"], self.resolve(item.crate, item.inner["id"]) or item
                if item.inner["is_glob"] and target is not item:
                    if target not in importers:
                        globbed |= self._exports(target, (*importers, scope))
                    continue
            named[name + NAMESPACE_SUFFIX.get(target.kind, "")] = target
        return globbed | named

    def unalias(self, item: Item) -> Item:
        """Follows aliases that only rename a workspace type, such as `type Old<T> = New<T>`."""
        if item.kind != "type_alias" or not (path := item.inner["type"].get("resolved_path")):
            return item
        parameters = [
            {"lifetime": param["name"]} if "lifetime" in param["kind"] else {"type": {"generic": param["name"]}}
            for param in item.inner["generics"]["params"]
        ]
        arguments = path["args"]["angle_bracketed"]["args"] if path["args"] else []
        target = self.resolve(item.crate, path["id"])
        if target and arguments == parameters and len(target.inner["generics"]["params"]) == len(parameters):
            return self.unalias(target)
        return item
