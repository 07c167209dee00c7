#!/usr/bin/env -S python3 -B
"""Measure how the CPU time and the peak memory of a run grow with its duration.

Runs every protocol with every workload that it supports, with faults, and prints a Markdown table.
Exits with 1 if ten times the duration costs more than twelve times as much, and with 2 if a run
does not pass. See docs/results/speed.md.
"""

import argparse
import itertools
import json
import statistics
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from common import USAGE_ERROR, binary, run, run_script
from timing import Measurement, measure

# Each multiple of the base duration, with the number of runs whose CPU times are averaged.
REPEATS = {1: 3, 10: 2, 100: 1}
MAX_RATIO = 12

SCENARIO = """\
protocol = "{protocol}"
nodes    = {nodes}
duration = "{duration}s"
seeds    = "1..2"

[clients]
workload = "{workload}"
{clients}

[[fault]]
crash = {{ node = "random", every = {crash_interval}, for = ["50ms", "800ms"] }}
"""

NETWORK_FAULTS = """
[[fault]]
isolate = { node = "random", every = ["2s", "6s"], for = ["100ms", "1s"] }

[[fault]]
loss = { odds = "5%", every = ["2s", "6s"], for = ["100ms", "1s"] }
"""


class UnsupportedWorkloadError(Exception):
    """The protocol refuses the workload."""


class RunFailedError(Exception):
    """A run did not pass, so its cost says nothing."""


@dataclass(frozen=True)
class Cost:
    """The resources of one run, over its repetitions."""

    seconds: float
    megabytes: float


def scenario(protocol: str, workload: str, duration: int, crashes: int | None) -> str:
    """Return a scenario with recurring faults, all within the protocol's fault model."""
    text = SCENARIO.format(
        protocol=protocol,
        nodes=7 if protocol in ("files", "partitioned-log") else 5,
        duration=duration,
        workload=workload,
        clients="cas = 0" if workload == "kv" and protocol in ("ring", "dynamo") else "",
        crash_interval='["1s", "4s"]' if crashes is None else f'"{duration * 1000 // (crashes + 1)}ms"',
    )
    if protocol != "three-phase":
        text += NETWORK_FAULTS
    if protocol in ("dynamo", "queue", "stream-acks"):  # None is linearizable under these faults.
        text += "\n[check]\nlinearizable = false\n"
    if protocol == "partitioned-log":  # Consecutive power failures would exceed its fault model.
        text += "\n[partitioned-log]\nflush-messages = 1\n"
    if protocol == "zab":
        text += '\n[zab]\nreads = "sync"\n'
    return text


def run_once(text: str, workload: str) -> Measurement:
    """Run a scenario in a new process."""
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "scenario.toml")
        file.write_text(text)
        result = measure([binary(), "run", file, "--jobs=1", "--quiet", f"--out={directory}"])
    log = result.stdout + result.stderr
    if result.code == USAGE_ERROR and f"workload `{workload}`" in log:
        raise UnsupportedWorkloadError
    if result.code != 0:
        raise RunFailedError(f"exit code {result.code} for\n{text}\n{log}")
    return result


def average(text: str, workload: str, repeats: int) -> Cost:
    results = [run_once(text, workload) for _ in range(repeats)]
    seconds = statistics.mean(result.cpu_seconds for result in results)
    return Cost(seconds, max(result.peak_megabytes for result in results))


def names(what: str) -> list[str]:
    """Return the names of all protocols or workloads."""
    return [item["name"] for item in json.loads(run(binary(), "list", what, "--format=json"))]


def cells(values: list[float], digits: int) -> tuple[list[str], bool]:
    """Return the table cells of a series and its ratios, and whether all ratios are within the limit."""
    ratios = [round(longer / shorter, 1) for shorter, longer in itertools.pairwise(values)]
    shown = [f"{ratio}" if ratio <= MAX_RATIO else f"**{ratio}**" for ratio in ratios]
    return [f"{value:.{digits}f}" for value in values] + [", ".join(shown)], max(ratios) <= MAX_RATIO


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("only", nargs="*", metavar="PROTOCOL[/WORKLOAD]", help="rows to measure (default: all)")
    parser.add_argument("--base", type=int, default=5, metavar="SECONDS", help="the shortest duration (default: 5)")
    parser.add_argument("--crashes", type=int, metavar="N", help="crash N times per run instead of at a constant rate")
    args = parser.parse_args()
    if args.base < 1 or (args.crashes is not None and args.crashes < 1):
        parser.error("--base and --crashes must be at least 1")
    pairs = list(itertools.product(names("protocols"), names("workloads")))
    selected = {name: [pair for pair in pairs if name in (pair[0], "/".join(pair))] for name in args.only}
    for name, matches in selected.items():
        if not matches:
            parser.error(f"unknown protocol or workload `{name}`")

    durations = [f"{args.base * factor} s" for factor in REPEATS]
    series = [[f"{unit} at {durations[0]}", *durations[1:], "ratios"] for unit in ("CPU seconds", "MB")]
    print("| " + " | ".join(["protocol", "workload", *series[0], *series[1]]) + " |")
    print("|---|---|" + "--:|" * 2 * len(series[0]))
    status = 0
    for protocol, workload in itertools.chain(*selected.values()) if selected else pairs:
        try:
            costs = [
                average(scenario(protocol, workload, args.base * factor, args.crashes), workload, repeats)
                for factor, repeats in REPEATS.items()
            ]
        except UnsupportedWorkloadError:
            if f"{protocol}/{workload}" in selected:
                parser.error(f"`{protocol}` does not support workload `{workload}`")
            continue
        except RunFailedError as error:
            print(f"{protocol}/{workload}: {error}", file=sys.stderr)
            status = 2
            continue
        time, time_ok = cells([cost.seconds for cost in costs], 3)
        memory, memory_ok = cells([cost.megabytes for cost in costs], 0)
        print("| " + " | ".join([f"`{protocol}`", f"`{workload}`", *time, *memory]) + " |", flush=True)
        status = max(status, 0 if time_ok and memory_ok else 1)
    return status


if __name__ == "__main__":
    run_script(main, error_code=2)
