"""Writes the input of Zensical: the pages of the manual, their images, and the configuration.

Usage, in the root of the repository: stage.py DIRECTORY SOURCE_URL
"""

import html
import json
import posixpath
import shutil
import sys
from pathlib import Path
from urllib.parse import quote

from markdown_it.token import Token
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_alias
from pygments.util import ClassNotFound

from manual import MARKDOWN, Entry, Link, Page, broken_links, navigation, paths

HERE = Path(__file__).parent


def site_path(path: str) -> str:
    return path.removeprefix("docs/")


def site_url(page: Page, link: Link, pages: dict[str, Page], source_url: str) -> str:
    """Returns the URL of a link on the site. Files that are not part of the site are in the repository."""
    anchor = "#" + quote(link.anchor) if link.anchor else ""
    if link.path not in pages and link.attribute != "src":
        return f"{source_url}/{quote(link.path)}{anchor}"
    return quote(posixpath.relpath(site_path(link.path), posixpath.dirname(site_path(page.path)) or ".")) + anchor


def code_block(fence: Token) -> str:
    """Returns the HTML of a code block. A file name may follow the language in its first line."""
    language, _, name = fence.info.partition(" ")
    try:
        code = highlight(fence.content, get_lexer_by_alias(language), HtmlFormatter(nowrap=True))
    except ClassNotFound:
        code = html.escape(fence.content)
    title = f'<span class="filename">{html.escape(name)}</span>' if name else ""
    return f'<div class="highlight">{title}<pre><code>{code}</code></pre></div>\n'


def render(page: Page) -> str:
    """Returns the page as HTML, because Zensical's Markdown differs from GitHub's in lists, tables and code blocks.

    Only the headings remain Markdown, so that Zensical can build the table of contents.
    """
    blocks = []
    for i, token in enumerate(page.tokens):
        if token.type == "fence":
            raw = code_block(token)
        elif token.type == "heading_open" and token.level == 0:
            raw = "\n" + "#" * int(token.tag[1]) + " "
        elif token.type == "heading_close" and token.level == 0:
            raw = f" {{#{page.tokens[i - 2].attrs['id']}}}\n\n"
        else:
            blocks.append(token)
            continue
        blocks.append(Token("html_block", "", 0, content=raw))
    return str(MARKDOWN.renderer.render(blocks, MARKDOWN.options, {}))


def nav_item(entry: Entry) -> object:
    """Returns an entry in the format of Zensical's setting nav."""
    own = [site_path(entry.path)] if entry.path else []
    if entry.children:
        return {entry.title: [*own, *map(nav_item, entry.children)]}
    return {entry.title: own[0]} if entry.title else own[0]


def stage(root: Path, out: Path, source_url: str) -> None:
    entries = navigation(root)
    audiences = {path: entry.title for entry in entries for path in paths([entry])}
    pages = {path: Page(root, path) for path in audiences}
    problems = list(broken_links(root, pages))
    if problems:
        raise SystemExit("\n".join(problems))

    def create(path: str) -> Path:
        file = out / "pages" / site_path(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    for page in pages.values():
        for _, link in page.links(page.tokens):
            link.token.attrSet(link.attribute, site_url(page, link, pages, source_url))
            if link.attribute == "src":
                shutil.copyfile(root / link.path, create(link.path))
        # The search offers the tags as filters.
        front_matter = f"---\ntags: [{audiences[page.path]}]\nhide: [tags]\n---\n"
        create(page.path).write_text(front_matter + render(page), encoding="utf-8")
    shutil.copyfile(HERE / "site.css", create("site.css"))
    settings = (HERE / "zensical.yml").read_text(encoding="utf-8")
    nav = json.dumps([nav_item(entry) for entry in entries])
    (out / "zensical.yml").write_text(f"{settings}nav: {nav}\n", encoding="utf-8")


if __name__ == "__main__":
    stage(Path.cwd(), Path(sys.argv[1]), sys.argv[2])
