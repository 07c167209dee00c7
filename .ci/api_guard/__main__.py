"""Compares the public API of the working tree with every recorded release."""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from .compare import breaking_changes, is_nominal
from .extract import extract
from .model import Api
from .rustdoc import FLAGS

ROOT = Path(__file__).resolve().parents[2]
RELEASES = Path(__file__).resolve().parent / "releases"


def document(workspace: Path, flags: list[str]) -> Api:
    """Runs rustdoc on every library of a workspace."""
    metadata = json.loads(
        subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=workspace)
    )
    internal = tuple(f"shaketable-{name}" for name in ("containers", "entropy", "guest", "histories", "verdicts"))
    packages = [package for package in metadata["packages"] if package["name"] not in internal]
    crates = [target["name"] for package in packages for target in package["targets"] if "lib" in target["kind"]]
    # JSON output is unstable. Enabling it for rustdoc alone lets Cargo reuse the dependencies it has checked.
    env = os.environ | {"RUSTDOC": str(RELEASES.parent / "unstable-rustdoc"), "RUSTDOCFLAGS": " ".join(flags)}
    subprocess.run(["cargo", "doc", "--quiet", "--workspace", "--lib", "--no-deps"], cwd=workspace, env=env, check=True)
    return extract(Path(metadata["target_directory"], "doc", f"{crate}.json") for crate in crates)


def record(commit: str) -> None:
    name = subprocess.check_output(["git", "rev-parse", "--short=7", commit], cwd=ROOT, text=True).strip()
    archive = subprocess.check_output(["git", "archive", name], cwd=ROOT)
    with tempfile.TemporaryDirectory() as checkout:
        subprocess.run(["tar", "-xmf", "-", "-C", checkout], input=archive, check=True)
        # In a shared directory, Cargo would mistake this commit's artifacts for the working tree's.
        os.environ["CARGO_TARGET_DIR"] = str(Path(checkout, "target"))
        # Hidden items are internals, or old names that an earlier snapshot covers.
        documented = [flag for flag in FLAGS if flag != "--document-hidden-items"]
        api = document(Path(checkout), documented)
        resolve_hidden_types(api, document(Path(checkout), FLAGS))
        api.save(RELEASES / f"{name}.json.xz")


def resolve_hidden_types(documented: Api, complete: Api) -> None:
    """Takes signatures from the complete API, because rustdoc cannot name hidden types in the documented one."""
    for name, members in documented.items.items():
        resolved = complete.items.get(complete.paths.get(name, name), {})
        for key in members.keys() & resolved.keys():
            # A type's own declaration would list its hidden fields.
            if key or not is_nominal(documented, name):
                members[key] = resolved[key]


def check(current: Api, releases: Path) -> bool:
    """Prints unlisted breaking changes and unused exceptions, and returns whether there are none."""
    snapshots = sorted(releases.glob("*.json.xz"))
    if not snapshots:
        raise SystemExit(f"no releases in {releases}")
    compatible = True
    for snapshot in snapshots:
        name = snapshot.name.removesuffix(".json.xz")
        released = Api.load(snapshot)
        changes = set(breaking_changes(released, current))
        exceptions = read_exceptions(releases / f"{name}.exceptions")
        unlisted = sorted(changes - exceptions)
        print(f"{name}: {len(released.items)} items, {len(unlisted)} breaking changes, {len(exceptions)} exceptions")
        for change in unlisted:
            print(f"  {change}")
        for exception in sorted(exceptions - changes):
            print(f"  unused exception: {exception}")
        compatible &= changes == exceptions
    return compatible


def read_exceptions(file: Path) -> set[str]:
    lines = file.read_text().splitlines() if file.exists() else []
    return {line for line in lines if line and not line.startswith("#")}


def main() -> None:
    parser = argparse.ArgumentParser(prog=".ci/api", description=__doc__)
    parser.add_argument("--record", metavar="COMMIT", help="record the API of a release instead")
    commit = parser.parse_args().record
    try:
        if commit:
            record(commit)
        elif not check(document(ROOT, FLAGS), RELEASES):
            sys.exit('the public API is incompatible with a release; see "Public API" in CONTRIBUTING.md')
    except subprocess.CalledProcessError as error:
        sys.exit(f"`{' '.join(error.cmd)}` failed")


if __name__ == "__main__":
    main()
