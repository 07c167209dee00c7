#!/usr/bin/env -S python3 -B
"""Runs each test of a tier in its own process, and lists the slow ones."""

import argparse
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from common import ROOT, run, run_script
from timing import POLL_SECONDS, Process


@dataclass(frozen=True)
class Test:
    package: Path
    target: str
    executable: str
    name: str

    def __str__(self) -> str:
        return f"{self.package.relative_to(ROOT)} {self.target} {self.name}"


def list_tests(build: list[str]) -> list[Test]:
    tests = []
    for line in run("cargo", "test", "--workspace", *build, "--no-run", "--message-format=json", cwd=ROOT).splitlines():
        built = json.loads(line)
        if built.get("executable") and built["profile"]["test"]:
            package, executable = Path(built["manifest_path"]).parent, built["executable"]
            names = re.findall(r"(?m)^(.*): test$", run(executable, "--list", cwd=package))
            tests += [Test(package, built["target"]["name"], executable, name) for name in names]
    return tests


def measure(test: Test, limit: float) -> tuple[float, str]:
    """Returns the CPU seconds of a test, and a remark unless it has passed."""
    # Without this variable, each snapshot test would run `cargo metadata`.
    env = os.environ | {"INSTA_WORKSPACE_ROOT": str(ROOT)}
    command, quiet = [test.executable, "--exact", test.name], subprocess.DEVNULL
    with Process(command, cwd=test.package, env=env, stdout=quiet, stderr=quiet, own_group=True) as process:
        while not process.ends_within(POLL_SECONDS):
            if process.cpu_seconds() > limit:
                return process.cpu_seconds(), " (stopped)"
        return process.cpu_seconds(), "" if process.code == 0 else " (failed)"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="selects tests by package, target and name")
    parser.add_argument("--over", type=float, default=2, metavar="SECONDS", help="lists slower tests (default: 2)")
    parser.add_argument("--limit", type=float, default=30, metavar="SECONDS", help="stops a test (default: 30)")
    parser.add_argument("--second-tier", action="store_true", help="measures the second tier instead of the first")
    args = parser.parse_args()
    build = ["--release", "--test", "acceptance*"] if args.second_tier else []
    tests = [test for test in list_tests(build) if re.search(args.only, str(test))]
    total = 0.0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for test, (seconds, remark) in zip(tests, pool.map(lambda one: measure(one, args.limit), tests), strict=True):
            total += seconds
            if seconds > args.over or remark:
                print(f"{seconds:6.2f} {test}{remark}", flush=True)
    print(f"{total:6.0f} CPU seconds for {len(tests)} tests")


if __name__ == "__main__":
    run_script(main)
