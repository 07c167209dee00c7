#!/usr/bin/env -S python3 -B
"""Counts the shrunk cases of the planted bugs of Paxos, Raft and the ring whose explanation numbers a faulty step.

A step is faulty if the failure disappears when the bug is off in that step alone. If no step is found for which that
holds, any step counts in which the bug changes the run. A case is omitted if no step that was tried does even that.

Each bug is measured with all checks, and without the invariants of its protocol, as a user's protocol would be.
"""

import argparse
import json
from collections import Counter
from pathlib import Path
from typing import Any

from common import binary, run_script
from protocol_fixes import WORK, parse_selection
from timing import measure

# The settings of each mode. An expected violation would disable the rules of consensus.
MODES = {
    "with invariants": ["--set=expect.verdict=pass"],
    "without invariants": ["--set=expect.verdict=pass", "--set=check.invariants=none", "--set=check.consensus=true"],
}
MAX_SEARCHED = 400  # The latest unnumbered events that are tried, one run each.
MAX_EVENTS = 6000  # Those runs would take minutes for a longer case.


def shrunk_case(scenario: Path, mode: str, runs: int) -> Path | None:
    """Shrinks the first failure of a scenario, if it has one, unless an earlier start has done that."""
    case = WORK / f"{scenario.stem}-{mode.split()[0]}-{runs}.toml"
    options: list[str | Path] = [scenario, *MODES[mode], "--jobs=1"]
    if not case.exists():
        search = measure([binary(), "run", *options, "--fail-fast", "--format=json", "--out", WORK / "out"])
        sweep = json.loads(search.stdout)
        for violation in sweep["scenarios"][0]["violations"][:1]:
            measure([binary(), "shrink", *options, f"--seed={violation['seed']}", f"--runs={runs}", "--to", case])
    return case if case.exists() else None


def replay(case: Path, option: str) -> Any:
    return json.loads(measure([binary(), "replay", case, option]).stdout)


def signature(result: Any) -> tuple[str, str] | None:
    violation = result["verdict"].get("violation") if isinstance(result["verdict"], dict) else None
    return (violation["check"], violation["property"]) if violation else None


def judge(case: Path) -> str:
    original = replay(case, "--format=json")
    if original["events"] > MAX_EVENTS:
        return "too long"
    steps = [row["event"] for row in original["explanation"] or [] if row["step"]]
    others = [event for event in range(max(steps, default=0), 0, -1) if event not in steps][:MAX_SEARCHED]
    first_change = None
    for event in [*reversed(steps), *others]:
        result, outcome = replay(case, f"--without-bug-in={event}"), "numbered" if event in steps else "missed"
        if signature(result) != signature(original):
            return outcome
        if result["digest"] != original["digest"]:
            first_change = first_change or f"{outcome}, of several"
    return first_change or "omitted"


def main() -> int:
    scenarios, runs = parse_selection(argparse.ArgumentParser(description=__doc__))
    for mode in MODES:
        results = Counter[str]()
        for scenario in scenarios:
            case = shrunk_case(scenario, mode, runs)
            result = judge(case) if case else "no failure"
            print(f"{scenario.stem:44} {result}", flush=True)
            results[result] += 1
        numbered, missed = (results[word] + results[f"{word}, of several"] for word in ("numbered", "missed"))
        print(f"{mode}: a faulty step is numbered in {numbered} of {numbered + missed}: {dict(results)}")
    return 0


if __name__ == "__main__":
    run_script(main)
