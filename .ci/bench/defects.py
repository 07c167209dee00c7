#!/usr/bin/env -S python3 -B
"""Measures how much CPU time `shaketable hunt` needs to find published and planted defects.

.ci/bench/benchmark/README.md describes the method. Repeating a command resumes it. The
exit code is 1 if a control fails, or if a hunt cannot run or is nondeterministic.
"""

import argparse
import re
import signal
import sys
from functools import partial
from pathlib import Path

from common import Error, run_script
from hunts import Finding, Hunt, Options, Result
from manifest import SEED_DISTANCE, STORE, Defect, Selection, System, catalog, select
from poisson import interval

Hunts = dict[tuple[str, str, str], Hunt]
"""The hunts from one first seed, by system, version and scenario."""


def attribute(system: System, version: str, scenario: str, finding: Finding) -> Defect | None:
    """Returns the one defect that a finding counts for. Those that this hunt measures come first."""
    candidates = [defect for defect in system.defects if defect.explains(finding.signature, finding.evidence())]
    candidates = [defect for defect in candidates if defect.control != version]
    return min(candidates, key=lambda defect: (defect.affected != version, defect.scenario != scenario), default=None)


def time_to_find(system: System, defect: Defect, result: Result, budget: float) -> float | None:
    own = (found for found in result.findings if attribute(system, defect.affected, defect.scenario, found) is defect)
    return min((found.seconds for found in own if found.seconds <= budget), default=None)


def control_fails(defect: Defect, result: Result) -> bool:
    return any(defect.explains(finding.signature, finding.evidence()) for finding in result.findings)


def doubt(defect: Defect, result: Result) -> str | None:
    """Returns why the absence of a finding says nothing about a defect."""
    if result.error or not result.runs:
        return "incomplete" if result.runs else "not run"
    if result.nondeterministic:
        return "nondeterministic"
    unread = any(found.evidence() is None and defect.violates(found.signature) for found in result.findings)
    if not result.passed or any(map(defect.violates, result.unchecked)) or (defect.evidence and unread):
        return "not checked"
    return None


def control_cell(defect: Defect, result: Result, budget: float) -> str:
    if control_fails(defect, result):
        return "**fails**"
    return doubt(defect, result) or f"passes for {min(result.seconds, budget):.0f} s"


def is_done(hunt: Hunt, selection: Selection, budget: float, controls: str, result: Result) -> bool:
    """A hunt ends before its budget only if it has found all its defects, and is no control."""
    if result.seconds >= budget:
        return True
    for system, defect in selection:
        if system is not hunt.system or defect.scenario != hunt.scenario:
            continue
        if defect.control == hunt.version and controls != "skip":
            return False
        if defect.affected == hunt.version and time_to_find(system, defect, result, budget) is None:
            return False
    return True


def hunt_keys(selection: Selection, controls: str) -> list[tuple[str, str, str]]:
    keys = []
    for system, defect in selection:
        if controls != "only":
            keys.append((system.name, defect.affected, defect.scenario))
        if controls != "skip" and defect.control:
            keys.append((system.name, defect.control, defect.scenario))
    return list(dict.fromkeys(keys))


def plan_hunts(selection: Selection, options: Options) -> Hunts:
    systems = {system.name: system for system, _ in selection}
    return {
        (name, version, scenario): Hunt(systems[name], version, scenario, options)
        for name, version, scenario in hunt_keys(selection, "also")
    }


def control_results(system: System, defect: Defect, seeds: dict[int, Hunts]) -> list[Result]:
    if not defect.control:
        return []
    return [hunts[system.name, defect.control, defect.scenario].result for hunts in seeds.values()]


def measure(system: System, defect: Defect, seeds: dict[int, Hunts], budget: float) -> tuple[list[str], int]:
    """Returns a cell for each first seed and one for the control, and the number of hunts that found the defect."""
    cells = []
    found = 0
    for hunts in seeds.values():
        result = hunts[system.name, defect.affected, defect.scenario].result
        seconds = time_to_find(system, defect, result, budget)
        if seconds is None:
            cells.append(doubt(defect, result) or f"missed in {min(result.seconds, budget):.0f} s")
        else:
            cells.append(f"{seconds:.0f} s")
            found += 1
    controls = control_results(system, defect, seeds)
    outcomes = dict.fromkeys(control_cell(defect, result, budget) for result in controls)
    cells.append(f"{defect.control}: {', '.join(outcomes)}" if controls else "none")
    if any(control_fails(defect, result) for result in controls):
        found = 0
    return cells, found


def seconds_searched(system: System, defect: Defect, seeds: dict[int, Hunts], budget: float) -> float:
    """Returns the CPU time of a defect's hunts, each until it has found the defect."""
    results = [hunts[system.name, defect.affected, defect.scenario].result for hunts in seeds.values()]
    return sum(time_to_find(system, defect, result, budget) or min(result.seconds, budget) for result in results)


def rate_cell(hits: int, seconds: float) -> str:
    """Returns the hits per CPU minute, with their 95% interval."""
    if not seconds:
        return ""
    rate, low, high = (60 * count / seconds for count in (hits, *interval(hits)))
    return f"{rate:.2f} ({low:.2f} to {high:.2f})"


def kind(defect: Defect) -> str:
    if not defect.planted:
        return "published"
    return "planted, with a witness" if defect.witness else "planted, without a witness"


def print_set(name: str, selection: Selection, seeds: dict[int, Hunts], budget: float) -> None:
    columns = " | ".join(f"from {seed}" for seed in seeds)
    print(f"\n## The {name} set\n\n| system | defect | symptom | {columns} | control |")
    print(f"|---|---|---|{'--:|' * len(seeds)}---|")
    totals: dict[str, list[int]] = {}
    seconds: dict[str, float] = {}
    for system, defect in selection:
        cells, found = measure(system, defect, seeds, budget)
        totals.setdefault(kind(defect), []).append(found)
        seconds[kind(defect)] = seconds.get(kind(defect), 0) + seconds_searched(system, defect, seeds, budget)
        if defect.planted:
            symptom = "not shown" if name == "held-out" else defect.symptom
            labels = [system.name, defect.name if defect.witness else f"{defect.name} (no witness)", symptom]
        else:
            labels = [f"{system.name} {defect.affected}", f"[{defect.name}]({defect.url})", defect.symptom]
        print(f"| {' | '.join(labels + cells)} |")
    print("\n| kind | defects | found from some seed | from every seed | successful hunts | hits per CPU minute |")
    print("|---|--:|--:|--:|--:|--:|")
    for label, counts in totals.items():
        some = len(counts) - counts.count(0)
        every = counts.count(len(seeds))
        successes = f"{sum(counts)} of {len(counts) * len(seeds)}"
        rate = rate_cell(sum(counts), seconds[label])
        print(f"| {label} | {len(counts)} | {some} | {every} | {successes} | {rate} |")


def print_hunts(seed: int, hunts: Hunts) -> None:
    print(f"\n## Hunts from seed {seed}")
    print("\n| hunt | CPU time | runs | passed | inconclusive | symptoms of |\n|---|--:|--:|--:|--:|---|")
    notes: dict[str, str] = {}
    for hunt in hunts.values():
        result, names = hunt.result, set()
        for finding in result.findings:
            if defect := attribute(hunt.system, hunt.version, hunt.scenario, finding):
                names.add(defect.name)
            else:
                details = f"after {finding.seconds:.0f} s, {finding.case or 'no saved case'}"
                notes.setdefault(f"unattributed in {hunt.name}: `{finding.signature}`", details)
        if result.error:
            notes[f"error in {hunt.name}:"] = result.error
        if result.nondeterministic:
            notes[f"nondeterministic runs in {hunt.name}:"] = str(result.nondeterministic)
        counts = f"{result.runs} | {result.passed} | {result.inconclusive}"
        print(f"| {hunt.name} | {result.seconds:.0f} s | {counts} | {', '.join(sorted(names))} |")
    print("".join(f"\n- {subject} {details}" for subject, details in notes.items()))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--store", type=Path, default=STORE, help="the directory for packages and results")
    parser.add_argument("--for", dest="budget", type=float, default=1800, help="CPU seconds for each hunt")
    seeds = [0, SEED_DISTANCE, 2 * SEED_DISTANCE]
    parser.add_argument("--from", dest="seeds", type=int, nargs="+", default=seeds, help="the first seeds")
    parser.add_argument("--set", choices=["tuning", "held-out"], help="select the defects of one set")
    parser.add_argument("--controls", choices=["also", "only", "skip"], default="also", help="whether to run controls")
    parser.add_argument("--strategy", help="use this strategy instead of the default")
    parser.add_argument("--only", default="", help="a regular expression that selects defects, such as 'etcd #2877'")
    parser.add_argument("--hunts", default="", help="run only the hunts that match, such as 'etcd 3.4.23 single'")
    parser.add_argument("--report", action="store_true", help="print the stored results, and run nothing")
    args = parser.parse_args()
    if not args.budget > 0:
        raise Error("--for must be positive")
    return args


def main() -> int:
    args = parse_arguments()
    sets = select(catalog(), args.only, args.set)
    selection = [entry for members in sets.values() for entry in members]
    seeds = {seed: plan_hunts(selection, Options(args.store.resolve(), args.strategy, seed)) for seed in args.seeds}
    chosen = [hunts[key] for hunts in seeds.values() for key in hunt_keys(selection, args.controls)]
    chosen = [hunt for hunt in chosen if re.search(args.hunts, hunt.name)]
    if not chosen:
        raise Error("no hunt is selected")
    if not args.report:
        for hunt in chosen:
            print(f"hunting in {hunt.directory}", file=sys.stderr, flush=True)
            hunt.run(partial(is_done, hunt, selection, args.budget, args.controls))
    for name, members in sets.items():
        print_set(name, members, seeds, args.budget)
    for seed, hunts in seeds.items():
        print_hunts(seed, hunts)
    if any(hunt.result.error or hunt.result.nondeterministic for hunt in chosen):
        return 1
    return any(
        control_fails(defect, result)
        for system, defect in selection
        for result in control_results(system, defect, seeds)
    )


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    run_script(main, "interrupted; repeat the command to resume")
