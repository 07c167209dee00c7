"""Prints the license texts of the crates in the binary."""

import json
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
NOTICE_NAMES = ("LICEN", "UNLICENSE", "COPYING", "COPYRIGHT", "NOTICE")
HEADER = """Shaketable is licensed under Apache 2.0 or MIT, at your option.

The binary contains the Rust standard library (Apache 2.0 or MIT) and the GNU C Library (LGPL 2.1 or later,
https://sourceware.org/glibc/). `make dist` in Shaketable's source relinks it with another build of that library.
The notices of the standard library are in copyright-rust.html. The binary also contains the following crates.
"""


def cargo(*args: str) -> str:
    return subprocess.check_output(["cargo", *args, "--locked"], text=True)


def license_texts(crate: Path, expression: str, authors: list[str]) -> list[str]:
    """Returns the license files of a crate, including those of the code that it bundles."""
    files = sorted(path for path in crate.rglob("*") if path.is_file())
    notices = [path for path in files if path.name.upper().startswith(NOTICE_NAMES) and path.suffix != ".rs"]
    if notices:
        return [path.read_text(errors="replace") for path in notices]
    # Some crates only name their license. Its terms are standard, and the sources name the holders.
    sources = "\n".join(path.read_text(errors="replace") for path in files if path.suffix == ".rs")
    holders = sorted(set(re.findall(r"Copyright \([cC]\).*", sources))) or [f"Copyright (c) {name}" for name in authors]
    if "MIT" not in expression.split(" OR ") or not holders:
        raise SystemExit(f"{crate.name} has no license text")
    mit = (ROOT / "LICENSE-MIT").read_text()
    return ["\n".join([*holders, "", mit[mit.index("Permission is") :]])]


def main() -> None:
    tree = cargo("tree", "-p", "shaketable", "--edges", "normal,no-proc-macro", "--prefix", "none")
    linked = {" ".join(line.split()[:2]) for line in tree.splitlines()}
    metadata = json.loads(cargo("metadata", "--format-version", "1", "--filter-platform", "x86_64-unknown-linux-gnu"))
    crates_by_text: dict[str, list[str]] = {}
    print(HEADER)
    for package in metadata["packages"]:
        name = f"{package['name']} v{package['version']}"
        if name in linked and package["source"]:
            print(f"{name}: {package['license']}")
            for text in license_texts(Path(package["manifest_path"]).parent, package["license"], package["authors"]):
                crates_by_text.setdefault(text, []).append(name)
    for text, crates in crates_by_text.items():
        print(f"\n===== {', '.join(crates)}\n\n{text}")
    print(f"\n===== GNU C Library\n\n{Path('/usr/share/common-licenses/LGPL-2.1').read_text()}")
    print(Path("/usr/share/doc/libc6/copyright").read_text())


if __name__ == "__main__":
    main()
