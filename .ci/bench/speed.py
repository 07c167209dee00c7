#!/usr/bin/env -S python3 -B
"""Compares the CPU time of runs of programs with a baseline binary, and with a native run.

The two binaries take turns on one processor, because the speed of a shared host varies with the
processor and over time. The cost of a run is the difference of two sweeps, which have the same set-up
and determinism checks. Every run must pass.

Needs etcd, Redis, Node.js, a JDK, PostgreSQL's programs first on PATH, iproute2, the tools of
debian-images/build, and Debian's python3-flask, python3-psycopg2, python3-pytest and python3-redis.
"""

import argparse
import os
import re
import shutil
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue
from statistics import median

import native
from common import Error, binary, run, run_script
from systems import SYSTEMS, System
from timing import measure_in_turns

# The numbers of seeds of the two sweeps. A 16th restored run would add a check from the start.
FROM_START = (1, 3)
RESTORED = (3, 11)
NATIVE_RUNS = 3
HUNT_RUNS = 16


@dataclass(frozen=True)
class Bench:
    # The baseline comes first, as in all results.
    programs: tuple[Path, Path]
    processor: int
    directory: Path

    def cpu_seconds(self, *arguments: str) -> list[float]:
        with tempfile.TemporaryDirectory() as out:
            options = [*arguments, "--jobs", "1", "--progress", "none", "--out"]
            pinned = ["taskset", "-c", str(self.processor)]
            commands = [[*pinned, str(one), *options, f"{out}/{index}"] for index, one in enumerate(self.programs)]
            results = measure_in_turns(commands, cwd=self.directory)
        for command, result in zip(commands, results, strict=True):
            # A short hunt does not finish its list.
            if result.code not in ((0, 3) if arguments[0] == "hunt" else (0,)):
                raise Error(f"`{' '.join(command)}` exited with code {result.code}:\n{result.stdout}")
        return [result.cpu_seconds for result in results]

    def cost_of_run(self, scenario: str, seeds: tuple[int, int], memory: str) -> list[float]:
        few, many = (self.cpu_seconds("run", scenario, f"--seeds=0..{n}", "--snapshot-memory", memory) for n in seeds)
        return [(more - less) / (seeds[1] - seeds[0]) for less, more in zip(few, many, strict=True)]


@contextmanager
def prepared(system: System) -> Iterator[Path]:
    """Returns a copy of the system's directory, with the scenarios calm.toml and faults.toml."""
    with tempfile.TemporaryDirectory() as work:
        copy = Path(work, "copy")
        shutil.copytree(system.directory, copy, symlinks=True)
        run("sh", "-c", system.build, cwd=copy)
        # The run lasts as long as its test, like the native one.
        (copy / "calm.toml").write_text(system.scenario("1s"))
        scenario = (copy / system.example).read_text() if system.example else system.scenario("10s")
        (copy / "faults.toml").write_text(scenario + system.faults)
        yield copy


def row(system: System, what: str, costs: list[float], native_seconds: float | None = None) -> str:
    old, new = costs
    against_native = f"{new / native_seconds:.1f}" if native_seconds else ""
    return f"| {system.name} | {what} | {new:.2f} | {new / old:.2f} | {against_native} |"


def compare(system: System, baseline: Path, processor: int) -> list[str]:
    """Returns the rows of a system."""
    with prepared(system) as copy:
        bench = Bench((baseline, binary()), processor, copy)
        native_seconds = median(native.cpu_seconds(system, copy, processor) for _ in range(NATIVE_RUNS))
        rows = [row(system, "from the start", bench.cost_of_run("calm.toml", FROM_START, "0"), native_seconds)]
        # The first use of an image unpacks it, which must not count for the shorter sweep.
        if (copy / "images").exists():
            bench.cpu_seconds("run", "faults.toml", "--seed=0")
        rows.append(row(system, "restored", bench.cost_of_run("faults.toml", RESTORED, "4GiB")))
        if system.hunted:
            # Without clock steps, the hunt passes in every build.
            scenario = (copy / system.hunted).read_text().replace("[program]", "[program]\nrelies-on-clock = true")
            (copy / "hunt.toml").write_text(scenario)
            totals = bench.cpu_seconds("hunt", "hunt.toml", f"--runs={HUNT_RUNS}", "--from=1")
            rows.append(row(system, "in a hunt", [total / HUNT_RUNS for total in totals]))
        return rows


def compare_all(systems: list[System], baseline: Path) -> None:
    """Measures one system on each processor at a time."""
    free: SimpleQueue[int] = SimpleQueue()
    for processor in sorted(os.sched_getaffinity(0)):
        free.put(processor)

    def rows_of(system: System) -> list[str]:
        processor = free.get()
        try:
            return compare(system, baseline, processor)
        finally:
            free.put(processor)

    print("| system | run | CPU seconds | ratio to the baseline | ratio to native |")
    print("|---|---|--:|--:|--:|", flush=True)
    with ThreadPoolExecutor(free.qsize()) as pool:
        for rows in pool.map(rows_of, systems):
            print(*rows, sep="\n", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("baseline", type=Path, help="another shaketable binary, such as the last release")
    parser.add_argument("--only", default="", metavar="REGEX", help="selects systems by name")
    args = parser.parse_args()
    if not args.baseline.is_file():
        raise Error(f"{args.baseline} does not exist")
    systems = [system for system in SYSTEMS if re.search(args.only, system.name, re.IGNORECASE)]
    if not systems:
        raise Error(f"no system matches `{args.only}`: {', '.join(system.name for system in SYSTEMS)}")
    binary()
    compare_all(systems, args.baseline.resolve())


if __name__ == "__main__":
    run_script(main)
