"""Prints the license texts of the crates in the binary."""

import json
import subprocess
from pathlib import Path

HEADER = """Shaketable is licensed under Apache 2.0 or MIT, at your option.

The binary contains the Rust standard library (Apache 2.0 or MIT) and the GNU C Library (LGPL 2.1 or later,
https://sourceware.org/glibc/). `make dist` in Shaketable's source relinks it with another build of that library.
It also contains the following crates.
"""


def cargo(*args: str) -> str:
    return subprocess.check_output(["cargo", *args, "--locked"], text=True)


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
            for path in sorted(Path(package["manifest_path"]).parent.iterdir()):
                if path.is_file() and path.name.upper().startswith(("LICEN", "COPYING", "NOTICE")):
                    crates_by_text.setdefault(path.read_text(errors="replace"), []).append(name)
    for text, crates in crates_by_text.items():
        print(f"\n===== {', '.join(crates)}\n\n{text}")
    print(f"\n===== GNU C Library\n\n{Path('/usr/share/common-licenses/LGPL-2.1').read_text()}")


if __name__ == "__main__":
    main()
