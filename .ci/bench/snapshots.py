#!/usr/bin/env -S python3 -B
"""Compares the digests and the CPU time of sweeps with and without snapshots.

Scenarios run in a copy of their directory, without `[expect]`, which could end a sweep early.
The exit code is 1 if a digest differs or a sweep fails.
"""

import argparse
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from common import INCONCLUSIVE, ROOT, VIOLATION, Error, binary, run, run_script
from timing import measure

EXAMPLES = ROOT / "docs/examples/programs"
MEMORY = "4GiB"
# The seeds of the two sweeps whose difference is the cost of branches. All share one start-up.
FEW, MANY = 16, 64


@dataclass(frozen=True)
class Sweep:
    cpu_seconds: float
    digests: set[str]
    restores: int
    restore_millis: int


def without_expectations(text: str) -> str:
    tables = re.split(r"^(?=\[)", text, flags=re.MULTILINE)
    return "".join(table for table in tables if not table.startswith(("[expect]", "[expect.")))


def as_branches(text: str) -> str:
    """Turns the seeds of a scenario into branches of one second, without faults."""
    text = re.split(r"^\[\[fault", text, flags=re.MULTILINE)[0]
    text = re.sub(r"^duration.*", 'duration = "1s"', text, flags=re.MULTILINE)
    return re.sub(r"^\[program\]", rf"\g<0>\nseeds-per-startup = {MANY}", text, flags=re.MULTILINE)


@contextmanager
def copy_of(scenario: Path, text: str) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as work:
        copy = Path(work, "copy", scenario.name)
        shutil.copytree(scenario.parent, copy.parent)
        copy.write_text(without_expectations(text))
        yield copy


def sweep(scenario: Path, seeds: int, memory: str) -> Sweep:
    with tempfile.TemporaryDirectory() as work:
        digests = Path(work, "digests")
        command = [str(binary()), "run", str(scenario), "--seeds", f"0..{seeds}", "--snapshot-memory", memory]
        command += ["--jobs", os.environ.get("SHAKETABLE_JOBS") or "1", "--progress", "none"]
        result = measure([*command, "--out", Path(work, "out"), "--digests", digests])
        log = result.stdout + result.stderr
        # A short sweep may miss what its scenario expects. A warning may mean that a run was replaced.
        if result.code not in (0, VIOLATION, INCONCLUSIVE) or re.search("^warning: seed", log, re.MULTILINE):
            raise Error(f"the sweep of {scenario.name} failed, with exit code {result.code}:\n{log}")
        for note in re.findall(".*without a snapshot.*", log):
            print(note, file=sys.stderr)
        restored = re.search(r"^note: restored ([\d,]+) \w+ in (\d+) ms", log, re.MULTILINE)
        restores, millis = (int(restored[1].replace(",", "")), int(restored[2])) if restored else (0, 0)
        return Sweep(result.cpu_seconds, set(digests.read_text().splitlines()), restores, millis)


def default_scenarios() -> list[Path]:
    """Returns the examples that `.ci/programs` runs."""
    run("cargo", "build", "--quiet", "--release", "--locked", cwd=EXAMPLES / "tokio")
    files = [
        path for name in ("etcd", "redis", "tokio", "maelstrom") for path in sorted(EXAMPLES.glob(f"{name}/*.toml"))
    ]
    return [Path(os.path.relpath(path)) for path in files if re.search("^protocol *=", path.read_text(), re.MULTILINE)]


def compare(scenarios: list[Path], seeds: int) -> int:
    print("| scenario | equal digests | CPU seconds without snapshots | with snapshots | restores |")
    print("|---|--:|--:|--:|--:|", flush=True)
    status = 0
    for scenario in scenarios:
        try:
            with copy_of(scenario, scenario.read_text()) as copy:
                plain, restored = sweep(copy, seeds, "0"), sweep(copy, seeds, MEMORY)
        except Error as error:
            print(f"error: {error}", file=sys.stderr)
            status = 1
            continue
        equal, runs = len(plain.digests & restored.digests), len(plain.digests)
        times = f"{plain.cpu_seconds:.1f} | {restored.cpu_seconds:.1f}"
        print(f"| `{scenario}` | {equal} of {runs} | {times} | {restored.restores} |", flush=True)
        status |= not 0 < equal == runs
    return status


def measure_branches() -> None:
    print("| cluster | real ms for a restore | CPU ms for a branch of 1 s |\n|---|--:|--:|", flush=True)
    for scenario in (EXAMPLES / "etcd/partitions.toml", EXAMPLES / "zookeeper/failover.toml"):
        with copy_of(scenario, as_branches(scenario.read_text())) as copy:
            # Both sweeps have the same start-ups and determinism checks.
            few, many = sweep(copy, FEW, MEMORY), sweep(copy, MANY, MEMORY)
        if not many.restores:
            raise Error(f"no snapshot of {scenario} was restored")
        restore = many.restore_millis / (MANY - 1)
        branch = (many.cpu_seconds - few.cpu_seconds) * 1000 / (MANY - FEW)
        print(f"| {scenario.parent.name} | {restore:.0f} | {branch:.0f} |", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--branches", action="store_true", help="measure a restore, and a branch of one second")
    mode.add_argument("seeds", nargs="?", type=int, help="the number of seeds of each scenario")
    parser.add_argument("scenarios", nargs="*", type=Path, help="default: the examples that .ci/programs runs")
    args = parser.parse_args()
    binary()  # Its absence is not the failure of one scenario.
    if args.branches:
        measure_branches()
        return 0
    return compare(args.scenarios or default_scenarios(), args.seeds)


if __name__ == "__main__":
    run_script(main)
