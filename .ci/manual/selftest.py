"""Builds small manuals with the real mdBook, and shows that each check can fail."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from . import book
from .check import broken_links
from .sources import Sources

REDIRECTS = "[output.html.redirect]\n"
SETTINGS = (Path(__file__).parents[2] / "docs/book.toml").read_text().partition(REDIRECTS)[0]
FILES = {
    "docs/book.toml": SETTINGS,
    "docs/SUMMARY.md": "# Contents\n\n- [Start](README.md)\n- [Guide](guides/guide.md)\n",
    "docs/guides/guide.md": "# Guide\n\n## The `first` step\n\n[all](../examples)\n\n```\n# No heading\n](x)\n```\n",
    "docs/examples/store/store.toml": "text = '''\n```\n[no link](absent)\n'''\n",
    "docs/examples/store/cases/one.toml": "seed = 1\n",
    "NOTES.md": "# Notes\n\n[code](src/lib.rs)\n",
    "src/lib.rs": "fn main() {}\n",
}


class Manual(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def sources(self, files: dict[str, str]) -> Sources:
        root = Path(tempfile.mkdtemp(dir=self.directory))
        for path, text in files.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
        subprocess.run("git init --quiet && git add .", shell=True, cwd=root, check=True)
        (root / "docs/untracked.txt").touch()
        return Sources(root)

    def check(self, start: str, further: dict[str, str] | None = None) -> tuple[list[str], list[str]]:
        """Returns the broken links of the packaged copy and of the book, given the text of the first page."""
        sources = self.sources({**FILES, "docs/README.md": f"# Start\n\n{start}\n", **(further or {})})
        root = sources.root
        sources.package(root / "package")
        book.build(sources, root / "book")
        return broken_links(root / "package"), broken_links(root / "book")

    def test_links_to_pages_files_and_directories_work(self) -> None:
        links = ["guides/guide.md#the-first-step", "#start", "../NOTES.md#notes", "examples/store", "SUMMARY.md"]
        self.assertEqual(self.check(" ".join(f"[link]({link})" for link in links) + " `[code](absent)`"), ([], []))

    def test_each_broken_link_is_reported(self) -> None:
        links = ["absent.md", "guides/guide.md#no-heading", "#absent", "../src/absent.rs", "untracked.txt"]
        packaged, built = self.check(" ".join(f"[link]({link})" for link in links))
        self.assertEqual(packaged, [f"docs/README.md: {link}" for link in links])
        self.assertEqual(len([link for link in built if link.startswith("README.html: ")]), len(links), built)

    def test_a_link_that_leaves_the_directory_is_reported(self) -> None:
        (self.directory / "copy").mkdir()
        (self.directory / "copy/page.md").write_text("[link](../outside.txt)")
        (self.directory / "outside.txt").touch()
        self.assertEqual(broken_links(self.directory / "copy"), ["page.md: ../outside.txt"])

    def test_a_page_must_be_in_the_summary(self) -> None:
        with self.assertRaisesRegex(SystemExit, "add docs/guides/new.md"):
            self.check("", {"docs/guides/new.md": "# New\n"})

    def test_a_redirect_needs_its_target(self) -> None:
        redirects = '"/good.html" = "guides/guide.html"\n"/bad.html" = "absent.html"\n'
        _, built = self.check("", {"docs/book.toml": SETTINGS + REDIRECTS + redirects})
        self.assertEqual(set(built), {"bad.html: absent.html"})
