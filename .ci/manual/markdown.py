"""The links and headings of a Markdown page. The manual uses only inline links."""

import re
from collections import Counter
from collections.abc import Callable

FENCED = r"^ *(?P<fence>```+).*?^ *(?P=fence)"
# Code is matched first, so that nothing inside it counts as a link.
CODE_OR_LINK = re.compile(rf"{FENCED}|`[^`]*`|\]\((?P<link>[^)\s]+)\)", re.DOTALL | re.MULTILINE)


def links(text: str) -> list[str]:
    return [match["link"] for match in CODE_OR_LINK.finditer(text) if match["link"]]


def replace_links(text: str, replace: Callable[[str], str]) -> str:
    return CODE_OR_LINK.sub(lambda match: f"]({replace(match['link'])})" if match["link"] else match[0], text)


def headings(text: str) -> list[str]:
    prose = re.sub(FENCED, "", text, flags=re.DOTALL | re.MULTILINE)
    return re.findall(r"^#+ +(.*\S)", prose, re.MULTILINE)


def anchors(text: str) -> set[str]:
    """Derives them from the headings as GitHub does, which numbers repeated ones."""
    counts = Counter(re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings(text))
    return {f"{name}-{index}" if index else name for name, count in counts.items() for index in range(count)}
