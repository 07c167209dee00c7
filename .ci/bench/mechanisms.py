#!/usr/bin/env -S python3 -B
"""Estimates what the hunt would find with each mechanism of the `auto` strategy disabled.

Each seed selects its mechanisms at random, so the runs of a hunt that lack one mechanism form a hunt
without it. One long hunt per planted bug therefore measures all mechanisms, and counts every failure
instead of only the first. Mechanisms that every run uses need `detection.py --without`.
"""

import argparse
import json
import math
import os
import re
import statistics
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from common import Error, hunt_command, run_script
from detection import planted_bugs
from timing import measure

# A hunt ends once it has this many failures without each mechanism.
ENOUGH = 4
# A bug is hard if a failure takes longer than this many CPU seconds on average.
HARD = 0.5
# A bug depends on a mechanism if chance explains its few failures without it at most this often.
SIGNIFICANCE = 0.002


@dataclass
class Sample:
    """The totals of one hunt, for `all` runs and for those with each mechanism."""

    name: str
    seconds: float = 0
    runs: Counter[str] = field(default_factory=Counter)
    failures: Counter[str] = field(default_factory=Counter)
    busy: Counter[str] = field(default_factory=Counter)

    def optional(self) -> list[str]:
        return [name for name, runs in self.runs.items() if runs < self.runs["all"]]

    def failures_without(self, mechanism: str) -> int:
        return self.failures["all"] - self.failures[mechanism]

    def share_without(self, mechanism: str) -> float:
        return 1 - self.busy[mechanism] / self.busy["all"]

    def rate_without(self, mechanism: str) -> float:
        """Returns failures per CPU second. No run has the empty name, so that selects all runs."""
        return self.failures_without(mechanism) / (self.seconds * self.share_without(mechanism))

    def depends_on(self, mechanism: str) -> bool:
        """Returns whether failures are significantly rarer without the mechanism, and less than half as frequent."""
        total, share = self.failures["all"], self.share_without(mechanism)
        if self.failures_without(mechanism) >= total * share / 2:
            return False
        counts = range(self.failures_without(mechanism) + 1)
        return sum(math.comb(total, k) * share**k * (1 - share) ** (total - k) for k in counts) < SIGNIFICANCE


def hunt(bug: str, args: argparse.Namespace) -> Sample:
    sample, runs = Sample(bug), 64
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "minimal.toml").write_text(f'protocol = "{bug}"\n')
        while True:
            command = [*hunt_command("minimal.toml", "found", args.first_seed), "--runs", str(runs)]
            result = measure(command, cwd=Path(folder))
            if not result.stdout:
                raise Error(f"the hunt for {bug} ended with code {result.code}: {result.stderr.strip()}")
            report = json.loads(result.stdout)
            sample.seconds += result.cpu_seconds
            for name, totals in report["speed"]["mechanisms"].items():
                sample.runs[name] += totals["runs"]
                sample.failures[name] += totals["failures"]
                sample.busy[name] += totals["busy-us"]
            is_enough = all(sample.failures_without(name) >= ENOUGH for name in sample.optional())
            if is_enough or sample.seconds >= 0.8 * args.limit or report["runs"] < runs:
                return sample
            runs = int(runs * min(3, args.limit / sample.seconds))


def summarize(samples: list[Sample], budget: float) -> None:
    def found(mechanism: str) -> float:
        return sum(1 - math.exp(-budget * sample.rate_without(mechanism)) for sample in samples)

    hard = [sample for sample in samples if 0 < sample.rate_without("") < 1 / HARD]
    print(f"\n{len(samples)} bugs, {len(hard)} of them hard; expected within {budget:g} s: {found(''):.1f}\n")
    print("| without | found | rate of the hard bugs | bugs that depend on it |\n|---|--:|--:|---|")
    for name in samples[0].optional():
        ratios = [sample.rate_without(name) / sample.rate_without("") for sample in hard]
        rate = (
            f"{statistics.mean(ratios):.2f} ± {statistics.stdev(ratios) / len(ratios) ** 0.5:.2f}" if hard[1:] else ""
        )
        dependent = [sample.name for sample in samples if sample.depends_on(name)]
        print(f"| `{name}` | {found(name):.1f} | {rate} | {len(dependent)}: {', '.join(dependent)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--for", dest="budget", type=float, default=10, help="the CPU seconds of the estimated hunts")
    parser.add_argument("--limit", type=float, default=20, help="the most CPU seconds to spend on one bug")
    parser.add_argument("--from", dest="first_seed", type=int, default=1_000_000, help="the first seed of each hunt")
    parser.add_argument("--only", default="", help="a regular expression that selects bugs by name")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--json", type=Path, help="also write the totals to this file")
    args = parser.parse_args()
    bugs = [bug.name for bug in planted_bugs() if re.search(args.only, bug.name)]
    if not bugs:
        sys.exit("error: no bug is selected")
    samples = []
    with ThreadPoolExecutor(args.jobs) as pool:
        for sample in pool.map(lambda bug: hunt(bug, args), bugs):
            print(f"{sample.failures['all']:4} in {sample.seconds:5.1f} s  {sample.name}", file=sys.stderr, flush=True)
            samples.append(sample)
    if args.json:
        args.json.write_text(json.dumps([vars(sample) for sample in samples]) + "\n")
    summarize(samples, args.budget)


if __name__ == "__main__":
    run_script(main)
