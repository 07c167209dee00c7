"""Measures the CPU time and the peak memory of a command, including the processes that it starts."""

import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any, Self

Command = Sequence[str | Path]
Output = IO[Any] | int | None

RSS_UNIT = 1 if sys.platform == "darwin" else 1024
POLL_SECONDS = 0.05
TURN_SECONDS = 0.25


class Process:
    """A child process whose CPU time can be read while it runs. Leaving its `with` block kills it.

    Only this class reaps the child. `subprocess` would discard its resource usage, and the usage of
    all children together would mix up commands that run in parallel.
    """

    def __init__(
        self,
        command: Command,
        *,
        cwd: Path | None = None,
        env: Mapping[str, str] | None = None,
        stdout: Output = None,
        stderr: Output = None,
        own_group: bool = False,
    ) -> None:
        """With `own_group`, the command does not get the terminal's signals, and its descendants are killed too."""
        group = 0 if own_group else None
        # A compiler must inherit Cargo's jobserver. Descriptors that Python opens are not inherited anyway.
        self._child = subprocess.Popen(
            command, cwd=cwd, env=env, stdout=stdout, stderr=stderr, process_group=group, close_fds=False
        )
        self._own_group = own_group
        self._seconds = 0.0
        self.peak_megabytes = 0.0
        """The largest resident set of one process. It is known once the command has ended."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.is_running():
            kill = os.killpg if self._own_group else os.kill
            kill(self._child.pid, signal.SIGKILL)
            self.wait()

    @property
    def code(self) -> int | None:
        """The exit code or the negated signal, once `is_running` or `wait` has seen the end."""
        return self._child.returncode

    def is_running(self) -> bool:
        self._reap(os.WNOHANG)
        return self.code is None

    def wait(self) -> int:
        self._reap(0)
        return self._child.returncode

    def ends_within(self, seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while self.is_running() and time.monotonic() < deadline:
            time.sleep(POLL_SECONDS)
        return self.code is not None

    def interrupt(self) -> None:
        if self.is_running():
            os.kill(self._child.pid, signal.SIGINT)

    def set_paused(self, is_paused: bool) -> None:
        """Stops or continues a command that has its own group."""
        if self.is_running():
            os.killpg(self._child.pid, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def cpu_seconds(self) -> float:
        """Returns the user and system time so far, which never decreases. Before the end, this needs Linux."""
        if self.is_running():
            self._seconds = max(self._seconds, _tree_seconds(self._child.pid))
        return self._seconds

    def _reap(self, options: int) -> None:
        if self.code is not None:
            return
        pid, status, usage = os.wait4(self._child.pid, options)
        if pid:
            self._child.returncode = os.waitstatus_to_exitcode(status)
            self._seconds = max(self._seconds, usage.ru_utime + usage.ru_stime)
            self.peak_megabytes = usage.ru_maxrss * RSS_UNIT / 1e6


def _tree_seconds(pid: int) -> float:
    """Returns the CPU time of a process and its descendants, including those that have been reaped."""
    seconds = 0.0
    # A process that has just ended counts towards its parent, which was read first. So nothing counts twice.
    with suppress(OSError):
        fields = Path(f"/proc/{pid}/stat").read_text(errors="replace").rsplit(")", 1)[1].split()
        reaped = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        # This is the clock of `clock_getcpuclockid`, which has a finer resolution than /proc.
        seconds = reaped + time.clock_gettime((~pid << 3) | 2)
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(OSError):
                seconds += sum(_tree_seconds(int(child)) for child in (thread / "children").read_text().split())
    return seconds


@dataclass(frozen=True)
class Measurement:
    code: int
    stdout: str
    stderr: str
    cpu_seconds: float
    peak_megabytes: float


def measure(command: Command, *, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> Measurement:
    """Runs a command to its end."""
    with (
        tempfile.TemporaryFile("w+", errors="replace") as stdout,
        tempfile.TemporaryFile("w+", errors="replace") as stderr,
        Process(command, cwd=cwd, env=env, stdout=stdout, stderr=stderr) as process,
    ):
        code = process.wait()
        stdout.seek(0)
        stderr.seek(0)
        return Measurement(code, stdout.read(), stderr.read(), process.cpu_seconds(), process.peak_megabytes)


def measure_in_turns(commands: Sequence[Command], *, cwd: Path | None = None) -> list[Measurement]:
    """Runs one command at a time, in short turns, so that a change of the host's speed affects all alike.

    Each measurement has both output streams in `stdout`.
    """
    with ExitStack() as stack:
        started = []
        for command in commands:
            output = stack.enter_context(tempfile.TemporaryFile("w+", errors="replace"))
            process = stack.enter_context(Process(command, cwd=cwd, stdout=output, stderr=output, own_group=True))
            process.set_paused(True)
            started.append((process, output))
        while running := [process for process, _ in started if process.is_running()]:
            for process in running:
                process.set_paused(False)
                process.ends_within(TURN_SECONDS)
                process.set_paused(True)
        results = []
        for process, output in started:
            output.seek(0)
            results.append(
                Measurement(process.wait(), output.read(), "", process.cpu_seconds(), process.peak_megabytes)
            )
        return results
