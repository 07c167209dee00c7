#!/usr/bin/env -S python3 -B
"""Measures how often hunts hit each planted defect of the Raft server, and compares two binaries.

Repeat a command to resume it. The exit code is 1 if the correct server has a violation.
"""

import argparse
import fcntl
import json
import sys
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from common import Error, binary, run_script
from hunts import file_digest, write_atomically
from manifest import SEED_DISTANCE, STORE, SYSTEMS, Defect, load, select
from mixed_builds import Builds, children_seconds, digest, fails, hunt
from mixtures import Blame, Mixture, Plan, attribute, group, next_hunt
from poisson import LEVEL, Count, interval, p_value, rate_ratio, sign_test

SHORTEST_HUNT_SECONDS = 3
"""A shorter hunt would spend its time starting."""

Sets = Mapping[str, Sequence[Defect]]


@dataclass(frozen=True)
class Trial:
    """One hunt, and the attribution of its failure."""

    defects: dict[str, str]
    """The digest of each defect's edits."""
    seconds: float
    cost: float
    """The CPU seconds including builds and replays."""
    blame: Blame | None = None
    case: str = ""
    stage: str = ""


@dataclass
class Record:
    """The trials of one binary."""

    label: str
    trials: list[Trial]

    def count(self, name: str) -> Count:
        trials = [trial for trial in self.trials if name in trial.defects]
        hits = sum(name in trial.blame.culprits for trial in trials if trial.blame)
        return Count(hits, sum(trial.seconds for trial in trials))

    def involving(self, defects: Sequence[Defect]) -> list[Trial]:
        return [trial for trial in self.trials if any(defect.name in trial.defects for defect in defects)]

    def plan(self, sets: Sets, overlapping: list[Mixture], hits: int, budget: float) -> Plan | None:
        """Returns the next hunt. The sets share no build, so tuning reveals nothing held out."""
        conflicts = [*overlapping, *(t.blame.together for t in self.trials if t.blame and t.blame.together)]
        counts = {defect.name: self.count(defect.name) for defects in sets.values() for defect in defects}
        mixtures = []
        for defects in sets.values():
            mixtures += group({d.name: counts[d.name] for d in defects if counts[d.name].hits < hits}, conflicts)
        costs: dict[str, float] = defaultdict(float)
        for trial in self.trials:
            costs[trial.stage] += trial.cost if trial.defects.keys() & counts.keys() else 0
        remaining = budget - sum(costs.values())
        if not mixtures or remaining < SHORTEST_HUNT_SECONDS:
            return None
        return next_hunt(mixtures, counts, costs, remaining)


def read_trials(path: Path) -> list[Trial]:
    try:
        saved = json.loads(path.read_text()) if path.exists() else []
        return [Trial(**{**keys, "blame": keys["blame"] and Blame(**keys["blame"])}) for keys in saved]
    except (ValueError, TypeError, KeyError) as error:
        raise Error(f"{path} is damaged: {error}") from error


def outcome(blame: Blame | None) -> str:
    if blame is None:
        return "no failure"
    return "the correct server fails" if blame.control_fails else " ".join(blame.culprits) or "unattributed"


class Measurement:
    """Continues the stored trials of one binary. `stack` holds its lock."""

    def __init__(self, label: str, program: Path, builds: Builds, stack: ExitStack) -> None:
        self.program, self.builds = program, builds
        self.directory = builds.store / "rates" / f"{file_digest(program).hex()[:12]}-{builds.digest}"
        self.directory.mkdir(parents=True, exist_ok=True)
        try:
            fcntl.flock(stack.enter_context((self.directory / "lock").open("w")), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise Error(f"another process is using {self.directory}") from error
        self.stored = read_trials(self.directory / "trials.json")
        self.edits = {name: digest(edits) for name, edits in builds.edits.items()}
        self.record = Record(label, [trial for trial in self.stored if trial.defects.items() <= self.edits.items()])
        self.spent = 0.0

    def run(self, plan: Plan) -> None:
        began, seed = time.process_time() + children_seconds(), len(self.stored) * SEED_DISTANCE
        seconds, uncounted, case = hunt(self.program, self.builds, plan.mixture, seed, plan.limit)
        blame, path = None, self.directory / f"{seed}.toml"
        if case:
            path.write_text(case)
            blame = attribute(plan.mixture, partial(fails, self.program, self.builds, case))
        cost = time.process_time() + children_seconds() + uncounted - began
        edits = {name: self.edits[name] for name in plan.mixture}
        trial = Trial(edits, seconds, cost, blame, str(path) if case else "", plan.stage)
        self.spent += cost
        self.record.trials.append(trial)
        self.stored.append(trial)
        write_atomically(self.directory / "trials.json", json.dumps(list(map(asdict, self.stored)), indent=1))
        progress = f"{self.record.label}: {' '.join(plan.mixture)}: {outcome(blame)} in {seconds:.1f} s"
        print(f"{progress} ({cost:.1f} s in all)", file=sys.stderr, flush=True)


def measure(programs: Mapping[str, Path], builds: Builds, sets: Sets, hits: int, budget: float) -> list[Record]:
    """The binaries take turns, so that a change of the host's speed affects them alike."""
    overlapping = builds.overlapping()
    with ExitStack() as stack:
        measurements = [Measurement(label, program, builds, stack) for label, program in programs.items()]
        unfinished = list(measurements)
        while unfinished:
            current = min(unfinished, key=lambda measurement: measurement.spent)
            if plan := current.record.plan(sets, overlapping, hits, budget):
                current.run(plan)
            else:
                unfinished.remove(current)
    return [measurement.record for measurement in measurements]


def print_table(header: Sequence[str], rows: Sequence[Sequence[object]]) -> None:
    for row in (header, ["---"] * len(header), *rows):
        print(f"| {' | '.join(map(str, row))} |")
    print()


def number(value: float) -> str:
    return "∞" if value == float("inf") else f"{value:.0f}" if value >= 10 else f"{value:.2g}"


def estimate(value: float, low: float, high: float) -> str:
    return f"{number(value)} ({number(low)} to {number(high)})"


def cells(count: Count) -> list[object]:
    if not count.seconds:
        return [0, 0, "not run"]
    rates = (60 * hits / count.seconds for hits in (count.hits, *interval(count.hits)))
    return [count.hits, f"{count.seconds:.0f}", estimate(*rates)]


def verdict(p: float, is_better: bool) -> str:
    return f"p = {p:.2g}" + ("" if p >= LEVEL else ", **better**" if is_better else ", **worse**")


def print_set(name: str, defects: Sequence[Defect], records: Sequence[Record]) -> None:
    print(f"## The {name} set\n")
    is_described, is_compared = name == "tuning", len(records) == 2
    header = ["defect", *["symptom"] * is_described]
    for record in records:
        header += [f"{record.label}: hits", "CPU seconds", "hits per CPU minute (95%)"]
    rows = []
    for defect in defects:
        counts = [record.count(defect.name) for record in records]
        row = [defect.name, *[defect.symptom] * is_described, *(cell for count in counts for cell in cells(count))]
        if is_compared:
            a, b = counts
            is_better = a.hits * b.seconds > b.hits * a.seconds
            row.append(verdict(p_value([(a, b)]), is_better) if a.seconds and b.seconds else "")
        rows.append(row)
    print_table(header + ["difference"] * is_compared, rows)


def print_totals(sets: Sets, records: Sequence[Record]) -> None:
    print("## Totals\n")
    rows = []
    for name, defects in sets.items():
        for record in records:
            trials, counts = record.involving(defects), [record.count(defect.name) for defect in defects]
            blames = [trial.blame for trial in trials if trial.blame]
            found = f"{sum(count.hits > 0 for count in counts)} of {len(counts)}"
            unattributed = sum(not blame.culprits and not blame.control_fails for blame in blames)
            times = [f"{sum(trial.seconds for trial in trials):.0f}", f"{sum(trial.cost for trial in trials):.0f}"]
            rows.append([name, record.label, found, len(trials), len(blames), unattributed, *times])
    header = ["set", "binary", "defects found", "hunts", "failures", "unattributed", "CPU seconds of hunts", "in all"]
    print_table(header, rows)


def print_comparison(sets: Sets, tested: Record, baseline: Record) -> None:
    print("## The tested binary against the baseline\n")
    both = {"both": [defect for defects in sets.values() for defect in defects]} if len(sets) > 1 else {}
    rows = []
    for name, defects in {**sets, **both}.items():
        pairs = [(tested.count(defect.name), baseline.count(defect.name)) for defect in defects]
        pairs = [(a, b) for a, b in pairs if a.seconds and b.seconds]
        ratio = rate_ratio(pairs)
        rates = [estimate(*ratio), verdict(p_value(pairs), ratio[0] > 1)] if ratio else ["no hits", ""]
        wins, losses = sum(a.hits > b.hits == 0 for a, b in pairs), sum(b.hits > a.hits == 0 for a, b in pairs)
        rows.append([name, *rates, wins, losses, verdict(sign_test(wins, losses), wins > losses)])
    print_table(["set", "ratio of rates (95%)", "difference", "only tested", "only baseline", "difference"], rows)


def report(sets: Sets, records: Sequence[Record]) -> int:
    """Prints the tables, and returns the exit code."""
    for name, defects in sets.items():
        print_set(name, defects, records)
    print_totals(sets, records)
    if len(records) == 2:
        print_comparison(sets, *records)
    violations = [(r.label, t.case) for r in records for t in r.trials if t.blame and t.blame.control_fails]
    for label, case in violations:
        print(f"**The correct server has a violation** with the {label} binary: {case}")
    return 1 if violations else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", type=Path, nargs="?", help="a binary to compare with")
    parser.add_argument("--for", dest="budget", type=float, default=840, help="CPU seconds for each binary, in all")
    parser.add_argument("--hits", type=int, default=3, help="the number of hits after which a defect leaves its build")
    parser.add_argument("--only", default="", help="a regular expression that selects defects")
    parser.add_argument("--set", choices=["tuning", "held-out"], help="select the defects of one set")
    parser.add_argument("--store", type=Path, default=STORE, help="the directory for packages and results")
    args = parser.parse_args()
    if args.hits < 1 or not args.budget >= 0:
        parser.error("--hits must be positive, and --for must not be negative")
    programs = {"tested": binary()}
    if args.baseline:
        if not args.baseline.is_file():
            raise Error(f"{args.baseline} does not exist")
        if file_digest(args.baseline) == file_digest(binary()):
            raise Error(f"{args.baseline} is the same as the tested binary")
        programs["baseline"] = args.baseline.resolve()
    system = load(SYSTEMS / "raft")
    selected = select([(system, defect) for defect in system.defects if defect.witness], args.only, args.set)
    sets = {name: [defect for _, defect in members] for name, members in selected.items()}
    builds = Builds(system, args.store.resolve())
    return report(sets, measure(programs, builds, sets, args.hits, args.budget))


if __name__ == "__main__":
    run_script(main, "interrupted; repeat the command to resume it")
