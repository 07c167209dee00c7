#!/usr/bin/env -S python3 -B
"""Measures the views of one long run as multiples of its simulation, for this binary and a baseline.

A sweep of one seed simulates it twice, so a simulation is half of that sweep, less the same for a very
short run. A failing run counts as a simulation of as many events of the correct protocol. The speed of a
shared host varies, so each measurement of a view lies between two of its own binary's simulation. The
median of these ratios is printed.
"""

import argparse
import re
import resource
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from common import VIOLATION, Error, binary, run_script
from timing import Process

# A view that needs more address space is reported as stopped.
MAX_BYTES = 2 << 30

PASSING = """
protocol = "{protocol}"
nodes    = 5
duration = "{duration}"

[clients]
count = 5

[[fault]]
crash = {{ node = "random", every = ["2s", "5s"], for = ["100ms", "1s"] }}

[[fault]]
pause = {{ node = "random", every = ["3s", "6s"], for = ["50ms", "400ms"] }}
"""

FAILING = """
protocol = "{protocol}"
nodes    = 5
duration = "{duration}"

[[fault]]
isolate = {{ node = "leader", every = ["500ms", "1s"], for = ["500ms", "2s"], since = "80s" }}

[raft]
elections = "plain"
"""
BUG = "raft/votes-shorter-log"

SEED = ["run.toml", "--seed", "1"]
VIEWS = {
    "replay": ["replay", *SEED],
    "replay --trace": ["replay", *SEED, "--trace", "out"],
    "replay --page": ["replay", *SEED, "--page", "out"],
    **{
        f"trace --as {shape}": ["trace", *SEED, "--as", shape, "--out", "out"]
        for shape in ("csv", "mermaid", "shiviz", "dot", "page", "json", "text", "lanes", "perfetto")
    },
    "metrics": ["metrics", *SEED, "--out", "out"],
    "diff": ["diff", *SEED, "--other-seed", "2"],
}
SWEEP = ["run", "run.toml", "--seeds", "1..2", "--jobs", "1", "--out", "cases"]
FAILURE_VIEWS = {
    **{name: VIEWS[name] for name in ("replay", "replay --trace", "replay --page")},
    "run --report": [*SWEEP, "--report", "out.html"],
}


@dataclass(frozen=True)
class Input:
    name: str
    template: str
    protocol: str
    duration: str

    def text(self, protocol: str = "", duration: str = "") -> str:
        return self.template.format(protocol=protocol or self.protocol, duration=duration or self.duration)

    @property
    def fails(self) -> bool:
        return "/" in self.protocol


INPUTS = [
    Input("raft", PASSING, "raft", "120s"),
    Input("paxos", PASSING, "paxos", "120s"),
    Input("ring", PASSING, "ring", "100s"),
    Input("failure", FAILING, BUG, "120s"),
]


@dataclass(frozen=True)
class Cost:
    seconds: float
    megabytes: float
    code: int
    stdout: str


def cost(program: Path, arguments: list[str], scenario: str) -> Cost:
    """Runs a command in a directory that has only the scenario."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as stdout:
        Path(folder, "run.toml").write_text(scenario)
        with Process([program, *arguments], cwd=Path(folder), stdout=stdout, stderr=subprocess.DEVNULL) as process:
            code = process.wait()
        stdout.seek(0)
        return Cost(process.cpu_seconds(), process.peak_megabytes, code, stdout.read())


def events(result: Cost) -> int:
    """Returns the first count of events in the JSON of a sweep."""
    count = re.search(r'"events": (\d+)', result.stdout)
    if not count:
        raise Error(f"a sweep has exited with code {result.code}, and without a number of events")
    return int(count[1])


class Subject:
    """One binary with one input."""

    def __init__(self, program: Path, one: Input) -> None:
        self.program, self.input = program, one
        self.correct = one.protocol.split("/")[0]
        self.events = events(self.sweep(one.protocol))
        self.start_up = min(self.sweep(self.correct, "100ms").seconds for _ in range(3))
        self.seconds = self.simulation()

    def sweep(self, protocol: str, duration: str = "") -> Cost:
        return cost(self.program, [*SWEEP, "--format", "json"], self.input.text(protocol, duration))

    def simulation(self) -> float:
        result = self.sweep(self.correct)
        return (result.seconds - self.start_up) / 2 * self.events / events(result)

    def measure(self, view: list[str], repeats: int) -> str:
        ratios = []
        for _ in range(repeats):
            result = cost(self.program, view, self.input.text())
            if result.code != (VIOLATION if self.input.fails else 0):
                return f"exit code {result.code}, {result.megabytes:5.0f} MB"
            before, self.seconds = self.seconds, self.simulation()
            ratios.append(2 * result.seconds / (before + self.seconds))
        return f"{median(ratios):.1f} times, {result.megabytes:5.0f} MB"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("baseline", type=Path, nargs="?", help="another binary")
    parser.add_argument("--only", default="", help="a regular expression for `INPUT VIEW`, such as `^raft replay`")
    parser.add_argument("--repeats", type=int, default=3, help="measurements of each view (default: 3)")
    args = parser.parse_args()
    programs = [binary(), *([args.baseline.resolve()] if args.baseline else [])]
    resource.setrlimit(resource.RLIMIT_AS, (MAX_BYTES, MAX_BYTES))
    for one in INPUTS:
        views = FAILURE_VIEWS if one.fails else VIEWS
        views = {name: view for name, view in views.items() if re.search(args.only, f"{one.name} {name}")}
        if not views:
            continue
        subjects = [Subject(program, one) for program in programs]
        print(f"\n{one.name:22}" + "".join(f"{it.events:>13,} events in {it.seconds:.3f} s" for it in subjects))
        for name, view in views.items():
            print(f"  {name:20}" + "".join(f"{it.measure(view, args.repeats):>31}" for it in subjects), flush=True)


if __name__ == "__main__":
    run_script(main)
