"""Reads the manual as GitHub does: its pages, their anchors and links, and the navigation in its index."""

import posixpath
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token

INDEX = "docs/README.md"
# This section of the index is the navigation for contributors. All other sections are for users.
CONTRIBUTORS = "Design and development"

MARKDOWN = MarkdownIt("commonmark").enable(["table", "strikethrough"])


@dataclass
class Link:
    """A link or an image that refers to the repository."""

    token: Token
    attribute: str  # the attribute of the token that holds the URL
    path: str  # relative to the repository
    anchor: str


@dataclass
class Entry:
    """An entry of the navigation. A section of the index has no path."""

    title: str  # if it is empty, the page's first heading applies
    path: str | None
    children: list["Entry"]


class Page:
    """A parsed Markdown file. The opening token of each heading has GitHub's anchor as its id."""

    def __init__(self, root: Path, path: str) -> None:
        self.path = path
        self.tokens = MARKDOWN.parse((root / path).read_text(encoding="utf-8"))
        self.anchors: set[str] = set()
        seen: Counter[str] = Counter()
        for opening, heading in zip(self.tokens, self.tokens[1:]):
            if opening.type != "heading_open":
                continue
            slug = re.sub(r"[^\w -]", "", plain_text(heading.children or []).lower()).replace(" ", "-")
            anchor = f"{slug}-{seen[slug]}" if seen[slug] else slug
            seen[slug] += 1
            opening.attrSet("id", anchor)
            self.anchors.add(anchor)

    def links(self, blocks: list[Token]) -> Iterator[tuple[str, Link]]:
        """Yields the text and the target of each relative link in some of the page's tokens."""
        for block in blocks:
            inline = block.children or []
            for i, token in enumerate(inline):
                if token.type not in ("link_open", "image"):
                    continue
                attribute = "src" if token.type == "image" else "href"
                url = urlsplit(str(token.attrs[attribute]))
                if url.scheme or url.netloc:
                    continue
                relative = unquote(url.path) or posixpath.basename(self.path)
                path = posixpath.normpath(posixpath.join(posixpath.dirname(self.path), relative))
                end = next((j for j in range(i, len(inline)) if inline[j].type == "link_close"), i)
                yield plain_text(inline[i:end]), Link(token, attribute, path, unquote(url.fragment))


def plain_text(inline: list[Token]) -> str:
    return "".join(token.content for token in inline if token.type in ("text", "code_inline"))


def navigation(root: Path) -> list[Entry]:
    """Returns the navigation for users and the navigation for contributors."""
    sections = index_sections(root, INDEX)
    users = [section for section in sections if section.title != CONTRIBUTORS and section.children]
    contributors = [entry for section in sections if section.title == CONTRIBUTORS for entry in section.children]
    if not contributors:
        raise SystemExit(f"{INDEX} lists no pages under the heading {CONTRIBUTORS!r}")
    return [Entry("For users", INDEX, users), Entry("For contributors", None, contributors)]


def index_sections(root: Path, path: str) -> list[Entry]:
    """Returns the pages that the tables of an index list, by heading.

    The first link of a row is an entry, and its other links are the children of that entry.
    A listed README.md is an index too. A page appears only at its first mention.
    """
    index = Page(root, path)
    sections: list[Entry] = []
    listed = {path}
    row_start = 0
    for i, token in enumerate(index.tokens):
        if token.type == "heading_open":
            sections.append(Entry(plain_text(index.tokens[i + 1].children or []), None, []))
        elif token.type == "tr_open":
            row_start = i
        elif token.type == "tr_close":
            row: list[Entry] = []
            for text, link in index.links(index.tokens[row_start:i]):
                if link.path.endswith(".md") and link.path not in listed and (root / link.path).is_file():
                    listed.add(link.path)
                    row.append(Entry("" if row else text, link.path, nested_entries(root, link.path)))
            if row:
                row[0].children += row[1:]
                sections[-1].children.append(row[0])
    return sections


def nested_entries(root: Path, path: str) -> list[Entry]:
    """Returns the pages that a README.md lists, under their own titles."""
    if posixpath.basename(path) != "README.md":
        return []
    entries = [entry for section in index_sections(root, path) for entry in section.children]
    return [Entry("", entry.path, []) for entry in entries]


def paths(entries: list[Entry]) -> Iterator[str]:
    for entry in entries:
        if entry.path:
            yield entry.path
        yield from paths(entry.children)


def broken_links(root: Path, pages: dict[str, Page]) -> Iterator[str]:
    """Yields a message for each link to a missing file or heading."""
    for page in pages.values():
        for _, link in page.links(page.tokens):
            if link.path.startswith(("/", "../")) or not (root / link.path).exists():
                yield f"{page.path} links to {link.path}, which does not exist"
            elif link.anchor and link.path.endswith(".md"):
                target = pages.get(link.path) or Page(root, link.path)
                if link.anchor not in target.anchors:
                    yield f"{page.path} links to #{link.anchor}, but {link.path} has no such heading"
