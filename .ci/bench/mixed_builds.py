"""Builds the Raft server with any mixture of planted defects, and hunts and replays in these builds."""

import hashlib
import itertools
import os
import re
import shutil
import tempfile
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from common import USAGE_ERROR, VIOLATION, Error, hunt_command, run
from install import install, sources
from manifest import CORRECT, System
from mixtures import Mixture
from timing import Process, measure

SCENARIO = "scenario.toml"
POLL_SECONDS = 0.1
ENDS_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]


def digest(*inputs: object) -> str:
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]


@dataclass(frozen=True, order=True)
class Edit:
    """A substitution, by its place in the correct source."""

    path: Path
    start: int
    end: int
    text: bytes

    def overlaps(self, other: "Edit") -> bool:
        return self.path == other.path and self.start < other.end and other.start < self.end


class Builds:
    """Caches objects and servers by content, so a new mixture compiles only the files that no other build had."""

    def __init__(self, system: System, store: Path) -> None:
        self.system, self.store = system, store
        self.files = sources(system, CORRECT)
        self.digest = digest(self.files, system.build, system.versions[CORRECT])
        self.edits = {defect.name: list(self.locate(defect.name)) for defect in system.defects if defect.planted}

    def locate(self, name: str) -> Iterator[Edit]:
        for file, old, new in self.system.versions[name].edits:
            content = self.files.get(Path(file), b"")
            if content.count(old.encode()) != 1:
                raise Error(f"{self.system.name} {name}: an edit of {file} must match the correct source exactly once")
            start = content.index(old.encode())
            yield Edit(Path(file), start, start + len(old.encode()), new.encode())

    def overlapping(self) -> list[Mixture]:
        pairs = itertools.combinations(self.edits, 2)
        return [(a, b) for a, b in pairs if any(x.overlaps(y) for x in self.edits[a] for y in self.edits[b])]

    def sources(self, mixture: Mixture) -> dict[Path, bytes]:
        files = dict(self.files)
        for edit in sorted((edit for name in mixture for edit in self.edits[name]), reverse=True):
            files[edit.path] = files[edit.path][: edit.start] + edit.text + files[edit.path][edit.end :]
        return files

    def server(self, mixture: Mixture) -> Path:
        files, cache = self.sources(mixture), self.store / "rates/builds"
        server = cache / digest(self.digest, files)
        if server.exists():
            return server
        compiler, separator, _ = self.system.build.partition(" -o server *.c")
        if not separator:
            raise Error(f"the build of {self.system.name} must contain ` -o server *.c`")
        root = install(self.system.versions[CORRECT], self.store)
        headers = [content for path, content in files.items() if path.suffix == ".h"]
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as temporary:
            directory = Path(temporary)
            (directory / "root").symlink_to(root)
            for path, content in files.items():
                (directory / path).write_bytes(content)
            for path in (path for path in files if path.suffix == ".c"):
                compiled = directory / path.with_suffix(".o")
                cached = cache / f"{digest(self.digest, headers, path, files[path])}.o"
                if not cached.exists():
                    run("sh", "-ec", f"{compiler} -c {path}", cwd=directory)
                    compiled.replace(cached)
                compiled.symlink_to(cached)
            run("sh", "-ec", self.system.build.replace("*.c", "*.o"), cwd=directory)
            (directory / "server").replace(server)
        return server

    @contextmanager
    def harness(self, mixture: Mixture, scenario: bytes) -> Iterator[Path]:
        """Yields a temporary directory with only the server and a scenario."""
        server = self.server(mixture)
        with tempfile.TemporaryDirectory(dir=self.store / "rates") as temporary:
            directory = Path(temporary)
            shutil.copy(server, directory / "server")
            (directory / SCENARIO).write_bytes(scenario)
            yield directory


def saved_violation(out: Path) -> str | None:
    """Returns the text of the first case of a violation."""
    with suppress(FileNotFoundError):  # The hunt has replaced a case.
        for path in sorted(out.glob("*.toml"), key=os.path.getmtime):
            text = path.read_text()
            with suppress(tomllib.TOMLDecodeError, KeyError):  # It is being written.
                case = tomllib.loads(text)
                if "violation" in case["expect"]["verdict"] and "seed" in case["recorded"]:
                    return text
    return None


def hunt(binary: Path, builds: Builds, mixture: Mixture, seed: int, limit: float) -> tuple[float, float, str | None]:
    """Hunts until the first case, or for `limit` CPU seconds.

    Returns the hunt's CPU seconds, the part of them that `os.times` lacks because of the kill, and the case.
    """
    with builds.harness(mixture, builds.files[Path(SCENARIO)]) as directory, tempfile.TemporaryFile("w+") as output:
        out = directory / "shaketable-out"
        command = [*ENDS_WITH_PARENT, str(binary), *hunt_command(SCENARIO, out, seed)[1:], "--for", "1000h"]
        before = children_seconds()
        with Process(command, cwd=directory, stdout=output, stderr=output, own_group=True) as process:
            for poll in itertools.count():
                has_ended = process.ends_within(POLL_SECONDS)
                case = saved_violation(out)
                if case or (poll % 5 == 0 and process.cpu_seconds() >= limit):  # This visits every thread.
                    break
                if has_ended:
                    output.seek(0)
                    raise Error(f"the hunt of {binary} ended with code {process.code}: {output.read().strip()}")
            seconds = process.cpu_seconds()
        return seconds, max(0, seconds - (children_seconds() - before)), case


def children_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def fails(binary: Path, builds: Builds, case: str, mixture: Mixture, offset: int) -> bool:
    """Runs the faults of a case once. As a plain scenario, it is not tied to the server that produced it."""
    seed = tomllib.loads(case)["recorded"]["seed"] + offset
    scenario = re.sub(r"(?ms)^\[(expect|recorded)\]$.*?(?=^\[|\Z)", "", case)
    with builds.harness(mixture, scenario.encode()) as directory:
        command = [*ENDS_WITH_PARENT, str(binary), "replay", SCENARIO, "--seed", str(seed), "--quiet"]
        result = measure(command, cwd=directory)
    if result.code == USAGE_ERROR or result.code < 0:
        raise Error(f"a replay with {binary} ended with code {result.code}: {result.stderr.strip()}")
    return result.code == VIOLATION
