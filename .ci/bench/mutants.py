#!/usr/bin/env -S python3 -B
"""Compiles a sample of cargo-mutants' mutants of the protocols into one program.

It rewrites the checkout in the current directory, so run it in a copy. The environment variable
SHAKETABLE_MUTANT then enables one mutant by its id. The sample depends only on the mutants' names.
Half of it is written to tuning.json, and the other half to unseen.json.
"""

import argparse
import hashlib
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

SOURCES = Path("protocols/src")

# The protocol that runs the code of each directory or file. The first match applies.
PROTOCOLS = {
    "commitment/takeover.rs": "three-phase",
    "commitment/": "two-phase",
    "quorum_store/": "ring",
    "host/": "transactions",
    **{f"{name}/": name for name in ("raft", "paxos", "synod", "dynamo", "transactions", "files", "registry")},
    **{f"{name}/": name for name in ("queue", "zab")},
}

# Checks, planted bugs, configuration and presentation are not part of the system under test.
OTHER_FILES = re.compile(r"bugs|invariants|catalogue|config\.rs|swarm|small|placement|types\.rs|messages\.rs")
OTHER_FUNCTIONS = re.compile(
    r"::(fmt|details|observe|named|voter_sets|replicas|other_quorums|is_restored|serves_within|clock_bound"
    r"|lease_reads|kind|is_routine|file)$"
)

SWITCH = """
#[allow(clippy::disallowed_methods)]
fn mutant(id: u32) -> bool {
    static ENABLED: std::sync::LazyLock<Option<u32>> =
        std::sync::LazyLock::new(|| std::env::var("SHAKETABLE_MUTANT").ok()?.parse().ok());
    *ENABLED == Some(id)
}
"""


@dataclass(frozen=True)
class Mutant:
    id: int
    name: str
    protocol: str
    listed: dict[str, Any]

    @property
    def path(self) -> Path:
        return Path(self.listed["file"])

    @property
    def is_unseen(self) -> bool:
        return digest(self.name)[-1] % 2 == 1


def digest(text: str) -> bytes:
    return hashlib.sha256(text.encode()).digest()


def sample(count: int) -> list[Mutant]:
    """Samples at most one mutant from each function, so that no two edits overlap."""
    command = ["cargo", "mutants", "--no-config", "--list", "--json", "--package", "shaketable-protocols"]
    candidates = []
    for listed in json.loads(subprocess.check_output(command)):
        path = str(Path(listed["file"]).relative_to(SOURCES))
        protocol = next((name for prefix, name in PROTOCOLS.items() if path.startswith(prefix)), None)
        function = listed["function"] and listed["function"]["function_name"]
        is_other = not function or OTHER_FILES.search(path) or OTHER_FUNCTIONS.search(function)
        if protocol and not is_other and listed["genre"] != "StructField":
            change = listed["name"].split(": ", 1)[1]
            candidates.append((f"{protocol}/{Path(path).stem}: {change}", protocol, listed))
    chosen: dict[str, Mutant] = {}
    for name, protocol, listed in sorted(candidates, key=lambda candidate: digest(candidate[0])):
        if len(chosen) < count:
            function = listed["file"] + listed["function"]["function_name"]
            chosen.setdefault(function, Mutant(len(chosen), name, protocol, listed))
    return list(chosen.values())


def offset(source: bytes, position: dict[str, int]) -> int:
    lines = source.decode().split("\n")
    before = [*lines[: position["line"] - 1], lines[position["line"] - 1][: position["column"] - 1]]
    return len("\n".join(before).encode())


def edit(mutant: Mutant, source: bytes, root: Node) -> tuple[int, int, str]:
    """Returns the range of bytes to replace, and code that contains both versions."""
    start, end = (offset(source, mutant.listed["span"][side]) for side in ("start", "end"))
    genre, replacement, enabled = mutant.listed["genre"], mutant.listed["replacement"], f"crate::mutant({mutant.id})"
    node = root.descendant_for_byte_range(start, end)
    assert node is not None and node.parent is not None
    if genre == "FnValue":
        return start, start, f"if {enabled} {{ return {replacement}; }} "
    if genre == "MatchArmGuard":
        return start, end, f"(if {enabled} {{ {replacement} }} else {{ {source[start:end].decode()} }})"
    if genre == "MatchArm":
        arrow = source.index(b"=>", start)
        return arrow, arrow, f"if !{enabled} "
    first, last = node.parent.start_byte, node.parent.end_byte
    mutated = source[first:start].decode() + replacement + source[end:last].decode()
    return first, last, f"(if {enabled} {{ {mutated} }} else {{ {source[first:last].decode()} }})"


def rewrite(originals: dict[Path, bytes], mutants: list[Mutant]) -> None:
    parser = Parser(Language(tree_sitter_rust.language()))
    for path, source in originals.items():
        root = parser.parse(source).root_node
        edits = sorted((edit(mutant, source, root) for mutant in mutants if mutant.path == path), reverse=True)
        for start, end, text in edits:
            source = source[:start] + text.encode() + source[end:]
        path.write_bytes(source)


def failing(mutants: list[Mutant]) -> set[int]:
    """Returns the mutants in functions that do not compile."""
    command = ["cargo", "check", "--package", "shaketable", "--message-format", "short"]
    checked = subprocess.run(command, capture_output=True, text=True, check=False)
    errors = [(Path(path), int(line)) for path, line in re.findall(r"^(\S+):(\d+):\d+: error", checked.stderr, re.M)]
    ids = set()
    for path, line in errors:
        text = path.read_text().split("\n")
        # An error belongs to the nearest mutant, which is in the same function.
        lines = {int(id): index + 1 for index, row in enumerate(text) for id in re.findall(r"mutant\((\d+)\)", row)}
        ids.update(sorted(lines, key=lambda id: abs(lines[id] - line))[:1])
    if checked.returncode != 0 and not ids & {mutant.id for mutant in mutants}:
        sys.exit(checked.stderr)
    return ids


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=170, help="mutants to sample, including those that do not compile")
    mutants = sample(parser.parse_args().count)
    originals = {mutant.path: mutant.path.read_bytes() for mutant in mutants}
    with (SOURCES / "lib.rs").open("a") as library:
        library.write(SWITCH)
    rewrite(originals, mutants)
    while dropped := failing(mutants):
        mutants = [mutant for mutant in mutants if mutant.id not in dropped]
        rewrite(originals, mutants)
    for listing, unseen in (("tuning.json", False), ("unseen.json", True)):
        half = [mutant for mutant in mutants if mutant.is_unseen == unseen]
        rows = [{"id": mutant.id, "name": mutant.name, "protocol": mutant.protocol} for mutant in half]
        Path(listing).write_text(json.dumps(sorted(rows, key=lambda row: str(row["name"])), indent=1) + "\n")
        print(f"{listing}: {len(rows)} mutants")


if __name__ == "__main__":
    main()
