"""Limits the length of the manual. Words are counted as by `wc -w`, including those of examples and tables."""

from . import markdown
from .book import SUMMARY
from .sources import Sources, target_of

BOOK_WORDS = 40_000
REFERENCE = "docs/reference/generated/"


def check(sources: Sources) -> str:
    """Returns the length of the written book as text, or exits with it if that exceeds the budget."""
    chapters = {SUMMARY, *(target_of(SUMMARY, link) for link in markdown.links(sources.read(SUMMARY)))}
    written = [file for file in sources.files if file in chapters and not file.startswith(REFERENCE)]
    words = sum(len(sources.read(file).split()) for file in written)
    count = f"the book has {words:,} of {BOOK_WORDS:,} words"
    if words > BOOK_WORDS:
        raise SystemExit(f'too long: {count}; see "Documentation" in CONTRIBUTING.md')
    return count
