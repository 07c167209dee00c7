"""Renders types and bounds in a normal form: aliases and defaults expanded, generic parameters numbered."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from .rustdoc import Crate, Item, Json, Workspace, untag


@dataclass(frozen=True)
class Scope:
    """The context in which a type is written."""

    workspace: Workspace
    name_of: Callable[[Item], str]
    crate: Crate
    substitutions: dict[str, str] = field(default_factory=dict)

    def bind(self, name: str, value: str) -> "Scope":
        return replace(self, substitutions=self.substitutions | {name: value})

    def enter(self, params: Json) -> "Scope":
        """Numbers generic parameters, so that renaming one is not a change."""
        scope = self
        for param in params:
            prefix = "'" if "lifetime" in param["kind"] else "$"
            number = sum(value.startswith(prefix) for value in scope.substitutions.values())
            scope = scope.bind(param["name"], f"{prefix}{number}")
        return scope

    def variable(self, name: str) -> str:
        return self.substitutions.get(name, name)

    def type(self, value: Json) -> str:
        kind, inner = untag(value)
        match kind:
            case "generic" | "primitive" | "lifetime" | "outlives" | "param":
                return self.variable(inner)
            case "const" | "constant":
                return self.variable(inner["expr"])
            case "type" | "equality":
                return self.type(inner)
            case "resolved_path":
                return self.path(inner)
            case "tuple":
                return f"({self.types(inner)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {self.variable(inner['len'])}]"
            case "borrowed_ref":
                lifetime = f"{self.variable(inner['lifetime'])} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "function_pointer":
                return "fn" + self.enter(inner["generic_params"]).signature(inner["sig"])
            case "impl_trait" | "constraint":
                return "impl " + " + ".join(sorted(map(self.type, inner)))
            case "dyn_trait":
                lifetimes = [self.variable(inner["lifetime"])] if inner["lifetime"] else []
                return "dyn " + " + ".join(sorted(map(self.trait, inner["traits"])) + lifetimes)
            case "trait_bound":
                return ("?" if inner["modifier"] == "maybe" else "") + self.trait(inner)
            case "use":
                return f"use<{self.types(inner)}>"
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}{angled(self.arguments(inner['args']))}"
        raise ValueError(f"unsupported type in rustdoc JSON: {value}")

    def types(self, values: Json) -> str:
        return ", ".join(map(self.type, values))

    def trait(self, bound: Json) -> str:
        return self.enter(bound["generic_params"]).path(bound["trait"])

    def signature(self, sig: Json) -> str:
        inputs = (("self: " if name == "self" else "") + self.type(type) for name, type in sig["inputs"])
        return f"({', '.join(inputs)}){self.output(sig['output'])}"

    def output(self, value: Json) -> str:
        return f" -> {self.type(value)}" if value else ""

    def arguments(self, args: Json) -> list[str]:
        if not args:
            return []
        kind, inner = untag(args)
        if kind == "parenthesized":
            return [f"({self.types(inner['inputs'])}){self.output(inner['output'])}"]
        constraints = sorted(f"{each['name']} = {self.type(each['binding'])}" for each in inner["constraints"])
        return [*map(self.type, inner["args"]), *constraints]

    def path(self, path: Json) -> str:
        arguments = self.arguments(path["args"])
        item = self.workspace.resolve(self.crate, path["id"])
        if item is None:
            # Dependencies move items between their private modules, so keep only the crate and the name.
            summary = self.crate.paths.get(path["id"])
            name = f"{summary['path'][0]}::{summary['path'][-1]}" if summary else str(path["path"])
            return name + angled(arguments)
        definition = Scope(self.workspace, self.name_of, item.crate)
        for index, param in enumerate(item.inner["generics"]["params"]):
            if index == len(arguments):
                default = param["kind"].get("type", {}).get("default")
                arguments.append(definition.type(default) if default else "_")
            definition = definition.bind(param["name"], arguments[index])
        if item.kind == "type_alias":
            return definition.type(item.inner["type"])
        return f"`{self.name_of(item)}`{angled(arguments)}"

    def parameters(self, generics: Json) -> str:
        """Renders the parameters that a user can specify, which excludes `impl Trait` arguments."""
        rendered = []
        for param in generics["params"]:
            kind, inner = untag(param["kind"])
            if not inner.get("is_synthetic"):
                suffix = f": {self.type(inner['type'])}" if kind == "const" else ""
                rendered.append(self.variable(param["name"]) + suffix)
        return angled(rendered)

    def defaults(self, generics: Json) -> list[str]:
        return [
            f"default {self.variable(param['name'])} = {default if isinstance(default, str) else self.type(default)}"
            for param in generics["params"]
            if (default := untag(param["kind"])[1].get("default"))
        ]

    def bounds(self, generics: Json) -> list[str]:
        """Lists each bound separately, whether it is written inline or in a `where` clause."""
        pairs: list[tuple[str, str]] = []
        for param in generics["params"]:
            subject, inner = self.variable(param["name"]), untag(param["kind"])[1]
            if not inner.get("is_synthetic"):
                pairs += [(subject, self.type(bound)) for bound in inner.get("bounds", [])]
                pairs += [(subject, self.variable(lifetime)) for lifetime in inner.get("outlives", [])]
        for kind, inner in map(untag, generics["where_predicates"]):
            if kind == "bound_predicate":
                scope = self.enter(inner["generic_params"])
                pairs += [(scope.type(inner["type"]), scope.type(bound)) for bound in inner["bounds"]]
            elif kind == "lifetime_predicate":
                pairs += [(self.variable(inner["lifetime"]), self.variable(other)) for other in inner["outlives"]]
            else:
                pairs.append((self.type(inner["lhs"]), self.type(inner["rhs"])))
        return sorted({f"{subject}: {bound}" for subject, bound in pairs})


def angled(arguments: list[str]) -> str:
    return f"<{', '.join(arguments)}>" if arguments else ""
