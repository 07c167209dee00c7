"""Runs two Cargo builds, and fails unless the second reuses every library of the first.

A dependency of the tests that enables a further feature of a shared crate makes Cargo compile that crate again,
with everything that depends on it.
"""

import argparse
import json
import subprocess
import sys
from pathlib import Path


def libraries(command: str, workspace: Path) -> dict[str, str]:
    """Returns the file and the name of each library of a build. A file's name has a hash of all its settings."""
    arguments = ["cargo", *command.split(), "--quiet", "--message-format=json-render-diagnostics"]
    messages = map(json.loads, subprocess.check_output(arguments, cwd=workspace).splitlines())
    artifacts = [message for message in messages if message["reason"] == "compiler-artifact"]
    return {
        file: artifact["target"]["name"]
        for artifact in artifacts
        for file in artifact["filenames"]
        # Cargo reports the `rlib` of a selected package without its hash.
        if file.endswith((".rmeta", ".so"))
    }


def rebuilt(first: str, second: str, workspace: Path) -> list[str]:
    built, reused = libraries(first, workspace), libraries(second, workspace)
    assert built, f"`cargo {first}` has reported no library"
    return sorted(built[file] for file in built.keys() - reused.keys())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", help="the arguments of Cargo, such as `build`")
    parser.add_argument("second")
    args = parser.parse_args()
    if names := rebuilt(args.first, args.second, Path.cwd()):
        sys.exit(
            f"`cargo {args.second}` compiles these libraries again: {', '.join(names)}\n"
            "find the differing feature with `cargo tree -e features -i NAME`, "
            "and enable it in scenarios/crates/core/Cargo.toml"
        )
    print(f"`cargo {args.second}` reuses every library of `cargo {args.first}`")


if __name__ == "__main__":
    main()
