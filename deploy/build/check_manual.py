"""Checks the site that manual.py has built: each link and anchor resolves, and no page loads from the internet.

    check_manual.py DIR
"""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

# A browser loads the whole index before the first search.
MAX_INDEX_BYTES = 7_000_000


class Page(HTMLParser):
    def __init__(self, text: str) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        # Each with its tag.
        self.links: list[tuple[str, str]] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                self.links.append((tag, value))


def problem(pages: dict[Path, Page], files: set[Path], page: Path, tag: str, link: str) -> str | None:
    url = urlsplit(link)
    if url.scheme or url.netloc:
        return None if tag == "a" else "needs the internet"
    target = (page.parent / unquote(url.path)).resolve() if url.path else page
    if target not in files:
        return "is no file of the site"
    if url.fragment and not (target in pages and unquote(url.fragment) in pages[target].anchors):
        return "is no heading of that page"
    return None


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: check_manual.py DIR")
    site = Path(sys.argv[1]).resolve()
    files = {path for path in site.rglob("*") if path.is_file()}
    pages = {path: Page(path.read_text(encoding="utf-8")) for path in sorted(files) if path.suffix == ".html"}
    problems = [
        f"{path.relative_to(site)}: {link} {why}"
        for path, page in pages.items()
        for tag, link in page.links
        if (why := problem(pages, files, path, tag, link))
    ]
    index_bytes = sum(path.stat().st_size for path in site.glob("searchindex*.js"))
    if not 0 < index_bytes <= MAX_INDEX_BYTES:
        problems.append(f"the search index has {index_bytes} bytes, and must have 1 to {MAX_INDEX_BYTES}")
    if problems:
        sys.exit("\n".join(f"manual: {line}" for line in problems))
    print(f"manual: the links of {len(pages)} pages resolve; open {(site / 'index.html').as_uri()}")


if __name__ == "__main__":
    main()
