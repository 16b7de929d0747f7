"""Tests stage.py with a small manual."""

import json
import tempfile
import unittest
from pathlib import Path

from stage import stage

# The paths are relative to the directory docs.
FILES = {
    "README.md": """# Manual
## Start
| Page | Topics |
|---|---|
| [Guide](guide.md) | See the [details](more/details.md) |
## Design and development
| Page | Topics |
|---|---|
| [Records](adr/README.md) | |
| [Contributing](../CONTRIBUTING.md) | |
""",
    "more/details.md": "# Details\n## `acks=all` & more\n## Limits\n## Limits\n",
    "adr/README.md": "# Records\n| ADR |\n|---|\n| [0001](0001-a.md) |\n",
    "adr/0001-a.md": "# 0001. A\n",
    "../CONTRIBUTING.md": "# Contributing\n",
    "../main.go": "",
}


def staged(guide: str, file: str = "pages/guide.md") -> str:
    """Stages the manual with a text in its guide, and returns one file of the result."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        for path, text in (FILES | {"guide.md": "# Guide\n" + guide}).items():
            page = root / "docs" / path
            page.parent.mkdir(parents=True, exist_ok=True)
            page.write_text(text)
        stage(root, root / "out", "https://example.com/blob/main")
        return (root / "out" / file).read_text()


class StageTest(unittest.TestCase):
    def test_links(self) -> None:
        for link, want in {
            "../main.go": "https://example.com/blob/main/main.go",
            "../CONTRIBUTING.md": "CONTRIBUTING.md",
            "more/details.md#acksall--more": "more/details.md#acksall--more",
            "more/details.md#limits-1": "more/details.md#limits-1",
        }.items():
            self.assertIn(f'href="{want}"', staged(f"[text]({link})"))

    def test_broken_links_fail(self) -> None:
        for link in ["missing.md", "../missing.go", "#missing", "more/details.md#limits-2"]:
            with self.assertRaisesRegex(SystemExit, "guide.md links to"):
                staged(f"[text]({link})")

    def test_code_block_stays_in_its_list_item(self) -> None:
        page = staged("1. Write:\n\n   ```yaml a.yaml\n   a: 1\n   ```\n")
        self.assertRegex(page, r"(?s)<li>.*a\.yaml.*</pre>.*</li>")

    def test_navigation(self) -> None:
        nav = json.loads(staged("", "zensical.yml").rpartition("nav: ")[2])
        users = ["README.md", {"Start": [{"Guide": ["guide.md", "more/details.md"]}]}]
        contributors = [{"Records": ["adr/README.md", "adr/0001-a.md"]}, {"Contributing": "CONTRIBUTING.md"}]
        self.assertEqual(nav, [{"For users": users}, {"For contributors": contributors}])
