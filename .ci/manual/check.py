"""Checks the links and anchors of all HTML and Markdown pages in a directory. External links are not followed."""

from dataclasses import dataclass
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from . import markdown
from .sources import target_of


@dataclass
class Page:
    links: list[str]
    anchors: set[str]


class HtmlReader(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.page = Page([], set())

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.page.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.page.links.append(value)


def read(file: Path) -> Page:
    text = file.read_text(encoding="utf-8")
    if file.suffix == ".md":
        return Page(markdown.links(text), markdown.anchors(text))
    reader = HtmlReader()
    reader.feed(text)
    return reader.page


def broken_links(root: Path) -> list[str]:
    files = sorted([*root.rglob("*.md"), *root.rglob("*.html")])
    pages = {file.relative_to(root).as_posix(): read(file) for file in files}
    if not pages:
        raise SystemExit(f"{root} has no pages")
    broken = []
    for name, page in pages.items():
        for link in page.links:
            target = target_of(name, link)
            if target is None:
                continue
            anchor = unquote(urlsplit(link).fragment)
            is_inside = not target.startswith(("/", "..")) and (root / target).exists()
            if not is_inside or (anchor and not (target in pages and anchor in pages[target].anchors)):
                broken.append(f"{name}: {link}")
    return broken
