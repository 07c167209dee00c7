"""A step of CI, and the record of the inputs with which steps have passed."""

import hashlib
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .checkout import git

# Commands that print the versions of the tools that every step depends on.
TOOLCHAIN = ("rustc -vV", "cargo -V", "cc --version", "ldd --version", "python3 -V", "uname -srm", "id -u")

# Prefixes of the environment variables that change builds or tests.
VARIABLES = ("CARGO_", "RUST", "SHAKETABLE_", "CC", "CFLAGS", "CHROMIUM", "IMAGE_STORE", "SEEDS")

# The release binary, at a path that the static link of the packages does not replace.
BINARY = "target/ci/bin/shaketable"

BUILD_SETTINGS = {
    # Incremental builds are slower the first time, and fill the cache.
    "CARGO_INCREMENTAL": "0",
    # Line tables take time, and a panic names its line without them.
    "CARGO_PROFILE_DEV_DEBUG": "none",
    # Each further unit compiles the inlined functions again.
    "CARGO_PROFILE_DEV_CODEGEN_UNITS": "2",
    # Huge pages in rustc's allocator save about 6 % in a virtual machine.
    "MALLOC_CONF": "thp:always,metadata_thp:always",
}


@dataclass(frozen=True)
class Step:
    name: str
    # A Bash script, which runs in the root of the checkout.
    script: str
    # The builds whose output it uses. They must pass first, and `--only` selects them too.
    needs: tuple[str, ...] = ()
    # The steps with which it shares files. It waits until they have ended, whatever their result.
    after: tuple[str, ...] = ()
    # Git pathspecs of the files that can change the result. Builds have none, and always run.
    inputs: tuple[str, ...] = ()
    # Commands that print the versions of further tools.
    tools: tuple[str, ...] = ()
    # Steps with timeouts must not be starved by those that only compute.
    has_timeouts: bool = False
    # Whether it builds and tests as a user does: without `BUILD_SETTINGS` and the release binary.
    as_user: bool = False
    # Whether it runs only with `--all`, or if it is named.
    is_nightly: bool = False

    def omissions(self, checkout: Path) -> Path:
        """Returns the file to which the step appends a line for each subject that it cannot test on this host."""
        return checkout / f"target/ci/{self.name}.not-tested"

    def environment(self, checkout: Path) -> dict[str, str]:
        # With `CI`, the tests of programs fail on a host that cannot run them.
        common = os.environ | {"CI": "true", "NOT_TESTED": str(self.omissions(checkout)), "SHAKETABLE_TEST_WERROR": "1"}
        common["SHAKETABLE_PAYLOADS"] = "1"  # The examples of the manual show them.
        if self.as_user:
            return common
        return common | BUILD_SETTINGS | {"SHAKETABLE_TESTED": str(checkout / BINARY)}


@dataclass(frozen=True)
class Passes:
    """A directory with one file for each combination of step and inputs that has passed, which lists its omissions."""

    directory: Path
    checkout: Path

    def get(self, step: Step) -> tuple[str, ...] | None:
        """Returns the omissions of an earlier pass, or `None` without one."""
        if step.inputs and (file := self._file(step)).exists():
            return tuple(file.read_text().splitlines())
        return None

    def add(self, step: Step, omissions: tuple[str, ...]) -> None:
        if step.inputs:
            self.directory.mkdir(parents=True, exist_ok=True)
            self._file(step).write_text("\n".join(omissions))

    def discard(self, step: Step) -> None:
        if step.inputs:
            self._file(step).unlink(missing_ok=True)

    def _file(self, step: Step) -> Path:
        """Asks for the versions each time, because a step may install its tools."""
        files = git(self.checkout, "ls-files", "--stage", "-z", "--", *step.inputs)
        if not files:
            raise SystemExit(f"the inputs of the step {step.name} match no file")
        query = "\n".join(TOOLCHAIN + step.tools)
        versions = subprocess.run(["bash", "-c", query], cwd=self.checkout, capture_output=True, check=False).stdout
        variables = sorted(item for item in os.environ.items() if item[0].startswith(VARIABLES))
        digest = hashlib.sha256(repr((step, files, versions, variables)).encode())
        return self.directory / f"{step.name}-{digest.hexdigest()}"
