#!/usr/bin/env -S python3 -B
"""Measures the deepest stage of a maze that `shaketable hunt` reaches within a number of runs.

.ci/bench/benchmark/maze/README.md describes the method.
"""

import argparse
import itertools
import json
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from common import Error, hunt_command, run, run_script
from manifest import SEED_DISTANCE, STORE, SYSTEMS

MAZE = SYSTEMS / "maze"
GATES = ["restart", "request", "durable", "entropy"]
SIGNALS = ["log", "sometimes", "code"]
SIGNATURE = "log/failing-stage"
POLL_SECONDS = 0.05


@dataclass(frozen=True)
class Depth:
    stage: int
    runs: int
    """The runs of the hunt that reached the stage."""


def deepest(runs_until: Callable[[int], int | None], target: int, lowest: int) -> Depth | None:
    """Tries the target, and then climbs from the lowest stage, so that at most two hunts use all their runs."""
    runs = runs_until(target)
    if runs is not None:
        return Depth(target, runs)
    reached = None
    for stage in range(lowest, target):
        runs = runs_until(stage)
        if runs is None:
            break
        reached = Depth(stage, runs)
    return reached


def scenario(gate: str, signal_kind: str, stage: int) -> str:
    return (MAZE / "scenario.toml").read_text().replace("restart log 8", f"{gate} {signal_kind} {stage}")


def read_summary(text: str) -> int | None:
    """Returns the number of runs if the hunt has reached the failing stage."""
    summary = json.loads(text)
    signatures = {found["signature"] for found in summary["found"]}
    if signatures - {SIGNATURE}:
        raise Error(f"the maze has other failures: {', '.join(sorted(signatures))}")
    return int(summary["runs"]) if signatures else None


def hunt(args: argparse.Namespace, directory: Path, gate: str, signal_kind: str, seed: int, stage: int) -> int | None:
    """Hunts until the first saved case, and returns the number of runs if there is one."""
    (directory / "scenario.toml").write_text(scenario(gate, signal_kind, stage))
    out = Path(tempfile.mkdtemp(dir=directory / "shaketable-out"))
    command = [*hunt_command("scenario.toml", out / "hunt", seed), "--runs", str(args.runs), *args.options]
    with (out / "summary.json").open("w") as stdout, (out / "stderr").open("w") as stderr:
        process = subprocess.Popen(command, cwd=directory, stdout=stdout, stderr=stderr)
    try:
        while process.poll() is None and not any(out.glob("hunt/*.toml")):
            time.sleep(POLL_SECONDS)
    finally:
        process.send_signal(signal.SIGINT)
        process.wait()
    if process.returncode not in (0, 1, -signal.SIGINT):
        raise Error(f"the hunt ended with code {process.returncode}: {(out / 'stderr').read_text().strip()}")
    return read_summary((out / "summary.json").read_text())


def print_table(args: argparse.Namespace, directory: Path) -> None:
    columns = " | ".join(f"from {seed}" for seed in args.seeds)
    print(f"| gate | signal | {columns} | reach stage {args.stage} |")
    print(f"|---|---|{'--:|' * len(args.seeds)}--:|")
    lowest = args.stage if args.target_only else 1
    for gate, signal_kind in itertools.product(args.gates, args.signals):
        hunts = [partial(hunt, args, directory, gate, signal_kind, seed) for seed in args.seeds]
        depths = [deepest(runs_until, args.stage, lowest) for runs_until in hunts]
        cells = [f"stage {depth.stage} in {depth.runs} runs" if depth else f"below {lowest}" for depth in depths]
        successes = sum(depth.stage == args.stage for depth in depths if depth)
        print(f"| {gate} | {signal_kind} | {' | '.join(cells)} | {successes} of {len(depths)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gates", nargs="+", choices=GATES, default=GATES)
    parser.add_argument("--signals", nargs="+", choices=SIGNALS, default=SIGNALS)
    seeds = [0, SEED_DISTANCE, 2 * SEED_DISTANCE]
    parser.add_argument("--from", dest="seeds", type=int, nargs="+", default=seeds, help="the first seeds")
    parser.add_argument("--runs", type=int, default=600, help="the limit of each hunt")
    parser.add_argument("--stage", type=int, choices=range(1, 9), default=6, help="the target stage")
    parser.add_argument("--target-only", action="store_true", help="do not measure lower stages after a miss")
    parser.add_argument("options", nargs="*", help="further options of `hunt`, after `--`")
    args = parser.parse_args()
    STORE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=STORE.resolve()) as temporary:
        directory = Path(temporary)
        (directory / "shaketable-out").mkdir()
        for program in ("server", "client"):
            run("cc", "-O1", "-static", "-o", directory / program, MAZE / f"{program}.c")
        print_table(args, directory)


if __name__ == "__main__":
    run_script(main)
