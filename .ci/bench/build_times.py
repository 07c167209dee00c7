#!/usr/bin/env -S python3 -B
"""Measures the CPU time of four first builds, for HEAD and for another commit, and prints the ratios.

Both sides run at the same time with one job each, so that the machine's load affects them alike.
"""

import argparse
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from common import ROOT, Error, run, run_script
from timing import Process

WORK = ROOT / "target/build-times"
BUILD = ["cargo", "build", "--release", "--locked", "-p", "shaketable"]


def timed(command: list[str], cwd: Path, log: Path, **variables: str) -> float:
    """Runs Cargo with one job, and returns its CPU seconds."""
    env = {**os.environ, "CARGO_BUILD_JOBS": "1", "RUST_TEST_THREADS": "1", **variables}
    for shared in ("CARGO_TARGET_DIR", "SHAKETABLE_TESTED"):  # Each side uses only what it has built.
        env.pop(shared, None)
    with log.open("a") as output, Process(command, cwd=cwd, env=env, stdout=output, stderr=output) as process:
        if process.wait() != 0:
            raise Error(f"`{' '.join(command)}` failed: see {log}")
        return process.cpu_seconds()


def release(checkout: Path, log: Path) -> float:
    """The release build of the workspace's own crates, without their dependencies."""
    times = log.with_suffix(".times")
    wrapper = Path(__file__).resolve().with_name("timed_rustc.py")
    timed(BUILD, checkout, log, RUSTC_WORKSPACE_WRAPPER=str(wrapper), RUSTC_TIMES=str(times))
    return sum(map(float, times.read_text().split()))


def first(checkout: Path, log: Path) -> float:
    """The first command of the README."""
    command = next(line for line in (checkout / "README.md").read_text().splitlines() if line.startswith("cargo run"))
    return timed(command.split(), checkout, log)


def new(checkout: Path, log: Path) -> float:
    """The first tests of the crate that `shaketable new` creates."""
    built, crate = checkout / "target/release/shaketable", checkout.with_suffix(".crate") / "first"
    if not built.exists():
        timed(BUILD, checkout, log)
    run(built, "new", crate, cwd=checkout)
    return timed(["cargo", "test"], crate, log)


def test(checkout: Path, log: Path) -> float:
    """The tests, with the part of their build that earlier steps have left."""
    return timed(["cargo", "test", "--workspace", "--locked"], checkout, log)


STEPS = {step.__name__: step for step in (first, test, release, new)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the commit to compare HEAD with")
    parser.add_argument("steps", nargs="*", metavar="step", default=[], help=f"{', '.join(STEPS)} (default: all)")
    args = parser.parse_args()
    for unknown in set(args.steps) - set(STEPS):
        parser.error(f"unknown step `{unknown}`")
    commits = {
        WORK / side: run("git", "rev-parse", "--verify", f"{name}^{{commit}}", cwd=ROOT).strip()
        for side, name in [("base", args.commit), ("head", "HEAD")]
    }
    shutil.rmtree(WORK, ignore_errors=True)
    for checkout, commit in commits.items():
        run("git", "clone", "--quiet", "--no-checkout", ROOT, checkout)
        run("git", "checkout", "--quiet", "--detach", commit, cwd=checkout)
    print(f"{'':8} {args.commit:>10} {'HEAD':>10} {'ratio':>6}", flush=True)
    for step in dict.fromkeys(args.steps or STEPS):
        logs = [checkout.with_suffix(f".{step}.log") for checkout in commits]
        with ThreadPoolExecutor(len(commits)) as pool:
            base, head = pool.map(STEPS[step], commits, logs)
        print(f"{step:8} {base:8.0f} s {head:8.0f} s {head / base:6.2f}", flush=True)


if __name__ == "__main__":
    run_script(main)
