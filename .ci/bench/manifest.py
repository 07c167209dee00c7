"""Reads `defects.toml`, which lists the versions and the published or planted defects of one system."""

import re
import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from common import ROOT, Error

SYSTEMS = ROOT / ".ci/bench/benchmark"
STORE = ROOT / "target/defects"
SEED_DISTANCE = 1_000_000
"""The distance between default first seeds. A hunt uses consecutive seeds, so nearby ones would share runs."""
CORRECT = "correct"
"""The version into which defects are planted."""


@dataclass(frozen=True)
class Version:
    source: str = ""
    """`conda-forge`, or a Debian suite."""
    packages: list[str] = field(default_factory=list)
    """Each is `NAME=VERSION`, or `NAME` for a library whose version does not matter."""
    replace: dict[str, str] = field(default_factory=dict)
    """Text to replace in the scenarios, for settings that differ between versions."""
    pypi: list[str] = field(default_factory=list)
    """Each is `NAME==VERSION`, and is installed in `site-packages`. Elsewhere, `.pyc` files would be ignored."""
    npm: list[str] = field(default_factory=list)
    """Each is `NAME@VERSION`, and is installed in `node_modules`."""
    edits: list[list[str]] = field(default_factory=list)
    """Each has a file of the harness, a text that occurs in it once, and its replacement."""


@dataclass(frozen=True)
class Witness:
    """A run with stated faults that exposes a defect."""

    plan: str
    """The faults are in `plans/PLAN.faults`."""
    seed: int


@dataclass(frozen=True)
class Defect:
    name: str
    url: str
    symptom: str
    affected: str
    signatures: list[str]
    """Regular expressions, one of which must match the whole signature of a finding."""
    evidence: str = ""
    """A regular expression that must also occur in the case, the report or the logs of the finding."""
    control: str = ""
    scenario: str = "scenario.toml"
    held_out: bool = False
    """Whether the search was developed without knowledge of this defect."""
    witness: Witness | None = None
    planted: bool = False

    def violates(self, signature: str) -> bool:
        return any(re.fullmatch(pattern, signature) for pattern in self.signatures)

    def explains(self, signature: str, evidence: str | None) -> bool:
        shown = not self.evidence or (evidence is not None and re.search(self.evidence, evidence) is not None)
        return self.violates(signature) and shown


@dataclass(frozen=True)
class System:
    directory: Path
    versions: dict[str, Version]
    defects: list[Defect]
    build: str
    """A shell command that builds the workload in a copy of the directory."""

    @property
    def name(self) -> str:
        return self.directory.name


def read_defect(keys: dict[str, Any]) -> Defect:
    witness = Witness(**keys.pop("witness")) if "witness" in keys else None
    return Defect(**keys, witness=witness)


def plant(keys: dict[str, Any], versions: dict[str, Version]) -> Defect:
    """Adds the version with a planted defect. It has no other defect, so every violation counts."""
    name = keys["name"]
    if name in versions:
        raise ValueError(f"{name} is defined twice")
    versions[name] = replace(versions[CORRECT], edits=keys.pop("edits"))
    return read_defect({**keys, "url": "", "affected": name, "control": CORRECT, "signatures": [".*"], "planted": True})


def load(directory: Path) -> System:
    path = directory / "defects.toml"
    try:
        table = tomllib.loads(path.read_text(encoding="utf-8-sig"))
        versions = {name: Version(**keys) for name, keys in table.pop("versions", {}).items()}
        defects = [read_defect(keys) for keys in table.pop("defect", [])]
        defects += [plant(keys, versions) for keys in table.pop("planted", [])]
        system = System(directory, versions, defects, table.pop("build", ""), **table)
        for defect in defects:
            for pattern in [*defect.signatures, defect.evidence]:
                re.compile(pattern)
            for version in filter(None, [defect.affected, defect.control]):
                if version not in versions:
                    raise ValueError(f"{defect.name}: version {version} is not in [versions]")
            if not (directory / defect.scenario).is_file():
                raise ValueError(f"{defect.name}: {defect.scenario} does not exist")
    except KeyError as error:
        raise Error(f"{path}: {error} is missing") from error
    except (OSError, TypeError, ValueError, re.error) as error:
        raise Error(f"{path}: {error}") from error
    return system


Selection = list[tuple[System, Defect]]


def catalog() -> Selection:
    systems = [load(path.parent) for path in sorted(SYSTEMS.glob("*/defects.toml"))]
    return [(system, defect) for system in systems for defect in system.defects]


def full_name(system: System, defect: Defect) -> str:
    return f"{system.name} {defect.name}"


def split(defects: Selection) -> dict[str, Selection]:
    return {
        "tuning": [(system, defect) for system, defect in defects if not defect.held_out],
        "held-out": [(system, defect) for system, defect in defects if defect.held_out],
    }


def select(defects: Selection, pattern: str, only_set: str | None) -> dict[str, Selection]:
    """Returns the defects of each set whose full names match. It omits empty sets."""
    sets = {}
    for name, members in split(defects).items():
        matching = [entry for entry in members if re.search(pattern, full_name(*entry))]
        if matching and only_set in (None, name):
            sets[name] = matching
    if not sets:
        raise Error("no defect is selected")
    return sets
