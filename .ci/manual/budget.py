"""Limits the length of the manual. Words are counted as by `wc -w`, including those of examples and tables."""

import re

from . import markdown
from .book import SUMMARY
from .sources import Sources, target_of

BOOK_WORDS = 40_000
WITH_REFERENCE_WORDS = 95_000
TOTAL_WORDS = 60_000
REFERENCE = "docs/reference/generated/"
# The generated reference, the gallery and test data.
EXEMPT = re.compile(rf"{REFERENCE}|reports/gallery/|(.*/)?tests/")


def check(sources: Sources) -> str:
    """Returns the counts as text, or exits with them if a budget is exceeded."""
    written = [file for file in sources.files if file.endswith(".md") and not EXEMPT.match(file)]
    words = {file: len(sources.read(file).split()) for file in written}
    chapters = {SUMMARY, *(target_of(SUMMARY, link) for link in markdown.links(sources.read(SUMMARY)))}
    book = sum(count for file, count in words.items() if file in chapters)
    total = sum(words.values())
    with_reference = book + sum(len(sources.read(file).split()) for file in sources.files if file.startswith(REFERENCE))
    counts = (
        f"the book has {book:,} of {BOOK_WORDS:,} words, or {with_reference:,} of {WITH_REFERENCE_WORDS:,} "
        f"with its reference, and all written Markdown has {total:,} of {TOTAL_WORDS:,}"
    )
    if book > BOOK_WORDS or with_reference > WITH_REFERENCE_WORDS or total > TOTAL_WORDS:
        raise SystemExit(f'too long: {counts}; see "Documentation" in CONTRIBUTING.md')
    return counts
