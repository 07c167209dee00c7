#!/usr/bin/env -S python3 -B
"""Hunts each correct protocol from a minimal scenario for a CPU budget, and prints a Markdown table.

Exits with 1 unless every hunt ends clean. The hunts' folders keep the cases of any failures.
"""

import argparse
import json
import os
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from common import ROOT, hunt_command, run_script
from detection import planted_bugs
from timing import Process

# Seconds that a hunt gets to finish its current run.
GRACE = 120


def hunt(protocol: str, args: argparse.Namespace) -> tuple[str, bool]:
    """Returns a row of the table, and whether the hunt ended clean. It stops at the first failure."""
    folder = args.out / protocol
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / "minimal.toml").write_text(f'protocol = "{protocol}"\n')
    command = [*hunt_command("minimal.toml", "found", args.first_seed), "--for", "100h"]
    seconds = 0.0
    with (
        (folder / "report.json").open("w") as output,
        Process(command, cwd=folder, stdout=output, stderr=subprocess.DEVNULL, own_group=True) as process,
    ):
        while process.is_running() and seconds < args.budget and not any(folder.glob("found/*.toml")):
            time.sleep(0.5)
            seconds = process.cpu_seconds()
        process.interrupt()
        if not process.ends_within(GRACE):
            return f"| `{protocol}` | {seconds:.0f} | | | a run did not end |", False
    report = json.loads((folder / "report.json").read_text())
    scenario = report["scenarios"][0]
    problems = [f"`{finding['signature']}`" for finding in report["found"]]
    problems += [key for key in ("inconclusive", "nondeterministic") if scenario[key]]
    problems += ["canary missed" for canary in report["canaries"] if not canary["bug"]]
    problems += ["ended early"] if seconds < args.budget and not problems else []
    excused = (scenario["assumption-exceeded"] or {"runs": 0})["runs"]
    result = ", ".join(problems) or "clean"
    return f"| `{protocol}` | {seconds:.0f} | {report['runs']:,} | {excused:,} | {result} |", not problems


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("protocols", nargs="*", help="the protocols to hunt (default: all)")
    parser.add_argument("--for", dest="budget", type=float, default=600, help="CPU seconds for each protocol")
    parser.add_argument("--from", dest="first_seed", type=int, default=0, help="the first seed of each hunt")
    parser.add_argument("--out", type=Path, default=ROOT / "target/detection", help="the parent of the hunts' folders")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    args = parser.parse_args()
    known = list(dict.fromkeys(bug.name.split("/")[0] for bug in planted_bugs()))
    for unknown in set(args.protocols) - set(known):
        parser.error(f"unknown protocol `{unknown}`")
    print("| protocol | CPU seconds | runs | beyond the fault model | result |\n|---|--:|--:|--:|---|", flush=True)
    status = 0
    with ThreadPoolExecutor(args.jobs) as pool:
        for row, is_clean in pool.map(lambda protocol: hunt(protocol, args), args.protocols or known):
            print(row, flush=True)
            status |= not is_clean
    return status


if __name__ == "__main__":
    run_script(main)
