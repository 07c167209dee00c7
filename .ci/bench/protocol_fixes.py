#!/usr/bin/env -S python3 -B
"""Judges a shrunk case of each planted bug of Paxos, Raft and the ring, with other timeouts and without its bug.

A case with its bug must never count as fixed. One without it should.
"""

import argparse
import json
import os
import re
import shutil
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from common import ROOT, Error, binary, run, run_script
from timing import measure

WORK = ROOT / "target/protocol-fixes"
# The parameter that stands for a changed constant, and its new values in percent.
TIMEOUTS = {"paxos": "election-timeout", "raft": "election-timeout", "ring": "retry"}
PERCENTS = (80, 120, 150)
NANOS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "min": 60 * 10**9, "h": 3600 * 10**9}


def retimed(case: str, key: str, percent: int) -> str:
    def scale(span: re.Match[str]) -> str:
        return f'"{round(float(span[1]) * NANOS[span[2]] * percent / 100)}ns"'

    changed = re.sub(rf"(?m)^{key} = .*", lambda line: re.sub(r'"([\d.]+)(\w+)"', scale, line[0]), case, count=1)
    assert changed != case, f"the case has no `{key}`"
    return changed


def shrunk_case(scenario: Path, runs: int) -> Path:
    """Shrinks the first failure of a scenario, unless an earlier start has done that."""
    case = WORK / f"{scenario.stem}-{runs}.toml"
    if not case.exists():
        sweep = json.loads(run(binary(), "run", scenario, "--format=json", "--jobs=1", "--out", WORK / "out"))
        seed = sweep["scenarios"][0]["violations"][0]["seed"]
        measure([binary(), "shrink", scenario, f"--seed={seed}", f"--runs={runs}", "--jobs=1", "--to", case])
    return case


def judge(scenario: Path, runs: int) -> tuple[list[str], str, float]:
    """Returns the results with other timeouts, the result of the fix, and the CPU seconds of its verification."""
    directory, protocol = WORK / scenario.stem, scenario.stem.split("-")[0]
    shutil.rmtree(directory, ignore_errors=True)
    run(binary(), "regress", "add", shrunk_case(scenario, runs), "--name=case", "--dir", directory)
    case = (directory / "case.toml").read_text()

    def result(name: str, text: str) -> tuple[str, float]:
        (file := directory / f"{name}.toml").write_text(text)
        done = measure([binary(), "regress", "run", file, "--format=json", "--jobs=1"])
        if not done.stdout:
            raise Error(done.stderr)
        return json.loads(done.stdout)["cases"][0]["result"], done.cpu_seconds

    live = [result(str(percent), retimed(case, TIMEOUTS[protocol], percent))[0] for percent in PERCENTS]
    return live, *result("fixed", re.sub(r"(?m)^protocol = .*", f'protocol = "{protocol}"', case))


def parse_selection(parser: argparse.ArgumentParser) -> tuple[list[Path], int]:
    """Returns the scenarios that the command line selects, and the budget for shrinking each."""
    parser.add_argument("--only", default="", metavar="REGEX", help="selects scenarios by their names")
    parser.add_argument("--runs", type=int, default=1000, help="the budget for shrinking (default: 1000)")
    args = parser.parse_args()
    scenarios = [file for name in TIMEOUTS for file in sorted((ROOT / "scenarios/negative").glob(f"{name}-*.toml"))]
    scenarios = [file for file in scenarios if re.search(args.only, file.stem)]
    WORK.mkdir(parents=True, exist_ok=True)
    return scenarios, args.runs


def main() -> int:
    scenarios, runs = parse_selection(argparse.ArgumentParser(description=__doc__))
    with_bug, without_bug = Counter[str](), Counter[str]()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for scenario, job in [(scenario, pool.submit(judge, scenario, runs)) for scenario in scenarios]:
            try:
                live, fixed, seconds = job.result()
            except Error as error:
                print(f"{scenario.stem}: {error}", flush=True)
                with_bug["error"] += 1
                continue
            print(f"{scenario.stem:44} {' '.join(live):40} fix: {fixed} in {seconds:.1f} s", flush=True)
            with_bug.update(live)
            without_bug[fixed] += 1
    print(f"with the bug: {dict(with_bug)}\nwithout it: {dict(without_bug)}")
    return int(with_bug["fixed"] + with_bug["error"] > 0)


if __name__ == "__main__":
    run_script(main)
