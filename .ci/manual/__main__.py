"""Run in the root of the repository, with .ci on PYTHONPATH."""

import argparse
import sys
from pathlib import Path

from . import book
from .check import broken_links
from .sources import Sources


def main() -> None:
    parser = argparse.ArgumentParser(prog="manual", description=__doc__)
    parser.add_argument("action", choices=["book", "package", "check"])
    parser.add_argument("directory", type=Path, help="the directory to write or check")
    arguments = parser.parse_args()
    if arguments.action == "book":
        book.build(Sources(Path.cwd()), arguments.directory)
    elif arguments.action == "package":
        Sources(Path.cwd()).package(arguments.directory)
    elif broken := broken_links(arguments.directory):
        sys.exit("\n".join(["broken links:", *broken]))


main()
