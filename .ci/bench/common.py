"""The binary that the benchmarks measure, and how they start it and report errors."""

import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

ROOT = Path(__file__).resolve().parents[2]

# Exit codes of `shaketable`.
VIOLATION = 1
USAGE_ERROR = 2
INCONCLUSIVE = 4


class Error(Exception):
    """A problem that is reported without a stack trace."""


def binary() -> Path:
    """Returns SHAKETABLE_TESTED, or the release build. As in all of `.ci`, a relative path starts at the root."""
    path = ROOT / (os.environ.get("SHAKETABLE_TESTED") or "target/release/shaketable")
    if not path.is_file():
        raise Error(f"{path} does not exist; run `make binary`, or set SHAKETABLE_TESTED")
    return path


def hunt_command(scenario: str, out: str | Path, first_seed: int, strategy: str | None = None) -> list[str]:
    """Returns a hunt with one thread and a summary in JSON. The caller adds its limit."""
    command = [str(binary()), "hunt", scenario, "--out", str(out), "--from", str(first_seed)]
    command += ["--jobs", "1", "--quiet", "--format", "json"]
    return command + (["--strategy", strategy] if strategy else [])


def run(*command: str | Path, cwd: Path | None = None, env: dict[str, str] | None = None) -> str:
    """Returns the output of a command that must succeed."""
    try:
        result = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    except OSError as error:
        raise Error(f"cannot run {command[0]}: {error}") from error
    if result.returncode != 0:
        raise Error(f"`{' '.join(map(str, command))}` failed: {(result.stderr or result.stdout).strip()}")
    return result.stdout


def run_script(main: Callable[[], int | None], interrupted: str = "interrupted", error_code: int = 1) -> NoReturn:
    try:
        sys.exit(main())
    except (Error, OSError, re.error) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(error_code)
    except KeyboardInterrupt:
        sys.exit(interrupted)
