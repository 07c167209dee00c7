"""Runs the checks on a copy of the working tree, and ends with the time and result of each step."""

import argparse
import fcntl
import os
import signal
import sys
import time
from pathlib import Path

from . import checkout, runner
from .step import Passes, Step
from .steps import STEPS

ROOT = Path(__file__).resolve().parents[2]


def with_dependencies(names: list[str]) -> list[Step]:
    wanted = set(names)
    for step in reversed(STEPS):
        if step.name in wanted:
            wanted.update(step.needs)
    return [step for step in STEPS if step.name in wanted]


def main() -> int:
    names = [step.name for step in STEPS]
    default_cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "shaketable-ci")
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__)
    parser.add_argument("--force", action="store_true", help="also run steps that have passed with the same inputs")
    parser.add_argument("--all", action="store_true", help="also run the nightly steps")
    parser.add_argument("--only", nargs="+", choices=names, metavar="STEP", help=f"some of: {', '.join(names)}")
    parser.add_argument("--cache", type=Path, default=default_cache, metavar="DIR", help="default: %(default)s")
    args = parser.parse_args()

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    cache = args.cache.resolve()
    copy = cache / "tested-tree"
    # In a Git hook, these would direct the commands for the copy at the user's repository.
    for name in checkout.git(ROOT, "rev-parse", "--local-env-vars").decode().split():
        os.environ.pop(name, None)
    for name in ("CARGO_TARGET_DIR", "SHAKETABLE_TESTED", "SHAKETABLE_TEST_SCALE"):
        os.environ.pop(name, None)
    os.environ["SHAKETABLE_ENGINE"] = "none"

    cache.mkdir(parents=True, exist_ok=True)
    with (cache / "lock").open("a") as lock:
        print(f"==> using {cache}, after any other run that uses it", flush=True)
        fcntl.flock(lock, fcntl.LOCK_EX)
        started = time.monotonic()
        checkout.update(ROOT, copy)
        # One more than the processors, because steps also wait for downloads and servers.
        jobs = len(os.sched_getaffinity(0)) + 1
        steps = with_dependencies(args.only or [step.name for step in STEPS if args.all or not step.is_nightly])
        results = runner.run(steps, Passes(cache / "passed", copy), jobs=jobs, force=args.force)
        print(runner.failures(results, copy), end="")
    print(runner.table(results, time.monotonic() - started))
    if others := [name for name in names if name not in results]:
        print(f"not run, but part of `make ci`: {', '.join(others)}")
    if failed := [name for name, result in results.items() if result.status is runner.Status.FAILED]:
        print(f"repeat the command to resume, or run only the failed steps: .ci/run --only {' '.join(failed)}")
    return 0 if all(result.is_good for result in results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
