#!/usr/bin/env -S python3 -B
"""Measures how much CPU time `shaketable hunt` needs to find each defect from a minimal scenario.

The defects are the planted bugs. Each hunt is a separate process with one thread. A failure counts
only if its saved case passes without the defect.
"""

import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path

from common import ROOT, VIOLATION, binary, hunt_command, run, run_script
from timing import Process

SPEEDUP = 10


@dataclass(frozen=True)
class Defect:
    name: str
    protocol: str
    """The value of `protocol` in the scenario."""


@dataclass(frozen=True)
class Result:
    name: str
    seconds: float | None
    """CPU time until the first failure was saved, or None if there was none."""
    signature: str
    false_alarms: list[str]


def planted_bugs() -> list[Defect]:
    schema = json.loads(run(binary(), "schema"))
    return [Defect(name, name) for name in schema["properties"]["protocol"]["enum"] if "/" in name]


def scenario(defect: Defect, args: argparse.Namespace) -> str:
    text = f'protocol = "{defect.protocol}"\n'
    protocol = defect.protocol.split("/")[0]
    if args.complete:
        # Releases that require `nodes` and `duration` get them from the protocol's swarm scenario.
        swarm = (ROOT / "scenarios" / protocol / "swarm.toml").read_text()
        text += "".join(f"{line}\n" for line in re.findall(r"^(?:nodes|duration) .*", swarm, re.MULTILINE))
        text += "[heal]\n" + "".join(f"{line}\n" for line in re.findall(r"^(?:at|within) .*", swarm, re.MULTILINE))
        text += "[clients]\n" + "".join(
            f"{line}\n" for line in re.findall(r"^(?:workload|cas) .*", swarm, re.MULTILINE)
        )
        if protocol in ("dynamo", "queue", "zab"):
            text += "[check]\nlinearizable = false\n"
    if args.without:
        text += f"[swarm]\nwithout = {json.dumps(args.without.split(','))}\n"
    return text


def fails_without_defect(case: str, folder: Path) -> bool:
    text = re.sub(r'^(protocol = "[^/"]+)/[^"]*"', r'\1"', case.split("\n[expect]")[0], flags=re.MULTILINE)
    (folder / "control.toml").write_text(text)
    command = [str(binary()), "run", "control.toml", "--quiet", "--jobs", "1", "--out", "control"]
    return subprocess.run(command, cwd=folder, capture_output=True, check=False).returncode == VIOLATION


def hunt(defect: Defect, budget: float, args: argparse.Namespace) -> Result:
    false_alarms: list[str] = []
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "minimal.toml").write_text(scenario(defect, args))
        command = [*hunt_command("minimal.toml", "found", args.first_seed, args.strategy), "--for", "10h"]
        seen: set[Path] = set()
        seconds = 0.0
        with Process(command, cwd=folder, stdout=subprocess.DEVNULL, own_group=True) as process:
            while process.is_running() and (seconds := process.cpu_seconds()) < budget:
                for path in sorted(set(folder.glob("found/*.toml")) - seen):
                    try:
                        case = path.read_text()
                    except FileNotFoundError:  # The hunt has replaced it with a shorter one.
                        continue
                    seen.add(path)
                    signature = re.findall(r'^signature = "(.*)"', case, re.MULTILINE)[0]
                    if not fails_without_defect(case, folder):
                        return Result(defect.name, seconds, signature, false_alarms)
                    false_alarms.append(signature)
                time.sleep(min(0.1, 0.004 + seconds / 20))
            if process.code == VIOLATION:  # Runaway code ends a hunt.
                return Result(defect.name, seconds, "runaway", false_alarms)
            if process.code is not None:
                return Result(defect.name, None, f"ended with exit code {process.code}", false_alarms)
    return Result(defect.name, None, "", false_alarms)


def summarize(results: list[Result], budget: float) -> None:
    limits = sorted({limit for limit in (1.0, 10.0, 60.0, budget) if limit <= budget})
    print("\n| protocol | defects | " + " | ".join(f"within {limit:g} s" for limit in limits) + " | median |")
    print("|---|--:|" + "--:|" * (len(limits) + 1))
    groups: dict[str, list[Result]] = {}
    for result in results:
        groups.setdefault(f"`{result.name.split('/')[0]}`", []).append(result)
    for name, group in [*groups.items(), ("all", results)]:
        times = [float("inf") if result.seconds is None else result.seconds for result in group]
        counts = [sum(seconds <= limit for seconds in times) for limit in limits]
        cells = [f"{count} ({100 * count / len(group):.1f} %)" if name == "all" else str(count) for count in counts]
        median = statistics.median(times)
        cells.append(f"{median:.2f} s" if median <= budget else f"> {budget:g} s")
        print(f"| {name} | {len(group)} | " + " | ".join(cells) + " |")
    print("\nnot found:", ", ".join(result.name for result in results if result.seconds is None) or "none")
    for result in results:
        for signature in sorted(set(result.false_alarms)):
            print(f"fails without the defect too: {signature}, in the hunt for {result.name}")


def compare(defects: list[Defect], args: argparse.Namespace) -> None:
    """Tests whether this binary's median is ten times that of earlier results, on their hardest quarter.

    The comparison ends as soon as more than half of the quarter is known to take that long.
    """
    earlier = {row["name"]: row["seconds"] or float("inf") for row in json.loads(args.compare.read_text())}
    ranked = sorted((defect for defect in defects if defect.name in earlier), key=lambda defect: -earlier[defect.name])
    hardest = ranked[: len(ranked) // 4]
    median = statistics.median(earlier[defect.name] for defect in hardest)
    if median == float("inf"):
        sys.exit("error: the earlier hunts missed half of their hardest quarter")
    slower = 0
    with ThreadPoolExecutor(args.jobs) as pool:
        for result in pool.map(lambda defect: hunt(defect, SPEEDUP * median, args), hardest):
            report(result)
            slower += result.seconds is None and not result.signature
            if 2 * slower > len(hardest):
                pool.shutdown(cancel_futures=True)
                break
    print(f"at least {slower} of {len(hardest)} defects take over {SPEEDUP} times the earlier median of {median:.2f} s")


def report(result: Result) -> None:
    took = "not found" if result.seconds is None else f"{result.seconds:7.2f} s"
    print(f"{took}  {result.name}  {result.signature}", file=sys.stderr, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--for", dest="budget", type=float, default=60, help="CPU seconds for each defect")
    parser.add_argument("--from", dest="first_seed", type=int, default=0, help="the first seed of each hunt")
    parser.add_argument("--only", default="", help="a regular expression that selects defects by name")
    parser.add_argument("--strategy", help="use this strategy instead of the default")
    parser.add_argument("--without", help="mechanisms to disable, separated by commas")
    parser.add_argument("--complete", action="store_true", help="add the keys that older releases require")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--json", type=Path, help="also write the results to this file")
    parser.add_argument("--compare", type=Path, help="compare with the hardest quarter of these --json results")
    args = parser.parse_args()
    defects = [defect for defect in planted_bugs() if re.search(args.only, defect.name)]
    if not defects:
        sys.exit("error: no defect is selected")
    if args.compare:
        compare(defects, args)
        return
    results = []
    with ThreadPoolExecutor(args.jobs) as pool:
        for result in pool.map(lambda defect: hunt(defect, args.budget, args), defects):
            report(result)
            results.append(result)
    if args.json:
        args.json.write_text(json.dumps([asdict(result) for result in results], indent=1) + "\n")
    summarize(results, args.budget)


if __name__ == "__main__":
    run_script(main)
