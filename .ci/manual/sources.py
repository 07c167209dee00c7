"""The files of the manual. Only those that Git tracks count, so neither build products nor secrets are published."""

import posixpath
import shutil
import subprocess
from pathlib import Path
from urllib.parse import unquote, urlsplit

from . import markdown

PACKAGED = ("README.md", "CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT", "docs")


def target_of(page: str, link: str) -> str | None:
    """Returns the path that a link on the page refers to, or nothing for an external link."""
    url = urlsplit(link)
    if url.scheme or url.netloc:
        return None
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path))) if url.path else page


class Sources:
    def __init__(self, root: Path) -> None:
        self.root = root
        tracked = subprocess.check_output(["git", "ls-files", "-z"], cwd=root, text=True).split("\0")
        self.files = [path for path in tracked if (root / path).is_file()]

    def below(self, path: str) -> list[str]:
        """Returns the file with this path, or all files in this directory."""
        return [file for file in self.files if file == path or file.startswith(f"{path}/")]

    def read(self, path: str) -> str:
        return (self.root / path).read_text(encoding="utf-8")

    def package(self, destination: Path) -> None:
        """Copies the manual and all that it links to. The layout is the repository's, so no link has to change."""
        pending = list(PACKAGED)
        copied: set[str] = set()
        while pending:
            for file in set(self.below(pending.pop())) - copied:
                copied.add(file)
                (destination / file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(self.root / file, destination / file)  # It follows symbolic links, which a wheel lacks.
                if file.endswith(".md"):
                    pending.extend(filter(None, (target_of(file, link) for link in markdown.links(self.read(file)))))
