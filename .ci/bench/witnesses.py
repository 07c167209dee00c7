#!/usr/bin/env -S python3 -B
"""Shows that defects are detectable, by running each one's scenario with the stated faults of its witness.

The exit code is 1 if a witness does not expose its defect, or if the control does not pass with the same seed.
"""

import argparse
import subprocess
import tomllib
from dataclasses import dataclass
from pathlib import Path

from common import USAGE_ERROR, VIOLATION, Error, binary, run_script
from hunts import evidence_of
from install import prepare
from manifest import STORE, Defect, System, Witness, catalog, full_name, select


@dataclass(frozen=True)
class Trial:
    """A copy of a harness whose scenario states the faults of a plan."""

    directory: Path

    def create(self, system: System, version: str, scenario: str, plan: str, store: Path) -> None:
        prepare(system, version, store, self.directory)
        text = (self.directory / scenario).read_text()
        faults = (system.directory / "plans" / f"{plan}.faults").read_text()
        (self.directory / "aimed.toml").write_text(f"{text}\n{faults}")

    def run(self, seed: int) -> int:
        command = [str(binary()), "run", "aimed.toml", "--seeds", f"{seed}..{seed + 1}", "--jobs", "1"]
        command += ["--out", f"shaketable-out/{seed}"]
        result = subprocess.run(command, cwd=self.directory, capture_output=True, text=True)
        if result.returncode == USAGE_ERROR:
            raise Error(result.stderr.strip())
        return result.returncode

    def exposes(self, defect: Defect, seed: int) -> bool:
        if self.run(seed) != VIOLATION:
            return False
        for case in self.directory.glob(f"shaketable-out/{seed}/*.toml"):
            signature = tomllib.loads(case.read_text())["recorded"]["signature"]
            evidence = evidence_of(case, self.directory) if defect.evidence else None
            if defect.explains(signature, evidence):
                return True
        return False


def verify(system: System, defect: Defect, witness: Witness, args: argparse.Namespace) -> tuple[bool, str]:
    """Returns whether a witness holds, and a description of the outcome."""
    store = args.store.resolve()

    def trial(version: str) -> Trial:
        created = Trial(store / "witnesses" / f"{system.name}-{version}-{witness.plan}")
        created.create(system, version, defect.scenario, witness.plan, store)
        return created

    affected = trial(defect.affected)
    seeds = range(witness.seed, witness.seed + args.tries)
    seed = next((seed for seed in seeds if affected.exposes(defect, seed)), None)
    if seed is None:
        return False, "not exposed"
    if not defect.control:
        return True, f"exposed by seed {seed}"
    code = trial(defect.control).run(seed)
    outcome = "passes" if code == 0 else f"ends with code {code}"
    return code == 0, f"exposed by seed {seed}; the control {outcome}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--store", type=Path, default=STORE, help="the directory for packages and results")
    parser.add_argument("--only", default="", help="a regular expression that selects defects")
    parser.add_argument("--set", choices=["tuning", "held-out"], help="select the defects of one set")
    parser.add_argument("--tries", type=int, default=20, help="the number of seeds to try, from the recorded one")
    args = parser.parse_args()
    results = []
    for members in select(catalog(), args.only, args.set).values():
        for system, defect in members:
            if defect.witness:
                holds, outcome = verify(system, defect, defect.witness, args)
                print(f"{full_name(system, defect)}: {outcome}", flush=True)
                results.append(holds)
    if not results:
        raise Error("no selected defect has a witness")
    return not all(results)


if __name__ == "__main__":
    run_script(main)
