"""Runs one hunt under a CPU budget, and keeps its results so that it can be resumed."""

import fcntl
import hashlib
import json
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, field
from functools import cache
from pathlib import Path

from common import VIOLATION, Error, binary, hunt_command, run
from install import prepare, sources
from manifest import System
from timing import Process

POLL_SECONDS = 0.25
POLL_SHARE = 0.002
"""The share of a core that polling may use. It visits every thread of the programs."""


@dataclass(frozen=True)
class Options:
    store: Path
    strategy: str | None
    first_seed: int


@dataclass
class Finding:
    signature: str
    seconds: float
    case: str
    """The path of its case, or empty if the hunt could not save one."""

    def evidence(self) -> str | None:
        """Returns the case, its report and its logs, if they have been gathered."""
        if self.case and (path := Path(self.case).with_suffix(".txt")).exists():
            return path.read_text()
        return None


@dataclass
class Result:
    seconds: float = 0
    findings: list[Finding] = field(default_factory=list)
    runs: int = 0
    passed: int = 0
    inconclusive: int = 0
    nondeterministic: int = 0
    unchecked: list[str] = field(default_factory=list)
    """The properties that no run evaluated."""
    error: str = ""


def write_atomically(path: Path, text: str) -> None:
    path.with_suffix(".partial").write_text(text)
    path.with_suffix(".partial").replace(path)


@cache
def file_digest(path: Path) -> bytes:
    return hashlib.sha256(path.read_bytes()).digest()


def evidence_of(case: Path, directory: Path) -> str:
    """Replays a case of the harness in `directory`, and returns its text, its report and its logs."""
    replay = subprocess.run([binary(), "replay", case], cwd=directory, capture_output=True, text=True)
    if replay.returncode != VIOLATION:
        raise Error(f"{case} does not replay: {replay.stderr.strip()}")
    with tempfile.TemporaryDirectory(dir=case.parent) as temporary:
        export = Path(temporary) / "export"
        run(binary(), "inspect", case, "--export", export, cwd=directory)
        logs = [path.read_text(errors="replace") for path in sorted(export.glob("*.log"))]
    return "\n".join([case.read_text(), replay.stdout, *logs])


class Hunt:
    def __init__(self, system: System, version: str, scenario: str, options: Options) -> None:
        self.system, self.version, self.scenario, self.options = system, version, scenario, options
        self.name = f"{system.name} {version} {Path(scenario).stem}"
        inputs = sources(system, version), system.versions[version], system.build, options.strategy, options.first_seed
        digest = hashlib.sha256(file_digest(binary()) + repr(inputs).encode()).hexdigest()[:10]
        self.directory = options.store / "hunts" / f"{self.name.replace(' ', '-')}-{digest}"
        # Programs cannot see a directory with this name, so results do not affect later runs.
        self.out = self.directory / "shaketable-out"
        self.result = Result()
        if (self.out / "result.json").exists():
            saved = json.loads((self.out / "result.json").read_text())
            self.result = Result(**{**saved, "findings": [Finding(**finding) for finding in saved["findings"]]})

    def save(self) -> None:
        write_atomically(self.out / "result.json", json.dumps(asdict(self.result), indent=1))

    def run(self, is_done: Callable[[Result], bool]) -> None:
        """Hunts until `is_done`. A failure to do so becomes the error of the result."""
        try:
            if not self.directory.exists():
                prepare(self.system, self.version, self.options.store, self.directory)
            (self.out / "cases").mkdir(parents=True, exist_ok=True)
            with (self.out / "lock").open("w") as lock:
                try:
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                except BlockingIOError as error:
                    raise Error(f"another process is using {self.directory}") from error
                if self.result.error or not is_done(self.result):
                    self.search(is_done)
                self.gather_evidence()
        except (Error, OSError) as error:
            self.result.error = str(error)

    def search(self, is_done: Callable[[Result], bool]) -> None:
        command = ["setpriv", "--pdeathsig", "INT"]  # The hunt must not outlive a killed driver.
        command += hunt_command(self.scenario, "shaketable-out/hunt", self.options.first_seed, self.options.strategy)
        command += ["--for", "1000h"]
        result, before = self.result, self.result.seconds
        result.error = "the hunt was killed"  # Until its summary has been read.
        with (self.out / "summary.json").open("w") as stdout, (self.out / "stderr").open("w") as stderr:
            process = Process(command, cwd=self.directory, stdout=stdout, stderr=stderr, own_group=True)

        # Replays must not delay the polling. `run` repeats a failed one, and reports its error.
        replays = ThreadPoolExecutor(1)
        pause = POLL_SECONDS

        def observe() -> None:
            nonlocal pause
            time.sleep(pause)
            began = time.thread_time()
            result.seconds = before + process.cpu_seconds()
            known = len(result.findings)
            self.collect()
            if len(result.findings) > known:
                replays.submit(self.gather_evidence)
            self.save()
            pause = max(POLL_SECONDS, (time.thread_time() - began) / POLL_SHARE)

        try:
            observe()
            while process.is_running() and not is_done(result):
                observe()
        finally:
            process.interrupt()  # It finishes its run, and saves its state.
            while process.is_running():
                observe()
            self.collect()
            self.summarize(process.wait())
            self.save()
            replays.shutdown(cancel_futures=True)

    def collect(self) -> None:
        """Copies new cases, because the hunt keeps only the shortest one for each signature."""
        known = {Path(finding.case).name for finding in self.result.findings}
        for path in sorted(path for path in self.out.glob("hunt/*.toml") if path.name not in known):
            try:
                text = path.read_text()
                signature = tomllib.loads(text)["recorded"]["signature"]
            except (FileNotFoundError, tomllib.TOMLDecodeError, KeyError):  # It is being written or replaced.
                continue
            case = self.out / "cases" / path.name
            case.write_text(text)
            is_new = all(finding.signature != signature for finding in self.result.findings)
            is_planted = bool(self.system.versions[self.version].edits)  # A signature would hint at a held-out defect.
            if is_new and not is_planted:
                print(f"{self.result.seconds:7.0f} s  {self.name}: {signature}", file=sys.stderr, flush=True)
            self.result.findings.append(Finding(signature, self.result.seconds, str(case)))

    def summarize(self, code: int) -> None:
        result = self.result
        try:
            summary = json.loads((self.out / "summary.json").read_text())
            [scenario] = summary["scenarios"]
        except (ValueError, KeyError):
            result.error = f"the hunt ended with code {code}: {(self.out / 'stderr').read_text().strip()}"
            return
        result.inconclusive, result.nondeterministic, excused = (
            (scenario[key] or {}).get("runs", 0) for key in ("inconclusive", "nondeterministic", "assumption-exceeded")
        )
        result.runs = scenario["runs"]
        result.passed = max(0, result.runs - scenario["finding"] - result.inconclusive - excused)
        result.unchecked = [
            row["name"] for row in scenario.get("checks", []) if row["result"] not in ("held", "violated")
        ]
        result.error = "" if summary["interrupted"] else f"the hunt ended early; see {self.out / 'summary.json'}"
        for found in summary["found"]:
            if all(finding.signature != found["signature"] for finding in result.findings):  # It has no case.
                result.findings.append(Finding(found["signature"], result.seconds, ""))

    def gather_evidence(self) -> None:
        for finding in self.result.findings:
            needed = any(defect.evidence and defect.violates(finding.signature) for defect in self.system.defects)
            if not needed or not finding.case or finding.evidence() is not None:
                continue
            case = Path(finding.case)
            write_atomically(case.with_suffix(".txt"), evidence_of(case, self.directory))
