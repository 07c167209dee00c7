"""Runs steps concurrently, in the order of their list and their dependencies."""

import contextlib
import os
import signal
import subprocess
import time
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from .step import Passes, Step

REPEATED_LINES = 20


class Status(Enum):
    PASSED = "passed"
    SKIPPED = "skipped: passed before with the same inputs"
    FAILED = "FAILED"
    INTERRUPTED = "interrupted"
    NOT_RUN = "not run"


@dataclass(frozen=True)
class Result:
    status: Status
    wall_seconds: float = 0
    cpu_seconds: float = 0
    omissions: tuple[str, ...] = ()

    @property
    def is_good(self) -> bool:
        return self.status in (Status.PASSED, Status.SKIPPED)


@dataclass(frozen=True)
class Job:
    step: Step
    process: subprocess.Popen[bytes]
    log: Path
    started: float


def run(steps: list[Step], passes: Passes, *, jobs: int, force: bool) -> dict[str, Result]:
    """Runs each step whose builds pass, until an interrupt. With `force`, none is skipped."""
    results = {step.name: Result(Status.NOT_RUN) for step in steps}
    waiting = list(steps)
    running: dict[int, Job] = {}
    try:
        while True:
            unfinished = {step.name for step in waiting} | {job.step.name for job in running.values()}
            step = next((step for step in waiting if unfinished.isdisjoint(step.needs + step.after)), None)
            if step and len(running) < jobs:
                waiting.remove(step)
                if not all(results[name].is_good for name in step.needs):
                    continue
                if not force and (omissions := passes.get(step)) is not None:
                    results[step.name] = Result(Status.SKIPPED, omissions=omissions)
                else:
                    job = start(step, passes)
                    running[job.process.pid] = job
            elif running:
                pid, status, usage = os.wait4(-1, 0)
                job = running.pop(pid)
                job.process.returncode = os.waitstatus_to_exitcode(status)
                results[job.step.name] = finish(job, usage.ru_utime + usage.ru_stime, passes)
            else:
                assert not waiting, "the steps wait for each other"
                return results
    except KeyboardInterrupt:
        return results
    finally:
        for job in running.values():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(job.process.pid, signal.SIGTERM)
            job.process.wait()
            results[job.step.name] = Result(Status.INTERRUPTED, time.monotonic() - job.started)


def log_of(name: str, checkout: Path) -> Path:
    return checkout / f"target/ci/{name}.log"


def start(step: Step, passes: Passes) -> Job:
    # A forced run that fails must not leave the earlier pass behind.
    passes.discard(step)
    log = log_of(step.name, passes.checkout)
    log.parent.mkdir(parents=True, exist_ok=True)
    step.omissions(passes.checkout).write_text("")
    print(f"==> {step.name}: started, with its output in {log}", flush=True)
    priority = [] if step.has_timeouts else ["nice"]
    with log.open("wb") as output:
        process = subprocess.Popen(
            [*priority, "bash", "-euo", "pipefail", "-c", step.script],
            cwd=passes.checkout,
            env=step.environment(passes.checkout),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        )
    return Job(step, process, log, time.monotonic())


def finish(job: Job, cpu_seconds: float, passes: Passes) -> Result:
    status = Status.PASSED if job.process.returncode == 0 else Status.FAILED
    omissions = tuple(sorted(set(job.step.omissions(passes.checkout).read_text().splitlines())))
    result = Result(status, time.monotonic() - job.started, cpu_seconds, omissions)
    print(f"==> {job.step.name}: {status.value}")
    print(job.log.read_text(errors="replace"), flush=True)
    if status is Status.PASSED:
        passes.add(job.step, omissions)
    return result


def failures(results: dict[str, Result], checkout: Path) -> str:
    """Repeats the end of each failed step's output, because a reader of a long log may see only its last lines."""
    lines = []
    for name in (name for name, result in results.items() if result.status is Status.FAILED):
        lines.append(f"==> {name}: FAILED, and its output ends with:")
        lines += log_of(name, checkout).read_text(errors="replace").splitlines()[-REPEATED_LINES:]
    return "".join(f"{line}\n" for line in lines)


def table(results: dict[str, Result], wall_seconds: float) -> str:
    """Steps overlap, so the total wall time is less than the sum of theirs."""
    lines = [f"{'step':14} {'wall s':>7} {'CPU s':>7}  result"]
    for name, result in results.items():
        lines.append(f"{name:14} {result.wall_seconds:7.0f} {result.cpu_seconds:7.0f}  {result.status.value}")
        lines += [f"{'':32}not tested: {omission}" for omission in result.omissions]
    cpu_seconds = sum(result.cpu_seconds for result in results.values())
    lines.append(f"{'total':14} {wall_seconds:7.0f} {cpu_seconds:7.0f}")
    return "\n".join(lines)
