"""Builds an `Api` from rustdoc JSON."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

from .model import Api, Member
from .render import Scope
from .rustdoc import Item, Json, Workspace, untag

Members = Iterator[tuple[str, Member]]

# Unstable marker traits, and `Drop`, which users cannot call.
IGNORED_TRAITS = {"core::Freeze", "core::UnsafeUnpin", "core::Drop", "core::TrivialClone"}
NO_GENERICS: Json = {"params": [], "where_predicates": []}


def extract(files: Iterable[Path]) -> Api:
    return Extractor(Workspace(files)).run()


class Extractor:
    def __init__(self, workspace: Workspace) -> None:
        self.workspace = workspace
        self.api = Api()
        self.names: dict[Item, str] = {}
        self.pending: list[Item] = []

    def run(self) -> Api:
        for path, item in sorted(self.workspace.public_paths(), key=naming_order):
            target = self.workspace.unalias(item)
            self.register(path, target)
            if target is not item and has_importable_constructor(target):
                self.api.aliases.append(path)
        impls = self.impls_by_owner()
        while self.pending:
            item = self.pending.pop()
            members = self.api.items.setdefault(self.names[item], {})
            for part in [item, *impls[item]]:
                scope = Scope(self.workspace, self.name_of, part.crate)
                for key, member in (impl_members if part.kind == "impl" else item_members)(scope, part):
                    members.setdefault(key, []).append(member)
        return self.api

    def register(self, path: str, item: Item) -> None:
        if item not in self.names:
            self.names[item] = path
            self.pending.append(item)
        self.api.paths[path] = self.names[item]

    def name_of(self, item: Item) -> str:
        """Returns an item's name. A type without a public path joins the API when a signature exposes it."""
        if item not in self.names:
            self.register(f"_::{item.name}", item)
        return self.names[item]

    def impls_by_owner(self) -> dict[Item | None, list[Item]]:
        """Assigns each impl to the first workspace item in its type or, failing that, in its trait."""
        impls: dict[Item | None, list[Item]] = defaultdict(list)
        for crate in self.workspace.crates:
            for item in crate.items.values():
                if item.kind == "impl" and not item.inner["blanket_impl"] and not item.inner["is_negative"]:
                    impls[self.owner(item)].append(item)
        return impls

    def owner(self, impl: Item) -> Item | None:
        for id in mentioned_ids([impl.inner["for"], impl.inner["trait"]]):
            if item := self.workspace.resolve(impl.crate, id):
                return self.workspace.unalias(item)
        return None


def mentioned_ids(value: Json) -> Iterator[int]:
    if isinstance(value, dict):
        if "id" in value:
            yield value["id"]
        value = list(value.values())
    if isinstance(value, list):
        for child in value:
            yield from mentioned_ids(child)


def naming_order(entry: tuple[str, Item]) -> tuple[bool, bool, bool, int, str]:
    """Prefers the item's declared name, then its defining crate, then a short path."""
    path, item = entry
    segments = path.rstrip("()!").split("::")
    foreign = segments[0] != item.crate.root.name
    return item.kind == "type_alias", segments[-1] != item.name, foreign, len(segments), path


def has_importable_constructor(item: Item) -> bool:
    if item.kind != "struct":
        return item.kind == "enum"
    shape, fields = untag(item.inner["kind"])
    return shape == "unit" or (shape == "tuple" and None not in fields)


def declaration(outer: Scope, item: Item) -> tuple[Scope, Member]:
    """Describes an item without its members, and returns the scope of those members."""
    inner: Json = item.inner if isinstance(item.inner, dict) else {}
    generics = inner.get("generics", NO_GENERICS)
    scope = outer.enter(generics["params"])
    member = Member(item.kind + scope.parameters(generics), provides=scope.defaults(generics))
    for bound in scope.bounds(generics):
        (member.provides if ": ?" in bound else member.requires).append(bound)
    if item.kind == "function":
        header = inner["header"]
        member.signature = ("async " if header["is_async"] else "") + member.signature + scope.signature(inner["sig"])
        member.provides += ["const"] if header["is_const"] else []
        member.requires += ["unsafe"] if header["is_unsafe"] else []
    if inner.get("type"):
        member.signature += f" {scope.type(inner['type'])}"
    # Implementors must satisfy these bounds and callers may rely on them, so they cannot change either way.
    for bound in sorted(map(scope.type, inner.get("bounds", []))):
        member.requires.append(bound)
        member.provides.append(bound)
    return scope, member


def item_members(outer: Scope, item: Item) -> Members:
    scope, member = declaration(outer, item)
    if item.kind == "struct":
        yield from fields(scope, item, member, "")
    elif item.kind == "enum":
        variants = item.children(item.inner["variants"])
        if not item.non_exhaustive:
            member.provides.append("exhaustive")
            member.requires += [f"variant {variant.name}" for variant in variants]
        for variant in variants:
            entry = Member((variant.inner["discriminant"] or {}).get("value", ""))
            yield from fields(scope, variant, entry, f"{variant.name}.")
            yield f"variant {variant.name}", entry
    elif item.kind == "trait":
        member.provides += ["dyn-compatible"] if item.inner["is_dyn_compatible"] else []
        for child in item.children(item.inner["items"]):
            if not (child.inner.get("has_body") or child.inner.get("value")):
                member.requires.append(f"item {child.name}")
            entry = declaration(scope, child)[1]
            # Implementations repeat the bounds, so relaxing one breaks them.
            bounds = sorted({*entry.requires, *entry.provides})
            yield f"item {child.name}", Member(entry.signature, bounds, bounds)
    yield "", member


def fields(scope: Scope, item: Item, member: Member, prefix: str) -> Members:
    """Yields the public fields of a struct or variant, and records in `member` whether they are exhaustive."""
    shape, inner = untag(item.inner["kind"])
    if inner is None:
        shape, ids, private = "unit", [], False
    elif shape == "tuple":
        ids, private = inner, None in inner
    else:
        shape, ids, private = "braced", inner["fields"], inner["has_stripped_fields"]
    public = item.children(ids)
    if not private and not item.non_exhaustive:
        member.provides.append(f"exhaustive {shape} form")
        member.requires += [f"field {field.name}" for field in public]
    for field in public:
        yield f"field {prefix}{field.name}", Member(scope.type(field.inner))


def impl_members(outer: Scope, impl: Item) -> Members:
    scope, header = declaration(outer, impl)
    target = scope.type(impl.inner["for"])
    scope = scope.bind("Self", target)
    children = impl.children(impl.inner["items"])
    if not impl.inner["trait"]:
        for child in children:
            member = declaration(scope, child)[1]
            signature = f"{member.signature} in {target}"
            # `impl<'a> T<'a>` and `impl T<'_>` are equivalent for an item that does not use the lifetime.
            for lifetime in re.findall(r"'\d+", target):
                if lifetime not in signature.replace(target, ""):
                    signature = signature.replace(lifetime, "'_")
            yield (
                f"item {child.name}",
                Member(signature, header.requires + member.requires, header.provides + member.provides),
            )
    elif (trait := scope.path(impl.inner["trait"])) not in IGNORED_TRAITS:
        types = [
            f"{child.name} = {scope.type(child.inner['type'])}" for child in children if child.kind == "assoc_type"
        ]
        yield f"impl {trait}", Member(target, header.requires, header.provides + types)
